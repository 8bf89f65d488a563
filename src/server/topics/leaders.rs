//! Gives the partitions their shards at a start, so that no leader epoch ever has two leaders.
//!
//! The topic file has each partition's shard, and the epoch in which that shard has led it.
//! Recovery keeps a log's epoch only if both still hold, and otherwise raises it durably. The file
//! gets the new pairs afterwards, so after a crash in between the epochs differ, and rise once
//! more.

use std::collections::HashMap;

use super::store::TopicStore;
use crate::io::Io;
use crate::log::LastLeader;
use crate::metadata::catalogue::{Catalogue, PartitionEntry};
use crate::policy::place::{ShardWish, fit_to_shards};
use crate::server::context::Context;
use crate::server::topic_file::TopicFile;
use crate::server::topic_file::placement::TopicPlacement;
use crate::types::{Handle, ShardId};

/// The shard that is to open a partition.
#[derive(Copy, Clone)]
pub(super) struct NewLeader {
    pub shard: ShardId,
    /// `None` if the log may keep its epoch, whichever that is.
    pub last: Option<LastLeader>,
}

/// Returns the leaders of each topic's partitions. Unless `were_listed`, all were just adopted.
pub(super) fn choose<I: Io>(
    cx: &Context<I>,
    file: &TopicFile,
    were_listed: bool,
) -> Vec<Vec<NewLeader>> {
    let (shard_count, node, none) = (cx.shards.len(), cx.dirs.node_id(), TopicPlacement::default());
    let stored =
        Vec::from_iter(file.topics.iter().map(|it| file.placements.get(&it.id).unwrap_or(&none)));
    let was_brokers = !were_listed && cx.producer_ids.stored().is_none();
    let wishes = file.topics.iter().zip(&stored).map(|(topic, stored)| {
        let wish = |index| match stored.moves.get(&index).map(|to| usize::from(*to)) {
            Some(to) if to < shard_count => ShardWish::Assigned(to),
            to => {
                if let Some(to) = to {
                    tracing::warn!("{}-{index} does not move: shard {to} is gone", topic.name);
                }
                let shard = stored.shards.get(index as usize);
                shard.map_or(ShardWish::Any, |shard| ShardWish::Stored((*shard).into()))
            }
        };
        (0..topic.partitions).map(wish).collect()
    });
    let before = stored.iter().map(|it| it.shard_count).max().unwrap_or(0);
    let placed = fit_to_shards(&Vec::from_iter(wishes), before.into(), shard_count);
    let leader = |at: usize, index: usize, shard: u16| {
        let has_changed = stored[at].node != node
            || stored[at].shards.get(index) != Some(&shard)
            || stored[at].moved_offline.contains(&(index as u32));
        let epoch = stored[at].epochs.get(index).copied().unwrap_or(stored[at].first_epoch() - 1);
        // The first shard has the id of the broker whose directory this was.
        let keeps_broker = was_brokers && shard == 0;
        let last = (!keeps_broker).then_some(LastLeader { epoch, has_changed });
        NewLeader { shard: ShardId(shard), last }
    };
    let of_topic = |(at, shards): (usize, Vec<usize>)| {
        (0..).zip(shards).map(|(index, shard)| leader(at, index, shard as u16)).collect()
    };
    placed.into_iter().enumerate().map(of_topic).collect()
}

/// Returns the leaders of partitions that were just added to a topic.
pub(super) fn of_added(placement: Option<&TopicPlacement>, shards: Vec<ShardId>) -> Vec<NewLeader> {
    let epoch = placement.map_or(0, TopicPlacement::first_epoch);
    let last = (epoch > 0).then_some(LastLeader { epoch: epoch - 1, has_changed: true });
    shards.into_iter().map(|shard| NewLeader { shard, last }).collect()
}

/// Stores the shards and epochs. Call it after recovery, and before any client is served.
pub(super) fn record<I: Io>(
    cx: &mut Context<I>,
    store: &mut TopicStore,
    catalogue: &Catalogue,
    last_leaders: &HashMap<Handle, LastLeader>,
) {
    let last = |partition: &PartitionEntry| last_leaders.get(&partition.handle).copied();
    let has_moved = |partition: &&PartitionEntry| last(partition).is_some_and(|it| it.has_changed);
    let epoch = |partition: &PartitionEntry| match partition.gauges.if_open() {
        Some(gauges) => gauges.epoch as i32,
        None => last(partition).map_or(-1, |last| last.epoch),
    };
    let placements = store.file().topics.iter().filter_map(|topic| {
        let partitions = &catalogue.topic(&topic.name)?.partitions;
        let offline = partitions.iter().filter(|partition| !partition.gauges.is_open());
        let placement = TopicPlacement {
            node: cx.dirs.node_id(),
            shard_count: cx.shards.len() as u16,
            shards: partitions.iter().map(|partition| partition.shard.0).collect(),
            epochs: partitions.iter().map(epoch).collect(),
            moved_offline: offline.filter(has_moved).map(|partition| partition.index).collect(),
            ..Default::default()
        };
        Some((topic.id.clone(), placement))
    });
    let placements = placements.collect();
    let all = catalogue.topics().iter().flat_map(|topic| &topic.partitions);
    let moved = all.filter(has_moved).count();
    if moved > 0 {
        tracing::info!(
            "{moved} of {} partitions begin a new leader epoch, because their shard has changed or \
             was not stored",
            catalogue.partitions()
        );
    }
    if let Err(error) = store.set_placements(&mut cx.disk, placements, moved > 0) {
        tracing::error!(
            "{error}; do not change --shards before a checkpoint has written this file"
        );
    }
}
