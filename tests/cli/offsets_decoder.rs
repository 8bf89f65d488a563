//! `ringlog dump` decodes `__consumer_offsets` and `__transaction_state` as Kafka's tool does.

use std::path::Path;

use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_kafka::stored_consumers::ConsumerGroupRecord;
use serde_json::{Value, json};

use super::{output_of, ringlog};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures");
const LOG: &str = "00000000000000000000.log";

fn decoded(dir: &Path, flags: &[&str]) -> String {
    let mut command = ringlog();
    command.current_dir(dir).args(["dump", LOG]).args(flags);
    let (code, text, error) = output_of(&command.output().expect("runs"));
    assert_eq!(code, 0, "{error}");
    text
}

/// The field `decoded` of each record.
fn decoded_json(dir: &Path, decoder: &str) -> Vec<Value> {
    let records = |line: &str| {
        let line: Value = line.parse().expect("JSON");
        line["records"].as_array().cloned().unwrap_or_default()
    };
    decoded(dir, &[decoder, "--json"])
        .lines()
        .flat_map(records)
        .map(|one| one["decoded"].clone())
        .collect()
}

#[test]
fn every_version_of_every_record_is_printed_as_by_kafka_dump_log() {
    assert_as_kafka("offsets_decoder", "--offsets-decoder");
    assert_as_kafka("consumer_protocol", "--offsets-decoder");
    assert_as_kafka("transaction_log_decoder", "--transaction-log-decoder");
}

#[test]
fn the_consumer_protocols_records_are_written_byte_for_byte_as_by_a_broker() {
    let log = std::fs::read(format!("{FIXTURES}/consumer_protocol/{LOG}")).expect("a fixture");
    let (mut unpacker, mut count) = (Unpacker::new(1 << 20), 0);
    for batch in scan(&log) {
        let mut records = unpacker.open(&batch).unwrap();
        while let Some(record) = records.next().map(|it| it.unwrap().record) {
            let (key, value) = (record.key.unwrap(), record.value);
            let (group, parsed) = ConsumerGroupRecord::parse(key, value, 100).unwrap().unwrap();
            assert_eq!(parsed.encode(&group), (key.into(), value.map(Vec::from)), "{parsed:?}");
            count += 1;
        }
    }
    assert_eq!(count, 35);
}

fn assert_as_kafka(fixture: &str, decoder: &str) {
    let dir = &Path::new(FIXTURES).join(fixture);
    let wanted = std::fs::read_to_string(dir.join("decoded.txt")).expect("a fixture");
    assert_eq!(decoded(dir, &[decoder]), wanted);
    let as_json = |line: &str| {
        let (_, data) = line.split_once(" key: ")?;
        let parse = |text: &str| text.parse::<Value>().expect("JSON");
        Some(match data.split_once(" payload: ") {
            Some((key, "<DELETE>")) => json!({"key": parse(key), "value": null}),
            Some((key, value)) => json!({"key": parse(key), "value": parse(value)}),
            None => json!({"error": data}),
        })
    };
    assert_eq!(decoded_json(dir, decoder), wanted.lines().filter_map(as_json).collect::<Vec<_>>());
}

/// Kafka's tool ends with an exception at a record without a key.
#[test]
fn a_record_that_cannot_be_decoded_is_reported_and_the_dump_continues() {
    let (dir, key) = (tempfile::tempdir().expect("a directory"), Some(&b"\0\x02\0\x01g"[..]));
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(b"x"), &[], 0);
    builder.append(key, Some(b"\0\x03\x7f\xff"), &[], 0);
    builder.append(key, None, &[], 0);
    let batch = builder.finish(Codec::None, None).expect("plain");
    std::fs::write(dir.path().join(LOG), batch).expect("written");
    let records = decoded_json(dir.path(), "--offsets-decoder");
    for (record, named) in records.iter().zip(["offset 0", "protocol_type at byte 4"]) {
        assert!(record["error"].as_str().is_some_and(|error| error.contains(named)), "{record}");
    }
    assert_eq!(records[2]["key"]["data"]["group"], "g");
}
