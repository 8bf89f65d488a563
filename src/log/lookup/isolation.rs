//! Isolation levels: a reader sees up to the high watermark, or up to the last stable offset.
//!
//! ringlog runs no transactions, and only finds them in logs that a Kafka broker has written.

use super::LogRef;
use crate::types::Offset;

/// The isolation level of a reader.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub enum View {
    /// Reads up to the high watermark.
    #[default]
    Uncommitted,
    /// Reads up to the last stable offset: the first offset of the oldest open transaction.
    Committed,
}

/// The transactions that were open at recovery. They stay open while the log is.
#[derive(Copy, Clone, Debug)]
pub(in crate::log) struct OpenTransactions {
    /// The first offset of the oldest one.
    first: Option<Offset>,
    /// The cached last stable offset, with its segment number and position.
    place: Option<(Offset, u32, u64)>,
}

impl OpenTransactions {
    pub fn from(first: Option<Offset>) -> OpenTransactions {
        OpenTransactions { first, place: None }
    }

    /// A reader's limit, given the log start offset and the high watermark.
    #[inline]
    pub fn end_for(&self, view: View, start: Offset, high: Offset) -> Offset {
        match view {
            View::Uncommitted => high,
            View::Committed => self.first.map_or(high, |first| first.max(start).min(high)),
        }
    }
}

impl LogRef<'_> {
    /// The last stable offset, if this reader needs its position and that is not cached.
    pub(super) fn uncached_stable_offset(&self, view: View) -> Option<Offset> {
        let end = self.end_for(view);
        let found = self.lookup.transactions.place.is_some_and(|(offset, ..)| offset == end);
        (end < self.ends.high && !found).then_some(end)
    }

    /// Caches the position of the batch that holds or follows `offset`.
    pub(super) fn cache_stable_position(&mut self, offset: Offset, segment: u32, pos: u64) {
        self.lookup.transactions.place = Some((offset, segment, pos));
    }

    /// The position in this segment at which the reader must stop, if it may not read all of it.
    pub(super) fn stable_position_in(&self, view: View, segment: u32) -> Option<u64> {
        let end = self.end_for(view);
        let place = self.lookup.transactions.place.filter(|_| end < self.ends.high);
        let (offset, bound, pos) = place?;
        match segment.cmp(&bound) {
            std::cmp::Ordering::Less => None,
            std::cmp::Ordering::Equal if offset == end => Some(pos),
            _ => Some(0),
        }
    }
}
