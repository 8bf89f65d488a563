//! ringlog's wire format, without I/O: the protocol's messages, and the Kafka record batches inside
//! them.
//!
//! This crate is for programs that implement the protocol themselves; others use `ringlog-client`.
//! The modules are listed in dependency order.
//!
//! Items that are hidden from these pages are no API, and may change in any version. Only those
//! that version 0.4.0 exported stay as they are.

mod compat;

pub mod errors;
pub mod types;

pub mod format;
pub mod protocol;
