//! Kafka's record batches, as producers send them and as segments store them.
//!
//! No function here does I/O or reads a clock. Input is untrusted: it never causes a panic or an
//! allocation by a declared size, and work is bounded by its length (for compressed data, by the
//! caller's limit).

#![cfg_attr(not(test), deny(clippy::indexing_slicing, clippy::unwrap_used))]

pub mod batch;
pub mod builder;
pub mod checksum;
pub mod codec;
mod legacy;
pub mod record;
pub mod reencode;
pub mod sequence;
pub mod stored;
pub mod unpack;
pub mod validate;
pub mod varint;
