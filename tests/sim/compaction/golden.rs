//! The same logs before and after a real broker's cleaner, twice in a row.

use std::collections::BTreeMap;
use std::fs;

use ringlog_engine::format::checkpoint::parse_offsets;
use ringlog_engine::format::stored;
use ringlog_engine::io::sim::World;

use super::offline::{Pass, compact, files, load};
use crate::support::compacted::{TOPICS, batches, stored_files};
use crate::support::golden::golden;

/// The offset up to which the broker has compacted a topic.
fn checkpoint(state: &str, topic: &str) -> i64 {
    let bytes = fs::read(golden(&format!("compaction/{state}/cleaner-offset-checkpoint"))).unwrap();
    let rows = parse_offsets(&bytes).unwrap();
    let row = rows.iter().find(|row| row.topic == topic);
    row.map_or(0, |row| row.offset)
}

/// A moment after the broker's first pass: the horizon that it set where tombstones go at once.
fn after_the_first_pass() -> i64 {
    let logs = stored_files("3-more", "comp-drop");
    let horizons = logs.iter().filter(|(name, _)| name.ends_with(".log")).flat_map(|(_, bytes)| {
        stored::scan(bytes).filter_map(|found| found.header.delete_horizon_ms()).collect::<Vec<_>>()
    });
    horizons.max().expect("a tombstone waits") + 60_000
}

#[test]
fn a_pass_leaves_what_a_brokers_pass_leaves() {
    for (topic, delete_retention_ms) in TOPICS {
        for (before, after) in [("1-before", "2-cleaned"), ("3-more", "4-cleaned")] {
            let world = World::new(1);
            load(&world, &golden(&format!("compaction/{before}/{topic}-0")));
            let pass = Pass {
                clean_to: checkpoint(before, topic),
                now_ms: after_the_first_pass(),
                delete_retention_ms,
                segment_bytes: 1 << 30,
                memory: 1 << 20,
            };
            let done = compact(&world, pass).unwrap();
            let (have, want) = (batches(&files(&world)), batches(&stored_files(after, topic)));
            for (line, (have, want)) in have.iter().zip(&want).enumerate() {
                assert_eq!(have, want, "{topic}, {after}, line {line}");
            }
            assert_eq!(have.len(), want.len(), "{topic}, {after}");
            assert_eq!(done.clean_to, checkpoint(after, topic), "{topic}, {after}");
            let lists = |files: &BTreeMap<String, Vec<u8>>| {
                let lists = files.iter().filter(|(name, _)| name.ends_with(".txnindex"));
                lists.map(|(name, bytes)| (name.clone(), bytes.clone())).collect::<Vec<_>>()
            };
            assert_eq!(lists(&files(&world)), lists(&stored_files(after, topic)), "{topic}");
        }
    }
}
