//! The server process: its settings, its threads, and the order in which it starts and stops. This
//! folder has everything that exists once in a server, above all the control thread. Appends and
//! fetches are carried out in `shard`.

mod cleaner;
pub mod config;
pub mod control;
pub mod dirs;
mod groups;
mod kafka;
mod metrics;
pub mod producer_ids;
mod run;
mod shard_threads;
mod state_store;
mod topic_config;
pub(crate) mod topic_file;
pub mod topics;
pub(crate) mod tuning;

#[doc(hidden)]
pub use crate::compat::server::*;
pub use run::{RunError, Running, run, start};

/// Largest size of one batch after decompression, in bytes. A hostile one could fill the memory.
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;
