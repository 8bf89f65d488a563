//! Queues the byte ranges in which a reader has met a read error or an invalid batch, until an
//! inspection has delimited their damage. Unreadable ranges are inspected again after growing
//! pauses, because a read error may pass.

use std::collections::VecDeque;
use std::ops::Range;

use crate::log::context::Context;
use crate::log::segments::Segments;
use crate::types::{Micros, Offset};

/// Ranges of a segment that are this close share one inspection.
const NEAR_BYTES: u64 = 1 << 20;
/// Beyond this many ranges, all of a segment share one.
const SEPARATE_MAX: usize = 64;
const PAUSE_MIN: Micros = Micros(1_000_000);
const PAUSE_MAX: Micros = Micros(3_600_000_000);
/// A read error counts as lasting once the pause has grown to this, after three retries.
const PAUSE_LASTING: Micros = Micros(8_000_000);

#[derive(Clone, Debug)]
pub(in crate::log) struct SuspectBytes {
    pub base: Offset,
    pub bytes: Range<u64>,
    /// The range is listed already, so readers need not wait for the result.
    pub is_retry: bool,
    /// A reader has got the bytes, and refused them.
    pub is_invalid: bool,
}

#[derive(Debug)]
pub(in crate::log) struct Suspects {
    /// The first one is inspected next, or now.
    queue: VecDeque<SuspectBytes>,
    is_running: bool,
    pause: Micros,
    retry_at: Option<Micros>,
}

impl Suspects {
    pub fn new() -> Suspects {
        Suspects { queue: VecDeque::new(), is_running: false, pause: PAUSE_MIN, retry_at: None }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub fn add(&mut self, base: Offset, bytes: Range<u64>) {
        self.push(SuspectBytes { base, bytes, is_retry: false, is_invalid: false });
    }

    pub fn add_invalid(&mut self, base: Offset, bytes: Range<u64>) {
        self.push(SuspectBytes { base, bytes, is_retry: false, is_invalid: true });
    }

    fn push(&mut self, new: SuspectBytes) {
        let gap_max = if self.queue.len() < SEPARATE_MAX { NEAR_BYTES } else { u64::MAX };
        let is_near = |old: &&mut SuspectBytes| {
            let gap = old.bytes.start.max(new.bytes.start);
            old.base == new.base && gap.saturating_sub(old.bytes.end.min(new.bytes.end)) <= gap_max
        };
        match self.queue.iter_mut().skip(self.is_running.into()).find(is_near) {
            Some(old) => {
                old.bytes = old.bytes.start.min(new.bytes.start)..old.bytes.end.max(new.bytes.end);
                old.is_retry &= new.is_retry;
                old.is_invalid |= new.is_invalid;
            }
            None => self.queue.push_back(new),
        }
    }

    /// Returns true if the segment at `base` or a later one may have damage that is not listed yet.
    pub fn any_from(&self, base: Offset) -> bool {
        self.queue.iter().any(|one| !one.is_retry && one.base >= base)
    }

    /// The range to inspect now, unless an inspection is running.
    #[inline]
    pub fn next(&self) -> Option<&SuspectBytes> {
        self.queue.front().filter(|_| !self.is_running)
    }

    pub fn begin(&mut self) {
        self.is_running = true;
    }

    /// Removes the first range, whether or not it was inspected.
    pub fn end(&mut self) -> Option<SuspectBytes> {
        self.is_running = false;
        self.queue.pop_front()
    }

    pub fn is_running(&self) -> bool {
        self.is_running
    }

    /// Begins the retries again with the shortest pause, for a newly unreadable range.
    pub fn retry_soon(&mut self) {
        (self.pause, self.retry_at) = (PAUSE_MIN, None);
    }

    pub fn are_errors_lasting(&self) -> bool {
        self.pause >= PAUSE_LASTING
    }

    /// Queues the unreadable ranges of the `damaged` segments when their pause is over.
    #[cold]
    pub fn plan(&mut self, segments: &Segments, damaged: &[Offset], cx: &mut Context<'_>) {
        let damaged = damaged.iter().filter_map(|base| Some(segments.by_base(*base)?.1));
        let ranges =
            damaged.flat_map(|one| one.damage().ranges().iter().map(|it| (one.base(), it)));
        let mut unreadable = ranges.filter(|(_, damage)| damage.is_unreadable()).peekable();
        if unreadable.peek().is_none() || !self.is_empty() || cx.is_closing() {
            return;
        }
        let retry_at = *self.retry_at.get_or_insert(cx.now.plus(self.pause));
        if cx.now < retry_at {
            return cx.wake.at(retry_at);
        }
        (self.pause, self.retry_at) = (Micros(2 * self.pause.0).min(PAUSE_MAX), None);
        for (base, damage) in unreadable {
            let bytes = damage.pos..damage.end_pos;
            self.push(SuspectBytes { base, bytes, is_retry: true, is_invalid: false });
        }
    }
}
