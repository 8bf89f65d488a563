//! The messages between the log cleaner and the shards.

use std::path::PathBuf;
use std::sync::mpsc::SyncSender;

use super::partition::TopicSettings;
use crate::compaction::filter::LastBatch;
use crate::compaction::{NewSegment, OldSegment, PassResult};
use crate::log::ClosedSegments;
use crate::types::{Handle, ShardId};

/// A request from the log cleaner. The shard replies on the channel in it.
#[derive(Debug)]
pub enum CompactionOrder {
    Look {
        wants_producers: bool,
        to: SyncSender<LogToCompact>,
    },
    /// Nothing else may change these closed segments until [`CompactionOrder::Release`].
    Hold {
        old: Vec<OldSegment>,
        to: SyncSender<bool>,
    },
    /// Replaces the old segments by the new ones.
    Exchange {
        old: Vec<OldSegment>,
        new: Vec<NewSegment>,
        to: SyncSender<bool>,
    },
    /// Ends the swap. `are_named` says that the new segments' file names are durable.
    Release {
        are_named: bool,
    },
    /// Adds a finished pass to the metrics.
    Count(Box<PassResult>),
}

/// The closed segments of a log, and the producers that it remembers.
#[derive(Debug)]
pub struct LogToCompact {
    pub closed: ClosedSegments,
    /// The last batch of each producer, if that was asked for.
    pub producers: Vec<(i64, LastBatch)>,
}

/// A partition with `cleanup.policy=compact`.
#[derive(Clone, Debug)]
pub struct ToCompact {
    pub handle: Handle,
    pub shard: ShardId,
    /// Topic and index.
    pub name: String,
    pub dir: PathBuf,
    pub settings: TopicSettings,
    /// The log is known to be compacted up to this offset.
    pub clean_to: Option<i64>,
}
