//! Tests on the simulated machine, from one log to a whole shard. They are seeded and need nothing
//! of the kernel. The sweeps that cut the power after every step are in `tests/crash/`.

mod compaction;
mod data_dirs;
mod flush_policies;
mod log;
mod recovery;
mod shard;
#[path = "../support/mod.rs"]
mod support;
mod world;
