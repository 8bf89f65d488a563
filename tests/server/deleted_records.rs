//! The real binary: deleted records stay deleted after SIGKILL, and many partitions are served with
//! few file descriptors. Power cuts are tested in `tests/crash`.

use std::path::Path;

use crate::support::confine::with_open_files;
use crate::support::engines::engines;
use crate::support::process::Server;
use crate::support::records::send_all;
use ringlog_client::Error;
use ringlog_client::blocking::Client;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::offsets::special;
use ringlog_wire::types::AckLevel;

fn serve(dir: &Path, engine: &str, nofile: u32) -> Server {
    let server = Server::start(&dir.join("data"), 1, &["--engine", engine], |command| {
        command.args(["--fetch-path", "send", "--prealloc", "zero"]).env("RINGLOG_LOG", "debug");
        command.args(["--connections-max", "32", "--segment-bytes", "16KiB"]);
        with_open_files(command, nofile.into());
    });
    let log = server.log_text();
    assert!(log.contains(&format!("open files: limit {nofile};")), "{log}");
    server
}

fn produce(client: &Client, topic: &str, partition: u32, count: u32) {
    let builder = client.producer(topic).acks(AckLevel::Durable).batch_bytes(4 << 10);
    let values = (0..count).map(|number| format!("{number:0100}"));
    send_all(builder, partition, 1_700_000_000_000, values);
}

fn code<T: std::fmt::Debug>(result: Result<T, Error>) -> Option<ErrorCode> {
    result.expect_err("refused").server_code()
}

#[test]
fn deleted_records_stay_deleted_and_rolls_give_the_new_base() {
    for engine in engines() {
        let dir = tempfile::tempdir().expect("a directory");
        let server = serve(dir.path(), engine, 1024);
        let client = server.client();
        client.create_topic("t", 1, &[("retention.ms", "-1")]).expect("made");
        client.create_topic("c", 1, &[("cleanup.policy", "compact")]).expect("made");
        produce(&client, "t", 0, 1000);
        assert_eq!(client.roll("t", 0).expect("rolled"), 1000);
        assert_eq!(client.roll("t", 0).expect("empty, so it stays"), 1000);
        assert_eq!(client.delete_records("t", 0, 500).expect("deleted"), 500);
        assert_eq!(client.delete_records("t", 0, 400).expect("never down"), 500);
        let beyond = client.delete_records("t", 0, 1001);
        assert_eq!(code(beyond), Some(ErrorCode::OffsetOutOfRange), "{engine}");
        let compacted = client.delete_records("c", 0, 0);
        assert_eq!(code(compacted), Some(ErrorCode::PolicyViolation), "{engine}");
        drop(server);
        let server = serve(dir.path(), engine, 1024);
        let client = server.client();
        let earliest = client.list_offsets("t", 0, special::EARLIEST).expect("answered");
        assert_eq!(earliest.0, 500, "{engine}");
        assert_eq!(client.delete_records("t", 0, -1).expect("all of it"), 1000);
        drop(server);
        let server = serve(dir.path(), engine, 1024);
        let client = server.client();
        produce(&client, "t", 0, 1);
        let latest = client.list_offsets("t", 0, special::LATEST).expect("answered");
        assert_eq!(latest.0, 1001, "{engine}: the next record got the next offset");
    }
}

#[test]
fn many_partitions_are_served_with_few_descriptors() {
    const PARTITIONS: u32 = 200;
    const LIMIT: u32 = 192;
    for engine in engines() {
        let dir = tempfile::tempdir().expect("a directory");
        let server = serve(dir.path(), engine, LIMIT);
        let client = server.client();
        client.create_topic("t", PARTITIONS, &[("retention.ms", "-1")]).expect("made");
        for _ in 0..2 {
            for partition in 0..PARTITIONS {
                // Each partition gets several segments.
                produce(&client, "t", partition, 300);
            }
        }
        assert!(server.descriptors() < LIMIT as usize, "{engine}: {}", server.descriptors());
        drop(server);
        // All partitions work again after a start that has to recover them.
        let server = serve(dir.path(), engine, LIMIT);
        let client = server.client();
        for partition in 0..PARTITIONS {
            let found = client.list_offsets("t", partition, 1_700_000_000_000).expect("found");
            assert_eq!(found.0, 0, "{engine} {partition}");
            produce(&client, "t", partition, 1);
        }
        let stats = client.stats().expect("answered");
        let open = stats.counters.iter().find(|(name, _)| name == "files_open").expect("counted");
        assert!(open.1 < u64::from(LIMIT), "{engine}: {} files", open.1);
    }
}

#[test]
fn many_idle_partitions_stop_clean_within_few_descriptors() {
    const LIMIT: u32 = 192;
    for engine in engines() {
        let dir = tempfile::tempdir().expect("a directory");
        let server = serve(dir.path(), engine, LIMIT);
        server.client().create_topic("t", 400, &[("retention.ms", "-1")]).expect("made");
        produce(&server.client(), "t", 7, 300);
        server.terminate();
        let marker = dir.path().join("data/.kafka_cleanshutdown");
        assert!(marker.exists(), "{engine}: the stop was not clean");
        // The next start and stop have nothing to write.
        let server = serve(dir.path(), engine, LIMIT);
        assert!(server.descriptors() < LIMIT as usize, "{engine}: {}", server.descriptors());
        assert_eq!(server.client().list_offsets("t", 7, special::LATEST).expect("found").0, 300);
        server.terminate();
        assert!(marker.exists(), "{engine}: the second stop was not clean");
    }
}
