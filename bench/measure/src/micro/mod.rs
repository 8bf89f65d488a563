//! The timed loops of the microbenchmarks: one operation each, without a server.

pub mod receive;
pub mod validation;
