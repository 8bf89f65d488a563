//! The timed loops of the microbenchmarks: one operation each, without a server.

pub mod checksum;
pub mod lookup;
pub mod receive;
pub mod validation;
