//! Records the moves of partitions to other shards, which the next start carries out.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use super::Topics;
use crate::format::identity::render_uuid;
use crate::io::Io;
use crate::metadata::catalogue::TopicEntry;
use crate::server::context::Context;
use crate::server::error::{AdminResult, storage_error};
use crate::server::topic_file::placement::Placements;
use crate::types::ShardId;

/// A move to the partition's own shard cancels a pending one.
pub(crate) struct PartitionMove {
    pub topic: Arc<TopicEntry>,
    pub index: u32,
    pub to: ShardId,
}

fn id_of(topic: &TopicEntry) -> String {
    render_uuid(Uuid::from_bytes(topic.id))
}

impl Topics {
    /// The shards to which a topic's partitions will move, by partition.
    pub fn pending_moves(&self, topic: &TopicEntry) -> &BTreeMap<u32, u16> {
        static NONE: BTreeMap<u32, u16> = BTreeMap::new();
        self.file().placements.get(&id_of(topic)).map_or(&NONE, |placement| &placement.moves)
    }

    /// The shard of each partition after its pending move.
    pub(super) fn next_shards(&self, topic: &TopicEntry, shard_count: usize) -> Vec<u16> {
        let moves = self.pending_moves(topic);
        let target = |index| moves.get(index).copied().filter(|to| usize::from(*to) < shard_count);
        topic.partitions.iter().map(|one| target(&one.index).unwrap_or(one.shard.0)).collect()
    }

    /// Durably records all of these moves, or none.
    pub fn reassign<I: Io>(&mut self, cx: &mut Context<I>, moves: &[PartitionMove]) -> AdminResult {
        let (mut placements, mut entries) = (Placements::new(), Vec::new());
        for PartitionMove { topic, index, to } in moves {
            let placement = placements.entry(id_of(topic)).or_insert_with_key(|id| {
                entries.push(Arc::new(TopicEntry::clone(topic)));
                self.file().placements.get(id).cloned().unwrap_or_default()
            });
            placement.moves.remove(index);
            let is_elsewhere = topic.partitions[*index as usize].shard != *to;
            placement.moves.extend(is_elsewhere.then_some((*index, to.0)));
        }
        if !moves.is_empty() {
            self.store.reassign(&mut cx.disk, placements).map_err(storage_error)?;
            // New entries get into the next tick, so that a takeover carries the moves out too.
            self.set_catalogue(cx, self.catalogue().with(entries));
        }
        Ok(())
    }
}
