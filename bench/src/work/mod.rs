//! The test harness: the workloads, their setup, and the limits of a run.

pub mod folder;
mod measure;
pub mod task;
pub mod threads;
pub mod workbench;
pub mod write_limit;
