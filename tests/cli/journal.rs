//! The journal as an operator meets it: in `stats`, and after a crash in `verify` and `dump`.

use std::path::{Path, PathBuf};

use ringlog::io::process::lock::{DirLock, WithoutLocks};

use super::{golden, run};
use crate::support::golden::copy_dir;
use crate::support::process::{Server, ringlog};

fn serve(data: &Path) -> Server {
    Server::start(data, 1, &["--flush-method", "journal"], |_| {})
}

fn ask(server: &Server, args: &[&str]) -> String {
    let output = ringlog(args).args(["--server", &server.addresses[0]]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn commits(server: &Server) -> u64 {
    let stats = ask(server, &["stats"]);
    let line = stats.lines().find_map(|line| line.strip_prefix("journal_commits"));
    line.unwrap().trim().parse().unwrap()
}

fn journal_files(data: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(data.join("ringlog-journal")).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension().is_some_and(|end| end == "journal")).collect()
}

#[test]
fn verify_says_when_only_the_journal_has_a_record_and_a_start_restores_it() {
    let dir = tempfile::tempdir().unwrap();
    let (data, input) = (dir.path().join("data"), dir.path().join("input"));
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    std::fs::write(&input, "a record\n").unwrap();
    let server = serve(&data);
    ask(&server, &["topic", "create", "t"]);
    ask(&server, &["topic", "create", "other"]);
    // The first appends flush in place, until the journal has a file.
    let has_commit = |_: &usize| {
        ask(&server, &["produce", "t", "--file", &text(&input)]);
        commits(&server) > 0
    };
    let Some(records) = (1..300).find(has_commit) else {
        return assert!(ringlog::io::host::volume::space(&data).unwrap().usable_bytes < 2 << 30);
    };
    server.kill();

    let entries = journal_files(&data).into_iter().map(|path| run(&["dump", &text(&path)]).1);
    let entries: String = entries.collect();
    assert!(entries.contains(&format!("lastOffset: {}\n", records - 1)), "{entries}");
    // A power cut could have taken the last write of the segment.
    let log = data.join("t-0/00000000000000000000.log");
    let bytes = std::fs::read(&log).unwrap();
    std::fs::write(&log, &bytes[..bytes.len() / records * (records - 1)]).unwrap();
    for dir in [&data, &data.join("t-0"), &data.join("t-0/.")] {
        let (code, said, _) = run(&["verify", &text(dir)]);
        assert!(code == 1 && said.contains("journal not replayed"), "{dir:?}: {said}");
    }
    assert_eq!(run(&["verify", &text(&data.join("other-0"))]).0, 0, "it lacks nothing");
    let running = DirLock::acquire(&data, WithoutLocks::Refuse).unwrap();
    let (code, said, _) = run(&["verify", &text(&data)]);
    assert!(code == 0 && said.contains("as usual while a server runs"), "{said}");
    drop(running);

    let mut server = serve(&data);
    assert_eq!(ask(&server, &["consume", "t"]), "a record\n".repeat(records));
    assert!(server.stop().success());
    assert!(!data.join("ringlog-journal").exists());
    assert_eq!(run(&["verify", &text(&data)]).0, 0);
}

#[test]
fn a_committed_offset_that_only_the_journal_has_is_restored() {
    let dir = tempfile::tempdir().unwrap();
    let (data, input) = (dir.path().join("data"), dir.path().join("input"));
    std::fs::write(&input, "a record\n").unwrap();
    let server = serve(&data);
    ask(&server, &["topic", "create", "t"]);
    let offset_logs = || {
        let dirs = std::fs::read_dir(&data).unwrap().map(|entry| entry.unwrap().path());
        let dirs = dirs.filter(|path| path.to_str().unwrap().contains("__consumer_offsets-"));
        let logs = dirs.map(|path| path.join("00000000000000000000.log"));
        logs.map(|log| (std::fs::read(&log).unwrap(), log)).collect::<Vec<_>>()
    };
    let journaled_commit = |_| {
        ask(&server, &["produce", "t", "--file", input.to_str().unwrap()]);
        let (logs, before) = (offset_logs(), commits(&server));
        assert_eq!(ask(&server, &["consume", "t", "--group", "g"]), "a record\n");
        (commits(&server) > before).then_some(logs)
    };
    let Some(logs) = (0..100).filter_map(journaled_commit).nth(1) else {
        return assert!(ringlog::io::host::volume::space(&data).unwrap().usable_bytes < 2 << 30);
    };
    server.kill();
    assert_ne!(logs, offset_logs());
    logs.iter().for_each(|(bytes, log)| std::fs::write(log, bytes).unwrap());
    assert_eq!(ask(&serve(&data), &["consume", "t", "--group", "g"]), "");
}

#[test]
fn verify_of_one_partition_reads_the_journal_and_checkpoints_of_its_data_directory() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    copy_dir(&golden("clean"), &data);
    std::fs::create_dir(data.join("ringlog-journal")).unwrap();
    let zeroed_front = [vec![0; 8192], vec![1; 4096]].concat();
    std::fs::write(data.join("ringlog-journal/shard0-0.journal"), zeroed_front).unwrap();
    std::fs::write(data.join("log-start-offset-checkpoint"), "0\n2\n").unwrap();
    let (code, said, _) = run(&["verify", data.join("gold-gzip-0").to_str().unwrap()]);
    assert!(code == 1 && said.contains("shard0-0.journal: journal damage"), "{said}");
    assert!(said.contains("log-start-offset-checkpoint: checkpoint"), "{said}");
}
