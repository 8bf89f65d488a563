//! Process set-up: CPU affinity, malloc tuning, name lookups, signals, and the data directory's
//! lock and owner.

pub mod affinity;
pub mod backlog;
pub mod hangup;
pub mod heap;
pub mod lock;
pub mod nss;
pub mod owner;
pub mod signal;
