//! The log's side of the shard's journal: routing of appends, commits and checkpoints.

use std::ops::Range;

use super::Partition;
use crate::io::buffers::SharedSlice;
use crate::io::prefetch::prefetch;
use crate::log::context::CloseState;
use crate::log::durable::WriteBack;
use crate::log::journal_tail::{JournalMode, JournalOffer};
use crate::log::lookup::by_offset::FileRange;
use crate::log::write::StagedAppend;
use crate::policy::route::{JournalLoad, Route, route};
use crate::types::{Micros, Offset};

/// A log's appends since it was opened, by the route that they took. All others went in place.
#[derive(Copy, Clone, Debug, Default)]
pub(crate) struct RouteCounts {
    pub dsync: u64,
    pub write_through: u64,
    pub write_behind: u64,
    pub gathered: u64,
    /// The appends that wait for a commit now. They may still end up in place.
    pub undecided: u64,
}

impl RouteCounts {
    pub fn in_place(&self, appends: u64) -> u64 {
        let committed = self.write_through + self.write_behind + self.gathered;
        appends - self.dsync - committed - self.undecided
    }
}

impl Partition {
    pub(crate) fn route_counts(&self) -> RouteCounts {
        RouteCounts { undecided: self.tail.waiting_appends(), ..self.routes }
    }

    /// Offers the shard's journal to this log, or withdraws it. The route of small appends holds
    /// until the next plan, so it is decided here, and not again for each of them.
    #[inline]
    pub(crate) fn set_journal(&mut self, mode: Option<JournalMode>) {
        let load = mode.map(|mode| JournalLoad { shard: mode.load, is_large: false });
        let next = route(self.common.config.flush, self.common.config.flush_method, load);
        // Gathered appends may be too many for a journal entry.
        if self.small_route == Route::Gathered && next != Route::Gathered {
            self.flush_in_place();
        }
        (self.small_route, self.journal) = (next, mode.filter(|_| next.awaits_commit()));
    }

    #[inline]
    pub(crate) fn set_bandwidth_limited(&mut self, is_limited: bool) {
        self.is_bandwidth_limited = is_limited;
    }

    /// The journal's mode, if it is safe for appends to go through the journal now.
    ///
    /// All earlier segments must be sealed, and the active one's name durable: replay then needs
    /// nothing but that file, and may move the recovery point into it.
    #[inline(always)]
    fn usable_journal(&self) -> Option<&JournalMode> {
        self.journal.as_ref().filter(|_| {
            self.common.closing == CloseState::Open
                && !self.durable.is_changing_policy()
                && self.health.is_healthy()
                && self.segments.is_only_active_live()
                && self.segments.active().file().is_name_durable()
        })
    }

    /// The route of appends that would make a journal entry of this size.
    #[inline(always)]
    fn route_for(&self, entry_bytes: impl FnOnce() -> u64) -> Route {
        let load = match self.usable_journal() {
            Some(mode)
                if self.prealloc.flush_bytes() < mode.in_place_bytes
                    && entry_bytes() <= mode.entry_bytes_max() =>
            {
                return self.small_route;
            }
            mode => mode.map(|mode| JournalLoad { shard: mode.load, is_large: true }),
        };
        route(self.policy(), self.common.config.flush_method, load)
    }

    /// The route of the appends that are staged already.
    #[inline(always)]
    pub(crate) fn route(&self) -> Route {
        self.route_for(|| 0)
    }

    /// The time until which the appends may wait for others, if the policy has a linger.
    #[inline]
    pub(crate) fn linger_end(&self) -> Option<Micros> {
        let linger = self.common.config.flush.linger()?;
        (linger > Micros(0)).then(|| self.tail.waiting_since().plus(linger))
    }

    /// Sends a staged append through the journal, or to the writer for a flush in place.
    #[inline(always)]
    pub(super) fn take_route(&mut self, append: StagedAppend, now: Micros) {
        let route = self.route_for(|| self.tail.waiting_bytes() + append.bytes.len() as u64);
        if route.awaits_commit() {
            let pool = (route != Route::WriteThrough).then_some(&self.common.pool);
            self.tail.push(append, pool, now);
            self.common.wake.for_tail();
        } else {
            self.routes.dsync += u64::from(route == Route::Dsync);
            self.flush_in_place();
            self.write.push(append);
            self.common.wake.soon();
        }
    }

    /// Returns true if write-behind holds appends back, and a plan would not release them.
    #[inline(always)]
    fn is_gathering(&self) -> bool {
        self.journal.is_some_and(|mode| self.tail.is_gathering(mode, self.common.config.direct))
            && matches!(self.route(), Route::WriteBehind | Route::Gathered)
    }

    /// Leaves everything staged so far to an `fdatasync` of its segment.
    pub(crate) fn flush_in_place(&mut self) {
        if !self.health.is_poisoned() {
            self.tail.bypass(&mut self.write);
            self.durable.flush_in_place();
            self.common.wake.soon();
        }
    }

    /// Returns true instead of a plan if the log only gathers appends for write-behind, and nothing
    /// but appends and commits has happened since its last plan. The caller still passes on its
    /// offer and its acks.
    ///
    /// The log's other work after an append, except preallocation, waits for its next plan, which
    /// the deferred write causes at the latest. A log with an object store always needs its plan,
    /// which notes the time of each append for the lag of the copy.
    #[inline]
    pub(crate) fn skip_plan(&mut self, now: Micros) -> bool {
        let (config, active) = (&self.common.config, self.segments.active());
        self.is_gathering()
            && !config.tiering.has_store
            && self.write.is_idle()
            && !self.durable.awaits_flush_in_place()
            && active.open_file().is_some()
            && self.prealloc.is_ahead(self.prealloc_method(config.flush), active, now)
            && self.common.wake.waive()
    }

    /// Prefetches the parts of the log's state that a commit needs, and that lie on the heap.
    #[inline]
    pub(crate) fn prefetch_for_commit(&self) {
        prefetch(self.segments.active());
        self.tail.prefetch();
        self.acks.prefetch();
    }

    #[inline]
    pub(crate) fn prefetch_for_append(&self) {
        self.prefetch_for_commit();
        self.lookup.prefetch();
        self.segments.active().index().prefetch();
    }

    /// Keeps [`Partition::skip_plan`] from skipping the next plan.
    pub(crate) fn request_plan(&mut self) {
        self.common.wake.soon();
    }

    /// Hands the writer the buffered appends whose write is due.
    pub(super) fn plan_tail(&mut self) {
        if !self.tail.has_waiting() && !self.tail.has_deferred() || self.health.is_poisoned() {
            return;
        }
        let route = self.route();
        let Some(mode) = self.journal.filter(|_| route.awaits_commit()) else {
            self.tail.bypass(&mut self.write);
            return self.durable.flush_in_place();
        };
        if route == Route::WriteThrough
            || self.tail.has_gathered_enough(mode, self.common.config.direct)
        {
            self.tail.release(&mut self.write);
        }
    }

    /// The appends that the next commit should take.
    #[inline]
    pub(crate) fn journal_offer(&self) -> Option<JournalOffer> {
        if !self.tail.has_waiting() {
            return None;
        }
        let (route, active) = (self.route(), self.segments.active());
        let is_ready = route.is_journaled()
            && !self.durable.awaits_flush_in_place()
            && active.open_file().is_some();
        self.tail.offer(active.base(), active.progress().written().pos, route).filter(|_| is_ready)
    }

    /// The bytes that wait for a commit in place.
    #[inline]
    pub(crate) fn gathered_bytes(&self) -> u64 {
        if self.small_route == Route::Gathered { self.tail.waiting_bytes() } else { 0 }
    }

    /// Writes the gathered appends, and gives the drive this much of them ahead of their flush.
    pub(crate) fn write_gathered(&mut self, write_back: WriteBack) {
        self.write_deferred();
        self.durable.write_back_gathered(write_back);
        self.common.wake.soon();
    }

    /// Flushes the gathered appends that are written. The others wait for the next commit.
    pub(crate) fn flush_gathered(&mut self) {
        if self.small_route == Route::Gathered && !self.health.is_poisoned() {
            let (waiting, end) = (self.tail.waiting_appends(), self.tail.written());
            self.tail.trim(end);
            self.routes.gathered += waiting - self.tail.waiting_appends();
            self.durable.flush_gathered(end);
            self.common.wake.soon();
        }
    }

    /// Returns true while records before `end` are being written. A log that has met an error is
    /// left to its own retries, and may have given these offsets to appends that still gather.
    pub(crate) fn is_writing(&self, end: Offset) -> bool {
        self.tail.written() < end && !self.write.is_idle() && self.health.is_healthy()
    }

    pub(crate) fn is_flushing_gathered(&self) -> bool {
        self.durable.is_flushing_gathered() && self.health.is_healthy()
    }

    /// The bytes that are not durable yet, if appends like them may go through the journal.
    pub(crate) fn uncommitted_bytes(&self) -> u64 {
        let progress = self.segments.active().progress();
        if self.route().is_journaled() { progress.staged().pos - progress.durable().pos } else { 0 }
    }

    /// Passes the bytes of an offer to `copy`. From now on they are never rolled back, because a
    /// replay may write them.
    pub(crate) fn accept_offer(
        &mut self,
        offer: &JournalOffer,
        now: Micros,
        copy: impl FnMut(&[u8]),
    ) {
        if offer.end <= self.durable.written() {
            self.routes.write_through += offer.appends as u64;
        } else {
            self.routes.write_behind += offer.appends as u64;
        }
        self.durable.begin_commit(&mut self.segments, self.tail.accept(offer, now, copy));
        self.producers.written(offer.end);
        self.acks.submitted(offer.end, now);
        self.prealloc.rate().note_flush(offer.len);
    }

    /// The commit with the last accepted offer is durable.
    pub(crate) fn on_committed(&mut self, now: Micros) {
        let (number, end) = self.tail.end_commit();
        if !self.health.is_poisoned() {
            self.durable.note_committed(&mut self.segments, number, end);
            self.advance_watermarks(now);
        }
        self.common.wake.for_tail();
    }

    /// The commit with the last accepted offer has failed.
    pub(crate) fn on_commit_failed(&mut self) {
        self.tail.end_commit();
        self.flush_in_place();
    }

    /// Returns true if write-behind holds appends back from the segment.
    pub(crate) fn has_deferred_writes(&self) -> bool {
        self.tail.has_deferred() && !self.health.is_poisoned()
    }

    pub(crate) fn deferred_bytes(&self) -> u64 {
        self.tail.deferred_bytes()
    }

    pub(crate) fn write_deferred(&mut self) {
        if self.has_deferred_writes() {
            self.tail.release(&mut self.write);
            self.common.wake.soon();
        }
    }

    /// Writes and flushes this log's journaled records in their segments. No ack waits for that.
    pub(crate) fn checkpoint(&mut self) {
        self.write_deferred();
        self.durable.checkpoint();
        self.common.wake.soon();
    }

    /// Returns true until the last checkpoint has ended, or has met an error.
    pub(crate) fn is_checkpointing(&self) -> bool {
        self.durable.is_checkpointing() && self.can_checkpoint()
    }

    pub(crate) fn can_checkpoint(&self) -> bool {
        self.health.is_writable() && self.health.allows_io()
    }

    /// Records before this offset are flushed in their segments, and need no journal.
    pub(crate) fn flushed_end(&self) -> Offset {
        self.durable.flushed()
    }

    /// Shortens `range` to the bytes that are in the file, and returns the rest from memory.
    pub(crate) fn split_unwritten(
        &self,
        range: &mut FileRange,
    ) -> impl Iterator<Item = SharedSlice> + use<'_> {
        let (from, pieces) = self.unwritten(range.segment, range.pos..range.pos + range.len);
        range.len = from - range.pos;
        pieces
    }

    /// Returns where the bytes of a segment's `range` begin that its file lacks, and those bytes.
    pub(super) fn unwritten(
        &self,
        base: Offset,
        Range { start, end }: Range<u64>,
    ) -> (u64, impl Iterator<Item = SharedSlice> + use<'_>) {
        let number = self.segments.floor(base);
        let segment = self.segments.get(number).filter(|one| one.base() == base);
        // A sealed segment has all its bytes, even if compaction has shortened it since the lookup.
        let progress = segment.map(|one| one.progress()).filter(|it| it.written() != it.staged());
        let from = progress.map_or(end, |it| it.written().pos.max(start).min(end));
        (from, (from < end).then(|| self.tail.read(number, from..end)).into_iter().flatten())
    }
}
