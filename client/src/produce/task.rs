//! A producer's task: it sends the batches of the [`Accumulator`] and reconnects after a lost
//! connection. [`SendQueues`] decides what to send when.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Instant;

use super::buffer::{Accumulator, QueuedBatch, Receipt};
use super::bulk::{LoadEvent, Loader, stable_log_end};
use super::config::ProducerConfig;
use super::coordinator::TransactionClient;
use super::delivery::BatchAck;
use super::transaction::EndCall;
use crate::core::error::Cause;
use crate::core::growth::{METADATA_MAX_AGE, PartitionCount};
use crate::core::identity::{IDEMPOTENT_IN_FLIGHT_MAX, ProducerIdentity};
use crate::core::machine::Answer;
use crate::core::sending::{GapPolicy, SendQueues};
use crate::error::{About, Error, ErrorKind, Fate};
use crate::net::link::Link;
use crate::net::metadata::Topic;
use crate::net::reconnect::{ReconnectState, is_retriable};
use crate::net::session::Session;
use crate::net::{Net, Timer};
use crate::record::Appended;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::frame;
use ringlog_wire::protocol::metadata::{MetadataRequest, PartitionMeta};
use ringlog_wire::protocol::produce::ProduceResponse;
use ringlog_wire::protocol::{Api, produce};
use ringlog_wire::types::{Offset, ShardId};

/// A step that needs more than sending and receiving on the current connections.
enum Action {
    Connect(ShardId),
    /// A metadata request is due, and there is no connection for it.
    Refresh,
    AddToTransaction,
    EndTransaction(EndCall),
    End,
}

/// A broken connection.
struct Lost(ShardId, Cause);

pub(super) struct SendTask<N: Net> {
    session: Session<N>,
    topic: String,
    topic_id: [u8; 16],
    config: ProducerConfig,
    buffer: Arc<Accumulator>,
    sending: SendQueues,
    links: Vec<Link<N::Stream>>,
    /// The unacked batches of each partition, with their numbers in [`SendQueues`].
    unacked: Vec<VecDeque<(u64, Receipt)>>,
    growth: PartitionCount,
    metadata_timer: Timer,
    /// The shard with an outstanding metadata request.
    metadata_from: Option<ShardId>,
    /// Fires no later than the oldest open batch expires.
    linger_timer: Option<Timer>,
    /// Fires once per request timeout, to find unresponsive connections.
    timeout_timer: Timer,
    reconnect_state: ReconnectState,
    loader: Option<Loader>,
    transaction: Option<TransactionClient>,
}

impl<N: Net> SendTask<N> {
    pub(super) fn new(
        session: Session<N>,
        name: &str,
        topic: &Topic,
        identity: Option<ProducerIdentity>,
        transaction: Option<TransactionClient>,
        mut config: ProducerConfig,
        buffer: Arc<Accumulator>,
    ) -> SendTask<N> {
        let loader = config.bulk.take().map(Loader::new);
        let stops_at_gap = loader.is_some() || transaction.is_some();
        let policy = if stops_at_gap { GapPolicy::Report } else { GapPolicy::SendAgain };
        SendTask {
            topic: name.to_owned(),
            topic_id: topic.id,
            config,
            buffer,
            sending: SendQueues::new(&topic.partitions, identity, policy),
            links: Vec::new(),
            unacked: topic.partitions.iter().map(|_| VecDeque::new()).collect(),
            growth: PartitionCount::new(topic.id, topic.partitions.len()),
            metadata_timer: session.net().timer(METADATA_MAX_AGE),
            metadata_from: None,
            linger_timer: None,
            timeout_timer: session.net().timer(session.settings().options.request_timeout),
            reconnect_state: ReconnectState::default(),
            loader,
            transaction,
            session,
        }
    }

    pub(super) async fn run(mut self) {
        if let Err(cause) = self.preconnect().await {
            self.give_up(cause, true);
        }
        loop {
            match poll_fn(|cx| self.poll_io(cx)).await {
                Ok(Action::End) => break,
                Ok(Action::AddToTransaction) => self.add_to_transaction().await,
                Ok(Action::EndTransaction(call)) => self.end_transaction(call).await,
                Ok(Action::Connect(shard)) => self.connect(shard).await,
                Ok(Action::Refresh) => self.refresh().await,
                Err(Lost(shard, cause)) => self.disconnect(shard, cause),
            }
        }
        if let Some(transaction) = &self.transaction {
            transaction.close(&mut self.session).await;
        }
    }

    async fn add_to_transaction(&mut self) {
        let Some(transaction) = &mut self.transaction else { return };
        transaction.add_waiting(&mut self.session, &self.topic).await;
    }

    async fn end_transaction(&mut self, call: EndCall) {
        let Some(transaction) = &mut self.transaction else { return };
        transaction.end(&mut self.session, call).await;
        // After a failure the epoch is the old one, but no batch is sent until a request succeeds.
        self.sending.restart(transaction.identity());
    }

    /// Sends and receives as much as possible without blocking.
    fn poll_io(&mut self, cx: &mut Context<'_>) -> Poll<Result<Action, Lost>> {
        if let Some(action) = self.send(cx)? {
            return Poll::Ready(Ok(action));
        }
        if self.loader.is_some() && self.buffer.end_drain_early(self.is_written()) {
            return Poll::Pending; // the caller does not sleep
        }
        if self.receive(cx)? {
            self.complete_batches();
            if let Some(action) = self.send(cx)? {
                return Poll::Ready(Ok(action));
            }
        }
        if let Some(call) = self.transaction.as_ref().and_then(|it| it.shared().request(cx)) {
            return Poll::Ready(Ok(Action::EndTransaction(call)));
        }
        if self.buffer.is_over() {
            return Poll::Ready(Ok(Action::End));
        }
        self.check_timeouts(cx)?;
        if self.loader.is_some() {
            self.buffer.set_drained(self.is_written());
        } else if let Some(action) = self.ask_for_metadata(cx)? {
            return Poll::Ready(Ok(action));
        }
        Poll::Pending
    }

    fn is_written(&self) -> bool {
        self.links.iter().all(Link::can_queue)
    }

    /// Sends a metadata request between two batches, if one is due.
    fn ask_for_metadata(&mut self, cx: &mut Context<'_>) -> Result<Option<Action>, Lost> {
        let is_due =
            self.metadata_timer.as_mut().poll(cx).is_ready() || self.buffer.wants_metadata();
        if !is_due || self.metadata_from.is_some() {
            return Ok(None);
        }
        if self.links.is_empty() {
            return Ok(Some(Action::Refresh));
        }
        // If all connections are busy, their responses wake the task.
        let Some(link) = self.links.iter_mut().find(|link| link.can_queue()) else {
            return Ok(None);
        };
        let shard = link.shard();
        link.queue(&MetadataRequest::Names(vec![&self.topic]))
            .map_err(|cause| Lost(shard, cause))?;
        self.metadata_from = Some(shard);
        cx.waker().wake_by_ref(); // the next poll sends it
        Ok(None)
    }

    /// Tries once to connect, which also refreshes the metadata. No record is in flight, so a
    /// failure is not reported.
    async fn refresh(&mut self) {
        let first = self.sending.shard_of(0);
        self.sending.lost(first);
        if self.attach(first).await.is_err() {
            self.add_partitions(&[]);
        }
    }

    /// `added` holds the new partitions from a metadata response, in index order.
    fn add_partitions(&mut self, added: &[PartitionMeta]) {
        for owner in added {
            self.sending.add_partition(owner);
            self.unacked.push(VecDeque::new());
        }
        self.buffer.add_partitions(added);
        self.metadata_timer = self.session.net().timer(METADATA_MAX_AGE);
    }

    /// Sends the ready batches, as far as the connections accept them.
    fn send(&mut self, cx: &mut Context<'_>) -> Result<Option<Action>, Lost> {
        let now = Instant::now();
        self.poll_linger(cx);
        self.take_batches(cx, now);
        if let Some(shard) = self.unconnected() {
            return Ok(Some(Action::Connect(shard)));
        }
        for link in &mut self.links {
            let shard = link.shard();
            link.send_queued(&mut self.sending, self.config.ack, now, cx)
                .map_err(|cause| Lost(shard, cause))?;
        }
        let has_waiting = self.transaction.as_ref().is_some_and(TransactionClient::has_waiting);
        Ok(has_waiting.then_some(Action::AddToTransaction))
    }

    /// Handles all received responses. Returns true if there were any.
    fn receive(&mut self, cx: &mut Context<'_>) -> Result<bool, Lost> {
        let mut any = false;
        for at in 0..self.links.len() {
            while let Poll::Ready(answer) = self.links[at].poll_answer(cx) {
                let taken = answer.and_then(|answer| self.take_answer(at, &answer));
                taken.map_err(|cause| Lost(self.links[at].shard(), cause))?;
                any = true;
            }
        }
        Ok(any)
    }

    /// A shard with queued requests but no connection.
    fn unconnected(&self) -> Option<ShardId> {
        let is_connected = |shard| self.links.iter().any(|link| link.shard() == shard);
        let mut shards = self.sending.shards();
        shards.find(|shard| !self.sending.is_idle(*shard) && !is_connected(*shard))
    }

    /// Closes the batches whose linger time has expired, and sets the timer for the next one.
    fn poll_linger(&mut self, cx: &mut Context<'_>) {
        while self.config.linger.is_some()
            && let Some(left) = self.buffer.close_expired(cx)
        {
            let timer = self.linger_timer.get_or_insert_with(|| self.session.net().timer(left));
            if timer.as_mut().poll(cx).is_pending() {
                return;
            }
            self.linger_timer = None;
        }
    }

    /// Moves the ready batches to [`SendQueues`], within the in-flight limits.
    fn take_batches(&mut self, cx: &Context<'_>, now: Instant) {
        let unacked_max = self.config.in_flight_max.clamp(1, IDEMPOTENT_IN_FLIGHT_MAX);
        loop {
            let can_send = |partition: u32| {
                let Some(part) = self.sending.position(partition) else { return false };
                let load = self.sending.load(self.sending.shard_of(part));
                self.transaction.as_mut().is_none_or(|it| it.admit(partition))
                    && load < self.session.settings().options.in_flight_max
                    && self.sending.can_push(part, unacked_max, now)
            };
            match self.buffer.next(cx, can_send) {
                Some(batch) => self.seal(batch),
                None => return,
            }
        }
    }

    /// Compresses and checksums a batch. Its bytes are not copied again.
    fn seal(&mut self, batch: QueuedBatch) {
        let QueuedBatch { mut builder, encoded, receipt, .. } = batch;
        let partition = receipt.partition;
        let Some(part) = self.sending.position(partition) else { return };
        let sealed = if let Some(mut bytes) = encoded {
            self.sending.stamp(part, &mut bytes);
            Ok(bytes)
        } else {
            self.sending.mark(part, &mut builder);
            builder.finish_into(self.config.codec, None, self.sending.spare())
        };
        let max = request_bytes_max(&self.session);
        let error = match sealed {
            Ok(bytes) if bytes.len() <= max => {
                let number = self.sending.push(part, bytes, receipt.summary.records).number;
                self.unacked[part].push_back((number, receipt));
                return self.buffer.recycle(builder);
            }
            Ok(bytes) => {
                let (place, len) = (self.about(partition).text(), bytes.len());
                let text = format!(
                    "{place}: a batch of {len} bytes is too large: this server takes at most {max}"
                );
                Error::new(ErrorKind::TooLarge, Some(partition), text)
            }
            Err(error) => {
                Error::because(Cause::Codec(error), Fate::NotAppended, self.about(partition))
            }
        };
        self.reject(receipt, error);
    }

    fn about(&self, partition: u32) -> About<'_> {
        About::Partition(&self.topic, partition)
    }

    fn take_answer(&mut self, at: usize, answer: &Answer) -> Result<(), Cause> {
        let link = &self.links[at];
        if answer.api != Api::Metadata {
            return link.complete(answer, &mut self.sending);
        }
        link.require_ok(answer)?;
        let added = self.growth.added_in(&link.response()?);
        self.metadata_from = None;
        self.add_partitions(&added);
        Ok(())
    }

    /// Completes the deliveries of all acked and rejected batches.
    fn complete_batches(&mut self) {
        while let Some(done) = self.sending.next_done() {
            let partition = done.sent.partition;
            let Some(receipt) = self.take_receipt(partition, done.sent.number) else { continue };
            match done.result {
                Ok(met) => {
                    self.reconnect_state = ReconnectState::default();
                    let offset = met.base.map(Offset::get);
                    // Without an offset, the ack follows from a flush or from a later batch's.
                    let inferred = || met.level_met.min(self.session.info().flushed_level());
                    let level = offset.map_or_else(inferred, |_| met.level_met);
                    let pending =
                        self.buffer.complete(&receipt, Ok(BatchAck { base: offset, level }));
                    if let Some(loader) = &mut self.loader {
                        loader.acked(
                            receipt.summary,
                            Appended { partition, offset, level },
                            pending,
                        );
                    }
                }
                Err(error) => {
                    let error = Error::refused(error, done.was_repeated, self.about(partition));
                    if self.fails_over(&receipt, &error) {
                        self.buffer.requeue(receipt, done.bytes);
                    } else {
                        self.reject(receipt, error);
                    }
                }
            }
        }
    }

    fn take_receipt(&mut self, partition: u32, number: u64) -> Option<Receipt> {
        let unacked = &mut self.unacked[self.sending.position(partition)?];
        let at = unacked.iter().position(|(known, _)| *known == number)?;
        unacked.remove(at).map(|(_, receipt)| receipt)
    }

    /// True if a rejected batch goes to another partition: after a storage error, and for the
    /// batches behind that one.
    fn fails_over(&self, receipt: &Receipt, error: &Error) -> bool {
        if self.loader.as_ref().is_none_or(|loader| !loader.load.failover)
            || self.buffer.has_failed()
        {
            return false;
        }
        let is_storage_error = error.server_code() == Some(ErrorCode::KafkaStorageError);
        if is_storage_error && self.buffer.partitioner(|it| it.exclude(receipt.partition)) {
            self.emit(LoadEvent::FailedOver { batch: receipt.summary, error });
        }
        self.buffer.partitioner(|it| it.is_excluded(receipt.partition))
    }

    fn reject(&mut self, receipt: Receipt, mut error: Error) {
        if let Some(transaction) = &self.transaction {
            error = error.in_transaction();
            transaction.shared().fail(&error);
        }
        if let Some(loader) = &mut self.loader {
            loader.rejected(receipt.summary, &error);
            self.buffer.fail_from(receipt.summary.first, &error, true);
        }
        self.buffer.complete(&receipt, Err(error));
    }

    fn emit(&self, event: LoadEvent<'_>) {
        if let Some(loader) = &self.loader {
            (loader.load.listener)(event);
        }
    }

    /// Fails a connection that has had outstanding requests but no response for a whole timeout.
    fn check_timeouts(&mut self, cx: &mut Context<'_>) -> Result<(), Lost> {
        let after = self.session.settings().options.request_timeout;
        while self.timeout_timer.as_mut().poll(cx).is_ready() {
            self.timeout_timer = self.session.net().timer(after);
            let silent = self.links.iter_mut().filter_map(|link| link.is_stalled().then_some(link));
            if let Some(link) = silent.last() {
                return Err(Lost(link.shard(), link.timed_out(Api::Produce, after)));
            }
        }
        Ok(())
    }

    fn disconnect(&mut self, shard: ShardId, cause: Cause) {
        self.complete_batches(); // acks may have arrived just before the error
        self.links.retain(|link| link.shard() != shard);
        self.metadata_from.take_if(|from| *from == shard);
        self.sending.lost(shard);
        if self.config.is_idempotent || self.loader.is_some() || self.sending.is_idle(shard) {
            self.note_failure(cause);
        } else {
            self.give_up(cause, false); // resending could store duplicates
        }
    }

    fn note_failure(&mut self, cause: Cause) {
        match &mut self.loader {
            Some(loader) => loader.last_error = Some(cause),
            None => self.reconnect_state.record_failure(cause),
        }
    }

    /// Connects to the partitions of a bulk load, so that it fails before it reads any input.
    async fn preconnect(&mut self) -> Result<(), Cause> {
        let partitions = self.loader.as_ref().map(|loader| loader.load.partitions.clone());
        for partition in partitions.unwrap_or_default() {
            let Some(part) = self.sending.position(partition) else { continue };
            let shard = self.sending.shard_of(part);
            if !self.links.iter().any(|link| link.shard() == shard) {
                self.attach(shard).await?;
            }
        }
        Ok(())
    }

    /// Connects to the current owners of the partitions of `shard`, with backoff. Gives up when
    /// the retries run out or cannot help.
    async fn connect(&mut self, shard: ShardId) {
        self.sending.lost(shard); // nothing is in flight without a connection
        loop {
            if let Err(cause) = self.back_off(shard).await {
                let is_fatal = self.loader.is_some() || !is_retriable(&cause);
                return self.give_up(cause, is_fatal);
            }
            match self.reattach(shard).await {
                Ok(()) => return,
                Err(cause) if is_retriable(&cause) => self.note_failure(cause),
                Err(cause) => return self.give_up(cause, true),
            }
        }
    }

    async fn back_off(&mut self, shard: ShardId) -> Result<(), Cause> {
        let Some(loader) = &mut self.loader else {
            return self.reconnect_state.back_off(&self.session).await;
        };
        let count_attempt = || self.sending.count_attempt(shard);
        let delay = loader.next_attempt(
            count_attempt,
            self.config.is_idempotent,
            self.session.may_fail_over(),
        )?;
        self.session.net().timer(delay).await;
        Ok(())
    }

    async fn reattach(&mut self, shard: ShardId) -> Result<(), Cause> {
        let Some(Loader { load, .. }) = &self.loader else { return self.attach(shard).await };
        let mut log_end = None;
        if let (false, Some(expected), &[partition]) =
            (self.config.is_idempotent, load.log_end, load.partitions.as_slice())
        {
            let end = stable_log_end(&mut self.session, &self.topic, partition).await?;
            self.attach(shard).await?;
            self.ack_stored(partition, expected, end)?;
            log_end = Some(end);
        } else {
            self.attach(shard).await?;
        }
        self.buffer.partitioner(|it| it.readmit_all()); // a restart may have brought a disk back
        self.emit(LoadEvent::Reconnected { log_end });
        Ok(())
    }

    /// Acks the unacked batches that a sole writer finds between the offsets `expected` and `end`.
    fn ack_stored(&mut self, partition: u32, expected: i64, end: i64) -> Result<(), Cause> {
        let mut bases = vec![expected];
        for sent in self.sending.unacked() {
            bases.push(bases[bases.len() - 1] + i64::from(sent.records));
        }
        let stored = bases.iter().position(|base| *base == end);
        let Some((stored, part)) = stored.zip(self.sending.position(partition)) else {
            self.emit(LoadEvent::LogEndMismatch { expected, end });
            let what = format!("the log ends at {end}, which fits none of the batches sent");
            return Err(Cause::Records {
                topic: self.topic.clone(),
                partition,
                offset: expected,
                what,
            });
        };
        let shard = self.sending.shard_of(part);
        for base in &bases[..stored] {
            let base = Offset::new(*base).unwrap_or_default();
            let (level_met, log_start) = (self.session.info().flushed_level(), Offset::ZERO);
            let ack = ProduceResponse { base, append_time: -1, level_met, log_start };
            self.sending.sent(shard, Instant::now());
            self.sending.batch_answered(shard, Ok(ack)).map_err(Cause::Server)?;
        }
        self.complete_batches();
        Ok(())
    }

    async fn attach(&mut self, shard: ShardId) -> Result<(), Cause> {
        let owners = self.session.owners(&self.topic, self.topic_id).await?;
        let added = self.growth.added_among(&owners);
        self.add_partitions(&added);
        // The partitions of a shard that gets its connection here would never be looked up.
        let (mut stale, mut moves, mut links) = (vec![shard], Vec::new(), Vec::<Link<_>>::new());
        while let Some(old) = stale.pop() {
            let mut moved = Vec::new();
            for partition in self.sending.partitions_of(old) {
                let missing = || Cause::NoPartition { topic: self.topic.clone(), partition };
                let at = owners.binary_search_by_key(&partition, |owner| owner.index);
                let owner = &owners[at.map_err(|_| missing())?];
                if !self.links.iter().chain(&links).any(|link| link.shard() == owner.shard) {
                    links.push(self.session.open(owner.shard).await?);
                    stale.extend((owner.shard != shard).then_some(owner.shard));
                }
                moved.push(*owner);
            }
            moves.extend((!moved.is_empty()).then_some((old, moved)));
        }
        self.links.append(&mut links);
        self.session.close_pooled();
        moves.iter().for_each(|(old, _)| self.sending.lost(*old));
        moves.iter().for_each(|(old, moved)| self.sending.moved(*old, moved));
        let shards: Vec<ShardId> = self.sending.shards().collect();
        self.links.retain(|link| shards.contains(&link.shard()));
        self.metadata_from.take_if(|from| !shards.contains(from));
        Ok(())
    }

    /// Fails all queued and in-flight records, and if `is_fatal`, all later ones too.
    fn give_up(&mut self, cause: Cause, is_fatal: bool) {
        let cause = Arc::new(cause);
        let error =
            Error::because(Arc::clone(&cause), Fate::NotAppended, About::Topic(&self.topic));
        if let Some(transaction) = &self.transaction {
            transaction.shared().fail(&error);
        }
        self.links.clear();
        self.metadata_from = None;
        for (sent, may_be_in_log) in self.sending.give_up() {
            let fate = if may_be_in_log { Fate::Unknown } else { Fate::NotAppended };
            let error = Error::because(Arc::clone(&cause), fate, self.about(sent.partition));
            if let Some(receipt) = self.take_receipt(sent.partition, sent.number) {
                self.buffer.complete(&receipt, Err(error));
            }
        }
        self.emit(LoadEvent::GaveUp(&error));
        self.buffer.fail_from(0, &error, is_fatal);
        self.reconnect_state = ReconnectState::default();
    }
}

/// A task that is dropped early, for example with its runtime, must fail all pending deliveries.
impl<N: Net> Drop for SendTask<N> {
    fn drop(&mut self) {
        if !self.buffer.is_over() {
            let address = self.session.address().to_owned();
            let closed = || Cause::Closed { address: address.clone(), unanswered: 0 };
            self.give_up(closed(), true);
            if let Some(transaction) = &self.transaction {
                transaction.shared().stop(Error::because(closed(), Fate::Unknown, About::Server));
            }
        }
    }
}

/// Maximum bytes of batches in one produce request.
pub(super) fn request_bytes_max<N: Net>(session: &Session<N>) -> usize {
    let max = session.info().limits.frame_bytes_max as usize;
    max.saturating_sub(produce::BATCHES_AT - frame::PREFIX)
}
