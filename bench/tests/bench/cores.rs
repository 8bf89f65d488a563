//! Runs with several shards and load threads, and within a limit on their writes.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::FileExt;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::needs;

fn bench(words: &str, more: &[&str]) -> (Output, tempfile::TempDir) {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"));
    command.args(words.split(' ')).args(more).args(["--json", "--dir"]).arg(dir.path());
    (command.output().unwrap(), dir)
}

fn report(words: &str, more: &[&str]) -> Value {
    let (output, _dir) = bench(words, more);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn numbers(list: &Value) -> Vec<u64> {
    list.as_array().unwrap().iter().map(|one| one.as_u64().unwrap()).collect()
}

fn cpus() -> usize {
    std::thread::available_parallelism().unwrap().get()
}

#[test]
fn every_shard_gets_appends_and_the_threads_counts_add_up_to_the_servers() {
    for shards in [2, 8] {
        let words = format!("produce --smoke --seconds 0.3 --batch 3 --shards {shards}");
        let report = report(&words, &[]);
        let row = &report["rows"][0]["row"];
        assert_eq!(numbers(&row["placement"]["clients"]).len(), shards, "{row}");
        let by_shard = numbers(&row["requests_by_shard"]);
        assert!(by_shard.len() == shards && !by_shard.contains(&0), "{by_shard:?}");
        let requests: u64 = by_shard.iter().sum();
        assert_eq!([&row["requests"], &row["latency"]["n"]], [requests; 2]);
        assert_eq!([&row["records"], &row["served"]["records"]], [3 * requests; 2]);
        let warning = report["verdict"]["disturbed"].as_str().unwrap_or_default();
        assert!(warning.contains("Oversubscribed") || cpus() >= 2 * shards, "{warning}");
    }
}

#[test]
fn threads_together_offer_the_rate_that_was_asked_for() {
    let words = "produce --smoke --seconds 0.3 --rate 2000 --batch 1 --shards 2 --clients 3";
    let row =
        &report(&format!("{words} --connections 4"), &["--flags=--flush os"])["rows"][0]["row"];
    assert!((599..=600).contains(&row["latency"]["n"].as_u64().unwrap()), "{}", row["latency"]);
    assert_eq!(numbers(&row["placement"]["clients"]).len(), 3);
}

#[test]
fn shards_among_the_servers_flags_get_cpus_of_their_own_and_idle_ones_are_said() {
    let report = report("produce --smoke --seconds 0.1", &["--flags=--shards 2"]);
    let shards = numbers(&report["rows"][0]["row"]["placement"]["shards"]);
    assert!(shards.len() == 2 && (shards[0] != shards[1] || !needs::has_two_cores()), "{shards:?}");
    assert!(report["verdict"]["asked"].as_str().unwrap().contains("Cores: 2 shards on CPU"));
    assert!(report["verdict"]["disturbed"].as_str().unwrap().contains("only 1 partition"));
}

#[test]
fn cold_readers_on_several_shards_read_the_log_once() {
    let (output, _dir) = bench("fetch --smoke --cold --log 24MiB --shards 2 --connections 3", &[]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let bytes = report["rows"][0]["row"]["bytes"].as_u64().unwrap();
    assert!((23 << 20..28 << 20).contains(&bytes), "{bytes}");
}

#[test]
fn a_log_is_cut_to_fit_into_max_write() {
    let report = report("fetch --smoke --seconds 0.1 --max-write 80MiB", &[]);
    assert!(report["verdict"]["disturbed"].as_str().unwrap().contains("cut the logs to 48 MiB"));
    assert!(report["rows"][0]["row"]["setup"].as_str().unwrap().contains("48 MiB"));
}

/// Each of these appends writes a whole block. With direct I/O the server's own counter is exact,
/// so that other programs' writes to the device do not count. The linger keeps the warm-up of a
/// fast machine below the limit.
#[test]
fn write_amplification_counts_against_max_write() {
    let words = "produce --smoke --seconds 600 --record 10 --batch 1 --connections 1 --window 1";
    let flags = "--flags=--io direct --flush group:2ms --prealloc none --flush-method fdatasync";
    let report = report(&format!("{words} --max-write 4MiB"), &[flags]);
    assert!(report["verdict"]["disturbed"].as_str().unwrap().contains("ended early"));
    let requests = report["rows"][0]["row"]["requests"].as_u64().unwrap();
    assert!((1..2000).contains(&requests), "{requests}");
}

#[test]
fn another_programs_writes_before_a_run_do_not_lower_its_write_amplification() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_ringlog-bench"))
        .args("produce --smoke --seconds 0.5 --rate 2000 --json --dir".split(' '))
        .arg(dir.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stderr = BufReader::new(child.stderr.take().unwrap()).lines();
    let file = std::fs::File::create(dir.path().join("burst")).unwrap();
    std::thread::scope(|scope| {
        // The run says how long it takes once it has looked at the idle machine.
        let announced = scope.spawn(|| stderr.any(|line| line.unwrap().starts_with("takes")));
        while !announced.is_finished() {
            file.write_all_at(&[1; 1 << 20], 0).and_then(|()| file.sync_data()).unwrap();
        }
    });
    let report: Value = serde_json::from_slice(&child.wait_with_output().unwrap().stdout).unwrap();
    let row = &report["rows"][0]["row"];
    // A file system without a block device has no such figure.
    assert!(row["write_amplification"].as_f64().is_none_or(|times| times >= 1.0), "{row}");
}

#[test]
fn a_rate_that_was_kept_does_not_wear_the_drive_with_a_measurement_of_it() {
    let words = "soak --smoke --rate 2000 --batch 10 --duration 0.5 --space 1GiB";
    // A host stall makes a run lag, and then the drive is measured.
    let mut timelines = (0..5).map(|_| report(words, &[])["rows"][0]["row"]["timeline"].take());
    assert!(timelines.any(|it| it.is_object() && it["drives_alone"].is_null()));
}

#[test]
fn a_fixed_rate_ends_at_max_write() {
    let words = "produce --smoke --seconds 600 --rate 5000 --max-write 4MiB";
    let (output, _dir) = bench(words, &["--flags=--prealloc none"]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(report["verdict"]["disturbed"].as_str().unwrap().contains("ended early"));
    assert!(report["rows"][0]["row"]["bytes"].as_u64().unwrap() < 8 << 20);
}

#[test]
fn quick_measures_a_curve_up_to_the_shards_that_were_asked_for() {
    let report =
        report("quick --smoke --passes 1 --shards 3", &["--rows=peak durable,drive write"]);
    let said = report["answer"].as_str().unwrap();
    let curve = said.split_once("MB/s by shards: 1: ").expect(said).1;
    assert!(curve.contains(", 2: ") && curve.contains(", 3: "), "{said}");
    assert!(report["details"]["peaks"][0]["ceiling"].as_f64() > Some(0.0));
}

#[test]
fn the_load_avoids_the_cpus_of_a_range_in_cores() {
    let cpu =
        &report("produce --smoke --seconds 0.1", &[])["rows"][0]["row"]["placement"]["clients"][0];
    let flags = format!("--flags=--cores {cpu}-{cpu}");
    let report = report("produce --smoke --seconds 0.1", &[&flags]);
    let placement = &report["rows"][0]["row"]["placement"];
    assert_eq!(placement["shards"][0], *cpu);
    assert!(placement["clients"][0] != *cpu || cpus() == 1, "{placement}");
}
