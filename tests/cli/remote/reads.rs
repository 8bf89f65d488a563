//! Reads of evicted segments.

use std::time::Duration;

use ringlog_client::{Record, Start, blocking};

use super::history::{History, LOCAL_BYTES, SEGMENT_BYTES};
use super::site::{Site, wait_until};
use crate::support::s3::{Fault, Request};

const CACHE_DIR: &str = "a/remote-log-index-cache";

fn gets_a_chunk(request: &Request) -> bool {
    request.method == "GET" && request.key.ends_with(".log")
}

#[test]
fn a_chunk_with_a_wrong_crc_is_downloaded_again_and_never_served() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 3 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);

    site.s3.inject(|request| gets_a_chunk(request).then_some(Fault::Corrupt));
    let error = server.client().list_offsets("t", 0, 0).unwrap_err().to_string();
    assert!(error.contains("/00000000000000000000.log") && error.contains("CRC-32C"), "{error}");
    assert_eq!(site.s3.count(|exchange| gets_a_chunk(&exchange.request)), 2);

    let mut seen = std::collections::HashSet::new();
    site.s3.inject(move |request| {
        (gets_a_chunk(request) && seen.insert(request.key.clone())).then_some(Fault::Corrupt)
    });
    history.assert_served(&server);
}

#[test]
fn the_cache_outlives_neither_a_stop_nor_a_crash() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 3 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);
    history.assert_served(&server);
    server.kill();
    assert!(site.path(CACHE_DIR).read_dir().unwrap().count() > 0);

    let mut server = site.serve("a", &[]);
    assert!(!site.path(CACHE_DIR).exists());
    history.assert_served(&server);
    assert!(server.stop().success());
    assert!(!site.path(CACHE_DIR).exists());
}

#[test]
fn a_start_without_the_bucket_removes_the_cache_of_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(dir.path().join(CACHE_DIR)).unwrap();
    std::fs::write(dir.path().join(CACHE_DIR).join("0-0.chunk"), "a record").unwrap();
    let _server = crate::support::process::Server::start(&dir.path().join("a"), 1, &[], |_| {});
    assert!(!dir.path().join(CACHE_DIR).exists());
}

#[test]
fn a_consumer_follows_a_live_partition_while_the_store_withholds_another() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    let client = blocking::Client::connect(&server.addresses[0].to_string()).unwrap();
    let size = SEGMENT_BYTES.to_string();
    let configs = [
        ("remote.storage.enable", "true"),
        ("local.retention.bytes", "0"),
        ("segment.bytes", &size),
        ("file.delete.delay.ms", "0"),
    ];
    client.create_topic("t", 2, &configs).unwrap();
    let mut producer = client.producer("t").open().unwrap();
    for _ in 0..3 {
        producer.send(Record::new(&[7; 3000]).partition(0)).unwrap();
    }
    wait_until(&server, "the segments are evicted", || site.local_segments("a/t-0") == [2]);

    site.s3.inject(|request| gets_a_chunk(request).then_some(Fault::Pause));
    let mut consumer = client.consumer("t").from(Start::Earliest).open().unwrap();
    let mut next = || {
        let record = consumer.recv_within(Duration::from_secs(30)).unwrap().unwrap();
        (record.partition, record.offset)
    };
    // These are more responses with an empty first part than a consumer tolerates otherwise.
    for offset in 0..30 {
        producer.send(Record::new("live").partition(1)).unwrap();
        assert_eq!(next(), (1, offset));
    }
    site.s3.heal();
    assert_eq!([next(), next(), next()], [(0, 0), (0, 1), (0, 2)]);
}

#[test]
fn one_get_that_hangs_fails_no_read() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 3 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);
    let mut fault = Some(Fault::Hang);
    site.s3.inject(move |request| fault.take_if(|_| gets_a_chunk(request)));
    server.client().list_offsets("t", 0, 0).unwrap();
    assert_eq!(site.s3.count(|it| it.fault.is_some()), 1);
}
