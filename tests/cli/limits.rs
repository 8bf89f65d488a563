//! A server that has run out of file descriptors.

use std::io::Read;
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

use super::{output_of, ringlog};
use crate::support::confine::with_open_files;
use crate::support::process::Server;

const LIMIT: u64 = 256;
const TOPICS: usize = 5;
const PARTITIONS: usize = 10;

fn ask(address: &str, args: &[&str], input: &Path) -> (i32, String, String) {
    let file = std::fs::File::open(input).expect("opens");
    output_of(
        &ringlog().args(args).env("RINGLOG_SERVER", address).stdin(file).output().expect("runs"),
    )
}

/// True if the server has closed this idle connection.
fn is_closed(socket: &mut TcpStream) -> bool {
    socket.set_read_timeout(Some(Duration::from_millis(1))).expect("a timeout");
    match socket.read(&mut [0; 1]) {
        Ok(bytes) => bytes == 0,
        Err(error) => error.kind() == std::io::ErrorKind::ConnectionReset,
    }
}

/// More idle connections arrive than the server has descriptors. It closes some of them, and
/// clients that are connected notice nothing.
#[test]
fn idle_connections_neither_stop_the_server_nor_fail_requests() {
    let dir = tempfile::tempdir().expect("a directory");
    let input = dir.path().join("input");
    std::fs::write(&input, "a\n".repeat(200)).expect("written");
    let args = ["--checkpoint-interval", "200ms", "--stop-timeout", "60s"];
    let mut server =
        Server::start(&dir.path().join("data"), 2, &args, |it| with_open_files(it, LIMIT));
    let addresses = server.addresses.clone();
    let ok = |args: &[&str]| {
        let (code, stdout, stderr) = ask(&addresses[0], args, &input);
        assert_eq!(code, 0, "{args:?}: {stdout}{stderr}");
        stdout
    };
    let topics: Vec<String> = (0..TOPICS).map(|n| format!("t{n}")).collect();
    for topic in &topics {
        ok(&["topic", "create", topic, "--partitions", &PARTITIONS.to_string()]);
    }
    let mut idle: Vec<TcpStream> = Vec::new();
    for n in 0..400 {
        idle.push(TcpStream::connect(&addresses[n % 2]).expect("connects"));
    }
    let mut closed = 0;
    for _ in 0..20 {
        closed = idle.iter_mut().filter_map(|one| is_closed(one).then_some(())).count();
        if closed > 200 {
            break;
        }
    }
    assert!(closed > 200, "{closed} of {} were closed", idle.len());
    // A few idle connections leave, so that clients can connect while the others stay.
    let mut open: Vec<TcpStream> = idle;
    open.retain_mut(|one| !is_closed(one));
    open.truncate(open.len().saturating_sub(12));
    // The server needs a moment to notice that they left. Until then it closes new connections.
    for address in &addresses {
        let mut let_in = 0;
        for _ in 0..200 {
            let_in = if ask(address, &["stats"], &input).0 == 0 { let_in + 1 } else { 0 };
            if let_in == 3 {
                break;
            }
        }
        assert_eq!(let_in, 3, "nobody comes in at {address}");
    }
    for topic in &topics {
        ok(&["produce", topic, "--batch-bytes", "100"]);
        ok(&["topic", "roll", topic]);
        ok(&["produce", topic, "--batch-bytes", "100"]);
        let described = ok(&["topic", "describe", topic]);
        assert!(!described.contains("poisoned"), "{described}");
    }
    let status = server.stop();
    let log = || server.log_text();
    assert!(status.success(), "{}", log());
    assert!(dir.path().join("data/.kafka_cleanshutdown").exists(), "{}", log());
    assert!(!log().contains("ERROR"), "{}", log());
    let told = log().matches("connections closed at once").count();
    assert!((1..60).contains(&told), "{told} lines: {}", log());
    drop(open);
}
