//! The layers of the ringlog server that every record passes through: the I/O engines, the logs and
//! the shards.
//!
//! **This crate is no API, and may change in any version.** It exists for the build: it is compiled
//! as one unit, so that calls between its modules are inlined, while other cores compile the rest
//! of the server.

pub mod access;
pub mod clock;
pub mod compaction;
pub mod format;
pub mod io;
pub mod log;
pub mod messages;
pub mod metadata;
pub mod metrics;
pub mod policy;
pub mod shard;
pub mod throttle;

mod deque;
#[cfg(test)]
#[path = "../../tests/support/needs.rs"]
mod needs;
mod request_error;

use ringlog_wire::{errors, protocol, types};
