//! A released pair continues after an upgrade of either machine.
//!
//! The recording has an owner that took over and was then killed with its lease. Its standby, in
//! `former`, is the owner that it replaced.

use std::net::TcpListener;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::data_dirs::{compare, holds, repeat_batch};
use crate::documented::check_metrics;
use crate::features::{LOGIN, check_successor, files, remote_command, unpacked, with_bucket};
use crate::ports::ReservedPorts;
use crate::released_text;
use crate::server::{Server, ringlog};
use crate::wait::wait_until;

/// The releases that have a lease.
const PAIRS: [&str; 2] = ["0.5.0", "0.6.0"];
/// The recorded owner's `--standby-after`.
const LEASE: Duration = Duration::from_secs(10);

fn pair(version: &str) -> (TempDir, [&'static str; 4]) {
    with_bucket(version, "pair", "s3://ringlog/pair")
}

/// The standard output of a command that ends with the first data directory of `machine`.
fn ask(line: &str, machine: &Path) -> String {
    let output = ringlog().args(line.split(' ')).arg(machine.join("a")).output().expect("runs");
    String::from_utf8(output.stdout).expect("text")
}

fn await_following(machine: &Path) {
    wait_until("the standby follows", || {
        ask("remote status --json --data-dir", machine).contains(r#""is_following":true"#)
    });
}

#[test]
fn an_upgraded_owner_serves_again_and_knows_the_batches_from_before_its_takeover() {
    for version in PAIRS {
        let (home, store) = pair(version);
        let flags = ["--standby", "--standby-after=3min", "--metrics=127.0.0.1:0"];
        let mut server = Server::over(home.path(), &[&store[..], &LOGIN, &flags].concat());
        repeat_batch(&server, home.path(), "quiet", 2);
        let wanted = released_text(version, "pair.txt");
        compare(&server, &wanted, false);
        check_metrics("pair-metrics", &server.metrics_page());
        check_successor(server, store, &wanted);
    }
}

#[test]
fn an_upgraded_standby_waits_for_the_end_of_a_released_lease() {
    for version in PAIRS {
        let ((home, store), began) = (pair(version), Instant::now());
        let flags = ["--standby", "--standby-after=3s", "--remote-interval=100ms"];
        let former = home.path().join("former");
        let server = Server::over(&former, &[&store[..], &LOGIN, &flags].concat());
        assert!(began.elapsed() >= LEASE, "the owner may still have been acking");
        // A stall of the machine could end so short a lease, so the rest runs without one.
        drop(server);
        let server = Server::over(&former, &[&store[..], &LOGIN].concat());
        check_successor(server, store, &released_text(version, "pair.txt"));
    }
}

#[test]
fn the_bucket_of_a_pair_restores_whole() {
    for version in PAIRS {
        let ((_home, store), empty) = (pair(version), tempfile::tempdir().expect("a directory"));
        remote_command("remote verify --deep", store, empty.path());
        remote_command("remote restore", store, empty.path());
        let server = Server::over(empty.path(), &[&store[..], &LOGIN].concat());
        compare(&server, &released_text(version, "pair.txt"), false);
    }
}

#[test]
fn the_records_that_a_failover_has_lost_can_still_be_salvaged() {
    for version in PAIRS {
        let home = unpacked(version, "pair");
        let files = files(home.path());
        let checkpoints = files.iter().filter(|path| path.ends_with("lost-offset-checkpoint"));
        let mut salvage = ringlog();
        salvage.args(["remote", "salvage", "--topic=uncopied"]);
        let output = salvage.args(checkpoints.filter_map(|it| it.parent())).output().expect("runs");
        let records = |text: &str| -> Value {
            text.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON")).collect()
        };
        let lost = records(&released_text(version, "pair-lost.txt"));
        assert!(holds(&records(&String::from_utf8_lossy(&output.stdout)), &lost), "{output:?}");
    }
}

#[test]
fn verify_prints_its_totals_for_a_standby() {
    let (home, store) = pair("0.6.0");
    let former = home.path().join("former");
    let _standby = Server::spawn_over(&former, &[&store[..], &LOGIN, &["--standby"]].concat());
    await_following(&former);
    let totals: Value = serde_json::from_str(&ask("verify --json", &former)).expect("JSON");
    assert!(totals["type"] == "totals" && totals["findings"] == 0, "{totals}");
}

#[test]
fn a_standby_needs_its_address_only_at_the_takeover() {
    let ((home, store), port) = (pair("0.6.0"), ReservedPorts::reserve());
    let (former, holder) = (home.path().join("former"), TcpListener::bind(&port.address).unwrap());
    let flags = ["--standby", "--kafka", &port.address];
    let mut standby = Server::spawn_over(&former, &[&store[..], &LOGIN, &flags].concat());
    await_following(&former);
    assert!(standby.log_text().contains("a takeover will fail unless"), "{}", standby.log_text());
    drop(holder);
    ask("remote promote --force --data-dir", &former);
    standby.await_listening(1);
    assert_eq!(standby.next_line(), format!("kafka on {}", port.address));
}
