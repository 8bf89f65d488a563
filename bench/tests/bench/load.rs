//! One description of a load serves every command, and a list in it is a sweep.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::answers::{answer, bench, folder, measure, stderr};

const QUESTION: &str = "question = '?'\n[[row]]\nname = 'a'\nwork = 'produce'\n";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// Writes `loads/load.toml` with these keys, and JSON lines of about 500 bytes beside it.
fn write_load(dir: &Path, keys: &str) {
    let line = |n: u64| format!("{{\"id\":{},\"text\":\"{}\"}}\n", n * n * n, "lorem ".repeat(80));
    fs::create_dir_all(dir.join("loads")).unwrap();
    fs::write(dir.join("loads/events.jsonl"), (9000..9400).map(line).collect::<String>()).unwrap();
    let start = "payload-file = 'events.jsonl'\ncodec = 'zstd'\nconnections = 2\n";
    fs::write(dir.join("loads/load.toml"), format!("{start}{keys}")).unwrap();
}

/// The bytes of a record before compression and as it is stored, and the records of a batch. They
/// are those of the trial at this rate that has the most records.
fn shape(result: &Value, rate: Option<f64>) -> [f64; 3] {
    let is_own = |it: &&Value| {
        let case = &it["case"];
        case["rate"].as_f64() == rate && (case["work"] == "produce" || case["name"] == "live")
    };
    let own = result["rows"].as_array().unwrap().iter().filter(is_own);
    let trial = own.max_by_key(|it| it["row"]["records"].as_u64()).expect("no trial has the rate");
    let count = |name: &str| trial["row"][name].as_f64().unwrap();
    // The requests of a row with a live consumer are its fetches.
    let batches = if trial["case"]["work"] == "produce" { count("requests") } else { f64::NAN };
    let records = count("records");
    [count("record_bytes") / records, count("bytes") / records, records / batches]
}

fn assert_same_in_all(keys: &str, rate: Option<f64>, commands: &[&str]) -> [f64; 3] {
    let dir = folder();
    write_load(dir.path(), keys);
    fs::write(dir.path().join("q.toml"), QUESTION).unwrap();
    let shapes = commands.iter().map(|command| {
        let line = format!("{command} --load loads/load.toml --rounds 1 --seconds 0.5");
        shape(&measure(dir.path(), &words(&line)), rate)
    });
    let shapes: Vec<[f64; 3]> = shapes.collect();
    for (own, command) in shapes.iter().zip(commands) {
        let differs = |at: usize| (own[at] / shapes[0][at] - 1.0).abs() > 0.06;
        assert!(!(0..3).any(differs), "{command}: {own:?} against {:?}", shapes[0]);
    }
    shapes[0]
}

#[test]
fn one_load_gives_the_same_records_batches_and_stored_bytes_in_every_command() {
    let paced = [
        "produce",
        "soak",
        "compare --flush=os --flush=group",
        "flush --arm=g=--flush=group --rates 4000",
        "hotcold",
        "run q.toml",
        "run tailing",
    ];
    let keys = "key = 16\nbatch = 8\npartitions = 4\nrate = '2.1MB/s'";
    let [own, stored, batch] = assert_same_in_all(keys, Some(4000.0), &paced);
    // Eight keys reach 3.6 of four partitions on average.
    assert!(own == 525.0 && stored < own / 3.0 && (2.1..2.4).contains(&batch), "{own} {batch}");
    let closed = ["produce", "soak", "compare --flush=os --flush=group", "run q.toml"];
    assert_same_in_all("key = 16\nbatch = 8\npartitions = 4", None, &closed[..2]);
    assert_eq!(assert_same_in_all("batch = 8\npartitions = 4", None, &closed)[2], 8.0);
}

#[test]
fn an_answer_names_its_load_and_tells_stored_bytes_from_those_of_the_records() {
    let dir = folder();
    write_load(dir.path(), "linger = '20ms'\nrate = 50");
    for command in ["produce", "soak", "compare --flush=os --flush=group"] {
        let line = "--load loads/load.toml --rate 2k --rounds 1 --seconds 0.5 --smoke --dir .";
        let text = answer(dir.path(), &format!("{command} {line}"));
        let load = "Load: 2,000 records/s (1.02 MB/s) of lines of events.jsonl (509 bytes), zstd, \
                    a linger of 20 ms, 2 producers, 1 partition; 0.0";
        assert!(text.contains(load) && text.contains("MB/s stored, compressed "), "{text}");
    }
}

#[test]
fn a_mistake_in_a_load_file_is_named_with_the_file() {
    let dir = folder();
    let utf_16 = Vec::from_iter("\u{feff}rate = 'x'".encode_utf16().flat_map(u16::to_le_bytes));
    for (bytes, why) in [
        (&b"lingre = '5ms'"[..], "'lingre' is no key of a load; there are rate, "),
        (b"[load]\nrate = 5", "'load' is no key"),
        (b"rate = 20MB/s", "line 1"),
        (b"payload-file = 'none.jsonl'", "none.jsonl"),
        (b"partitions = []", "partitions: give"),
        (b"# nothing", "it is empty"),
        (&utf_16, "'x' is no rate"),
    ] {
        fs::write(dir.path().join("load.toml"), bytes).unwrap();
        let output = bench(dir.path(), &words("soak --load load.toml --dry-run"));
        let said = stderr(&output);
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains("--load load.toml: ") && said.contains(why), "{said}");
    }
}

#[test]
fn lists_on_the_command_line_have_columns_in_the_csv_and_an_axis_each() {
    let dir = folder();
    let line = "produce --rate 3k --record 100,1KiB --flags=--flush=os,group --shards 1,2 \
                --rounds 1 --seconds 0.2 --out out";
    let result = measure(dir.path(), &words(line));
    let trials = result["rows"].as_array().unwrap();
    assert_eq!(trials.len(), 8);
    for trial in trials {
        let shards = trial["row"]["placement"]["shards"].as_array().unwrap().len();
        assert!(trial["case"]["name"].as_str().unwrap().ends_with(&format!("shards {shards}")));
    }
    let read = |name: &str| fs::read_to_string(dir.path().join("out").join(name)).unwrap();
    let csv = read("data.csv");
    assert!(csv.lines().next().unwrap().ends_with(r#"high,"flush","record","shards""#), "{csv}");
    assert!(csv.contains(",\"group\",1024,2\n") && csv.contains("\"stored\""), "{csv}");
    let chart = read("p50-by-record.svg");
    assert!(
        [">100<", ">1KiB<", ">record<", ">flush group, shards 2<"]
            .iter()
            .all(|it| chart.contains(it)),
        "{chart}"
    );
}

#[test]
fn every_command_sweeps_a_list_or_says_which_one_does() {
    let dir = folder();
    let short = "--rate 500 --batch 1,2 --rounds 1 --seconds 0.4";
    for (command, trials) in
        [("soak", 2), ("run tailing", 2), ("compare --flush=os --flush=group", 8)]
    {
        let result = measure(dir.path(), &words(&format!("{command} {short}")));
        assert_eq!(result["rows"].as_array().unwrap().len(), trials, "{command}");
        assert_eq!(result["verdict"]["pictures"][0]["named"]["title"], "batch", "{command}");
    }
    let said = stderr(&bench(dir.path(), &words(&format!("hotcold {short}"))));
    assert!(said.contains("no list in --batch") && said.contains("endtoend"), "{said}");
}

#[test]
fn the_length_in_a_question_file_holds_with_a_budget_and_a_dry_run_starts_nothing() {
    let dir = folder();
    fs::write(dir.path().join("q.toml"), format!("seconds = 1.2\n{QUESTION}rate = 100")).unwrap();
    let result = measure(dir.path(), &words("run q.toml --budget 10s --rounds 1"));
    assert_eq!(result["seconds"], 1.2);
    let text = answer(dir.path(), "run q.toml --dry-run --record 2KiB");
    assert!(text.contains("'a at 100/s': 2048 random bytes") && !text.contains("device"), "{text}");
}

#[test]
fn a_load_file_leaves_a_question_the_flags_in_which_its_rows_differ() {
    let dir = folder();
    write_load(dir.path(), "rate = '20MB/s'\nlinger = '1ms'\npartitions = 3");
    let text = answer(dir.path(), "run codecs --load loads/load.toml --dry-run");
    let parts = ["(509 bytes), lz4", "(509 bytes), gzip", "3 partitions"];
    assert!(parts.iter().all(|it| text.contains(it)), "{text}");
}

#[test]
fn the_ceilings_take_records_of_varying_sizes() {
    let dir = folder();
    for connections in [1, 2] {
        let line = format!("ceiling --record 100-2000 --connections {connections} --seconds 0.05");
        let result = measure(dir.path(), &words(&line));
        for trial in result["rows"].as_array().unwrap() {
            assert!(trial["row"]["records"].as_u64() > Some(0), "{}", trial["row"]["invalid"]);
        }
    }
}
