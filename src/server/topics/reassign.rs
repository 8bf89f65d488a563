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
    /// Durably records all of these moves, or none.
    pub fn reassign<I: Io>(&mut self, cx: &mut Context<I>, moves: &[PartitionMove]) -> AdminResult {
        let mut entries = BTreeMap::new();
        for PartitionMove { topic, index, to } in moves {
            let entry = entries.entry(id_of(topic)).or_insert_with(|| TopicEntry::clone(topic));
            entry.moves.remove(index);
            let is_elsewhere = topic.partitions[*index as usize].shard != *to;
            entry.moves.extend(is_elsewhere.then_some((*index, *to)));
        }
        let placements = Placements::from_iter(entries.iter().map(|(id, entry)| {
            let mut placement = self.file().placements.get(id).cloned().unwrap_or_default();
            placement.moves = entry.moves.iter().map(|(index, to)| (*index, to.0)).collect();
            (id.clone(), placement)
        }));
        if !moves.is_empty() {
            self.store.reassign(&mut cx.disk, placements).map_err(storage_error)?;
            // New entries get into the next tick, so that a takeover carries the moves out too.
            self.publish(cx, self.catalogue().with(entries.into_values().map(Arc::new)));
        }
        Ok(())
    }
}
