//! Read-only facts about the host and this process's share of it.

pub mod cgroup;
pub mod cpu;
pub mod kernel;
// Public for `ringlog-bench`.
pub mod mounts;
pub mod topology;
pub mod volume;
