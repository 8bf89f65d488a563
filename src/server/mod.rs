//! The server process: its settings, its threads, and the order in which it starts and stops. This
//! folder has everything that exists once in a server, above all the control thread. Appends and
//! fetches are carried out in `shard`.

mod adoption;
mod assembly;
mod busiest;
mod choices;
mod cleaner;
pub mod config;
pub mod control;
mod datadir;
mod fitting;
mod groups;
mod growing;
pub mod homes;
mod internal_topics;
mod kafka;
mod keeping;
mod limits;
mod log_dirs;
pub mod measured;
mod metrics;
mod opening;
pub mod producer_ids;
mod removal;
mod replay;
mod requests;
mod reserve;
mod run;
mod state_store;
mod stats;
pub mod storage;
mod threads;
pub(crate) mod topic_changes;
mod topic_config;
pub mod topics;
mod units;
mod window;

pub use run::{RunError, Running, run, start};

/// Largest size of one batch after decompression, in bytes. A hostile one could fill the memory.
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;
