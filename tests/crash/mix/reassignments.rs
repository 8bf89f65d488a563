//! An operator moves partitions to the other shard. A start must carry out the acked moves, move
//! nothing else, and give each moved partition a new leader epoch.

use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog::server::control::Phase;
use ringlog_engine::io::sim::Prng;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use ringlog_kafka::{Code, TopicId};
use tracing::info;

use super::{LOGS, PLAIN, Scene};
use crate::placement::SeenLeaders;
use crate::support::kafka::{frame, reassignment, response};
use crate::support::simulated::Server;
use crate::transactions::SHARDS;
use crate::transactions::client::{Client, until};

type PartitionName = (&'static str, i32);

#[derive(Default)]
pub struct Placement {
    pub seen: SeenLeaders,
    /// A server can ack a move before its start is checked, but that move is for the next start.
    pub is_starting: bool,
    /// The topic id of a partition, and the shards that it may have after the next start.
    allowed: BTreeMap<PartitionName, (TopicId, Vec<u16>)>,
    /// The move that awaits its response.
    asked: Option<(PartitionName, u16)>,
    /// The shard on which each log was last audited.
    audited: BTreeMap<usize, usize>,
}

fn movable() -> Vec<PartitionName> {
    [&LOGS[..], &[(OFFSETS_TOPIC, 0), (TRANSACTIONS_TOPIC, 0)]].concat()
}

pub async fn move_one(scene: Rc<Scene>, mut prng: Prng) {
    let name = movable()[prng.below(movable().len() as u64) as usize];
    let (to, mut client) = (prng.below(SHARDS as u64) as u16, Client::new(&scene.network));
    info!("{name:?} is to move to shard {to}");
    scene.placement.borrow_mut().asked = Some((name, to));
    scene.placement.borrow_mut().allowed.entry(name).and_modify(|(_, shards)| shards.push(to));
    let frame = frame(1, reassignment(name, Some(&[i32::from(to) + 1])), &[]);
    let decode =
        |it: &[u8]| response::<ringlog_kafka::messages::AlterPartitionReassignmentsRequest>(1, it);
    client.send(0, &frame).await;
    let code = client.receive(0).await.map(|it| decode(&it).responses[0].partitions[0].error_code);
    until(|| (!scene.placement.borrow().is_starting).then_some(())).await;
    let placement = &mut *scene.placement.borrow_mut();
    placement.asked = None;
    // A takeover knows only the moves that a tick has had.
    if code == Some(Code::NONE) && !scene.has_remote_acks {
        placement.allowed.entry(name).and_modify(|(_, shards)| *shards = vec![to]);
    }
}

/// Counts an audit that follows a move. "plain" can also get another shard by being created again.
pub fn count_audit(scene: &Scene, log: usize, shard: usize) {
    let before = scene.placement.borrow_mut().audited.insert(log, shard);
    let has_moved = before.is_some_and(|before| before != shard) && !PLAIN.contains(&log);
    scene.count_if(has_moved, "reads of moved partitions");
}

pub fn check_start(scene: &Scene, server: &Server) {
    let Placement { seen, is_starting, allowed, asked, .. } = &mut *scene.placement.borrow_mut();
    *is_starting = false;
    scene.add("partitions on another shard", seen.check(server));
    for name in movable().into_iter().filter(|_| server.control.phase() == Phase::Serving) {
        let Some(topic) = server.catalogue.topic(name.0) else { continue };
        let shard = topic.partitions[name.1 as usize].shard.0;
        let known = allowed.remove(&name).filter(|(id, _)| *id == topic.id).map(|(_, it)| it);
        assert!(known.as_ref().is_none_or(|it| it.contains(&shard)), "{name:?} is on {shard}");
        let mut shards = match known {
            Some(known) if scene.has_remote_acks => known,
            // The bucket may be older than the first start that this check has seen.
            None if scene.has_remote_acks && !["t", "kept"].contains(&name.0) => continue,
            _ => vec![shard],
        };
        shards.extend(asked.filter(|(asked, _)| *asked == name).map(|(_, to)| to));
        allowed.insert(name, (topic.id, shards));
    }
}
