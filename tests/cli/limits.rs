//! A server that has run out of file descriptors.

use std::io::{BufRead, BufReader, Read};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::{output_of, ringlog};

const LIMIT: u64 = 256;
const TOPICS: usize = 5;
const PARTITIONS: usize = 10;

/// A child process that is killed when the test ends, even if the test fails.
struct Guard(Child);

impl Drop for Guard {
    fn drop(&mut self) {
        let _ = self.0.kill(); // it may have ended already
        let _ = self.0.wait();
    }
}

/// Starts a server of two shards that may open `LIMIT` descriptors. Returns it with the addresses
/// of its shards.
fn limited(dir: &Path) -> (Guard, Vec<String>) {
    let script = format!("ulimit -n {LIMIT}; exec \"$@\"");
    let mut child = Command::new("sh")
        .args(["-c", &script, "sh", env!("CARGO_BIN_EXE_ringlog"), "serve"])
        .args(["--listen", "127.0.0.1:0", "--shards", "2", "--checkpoint-interval", "200ms"])
        .args(["--stop-timeout", "60s", "--data-dir"])
        .arg(dir.join("data"))
        .stdout(Stdio::piped())
        .stderr(std::fs::File::create(dir.join("log")).expect("a log"))
        .spawn()
        .expect("runs");
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    let mut addresses = Vec::new();
    while addresses.len() < 2 {
        let line = lines.next().expect("it starts").expect("text");
        addresses.extend(line.strip_prefix("listening on ").map(str::to_owned));
    }
    std::thread::spawn(move || lines.for_each(drop));
    (Guard(child), addresses)
}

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
    let (mut child, addresses) = limited(dir.path());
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
    let pid = child.0.id().to_string();
    assert!(Command::new("kill").args(["-TERM", &pid]).status().expect("runs").success());
    let log = || std::fs::read_to_string(dir.path().join("log")).expect("a log");
    assert!(child.0.wait().expect("ends").success(), "{}", log());
    assert!(dir.path().join("data/.kafka_cleanshutdown").exists(), "{}", log());
    assert!(!log().contains("ERROR"), "{}", log());
    let told = log().matches("connections closed at once").count();
    assert!((1..60).contains(&told), "{told} lines: {}", log());
    drop(open);
}
