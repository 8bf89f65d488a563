//! What ringlog's command line, benchmark and tests need beyond the API. It may change in any
//! version.
//!
//! This module exists only with the feature `unstable-internals`. It also adds methods to
//! [`blocking::Client`](crate::blocking::Client), in `admin` and `log_dirs`.

mod admin;
mod connection;
mod log_dirs;

/// The readers of password, PEM and settings files.
pub mod files {
    pub use crate::files::*;
}

pub use crate::core::error::Cause;
pub use crate::core::growth::METADATA_MAX_AGE;
pub use crate::core::identity::IDEMPOTENT_IN_FLIGHT_MAX;
pub use crate::core::machine::{Machine, MachineError, SendError, Ticket};
pub use crate::core::partitioner::partition_for_key;
pub use crate::group::member::GroupMember;
pub use crate::net::backoff::Backoff;
pub use crate::produce::bulk::{BulkLoad, LoadEvent, LoadedBatch};
pub use admin::{BusiestPartitions, BusyPartition};
pub use connection::Connection;
pub use log_dirs::LogDirDescription;
