//! Process set-up: CPU affinity, malloc tuning, signals, and the data directory's lock and owner.

pub mod affinity;
pub mod backlog;
pub mod hangup;
pub mod heap;
pub mod lock;
pub mod owner;
pub mod signal;
