//! The timing of the journal's commits at a start, and the files that it leaves.

use std::path::Path;

use crate::support::one_shard::flags_for;
use ringlog::server::config::{AutotuneFlag, EngineFlag, FetchPathFlag, Flags, ServerConfig};
use ringlog::server::start;
use ringlog::server::tuning::calibration;
use ringlog::tools::findings::{Finding, Reporter};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::engine::EngineKind;
use ringlog_engine::io::probe::DirFacts;
use ringlog_engine::io::probe::dir::BlockDevice;
use ringlog_engine::io::syscall::{SyscallIo, SyscallOptions};

#[test]
fn commits_are_measured_only_with_autotune_and_without_results_for_this_machine() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (file, mut facts) =
        (dir.path().join(calibration::FILE_NAME), DirFacts::probe(dir.path()).unwrap());
    let (write_cache, fua) = (Some("write back".into()), Some(true));
    facts.device = Some(BlockDevice { write_cache, fua, ..BlockDevice::default() });
    let dsync_us = |flags: Flags| {
        let flags = Flags { data_dir: Some(vec![dir.path().into()]), ..flags };
        let config = ServerConfig::resolve(flags, &[0]).unwrap();
        let mut io = SyscallIo::new(SyscallOptions::inline()).unwrap();
        let fs = &mut BlockingFs::new(&mut io, Pool::new(1 << 20));
        calibration::load(fs, &config, EngineKind::Syscall, &facts).map(|costs| costs.dsync_us)
    };
    assert_eq!(dsync_us(Flags { autotune: Some(AutotuneFlag::Off), ..Flags::default() }), None);
    assert!(!file.exists() && dsync_us(Flags::default()).is_some());
    // No measurement gives this value. Version 0.5.0 could write the line `again`.
    let planted =
        with_lines(&std::fs::read_to_string(&file).unwrap(), "dsync_us", "dsync_us = 987654");
    let planted = format!("again = [\"fetch\"]\n{planted}");
    for (text, recalibrate, is_kept) in [
        (&*planted, false, true),
        (&planted, true, false),
        (&planted.replace("kernel = \"", "kernel = \"another "), false, false),
        ("nonsense", false, false),
    ] {
        std::fs::write(&file, text).unwrap();
        let found = dsync_us(Flags { recalibrate: Some(recalibrate), ..Flags::default() }).unwrap();
        assert_eq!(found == 987_654, is_kept, "{text}");
        assert_eq!(std::fs::read_to_string(&file).unwrap() == text, is_kept, "{text}");
    }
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
