//! One server with several data directories, on the simulated machine: where partitions go, what a
//! start refuses, what a failed directory takes offline, and what a crash leaves of topics and
//! checkpoints.

mod adoption;
mod batches;
mod checkpoints;
mod crash;
mod epochs;
mod failing;
mod harness;
mod journals;
mod places;
mod returning;
mod topic_file;
