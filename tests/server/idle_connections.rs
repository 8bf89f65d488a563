//! With thousands of idle connections, a shard still serves other clients, refuses connections at
//! its limit, and shuts down.

use crate::support::confine;
use std::io::Read;
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use crate::support::engines::engines;
use crate::support::process::{Server, output_of, ringlog};
use crate::support::wait::becomes_true;

/// More connections than the completion queue of an ordinary ring has entries.
const CROWD: usize = 5000;

/// Opens this many connections that send nothing. Some may be closed by the server at once.
fn crowd(server: &Server, count: usize) -> Vec<TcpStream> {
    ringlog_engine::io::process::signal::raise_nofile().unwrap();
    (0..count).map(|_| TcpStream::connect(&server.addresses[0]).unwrap()).collect()
}

/// Checks that the commands work that an operator tries when a server seems stuck.
fn answers(server: &Server, topic: &str) {
    for args in [&["topic", "create", topic][..], &["stats"], &["offsets", topic]] {
        let output = ringlog(args).args(["--server", &server.addresses[0]]).output().unwrap();
        assert!(output.status.success(), "{args:?}: {}", output_of(&output));
    }
}

#[test]
fn thousands_of_idle_connections_leave_the_server_to_others() {
    let dir = tempfile::tempdir().unwrap();
    for engine in engines() {
        let mut server = Server::start(&dir.path().join(engine), 1, &["--engine", engine], |_| ());
        let idle = crowd(&server, CROWD);
        answers(&server, "t");
        assert!(server.stop().success(), "{engine}: {}", server.log_text());
        drop(idle);
    }
}

/// With little locked memory the ring is small, and supports fewer connections.
#[test]
fn idle_connections_cannot_fill_the_ring_of_a_small_locked_memory_limit() {
    let dir = tempfile::tempdir().unwrap();
    for (locked, count) in [(64 << 10, 500), (16 << 10, 500)] {
        let little = |command: &mut Command| confine::with_memlock(command, locked);
        let data = dir.path().join(locked.to_string());
        let mut server = Server::start(&data, 1, &[], little);
        let mut idle = crowd(&server, count);
        let stats = ["stats", "--server", &server.addresses[0]];
        let is_admitted = || ringlog(&stats).output().unwrap().status.success();
        if is_admitted() {
            answers(&server, "t");
        } else {
            assert!(idle.iter().any(is_closed), "a connection too many is left waiting");
        }
        idle.truncate(count / 20);
        assert!(becomes_true(is_admitted), "{locked}: {}", server.log_text());
        answers(&server, "u");
        assert!(server.stop().success(), "{locked}: {}", server.log_text());
    }
}

fn is_closed(mut socket: &TcpStream) -> bool {
    socket.set_read_timeout(Some(Duration::from_millis(1))).unwrap();
    matches!(socket.read(&mut [0]), Ok(0))
}
