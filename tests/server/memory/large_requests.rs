//! The Kafka listener takes requests of 100 MiB, as a broker does, in any memory.

use std::io::Write;

use ringlog_engine::format::batch::Codec;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, RecordsRange};
use ringlog_wire::errors::ErrorCode;

use super::{MIB, append, batch, peak_bytes, small_server, small_server_on};
use crate::kafka::{Served, TIMEOUT};
use crate::support::kafka::{fetch, fetched, frame, produce, produced, response};
use crate::support::wait::wait_until;

const LIMIT: usize = 100 * MIB;

/// Lengthens a frame with bytes that a broker ignores, so that its prefix says `len`.
fn padded(mut frame: Vec<u8>, len: usize) -> Vec<u8> {
    frame[..4].copy_from_slice(&(len as u32).to_be_bytes());
    [frame, vec![0; len]].concat()[..4 + len].to_vec()
}

#[test]
fn several_requests_as_large_as_the_memory_are_taken_at_once() {
    let served = small_server(100, &[]);
    let one = batch(1_000_000, Codec::None, -1);
    let batches: Vec<_> = (0..100).map(|partition| (partition, &one[..])).collect();
    let request = padded(produce(9, 1, &batches), LIMIT);
    let mut offsets: Vec<_> = std::thread::scope(|scope| {
        let send = || produced(9, &served.connect(0).call(&request).expect("a response"));
        let threads = [(); 3].map(|()| scope.spawn(send));
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    offsets.sort_unstable();
    assert_eq!(offsets, [[(0, 0); 100], [(0, 1); 100], [(0, 2); 100]].concat());
    assert!(peak_bytes(&served) < 80 * MIB, "{}", peak_bytes(&served));
    assert_eq!(served.connect(0).call(&padded(produce(9, 1, &[]), LIMIT + 1)), None);
    wait_until("the refusal", || !served.server.lines("a frame of").is_empty());
    let line = served.server.lines("a frame of").remove(0);
    assert!(line.contains(&format!("the limit is {LIMIT}:")), "{line}");
}

/// Up to version 8, no byte follows the last batch of a request.
#[test]
fn a_request_that_ends_with_its_last_batch_is_answered_although_the_pool_is_full() {
    let served = small_server(4, &[]);
    let one = batch(900_000, Codec::None, -1);
    let request = produce(7, 1, &[0, 1, 2, 3].map(|partition| (partition, &one[..])));
    std::thread::scope(|scope| {
        for _ in 0..60 {
            scope.spawn(|| {
                // The last response waits for the batches of all other requests.
                let mut peer = served.connect(0);
                peer.0.set_read_timeout(Some(10 * TIMEOUT)).unwrap();
                let frame = peer.call(&request);
                let frame = frame.unwrap_or_else(|| panic!("{}", served.server.log_text()));
                let answers = produced(7, &frame);
                assert!(answers.iter().all(|(error, _)| *error == 0), "{answers:?}");
            });
        }
    });
}

#[test]
fn a_large_request_gets_the_response_of_a_small_one() {
    let served = Served::new(&[]);
    let (small, mut peer) = (batch(10, Codec::None, -1), served.connect(0));
    let all = MetadataRequest { topics: None, ..Default::default() };
    let id = peer.ask(12, all).topics.remove(0).topic_id;
    let topic = |name: &str, topic_id, partitions: &[i32]| {
        let records = RecordsRange { at: 0, len: small.len() };
        let partition_data =
            partitions.iter().map(|&index| PartitionProduceData { index, records });
        TopicProduceData { name: name.into(), topic_id, partition_data: partition_data.collect() }
    };
    // Half of the partitions are another shard's, and one partition and one topic do not exist.
    let topic_data =
        vec![topic("t", id, &[0, 1, 9]), topic("u", [9; 16], &[0]), topic("t", id, &[2, 3])];
    let request = ProduceRequest { acks: -1, topic_data, ..Default::default() };
    for version in 3..=13 {
        let whole = frame(version, request.clone(), &small);
        let mut ask =
            |frame: &[u8]| response::<ProduceRequest>(version, &peer.call(frame).unwrap());
        let mut expected = ask(&whole);
        let partitions = expected.responses.iter_mut().flat_map(|t| &mut t.partition_responses);
        let stored = partitions.filter(|one| one.error_code == Code::NONE);
        assert_eq!(stored.map(|one| one.base_offset += 1).count(), 2);
        assert_eq!(ask(&padded(whole, 2 * MIB)), expected, "version {version}");
    }
}

#[test]
fn a_batch_that_does_not_fit_is_refused_and_its_neighbours_are_stored() {
    let served = small_server(3, &["--topic-default=max.message.bytes=50000000"]);
    assert_eq!(served.server.lines("raise --frame-max").len(), 1, "{}", served.server.log_text());
    let (small, large) = (batch(10, Codec::None, -1), batch(20 * MIB, Codec::None, -1));
    let mut peer = served.connect(0);
    let answers = append(&mut peer, &[(0, &small), (1, &large), (2, &small)]);
    let codes: Vec<_> = answers.iter().map(|one| one.error_code.0).collect();
    assert_eq!(codes, [0, ErrorCode::MessageTooLarge.code(), 0]);
    assert!(answers[1].error_message.as_ref().unwrap().contains("memory limit"));
    peer.0
        .write_all(&produce(9, 0, &[(0, &small), (0, &batch(MIB - 200, Codec::None, -1))]))
        .unwrap();
    peer.0.write_all(&padded(produce(9, 0, &[(0, &small)]), 2 * MIB)).unwrap();
    assert_eq!(append(&mut peer, &[(0, &small)])[0].base_offset, 4, "acks=0 has no response");
}

#[test]
fn peers_that_announce_large_requests_and_fall_silent_hold_up_nobody() {
    let served = small_server(1, &[]);
    let request = padded(produce(9, 1, &[(0, &batch(3 * MIB, Codec::None, -1))]), LIMIT);
    let silent = (0..200).map(|cut| {
        let mut peer = served.connect(0);
        peer.0.write_all(&request[..4 + cut]).unwrap();
        peer
    });
    let _silent: Vec<_> = silent.collect();
    let one = batch(1_000_000, Codec::None, -1);
    let answers = append(&mut served.connect(0), &[(0, &one[..]); 20]);
    assert!(answers.iter().all(|one| one.error_code == Code::NONE));
    assert_eq!(served.server.lines("closed"), [""; 0]);
}

#[test]
fn a_frame_max_that_was_given_holds_for_kafka_and_is_warned_of() {
    let served = Served::new(&["--frame-max=2MiB"]);
    assert_eq!(served.server.lines("also limits Kafka's requests").len(), 1);
    assert!(served.connect(0).call(&padded(produce(9, 1, &[]), 2 * MIB)).is_some());
    assert_eq!(served.connect(0).call(&padded(produce(9, 1, &[]), 2 * MIB + 1)), None);
}

#[test]
fn other_requests_may_be_large_too() {
    let served = Served::new(&[]);
    let request = padded(frame(4, ListGroupsRequest::default(), &[]), 20 * MIB);
    assert!(served.connect(0).call(&request).is_some());
}

#[test]
fn a_batch_that_was_stored_in_more_memory_can_be_fetched_in_less() {
    let flags = ["--topic-default=max.message.bytes=50000000", "--fetch-path=send"];
    let served = small_server(1, &[flags[0], "--frame-max=20MiB"]);
    let large = batch(18 * MIB, Codec::None, -1);
    assert_eq!(append(&mut served.connect(0), &[(0, &large)])[0].error_code, Code::NONE);
    served.server.kill();
    let served = small_server_on(served.dir, &flags);
    let answer = served.connect(0).call(&frame(12, fetch(&[(0, 0)]), &[])).unwrap();
    assert_eq!(fetched(12, &answer)[0].0.len(), large.len());
}
