//! The per-batch, per-partition and per-connection state of the producer's state machine.

use std::collections::VecDeque;
use std::time::Instant;

use super::ack::Sent;
use super::error::ServerError;
use super::identity::{ProducerIdentity, Sequences};
use ringlog_wire::protocol::metadata::PartitionMeta;
use ringlog_wire::types::{Handle, ShardId};

pub(super) struct UnackedBatch {
    /// Index of its partition in `SendQueues::parts`.
    pub(super) part: usize,
    pub(super) sent: Sent,
    /// The encoded batch, kept for resending.
    pub(super) bytes: Vec<u8>,
    pub(super) sequences: Option<Sequences>,
    pub(super) was_repeated: bool,
    /// Time of the last send; `None` before the first.
    pub(super) sent_at: Option<Instant>,
}

/// A flush or epoch bump for the partition with this index.
#[derive(Copy, Clone)]
pub(super) enum ControlRequest {
    Flush(usize),
    Renew(usize),
}

/// The queued and unanswered requests for one shard.
pub(super) struct ShardQueue {
    pub(super) shard: ShardId,
    pub(super) batches: VecDeque<UnackedBatch>,
    /// This many `batches`, from the front, were sent on the current connection.
    pub(super) batches_sent: usize,
    pub(super) controls: VecDeque<ControlRequest>,
    pub(super) controls_sent: usize,
}

impl ShardQueue {
    pub(super) fn new(shard: ShardId) -> ShardQueue {
        let (batches, controls) = (VecDeque::new(), VecDeque::new());
        ShardQueue { shard, batches, batches_sent: 0, controls, controls_sent: 0 }
    }
}

pub(super) struct PartitionState {
    pub(super) index: u32,
    pub(super) handle: Handle,
    pub(super) shard: ShardId,
    /// `None` without idempotence.
    pub(super) identity: Option<ProducerIdentity>,
    /// Number of this partition's batches in `ShardQueue::batches`.
    pub(super) unacked: usize,
    /// Number of those batches that were sent on the current connection.
    pub(super) in_flight: usize,
    /// Duplicates that are in the log at an unknown ack level, which the partition's next ack
    /// reveals. Rejected batches behind them wait here too, to keep acks in order.
    pub(super) held: Vec<(UnackedBatch, Option<ServerError>)>,
    /// Batches rejected only because of an earlier gap. They wait for a new epoch.
    pub(super) retries: VecDeque<UnackedBatch>,
    /// A batch was rejected, so the next one needs a new epoch.
    pub(super) needs_new_epoch: bool,
    /// A flush or epoch bump is outstanding.
    pub(super) awaits_control: bool,
    /// Reconnect attempts since the last ack.
    pub(super) attempts: u32,
    pub(super) batches: u64,
}

impl PartitionState {
    pub(super) fn new(owner: &PartitionMeta, identity: Option<ProducerIdentity>) -> PartitionState {
        PartitionState {
            index: owner.index,
            handle: owner.handle,
            shard: owner.shard,
            identity,
            unacked: 0,
            in_flight: 0,
            held: Vec::new(),
            retries: VecDeque::new(),
            needs_new_epoch: false,
            awaits_control: false,
            attempts: 0,
            batches: 0,
        }
    }

    /// True if the partition awaits any response, so that a lost connection affects it.
    pub(super) fn waits(&self) -> bool {
        self.unacked > 0 || self.awaits_control || !self.held.is_empty() || !self.retries.is_empty()
    }

    /// True if more than one batch may be in flight.
    pub(super) fn may_pipeline(&self, now: Instant) -> bool {
        self.identity.is_none_or(|identity| identity.is_confirmed(now))
    }

    /// Notes that the server has stored this batch and therefore knows the producer.
    pub(super) fn confirm(&mut self, batch: &UnackedBatch) {
        if let Some(identity) = &mut self.identity {
            identity.set_confirmed_at(batch.sent_at);
        }
    }

    pub(super) fn count(&mut self, records: u32) -> Sent {
        let number = self.batches;
        self.batches += 1;
        self.unacked += 1;
        Sent { partition: self.index, number, records }
    }
}
