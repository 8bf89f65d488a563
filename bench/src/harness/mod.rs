//! The test harness: the workloads, their setup, and the limits of a run.

mod fixtures;
mod flows;
pub mod repeats;
pub mod scratch_dir;
pub mod testbed;
pub mod threads;
pub mod workload;
pub mod write_limit;
