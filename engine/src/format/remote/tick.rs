//! The objects of the remote journal. A *tick* holds what all logs have gained since the one
//! before.
//!
//! A tick's object is one line, the [`Tick`] document, and then the bytes of its extents. A large
//! tick has those bytes in data objects, which are uploaded first.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize, Serializer};

use super::document::Document;
use super::key::{PartitionPrefix, UploadId};
use super::manifest::validate_epochs;
use super::producers::DeletedBatches;
use super::root::{RootTopic, validate_topics};
use crate::clock::ClockHistory;
use crate::format::checkpoint::EpochStart;

pub const JOURNAL_DIR: &str = "journal";
/// A new owner writes this in place of a tick, so that the old owner's next PUT fails. It is never
/// deleted, because that owner may be paused for any time.
pub const FENCE: &[u8] = b"fence\n";
/// The most bytes of records in one object.
pub const TICK_OBJECT_BYTES: u64 = 8 << 20;
const SEQUENCE_DIGITS: usize = 20;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Tick {
    pub sequence: u64,
    /// The writer recognizes its tick by this after an unclear answer. It also names the data
    /// objects.
    pub id: UploadId,
    /// The time by the owner's clock, in milliseconds since 1970.
    pub time_ms: i64,
    /// Versions up to 0.6.0 write none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<ClockHistory>,
    pub interval_ms: u64,
    pub next_producer_id: i64,
    /// The owner has stopped cleanly, and has acked nothing after this tick.
    pub is_last: bool,
    /// `None` if it has not changed.
    pub catalogue: Option<TickCatalogue>,
    pub logs: Vec<TailChange>,
}

/// What a server has besides its logs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct TickCatalogue {
    pub cluster_id: String,
    pub node: NodeState,
    /// Only the root names manifests, so all partitions are `None` here.
    pub topics: Vec<RootTopic>,
    pub access: Option<AccessCopy>,
    /// Version 0.4.0 writes none.
    #[serde(default)]
    pub overrides: TopicOverrides,
    /// Versions up to 0.5.0 write none.
    #[serde(default)]
    pub placement: NextPlacement,
}

/// The shards that the partitions are to have after a takeover.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NextPlacement {
    /// The owner's number of shards.
    pub shard_count: u16,
    /// The shard of each partition, by its topic's name.
    pub shards: BTreeMap<String, Vec<u16>>,
}

/// The settings that each topic has of its own, by its name.
pub(crate) type TopicOverrides = BTreeMap<String, BTreeMap<String, String>>;

/// What native clients remember of a server across their connections.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NodeState {
    pub id: i32,
    /// The generation of the partitions' handles.
    pub generation: u32,
}

impl Default for NodeState {
    fn default() -> NodeState {
        NodeState { id: 1, generation: 0 }
    }
}

/// The object with the file of users and ACLs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AccessCopy {
    /// The tick with which it was uploaded.
    pub sequence: u64,
    pub id: UploadId,
    pub bytes: u64,
    pub crc: u32,
}

/// The relation of a log's copy to the consistent cut.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CutStatus {
    /// The copy has all records that were durable at the last tick.
    Included,
    /// The copy may lack some. No tick adds to it.
    Excluded,
    /// The journal's part of the copy is given up.
    Dropped,
}

/// Like an extent, this is stored as an array of its fields in order. With many partitions, the
/// names would outweigh the records.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct TailChange {
    pub log: PartitionPrefix,
    pub status: CutStatus,
    pub log_start: i64,
    /// The offset after the last copied record.
    pub end: i64,
    /// The segments before this base offset will not grow any more.
    pub active: i64,
    /// Empty if they have not changed.
    pub epochs: Vec<EpochStart>,
    pub extents: Vec<TickExtent>,
    /// `None` if they have not changed.
    #[serde(default)]
    pub deleted: Option<DeletedBatches>,
}

/// A range of a segment's `.log`. A log's last extent in a tick ends with a whole batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
pub struct TickExtent {
    /// The base offset of the segment.
    pub segment: i64,
    /// The offset at which the segment ends after this tick.
    pub end: i64,
    pub position: u64,
    pub bytes: u64,
    /// The number of the data object that has the bytes, or 0 if they follow the document.
    pub object: u32,
    /// Their position in the data object, or after the document.
    pub at: u64,
    pub crc: u32,
}

impl Serialize for TailChange {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let TailChange { log, status, log_start, end, active, epochs, extents, deleted } = self;
        (log, status, log_start, end, active, epochs, extents, deleted).serialize(serializer)
    }
}

impl Serialize for TickExtent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let TickExtent { segment, end, position, bytes, object, at, crc } = self;
        (segment, end, position, bytes, object, at, crc).serialize(serializer)
    }
}

pub fn tick_key(sequence: u64) -> String {
    format!("{JOURNAL_DIR}/{sequence:0SEQUENCE_DIGITS$}")
}

/// Returns the tick that an object belongs to, or `None` for a key of another layout.
pub fn sequence_of_key(key: &str) -> Option<u64> {
    let name = key.strip_prefix(JOURNAL_DIR)?.strip_prefix('/')?;
    let (digits, rest) = name.split_at_checked(SEQUENCE_DIGITS)?;
    let id = rest.strip_prefix('-').and_then(|rest| UploadId::parse(rest.split_once('-')?.0));
    digits.parse().ok().filter(|_| rest.is_empty() || id.is_some() && !rest.contains('/'))
}

impl Tick {
    /// The key of the object that a [`TickExtent::object`] names.
    pub fn object_key(&self, object: u32) -> String {
        match object {
            0 => tick_key(self.sequence),
            _ => format!("{}-{}-{object}", tick_key(self.sequence), self.id),
        }
    }
}

impl AccessCopy {
    pub fn key(&self) -> String {
        format!("{}-{}-access", tick_key(self.sequence), self.id)
    }
}

impl TickExtent {
    pub fn in_segment(&self) -> Range<u64> {
        self.position..self.position + self.bytes
    }

    pub fn in_object(&self) -> Range<u64> {
        self.at..self.at + self.bytes
    }

    fn is_valid(&self) -> bool {
        (0..self.end).contains(&self.segment)
            && self.position.saturating_add(self.bytes) <= u64::from(u32::MAX)
            && self.at.saturating_add(self.bytes) <= TICK_OBJECT_BYTES
    }
}

impl Document for Tick {
    const KIND: &'static str = "tick";

    fn validate(&self) -> Result<(), String> {
        if self.next_producer_id < 0 {
            return Err("the next producer id is negative".into());
        }
        for TailChange { log, log_start, end, epochs, extents, .. } in &self.logs {
            let fits = |extent: &TickExtent| extent.is_valid() && extent.end <= *end;
            if *log_start < 0 || *end < 0 || !extents.iter().all(fits) {
                return Err(format!("{log} has impossible offsets or sizes"));
            }
            validate_epochs(epochs)?;
        }
        self.catalogue.as_ref().map_or(Ok(()), |it| validate_topics(&it.topics))
    }
}
