//! ringlog: an append-log server on io_uring. Its log files are those of a Kafka broker, byte for
//! byte.
//!
//! **To talk to a server, use the crate [`ringlog-client`](ringlog_client) instead.** This one has
//! the server and the command line. Its modules are listed in dependency order; `ARCHITECTURE.md`
//! shows how an append and a fetch pass through them.

pub use ringlog_client::raw as client;
pub use ringlog_wire::{errors, protocol, types};

mod compat;
mod text;
mod throttle;

pub mod format;
pub mod io;
pub mod policy;

pub mod compaction;

pub mod log;

pub mod shard;

pub mod server;

pub mod tools;

pub mod cli;
