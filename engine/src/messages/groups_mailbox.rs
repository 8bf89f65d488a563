//! The mailbox of the coordinator's thread. It bounds the number of requests and their heap bytes,
//! because a decoded request may take fifty times the bytes of its frame.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::time::Duration;

use ringlog_kafka::Request;
use ringlog_kafka::messages::{AddPartitionsToTxnTopic, OffsetFetchRequestTopic};

use super::backpressure::MAILBOX_MESSAGES_MAX;
use super::call::Call;
use crate::metadata::rights::Rights;

/// The sending end. The coordinator's thread ends when all clones are dropped.
#[derive(Clone, Debug)]
pub struct GroupsMailbox {
    /// `None` only wakes the thread.
    sender: SyncSender<Option<QueuedCall>>,
    queued_bytes: Arc<AtomicUsize>,
    bytes_max: usize,
    has_lapsed: Arc<AtomicBool>,
}

/// The receiving end.
pub struct GroupsInbox {
    receiver: Receiver<Option<QueuedCall>>,
    has_lapsed: Arc<AtomicBool>,
}

#[derive(Debug)]
pub struct QueuedCall {
    pub call: Box<Call>,
    pub rights: Rights,
    pub charge: QueueCharge,
}

/// A request's heap bytes, which count against the mailbox's bound until this is dropped.
#[derive(Debug)]
pub struct QueueCharge {
    bytes: usize,
    queued_bytes: Arc<AtomicUsize>,
}

impl QueueCharge {
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Drop for QueueCharge {
    fn drop(&mut self) {
        self.queued_bytes.fetch_sub(self.bytes, Relaxed);
    }
}

impl GroupsMailbox {
    pub fn new(bytes_max: usize) -> (GroupsMailbox, GroupsInbox) {
        let (sender, receiver) = sync_channel(MAILBOX_MESSAGES_MAX);
        let inbox = GroupsInbox { receiver, has_lapsed: Arc::default() };
        let (queued_bytes, has_lapsed) = (Arc::default(), Arc::clone(&inbox.has_lapsed));
        (GroupsMailbox { sender, queued_bytes, bytes_max, has_lapsed }, inbox)
    }

    /// Tells the thread that the server has no lease at the moment, so no client can reach it.
    pub fn note_lapse(&self) {
        if !self.has_lapsed.swap(true, Relaxed) {
            self.wake();
        }
    }

    /// Never blocks. An empty mailbox takes a request of any size, so that the thread can refuse
    /// it.
    pub fn try_send(&self, call: Box<Call>, rights: Rights) -> Result<(), TrySendError<()>> {
        let bytes = call_bytes(&call);
        let before = self.queued_bytes.fetch_add(bytes, Relaxed);
        let charge = QueueCharge { bytes, queued_bytes: Arc::clone(&self.queued_bytes) };
        if before > 0 && before + bytes > self.bytes_max {
            return Err(TrySendError::Full(()));
        }
        let queued = QueuedCall { call, rights, charge };
        self.sender.try_send(Some(queued)).map_err(|error| match error {
            TrySendError::Full(_) => TrySendError::Full(()),
            TrySendError::Disconnected(_) => TrySendError::Disconnected(()),
        })
    }

    /// Makes the mailbox smaller for this sender, so that a simulation fills it.
    #[cfg(feature = "unstable-internals")]
    pub fn lower_bytes_max(&mut self, bytes: usize) {
        self.bytes_max = self.bytes_max.min(bytes);
    }

    pub fn wake(&self) {
        // If the mailbox is full, the thread is awake anyway.
        let _ = self.sender.try_send(None);
    }
}

impl GroupsInbox {
    /// Returns true if the server was without its lease since the last call.
    pub fn take_lapse(&self) -> bool {
        self.has_lapsed.swap(false, Relaxed)
    }

    pub fn try_recv(&self) -> Option<QueuedCall> {
        self.receiver.try_iter().flatten().next()
    }

    /// `Ok(None)` stands for a wake-up without a request.
    pub fn recv_timeout(&self, timeout: Duration) -> Result<Option<QueuedCall>, RecvTimeoutError> {
        self.receiver.recv_timeout(timeout)
    }
}

/// The bytes that glibc's `malloc` takes for an allocation of `len` bytes.
pub const fn allocated(len: usize) -> usize {
    match len {
        0 => 0,
        1..=24 => 32,
        _ => (len + 8).next_multiple_of(16),
    }
}

pub fn string_bytes(string: &String) -> usize {
    allocated(string.capacity())
}

/// The heap bytes of a vector and of all that its items own.
pub fn vec_bytes<T>(items: &Vec<T>, owned_by: impl Fn(&T) -> usize) -> usize {
    allocated(items.capacity() * size_of::<T>()) + items.iter().map(owned_by).sum::<usize>()
}

fn call_bytes(call: &Call) -> usize {
    let texts = string_bytes(&call.client_id) + string_bytes(&call.peer);
    allocated(size_of::<Call>()) + texts + request_bytes(&call.request)
}

fn request_bytes(request: &Request) -> usize {
    let text = string_bytes;
    let maybe = |string: &Option<String>| string.as_ref().map_or(0, text);
    let bytes = |bytes: &Vec<u8>| allocated(bytes.capacity());
    let fetched = |topics: &Option<Vec<OffsetFetchRequestTopic>>| {
        let of =
            |t: &OffsetFetchRequestTopic| text(&t.name) + vec_bytes(&t.partition_indexes, |_| 0);
        topics.as_ref().map_or(0, |topics| vec_bytes(topics, of))
    };
    match request {
        Request::JoinGroup(r) => {
            let ids = text(&r.group_id) + text(&r.member_id) + maybe(&r.group_instance_id);
            let protocols = vec_bytes(&r.protocols, |one| text(&one.name) + bytes(&one.metadata));
            ids + text(&r.protocol_type) + maybe(&r.reason) + protocols
        }
        Request::SyncGroup(r) => {
            let ids = text(&r.group_id) + text(&r.member_id) + maybe(&r.group_instance_id);
            let all =
                vec_bytes(&r.assignments, |one| text(&one.member_id) + bytes(&one.assignment));
            ids + maybe(&r.protocol_type) + maybe(&r.protocol_name) + all
        }
        Request::Heartbeat(r) => {
            text(&r.group_id) + text(&r.member_id) + maybe(&r.group_instance_id)
        }
        Request::LeaveGroup(r) => {
            let members = vec_bytes(&r.members, |one| {
                text(&one.member_id) + maybe(&one.group_instance_id) + maybe(&one.reason)
            });
            text(&r.group_id) + text(&r.member_id) + members
        }
        Request::OffsetCommit(r) => {
            let topics = vec_bytes(&r.topics, |topic| {
                text(&topic.name)
                    + vec_bytes(&topic.partitions, |one| maybe(&one.committed_metadata))
            });
            text(&r.group_id) + text(&r.member_id) + maybe(&r.group_instance_id) + topics
        }
        Request::OffsetFetch(r) => {
            let groups = vec_bytes(&r.groups, |one| {
                text(&one.group_id) + maybe(&one.member_id) + fetched(&one.topics)
            });
            text(&r.group_id) + fetched(&r.topics) + groups
        }
        Request::OffsetDelete(r) => {
            let topics = vec_bytes(&r.topics, |t| text(&t.name) + vec_bytes(&t.partitions, |_| 0));
            text(&r.group_id) + topics
        }
        Request::DescribeGroups(r) => vec_bytes(&r.groups, text),
        Request::ListGroups(r) => {
            vec_bytes(&r.states_filter, text) + vec_bytes(&r.types_filter, text)
        }
        Request::DeleteGroups(r) => vec_bytes(&r.groups_names, text),
        Request::ConsumerGroupHeartbeat(r) => {
            let texts = [&r.instance_id, &r.rack_id, &r.subscribed_topic_regex, &r.server_assignor];
            let texts = texts.into_iter().flatten().chain([&r.group_id, &r.member_id]);
            let names = r.subscribed_topic_names.iter().map(|all| vec_bytes(all, string_bytes));
            let owned = r.topic_partitions.iter();
            let owned = owned.map(|all| vec_bytes(all, |one| vec_bytes(&one.partitions, |_| 0)));
            texts.map(string_bytes).chain(names).chain(owned).sum()
        }
        Request::ConsumerGroupDescribe(r) => vec_bytes(&r.group_ids, string_bytes),
        _ => transaction_request_bytes(request),
    }
}

fn transaction_request_bytes(request: &Request) -> usize {
    let text = string_bytes;
    let maybe = |string: &Option<String>| string.as_ref().map_or(0, text);
    let added = |topics: &Vec<AddPartitionsToTxnTopic>| {
        vec_bytes(topics, |topic| text(&topic.name) + vec_bytes(&topic.partitions, |_| 0))
    };
    match request {
        Request::InitProducerId(r) => maybe(&r.transactional_id),
        Request::AddPartitionsToTxn(r) => {
            let all =
                vec_bytes(&r.transactions, |one| text(&one.transactional_id) + added(&one.topics));
            text(&r.v3_and_below_transactional_id) + added(&r.v3_and_below_topics) + all
        }
        Request::AddOffsetsToTxn(r) => text(&r.transactional_id) + text(&r.group_id),
        Request::EndTxn(r) => text(&r.transactional_id),
        Request::WriteTxnMarkers(r) => vec_bytes(&r.markers, |marker| {
            vec_bytes(&marker.topics, |t| text(&t.name) + vec_bytes(&t.partition_indexes, |_| 0))
        }),
        Request::TxnOffsetCommit(r) => {
            let topics = vec_bytes(&r.topics, |topic| {
                text(&topic.name)
                    + vec_bytes(&topic.partitions, |one| maybe(&one.committed_metadata))
            });
            let member = text(&r.member_id) + maybe(&r.group_instance_id);
            text(&r.transactional_id) + text(&r.group_id) + member + topics
        }
        Request::DescribeTransactions(r) => vec_bytes(&r.transactional_ids, text),
        Request::ListTransactions(r) => {
            let producers = vec_bytes(&r.producer_id_filters, |_| 0);
            vec_bytes(&r.state_filters, text) + producers + maybe(&r.transactional_id_pattern)
        }
        _ => unreachable!("only requests about groups and transactions come here"),
    }
}
