//! The parts of `ringlog-bench` that run during a trial: its clients, its baselines and its meters.
//! They are a crate of their own so that only they are optimised, which shortens the build.
//!
//! **This crate is no API,** and may change in any version.

#![deny(clippy::print_stdout, clippy::print_stderr)]

#[macro_use]
mod stderr;

pub mod ceiling;
pub mod drivers;
pub mod load;
pub mod machine;
pub mod metrics;
pub mod micro;
pub mod server;
pub mod stats;
pub mod sys;
pub mod text;

#[cfg(test)]
#[path = "../../../tests/support/needs.rs"]
mod needs;
