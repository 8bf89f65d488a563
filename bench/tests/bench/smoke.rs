//! Runs the questions at tiny sizes, and checks that they answer and that their output can be
//! parsed. No test is about the metrics, because trials this short measure only noise.

use std::collections::HashSet;
use std::io::{BufRead, BufReader};
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::needs;

/// The rows of `quick` with one shard: fixed loads, peaks, their ceilings, the latency curve, and
/// the drive at the headline's depth.
const ROWS: usize = 33 + 7 + 4 + 2 + 1;

fn quick(extra: &[&str]) -> (Output, tempfile::TempDir) {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["quick", "--smoke", "--dir"])
        .arg(dir.path())
        .args(extra)
        .output()
        .unwrap();
    (output, dir)
}

/// The `row` of each trial.
fn trial_rows(report: &Value) -> Vec<&Value> {
    report["rows"].as_array().unwrap().iter().map(|trial| &trial["row"]).collect()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn json_holds_every_row_of_both_passes_and_nothing_stays_behind() {
    let (output, dir) = quick(&["--json", "--shards", "1"]);
    assert!(output.status.success(), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let rows = trial_rows(&report);
    assert_eq!(rows.len(), 2 * ROWS);
    let names: HashSet<&str> = rows.iter().map(|row| row["name"].as_str().unwrap()).collect();
    assert_eq!(names.len(), ROWS);
    for row in &rows {
        assert!(row["bytes"].as_u64().unwrap() > 0, "{row}");
        assert!(row["seconds"].as_f64().unwrap() > 0.0, "{row}");
        assert!(row["accepted"]["bytes_per_s"].as_f64().unwrap() > 0.0, "{row}");
        assert!(!row["setup"].as_str().unwrap().is_empty(), "{row}");
        let buffered = row["name"] == "raw append 64K"
            || row["name"] == "peak os"
            || row["name"].as_str().unwrap().ends_with(" os 64K");
        let is_journaled = row["served"]["journal_commits"].as_u64() > Some(0);
        assert_eq!(row["drained"].is_object(), buffered || is_journaled, "{row}");
        assert_eq!(row["sustained"].is_object(), buffered || is_journaled, "{row}");
        assert!(row["shares"]["busiest_shard"].as_f64() <= Some(1.0), "{row}");
    }
    let reached = rows.iter().filter(|row| row["ceiling"]["percent"].as_f64() > Some(0.0));
    assert!(reached.count() > ROWS / 2, "rows stand beside the loops that bound them");
    for row in rows.iter().filter(|row| row["arm"] == "server") {
        assert!(["uring", "syscall"].contains(&row["engine"].as_str().unwrap()), "{row}");
        let flushes = row["served"]["flushes"].as_u64().unwrap_or(0) > 0;
        assert_eq!(row["flush_latency"].is_object(), flushes, "{row}");
    }
    let fields = ["settings", "budget", "env", "cores", "idle_busy_cores", "usual_sentinel_us"];
    assert!(fields.iter().all(|name| report.get(name).is_some()), "{report}");
    assert_eq!(report["label"], "screening");
    assert!(report["env"]["facts"]["kernel"].is_string());
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0, "files were left behind");
}

#[test]
fn the_answer_is_short_and_says_beforehand_where_and_how_much_it_writes() {
    let (output, _dir) = quick(&["--engine", "syscall"]);
    assert!(output.status.success(), "{}", stderr(&output));
    let answer = String::from_utf8(output.stdout.clone()).unwrap();
    // A command to copy stays on one line, whatever the directory is called.
    let fits = |line: &str| line.chars().count() <= 80 || line.starts_with("  ringlog-bench ");
    assert!(answer.lines().all(fits), "{answer}");
    // A busy machine adds warnings about noise before the headline.
    let lines = answer[answer.find("Durable appends reach").unwrap_or(0)..].lines().count();
    assert!(lines <= 24 && answer.contains("limited by"), "{answer}");
    let said = stderr(&output);
    assert!(["directory", "device", "writes"].iter().all(|word| said.contains(word)), "{said}");
}

#[test]
fn the_verbose_answer_has_every_row() {
    let (all, _dir) = quick(&["--engine", "syscall", "--verbose", "--passes", "1"]);
    let all = String::from_utf8(all.stdout).unwrap();
    assert!(all.contains("min hot sendfile") && all.lines().count() > ROWS, "{all}");
}

#[test]
fn ceilings_alone_start_no_server_and_keep_keeps() {
    let (output, dir) = quick(&["--ceilings", "--passes", "1", "--keep", "--json"]);
    assert!(output.status.success(), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let rows = trial_rows(&report);
    assert!(!rows.is_empty() && rows.iter().all(|row| row["arm"] == "ceiling"), "{rows:?}");
    let kept = std::fs::read_dir(dir.path()).unwrap().next().unwrap().unwrap().path();
    assert!(kept.join("prewritten").is_file());
    assert!(stderr(&output).contains(&format!("kept: {}", kept.display())));
}

#[test]
fn a_run_keeps_within_the_bytes_that_it_may_write() {
    let (output, _dir) = quick(&["--ceilings", "--rows", "raw", "--max-write", "8MiB", "--json"]);
    assert!(output.status.success(), "{}", stderr(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let written: u64 = trial_rows(&report).iter().map(|row| row["bytes"].as_u64().unwrap()).sum();
    assert!(written <= 8 << 20, "{written}");
}

#[test]
fn a_signal_ends_it_in_order() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["quick", "--ceilings", "--seconds-per-row", "5", "--max-write", "2GiB", "--dir"])
        .arg(dir.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // Once this line is printed, the directory exists and the first row is about to run.
    let mut said = String::new();
    let mut lines = BufReader::new(child.stderr.take().unwrap());
    while !said.contains("writes") {
        assert!(lines.read_line(&mut said).unwrap() > 0, "ended early: {said}");
    }
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    let kill = format!("kill -INT {}", child.id());
    assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
    let drained = std::thread::spawn(move || std::io::read_to_string(lines).unwrap());
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(drained.join().unwrap().contains("stopped by a signal"));
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0, "files were left behind");
}

/// A row has a ratio only if the system has the codec's C library.
#[test]
fn validation_is_timed_for_each_codec_and_batch_size() {
    let output = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["validation", "--rounds", "1", "--json"])
        .output()
        .expect("runs");
    assert!(output.status.success(), "{}", stderr(&output));
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let rows = report["rows"].as_array().expect("rows");
    assert_eq!(rows.len(), 8);
    for row in rows {
        assert!(row["validation_ns"].as_f64() > Some(0.0), "{row}");
        assert_eq!(row["ratio"].is_f64(), row["library_ns"].is_f64(), "{row}");
    }
}

#[test]
fn a_receive_that_goes_on_is_compared_size_by_size() {
    let output = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["receive", "--rounds", "1", "--seconds", "0.05", "--json"])
        .output()
        .unwrap();
    let has_uring = needs::has_io_uring();
    assert_eq!(output.status.success(), has_uring, "{}", stderr(&output));
    if !has_uring {
        return;
    }
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    for row in report["rows"].as_array().unwrap() {
        for way in ["single_ns", "multishot_ns"] {
            assert!(row[way][0].as_f64().unwrap() > 0.0, "{row}");
        }
    }
}
