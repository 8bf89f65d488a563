//! Tiered storage: copies of the logs in an object store.
//!
//! A server with `--remote` has two more threads, `upload` and `download`, each with its own client
//! of the `store`. `commit` makes uploads visible, and fences. `restore` and `verify` run without a
//! server, and `standby` before it. The `lease` decides when a standby takes over. `host` is their
//! seam for the simulator, and `simulated` its other side.

pub(crate) mod commit;
pub(super) mod download;
mod extents;
mod host;
mod lease;
mod reader;
pub(crate) mod repair;
pub(crate) mod restore;
mod role;
#[cfg(feature = "unstable-internals")]
pub(crate) mod simulated;
pub(crate) mod socket;
pub(crate) mod standby;
mod status;
mod step_down;
pub(crate) mod store;
pub(super) mod upload;
pub(crate) mod verify;

pub(super) use lease::LeaseStatus;
pub(super) use role::StandbyStatus;
pub(crate) use status::salvage_advice;
pub(super) use status::{RemoteMonitor, RemoteState};
