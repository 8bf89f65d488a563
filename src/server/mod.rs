//! Everything that exists once per server; appends and fetches are in `shard`.
//!
//! `run` starts the threads and stops them. The control thread (`control`) coordinates `topics`,
//! `dirs`, `producer_ids` and `metrics`, and serves admin requests, Kafka's through `kafka`. The
//! group coordinator (`groups`) and the log cleaner (`cleaner`) have their own threads.

pub(crate) mod access;
mod cleaner;
pub mod config;
pub(crate) mod context;
#[doc(hidden)]
pub mod control;
#[doc(hidden)]
pub mod dirs;
pub(crate) mod error;
mod groups;
mod kafka;
mod login;
mod metrics;
mod notify;
pub(crate) mod preflight;
#[doc(hidden)]
pub mod producer_ids;
pub(crate) mod remote;
mod run;
mod shard_threads;
mod state_store;
mod topic_config;
pub(crate) mod topic_file;
#[doc(hidden)]
pub mod topics;
mod transactions;
pub(crate) mod tuning;

#[doc(hidden)]
pub use crate::compat::server::*;
pub use error::RunError;
pub use run::{RunningServer, run, start};
