//! Isolation levels: a reader sees up to the high watermark, or up to the last stable offset.
//!
//! The position of the last stable offset is known if its transaction began while the log was open.
//! Otherwise the first lookup that needs it searches for it.

use super::LogRef;
use crate::log::producers::transactions::{BatchPosition, UnstableTransactions};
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

impl View {
    /// A reader's limit, given the log start offset and the high watermark.
    #[inline]
    pub(in crate::log) fn end(
        self,
        transactions: &UnstableTransactions,
        start: Offset,
        high: Offset,
    ) -> Offset {
        match self {
            View::Uncommitted => high,
            View::Committed => transactions.last_stable(start, high),
        }
    }
}

impl LogRef<'_> {
    /// The last stable offset, if this reader needs its position and that is not known.
    #[inline]
    pub(super) fn uncached_stable_offset(&self, view: View) -> Option<Offset> {
        let end = self.end_for(view);
        (end < self.ends.high && self.stable_position(end).is_none()).then_some(end)
    }

    /// Caches the position of the batch that holds or follows `offset`.
    pub(super) fn cache_stable_position(&mut self, offset: Offset, segment: u32, pos: u64) {
        self.lookup.stable = Some((offset, BatchPosition { segment, pos }));
    }

    /// The position in this segment at which the reader must stop, if it may not read all of it.
    #[inline]
    pub(super) fn stable_position_in(&self, view: View, segment: u32) -> Option<u64> {
        let end = self.end_for(view);
        if end == self.ends.high {
            return None;
        }
        match self.stable_position(end) {
            Some(stable) if segment < stable.segment => None,
            Some(stable) if segment == stable.segment => Some(stable.pos),
            _ => Some(0),
        }
    }

    #[inline(never)]
    fn stable_position(&self, stable: Offset) -> Option<BatchPosition> {
        let searched = self.lookup.stable.filter(|(offset, _)| *offset == stable);
        // The transaction may begin before the log start offset, in a segment that is deleted.
        let staged = self.transactions.first_position().filter(|_| stable > self.ends.start);
        staged.or(searched.map(|(_, position)| position))
    }
}
