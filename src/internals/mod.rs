//! Entry points for this repository's tests and fuzzers, behind the feature `unstable-internals`.
//!
//! Everything else that is public stays compatible for ever, so what only they need goes here.

pub mod json_input;
pub mod login;
pub mod remote_journal;
pub mod simulation;
