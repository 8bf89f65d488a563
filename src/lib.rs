//! ringlog is a thread-per-core log server on io_uring. Its log files are those of a Kafka broker,
//! byte for byte.
//!
//! **To talk to a server, use the crate [`ringlog-client`](ringlog_client) instead.** This crate
//! starts a server inside a program ([`server`]) and reads Kafka's files ([`format`](mod@format)).
//! The hidden modules are the server's internals, which its tests and the benchmark use;
//! `ARCHITECTURE.md` describes them.
//!
//! Items that are hidden from these pages are no API, and may change in any version. Only those
//! that version 0.4.0 exported stay as they are.

#[doc(inline)]
pub use ringlog_engine::format;
pub use ringlog_wire::{errors, protocol, types};

pub mod server;

#[doc(hidden)]
pub use access::sasl::ExampleSaslServer;
#[doc(hidden)]
pub use ringlog_client::raw as client;
#[doc(hidden)]
pub use ringlog_engine::{compaction, io, log, policy, shard};
#[doc(hidden)]
pub mod cli;
#[cfg(feature = "unstable-internals")]
#[doc(hidden)]
pub mod internals;
#[doc(hidden)]
pub mod tools;

mod compat;
mod text;

use ringlog_engine::{access, throttle};
