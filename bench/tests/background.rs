//! Trials with a background reader. That runs at the lowest priority, so other tests would starve
//! it. These tests therefore run one at a time. Other programs may still starve it for minutes, so
//! the live loads are too small to use up the write limit meanwhile.

use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;

use serde_json::{Value, json};

fn alone() -> MutexGuard<'static, ()> {
    static MACHINE: Mutex<()> = Mutex::new(());
    MACHINE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn measure<'w>(words: impl Iterator<Item = &'w str>) -> Value {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut bench = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"));
    let output = bench.args(words).args(["--json", "--dir"]).arg(dir.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn hotcold_states_the_size_that_it_read_over_all_partitions() {
    let _alone = alone();
    let words = "hotcold --rounds 1 --seconds 0.05 --partitions 6 --readers 2 --rate 20 --smoke";
    // With direct I/O the server's own counter is exact, so that other programs' writes to the
    // device do not count against the limit.
    let direct = ["--flags=--io direct --prealloc none --flush-method fdatasync"];
    for (size, flags) in [("--log 48MiB", &[][..]), ("--log 8GiB --max-write 300MiB", &direct)] {
        let result = measure(words.split(' ').chain(size.split(' ')).chain(flags.iter().copied()));
        let rows = result["rows"].as_array().unwrap();
        let hot = &rows.iter().find(|trial| trial["case"]["name"] == "hot").unwrap()["row"];
        let mib = hot["bytes"].as_f64().unwrap() / f64::from(1 << 20);
        let text = result["verdict"].to_string();
        let said =
            text.split_once("6 partitions").and_then(|it| it.1.split_once("The old log has "));
        let said = said.expect(&text).1.split_once(" MiB, and 2 readers");
        assert!((said.expect(&text).0.parse::<f64>().unwrap() - mib).abs() < 1.0, "{mib}: {text}");
        assert!((40.0..70.0).contains(&mib) && !text.contains("GiB"), "{mib}: {text}");
    }
}

#[test]
fn hotcold_has_a_hot_reader_as_its_control_and_advises_no_cold_reads() {
    let _alone = alone();
    let result = measure("hotcold --rounds 1 --seconds 0.3 --rate 20 --max-write 2GiB".split(' '));
    let rows = result["rows"].as_array().unwrap();
    let trial = |name: &str| rows.iter().find(|it| it["case"]["name"] == name).expect(name);
    let control = trial("live, hot reader");
    assert!(control["row"]["beside_bytes"].as_u64() > Some(0), "{control}");
    // The hot log is read again and again, so a fast reader has the whole time.
    assert!(trial("hot")["row"]["seconds"].as_f64() >= Some(0.3), "{}", trial("hot"));
    // One block decides nothing, so the answer has values and no ratio.
    let verdict = &result["verdict"];
    let sentences = verdict["sentences"].as_array().unwrap();
    assert!(sentences.len() <= 3 && !json!(sentences).to_string().contains("x the"), "{verdict}");
    assert!(!verdict.to_string().contains("use this") && verdict["next"] == json!([]), "{verdict}");
}

#[test]
fn no_trial_ends_before_its_background_reader_has_read() {
    let _alone = alone();
    let words = "endtoend --rate 1000 --beside hot-reader --rounds 3 --seconds 0.05 --smoke";
    let run = thread::spawn(|| measure(words.split(' ')));
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().unwrap().get() {
            scope.spawn(|| {
                while !run.is_finished() {
                    std::hint::spin_loop()
                }
            });
        }
    });
    let result = run.join().unwrap();
    let trials = result["rows"].as_array().unwrap();
    let has_read = |trial: &Value| trial["row"]["beside_bytes"].as_u64() > Some(0);
    assert!(!trials.is_empty() && trials.iter().all(has_read), "{result}");
}
