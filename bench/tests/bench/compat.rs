//! Checks that the flags and the JSON fields of each released `ringlog-bench` still exist, because
//! scripts use them.
//!
//! `scripts/record_release.py` recorded them in `released/`. If a test fails, fix the program and
//! leave the recording as it is.

#[path = "../../../tests/compat/fields.rs"]
mod fields;

use std::collections::BTreeSet;
use std::process::{Command, Output};

const FLAGS: [&str; 5] = [
    include_str!("../released/0.1.0/flags.txt"),
    include_str!("../released/0.2.0/flags.txt"),
    include_str!("../released/0.3.0/flags.txt"),
    include_str!("../released/0.4.0/flags.txt"),
    include_str!("../released/0.5.0/flags.txt"),
];
const JSON_FIELDS: [&str; 5] = [
    include_str!("../released/0.1.0/json-fields.txt"),
    include_str!("../released/0.2.0/json-fields.txt"),
    include_str!("../released/0.3.0/json-fields.txt"),
    include_str!("../released/0.4.0/json-fields.txt"),
    include_str!("../released/0.5.0/json-fields.txt"),
];

fn bench(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_ringlog-bench")).args(args).output().expect("runs")
}

/// With `--help` at its end, a command line is parsed, but nothing is measured.
#[test]
fn every_flag_is_still_there() {
    let mut lost = Vec::new();
    for line in FLAGS.iter().flat_map(|text| text.lines()).collect::<BTreeSet<_>>() {
        let args: Vec<&str> = line.split(' ').skip(1).chain(["--help"]).collect();
        let output = bench(&args);
        if !output.status.success() {
            let errors = String::from_utf8_lossy(&output.stderr);
            lost.push(format!("{line}\n    {}", errors.lines().next().unwrap_or_default()));
        }
    }
    assert!(
        lost.is_empty(),
        "these command lines worked and are refused now:\n{}",
        lost.join("\n")
    );
}

#[test]
fn json_keeps_its_fields_and_their_types() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let dir = dir.path().to_str().expect("a plain path");
    for asked in JSON_FIELDS.iter().flat_map(|text| text.split("$ ").skip(1)) {
        let (line, wanted) = asked.split_once('\n').expect("a command and its fields");
        let args: Vec<&str> = line.split(' ').chain(["--dir", dir]).collect();
        let output = bench(&args);
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "`ringlog-bench {line}` fails now: {errors}");
        // The JSON has many lines, and `check_fields` expects one line for each value.
        let value: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
        fields::check_fields(&format!("ringlog-bench {line}"), &value.to_string(), wanted.lines());
    }
}

#[test]
fn sentences_has_every_finding_and_notes_those_after_the_table() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let dir = dir.path().to_str().expect("a plain path");
    let out = format!("{dir}/result");
    let words = "quick --smoke --rows drive --passes 1 --json".split(' ');
    let output = bench(&words.chain(["--dir", dir, "--out", &out]).collect::<Vec<_>>());
    let result: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let [sentences, notes] =
        ["sentences", "notes"].map(|name| result["verdict"][name].as_array().expect(name));
    assert!(!notes.is_empty() && sentences.ends_with(notes), "{}", result["verdict"]);
    let parts = sentences.iter().map(|it| ["lead", "text"].map(|part| it[part].as_str().unwrap()));
    assert_eq!(result["answer"], parts.map(|it| it.join(": ")).collect::<Vec<_>>().join(" "));

    let page = || std::fs::read_to_string(format!("{out}/report.html")).expect("a page");
    let mentions = page().matches("Machine").count();
    assert!(bench(&["report", &out]).status.success());
    assert_eq!(page().matches("Machine").count(), mentions, "a rebuilt page repeats no note");
}
