//! Topics with many partitions: more than the server allows connections, and more than the client
//! has memory for one buffer each.

use std::io::Write;
use std::process::Stdio;

use super::output_of;
use super::server::TempServer;

#[test]
fn more_partitions_than_connections_are_written_and_read() {
    let server = TempServer::with(&["--connections-max", "12"]);
    server.ok(&["topic", "create", "t", "--partitions", "60"]);
    let all: String = (0..6_000).map(|number| format!("{number:06}\n")).collect();
    let args = ["produce", "t", "--batch-bytes", "500", "--acks", "durable"];
    let (code, summary, error) = server.fed(&args, all.as_bytes());
    assert_eq!(code, 0, "{error}");
    assert!(summary.contains("records acked: 6000, "), "{summary}");
    assert_holds(&server, 60, &all);
}

/// Records arrive all the time. None is lost between asking for the end of a log and reading it.
#[test]
fn more_partitions_than_connections_are_followed() {
    let server = TempServer::with(&["--connections-max", "12"]);
    server.ok(&["topic", "create", "t", "--partitions", "70"]);
    let lines = |range: std::ops::Range<u32>| -> String {
        range.map(|number| format!("{number:06}\n")).collect()
    };
    let args = ["produce", "t", "--batch-bytes", "500"];
    server.fed(&args, lines(0..7_000).as_bytes());
    let follower = server
        .command(&["consume", "t", "--follow", "--count", "40000"])
        .stdout(Stdio::piped())
        .spawn()
        .expect("runs");
    server.fed(&args, lines(7_000..40_000).as_bytes());
    let read = follower.wait_with_output().expect("ends").stdout;
    let mut read: Vec<&str> = std::str::from_utf8(&read).expect("text").lines().collect();
    read.sort_unstable();
    assert!(read.into_iter().eq(lines(0..40_000).lines()), "each line once");
}

/// The server starts again with fewer shards, so partitions that had two connections now share one.
#[test]
fn partitions_keep_their_order_where_they_move_to_another_shard() {
    let mut server = TempServer::with(&["--shards", "2"]);
    server.ok(&["topic", "create", "t", "--partitions", "5"]);
    let all: String = (0..60_000).map(|number| format!("{number:06}\n")).collect();
    let path = server.path("all");
    std::fs::write(&path, &all).expect("written");
    let sending = server
        .command(&["produce", "t", "--batch-bytes", "500", "--acks", "durable", "--file"])
        .arg(&path)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("runs");
    server.wait_for("t", 1_000);
    server.kill();
    server.restart_with(&[]);
    let (code, summary, error) = output_of(&sending.wait_with_output().expect("ends"));
    assert_eq!(code, 0, "{error}");
    assert!(summary.contains("records acked: 60000, "), "{summary}");
    assert!(error.contains("connected again"), "{error}");
    assert_holds(&server, 5, &all);
}

/// Checks that each line is stored once, that each partition has some lines, and that they are in
/// order.
fn assert_holds(server: &TempServer, partitions: usize, all: &str) {
    let read = server.ok(&["consume", "t", "--json"]);
    let mut last = vec![None; partitions];
    let mut values = Vec::new();
    for line in read.lines() {
        let record: serde_json::Value = serde_json::from_str(line).expect("JSON");
        let value = record["value"].as_str().expect("text").to_owned();
        let partition = record["partition"].as_u64().expect("a number") as usize;
        assert!(last[partition] < Some(value.clone()), "in order: {line}");
        last[partition] = Some(value.clone());
        values.push(value + "\n");
    }
    assert!(last.iter().all(Option::is_some), "batches go to each in turn");
    values.sort();
    assert!(values.concat() == all, "no gap, no repeat");
}

/// Each of 500 partitions gets a batch of half a mebibyte. Only batches that wait for their acks
/// need a buffer, not every partition.
#[test]
fn many_partitions_are_written_in_bounded_memory() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t", "--partitions", "500"]);
    let script = "ulimit -v 204800 && exec \"$0\" \"$@\"";
    let mut producer = std::process::Command::new("sh")
        .args(["-c", script, env!("CARGO_BIN_EXE_ringlog")])
        .args(["produce", "t", "--batch-bytes", "512KiB", "--compression", "lz4"])
        .args(["--linger", "1m", "--server", &server.address])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("runs");
    let mut input = producer.stdin.take().expect("piped");
    let lines = format!("{}\n", "x".repeat(100_000)).repeat(5);
    for _ in 0..500 {
        if input.write_all(lines.as_bytes()).is_err() {
            break; // the producer's error output says why it ended
        }
    }
    drop(input);
    let (code, summary, error) = output_of(&producer.wait_with_output().expect("ends"));
    assert_eq!(code, 0, "{error}");
    assert!(summary.contains("records acked: 2500, "), "{summary}");
    assert!(summary.contains("partitions written: 500 of 500"), "{summary}");
}
