//! What a failover has lost is named, kept, and printed for `produce`.

use std::io::Write;
use std::process::Stdio;

use ringlog_client::Isolation::ReadUncommitted;
use ringlog_client::blocking::Client;
use ringlog_engine::format::batch::scan;

use super::acks::{REMOTE_ACKS, append};
use super::restore::{ask, restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::standby::{
    ANY_PORT, await_line, first_owner, following, get, promote, role_status, serving,
};
use super::stored::FENCE;
use super::stores::segment_key;
use super::upload::{NO_COPY, alter, copied_site, create, fill, try_put, wait_for};
use crate::aborted::{read, send};
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::s3::Fault;

const SEGMENT: &str = "a/t-0/00000000000000000000.log";

pub(super) fn fenced_dirs(site: &Site, name: &str) -> Vec<String> {
    let paths = std::fs::read_dir(site.path(name)).unwrap().map(|it| it.unwrap().path());
    paths.map(|it| it.display().to_string()).filter(|it| it.contains("ringlog-fenced.")).collect()
}

/// Lets the owner "a" ack what `write` sends without a copy, kills it, and returns its successor.
fn lose(site: &Site, owner: Server, write: impl FnOnce(&Server)) -> Server {
    wait_for_copy(site, &owner);
    let standby = following(site, "b", ANY_PORT, &[]);
    site.s3.inject(|it| (it.is_tick() && it.body != FENCE).then_some(Fault::Down));
    write(&owner);
    owner.kill();
    promote(site, "b", &["--force"]).unwrap();
    site.s3.inject(|_| None);
    serving(standby)
}

fn salvage(site: &Site, flags: &[&str]) -> (i32, String, String) {
    crate::run(&[&["remote", "salvage", &fenced_dirs(site, "a")[0]], flags].concat())
}

/// Checks that a doubt keeps `salvage` from printing, and returns what it prints with `--force`.
fn forced(site: &Site, doubt: &str) -> String {
    let (code, printed, error) = salvage(site, &["--topic", "t"]);
    assert!(code == 1 && printed.is_empty() && error.contains(doubt), "{error}");
    salvage(site, &["--topic", "t", "--force"]).1
}

fn values(json_lines: &str) -> Vec<String> {
    let value = |line: &str| line.parse::<serde_json::Value>().unwrap()["value"].clone();
    json_lines.lines().map(|line| value(line).as_str().unwrap().to_owned()).collect()
}

#[test]
fn the_lost_offsets_are_logged_and_their_records_can_be_produced_again() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &[]);
    create(&owner, &[]);
    let client = owner.client();
    client.create_topic("whole", 1, &[("remote.storage.enable", "true")]).unwrap();
    client.create_topic("uncopied", 1, &[NO_COPY]).unwrap();
    fill(&owner, "ab|c");
    ["whole", "uncopied"].iter().for_each(|topic| append(&owner, topic, "x"));
    wait_for(&owner, "the segment is committed", |it| it.segments_end == 2);
    let successor = lose(&site, owner, |it| ["d", "e"].iter().for_each(|v| append(it, "t", v)));
    // The successor's own records take the lost offsets.
    ["f", "g", "h"].iter().for_each(|value| append(&successor, "t", value));
    wait_for_copy(&site, &successor);

    let mut returned = following(&site, "a", ANY_PORT, &[]);
    let logged = returned.lines("the successor lacks");
    assert!(logged.len() == 2 && logged[0].contains("t-0: the successor lacks offsets 3 to 4"));
    let aside = fenced_dirs(&site, "a").remove(0);
    assert_eq!(site.local_segments(&format!("{aside}/t-0")), [3]);
    assert!(!site.path(&format!("{aside}/whole-0")).exists());
    let listed = salvage(&site, &[]).1;
    let rows = listed.lines().skip(1).flat_map(str::split_whitespace);
    assert_eq!(Vec::from_iter(rows), ["t-0", "3", "4", "false", "uncopied-0", "0", "0", "false"]);
    assert!(salvage(&site, &["--topic", "whole"]).2.contains("no lost records of the topic"));

    let live = site.path("b").display().to_string();
    let (code, printed, error) = salvage(&site, &[&live, "--topic", "t"]);
    assert!(code == 1 && printed.is_empty() && error.contains("Name a directory"), "{error}");

    // A directory that is named twice counts once.
    let lost = salvage(&site, &[&aside, "--topic", "t"]).1;
    let mut produce = std::process::Command::new(env!("CARGO_BIN_EXE_ringlog"));
    produce.args(["produce", "t", "--input=json", &format!("--server={}", successor.addresses[0])]);
    let mut produce = produce.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    produce.stdin.take().unwrap().write_all(lost.as_bytes()).unwrap();
    assert!(produce.wait().unwrap().success());
    assert!(read(&successor, ReadUncommitted).ends_with("f g h d e"));

    assert!(returned.stop().success());
    std::fs::rename(aside, site.path("a/salvage-2026")).unwrap();
    await_line(&site.stand_by("a", ANY_PORT, &[]), "is named like a partition");
    assert_eq!(site.local_segments("a/salvage-2026/t-0"), [3]);
}

#[test]
fn records_that_only_the_journal_has_are_salvaged_and_uncommitted_ones_are_not() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &["--flush-method", "journal"]);
    create(&owner, &[]);
    append(&owner, "t", "a");
    let _successor = lose(&site, owner, |owner| {
        let client = Client::connect(&owner.addresses[0].to_string()).unwrap();
        let mut producer = client.producer("t").transactional_id("one").open().unwrap();
        send(&mut producer, "aborted");
        producer.abort().unwrap();
        send(&mut producer, "committed");
        producer.commit().unwrap();
        send(&mut producer, "open");
        append(owner, "t", "plain");
        std::mem::forget(producer);
    });
    // A power cut may take all that was not flushed.
    let segment = site.path(SEGMENT);
    let bytes = std::fs::read(&segment).unwrap();
    std::fs::write(&segment, scan(&bytes).next().unwrap().bytes).unwrap();
    let _returned = following(&site, "a", ANY_PORT, &[]);
    assert_eq!(values(&salvage(&site, &["--topic", "t"]).1), ["committed", "plain"]);

    // Version 0.4.0 has left directories without this file.
    std::fs::remove_file(format!("{}/lost-offset-checkpoint", fenced_dirs(&site, "a")[0])).unwrap();
    assert_eq!(values(&forced(&site, "does not say which")), ["a", "committed", "plain"]);
}

#[test]
fn records_that_have_waited_for_a_remote_ack_in_vain_are_printed_only_on_request() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &[]);
    create(&owner, &[REMOTE_ACKS]);
    append(&owner, "t", "a");
    let _successor = lose(&site, owner, |owner| {
        let server = format!("--server={}", owner.addresses[0]);
        std::fs::write(site.path("line"), "unacked").unwrap();
        let line = site.path("line").display().to_string();
        assert_eq!(crate::run(&["produce", "t", "--acks=written", &server, &line]).0, 0);
        wait_for(owner, "the record is flushed", |it| it.end == 2);
    });
    let _returned = following(&site, "a", ANY_PORT, &[]);
    let (code, printed, error) = salvage(&site, &["--topic", "t"]);
    assert!(code == 1 && printed.is_empty() && error.contains("add --unacked"), "{error}");
    assert!(!role_status(&site, "a").contains("await salvage"));
    assert_eq!(values(&salvage(&site, &["--topic", "t", "--unacked"]).1), ["unacked"]);
}

#[test]
fn produce_says_that_a_failover_has_lost_lines_which_were_acked() {
    let (site, b) = (Site::new(), free_address());
    let owner = site.serve("a", &[]);
    create(&owner, &[]);
    let _standby = following(&site, "b", &b, &[]);
    let mut produce = std::process::Command::new(env!("CARGO_BIN_EXE_ringlog"));
    produce.args(["produce", "t", &format!("--server={},{b}", owner.addresses[0])]);
    produce.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut produce = produce.spawn().unwrap();
    let mut lines = produce.stdin.take().unwrap();
    lines.write_all(b"copied\n").unwrap();
    wait_for(&owner, "the first line is copied", |it| it.copied_end == 1);
    site.s3.inject(|it| (it.is_tick() && it.body != FENCE).then_some(Fault::Down));
    lines.write_all(b"lost\n").unwrap();
    // A record is readable only once it is durable, and then its ack is sent too.
    wait_until(&owner, "the second line is acked", || ask(&owner, "consume t").contains("lost"));
    owner.kill();
    promote(&site, "b", &["--force"]).unwrap();
    lines.write_all(b"refused\n").unwrap();
    drop(lines);
    let error = String::from_utf8(produce.wait_with_output().unwrap().stderr).unwrap();
    assert!(error.contains("has lost earlier lines that it had acked"), "{error}");
}

#[test]
fn a_partition_that_both_servers_have_added_is_not_taken_for_copied() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &[]);
    create(&owner, &[]);
    append(&owner, "t", "a");
    let grow_and_append = |server: &Server, value: &str| {
        let (address, line) = (format!("--server={}", server.addresses[0]), site.path("line"));
        std::fs::write(&line, value).unwrap();
        assert_eq!(crate::run(&["topic", "alter", "t", "--partitions=2", &address]).0, 0);
        assert_eq!(crate::run(&["produce", "t", "-p1", &address, line.to_str().unwrap()]).0, 0);
    };
    let successor = lose(&site, owner, |owner| grow_and_append(owner, "lost"));
    grow_and_append(&successor, "other");
    wait_for_copy(&site, &successor);
    let _returned = following(&site, "a", ANY_PORT, &[]);
    assert_eq!(values(&salvage(&site, &["--topic", "t"]).1), ["lost"]);
}

#[test]
fn a_replaced_owner_removes_nothing_that_its_successor_may_lack() {
    type Trouble = fn(&Site);
    let troubles: [(&[&str], Trouble); 3] = [
        (&["--accept-damage"], |_| {}),
        (&[], |site| std::fs::write(site.path(SEGMENT), "").unwrap()),
        (&[], |site| std::fs::write(site.path(&format!("{SEGMENT}.swap")), "").unwrap()),
    ];
    for (flags, trouble) in troubles {
        let site = Site::new();
        let mut owner = first_owner(&site, ANY_PORT, &[]);
        create(&owner, &[]);
        append(&owner, "t", "a");
        assert!(owner.stop().success());
        trouble(&site);
        assert_eq!(restore(&site, "b", flags).0, 0);
        assert_eq!(following(&site, "a", ANY_PORT, &[]).lines("kept whole").len(), 1);
        assert_eq!(site.local_segments(&format!("{}/t-0", fenced_dirs(&site, "a")[0])), [0]);
    }
}

#[test]
fn acked_records_await_salvage_in_the_status_whatever_the_successor_sets() {
    let (site, metrics) = (Site::new(), free_address());
    let owner = first_owner(&site, ANY_PORT, &[]);
    create(&owner, &[]);
    let mut successor = lose(&site, owner, |owner| append(owner, "t", "acked"));
    alter(&successor, &[REMOTE_ACKS]);
    append(&successor, "t", "later");
    let returned = following(&site, "a", ANY_PORT, &["--metrics", &metrics]);
    assert_eq!(values(&salvage(&site, &["--topic", "t"]).1), ["acked"]);
    assert!(role_status(&site, "a").contains("await salvage"));
    assert!(get(&metrics, "/metrics").contains("\nringlog_remote_salvage_dirs 1\n"));

    assert!(successor.stop().success());
    promote(&site, "a", &[]).unwrap();
    let returned = serving(returned);
    let server = format!("--server={}", returned.addresses[0]);
    let status = || crate::run(&["remote", "status", &server]).1;
    wait_until(&returned, "the owner tells too", || status().contains("await salvage"));
    std::fs::remove_dir_all(&fenced_dirs(&site, "a")[0]).unwrap();
    assert!(!status().contains("await salvage"));
}

#[test]
fn salvage_brings_back_no_deleted_record_and_no_value_that_a_later_one_has_replaced() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &[]);
    create(&owner, &[("cleanup.policy", "compact")]);
    owner.client().create_topic("uncopied", 1, &[NO_COPY]).unwrap();
    append(&owner, "uncopied", "x y z");
    let server = format!("--server={}", owner.addresses[0]);
    let delete = ["topic", "delete-records", "uncopied", "--partition=0", "--before=2", &server];
    assert_eq!(crate::run(&delete).0, 0);
    let put = |server: &Server, key, value: &str| try_put(server, key, Some(value.as_bytes()));
    put(&owner, "stock", "copied").unwrap();
    let successor = lose(&site, owner, |owner| {
        put(owner, "price", "old").and_then(|()| put(owner, "stock", "lost")).unwrap();
        wait_for(owner, "the records are flushed", |it| it.end == 3);
    });
    put(&successor, "price", "new").unwrap();
    wait_for_copy(&site, &successor);
    let returned = following(&site, "a", ANY_PORT, &[]);
    assert_eq!(values(&salvage(&site, &["--topic", "uncopied"]).1), ["z"]);
    let (_, printed, warning) = salvage(&site, &["--topic", "t"]);
    assert!(values(&printed) == ["lost"] && warning.contains("left out: 1."), "{warning}");
    returned.kill();
    assert_eq!(values(&forced(&site, "replace newer values")), ["old", "lost"]);
}

#[test]
fn a_segment_that_the_bucket_has_lost_stays_on_the_disk_of_a_replaced_owner() {
    let site = copied_site(&[], "ab|c");
    site.s3.remove(&segment_key(&site));
    assert_eq!(restore(&site, "b", &[]).0, 0);
    let returned = following(&site, "a", ANY_PORT, &[]);
    assert_eq!(returned.lines("because the bucket has lost segments of t-0").len(), 1);
    assert_eq!(forced(&site, "has lost segments").lines().count(), 3);
}
