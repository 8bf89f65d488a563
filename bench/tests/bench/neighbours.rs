//! Runs the question `neighbours` at a tiny size, and checks that each neighbour was there. The
//! metrics are not checked: trials this short measure mostly noise.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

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
    assert_eq!(rows.len(), 2 * 4);
    for name in ["alone", "cold reader", "flood", "partitions"] {
        let own = rows.iter().filter(|turn| turn["case"]["name"] == name);
        assert_eq!(own.count(), 2, "{name}");
    }
    // Each neighbour is compared with "alone" by p50 and p99.
    let findings = report["findings"].as_array().unwrap();
    assert_eq!(findings.len(), 3 * 2);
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
}
