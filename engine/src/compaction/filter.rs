//! Decides which batches and records compaction retains, and builds the filtered batches.

use std::collections::HashMap;

use super::budget::CHUNK_BYTES;
use super::keys::KeyMap;
use super::reason::{Reason, Tally};
use super::rewrite::Rewriter;
use super::transactions::{ControlType, TransactionTracker};
use crate::format::batch::{BatchHeader, Codec};
use crate::format::codec::CodecError;
use crate::format::record::Record;
use crate::format::txn_index::AbortedTxn;
use crate::format::unpack::{UnpackError, UnpackFault, Unpacker};

/// Maximum decompressed size of a batch.
pub const UNPACKED_BYTES_MAX: u64 = 1 << 30;

/// The error text for a valid batch that exceeds the memory budget.
pub(super) const TOO_LARGE: &str = "a batch is too large for compaction's memory";

/// The last batch of an active producer. Compaction retains it; otherwise the producer's next batch
/// would be rejected after a restart.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct LastBatch {
    /// The batch's last offset; `None` if the producer has only written a marker.
    pub offset: Option<i64>,
    pub epoch: i16,
}

/// The times and offsets that decide whether a record is retained.
#[derive(Copy, Clone, Debug)]
pub struct FilterRules {
    /// Start time of this pass, in milliseconds since 1970.
    pub now_ms: i64,
    /// `now_ms` without the clock's recent jumps. A delete horizon passes by this time.
    pub trusted_ms: i64,
    /// `delete.retention.ms`: the time for which tombstones are retained.
    pub delete_retention_ms: i64,
    /// The exclusive end offset of the cleanable range.
    pub end: i64,
}

pub struct Filter<'a> {
    keys: &'a KeyMap,
    /// `keys` covers all records before this offset.
    known_to: i64,
    rules: FilterRules,
    producers: &'a HashMap<i64, LastBatch>,
    transactions: TransactionTracker,
    /// Maximum decompressed size of a batch in this pass.
    batch_bytes_max: usize,
    unpacker: Unpacker,
    rewriter: Rewriter,
    /// Per record of the current batch, whether it is retained.
    stays: Vec<bool>,
    tally: Tally,
    /// The offset of the record whose decision is reported in `answer`.
    asked: Option<i64>,
    answer: Option<RecordDecision>,
}

/// The decision for one record, with details.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct RecordDecision {
    pub reason: Reason,
    /// The offset of the newest record with the same key, if it is known.
    pub newest: Option<i64>,
    /// The delete horizon of the record's batch, if a pass has set one.
    pub until_ms: Option<i64>,
}

/// The retained part of a batch.
pub struct RetainedBatch<'b> {
    pub header: BatchHeader,
    pub bytes: &'b [u8],
}

/// A summary of the decisions for one batch.
struct BatchSummary {
    kept: usize,
    has_tombstones: bool,
    /// The rewriter has all retained records already, under the batch's old delete horizon.
    is_collected: bool,
}

impl<'a> Filter<'a> {
    pub fn new(
        keys: &'a KeyMap,
        known_to: i64,
        rules: FilterRules,
        producers: &'a HashMap<i64, LastBatch>,
        asked: Option<i64>,
        batch_bytes_max: usize,
    ) -> Filter<'a> {
        Filter {
            keys,
            known_to,
            rules,
            producers,
            transactions: TransactionTracker::default(),
            batch_bytes_max,
            unpacker: Unpacker::new(batch_bytes_max as u64),
            rewriter: Rewriter::default(),
            stays: Vec::new(),
            tally: Tally::default(),
            asked,
            answer: None,
        }
    }

    /// The decision for the requested record, once the pass has reached it.
    pub fn answer(&self) -> Option<RecordDecision> {
        self.answer
    }

    pub fn transactions(&mut self) -> &mut TransactionTracker {
        &mut self.transactions
    }

    pub fn tally(&self) -> Tally {
        self.tally
    }

    /// Filters the next batch. Returns its retained part and, for an abort marker whose transaction
    /// still had records, the entry for the new `.txnindex`.
    pub fn pass<'b>(
        &'b mut self,
        old: &BatchHeader,
        bytes: &'b [u8],
    ) -> Result<(Option<RetainedBatch<'b>>, Option<AbortedTxn>), String> {
        let (is_obsolete, aborted) = if old.is_control() {
            let marker = marker_of(&mut self.unpacker, old, bytes)?;
            self.transactions.marker(old, marker)
        } else {
            (self.transactions.records(old), None)
        };
        let horizon = old.delete_horizon_ms();
        let is_due = horizon.is_some_and(|horizon| horizon <= self.rules.trusted_ms);
        let removal = if old.is_control() {
            (is_obsolete && is_due).then_some(Reason::MarkerOver)
        } else {
            is_obsolete.then_some(Reason::Aborted)
        };
        let summary = self.decide(old, bytes, removal)?;
        if summary.kept == 0 {
            return Ok((self.empty(old)?, aborted));
        }
        // The delete horizon is set only once the key is in the map, because the key's older
        // records stay until then.
        let has_tombstones = summary.has_tombstones && old.last_offset() < self.known_to;
        let needs_horizon = has_tombstones || (is_obsolete && old.is_control());
        let new_horizon = (needs_horizon && horizon.is_none())
            .then(|| self.rules.now_ms.saturating_add(self.rules.delete_retention_ms));
        if summary.kept == self.stays.len() && new_horizon.is_none() && !old.is_legacy() {
            return Ok((Some(RetainedBatch { header: *old, bytes }), aborted));
        }
        if !summary.is_collected || new_horizon.is_some() {
            self.collect(old, bytes, new_horizon.or(horizon))?;
        }
        Ok((Some(self.finish(old.codec().unwrap_or(Codec::None))?), aborted))
    }

    /// Decides on every record of a batch. `removal` removes all of them for that reason.
    fn decide(
        &mut self,
        old: &BatchHeader,
        bytes: &[u8],
        removal: Option<Reason>,
    ) -> Result<BatchSummary, String> {
        self.stays.clear();
        // Copying the retained records in vain costs far less than a second decompression.
        let is_collected = old.codec() != Some(Codec::None);
        let mut summary = BatchSummary { kept: 0, has_tombstones: false, is_collected };
        self.rewriter.begin(old, old.delete_horizon_ms());
        let mut records = self.unpacker.open_bytes(bytes, old).map_err(unpack_fault)?;
        while let Some(unpacked) = records.next() {
            let record = unpacked.map_err(unpack_fault)?.record;
            let reason = removal.unwrap_or_else(|| {
                decide(&record, old, self.keys, self.known_to, self.rules.trusted_ms)
            });
            self.tally.count(reason);
            if self.asked == Some(record.offset) {
                let newest = record.key.and_then(|key| self.keys.newest(key));
                let until_ms = old.delete_horizon_ms();
                self.answer = Some(RecordDecision { reason, newest, until_ms });
            }
            self.stays.push(reason.stays());
            if reason.stays() {
                summary.kept += 1;
                summary.has_tombstones |= record.key.is_some() && record.value.is_none();
                if summary.is_collected {
                    self.rewriter.add(&record);
                    summary.is_collected = self.rewriter.plain_len() <= self.batch_bytes_max;
                }
            }
        }
        Ok(summary)
    }

    /// Retains a batch without records if it holds a producer's last sequence number, or if it is
    /// the last batch of the pass, from which recovery takes the next offset.
    fn empty(&mut self, old: &BatchHeader) -> Result<Option<RetainedBatch<'_>>, String> {
        let last = self.producers.get(&old.producer_id).filter(|_| old.has_producer());
        let is_last = last.is_some_and(|last| match last.offset {
            Some(offset) => old.last_offset() == offset,
            None => old.is_control() && old.producer_epoch == last.epoch,
        });
        if !is_last && old.next_offset() != self.rules.end {
            return Ok(None);
        }
        self.rewriter.begin(old, None);
        self.finish(Codec::None).map(Some)
    }

    /// Reads the batch again, and gives the rewriter its retained records.
    fn collect(
        &mut self,
        old: &BatchHeader,
        bytes: &[u8],
        horizon_ms: Option<i64>,
    ) -> Result<(), String> {
        let codec = old.codec().unwrap_or(Codec::None);
        // A delete horizon lengthens the timestamp deltas, so a batch may grow. An uncompressed
        // batch can use the codec's share of the budget for that.
        let growth_max =
            if codec == Codec::None { 2 * self.batch_bytes_max } else { self.batch_bytes_max / 4 };
        self.rewriter.begin(old, horizon_ms);
        let mut records = self.unpacker.open_bytes(bytes, old).map_err(unpack_fault)?;
        for stays in &self.stays {
            let Some(unpacked) = records.next() else { break };
            let record = unpacked.map_err(unpack_fault)?.record;
            if *stays {
                self.rewriter.add(&record);
            }
            if self.rewriter.plain_len() > self.batch_bytes_max + growth_max {
                return Err(TOO_LARGE.to_owned());
            }
        }
        Ok(())
    }

    fn finish(&mut self, codec: Codec) -> Result<RetainedBatch<'_>, String> {
        if self.rewriter.plain_len() > CHUNK_BYTES {
            // Frees the decompressor's buffers before the compressor allocates its own.
            self.unpacker = Unpacker::new(self.batch_bytes_max as u64);
        }
        let built = self.rewriter.finish(codec).map_err(|error| error.to_string())?;
        Ok(RetainedBatch { header: built.0, bytes: built.1 })
    }
}

fn decide(
    record: &Record<'_>,
    batch: &BatchHeader,
    keys: &KeyMap,
    known_to: i64,
    now_ms: i64,
) -> Reason {
    if batch.is_control() {
        return Reason::Marker;
    }
    if record.offset >= known_to {
        return Reason::Later;
    }
    let Some(key) = record.key else { return Reason::NoKey };
    if keys.newest(key).is_some_and(|newest| newest > record.offset) {
        return Reason::Replaced;
    }
    let is_expired = batch.delete_horizon_ms().is_some_and(|horizon| horizon <= now_ms);
    match record.value {
        Some(_) => Reason::Newest,
        None if is_expired => Reason::Deleted,
        None => Reason::Tombstone,
    }
}

/// Describes why the records of a batch cannot be read.
pub(super) fn unpack_fault(error: UnpackError) -> String {
    match error.fault {
        UnpackFault::Codec(CodecError::TooLarge { .. }) => TOO_LARGE.to_owned(),
        _ => error.to_string(),
    }
}

/// The marker in a control batch; `None` if an earlier pass has emptied the batch.
pub fn marker_of(
    unpacker: &mut Unpacker,
    header: &BatchHeader,
    bytes: &[u8],
) -> Result<Option<ControlType>, String> {
    let mut records = unpacker.open_bytes(bytes, header).map_err(|error| error.to_string())?;
    let first = records.next().transpose().map_err(|error| error.to_string())?;
    Ok(first.map(|unpacked| ControlType::of(unpacked.record.key)))
}
