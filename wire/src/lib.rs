//! ringlog's wire format, without I/O: the protocol's messages, and the Kafka record batches inside
//! them.
//!
//! The modules are listed in dependency order.
//!
//! **This crate is no API, and may change in any version.**

pub mod errors;
pub mod types;

pub mod format;
pub mod protocol;
