//! Decisions as pure functions of state, configuration and time: when to write, flush, roll, ack or
//! delete, and which shard owns a partition.
//!
//! This module does no I/O and reads no clock. `log` and `shard` act on its decisions.

pub mod ack;
pub mod admit;
pub mod bandwidth;
pub mod compaction;
pub mod flush;
pub mod group;
pub mod group_commit;
pub mod place;
pub mod prealloc;
pub mod retention;
pub mod roll;
pub mod route;
pub mod tiering;
pub mod units;
pub(crate) mod write_behind;

pub use flush::FlushPolicy;
