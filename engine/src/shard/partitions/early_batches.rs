//! Remembers producers' first batches that were refused because their partition was not open, or
//! not in the shard's catalogue yet.
//!
//! A producer may have a second batch in flight, which arrives when the partition is open. The log
//! must refuse that one too, or the retry of the first could never be stored (KAFKA-15591).
//!
//! aiokafka gives up a batch for a deleted topic and continues with the next sequence. So only a
//! batch with sequence 0 is awaited, and only while others may be in flight behind it. With
//! `remote.acks` any is, because after a takeover its retry would be acked as a duplicate.

use std::collections::VecDeque;

use crate::format::name::TOPIC_NAME_LEN_MAX;
use crate::log::{FirstBatch, Partition};
use crate::messages::PartitionSpec;
use crate::types::Micros;

/// The maximum number of batches in a shard. The oldest is evicted first, and sequence 0 last.
const BATCHES_MAX: usize = 1024;
/// A new log waits this long for such a batch.
const AWAITED_FOR: Micros = Micros(10_000_000);

struct EarlyBatch {
    topic: Box<str>,
    index: i32,
    batch: FirstBatch,
}

#[derive(Default)]
pub(in crate::shard) struct EarlyBatches(VecDeque<EarlyBatch>);

impl EarlyBatches {
    #[cold]
    pub fn note(&mut self, topic: &str, index: i32, bytes: &[u8]) {
        let Some(batch) = FirstBatch::of(bytes) else { return };
        if topic.is_empty() || topic.len() > TOPIC_NAME_LEN_MAX {
            return;
        }
        if self.0.len() == BATCHES_MAX {
            self.0.remove(self.0.iter().position(|it| it.batch.base_sequence != 0).unwrap_or(0));
        }
        self.0.push_back(EarlyBatch { topic: topic.into(), index, batch });
    }

    /// Passes a partition's batches to its log, which clients can reach from now on.
    pub(super) fn hand_over(&mut self, spec: &PartitionSpec, log: &mut Partition, now: Micros) {
        let has_remote_acks = spec.settings.has_remote_acks(&spec.topic);
        self.0.retain(|early| {
            let is_own = early.index == spec.index.cast_signed() && *early.topic == *spec.topic;
            if is_own && (has_remote_acks || early.batch.base_sequence == 0) {
                log.note_refused(FirstBatch {
                    awaited_until: now.plus(AWAITED_FOR),
                    ..early.batch
                });
            }
            !is_own
        });
    }
}
