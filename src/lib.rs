//! ringlog is a thread-per-core log server on io_uring. Its log files are those of a Kafka broker,
//! byte for byte.
//!
//! **This crate is no API, and may change in any version.** To talk to a server, use
//! [`ringlog-client`](ringlog_client). The modules are public for the tests and the benchmark;
//! `ARCHITECTURE.md` describes them.

pub mod cli;
#[cfg(feature = "unstable-internals")]
pub mod internals;
pub mod server;
pub mod tools;

mod text;

use ringlog_engine::{
    access, clock, compaction, format, io, log, messages, metadata, metrics, policy, shard,
    throttle,
};
use ringlog_wire::{errors, protocol, types};
