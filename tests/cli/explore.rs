//! `ringlog explore`: the partition summary, and lookups compared with the batches.

use std::fs;
use std::path::Path;

use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::{batch, snapshot};
use serde_json::Value;

use super::{golden, output_of, ringlog};
use crate::support::golden::{TOPICS, copy_dir};

fn explore(dir: &Path, args: &[&str]) -> (i32, String, String) {
    output_of(&ringlog().arg("explore").arg(dir).args(args).output().expect("runs"))
}

fn json(dir: &Path, args: &[&str]) -> Value {
    let args: Vec<&str> = args.iter().copied().chain(["--json"]).collect();
    let (code, stdout, stderr) = explore(dir, &args);
    assert_eq!(code, 0, "{stderr}");
    serde_json::from_str(&stdout).expect("JSON")
}

#[test]
fn the_picture_of_a_partition_in_80_columns() {
    let dir = golden("clean/gold-segments-0");
    let (code, stdout, _) = explore(&dir, &["--lookup", "300", "--lookup-time", "2023-11-14"]);
    assert_eq!(code, 0);
    for wanted in ["stopped cleanly", "0 up to 500", "7 segments", "lookup by offset", "found: "] {
        assert!(stdout.contains(wanted), "{wanted}: {stdout}");
    }
    // Only the first line may be longer: it names the directory.
    for line in stdout.lines().skip(1) {
        assert!(line.chars().count() <= 80, "{line}");
    }
    let picture = &json(&dir, &[])["partition"];
    assert_eq!(picture["recovery_point"], 500);
    assert_eq!(picture["high_watermark"], 500);
    assert_eq!(picture["segments"][1]["base_offset"], 80);
    assert_eq!(picture["snapshots"].as_array().map(Vec::len), Some(7));
    let deleted = &json(&golden("clean/gold-deleted-0"), &[])["partition"];
    assert_eq!(deleted["log_start"], 55);
    let killed = &json(&golden("killed/gold-zstd-0"), &[])["partition"];
    assert_eq!(killed["clean"], false);
}

/// A lookup finds the batch that holds the offset, or the first batch after it.
#[test]
fn lookups_by_offset_find_the_batch() {
    for topic in ["segments", "compacted", "deleted", "zstd"] {
        let dir = golden(&format!("clean/gold-{topic}-0"));
        let mut names: Vec<_> = fs::read_dir(&dir)
            .expect("a partition")
            .map(|entry| entry.expect("readable").path())
            .filter(|path| path.extension().is_some_and(|e| e == "log"))
            .collect();
        names.sort();
        let logs: Vec<Vec<u8>> = names.iter().map(|path| fs::read(path).expect("a log")).collect();
        let ends: Vec<(i64, u64)> = logs
            .iter()
            .flat_map(|log| batch::scan(log))
            .map(|found| (found.header.last_offset(), found.pos as u64))
            .collect();
        let end = ends.last().expect("batches").0;
        for offset in (ends[0].0..=end).step_by(37).chain([end]) {
            let lookup = &json(&dir, &["--lookup", &offset.to_string()])["lookup"];
            let wanted = ends.iter().find(|(last, _)| *last >= offset).expect("one");
            let found = &lookup["found"];
            assert_eq!(
                (found["last_offset"].as_i64(), found["position"].as_u64()),
                (Some(wanted.0), Some(wanted.1)),
                "{topic} {offset}: {lookup}"
            );
        }
        let behind = &json(&dir, &["--lookup", &(end + 1).to_string()])["lookup"];
        assert_eq!(behind["found"], Value::Null, "{behind}");
    }
}

/// Compares lookups with the answers of Kafka's list-offsets for many times.
#[test]
fn lookups_by_time_find_what_the_broker_found() {
    let mut asked = 0;
    for topic in TOPICS {
        let path = golden(&format!("consumed/gold-{topic}.offsets.json"));
        let answers: Value =
            serde_json::from_slice(&fs::read(path).expect("answers")).expect("JSON");
        // A broker shows no records before the log start, but the files still hold some. So the
        // topic with deleted records is left out.
        let answers = answers.as_object().expect("answers").iter().filter_map(|(ask, answer)| {
            let time = ask.strip_prefix("ts:")?.strip_suffix("/read_uncommitted")?;
            Some((time.to_owned(), answer["offset"].as_i64()?))
        });
        for (time, offset) in answers.filter(|_| topic != "deleted").take(12) {
            let dir = golden(&format!("clean/gold-{topic}-0"));
            let found = &json(&dir, &["--lookup-time", &time])["lookup_time"]["found"]["offset"];
            assert_eq!(found.as_i64().unwrap_or(-1), offset, "{topic} {time}");
            asked += 1;
        }
    }
    assert!(asked > 50, "{asked}");
}

#[test]
fn damaged_and_lone_directories_are_shown_too() {
    let dir = tempfile::tempdir().expect("a directory");
    let lone = dir.path().join("gold-segments-0");
    copy_dir(&golden("clean/gold-segments-0"), &lone);
    fs::write(lone.join("leader-epoch-checkpoint"), "x").expect("written");
    fs::remove_file(lone.join("00000000000000000080.index")).expect("removed");
    fs::write(lone.join("cut-00000000000000000240-7-checksum"), [1; 30]).expect("written");
    fs::write(lone.join("00000000000000000000.timeindex.deleted"), "").expect("written");
    let (code, stdout, _) = explore(&lone, &["--lookup", "100"]);
    assert_eq!(code, 0);
    for wanted in [
        "no checkpoints",
        "cut-00000000000000000240-7-checksum",
        "position 7",
        "timeindex.deleted",
        "none",
    ] {
        assert!(stdout.contains(wanted), "{wanted}: {stdout}");
    }
    assert!(stdout.contains("no offset index: the scan begins at position 0"), "{stdout}");
    let (code, _, stderr) = explore(dir.path(), &[]);
    assert!(code == 1 && stderr.contains("holds no segment"), "{stderr}");
}

#[test]
fn open_transactions_are_found_with_any_snapshots_or_none() {
    let dir = tempfile::tempdir().expect("a directory");
    let batch = |offset: i64, producer_id, attributes, value_bytes| {
        let mut builder = BatchBuilder::new();
        builder.attributes(batch::Attributes(attributes));
        builder.producer(producer_id, 2, 0);
        builder.append(Some(&[0, 0, 0, 1]), Some(&vec![0; value_bytes]), &[], 1000 + offset);
        let mut bytes = builder.finish(batch::Codec::None, None).expect("plain").to_vec();
        batch::assign(&mut bytes, offset, 0).expect("a batch");
        bytes
    };
    let write = |offset: i64, kind: &str, bytes: &[u8]| {
        fs::write(dir.path().join(format!("{offset:020}.{kind}")), bytes).expect("written");
    };
    // Producer 8 commits and begins again, 7 stays open, and 9 is not transactional.
    write(0, "log", &[batch(0, 8, 0x10, 6), batch(1, 7, 0x10, 6)].concat());
    let rest =
        [batch(2, 8, 0x30, 6), batch(3, 9, 0, 6), batch(4, 8, 0x10, 6), batch(5, 7, 0x10, 6)];
    write(2, "log", &rest.concat());
    let wanted = serde_json::json!([
        {"producer_id": 7, "producer_epoch": 2, "first_offset": 1, "last_timestamp": 1005},
        {"producer_id": 8, "producer_epoch": 2, "first_offset": 4, "last_timestamp": 1004},
    ]);
    assert_eq!(json(dir.path(), &[])["open_transactions"], wanted);
    let entry = |producer_id, offset| snapshot::ProducerEntry {
        producer_id,
        producer_epoch: 2,
        last_sequence: 0,
        last_offset: offset,
        offset_delta: 0,
        timestamp: 1000 + offset,
        coordinator_epoch: -1,
        current_txn_first_offset: offset,
    };
    write(2, "snapshot", &snapshot::render(&[entry(7, 1), entry(8, 0)]));
    write(5, "snapshot", b"damaged");
    write(9, "snapshot", &snapshot::render(&[]));
    write(0, "log", &[]);
    assert_eq!(json(dir.path(), &[])["open_transactions"], wanted);
    assert!(explore(dir.path(), &[]).1.contains("2 open; last stable offset 1"));

    write(6, "log", &batch(6, 9, 0, 17 << 20));
    assert_eq!(json(dir.path(), &[])["open_transactions"], Value::Null);
    assert_eq!(json(dir.path(), &["--transactions"])["open_transactions"], wanted);
}
