//! `ringlog-bench` as people run it, with loads so small that the results mean nothing.

mod answers;
mod compat;
mod cores;
mod drives;
mod experiments;
mod flush;
mod kafka;
mod neighbours;
mod remote;
mod security;
mod shapes;
mod smoke;
mod transactions;
mod usage;
mod workloads;
