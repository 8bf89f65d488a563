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
//! # Consuming
//!
//! A consumer reads all partitions of a topic, each in offset order. It commits no offsets: store
//! its [`positions`](blocking::Consumer::positions) with your results, and resume with
//! [`Start::Positions`]. Log truncation after a crash and a recreated topic are reported as errors.
//!
//! The crate's `examples/` has a producer, a consumer that stores its positions, and a program that
//! tails a log file.
//!
//! # Features
//!
//! | Feature | What it adds |
//! |---|---|
//! | `tokio`, on by default | the async API |
//! | `zstd` | zstd by its C library, which is faster and has all levels; it needs a C compiler |
//!
//! [`raw`] is for programs that fill batches themselves or bring their own sockets, such as load
//! generators, and [`wire`] has the messages of the protocol.

pub mod blocking;
mod builder;
#[cfg(feature = "tokio")]
mod client;
mod compat;
mod consume;
mod core;
mod error;
mod net;
mod produce;
pub mod raw;
mod record;

pub use builder::{ClientBuilder, ConsumerBuilder, ProducerBuilder};
#[cfg(feature = "tokio")]
pub use client::{Client, Consumer, Producer};
pub use error::{Error, ErrorKind, Fate, Result};
#[cfg(feature = "tokio")]
pub use produce::delivery::Delivery;
pub use produce::partitioner::Partitioner;
#[doc(inline)]
pub use raw::ServerInfo;
#[doc(inline)]
pub use raw::admin::{Altered, Config, PartitionDescription, Stats, TopicDescription};
pub use record::{Appended, AsRecord, ConsumerRecord, Position, Record, Start};
pub use ringlog_wire as wire;
pub use ringlog_wire::errors::ErrorCode;
pub use ringlog_wire::format::batch::Codec;
pub use ringlog_wire::protocol::fetch::Isolation;
pub use ringlog_wire::types::AckLevel;

/// Compiles the program in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
