//! The partition of each record is the one that Kafka's producers choose for its key. A record
//! without a key may go to any.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::server::TempServer;

/// Partition, key and value of each stored record.
fn stored(server: &TempServer, topic: &str) -> Vec<(u64, String, String)> {
    let records = server.ok(&["consume", topic, "--json"]);
    let record = |line: &str| {
        let json: Value = serde_json::from_str(line).expect("JSON");
        let text = |field: &str| json[field].as_str().unwrap_or("null").to_owned();
        (json["partition"].as_u64().expect("a number"), text("key"), text("value"))
    };
    records.lines().map(record).collect()
}

/// The expected partitions are those that kafka-clients 4.3.1 chose. An empty key has a partition
/// of its own, too.
#[test]
fn equal_keys_are_in_the_partition_that_kafkas_producer_chooses() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t", "--partitions", "12"]);
    let keys = [("", 9), ("kitchen", 7), ("hall", 3), ("user-1", 8), ("user-2", 8), ("\u{e9}", 3)];
    let lines: String =
        (0..6_000).map(|number| format!("{}:{number:04}\n", keys[number % keys.len()].0)).collect();
    let args = ["produce", "t", "--key-separator", ":", "--batch-bytes", "500"];
    let (code, told, error) = server.fed(&args, lines.as_bytes());
    assert_eq!(code, 0, "{error}");
    assert!(told.contains("records acked: 6000, "), "{told}");
    let mut last = BTreeMap::new();
    for (partition, key, value) in stored(&server, "t") {
        assert_eq!(keys.iter().find(|known| known.0 == key), Some(&(key.as_str(), partition)));
        assert!(last.insert(key, value.clone()) < Some(value), "in the order of the lines");
    }
    assert_eq!(last.len(), keys.len());
}

#[test]
fn a_partition_that_is_named_wins_over_the_key() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t", "--partitions", "12"]);
    let args = ["produce", "t", "--key-separator", ":", "--partition", "2"];
    let (code, _, error) = server.fed(&args, b"kitchen:1\nhall:2\n");
    assert_eq!(code, 0, "{error}");
    assert!(stored(&server, "t").iter().all(|(partition, ..)| *partition == 2));
}

/// Many short runs, as cron jobs make them, spread their lines over the partitions.
#[test]
fn short_runs_without_keys_do_not_all_go_to_the_same_partition() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t", "--partitions", "4"]);
    for _ in 0..20 {
        server.fed(&["produce", "t"], b"a\nb\n");
    }
    let records = stored(&server, "t");
    let used: BTreeSet<u64> = records.iter().map(|(partition, ..)| *partition).collect();
    assert!(used.len() > 1, "all in {used:?}");
    for pair in records.chunks(2) {
        assert!(pair[0].0 == pair[1].0, "a batch stays together: {pair:?}");
    }
}
