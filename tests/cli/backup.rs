//! Backup and restore by the commands of `docs/backup.md`, with two data directories.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use ringlog_client::blocking::Client;

use crate::aborted::{assert_committed, producer, send};
use crate::support::process::{Server, ringlog};

const MANUAL: &str = include_str!("../../docs/backup.md");
const DISKS: [&str; 2] = ["first", "second"];

/// Runs the commands under a heading of the manual as a shell does when they are pasted: without
/// `-e`. The test itself stops and starts the server, and owns the files.
fn paste(heading: &str, data: &Path, backup: &Path) -> Output {
    let block =
        MANUAL.split_once(&format!("\n{heading}\n")).unwrap().1.split("```sh").nth(1).unwrap();
    let script = block.split_once("```").unwrap().0;
    let script = script.replace("systemctl ", ": ").replace("chown ", ": ");
    let script = script.replace("/var/lib/ringlog", "\"$1\"");
    let script = script.replace("/backup/ringlog", "\"$2\"").replace("\nringlog ", "\n\"$0\" ");
    assert!(!script.contains(" /"), "a path outside the test's directory: {script}");
    let mut shell = Command::new("sh");
    shell.args(["-c", &script, env!("CARGO_BIN_EXE_ringlog")]).args([data, backup]);
    shell.output().unwrap()
}

/// Pastes the commands for each data directory in `data`.
fn follow(heading: &str, data: &Path, backup: &Path) {
    for disk in DISKS {
        let output = paste(heading, &data.join(disk), &backup.join(disk));
        assert!(output.status.success(), "{heading}: {output:?}");
    }
}

fn serve(data: &Path) -> Server {
    let first = data.join(DISKS[0]);
    let flags = ["--flush-method", "journal", "--autotune", "off", "--compaction-interval", "50ms"];
    // `Server` appends its directory to the flags, so that one is the second.
    let flags = [&flags[..], &["--data-dir", first.to_str().unwrap()]].concat();
    Server::start(&data.join(DISKS[1]), 1, &flags, |_| {})
}

fn ask(server: &Server, command: &str, input: Option<&Path>) -> String {
    let mut process = ringlog(&command.split(' ').collect::<Vec<_>>());
    process.args(["--server", &server.addresses[0]]);
    if let Some(input) = input {
        process.arg("--file").arg(input);
    }
    let output = process.output().unwrap();
    assert!(output.status.success(), "{command}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Everything that a backup must keep: records, topic ids and settings, and group offsets.
fn contents(server: &Server) -> Vec<String> {
    let mut all = vec![ask(server, "groups billing --json", None)];
    let client = server.client();
    for (name, topic) in client.list_topics().unwrap() {
        if !name.starts_with("__") {
            let configs = client.describe_topic(&name).unwrap().configs;
            all.push(format!("{name} {:?} {configs:?}", topic.id));
            let records = ask(server, &format!("consume {name} --json"), None);
            all.extend(records.lines().map(String::from));
        }
    }
    all.sort();
    all
}

/// A server with a compacted topic, an altered and truncated one, and a consumer group.
fn filled(root: &Path) -> (Server, [PathBuf; 3]) {
    let [data, backup, input] = ["data", "backup", "input"].map(|name| root.join(name));
    [&data, &backup].into_iter().for_each(|dir| fs::create_dir(dir).unwrap());
    let lines: String = (0..40).map(|n| format!("key{}:value{n}\n", n % 10)).collect();
    fs::write(&input, lines).unwrap();
    let server = serve(&data);
    ask(&server, "topic create prices --config cleanup.policy=compact", None);
    ask(&server, "produce prices --key-separator :", Some(&input));
    server.client().roll("prices", 0).unwrap();
    let is_compacted = |_| {
        std::thread::sleep(Duration::from_millis(20));
        ask(&server, "consume prices", None).lines().count() == 10
    };
    assert!((0..1000).any(is_compacted));
    ask(&server, "topic create events --partitions 2", None);
    ask(&server, "produce events --partition 0", Some(&input));
    server.client().delete_records("events", 0, 5).unwrap();
    assert_eq!(ask(&server, "consume events --group billing --count 7", None).lines().count(), 7);
    ask(&server, "produce events --partition 1 --key-separator :", Some(&input));
    ask(&server, "topic alter events --config retention.ms=-1", None);
    (server, [data, backup, input])
}

#[test]
fn a_stopped_copy_restores_records_settings_and_offsets_and_nothing_newer() {
    let root = tempfile::tempdir().unwrap();
    let (mut server, [data, backup, input]) = filled(root.path());
    let saved = contents(&server);
    assert_eq!(saved.len(), 1 + 2 + 10 + 35 + 40, "{saved:#?}");
    assert!(server.stop().success());
    follow("## A copy of a stopped server", &data, &backup);

    let server = serve(&data);
    ask(&server, "produce events", Some(&input));
    ask(&server, "consume events --group billing", None);
    ask(&server, "topic delete prices", None);
    ask(&server, "topic create later", None);
    server.kill();

    follow("## Restore", &data, &backup);
    assert_eq!(contents(&serve(&data)), saved);
}

#[test]
fn a_transaction_that_is_open_in_a_copy_is_hidden_after_the_restore_until_it_is_aborted() {
    let root = tempfile::tempdir().unwrap();
    let [data, backup] = ["data", "backup"].map(|name| root.path().join(name));
    [&data, &backup].into_iter().for_each(|dir| fs::create_dir(dir).unwrap());
    let mut server = serve(&data);
    ask(&server, "topic create t", None);
    let commit = |server: &Server, id, records| {
        let mut producer = producer(server, id);
        send(&mut producer, records);
        producer.commit().unwrap();
    };
    commit(&server, "earlier", "a1");
    assert_committed(&server, "a1");
    // Dropping this producer must not wait for the stopped server.
    let client = Client::builder().reconnect(Duration::ZERO).connect(&server.addresses[0]).unwrap();
    let mut open = client.producer("t").transactional_id("loader").open().unwrap();
    send(&mut open, "b1");
    assert!(server.stop().success());
    drop(open);
    follow("## A copy of a stopped server", &data, &backup);
    follow("## Restore", &data, &backup);

    let server = serve(&data);
    assert_eq!(ask(&server, "consume t --isolation read_uncommitted", None), "a1\nb1\n");
    assert_eq!(ask(&server, "consume t", None), "a1\n");
    assert!(ask(&server, "groups --transactions", None).contains("loader"));
    commit(&server, "loader", "c1");
    assert_committed(&server, "a1 c1");
}

#[test]
fn a_second_backup_or_restore_never_copies_over_existing_files() {
    let root = tempfile::tempdir().unwrap();
    let dirs = ["data", "data.old", "backup"].map(|name| root.path().join(name));
    for (number, dir) in dirs.iter().enumerate() {
        fs::create_dir(dir).unwrap();
        fs::write(dir.join(number.to_string()), "").unwrap();
    }
    for heading in ["## A copy of a stopped server", "## Restore"] {
        assert!(!paste(heading, &dirs[0], &dirs[2]).status.success(), "{heading}");
        assert!(dirs.iter().all(|dir| fs::read_dir(dir).unwrap().count() == 1), "{heading}");
    }
}

/// The files of a killed server stand in for a snapshot: they are all of one instant.
#[test]
fn a_snapshot_of_a_running_server_restores_them_under_other_paths() {
    let root = tempfile::tempdir().unwrap();
    let (server, [snapshot, data, _]) = filled(root.path());
    let saved = contents(&server);
    server.kill();
    assert!(snapshot.join(DISKS[0]).join("ringlog-topics.changes").exists());

    DISKS.iter().for_each(|disk| fs::create_dir(data.join(disk)).unwrap());
    follow("## Restore", &data, &snapshot);
    fs::remove_dir_all(snapshot).unwrap();
    let mut server = serve(&data);
    assert_eq!(contents(&server), saved);
    assert!(server.stop().success());
    DISKS.iter().for_each(|disk| {
        assert_eq!(super::run(&["verify", data.join(disk).to_str().unwrap()]).0, 0);
    });
}
