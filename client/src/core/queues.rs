//! The state that [`Sending`](super::sending::Sending) keeps for each batch, each partition and
//! each connection.

use std::collections::VecDeque;
use std::time::Instant;

use super::ack::Sent;
use super::error::ServerError;
use super::identity::{Identity, Sequences};
use ringlog_wire::protocol::metadata::PartitionMeta;
use ringlog_wire::types::{Handle, ShardId};

/// A batch that waits for its ack.
pub(super) struct Unacked {
    /// Index of its partition in `Sending::parts`.
    pub(super) part: usize,
    pub(super) sent: Sent,
    /// The batch itself, in case it has to be sent again. Empty without idempotence.
    pub(super) bytes: Vec<u8>,
    pub(super) sequences: Option<Sequences>,
    pub(super) was_repeated: bool,
    /// The time at which the batch was last sent; `None` before that.
    pub(super) sent_at: Option<Instant>,
}

/// A request other than a batch, for the partition with this index.
#[derive(Copy, Clone)]
pub(super) enum Errand {
    Flush(usize),
    Renew(usize),
}

/// The requests that a connection to one shard has to send, and those that wait for answers.
pub(super) struct Lane {
    pub(super) shard: ShardId,
    pub(super) batches: VecDeque<Unacked>,
    /// The first `batches_sent` of `batches` were sent over the present connection.
    pub(super) batches_sent: usize,
    pub(super) errands: VecDeque<Errand>,
    pub(super) errands_sent: usize,
}

impl Lane {
    pub(super) fn new(shard: ShardId, room: usize) -> Lane {
        let (batches, errands) = (VecDeque::with_capacity(room), VecDeque::new());
        Lane { shard, batches, batches_sent: 0, errands, errands_sent: 0 }
    }
}

pub(super) struct Part {
    pub(super) index: u32,
    pub(super) handle: Handle,
    pub(super) shard: ShardId,
    /// `None` without idempotence.
    pub(super) identity: Option<Identity>,
    /// Number of this partition's batches in `Lane::batches`.
    pub(super) unacked: usize,
    /// Number of these batches that were sent over the present connection.
    pub(super) in_flight: usize,
    /// Batches that are in the log, but whose ack level is not known yet: the next ack of this
    /// partition tells it. Refused batches after them wait here too, with their error, so that acks
    /// come in the order of sending.
    pub(super) held: Vec<(Unacked, Option<ServerError>)>,
    /// Batches that were refused only because of one before them. They wait for a new epoch.
    pub(super) again: VecDeque<Unacked>,
    /// A batch was refused. Before the next one is sent, a new epoch must be requested.
    pub(super) is_broken_off: bool,
    /// A request for a flush or a new epoch is unanswered.
    pub(super) on_errand: bool,
    /// Attempts to reconnect since the last ack.
    pub(super) attempts: u32,
    pub(super) batches: u64,
    pub(super) records: u64,
}

impl Part {
    pub(super) fn new(owner: &PartitionMeta, identity: Option<Identity>) -> Part {
        Part {
            index: owner.index,
            handle: owner.handle,
            shard: owner.shard,
            identity,
            unacked: 0,
            in_flight: 0,
            held: Vec::new(),
            again: VecDeque::new(),
            is_broken_off: false,
            on_errand: false,
            attempts: 0,
            batches: 0,
            records: 0,
        }
    }

    /// True if this partition waits for any answer, so that a lost connection matters to it.
    pub(super) fn waits(&self) -> bool {
        self.unacked > 0 || self.on_errand || !self.held.is_empty() || !self.again.is_empty()
    }

    /// True if a batch may be sent before the one ahead of it is answered.
    pub(super) fn may_pipeline(&self, now: Instant) -> bool {
        self.identity.is_none_or(|identity| identity.is_confirmed(now))
    }

    /// Notes that the server has this batch, and so knows the producer.
    pub(super) fn confirm(&mut self, batch: &Unacked) {
        if let Some(identity) = &mut self.identity {
            identity.set_confirmed_at(batch.sent_at);
        }
    }

    pub(super) fn count(&mut self, records: u32, bytes: usize) -> Sent {
        let (number, first_record) = (self.batches, self.records);
        self.batches += 1;
        self.records += u64::from(records);
        self.unacked += 1;
        Sent { partition: self.index, number, first_record, records, bytes }
    }
}
