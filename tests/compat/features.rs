//! Checks that this version opens a released server's journal, transactions, users, ACLs and
//! bucket. `scripts/record_features.py` has recorded them.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use ringlog::client::{Backoff, Client, Options};
use ringlog::protocol::offsets::InitProducerResponse;
use ringlog::protocol::transactions::EndTransactionRequest;
use serde_json::Value;
use tempfile::TempDir;

use crate::data_dirs::{compare, unpack};
use crate::fields::{check_fields, fields_of};
use crate::s3::S3;
use crate::server::{Server, ringlog};
use crate::{released, released_text};

const VERSION: &str = "0.3.0";
const LOGIN: [&str; 2] = ["--login", "optional"];
const COMMITTED: [&str; 4] = ["consume", "paid", "--isolation", "read_committed"];

fn unpacked(name: &str) -> TempDir {
    let home = tempfile::tempdir().expect("a directory");
    unpack(&released(VERSION, name), home.path());
    home
}

fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < Duration::from_secs(120), "it never happened: {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Runs each command of a recording, and compares the fields of its output.
fn check_json(name: &str, mut run: impl FnMut(&str) -> String) {
    for asked in released_text(VERSION, name).split("$ ").skip(1) {
        let (line, old) = asked.split_once('\n').expect("a command and its output");
        check_fields(line, &run(line), fields_of(old).iter().map(String::as_str));
    }
}

/// Starts a server on the crashed directories, and waits until it has completed the prepared
/// transaction.
fn after_the_crash(home: &Path) -> Server {
    let server = Server::over(home, &LOGIN);
    wait_until("both markers", || server.ok(&COMMITTED).matches("prepared").count() == 2);
    server
}

#[test]
fn a_live_journal_is_replayed_and_each_transaction_ends_as_it_was_decided() {
    let home = unpacked("crashed.tar.gz");
    let wanted = released_text(VERSION, "crashed.txt");
    for _ in 0..2 {
        compare(&after_the_crash(home.path()), &wanted, false);
    }
    let server = after_the_crash(home.path());
    check_json("crashed-json.txt", |line| {
        let line = line.replace("{home}", home.path().to_str().expect("a plain path"));
        server.ok(&line.split(' ').collect::<Vec<_>>())
    });

    let open = server.ok(&["groups", "--transactions", "--json"]);
    let open = open.lines().find(|line| line.contains("Ongoing")).expect("an open transaction");
    let open: Value = serde_json::from_str(open).expect("JSON");
    let request = EndTransactionRequest {
        transactional_id: "open",
        producer_id: open["producer_id"].as_i64().expect("an id"),
        epoch: 0,
        commit: true,
    };
    let mut client = Client::connect(server.address(), Options::default(), Backoff::default())
        .expect("connects");
    let mut connection = client.open(client.info().shard).expect("a connection");
    connection.call(&request).expect("its producer can commit it after an upgrade");
    let _: InitProducerResponse = connection.response().expect("the next epoch");
    wait_until("the commit", || server.ok(&COMMITTED) == "committed\nprepared\nopen\n".repeat(2));
}

#[test]
fn users_keep_their_passwords_and_their_rights() {
    let home = unpacked("crashed.tar.gz");
    let server = Server::over(home.path(), &LOGIN);
    let is_allowed = |topic, password| {
        let mut command = ringlog();
        command.args(["consume", topic, "--user", "alice", "--server", server.address()]);
        command.env("RINGLOG_PASSWORD", password).output().expect("runs").status.success()
    };
    assert!(is_allowed("paid", "correct horse"));
    assert!(!is_allowed("paid", "wrong horse") && !is_allowed("journaled", "correct horse"));
}

/// Puts the files below `dir` into the mock's bucket.
fn upload(s3: &S3, bucket: &Path, dir: &Path) {
    for entry in fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            upload(s3, bucket, &path);
        } else {
            let key = path.strip_prefix(bucket).expect("below the bucket");
            s3.put(key.to_str().expect("a plain key"), fs::read(&path).expect("a file"));
        }
    }
}

/// The recorded directories, and the flags for a mock that has the recorded bucket.
fn tiered() -> (TempDir, [&'static str; 4]) {
    let (home, s3) = (unpacked("tiered.tar.gz"), S3::start());
    upload(&s3, &home.path().join("bucket"), &home.path().join("bucket"));
    (home, ["--remote", "s3://ringlog/released", "--remote-endpoint", s3.endpoint().leak()])
}

fn remote_command(line: &str, store: [&str; 4], restore_to: &Path) -> String {
    let mut command = ringlog();
    command.args(line.split(' ')).args(store);
    if line.contains("restore") {
        command.args(["--force", "--data-dir"]).arg(restore_to.join("a"));
    }
    let output = command.output().expect("runs");
    assert!(output.status.success(), "`ringlog {line}` fails now: {output:?}");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn a_bucket_restores_whole() {
    let ((_home, store), empty) = (tiered(), tempfile::tempdir().expect("a directory"));
    remote_command("remote restore", store, empty.path());
    compare(&Server::over(empty.path(), &store), &released_text(VERSION, "tiered.txt"), false);
}

#[test]
fn a_tiered_directory_serves_its_evicted_segments_and_continues_its_copy() {
    let ((home, store), empty) = (tiered(), tempfile::tempdir().expect("a directory"));
    let more = ["--remote-interval=100ms", "--metrics=127.0.0.1:0"];
    let copying = ["--topic-default", "remote.storage.enable=true"];
    let mut server = Server::over(home.path(), &[&store[..], &more, &copying].concat());
    compare(&server, &released_text(VERSION, "tiered.txt"), false);
    server.fed(&["produce", "events"], "one more\n");
    wait_until("a commit of the new record", || {
        let status = server.ok(&["remote", "status", "events", "--json"]);
        let status: Value = serde_json::from_str(&status).expect("JSON");
        status["partitions"][0]["copied_end"] == 252
    });
    let (page, records) = (server.metrics_page(), server.ok(&["consume", "events"]));
    for line in released_text(VERSION, "tiered-metrics.txt").lines() {
        assert!(page.contains(line), "dashboards and alerts that use this lose it: {line}");
    }
    let status = server.ok(&["remote", "status", "--json"]);
    drop(server);
    check_json("tiered-json.txt", |line| match line {
        "remote status --json" => status.clone(),
        _ => remote_command(line, store, empty.path()),
    });
    assert_eq!(Server::over(empty.path(), &store).ok(&["consume", "events"]), records);
}
