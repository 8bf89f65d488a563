//! `ringlog produce` can write every record that `ringlog consume` can read.

use std::process::Stdio;
use std::sync::mpsc;
use std::time::Duration;

use ringlog_client::blocking::Client;
use ringlog_client::{ConsumerRecord, Record, Start};
use serde_json::{Value, json};

use super::output_of;
use super::server::TempServer;

pub fn server_with(topics: &[&str], partitions: &str) -> TempServer {
    let server = TempServer::start();
    for topic in topics {
        let create = ["topic", "create", topic, "--partitions", partitions];
        server.ok(&[&create[..], &["--config", "retention.ms=-1"]].concat());
    }
    server
}

/// These fields of each record, as a JSON array of arrays.
pub fn stored(server: &TempServer, topic: &str, fields: &[&str]) -> Value {
    let lines = server.ok(&["consume", topic, "--json"]);
    let records = lines.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    records.map(|record| fields.iter().map(|f| record[*f].clone()).collect::<Value>()).collect()
}

fn produce(server: &TempServer, flags: &[&str], input: &str) {
    let (code, _, error) = server.fed(&[&["produce", "t"], flags].concat(), input.as_bytes());
    assert_eq!(code, 0, "{error}");
}

/// The library writes the original and reads both topics, so no JSON is on the checking side.
#[test]
fn a_topic_is_equal_after_consume_json_into_produce() {
    let server = server_with(&["original", "copy"], "3");
    let client = Client::connect(&server.address).expect("connects");
    let (every_byte, ascii): (Vec<u8>, Vec<u8>) = ((0..=255).collect(), (0..128).collect());
    let samples: [Option<&[u8]>; 7] = [
        None,
        Some(b""),
        Some(b"null"),
        Some(br#"{"base64":"AA=="}"#),
        Some("\u{e9}\u{1f600}".as_bytes()),
        Some(&ascii),
        Some(&every_byte),
    ];
    let mut producer = client.producer("original").open().expect("opens");
    let mut count = 0;
    for (key, value) in samples.iter().flat_map(|key| samples.map(|value| (*key, value))) {
        let headers = [(&b"h"[..], value), (b"h", None), (key.unwrap_or_default(), key)];
        for headers in [&headers[..], &[]] {
            let record = value.map_or_else(Record::default, Record::new).headers(headers);
            let record = key.into_iter().fold(record, Record::key);
            let timestamp = [-1, 0, 1_700_000_000_123, 5][count % 4];
            let record = record.timestamp_ms(timestamp).partition(count as u32 % 3);
            drop(producer.queue(record).expect("queued"));
            count += 1;
        }
    }
    // Its line is longer than both a read buffer and the largest batch.
    drop(producer.queue(Record::new(&vec![1; 200_000]).partition(1)).expect("queued"));
    producer.flush().expect("stored");

    let mut consume = server.command(&["consume", "original", "--json"]);
    let mut consume = consume.stdout(Stdio::piped()).spawn().expect("runs");
    let mut produce = server.command(&["produce", "copy", "--input", "json"]);
    let output = produce.stdin(consume.stdout.take().expect("piped")).output().expect("runs");
    assert_eq!(output.status.code(), Some(0), "{:?}", output_of(&output));
    assert!(consume.wait().expect("ends").success());

    let read = |topic| {
        assert_eq!(server.records(topic), count as u64 + 1);
        let consumer = client.consumer(topic).from(Start::Earliest).open().expect("opens");
        let mut all: Vec<ConsumerRecord> = consumer.take(count + 1).flatten().collect();
        all.sort_by_key(|record| (record.partition, record.offset));
        all
    };
    assert!(read("copy") == read("original"));
}

#[test]
fn flags_override_the_partition_and_timestamp_of_json_lines() {
    let server = server_with(&["t"], "12");
    let line = r#"{"partition":1,"timestamp":5,"key":"hall","value":"v"}"#;
    produce(&server, &["--input", "json"], line);
    produce(&server, &["--input", "json", "-p", "2"], line);
    produce(&server, &["--input", "json", "--ignore", "partition,timestamp"], line);
    produce(&server, &["--input", "json"], r#"{"timestamp":6,"key":"kitchen","value":"v"}"#);
    let all = stored(&server, "t", &["partition", "timestamp"]);
    let now = all[2][1].as_i64().filter(|now| *now > 5).expect("the current time");
    assert_eq!(all, json!([[1, 5], [2, 5], [3, now], [7, 6]]));
}

#[test]
fn a_bad_json_line_is_named_with_its_reason_and_where_to_resume() {
    let large = format!(r#"{{"value":"{}"}}"#, "x".repeat(2_000));
    let server = TempServer::start();
    for (topic, bad, reason, next) in [
        ("a", r#"{"value":7}"#, "line 2 is not a JSON record: at byte 10, expected a string", 3),
        ("b", &large, "line 2 needs a batch of", 3),
        ("c", r#"{"partition":4,"value":""}"#, "line 2 was not sent: it names partition 4", 2),
    ] {
        server.ok(&["topic", "create", topic, "--config", "max.message.bytes=1024"]);
        let path = server.path("lines");
        let lines = format!("{{\"value\":\"1\"}}\n{bad}\n{{\"value\":\"3\"}}\n");
        std::fs::write(&path, lines).expect("written");
        let file = path.to_str().expect("UTF-8");
        let command = ["produce", topic, "--input", "json", "-z", "none", "--file", file];
        let (code, _, error) = server.run(&command);
        assert_eq!(code, 1, "{error}");
        assert!(
            error.contains(reason) && error.contains(&format!("--from-line {next}`")),
            "{error}"
        );
        assert_eq!(server.consumed(topic), b"1\n");
        if next == 3 {
            assert_eq!(server.run_suggested(&error).0, 0);
            assert_eq!(server.consumed(topic), b"1\n3\n");
        }
    }
}

#[test]
fn kcats_flags_set_keys_headers_tombstones_and_the_delimiter() {
    let server = server_with(&["t"], "1");
    let flags = ["-D", r"\r\n", "-K", ":", "-k", "default", "-Z"];
    produce(&server, &flags, "a:two\nlines\r\nb:\r\n:c\r\nd");
    produce(&server, &["-H", "h=1=2", "-H", "h=", "-H", "null"], "\n");
    produce(&server, &["--input", "json", "-H", "b=2"], r#"{"value":"j","headers":[{"key":"a"}]}"#);
    let header = |key: &str, value: Option<&str>| json!({"key": key, "value": value});
    let expected = json!([
        ["a", "two\nlines", []],
        ["b", null, []],
        ["default", "c", []],
        ["default", "d", []],
        [null, "", [header("h", Some("1=2")), header("h", Some("")), header("null", None)]],
        [null, "j", [header("a", None), header("b", Some("2"))]],
    ]);
    assert_eq!(stored(&server, "t", &["key", "value", "headers"]), expected);
}

#[test]
fn each_file_is_one_unchanged_record_and_a_missing_one_can_be_resumed() {
    let server = server_with(&["t"], "1");
    let paths = ["marked", "missing", "empty"].map(|name| server.path(name).display().to_string());
    std::fs::write(&paths[0], "\u{feff}a\nb\n").expect("written");
    std::fs::write(&paths[2], "").expect("written");
    let (code, _, error) = server.run(&["produce", "t", &paths[0], &paths[1], &paths[2]]);
    assert!(code == 1 && error.contains("file 2, ") && error.contains("No such file"), "{error}");
    std::fs::write(&paths[1], b"\xff").expect("written");
    assert_eq!(server.run_suggested(&error).0, 0);
    let expected = json!([["\u{feff}a\nb\n"], [{"base64": "/w=="}], [""]]);
    assert_eq!(stored(&server, "t", &["value"]), expected);

    let (code, _, error) = server.run(&["produce", "t", "/dev/zero"]);
    assert!(code == 1 && error.contains("is longer than"), "{error}");
}

#[test]
fn flags_that_would_be_ignored_or_misread_are_usage_errors() {
    for (flags, named) in [
        (&["--input", "json", "-K", ":"][..], "--key-separator"),
        (&["--ignore", "partition"], "--input"),
        (&["-D", ",", "a.txt"], "--delimiter"),
        (&["-D", ""], "--delimiter"),
        (&["-H", "name:value"], "NAME=VALUE"),
    ] {
        let (code, _, error) = super::run(&[&["produce", "t"], flags].concat());
        assert!(code == 2 && error.contains(named), "{flags:?}: {error}");
    }
}

/// One poll finds the ack on the first shard's connection and the end of the second one. Nothing is
/// left to resend, so no later response completes the batch.
#[test]
fn a_flush_returns_if_the_last_ack_came_just_before_a_connection_closed() {
    let mut server = TempServer::with(&["--shards", "2"]);
    server.ok(&["topic", "create", "t", "--partitions", "2"]);
    let (address, (stopped, is_stopped)) = (server.address.clone(), mpsc::channel());
    let (flushed, is_flushed) = mpsc::channel();
    std::thread::spawn(move || {
        let client = Client::connect(&address).expect("connects");
        let mut producer = client.producer("t").open().expect("opens");
        for partition in 0..2 {
            producer.send(Record::new("connects").partition(partition)).expect("stored");
        }
        drop(producer.queue(Record::new("is sent at once").partition(0)).expect("queued"));
        is_stopped.recv().expect("the server stops");
        flushed.send(producer.flush()).expect("the test waits");
    });
    server.wait_for("t", 3);
    server.stop();
    stopped.send(()).expect("the producer waits");
    is_flushed.recv_timeout(Duration::from_secs(20)).expect("no hang").expect("acked");
}
