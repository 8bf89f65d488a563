//! Reports say only what their results support.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Serializer, V2DeflateSerializer};
use serde_json::{Value, json};

use crate::needs;

const QUESTION: &str = r#"
question = "Which is faster, ours or theirs?"
seconds = 0.1
[produce]
flags = "--flush os"
connections = 1
[[row]]
name = "ours"
about = "our server"
work = "produce"
rate = 1000
[[row]]
name = "theirs"
about = "a rival"
work = "produce"
rate = 1000
against = "ours"
"#;

pub fn folder() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

pub fn bench(dir: &Path, words: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_ringlog-bench")).args(words).current_dir(dir).output().unwrap()
}

pub fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Runs a command at tiny sizes, and returns its JSON.
pub fn measure(dir: &Path, words: &[&str]) -> Value {
    let output = bench(dir, &[words, &["--smoke", "--json", "--dir", "."]].concat());
    assert!(output.status.success(), "{}", stderr(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Gives a trial these latencies: 95 of 100 records take `p50_us`, and the others `p99_us`.
fn set_latencies(row: &mut Value, p50_us: u64, p99_us: u64) {
    let mut histogram = Histogram::<u64>::new(3).unwrap();
    histogram.record_n(p50_us * 1000, 19_000).unwrap();
    histogram.record_n(p99_us * 1000, 1000).unwrap();
    let mut bytes = Vec::new();
    V2DeflateSerializer::new().serialize(&histogram, &mut bytes).unwrap();
    row["histogram"] = json!(STANDARD.encode(bytes));
    row["latency"] = json!({"n": 20_000, "p50_us": p50_us, "p99_us": p99_us, "max_us": p99_us});
    (row["stopped"], row["invalid"]) = (Value::Null, json!([]));
    // The write-back of the real trial includes what other tests have left in the page cache.
    (row["open"]["behind"], row["sustained"]) = (json!(0), Value::Null);
    row["cpu_s_per_gb"]["server"] = json!(1.0);
}

/// A run continues a directory that has all its trials already, so the test decides the results.
#[test]
fn a_result_says_what_its_trials_say_and_stands_without_them() {
    let dir = folder();
    fs::write(dir.path().join("q.toml"), QUESTION).unwrap();
    let templates = measure(dir.path(), &["run", "q.toml", "--rounds", "1"]);
    let mut lines = String::new();
    for block in 1..=6 {
        for mut trial in templates["rows"].as_array().unwrap().iter().cloned() {
            let is_ours = trial["case"]["name"] == "ours";
            let (p50_us, p99_us) = if is_ours { (2000, 320_000) } else { (3000, 32_000) };
            set_latencies(&mut trial["row"], p50_us, p99_us);
            trial["row"]["pass"] = json!(block);
            lines += &format!("{trial}\n");
        }
    }
    let out = dir.path().join("out");
    fs::create_dir(&out).unwrap();
    fs::write(out.join("rows.jsonl"), lines).unwrap();
    let result = measure(dir.path(), &["run", "q.toml", "--rounds", "6", "--out", "out"]);
    let remark = &result["verdict"]["table"]["entries"][1]["remark"];
    assert_eq!(remark, "1.5x the p50 but 0.10x the p99", "{}", result["verdict"]);
    let readme = fs::read_to_string(out.join("README.md")).unwrap();
    let headline = "# A rival has 1.5x the p50 latency but 0.10x the p99 latency of our server\n";
    assert!(readme.starts_with(headline) && readme.contains("confidence"), "{readme}");

    for file in ["rows.jsonl", "latencies.hlog", "report.html", "bars.svg"] {
        fs::remove_file(out.join(file)).unwrap();
    }
    let report = bench(dir.path(), &["report", "out"]);
    assert!(report.status.success(), "{}", stderr(&report));
    assert!(fs::read_to_string(out.join("report.html")).unwrap().contains("A rival has 1.5x"));
    for chart in ["latency.svg", "bars.svg"] {
        assert!(readme.contains(&format!("]({chart})")) && out.join(chart).exists(), "{readme}");
    }
}

/// Nothing can be read cold from a tmpfs.
#[test]
fn a_row_without_a_value_is_not_recommended_and_says_why() {
    let Some(dir) = needs::tmpfs_dir() else { return };
    let result = measure(dir.path(), &["hotcold", "--rounds", "1", "--seconds", "0.05"]);
    let verdict = &result["verdict"];
    let entries = verdict["table"]["entries"].as_array().unwrap();
    assert!(entries.iter().all(|entry| entry["is_best"] == false), "{verdict}");
    assert_eq!((&entries[1]["remark"], &verdict["next"]), (&json!("not measured"), &json!([])));
    let answer = result["answer"].as_str().unwrap();
    assert!(answer.contains("'cold'") && answer.contains("not measured: "), "{answer}");
}

#[test]
fn a_speed_that_was_not_measured_is_not_announced() {
    let Some(dir) = needs::tmpfs_dir() else { return };
    let words = "hotcold --log 8MiB --rounds 1 --seconds 0.05 --dir=.";
    let said = stderr(&bench(dir.path(), &words.split(' ').collect::<Vec<_>>()));
    assert!(said.contains(" MB/s written") && !said.contains(" MB/s read"), "{said}");
}

#[test]
fn a_question_that_was_not_answered_does_not_end_with_0() {
    let Some(dir) = needs::tmpfs_dir() else { return };
    for (words, why) in [
        ("hotcold --log 8MiB --rounds 1 --seconds 0.05 --flags=--autotune=off", "not cold"),
        ("fetch --log 8MiB --seconds 0.05 --flags=--cold-reads=dontcache", "has no effect here"),
    ] {
        let output = bench(dir.path(), &words.split(' ').chain(["--dir=."]).collect::<Vec<_>>());
        let said = stderr(&output);
        assert_eq!(output.status.code(), Some(1), "{words}: {said}");
        assert!(said.contains("could not be measured") && said.contains(why), "{said}");
    }
}

#[test]
fn question_files_are_read_as_editors_save_them() {
    let dir = folder();
    // The mistake in the row shows that the text was decoded, and nothing has to be measured.
    let text = "question = \"?\"\r\n[[row]]\r\nname = \"a\"\r\nwork = \"s\u{e4}en\"\r\n";
    let error = |bytes: &[u8]| {
        fs::write(dir.path().join("q.toml"), bytes).unwrap();
        stderr(&bench(dir.path(), &["run", "q.toml"]))
    };
    let marked = format!("\u{feff}{text}");
    let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
    for bytes in [text.as_bytes(), marked.as_bytes(), &little, &big] {
        assert!(error(bytes).contains("work 's\u{e4}en' is not one of"), "{}", error(bytes));
    }
    let latin_1: Vec<u8> = text.chars().map(|letter| letter as u8).collect();
    assert!(error(&latin_1).contains("line 4"), "{}", error(&latin_1));
    for bytes in [&latin_1, &little[2..20], &little[..9]] {
        assert!(error(bytes).contains("save the file as UTF-8"), "{}", error(bytes));
    }
}

#[test]
fn one_engine_alone_is_not_compared_with_the_other() {
    let dir = folder();
    let part = ["--only", "fetch", "--connections", "4", "--record", "100"];
    let words = [&["run", "shapes", "--engine", "syscall", "--rounds", "1"], &part[..]].concat();
    let verdict = &measure(dir.path(), &words)["verdict"];
    let claims = [&verdict["sentences"], &verdict["notes"], &verdict["pictures"][0]["title"]];
    assert!(claims.iter().all(|text| !text.to_string().contains("io_uring")), "{verdict}");
}

/// The terminal output of a command that must succeed, on one line.
pub fn answer(dir: &Path, words: &str) -> String {
    let output = bench(dir, &words.split(' ').collect::<Vec<_>>());
    assert!(output.status.success(), "{words}: {}", stderr(&output));
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &stderr(&output);
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_load_that_the_write_limit_ends_says_so() {
    for command in ["produce", "soak"] {
        let words = format!("{command} --seconds 600 --batch 20 --max-write 20MiB --dir .");
        let text = answer(folder().path(), &words).to_lowercase();
        assert!(text.contains("ended early") && text.contains("of 10 min"), "{text}");
        assert!(!text.contains("sustained"), "{text}");
    }
    // With write amplification, the device reaches the limit before the records do.
    let words = "soak --rate 20000 --batch 20 --duration 10m --max-write 150MiB --dir .";
    let text = answer(folder().path(), words);
    assert!(text.contains("of 10 min: the run reached --max-write"), "{text}");
}

#[test]
fn files_that_the_benchmark_did_not_write_are_never_overwritten() {
    let dir = folder();
    measure(dir.path(), &["produce", "--rate", "2000", "--seconds", "0.1", "--out", "result"]);
    fs::create_dir(dir.path().join("mine")).unwrap();
    for own in ["{}", "{}\n{}"] {
        fs::write(dir.path().join("mine/rows.jsonl"), own).unwrap();
        for words in [
            "produce --seconds 0.1 --smoke --dir . --out mine",
            "report result --out mine/rows.jsonl",
        ] {
            let output = bench(dir.path(), &words.split(' ').collect::<Vec<_>>());
            assert!(!output.status.success(), "{words}");
            assert_eq!(fs::read_to_string(dir.path().join("mine/rows.jsonl")).unwrap(), own);
        }
    }
}

#[test]
fn thirty_records_have_no_p99_and_a_light_load_writes_at_most_16_gib() {
    let text = answer(folder().path(), "produce --rate 100 --seconds 0.3 --dir .");
    assert!(text.contains("too few") && !text.contains(", p99 "), "{text}");
    let gib = text.split("writes at most ").nth(1).unwrap().split(" GiB").next().unwrap();
    assert!(gib.parse::<f64>().unwrap() <= 16.0, "{text}");
}

#[test]
fn hotcold_credits_no_direct_read_to_the_page_cache() {
    let words = ["hotcold", "--rounds", "1", "--seconds", "0.05", "--flags", "--io direct"];
    let verdict = &measure(folder().path(), &words)["verdict"];
    let text = json!([verdict["sentences"], verdict["notes"]]).to_string();
    assert!(
        text.contains("no row is proven hot") && !text.contains("from the page cache"),
        "{text}"
    );
    assert_eq!(verdict["next"], json!([]));
    assert_eq!(verdict["table"]["entries"][2]["remark"], "not measured");
    assert!(text.contains("--cold-reads has no effect here"), "{text}");
}

#[test]
fn a_direct_fetch_is_not_taken_for_hot() {
    for (flags, is_doubted) in [("--io direct", true), ("--io buffered", false)] {
        let words = ["fetch", "--log", "8MiB", "--seconds", "0.05", "--flags", flags];
        let notes = measure(folder().path(), &words)["rows"][0]["row"]["flags"].to_string();
        assert_eq!(notes.contains("not proven hot"), is_doubted, "{notes}");
    }
}

#[test]
fn the_loss_under_os_is_not_the_length_of_a_trial() {
    let words = ["flush", "--max-loss", "unbounded", "--arm", "os=--flush os", "--rounds", "1"];
    let load = ["--rate", "1000", "--rates", "1000", "--seconds", "0.4"];
    let charts = &measure(folder().path(), &[&words[..], &load].concat())["verdict"]["pictures"];
    assert!(!charts.to_string().contains("could have lost 4"), "{charts}");
    let mut bars = charts.as_array().unwrap().iter().map(|chart| &chart["bars"][0]);
    assert!(bars.all(|bar| bar["is_open"] != true || bar["text"] == "no limit"), "{charts}");
}

#[test]
fn a_published_result_stands_beside_another_with_what_differs() {
    let dir = folder();
    for name in ["theirs", "mine"] {
        measure(dir.path(), &["produce", "--rate", "2000", "--seconds", "0.3", "--out", name]);
    }
    fs::remove_file(dir.path().join("theirs/rows.jsonl")).unwrap();
    let env = dir.path().join("theirs/env.json");
    let mut summary: Value = serde_json::from_slice(&fs::read(&env).unwrap()).unwrap();
    summary["env"]["facts"]["kernel"] = json!("5.15.0-theirs");
    fs::write(env, summary.to_string()).unwrap();
    let text = answer(dir.path(), "report theirs mine --out both.html");
    assert!(text.contains("kernel: 5.15.0-theirs | ") && !text.contains("cpu:"), "{text}");
    assert!(text.contains("row theirs mine mine/theirs"), "{text}");
    assert_eq!(text.matches("produce at 2,000/s: throughput, MB/s").count(), 1, "{text}");
}

#[test]
fn two_results_keep_their_answers_and_have_each_value_once_with_its_ratio() {
    let dir = folder();
    let words = "flush --rate 300 --rates 300 --p99 60s --arm=g=--flush=os --seconds 0.1 --out old";
    measure(dir.path(), &words.split(' ').collect::<Vec<_>>());
    let new = dir.path().join("new");
    fs::create_dir(&new).unwrap();
    fs::copy(dir.path().join("old/rows.jsonl"), new.join("rows.jsonl")).unwrap();
    let mut summary: Value =
        serde_json::from_slice(&fs::read(dir.path().join("old/env.json")).unwrap()).unwrap();
    for (name, times) in [("old", 1.0), ("new", 3.0)] {
        for point in summary["verdict"]["data"].as_array_mut().unwrap() {
            let value = point["value"].as_f64().unwrap() * times;
            let spread =
                if point["row"] == "g" && point["metric"] == "max rec/s" { 1.1 } else { 2.0 };
            (point["value"], point["low"]) = (json!(value), json!(value / spread));
            point["high"] = json!(value * spread);
        }
        fs::write(dir.path().join(name).join("env.json"), summary.to_string()).unwrap();
    }
    let output = bench(dir.path(), &["report", "old", "new"]);
    let text = String::from_utf8(output.stdout).unwrap();
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(words.matches("No policy meets").count(), 2, "{text}");
    assert!(words.contains("beyond them: 'new' has 3.0x for 'g: max rec/s'."), "{text}");
    let peaks: Vec<&str> = text.lines().filter(|it| it.starts_with("g: max rec/s")).collect();
    assert!(matches!(peaks[..], [only] if only.ends_with(" 3.0x")), "{text}");
}

#[test]
fn names_stay_text_in_the_csv_and_the_readme() {
    let dir = folder();
    let question = QUESTION.replace("\"ours\"", r#"'=1+"<b>",2'"#).replace("or theirs", "or <i>");
    fs::write(dir.path().join("q.toml"), question).unwrap();
    measure(dir.path(), &["run", "q.toml", "--rounds", "1", "--out", "out"]);
    let read = |name| fs::read_to_string(dir.path().join("out").join(name)).unwrap();
    let csv = read("data.csv");
    assert!(csv.starts_with("row,rate,lag_gb,metric,unit,value,low,high\n"), "{csv}");
    assert!(csv.contains(r#""'=1+""<b>"",2",1000,,"throughput","MB/s","#), "{csv}");
    assert!(read("README.md").contains(r"ours or \<i>?"), "{}", read("README.md"));
}

/// The test decides the results, as above.
#[test]
fn other_writers_and_useless_intervals_are_named() {
    let dir = folder();
    fs::write(dir.path().join("q.toml"), QUESTION).unwrap();
    let templates = measure(dir.path(), &["run", "q.toml", "--rounds", "1"]);
    let mut lines = String::new();
    for (block, theirs_us) in (1..).zip([10, 900_000, 20, 400_000, 3000, 15]) {
        for mut trial in templates["rows"].as_array().unwrap().iter().cloned() {
            let p50_us = if trial["case"]["name"] == "ours" { 2000 } else { theirs_us };
            let row = &mut trial["row"];
            set_latencies(row, p50_us, p50_us);
            (row["pass"], row["seconds"]) = (json!(block), json!(1.0));
            (row["others_written"], row["device_written"]) = (json!(9_000_000), json!(10_000_000));
            lines += &format!("{trial}\n");
        }
    }
    fs::create_dir(dir.path().join("out")).unwrap();
    fs::write(dir.path().join("out/rows.jsonl"), lines).unwrap();
    let text = answer(dir.path(), "run q.toml --rounds 6 --out out --smoke --verbose --dir .");
    assert!(text.contains("Other programs wrote 9.0 MB/s"), "{text}");
    assert!(text.contains("No comparison is conclusive") && !text.contains("rival has"), "{text}");
    assert!(text.contains("too noisy") && !text.contains("0.00-"), "{text}");
}

#[test]
fn a_catch_up_time_is_for_the_lag_that_there_was() {
    for (limit, lag) in [("--max-write 100MiB", "60 MiB behind"), ("--log 8MiB", "8 MiB behind")] {
        let words = format!("endtoend --rate 1000 --behind 512MiB --seconds 0.1 {limit}");
        let output = bench(
            folder().path(),
            &words.split(' ').chain(["--smoke", "--json", "--dir=."]).collect::<Vec<_>>(),
        );
        let result: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert!(result["question"].as_str().unwrap().contains(lag), "{}", result["question"]);
    }
}

#[test]
fn quick_ends_with_the_soak_of_its_own_peak() {
    let dir = folder();
    let result = measure(dir.path(), &["quick", "--rows", "peak direct", "--passes", "1"]);
    let command = result["verdict"]["next"][0]["text"].as_str().unwrap();
    assert!(command.contains("--batch 256") && command.contains("--io=direct"), "{command}");
    let words = command.strip_prefix("ringlog-bench ").unwrap();
    let text = answer(dir.path(), &format!("{words} --duration 0.3 --smoke"));
    assert!(text.contains("once and in order"), "{text}");
}

#[test]
fn the_headline_of_quick_has_three_trials_even_if_the_budget_is_used_up() {
    let rows = "drive write,one append,drive latency";
    let flags = "--budget 10s --seconds-per-row 3 --max-write 8GiB --json --dir .".split(' ');
    let words: Vec<_> = ["quick", "--rows", rows].into_iter().chain(flags).collect();
    let output = bench(folder().path(), &words);
    assert!(output.status.success(), "{}", stderr(&output));
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    let names = result["rows"].as_array().unwrap().iter().map(|it| &it["case"]["name"]);
    assert!(names.filter(|name| **name == "drive write").count() >= 3, "{result}");
}

#[test]
fn a_limit_that_leaves_no_meaningful_trial_gives_no_figure() {
    let words = "quick --rows raw --passes 1 --seconds-per-row 60 --max-write 8MiB --dir .";
    let output = bench(folder().path(), &words.split(' ').collect::<Vec<_>>());
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(!output.status.success() && !text.contains("MB/s"), "{text}");
    assert!(stderr(&output).contains("--max-write"), "{}", stderr(&output));
}

/// No ack arrives within the trial, because the group commit waits for longer.
#[test]
fn an_end_to_end_row_that_falls_behind_is_called_that() {
    let dir = folder();
    let text = answer(
        dir.path(),
        "endtoend --rate 1000 --seconds 0.3 --flags=--flush=group:1s --smoke --dir .",
    );
    assert!(text.contains("not keep up"), "{text}");
}
