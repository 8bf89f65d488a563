//! Data directories that a released server wrote, killed or stopped, open whole and go on.
//!
//! Beside each lies what the released commands printed about it.

use std::fs;
use std::io::Read;
use std::path::Path;

use flate2::read::GzDecoder;
use ringlog_client::blocking::Client;
use ringlog_engine::format::batch;
use ringlog_wire::protocol::produce::{ProduceRequest, ProduceResponse};
use ringlog_wire::types::AckLevel;
use serde_json::Value;

use crate::server::Server;
use crate::{RELEASES, released, released_text};

const BLOCK: usize = 512;
const EPOCHS_FILE: &str = "leader-epoch-checkpoint";

/// Takes a tar file apart: regular files and directories are all it holds.
pub fn unpack(archive: &[u8], home: &Path) {
    let mut bytes = Vec::new();
    GzDecoder::new(archive).read_to_end(&mut bytes).expect("a gzip file");
    let mut rest = &bytes[..];
    while rest[0] != 0 {
        let (head, behind) = rest.split_at(BLOCK);
        let text = |from: usize, to: usize| {
            let field = head[from..to].split(|byte| *byte == 0).next().expect("a field");
            std::str::from_utf8(field).expect("ASCII").trim()
        };
        let path = home.join(text(345, 500)).join(text(0, 100));
        let len = usize::from_str_radix(text(124, 136), 8).expect("a size in octal digits");
        if head[156] == b'5' {
            fs::create_dir_all(&path).expect("a directory");
        } else {
            fs::write(&path, &behind[..len]).expect("a file");
        }
        rest = &behind[len.next_multiple_of(BLOCK)..];
    }
}

/// True if `new` has every value that `old` has. It may have more.
pub fn holds(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(key, value)| new.get(key).is_some_and(|new| holds(new, value)))
        }
        (Value::Array(new), Value::Array(old)) => {
            let mut new = new.iter();
            old.iter().all(|old| new.any(|new| holds(new, old)))
        }
        _ => new == old,
    }
}

/// Asks all that was asked of the released server. After new records were appended the ends differ,
/// and the old records are the first of those read.
pub fn compare(server: &Server, wanted: &str, appended: bool) {
    for asked in wanted.split("$ ").skip(1) {
        let (command, old) = asked.split_once('\n').expect("a command and its output");
        if appended && (command.contains("--time latest") || command.contains("--epoch")) {
            continue;
        }
        let mut args: Vec<&str> = command.split(' ').collect();
        // That was the default when these transcripts were recorded.
        if args[0] == "consume" && !args.contains(&"--isolation") {
            args.push("--isolation=read_uncommitted");
        }
        let told = server.ok(&args);
        let mut new = told.lines().map(|line| serde_json::from_str(line).expect("JSON"));
        for line in old.lines() {
            let mut line: Value = serde_json::from_str(line).expect("JSON");
            // Kafka's flush settings no longer weaken a topic.
            if command == "topic describe kafka-flush --json" {
                line["configs"][2] = serde_json::json!({"key": "flush.policy", "value": "group"});
            }
            assert!(
                new.any(|new: Value| holds(&new, &line)),
                "an upgrade loses data: `ringlog {command}` no longer says\n{line}\nbut\n{told}"
            );
        }
        assert!(
            appended || new.next().is_none(),
            "an upgrade adds to what was stored: `ringlog {command}` says\n{told}"
        );
    }
}

/// Sends a batch once more, as its producer does when an ack was lost. `later` batches follow it.
pub fn repeat_batch(server: &Server, home: &Path, topic: &str, later: usize) {
    let log = ["a", "b"]
        .map(|dir| home.join(dir).join(format!("{topic}-0/00000000000000000000.log")))
        .into_iter()
        .find(|path| path.exists())
        .expect("the topic's log");
    let bytes = fs::read(log).expect("a log");
    let batches: Vec<_> = batch::scan(&bytes).collect();
    let batch = &batches[batches.len() - 1 - later];
    let as_sent = [&[0; 8], &batch.bytes[8..]].concat(); // the server gave it its offset
    let client = Client::connect(server.address()).expect("connects");
    let place = client.partition(topic, 0).expect("the partition");
    let mut connection = client.open(place.shard).expect("a connection");
    let request =
        ProduceRequest { handle: place.handle, ack: AckLevel::Durable, batches: &as_sent };
    connection.call(&request).expect("an answer");
    let answer: ProduceResponse = connection.response().expect("a produce response");
    assert_eq!(
        answer.base.get(),
        batch.header.base_offset,
        "a producer that repeats a batch after an upgrade stores it twice"
    );
}

fn opens_whole_and_continues(version: &str, name: &str) {
    println!("data of version {version}");
    let home = tempfile::tempdir().expect("a directory");
    unpack(&released(version, &format!("{name}.tar.gz")), home.path());
    let wanted = released_text(version, &format!("{name}.txt"));

    let server = Server::over(home.path(), &[]);
    repeat_batch(&server, home.path(), "group", 0);
    compare(&server, &wanted, false);
    let ends = |server: &Server, topic| -> u64 {
        let told: Value = serde_json::from_str(&server.ok(&["offsets", topic, "--json"])).unwrap();
        told["offset"].as_u64().expect("an end")
    };
    let grown = ["os", "interval-10ms", "group", "dsync", "segments", "settings", "busy"];
    let before = grown.map(|topic| ends(&server, topic));
    for topic in grown {
        server.fed(&["produce", topic, "--acks", "durable"], "one more\n");
    }
    server.terminate();

    let server = Server::over(home.path(), &[]);
    compare(&server, &wanted, true);
    assert_eq!(grown.map(|topic| ends(&server, topic)), before.map(|end| end + 1), "{grown:?}");
    drop(server); // a crash

    let server = Server::over(home.path(), &[]);
    compare(&server, &wanted, true);
    assert_eq!(grown.map(|topic| ends(&server, topic)), before.map(|end| end + 1), "{grown:?}");
}

#[test]
fn a_killed_servers_data_opens_whole() {
    RELEASES.iter().for_each(|version| opens_whole_and_continues(version, "killed"));
}

#[test]
fn a_stopped_servers_data_opens_whole() {
    RELEASES.iter().for_each(|version| opens_whole_and_continues(version, "stopped"));
}

#[test]
fn data_written_with_direct_io_opens_whole() {
    RELEASES.iter().for_each(|version| opens_whole_and_continues(version, "direct"));
}

#[test]
fn a_killed_servers_data_opens_whole_with_any_number_of_shards() {
    for (version, shards) in RELEASES.iter().zip(["3", "2", "16", "5"].into_iter().cycle()) {
        let home = tempfile::tempdir().expect("a directory");
        unpack(&released(version, "killed.tar.gz"), home.path());
        for shards in [shards, "4"] {
            let server = Server::over(home.path(), &["--shards", shards]);
            compare(&server, &released_text(version, "killed.txt"), false);
        }
    }
}

/// Version 0.6.0 was the first to store the shards. Without them a partition may move, and a client
/// notices that only by a new leader epoch.
#[test]
fn partitions_keep_their_stored_shards_or_else_begin_a_leader_epoch_once() {
    for version in RELEASES {
        let home = tempfile::tempdir().expect("a directory");
        unpack(&released(version, "stopped.tar.gz"), home.path());
        let stored_epoch = |partition: usize| -> i64 {
            let path = |dir| home.path().join(format!("{dir}/events-{partition}/{EPOCHS_FILE}"));
            let text = ["a", "b"].into_iter().find_map(|dir| fs::read_to_string(path(dir)).ok());
            let last = text.expect("epochs").split_whitespace().nth_back(1).map(str::parse);
            last.expect("an epoch").expect("a number")
        };
        let before = [0, 1, 2].map(stored_epoch);
        let leaders = || {
            let server = Server::over(home.path(), &["--shards", "2"]);
            let told = server.ok(&["topic", "describe", "events", "--json"]);
            server.terminate();
            let topic: Value = serde_json::from_str(&told).expect("JSON");
            let field = |at: usize, name| topic["partitions"][at][name].as_i64().expect(name);
            [0, 1, 2].map(|at| (field(at, "shard"), field(at, "leader_epoch")))
        };
        let first = leaders();
        let expected = before.map(|epoch| epoch + i64::from(version < "0.6.0"));
        assert_eq!(first.map(|(_, epoch)| epoch), expected, "{version}");
        assert_eq!(leaders(), first, "{version}");
    }
}
