//! What Kafka's idempotent producers are told around a takeover.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::UNIX_EPOCH;

use ringlog_client::Isolation::ReadUncommitted;
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::Code;

use super::acks::{REMOTE_ACKS, append};
use super::restore::restore;
use super::site::{Site, wait_until};
use super::upload::{create, roll, wait_for};
use crate::aborted::read;
use crate::support::kafka::{produce, produced};
use crate::support::ports::free_address;
use crate::support::process::Server;

const DUPLICATE: Code = Code(46);

/// Sends one record of one producer.
fn send(address: &str, sequence: i32, value: &str) -> Code {
    send_at(address, sequence, value, 1_000)
}

fn send_at(address: &str, sequence: i32, value: &str, timestamp_ms: i64) -> Code {
    let (mut builder, mut socket) = (BatchBuilder::new(), TcpStream::connect(address).unwrap());
    builder.producer(7, 0, sequence);
    builder.append(None, Some(value.as_bytes()), &[], timestamp_ms);
    socket.write_all(&produce(9, -1, &[(0, builder.finish(Codec::None, None).unwrap())])).unwrap();
    let mut size = [0; 4];
    socket.read_exact(&mut size).unwrap();
    let mut frame = size.to_vec();
    socket.take(u32::from_be_bytes(size).into()).read_to_end(&mut frame).unwrap();
    Code(produced(9, &frame)[0].0)
}

/// Returns a server that has taken over after the producer's first seven batches.
fn successor(site: &Site, address: &str, configs: &[(&str, &str)]) -> Server {
    let mut server = site.serve("a", &["--kafka", address]);
    create(&server, configs);
    (0..7).for_each(|sequence| assert_eq!(send(address, sequence, "a"), Code::NONE));
    assert!(server.stop().success());
    assert_eq!(restore(site, "b", &[]).0, 0);
    site.serve("b", &["--kafka", address])
}

#[test]
fn with_remote_acks_five_retries_get_their_offsets_and_none_is_stored_twice() {
    let (site, address) = (Site::new(), free_address());
    let server = successor(&site, &address, &[REMOTE_ACKS]);
    let codes = [9, 1, 2, 7].map(|sequence| send(&address, sequence, "b"));
    assert_eq!(codes, [Code::OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE, Code::NONE, Code::NONE]);
    assert_eq!(read(&server, ReadUncommitted), "a a a a a a a b");
}

#[test]
fn such_a_retry_is_a_duplicate_also_after_remote_acks_are_turned_off() {
    let (site, address) = (Site::new(), free_address());
    let server = successor(&site, &address, &[REMOTE_ACKS]);
    server.client().alter_topic("t", &[("remote.acks", Some("false"))]).unwrap();
    assert_eq!([1, 7].map(|sequence| send(&address, sequence, "b")), [DUPLICATE, Code::NONE]);
    assert_eq!(read(&server, ReadUncommitted), "a a a a a a a b");
}

#[test]
fn without_remote_acks_only_the_first_batch_may_follow_lost_ones() {
    for first in [7, 9] {
        let (site, address) = (Site::new(), free_address());
        let server = successor(&site, &address, &[]);
        let codes = [first, first, 13].map(|sequence| send(&address, sequence, "b"));
        assert_eq!(codes, [Code::NONE, Code::NONE, Code::OUT_OF_ORDER_SEQUENCE_NUMBER]);
        assert_eq!(read(&server, ReadUncommitted), "a a a a a a a b");
    }
}

#[test]
fn the_retry_of_a_refused_first_batch_is_not_taken_for_a_duplicate() {
    let (site, address) = (Site::new(), free_address());
    let server = site.serve("a", &["--kafka", &address]);
    create(&server, &[REMOTE_ACKS, ("max.message.bytes", "1000")]);
    append(&server, "t", "a");
    assert_ne!(send(&address, 0, &"b".repeat(2000)), Code::NONE);
    assert_eq!(send(&address, 1, "c"), Code::OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_eq!([send(&address, 0, "b"), send(&address, 1, "c")], [Code::NONE; 2]);
    assert_eq!(read(&server, ReadUncommitted), "a b c");
}

#[test]
fn a_batch_that_found_its_topic_deleted_is_not_overtaken_in_the_new_one() {
    let (site, address) = (Site::new(), free_address());
    let server = site.serve("a", &["--kafka", &address]);
    assert_eq!(send(&address, 5, "b"), Code::UNKNOWN_TOPIC_OR_PARTITION);
    create(&server, &[REMOTE_ACKS]);
    append(&server, "t", "a");
    assert_eq!(send(&address, 6, "c"), Code::OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_eq!([send(&address, 5, "b"), send(&address, 6, "c")], [Code::NONE; 2]);
}

#[test]
fn the_retry_of_a_batch_whose_segment_is_deleted_is_not_stored_again() {
    let now_ms = UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    let send = |address: &str, sequence, value| send_at(address, sequence, value, now_ms);
    for later in ["", "x"] {
        let (site, address) = (Site::new(), free_address());
        let server = site.serve("a", &["--kafka", &address]);
        create(&server, &[REMOTE_ACKS]);
        assert_eq!(send(&address, 0, "a"), Code::NONE);
        roll(&server);
        later.split_whitespace().for_each(|record| append(&server, "t", record));
        let has_snapshot = || site.s3.keys().iter().any(|key| key.ends_with(".snapshot"));
        wait_for(&server, "the segment is copied", |it| it.segments_end == 1);
        server.client().delete_records("t", 0, 1).unwrap();
        wait_until(&server, "the segment is deleted", || !has_snapshot());
        server.kill();
        assert_eq!(restore(&site, "b", &["--force"]).0, 0);
        let server = site.serve("b", &["--kafka", &address]);
        assert_eq!([send(&address, 0, "a"), send(&address, 1, "b")], [Code::NONE; 2]);
        assert_eq!(read(&server, ReadUncommitted), format!("{later} b").trim());
    }
}

#[test]
fn a_producer_with_old_timestamps_is_remembered_once_its_segment_is_only_in_the_bucket() {
    let (site, address) = (Site::new(), free_address());
    let server = site.serve("a", &["--kafka", &address]);
    create(&server, &[REMOTE_ACKS]);
    assert_eq!(send(&address, 0, "a"), Code::NONE);
    roll(&server);
    wait_for(&server, "the segment is copied", |it| it.segments_end == 1);
    server.kill();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    let server = site.serve("b", &["--kafka", &address]);
    assert_eq!(send(&address, 0, "a"), Code::NONE);
    assert_eq!(read(&server, ReadUncommitted), "a");
}

#[test]
fn five_retries_are_recognized_after_a_stop_without_a_bucket_and_from_a_sealed_segment() {
    let (site, address) = (Site::new(), free_address());
    let assert_known = |server: &Server| {
        (2..7).for_each(|sequence| assert_eq!(send(&address, sequence, "b"), Code::NONE));
        assert_eq!(read(server, ReadUncommitted), "a a a a a a a");
    };
    let mut server = site.serve_local("a", &["--kafka", &address]);
    server.client().create_topic("t", 1, &[("retention.ms", "-1")]).unwrap();
    (0..7).for_each(|sequence| assert_eq!(send(&address, sequence, "a"), Code::NONE));
    assert!(server.stop().success());
    let mut server = site.serve("a", &["--kafka", &address]);
    assert_known(&server);
    server.client().alter_topic("t", &[("remote.storage.enable", Some("true"))]).unwrap();
    roll(&server);
    wait_for(&server, "the segment is copied", |it| it.segments_end == 7);
    assert!(server.stop().success());
    assert_eq!(restore(&site, "b", &[]).0, 0);
    assert_known(&site.serve("b", &["--kafka", &address]));
}
