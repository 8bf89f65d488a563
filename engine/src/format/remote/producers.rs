//! The producers whose last batches are deleted.
//!
//! The bucket loses a segment's producer snapshot with the segment. Without these entries, a new
//! owner would store the retry of a batch that consumers have already read.

use serde::{Deserialize, Serialize};

use crate::format::snapshot::ProducerEntry;

/// A restore of 0.5.0 wrote this file into a partition's directory. It has the format of a producer
/// snapshot, with up to four entries for each producer: the batches before its last one, newest
/// first.
pub const EARLIER_BATCHES_FILE: &str = "ringlog-remote.batches";

/// The last batch of each recent producer that has none at or after an offset.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DeletedBatches {
    pub before: i64,
    pub batches: Vec<DeletedBatch>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DeletedBatch {
    pub producer_id: i64,
    pub epoch: i16,
    pub last_sequence: i32,
    pub last_offset: i64,
    pub offset_delta: i32,
    pub timestamp: i64,
}

impl DeletedBatch {
    /// The entry has no open transaction, because none of its records is left.
    pub fn entry(&self) -> ProducerEntry {
        ProducerEntry {
            producer_id: self.producer_id,
            producer_epoch: self.epoch,
            last_sequence: self.last_sequence,
            last_offset: self.last_offset,
            offset_delta: self.offset_delta,
            timestamp: self.timestamp,
            coordinator_epoch: -1,
            current_txn_first_offset: -1,
        }
    }
}
