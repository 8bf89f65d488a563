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
use super::packer::Packer;
use super::write::{StagedAppend, Writer};
use crate::io::buffers::{Pool, SharedSlice};
use crate::io::prefetch::{prefetch_back, prefetch_front};
use crate::policy::route::{Route, ShardLoad};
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
    pub load: ShardLoad,
    /// Write-back leaves out a partial page, because the next append would make it dirty again.
    pub page_bytes: u32,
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
    spans: usize,
}

/// One append, or several whose bytes are adjacent in memory and which are treated as one. So a
/// span is in the journal, and with the writer, either as a whole or not at all.
#[derive(Debug)]
struct Span {
    append: StagedAppend,
    /// The number of appends that were pushed before this span.
    ordinal: u64,
}

#[derive(Debug, Default)]
pub(super) struct JournalTail {
    spans: VecDeque<Span>,
    /// The number of leading `spans` that were handed to the journal.
    journaled: usize,
    /// The number of leading `spans` that were handed to the writer.
    released: usize,
    next_ordinal: u64,
    packer: Packer,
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

    /// Adds an append. With a `pool`, a small one may be copied: see [`Packer`].
    #[inline]
    pub fn push(&mut self, mut append: StagedAppend, pool: Option<&Pool>, now: Micros) {
        if let Some(pool) = pool {
            self.packer.pack(&mut append.bytes, pool);
        }
        let ordinal = self.next_ordinal;
        self.next_ordinal += 1;
        if !self.has_waiting() {
            self.waiting_since = now;
        } else if self.has_deferred()
            && self.spans.back_mut().is_some_and(|last| last.append.join(&append))
        {
            return;
        }
        self.spans.push_back(Span { append, ordinal });
    }

    #[inline]
    pub fn prefetch(&self) {
        prefetch_front(&self.spans);
        prefetch_back(&self.spans);
    }

    /// Returns true if appends are held back for write-behind, and are too few for a write.
    #[inline]
    pub fn is_gathering(&self, mode: JournalMode, is_direct: bool) -> bool {
        self.has_deferred() && !self.has_gathered_enough(mode, is_direct)
    }

    /// Returns true if appends wait for the journal.
    pub fn has_waiting(&self) -> bool {
        self.journaled < self.spans.len()
    }

    pub fn waiting_since(&self) -> Micros {
        self.waiting_since
    }

    pub fn waiting_appends(&self) -> u64 {
        self.next_ordinal - self.ordinal(self.journaled)
    }

    pub fn waiting_bytes(&self) -> u64 {
        self.bytes_from(self.journaled)
    }

    /// Returns true if appends are held back from the writer.
    pub fn has_deferred(&self) -> bool {
        self.released < self.spans.len()
    }

    pub fn has_unwritten(&self) -> bool {
        self.spans.back().is_some_and(|last| last.append.end.end > self.written)
    }

    pub fn deferred_bytes(&self) -> u64 {
        self.bytes_from(self.released)
    }

    pub fn has_gathered_enough(&self, mode: JournalMode, is_direct: bool) -> bool {
        // The flush of the commit in flight would wait for these bytes too.
        if mode.load.is_bandwidth_limited {
            return false;
        }
        if is_direct {
            return self.deferred_bytes() >= mode.staggered(DIRECT_GATHERED_BYTES);
        }
        self.deferred_appends() >= mode.staggered(GATHERED_APPENDS)
            || self.deferred_bytes() >= mode.staggered(GATHERED_BYTES)
    }

    fn deferred_appends(&self) -> u64 {
        self.next_ordinal - self.ordinal(self.released)
    }

    fn ordinal(&self, span: usize) -> u64 {
        self.spans.get(span).map_or(self.next_ordinal, |span| span.ordinal)
    }

    fn bytes_from(&self, first: usize) -> u64 {
        let ends = self.spans.get(first).zip(self.spans.back());
        ends.map_or(0, |(first, last)| last.append.end.pos - first.append.pos)
    }

    /// Hands the deferred appends to the writer.
    pub fn release(&mut self, writer: &mut Writer) {
        self.packer.end_gathering(self.deferred_appends(), self.deferred_bytes());
        self.spans.range(self.released..).for_each(|span| writer.push(span.append.clone()));
        self.released = self.spans.len();
    }

    /// Like [`JournalTail::release`], but the waiting appends will never go to the journal.
    #[inline]
    pub fn bypass(&mut self, writer: &mut Writer) {
        // A log that flushes in place comes here for each append.
        if self.spans.is_empty() {
            return self.packer.end_gathering(0, 0);
        }
        self.release(writer);
        self.drop_waiting();
        self.released = self.journaled;
    }

    fn drop_waiting(&mut self) {
        self.next_ordinal = self.ordinal(self.journaled);
        self.spans.truncate(self.journaled);
    }

    /// The next entry for the active segment, which has the base offset `segment`.
    pub fn offer(&self, segment: Offset, written_pos: u64, route: Route) -> Option<JournalOffer> {
        let Span { append: first, ordinal } = self.spans.get(self.journaled)?;
        let limit = written_pos + if route == Route::WriteBehind { UNWRITTEN_BYTES_MAX } else { 0 };
        let fits = |one: &Span| one.append.segment < first.segment || one.append.end.pos <= limit;
        let count = if fits(self.spans.back()?) {
            self.spans.len()
        } else {
            self.spans.partition_point(fits)
        };
        let spans = count.checked_sub(self.journaled).filter(|spans| *spans > 0)?;
        let Mark { end, pos } = self.spans[count - 1].append.end;
        let appends = (self.ordinal(count) - ordinal) as usize;
        Some(JournalOffer { segment, pos: first.pos, len: pos - first.pos, end, appends, spans })
    }

    /// Passes the bytes of an offer to `copy`, and returns its last append.
    pub fn accept(
        &mut self,
        offer: &JournalOffer,
        now: Micros,
        mut copy: impl FnMut(&[u8]),
    ) -> &StagedAppend {
        let first = self.journaled;
        self.journaled += offer.spans;
        // The appends that are left have only just arrived, and begin a new linger.
        self.waiting_since = now;
        self.spans.range(first..self.journaled).for_each(|span| copy(&span.append.bytes));
        // The earlier appends are in the journal too now, so neither state would split the span.
        if first > self.released {
            let mut pair = self.spans.range_mut(first - 1..=first);
            if pair.next().zip(pair.next()).is_some_and(|(old, new)| old.append.join(&new.append)) {
                self.spans.remove(first);
                self.journaled -= 1;
            }
        }
        let last = &self.spans[self.journaled - 1].append;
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

    /// The end of the records that are in their segment's file. The log's written offset also
    /// covers those that only the journal has.
    pub fn written(&self) -> Offset {
        self.written
    }

    /// Drops the appends that are written, and are journaled or lie before `flushed`.
    pub fn trim(&mut self, flushed: Offset) {
        while let Some(first) = self.spans.front()
            && first.append.end.end <= if self.journaled > 0 { self.written } else { flushed }
        {
            self.spans.pop_front();
            self.journaled = self.journaled.saturating_sub(1);
            self.released -= 1;
        }
    }

    /// Drops the appends that are not in the journal. The writer has dropped its copies, and gets
    /// the remaining appends again with the next release.
    pub fn roll_back(&mut self) {
        self.trim(Offset::ZERO);
        self.drop_waiting();
        self.packer = Packer::default();
        self.released = 0;
    }

    /// Returns a segment's bytes in `range`, which must not start before the written position.
    pub fn read(
        &self,
        segment: u32,
        range: std::ops::Range<u64>,
    ) -> impl Iterator<Item = SharedSlice> {
        let (start, end) = (range.start, range.end);
        let is_before =
            |Span { append, .. }: &Span| (append.segment, append.end.pos) <= (segment, start);
        let overlaps = move |one: &&StagedAppend| one.segment == segment && one.pos < end;
        let spans = self.spans.range(self.spans.partition_point(is_before)..);
        spans.map(|span| &span.append).take_while(overlaps).map(move |one| {
            let from = start.max(one.pos);
            one.bytes.part((from - one.pos) as usize, (end.min(one.end.pos) - from) as usize)
        })
    }
}
