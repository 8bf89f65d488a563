//! `ringlog-bench` as people run it, with loads so small that the results mean nothing.

mod answers;
mod checks;
mod cores;
mod drives;
mod experiments;
mod flush;
mod kafka;
mod load;
#[path = "../../../tests/support/needs.rs"]
mod needs;
mod neighbours;
#[path = "../../../tests/support/process.rs"]
#[allow(dead_code, reason = "these tests use their part of it")]
mod process;
mod remote;
mod results;
mod security;
mod shapes;
mod smoke;
mod soak_verdicts;
mod transactions;
mod usage;
#[path = "../../../tests/support/wait.rs"]
#[allow(dead_code, reason = "these tests use their part of it")]
mod wait;
mod workloads;
