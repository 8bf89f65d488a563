//! The client library of ringlog, an append-log server: produce, consume and manage topics.
//!
//! Start a server with `ringlog serve --data-dir ./data`. This program then sends a record and
//! reads it back:
//!
//! ```no_run
//! use ringlog_client::blocking::Client;
//!
//! fn main() -> ringlog_client::Result<()> {
//!     let client = Client::connect("127.0.0.1:7440")?;
//!     client.ensure_topic("readings", 1, &[])?;
//!     client.producer("readings").open()?.send(("kitchen", "20.5"))?;
//!     for record in client.consumer("readings").stop_at_end().open()? {
//!         println!("{}", record?.text());
//!     }
//!     Ok(())
//! }
//! ```
//!
//! # Async
//!
//! The same on tokio: [`Client`] is the async API, and [`blocking::Client`] has the same functions
//! without a runtime.
//!
//! ```no_run
//! use ringlog_client::{Client, Start};
//!
//! #[tokio::main]
//! async fn main() -> ringlog_client::Result<()> {
//!     let client = Client::connect("127.0.0.1:7440").await?;
//!     client.ensure_topic("readings", 3, &[]).await?;
//!     let producer = client.producer("readings").open().await?; // clone it into other tasks
//!     for degrees in 0..100_000 {
//!         // This waits only while the buffer is full. `flush` reports any errors.
//!         drop(producer.queue(("cellar", degrees.to_string())).await?);
//!     }
//!     producer.flush().await?; // everything is stored, or this is the first error
//!
//!     let mut consumer = client.consumer("readings").from(Start::Earliest).open().await?;
//!     while let Some(record) = consumer.recv().await? { // follows the log until the program ends
//!         println!("{}/{}: {}", record.partition, record.offset, record.text());
//!     }
//!     Ok(())
//! }
//! ```
//!
//! # Producing
//!
//! - **`send` waits for the ack** of its record. For throughput use `queue`, which batches and
//!   pipelines records and returns a delivery for each. Await the deliveries or drop them: `flush`
//!   waits for all, and returns the first error that no delivery has reported.
//! - **The producer is idempotent.** After a lost connection or a server restart it reconnects and
//!   resends unacked batches, and the server drops duplicates.
//! - **Records with the same key stay in order**, in the partition that Kafka's Java client would
//!   choose. Records without a key go to any partition.
//! - **Added partitions are used within seconds.** As in Kafka, that remaps most keys. A blocking
//!   producer refreshes its metadata only during calls.
//! - **An ack's durability** follows the topic's flush policy, unless
//!   [`acks`](ProducerBuilder::acks) overrides it. [`Appended::level`] is the level reached.
//! - **An [`Error`] says whether the records may be stored.** Only those with
//!   [`Fate::NotAppended`] can be resent without the risk of duplicates.
//!
//! # Transactions
//!
//! A producer with a [`transactional_id`](ProducerBuilder::transactional_id) writes to the
//! partitions of its topic atomically. A transaction begins with its first record, and ends with
//! `commit` or `abort`. Consumers get all of its records or none, unless they ask for
//! [`Isolation::ReadUncommitted`].
//!
//! ```no_run
//! # fn main() -> ringlog_client::Result<()> {
//! let client = ringlog_client::blocking::Client::connect("127.0.0.1:7440")?;
//! let mut producer = client.producer("ledger").transactional_id("transfers-1").open()?;
//! drop(producer.queue(("alice", "-20"))?);
//! drop(producer.queue(("bob", "+20"))?);
//! producer.commit() // both records survive a power cut; consumers get them one flush later
//! # }
//! ```
//!
//! - **A failed or cancelled send fails the transaction.** Later sends and `commit` return
//!   [`ErrorKind::TransactionFailed`] until you call `abort`. Dropping a delivery cancels nothing.
//! - **A transaction survives a lost connection and a server restart.** If the server stays away
//!   for longer than [`reconnect`](ClientBuilder::reconnect), `commit` may fail with
//!   [`Fate::Unknown`]. Call it again to learn the outcome; records are refused until then.
//! - **An id has one producer.** Opening another aborts the open transaction, and the old producer
//!   gets [`ErrorKind::Fenced`]. So does one whose transaction has
//!   [timed out](ProducerBuilder::transaction_timeout), but that one can continue after `abort`.
//! - **Clones share the transaction.** A record that is sent while `commit` or `abort` runs waits,
//!   and belongs to the next one.
//! - **Dropping the producer aborts** its open transaction.
//!
//! Transactions over several topics, or with a group's offsets, need one of Kafka's clients.
//!
//! # Consuming
//!
//! A consumer reads all partitions of a topic, each in offset order. Without a group it commits no
//! offsets: store its [`positions`](blocking::Consumer::positions) with your results, and resume
//! with [`Start::Positions`]. Log truncation after a crash and a recreated topic are reported as
//! errors.
//!
//! # Consumer groups
//!
//! The members of a [`group`](ConsumerBuilder::group) share the partitions of a topic, and the
//! server stores their offsets. Kafka's consumers and `ringlog consume --group` can be members of
//! the same group, if they offer the `range` assignor.
//!
//! ```no_run
//! # fn main() -> ringlog_client::Result<()> {
//! let client = ringlog_client::blocking::Client::connect("127.0.0.1:7440")?;
//! let mut consumer = client.consumer("orders").group("billing").open()?;
//! while let Some(record) = consumer.recv()? {
//!     println!("{}", record.text());
//! }
//! consumer.close()
//! # }
//! ```
//!
//! - **Delivery is at least once.** A record counts as processed when you call `recv` again, or
//!   `commit` or `close`. Processed records are committed every second, before a rebalance, and
//!   when the consumer is closed or dropped. If you process records later or concurrently, turn
//!   [`auto_commit`](ConsumerBuilder::auto_commit) off.
//! - **The consumer joins and rebalances inside `recv`.** Once it has learnt of a rebalance, within
//!   a second, it returns no further record until it has its new partitions. The other members wait
//!   up to 60 s for its next `recv`, and then continue without it.
//! - **A thread sends the heartbeats**, in both APIs, so a slow record does not end the session.
//!   The partitions of a dead process are reassigned after 10 s. A consumer that has had no
//!   heartbeat answered for that long rejoins before it returns another record.
//! - **A server restart** needs no action, if it is shorter than
//!   [`reconnect`](ClientBuilder::reconnect).
//! - **Lost records are reported once**, and the consumer then continues with those that are left:
//!   by [`ErrorKind::Cut`] or [`ErrorKind::OutOfRange`] while it reads, and by
//!   [`skipped`](blocking::Consumer::skipped) if the group's offset was deleted before.
//!
//! The crate's `examples/` has a producer, a consumer that stores its positions, a member of a
//! group, and a program that tails a log file.
//!
//! # Security
//!
//! [`login`](ClientBuilder::login) names a user and a password. The feature `tls` adds encryption
//! and client certificates. Both apply to every connection of the client, its producers and its
//! consumers. [`ErrorKind::Authentication`] and [`ErrorKind::Authorization`] are not retried.
//!
//! # Features
//!
//! | Feature | What it adds |
//! |---|---|
//! | `tokio`, on by default | the async API |
//! | `tls` | `Tls` and `ClientBuilder::tls`, by rustls; it needs a C compiler |
//! | `zstd` | zstd by its C library, which is faster and has all levels; it needs a C compiler |

#![cfg_attr(
    not(feature = "unstable-internals"),
    allow(dead_code, reason = "some code is reached only through `internals`")
)]

pub mod blocking;
mod builder;
#[cfg(feature = "tokio")]
mod client;
mod consume;
mod core;
mod error;
mod files;
mod group;
// `cargo doc --workspace` turns the feature on, so `not(doc)` keeps the module off the pages.
#[cfg(all(feature = "unstable-internals", not(doc)))]
pub mod internals;
mod net;
mod produce;
mod record;

pub use builder::{ClientBuilder, ConsumerBuilder, ProducerBuilder};
#[cfg(feature = "tokio")]
pub use client::{Client, Consumer, Producer};
pub use error::{Error, ErrorKind, Fate, Result};
pub use net::descriptions::{
    Altered, Config, HistogramExport, PartitionDescription, Stats, TopicDescription,
};
pub use net::security::Security;
pub use net::server_info::ServerInfo;
#[cfg(feature = "tls")]
pub use net::tls::Tls;
#[cfg(feature = "tokio")]
pub use produce::delivery::Delivery;
pub use produce::partitioner::Partitioner;
pub use record::{Appended, AsRecord, ConsumerRecord, Position, Record, Start};
pub use ringlog_wire::errors::ErrorCode;
pub use ringlog_wire::format::batch::Codec;
pub use ringlog_wire::protocol::fetch::Isolation;
pub use ringlog_wire::protocol::hello::Limits;
pub use ringlog_wire::protocol::topics::ConfigSource;
pub use ringlog_wire::types::{AckLevel, Handle, ShardId};

/// Compiles the program in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
