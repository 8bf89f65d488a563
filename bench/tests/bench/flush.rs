//! The advice of `flush`, through the command line. The limits are so tight or so loose that the
//! speed of the machine does not decide the outcome.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

fn flush(words: &[&str]) -> Output {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    flush_in(dir.path(), "4", words)
}

fn flush_in(dir: &Path, partitions: &str, words: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["flush", "--smoke", "--seconds", "0.1", "--rate", "500", "--partitions", partitions])
        .args(["--connections", "2", "--window", "2"])
        .args(words)
        .arg("--dir")
        .arg(dir)
        .output()
        .unwrap()
}

#[test]
fn a_limit_that_no_policy_meets_is_said_and_fails_the_check() {
    let output = flush(&["--p99", "1us", "--check", "--json"]);
    assert_eq!(output.status.code(), Some(3), "{}", String::from_utf8_lossy(&output.stderr));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let text = report["answer"].as_str().unwrap();
    assert!(text.starts_with("No policy meets the limits"), "{text}");
    assert!(text.contains("over 4 partitions") && text.contains("What to change"), "{text}");
    let entries = report["verdict"]["table"]["entries"].as_array().unwrap();
    assert!(entries.iter().all(|entry| entry["is_best"] == false), "{entries:?}");
    assert_eq!(entries[0]["name"], "group");
    assert_eq!(entries[1]["name"], "group (direct)");
    assert_eq!(entries[2]["name"], "group (fdatasync)");

    let answer = &report["details"]["answer"];
    assert!(answer["policy"].is_null() && answer["nearest"].is_string(), "{answer}");
    let candidates = answer["candidates"].as_array().unwrap();
    for name in ["group", "group (fdatasync)", "each", "dsync (direct)"] {
        let candidate = candidates.iter().find(|it| it["arm"] == name).expect(name);
        assert!(candidate["syncs_per_s"].as_f64().unwrap() > 0.0, "{candidate}");
        assert!(candidate["sync_wait_p99_ms"].as_f64().unwrap() > 0.0, "{candidate}");
        assert!(candidate["max_rate"].is_null(), "{candidate}");
    }
    let counts = |name| &candidates.iter().find(|it| it["arm"] == name).unwrap()["write_path"];
    let (each, dsync) = (counts("each"), counts("dsync (direct)"));
    assert!(each["syncs_fdatasync"].as_u64() >= each["appends_in_place"].as_u64(), "{each}");
    assert!(dsync["appends_dsync"].as_u64() > Some(0) && each["appends_dsync"] == 0, "{dsync}");
    for trial in report["rows"].as_array().unwrap() {
        let row = &trial["row"];
        if row["served"]["journal_commits"].as_u64() > Some(0) {
            assert!(["group", "group (direct)"].map(Value::from).contains(&trial["case"]["name"]));
            assert!(row["drained"].is_object(), "the segments' write-back counts too: {row}");
        }
    }
}

#[test]
fn without_check_the_exit_code_does_not_depend_on_the_advice() {
    let output = flush(&["--p99", "1us", "--arm", "g=--flush group"]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let screen = String::from_utf8(output.stdout).unwrap();
    assert!(screen.contains("No policy meets") && !screen.contains("use this"), "{screen}");
}

#[test]
fn the_highest_rate_was_measured_in_a_step() {
    let output = flush(&["--p99", "60s", "--arm", "g=--flush group", "--check", "--json"]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let answer = &report["details"]["answer"];
    // A busy machine may not keep up even with this load.
    let code = if answer["meets_limits"] == true { 0 } else { 3 };
    assert_eq!(output.status.code(), Some(code), "{answer}");
    let max_rate = &answer["candidates"][0]["max_rate"];
    let trials = report["rows"].as_array().unwrap();
    let confirms = |trial: &Value| {
        trial["case"]["rate"] == *max_rate && trial["row"]["pass"].as_u64() > Some(0)
    };
    assert!(if max_rate.is_null() { code == 3 } else { trials.iter().any(confirms) }, "{answer}");
}

#[test]
fn all_rates_of_a_policy_share_one_topic_of_many_partitions() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    flush_in(dir.path(), "16", &["--arm", "g=--flush group", "--rates", "1000", "--keep"]);
    let kept = fs::read_dir(dir.path()).unwrap().next().unwrap().unwrap().path();
    let names = fs::read_dir(kept.join("server-0")).unwrap().map(|it| it.unwrap().file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().starts_with("bench-")).count(), 16);
}

#[test]
fn the_advised_policy_is_held_once_more_and_its_values_are_from_there() {
    let output = flush(&["--p99", "60s", "--arm", "g=--flush group", "--rates", "200", "--json"]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let own = report["rows"].as_array().unwrap().iter().filter(|it| it["case"]["name"] == "g");
    let steps: Vec<&Value> = own.filter(|it| it["case"]["rate"] == 500.0).collect();
    let candidate = &report["details"]["answer"]["candidates"][0];
    // A busy machine may not keep up even with this load, and then nothing is held.
    if candidate["is_fast"] == true {
        assert_eq!(steps.len(), 3, "two rounds and the hold");
        assert_eq!(candidate["seconds"], steps[2]["row"]["seconds"]);
    }
}

#[test]
fn a_small_write_limit_goes_to_the_users_rate_and_not_to_the_peaks() {
    // On a drive, what other tests write meanwhile would count against the limit.
    let dir = tempfile::tempdir_in("/dev/shm").unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(["flush", "--rate", "200", "--p99", "60s", "--arm", "group=--flush group"])
        .args(["--seconds", "0.3", "--budget", "10s", "--max-write", "100MiB", "--dir"])
        .arg(dir.path())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        text.contains("Use 'group' with buffered I/O") && text.contains("Load: 200 records/s"),
        "{text}"
    );
    assert!(!text.contains("ended early") && !text.contains("unconfirmed"), "{text}");
    assert!(!text.contains("had slowed down"), "{text}");
}
