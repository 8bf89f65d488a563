//! Tiered storage: copies of the logs in an object store.

pub(crate) mod commit;
mod extents;
pub(crate) mod restore;
pub(super) mod download;
pub(crate) mod store;
pub(crate) mod verify;
