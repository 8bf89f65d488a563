//! Administration through the client: whatever the server answers arrives complete.

use crate::support::fake;
use ringlog_client::blocking::Client;
use ringlog_client::{Config, ErrorKind};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::Message;
use ringlog_wire::protocol::api::Api;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::offsets::{DeleteRecordsRequest, DeleteRecordsResponse};
use ringlog_wire::protocol::stats::{Counter, Histogram, StatsRequest, StatsResponse, flags};
use ringlog_wire::protocol::topics::*;
use ringlog_wire::types::{Handle, Offset, ShardId};
use std::sync::{Arc, Mutex};

const ID: [u8; 16] = [9; 16];

fn connect(address: &str) -> Client {
    Client::connect(address).unwrap()
}

/// A server that answers each administrative request with values that a test can recognise.
fn admin_server() -> String {
    let log = Mutex::new(fake::Log::default());
    fake::start(move |_, mut peer| {
        while let Some((header, body)) = peer.next_after_hello() {
            let is_describe = header.api == Api::DescribeTopic.to_wire();
            if is_describe || !log.lock().unwrap().serve(&mut peer, &header, &body) {
                answer(&mut peer, &header, &body);
            }
        }
    })
}

fn answer(peer: &mut fake::Peer, header: &ringlog_wire::protocol::api::RequestHeader, body: &[u8]) {
    let config = |source| ConfigEntry { key: "segment.bytes", value: "4096", source, default: "1" };
    match Api::from_wire(header.api).unwrap() {
        Api::CreateTopic => {
            let request = CreateRequest::parse(body).unwrap();
            if request.name == "bad/name" {
                return peer.refuse(header, ErrorCode::InvalidTopicException, Detail::None);
            }
            assert_eq!((request.partitions, &request.configs[..]), (2, &[("k", "v")][..]));
            let placed = Placed { handle: Handle(5), shard: ShardId(0) };
            peer.answer(
                header,
                &CreateResponse { id: ID, partitions: vec![placed; 2], notices: vec!["n1"] },
            );
        }
        Api::DeleteTopic => peer.answer(header, &DeleteResponse),
        Api::DescribeTopic => {
            let partition = PartitionInfo {
                index: 0,
                handle: Handle(5),
                shard: ShardId(0),
                start: 1,
                high_watermark: 2,
                staged: 5,
                written: 4,
                durable: 3,
                leader_epoch: 6,
                bytes: 7,
                segments: 8,
                state: "read-only: no space",
            };
            let configs = vec![config(ConfigSource::Topic)];
            let (partitions, notices) = (vec![partition], vec!["n2"]);
            let described = DescribeResponse { name: "t", id: ID, configs, partitions, notices };
            peer.answer(header, &described);
        }
        Api::AlterTopic => {
            let request = AlterRequest::parse(body).unwrap();
            assert_eq!(request.changes, [("segment.bytes", None), ("k", Some("v"))]);
            let configs = vec![config(ConfigSource::Default)];
            peer.answer(header, &AlterResponse { configs, notices: vec!["n3"] });
        }
        Api::DeleteRecords => {
            let before = DeleteRecordsRequest::parse(body).unwrap().before;
            let start = Offset::new(before).unwrap();
            peer.answer(header, &DeleteRecordsResponse { start });
        }
        Api::Stats => {
            let asked = StatsRequest::parse(body).unwrap().flags;
            assert_eq!(asked, flags::COUNTERS | flags::HISTOGRAMS);
            let response = StatsResponse {
                uptime_ms: 1,
                shards: 2,
                counters: vec![Counter { name: "records", value: 3 }],
                histograms: vec![Histogram { name: "ack", unit: "us", data: &[4, 5] }],
                busiest: None,
            };
            peer.answer(header, &response);
        }
        other => panic!("{}", other.name()),
    }
}

#[test]
fn topics_are_made_described_altered_and_deleted() {
    let client = connect(&admin_server());
    let made = client.create_topic("t", 2, &[("k", "v")]).unwrap();
    assert_eq!(made, ["n1"]);
    let error = client.create_topic("bad/name", 2, &[]).unwrap_err();
    assert_eq!(error.server_code(), Some(ErrorCode::InvalidTopicException));
    let text = error.to_string();
    assert!(text.contains("create topic: INVALID_TOPIC_EXCEPTION: no"), "{text}");

    let described = client.describe_topic("t").unwrap();
    let at = |source| Config {
        key: "segment.bytes".into(),
        value: "4096".into(),
        source,
        default: "1".into(),
    };
    assert_eq!((described.id, described.configs), (ID, vec![at(ConfigSource::Topic)]));
    let one = &described.partitions[0];
    let gauges = (one.start, one.high_watermark, one.durable, one.written, one.staged);
    assert_eq!(gauges, (1, 2, 3, 4, 5));
    assert_eq!((one.leader_epoch, one.bytes, one.segments), (6, 7, 8));
    assert_eq!(one.state, "read-only: no space");

    let changes = [("segment.bytes", None), ("k", Some("v"))];
    let altered = client.alter_topic("t", &changes).unwrap();
    assert_eq!(altered.configs, [at(ConfigSource::Default)]);
    assert_eq!((&*described.notices[0], &*altered.notices[0]), ("n2", "n3"));
    client.delete_topic("t").unwrap();
    assert_eq!(client.topics().unwrap(), [("t".to_owned(), 1)]);
}

#[test]
fn figures_and_offsets() {
    let client = connect(&admin_server());
    let stats = client.stats().unwrap();
    assert_eq!((stats.uptime_ms, stats.shards), (1, 2));
    assert_eq!(stats.counters, [("records".to_owned(), 3)]);
    let histogram = &stats.histograms[0];
    assert_eq!((&*histogram.name, &*histogram.unit, &*histogram.data), ("ack", "us", &[4, 5][..]));
    assert_eq!(client.flush("t", 0).unwrap(), 0);
    assert_eq!(client.delete_records("t", 0, 7).unwrap(), 7);
    let error = client.flush("t", 1).unwrap_err();
    assert_eq!((error.kind(), error.partition()), (ErrorKind::NoSuchTopic, Some(1)), "{error}");
}

/// A retry of DeleteRecords with -1 would also delete what was appended after the first attempt.
#[test]
fn deleting_up_to_the_high_watermark_is_never_retried() {
    let deletes = Arc::new(Mutex::new(0));
    let (seen, log) = (Arc::clone(&deletes), Mutex::new(fake::Log::default()));
    let address = fake::start(move |_, mut peer| {
        while let Some((header, body)) = peer.next_after_hello() {
            if header.api == Api::DeleteRecords.to_wire() {
                *seen.lock().unwrap() += 1;
                return; // closes the connection without a response
            }
            log.lock().unwrap().serve(&mut peer, &header, &body);
        }
    });
    connect(&address).delete_records("t", 0, -1).unwrap_err();
    assert_eq!(*deletes.lock().unwrap(), 1);
}
