//! `ringlog compact --dry-run` predicts the result of a broker's cleaner on the same logs.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use super::{golden, run};

fn dry_run(topic: &str, args: &[&str]) -> String {
    let dir = golden(&format!("compaction/1-before/{topic}-0")).display().to_string();
    let before = modified(topic);
    let (code, stdout, stderr) = run(&[&["compact", &dir, "--dry-run"], args].concat());
    assert_eq!((code, stderr.as_str()), (0, ""), "{topic} {args:?}");
    assert_eq!(modified(topic), before, "{topic}: nothing is changed");
    stdout
}

/// The names of a partition's files and their times.
fn modified(topic: &str) -> BTreeSet<(std::ffi::OsString, std::time::SystemTime)> {
    let entries = fs::read_dir(golden(&format!("compaction/1-before/{topic}-0"))).expect("a log");
    let entries = entries.map(|entry| entry.expect("readable"));
    let time = |entry: &fs::DirEntry| entry.metadata().expect("a file").modified().expect("a time");
    entries.map(|entry| (entry.file_name(), time(&entry))).collect()
}

/// Offsets that the Java consumer read.
fn read(state: &str, topic: &str) -> Vec<i64> {
    let path = golden(&format!("compaction/{state}-read/{topic}.read_uncommitted.tsv"));
    let text = fs::read_to_string(path).expect("a fixture");
    let offset = |line: &str| line.split('\t').next().and_then(|first| first.parse().ok());
    text.lines().filter_map(offset).collect()
}

#[test]
fn a_dry_run_foretells_the_bytes_and_the_fate_of_each_record() {
    for topic in ["comp-keep", "comp-idempotent", "comp-transactions"] {
        let told: Value = serde_json::from_str(&dry_run(topic, &["--json"])).expect("JSON");
        let active = told["active_segment"].as_i64().expect("an offset");
        let cleaned = golden(&format!("compaction/2-cleaned/{topic}-0"));
        let left = fs::read_dir(cleaned).expect("a log").map(|entry| entry.expect("readable"));
        let left: u64 = left
            .filter(|entry| {
                let name = entry.file_name().into_string().expect("text");
                let base = name.strip_suffix(".log").and_then(|base| base.parse::<i64>().ok());
                base.is_some_and(|base| base < active)
            })
            .map(|entry| entry.metadata().expect("a file").len())
            .sum();
        // Some timestamps are stored relative to the delete horizon, which depends on today's date.
        let foretold = told["bytes_left"].as_u64().expect("a number");
        assert!(foretold.abs_diff(left) <= 16, "{topic}: {left} bytes are left; {told}");
        assert!(told["bytes"].as_u64() > Some(left), "{topic}: {told}");

        let (before, after) = (read("1-before", topic), read("2-cleaned", topic));
        for offset in before.iter().filter(|offset| **offset < active).step_by(17) {
            let text = dry_run(topic, &["--offset", &offset.to_string()]);
            let fate = if after.contains(offset) { "stays" } else { "goes" };
            assert!(text.contains(&format!("offset {offset} {fate}: ")), "{topic}: {text}");
        }
    }
}

#[test]
fn an_offset_without_a_record_is_told_as_such() {
    let text = dry_run("comp-keep", &["--offset", "999999"]);
    assert!(text.contains("offset 999999 is not written yet: the log ends at 301"), "{text}");
}

#[test]
fn it_says_what_it_needs() {
    let (code, _, stderr) = run(&["compact", "."]);
    assert!(code == 2 && stderr.contains("--dry-run"), "{stderr}");
    let empty = tempfile::tempdir().expect("a directory");
    let (code, _, stderr) = run(&["compact", &empty.path().display().to_string(), "--dry-run"]);
    assert!(code == 1 && stderr.contains("holds no segment"), "{stderr}");
}
