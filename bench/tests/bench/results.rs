//! A run never overwrites or mixes saved results, nor replaces a file that is not its own.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::answers::{answer, bench, folder, measure, stderr};
use crate::needs;

/// Runs a command with `--out out` that does not finish, because a directory takes the place of its
/// page. Returns false if the run was too fast for that.
fn interrupt(dir: &Path, words: &str) -> bool {
    std::thread::scope(|scope| {
        let first = scope.spawn(|| refusal(dir, words));
        while !first.is_finished() && !dir.join("out/unfinished.json").exists() {
            std::thread::yield_now();
        }
        fs::create_dir(dir.join("out/report.html")).ok();
    });
    fs::remove_dir(dir.join("out/report.html")).is_ok()
}

fn refusal(dir: &Path, words: &str) -> String {
    stderr(&bench(dir, &words.split(' ').chain(["--smoke", "--out", "out"]).collect::<Vec<_>>()))
}

const PRODUCE: &str = "produce --rate 200 --seconds 0.1 --dir";

#[test]
fn a_run_is_not_continued_on_another_drive_or_with_other_settings() {
    let (dir, Some(memory)) = (folder(), needs::tmpfs_dir()) else { return };
    let (dir, first) = (dir.path(), format!("{PRODUCE} {}", memory.path().display()));
    if interrupt(dir, &first) {
        assert!(refusal(dir, &format!("{PRODUCE} .")).contains("rows of another machine or drive"));
        let other = refusal(dir, &format!("{first} --engine syscall"));
        assert!(other.contains("other settings (--engine: auto)"), "{other}");
        assert!(refusal(dir, &first).contains("continues"));
    }
}

#[test]
fn flush_is_not_continued_with_other_policies() {
    let (dir, flush) = (folder(), "flush --rate 200 --rates 200 --dir . --arm");
    if interrupt(dir.path(), &format!("{flush} a=--flush=group")) {
        let other = refusal(dir.path(), &format!("{flush} b=--flush=each"));
        assert!(other.contains("rows of another experiment ('a')"), "{other}");
    }
}

#[test]
fn a_run_keeps_out_of_a_directory_that_another_run_or_a_user_writes_to() {
    let (dir, words) = (folder(), format!("{PRODUCE} ."));
    let (dir, out) = (dir.path(), dir.path().join("out"));
    fs::create_dir(&out).unwrap();
    let other_run = fs::File::open(&out).unwrap();
    other_run.lock().unwrap();
    assert!(refusal(dir, &words).contains("another run is writing to it"));
    other_run.unlock().unwrap();
    if interrupt(dir, &words) {
        fs::write(out.join("rows.jsonl"), "").unwrap();
        fs::write(out.join("README.md"), "mine").unwrap();
        assert!(refusal(dir, &words).contains("it exists already"));
        assert_eq!(fs::read_to_string(out.join("README.md")).unwrap(), "mine");
    }
}

#[test]
fn a_page_never_replaces_the_charts_of_another_result_or_program() {
    let dir = folder();
    for (name, rate) in [("old", "2000"), ("new", "3000")] {
        measure(dir.path(), &["produce", "--rate", rate, "--seconds", "0.3", "--out", name]);
    }
    let chart = || fs::read_to_string(dir.path().join("new/latency.svg")).unwrap();
    let before = chart();
    for words in ["report old new --out new/both.html", "report old --out new/old.html"] {
        answer(dir.path(), words);
        assert!(chart() == before, "{words}");
    }
    fs::write(dir.path().join("latency.svg"), "mine").unwrap();
    answer(dir.path(), "report new --out new.html");
    assert_eq!(fs::read_to_string(dir.path().join("latency.svg")).unwrap(), "mine");
}

#[test]
fn each_finding_stands_once_also_in_a_result_that_0_6_0_has_saved() {
    let dir = folder();
    let words = ["quick", "--rows", "drive", "--passes", "1", "--out", "result"];
    let mut result = measure(dir.path(), &words);
    let [sentences, notes] =
        ["sentences", "notes"].map(|name| result["verdict"][name].as_array().expect(name).clone());
    assert!(!notes.is_empty(), "{}", result["verdict"]);
    let findings = [sentences, notes].concat();
    let parts = findings.iter().map(|it| ["lead", "text"].map(|part| it[part].as_str().unwrap()));
    assert_eq!(result["answer"], parts.map(|it| it.join(": ")).collect::<Vec<_>>().join(" "));

    let path = |name: &str| dir.path().join("result").join(name);
    let page = || fs::read_to_string(path("report.html")).expect("a page");
    let rebuilt = || {
        assert!(bench(dir.path(), &["report", "result"]).status.success());
        page()
    };
    let mentions = page().matches("Machine").count();
    let current = rebuilt();
    assert_eq!(current.matches("Machine").count(), mentions, "a rebuilt page repeats no note");

    // That version repeated the notes in `sentences`, and saved the fields of `row` beside `case`.
    result["verdict"]["sentences"] = findings.into();
    let flat_line = |trial: &Value| {
        let mut row = trial["row"].clone();
        row["case"] = trial["case"].clone();
        format!("{row}\n")
    };
    let lines: String = result["rows"].as_array().unwrap().iter().map(flat_line).collect();
    fs::write(path("rows.jsonl"), lines).unwrap();
    fs::write(path("env.json"), result.to_string()).unwrap();
    assert_eq!(rebuilt(), current);
}
