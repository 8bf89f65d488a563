//! Finds the golden files, which a real Kafka broker wrote, and lists their topics.

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use ringlog_engine::format::batch::BatchHeader;
use ringlog_engine::format::record::Record;

pub const TOPICS: [&str; 12] = [
    "appendtime",
    "compacted",
    "deleted",
    "gzip",
    "lz4",
    "producers",
    "recompressed",
    "segments",
    "shapes",
    "snappy",
    "transactions",
    "zstd",
];

/// The logs in the two old message formats, magic 0 and 1.
pub const LEGACY_SETS: [&str; 8] = [
    "magic0-gzip",
    "magic0-lz4",
    "magic0-none",
    "magic0-snappy",
    "magic1-gzip",
    "magic1-lz4",
    "magic1-none",
    "magic1-snappy",
];

pub fn golden(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/golden").join(path)
}

/// Reads a file of one of the `LEGACY_SETS`.
pub fn legacy(set: &str, name: &str) -> Vec<u8> {
    std::fs::read(golden(&format!("legacy/{set}-0/{name}"))).expect("a fixture")
}

/// A record as JSON, in the form that the golden files use for what a consumer read: keys and
/// values are in base64.
pub fn as_json(record: &Record<'_>, header: &BatchHeader) -> serde_json::Value {
    let text = |bytes: Option<&[u8]>| bytes.map(|bytes| BASE64.encode(bytes));
    let headers: Vec<_> =
        record.headers.map(|h| serde_json::json!([BASE64.encode(h.key), text(h.value)])).collect();
    serde_json::json!({
        "offset": record.offset,
        "leader_epoch": header.leader_epoch,
        "timestamp": record.timestamp,
        "timestamp_type": header.timestamp_type().name(),
        "key": text(record.key),
        "value": text(record.value),
        "headers": headers,
    })
}

/// The records that Kafka's own consumer read from a golden topic.
pub fn consumed(topic: &str) -> Vec<serde_json::Value> {
    let path = golden("consumed").join(format!("{topic}.read_uncommitted.jsonl"));
    let lines = std::fs::read(path).expect("a fixture");
    let lines = serde_json::Deserializer::from_slice(&lines).into_iter::<serde_json::Value>();
    lines.map(|line| line.expect("JSON lines")).collect()
}

/// Copies a directory, so that a test may damage the copy.
pub fn copy_dir(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("made");
    for entry in std::fs::read_dir(from).expect("a directory") {
        let entry = entry.expect("readable");
        let to = to.join(entry.file_name());
        match entry.file_type().expect("a type").is_dir() {
            true => copy_dir(&entry.path(), &to),
            false => drop(std::fs::copy(entry.path(), to).expect("copied")),
        }
    }
}
