//! Tiered storage: copies of the logs in an object store.

pub(crate) mod commit;
pub(crate) mod store;
