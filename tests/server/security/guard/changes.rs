//! Rights and topics that change while connections stay open.

use std::io::Write;

use ringlog_wire::protocol::stats::{StatsRequest, StatsResponse, flags};
use ringlog_wire::protocol::topics::DeleteRequest;

use super::*;
use crate::support::wait::wait_until;

fn fetches_parked(admin: &mut Peer) -> u64 {
    let request = native(&StatsRequest { flags: flags::COUNTERS, partitions_max: None });
    let frame = admin.call(&request).unwrap();
    let counters = StatsResponse::parse(&frame[BODY_AT..]).unwrap().counters;
    counters.iter().find(|one| one.name.contains("parked")).unwrap().value
}

#[test]
fn a_waiting_fetch_gets_no_record_after_a_revocation() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (topic, mut admin) = (guarded.create("t"), guarded.native("admin"));
    guarded.set_rights(&[right(READ, TOPIC, "t")]);
    let mut peers = [guarded.native("alice"), guarded.kafka("alice"), guarded.kafka("alice")];
    peers[0].0.write_all(&native_fetch(topic.handle, 60_000)).unwrap();
    // The first has no session, and the second creates one.
    for (peer, session_epoch) in peers[1..].iter_mut().zip([-1, 0]) {
        let (max_wait_ms, min_bytes) = (60_000, 1);
        peer.send(13, FetchRequest { max_wait_ms, min_bytes, session_epoch, ..kafka_fetch(topic) });
    }
    wait_until("all fetches wait", || fetches_parked(&mut admin) == 3);
    guarded.set_rights(&[]);
    assert_eq!(native_error(&admin.call(&native_produce(topic.handle)).unwrap()), 0);
    assert_eq!(native_error(&peers[0].next().unwrap()), 29);
    for peer in &mut peers[1..] {
        let partition = &peer.receive::<FetchRequest>(13).responses[0].partitions[0];
        assert_eq!((partition.error_code.0, partition.records.len), (29, 0));
    }
}

#[test]
fn a_fetch_session_belongs_to_its_user() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let request = FetchRequest { session_epoch: 0, ..kafka_fetch(guarded.create("t")) };
    let session_id = guarded.admin.ask(12, request).session_id;
    let next = |session_epoch| FetchRequest { session_id, session_epoch, ..Default::default() };
    let mut alice = guarded.kafka("alice");
    assert_eq!(alice.ask(12, next(1)).error_code, Code::FETCH_SESSION_ID_NOT_FOUND);
    // This would close the session.
    alice.ask(12, next(-1));
    let continued = guarded.kafka("admin").ask(12, next(1));
    assert_eq!((continued.error_code, continued.session_id), (Code::NONE, session_id));
}

/// Topics are deleted and created in turn, so handles and cache entries pass from one to another.
#[test]
fn verdicts_follow_random_changes_of_rules_and_topics_across_restarts() {
    const NAMES: [&str; 3] = ["a", "ab", "b"];
    let mut random = ringlog_engine::io::sim::Prng::new(35);
    let mut pick = |count: usize| random.below(count as u64) as usize;
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (mut topics, mut rules) = (NAMES.map(|name| guarded.create(name)), Vec::new());
    let (mut own, mut kafka) = (guarded.native("alice"), guarded.kafka("alice"));
    let mut outcomes = [0; 2];
    for step in 1..=60 {
        if step % 20 == 0 {
            guarded.server.restart(|_| {});
            guarded.admin = guarded.kafka("admin");
            (own, kafka) = (guarded.native("alice"), guarded.kafka("alice"));
        }
        if step % 20 == 0 || pick(5) == 0 {
            let mut admin = guarded.native("admin");
            topics.iter().for_each(|t| drop(admin.call(&native(&DeleteRequest { name: t.name }))));
            topics.rotate_left(1);
            topics = topics.map(|topic| guarded.create(topic.name));
        } else {
            rules.push(AclCreation {
                resource_pattern_type: [3, 4][pick(2)],
                permission_type: [DENY, 3, 3, 3][pick(4)],
                ..right([READ, WRITE, ALL][pick(3)], TOPIC, NAMES[pick(3)])
            });
            rules.retain(|_| pick(5) > 0);
            guarded.set_rights(&rules);
        }
        for topic in topics {
            let expected = |operation| if allows(&rules, operation, topic.name) { 0 } else { 29 };
            let mut error = |frame: Vec<u8>| native_error(&own.call(&frame).unwrap());
            assert_eq!(error(native_produce(topic.handle)), expected(WRITE), "step {step}");
            assert_eq!(error(native_fetch(topic.handle, 0)), expected(READ), "step {step}");
            let fetched = kafka.ask(12 + pick(2) as i16, kafka_fetch(topic));
            assert_eq!(fetched.responses[0].partitions[0].error_code.0, expected(READ), "{step}");
            outcomes[usize::from(expected(READ) == 0)] += 1;
        }
    }
    assert!(outcomes.iter().all(|count| *count >= 20), "{outcomes:?}");
}

/// The model: some binding matches, and none that matches denies.
fn allows(rules: &[AclCreation], operation: i8, topic: &str) -> bool {
    let covers = |rule: &&AclCreation| match rule.resource_pattern_type {
        3 => topic == rule.resource_name,
        _ => topic.starts_with(&rule.resource_name),
    };
    let mut matching =
        rules.iter().filter(covers).filter(|r| [ALL, operation].contains(&r.operation));
    matching.clone().next().is_some() && matching.all(|rule| rule.permission_type != DENY)
}
