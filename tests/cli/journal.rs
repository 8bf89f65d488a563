//! The journal as an operator meets it: in `stats`, and after a crash in `verify` and `dump`.

use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use ringlog_engine::io::process::lock::{DirLock, WithoutLocks};

use super::{golden, run};
use crate::support::golden::copy_dir;
use crate::support::needs;
use crate::support::process::{Server, ringlog};
use crate::support::wait::wait_until;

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
        return assert!(
            ringlog_engine::io::host::volume::space(&data).unwrap().usable_bytes < 2 << 30
        );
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
    assert!(code == 1 && said.contains("journal not replayed"), "never written: {said}");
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
        return assert!(
            ringlog_engine::io::host::volume::space(&data).unwrap().usable_bytes < 2 << 30
        );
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

/// With direct I/O, write-behind always keeps a busy server's segments behind its journal.
#[test]
fn verify_finds_nothing_in_the_directory_of_a_busy_server() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let server = Server::start(&data, 1, &["--io", "direct", "--flush-method", "journal"], |_| ());
    ask(&server, &["topic", "create", "t"]);
    let mut producer = super::ringlog();
    producer.args(["produce", "t", "--server", &server.addresses[0]]);
    let mut producer = producer.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut input = producer.stdin.take().unwrap();
    let feeder = std::thread::spawn(move || {
        while input.write_all(b"a record\n").is_ok() {
            std::thread::sleep(Duration::from_millis(10));
        }
    });
    let volume = rustix::fs::statvfs(&data).unwrap();
    let free_bytes = volume.f_bavail * volume.f_frsize;
    let has_space = needs::has("disk_space", free_bytes > 2 << 30, "the journal wants 2 GiB free");
    wait_until("the journal is in use", || !has_space || commits(&server) > 10);
    let (code, said, _) = run(&["verify", data.to_str().unwrap()]);
    producer.kill().unwrap();
    producer.wait().unwrap();
    feeder.join().unwrap();
    assert_eq!(code, 0, "{said}");
}

/// Direct writes complete in any order, so a scan can meet zeros in front of a valid batch.
#[test]
fn verify_does_not_take_a_write_in_flight_for_lost_records() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    copy_dir(&golden("clean"), &data);
    let partition = data.join("gold-gzip-0");
    let log = partition.join("00000000000000000000.log");
    let bytes = std::fs::read(&log).unwrap();
    let file = std::fs::File::options().write(true).open(&log).unwrap();
    file.write_all_at(&[0; 30], 0).unwrap();
    let _running = DirLock::acquire(&data, WithoutLocks::Refuse).unwrap();
    let verify = || run(&["verify", partition.to_str().unwrap()]);
    let (code, said, _) = verify();
    assert!(code == 1 && said.contains("damage"), "zeros that stay are damage: {said}");
    let (code, said, _) = std::thread::scope(|scope| {
        let verifying = scope.spawn(verify);
        std::thread::sleep(Duration::from_millis(300));
        file.write_all_at(&bytes[..30], 0).unwrap();
        verifying.join().unwrap()
    });
    assert_eq!(code, 0, "{said}");
}

#[test]
fn verify_reports_a_damaged_last_batch_although_another_is_appended_meanwhile() {
    let dir = tempfile::tempdir().unwrap();
    let (data, input) = (dir.path().join("data"), dir.path().join("input"));
    std::fs::write(&input, "a record\n").unwrap();
    let server = Server::start(&data, 1, &["--flush", "os"], |_| ());
    let append = || ask(&server, &["produce", "t", "--file", input.to_str().unwrap()]);
    ask(&server, &["topic", "create", "t"]);
    append();
    let log = std::fs::File::options().write(true).open(data.join("t-0/00000000000000000000.log"));
    log.unwrap().write_all_at(b"?", 70).unwrap();
    let (code, said, _) = std::thread::scope(|scope| {
        let verifying = scope.spawn(|| run(&["verify", data.to_str().unwrap()]));
        std::thread::sleep(Duration::from_millis(500));
        append();
        verifying.join().unwrap()
    });
    assert_eq!(code, 1, "{said}");
}
