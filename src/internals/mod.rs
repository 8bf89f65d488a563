//! Entry points for this repository's tests and fuzzers, behind the feature `unstable-internals`.

pub mod json_input;
pub mod login;
pub mod remote_journal;
pub mod simulation;
