//! The lookup of a `read_committed` fetch: the records, and the aborted transactions among them.
//!
//! The list of transactions is bounded. If there are more, the range ends where the list stops
//! being complete, and the reader gets the rest with its next fetch. Within a long transaction, the
//! list is complete only after all entries up to its marker. It then keeps just those that begin
//! before a limit, and the range ends there.
//!
//! Transactions that begin after the range are dropped from the list. As in a Kafka broker, the
//! offset index tells where the range ends, so those up to its next entry stay.

use std::ops::Range;

use super::aborted::{AbortedLookup, LostIndex};
use super::by_offset::{FileRange, Located, OffsetLookup};
use super::isolation::View;
use super::reader::LookupStep;
use crate::format::index::{OFFSET_ENTRY_LEN, OffsetEntry};
use crate::format::txn_index::AbortedTxn;
use crate::io::{Errno, FileId};
use crate::log::partition::Partition;
use crate::types::Offset;

/// The limit is one offset ahead for this many bytes of the range, and at least the minimum. So the
/// list is smaller than the records.
const BYTES_PER_OFFSET: u64 = 32;
const LIMIT_OFFSETS_MIN: u64 = 1024;

#[derive(Debug)]
enum Stage {
    Records(OffsetLookup),
    Transactions(AbortedLookup),
    /// Finds the position up to which the list is complete. The next list starts at the offset.
    End(OffsetLookup, Offset),
    /// Finds the position of `limit`. The next list starts at `next`.
    Limit {
        lookup: OffsetLookup,
        limit: Offset,
        next: Offset,
    },
    /// Confirms that an offset follows the range. A corrupt index must not shorten the list.
    Trim(OffsetLookup, Offset),
}

#[derive(Debug)]
pub struct CommittedLookup {
    /// The arguments of [`OffsetLookup::new`].
    asked: (Offset, u32, bool),
    stage: Stage,
    /// The records, with the generation and first number of the segments when they were found.
    found: Option<(FileRange, (u32, u32))>,
    aborted: Vec<AbortedTxn>,
    /// The range ends before this offset, so later transactions do not matter.
    limit: Option<Offset>,
}

impl CommittedLookup {
    /// The arguments are those of [`OffsetLookup::new`].
    pub fn new(offset: Offset, bytes_max: u32, min_one: bool) -> CommittedLookup {
        let records = OffsetLookup::new(offset, bytes_max, min_one).with_view(View::Committed);
        let (asked, stage) = ((offset, bytes_max, min_one), Stage::Records(records));
        CommittedLookup { asked, stage, found: None, aborted: Vec::new(), limit: None }
    }

    /// All aborted transactions with records in the range that was found, by their last offsets.
    pub fn aborted(&self) -> &[AbortedTxn] {
        &self.aborted
    }

    /// Passes in the result of the open that the last step requested.
    pub fn opened(&mut self, partition: &mut Partition, result: Result<FileId, Errno>) {
        match &mut self.stage {
            Stage::Records(lookup)
            | Stage::End(lookup, _)
            | Stage::Limit { lookup, .. }
            | Stage::Trim(lookup, _) => lookup.opened(partition, result),
            Stage::Transactions(lookup) => lookup.opened(partition, result),
        }
    }

    /// Handles `EIO` from the read of `bytes`. Returns true if the lookup can continue.
    pub(crate) fn read_failed(&mut self, partition: &mut Partition, bytes: Range<u64>) -> bool {
        match &mut self.stage {
            Stage::Records(lookup)
            | Stage::End(lookup, _)
            | Stage::Limit { lookup, .. }
            | Stage::Trim(lookup, _) => lookup.read_failed(partition, bytes),
            Stage::Transactions(lookup) => lookup.read_failed(partition, bytes),
        }
    }

    /// Advances the lookup. `bytes` is the result of the read that the last step requested.
    pub fn step(
        &mut self,
        partition: &mut Partition,
        mut bytes: Option<&[u8]>,
    ) -> LookupStep<Result<Located, LostIndex>> {
        let segments = partition.log_ref().segments;
        let state = (segments.generation(), segments.first_number());
        // Compaction or retention may have removed the index that belongs to these records.
        let is_deleted = self.asked.0 < partition.log_start();
        if self.found.as_ref().is_some_and(|(_, then)| *then != state || is_deleted) {
            let (offset, bytes_max, min_one) = self.asked;
            (*self, bytes) = (CommittedLookup::new(offset, bytes_max, min_one), None);
        }
        loop {
            match self.next_stage(partition, bytes.take(), state) {
                Ok(Some(stage)) => self.stage = stage,
                Ok(None) => {
                    let (range, _) = self.found.take().expect("the records were found first");
                    return LookupStep::Ready(Ok(Located::Range(range)));
                }
                Err(step) => return step,
            }
        }
    }

    /// Returns `None` once the list covers the records. The error is the step for the caller.
    fn next_stage(
        &mut self,
        partition: &mut Partition,
        bytes: Option<&[u8]>,
        state: (u32, u32),
    ) -> Result<Option<Stage>, LookupStep<Result<Located, LostIndex>>> {
        let list_from = |offset| Some(Stage::Transactions(AbortedLookup::new(offset)));
        match &mut self.stage {
            Stage::Records(lookup) => match lookup.step(partition, bytes).ready()? {
                Located::Range(range) => {
                    self.found = Some((range, state));
                    Ok(list_from(self.asked.0))
                }
                other => Err(LookupStep::Ready(Ok(other))),
            },
            Stage::Transactions(lookup) => {
                let list = lookup.step(partition, bytes).ready()?;
                let list = list.map_err(|lost| LookupStep::Ready(Err(lost)))?;
                let limit = self.limit.map_or(i64::MAX, Offset::get);
                self.aborted
                    .extend(list.transactions.iter().filter(|one| one.first_offset < limit));
                Ok(if list.known_to < partition.last_stable() {
                    Some(Stage::End(OffsetLookup::new(list.known_to, 1, true), list.next))
                } else {
                    self.trim_stage(partition)
                })
            }
            &mut Stage::End(ref mut lookup, next) => {
                let end = lookup.step(partition, bytes).ready()?;
                let (range, _) = self.found.as_mut().expect("the records were found first");
                if end_range_at(range, &end) {
                    Ok(self.trim_stage(partition))
                } else if self.limit.is_some() {
                    Ok(list_from(next))
                } else {
                    let offsets = (range.len / BYTES_PER_OFFSET).max(LIMIT_OFFSETS_MIN);
                    Ok(Some(self.limit_stage(offsets as i64, next, partition)))
                }
            }
            &mut Stage::Limit { ref mut lookup, limit, next } => {
                let end = lookup.step(partition, bytes).ready()?;
                let (range, _) = self.found.as_mut().expect("the records were found first");
                Ok(Some(if end_range_at(range, &end) {
                    self.set_limit(limit, next)
                } else {
                    // The limit is in the first batch, or in damage.
                    self.limit_stage(limit.since(self.asked.0).saturating_mul(2), next, partition)
                }))
            }
            &mut Stage::Trim(ref mut lookup, after) => {
                let end = lookup.step(partition, bytes).ready()?;
                let (range, _) = self.found.as_mut().expect("the records were found first");
                if end_range_at(range, &end) {
                    self.keep_before(after);
                }
                Ok(None)
            }
        }
    }

    /// Drops the transactions that begin after the range's segment or are not stable. Returns a
    /// stage if the offset index says that more can be dropped.
    fn trim_stage(&mut self, partition: &mut Partition) -> Option<Stage> {
        self.aborted.first()?;
        let (range, _) = self.found.as_ref().expect("the records were found first");
        let (stable, segments) = (partition.last_stable(), partition.log_ref().segments);
        let number = segments.floor(range.segment);
        let entries = segments.get(number).and_then(|segment| segment.index().entries());
        let after = entries.and_then(|(offset_index, _)| indexed_after(range, offset_index));
        self.keep_before(segments.next_base(number).map_or(stable, |next| next.min(stable)));
        let after = after?;
        let has_later = self.aborted.iter().any(|one| one.first_offset >= after.get());
        has_later.then(|| Stage::Trim(OffsetLookup::new(after, 1, true), after))
    }

    fn keep_before(&mut self, end: Offset) {
        self.aborted.retain(|one| one.first_offset < end.get());
    }

    /// Tries a limit that is this many offsets after the one that was asked for.
    fn limit_stage(&mut self, offsets: i64, next: Offset, partition: &Partition) -> Stage {
        let high = partition.high_watermark();
        match self.asked.0.checked_add(offsets).filter(|limit| *limit < high) {
            Some(limit) => Stage::Limit { lookup: OffsetLookup::new(limit, 1, true), limit, next },
            None => self.set_limit(high, next),
        }
    }

    fn set_limit(&mut self, limit: Offset, next: Offset) -> Stage {
        self.limit = Some(limit);
        self.keep_before(limit);
        Stage::Transactions(AbortedLookup::new(next))
    }
}

/// The offset of the first index entry whose batch lies after `range`.
fn indexed_after(range: &FileRange, offset_index: &[u8]) -> Option<Offset> {
    let (entries, _) = offset_index.as_chunks::<OFFSET_ENTRY_LEN>();
    let is_inside = |entry: &_| u64::from(OffsetEntry::decode(*entry).pos) < range.pos + range.len;
    let entry = OffsetEntry::decode(*entries.get(entries.partition_point(is_inside))?);
    range.segment.checked_add(entry.relative_offset.into())
}

/// Makes `range` end at `end` or before it. Returns false unless `end` follows its first batch.
fn end_range_at(range: &mut FileRange, end: &Located) -> bool {
    let Located::Range(end) = end else { return false };
    if (end.segment, end.pos) <= (range.segment, range.pos) {
        return false;
    }
    if end.segment == range.segment && end.pos < range.pos + range.len {
        (range.len, range.at_end) = (end.pos - range.pos, false);
    }
    true
}
