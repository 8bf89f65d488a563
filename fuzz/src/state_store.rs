//! Fuzz test of the records of `__consumer_offsets` and `__transaction_state`. Each part of the
//! input is a record: the length of its key in one byte, the key and the value.
//!
//! A record that can be parsed is the same after it was written and parsed again. A server loads
//! them all. It must then have the latest committed offsets, answer requests about each group and
//! transaction, outlive their timeouts, and serve new clients.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use ringlog_engine::format::batch::{Attributes, Codec, assign};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::marker::Marker;
use ringlog_engine::io::sim::World;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::*;
use ringlog_kafka::stored_consumers::*;
use ringlog_kafka::{Code, ITEMS_MAX};
use ringlog_wire::types::Micros;
use uuid::Uuid;

use super::kafka_frames::frame;
use super::parts::{join, split};
use super::server::{Server, plant_log};
use super::shard::{DATA_DIR, ID, batch, partition_dir};

/// The record is in `__transaction_state`.
const TRANSACTION_STATE: u8 = 1;
const TOMBSTONE: u8 = 2;
/// The record is pending until the next marker of its producer.
const PENDING: u8 = 4;
/// The part is a marker in place of a record. It aborts if it is also a `TOMBSTONE`.
const MARKER: u8 = 8;
const OTHER_PRODUCER: u8 = 16;
/// The last bytes of the part are also the values of the headers that ringlog adds.
const HEADERS: u8 = 32;

/// A group, and a partition of the topic `t`.
type OffsetPlace = (String, i32);

/// The model of one offset record, in log order.
struct Commit {
    place: OffsetPlace,
    /// -1 for a tombstone. `None` if the result depends on the time, or on the topic's history.
    offset: Option<i64>,
    pending_for: Option<i64>,
}

#[derive(Default)]
struct StateLogs {
    /// The batches of the two topics, one for each record.
    batches: [Vec<Vec<u8>>; 2],
    commits: Vec<Commit>,
    groups: BTreeSet<String>,
    transactional_ids: BTreeSet<String>,
}

impl StateLogs {
    fn add(&mut self, flags: u8, bytes: &[u8], now: i64) {
        let (topic, is_tombstone) = (flags & TRANSACTION_STATE, flags & TOMBSTONE != 0);
        let producer_id = 1 + i64::from(flags & OTHER_PRODUCER != 0);
        if flags & MARKER != 0 {
            if topic == 0 {
                let is_own = |one: &Commit| one.pending_for == Some(producer_id);
                self.commits.retain(|one| !(is_tombstone && is_own(one)));
                let own = self.commits.iter_mut().filter(|one| is_own(one));
                own.for_each(|one| one.pending_for = None);
            }
            let marker = Marker { producer_id, epoch: 0, commit: !is_tombstone };
            return self.push(topic, marker.encode(0, now).to_vec());
        }
        let Some((&key_len, rest)) = bytes.split_first() else { return };
        let (key, value) = rest.split_at(rest.len().min(key_len.into()));
        let value = (!is_tombstone).then_some(value);
        let (mut builder, pending_for) =
            (BatchBuilder::new(), (flags & PENDING != 0).then_some(producer_id));
        if pending_for.is_some() {
            builder.producer(producer_id, 0, 0);
            builder.attributes(Attributes(0).with_transactional(true));
        }
        let last = |len: usize| Some(&bytes[bytes.len().saturating_sub(len)..]);
        let headers = [(&b"epoch"[..], last(4)), (b"topic", last(16)), (b"last", last(10))];
        let headers = if flags & HEADERS != 0 { &headers[..] } else { &[] };
        builder.append(Some(key), value, headers, now);
        self.push(topic, builder.finish(Codec::None, None).expect("a plain batch").to_vec());
        if topic == 0 {
            self.note_group_record(key, value, pending_for, headers.is_empty());
        } else if let Ok(Some(record)) = TransactionRecord::parse(key, value) {
            let again = TransactionRecord::parse(&record.key(), record.value().as_deref());
            assert_eq!(again, Ok(Some(record.clone())), "written and read, it is another");
            self.transactional_ids.insert(record.id);
        }
    }

    fn push(&mut self, topic: u8, mut batch: Vec<u8>) {
        let log = &mut self.batches[usize::from(topic)];
        assign(&mut batch, log.len() as i64, 0).expect("a whole batch");
        log.push(batch);
    }

    fn note_group_record(
        &mut self,
        key: &[u8],
        value: Option<&[u8]>,
        pending_for: Option<i64>,
        has_no_headers: bool,
    ) {
        if let Ok(Some((group, record))) = ConsumerGroupRecord::parse(key, value, ITEMS_MAX) {
            let (key, value) = record.encode(&group);
            let again = ConsumerGroupRecord::parse(&key, value.as_deref(), ITEMS_MAX);
            assert_eq!(again, Ok(Some((group.clone(), record))), "written and read, it is another");
            self.groups.insert(group);
        }
        let Ok(Some(record)) = GroupRecord::parse(key, value) else { return };
        let again = GroupRecord::parse(&record.key(), record.value().as_deref());
        assert_eq!(again, Ok(Some(record.clone())), "written and read, it is another");
        match record {
            GroupRecord::Group(group, _) => drop(self.groups.insert(group)),
            // No transaction has tombstones, so the server ignores this one.
            GroupRecord::Offset(_, None) if pending_for.is_some() => {}
            GroupRecord::Offset(OffsetKey { group, topic, partition }, stored) => {
                self.groups.insert(group.clone());
                let is_plain = |one: &StoredOffset| {
                    let is_of_topic = [[0; 16], ID.into_bytes()].contains(&one.topic_id);
                    has_no_headers && is_of_topic && one.expire_timestamp == -1
                };
                let offset = stored.map_or(Some(-1), |one| is_plain(&one).then_some(one.offset));
                if topic == "t" && partition == 0 {
                    self.commits.push(Commit { place: (group, partition), offset, pending_for });
                }
            }
        }
    }

    /// The record that stands latest in the log wins. The coordinator may end a pending one.
    fn committed_offsets(&self) -> BTreeMap<&OffsetPlace, Option<i64>> {
        let known = |one: &Commit| one.offset.filter(|_| one.pending_for.is_none());
        self.commits.iter().map(|one| (&one.place, known(one))).collect()
    }
}

fn committed_offset(server: &mut Server, (group, partition): &OffsetPlace) -> i64 {
    let (name, partition_indexes) = ("t".into(), vec![*partition]);
    let topic = OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() };
    let (group_id, topics) = (group.clone(), Some(vec![topic]));
    let response = server.ask(7, OffsetFetchRequest { group_id, topics, ..Default::default() });
    response.topics.first().map_or(-1, |topic| topic.partitions[0].committed_offset)
}

fn describe_all(server: &mut Server, logs: &StateLogs) {
    assert_eq!(server.ask(5, ListGroupsRequest::default()).error_code, Code::NONE);
    assert_eq!(server.ask(2, ListTransactionsRequest::default()).error_code, Code::NONE);
    let groups = logs.groups.iter().cloned().collect();
    server.ask(5, DescribeGroupsRequest { groups, ..Default::default() });
    let transactional_ids = logs.transactional_ids.iter().cloned().collect();
    server.ask(0, DescribeTransactionsRequest { transactional_ids });
}

fn init(id: &str) -> InitProducerIdRequest {
    let (transactional_id, transaction_timeout_ms) = (Some(id.into()), 60_000);
    InitProducerIdRequest { transactional_id, transaction_timeout_ms, ..Default::default() }
}

/// Has a member join each group, and a producer take over each transactional id.
fn disturb_all(server: &mut Server, logs: &StateLogs) {
    for group in &logs.groups {
        let join = JoinGroupRequest {
            group_id: group.clone(),
            session_timeout_ms: 10_000,
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata: vec![] }],
            ..Default::default()
        };
        // The response waits for the stored members, which never rejoin.
        server.call(&frame(3, join, &[]), 5);
        super::consumers::join(server, group);
    }
    for id in &logs.transactional_ids {
        server.ask(5, init(id));
    }
}

fn serves_new_clients(server: &mut Server) {
    let name = "a name that is longer than any key can be ".repeat(7);
    let partitions =
        vec![OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() }];
    let topics = vec![OffsetCommitRequestTopic { name: "t".into(), topic_id: [0; 16], partitions }];
    server.ask(8, OffsetCommitRequest { group_id: name.clone(), topics, ..Default::default() });
    assert_eq!(committed_offset(server, &(name.clone(), 0)), 1, "a new group cannot commit");
    let producer = server.ask(5, init(&name));
    assert!(producer.error_code == Code::NONE && producer.producer_id >= 0, "{producer:?}");
}

pub fn run(input: &[u8]) {
    let (world, mut logs) = (World::new(0), StateLogs::default());
    split(input).into_iter().for_each(|(flags, bytes)| logs.add(flags, bytes, world.wall_ms()));
    plant_log(&world, &partition_dir(0), ID, &batch(&[b"a"]));
    for (id, (name, log)) in
        (1..).zip([OFFSETS_TOPIC, TRANSACTIONS_TOPIC].iter().zip(&logs.batches))
    {
        let dir = Path::new(DATA_DIR).join(format!("{name}-0"));
        plant_log(&world, &dir, Uuid::from_bytes([id; 16]), &log.concat());
    }
    let mut server = Server::start(&world).expect("no record prevents the start");
    for (place, expected) in logs.committed_offsets() {
        let found = committed_offset(&mut server, place);
        assert!(expected.is_none_or(|offset| offset == found), "{place:?}: {found}, {expected:?}");
    }
    describe_all(&mut server, &logs);
    // Requests meet the loaded state before its timeouts in some runs, and after them in others.
    for disturbs in [input.len().is_multiple_of(2), true] {
        if disturbs {
            disturb_all(&mut server, &logs);
        }
        world.advance(Micros::from_ms(3_600_000));
        describe_all(&mut server, &logs);
    }
    serves_new_clients(&mut server);
}

fn part(flags: u8, key: Vec<u8>, value: Option<Vec<u8>>) -> (u8, Vec<u8>) {
    let flags = if value.is_none() { flags | TOMBSTONE } else { flags };
    (flags, [vec![key.len() as u8], key, value.unwrap_or_default()].concat())
}

fn offset_part(flags: u8, stored: Option<StoredOffset>) -> (u8, Vec<u8>) {
    let key = OffsetKey { group: "g".into(), topic: "t".into(), partition: 0 };
    let record = GroupRecord::Offset(key, stored);
    part(flags, record.key(), record.value())
}

/// `number` is the group's generation, and the timeouts of its members.
fn group_part(members: usize, number: i32, timestamp: i64) -> (u8, Vec<u8>) {
    let member = StoredMember {
        member_id: "m".into(),
        group_instance_id: Some("i".into()),
        rebalance_timeout: number,
        session_timeout: number,
        subscription: b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff".to_vec(),
        ..Default::default()
    };
    let stored = StoredGroup {
        protocol_type: "consumer".into(),
        generation: number,
        protocol: Some("range".into()),
        leader: Some("m".into()),
        current_state_timestamp: timestamp,
        members: vec![member; members],
    };
    let record = GroupRecord::Group("g".into(), Some(stored));
    part(0, record.key(), record.value())
}

/// A group with the consumer protocol, whose two members claim the same partitions. `number` is
/// every epoch, a timeout and a partition.
fn consumer_parts(number: i32, assignment_timestamp: i64) -> Vec<(u8, Vec<u8>)> {
    use ConsumerGroupRecord::*;
    let (topic_id, partitions) = (ID.into_bytes(), vec![0, number]);
    let held = vec![StoredAssignedTopic {
        topic_id,
        partitions: partitions.clone(),
        ..Default::default()
    }];
    let topic_partitions = vec![TopicIdPartitions { topic_id, partitions }];
    let target = ConsumerAssignment { topic_partitions };
    let assignment = StoredAssignment {
        member_epoch: number,
        assigned_partitions: held.clone(),
        partitions_pending_revocation: held,
        ..Default::default()
    };
    let member = StoredConsumer {
        instance_id: Some("b".into()),
        subscribed_topic_names: vec!["t".into()],
        rebalance_timeout_ms: number,
        ..Default::default()
    };
    let target_epoch = StoredTargetEpoch { assignment_epoch: number, assignment_timestamp };
    let epoch = StoredGroupEpoch { epoch: number, ..Default::default() };
    let mut records = vec![Epoch(Some(epoch)), TargetEpoch(Some(target_epoch))];
    for id in ["a", "c"] {
        records.push(Member(id.into(), Some(member.clone())));
        records.push(Target(id.into(), Some(target.clone())));
        records.push(Assignment(id.into(), Some(assignment.clone())));
    }
    records.iter().map(|one| one.encode("g")).map(|(key, value)| part(0, key, value)).collect()
}

fn transaction_part(stored: StoredTransaction) -> (u8, Vec<u8>) {
    let record = TransactionRecord { id: "id".into(), value: Some(stored) };
    part(TRANSACTION_STATE, record.key(), record.value())
}

fn transaction(status: TransactionStatus, number: i32, timestamp: i64) -> StoredTransaction {
    let of = |topic: &str| TopicPartitions { topic: topic.into(), partitions: vec![0, number] };
    StoredTransaction {
        producer_id: 1,
        timeout_ms: number,
        status: status as i8,
        partitions: Some(vec![of("t"), of(OFFSETS_TOPIC)]),
        last_update_timestamp: timestamp,
        start_timestamp: timestamp,
        previous_producer_id: 2,
        next_producer_id: 3,
        client_transaction_version: 2,
        ..Default::default()
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    use TransactionStatus::*;
    let now = World::new(0).wall_ms();
    let at = |offset| StoredOffset { offset, commit_timestamp: now, ..Default::default() };
    let (plain, pending) = (|| offset_part(0, Some(at(1))), || offset_part(PENDING, Some(at(2))));
    let other = offset_part(PENDING | OTHER_PRODUCER, Some(at(3)));
    let mut seeds = vec![
        join(&[group_part(1, 10_000, now), plain()]),
        join(&[group_part(0, 1, now), plain(), offset_part(0, None)]),
        join(&[offset_part(HEADERS, Some(StoredOffset { expire_timestamp: now + 9, ..at(5) }))]),
        join(&[offset_part(0, Some(StoredOffset { topic_id: ID.into_bytes(), ..at(5) }))]),
        join(&[plain(), pending(), (MARKER | TOMBSTONE, Vec::new())]),
        join(&[pending(), other, (MARKER | OTHER_PRODUCER, Vec::new()), (MARKER, Vec::new())]),
    ];
    for (number, time) in [(2, now), (i32::MIN, i64::MIN), (i32::MAX, i64::MAX)] {
        seeds.push(join(&consumer_parts(number, time)));
    }
    for status in [Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit] {
        seeds.push(join(&[plain(), pending(), transaction_part(transaction(status, 60_000, now))]));
    }
    // Mutations seldom put an extreme value exactly on a field.
    for (members, status) in [(0, CompleteAbort), (1, Ongoing), (2, PrepareCommit)] {
        for (number, time) in [(i32::MIN, i64::MIN), (i32::MAX, i64::MAX)] {
            let offset = offset_part(0, Some(StoredOffset { commit_timestamp: time, ..at(time) }));
            let state = transaction_part(transaction(status, number, time));
            seeds.push(join(&[group_part(members, number, time), offset, state]));
        }
        let usual = || transaction(status, 60_000, now);
        let last_epoch = StoredTransaction { producer_epoch: i16::MAX, ..usual() };
        let last_id = StoredTransaction { producer_id: i64::MAX, ..usual() };
        seeds.extend([last_epoch, last_id].map(|stored| join(&[transaction_part(stored)])));
    }
    seeds
}
