//! Loads through the Kafka protocol: on ringlog with two shards, and on a mock cluster.

mod mock;

use std::process::{Command, Output};

use serde_json::Value;

use crate::workloads::serve;

const BENCH: &str = env!("CARGO_BIN_EXE_ringlog-bench");

fn bench(words: &str) -> Output {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    Command::new(BENCH)
        .args(words.split_whitespace())
        .args(["--smoke", "--seconds", "0.2", "--json", "--dir"])
        .arg(dir.path())
        .output()
        .unwrap()
}

fn rows(output: &Output) -> Vec<Value> {
    let stderr = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&stderr);
    report["rows"].as_array().unwrap().iter().map(|trial| trial["row"].clone()).collect()
}

/// Runs a command that must succeed and move records in each trial, and returns the trials.
fn trials(words: &str) -> Vec<Value> {
    let output = bench(words);
    assert!(output.status.success(), "{words}: {}", String::from_utf8_lossy(&output.stderr));
    let rows = rows(&output);
    assert!(!rows.is_empty(), "{words}");
    assert!(rows.iter().all(|row| row["records"].as_u64() > Some(0)), "{words}: {rows:?}");
    rows
}

#[test]
fn ringlog_with_two_shards_takes_the_load_as_a_cluster_of_two_brokers() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (_server, at) = serve(dir.path(), "--shards 2 --kafka 127.0.0.1:0 --flush os", "kafka on ");
    let keyed = "--key 8 --batch 20 --codec zstd";
    trials(&format!("produce --kafka {at} --partitions 4 --rounds 1"));
    trials(&format!("produce --kafka {at} --partitions 4 {keyed} --rounds 1"));
}

#[test]
fn topics_are_created_at_the_controller_and_read_at_their_leader() {
    let cluster = mock::Cluster::start();
    let at = cluster.bootstrap;
    trials(&format!("fetch --kafka {at} --log 4MiB --rounds 1"));
    assert!(cluster.state().topics.is_empty(), "topics were left behind");
}

#[test]
fn a_keyed_request_has_a_batch_for_each_partition_that_its_keys_select() {
    let cluster = mock::Cluster::start();
    let at = cluster.bootstrap;
    let load = "--partitions 500 --key 8 --record 10 --batch 2000 --connections 2 --window 1";
    for row in trials(&format!("produce --kafka {at} {load} --rounds 1")) {
        // A producer divides its records between the two leaders.
        assert_eq!(row["records"].as_u64(), row["requests"].as_u64().map(|count| count * 1000));
    }
    for request in &cluster.state().requests {
        assert_eq!(request.records, request.placed_by_key);
        // The ack for so many partitions is longer than the client's buffer is at first.
        assert!(request.batches > 200, "{}", request.batches);
    }
}

#[test]
fn a_leader_that_moves_fails_its_trial_by_name_and_the_next_trial_looks_it_up_again() {
    let cluster = mock::Cluster::start();
    cluster.state().leader_moves_at = Some(3);
    let at = cluster.bootstrap;
    let load = "--partitions 8 --key 8 --batch 20 --connections 2 --window 1";
    let rows = rows(&bench(&format!("produce --kafka {at} {load} --rounds 2")));
    let reason = rows[0]["invalid"].to_string();
    assert!(reason.contains("NOT_LEADER_OR_FOLLOWER") && reason.contains("has moved"), "{rows:?}");
    assert_eq!(rows[0]["records"], 0);
    assert!(rows[1]["records"].as_u64() > Some(0), "{rows:?}");
}
