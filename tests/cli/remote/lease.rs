//! The lease of `--standby-after` between real processes. `tests/crash/pair/` has the timing.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use ringlog_client::Isolation::ReadUncommitted;
use ringlog_client::blocking::Client;
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;

use super::acks::append;
use super::restore::{restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::standby::{ANY_PORT, SOON, await_line, first_owner, following, serving};
use super::upload::{LOCAL_ACKS, create};
use crate::aborted::{assert_committed, read, send};
use crate::support::kafka::produce;
use crate::support::ports::free_address;
use crate::support::s3::Fault;

fn renewals(site: &Site) -> usize {
    site.s3.count(|it| it.request.is_write() && it.request.key.ends_with("/lease"))
}

#[test]
fn an_owner_that_wakes_after_a_takeover_answers_nothing_that_waited_in_its_sockets() {
    let site = Site::new();
    let mut owner = first_owner(&site, ANY_PORT, &[&SOON[..], &["--kafka", ANY_PORT]].concat());
    create(&owner, &[]);
    let standby = following(&site, "b", ANY_PORT, &SOON);
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(b"value"), &[], 1);
    let request = produce(9, -1, &[(0, builder.finish(Codec::None, None).unwrap())]);
    await_line(&owner, "Kafka's clients are served on");
    let line = owner.lines("Kafka's clients are served on").remove(0);
    let addresses = line.rsplit_once(" on ").unwrap().1.split(", ");
    let mut sockets = Vec::from_iter(addresses.map(|it| TcpStream::connect(it.trim()).unwrap()));
    owner.signal("STOP");
    let _successor = serving(standby);
    // The owner must not depend on the store to learn that its time is over.
    site.s3.inject(|it| it.is_write().then_some(Fault::Hang));
    sockets.iter_mut().for_each(|socket| socket.write_all(&request).unwrap());
    owner.signal("CONT");
    sockets.iter_mut().for_each(|socket| assert_eq!(socket.read(&mut [0]).unwrap_or(0), 0));
    assert_eq!(owner.child.wait().unwrap().code(), Some(1));
}

#[test]
fn an_owner_whose_ticks_are_stuck_on_the_line_keeps_its_lease() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, &[LOCAL_ACKS]);
    let standby = following(&site, "b", ANY_PORT, &SOON);
    site.s3.inject(|it| (it.is_tick() || it.is_commit()).then_some(Fault::Pause));
    append(&owner, "t", "a1");
    let before = renewals(&site);
    wait_until(&owner, "twice --standby-after has passed", || renewals(&site) > before + 8);
    site.s3.heal();
    wait_for_copy(&site, &owner);
    assert_eq!((read(&owner, ReadUncommitted), standby.lines("because")), ("a1".into(), vec![]));
}

#[test]
fn an_owner_with_an_offline_partition_serves_the_others_until_a_standby_comes() {
    let site = Site::new();
    let mut owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, &[]);
    owner.client().create_topic("broken", 1, &[("remote.storage.enable", "true")]).unwrap();
    append(&owner, "broken", "b1");
    assert!(owner.stop().success());
    let unreadable = site.path("a/broken-0/partition.metadata");
    std::fs::remove_file(&unreadable).and_then(|()| std::fs::create_dir(&unreadable)).unwrap();
    let (owner, before) = (serving(site.stand_by("a", ANY_PORT, &SOON)), renewals(&site));
    wait_until(&owner, "twice --standby-after has passed", || renewals(&site) > before + 8);
    append(&owner, "t", "a1");
    wait_for_copy(&site, &owner);
    let successor = serving(site.stand_by("b", ANY_PORT, &SOON));
    assert_eq!(successor.lines("because the owner is unfit").len(), 1);
    append(&successor, "broken", "b2");
    assert_eq!(read(&successor, ReadUncommitted), "a1");
}

#[test]
fn a_standby_holds_its_ports_and_an_owner_that_cannot_bind_writes_nothing() {
    let (site, a, b) = (Site::new(), free_address(), free_address());
    let owner = first_owner(&site, &a, &[]);
    create(&owner, &[]);
    let standby = following(&site, "b", &b, &[]);
    assert!(TcpListener::bind(&b).is_err() && TcpStream::connect(&b).is_err());
    standby.kill();
    owner.kill();
    let mut squatter = None;
    while squatter.is_none() {
        squatter = TcpListener::bind(&a).ok();
    }
    let before = site.s3.count(|it| it.request.is_write());
    let mut failed = site.stand_by("a", &a, &SOON);
    await_line(&failed, "in use");
    assert!(!failed.child.wait().unwrap().success());
    assert_eq!(site.s3.count(|it| it.request.is_write()), before);
}

#[test]
fn a_forced_restore_claims_the_root_before_it_seeks_the_last_tick_and_ends_the_lease() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, &[]);
    wait_for_copy(&site, &owner);
    owner.signal("STOP");
    let before = site.s3.log().len();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    let log = site.s3.log().split_off(before);
    let claim = log.iter().position(|it| it.request.is_commit()).unwrap();
    // A reader knows the journal's end by a missing tick.
    let mut ticks = log[..claim].iter().filter(|it| it.request.key.contains("/journal/"));
    assert!(ticks.all(|it| it.status != Some(404)));
    assert!(String::from_utf8(site.s3.get("prefix/lease").unwrap()).unwrap().contains("taking"));
}

#[test]
fn a_transaction_does_not_time_out_while_its_producer_cannot_reach_the_owner() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, &[]);
    let client = Client::connect(&owner.addresses[0]).unwrap();
    let builder = client.producer("t").transactional_id("one");
    let mut producer = builder.transaction_timeout(Duration::from_secs(4)).open().unwrap();
    send(&mut producer, "a1");
    site.s3.inject(|_| Some(Fault::Hang));
    // An owner without answers reads its lease eight times in each --standby-after.
    let attempts = || site.s3.count(|it| it.fault.is_some() && it.request.key.ends_with("/lease"));
    wait_until(&owner, "the transaction's time has passed", || attempts() > 20);
    site.s3.heal();
    await_line(&owner, "holds the lease again");
    producer.commit().unwrap();
    assert_committed(&owner, "a1");
}
