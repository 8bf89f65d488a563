//! [`Pipeline`], which drives `core::sending` over blocking connections.

use std::time::{Duration, Instant};

use super::backoff::Backoff;
use super::cluster::Client;
use super::connection::Connection;
use super::delivery::{Ack, ProducerOptions, Sent};
use super::error::Error;
use crate::core::identity::{IDEMPOTENT_IN_FLIGHT_MAX, ProducerIdentity, new_id};
use crate::core::sending::{GapPolicy, NextRequest, SendQueues};
use crate::net::blocking::{BlockingNet, block_on};
use crate::net::session::Session;
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::protocol::hello::features;
use ringlog_wire::protocol::{Api, WireError};

/// Each connection's queue of unacked batches starts with at most this capacity.
const QUEUE_CAPACITY_MAX: usize = 1024;
/// With several busy connections, `poll` blocks on each for at most this long.
const WAIT_SLICE: Duration = Duration::from_millis(5);

/// Pipelines finished batches to a topic's partitions, over one connection per shard. For a single
/// partition, [`Producer`](super::Producer) is simpler.
///
/// With idempotence, unacked batches are resent after a reconnect. Without it, a lost connection is
/// an error, and [`Self::unacked`] lists the batches that may or may not be stored (see
/// [`resume_point`](super::resume_point)). A rejected batch does not block other partitions.
///
/// ```no_run
/// # use ringlog_client::raw::{Client, Error, Pipeline, ProducerOptions};
/// use ringlog_client::wire::format::builder::BatchBuilder;
///
/// # fn spread(client: &mut Client, lines: &[&str]) -> Result<(), Error> {
/// let mut pipeline = Pipeline::new(client, "readings", &[0, 1, 2], ProducerOptions::default())?;
/// let mut batch = BatchBuilder::new();
/// for (partition, line) in (0..3).cycle().zip(lines) {
///     batch.append(None, Some(line.as_bytes()), &[], 1_700_000_000_000);
///     pipeline.send(partition, &mut batch)?;
///     batch.reset();
/// }
/// pipeline.finish()?;
/// for ack in pipeline.drain_acks() {
///     println!("partition {}: {:?}", ack.sent.partition, ack.result);
/// }
/// # Ok(())
/// # }
/// ```
pub struct Pipeline {
    /// Used only to reconnect. It keeps no connections.
    session: Session<BlockingNet>,
    topic: String,
    topic_id: [u8; 16],
    options: ProducerOptions,
    sending: SendQueues,
    /// One connection for each shard that owns some of the partitions.
    connections: Vec<Connection>,
    reconnects: u64,
}

impl Pipeline {
    /// Connects to the shards that own these partitions.
    pub fn new(
        client: &mut Client,
        topic: &str,
        partitions: &[u32],
        options: ProducerOptions,
    ) -> Result<Pipeline, Error> {
        let mut owners = Vec::with_capacity(partitions.len());
        for partition in partitions {
            owners.push(client.partition(topic, *partition)?);
        }
        owners.sort_by_key(|owner| owner.index);
        owners.dedup_by_key(|owner| owner.index);
        let identity = options.idempotent.then(|| new_identity(client)).transpose()?;
        let mut connections: Vec<Connection> = Vec::new();
        for owner in &owners {
            if !connections.iter().any(|known| known.link.shard() == owner.shard) {
                connections.push(client.open(owner.shard)?);
            }
        }
        let capacity = connections.iter().map(Connection::in_flight_max).max();
        let capacity = capacity.unwrap_or(0).min(QUEUE_CAPACITY_MAX);
        let sending = SendQueues::new(&owners, identity, GapPolicy::Report, capacity);
        let session = client.session().fork(BlockingNet);
        let (topic_id, topic) = (client.topic_id(topic), topic.to_owned());
        Ok(Pipeline { session, topic, topic_id, options, sending, connections, reconnects: 0 })
    }

    pub fn options(&self) -> &ProducerOptions {
        &self.options
    }

    fn part(&self, partition: u32) -> Result<usize, Error> {
        let missing = || Error::NoPartition { topic: self.topic.clone(), partition };
        self.sending.position(partition).ok_or_else(missing)
    }

    /// Index of the connection to the shard that owns a partition.
    fn connection_of(&self, part: usize) -> usize {
        let shard = self.sending.shard_of(part);
        let at = self.connections.iter().position(|known| known.link.shard() == shard);
        at.expect("each partition's shard has a connection")
    }

    /// Finishes, compresses and sends a batch. Blocks while too many batches are unacked. With
    /// idempotence, a partition has one batch in flight until its first ack, and again after a
    /// reconnect or several idle seconds.
    ///
    /// Call [`Self::drain_acks`] regularly, because acks accumulate. The builder keeps its records:
    /// reset it before reuse.
    pub fn send(&mut self, partition: u32, batch: &mut BatchBuilder) -> Result<(), Error> {
        if batch.is_empty() {
            return Ok(());
        }
        let part = self.part(partition)?;
        self.wait_for_capacity(part)?;
        let records = batch.records_count().cast_unsigned();
        let (codec, level) = (self.options.codec, self.options.level);
        let bytes = batch.finish(codec, level).map_err(Error::Codec)?;
        if self.options.idempotent {
            self.send_idempotent(part, bytes, records)
        } else {
            self.send_once(part, bytes, records)
        }
    }

    /// Sends a batch without idempotence. After an I/O error it counts as sent, as it may have
    /// been.
    fn send_once(&mut self, part: usize, batch: &[u8], records: u32) -> Result<(), Error> {
        let at = self.connection_of(part);
        let handle = self.sending.handle_of(part);
        let ticket = self.connections[at].send_batches(handle, self.options.ack, batch);
        if matches!(ticket, Ok(_) | Err(Error::Io { .. })) {
            self.sending.push_sent(part, batch.len(), records);
        }
        ticket.map(drop)
    }

    /// Sends a copy of the batch with sequence numbers, and keeps the copy until the ack.
    fn send_idempotent(&mut self, part: usize, batch: &[u8], records: u32) -> Result<(), Error> {
        let at = self.connection_of(part);
        let (len, max) = (batch.len(), self.connections[at].batches_bytes_max());
        if len > max {
            return Err(Error::Unsendable(WireError::TooLong { field: "batches", len, max }));
        }
        let mut bytes = self.sending.spare();
        bytes.extend_from_slice(batch);
        self.sending.stamp(part, &mut bytes);
        self.sending.push(part, bytes, records);
        self.send_queued(at).or_else(|error| self.reconnect(at, error))
    }

    /// Sends a connection's queued requests, up to its in-flight limit.
    fn send_queued(&mut self, at: usize) -> Result<(), Error> {
        let connection = &mut self.connections[at];
        let shard = connection.link.shard();
        while connection.in_flight() < connection.in_flight_max()
            && let Some(next) = self.sending.next(shard, Instant::now())
        {
            match next {
                NextRequest::Batch { handle, bytes } => {
                    connection.send_batches(handle, self.options.ack, bytes)?
                }
                NextRequest::Flush(request) => connection.send(&request)?,
                NextRequest::Renew(request) => connection.send(&request)?,
            };
            self.sending.sent(shard, Instant::now());
        }
        Ok(())
    }

    /// Applies backpressure: blocks until the partition may have another batch in flight.
    fn wait_for_capacity(&mut self, part: usize) -> Result<(), Error> {
        let mut max = self.options.in_flight_max.max(1);
        if self.options.idempotent {
            max = max.min(IDEMPOTENT_IN_FLIGHT_MAX);
        }
        loop {
            let at = self.connection_of(part);
            let connection = &self.connections[at];
            let is_full = self.sending.load(connection.link.shard()) >= connection.in_flight_max();
            if !is_full && self.sending.can_push(part, max, Instant::now()) {
                return Ok(());
            }
            self.await_response(at)?;
        }
    }

    fn await_response(&mut self, at: usize) -> Result<(), Error> {
        if self.collect(at, self.options.ack_timeout)? {
            return Ok(());
        }
        Err(self.connections[at].link.timed_out(Api::Produce, self.options.ack_timeout))
    }

    fn is_idle(&self, at: usize) -> bool {
        self.sending.is_idle(self.connections[at].link.shard())
    }

    /// Collects acks, waiting up to `timeout` for the first. Returns how many [`Self::drain_acks`]
    /// will yield.
    pub fn poll(&mut self, timeout: Duration) -> Result<usize, Error> {
        let deadline = Instant::now().checked_add(timeout);
        let mut left = timeout;
        loop {
            let busy = (0..self.connections.len()).filter(|at| !self.is_idle(*at)).count();
            let mut wait = if busy > 1 { left.min(WAIT_SLICE) } else { left };
            for at in 0..self.connections.len() {
                // A reconnect may have reduced the number of connections.
                if at < self.connections.len() && !self.is_idle(at) && self.collect(at, wait)? {
                    wait = Duration::ZERO;
                }
            }
            left = deadline.map_or(timeout, |at| at.saturating_duration_since(Instant::now()));
            if busy == 0 || left.is_zero() || self.sending.done() > 0 {
                return Ok(self.sending.done());
            }
        }
    }

    /// Waits until every batch is acked.
    pub fn finish(&mut self) -> Result<(), Error> {
        while let Some(at) = (0..self.connections.len()).find(|at| !self.is_idle(*at)) {
            self.await_response(at)?;
        }
        Ok(())
    }

    /// Processes a connection's responses, waiting up to `timeout` for the first. Returns true
    /// after a response or a reconnect.
    fn collect(&mut self, at: usize, timeout: Duration) -> Result<bool, Error> {
        match self.process_responses(at, timeout) {
            Err(error) => self.reconnect(at, error).map(|()| true),
            taken => taken,
        }
    }

    fn process_responses(&mut self, at: usize, timeout: Duration) -> Result<bool, Error> {
        self.send_queued(at)?;
        let mut next = self.connections[at].poll(timeout)?;
        let any = next.is_some();
        while let Some(answer) = next {
            self.connections[at].link.complete(&answer, &mut self.sending)?;
            next = self.connections[at].buffered()?;
        }
        self.send_queued(at)?;
        Ok(any)
    }

    /// Replaces the `lost` connection and resends its unacked batches, with backoff. Returns the
    /// last error when no attempt is left, or at once without idempotence or if it is not
    /// retriable.
    fn reconnect(&mut self, mut lost: usize, mut error: Error) -> Result<(), Error> {
        while self.options.idempotent && error.asks_to_reconnect() && self.back_off(lost) {
            self.sending.lost(self.connections[lost].link.shard());
            match self.relocate(lost) {
                Err(again) => error = again,
                Ok(()) => match self.send_all_queued() {
                    Ok(()) => return Ok(()),
                    Err(next) => (lost, error) = next,
                },
            }
        }
        Err(error)
    }

    fn send_all_queued(&mut self) -> Result<(), (usize, Error)> {
        (0..self.connections.len())
            .try_for_each(|at| self.send_queued(at).map_err(|error| (at, error)))
    }

    /// Sleeps before the next reconnect attempt. Returns false if none is left.
    fn back_off(&mut self, lost: usize) -> bool {
        let backoff = &self.options.reconnect;
        let tried = self.sending.count_attempt(self.connections[lost].link.shard());
        let Some(attempt) = tried.filter(|attempt| *attempt <= backoff.attempts_max) else {
            return false;
        };
        let endless = Backoff { attempts_max: u32::MAX, ..backoff.clone() };
        std::thread::sleep(endless.delay(attempt).unwrap_or(backoff.cap));
        true
    }

    /// Makes one attempt to move a lost connection's partitions, with their unacked batches, to
    /// connections to their current owners.
    fn relocate(&mut self, lost: usize) -> Result<(), Error> {
        let mut session = self.session.fork(BlockingNet);
        block_on(session.same_topic(&self.topic, self.topic_id))?;
        let shard = self.connections[lost].link.shard();
        let (mut owners, mut opened) = (Vec::new(), Vec::new());
        for partition in self.sending.partitions_of(shard) {
            let owner = block_on(session.partition(&self.topic, partition))?;
            let others = self.connections.iter().filter(|known| known.link.shard() != shard);
            if !others.chain(&opened).any(|known| known.link.shard() == owner.shard) {
                opened.push(Connection::new(block_on(session.open(owner.shard))?));
            }
            owners.push(owner);
        }
        self.connections.swap_remove(lost);
        self.connections.append(&mut opened);
        self.sending.moved(shard, &owners);
        self.reconnects += 1;
        Ok(())
    }

    /// Takes the acks collected so far. Each partition's acks are in send order.
    pub fn drain_acks(&mut self) -> impl Iterator<Item = Ack> + '_ {
        self.sending.take_done().map(|done| Ack { sent: done.sent, result: done.result })
    }

    /// The unacked batches, in send order per partition. After an error they may or may not be in
    /// the log.
    pub fn unacked(&self) -> impl Iterator<Item = &Sent> {
        self.sending.unacked()
    }

    /// Records sent to all partitions, acked or not.
    pub fn records_sent(&self) -> u64 {
        self.sending.records()
    }

    /// The size of the largest batch that every partition accepts, in bytes.
    pub fn batch_bytes_max(&self) -> usize {
        let max = self.connections.iter().map(Connection::batches_bytes_max);
        max.min().unwrap_or(usize::MAX)
    }

    /// Number of lost connections that were replaced.
    pub fn reconnects(&self) -> u64 {
        self.reconnects
    }
}

/// Requests a producer id.
fn new_identity(client: &mut Client) -> Result<ProducerIdentity, Error> {
    if client.info().features & features::IDEMPOTENCE == 0 {
        return Err(Error::NoProducerIds { server: client.info().server.clone() });
    }
    Ok(ProducerIdentity::new(client.query(&new_id())?))
}
