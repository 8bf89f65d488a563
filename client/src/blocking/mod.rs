//! The blocking API: the same as the async one, without a runtime.
//!
//! It makes progress only during calls: the only background thread is that of a group's member. In
//! particular, only [`Producer::flush`], or dropping the producer, guarantees that queued records
//! are sent. Inside an async program it blocks the thread like any other blocking call.

#[cfg(all(feature = "unstable-internals", not(doc)))]
mod command_line;

use std::future::{Future, poll_fn};
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use crate::builder::{ClientBuilder, ConsumerBuilder, ProducerBuilder};
use crate::core::error::Cause;
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::group::RecordSource;
use crate::group::member::OnDrop;
use crate::net::Net;
use crate::net::admin::OffsetSpec;
use crate::net::descriptions::{Altered, Stats, TopicDescription};
use crate::net::polled::{EpollNet, Executor, Wakers};
use crate::net::server_info::ServerInfo;
use crate::net::session::Session;
use crate::produce::buffer::{Accumulator, Added};
use crate::produce::delivery::Delivery as Pending;
use crate::produce::transaction::{EndCall, SharedTransaction};
use crate::produce::{self, ProducerParts, SendFuture, not_transactional};
use crate::record::{Appended, AsRecord, ConsumerRecord, Position, Record, Start};

/// Acks take longer than this, so polling more often would only cost system calls.
const POLL_INTERVAL: Duration = Duration::from_micros(20);

/// A client of one server. Clones share their connections.
#[derive(Clone)]
pub struct Client {
    calls: Arc<Mutex<Calls>>,
}

/// The session for single requests, and its executor.
struct Calls {
    session: Session<EpollNet>,
    executor: Executor,
}

fn executor(wakers: Wakers) -> Result<(Executor, EpollNet)> {
    let executor = Executor::new(wakers).map_err(|error| {
        let text = format!("the process can't wait for another connection: {error}");
        Error::new(ErrorKind::Connect, None, text)
    })?;
    let net = executor.net();
    Ok((executor, net))
}

impl Client {
    /// Connects to a server, at the address of any shard. Fails at once if nothing listens there,
    /// unless [`wait_for_server`](ClientBuilder::wait_for_server) is used.
    ///
    /// With the addresses of a server and its standby, separated by a comma, the client uses the
    /// one that serves, also after a failover.
    pub fn connect(address: &str) -> Result<Client> {
        Client::builder().connect(address)
    }

    pub fn builder() -> ClientBuilder<Client> {
        ClientBuilder::new()
    }

    /// Runs a request to completion. `about` is the subject of its error.
    pub(crate) fn run<T>(
        &self,
        about: About<'_>,
        call: impl AsyncFnOnce(&mut Session<EpollNet>) -> std::result::Result<T, Cause>,
    ) -> Result<T> {
        let mut calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let Calls { session, executor } = &mut *calls;
        let done = executor.wait(call(session));
        done.map_err(|cause| Error::because(cause, Fate::Unknown, about))
    }

    /// Returns a session with the same server, for connections of `net`.
    pub(crate) fn fork<N: Net>(&self, net: N) -> Session<N> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner).session.fork(net)
    }

    pub(crate) fn adopt_routes<N: Net>(&self, fork: Session<N>) {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner).session.adopt_routes(fork);
    }

    /// Returns a builder for a producer.
    pub fn producer(&self, topic: &str) -> ProducerBuilder<Client> {
        ProducerBuilder::new(self.clone(), topic)
    }

    /// Returns a builder for a consumer.
    pub fn consumer(&self, topic: &str) -> ConsumerBuilder<Client> {
        ConsumerBuilder::new(self.clone(), topic)
    }

    /// Creates a topic unless it exists; an existing topic is left unchanged. `configs` are
    /// settings such as `("flush.policy", "group")`.
    pub fn ensure_topic(
        &self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<()> {
        self.run(About::Topic(name), async |session| {
            session.ensure_topic(name, partitions, configs).await
        })
    }

    /// Creates a topic. Returns the server's notices about its settings.
    pub fn create_topic(
        &self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<Vec<String>> {
        self.run(About::Topic(name), async |session| {
            session.create_topic(name, partitions, configs).await
        })
    }

    pub fn delete_topic(&self, name: &str) -> Result<()> {
        self.run(About::Topic(name), async |session| session.delete_topic(name).await)
    }

    /// Changes settings of a topic; `None` resets one to the server's default.
    pub fn alter_topic(&self, name: &str, changes: &[(&str, Option<&str>)]) -> Result<Altered> {
        self.run(About::Topic(name), async |session| session.alter_topic(name, changes).await)
    }

    pub fn describe_topic(&self, name: &str) -> Result<TopicDescription> {
        self.run(About::Topic(name), async |session| session.describe_topic(name).await)
    }

    /// All topic names in order, with their partition counts.
    pub fn topics(&self) -> Result<Vec<(String, u32)>> {
        self.run(About::Server, async |session| session.topic_names().await)
    }

    /// Resolves a start position to an offset in this partition.
    pub fn offset_at(&self, topic: &str, partition: u32, start: &Start) -> Result<i64> {
        match OffsetSpec::of(start, partition) {
            Ok(offset) => Ok(offset),
            Err(find) => self.run(About::Partition(topic, partition), async |session| {
                session.find(topic, partition, find).await
            }),
        }
    }

    /// Deletes a partition's records before an offset. Returns the new log start offset.
    pub fn delete_records(&self, topic: &str, partition: u32, before: i64) -> Result<i64> {
        self.run(About::Partition(topic, partition), async |session| {
            session.delete_records(topic, partition, before).await
        })
    }

    /// Makes all records of a partition durable. Returns the offset after the last of them.
    pub fn flush(&self, topic: &str, partition: u32) -> Result<i64> {
        self.run(About::Partition(topic, partition), async |session| {
            session.flush(topic, partition).await
        })
    }

    /// The server's version, I/O engine and flush policy.
    pub fn info(&self) -> ServerInfo {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner).session.info().clone()
    }

    /// The server's counters and latency histograms.
    pub fn stats(&self) -> Result<Stats> {
        self.run(About::Server, async |session| session.stats().await)
    }
}

impl ClientBuilder<Client> {
    /// Connects to a server, at the address of any shard.
    pub fn connect(&self, address: &str) -> Result<Client> {
        let (mut executor, net) = executor(Wakers::SameThread)?;
        let session = executor.wait(self.session(net, address))?;
        Ok(Client { calls: Arc::new(Mutex::new(Calls { session, executor })) })
    }
}

impl ProducerBuilder<Client> {
    /// Looks up the topic and opens the producer.
    pub fn open(self) -> Result<Producer> {
        let (own, net) = executor(Wakers::SameThread)?;
        let mut calls = self.client.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let Calls { session, executor } = &mut *calls;
        let drop_timeout = session.settings().options.request_timeout;
        let opened = produce::open(session, net.clone(), &self.topic, self.config);
        let ProducerParts { buffer, transaction, task } = executor.wait(opened)?;
        let polled_at = Instant::now();
        Ok(Producer { buffer, transaction, task, executor: own, net, polled_at, drop_timeout })
    }
}

impl ConsumerBuilder<Client> {
    /// Looks up the topic and the start offsets.
    pub fn open(self) -> Result<Consumer> {
        let wakers =
            if self.config.group.is_some() { Wakers::AnyThread } else { Wakers::SameThread };
        let (own, net) = executor(wakers)?;
        let mut calls = self.client.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let Calls { session, executor } = &mut *calls;
        let opened =
            RecordSource::open(session, net.clone(), &self.topic, &self.config, OnDrop::Wait);
        let reader = executor.wait(opened)?;
        Ok(Consumer { reader, executor: own, net, is_over: false })
    }
}

/// Sends records to a topic. Each thread opens its own producer.
///
/// By default it is idempotent: it resends after a lost connection or a server restart, and each
/// record is stored once. Records with the same key stay in order.
///
/// Dropping it sends the queued records, for at most one request timeout. Call [`Self::flush`]
/// first to see errors. An open transaction is aborted.
pub struct Producer {
    buffer: Arc<Accumulator>,
    transaction: Option<Arc<SharedTransaction>>,
    task: SendFuture,
    executor: Executor,
    net: EpollNet,
    /// The time at which [`Self::queue`] last polled for acks.
    polled_at: Instant,
    drop_timeout: Duration,
}

/// The pending result of a queued record: pass it to [`Producer::wait`]. If it is dropped, the
/// record is still sent, and [`Producer::flush`] returns any error.
#[must_use = "pass it to `wait` to know whether the record is stored; or drop it, and call `flush`"]
#[derive(Debug)]
pub struct Delivery(Pending);

impl Producer {
    /// Sends a record and waits for its ack. For throughput, use [`Self::queue`].
    pub fn send(&mut self, record: impl AsRecord) -> Result<Appended> {
        let delivery = self.queue(record)?;
        self.wait(delivery)
    }

    /// Queues a record, and waits only while the buffer is full. Pass the [`Delivery`] to
    /// [`Self::wait`] for the ack, or drop it and call [`Self::flush`] later.
    pub fn queue(&mut self, record: impl AsRecord) -> Result<Delivery> {
        let added = match self.try_add(&record.as_record())? {
            Some(added) => added,
            None => {
                let (buffer, transaction) = (Arc::clone(&self.buffer), self.transaction.clone());
                self.run_until(|cx| match &transaction {
                    None => buffer.poll_add(&record.as_record(), cx),
                    Some(transaction) => transaction.poll_add(&record.as_record(), cx),
                })?
            }
        };
        let is_woken = self.executor.is_woken();
        if is_woken || added.should_poll && self.polled_at.elapsed() >= POLL_INTERVAL {
            // The task ends only after the producer.
            let _ = self.executor.poll_until_pending(self.task.as_mut());
            self.polled_at = Instant::now();
        }
        Ok(Delivery(added.delivery))
    }

    /// Returns `None` if the record has to wait.
    #[inline]
    fn try_add(&self, record: &Record<'_>) -> Result<Option<Added>> {
        let Some(transaction) = &self.transaction else { return self.buffer.try_add(record) };
        match transaction.poll_add(record, &mut Context::from_waker(Waker::noop())) {
            Poll::Ready(added) => added.map(Some),
            Poll::Pending => Ok(None),
        }
    }

    /// Waits for the ack of a queued record.
    pub fn wait(&mut self, delivery: Delivery) -> Result<Appended> {
        let mut pending = std::pin::pin!(delivery.0);
        self.run_until(|cx| pending.as_mut().poll(cx))
    }

    /// Waits until all queued records are acked. Returns the first error whose [`Delivery`] was
    /// dropped.
    pub fn flush(&mut self) -> Result<()> {
        let buffer = Arc::clone(&self.buffer);
        let flush = buffer.begin_flush();
        self.run_until(|cx| flush.poll(cx))
    }

    /// Commits the [transaction](crate#transactions) and begins the next one. It waits for the acks
    /// of all queued records, and then until the decision is durable.
    ///
    /// After an error with [`Fate::Unknown`] the transaction may be committed: call this again,
    /// unless the producer is [fenced](crate::ErrorKind::Fenced). Otherwise call [`Self::abort`].
    pub fn commit(&mut self) -> Result<()> {
        self.end_transaction(EndCall::Commit)
    }

    /// Aborts the [transaction](crate#transactions) and begins the next one. Unsent records fail.
    /// It succeeds only if the transaction is certainly not committed.
    pub fn abort(&mut self) -> Result<()> {
        self.end_transaction(EndCall::Abort)
    }

    fn end_transaction(&mut self, call: EndCall) -> Result<()> {
        let transaction = self.transaction.clone().ok_or_else(not_transactional)?;
        let mut ended = std::pin::pin!(transaction.end(call));
        self.run_until(|cx| ended.as_mut().poll(cx))
    }

    /// Sends and receives until `done` is ready.
    fn run_until<T>(&mut self, mut done: impl FnMut(&mut Context<'_>) -> Poll<T>) -> T {
        let task = &mut self.task;
        self.executor.wait(poll_fn(|cx| {
            if let Poll::Ready(done) = done(cx) {
                return Poll::Ready(done);
            }
            let _ = task.as_mut().poll(cx); // it ends only after the producer
            done(cx)
        }))
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.buffer.leave();
        let mut drop_timeout = self.net.timer(self.drop_timeout);
        let task = &mut self.task;
        self.executor.wait(poll_fn(|cx| match task.as_mut().poll(cx) {
            Poll::Ready(()) => Poll::Ready(()),
            Poll::Pending => drop_timeout.as_mut().poll(cx),
        }));
    }
}

/// Reads records from a topic, in order within each partition. It is also an iterator.
///
/// It reconnects automatically. Truncation of records that it has read, and replacement of the
/// topic, are always reported as errors.
pub struct Consumer {
    reader: RecordSource<EpollNet>,
    executor: Executor,
    net: EpollNet,
    is_over: bool,
}

impl Consumer {
    /// Returns the next record. At the end of the log it waits, or returns `None` with
    /// [`stop_at_end`](ConsumerBuilder::stop_at_end). After an error, the next call retries.
    pub fn recv(&mut self) -> Result<Option<ConsumerRecord>> {
        if let Some(record) = self.reader.next() {
            return Ok(Some(record));
        }
        let reader = &mut self.reader;
        self.executor.wait(poll_fn(|cx| reader.poll_next(cx)))
    }

    /// Like [`Self::recv`], but also returns `None` on timeout.
    pub fn recv_within(&mut self, time: Duration) -> Result<Option<ConsumerRecord>> {
        if let Some(record) = self.reader.next() {
            return Ok(Some(record));
        }
        let (reader, mut timer) = (&mut self.reader, self.net.timer(time));
        self.executor.wait(poll_fn(|cx| match reader.poll_next(cx) {
            Poll::Pending => timer.as_mut().poll(cx).map(|()| Ok(None)),
            next => next,
        }))
    }

    /// The position in each partition. Store it with your results, and resume with
    /// [`Start::Positions`]. In a group, these are the partitions now assigned to the consumer.
    pub fn positions(&self) -> Vec<Position> {
        self.reader.positions().to_vec()
    }

    /// The partitions and offsets that [`skip_damage`](ConsumerBuilder::skip_damage) has skipped
    /// since the last call. In a group, also those that were deleted before it resumed there.
    pub fn skipped(&mut self) -> Vec<(u32, Range<i64>)> {
        self.reader.take_skipped()
    }

    /// Commits all records returned so far to the consumer's [group](crate#consumer-groups), and
    /// waits until the commit is durable. Fails with [`ErrorKind::Rebalanced`] if the partitions
    /// now belong to others, and always without a group.
    pub fn commit(&mut self) -> Result<()> {
        self.reader.commit()?.wait()
    }

    /// Commits all records returned so far, unless [`auto_commit`](ConsumerBuilder::auto_commit) is
    /// off, and leaves the group. Without a group, it only closes the connections.
    ///
    /// Dropping the consumer does the same, except for the last record, whose processing may have
    /// failed. It waits for at most one request timeout, and reports no error.
    pub fn close(mut self) -> Result<()> {
        self.reader.close().map_or(Ok(()), |left| left.wait())
    }
}

/// Iteration ends after an error, or after the last record if the consumer stops at the end.
impl Iterator for Consumer {
    type Item = Result<ConsumerRecord>;

    fn next(&mut self) -> Option<Result<ConsumerRecord>> {
        if self.is_over {
            return None;
        }
        let next = self.recv().transpose();
        self.is_over = !matches!(next, Some(Ok(_)));
        next
    }
}
