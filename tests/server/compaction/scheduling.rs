//! The cleaner's scheduling: no log starves, and none is compacted after its policy has changed.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ringlog::server::config::Flags;
use ringlog::server::{RunningServer, start};
use ringlog_client::blocking::Client;

use crate::support::wait::wait_until;

const COMPACTED: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("flush.policy", "os"),
    ("min.cleanable.dirty.ratio", "0"),
    ("segment.bytes", "65536"),
];

/// Starts a server whose cleaner takes two seconds to read a MiB twice.
fn serve(dir: &Path) -> (RunningServer, Client) {
    let flags = Flags {
        data_dir: Some(vec![dir.into()]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        shards: Some(1),
        compaction_interval: Some("20ms".parse().unwrap()),
        compaction_rate: Some("1MiB".parse().unwrap()),
        ..Flags::default()
    };
    let server = start(flags).unwrap();
    let client = Client::connect(&server.addresses[0].to_string()).unwrap();
    (server, client)
}

/// Appends records of one key, each of which fills a segment.
fn append(client: &Client, topic: &str, records: usize) {
    let mut producer = client.producer(topic).open().unwrap();
    for _ in 0..records {
        producer.send(("key", [b'v'; 40_000])).unwrap();
    }
}

fn count(client: &Client, topic: &str) -> usize {
    client.consumer(topic).stop_at_end().open().unwrap().map(Result::unwrap).count()
}

fn is_being_copied(dir: &Path) -> bool {
    let mut names = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
    names.any(|name| name.to_string_lossy().ends_with(".log.cleaned"))
}

#[test]
fn a_log_that_is_always_due_does_not_keep_the_cleaner_from_others() {
    let dir = tempfile::tempdir().unwrap();
    let (server, client) = serve(dir.path());
    for topic in ["busy", "calm"] {
        client.create_topic(topic, 1, &COMPACTED).unwrap();
    }
    append(&client, "busy", 10);
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let client = Client::connect(&server.addresses[0].to_string()).unwrap();
            // The bound ends this thread if the test fails.
            for _ in (0..1500).take_while(|_| !is_over.load(Ordering::Acquire)) {
                append(&client, "busy", 1);
                std::thread::sleep(Duration::from_millis(50));
            }
        });
        wait_until("a pass over the busy log", || is_being_copied(&dir.path().join("busy-0")));
        append(&client, "calm", 5);
        wait_until("a pass over the calm log", || count(&client, "calm") == 2);
        is_over.store(true, Ordering::Release);
    });
    drop(client);
    server.stop().unwrap();
}

#[test]
fn nothing_is_removed_after_a_topic_has_stopped_being_compacted() {
    let dir = tempfile::tempdir().unwrap();
    let (server, client) = serve(dir.path());
    client.create_topic("t", 1, &COMPACTED[1..]).unwrap();
    append(&client, "t", 20);
    client.alter_topic("t", &[("cleanup.policy", Some("compact"))]).unwrap();
    wait_until("the pass", || count(&client, "t") < 20);
    client.alter_topic("t", &[("cleanup.policy", Some("delete"))]).unwrap();
    let left = count(&client, "t");
    append(&client, "t", 5);
    // Two passes over another log show that the cleaner is done with the first.
    client.create_topic("other", 1, &COMPACTED).unwrap();
    for _ in 0..2 {
        append(&client, "other", 3);
        wait_until("a pass over the other log", || count(&client, "other") == 2);
    }
    assert_eq!(count(&client, "t"), left + 5);
    drop(client);
    server.stop().unwrap();
}
