//! Client of ringlog, an append-log server: programs send records to topics, and read them back in
//! order.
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
//!         // It waits only while the buffer is full. `flush` tells the errors.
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
//! # Sending
//!
//! - **`send` waits for the ack** of its record. To send many records, use `queue`: they go in
//!   batches, and each returns a delivery that tells later where the record is. Keep the deliveries
//!   or drop them; `flush` waits for all, and returns the first error that nobody was told.
//! - **Each record is stored once.** If a connection is lost or the server restarts, the producer
//!   connects again and sends what has no ack. The server recognises what it has already.
//! - **Records with the same key stay in order**: they go to the same partition, which is the one
//!   that Kafka's Java client chooses. Records without a key go to any partition.
//! - **Added partitions are used within seconds.** As in Kafka, most keys then go to another
//!   partition than before. A blocking producer learns of them only while it is called.
//! - **What an ack means** is the topic's choice, unless [`acks`](ProducerBuilder::acks) asks for
//!   more or less. [`Appended::level`] says what was reached.
//! - **An [`Error`] says what became of the records.** Only those with [`Fate::NotAppended`] can be
//!   sent again without the risk that they are there twice.
//!
//! # Reading
//!
//! A consumer reads all partitions of a topic, those of each in order. The server does not remember
//! how far it has read: store [`positions`](blocking::Consumer::positions) beside your results, and
//! go on from there with [`Start::Positions`]. If a crash has taken records that were already read,
//! or the topic was replaced, that is an error and never goes unnoticed.
//!
//! The folder `examples/` of this crate has programs to copy from: a producer, a consumer that
//! remembers its place, and one that follows a log file and counts its lines.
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
pub use produce::spread::Partitioner;
pub use raw::ServerInfo;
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
