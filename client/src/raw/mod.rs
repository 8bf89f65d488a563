//! A low-level synchronous API, for load generators and programs that control batching and
//! partitioning themselves. Others should use [`blocking`](crate::blocking) or the async API.
//!
//! Start with [`Client`], then [`Producer`] and [`Consumer`]. To bring your own sockets, use
//! [`machine`], the sans-IO protocol state machine.
//!
//! ```no_run
//! use std::time::Duration;
//! use ringlog_client::raw::{Backoff, Client, Options};
//! use ringlog_client::raw::{Consumer, ConsumerOptions, Producer, ProducerOptions, Start};
//! use ringlog_client::wire::types::AckLevel;
//!
//! # fn main() -> Result<(), ringlog_client::raw::Error> {
//! let mut client = Client::connect("127.0.0.1:7440", Options::default(), Backoff::default())?;
//! client.create_topic("readings", 1, &[("flush.policy", "group")])?;
//!
//! // Every ack says what it waited for.
//! let options = ProducerOptions { ack: AckLevel::Durable, ..ProducerOptions::default() };
//! let mut producer = Producer::new(&mut client, "readings", 0, options)?;
//! for reading in ["20.5", "20.6", "20.4"] {
//!     producer.send(Some(b"kitchen"), Some(reading.as_bytes()), &[], 1_700_000_000_000)?;
//! }
//! producer.finish()?;
//! for ack in producer.drain_acks() {
//!     match ack.result {
//!         Ok(met) => println!("{} records at {:?}", ack.sent.records, met.base),
//!         Err(error) => eprintln!("batch {} was refused: {error}", ack.sent.number),
//!     }
//! }
//!
//! // Reads to the end of the log. Without the `break` it waits for new records.
//! let options = ConsumerOptions { max_wait: Duration::from_secs(1), ..Default::default() };
//! let mut consumer = Consumer::new(&mut client, "readings", 0, Start::Earliest, options)?;
//! loop {
//!     let polled = consumer.poll_through(&mut client, |record| {
//!         println!("{}: {:?}", record.offset, record.value);
//!     })?;
//!     if polled.at_end() {
//!         break;
//!     }
//! }
//! # Ok(())
//! # }
//! ```

pub mod admin;
pub mod log_dirs;
pub use crate::core::{batches, error, machine, partitioner};
pub use crate::net::metadata;

// The documented paths of these modules' items are the re-exports below.
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod connection;
#[doc(hidden)]
pub mod consumer;
#[doc(hidden)]
pub mod delivery;
#[doc(hidden)]
pub mod pipeline;
#[doc(hidden)]
pub mod producer;
#[doc(hidden)]
pub mod resume;
#[doc(hidden)]
pub use crate::compat::{transport, uring};
#[doc(hidden)]
pub use crate::net::{backoff, blocking};

pub use crate::core::growth::METADATA_MAX_AGE;
pub use crate::core::identity::IDEMPOTENT_IN_FLIGHT_MAX;
pub use crate::net::security::Security;
#[cfg(feature = "tls")]
pub use crate::net::tls::Tls;
pub use backoff::Backoff;
pub use cluster::Client;
pub use connection::{Connection, Options, ServerInfo};
pub use consumer::{Consumer, ConsumerOptions, OutOfRange, Polled, Start};
pub use delivery::{Ack, Met, ProducerOptions, Sent};
pub use error::{Error, ServerError};
pub use partitioner::partition_for_key;
pub use pipeline::Pipeline;
pub use producer::Producer;
pub use resume::{Resume, resume_point};
#[doc(hidden)]
pub use transport::Transport;
