//! `remote.acks`: nobody learns of a record or a commit before the bucket has it.

use std::io::Write;
use std::net::TcpStream;
use std::thread::{ScopedJoinHandle, scope};
use std::time::Duration;

use ringlog_client::Isolation::{ReadCommitted, ReadUncommitted};
use ringlog_client::blocking::Client;
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::messages::{OffsetFetchRequest, OffsetFetchRequestTopic};

use super::restore::{ask, restore};
use super::site::{Site, wait_until};
use super::stored::has_records;
use super::upload::{UNCLEANED, alter, create, fill, wait_for};
use crate::aborted::{assert_committed, producer, read, send};
use crate::support::kafka::{frame, produce};
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::s3::Fault;

pub(super) const REMOTE_ACKS: (&str, &str) = ("remote.acks", "true");

/// Starts a server that writes a tick only when a request waits for one.
fn serve(site: &Site) -> Server {
    let server = site.serve("a", &["--remote-interval", "1h"]);
    create(&server, &[REMOTE_ACKS]);
    server.client().create_topic("local", 1, &[]).unwrap();
    server
}

pub(super) fn append(server: &Server, topic: &str, records: &str) {
    let client = Client::connect(&server.addresses[0]).unwrap();
    send(&mut client.producer(topic).open().unwrap(), records);
}

fn hold_ticks_of(site: &Site, topic: &'static str, fault: fn() -> Fault) {
    site.s3.inject(move |it| (it.is_tick() && has_records(&it.body, topic)).then(fault));
}

/// Appends to another topic of the same shard stand for the time in which it could have ended.
fn assert_waits<T>(site: &Site, server: &Server, request: &ScopedJoinHandle<'_, T>) {
    wait_until(server, "its tick is held", || site.s3.count(|it| it.fault.is_some()) > 0);
    append(server, "local", "a b c d e f g h");
    assert!(!request.is_finished());
}

#[test]
fn an_ack_and_the_readers_wait_for_the_bucket_but_other_topics_do_not() {
    let site = Site::new();
    let server = serve(&site);
    append(&server, "t", "a1");
    hold_ticks_of(&site, "t", || Fault::Pause);
    scope(|threads| {
        assert_waits(&site, &server, &threads.spawn(|| append(&server, "t", "a2")));
        assert_eq!(read(&server, ReadUncommitted), "a1");
        site.s3.heal();
    });
    assert_eq!(read(&server, ReadUncommitted), "a1 a2");
    server.kill();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    assert_eq!(read(&site.serve("b", &[]), ReadUncommitted), "a1 a2");
}

#[test]
fn a_pipeline_may_exceed_in_flight_max_but_leaves_memory_to_other_topics() {
    let (site, address, mut builder) = (Site::new(), free_address(), BatchBuilder::new());
    let server = site.serve_small("a", &["--kafka", &address]);
    create(&server, &[REMOTE_ACKS]);
    server.client().create_topic("local", 1, &[]).unwrap();
    hold_ticks_of(&site, "t", || Fault::Pause);
    builder.append(None, None, &[], 1_000);
    let requests = produce(9, -1, &[(0, builder.finish(Codec::None, None).unwrap())]).repeat(5000);
    let mut socket = TcpStream::connect(&address).unwrap();
    socket.set_nonblocking(true).unwrap();
    let mut sent = 0;
    // With only `--in-flight-max` requests, the memory would never run out.
    wait_until(&server, "the pipeline has used its memory", || {
        sent += socket.write(&requests[sent..]).unwrap_or(0);
        let counters = server.client().stats().unwrap().counters;
        counters.iter().any(|(name, count)| name == "backpressure" && *count > 0)
    });
    append(&server, "local", "a b c");
    assert!(socket.peek(&mut [0]).is_err(), "the other topic has waited for the timeout");
}

#[test]
fn after_a_takeover_no_ack_waits_for_the_upload_of_the_restored_segments() {
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    // A compacted topic is restored with its segments, which a start compares with their chunks.
    create(&server, &UNCLEANED);
    fill(&server, "a|");
    wait_for(&server, "the segment is copied", |it| it.segments_end == 1);
    server.client().create_topic("large", 1, &[REMOTE_ACKS]).unwrap();
    (0..3).for_each(|_| append(&server, "large", &"x".repeat(500_000)));
    assert!(server.stop().success());
    assert_eq!(restore(&site, "b", &[]).0, 0);
    site.s3.inject(|it| match it.is_write() {
        true => it.key.ends_with(".log").then_some(Fault::Pause),
        false => it.key.ends_with("/chunks").then_some(Fault::Slow(Duration::from_millis(500))),
    });
    let server = site.serve_small("b", &[]);
    append(&server, "large", "b");
    assert!(!server.log_text().contains("no answer"), "the upload had to time out first");
}

#[test]
fn the_commit_of_a_transaction_waits_for_the_bucket() {
    let site = Site::new();
    let server = serve(&site);
    let mut producer = producer(&server, "one");
    send(&mut producer, "a1");
    hold_ticks_of(&site, "__transaction_state", || Fault::Pause);
    scope(|threads| {
        assert_waits(&site, &server, &threads.spawn(move || producer.commit().unwrap()));
        assert_eq!(read(&server, ReadCommitted), "");
        site.s3.heal();
    });
    server.kill();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    assert_committed(&site.serve("b", &[]), "a1");
}

#[test]
fn an_offset_commit_waits_for_the_bucket() {
    let site = Site::new();
    let server = serve(&site);
    append(&server, "t", "a1");
    hold_ticks_of(&site, "__consumer_offsets", || Fault::Pause);
    scope(|threads| {
        assert_waits(&site, &server, &threads.spawn(|| ask(&server, "consume t --group g")));
        site.s3.heal();
    });
    server.kill();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    assert_eq!(ask(&site.serve("b", &[]), "consume t --group g"), "");
}

#[test]
fn a_fetch_of_stable_offsets_waits_for_the_bucket_but_the_list_of_groups_does_not() {
    let (site, address) = (Site::new(), free_address());
    let server = site.serve("a", &["--kafka", &address]);
    create(&server, &[REMOTE_ACKS]);
    server.client().create_topic("local", 1, &[]).unwrap();
    append(&server, "t", "a1");
    ask(&server, "consume t --group g");
    site.s3.inject(|it| it.is_tick().then_some(Fault::Pause));
    wait_until(&server, "a tick waits", || site.s3.count(|it| it.fault.is_some()) > 0);
    let (name, partition_indexes) = ("t".into(), vec![0]);
    let topics =
        Some(vec![OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() }]);
    let request =
        OffsetFetchRequest { group_id: "g".into(), topics, require_stable: true, groups: vec![] };
    let mut socket = TcpStream::connect(&address).unwrap();
    socket.write_all(&frame(7, request, &[])).unwrap();
    scope(|threads| {
        let response = threads.spawn(|| assert_eq!(socket.peek(&mut [0]).unwrap(), 1));
        ask(&server, "groups g");
        assert_waits(&site, &server, &response);
        site.s3.heal();
    });
}

#[test]
fn a_restart_shows_no_record_that_the_bucket_lacks_until_the_setting_is_off() {
    let site = Site::new();
    let server = serve(&site);
    site.s3.inject(|it| it.is_write().then_some(Fault::Down));
    super::upload::put(&server, "a");
    server.kill();
    let server = site.serve("a", &[]);
    scope(|threads| {
        let reader = threads.spawn(|| read(&server, ReadUncommitted));
        assert_waits(&site, &server, &reader);
        alter(&server, &[("remote.acks", "false")]);
        assert_eq!(reader.join().unwrap(), "value");
    });
}

#[test]
fn a_server_without_a_bucket_refuses_the_setting() {
    let site = Site::new();
    let refusal =
        site.serve_local("a", &[]).client().create_topic("t", 1, &[REMOTE_ACKS]).map(drop);
    assert!(refusal.unwrap_err().to_string().contains("--remote"));
    let flags = ["serve", "--check", "--data-dir=d", "--topic-default=remote.acks=true"];
    assert!(crate::run(&flags).2.contains("needs --remote"));
}
