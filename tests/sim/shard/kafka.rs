//! Kafka's appends and fetches on a simulated shard.

use ringlog_engine::format::batch::{Codec, assign, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiKey, ApiRequest, Code};
use ringlog_wire::types::Micros;

use super::harness::{Setup, SimShard, Wire, batch, partition_dir};
use super::{SEED, all_paths};
use crate::support::kafka::{fetch, fetched, frame, produce, produced, response};
use crate::support::written::Written;

fn setup() -> Setup {
    Setup { kafka: true, partitions: 3, ..Setup::default() }
}

struct Client {
    served: SimShard,
    wire: Wire,
}

impl Client {
    fn of(mut served: SimShard) -> Client {
        Client { wire: served.connect(), served }
    }

    fn new(setup: &Setup) -> Client {
        Client::of(SimShard::create(SEED, setup))
    }

    /// The next response; `None` if none comes within a second.
    fn next(&mut self) -> Option<Vec<u8>> {
        (0..2_000).find_map(|_| {
            self.served.world.advance(Micros(500));
            self.served.turns(4);
            self.wire.poll_frame()
        })
    }

    fn call(&mut self, frame: &[u8]) -> Vec<u8> {
        self.wire.raw(frame);
        self.next().expect("a response")
    }

    fn ask<R: ApiRequest>(&mut self, version: i16, request: R) -> R::Response {
        response::<R>(version, &self.call(&frame(version, request, &[])))
    }

    fn produce(&mut self, batches: &[(i32, &[u8])]) -> Vec<(i16, i64)> {
        produced(12, &self.call(&produce(12, -1, batches)))
    }

    fn fetch(&mut self, request: FetchRequest) -> Vec<(Vec<u8>, FetchedPartition)> {
        fetched(12, &self.call(&frame(12, request, &[])))
    }

    fn epoch(&mut self) -> i32 {
        self.ask(12, MetadataRequest::default()).topics[0].partitions[0].leader_epoch
    }

    fn ends(&mut self) -> Vec<i64> {
        let all = self.fetch(fetch(&[(0, 0), (1, 0), (2, 0)]));
        all.iter().map(|(_, one)| one.high_watermark).collect()
    }
}

#[test]
fn batches_come_back_as_they_were_sent_in_every_version_and_by_every_way() {
    for way in all_paths() {
        let mut client = Client::new(&Setup { fetch_path: way.fetch_path, ..setup() });
        let (small, large) = (batch(&[b"small"]), batch(&[&[5; 20_000]]));
        let mut wanted = [const { Vec::new() }; 4];
        for (offset, version) in (0..).zip(ApiKey::Produce.versions()) {
            let answer = client.call(&produce(version, 1, &[(0, &small), (2, &large)]));
            assert_eq!(produced(version, &answer), [(0, offset); 2]);
            for (at, sent) in [(0, &large), (2, &small)] {
                let mut stored = sent.clone();
                assign(&mut stored, offset, client.epoch()).unwrap();
                wanted[at].extend(stored);
            }
        }
        for version in ApiKey::Fetch.versions() {
            let request = frame(version, fetch(&[(2, 0), (9, 0), (0, 0), (1, 0)]), &[]);
            let (batches, told): (Vec<_>, Vec<_>) =
                fetched(version, &client.call(&request)).into_iter().unzip();
            assert!(batches == wanted, "version {version} by {:?}", way.fetch_path);
            let told: Vec<_> =
                told.iter().map(|one| (one.error_code.0, one.last_stable_offset)).collect();
            assert_eq!(told, [(0, 11), (3, -1), (0, 11), (0, 0)]);
        }
    }
}

#[test]
fn a_refusal_concerns_only_its_partition() {
    let mut client = Client::new(&setup().log(|log| log.max_message_bytes = 1000));
    let (good, large) = (batch(&[b"good"]), batch(&[&[0; 2000]]));
    let (two, mut bad) = (good.repeat(2), good.clone());
    *bad.last_mut().unwrap() ^= 1;
    let sent = [(0, &bad[..]), (7, &good), (1, &good), (2, &large), (0, &two), (0, &[])];
    assert_eq!(client.produce(&sent), [(2, -1), (3, -1), (0, 0), (10, -1), (87, -1), (87, -1)]);
    assert_eq!(produced(9, &client.call(&produce(9, 2, &[(0, &good)]))), [(21, -1)]);
    assert_eq!(client.ends(), [0, 1, 0]);
}

#[test]
fn a_producer_is_told_which_records_lack_a_key() {
    let mut client = Client::new(&setup().log(|log| log.compacted = true));
    let mut builder = BatchBuilder::new();
    for key in [Some(&b"a"[..]), None, Some(b"c"), None] {
        builder.append(key, Some(b"value"), &[], 1_000);
    }
    let answer = client.call(&produce(9, 1, &[(0, builder.finish(Codec::Lz4, None).unwrap())]));
    let told = &response::<ProduceRequest>(9, &answer).responses[0].partition_responses[0];
    assert!(told.record_errors.iter().map(|one| one.batch_index).eq([1, 3]), "{told:?}");
}

#[test]
fn a_request_that_waits_for_room_halfway_appends_nothing_twice() {
    let mut client = Client::new(&setup().log(|log| log.unsettled_bytes_max = 4096));
    client.served.world.faults(|faults| faults.fdatasync_us = 5_000);
    let (small, large) = (batch(&[b"small"]), batch(&[&[0; 3000]]));
    client.wire.raw(&produce(9, -1, &[(0, &small), (1, &large), (2, &small)]).repeat(10));
    for offset in 0..10 {
        assert_eq!(produced(9, &client.next().unwrap()), [(0, offset); 3]);
    }
    assert!(client.served.counters().backpressure > 0, "no request had to wait");
    assert_eq!(client.ends(), [10; 3]);
}

#[test]
fn no_power_cut_takes_what_was_acked_with_acks_1_or_all() {
    let (one, mut acks_seen) = (batch(&[b"one"]), 0);
    for cut in 0..120 {
        let mut client = Client::of(SimShard::create(cut, &setup()));
        let world = client.served.world.clone();
        world.faults(|faults| faults.fdatasync_us = 3_000);
        world.cut_after(cut);
        let request = produce(9, [1, -1][cut as usize % 2], &[(0, &one), (1, &one), (2, &one)]);
        let mut acked = 0;
        loop {
            client.wire.raw(&request);
            let Some(answer) = client.next() else { break };
            assert_eq!(produced(9, &answer), [(0, acked); 3]);
            acked += 1;
        }
        drop(client);
        world.power_cut();
        let ends = Client::of(SimShard::serve(world, &setup(), false)).ends();
        assert!(ends.iter().all(|end| *end >= acked), "cut {cut}: {acked} acked, {ends:?} left");
        acks_seen += acked;
    }
    assert!(acks_seen > 100, "the cuts came too early");
}

#[test]
fn acks_0_gets_no_response_and_a_failure_closes_the_connection() {
    let mut client = Client::new(&Setup { in_flight_max: 4, ..setup() });
    let mut one = batch(&[b"one"]);
    client.wire.raw(&produce(9, 0, &[(0, &one), (1, &one)]).repeat(300));
    assert_eq!(client.produce(&[(0, &one)]), [(0, 300)]);
    *one.last_mut().unwrap() ^= 1;
    client.wire.raw(&produce(9, 0, &[(0, &one)]));
    assert!(client.next().is_none() && client.wire.socket.at_end());
}

#[test]
fn a_waiting_fetch_holds_back_later_responses_but_not_their_appends() {
    let mut client = Client::new(&setup());
    let one = batch(&[b"one"]);
    for offset in 0..50 {
        let waiting = FetchRequest { min_bytes: 1, max_wait_ms: 60_000, ..fetch(&[(0, offset)]) };
        client.wire.raw(&frame(12, waiting, &[]));
        assert!(offset > 0 || client.next().is_none(), "the fetch did not wait");
        client.wire.raw(&produce(9, -1, &[(0, &one)]));
    }
    for offset in 0..50 {
        let (batches, _) = fetched(12, &client.next().unwrap()).remove(0);
        assert_eq!(scan(&batches).next().unwrap().header.base_offset, offset);
        assert_eq!(produced(9, &client.next().unwrap()), [(0, offset)]);
    }
}

#[test]
fn a_fetch_does_not_wait_for_more_than_its_limits_allow() {
    let mut client = Client::new(&setup());
    let one = batch(&[b"one"]);
    client.produce(&[(0, &one), (0, &one)]);
    let greedy =
        FetchRequest { min_bytes: 9999, max_wait_ms: 60_000, max_bytes: 1, ..fetch(&[(0, 0)]) };
    assert_eq!(client.fetch(greedy)[0].0.len(), one.len());
    let in_session = FetchRequest { session_id: 5, session_epoch: 3, ..fetch(&[(0, 0)]) };
    assert_eq!(client.ask(12, in_session).error_code, Code::FETCH_SESSION_ID_NOT_FOUND);
}

#[test]
fn a_reader_learns_that_a_crash_took_what_it_has_read() {
    let (setup, one) = (setup().flush("os"), batch(&[b"one"]));
    let mut client = Client::new(&setup);
    client.produce(&[(0, &one[..]); 3]);
    let (old, world) = (client.epoch(), client.served.world.clone());
    let path = partition_dir(0).join(file_name(0, FileKind::Log));
    let first = world.read_file(&path).unwrap()[..one.len()].to_vec();
    drop(client);
    world.power_cut();
    world.write_file_durably(&path, first);
    let mut client = Client::of(SimShard::serve(world, &setup, false));
    client.produce(&[(0, &one[..]); 5]);
    let new = client.epoch();
    let mut read_on = |current_leader_epoch, last_fetched_epoch| {
        let mut request = fetch(&[(0, 3)]);
        let asked = &mut request.topics[0].partitions[0];
        *asked = FetchPartition { current_leader_epoch, last_fetched_epoch, ..*asked };
        let (batches, told) = client.fetch(request).remove(0);
        assert!(batches.is_empty());
        let is_fenced = told.error_code == Code::FENCED_LEADER_EPOCH;
        assert_eq!(told.current_leader.leader_epoch, if is_fenced { new } else { -1 });
        (told.error_code, told.diverging_epoch.end_offset)
    };
    assert_eq!(read_on(old, -1), (Code::FENCED_LEADER_EPOCH, -1));
    assert_eq!(read_on(new + 1, -1), (Code::UNKNOWN_LEADER_EPOCH, -1));
    assert_eq!(read_on(new, old), (Code::NONE, 1));
    let asked =
        OffsetForLeaderPartition { partition: 0, current_leader_epoch: new, leader_epoch: old };
    let topics = vec![OffsetForLeaderTopic { topic: "t".into(), partitions: vec![asked] }];
    let ends = client.ask(4, OffsetForLeaderEpochRequest { replica_id: -1, topics });
    assert_eq!(ends.topics[0].partitions[0].end_offset, 1);
}

/// The log has several times as many aborted transactions as one lookup lists, and one that spans
/// more than a list.
#[test]
fn every_aborted_batch_in_a_fetch_of_committed_records_is_named_in_it() {
    let (mut log, mut aborted) = (Written::default(), Vec::new());
    for step in 0..6000 {
        match step {
            2000 => {
                aborted.push((99, log.next));
                log.data(Some((99, 0)), 1);
            }
            4000 => log.marker(99, false),
            _ => {}
        }
        aborted.extend((step % 5 > 0).then_some((step % 3, log.next)));
        log.data(Some((step % 3, 0)), 2);
        log.marker(step % 3, step % 5 == 0);
    }
    let stable = log.next;
    log.data(Some((50, 0)), 1);
    let world = SimShard::create(SEED, &setup()).world;
    world.kill();
    world.write_file_durably(partition_dir(0).join(file_name(0, FileKind::Log)), log.bytes);
    let mut client = Client::of(SimShard::serve(world, &setup(), false));
    let (mut offset, mut named) = (0, Vec::new());
    while offset < stable {
        let request = FetchRequest { isolation_level: 1, ..fetch(&[(0, offset)]) };
        let (batches, told) = client.fetch(request).remove(0);
        let list = told.aborted_transactions.unwrap();
        assert!(told.last_stable_offset == stable && list.len() <= 2048 && !batches.is_empty());
        for header in scan(&batches).map(|batch| batch.header) {
            let begun = (header.producer_id, header.base_offset);
            named.extend(
                list.iter()
                    .map(|one| (one.producer_id, one.first_offset))
                    .find(|one| *one == begun),
            );
            offset = header.next_offset();
        }
    }
    assert!(offset == stable && named == aborted);
}
