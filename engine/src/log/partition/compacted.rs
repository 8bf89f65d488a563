//! Lets the cleaner replace sealed segments while the log is open.
//!
//! Once it has written the new segments, the cleaner calls `begin_swap`, which stops the log from
//! renaming or deleting sealed segments; `exchange`, which swaps the new segments in while their
//! files still have temporary names; and `release`.

use super::Partition;
use crate::compaction::filter::LastBatch;
use crate::compaction::{NewSegment, OldSegment};
use crate::format::index::IndexBuilder;
use crate::format::txn_index::{self, TXN_ENTRY_LEN};
use crate::io::FileId;
use crate::log::context::CloseState;
use crate::log::durable::marks::Mark;
use crate::log::lookup::isolation::View;
use crate::log::segments::index::SegmentIndex;
use crate::log::segments::segment::{Phase, Segment, SegmentInit};
use crate::log::swap_gate::{SwapGate, SwapRefusal};
use crate::policy::compaction::{CleanerOffsets, CleanerSegment as Candidate};
use crate::types::{Offset, WallMs};

/// The sealed segments of a log and its offsets, from which the cleaner chooses its work.
#[derive(Clone, Debug)]
pub struct ClosedSegments {
    pub segments: Vec<Candidate>,
    pub ends: CleanerOffsets,
    /// The log is damaged, has evicted segments or a failed disk, so it must not be compacted.
    pub is_unsound: bool,
}

impl Partition {
    /// Returns the sealed segments, and the offsets that limit compaction.
    pub fn closed_segments(&self) -> ClosedSegments {
        let candidate = |segment: &Segment| Candidate {
            base: segment.base().get(),
            bytes: segment.progress().staged().pos,
            newest_ms: segment.index().max_timestamp().0,
        };
        let sealed = || self.segments.iter().take_while(|one| one.phase() == Phase::Sealed);
        let growing = self.segments.iter().nth(sealed().count()).map(Segment::base);
        ClosedSegments {
            segments: sealed().map(candidate).collect(),
            ends: CleanerOffsets {
                start: self.log_start().get(),
                end: self.staged_end().get(),
                last_stable: self.indexed_stable(),
                growing: growing.unwrap_or_else(|| self.staged_end()).get(),
                clean_to: None,
            },
            is_unsound: !self.may_compact(),
        }
    }

    /// The last stable offset as the cleaner must see it. The cleaner reads `.txnindex` files, so
    /// an aborted transaction is open for it until the segment with its marker is sealed. Otherwise
    /// its records would count as committed, and replace those that are.
    fn indexed_stable(&self) -> i64 {
        let unsealed = self.segments.iter().filter(|one| one.phase() != Phase::Sealed);
        let oldest =
            unsealed.filter_map(|one| txn_index::entries(one.aborted_rows()?).next()?.ok());
        // No transaction that was aborted later starts before an entry's last stable offset.
        let starts = oldest.map(|entry| entry.first_offset.min(entry.last_stable_offset));
        starts.fold(self.end_for(View::Committed).get(), i64::min)
    }

    /// Evicted segments rule compaction out: it could remove a tombstone and not the older value.
    fn may_compact(&self) -> bool {
        self.health.is_open()
            && self.damage().0 == 0
            && self.lookup.suspects().is_empty()
            && !self.swap_gate.is_interrupted()
            && !self.remote.has_evicted(self.log_start())
    }

    /// Returns true if the topic is compacted, but this log cannot be without an operator.
    pub(crate) fn is_uncleanable(&self) -> bool {
        self.common.config.compacted && (self.swap_gate.is_given_up() || self.damage().0 > 0)
    }

    pub(crate) fn give_up_compaction(&mut self) {
        self.swap_gate.give_up();
        self.common.wake.soon();
    }

    pub(crate) fn swap_gate(&self) -> &SwapGate {
        &self.swap_gate
    }

    pub(crate) fn swap_gate_mut(&mut self) -> &mut SwapGate {
        &mut self.swap_gate
    }

    /// The last batch of each known producer.
    pub fn last_batches(&self) -> Vec<(i64, LastBatch)> {
        self.producers.last_batches().collect()
    }

    /// Reserves these sealed segments for the cleaner until [`Partition::release`]. `journaled` is
    /// the first segment that one of the journals needs.
    pub(crate) fn begin_swap(
        &mut self,
        old: &[OldSegment],
        journaled: Option<Offset>,
    ) -> Result<(), SwapRefusal> {
        let is_unchanged = self.common.closing == CloseState::Open
            && self.may_compact()
            && self.reindexer.is_idle()
            && self.position_of(old).is_some();
        self.swap_gate.begin_swap(old, journaled, !is_unchanged)
    }

    /// Begins a swap in a log without a journal. Returns false if that is refused.
    pub fn hold(&mut self, old: &[OldSegment]) -> bool {
        self.begin_swap(old, None).is_ok()
    }

    /// The number of the first of these segments, if all are present, sealed and unchanged.
    fn position_of(&self, old: &[OldSegment]) -> Option<u32> {
        let first = self.segments.floor(Offset::new(old.first()?.base)?);
        let is_same = |(number, old): (u32, &OldSegment)| {
            self.segments.get(number).is_some_and(|segment| {
                segment.phase() == Phase::Sealed
                    && segment.base().get() == old.base
                    && segment.progress().staged().pos == old.len
            })
        };
        (first..).zip(old).all(is_same).then_some(first)
    }

    /// Replaces the `old` segments with new ones, each with its open `.log` file. Readers of the
    /// old segments keep their files, and lookups in progress restart.
    pub fn exchange(&mut self, old: &[OldSegment], new: Vec<(NewSegment, FileId)>) -> bool {
        let Some(from) = self.position_of(old).filter(|_| self.swap_gate.is_running()) else {
            return false;
        };
        if !self.segments.has_numbers_for(old.len(), new.len()) {
            return false;
        }
        let next = self.segments.next_base(from + old.len() as u32 - 1);
        let next = next.expect("a closed segment has another one behind it");
        self.swap_gate.note_swapped(next);
        let wall = self.segments.active().created();
        let bases = new.iter().skip(1).filter_map(|(one, _)| Offset::new(one.base));
        let ends: Vec<Offset> = bases.chain([next]).collect();
        let found = new.into_iter().zip(ends);
        let found: Vec<SegmentInit> = found
            .filter_map(|((new, file), end)| self.compacted_segment(new, file, end, wall))
            .collect();
        let many = found.len();
        let gone = self.segments.exchange(from, old.len(), found);
        let from = from + old.len() as u32 - many as u32;
        let wake = &mut self.common.wake;
        self.files.note_exchanged(gone, &mut self.segments, from, many, wake);
        self.lookup.forget_before(next);
        self.producers.transactions_mut().forget_positions(next);
        self.reindexer.clear();
        wake.soon();
        true
    }

    fn compacted_segment(
        &self,
        new: NewSegment,
        file: FileId,
        end: Offset,
        wall: WallMs,
    ) -> Option<SegmentInit> {
        let (base, limits) = (Offset::new(new.base)?, self.common.config.index_limits());
        let builder = IndexBuilder::resume(new.base, limits, &new.index, &new.time_index);
        let index = SegmentIndex::held(builder, new.index, new.time_index);
        let end = Mark { end, pos: new.len };
        Some(SegmentInit {
            index_stored: true,
            file: Some(file),
            aborted: (new.txn_index.len() / TXN_ENTRY_LEN) as u64,
            aborted_rows: Some(new.txn_index),
            ..SegmentInit::sealed(base, end, index, wall)
        })
    }

    /// Ends a swap. `are_named` is true if all sealed segments durably have their final file names.
    /// Otherwise none may be deleted or replaced until recovery has finished the renames.
    pub fn release(&mut self, are_named: bool) {
        self.swap_gate.end_swap(are_named);
        if are_named {
            self.files.note_final_names(&mut self.segments);
            let active = self.segments.active_number();
            let (config, wake) = (&self.common.config, &mut self.common.wake);
            self.segments.trim_indexes(config.index_cache_bytes_max, active);
            if config.direct {
                // The next lookup opens the new segments with `O_DIRECT`.
                self.files.close_buffered(&mut self.segments, wake);
            }
            self.files.enforce_open_limit(&mut self.segments, active, config, wake);
        }
        self.common.wake.soon();
    }
}
