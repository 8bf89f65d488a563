//! The coordinator's rules: who may begin and end a transaction, and when an id times out or
//! expires. Each change is applied in memory and logged at once, and counts after [`Ledger::sync`].

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ringlog_kafka::Code;
use ringlog_kafka::stored::{TRANSACTIONS_TOPIC, TransactionRecord, TransactionStatus};

use super::loader::{
    LoadFindings, OUTDATED_HEADER, PREDECESSOR_HEADER, StateLoader, TAKEOVER_ID, encode_predecessor,
};
use super::table::TransactionTable;
use super::transaction::{Claim, EpochChange, ProducerEpoch, Transaction};
use crate::messages::ToDispatcher;
use crate::messages::internal::InternalError;
use crate::metadata::catalogue::Catalogue;
use crate::server::config::ServerConfig;
use crate::server::state_store::{
    Clocks, MonotonicMs, NewRecord, ServerLink, StatePlacement, StateStore,
};
use crate::throttle::log_seldom;

/// The id's last transaction is still ending, so the request should be tried again after that.
pub(super) const ENDING: Code = Code::CONCURRENT_TRANSACTIONS;
/// Kafka's clients pause for up to 10 s between two attempts to connect.
const RETURN_AFTER_LAPSE_MS: i64 = 15_000;
/// The id's state is outdated. On this error, clients abort and ask for a new producer id.
pub(super) const OUTDATED: Code = Code::UNKNOWN_PRODUCER_ID;
/// The longest string in a record's key.
const ID_BYTES_MAX: usize = i16::MAX as usize;
/// A record that nothing waits for is held this long for another one to share its flush.
const IDLE_SYNC_DELAY_MS: i64 = 20;
const EXPIRED_PER_ROUND_MAX: usize = 1024;
/// Ids in the log are cut to this many characters.
const LOGGED_CHARS_MAX: usize = 256;

/// Events since the server's start.
#[derive(Copy, Clone, Debug, Default)]
pub(super) struct TransactionCounts {
    pub commits: u64,
    /// These include the timeouts.
    pub aborts: u64,
    pub timeouts: u64,
    /// Finished ids that were forgotten before their retention ended, for lack of memory.
    pub early_expiries: u64,
}

/// How a request names its partitions.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Addition {
    /// AddPartitionsToTxn or AddOffsetsToTxn, of the old protocol.
    Explicit,
    /// A write of the old protocol, whose partitions must have been added.
    VerifyOnly,
    /// A write under `transaction.version` 2, which adds its partitions.
    Implicit,
}

struct Decision {
    id: Rc<str>,
    is_timeout: bool,
}

pub(super) struct SyncResult {
    pub failures: BTreeMap<usize, InternalError>,
    /// The transactions whose Prepare record has just become durable.
    pub decided: Vec<Rc<str>>,
}

pub(super) struct Ledger {
    table: TransactionTable,
    placement: StatePlacement,
    store: StateStore,
    link: Rc<ServerLink>,
    timeout_max_ms: i64,
    retention_ms: i64,
    bytes_max: usize,
    /// The time of the current round.
    clocks: Clocks,
    counts: TransactionCounts,
    /// The ids whose Ongoing record is not durable yet, and the same for Prepare records.
    growing: BTreeSet<Rc<str>>,
    deciding: Vec<Decision>,
    /// When the buffered records are due, if there are any.
    sync_at: Option<MonotonicMs>,
    /// No transaction times out before this.
    timeouts_from: MonotonicMs,
}

pub(super) fn logged(id: &str) -> String {
    format!("transactional id {:?}", id.chars().take(LOGGED_CHARS_MAX).collect::<String>())
}

impl Ledger {
    pub fn new(config: &ServerConfig, link: Rc<ServerLink>, store: StateStore) -> Ledger {
        Ledger {
            table: TransactionTable::default(),
            placement: placement_in(&store),
            store,
            timeout_max_ms: config.kafka.transaction_timeout_max.as_millis() as i64,
            retention_ms: config.kafka.transactional_id_retention.as_millis() as i64,
            bytes_max: config.memory.transactions_bytes,
            clocks: link.clocks(),
            link,
            counts: TransactionCounts::default(),
            growing: BTreeSet::new(),
            deciding: Vec::new(),
            sync_at: None,
            timeouts_from: MonotonicMs::MIN,
        }
    }

    /// Forgets all ids, and continues with another topic.
    pub fn replace_store(&mut self, store: StateStore) {
        (self.table, self.sync_at) = Default::default();
        self.placement = placement_in(&store);
        self.store = store;
    }

    pub fn table(&self) -> &TransactionTable {
        &self.table
    }

    pub fn placement(&self) -> &StatePlacement {
        &self.placement
    }

    pub fn follow_settings(&mut self, catalogue: &Catalogue) {
        self.store.follow_settings(catalogue);
        self.note_remote_topics(catalogue);
    }

    fn note_remote_topics(&mut self, catalogue: &Catalogue) {
        let changed = self.table.open().filter_map(|(id, one)| {
            let topics = one.find_remote_topics(catalogue);
            (topics != one.remote_topics && !one.is_released(catalogue))
                .then(|| (Rc::clone(id), topics))
        });
        for (id, topics) in Vec::from_iter(changed) {
            let (id, mut transaction) = self.table.remove(&id).expect("it was just listed");
            transaction.remote_topics = topics;
            self.table.insert(&id, transaction);
        }
    }

    pub fn store(&self) -> &StateStore {
        &self.store
    }

    pub fn counts(&self) -> TransactionCounts {
        self.counts
    }

    pub fn clocks(&self) -> Clocks {
        self.clocks
    }

    pub fn set_clocks(&mut self, clocks: Clocks) {
        self.clocks = clocks;
    }

    /// Loads the partitions that are not in memory, if that is due. Returns the prepared
    /// transactions in them.
    pub fn load(&mut self, catalogue: &Catalogue) -> Vec<Rc<str>> {
        let Some(due) = self.placement.load_at() else { return Vec::new() };
        let began = self.link.clocks().now;
        if began < due {
            return Vec::new();
        }
        let (mut findings, mut loaded) = (LoadFindings::default(), BTreeSet::new());
        for partition in self.placement.to_load().collect::<Vec<_>>() {
            let (table, clocks) = (&mut self.table, self.link.clocks());
            let loader = StateLoader::new(table, &mut findings, partition, self.bytes_max, clocks);
            match loader.load(&self.store) {
                Ok(()) => {
                    self.placement.set_loaded(partition);
                    loaded.insert(partition);
                }
                Err(error) => self.placement.set_failed(partition, &error),
            }
        }
        self.link.tell_control(ToDispatcher::ProducerIdsLoaded(findings.highest_producer_id));
        self.count_early_expiries(findings.evicted);
        if !loaded.is_empty() {
            let keys = || self.table.iter().map(|(id, one)| (&id[..], one.state_partition));
            self.placement.infer_partitions(keys);
        }
        self.placement.on_load_finished(began, self.link.clocks().now);
        let prepared = self.table.open().filter(|(_, one)| one.is_prepared());
        let prepared = prepared.filter(|(_, one)| loaded.contains(&one.state_partition));
        let prepared = prepared.map(|(id, _)| Rc::clone(id)).collect();
        self.note_remote_topics(catalogue);
        for (id, is_partial) in findings.taken_over {
            let is_whole = |it: &&Transaction| {
                it.status == TransactionStatus::Ongoing && it.is_all_remote(catalogue)
            };
            // It is logged again, so that a later load does not judge it by other settings.
            match self.table.get(&id).filter(is_whole).filter(|_| !is_partial).cloned() {
                Some(whole) => drop(self.write(&id, whole)),
                None => self.outdate(&id),
            }
        }
        prepared
    }

    /// Marks an id whose later steps a lost server may have acked, and aborts its transaction. The
    /// mark is logged, because compaction removes the record of the takeover.
    fn outdate(&mut self, id: &str) {
        let Some(mut transaction) = self.table.get(id).filter(|it| !it.is_outdated).cloned() else {
            return;
        };
        let is_ongoing = transaction.status == TransactionStatus::Ongoing;
        transaction.is_outdated = true;
        if is_ongoing {
            self.table.insert(id, transaction);
            self.decide(id, false, EpochChange::Keep, false);
        } else {
            self.write(id, transaction);
        }
    }

    /// Aborts an open transaction if `remote.acks` was turned off for one of its topics. The bucket
    /// may not know of that, and a successor would then commit it without its later records.
    pub fn abort_if_released(&mut self, id: &str, catalogue: &Catalogue) {
        let open = self.table.get(id).filter(|it| it.status == TransactionStatus::Ongoing);
        if open.is_some_and(|it| it.is_released(catalogue)) {
            tracing::warn!(
                "{}: remote.acks was turned off, so its transaction is aborted",
                logged(id)
            );
            self.outdate(id);
        }
    }

    /// The partition that has, or would get, an id's records.
    pub fn locate(&self, id: &str) -> Result<usize, Code> {
        if !(1..=ID_BYTES_MAX).contains(&id.len()) || id == TAKEOVER_ID {
            return Err(Code::INVALID_REQUEST);
        }
        match self.table.get(id) {
            Some(known) => Ok(known.state_partition),
            None => self.placement.locate(id).map_err(|_| Code::COORDINATOR_NOT_AVAILABLE),
        }
    }

    fn find(&self, id: &str) -> Result<&Transaction, Code> {
        self.locate(id)?;
        self.table.get(id).ok_or(Code::INVALID_PRODUCER_ID_MAPPING)
    }

    /// InitProducerId: fences the id's older producers, and aborts what they have left open. A
    /// producer that only wants its next epoch names the one that it has.
    pub fn init(
        &mut self,
        id: &str,
        timeout_ms: i32,
        held: Option<ProducerEpoch>,
    ) -> Result<ProducerEpoch, Code> {
        let state_partition = self.locate(id)?;
        if !(1..=self.timeout_max_ms).contains(&timeout_ms.into()) {
            let (id, max_ms) = (logged(id), self.timeout_max_ms);
            log_seldom!(
                warn,
                "{id}: a transaction timeout of {timeout_ms} ms is refused: ask for 1 to {max_ms} \
                 ms, or raise --transaction-timeout-max"
            );
            return Err(Code::INVALID_TRANSACTION_TIMEOUT);
        }
        let producer = match self.table.get(id) {
            None => self.new_producer()?,
            Some(known) if held.map_or(known.is_outdated, |held| known.is_outdated_for(held)) => {
                if known.is_prepared() {
                    return Err(ENDING);
                }
                self.new_producer()?
            }
            Some(known) => {
                let claim = held.map(|held| known.identify(held)).transpose();
                let (claim, current) = (claim.map_err(|_| Code::PRODUCER_FENCED)?, known.current());
                if known.status == TransactionStatus::Ongoing {
                    let change =
                        if held.is_some() { self.raise(current)? } else { EpochChange::Fence };
                    self.decide(id, false, change, false);
                    return Err(ENDING);
                } else if known.is_prepared() {
                    return Err(ENDING);
                } else if claim == Some(Claim::Predecessor) && current.is_usable() {
                    current
                } else if current.is_exhausted() {
                    self.new_producer()?
                } else {
                    current.raised()
                }
            }
        };
        let mut transaction = Transaction::new(state_partition, producer, timeout_ms, self.clocks);
        transaction.predecessor = held;
        self.make_room(id, &transaction)?;
        self.write(id, transaction);
        Ok(producer)
    }

    /// Checks a write's producer, and adds its partitions unless `addition` forbids that.
    pub fn add(
        &mut self,
        id: &str,
        producer: ProducerEpoch,
        partitions: &[(&str, i32)],
        addition: Addition,
        catalogue: &Catalogue,
    ) -> Result<&Transaction, Code> {
        self.abort_if_released(id, catalogue);
        let known = self.find(id)?;
        if known.is_outdated_for(producer) {
            return Err(OUTDATED);
        } else if known.identify(producer)? != Claim::Current {
            return Err(Code::PRODUCER_FENCED);
        } else if known.is_prepared() {
            return Err(ENDING);
        }
        let has_all = partitions.iter().all(|(topic, index)| known.contains(topic, *index));
        if !has_all && addition != Addition::VerifyOnly {
            let mut grown = known.clone();
            grown.add(partitions, addition == Addition::Implicit, self.clocks);
            grown.remote_topics = grown.find_remote_topics(catalogue);
            if grown.record_bytes(id) > self.store.record_bytes_max() {
                let (id, count) = (logged(id), grown.partition_count());
                log_seldom!(warn, "{id}: a transaction cannot have {count} partitions: use fewer");
                return Err(Code::INVALID_REQUEST);
            }
            self.make_room(id, &grown)?;
            let id = self.write(id, grown);
            self.growing.insert(id);
        }
        self.find(id)
    }

    pub fn note_remote_offsets(&mut self, id: &str) {
        if let Some(mut known) = self.table.get(id).filter(|it| !it.has_remote_offsets).cloned() {
            known.has_remote_offsets = true;
            self.table.insert(id, known);
        }
    }

    pub fn refuse_abort(&mut self, id: &str) {
        if let Some(mut known) = self.table.get(id).cloned() {
            known.refuses_abort = true;
            self.table.insert(id, known);
        }
    }

    /// True if the id has got a partition since the last sync.
    pub fn is_growing(&self, id: &str) -> bool {
        self.growing.contains(id)
    }

    /// EndTxn. Returns the producer id and epoch for the next transaction.
    pub fn end(
        &mut self,
        id: &str,
        producer: ProducerEpoch,
        commit: bool,
        raises_epoch: bool,
    ) -> Result<ProducerEpoch, Code> {
        let known = self.find(id)?;
        let (current, decision) = (known.current(), known.decision());
        let is_repeat = decision == Some(commit);
        if known.is_outdated_for(producer) {
            let decided_for = known.predecessor.or((!raises_epoch).then_some(current));
            return match commit {
                true if is_repeat && decided_for == Some(producer) => Ok(current),
                true => Err(OUTDATED),
                false
                    if raises_epoch && decision == Some(true) && decided_for == Some(producer) =>
                {
                    Err(Code::INVALID_TXN_STATE)
                }
                false if raises_epoch => self.init(id, known.timeout_ms, Some(producer)),
                false if known.refuses_abort => Err(OUTDATED),
                false => Ok(producer),
            };
        } else if known.identify(producer)? == Claim::Predecessor {
            // The old protocol cannot tell a producer its new epoch. But Flink repeats a commit
            // with it, from a producer that does nothing else.
            return match decision {
                _ if is_repeat && (commit || raises_epoch) && current.is_usable() => Ok(current),
                // The abort of an outdated id is repeated.
                None if !commit && raises_epoch && producer.id != current.id => Ok(current),
                Some(true) if raises_epoch => Err(Code::INVALID_TXN_STATE),
                _ => Err(Code::PRODUCER_FENCED),
            };
        }
        // Under version 2 a request with the current epoch is never a repeat: its transaction has
        // not reached the server, and to answer its commit with success would lose its records.
        let is_repeat = is_repeat && !raises_epoch;
        let has_kept_epoch = known.predecessor.is_none();
        if is_repeat && has_kept_epoch {
            return Ok(current);
        } else if known.is_prepared() && (raises_epoch || !has_kept_epoch) {
            return Err(ENDING);
        } else if known.status != TransactionStatus::Ongoing && (commit || !raises_epoch) {
            return if is_repeat { Ok(current) } else { Err(Code::INVALID_TXN_STATE) };
        }
        // Under version 2, even an abort without a transaction raises the epoch: that shuts out the
        // batches that are still on their way.
        let change = if raises_epoch { self.raise(current)? } else { EpochChange::Keep };
        Ok(self.decide(id, commit, change, false))
    }

    fn new_producer(&self) -> Result<ProducerEpoch, Code> {
        let id = self.link.ask_control(ToDispatcher::NewProducerId);
        Ok(ProducerEpoch { id: id.map_err(|_| Code::COORDINATOR_NOT_AVAILABLE)?, epoch: 0 })
    }

    fn raise(&self, producer: ProducerEpoch) -> Result<EpochChange, Code> {
        let next = producer.is_exhausted().then(|| self.new_producer()).transpose()?;
        Ok(EpochChange::Raise { next_id: next.map(|next| next.id) })
    }

    fn decide(
        &mut self,
        id: &str,
        commit: bool,
        change: EpochChange,
        is_timeout: bool,
    ) -> ProducerEpoch {
        let (id, mut transaction) = self.table.remove(id).expect("the caller has found it");
        let was_ongoing = transaction.status == TransactionStatus::Ongoing;
        transaction.prepare(commit, change, self.clocks);
        if !was_ongoing {
            transaction.complete(self.clocks);
        }
        let next = transaction.current();
        let id = self.write(&id, transaction);
        self.deciding.extend(was_ongoing.then_some(Decision { id, is_timeout }));
        next
    }

    /// Records that a prepared transaction needs this many markers.
    pub fn expect_markers(&mut self, id: &str, count: usize) {
        *self.table.markers_left(id) = count;
        if count == 0 {
            let (id, mut transaction) = self.table.remove(id).expect("it is prepared");
            transaction.complete(self.clocks);
            self.write(&id, transaction);
        }
    }

    /// Returns true if this was the transaction's last marker.
    pub fn on_marker_done(&mut self, id: &str) -> bool {
        let left = *self.table.markers_left(id) - 1;
        self.expect_markers(id, left);
        left == 0
    }

    /// Leaves the producers time to return to a server that has no lease at the moment. An abort
    /// would help no consumer then, and it is fatal for librdkafka.
    pub fn suspend_timeouts(&mut self) {
        self.timeouts_from = self.clocks.now + RETURN_AFTER_LAPSE_MS;
    }

    /// Aborts the transactions that have timed out, and forgets the ids whose retention has ended.
    pub fn expire(&mut self) {
        let now = self.clocks.now;
        for _ in 0..EXPIRED_PER_ROUND_MAX {
            let due =
                self.table.first_timeout().filter(|(at, _)| self.timeouts_from.max(*at) <= now);
            if let Some((_, id)) = due.cloned() {
                let producer = self.table.get(&id).expect("it is indexed").producer;
                let change = self.raise(producer).unwrap_or(EpochChange::Fence);
                self.decide(&id, false, change, true);
            } else if self.expiry_at().is_some_and(|at| at <= now) {
                self.delete_longest_idle();
            } else {
                break;
            }
        }
    }

    fn expiry_at(&self) -> Option<MonotonicMs> {
        self.table.longest_idle().map(|(since, _)| since + self.retention_ms)
    }

    fn delete_longest_idle(&mut self) {
        let id = Rc::clone(&self.table.longest_idle().expect("an id is idle").1);
        let (_, transaction) = self.table.remove(&id).expect("it is indexed");
        self.put(transaction.state_partition, &id, None);
    }

    /// Deletes the oldest finished ids until `transaction` fits, which the caller then writes.
    fn make_room(&mut self, id: &str, transaction: &Transaction) -> Result<(), Code> {
        let bytes = transaction.heap_bytes(id);
        let old = self.table.get(id).filter(|old| !old.is_finished());
        let others_open = self.table.open_bytes() - old.map_or(0, |old| old.heap_bytes(id));
        if others_open + bytes > self.bytes_max {
            log_seldom!(
                warn,
                "{}: refused, because open transactions take {} of {} KiB: end them, or give the \
                 server more memory",
                logged(id),
                self.table.open_bytes() >> 10,
                self.bytes_max >> 10
            );
            return Err(Code::COORDINATOR_NOT_AVAILABLE);
        }
        self.table.remove(id);
        let mut deleted = 0;
        while self.table.bytes() + bytes > self.bytes_max {
            self.delete_longest_idle();
            deleted += 1;
        }
        self.count_early_expiries(deleted);
        Ok(())
    }

    fn count_early_expiries(&mut self, count: u64) {
        if count > 0 {
            self.counts.early_expiries += count;
            log_seldom!(
                warn,
                "{TRANSACTIONS_TOPIC}: the ids fill their {} KiB, so the oldest finished ones are \
                 forgotten before --transactional-id-retention ({} so far): use fewer \
                 transactional ids, or give the server more memory",
                self.bytes_max >> 10,
                self.counts.early_expiries
            );
        }
    }

    fn write(&mut self, id: &str, transaction: Transaction) -> Rc<str> {
        self.put(transaction.state_partition, id, Some(&transaction));
        self.table.insert(id, transaction)
    }

    fn put(&mut self, partition: usize, id: &str, transaction: Option<&Transaction>) {
        let value = transaction.map(Transaction::to_stored);
        let record = TransactionRecord { id: id.to_owned(), value };
        let empty = transaction.filter(|one| one.status == TransactionStatus::Empty);
        let predecessor = empty.and_then(|one| one.predecessor).map(encode_predecessor);
        let header = predecessor.as_deref().map(|bytes| (PREDECESSOR_HEADER, Some(bytes)));
        let (key, value, timestamp) = (&record.key(), record.value(), self.clocks.wall);
        let outdated = transaction.filter(|one| one.is_outdated).map(|_| (OUTDATED_HEADER, None));
        let (value, headers) =
            (value.as_deref(), &Vec::from_iter(header.into_iter().chain(outdated)));
        self.store.put(partition, NewRecord { key, value, headers, timestamp });
        self.sync_at.get_or_insert(self.clocks.now + IDLE_SYNC_DELAY_MS);
    }

    /// True if a record should become durable even though no response waits for it.
    pub fn needs_sync(&self) -> bool {
        let is_due = self.sync_at.is_some_and(|at| at <= self.clocks.now);
        is_due || !self.growing.is_empty() || !self.deciding.is_empty()
    }

    pub fn start_sync(&mut self) {
        self.store.start_sync();
    }

    /// Waits until all records are durable. After a failed append a partition's contents are
    /// unknown, so its ids are dropped and loaded again as after a restart.
    pub fn sync(&mut self) -> SyncResult {
        let failures = self.store.sync();
        self.sync_at = None;
        self.growing.clear();
        for (partition, error) in &failures {
            self.table.forget(*partition);
            self.placement.set_failed(*partition, error);
        }
        let mut decided = Vec::new();
        for Decision { id, is_timeout } in self.deciding.drain(..) {
            let Some(transaction) = self.table.get(&id) else { continue };
            let is_commit = transaction.decision() == Some(true);
            self.counts.commits += u64::from(is_commit);
            self.counts.aborts += u64::from(!is_commit);
            if is_timeout {
                self.counts.timeouts += 1;
                let (id, timeout_ms) = (logged(&id), transaction.timeout_ms);
                log_seldom!(warn, "{id}: aborted after transaction.timeout.ms={timeout_ms}");
            }
            decided.push(id);
        }
        SyncResult { failures, decided }
    }

    pub fn next_deadline(&self) -> Option<MonotonicMs> {
        let timeout_at = self.table.first_timeout().map(|(at, _)| self.timeouts_from.max(*at));
        let all = [timeout_at, self.expiry_at(), self.sync_at, self.placement.load_at()];
        all.into_iter().flatten().min()
    }
}

fn placement_in(store: &StateStore) -> StatePlacement {
    StatePlacement::new(TRANSACTIONS_TOPIC, "transactions", store.partitions())
}
