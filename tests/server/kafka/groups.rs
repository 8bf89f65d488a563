//! Consumer groups: rebalances, members that fall silent, and what survives a crash.

use ringlog_kafka::Code;
use ringlog_kafka::consumer::Subscription;
use ringlog_kafka::messages::*;

use super::{Peer, Served};
use crate::support::wait::wait_until;

/// A client of the group `g`.
struct Member {
    peer: Peer,
    join: JoinGroupRequest,
    generation: i32,
}

impl Member {
    fn new(served: &Served) -> Member {
        let metadata = Subscription { topics: vec!["t".into()], user_data: None }.to_bytes();
        let join = JoinGroupRequest {
            group_id: "g".into(),
            session_timeout_ms: 600_000,
            rebalance_timeout_ms: 600_000,
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata }],
            ..Default::default()
        };
        Member { peer: served.connect(0), join, generation: -1 }
    }

    fn begin_join(&mut self) {
        if self.join.member_id.is_empty() && self.join.group_instance_id.is_none() {
            let promised = self.peer.ask(9, self.join.clone());
            assert_eq!(promised.error_code, Code::MEMBER_ID_REQUIRED);
            self.join.member_id = promised.member_id;
        }
        self.peer.send(9, self.join.clone());
    }

    fn joined(&mut self) -> JoinGroupResponse {
        let joined = self.peer.receive::<JoinGroupRequest>(9);
        assert_eq!(joined.error_code, Code::NONE);
        (self.join.member_id, self.generation) = (joined.member_id.clone(), joined.generation_id);
        joined
    }

    /// As the leader, it gives each member that member's id. It returns what it gets itself.
    fn sync(&mut self, joined: JoinGroupResponse) -> String {
        let assign = |one: JoinGroupResponseMember| SyncGroupRequestAssignment {
            assignment: one.member_id.clone().into(),
            member_id: one.member_id,
        };
        let request = SyncGroupRequest {
            group_id: "g".into(),
            generation_id: self.generation,
            member_id: joined.member_id,
            assignments: joined.members.into_iter().map(assign).collect(),
            ..Default::default()
        };
        String::from_utf8(self.peer.ask(5, request).assignment).unwrap()
    }

    fn join_and_sync(&mut self) -> String {
        self.begin_join();
        let joined = self.joined();
        self.sync(joined)
    }

    fn heartbeat(&mut self) -> Code {
        let JoinGroupRequest { group_id, member_id, group_instance_id, .. } = self.join.clone();
        let generation_id = self.generation;
        self.peer
            .ask(4, HeartbeatRequest { group_id, generation_id, member_id, group_instance_id })
            .error_code
    }

    fn commit_request(&self, committed_offset: i64) -> OffsetCommitRequest {
        let partitions =
            vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }];
        OffsetCommitRequest {
            group_id: self.join.group_id.clone(),
            generation_id_or_member_epoch: self.generation,
            member_id: self.join.member_id.clone(),
            topics: vec![OffsetCommitRequestTopic {
                name: "t".into(),
                topic_id: [0; 16],
                partitions,
            }],
            ..Default::default()
        }
    }

    fn commit(&mut self, offset: i64) -> Code {
        self.peer.ask(9, self.commit_request(offset)).topics[0].partitions[0].error_code
    }

    fn offset(&mut self) -> Option<i64> {
        let request =
            OffsetFetchRequest { group_id: self.join.group_id.clone(), ..Default::default() };
        self.peer.ask(7, request).topics.first().map(|topic| topic.partitions[0].committed_offset)
    }

    fn delete_group(&mut self) -> Code {
        self.peer.ask(2, DeleteGroupsRequest { groups_names: vec!["g".into()] }).results[0]
            .error_code
    }
}

#[test]
fn a_new_member_causes_a_rebalance_and_only_the_current_generation_commits() {
    let served = Served::new(&[]);
    let [mut first, mut second] = [(); 2].map(|()| Member::new(&served));
    first.join_and_sync();
    assert_eq!(second.commit(1), Code::UNKNOWN_MEMBER_ID);
    let stranger = JoinGroupRequest { protocol_type: "connect".into(), ..second.join.clone() };
    assert_eq!(second.peer.ask(9, stranger).error_code, Code::INCONSISTENT_GROUP_PROTOCOL);
    second.begin_join();
    wait_until("the rebalance", || first.heartbeat() == Code::REBALANCE_IN_PROGRESS);
    assert_eq!(first.commit(2), Code::NONE, "it still has its partitions");
    assert_eq!(first.join_and_sync(), first.join.member_id);
    let joined = second.joined();
    assert_eq!(second.sync(joined), second.join.member_id);
    first.generation -= 1;
    assert_eq!((first.commit(3), first.offset()), (Code::ILLEGAL_GENERATION, Some(2)));
    assert_eq!(first.delete_group(), Code::NON_EMPTY_GROUP);
    let listed = |shard| served.connect(shard).ask(5, ListGroupsRequest::default()).groups.len();
    assert_eq!(listed(0) + listed(1), 1, "tools add up what the brokers list");
}

#[test]
fn a_member_that_falls_silent_or_does_not_join_again_holds_nobody_up() {
    for (session_ms, rebalance_ms) in [(300, 600_000), (600_000, 300)] {
        let served = Served::new(&[]);
        let [mut silent, mut next] = [(); 2].map(|()| Member::new(&served));
        silent.join.group_instance_id = (session_ms == 300).then(|| "static".into());
        (silent.join.session_timeout_ms, silent.join.rebalance_timeout_ms) =
            (session_ms, rebalance_ms);
        next.join.rebalance_timeout_ms = rebalance_ms;
        silent.join_and_sync();
        next.begin_join();
        assert_eq!(next.joined().members.len(), 1);
        assert_eq!(silent.heartbeat(), Code::UNKNOWN_MEMBER_ID);
    }
}

#[test]
fn members_that_start_together_share_the_first_generation_if_the_server_waits() {
    let served = Served::new(&["--group-join-delay=3s"]);
    let mut members = [(); 3].map(|()| Member::new(&served));
    members.iter_mut().for_each(Member::begin_join);
    assert_eq!(members.map(|mut member| member.joined().generation_id), [1; 3]);
}

#[test]
fn a_static_member_comes_back_without_a_rebalance_and_fences_its_predecessor() {
    let served = Served::new(&[]);
    let [mut old, mut new] = [(); 2].map(|()| Member::new(&served));
    (old.join.group_instance_id, new.join.group_instance_id) = (Some("a".into()), Some("a".into()));
    assert_eq!(old.join_and_sync(), new.join_and_sync());
    assert_eq!(old.generation, new.generation);
    assert_eq!((old.heartbeat(), new.heartbeat()), (Code::FENCED_INSTANCE_ID, Code::NONE));
}

#[test]
fn a_commit_is_on_the_disk_when_it_is_acked_and_the_group_goes_on_after_a_kill() {
    let served = Served::new(&["--flush=os", "--compaction-interval=10ms"]);
    let mut member = Member::new(&served);
    member.join_and_sync();
    // A broker's topic has no policy of its own, so each commit has to ask for its flush.
    let client = served.server.client();
    client.alter_topic("__consumer_offsets", &[("flush.policy", Some("os"))]).unwrap();
    (1..=100).for_each(|offset| member.peer.send(9, member.commit_request(offset)));
    (1..=100).for_each(|_| drop(member.peer.receive::<OffsetCommitRequest>(9)));
    let log = client.describe_topic("__consumer_offsets").unwrap().partitions.remove(0);
    assert_eq!(log.durable, 101, "the group and each commit");
    client.roll("__consumer_offsets", 0).unwrap();
    wait_until("the compaction", || {
        client.describe_topic("__consumer_offsets").unwrap().partitions[0].bytes < log.bytes / 4
    });
    let served = served.killed_and_restarted();
    member.peer = served.connect(1);
    assert_eq!((member.heartbeat(), member.offset()), (Code::NONE, Some(100)));
}

#[test]
fn offsets_go_with_their_group_or_their_topic_for_good() {
    let served = Served::new(&[]);
    let mut member = Member::new(&served);
    assert_eq!((member.commit(5), member.delete_group()), (Code::NONE, Code::NONE));
    let served = served.killed_and_restarted();
    let mut member = Member::new(&served);
    assert_eq!((member.offset(), member.commit(6)), (None, Code::NONE));
    let served = served.killed_and_restarted();
    served.server.client().delete_topic("t").unwrap();
    served.server.client().create_topic("t", 1, &[]).unwrap();
    assert_eq!(Member::new(&served).offset(), None);
}

#[test]
fn only_groups_without_members_expire() {
    let served = Served::new(&["--group-retention=200ms"]);
    let [mut member, mut loner] = [(); 2].map(|()| Member::new(&served));
    loner.join.group_id = "other".into();
    member.join_and_sync();
    assert_eq!((member.commit(1), loner.commit(2)), (Code::NONE, Code::NONE));
    wait_until("the expiry", || loner.offset().is_none());
    assert_eq!(member.offset(), Some(1));
}

#[test]
fn a_commit_that_cannot_be_stored_is_neither_acked_nor_shown() {
    let served = Served::new(&[]);
    let mut member = Member::new(&served);
    assert_eq!(member.commit(1), Code::NONE);
    let too_small = [("max.message.bytes", Some("1"))];
    served.server.client().alter_topic("__consumer_offsets", &too_small).unwrap();
    member.peer.send(9, member.commit_request(2));
    assert_eq!(member.peer.next(), None);
    assert!(!served.server.lines("consumer groups are not served").is_empty());
    wait_until("groups are served again", || {
        member.peer = served.connect(0);
        member.peer.send(0, ListGroupsRequest::default());
        member.peer.next().is_some()
    });
    assert_eq!(member.offset(), Some(1));
}
