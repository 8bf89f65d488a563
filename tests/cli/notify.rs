//! What a service manager hears through `NOTIFY_SOCKET`.

use std::fs::File;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use super::{ringlog, run};
use crate::support::process::Server;

const PATIENCE: Duration = Duration::from_secs(60);

/// The next state change. Status texts are skipped.
fn next_state(manager: &UnixDatagram) -> std::io::Result<String> {
    manager.set_read_timeout(Some(PATIENCE))?;
    let mut bytes = [0; 256];
    loop {
        let len = manager.recv(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes[..len]);
        if let Some(state) = text.lines().find(|line| !line.starts_with("STATUS=")) {
            return Ok(state.to_owned());
        }
    }
}

fn exchange(address: &str, request: &[u8]) -> [u8; 12] {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream.write_all(request).unwrap();
    let mut response = [0; 12];
    stream.read_exact(&mut response).unwrap();
    response
}

#[test]
fn ready_comes_when_every_listener_serves_and_stopping_after_the_signal() {
    let dir = tempfile::tempdir().unwrap();
    let (socket, data) = (dir.path().join("notify"), dir.path().join("data"));
    let manager = UnixDatagram::bind(&socket).unwrap();
    let flags = ["--kafka", "127.0.0.1:0", "--metrics", "127.0.0.1:0"];
    let out = dir.path().join("out");
    let mut server = Server::spawn("127.0.0.1:0", &data, 2, &flags, |command| {
        command.env("NOTIFY_SOCKET", &socket).env("RINGLOG_LOG", "error");
        command.stdout(File::create(&out).unwrap());
    });

    assert_eq!(next_state(&manager).unwrap(), "READY=1");
    // The addresses are printed only after all partitions are recovered.
    let out = std::fs::read_to_string(out).unwrap();
    assert_eq!(out.lines().count(), 5, "{out}");
    for line in out.lines() {
        match line.split_once(" on ").unwrap() {
            ("listening", at) => assert_eq!(run(&["topic", "list", "--server", at]).0, 0),
            ("kafka", at) => {
                // ApiVersions v0 with correlation id 7 gets that id and no error.
                let response = exchange(at, &[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255]);
                assert_eq!(response[4..10], [0, 0, 0, 7, 0, 0]);
            }
            (_, url) => {
                let at = url.trim_start_matches("http://").trim_end_matches("/metrics");
                assert!(exchange(at, b"GET /metrics HTTP/1.1\r\n\r\n").ends_with(b" 200"));
            }
        }
    }

    server.signal("TERM");
    assert_eq!(next_state(&manager).unwrap(), "STOPPING=1");
    assert!(server.child.wait().unwrap().success());
}

#[test]
fn an_abstract_socket_hears_ready_only_from_a_server_that_starts() {
    let dir = tempfile::tempdir().unwrap();
    let (data, name) = (dir.path().join("data"), dir.path().to_str().unwrap());
    let manager = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(name).unwrap()).unwrap();
    let variable = format!("@{name}");
    let _first = Server::start(&data, 1, &[], |command| {
        command.env("NOTIFY_SOCKET", &variable);
    });
    assert_eq!(next_state(&manager).unwrap(), "READY=1");

    // The second server finds the directory locked.
    let mut second = ringlog();
    second.args(["serve", "--listen", "127.0.0.1:0", "--data-dir"]).arg(&data);
    assert_eq!(second.env("NOTIFY_SOCKET", &variable).output().unwrap().status.code(), Some(1));
    manager.set_nonblocking(true).unwrap();
    assert_eq!(next_state(&manager).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
}

#[test]
fn an_unusable_socket_is_a_warning_and_the_server_still_serves() {
    let dir = tempfile::tempdir().unwrap();
    let missing = dir.path().join("missing").display().to_string();
    for name in ["relative", &missing, &missing.repeat(20)] {
        let mut server = Server::start(&dir.path().join("data"), 1, &[], |command| {
            command.env("NOTIFY_SOCKET", name);
        });
        server.client().list_topics().unwrap();
        assert!(server.stop().success());
        assert!(server.lines("NOTIFY_SOCKET")[0].contains("WARN"), "{}", server.log_text());
    }
}
