//! A standby follows the bucket and takes over, and the clients move with it.

use std::io::{Read, Write};
use std::net::TcpStream;

use ringlog_client::Isolation::ReadUncommitted;
use ringlog_client::blocking::Client;

use super::acks::{REMOTE_ACKS, append};
use super::history::{History, wait_for_state};
use super::restore::{restore, wait_for_copy};
use super::salvage::fenced_dirs;
use super::site::{Site, wait_until};
use super::stored::{BucketCopy, FENCE};
use super::upload::{LOCAL_ACKS, NO_COPY, alter, create, fill, wait_for};
use crate::aborted::{assert_committed, read, send};
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::s3::Fault;

pub(super) const ANY_PORT: &str = "127.0.0.1:0";
pub(super) const SOON: [&str; 2] = ["--standby-after", "2s"];

pub(super) fn await_line(server: &Server, part: &str) {
    wait_until(server, part, || !server.lines(part).is_empty());
}

pub(super) fn following(site: &Site, name: &str, address: &str, args: &[&str]) -> Server {
    let standby = site.stand_by(name, address, args);
    await_line(&standby, "the standby follows");
    standby
}

pub(super) fn serving(mut standby: Server) -> Server {
    await_line(&standby, "listening on");
    standby.await_listening(2);
    standby
}

pub(super) fn promote(site: &Site, name: &str, flags: &[&str]) -> Result<(), String> {
    let dir = format!("--data-dir={}", site.path(name).display());
    let (code, _, error) = crate::run(&[&["remote", "promote", &dir], flags].concat());
    if code == 0 { Ok(()) } else { Err(error) }
}

pub(super) fn role_status(site: &Site, name: &str) -> String {
    crate::run(&["remote", "status", "--data-dir", site.path(name).to_str().unwrap()]).1
}

/// Begins a cluster as a pair of machines with the same flags does.
pub(super) fn first_owner(site: &Site, address: &str, args: &[&str]) -> Server {
    let owner = site.stand_by("a", address, args);
    await_line(&owner, "has no owner yet");
    assert!(promote(site, "a", &[]).unwrap_err().contains("--force"));
    promote(site, "a", &["--force"]).unwrap();
    serving(owner)
}

pub(super) fn get(address: &str, path: &str) -> String {
    let (mut socket, mut response) = (TcpStream::connect(address).unwrap(), String::new());
    socket.write_all(format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes()).unwrap();
    socket.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn a_transaction_continues_on_the_standby_of_a_killed_owner_and_after_a_hand_over_back() {
    let (site, a, b) = (Site::new(), free_address(), free_address());
    let owner = first_owner(&site, &a, &[]);
    create(&owner, &[REMOTE_ACKS]);
    let standby = following(&site, "b", &b, &SOON);
    let client = Client::connect(&format!("{b},{a}")).unwrap();
    let mut producer = client.producer("t").transactional_id("one").open().unwrap();
    send(&mut producer, "a1");
    owner.kill();
    send(&mut producer, "a2");
    producer.commit().unwrap();
    let returned = following(&site, "a", &a, &["--standby-after", "1h"]);
    send(&mut producer, "a3");
    assert!(serving(standby).stop().success());
    producer.commit().unwrap();
    assert_committed(&serving(returned), "a1 a2 a3");
}

#[test]
fn a_transaction_whose_records_the_takeover_may_have_lost_cannot_commit() {
    let (site, b) = (Site::new(), free_address());
    let owner = site.serve("a", &[]);
    create(&owner, &[]);
    let standby = following(&site, "b", &b, &[]);
    let client = Client::connect(&format!("{},{b}", owner.addresses[0])).unwrap();
    let mut producer = client.producer("t").transactional_id("one").open().unwrap();
    send(&mut producer, "a1");
    wait_for_copy(&site, &owner);
    site.s3.inject(|it| (it.is_tick() && it.body != FENCE).then_some(Fault::Down));
    send(&mut producer, "a2");
    owner.kill();
    promote(&site, "b", &["--force"]).unwrap();
    producer.commit().unwrap_err();
    producer.abort().unwrap();
    send(&mut producer, "b1");
    producer.commit().unwrap();
    assert_committed(&serving(standby), "b1");
}

#[test]
fn a_fenced_owner_stops_and_as_a_standby_keeps_nothing_if_nothing_is_lost() {
    let site = Site::new();
    let mut owner = first_owner(&site, ANY_PORT, &["--remote-interval", "2s"]);
    create(&owner, &[]);
    fill(&owner, "ab|c");
    wait_for_copy(&site, &owner);
    wait_for(&owner, "the segment is committed", |it| it.segments_end == 2);
    let _standby = following(&site, "b", ANY_PORT, &[]);
    assert!(promote(&site, "b", &[]).unwrap_err().contains("may be alive"));
    promote(&site, "b", &["--force"]).unwrap();
    await_line(&owner, "Start this server again");
    assert_eq!(owner.child.wait().unwrap().code(), Some(1));
    assert!(promote(&site, "b", &[]).unwrap_err().contains("no standby runs"));
    std::fs::write(site.path("a/ringlog-server.pem"), "").unwrap();
    let mut returned = following(&site, "a", ANY_PORT, &[]);
    assert_eq!(returned.lines("over, with all records").len(), 1);
    assert!(returned.stop().success() && site.path("a/ringlog-server.pem").exists());
    assert_eq!(fenced_dirs(&site, "a"), [""; 0]);
}

#[test]
fn a_restart_of_the_owner_does_not_cost_the_topics_without_a_copy() {
    let site = Site::new();
    let mut owner = first_owner(&site, ANY_PORT, &[]);
    owner.client().create_topic("t", 1, &[NO_COPY]).unwrap();
    append(&owner, "t", "a1");
    let standby = following(&site, "b", ANY_PORT, &["--standby-after", "1h"]);
    assert!(owner.stop().success());
    let requests = site.s3.log().len();
    wait_until(&standby, "it has seen the stop", || site.s3.log().len() > requests + 40);
    assert_eq!(standby.lines("because"), [""; 0]);
    assert_eq!(read(&serving(site.stand_by("a", ANY_PORT, &[])), ReadUncommitted), "a1");
}

#[test]
fn an_outage_stops_the_owners_acks_but_is_no_reason_for_its_exit_or_a_takeover() {
    for fault in [Fault::Status(403), Fault::Hang] {
        let (site, metrics) = (Site::new(), free_address());
        let owner = first_owner(&site, ANY_PORT, &[&SOON[..], &["--metrics", &metrics]].concat());
        create(&owner, &[LOCAL_ACKS]);
        let standby = following(&site, "b", ANY_PORT, &SOON);
        let mut idle = TcpStream::connect(&owner.addresses[0]).unwrap();
        site.s3.inject(move |_| Some(fault));
        append(&owner, "t", "a1");
        await_line(&owner, "has no lease");
        assert_eq!(idle.read(&mut [0]).unwrap_or(0), 0);
        assert!(get(&metrics, "/readyz").contains("no lease"));
        assert!(get(&metrics, "/metrics").contains("ringlog_lease_state{state=\"lapsed\"} 1\n"));
        assert!(role_status(&site, "a").contains(": owner, but this server has no lease"));
        assert!(promote(&site, "a", &["--force"]).unwrap_err().contains("without --standby"));
        site.s3.heal();
        await_line(&owner, "holds the lease again");
        wait_for_copy(&site, &owner);
        assert_eq!(read(&owner, ReadUncommitted), "a1");
        assert_eq!(standby.lines("because"), [""; 0]);
    }
}

#[test]
fn an_owner_that_starts_during_an_outage_says_that_it_is_the_owner_and_names_the_way_out() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, &[REMOTE_ACKS]);
    site.s3.inject(|_| Some(Fault::Hang));
    owner.kill();
    let mut owner = site.stand_by("a", ANY_PORT, &SOON);
    await_line(&owner, "waiting for the store");
    assert!(promote(&site, "a", &["--force"]).unwrap_err().contains("without --standby"));
    assert!(role_status(&site, "a").contains(": owner, but"));
    assert!(owner.stop().success());
    let owner = site.serve("a", &[]);
    alter(&owner, &[("remote.acks", "false")]);
    append(&owner, "t", "a1");
    owner.kill();
    site.s3.heal();
    let owner = serving(site.stand_by("a", ANY_PORT, &SOON));
    wait_for_copy(&site, &owner);
    assert_eq!(read(&owner, ReadUncommitted), "a1");
}

#[test]
fn an_offline_partition_stays_in_the_cut_only_while_it_has_remote_acks() {
    let site = Site::new();
    let owner = site.serve("a", &[]);
    create(&owner, &[REMOTE_ACKS]);
    append(&owner, "t", "a1");
    owner.kill();
    let unreadable = site.path("a/t-0/partition.metadata");
    std::fs::remove_file(&unreadable).and_then(|()| std::fs::create_dir(&unreadable)).unwrap();
    let (owner, ticks) = (site.serve("a", &[]), site.s3.ticks());
    wait_until(&owner, "ticks continue", || site.s3.ticks() > ticks + 3);
    assert!(BucketCopy::last(&site).is_in_cut);
    alter(&owner, &[("remote.acks", "false")]);
    wait_until(&owner, "it leaves the cut", || !BucketCopy::last(&site).is_in_cut);
}

#[test]
fn a_standby_that_fell_behind_the_deletions_and_dies_in_its_takeover_completes_it() {
    let site = Site::new();
    let mut owner = site.serve("a", &[]);
    let mut history = History::tiered(&owner, "t");
    history.append(&owner, 1);
    let standby = following(&site, "b", ANY_PORT, &[]);
    standby.signal("STOP");
    history.append(&owner, 100_000);
    history.wait_until_tiered(&site, "a", &owner);
    assert!(owner.stop().success());
    site.s3.inject(|it| (it.body == FENCE).then_some(Fault::ApplyAndHang));
    standby.signal("CONT");
    std::thread::scope(|threads| {
        threads.spawn(|| promote(&site, "b", &[]).unwrap_err());
        wait_until(&standby, "it fences", || site.s3.count(|it| it.fault.is_some()) > 0);
        standby.kill();
    });
    site.s3.heal();
    history.assert_served(&serving(site.stand_by("b", ANY_PORT, &[])));
}

#[test]
fn only_the_owner_is_ready_and_a_standby_has_metrics() {
    let (site, a, b) = (Site::new(), free_address(), free_address());
    let owner = site.serve("a", &["--metrics", &a]);
    owner.client().create_topic("uncopied", 3, &[NO_COPY]).unwrap();
    let standby = following(&site, "b", ANY_PORT, &["--metrics", &b]);
    let status = |address, path| get(address, path)[9..12].to_owned();
    assert_eq!(
        [status(&a, "/readyz"), status(&b, "/readyz"), status(&b, "/healthz")],
        ["200", "503", "200"]
    );
    wait_until(&standby, "it counts the topic", || {
        get(&b, "/metrics").contains("\nringlog_standby_unprotected_partitions 3\n")
    });
    assert!(get(&b, "/metrics").contains("\nringlog_standby_lag_seconds "));
    assert!(get(&b, "/metrics").contains("\nringlog_standby_stale_seconds "));
    assert!(restore(&site, "b", &["--force"]).2.contains("is in use"));
    promote(&site, "b", &["--force"]).unwrap();
    let _successor = serving(standby);
    wait_for_state(&owner, "fenced");
    assert_eq!([status(&a, "/readyz"), status(&b, "/readyz")], ["503", "200"]);
}

#[test]
fn a_standby_leaves_the_data_of_another_cluster_alone() {
    let site = Site::new();
    site.serve_local("other", &[]).client().create_topic("t", 1, &[]).unwrap();
    wait_for_state(&site.serve("a", &[]), "ok");
    await_line(&site.stand_by("other", ANY_PORT, &[]), "give a standby empty directories");
    assert!(site.serve_local("other", &[]).client().partition("t", 0).is_ok());
    for (flags, error) in [
        (&["--standby-after=1h"][..], "needs --standby"),
        (&["--standby", "--standby-after=10s"], "three times --remote-interval"),
    ] {
        let (code, _, found) = site.run(&[&["serve", "--check", "--data-dir=d"], flags].concat());
        assert!(code == 2 && found.contains(error), "{found}");
    }
}
