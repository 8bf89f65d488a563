//! Rebuilds the ids of one partition of `__transaction_state`, within the memory budget.
//!
//! A damaged range may hide a later state of any id before it, and to act on an outdated state
//! could commit a part of a transaction. So those ids are forgotten. Their producers get new
//! producer ids, and a transaction that they left open is for an operator to abort.

use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog_kafka::stored::{TRANSACTIONS_TOPIC, TransactionRecord};

use super::table::TransactionTable;
use super::transaction::{ProducerEpoch, Transaction};
use crate::errors::ErrorCode;
use crate::messages::internal::InternalError;
use crate::server::state_store::{Clocks, LoadedRecord, RecordKind, StateStore};

/// A record header with the producer id and epoch that InitProducerId has replaced, big-endian. It
/// lets a producer repeat that request after a restart. Brokers ignore it.
pub(super) const PREDECESSOR_HEADER: &[u8] = b"last";

/// A record header without a value, for [`Transaction::is_outdated`].
pub(super) const OUTDATED_HEADER: &[u8] = b"outdated";
/// A restore appends a tombstone for this id: the states before it may be outdated.
pub(in crate::server) const TAKEOVER_ID: &str = "\0ringlog takeover";
/// That tombstone has this header if some copies were damaged, or outside the consistent cut. Its
/// value lists their topics, with commas between them. Without a value it means any topic.
pub(in crate::server) const PARTIAL_HEADER: &[u8] = b"partial";

pub(super) fn encode_predecessor(ProducerEpoch { id, epoch }: ProducerEpoch) -> Vec<u8> {
    [&id.to_be_bytes()[..], &epoch.to_be_bytes()].concat()
}

fn decode_predecessor(bytes: &[u8]) -> Option<ProducerEpoch> {
    let (id, epoch) = bytes.split_first_chunk()?;
    let epoch = i16::from_be_bytes(epoch.try_into().ok()?);
    Some(ProducerEpoch { id: i64::from_be_bytes(*id), epoch })
}

/// The results of loads, besides the ids.
#[derive(Default)]
pub(super) struct LoadFindings {
    pub highest_producer_id: Option<i64>,
    /// Finished ids that did not fit into memory.
    pub evicted: u64,
    /// The ids whose last record precedes a takeover, and whether one of their topics had an
    /// incomplete copy at one.
    pub taken_over: BTreeMap<Rc<str>, bool>,
}

pub(super) struct StateLoader<'a> {
    table: &'a mut TransactionTable,
    findings: &'a mut LoadFindings,
    partition: usize,
    bytes_max: usize,
    clocks: Clocks,
    unreadable: u64,
    forgotten: usize,
    /// The table may have ids of this partition.
    has_ids: bool,
    is_too_large: bool,
}

impl<'a> StateLoader<'a> {
    pub fn new(
        table: &'a mut TransactionTable,
        findings: &'a mut LoadFindings,
        partition: usize,
        bytes_max: usize,
        clocks: Clocks,
    ) -> StateLoader<'a> {
        let (unreadable, forgotten, has_ids, is_too_large) = Default::default();
        StateLoader {
            table,
            findings,
            partition,
            bytes_max,
            clocks,
            unreadable,
            forgotten,
            has_ids,
            is_too_large,
        }
    }

    /// After an error, the table has no id of the partition.
    pub fn load(mut self, store: &StateStore) -> Result<(), InternalError> {
        let mut result = store.load(self.partition, &mut |record| self.apply(record)).map(drop);
        if self.is_too_large {
            let why = "its open transactions do not fit into memory".to_owned();
            result = Err(InternalError { code: ErrorCode::MessageTooLarge, why });
        }
        if result.is_err() {
            self.forget_all();
        } else if self.unreadable > 0 {
            tracing::error!(
                "{TRANSACTIONS_TOPIC}-{}: {} batches or records are damaged or unknown, so {} \
                 transactional ids are forgotten and their producers must start anew. Run `ringlog \
                 verify` for details, and `kafka-transactions.sh find-hanging` for transactions \
                 that they have left open",
                self.partition,
                self.unreadable,
                self.forgotten
            );
        }
        result
    }

    fn apply(&mut self, record: LoadedRecord<'_>) {
        match record.kind {
            _ if self.is_too_large => return,
            RecordKind::Plain => {}
            RecordKind::Damage => {
                self.unreadable += 1;
                return self.forget_all();
            }
            _ => return,
        }
        // A record whose key is not an id's changes no id.
        let Ok(Some(TransactionRecord { id, .. })) = TransactionRecord::parse(record.key, None)
        else {
            return self.unreadable += 1;
        };
        if id == TAKEOVER_ID {
            let own = self.table.iter().filter(|(_, one)| one.state_partition == self.partition);
            let partial = record.headers.into_iter().flatten().find(|it| it.key == PARTIAL_HEADER);
            let is_partial = |topic: &Rc<str>| {
                let is_listed =
                    |list: &[u8]| list.split(|it| *it == b',').any(|it| it == topic.as_bytes());
                partial.as_ref().is_some_and(|header| header.value.is_none_or(is_listed))
            };
            return own.for_each(|(id, transaction)| {
                *self.findings.taken_over.entry(Rc::clone(id)).or_default() |=
                    transaction.partitions.keys().any(is_partial)
            });
        }
        self.findings.taken_over.remove(id.as_str());
        let loaded = self.parse(record);
        // Only a change of the topic's partition count puts an id into two partitions.
        let elsewhere = self.table.get(&id).filter(|one| one.state_partition != self.partition);
        let new = loaded.as_ref().ok().and_then(Option::as_ref);
        let stays = |old: &Transaction| {
            old.markers_left > 0 || new.is_none_or(|new| new.updated_at <= old.updated_at)
        };
        if elsewhere.is_some_and(stays) {
            return;
        }
        match loaded {
            Ok(Some(transaction)) => self.insert(&id, transaction),
            Ok(None) => drop(self.table.remove(&id)),
            Err(()) => {
                self.table.remove(&id);
                self.unreadable += 1;
                self.forgotten += 1;
            }
        }
    }

    /// Returns `None` for a tombstone.
    fn parse(&self, record: LoadedRecord<'_>) -> Result<Option<Transaction>, ()> {
        let parsed = TransactionRecord::parse(record.key, record.value).map_err(drop)?;
        let Some(stored) = parsed.and_then(|parsed| parsed.value) else { return Ok(None) };
        let mut loaded = Transaction::from_stored(self.partition, stored, self.clocks).ok_or(())?;
        for header in record.headers.into_iter().flatten() {
            match header.key {
                PREDECESSOR_HEADER => {
                    loaded.predecessor = header.value.and_then(decode_predecessor)
                }
                OUTDATED_HEADER => loaded.is_outdated = true,
                _ => {}
            }
        }
        Ok(Some(loaded))
    }

    fn insert(&mut self, id: &str, transaction: Transaction) {
        let highest = &mut self.findings.highest_producer_id;
        *highest = transaction.producer_ids().max().max(*highest);
        self.table.insert(id, transaction);
        self.has_ids = true;
        while self.table.bytes() > self.bytes_max {
            let Some(oldest) = self.table.longest_idle().map(|(_, id)| Rc::clone(id)) else {
                return self.is_too_large = true;
            };
            self.table.remove(&oldest);
            self.findings.evicted += 1;
        }
    }

    fn forget_all(&mut self) {
        if std::mem::take(&mut self.has_ids) {
            let before = self.table.len();
            self.table.forget(self.partition);
            self.forgotten += before - self.table.len();
        }
    }
}
