//! The producer's state machine. [`SendQueues`] takes sealed batches and responses, and decides
//! what each connection sends next, including after a lost connection, a rejected batch, or a
//! partition's move to another shard.
//!
//! A driver owns one connection per shard. It calls [`SendQueues::push`], sends what
//! [`SendQueues::next`] returns, and passes responses to [`SendQueues::batch_answered`] and
//! [`SendQueues::control_answered`]. When a connection is lost, it calls [`SendQueues::lost`],
//! reconnects, and calls [`SendQueues::moved`].
//!
//! An idempotent producer keeps only one batch per partition in flight until the server has
//! confirmed its producer id there: see [`ProducerIdentity::is_confirmed`].

use std::collections::VecDeque;
use std::time::Instant;

use super::ack::{Met, Sent};
use super::error::ServerError;
use super::identity::ProducerIdentity;
use super::queues::{ControlRequest, PartitionState, ShardQueue, UnackedBatch};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::protocol::metadata::PartitionMeta;
use ringlog_wire::protocol::offsets::{FlushRequest, InitProducerRequest, InitProducerResponse};
use ringlog_wire::protocol::produce::ProduceResponse;
use ringlog_wire::types::{AckLevel, Handle, ShardId};

/// Policy for the batches in flight behind a rejected one, which the server rejects as out of
/// order.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum GapPolicy {
    /// Report them as rejected too.
    Report,
    /// Resend them under a new producer epoch.
    SendAgain,
}

/// A request to send.
pub enum NextRequest<'a> {
    Batch { handle: Handle, bytes: &'a [u8] },
    Flush(FlushRequest),
    Renew(InitProducerRequest<'static>),
}

/// A batch that was acked or rejected.
pub struct CompletedBatch {
    pub sent: Sent,
    pub result: Result<Met, ServerError>,
    /// The batch was also sent on an earlier connection, so it may be in the log despite an error.
    pub was_repeated: bool,
    /// The encoded batch, if it was rejected.
    pub bytes: Vec<u8>,
}

pub struct SendQueues {
    gap_policy: GapPolicy,
    /// The initial producer state of each partition.
    first_identity: Option<ProducerIdentity>,
    /// The partitions, in index order.
    parts: Vec<PartitionState>,
    queues: Vec<ShardQueue>,
    done: VecDeque<CompletedBatch>,
    /// Recycled buffers of acked batches.
    spare: Vec<Vec<u8>>,
}

impl SendQueues {
    /// `owners` must be in index order. Without an `identity`, batches must not be resent.
    pub fn new(
        owners: &[PartitionMeta],
        identity: Option<ProducerIdentity>,
        gap_policy: GapPolicy,
    ) -> SendQueues {
        let mut queues: Vec<ShardQueue> = Vec::new();
        for owner in owners {
            if !queues.iter().any(|queue| queue.shard == owner.shard) {
                queues.push(ShardQueue::new(owner.shard));
            }
        }
        let (done, spare) = Default::default();
        let parts = owners.iter().map(|owner| PartitionState::new(owner, identity)).collect();
        SendQueues { gap_policy, first_identity: identity, parts, queues, done, spare }
    }

    /// Adds a partition whose number is above all others.
    pub fn add_partition(&mut self, owner: &PartitionMeta) {
        self.parts.push(PartitionState::new(owner, self.first_identity));
        self.add_queue(owner.shard);
    }

    /// Gives all partitions the identity of the next transaction. No batch may be unacked.
    pub(crate) fn restart(&mut self, identity: ProducerIdentity) {
        self.first_identity = Some(identity);
        self.parts.iter_mut().for_each(|part| part.identity = Some(identity));
    }

    fn add_queue(&mut self, shard: ShardId) {
        if !self.queues.iter().any(|queue| queue.shard == shard) {
            self.queues.push(ShardQueue::new(shard));
        }
    }

    /// Maps a partition number to the index that the other methods take.
    pub fn position(&self, partition: u32) -> Option<usize> {
        self.parts.binary_search_by_key(&partition, |part| part.index).ok()
    }

    pub fn shard_of(&self, part: usize) -> ShardId {
        self.parts[part].shard
    }

    /// The shards that need a connection.
    pub fn shards(&self) -> impl Iterator<Item = ShardId> + '_ {
        self.queues.iter().map(|queue| queue.shard)
    }

    /// The numbers of the partitions that a shard owns.
    pub fn partitions_of(&self, shard: ShardId) -> Vec<u32> {
        let owned = self.parts.iter().filter(|part| part.shard == shard);
        owned.map(|part| part.index).collect()
    }

    fn queue(&self, shard: ShardId) -> &ShardQueue {
        let queue = self.queues.iter().find(|queue| queue.shard == shard);
        queue.expect("each partition's shard has a lane")
    }

    fn queue_mut(&mut self, shard: ShardId) -> &mut ShardQueue {
        let queue = self.queues.iter_mut().find(|queue| queue.shard == shard);
        queue.expect("each partition's shard has a lane")
    }

    /// True if a shard has no queued or unanswered requests.
    pub fn is_idle(&self, shard: ShardId) -> bool {
        let queue = self.queue(shard);
        queue.batches.is_empty() && queue.controls.is_empty()
    }

    /// Number of queued and unanswered requests for a shard.
    pub fn load(&self, shard: ShardId) -> usize {
        let queue = self.queue(shard);
        queue.batches.len() + queue.controls.len()
    }

    /// True if the partition may take another batch under the limit `unacked_max`. After a
    /// rejection, this requests a new producer epoch and returns false until it arrives.
    pub fn can_push(&mut self, part: usize, unacked_max: usize, now: Instant) -> bool {
        let known = &self.parts[part];
        if known.needs_new_epoch && !known.waits() {
            self.run(ControlRequest::Renew(part));
        }
        let known = &self.parts[part];
        let unacked_max = if known.may_pipeline(now) { unacked_max } else { 1 };
        !known.needs_new_epoch && known.unacked < unacked_max
    }

    /// A buffer for a batch, recycled if possible.
    pub fn spare(&mut self) -> Vec<u8> {
        self.spare.pop().unwrap_or_default()
    }

    /// Writes the producer id, epoch and next sequence number into a sealed batch.
    pub fn stamp(&self, part: usize, batch: &mut [u8]) {
        if let Some(identity) = &self.parts[part].identity {
            identity.stamp(batch);
        }
    }

    /// Like [`Self::stamp`], before the batch is sealed. This saves a second CRC pass.
    pub fn mark(&self, part: usize, batch: &mut BatchBuilder) {
        if let Some(identity) = &self.parts[part].identity {
            identity.mark(batch);
        }
    }

    /// Queues a stamped or marked batch, and keeps it until its ack.
    pub fn push(&mut self, part: usize, bytes: Vec<u8>, records: u32) -> Sent {
        let known = &mut self.parts[part];
        let sequences = known.identity.as_mut().map(|identity| identity.take(records));
        let sent = known.count(records);
        let shard = known.shard;
        let batch =
            UnackedBatch { part, sent, bytes, sequences, was_repeated: false, sent_at: None };
        self.queue_mut(shard).batches.push_back(batch);
        sent
    }

    /// The next request for a shard. Call [`Self::sent`] once it is submitted.
    pub fn next(&self, shard: ShardId, now: Instant) -> Option<NextRequest<'_>> {
        let queue = self.queue(shard);
        match queue.controls.get(queue.controls_sent) {
            Some(ControlRequest::Flush(part)) => {
                Some(NextRequest::Flush(FlushRequest { handle: self.parts[*part].handle }))
            }
            Some(ControlRequest::Renew(part)) => {
                let identity = self.parts[*part].identity.as_ref();
                identity.map(|identity| NextRequest::Renew(identity.renewal()))
            }
            None => {
                let batch = queue.batches.get(queue.batches_sent)?;
                let part = &self.parts[batch.part];
                let may_leave = part.in_flight == 0 || part.may_pipeline(now);
                may_leave.then_some(NextRequest::Batch { handle: part.handle, bytes: &batch.bytes })
            }
        }
    }

    /// Marks the request from [`Self::next`] as in flight.
    pub fn sent(&mut self, shard: ShardId, now: Instant) {
        let queue = self.queue_mut(shard);
        if queue.controls_sent < queue.controls.len() {
            queue.controls_sent += 1;
            return;
        }
        let batch = &mut queue.batches[queue.batches_sent];
        batch.sent_at = Some(now);
        let part = batch.part;
        queue.batches_sent += 1;
        self.parts[part].in_flight += 1;
    }

    /// The bytes of the batch that was sent last to a shard.
    pub fn last_sent(&self, shard: ShardId) -> &[u8] {
        let queue = self.queue(shard);
        let last = queue.batches_sent.checked_sub(1).and_then(|at| queue.batches.get(at));
        last.map_or(&[], |batch| &batch.bytes)
    }

    /// Handles the response to a shard's oldest batch in flight. Returns an error if the batch must
    /// be resent on a new connection.
    pub fn batch_answered(
        &mut self,
        shard: ShardId,
        answer: Result<ProduceResponse, ServerError>,
    ) -> Result<(), ServerError> {
        let queue = self.queue_mut(shard);
        let is_kept = queue.batches.front().is_some_and(|batch| batch.sequences.is_some());
        if let Err(error) = &answer
            && is_kept
            && error.asks_to_reconnect()
        {
            return Err(error.clone());
        }
        // Responses arrive in request order.
        let Some(batch) = queue.batches.pop_front() else { return Ok(()) };
        queue.batches_sent -= 1;
        let at = batch.part;
        self.parts[at].unacked -= 1;
        self.parts[at].in_flight -= 1;
        match answer {
            Ok(response) => {
                self.parts[at].confirm(&batch);
                self.release(at, response.level_met);
                let met = Met { base: Some(response.base), level_met: response.level_met };
                self.finish(batch, Ok(met));
            }
            Err(error) => {
                self.refused(batch, error);
                self.withdraw_behind_gap(at);
            }
        }
        self.request_followup(at);
        Ok(())
    }

    fn refused(&mut self, batch: UnackedBatch, error: ServerError) {
        let part = &mut self.parts[batch.part];
        let (Some(identity), Some(sequences)) = (part.identity, batch.sequences) else {
            return self.finish(batch, Err(error));
        };
        if identity.is_in_log(sequences, &error) {
            part.confirm(&batch);
            return part.held.push((batch, None));
        }
        part.needs_new_epoch = identity.is_renewable();
        // The first batch of an epoch has no predecessor, so its rejection is not caused by a gap.
        let is_gap = error.code() == Some(ErrorCode::OutOfOrderSequenceNumber)
            && sequences.first != 0
            || !part.retries.is_empty();
        if is_gap && self.gap_policy == GapPolicy::SendAgain {
            part.retries.push_back(batch);
        } else if part.held.is_empty() {
            self.finish(batch, Err(error));
        } else {
            part.held.push((batch, Some(error)));
        }
    }

    /// Holds back a partition's unsent batches if an earlier one awaits a new epoch. Under the old
    /// epoch, a server that does not know the producer could store them out of order.
    fn withdraw_behind_gap(&mut self, at: usize) {
        let part = &self.parts[at];
        if part.retries.is_empty() || part.in_flight > 0 {
            return;
        }
        let queue = self.queue_mut(part.shard);
        let (behind, others): (VecDeque<_>, _) =
            queue.batches.drain(..).partition(|batch| batch.part == at);
        queue.batches = others;
        self.parts[at].retries.extend(behind);
        self.parts[at].unacked = 0;
    }

    /// Queues the flush or epoch bump that a partition needs once none of its batches is in flight.
    ///
    /// Duplicates have an unknown ack level. A later batch's ack would reveal it; without one, a
    /// flush makes them durable.
    fn request_followup(&mut self, part: usize) {
        let known = &self.parts[part];
        if known.unacked > 0 || known.awaits_control {
            return;
        }
        if !known.held.is_empty() {
            self.run(ControlRequest::Flush(part));
        } else if !known.retries.is_empty() {
            self.run(ControlRequest::Renew(part));
        }
    }

    fn run(&mut self, request: ControlRequest) {
        let (ControlRequest::Flush(part) | ControlRequest::Renew(part)) = request;
        self.parts[part].awaits_control = true;
        let shard = self.parts[part].shard;
        self.queue_mut(shard).controls.push_back(request);
    }

    /// Handles the response to a shard's oldest control request: a new epoch, or `None` for a
    /// flush. Passes an error through.
    pub fn control_answered(
        &mut self,
        shard: ShardId,
        answer: Result<Option<InitProducerResponse>, ServerError>,
    ) -> Result<(), ServerError> {
        let queue = self.queue_mut(shard);
        let Some(ControlRequest::Flush(at) | ControlRequest::Renew(at)) =
            queue.controls.pop_front()
        else {
            return Ok(());
        };
        queue.controls_sent -= 1;
        // After a retriable error the request is still outstanding.
        self.parts[at].awaits_control = answer.as_ref().is_err_and(ServerError::asks_to_reconnect);
        match answer? {
            Some(epoch) => self.renewed(at, epoch),
            None => self.release(at, AckLevel::Durable),
        }
        self.request_followup(at);
        Ok(())
    }

    /// Starts a new epoch and requeues the batches that waited for it.
    fn renewed(&mut self, at: usize, epoch: InitProducerResponse) {
        let part = &mut self.parts[at];
        let mut identity = ProducerIdentity::new(epoch);
        part.needs_new_epoch = false;
        let mut retries = std::mem::take(&mut part.retries);
        for batch in &mut retries {
            identity.stamp(&mut batch.bytes);
            batch.sequences = Some(identity.take(batch.sent.records));
            batch.was_repeated = false; // it was refused, so it is not in the log
        }
        part.identity = Some(identity);
        part.unacked += retries.len();
        let shard = part.shard;
        self.queue_mut(shard).batches.append(&mut retries);
    }

    /// Acks a partition's held batches at the level of a later batch. They precede it in the log,
    /// so they have reached that level too.
    fn release(&mut self, part: usize, level_met: AckLevel) {
        self.parts[part].attempts = 0;
        let mut held = std::mem::take(&mut self.parts[part].held);
        for (batch, refused) in held.drain(..) {
            self.finish(batch, refused.map_or(Ok(Met { base: None, level_met }), Err));
        }
        self.parts[part].held = held; // keeps its memory
    }

    fn finish(&mut self, batch: UnackedBatch, result: Result<Met, ServerError>) {
        let UnackedBatch { sent, was_repeated, mut bytes, .. } = batch;
        if result.is_ok() && bytes.capacity() > 0 {
            bytes.clear();
            self.spare.push(std::mem::take(&mut bytes));
        }
        self.done.push_back(CompletedBatch { sent, result, was_repeated, bytes });
    }

    /// Takes the next completed batch, in send order within each partition.
    pub fn next_done(&mut self) -> Option<CompletedBatch> {
        self.done.pop_front()
    }

    /// Counts a reconnect attempt. Returns the attempts since the last ack, or `None` if no
    /// partition is waiting for the shard.
    pub fn count_attempt(&mut self, shard: ShardId) -> Option<u32> {
        let waiting = self.parts.iter_mut().filter(|part| part.shard == shard && part.waits());
        waiting.fold(None, |most, part| {
            part.attempts += 1;
            most.max(Some(part.attempts))
        })
    }

    /// Handles a lost connection: all unanswered requests must be resent.
    pub fn lost(&mut self, shard: ShardId) {
        let queue = self.queue_mut(shard);
        queue
            .batches
            .iter_mut()
            .take(queue.batches_sent)
            .for_each(|batch| batch.was_repeated = true);
        (queue.batches_sent, queue.controls_sent) = (0, 0);
        queue.controls.clear();
        for at in 0..self.parts.len() {
            let part = &mut self.parts[at];
            if part.shard != shard {
                continue;
            }
            part.in_flight = 0;
            if let Some(identity) = &mut part.identity {
                identity.set_confirmed_at(None); // a crash may have taken the producer's batches
            }
            self.withdraw_behind_gap(at);
            let held = std::mem::take(&mut self.parts[at].held);
            self.parts[at].unacked += held.len();
            for (mut batch, _) in held.into_iter().rev() {
                batch.was_repeated = true;
                self.queue_mut(shard).batches.push_front(batch);
            }
        }
    }

    /// Moves a shard's partitions and their batches to their current owners. Always call this after
    /// [`Self::lost`]: handles may change even if owners do not.
    pub fn moved(&mut self, shard: ShardId, owners: &[PartitionMeta]) {
        let batches = std::mem::take(&mut self.queue_mut(shard).batches);
        let mut moved = Vec::with_capacity(owners.len());
        for owner in owners {
            let Some(at) = self.position(owner.index) else { continue };
            let part = &mut self.parts[at];
            (part.handle, part.shard, part.awaits_control) = (owner.handle, owner.shard, false);
            self.add_queue(owner.shard);
            moved.push(at);
        }
        for batch in batches {
            let shard = self.parts[batch.part].shard;
            self.queue_mut(shard).batches.push_back(batch);
        }
        let parts = &self.parts;
        self.queues.retain(|queue| parts.iter().any(|part| part.shard == queue.shard));
        moved.into_iter().for_each(|at| self.request_followup(at));
    }

    /// Abandons all batches. Returns them in send order within each partition, with a flag for
    /// those that may be in the log. Each partition's next batch starts a new epoch. All
    /// connections must be replaced.
    pub fn give_up(&mut self) -> Vec<(Sent, bool)> {
        let shards: Vec<ShardId> = self.shards().collect();
        shards.into_iter().for_each(|shard| self.lost(shard));
        let mut given_up = Vec::new();
        for queue in &mut self.queues {
            given_up.extend(queue.batches.drain(..).map(|batch| (batch.sent, batch.was_repeated)));
        }
        for part in &mut self.parts {
            given_up.extend(part.retries.drain(..).map(|batch| (batch.sent, false)));
            (part.unacked, part.attempts, part.awaits_control) = (0, 0, false);
            part.needs_new_epoch = part.identity.is_some_and(|identity| identity.is_renewable());
        }
        given_up
    }

    /// The unacked batches, in send order within each partition.
    pub fn unacked(&self) -> impl Iterator<Item = &Sent> {
        let held = self.parts.iter().flat_map(|part| &part.held).map(|(batch, _)| batch);
        let sent = self.queues.iter().flat_map(|queue| &queue.batches);
        let retries = self.parts.iter().flat_map(|part| &part.retries);
        held.chain(retries).chain(sent).map(|batch| &batch.sent)
    }
}
