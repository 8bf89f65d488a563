//! Runs questions and single loads at tiny sizes, and checks that their results are complete and
//! can be read again. The metrics are not checked: trials this short measure mostly noise, and
//! other tests run at the same time.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

use crate::needs;

fn bench(dir: &Path, words: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args(words)
        .args(["--smoke", "--dir"])
        .arg(dir)
        .output()
        .unwrap()
}

/// Compares two sets of server flags. The command needs two sides, not one.
#[test]
fn two_sides_are_compared_whoever_started_them() {
    let dir = folder();
    let words = ["compare", "a=--flush os", "b=--flush group", "--rate", "1000", "--batch", "5"];
    let report = json(&bench(dir.path(), &[&words[..], &["--json", "--seconds", "0.3"]].concat()));
    let finding = &report["findings"][0];
    assert_eq!((&finding["case"], &finding["against"]), (&"b at 1000/s".into(), &"a".into()));
    assert_eq!(finding["ratios"].as_array().unwrap().len(), 2);
    let text = bench(dir.path(), &[&words[..], &["--seconds", "0.3"]].concat());
    let text = String::from_utf8(text.stdout).unwrap();
    // A busy machine adds warnings: about noise before the headline, and about a queue after it.
    let answer = text.lines().skip_while(|line| !line.starts_with('\''));
    let answer = answer.filter(|line| !line.contains("does not keep up"));
    assert!(text.contains("Ratio of the") && (11..=15).contains(&answer.count()), "{text}");
    assert!(stderr(&bench(dir.path(), &["compare", "--flush=os"])).contains("two sides"));
}

#[test]
fn codecs_shows_both_sides_cpu_time_and_the_stored_bytes_of_events_or_of_a_file() {
    let dir = folder();
    let words = ["run", "codecs", "--rounds", "1", "--seconds", "0.2"];
    let stored = |more: &[&str]| {
        let report = json(&bench(dir.path(), &[&words[..], more, &["--json"]].concat()));
        ["none", "lz4", "snappy", "zstd", "gzip"].map(|codec| {
            let mut rows = report["rows"].as_array().unwrap().iter().map(|it| &it["row"]);
            let row = rows.find(|row| row["name"] == codec).expect(codec);
            assert!(["client", "server"].iter().all(|it| row["cpu_s_per_gb"][it].is_f64()));
            row["served"]["bytes"].as_f64().unwrap() / row["served"]["records"].as_f64().unwrap()
        })
    };
    let [none, compressed @ ..] = stored(&[]);
    assert!((300.0..350.0).contains(&none), "{none}");
    assert!(compressed.iter().all(|bytes| (40.0..200.0).contains(bytes)), "{compressed:?}");

    let file = dir.path().join("lines");
    fs::write(&file, "x".repeat(1000)).unwrap();
    let own = ["--payload-file", file.to_str().unwrap()];
    let [none, compressed @ ..] = stored(&own);
    assert!(none > 1000.0 && compressed.iter().all(|bytes| *bytes < 100.0), "{compressed:?}");
    let text = String::from_utf8(bench(dir.path(), &[&words[..], &own].concat()).stdout).unwrap();
    assert!(text.replace("\n  ", " ").contains("compresses too well"), "{text}");
    assert!(["client, ns", "server, ns", "stored, B"].iter().all(|it| text.contains(it)), "{text}");
    fs::write(&file, "one\rtwo\r").unwrap();
    let refusal = stderr(&bench(dir.path(), &[&["run", "--list"], &own[..]].concat()));
    assert!(refusal.contains("its lines end in CR alone"), "{refusal}");
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn folder() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

fn json(output: &Output) -> Value {
    assert!(output.status.success(), "{}", stderr(output));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Compares two policies at two rates, and under another load.
fn flush(dir: &Path, more: &[&str]) -> Output {
    let terms = "flush --seconds 1 --seed 5 --rate 500 --rates 1000 --connections 2 --p99 5s";
    let arms = ["--arm", "g=--flush group", "--arm", "i=--flush interval:10ms"];
    let also = ["--also", "--record 100 --batch 4"];
    bench(dir, &[&Vec::from_iter(terms.split(' '))[..], &arms, &also, more].concat())
}

#[test]
fn flush_compares_policies_and_answers() {
    let dir = folder();
    let run = |more: &[&str]| flush(dir.path(), &[&["--rounds", "2"], more].concat());
    // A machine that is busy with other work may not keep up even with this small load. Then the
    // question is asked again, a few times.
    let mut times = 0;
    let (report, out) = loop {
        let out = dir.path().join(format!("result-{times}"));
        let report = json(&run(&["--json", "--out", out.to_str().unwrap()]));
        times += 1;
        let answer = report["answer"].as_str().unwrap();
        if times == 4 || answer.contains("Use 'g' with buffered I/O") {
            break (report, out);
        }
    };
    let rows = report["rows"].as_array().unwrap();
    let open: Vec<&Value> = rows.iter().filter(|row| row["row"]["open"].is_object()).collect();
    // In each of two rounds both policies have two rates, and the safe one has another load. One of
    // these is held.
    assert_eq!(open.len(), (2 * 2 + 1) * 2 + 1);
    for row in open.iter().map(|row| &row["row"]) {
        assert!(row["latency"]["n"].as_u64().unwrap() >= 100, "{row}");
        assert!(row["slices"].is_array() && row["timeline"].is_object(), "{row}");
        let is_at_risk = row["name"].as_str().unwrap().starts_with('i');
        assert_eq!(row["exposed_bytes"].is_array(), is_at_risk, "{row}");
    }
    let killed = rows.iter().filter(|row| row["row"]["restart"]["first_produce_ms"].is_number());
    assert_eq!(killed.count(), 2 * 2);
    let answer = report["answer"].as_str().unwrap();
    assert!(answer.contains("Use 'g' with buffered I/O"), "{answer}");
    assert_eq!(report["details"]["answer"]["policy"], "g");
    let page = fs::read_to_string(out.join("report.html")).unwrap();
    assert!(!page.contains("<!--") && !page.contains("/*colors*/"), "{page}");
    let log = fs::read_to_string(out.join("latencies.hlog")).unwrap();
    assert!(log.lines().filter(|line| line.starts_with("Tag=g_")).count() >= 4, "{log}");
    assert!(fs::read_to_string(out.join("README.md")).unwrap().contains("--seed 5"));
}

#[test]
fn flush_prints_a_table_and_refuses_wrong_arms() {
    let dir = folder();
    let run = |more: &[&str]| flush(dir.path(), &[&["--rounds", "1"], more].concat());
    let table = String::from_utf8(run(&["--poisson", "--verbose"]).stdout).unwrap();
    let answer = table.split("To use it").flat_map(|it| it.split("Which flush")).next().unwrap();
    assert!(answer.lines().all(|line| line.chars().count() <= 80), "{answer}");
    let answer = answer.replace("\n  ", " ");
    assert!(answer.contains("max rec/s") && answer.contains("--record 100 --batch 4"), "{table}");
    assert!(stderr(&run(&["--arm", "x=--io direct"])).contains("--flush"));
    assert!(stderr(&run(&["--also", "--sing"])).contains("--sing"));
}

#[test]
fn a_comparison_of_codecs_fits_a_terminal_and_keeps_the_column_that_it_is_judged_by() {
    let dir = folder();
    for (rate, column) in [("0", "MB/s"), ("1000", "p50, ms")] {
        let words = ["produce", "--events", "--codec", "lz4,snappy", "--rate", rate];
        let answer = String::from_utf8(bench(dir.path(), &words).stdout).unwrap();
        assert!(answer.lines().all(|line| line.chars().count() <= 80), "{answer}");
        let head = answer.lines().find(|line| line.starts_with("row ")).expect(&answer);
        assert!(head.contains(column) && head.contains("stored, B"), "{answer}");
    }
}

#[test]
fn every_single_load_runs_and_tells_what_it_is_about() {
    let dir = folder();
    let figure = |words: &str, pointer: &str| {
        let words: Vec<&str> = words.split(' ').collect();
        let report =
            json(&bench(dir.path(), &[&words[..], &["--json", "--max-write", "1GiB"]].concat()));
        let row = &report["rows"][0]["row"];
        if row["invalid"].to_string().contains("io_uring cannot be used") && !needs::has_io_uring()
        {
            return;
        }
        let value = row.pointer(pointer).and_then(Value::as_f64);
        assert!(value.is_some_and(|value| value > 0.0), "{words:?}: {pointer} of {row}");
    };
    figure("produce --seconds 0.3 --record 10-200 --codec lz4 --compressible 60", "/records");
    figure("produce --seconds 0.3 --rate 2000 --warm-up 0.2", "/open/warm_up/n");
    figure("produce --seconds 0.3 --tokio-uring --connections 2", "/records");
    figure("fetch --seconds 0.3 --log 8MiB --flags --fetch-path=send", "/bytes");
    figure("endtoend --seconds 0.5 --rate 1000", "/latency/n");
    figure("endtoend --seconds 2 --rate 1000 --behind 4MiB --log 8MiB", "/caught_up_s");
    figure("restart --log 8MiB", "/restart/first_fetch_ms");
    let files = fs::read_dir(dir.path()).unwrap().count();
    assert_eq!(files, 0, "files were left behind");
}

/// Checks that a compressed load names its payload and its codec, and says that its bytes are those
/// on the wire.
#[test]
fn compressed_payloads_say_what_was_stored() {
    let dir = folder();
    let words =
        ["produce", "--seconds", "0.2", "--codec", "zstd", "--compressible", "50", "--json"];
    let report = json(&bench(dir.path(), &words));
    let asked = report["verdict"]["asked"].as_str().unwrap();
    assert!(asked.contains("MB/s stored, compressed 1."), "{asked}");
    let setup = report["rows"][0]["row"]["setup"].to_string();
    assert!(setup.contains("50 % of them repeated, zstd"), "{setup}");
}

const QUESTION: &str = r#"
question = "Does anything run?"
rounds = 2
seconds = 0.2
[produce]
connections = 2
flags = "--flush os"
[[row]]
name = "one"
work = "produce"
[[row]]
name = "paced"
work = "produce"
rate = [500, 1000]
against = "one"
"#;

#[test]
fn an_experiment_that_was_cut_short_goes_on_where_it_ended() {
    let dir = folder();
    let (file, out) = (dir.path().join("mine.toml"), dir.path().join("result"));
    fs::write(&file, QUESTION).unwrap();
    let work = folder();
    let words =
        ["run", file.to_str().unwrap(), "--seed", "7", "--json", "--out", out.to_str().unwrap()];
    let whole = json(&bench(work.path(), &words));
    let planned = |report: &Value| report["rows"].as_array().unwrap().len();
    assert_eq!(planned(&whole), 3 * 2);
    assert!(!bench(work.path(), &words).status.success(), "a result is never written over");
    // Makes the directory look as after a kill: two whole rows, a third that is cut off, and no
    // `env.json`.
    let rows = fs::read_to_string(out.join("rows.jsonl")).unwrap();
    let kept: usize = rows.split_inclusive('\n').take(2).map(str::len).sum();
    fs::write(out.join("rows.jsonl"), &rows[..kept + 40]).unwrap();
    fs::remove_file(out.join("env.json")).unwrap();
    let again = bench(work.path(), &words);
    assert!(stderr(&again).contains("after 2 rows"), "{}", stderr(&again));
    let again = json(&again);
    assert_eq!(planned(&again), 3 * 2);
    let old: Value = serde_json::from_str(rows.lines().next().unwrap()).unwrap();
    let is_kept = |row: &Value| row["row"]["bytes"] == old["row"]["bytes"];
    assert!(again["rows"].as_array().unwrap().iter().any(is_kept));
    // A run of another question is refused in the same directory.
    fs::remove_file(out.join("env.json")).unwrap();
    fs::write(&file, QUESTION.replace("500", "600").replace("1000", "1200")).unwrap();
    assert!(stderr(&bench(work.path(), &words)).contains("another experiment"));
    // So is the search of one that has its cases from a search.
    fs::write(out.join("rows.jsonl"), rows.replace("\"pass\":1", "\"pass\":0")).unwrap();
    for command in ["hotcold", "produce"] {
        let other = bench(work.path(), &[command, "--out", out.to_str().unwrap()]);
        assert!(stderr(&other).contains("another experiment"), "{}", stderr(&other));
    }
}

#[test]
fn a_page_is_made_anew_and_runs_stand_side_by_side() {
    let dir = folder();
    let make = |name: &str| {
        let out = dir.path().join(name);
        let words =
            ["produce", "--seconds", "0.2", "--rate", "1000", "--out", out.to_str().unwrap()];
        let output = bench(folder().path(), &words);
        assert!(output.status.success(), "{}", stderr(&output));
        out
    };
    let (one, two) = (make("one"), make("two"));
    let page = fs::read_to_string(one.join("report.html")).unwrap();
    let report = |words: &[&Path]| {
        Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
            .arg("report")
            .args(words)
            .output()
            .unwrap()
    };
    fs::remove_file(one.join("report.html")).unwrap();
    assert!(report(&[&one]).status.success());
    assert_eq!(fs::read_to_string(one.join("report.html")).unwrap(), page);
    assert!(report(&[&one, &two]).status.success(), "the table needs no page");
    let both = dir.path().join("both.html");
    let output = report(&[&one, &two, Path::new("--out"), &both]);
    assert!(output.status.success(), "{}", stderr(&output));
    let page = fs::read_to_string(&both).unwrap();
    assert!(page.contains("produce (one)") && page.contains("produce (two)"));
    assert!(!report(&[dir.path()]).status.success());
}
