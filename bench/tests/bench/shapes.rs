//! Runs the question `shapes` on a small part of its map, and checks that every cell is there. The
//! metrics are not checked: trials this short measure mostly noise.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

use crate::needs;

fn run(dir: &Path, words: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["run"])
        .args(words)
        .args(["--smoke", "--dir"])
        .arg(dir)
        .output()
        .unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn folder() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

/// One engine is enough here, because not every machine lets programs use io_uring.
#[test]
fn every_chosen_cell_has_its_values_in_json_and_on_the_page() {
    let dir = folder();
    let out = dir.path().join("result");
    let part = ["--connections", "1,64", "--record", "100,4KiB", "--engine", "syscall"];
    let output = run(
        dir.path(),
        &[&["shapes", "--rounds", "1", "--json", "--out", out.to_str().unwrap()], &part[..]]
            .concat(),
    );
    assert!(output.status.success(), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cells = report["details"]["cells"].as_array().unwrap();
    // Three loads, two sizes, and three numbers of clients: 1x1, 1x16 and 64x1.
    assert_eq!(cells.len(), 3 * 2 * 3);
    assert_eq!(report["rows"].as_array().unwrap().len(), cells.len());
    for cell in cells {
        let side = &cell["syscall"];
        assert!(side["requests_per_s"].as_f64().unwrap() > 0.0, "{cell}");
        assert!(side["cpu_us"].as_f64().unwrap() > 0.0, "{cell}");
        let calls = side["enters"].as_f64().unwrap() + side["other_calls"].as_f64().unwrap();
        assert!(calls > 0.0, "{cell}");
    }
    let page = std::fs::read_to_string(out.join("report.html")).unwrap();
    assert_eq!(page.matches("<table class=\"squares\">").count(), 2 * 3, "{page}");
}

#[test]
fn both_engines_are_compared_cell_by_cell() {
    let dir = folder();
    let output = run(dir.path(), &["shapes", "--only", "fetch", "--connections", "4", "--json"]);
    if stderr(&output).contains("io_uring cannot be used here") && !needs::has_io_uring() {
        return;
    }
    assert!(output.status.success(), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cells = report["details"]["cells"].as_array().unwrap();
    assert_eq!(cells.len(), 6, "one for each size");
    assert!(cells.iter().all(|cell| cell["rate_times"].as_f64() > Some(0.0)), "{cells:?}");
    assert_eq!(report["findings"].as_array().unwrap().len(), cells.len());
}

#[test]
fn the_headline_counts_only_the_differences_that_are_significant() {
    let dir = folder();
    let part = ["--only", "fetch", "--connections", "4", "--record", "100,64KiB"];
    let output = run(dir.path(), &[&["shapes", "--rounds", "3", "--json"], &part[..]].concat());
    if stderr(&output).contains("io_uring cannot be used here") && !needs::has_io_uring() {
        return;
    }
    assert!(output.status.success(), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cells = report["details"]["cells"].as_array().unwrap();
    let significant = |is_ahead: bool| {
        let compared = cells.iter().map(|cell| &cell["rate_compared"]);
        compared
            .filter(|it| {
                it["certainty"] == "sure" && (it["times"].as_f64() > Some(1.0)) == is_ahead
            })
            .count()
    };
    let (ahead, behind) = (significant(true), significant(false));
    let claim =
        format!("in {ahead} of 2 load shapes, and less in {behind}, with 99.5 % confidence");
    assert!(report["answer"].as_str().unwrap().contains(&claim), "{}", report["answer"]);
}

/// A trial of each cell lasts 0.3 s, so no machine measures all of them in ten seconds.
#[test]
fn a_budget_that_is_too_short_says_what_is_missing() {
    let dir = folder();
    let output = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["run", "shapes", "--budget", "10s", "--engine", "syscall", "--json", "--dir"])
        .arg(dir.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cells = report["details"]["cells"].as_array().unwrap();
    assert_eq!(cells.len(), 3 * (6 * 6 - 2));
    let missing = cells.iter().filter(|cell| cell["syscall"].is_null()).count();
    let answer = report["answer"].as_str().unwrap();
    let told = format!("{missing} of {} shapes were not measured", cells.len());
    let nothing = missing == cells.len() && answer.contains("Nothing was measured");
    assert!(missing > 0 && (nothing || answer.contains(&told)), "{answer}");
}

#[test]
fn a_part_that_does_not_exist_is_refused() {
    let dir = folder();
    let refused = |words: &[&str]| {
        let output = run(dir.path(), words);
        assert!(!output.status.success());
        stderr(&output)
    };
    assert!(refused(&["shapes", "--connections", "3"]).contains("16, 64 and 1000"));
    assert!(refused(&["shapes", "--record", "5"]).contains("100B, 1KiB"));
    assert!(refused(&["shapes", "--record", "1MiB", "--connections", "1000"]).contains("no shape"));
    assert!(refused(&["control", "--only", "fetch"]).contains("'shapes'"));
}
