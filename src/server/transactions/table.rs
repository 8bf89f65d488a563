//! All transactional ids, indexed by name, producer id and deadline.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ringlog_kafka::stored::TransactionStatus;

use super::transaction::Transaction;
use crate::server::state_store::MonotonicMs;

#[derive(Default)]
pub(super) struct TransactionTable {
    by_id: BTreeMap<Rc<str>, Transaction>,
    by_producer: BTreeMap<i64, Rc<str>>,
    /// Open transactions, by the time at which they time out. A prepared one never does.
    open: BTreeSet<(MonotonicMs, Rc<str>)>,
    /// Finished ids, by the time since which they are idle.
    finished: BTreeSet<(MonotonicMs, Rc<str>)>,
    bytes: usize,
    open_bytes: usize,
}

fn timeout_at(transaction: &Transaction) -> MonotonicMs {
    match transaction.status {
        TransactionStatus::Ongoing => transaction.since + i64::from(transaction.timeout_ms),
        _ => MonotonicMs::MAX,
    }
}

impl TransactionTable {
    pub fn get(&self, id: &str) -> Option<&Transaction> {
        self.by_id.get(id)
    }

    pub fn id_of(&self, producer_id: i64) -> Option<&Rc<str>> {
        self.by_producer.get(&producer_id)
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Rc<str>, &Transaction)> {
        self.by_id.iter()
    }

    /// The ongoing and the prepared transactions.
    pub fn open(&self) -> impl Iterator<Item = (&Rc<str>, &Transaction)> {
        self.open.iter().map(|(_, id)| (id, &self.by_id[id]))
    }

    /// The heap bytes of all ids.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The heap bytes of the ids that cannot expire.
    pub fn open_bytes(&self) -> usize {
        self.open_bytes
    }

    pub fn first_timeout(&self) -> Option<&(MonotonicMs, Rc<str>)> {
        self.open.first()
    }

    pub fn longest_idle(&self) -> Option<&(MonotonicMs, Rc<str>)> {
        self.finished.first()
    }

    /// Adds or replaces an id.
    pub fn insert(&mut self, id: &str, transaction: Transaction) -> Rc<str> {
        let id = self.remove(id).map_or_else(|| id.into(), |(id, _)| id);
        let bytes = transaction.heap_bytes(&id);
        self.bytes += bytes;
        if transaction.is_finished() {
            self.finished.insert((transaction.since, Rc::clone(&id)));
        } else {
            self.open.insert((timeout_at(&transaction), Rc::clone(&id)));
            self.open_bytes += bytes;
        }
        self.by_producer.extend(transaction.producer_ids().map(|one| (one, Rc::clone(&id))));
        self.by_id.insert(Rc::clone(&id), transaction);
        id
    }

    pub fn remove(&mut self, id: &str) -> Option<(Rc<str>, Transaction)> {
        let (id, transaction) = self.by_id.remove_entry(id)?;
        let bytes = transaction.heap_bytes(&id);
        self.bytes -= bytes;
        if transaction.is_finished() {
            self.finished.remove(&(transaction.since, Rc::clone(&id)));
        } else {
            self.open.remove(&(timeout_at(&transaction), Rc::clone(&id)));
            self.open_bytes -= bytes;
        }
        for producer_id in transaction.producer_ids() {
            if self.by_producer.get(&producer_id) == Some(&id) {
                self.by_producer.remove(&producer_id);
            }
        }
        Some((id, transaction))
    }

    /// The count of a prepared transaction's missing markers, on which no index depends.
    pub fn markers_left(&mut self, id: &str) -> &mut usize {
        &mut self.by_id.get_mut(id).expect("a prepared transaction stays").markers_left
    }

    /// Removes the ids of one partition of `__transaction_state`.
    pub fn forget(&mut self, state_partition: usize) {
        let ids = self.by_id.iter().filter(|(_, one)| one.state_partition == state_partition);
        for id in ids.map(|(id, _)| Rc::clone(id)).collect::<Vec<_>>() {
            self.remove(&id);
        }
    }
}
