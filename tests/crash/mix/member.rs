//! A member of a consumer group that commits offsets, and checks that they stay. It changes
//! between the two protocols.

use std::rc::Rc;

use ringlog_engine::io::sim::Prng;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_wire::types::Micros;

use super::{KEPT, LOGS, Scene};
use crate::support::member::Member;
use crate::transactions::client::{Client, first_error, is_retriable, result};
use crate::transactions::coordinator_of;

const GROUP: &str = "members";
const TOPIC: &str = LOGS[KEPT].0;

pub async fn run_member(scene: Rc<Scene>, mut prng: Prng) {
    let (mut client, mut member_id) = (Client::new(&scene.network), String::new());
    loop {
        match take_part(&scene, &mut client, &mut member_id, &mut prng).await {
            Err(Code::UNKNOWN_MEMBER_ID) => member_id.clear(),
            Ok(()) | Err(Code::ILLEGAL_GENERATION | Code::REBALANCE_IN_PROGRESS) => {}
            Err(code) => panic!("a member of a group gets {code}"),
        }
        if prng.coin() {
            let (group_id, member_id) = (GROUP.into(), std::mem::take(&mut member_id));
            let leave = LeaveGroupRequest { group_id, member_id, members: Vec::new() };
            _ = client.call(coordinator_of(GROUP), 1, leave, |it| it.error_code).await;
            let ended = use_consumer_protocol(&scene, &mut client, &mut prng).await;
            assert!(matches!(ended, Ok(()) | Err(Code::UNKNOWN_MEMBER_ID)), "{ended:?}");
        }
    }
}

async fn use_consumer_protocol(
    scene: &Rc<Scene>,
    client: &mut Client,
    prng: &mut Prng,
) -> Result<(), Code> {
    let mut member = Member::new(GROUP, "member", &[TOPIC]);
    let epoch = heartbeat(client, &member).await?;
    scene.count("changes of protocol");
    commit_some(scene, client, "member", epoch, prng).await?;
    member.reset(-1);
    heartbeat(client, &member).await.map(drop)
}

/// Returns the member's epoch.
async fn heartbeat(client: &mut Client, member: &Member) -> Result<i32, Code> {
    loop {
        match client.heartbeat(member.full()).await.filter(|it| !is_retriable(it.error_code)) {
            Some(response) => return result(response.error_code).map(|()| response.member_epoch),
            None => client.network.back_off().await,
        }
    }
}

/// Joins the group, and commits a few times.
async fn take_part(
    scene: &Rc<Scene>,
    client: &mut Client,
    member_id: &mut String,
    prng: &mut Prng,
) -> Result<(), Code> {
    let shard = coordinator_of(GROUP);
    let join = JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 100,
        member_id: member_id.clone(),
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "any".into(), metadata: Vec::new() }],
        ..Default::default()
    };
    let joined = client.call(shard, 3, join, |it| it.error_code).await?;
    let generation_id = joined.generation_id;
    *member_id = joined.member_id;
    let (group_id, member_id) = (GROUP.to_owned(), member_id.clone());
    let sync = SyncGroupRequest { group_id, generation_id, member_id, ..Default::default() };
    client.call(shard, 3, sync.clone(), |it| it.error_code).await?;
    commit_some(scene, client, &sync.member_id, generation_id, prng).await
}

async fn commit_some(
    scene: &Rc<Scene>,
    client: &mut Client,
    member_id: &str,
    generation_id: i32,
    prng: &mut Prng,
) -> Result<(), Code> {
    let shard = coordinator_of(GROUP);
    while prng.below(5) > 0 {
        // A start lowers an offset that is past the end of its log, so the metadata counts.
        let (number, committed_offset) = scene.ledger().new_commit(KEPT);
        let committed_metadata = Some(number.to_string());
        let partitions = vec![OffsetCommitRequestPartition {
            committed_offset,
            committed_metadata,
            ..Default::default()
        }];
        let topic =
            OffsetCommitRequestTopic { name: TOPIC.into(), partitions, ..Default::default() };
        let commit = OffsetCommitRequest {
            group_id: GROUP.into(),
            generation_id_or_member_epoch: generation_id,
            member_id: member_id.into(),
            topics: vec![topic],
            ..Default::default()
        };
        let sent_after = scene.ledger().now();
        client.call(shard, 9, commit, |it| it.topics[0].partitions[0].error_code).await?;
        if scene.has_remote_acks {
            scene.ledger().ticked_after(sent_after);
        }
        scene.ledger().acked_commit = Some(number);
        scene.count("offset commits");
        scene.network.sleep(Micros::from_ms(prng.below(100))).await;
        check_offset(Rc::clone(scene)).await;
    }
    Ok(())
}

pub async fn check_offset(scene: Rc<Scene>) {
    let acked = scene.ledger().acked_commit;
    let (name, partition_indexes) = (TOPIC.into(), vec![0]);
    let topics =
        Some(vec![OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() }]);
    let request = OffsetFetchRequest { group_id: GROUP.into(), topics, ..Default::default() };
    let error_of = |response: &OffsetFetchResponse| {
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        first_error(partitions.map(|one| one.error_code).chain([response.error_code]))
    };
    let response =
        Client::new(&scene.network).call(coordinator_of(GROUP), 7, request, error_of).await;
    let found = response.unwrap().topics.remove(0).partitions.remove(0);
    let number = found.metadata.and_then(|text| text.parse().ok());
    assert!(number >= acked, "the group has commit {number:?}, but {acked:?} was acked");
    let offset = number.map_or(-1, |number| scene.ledger().committed_offset(number));
    assert_eq!(found.committed_offset, offset, "commit {number:?} has changed");
}
