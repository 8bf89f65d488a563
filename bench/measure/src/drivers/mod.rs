//! Drivers run one trial of a workload against a server, between two readings of its counters.
//! They keep their connections open from one trial to the next.

mod appends;
pub mod backlog;
pub mod endtoend;
pub mod fetch;
pub mod first_record;
pub mod page_cache;
pub mod produce;
mod recorder;
pub mod remote;
pub mod restart;
pub mod sustained;
