//! The transactions of one log that hold back its last stable offset, and the grants to begin one.
//!
//! A transaction is *open* from its first batch to its marker, both as staged. It has then *ended*,
//! but stays unstable until the marker is below the high watermark: until then, the marker may be
//! rolled back.

use std::collections::{BTreeMap, VecDeque};

use crate::types::Offset;

/// A transaction in one log. The order is that of the first offsets.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::log) struct TxnStart {
    pub first_offset: i64,
    pub producer_id: i64,
}

/// The place of a batch in the log's files.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::log) struct BatchPosition {
    pub segment: u32,
    pub pos: u64,
}

/// Transactions, each with the position of its first batch if that is known.
type Positions = BTreeMap<TxnStart, Option<BatchPosition>>;

#[derive(Debug)]
pub(in crate::log) struct UnstableTransactions {
    open: Positions,
    ended: Positions,
    /// The marker offsets of the `ended` transactions, in order.
    markers: VecDeque<(Offset, TxnStart)>,
    /// The first offset of the oldest unstable transaction, or the greatest offset.
    first_unstable: Offset,
    /// The epoch at which each producer may begin a transaction. The coordinator has a durable
    /// record of each grant and will send a marker for it, so its memory limit bounds their number.
    grants: BTreeMap<i64, i16>,
}

impl Default for UnstableTransactions {
    fn default() -> UnstableTransactions {
        let mut none = UnstableTransactions {
            open: Positions::new(),
            ended: Positions::new(),
            markers: VecDeque::new(),
            first_unstable: Offset::ZERO,
            grants: BTreeMap::new(),
        };
        none.refresh();
        none
    }
}

impl UnstableTransactions {
    /// The last stable offset, given the log start offset and the high watermark.
    #[inline]
    pub fn last_stable(&self, start: Offset, high: Offset) -> Offset {
        self.first_unstable.max(start).min(high)
    }

    /// The position of the oldest unstable transaction's first batch, if it is known.
    pub fn first_position(&self) -> Option<BatchPosition> {
        *self.oldest()?.1
    }

    /// The open transactions, oldest first.
    pub fn open(&self) -> impl Iterator<Item = TxnStart> + '_ {
        self.open.keys().copied()
    }

    /// Notes where an open transaction's first batch is, so that no reader has to search for it.
    pub fn place(&mut self, txn: TxnStart, position: BatchPosition) {
        self.open.entry(txn).and_modify(|known| *known = Some(position));
    }

    /// Forgets the positions before `end`, whose segments compaction has replaced or renumbered.
    pub fn forget_positions(&mut self, end: Offset) {
        let all = self.open.iter_mut().chain(&mut self.ended);
        all.filter(|(txn, _)| txn.first_offset < end.get()).for_each(|(_, known)| *known = None);
    }

    /// Makes the transactions stable whose markers are below the high watermark.
    #[inline]
    pub fn advance(&mut self, high: Offset) {
        if !self.markers.is_empty() {
            self.pass_markers(high);
        }
    }

    #[inline(never)]
    fn pass_markers(&mut self, high: Offset) {
        while let Some((_, txn)) = self.markers.pop_front_if(|(marker, _)| *marker < high) {
            self.ended.remove(&txn);
        }
        self.refresh();
    }

    pub fn grant(&mut self, producer_id: i64, epoch: i16) {
        self.grants.insert(producer_id, epoch);
    }

    /// Removes a producer's grant, unless it is for an epoch after `epoch`.
    pub fn revoke(&mut self, producer_id: i64, epoch: i16) {
        if self.grants.get(&producer_id).is_some_and(|granted| *granted <= epoch) {
            self.grants.remove(&producer_id);
        }
    }

    pub(super) fn is_granted(&self, producer_id: i64, epoch: i16) -> bool {
        self.grants.get(&producer_id) == Some(&epoch)
    }

    /// Returns true if a rollback could reopen one of this producer's transactions.
    pub(super) fn is_ending(&self, producer_id: i64) -> bool {
        self.markers.iter().any(|(_, txn)| txn.producer_id == producer_id)
    }

    pub(super) fn begin(&mut self, txn: TxnStart) {
        self.open.insert(txn, None);
        self.refresh();
    }

    /// Removes an open transaction at once: its first batch is rolled back, or recovery has found
    /// its marker.
    pub(super) fn remove(&mut self, txn: TxnStart) {
        self.open.remove(&txn);
        self.refresh();
    }

    /// Ends a transaction with the marker that is staged at `marker`.
    pub(super) fn end(&mut self, txn: TxnStart, marker: Offset) {
        self.ended.insert(txn, self.open.remove(&txn).flatten());
        self.markers.push_back((marker, txn));
    }

    /// Reopens the transaction that ended last, because its marker is rolled back.
    pub(super) fn reopen_last(&mut self) {
        let (_, txn) = self.markers.pop_back().expect("an unwritten marker is not stable");
        self.open.insert(txn, self.ended.remove(&txn).flatten());
    }

    fn oldest(&self) -> Option<(&TxnStart, &Option<BatchPosition>)> {
        let firsts = self.open.first_key_value().into_iter().chain(self.ended.first_key_value());
        firsts.min_by_key(|(txn, _)| **txn)
    }

    fn refresh(&mut self) {
        let first = self.oldest().map_or(i64::MAX, |(txn, _)| txn.first_offset);
        self.first_unstable = Offset::new(first).expect("no transaction begins below 0");
    }
}
