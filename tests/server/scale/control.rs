//! Clients do not wait for the control thread's disk work, and are not lost in its queue.

use std::io::{Read, Write};
use std::net::TcpStream;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::{create, creation, in_memory};
use crate::kafka::{Peer, Served};
use crate::support::kafka::frame;
use crate::support::wait::wait_until;

fn has_response(Peer(stream): &Peer) -> bool {
    stream.set_nonblocking(true).unwrap();
    let has_one = stream.peek(&mut [0]).is_ok();
    stream.set_nonblocking(false).unwrap();
    has_one
}

fn scrape(served: &Served) -> String {
    let line = served.server.lines("metrics on").remove(0);
    let address = line.split_once("://").unwrap().1.trim_end_matches("/metrics");
    let (mut stream, mut page) = (TcpStream::connect(address).unwrap(), String::new());
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n").unwrap();
    stream.read_to_string(&mut page).unwrap();
    page
}

fn init_producer(served: &Served, transactional_id: Option<String>) {
    let request = InitProducerIdRequest {
        transactional_id,
        transaction_timeout_ms: 1000,
        ..Default::default()
    };
    wait_until("there is a producer id", || {
        served.connect(0).ask(4, request.clone()).error_code == Code::NONE
    });
}

/// On a busy machine, the creation may end while this test is not scheduled, so it has three tries.
#[test]
fn producer_ids_transactional_ids_and_metrics_overtake_a_creation_of_many_topics() {
    let served = Served::new(&["--metrics=127.0.0.1:0"]);
    init_producer(&served, Some("first".into()));
    let overtakes = |prefix: &str| {
        let (mut admin, first) = (served.connect(0), format!("data/{prefix}0-0"));
        admin.send(7, creation(prefix, 1000));
        wait_until("the creation has begun", || served.dir.path().join(&first).exists());
        init_producer(&served, None);
        init_producer(&served, Some(prefix.into()));
        assert!(scrape(&served).starts_with("HTTP/1.1 200"));
        let is_early = !served.dir.path().join(format!("data/{prefix}999-0")).exists();
        admin.receive::<CreateTopicsRequest>(7);
        is_early
    };
    assert!(["a", "b", "c"].into_iter().any(overtakes));
}

#[test]
fn the_first_of_two_creations_is_answered_before_the_second_is_done() {
    let served = Served::new(&[]);
    let is_first = |[one, other]: [&str; 2]| {
        let (mut first, mut second) = (served.connect(0), served.connect(0));
        first.send(7, creation(one, 100));
        second.send(7, creation(other, 600));
        wait_until("one is answered", || has_response(&first) || has_response(&second));
        let is_early = !served.dir.path().join(format!("data/{other}599-0")).exists();
        second.receive::<CreateTopicsRequest>(7);
        is_early
    };
    assert!([["a", "b"], ["c", "d"], ["e", "f"]].into_iter().any(is_first));
}

/// Offset commits are pipelined, so they fill the coordinator's mailbox, and the shards sleep.
#[test]
fn a_flood_of_forwarded_requests_is_answered_whole() {
    let served = in_memory(&[], |_| ());
    create(&served, "t", 1);
    let mut peers = Vec::from_iter((0..400).map(|at| served.connect(at % 2)));
    let id = frame(4, InitProducerIdRequest::default(), &[]);
    let offsets = frame(7, OffsetFetchRequest { group_id: "g".into(), ..Default::default() }, &[]);
    let partitions = vec![OffsetCommitRequestPartition::default()];
    let commit = OffsetCommitRequest {
        group_id: "g".into(),
        topics: vec![OffsetCommitRequestTopic { name: "t".into(), topic_id: [0; 16], partitions }],
        ..Default::default()
    };
    let requests = [id.repeat(10), offsets.repeat(10), frame(7, commit, &[]).repeat(50)].concat();
    peers.iter_mut().for_each(|Peer(stream)| stream.write_all(&requests).unwrap());
    let mut ids = std::collections::BTreeSet::new();
    for peer in &mut peers {
        for _ in 0..10 {
            let response = peer.receive::<InitProducerIdRequest>(4);
            assert!(response.error_code == Code::NONE && ids.insert(response.producer_id));
        }
        (0..10).for_each(|_| drop(peer.receive::<OffsetFetchRequest>(7)));
        (0..50).for_each(|_| drop(peer.receive::<OffsetCommitRequest>(7)));
    }
}
