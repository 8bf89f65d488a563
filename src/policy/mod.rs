//! Decisions as pure functions of a state, a configuration and the time: when to write, flush,
//! roll, ack or delete, and which shard owns a partition.
//!
//! There is no I/O here and no clock. `log` and `shard` carry the decisions out.

pub mod ack;
pub mod admit;
pub mod compaction;
pub mod company;
pub mod flush;
pub mod group;
pub mod place;
pub mod prealloc;
pub mod retention;
pub mod roll;
// Nothing uses this module. It stays because version 0.2.0 exported it.
#[doc(hidden)]
pub mod trials;
pub mod units;

pub use flush::FlushPolicy;
#[doc(hidden)]
pub use prealloc as ahead;
