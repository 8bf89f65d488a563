//! Signals that would end the process by default. When the terminal closes, the server shuts down
//! cleanly. When a file has reached its size limit, only that append fails.

use std::process::Command;

use crate::support::confine;
use crate::support::process::Server;
use ringlog_client::blocking::Client;
use ringlog_client::{Appended, Record, Result};

fn produce(client: &Client, topic: &str, value: &[u8]) -> Result<Appended> {
    client.producer(topic).open().unwrap().send(Record::new(value).timestamp_ms(1))
}

#[test]
fn a_closed_terminal_stops_the_server_in_order() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let with_default_signal =
        |command: &mut Command| confine::with_default_signal(command, libc::SIGHUP);
    let mut server = Server::start(&data, 1, &[], with_default_signal);
    server.signal("HUP");
    assert!(server.child.wait().unwrap().success(), "{}", server.log_text());
    assert!(data.join(".kafka_cleanshutdown").exists(), "{}", server.log_text());
}

#[test]
fn a_server_under_nohup_outlives_its_terminal() {
    let dir = tempfile::tempdir().unwrap();
    let mut server = Server::start(&dir.path().join("data"), 1, &[], confine::ignoring_sighup);
    server.signal("HUP");
    server.client().create_topic("t", 1, &[]).unwrap();
    assert!(server.stop().success());
}

#[test]
fn a_limit_on_the_size_of_files_refuses_one_append_and_harms_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let short = |command: &mut Command| confine::with_file_size(command, 1 << 20);
    let server = Server::start(&dir.path().join("data"), 1, &[], short);
    let client = server.client();
    client.create_topic("t", 1, &[]).unwrap();
    client.create_topic("other", 1, &[]).unwrap();
    produce(&client, "t", &[7; 900 << 10]).unwrap();
    let refused = produce(&client, "t", &[7; 900 << 10]).unwrap_err().to_string();
    assert!(refused.contains("ulimit -f"), "{refused}");
    produce(&client, "other", b"x").unwrap();
    // A moment later, the partition accepts a record that still fits.
    let fits = (0..100).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(100));
        produce(&client, "t", b"x").is_ok()
    });
    assert!(fits, "{}", server.log_text());
    assert!(!server.lines("WARN").is_empty(), "the limit is told at the start");
}
