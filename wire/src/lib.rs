//! ringlog's wire format, without I/O: the protocol's messages, and the Kafka record batches inside
//! them.
//!
//! This crate is for programs that implement the protocol themselves; others use `ringlog-client`.
//! The modules are listed in dependency order.

mod compat;

pub mod errors;
pub mod types;

pub mod format;
pub mod protocol;
