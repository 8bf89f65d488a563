//! The calibration of `--fetch-path auto`, and the file that caches its results.
//!
//! The calibration has the lowest priority and starves beside other tests. Tests start in the order
//! of their names, so this module's name must stay near the end.

use std::path::Path;
use std::time::Duration;

use crate::support::one_shard::{client, flags_for};
use ringlog::client::{Producer, ProducerOptions};
use ringlog::server::config::{EngineFlag, FetchPathFlag, Flags};
use ringlog::server::start;
use ringlog::tools::findings::{Finding, Reporter};

/// The server's calibration file.
const MEASURED: &str = "data/ringlog-measured.toml";

/// Waits until the server has persisted new measurements, which differ from `before`. They take
/// seconds of CPU time at a low priority, which is minutes on a busy machine.
fn measured(dir: &Path, before: &str) -> String {
    for _ in 0..120_000 {
        let text = std::fs::read_to_string(dir.join(MEASURED)).unwrap_or_default();
        if !text.is_empty() && text != before {
            return text;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    panic!("nothing was measured within 20 minutes; the file still says {before:?}");
}

/// The first start answers clients before it has measured the machine, and durable acks continue
/// meanwhile.
#[test]
fn a_first_start_serves_while_it_measures() {
    let dir = tempfile::tempdir().unwrap();
    let server = start(flags_for(dir.path(), EngineFlag::Syscall, FetchPathFlag::Auto)).unwrap();
    let mut client = client(&server);
    client.create_topic("t", 1, &[("flush.policy", "group")]).unwrap();
    assert!(!dir.path().join(MEASURED).exists(), "it was measured before the first answer");
    let mut producer = Producer::new(&mut client, "t", 0, ProducerOptions::default()).unwrap();
    while !dir.path().join(MEASURED).exists() {
        producer.send(None, Some(b"durable"), &[], 1_700_000_000_000).unwrap();
        producer.finish().unwrap();
    }
    let text = measured(dir.path(), "");
    assert!(text.contains("sendfile = "), "{text}");
    server.stop().unwrap();
}

#[test]
fn what_auto_measured_is_remembered_until_the_machine_changes() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join(MEASURED);
    let begin = |recalibrate| {
        let flags = flags_for(dir.path(), EngineFlag::Syscall, FetchPathFlag::Auto);
        start(Flags { recalibrate: Some(recalibrate), ..flags }).unwrap()
    };
    let anew = |recalibrate, before: &str| {
        let server = begin(recalibrate);
        let text = measured(dir.path(), before);
        server.stop().unwrap();
        text
    };
    // The `again` line lists disturbed measurements, which the next start would repeat. Remove it.
    let first = with_lines(&anew(false, ""), "again = ", "");
    // No measurement gives this value, so it survives only if the server does not recalibrate.
    let planted = with_lines(&first, "splice = ", "splice = 1");
    std::fs::write(&file, &planted).unwrap();
    let server = begin(false);
    std::thread::sleep(Duration::from_millis(500));
    server.stop().unwrap();
    assert_eq!(std::fs::read_to_string(&file).unwrap(), planted, "remembered");
    anew(true, &planted);
    for outdated in [planted.replace("kernel = \"", "kernel = \"another "), "nonsense".to_string()]
    {
        std::fs::write(&file, &outdated).unwrap();
        let after = anew(false, &outdated);
        assert!(after.contains("sendfile = ") && !after.contains("another "), "{after}");
    }
}

#[test]
fn with_autotune_off_nothing_is_measured() {
    let dir = tempfile::tempdir().unwrap();
    let flags = flags_for(dir.path(), EngineFlag::Syscall, FetchPathFlag::Auto);
    let autotune = Some(ringlog::server::config::AutotuneFlag::Off);
    let server = start(Flags { autotune, ..flags }).unwrap();
    let other = tempfile::tempdir().unwrap();
    let tuned = start(flags_for(other.path(), EngineFlag::Syscall, FetchPathFlag::Auto)).unwrap();
    measured(other.path(), "");
    tuned.stop().unwrap();
    server.stop().unwrap();
    assert!(!dir.path().join(MEASURED).exists());
}

/// A server killed during the disk probe leaves a file. `verify` explains it, and the next start
/// removes it.
#[test]
fn what_a_killed_trial_of_the_disk_left_does_no_harm() {
    let dir = tempfile::tempdir().unwrap();
    let flags = || flags_for(dir.path(), EngineFlag::Syscall, FetchPathFlag::Send);
    start(flags()).unwrap().stop().unwrap();
    // No process has the number in the first name, and process 1 is running.
    let [left, of_another] = [".ringlog-probe-4194999-17", ".ringlog-probe-1-17"]
        .map(|name| dir.path().join("data").join(name));
    for path in [&left, &of_another] {
        std::fs::write(path, "zeros").unwrap();
    }
    let mut watch = Findings::default();
    ringlog::tools::verify::run(&dir.path().join("data"), &mut watch).unwrap();
    assert_eq!(watch.findings, Vec::<String>::new());
    assert_eq!(watch.notes.iter().filter(|note| note.contains("harmless")).count(), 2);
    start(flags()).unwrap().stop().unwrap();
    assert!(!left.exists() && of_another.exists());
}

#[derive(Default)]
struct Findings {
    findings: Vec<String>,
    notes: Vec<String>,
}

impl Reporter for Findings {
    fn finding(&mut self, finding: Finding) {
        self.findings.push(format!("{finding:?}"));
    }

    fn note(&mut self, _: &Path, text: String) {
        self.notes.push(text);
    }

    fn progress(&mut self, _: u64) {}
}

/// Replaces every line that begins with `name` by `line`.
fn with_lines(text: &str, name: &str, line: &str) -> String {
    let lines = text.lines().map(|old| if old.starts_with(name) { line } else { old });
    lines.map(|line| format!("{line}\n")).collect()
}
