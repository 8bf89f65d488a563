//! Groups with the consumer protocol (KIP-848). Their timeouts, memory and records are tested in
//! `src/server/groups/tests`, their ACLs in `security/guard`.

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::{OFFSETS, commit, commit_request, fetch, run, run_command};
use crate::kafka::settings::described;
use crate::kafka::{Peer, Served};
use crate::support::member::Member;
use crate::support::process::ringlog;
use crate::support::wait::wait_until;
use crate::transactions::{Protocol, Transactor, stable_offset};

fn start() -> (Served, Peer) {
    let served = Served::new(&["--group-session-timeout=1h"]);
    let peer = served.connect(0);
    (served, peer)
}

fn member(id: &str) -> Member {
    Member::new("g", id, &["t"])
}

fn with_instance(id: &str) -> Member {
    let mut member = member(id);
    member.settings.instance_id = Some("instance".into());
    member
}

/// Sends a full heartbeat. Returns the indexes of the assigned partitions.
fn beat(peer: &mut Peer, member: &mut Member) -> Vec<i32> {
    member.take(&peer.ask(1, member.full()));
    member.assigned.iter().map(|(_, index)| *index).collect()
}

fn error(peer: &mut Peer, member: &Member) -> Code {
    peer.ask(1, member.full()).error_code
}

fn leave(peer: &mut Peer, member: &mut Member, epoch: i32) {
    member.reset(epoch);
    assert_eq!(peer.ask(1, member.bare()).member_epoch, epoch);
}

fn describe(peer: &mut Peer) -> DescribedConsumerGroup {
    let request =
        ConsumerGroupDescribeRequest { group_ids: vec!["g".into()], ..Default::default() };
    peer.ask(1, request).groups.remove(0)
}

/// Sends heartbeats until the group is stable. Returns each member's number of partitions.
fn settle<const N: usize>(peer: &mut Peer, mut members: [&mut Member; N]) -> [usize; N] {
    wait_until("a stable group", || {
        for member in &mut members {
            member.revoke();
            beat(peer, member);
        }
        describe(peer).group_state == "Stable"
    });
    members.map(|member| member.owned.len())
}

/// `a` has all four partitions, and was told to revoke the two that `b` awaits.
fn in_revocation(peer: &mut Peer) -> (Member, Member) {
    let (mut a, mut b) = (member("a"), member("b"));
    assert_eq!(beat(peer, &mut a), [0, 1, 2, 3]);
    assert_eq!(beat(peer, &mut b), [0; 0]);
    assert_eq!(beat(peer, &mut a), [0, 1]);
    (a, b)
}

fn commit_as(peer: &mut Peer, version: i16, member: &Member, partition: i32) -> Code {
    let mut request = commit_request("g", "t", 7);
    request.member_id.clone_from(&member.settings.member_id);
    request.generation_id_or_member_epoch = member.epoch();
    request.topics[0].partitions[0].partition_index = partition;
    peer.ask(version, request).topics[0].partitions[0].error_code
}

fn classic_join(protocol_type: &str) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: "g".into(),
        session_timeout_ms: 600_000,
        protocol_type: protocol_type.into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata: Vec::new() }],
        ..Default::default()
    }
}

fn stored_records(served: &Served) -> i64 {
    served.server.client().describe_topic(OFFSETS).unwrap().partitions[0].staged
}

#[test]
fn a_partition_is_granted_only_after_its_owner_has_revoked_it_also_across_a_kill() {
    let (served, mut peer) = start();
    let (mut a, mut b) = in_revocation(&mut peer);
    let served = served.killed_and_restarted();
    let peer = &mut served.connect(1);
    a.take(&peer.ask(1, a.bare()));
    assert_eq!((beat(peer, &mut a), beat(peer, &mut b)), (vec![0, 1], vec![]));
    assert_eq!(describe(peer).group_state, "Reconciling");
    assert!(a.epoch() < b.epoch());
    a.revoke();
    assert_eq!((beat(peer, &mut a), beat(peer, &mut b)), (vec![0, 1], vec![2, 3]));
    leave(peer, &mut a, -1);
    assert_eq!(describe(peer).group_state, "Assigning");
    assert_eq!(beat(peer, &mut b), [0, 1, 2, 3]);
}

/// librdkafka takes the interval as its timeout, and its bindings choose their own names.
#[test]
fn a_waiting_member_gets_a_short_interval_only_if_its_client_is_known_to_tolerate_it() {
    let (served, peer) = &mut start();
    let (mut a, mut b) = in_revocation(peer);
    let interval_ms = |software: &str, member: &Member| {
        let (mut peer, client_software_name) = (served.connect(0), software.into());
        peer.ask(3, ApiVersionsRequest { client_software_name, ..Default::default() });
        peer.ask(1, member.full()).heartbeat_interval_ms
    };
    let clients = ["apache-kafka-java", "kgo", "librdkafka", "confluent-kafka-python", "unknown"];
    assert_eq!(clients.map(|name| interval_ms(name, &b)), [1000, 1000, 5000, 5000, 5000]);
    assert_eq!(peer.ask(1, b.bare()).heartbeat_interval_ms, 5000);
    settle(peer, [&mut a, &mut b]);
    assert_eq!(clients.map(|name| interval_ms(name, &b)), [5000; 5]);
}

#[test]
fn a_partition_is_described_as_its_holders_until_it_is_revoked() {
    let (served, peer) = &mut start();
    let (mut a, mut b) = in_revocation(peer);
    let expect = |peer: &mut Peer, wanted: [&str; 4]| {
        let members = describe(peer).members;
        let holders = members.iter().flat_map(|member| {
            let topics = member.assignment.topic_partitions.iter();
            topics.flat_map(|it| &it.partitions).map(|index| (*index, &*member.member_id))
        });
        assert_eq!(Vec::from_iter(holders), Vec::from_iter((0..).zip(wanted)));
        let printed = run(served, &["groups", "g", "--json"], b"");
        let group: serde_json::Value = serde_json::from_str(&printed).unwrap();
        let rows = group["partitions"].as_array().unwrap();
        assert_eq!(Vec::from_iter(rows.iter().map(|row| row["member"].clone())), wanted);
    };
    expect(peer, ["a", "a", "a", "a"]);
    settle(peer, [&mut a, &mut b]);
    expect(peer, ["a", "a", "b", "b"]);
}

#[test]
fn a_steady_group_writes_and_moves_nothing_despite_restarts_and_other_topics() {
    let (served, mut peer) = start();
    served.server.client().create_topic("seven", 7, &[]).unwrap();
    let mut members = ["c", "b", "a"].map(|id| Member::new("g", id, &[]));
    members.iter_mut().for_each(|it| it.settings.subscribed_topic_regex = Some("s.*".into()));
    assert_eq!(settle(&mut peer, members.each_mut()).iter().sum::<usize>(), 7);
    let before = (stored_records(&served), describe(&mut peer));
    let served = served.killed_and_restarted();
    let peer = &mut served.connect(0);
    for name in ["u", "v"] {
        settle(peer, members.each_mut());
        served.server.client().create_topic(name, 1, &[]).unwrap();
        assert!(members.iter().all(|it| peer.ask(1, it.bare()).assignment.is_none()));
    }
    assert_eq!((stored_records(&served), describe(peer)), before);
}

#[test]
fn a_change_with_more_records_than_fit_into_one_batch_is_stored() {
    let (served, mut peer) = start();
    assert_eq!(commit(&mut peer, "g", "t", 1), Code::NONE);
    served.server.client().alter_topic(OFFSETS, &[("segment.bytes", Some("1024"))]).unwrap();
    assert_eq!(beat(&mut peer, &mut member(&"a".repeat(500))).len(), 4);
}

#[test]
fn a_member_can_rejoin_in_every_state() {
    let (_served, peer) = &mut start();
    let (mut a, mut b) = in_revocation(peer);
    let mut rejoin = |member: &mut Member| {
        member.settings.member_epoch += 5;
        assert_eq!(error(peer, member), Code::FENCED_MEMBER_EPOCH);
        member.reset(0);
        beat(peer, member)
    };
    assert_eq!(rejoin(&mut b), [0; 0], "while it waits");
    assert_eq!(rejoin(&mut a), [0, 1], "while it revokes");
    assert_eq!((rejoin(&mut a), rejoin(&mut b)), (vec![0, 1], vec![2, 3]));
    // A restored copy may lack the group. GROUP_ID_NOT_FOUND would be fatal for librdkafka.
    a.settings.group_id = "unknown".into();
    assert_eq!(error(peer, &a), Code::UNKNOWN_MEMBER_ID);
    a.reset(0);
    assert_eq!(beat(peer, &mut a).len(), 4);
}

#[test]
fn a_join_with_only_a_subscription_gets_an_error_that_librdkafka_survives() {
    let ((_served, peer), mut a) = (&mut start(), member("a"));
    let mut join = a.bare();
    join.subscribed_topic_names = Some(vec!["t".into()]);
    assert_eq!(peer.ask(1, join).error_code, Code::FENCED_MEMBER_EPOCH);
    assert_eq!(beat(peer, &mut a).len(), 4);
}

#[test]
fn lost_responses_fence_nobody_but_a_claim_to_lost_partitions_does() {
    let (_served, peer) = &mut start();
    let (mut a, _) = in_revocation(peer);
    let zombie = a.clone();
    a.revoke();
    for id in ["x", "y", "z"] {
        let lost = peer.ask(1, a.full());
        assert!(lost.member_epoch > a.epoch() && lost.assignment.is_some(), "{lost:?}");
        assert_eq!(peer.ask(1, a.bare()), lost);
        beat(peer, &mut Member::new("g", id, &[]));
    }
    assert_eq!(error(peer, &zombie), Code::FENCED_MEMBER_EPOCH);
    assert_eq!(beat(peer, &mut a), [0, 1]);
}

/// After a timeout, librdkafka continues with bare heartbeats on a new connection.
#[test]
fn a_grant_whose_response_was_lost_is_sent_again_before_it_is_revoked() {
    let (served, peer) = &mut start();
    let (mut a, mut b) = in_revocation(peer);
    a.revoke();
    beat(peer, &mut a);
    let lost = peer.ask(1, b.bare());
    assert_eq!(peer.ask(1, b.bare()), lost);
    for id in ["c", "d"] {
        beat(peer, &mut member(id));
    }
    let peer = &mut served.connect(0);
    b.take(&peer.ask(1, b.bare()));
    assert_eq!((b.assigned.len(), beat(peer, &mut b).len()), (2, 1));
}

#[test]
fn a_position_in_a_deleted_topic_is_acked_but_not_committed_to_its_successor() {
    let ((served, peer), mut a) = (&mut start(), member("a"));
    beat(peer, &mut a);
    served.server.client().delete_topic("t").unwrap();
    served.server.client().create_topic("t", 1, &[]).unwrap();
    assert_eq!(commit_as(peer, 9, &a, 0), Code::NONE);
    wait_until("the revocation", || beat(peer, &mut a).is_empty());
    assert_eq!([0, 3].map(|partition| commit_as(peer, 9, &a, partition)), [Code::NONE; 2]);
    assert_eq!(commit_as(peer, 9, &a, 4), Code::UNKNOWN_TOPIC_OR_PARTITION);
    assert_eq!((settle(peer, [&mut a]), fetch(served, "g", "t")), ([1], Ok(-1)));
    assert_eq!((commit_as(peer, 9, &a, 0), fetch(served, "g", "t")), (Code::NONE, Ok(7)));
}

#[test]
fn a_deleted_topic_changes_neither_the_fencing_nor_the_commits_of_other_topics() {
    let ((served, peer), mut a) = (&mut start(), Member::new("g", "a", &["t", "gone"]));
    served.server.client().create_topic("gone", 1, &[]).unwrap();
    beat(peer, &mut a);
    let old = a.clone();
    a.settings.subscribed_topic_names = Some(vec!["gone".into()]);
    assert_eq!(settle(peer, [&mut a]), [1]);
    served.server.client().delete_topic("gone").unwrap();
    assert_eq!(commit_as(peer, 9, &old, 0), Code::STALE_MEMBER_EPOCH);
    assert_eq!(commit_as(peer, 9, &a, 3), Code::NONE);
    let request = OffsetFetchRequest { group_id: "g".into(), topics: None, ..Default::default() };
    let stored = peer.ask(7, request).topics.remove(0).partitions;
    assert_eq!(Vec::from_iter(stored.iter().map(|it| it.partition_index)), [3]);
}

#[test]
fn a_member_commits_its_other_topics_while_it_holds_a_deleted_one() {
    let ((served, peer), mut a) = (&mut start(), Member::new("g", "a", &["t", "gone"]));
    served.server.client().create_topic("gone", 1, &[]).unwrap();
    assert_eq!(beat(peer, &mut a).len(), 5);
    served.server.client().delete_topic("gone").unwrap();
    assert_eq!((commit_as(peer, 9, &a, 0), fetch(served, "g", "t")), (Code::NONE, Ok(7)));
}

#[test]
fn a_full_heartbeat_gets_the_assignment_and_a_mere_acknowledgement_does_not() {
    let ((_served, peer), mut a) = (&mut start(), member("a"));
    beat(peer, &mut a);
    let mut ack = a.bare();
    ack.topic_partitions = a.full().topic_partitions;
    assert_eq!(peer.ask(1, ack).assignment, None);
    assert_ne!(peer.ask(1, a.full()).assignment, None);
}

#[test]
fn a_static_members_successor_inherits_its_partitions_without_a_rebalance() {
    let (served, mut peer) = start();
    let (mut first, mut other, peer) = (with_instance("1"), member("other"), &mut peer);
    // The response to its first join is lost.
    assert_eq!(error(peer, &first), Code::NONE);
    assert_eq!(settle(peer, [&mut first, &mut other]), [2, 2]);
    let (zombie, mut second) = (first.clone(), with_instance("2"));
    assert_eq!(error(peer, &second), Code::UNRELEASED_INSTANCE_ID);
    leave(peer, &mut first, -2);
    assert_eq!((beat(peer, &mut other), beat(peer, &mut second)), (vec![2, 3], vec![0, 1]));
    assert_eq!(error(peer, &zombie), Code::FENCED_INSTANCE_ID);
    // After a restart, the server cannot know at first whether the holder is alive.
    let served = served.killed_and_restarted();
    let peer = &mut served.connect(0);
    assert_eq!(error(peer, &with_instance("3")), Code::COORDINATOR_LOAD_IN_PROGRESS);
    assert_eq!(beat(peer, &mut second), [0, 1]);
    assert_eq!(error(peer, &with_instance("3")), Code::UNRELEASED_INSTANCE_ID);
    assert_eq!(describe(peer).group_epoch, zombie.epoch());
    let group_instance_id = Some("instance".into());
    let members = vec![MemberIdentity { group_instance_id, ..Default::default() }];
    peer.ask(5, LeaveGroupRequest { group_id: "g".into(), members, ..Default::default() });
    assert_eq!(beat(peer, &mut other), [0, 1, 2, 3]);
}

#[test]
fn at_an_old_epoch_kept_partitions_commit_and_others_fail() {
    let (served, mut peer) = start();
    let (mut a, mut b) = in_revocation(&mut peer);
    let old = a.clone();
    assert_eq!(commit_as(&mut peer, 9, &old, 3), Code::NONE);
    settle(&mut peer, [&mut a, &mut b]);
    assert_eq!(commit_as(&mut peer, 9, &old, 3), Code::STALE_MEMBER_EPOCH);
    leave(&mut peer, &mut b, -1);
    assert_eq!(settle(&mut peer, [&mut a]), [4]);
    let served = served.killed_and_restarted();
    let peer = &mut served.connect(0);
    assert_eq!(commit_as(peer, 9, &old, 3), Code::STALE_MEMBER_EPOCH, "it was away meanwhile");
    assert_eq!(commit_as(peer, 9, &old, 0), Code::NONE);
    assert_eq!(commit_as(peer, 8, &a, 0), Code::UNSUPPORTED_VERSION);
    assert_eq!(commit(peer, "g", "t", 1), Code::UNKNOWN_MEMBER_ID);
    assert_eq!(fetch(&served, "g", "t"), Ok(7));
    for (member_epoch, code) in [(a.epoch(), Code::NONE), (old.epoch(), Code::STALE_MEMBER_EPOCH)] {
        let (group_id, member_id) = ("g".into(), Some("a".into()));
        let groups =
            vec![OffsetFetchRequestGroup { group_id, member_id, member_epoch, topics: None }];
        let response = peer.ask(9, OffsetFetchRequest { groups, ..Default::default() });
        assert_eq!(response.groups[0].error_code, code);
    }
}

#[test]
fn a_transaction_is_fenced_like_the_member_that_it_names() {
    let (served, peer) = &mut start();
    let (mut a, mut b) = in_revocation(peer);
    let (old_epoch, topic_id) = (a.epoch(), a.owned.first().unwrap().0);
    settle(peer, [&mut a, &mut b]);
    let mut producer = Transactor::new(served, "p", Protocol::New);
    assert_eq!(producer.commit_offset(served, "g", 1), Code::NONE, "it need not name one");
    for (version, id, partition_index, code) in [
        (5, "a", 0, Code::NONE),
        (5, "a", 3, Code::ILLEGAL_GENERATION),
        (6, "a", 3, Code::STALE_MEMBER_EPOCH),
        (5, "gone", 0, Code::UNKNOWN_MEMBER_ID),
    ] {
        let committed_offset = if code == Code::NONE { 2 } else { 3 };
        let partitions = vec![TxnOffsetCommitRequestPartition {
            partition_index,
            committed_offset,
            ..Default::default()
        }];
        let request = TxnOffsetCommitRequest {
            transactional_id: "p".into(),
            group_id: "g".into(),
            producer_id: producer.producer_id,
            member_id: id.into(),
            generation_id_or_member_epoch: old_epoch,
            topics: vec![TxnOffsetCommitRequestTopic { name: "t".into(), topic_id, partitions }],
            ..Default::default()
        };
        assert_eq!(peer.ask(version, request).topics[0].partitions[0].error_code, code);
    }
    assert_eq!(producer.end(served, true), Code::NONE);
    assert_eq!(stable_offset(served, "g"), Ok(2));
}

#[test]
fn a_member_that_unsubscribes_during_a_revocation_gets_nothing_and_the_others_all() {
    let (_served, peer) = &mut start();
    let (mut a, mut b) = in_revocation(peer);
    a.settings.subscribed_topic_names = Some(Vec::new());
    assert_eq!((beat(peer, &mut a), beat(peer, &mut b)), (vec![], vec![]));
    assert_eq!(settle(peer, [&mut a, &mut b]), [0, 4]);
}

#[test]
fn a_pattern_matches_whole_names_and_follows_the_topics() {
    let ((served, peer), mut a) = (&mut start(), Member::new("g", "a", &[]));
    let change = |args: &str| run(served, &args.split(' ').collect::<Vec<_>>(), b"");
    change("topic create ab");
    let listing = Vec::from_iter((0..200).map(|at| format!("orders-region-{at}"))).join("|");
    for (pattern, count) in [("^a", 0), (&format!("{listing}|t"), 4), ("", 0), ("^a.*", 1)] {
        a.settings.subscribed_topic_regex = Some(pattern.into());
        assert_eq!(settle(peer, [&mut a]), [count], "{pattern}");
    }
    change("topic create ac");
    change("topic alter ab --partitions 3");
    assert_eq!(settle(peer, [&mut a]), [4]);
    let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }];
    let topics = vec![OffsetDeleteRequestTopic { name: "ab".into(), partitions }];
    let response = peer.ask(0, OffsetDeleteRequest { group_id: "g".into(), topics });
    assert_eq!(response.topics[0].partitions[0].error_code, Code::GROUP_SUBSCRIBED_TO_TOPIC);
    let before = a.owned.clone();
    served.server.client().delete_topic("ab").unwrap();
    change("topic create ab --partitions 3");
    assert_eq!((settle(peer, [&mut a]), a.owned.intersection(&before).count()), ([4], 1));
}

/// The verdicts are those of RE2/J 1.8, which brokers use.
#[test]
fn a_pattern_means_what_it_means_to_a_broker() {
    let (served, peer) = &mut start();
    served.server.client().create_topic("eu.West-1_a", 1, &[]).unwrap();
    let matching = [
        r"eu[\w-.]+",
        r"eu\.[\w-_]+",
        r"(?i)eu\.[a-z\d-_]+",
        r"eu[--.]West[+--]1[]-a]a",
        r"eu[[&&~~.]West.*",
        r"\Qeu.West\E-1\Q_a",
        r"eu.*|${env}|a{,2}|b{",
        r"e{1}u{1,}\056W{0,2}\x65st\x{2d}1\_a",
        r"(?P<1st>eu)(?)(?ii:.west)(?i-i)-1_a",
        r"\pL+\pP\p{Lu}\p{Latin}+[\p{Pd}\pN]+\PL\p{^Lu}\pS?",
        r"[[:lower:]]+[^[:alnum:]].*",
    ];
    let others = [r"\Qeu.*", r"\<eu.*", r"e{01}u.*", r"eu[^\w-.].*", r"\p{Lu}.*", r"(?i:E)U.*"];
    let verdicts = matching.map(|it| (it, 1)).into_iter().chain(others.map(|it| (it, 0)));
    // A broker refuses this one, but ringlog takes it.
    for (number, (pattern, count)) in verdicts.chain([(r"(?x) \u0065 u .*", 1)]).enumerate() {
        let mut a = Member::new(&number.to_string(), "a", &[]);
        a.settings.subscribed_topic_regex = Some(pattern.into());
        assert_eq!(error(peer, &a), Code::NONE, "{pattern}");
        assert_eq!(beat(peer, &mut a).len(), count, "{pattern}");
    }
    for pattern in [r"[a-\d]", "[b-a]", "[a", "[]", r"\1", r"\x+1", r"a\", "(?i-)a", "(?=a)", "a)"]
    {
        let mut a = member("a");
        a.settings.subscribed_topic_regex = Some(pattern.into());
        assert_eq!(error(peer, &a), Code::INVALID_REGULAR_EXPRESSION, "{pattern}");
    }
}

#[test]
fn the_majority_chooses_the_assignor_and_range_co_partitions_topics() {
    let (served, peer) = &mut start();
    served.server.client().create_topic("u", 4, &[]).unwrap();
    let mut members = ["a", "b", "c"].map(|id| Member::new("g", id, &["t", "u"]));
    for (member, name) in members.iter_mut().zip(["uniform", "range", "range"]) {
        member.settings.server_assignor = Some(name.into());
    }
    members[2].settings.instance_id = Some("first".into());
    settle(peer, members.each_mut());
    assert_eq!(members.map(|mut it| beat(peer, &mut it)), [&[2, 2][..], &[3, 3], &[0, 1, 0, 1]]);
    assert_eq!(describe(peer).assignor_name, "range");
}

#[test]
fn an_invalid_heartbeat_gets_its_reason_and_creates_nothing() {
    type Change = fn(&mut ConsumerGroupHeartbeatRequest);
    let changes: [(Change, Code, &str); 8] = [
        (|it| it.group_id.clear(), Code::INVALID_REQUEST, "group id"),
        (|it| it.member_id.clear(), Code::INVALID_REQUEST, "member id"),
        (|it| it.instance_id = Some("i".repeat(2000)), Code::INVALID_REQUEST, "instance id"),
        (|it| it.member_epoch = -3, Code::INVALID_REQUEST, "epoch"),
        (|it| it.subscribed_topic_names = None, Code::INVALID_REQUEST, "subscription"),
        (
            |it| {
                it.subscribed_topic_names = Some((0..5000).map(|at| format!("{at:0240}")).collect())
            },
            Code::INVALID_REQUEST,
            "use a pattern",
        ),
        (|it| it.server_assignor = Some("sticky".into()), Code::UNSUPPORTED_ASSIGNOR, "uniform"),
        (
            |it| it.subscribed_topic_regex = Some(r"\p{Alpha}".into()),
            Code::INVALID_REGULAR_EXPRESSION,
            "Unicode",
        ),
    ];
    let (_served, peer) = &mut start();
    for (change, code, why) in changes {
        let mut request = member("a").full();
        change(&mut request);
        let response = peer.ask(1, request);
        assert!(response.error_message.as_ref().is_some_and(|it| it.contains(why)), "{response:?}");
        assert_eq!(response.error_code, code);
    }
    assert_eq!(describe(peer).error_code, Code::GROUP_ID_NOT_FOUND);
    assert_eq!(peer.ask(0, member("").full()).member_id.map(|id| id.len()), Some(36));
}

#[test]
fn a_consumer_and_a_connect_worker_refuse_each_other_at_once_and_the_log_says_why() {
    let ((served, peer), mut a) = (&mut start(), member("a"));
    let member_id = peer.ask(3, classic_join("connect")).member_id;
    let refusal = peer.ask(1, a.full());
    assert_eq!(refusal.error_code, Code::GROUP_ID_NOT_FOUND);
    assert!(refusal.error_message.unwrap().contains(r#"members of protocol type "connect""#));
    peer.ask(1, LeaveGroupRequest { group_id: "g".into(), member_id, members: Vec::new() });
    assert_eq!(beat(peer, &mut a).len(), 4);
    assert_eq!(peer.ask(3, classic_join("connect")).error_code, Code::INCONSISTENT_GROUP_PROTOCOL);
    assert_eq!(served.server.lines("use another group.id").len(), 2);
}

#[test]
fn a_group_changes_its_protocol_once_it_is_empty_and_keeps_its_offsets() {
    let ((mut served, mut peer), join) = (start(), classic_join("consumer"));
    assert_eq!(commit(&mut peer, "g", "t", 5), Code::NONE);
    for _ in 0..2 {
        let (member_id, mut a) = (peer.ask(3, join.clone()).member_id, member("a"));
        assert_eq!(error(&mut peer, &a), Code::COORDINATOR_LOAD_IN_PROGRESS);
        assert_eq!(describe(&mut peer).error_code, Code::GROUP_ID_NOT_FOUND);
        assert!(!served.server.lines("has members with group.protocol=classic").is_empty());
        peer.ask(1, LeaveGroupRequest { group_id: "g".into(), member_id, members: Vec::new() });
        assert_eq!(beat(&mut peer, &mut a).len(), 4);
        served = served.killed_and_restarted();
        peer = served.connect(0);
        assert_eq!(peer.ask(3, join.clone()).error_code, Code::COORDINATOR_LOAD_IN_PROGRESS);
        let (is_ok, printed) = run_command(&served, ringlog(&["consume", "t", "--group=g"]), b"");
        assert!(!is_ok && printed.contains("group.protocol=consumer"), "{printed}");
        leave(&mut peer, &mut a, -1);
        assert_eq!(fetch(&served, "g", "t"), Ok(5));
    }
}

#[test]
fn tools_that_know_only_classic_groups_show_the_members() {
    let ((served, mut peer), mut a) = (start(), member("member-a"));
    let peer = &mut peer;
    beat(peer, &mut a);
    assert_eq!(commit_as(peer, 9, &a, 0), Code::NONE);
    let printed = run(&served, &["groups", "g", "--json"], b"");
    assert!(printed.matches("member-a").count() >= 4 && printed.contains("Stable"), "{printed}");
    assert!(printed.contains(r#""protocol":"consumer""#) && printed.contains(r#""topics":["t"]"#));
    assert!(run(&served, &["groups", "g"], b"").contains("member-a (test)"));
    let list = ListGroupsRequest { types_filter: vec!["Consumer".into()], states_filter: vec![] };
    assert_eq!(
        (0..2).flat_map(|shard| served.connect(shard).ask(5, list.clone()).groups).count(),
        1
    );
    assert_eq!(described(peer, 32, "any").0["consumer.session.timeout.ms"], "3600000");
    let delete = DeleteGroupsRequest { groups_names: vec!["g".into()] };
    assert_eq!(peer.ask(2, delete.clone()).results[0].error_code, Code::NON_EMPTY_GROUP);
    leave(peer, &mut a, -1);
    assert_eq!(peer.ask(2, delete).results[0].error_code, Code::NONE);
    let served = served.killed_and_restarted();
    assert_eq!(describe(&mut served.connect(0)).error_code, Code::GROUP_ID_NOT_FOUND);
}
