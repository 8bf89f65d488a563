//! One thread serves all groups, so a member's request must not cost as much as its group is large.

use ringlog_kafka::ApiKey;

use super::*;
use crate::io::thread_time;

/// Returns the heartbeats of a stable classic group with this many members.
fn stable_group(server: &mut Fixture, group: &str, members: usize) -> Vec<HeartbeatRequest> {
    let first = server.join(group, "", 0).unwrap();
    let head = RequestHead { api: ApiKey::JoinGroup, version: 3, correlation: 0 };
    let metadata = Subscription { topics: vec!["t".into()], user_data: None }.to_bytes();
    let join = JoinGroupRequest {
        group_id: group.into(),
        session_timeout_ms: 60_000,
        rebalance_timeout_ms: 60_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata }],
        ..Default::default()
    };
    (1..members).for_each(|_| assert_eq!(server.frames(head, join.clone()), []));
    let joined = server.frames(head, JoinGroupRequest { member_id: first.clone(), ..join });
    let heartbeats = Vec::from_iter(joined.into_iter().map(|frame| {
        let JoinGroupResponse { member_id, generation_id, .. } =
            head.read_response(&frame.unwrap()).unwrap().try_into().unwrap();
        HeartbeatRequest { group_id: group.into(), generation_id, member_id, ..Default::default() }
    }));
    assert_eq!(heartbeats.len(), members);
    let (group_id, generation_id) = (group.into(), heartbeats[0].generation_id);
    let sync = SyncGroupRequest { group_id, generation_id, member_id: first, ..Default::default() };
    assert_eq!(server.ask(3, sync).unwrap().error_code, Code::NONE);
    heartbeats
}

#[test]
fn a_heartbeat_costs_about_the_same_among_thousands_of_members() {
    let server = &mut Fixture::start(&MemoryLog::new(), 256 * MIB);
    let groups = [("small", 10), ("large", 3000)].map(|(id, size)| stable_group(server, id, size));
    let mut cost = |heartbeats: &Vec<HeartbeatRequest>| {
        let before = thread_time();
        for heartbeat in heartbeats.iter().cycle().take(1000) {
            server.pass(1, 1);
            assert_eq!(server.ask(3, heartbeat.clone()).unwrap().error_code, Code::NONE);
        }
        thread_time().since(before)
    };
    let rounds = [(); 7].map(|()| groups.each_ref().map(&mut cost));
    let [small, large] = [0, 1].map(|at| rounds.iter().map(|round| round[at].0).min().unwrap());
    assert!(large <= 2 * small, "{small} us among 10 members, {large} us among 3,000");
}
