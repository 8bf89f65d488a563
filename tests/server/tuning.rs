//! The calibration of `--fetch-path auto`, and the file that caches its results.
//!
//! The calibration has the lowest priority and starves beside other tests. Tests start in the order
//! of their names, so this module's name must stay near the end.

use std::path::Path;
use std::time::Duration;

use crate::support::one_shard::{client, flags_for};
use ringlog::client::{Producer, ProducerOptions};
use ringlog::server::config::{AutotuneFlag, EngineFlag, FetchPathFlag, Flags};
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

/// Nothing shows that a calibration will not happen. So the servers that must not calibrate run
/// for as long as another one needs to do so three times.
#[test]
fn a_start_measures_only_with_autotune_and_without_results_for_this_machine() {
    let [dir, remembering, untuned] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let file = dir.path().join(MEASURED);
    let flags = |dir: &Path| flags_for(dir, EngineFlag::Syscall, FetchPathFlag::Auto);
    let anew = |recalibrate, before: &str| {
        let server = start(Flags { recalibrate: Some(recalibrate), ..flags(dir.path()) }).unwrap();
        let text = measured(dir.path(), before);
        server.stop().unwrap();
        text
    };
    // The `again` line lists disturbed measurements, which the next start would repeat. Remove it.
    let first = with_lines(&anew(false, ""), "again = ", "");
    // No measurement gives this value, so it survives only if the server does not recalibrate.
    let planted = with_lines(&first, "splice = ", "splice = 1");
    let remembered = remembering.path().join(MEASURED);
    std::fs::create_dir(remembered.parent().unwrap()).unwrap();
    std::fs::write(&remembered, &planted).unwrap();
    let off = Flags { autotune: Some(AutotuneFlag::Off), ..flags(untuned.path()) };
    let idle = [flags(remembering.path()), off].map(|flags| start(flags).unwrap());
    std::fs::write(&file, &planted).unwrap();
    anew(true, &planted);
    for outdated in [planted.replace("kernel = \"", "kernel = \"another "), "nonsense".to_string()]
    {
        std::fs::write(&file, &outdated).unwrap();
        let after = anew(false, &outdated);
        assert!(after.contains("sendfile = ") && !after.contains("another "), "{after}");
    }
    for server in idle {
        server.stop().unwrap();
    }
    assert_eq!(std::fs::read_to_string(remembered).unwrap(), planted, "it was measured again");
    assert!(!untuned.path().join(MEASURED).exists(), "it was measured with --autotune off");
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
