//! Offsets in transactions. The tests play the transaction coordinator: they decide, and write the
//! marker later.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;

use super::*;
use crate::format::batch::{Attributes, Codec};
use crate::format::builder::BatchBuilder;
use crate::io::sim::Prng;
use crate::metadata::catalogue::GaugeValues;

/// OffsetFetch's result for a partition.
type Fetched = Result<i64, Code>;
const UNSTABLE: Fetched = Err(Code::UNSTABLE_OFFSET_COMMIT);

fn request(producer_id: i64, group: &str, offsets: &[(i32, i64)]) -> TxnOffsetCommitRequest {
    let partitions = offsets.iter().map(|&(partition_index, committed_offset)| {
        TxnOffsetCommitRequestPartition { partition_index, committed_offset, ..Default::default() }
    });
    let (name, partitions) = ("t".into(), partitions.collect());
    let topics = vec![TxnOffsetCommitRequestTopic { name, partitions, topic_id: [0; 16] }];
    TxnOffsetCommitRequest { producer_id, group_id: group.into(), topics, ..Default::default() }
}

impl MemoryLog {
    fn append_marker(&self, producer_id: i64, commit: bool) {
        let mut batch = BatchBuilder::new();
        batch.attributes(Attributes(0x30));
        batch.producer(producer_id, 0, -1);
        batch.append(Some(&[0, 0, 0, commit.into()]), Some(&[0; 6]), &[], 1);
        self.append(batch.finish(Codec::None, None).unwrap().to_vec());
    }
}

impl Fixture {
    /// Returns the first error.
    fn send(&mut self, request: TxnOffsetCommitRequest) -> Code {
        let results = self.ask(3, request).unwrap().topics.remove(0).partitions;
        results
            .iter()
            .map(|one| one.error_code)
            .find(|code| *code != Code::NONE)
            .unwrap_or_default()
    }

    fn pend(&mut self, producer_id: i64, group: &str, partition: i32, offset: i64) {
        assert_eq!(self.send(request(producer_id, group, &[(partition, offset)])), Code::NONE);
    }

    fn end(&mut self, producer_id: i64, commit: bool) {
        self.groups.end_transaction(producer_id, 0, commit);
        self.log.append_marker(producer_id, commit);
    }

    /// Asks for a partition by name, and checks that a request for all partitions agrees.
    fn fetch(&mut self, group: &str, partition: i32, require_stable: bool) -> Fetched {
        let (name, partition_indexes) = ("t".into(), vec![partition]);
        let named = vec![OffsetFetchRequestTopic { name, partition_indexes, topic_id: [0; 16] }];
        let [named, all] = [Some(named), None].map(|topics| {
            let group_id = group.into();
            let request = OffsetFetchRequest { group_id, topics, require_stable, groups: vec![] };
            let topics = self.ask(7, request).unwrap().topics.into_iter();
            match topics.flat_map(|one| one.partitions).find(|one| one.partition_index == partition)
            {
                Some(one) if one.error_code != Code::NONE => Err(one.error_code),
                found => Ok(found.map_or(-1, |one| one.committed_offset)),
            }
        });
        assert_eq!(named, all);
        named
    }

    fn delete_topic(&mut self, id: u8) {
        let mut round = Round::new(self.clocks.get(), &mut self.store);
        self.groups
            .delete_topics(vec![DeletedTopic { name: "t".into(), id: [id; 16] }], &mut round);
        round.finish();
        self.groups.take_purged_topics();
    }

    fn fail_and_reload(&mut self) {
        self.groups.fail_partition(0, InternalError::storage("an append has failed"));
        self.pass(1000, 0);
        assert!(self.groups.load(&self.store, &self.log.catalogue, &|| self.clocks.get()));
    }
}

/// The producer while its transaction is open, and the offset or -1 for a tombstone.
type ModelRecord = (Option<i64>, i64);

/// Each key's records in log order, without aborted ones. Compaction keeps the last one that has no
/// producer.
#[derive(Default)]
struct Model(BTreeMap<(&'static str, i32), Vec<ModelRecord>>);

impl Model {
    fn write(&mut self, key: (&'static str, i32), producer_id: Option<i64>, offset: i64) {
        self.0.entry(key).or_default().push((producer_id, offset));
    }

    fn delete_if(&mut self, is_gone: impl Fn((&str, i32), bool) -> bool) {
        for (key, records) in &mut self.0 {
            if is_gone(*key, records.last().is_some_and(|(open, _)| open.is_some())) {
                records.push((None, -1));
            }
        }
    }

    fn end(&mut self, producer_id: i64, commit: bool) {
        for records in self.0.values_mut() {
            records
                .retain_mut(|(open, _)| open.take_if(|id| *id == producer_id).is_none() || commit);
        }
    }

    fn check(&self, server: &mut Fixture, context: &str) {
        for (&(group, partition), records) in &self.0 {
            let last = records.iter().rfind(|(open, _)| open.is_none());
            let committed = Ok(last.map_or(-1, |(_, offset)| *offset));
            let is_open = records.last().is_some_and(|(open, _)| open.is_some());
            let found = [false, true].map(|stable| server.fetch(group, partition, stable));
            let expected = [committed, if is_open { UNSTABLE } else { committed }];
            assert_eq!(found, expected, "{context}: {group} {partition} {records:?}");
        }
    }
}

#[test]
fn memory_and_every_reload_show_the_offset_that_stands_last_in_the_log() {
    for seed in 0..8 {
        let (log, mut model, mut random) = (MemoryLog::new(), Model::default(), Prng::new(seed));
        let mut server = Fixture::start(&log, 16 * MIB);
        // These transactions are decided, and their markers are not in the log yet.
        let mut prepared = BTreeMap::new();
        for step in 100..250 {
            let key @ (group, partition) =
                (["a", "b"][random.below(2) as usize], random.below(2) as i32);
            let (producer, action) = (random.below(3) as i64, random.below(24));
            match action {
                0..18 if prepared.contains_key(&producer) => {
                    log.append_marker(producer, prepared.remove(&producer).unwrap());
                }
                0..13 => {
                    server.pend(producer, group, partition, step);
                    model.write(key, Some(producer), step);
                }
                13..18 => {
                    prepared.insert(producer, action < 16);
                    server.groups.end_transaction(producer, 0, action < 16);
                    model.end(producer, action < 16);
                }
                18 => {
                    assert_eq!(server.commit(group, 1, 5), Code::NONE);
                    model.write((group, 0), None, 7);
                }
                19 => {
                    let partitions =
                        vec![OffsetDeleteRequestPartition { partition_index: partition }];
                    let topics = vec![OffsetDeleteRequestTopic { name: "t".into(), partitions }];
                    server.ask(0, OffsetDeleteRequest { group_id: group.into(), topics }).unwrap();
                    model.delete_if(|other, _| other == key);
                }
                20 => {
                    server
                        .ask(2, DeleteGroupsRequest { groups_names: vec![group.into()] })
                        .unwrap();
                    model.delete_if(|(other, _), _| other == group);
                }
                21 => {
                    // The topic has id 2; the other id is that of an earlier topic of its name.
                    server.delete_topic(2 + partition as u8);
                    model.delete_if(|_, _| partition == 0);
                }
                22 => {
                    server.pass(DAY_MS, 8 * DAY_MS);
                    model.delete_if(|_, is_open| !is_open);
                }
                _ => {
                    server.fail_and_reload();
                    prepared.iter().for_each(|(id, to)| server.groups.end_transaction(*id, 0, *to));
                }
            }
            model.check(&mut server, &format!("seed {seed}, step {step}, action {action}"));
            if step % 10 == 0 {
                let mut restarted = Fixture::start(&log, 16 * MIB);
                prepared.iter().for_each(|(id, to)| restarted.groups.end_transaction(*id, 0, *to));
                model.check(&mut restarted, &format!("seed {seed}, restart at step {step}"));
            }
        }
    }
}

#[test]
fn pending_offsets_keep_their_group_from_expiring() {
    let mut server = Fixture::start(&MemoryLog::new(), 16 * MIB);
    server.commit("old", 2, 0);
    ["old", "new"].iter().for_each(|group| server.pend(5, group, 0, 9));
    server.pass(DAY_MS, 8 * DAY_MS);
    assert_eq!(server.offsets("old"), Ok(vec![7]), "its tombstone would delete the pending one");
    assert_eq!(server.ask(4, ListGroupsRequest::default()).unwrap().groups.len(), 2);
    server.end(5, true);
    let mut restarted = Fixture::start(&server.log, 16 * MIB);
    assert_eq!(["old", "new"].map(|group| restarted.fetch(group, 0, true)), [Ok(9), Ok(9)]);
}

#[test]
fn a_marker_ends_only_the_offsets_of_its_own_producer_and_partition() {
    let mut server = Fixture::start(&MemoryLog::new(), 16 * MIB);
    server.pend(5, "g", 0, 9);
    server.groups.end_transaction(5, 1, true);
    server.groups.end_transaction(4, 0, true);
    assert_eq!(server.fetch("g", 0, true), UNSTABLE);
    server.end(5, false);
    assert_eq!(server.ask(4, ListGroupsRequest::default()).unwrap().groups, []);
}

#[test]
fn a_producer_that_names_a_member_is_fenced_with_it() {
    let mut server = Fixture::start(&MemoryLog::new(), 16 * MIB);
    let member = server.join("g", "", 0).unwrap();
    let cases = [
        ("g", "stranger", 1, Code::UNKNOWN_MEMBER_ID),
        ("g", "", 1, Code::UNKNOWN_MEMBER_ID),
        ("g", &member, 0, Code::ILLEGAL_GENERATION),
        ("g", &member, -1, Code::ILLEGAL_GENERATION),
        ("gone", &member, 1, Code::ILLEGAL_GENERATION),
        ("", "", -1, Code::INVALID_GROUP_ID),
        ("g", &member, 1, Code::NONE),
        ("g", "", -1, Code::NONE),
    ];
    for (partition, (group, member, generation_id_or_member_epoch, code)) in (0..).zip(cases) {
        let (member_id, offsets) = (member.into(), request(5, group, &[(partition, 9)]));
        let request =
            TxnOffsetCommitRequest { member_id, generation_id_or_member_epoch, ..offsets };
        assert_eq!(server.send(request), code, "case {partition}");
    }
    server.end(5, true);
    assert_eq!(server.offsets("g"), Ok(vec![9, 9]));
}

#[test]
fn pending_offsets_stay_within_the_budget_load_again_and_free_their_memory() {
    const BUDGET: usize = 8 * MIB;
    let (log, offsets) = (MemoryLog::new(), Vec::from_iter((0..PARTITIONS).map(|at| (at, 9))));
    let fill = |server: &mut Fixture| {
        let mut add = |id: i64| server.send(request(id, &format!("g{}", id / 2), &offsets));
        (0..).take_while(|id| add(*id) == Code::NONE).count() as i64
    };
    let (count, filling) = counting::measured(|| fill(&mut Fixture::start(&log, BUDGET)));
    let (mut server, loading) = counting::measured(|| Fixture::start(&log, BUDGET));
    for peak in [filling.peak_bytes as usize, loading.peak_bytes as usize] {
        assert!((BUDGET / 8..BUDGET / 16 * 9).contains(&peak), "{peak} bytes");
    }
    assert_eq!(server.ask(4, ListGroupsRequest::default()).unwrap().error_code, Code::NONE);
    assert_eq!(server.fetch("g0", 0, true), UNSTABLE);
    (0..=count).for_each(|id| server.end(id, false));
    assert_eq!(fill(&mut server), count);
}

#[test]
fn when_memory_is_full_transactions_still_advance_known_offsets() {
    let mut server = Fixture::start(&MemoryLog::new(), 8 * MIB);
    (0..).take_while(|at| server.commit(&format!("g{at}"), PARTITIONS, 0) == Code::NONE).count();
    assert_eq!(server.send(request(5, "new", &[(0, 9)])), Code::INVALID_COMMIT_OFFSET_SIZE);
    for offset in 10..20 {
        let offsets = Vec::from_iter((0..200).map(|partition| (partition, offset)));
        assert_eq!(server.send(request(5, "g0", &offsets)), Code::NONE);
        server.end(5, true);
    }
    assert_eq!(server.fetch("g0", 199, true), Ok(19));
}

#[test]
fn a_second_pass_of_a_load_does_not_end_an_open_transaction_with_an_old_marker() {
    let log = MemoryLog::new();
    let mut large = Fixture::start(&log, 64 * MIB);
    large.pend(5, "a", 0, 8);
    large.end(5, true);
    large.pend(5, "a", 0, 9);
    let names: Vec<String> = (0..30).map(|at| format!("g{at}")).collect();
    names.iter().for_each(|name| assert_eq!(large.commit(name, 60, 4000), Code::NONE));
    large.ask(2, DeleteGroupsRequest { groups_names: names[..29].to_vec() }).unwrap();
    let mut small = Fixture::start(&log, 8 * MIB);
    assert_eq!(small.fetch("g29", 0, true), Ok(7));
    assert_eq!([false, true].map(|stable| small.fetch("a", 0, stable)), [Ok(8), UNSTABLE]);
}

#[test]
fn offsets_of_transactions_follow_a_truncation_whether_or_not_they_have_ended() {
    let log = MemoryLog::new();
    let gauges = |at: usize| &log.catalogue.topic("t").unwrap().partitions[at].gauges;
    let mut server = Fixture::start(&log, 16 * MIB);
    for at in 0..2 {
        gauges(at).publish(GaugeValues { staged: 100, ..GaugeValues::default() });
        server.pend(at as i64, "g", at as i32, 100);
        gauges(at).epoch.store(1, Relaxed);
    }
    server.end(0, true);
    let mut restarted = Fixture::start(&log, 16 * MIB);
    restarted.end(1, true);
    assert_eq!(restarted.offsets("g"), Ok(vec![EPOCH_END; 2]));
}
