//! The transactions of one log that hold back its last stable offset, and the grants to begin one.
//!
//! A transaction is *open* from its first batch to its marker, both as staged. It has then *ended*,
//! but stays unstable until the marker is below the high watermark: until then, the marker may be
//! rolled back.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use crate::format::batch::BatchHeader;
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
    /// The last offset that is known to be committed or outside of transactions. Only monitoring
    /// reads it, so a rollback leaves it as it is.
    last_committed: Option<i64>,
    /// The producer and the last offset of the newest transactional batch.
    newest_batch: Option<(i64, i64)>,
    /// No transactional batch and no marker begins at or after this offset.
    activity_end: i64,
    /// The stand-in among the `ended` for transactions whose outcome damage hides, and its end.
    undecided: Option<(TxnStart, i64)>,
}

/// The last offset of a batch whose records are outside of any transaction.
pub(in crate::log) fn last_plain_offset(header: &BatchHeader) -> Option<i64> {
    (!header.is_transactional() && !header.is_control()).then(|| header.last_offset())
}

impl Default for UnstableTransactions {
    fn default() -> UnstableTransactions {
        let mut none = UnstableTransactions {
            open: Positions::new(),
            ended: Positions::new(),
            markers: VecDeque::new(),
            first_unstable: Offset::ZERO,
            grants: BTreeMap::new(),
            last_committed: None,
            newest_batch: None,
            activity_end: 0,
            undecided: None,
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

    /// The offset after the last record that is known to be committed or outside of transactions.
    pub fn committed_end(&self) -> i64 {
        self.last_committed.map_or(0, |last| last.saturating_add(1))
    }

    pub fn activity_end(&self) -> i64 {
        self.activity_end
    }

    /// Notes the offset of a transactional batch or a marker.
    pub(super) fn note_activity(&mut self, offset: i64) {
        self.activity_end = self.activity_end.max(offset.saturating_add(1));
    }

    /// Notes the offset of a record outside of transactions.
    #[inline]
    pub fn note_plain(&mut self, offset: Option<i64>) {
        self.last_committed = self.last_committed.max(offset);
    }

    /// Notes the last offset of a transactional batch.
    pub fn note_batch(&mut self, producer_id: i64, last: i64) {
        self.newest_batch = Some((producer_id, last));
    }

    /// Notes a commit marker, which ends `txn` if it has records here. If another producer has
    /// written since, only the transaction's first record is known.
    pub fn note_commit(&mut self, txn: Option<TxnStart>) {
        let Some(TxnStart { first_offset, producer_id }) = txn else { return };
        let own = self.newest_batch.filter(|(id, _)| *id == producer_id);
        let last = own.map_or(first_offset, |(_, last)| last);
        self.last_committed = self.last_committed.max(Some(last));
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

    /// Keeps the last stable offset at the start of `offsets`, until the log starts after them.
    pub fn hold_back(&mut self, offsets: Range<i64>) {
        let txn = TxnStart { first_offset: offsets.start, producer_id: -1 };
        self.undecided = Some((txn, offsets.end));
        self.ended.insert(txn, None);
        self.refresh();
    }

    pub fn undecided_until(&self) -> Option<i64> {
        self.undecided.map(|(_, end)| end)
    }

    #[inline]
    pub fn note_log_start(&mut self, start: Offset) {
        if let Some((txn, _)) = self.undecided.take_if(|(_, end)| *end <= start.get()) {
            self.ended.remove(&txn);
            self.refresh();
        }
    }

    pub fn grant(&mut self, producer_id: i64, epoch: i16) {
        self.grants.insert(producer_id, epoch);
    }

    pub(super) fn revoke_all(&mut self) {
        self.grants.clear();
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
