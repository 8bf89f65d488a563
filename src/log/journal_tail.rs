//! Buffers the appends that become durable through the shard's journal.
//!
//! An append stays here until it is both in the journal and in its segment. With *write-through*
//! the segment is written first, so a full disk rejects the append before the journal has it. With
//! *write-behind* the journal is first, and the segment gets many appends in one write; readers are
//! served from this buffer meanwhile.
//!
//! All other appends are *flushed in place*, by an `fdatasync` of the segment. A journal entry must
//! continue durable bytes, so none is offered while such a flush is outstanding.

use std::collections::VecDeque;

use super::durable::marks::Mark;
use super::write::{StagedAppend, Writer};
use crate::io::buffers::SharedSlice;
use crate::io::prefetch::{prefetch_back, prefetch_front};
use crate::types::{Micros, Offset};

/// Write-behind gathers about this many bytes or appends. Larger writes save nothing more.
const GATHERED_BYTES: u64 = 64 << 10;
const GATHERED_APPENDS: u64 = 64;
/// With `O_DIRECT` each write goes to the device, so it gathers more, in any number of appends.
const DIRECT_GATHERED_BYTES: u64 = 256 << 10;
/// The journal may run this far ahead of the segment's writes.
const UNWRITTEN_BYTES_MAX: u64 = 512 << 10;

/// The parameters with which a log may use the shard's journal.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct JournalMode {
    /// A log whose flushes average this many bytes flushes in place, to avoid writing them twice.
    pub in_place_bytes: u64,
    pub write_behind: bool,
    /// A value that differs between logs: see [`JournalMode::staggered`].
    pub stagger: u8,
}

impl JournalMode {
    /// A threshold between 0.5 and 1.5 times `mean`. Evenly loaded logs would otherwise all reach
    /// it at once, and their I/O would come in bursts.
    pub fn staggered(self, mean: u64) -> u64 {
        mean * (128 + u64::from(self.stagger)) / 256
    }

    /// The maximum size of a journal entry.
    pub fn entry_bytes_max(self) -> u64 {
        4 * self.in_place_bytes
    }
}

/// Consecutive appends that are ready to become one journal entry.
#[derive(Copy, Clone, Debug)]
pub(crate) struct JournalOffer {
    pub segment: Offset,
    pub pos: u64,
    pub len: u64,
    pub end: Offset,
    pub appends: usize,
}

#[derive(Debug, Default)]
pub(super) struct JournalTail {
    appends: VecDeque<StagedAppend>,
    /// The number of leading `appends` that were handed to the journal.
    journaled: usize,
    /// The number of leading `appends` that were handed to the writer.
    released: usize,
    /// The staging time of the oldest append that is not in the journal.
    waiting_since: Micros,
    /// The segment and the end of the entry whose commit is in flight.
    in_flight: Option<(u32, Mark)>,
    /// Records before this offset are written to their segment.
    written: Offset,
}

impl JournalTail {
    pub fn new(end: Offset) -> JournalTail {
        JournalTail { written: end, ..JournalTail::default() }
    }

    pub fn push(&mut self, append: StagedAppend, now: Micros) {
        if !self.has_waiting() {
            self.waiting_since = now;
        }
        self.appends.push_back(append);
    }

    #[inline]
    pub fn prefetch(&self) {
        prefetch_front(&self.appends);
        prefetch_back(&self.appends);
    }

    /// Returns true if appends are held back for write-behind, and a plan would not release them.
    #[inline]
    pub fn is_gathering(&self, mode: JournalMode, is_direct: bool) -> bool {
        mode.write_behind && self.has_deferred() && !self.has_gathered_enough(mode, is_direct)
    }

    /// Returns true if appends wait for the journal.
    pub fn has_waiting(&self) -> bool {
        self.journaled < self.appends.len()
    }

    pub fn waiting_since(&self) -> Micros {
        self.waiting_since
    }

    pub fn waiting_bytes(&self) -> u64 {
        self.bytes_from(self.journaled)
    }

    /// Returns true if appends are held back from the writer.
    pub fn has_deferred(&self) -> bool {
        self.released < self.appends.len()
    }

    pub fn has_unwritten(&self) -> bool {
        self.appends.back().is_some_and(|last| last.end.end > self.written)
    }

    pub fn deferred_bytes(&self) -> u64 {
        self.bytes_from(self.released)
    }

    pub fn has_gathered_enough(&self, mode: JournalMode, is_direct: bool) -> bool {
        let appends = (self.appends.len() - self.released) as u64;
        if is_direct {
            return self.deferred_bytes() >= mode.staggered(DIRECT_GATHERED_BYTES);
        }
        appends >= mode.staggered(GATHERED_APPENDS)
            || self.deferred_bytes() >= mode.staggered(GATHERED_BYTES)
    }

    fn bytes_from(&self, first: usize) -> u64 {
        let ends = self.appends.get(first).zip(self.appends.back());
        ends.map_or(0, |(first, last)| last.end.pos - first.pos)
    }

    /// Hands the deferred appends to the writer.
    pub fn release(&mut self, writer: &mut Writer) {
        self.appends.range(self.released..).for_each(|append| writer.stage(append.clone()));
        self.released = self.appends.len();
    }

    /// Like [`JournalTail::release`], but the waiting appends will never go to the journal.
    pub fn bypass(&mut self, writer: &mut Writer) {
        self.release(writer);
        self.appends.truncate(self.journaled);
        self.released = self.journaled;
    }

    /// The next entry for the active segment, which has the base offset `segment`.
    pub fn offer(
        &self,
        segment: Offset,
        written_pos: u64,
        mode: JournalMode,
    ) -> Option<JournalOffer> {
        let first = self.appends.get(self.journaled)?;
        let limit = written_pos + if mode.write_behind { UNWRITTEN_BYTES_MAX } else { 0 };
        let fits = |one: &StagedAppend| one.segment < first.segment || one.end.pos <= limit;
        let count = if fits(self.appends.back()?) {
            self.appends.len()
        } else {
            self.appends.partition_point(fits)
        };
        let appends = count.checked_sub(self.journaled).filter(|appends| *appends > 0)?;
        let Mark { end, pos } = self.appends[count - 1].end;
        Some(JournalOffer { segment, pos: first.pos, len: pos - first.pos, end, appends })
    }

    /// Passes the bytes of an offer to `copy`, and returns its last append.
    pub fn accept(&mut self, offer: &JournalOffer, mut copy: impl FnMut(&[u8])) -> &StagedAppend {
        let range = self.journaled..self.journaled + offer.appends;
        self.journaled = range.end;
        self.appends.range(range).for_each(|append| copy(&append.bytes));
        let last = &self.appends[self.journaled - 1];
        self.in_flight = Some((last.segment, last.end));
        last
    }

    /// Returns the segment and the end of the entry whose commit has ended.
    pub fn end_commit(&mut self) -> (u32, Mark) {
        self.in_flight.take().expect("a commit ends only for the logs in it")
    }

    pub fn note_written(&mut self, end: Offset) {
        self.written = end;
    }

    /// Drops the appends that are written, and are journaled or lie before `flushed`.
    pub fn trim(&mut self, flushed: Offset) {
        while let Some(first) = self.appends.front()
            && first.end.end <= if self.journaled > 0 { self.written } else { flushed }
        {
            self.appends.pop_front();
            self.journaled = self.journaled.saturating_sub(1);
            self.released -= 1;
        }
    }

    /// Drops the appends that are not in the journal. The writer has dropped its copies, and gets
    /// the remaining appends again with the next release.
    pub fn roll_back(&mut self) {
        self.trim(Offset::ZERO);
        self.appends.truncate(self.journaled);
        self.released = 0;
    }

    /// Returns a segment's bytes in `range`, which must not start before the written position.
    pub fn read(
        &self,
        segment: u32,
        range: std::ops::Range<u64>,
    ) -> impl Iterator<Item = SharedSlice> {
        let (start, end) = (range.start, range.end);
        let first =
            self.appends.partition_point(|one| (one.segment, one.end.pos) <= (segment, start));
        let overlaps = move |one: &&StagedAppend| one.segment == segment && one.pos < end;
        self.appends.range(first..).take_while(overlaps).map(move |one| {
            let from = start.max(one.pos);
            one.bytes.part((from - one.pos) as usize, (end.min(one.end.pos) - from) as usize)
        })
    }
}
