//! Checks that this version opens a released server's journal, transactions, users, ACLs, listed
//! damage and bucket. `scripts/record_features.py` has recorded them.

use std::fs;
use std::path::{Path, PathBuf};

use ringlog::server::topics::FILE_NAME;
use ringlog_client::blocking::Client;
use ringlog_wire::protocol::offsets::InitProducerResponse;
use ringlog_wire::protocol::transactions::EndTransactionRequest;
use serde_json::Value;
use tempfile::TempDir;

use crate::data_dirs::{compare, unpack};
use crate::documented::check_metrics;
use crate::ports::ReservedPorts;
use crate::s3::S3;
use crate::server::{Server, get_metrics, ringlog};
use crate::wait::wait_until;
use crate::{released, released_text};

/// The releases that have tiered storage.
const TIERED: [&str; 4] = ["0.3.0", "0.4.0", "0.5.0", "0.6.0"];
/// The releases that have `remote.acks`.
const ACKED: [&str; 3] = ["0.4.0", "0.5.0", "0.6.0"];
/// The recordings with a live journal, each with the `--io` that opens it.
const CRASHED: [(&str, &str, &str); 10] = [
    ("0.3.0", "crashed", "buffered"),
    ("0.4.0", "crashed", "buffered"),
    ("0.4.0", "crashed-direct", "direct"),
    ("0.4.0", "crashed-direct", "buffered"),
    ("0.5.0", "crashed", "buffered"),
    ("0.5.0", "crashed-direct", "direct"),
    ("0.5.0", "crashed-direct", "buffered"),
    ("0.6.0", "crashed", "buffered"),
    ("0.6.0", "crashed-direct", "direct"),
    ("0.6.0", "crashed-direct", "buffered"),
];
pub const LOGIN: [&str; 2] = ["--login", "optional"];
const COMMITTED: [&str; 4] = ["consume", "paid", "--isolation", "read_committed"];

pub fn unpacked(version: &str, name: &str) -> TempDir {
    let home = tempfile::tempdir().expect("a directory");
    println!("{name} of version {version}");
    unpack(&released(version, &format!("{name}.tar.gz")), home.path());
    home
}

/// Starts a server on the crashed directories, and waits until it has completed the prepared
/// transaction.
fn after_the_crash(home: &Path, io: &str) -> Server {
    let server = Server::over(home, &[&LOGIN[..], &["--io", io]].concat());
    wait_until("both markers", || server.ok(&COMMITTED).matches("prepared").count() == 2);
    server
}

#[test]
fn a_live_journal_is_replayed_and_each_transaction_ends_as_it_was_decided() {
    CRASHED.into_iter().for_each(|(version, name, io)| recovers(version, name, io));
}

/// Returns true if a file below `dir` whose path has `part` contains `text`.
fn is_stored(dir: &Path, part: &str, text: &str) -> bool {
    let has_text = |bytes: Vec<u8>| bytes.windows(text.len()).any(|it| it == text.as_bytes());
    let wanted = |path: &&PathBuf| path.strip_prefix(dir).unwrap().to_string_lossy().contains(part);
    files(dir).iter().filter(wanted).any(|path| has_text(fs::read(path).expect("a file")))
}

fn recovers(version: &str, name: &str, io: &str) {
    let home = unpacked(version, name);
    assert!(!is_stored(home.path(), ".log", "late 19"), "only the journal has the last records");
    let wanted = released_text(version, &format!("{name}.txt"));
    for _ in 0..2 {
        compare(&after_the_crash(home.path(), io), &wanted, false);
    }
    let server = after_the_crash(home.path(), io);
    commit_the_open_transaction(&server);
    wait_until("the commit", || server.ok(&COMMITTED) == "committed\nprepared\nopen\n".repeat(2));
}

fn commit_the_open_transaction(server: &Server) {
    let open = server.ok(&["groups", "--transactions", "--json"]);
    let open = open.lines().find(|line| line.contains("Ongoing")).expect("an open transaction");
    let open: Value = serde_json::from_str(open).expect("JSON");
    let request = EndTransactionRequest {
        transactional_id: "open",
        producer_id: open["producer_id"].as_i64().expect("an id"),
        epoch: 0,
        commit: true,
    };
    let client = Client::connect(server.address()).expect("connects");
    let mut connection = client.open(client.info().shard).expect("a connection");
    connection.call(&request).expect("its producer can commit it after an upgrade");
    let _: InitProducerResponse = connection.response().expect("the next epoch");
}

#[test]
fn a_change_of_several_topics_is_replayed_from_the_change_log() {
    for version in ["0.5.0", "0.6.0"] {
        let home = unpacked(version, "topics");
        let topic_file = fs::read_to_string(home.path().join("a").join(FILE_NAME)).expect("text");
        assert!(!topic_file.contains("prices") && is_stored(home.path(), ".changes", " [{"));
        for _ in 0..2 {
            compare(&Server::over(home.path(), &[]), &released_text(version, "topics.txt"), false);
        }
    }
}

#[test]
fn listed_damage_stays_listed_until_a_repair_and_a_repaired_partition_keeps_its_gap() {
    let (home, wanted) = (unpacked("0.6.0", "damaged"), released_text("0.6.0", "damaged.txt"));
    let server = Server::over(home.path(), &LOGIN);
    let described = server.ok(&["topic", "describe", "orders"]);
    assert!(described.ends_with("partition 0: damaged: 1, first at offset 1\n"), "{described}");
    compare(&server, &wanted, false);
    server.terminate();

    let offline = |line: &str| {
        let output = ringlog().args(line.split(' ')).current_dir(&home).output().expect("runs");
        assert!(output.status.success(), "`ringlog {line}` fails: {output:?}");
        String::from_utf8(output.stdout).expect("text")
    };
    assert!(offline("cuts list a/orders-1").contains("a wrong checksum"));
    offline("repair a --accept-loss");
    assert!(offline("verify a").ends_with("findings: 0\n"));
    let server = Server::over(home.path(), &LOGIN);
    assert_eq!(server.ok(&["consume", "orders", "--partition", "0"]), "first\nthird\n");
    compare(&server, &wanted, false);
}

#[test]
fn users_keep_their_passwords_and_their_rights() {
    for version in TIERED {
        let home = unpacked(version, "crashed");
        check_alice(&Server::over(home.path(), &LOGIN));
    }
}

fn check_alice(server: &Server) {
    let is_allowed = |topic, password| {
        let mut command = ringlog();
        command.args(["consume", topic, "--user", "alice", "--server", server.address()]);
        command.env("RINGLOG_PASSWORD", password).output().expect("runs").status.success()
    };
    assert!(is_allowed("paid", "correct horse"));
    assert!(!is_allowed("paid", "wrong horse") && !is_allowed("journaled", "correct horse"));
}

pub fn files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).expect("a directory").map(|it| it.expect("an entry").path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// A recording, and the flags for a mock that has its bucket at `url`.
pub fn with_bucket(version: &str, name: &str, url: &'static str) -> (TempDir, [&'static str; 4]) {
    let (home, s3) = (unpacked(version, name), S3::start());
    let bucket = home.path().join("bucket");
    for path in files(&bucket) {
        let key = path.strip_prefix(&bucket).expect("below the bucket");
        s3.put(key.to_str().expect("a plain key"), fs::read(&path).expect("a file"));
    }
    (home, ["--remote", url, "--remote-endpoint", s3.endpoint().leak()])
}

fn tiered(version: &str) -> (TempDir, [&'static str; 4]) {
    with_bucket(version, "tiered", "s3://ringlog/released")
}

pub fn remote_command(line: &str, store: [&str; 4], restore_to: &Path) {
    let mut command = ringlog();
    command.args(line.split(' ')).args(store);
    if line.contains("restore") {
        command.args(["--force", "--data-dir"]).arg(restore_to.join("a"));
    }
    let output = command.output().expect("runs");
    assert!(output.status.success(), "`ringlog {line}` fails now: {output:?}");
}

#[test]
fn a_bucket_restores_whole() {
    for version in TIERED {
        let ((_home, store), empty) = (tiered(version), tempfile::tempdir().expect("a directory"));
        remote_command("remote restore", store, empty.path());
        compare(&Server::over(empty.path(), &store), &released_text(version, "tiered.txt"), false);
    }
}

#[test]
fn a_tiered_directory_serves_its_evicted_segments_and_continues_its_copy() {
    TIERED.into_iter().for_each(continues_its_copy);
}

fn continues_its_copy(version: &str) {
    let ((home, store), empty) = (tiered(version), tempfile::tempdir().expect("a directory"));
    let copying = ["--remote-interval=100ms", "--topic-default=remote.storage.enable=true"];
    let server = Server::over(home.path(), &[&store[..], &copying].concat());
    compare(&server, &released_text(version, "tiered.txt"), false);
    server.fed(&["produce", "events"], "one more\n");
    wait_until("a commit of the new record", || {
        let status = server.ok(&["remote", "status", "events", "--json"]);
        let status: Value = serde_json::from_str(&status).expect("JSON");
        status["partitions"][0]["copied_end"] == 252
    });
    let records = server.ok(&["consume", "events"]);
    drop(server);
    remote_command("remote verify", store, empty.path());
    remote_command("remote restore", store, empty.path());
    assert_eq!(Server::over(empty.path(), &store).ok(&["consume", "events"]), records);
}

/// The bucket of a lost machine, in which only ticks hold the acked records.
fn acked(version: &str) -> (TempDir, [&'static str; 4]) {
    let (home, store) = with_bucket(version, "acked", "s3://ringlog/acked");
    assert!(is_stored(home.path(), "", "acked 7") && !is_stored(home.path(), ".log", "acked 7"));
    (home, store)
}

/// Checks a server that has taken that bucket over, and that its own acks survive the next loss.
pub fn check_successor(server: Server, store: [&str; 4], wanted: &str) {
    compare(&server, wanted, false);
    check_alice(&server);
    commit_the_open_transaction(&server);
    let committed = "committed\nopen\n".repeat(2);
    wait_until("the commit", || server.ok(&COMMITTED) == committed);
    server.fed(&["produce", "journaled"], "one more\n");
    let records = server.ok(&["consume", "journaled"]);
    drop(server);

    let empty = tempfile::tempdir().expect("a directory");
    remote_command("remote restore", store, empty.path());
    let server = Server::over(empty.path(), &[&store[..], &LOGIN].concat());
    assert_eq!(server.ok(&["consume", "journaled"]), records);
    wait_until("the restored commit", || server.ok(&COMMITTED) == committed);
}

#[test]
fn a_restore_finds_the_records_users_and_transactions_that_only_ticks_hold() {
    for version in ACKED {
        let (home, store) = acked(version);
        remote_command("remote verify --deep", store, home.path());
        remote_command("remote restore", store, home.path());
        let server = Server::over(home.path(), &[&store[..], &LOGIN].concat());
        check_successor(server, store, &released_text(version, "acked.txt"));
    }
}

#[test]
fn an_upgraded_standby_takes_over_from_a_released_owner() {
    ACKED.into_iter().for_each(takes_over);
}

fn takes_over(version: &str) {
    let ((home, store), port) = (acked(version), ReservedPorts::reserve());
    let standby = ["--standby", "--metrics", &port.address];
    let mut server = Server::spawn_over(home.path(), &[&store[..], &LOGIN, &standby].concat());
    let mut page = String::new();
    wait_until("the standby follows", || {
        page = get_metrics(&port.address).unwrap_or_default();
        page.contains("ringlog_standby_lag_seconds")
    });
    check_metrics("standby-metrics", &page);
    let mut promote = ringlog();
    promote.args(["remote", "promote", "--force", "--data-dir"]).arg(home.path().join("a"));
    let output = promote.output().expect("runs");
    assert!(output.status.success(), "{output:?}");
    server.await_listening(1);
    check_successor(server, store, &released_text(version, "acked.txt"));
}
