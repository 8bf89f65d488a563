//! Runs the question `neighbours` at a tiny size, and checks that each neighbour was there. The
//! metrics are not checked: trials this short measure mostly noise.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::workloads::serve;

const ROWS: [&str; 7] =
    ["alone", "cold reader", "flood", "partitions", "gzip", "recompression", "hot reader"];
/// Number of partitions in a run with `--smoke`, in place of ten thousand.
const PARTITIONS: usize = 20;

fn entries(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect()
}

/// The directories in `dir` whose names begin with `start`.
fn folders(dir: &Path, start: &str) -> Vec<PathBuf> {
    let is_its = |path: &PathBuf| path.file_name().unwrap().to_string_lossy().starts_with(start);
    entries(dir).into_iter().filter(|path| path.is_dir() && is_its(path)).collect()
}

#[test]
fn a_small_append_is_measured_alone_and_beside_each_neighbour() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let words = ["run", "neighbours", "--smoke", "--rounds", "2", "--seconds", "0.4", "--json"];
    let output = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(words)
        .args(["--keep", "--dir"])
        .arg(dir.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let rows = report["rows"].as_array().unwrap();
    assert_eq!(rows.len(), 2 * ROWS.len());
    for name in ROWS {
        let own = rows.iter().filter(|turn| turn["case"]["name"] == name);
        assert_eq!(own.count(), 2, "{name}");
    }
    // Each neighbour is compared with "alone" by p50 and p99.
    let findings = report["findings"].as_array().unwrap();
    assert_eq!(findings.len(), (ROWS.len() - 1) * 2);
    assert!(findings.iter().all(|finding| finding["against"] == "alone"), "{findings:?}");
    // One server has the topics of all, and a crowd is created once, not for each trial.
    let kept = entries(dir.path()).remove(0);
    let servers = folders(&kept, "server-");
    assert_eq!(servers.len(), 1);
    let crowd = folders(&servers[0], "crowd-");
    assert_eq!(crowd.len(), PARTITIONS);
    let has_records = |folder: &PathBuf| {
        let is_log = |path: &PathBuf| path.extension().is_some_and(|name| name == "log");
        entries(folder).iter().any(|path| is_log(path) && path.metadata().unwrap().len() > 0)
    };
    assert!(crowd.iter().all(has_records), "{crowd:?}");
    assert_eq!(folders(&servers[0], "flood-").len(), 1);
    for topic in ["gzip-", "recompressed-"] {
        let segment = folders(&servers[0], topic)[0].join("00000000000000000000.log");
        assert_eq!(fs::read(segment).unwrap()[22] & 7, 1, "the codec of {topic} is gzip");
    }
}

#[test]
fn a_running_server_gets_durable_topics_and_rows_that_it_cannot_run_are_left_out() {
    for (flag, label) in [("--kafka", "kafka on "), ("--server", "listening on ")] {
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let flags = "--shards 2 --kafka 127.0.0.1:0 --flush os --partitions-max 19";
        let (_server, at) = serve(dir.path(), flags, label);
        let output = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
            .args("run neighbours --smoke --rounds 1 --seconds 0.3 --json".split(' '))
            .args([flag, &at, "--dir"])
            .arg(dir.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        for name in ROWS {
            let mut trials = report["rows"].as_array().unwrap().iter();
            let trial = trials.find(|it| it["case"]["name"] == name).expect(name);
            assert_eq!(trial["case"]["topic-config"][0], "flush.policy=group");
            let (row, why) = (&trial["row"], trial["row"]["invalid"].to_string());
            match name {
                "alone" => assert!(row["records"].as_u64() > Some(0), "{row}"),
                "cold reader" => assert!(why.contains("cold reads need"), "{row}"),
                "partitions" => assert!(why.contains("did not create 20 partitions"), "{row}"),
                _ => assert!(row["beside_bytes"].as_u64() > Some(0), "{row}"),
            }
        }
    }
}
