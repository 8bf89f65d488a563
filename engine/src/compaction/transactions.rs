//! Tracks aborted transactions during a pass, and decides when their markers can be removed.
//!
//! The first pass over an aborted transaction removes its records and retains its marker. The
//! marker can be removed once a pass finds no records of the transaction.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::aborted::AbortedWindow;
use crate::format::batch::BatchHeader;
use crate::format::txn_index::AbortedTxn;

/// The type of a control record, from its key (version and type).
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum ControlType {
    Abort,
    Commit,
    /// Any other control record, such as a leader change.
    Other,
}

impl ControlType {
    pub fn of(key: Option<&[u8]>) -> ControlType {
        match key.and_then(|key| key.get(2..4)) {
            Some([0, 0]) => ControlType::Abort,
            Some([0, 1]) => ControlType::Commit,
            _ => ControlType::Other,
        }
    }
}

#[derive(Debug)]
struct Aborted {
    transaction: AbortedTxn,
    has_records: bool,
}

/// The transaction state at the current position of a pass.
#[derive(Debug, Default)]
pub struct TransactionTracker {
    /// Aborted transactions that start later, by first offset and producer.
    upcoming: BTreeMap<(i64, i64), AbortedTxn>,
    /// Aborted transactions that have begun, by producer.
    aborted: HashMap<i64, Aborted>,
    /// Producers with records of a transaction that was not aborted.
    committed: HashSet<i64>,
    /// All aborted transactions that start before this offset have been added.
    known_to: i64,
}

impl TransactionTracker {
    /// Adds aborted transactions, which may be known already.
    pub fn learn(&mut self, transactions: impl IntoIterator<Item = AbortedTxn>) {
        for one in transactions {
            self.upcoming.insert((one.first_offset, one.producer_id), one);
        }
    }

    pub(super) fn learn_window(&mut self, window: AbortedWindow) {
        self.known_to = window.offsets.end;
        self.learn(window.transactions);
    }

    /// Returns true if the tracker can tell whether this batch was aborted.
    pub(super) fn covers(&self, header: &BatchHeader) -> bool {
        header.base_offset < self.known_to
    }

    /// Returns true if the producer's current transaction has records that count as committed.
    pub(super) fn has_committed(&self, producer_id: i64) -> bool {
        self.committed.contains(&producer_id)
    }

    fn reach(&mut self, last: i64) {
        while let Some(next) = self.upcoming.first_entry()
            && next.key().0 <= last
        {
            let transaction = next.remove();
            let known = self.aborted.entry(transaction.producer_id);
            known.or_insert(Aborted { transaction, has_records: false });
        }
    }

    /// Processes a data batch. Returns true if its transaction was aborted.
    pub fn records(&mut self, header: &BatchHeader) -> bool {
        self.reach(header.last_offset());
        if !header.is_transactional() {
            return false;
        }
        let aborted = self.aborted.get_mut(&header.producer_id);
        match aborted {
            Some(aborted) => aborted.has_records = true,
            None => drop(self.committed.insert(header.producer_id)),
        }
        self.aborted.contains_key(&header.producer_id)
    }

    /// Processes a control batch; `marker` is `None` if the batch is empty. Returns whether its
    /// transaction has no records left, and the aborted transaction if it must stay indexed.
    pub fn marker(
        &mut self,
        header: &BatchHeader,
        marker: Option<ControlType>,
    ) -> (bool, Option<AbortedTxn>) {
        self.reach(header.last_offset());
        match marker {
            None => (true, None),
            Some(ControlType::Other) => (false, None),
            Some(ControlType::Commit) => (!self.committed.remove(&header.producer_id), None),
            Some(ControlType::Abort) => {
                let ended = self.aborted.remove(&header.producer_id);
                let had_records = ended.filter(|ended| ended.has_records);
                (had_records.is_none(), had_records.map(|ended| ended.transaction))
            }
        }
    }
}
