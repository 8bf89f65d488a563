//! The layers of the ringlog server that every record passes through: the I/O engines, the logs and
//! the shards.
//!
//! **This crate is no API, and may change in any version.** Depend on `ringlog`, which re-exports
//! what stays compatible. The crate exists for the build: it is compiled as one unit, so that calls
//! between its modules are inlined, while other cores compile the rest of the server.

pub mod format;

#[doc(hidden)]
pub mod access;
#[doc(hidden)]
pub mod compaction;
#[doc(hidden)]
pub mod io;
#[doc(hidden)]
pub mod log;
#[doc(hidden)]
pub mod policy;
#[doc(hidden)]
pub mod shard;
#[doc(hidden)]
pub mod throttle;

mod compat;
mod deque;
#[cfg(test)]
#[path = "../../tests/support/needs.rs"]
mod needs;

use ringlog_wire::{errors, protocol, types};
