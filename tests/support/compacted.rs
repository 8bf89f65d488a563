//! The golden logs before and after a real broker's cleaner, in a form that can be compared.

use std::collections::BTreeMap;
use std::fs;

use ringlog_engine::format::stored;
use ringlog_engine::format::unpack::Unpacker;

use super::golden::{as_json, golden};

/// Each topic with its `delete.retention.ms`.
pub const TOPICS: [(&str, i64); 8] = [
    ("comp-both", DAY_MS),
    ("comp-drop", 0),
    ("comp-idempotent", DAY_MS),
    ("comp-keep", DAY_MS),
    ("comp-small", DAY_MS),
    ("comp-transactions", DAY_MS),
    ("comp-txdrop", 0),
    ("comp-zstd", DAY_MS),
];
const DAY_MS: i64 = 24 * 3600 * 1000;

/// Renders all batches of a log as text, by segment. Omits the fields that may differ: the delete
/// horizon, the checksum that covers it, and the compressed length.
pub fn batches(files: &BTreeMap<String, Vec<u8>>) -> Vec<String> {
    let mut lines = Vec::new();
    let mut unpacker = Unpacker::new(1 << 24);
    for (name, bytes) in files.iter().filter(|(name, _)| name.ends_with(".log")) {
        lines.push(name.clone());
        for found in stored::scan(bytes) {
            assert!(found.crc_ok(), "{name}");
            let mut header = found.header;
            (header.crc, header.batch_length) = (0, 0);
            if header.has_horizon() {
                header.base_timestamp = 0;
            }
            lines.push(format!("{header:?}"));
            let mut records = unpacker.open(&found).unwrap();
            while let Some(record) = records.next() {
                lines.push(as_json(&record.unwrap().record, &found.header).to_string());
            }
        }
    }
    lines
}

pub fn stored_files(state: &str, topic: &str) -> BTreeMap<String, Vec<u8>> {
    let dir = golden(&format!("compaction/{state}/{topic}-0"));
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    let name = |entry: &fs::DirEntry| entry.file_name().into_string().unwrap();
    entries.map(|entry| (name(&entry), fs::read(entry.path()).unwrap())).collect()
}
