//! Finds the shards on which versions up to 0.5.0, which stored none, have served the partitions.
//! A wrong guess only moves partitions, because their leader epochs rise in any case.

use crate::format::snapshot;
use crate::io::Io;
use crate::policy::place::shard_of;
use crate::server::context::Context;
use crate::server::dirs::FoundPartition;
use crate::server::producer_ids;
use crate::server::topic_file::{StoredTopic, TopicFile};

/// Up to 0.4.0 the server reserved this many producer ids, when it needed the first of them.
/// Version 0.5.0 reserves at every start, and keeps five times as many unused.
const OLD_ID_BLOCK: i64 = 1000;
const SNAPSHOT_BYTES_MAX: usize = 16 << 20;

pub(super) enum ReleasedPlacement {
    /// Versions up to 0.4.0 hashed the topic's name.
    ByName,
    /// Version 0.5.0 dealt all partitions out in turn, in the order of the topic file.
    InTurn { dealt: usize },
}

impl ReleasedPlacement {
    /// Returns `None` if the file has stored shards.
    pub fn detect<I: Io>(cx: &mut Context<I>, file: &TopicFile) -> Option<ReleasedPlacement> {
        match file.placements.values().next() {
            Some(stored) => stored.is_by_name.then_some(ReleasedPlacement::ByName),
            None if has_old_reservation(cx) => Some(ReleasedPlacement::ByName),
            None => Some(ReleasedPlacement::InTurn { dealt: 0 }),
        }
    }

    /// Call this for all partitions, in their order.
    pub fn next(&mut self, topic: &StoredTopic, index: u32, shards: usize) -> usize {
        match self {
            ReleasedPlacement::ByName => shard_of(&topic.name, index, shards as u16).0.into(),
            ReleasedPlacement::InTurn { dealt } => std::mem::replace(dealt, *dealt + 1) % shards,
        }
    }
}

/// No file names the version that has written it, so the producer ids have to tell.
fn has_old_reservation<I: Io>(cx: &mut Context<I>) -> bool {
    let b = &mut cx.disk.blocking();

    // Version 0.1.0 counted from 0.
    let Some(bound @ producer_ids::FIRST..) = cx.producer_ids.stored() else { return true };
    let producers = |(at, found): (usize, &FoundPartition)| {
        let dir = cx.dirs.loaded(at)?.log_dir(&found.topic, found.index);
        let newest = b.list(&dir).ok()?.into_iter().rfind(|it| it.name.ends_with(".snapshot"))?;
        snapshot::parse(&b.read_file(&dir.join(newest.name), SNAPSHOT_BYTES_MAX).ok()??).ok()
    };
    let mut ids = cx.dirs.found().filter_map(producers).flatten().map(|it| it.producer_id);
    ids.any(|id| (bound - OLD_ID_BLOCK..bound).contains(&id))
}
