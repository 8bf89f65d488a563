//! Groups with the consumer protocol: timeouts, memory, scaling, and the loading of their records.

#[path = "../../../../tests/support/member.rs"]
mod member;

use ringlog_kafka::stored::{GroupRecord, StoredGroup};
use ringlog_kafka::stored_consumers::{ConsumerGroupRecord, StoredMatches};

use super::*;
use crate::server::groups::consumer::HeartbeatError;
use crate::server::state_store::NewRecord;
use member::Member;

const SESSION_MS: i64 = 45_000;
const ALL: usize = PARTITIONS as usize;

type RawRecord = (Vec<u8>, Option<Vec<u8>>);

fn send(
    server: &mut Fixture,
    request: ConsumerGroupHeartbeatRequest,
) -> ConsumerGroupHeartbeatResponse {
    let head = RequestHead { api: ConsumerGroupHeartbeatRequest::API, version: 1, correlation: 0 };
    let caller = Caller { shard: ShardId(0), waiter: Waiter(0), head };
    let (mailbox, inbox) = GroupsMailbox::new(MIB);
    mailbox.try_send(Call::new(caller, request.into()).into(), Rights::All).unwrap();
    let queued = inbox.try_recv().unwrap();
    let mut round = Round::new(server.clocks.get(), &mut server.store);
    server.groups.take(queued, &server.log.catalogue, &mut round);
    let Ok(frame) = server.groups.finish_round(round).replies.remove(0).result else {
        server.groups.fail_partition(0, InternalError::storage("a flush has failed"));
        return HeartbeatError(Code::COORDINATOR_NOT_AVAILABLE, String::new()).into();
    };
    head.read_response(&frame).unwrap().try_into().unwrap()
}

/// Returns the number of assigned partitions.
fn beat(server: &mut Fixture, member: &mut Member) -> Result<usize, Code> {
    let response = send(server, member.full());
    if response.error_code != Code::NONE {
        return Err(response.error_code);
    }
    member.take(&response);
    Ok(member.assigned.len())
}

/// Lets the members take the few steps to their targets. They rejoin if they must.
fn settle(server: &mut Fixture, members: &mut [Member]) {
    for _ in 0..5 {
        server.pass(1000, 1000);
        for member in &mut *members {
            beat(server, member).map(drop).unwrap_or_else(|_| member.reset(0));
            member.revoke();
        }
    }
}

fn member(id: &str) -> Member {
    Member::new("g", id, &["t"])
}

fn records(server: &Fixture) -> Vec<RawRecord> {
    let mut all = Vec::new();
    server.store.load(0, &mut |it| all.push((it.key.into(), it.value.map(Vec::from)))).unwrap();
    all
}

fn loaded_from(records: &[RawRecord]) -> Fixture {
    let mut server = Fixture::start(&MemoryLog::new(), 16 * MIB);
    for (key, value) in records {
        server.store.put(0, NewRecord { key, value: value.as_deref(), headers: &[], timestamp: 0 });
    }
    server.store.sync();
    Fixture::start(&server.log, 16 * MIB)
}

/// The types of the records from this one on. Those of tombstones are negative.
fn types_from(server: &Fixture, first: usize) -> Vec<i8> {
    let signed = |(key, value): &RawRecord| key[1] as i8 * if value.is_some() { 1 } else { -1 };
    records(server)[first..].iter().map(signed).collect()
}

#[test]
fn a_member_that_is_silent_or_does_not_revoke_loses_its_partitions_at_its_timeout() {
    for (is_silent, timeout_ms) in [(true, SESSION_MS), (false, 9000)] {
        let (server, mut a, mut b) = (&mut loaded_from(&[]), member("a"), member("b"));
        a.settings.rebalance_timeout_ms = if is_silent { 300_000 } else { 9000 };
        assert_eq!(beat(server, &mut a), Ok(ALL));
        server.pass(20_000, 0);
        assert_eq!((beat(server, &mut b), beat(server, &mut a)), (Ok(0), Ok(ALL / 2)));
        server.pass(timeout_ms - 1, 0);
        assert!(is_silent || send(server, a.bare()).error_code == Code::NONE);
        assert_eq!(beat(server, &mut b), Ok(0));
        server.pass(1, 0);
        assert_eq!(beat(server, &mut b), Ok(ALL));
        assert_eq!(beat(server, &mut a), Err(Code::UNKNOWN_MEMBER_ID));
    }
}

#[test]
fn a_member_whose_removal_may_be_stored_gets_no_new_session() {
    let (server, mut members) = (&mut loaded_from(&[]), [member("silent"), member("healthy")]);
    settle(server, &mut members);
    let [silent, healthy] = &mut members;
    server.pass(SESSION_MS - 1, 0);
    assert_eq!(beat(server, healthy), Ok(ALL / 2));
    server.log.is_poisoned.set(true);
    for _ in 0..2 {
        server.pass(1000, 0);
        server.load();
        assert_eq!(beat(server, healthy), Ok(ALL / 2));
        assert_eq!(beat(server, silent), Err(Code::COORDINATOR_NOT_AVAILABLE));
    }
    server.log.is_poisoned.set(false);
    server.pass(1000, 0);
    server.load();
    assert_eq!(beat(server, silent), Err(Code::UNKNOWN_MEMBER_ID));
    settle(server, &mut members);
    assert_eq!(members.map(|member| member.owned.len()), [ALL / 2; 2]);
}

#[test]
fn retention_spares_matched_topics_and_counts_from_the_last_members_leave() {
    let (mut server, mut a) = (loaded_from(&[]), Member::new("g", "a", &[]));
    assert_eq!(server.commit("g", 1, 0), Code::NONE);
    a.settings.subscribed_topic_regex = Some("t.*".into());
    for _ in 0..20 {
        assert_eq!(beat(&mut server, &mut a), Ok(ALL));
        server.pass(SESSION_MS - 1, DAY_MS);
    }
    let before = records(&server).len();
    server.pass(1, 0);
    let mut server = Fixture::start(&server.log, 16 * MIB);
    server.pass(DAY_MS, 26 * DAY_MS);
    assert_eq!(server.offsets("g"), Ok(vec![7]));
    server.pass(DAY_MS, 2 * DAY_MS);
    assert_eq!(types_from(&server, before), [3, -8, -7, -5, 6, -1, -6, -3]);
}

#[test]
fn offsets_stay_while_their_reader_waits_for_the_change_of_protocol() {
    let (server, mut other) = (&mut loaded_from(&[]), Member::new("g", "a", &["u"]));
    assert_eq!(server.commit("g", 1, 0), Code::NONE);
    let (group_id, protocol_type) = ("g".into(), "consumer".into());
    let join = JoinGroupRequest { group_id, protocol_type, ..Default::default() };
    for (waits, offsets) in [(true, vec![7]), (false, vec![])] {
        for _ in 0..30 {
            beat(server, &mut other).unwrap();
            assert!(!waits || server.ask(3, join.clone()).is_err());
            server.pass(SESSION_MS - 1, DAY_MS);
        }
        assert_eq!(server.offsets("g"), Ok(offsets));
    }
}

#[test]
fn a_successor_inherits_no_topic_that_it_does_not_subscribe_to() {
    let server = &mut loaded_from(&[]);
    for (mut member, count) in [(member("old"), ALL), (Member::new("g", "new", &["u"]), 0)] {
        member.settings.instance_id = Some("i".into());
        assert_eq!(beat(server, &mut member), Ok(count));
        member.reset(-2);
        send(server, member.full());
    }
}

#[test]
fn every_prefix_of_the_records_loads_alike_when_compacted_and_lets_the_group_converge() {
    let (mut server, mut members) = (loaded_from(&[]), ["a", "b", "c"].map(member));
    members[0].settings.instance_id = Some("i".into());
    for (at, epoch) in [(0, -2), (1, -1)] {
        settle(&mut server, &mut members);
        members[at].reset(epoch);
        send(&mut server, members[at].full());
        members[at].settings.member_id.push('2');
    }
    settle(&mut server, &mut members);
    let all = records(&server);
    let describe = DescribeGroupsRequest { groups: vec!["g".into()], ..Default::default() };
    for prefix in (0..=all.len()).map(|len| &all[..len]) {
        // In the order of keys, a partition's new owner may come before its old one.
        let compacted = std::collections::BTreeMap::from_iter(prefix.to_vec());
        let mut server = loaded_from(&Vec::from_iter(compacted.into_iter().rev()));
        assert_eq!(server.ask(5, describe.clone()), loaded_from(prefix).ask(5, describe.clone()));
        let mut members = members.clone();
        for _ in 0..3 {
            server.pass(SESSION_MS / 2, 0);
            settle(&mut server, &mut members);
        }
        let owned = || members.iter().flat_map(|member| &member.owned);
        assert_eq!(
            (owned().count(), std::collections::BTreeSet::from_iter(owned()).len()),
            (ALL, ALL)
        );
        assert!(members.iter().all(|member| member.owned.len() >= ALL / 3));
    }
}

#[test]
fn a_load_deletes_a_brokers_caches_and_what_an_older_version_has_superseded() {
    let mut server = loaded_from(&[]);
    beat(&mut server, &mut member("a")).unwrap();
    let mut all = records(&server);
    all.push(
        ConsumerGroupRecord::Matches("t.*".into(), Some(StoredMatches::default())).encode("g"),
    );
    assert_eq!(types_from(&loaded_from(&all), all.len()), [-16]);
    let classic = StoredGroup { protocol_type: "consumer".into(), ..Default::default() };
    let classic = GroupRecord::Group("g".into(), Some(classic));
    all.push((classic.key(), classic.value()));
    let mut server = loaded_from(&all);
    assert_eq!(types_from(&server, all.len()), [-2, -8, -7, -5, -6, -16, -3, 2]);
    assert!(server.join("g", "", 0).is_ok());
}

#[test]
fn members_of_any_shape_fill_their_budget_and_the_known_ones_continue() {
    const BUDGET: usize = 8 * MIB;
    let names = Vec::from_iter((0..300).map(|at| at.to_string()));
    let names = Vec::from_iter(names.iter().map(String::as_str));
    for (per_group, topics) in [(1, &[][..]), (1, &["t"]), (200, &["t"]), (10, &names)] {
        let (log, mut first) = (MemoryLog::new(), member("first"));
        let (refusal, filling) = counting::measured(|| {
            let server = &mut Fixture::start(&log, BUDGET);
            beat(server, &mut first).unwrap();
            let new = |at| Member::new(&format!("g{}", at / per_group), &format!("m{at}"), topics);
            (0..50_000).find_map(|at| beat(server, &mut new(at)).err())
        });
        assert_eq!(refusal, Some(Code::GROUP_MAX_SIZE_REACHED));
        let (mut server, loading) = counting::measured(|| Fixture::start(&log, BUDGET));
        for peak in [filling.peak_bytes as usize, loading.peak_bytes as usize] {
            assert!((BUDGET / 8..BUDGET / 16 * 9).contains(&peak), "{per_group}: {peak} bytes");
        }
        first.settings.subscribed_topic_regex = Some(".*".into());
        assert_eq!(beat(&mut server, &mut first), Ok(ALL + 1));
    }
}

#[test]
fn a_target_that_exceeds_the_memory_is_assigned_once_it_fits() {
    let (server, mut a) =
        (&mut Fixture::start(&MemoryLog::new(), 8 * MIB), Member::new("g", "a", &[]));
    assert_eq!(beat(server, &mut a), Ok(0));
    let refused = Err(Code::COORDINATOR_LOAD_IN_PROGRESS);
    for (absent_topics, result) in [(2000, refused), (1750, Ok(0)), (0, Ok(ALL))] {
        let names = (0..absent_topics).map(|at| format!("{at:0240}"));
        a.settings.subscribed_topic_names = Some(names.chain(["t".into()]).collect());
        server.pass(1000, 0);
        assert_eq!(beat(server, &mut a), result);
    }
}

/// Allocations stand in for CPU time, because they are the same in each run.
#[test]
fn ten_times_the_members_cost_at_most_twelve_times_the_work() {
    let [few, many] = [500, 5000].map(|count| {
        let server = &mut Fixture::start(&MemoryLog::new(), 256 * MIB);
        let mut members = Vec::from_iter((0..count).map(|at| member(&at.to_string())));
        let calls = counting::measured(|| settle(server, &mut members)).1.calls;
        assert_eq!(members.iter().filter(|member| member.owned.len() == 1).count(), ALL);
        calls
    });
    assert!(many <= 12 * few, "{few} and {many} allocations");
}
