//! The async API, on tokio.

use std::future::poll_fn;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::{Mutex, MutexGuard};

use crate::builder::{ClientBuilder, ConsumerBuilder, ProducerBuilder};
use crate::core::error::Cause;
use crate::error::{About, Error, Fate, Result};
use crate::group::RecordSource;
use crate::group::member::OnDrop;
use crate::net::admin::OffsetSpec;
use crate::net::descriptions::{Altered, Stats, TopicDescription};
use crate::net::server_info::ServerInfo;
use crate::net::session::Session;
use crate::net::tokio::Tokio;
use crate::produce::buffer::Accumulator;
use crate::produce::delivery::Delivery;
use crate::produce::transaction::{EndCall, SendGuard, SharedTransaction};
use crate::produce::{self, ProducerParts, not_transactional};
use crate::record::{Appended, AsRecord, ConsumerRecord, Position, Start};

/// A client of one server. Clones share their connections.
#[derive(Clone)]
pub struct Client {
    session: Arc<Mutex<Session<Tokio>>>,
}

fn failed(about: About<'_>) -> impl FnOnce(Cause) -> Error + '_ {
    move |cause| Error::because(cause, Fate::Unknown, about)
}

impl Client {
    /// Connects to a server, at the address of any shard. Fails at once if nothing listens there,
    /// unless [`wait_for_server`](ClientBuilder::wait_for_server) is used.
    ///
    /// With the addresses of a server and its standby, separated by a comma, the client uses the
    /// one that serves, also after a failover.
    pub async fn connect(address: &str) -> Result<Client> {
        Client::builder().connect(address).await
    }

    pub fn builder() -> ClientBuilder<Client> {
        ClientBuilder::new()
    }

    async fn session(&self) -> MutexGuard<'_, Session<Tokio>> {
        self.session.lock().await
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
    pub async fn ensure_topic(
        &self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<()> {
        let made = self.session().await.ensure_topic(name, partitions, configs).await;
        made.map_err(failed(About::Topic(name)))
    }

    /// Creates a topic. Returns the server's notices about its settings.
    pub async fn create_topic(
        &self,
        name: &str,
        partitions: u32,
        configs: &[(&str, &str)],
    ) -> Result<Vec<String>> {
        let made = self.session().await.create_topic(name, partitions, configs).await;
        made.map_err(failed(About::Topic(name)))
    }

    pub async fn delete_topic(&self, name: &str) -> Result<()> {
        let deleted = self.session().await.delete_topic(name).await;
        deleted.map_err(failed(About::Topic(name)))
    }

    /// Changes settings of a topic; `None` resets one to the server's default.
    pub async fn alter_topic(
        &self,
        name: &str,
        changes: &[(&str, Option<&str>)],
    ) -> Result<Altered> {
        let altered = self.session().await.alter_topic(name, changes).await;
        altered.map_err(failed(About::Topic(name)))
    }

    pub async fn describe_topic(&self, name: &str) -> Result<TopicDescription> {
        let described = self.session().await.describe_topic(name).await;
        described.map_err(failed(About::Topic(name)))
    }

    /// All topic names in order, with their partition counts.
    pub async fn topics(&self) -> Result<Vec<(String, u32)>> {
        self.session().await.topic_names().await.map_err(failed(About::Server))
    }

    /// Resolves a start position to an offset in this partition.
    pub async fn offset_at(&self, topic: &str, partition: u32, start: &Start) -> Result<i64> {
        let find = match OffsetSpec::of(start, partition) {
            Ok(offset) => return Ok(offset),
            Err(find) => find,
        };
        let found = self.session().await.find(topic, partition, find).await;
        found.map_err(failed(About::Partition(topic, partition)))
    }

    /// Deletes a partition's records before an offset. Returns the new log start offset.
    pub async fn delete_records(&self, topic: &str, partition: u32, before: i64) -> Result<i64> {
        let deleted = self.session().await.delete_records(topic, partition, before).await;
        deleted.map_err(failed(About::Partition(topic, partition)))
    }

    /// Makes all records of a partition durable. Returns the offset after the last of them.
    pub async fn flush(&self, topic: &str, partition: u32) -> Result<i64> {
        let flushed = self.session().await.flush(topic, partition).await;
        flushed.map_err(failed(About::Partition(topic, partition)))
    }

    /// The server's version, I/O engine and flush policy.
    pub async fn info(&self) -> ServerInfo {
        self.session().await.info().clone()
    }

    /// The server's counters and latency histograms.
    pub async fn stats(&self) -> Result<Stats> {
        self.session().await.stats().await.map_err(failed(About::Server))
    }
}

impl ClientBuilder<Client> {
    /// Connects to a server, at the address of any shard.
    pub async fn connect(&self, address: &str) -> Result<Client> {
        let session = self.session(Tokio, address).await?;
        Ok(Client { session: Arc::new(Mutex::new(session)) })
    }
}

impl ProducerBuilder<Client> {
    /// Looks up the topic and spawns the producer's task on the current runtime.
    pub async fn open(self) -> Result<Producer> {
        let mut session = self.client.session().await;
        let ProducerParts { buffer, transaction, task } =
            produce::open(&mut session, Tokio, &self.topic, self.config).await?;
        tokio::spawn(task);
        Ok(Producer::of(buffer, transaction))
    }
}

impl ConsumerBuilder<Client> {
    /// Looks up the topic and the start offsets.
    pub async fn open(self) -> Result<Consumer> {
        let mut session = self.client.session().await;
        let (topic, config) = (&self.topic, &self.config);
        let reader = RecordSource::open(&mut session, Tokio, topic, config, OnDrop::Detach).await?;
        Ok(Consumer { reader })
    }
}

/// Sends records to a topic. Clones share batches, connections and the transaction.
///
/// By default it is idempotent: it resends after a lost connection or a server restart, and each
/// record is stored once. Records with the same key stay in order.
///
/// Queued records are sent even if the producer is dropped, but not after the runtime has shut
/// down: call [`Self::flush`] first. Dropping the last clone aborts an open transaction.
pub struct Producer {
    buffer: Arc<Accumulator>,
    transaction: Option<Arc<SharedTransaction>>,
    /// The last call of [`Self::queue`] gave the task something to send.
    has_woken_task: AtomicBool,
}

impl Producer {
    fn of(buffer: Arc<Accumulator>, transaction: Option<Arc<SharedTransaction>>) -> Producer {
        Producer { buffer, transaction, has_woken_task: AtomicBool::new(false) }
    }

    /// Sends a record and waits for its ack. For throughput, use [`Self::queue`].
    pub async fn send(&self, record: impl AsRecord) -> Result<Appended> {
        let delivery = self.queue(record).await?;
        let Some(transaction) = &self.transaction else { return delivery.await };
        let guard = SendGuard::until_acked(transaction);
        let appended = delivery.await;
        guard.disarm();
        appended
    }

    /// Queues a record for sending, and waits only while the buffer is full. Await the [`Delivery`]
    /// for the ack, or drop it and call [`Self::flush`] later.
    pub async fn queue(&self, record: impl AsRecord) -> Result<Delivery> {
        let transaction = self.transaction.as_deref();
        let guard = transaction.map(SendGuard::until_queued);
        // Without a yield, a loop of calls would starve the task until the buffer is full. Nothing
        // is queued yet, so cancellation here is safe.
        if self.has_woken_task.load(Ordering::Relaxed) {
            self.has_woken_task.store(false, Ordering::Relaxed);
            tokio::task::yield_now().await;
        }
        let added = poll_fn(|cx| match transaction {
            None => self.buffer.poll_add(&record.as_record(), cx),
            Some(transaction) => transaction.poll_add(&record.as_record(), cx),
        })
        .await;
        if let Some(guard) = guard {
            guard.disarm();
        }
        let added = added?;
        if added.has_woken_task {
            self.has_woken_task.store(true, Ordering::Relaxed);
        }
        Ok(added.delivery)
    }

    /// Waits until all previously queued records are acked. Returns the first error whose
    /// [`Delivery`] was dropped.
    pub async fn flush(&self) -> Result<()> {
        let flush = self.buffer.begin_flush();
        poll_fn(|cx| flush.poll(cx)).await
    }

    /// Commits the [transaction](crate#transactions) and begins the next one. It waits for the acks
    /// of all queued records, and then until the decision is durable.
    ///
    /// After an error with [`Fate::Unknown`] the transaction may be committed: call this again,
    /// unless the producer is [fenced](crate::ErrorKind::Fenced). Otherwise call [`Self::abort`].
    ///
    /// If this future is dropped, the commit may still happen. Records are then refused until
    /// another call of `commit` or `abort` has reported the outcome.
    pub async fn commit(&self) -> Result<()> {
        self.transaction.as_ref().ok_or_else(not_transactional)?.end(EndCall::Commit).await
    }

    /// Aborts the [transaction](crate#transactions) and begins the next one. Unsent records fail.
    /// It succeeds only if the transaction is certainly not committed.
    ///
    /// If this future is dropped, records are refused until it is called again.
    pub async fn abort(&self) -> Result<()> {
        self.transaction.as_ref().ok_or_else(not_transactional)?.end(EndCall::Abort).await
    }
}

impl Clone for Producer {
    fn clone(&self) -> Producer {
        self.buffer.join();
        Producer::of(Arc::clone(&self.buffer), self.transaction.clone())
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.buffer.leave();
    }
}

/// Reads records from a topic, in order within each partition.
///
/// It reconnects automatically. Truncation of records that it has read, and replacement of the
/// topic, are always reported as errors.
pub struct Consumer {
    reader: RecordSource<Tokio>,
}

impl Consumer {
    /// Returns the next record. At the end of the log it waits, or returns `None` with
    /// [`stop_at_end`](ConsumerBuilder::stop_at_end).
    ///
    /// This method is cancel safe. After an error, the next call retries.
    pub async fn recv(&mut self) -> Result<Option<ConsumerRecord>> {
        poll_fn(|cx| self.reader.poll_next(cx)).await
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
    /// waits until the commit is durable. Fails with [`Rebalanced`](crate::ErrorKind::Rebalanced)
    /// if the partitions now belong to others, and always without a group.
    pub async fn commit(&mut self) -> Result<()> {
        self.reader.commit()?.await
    }

    /// Commits all records returned so far, unless [`auto_commit`](ConsumerBuilder::auto_commit) is
    /// off, and leaves the group. Without a group, it only closes the connections.
    ///
    /// Dropping the consumer does the same, except for the last record, whose processing may have
    /// failed. It does so in the background, so the process may exit first.
    pub async fn close(mut self) -> Result<()> {
        match self.reader.close() {
            Some(left) => left.await,
            None => Ok(()),
        }
    }
}
