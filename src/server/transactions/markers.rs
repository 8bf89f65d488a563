//! Sends the markers of prepared transactions to the shards, and repeats those that fail. Nothing
//! here waits, so a full or offline partition holds up only its own transactions.
//!
//! In a topic with `remote.acks`, a marker is done only once the bucket has it. The ticks continue
//! without a partition that fails, so a successor must still find that transaction prepared.
//!
//! A partition is looked up by name each time: its topic may have been deleted and created again,
//! and the new one may hold records of the transaction.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, TryRecvError};

use super::ledger::logged;
use super::transaction::{ProducerEpoch, Transaction};
use crate::errors::ErrorCode;
use crate::messages::internal::{
    InternalError, InternalReply, InternalRequest, InternalResult, PartitionMarker,
};
use crate::metadata::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use crate::server::state_store::{MonotonicMs, ServerLink};
use crate::throttle::log_seldom;
use crate::types::{Offset, ShardId};

/// This bounds the shards' queues, also when a start finds many prepared transactions.
const IN_FLIGHT_MAX: usize = 8192;
const RETRY_AFTER_MS: i64 = 250;
const COPY_POLL_MS: i64 = 2;

pub(super) type MarkerResult = Result<Offset, InternalError>;

pub(super) fn find_partition<'c>(
    catalogue: &'c Catalogue,
    topic: &str,
    index: i32,
) -> Option<&'c PartitionEntry> {
    catalogue.topic(topic)?.partitions.get(usize::try_from(index).ok()?)
}

/// Markers that the shards are writing, each with a tag of the sender's.
pub(super) struct MarkerMails<T> {
    mails: Vec<(Receiver<InternalResult>, Vec<T>)>,
    answered: Vec<(T, MarkerResult)>,
}

impl<T> MarkerMails<T> {
    pub fn new() -> MarkerMails<T> {
        MarkerMails { mails: Vec::new(), answered: Vec::new() }
    }

    /// Sends one mail to each shard, so that its markers share a write.
    pub fn send(&mut self, link: &ServerLink, markers: Vec<(ShardId, PartitionMarker, T)>) {
        let mut by_shard: BTreeMap<u16, (Vec<PartitionMarker>, Vec<T>)> = BTreeMap::new();
        for (shard, marker, tag) in markers {
            by_shard.entry(shard.0).or_default().extend([(marker, tag)]);
        }
        for (shard, (markers, tags)) in by_shard {
            self.mails.push((link.post(ShardId(shard), InternalRequest::Markers(markers)), tags));
        }
    }

    /// Takes in the replies that have come. Returns true if results are ready.
    pub fn poll(&mut self) -> bool {
        self.mails.retain_mut(|(reply, tags)| {
            let results = match reply.try_recv() {
                Err(TryRecvError::Empty) => return true,
                Err(TryRecvError::Disconnected) => vec![Err(InternalError::stopping()); tags.len()],
                Ok(Err(error)) => vec![Err(error); tags.len()],
                Ok(Ok(InternalReply::Markers(results))) => results,
                Ok(Ok(other)) => unreachable!("{other:?} is no reply to markers"),
            };
            assert_eq!(results.len(), tags.len(), "each marker has a result");
            self.answered.extend(tags.drain(..).zip(results));
            false
        });
        !self.answered.is_empty()
    }

    pub fn take_results(&mut self) -> Vec<(T, MarkerResult)> {
        self.poll();
        std::mem::take(&mut self.answered)
    }

    /// The number of markers without a reply.
    pub fn in_flight(&self) -> usize {
        self.mails.iter().map(|(_, tags)| tags.len()).sum()
    }

    fn tags_mut(&mut self) -> impl Iterator<Item = &mut T> {
        let sent = self.mails.iter_mut().flat_map(|(_, tags)| tags);
        sent.chain(self.answered.iter_mut().map(|(tag, _)| tag))
    }
}

/// The decision that all markers of one transaction carry.
struct Outcome {
    id: Rc<str>,
    state_partition: usize,
    producer: ProducerEpoch,
    commit: bool,
}

struct DueMarker {
    outcome: Rc<Outcome>,
    topic: Rc<str>,
    index: i32,
    /// The topic to which it was last sent.
    sent_to: Option<Arc<TopicEntry>>,
}

impl DueMarker {
    /// Returns true while the bucket must yet get its partition's records before `end`.
    fn awaits_copy(&self, end: Offset) -> bool {
        self.sent_to.as_ref().is_some_and(|topic| {
            let gauges = &topic.partitions[self.index as usize].gauges;
            topic.has_remote_acks() && gauges.copied.load(Ordering::Relaxed) < end.get()
        })
    }
}

pub(super) struct MarkerQueue {
    ready: VecDeque<DueMarker>,
    retries: VecDeque<(MonotonicMs, DueMarker)>,
    /// A tag is `None` if its marker's result no longer matters.
    sent: MarkerMails<Option<DueMarker>>,
    /// Markers whose partition no longer exists.
    obsolete: Vec<DueMarker>,
    /// The durable markers that the bucket lacks, by transactional id.
    uncopied: BTreeMap<Rc<str>, Vec<(DueMarker, Offset)>>,
}

impl MarkerQueue {
    pub fn new() -> MarkerQueue {
        let (ready, retries, obsolete, uncopied) = Default::default();
        MarkerQueue { ready, retries, sent: MarkerMails::new(), obsolete, uncopied }
    }

    /// Queues the markers of a transaction whose decision is durable.
    pub fn add(&mut self, id: &Rc<str>, transaction: &Transaction) {
        let Transaction { state_partition, producer, .. } = *transaction;
        let commit = transaction.decision().expect("the transaction is prepared");
        let outcome = Rc::new(Outcome { id: Rc::clone(id), state_partition, producer, commit });
        for (topic, indexes) in &transaction.partitions {
            self.ready.extend(indexes.iter().map(|&index| DueMarker {
                outcome: Rc::clone(&outcome),
                topic: Rc::clone(topic),
                index,
                sent_to: None,
            }));
        }
    }

    /// Drops the markers of the transactions in some partitions of `__transaction_state`. Their
    /// reload queues them again; an old one must not be repeated into a later transaction.
    pub fn forget(&mut self, is_lost: impl Fn(usize) -> bool) {
        let is_kept = |marker: &DueMarker| !is_lost(marker.outcome.state_partition);
        self.ready.retain(is_kept);
        self.obsolete.retain(is_kept);
        self.uncopied.retain(|_, all| all.iter().all(|(marker, _)| is_kept(marker)));
        self.retries.retain(|(_, marker)| is_kept(marker));
        self.sent.tags_mut().for_each(|tag| *tag = tag.take().filter(is_kept));
    }

    pub fn send(&mut self, link: &ServerLink, catalogue: &Catalogue, now: MonotonicMs) {
        while let Some((_, marker)) = self.retries.pop_front_if(|(at, _)| *at <= now) {
            self.ready.push_back(marker);
        }
        for all in self.uncopied.values_mut() {
            let is_deleted = |(marker, _): &mut (DueMarker, Offset)| {
                let id = marker.sent_to.as_ref().map(|topic| topic.id);
                catalogue.topic(&marker.topic).map(|topic| topic.id) != id
            };
            self.ready.extend(all.extract_if(.., is_deleted).map(|(marker, _)| marker));
        }
        let count = self.ready.len().min(IN_FLIGHT_MAX - self.sent.in_flight());
        let mut markers = Vec::with_capacity(count);
        for mut due in self.ready.drain(..count) {
            let Some(partition) = find_partition(catalogue, &due.topic, due.index) else {
                self.obsolete.push(due);
                continue;
            };
            let Outcome { producer: ProducerEpoch { id, epoch }, commit, .. } = *due.outcome;
            let marker =
                PartitionMarker { handle: partition.handle, producer_id: id, epoch, commit };
            due.sent_to = catalogue.topic(&due.topic).cloned();
            markers.push((partition.shard, marker, Some(due)));
        }
        self.sent.send(link, markers);
    }

    /// Returns a transactional id for each marker that is done.
    pub fn take_done(&mut self, now: MonotonicMs) -> Vec<Rc<str>> {
        let mut done = std::mem::take(&mut self.obsolete);
        for (marker, result) in self.sent.take_results() {
            let Some(marker) = marker else { continue };
            match result {
                Ok(end) if marker.awaits_copy(end) => {
                    let id = Rc::clone(&marker.outcome.id);
                    self.uncopied.entry(id).or_default().push((marker, end));
                }
                // A partition with a newer epoch has nothing open of this one.
                Ok(_) | Err(InternalError { code: ErrorCode::InvalidProducerEpoch, .. }) => {
                    done.push(marker);
                }
                Err(InternalError { code, why }) => {
                    if !matches!(code, ErrorCode::ShuttingDown | ErrorCode::StaleHandle) {
                        log_seldom!(
                            warn,
                            "{}: its transaction cannot end until {}-{} takes its marker: {why}",
                            logged(&marker.outcome.id),
                            marker.topic,
                            marker.index
                        );
                    }
                    self.retries.push_back((now + RETRY_AFTER_MS, marker));
                }
            }
        }
        self.uncopied.retain(|_, all| {
            let copied = all.extract_if(.., |(marker, end)| !marker.awaits_copy(*end));
            done.extend(copied.map(|(marker, _)| marker));
            !all.is_empty()
        });
        done.iter().map(|marker| Rc::clone(&marker.outcome.id)).collect()
    }

    /// The number of a transaction's markers that are durable, but wait for the bucket.
    pub fn uncopied(&self, id: &str) -> usize {
        self.uncopied.get(id).map_or(0, Vec::len)
    }

    /// When there is something to do. A shard wakes the thread with its reply, but only once it
    /// knows the thread's mailbox, so replies are also looked for from time to time. So are copies,
    /// and often while a request `is_waiting`.
    pub fn next_deadline(&mut self, now: MonotonicMs, is_waiting: bool) -> Option<MonotonicMs> {
        if self.sent.poll() || !self.obsolete.is_empty() {
            return Some(now);
        }
        let poll_at = (self.sent.in_flight() > 0).then_some(now + RETRY_AFTER_MS);
        let copy_poll_ms = if is_waiting { COPY_POLL_MS } else { RETRY_AFTER_MS };
        let copies_at = (!self.uncopied.is_empty()).then_some(now + copy_poll_ms);
        self.retries.front().map(|(at, _)| *at).or(poll_at).into_iter().chain(copies_at).min()
    }
}
