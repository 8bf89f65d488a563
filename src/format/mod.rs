//! Kafka's formats on disk: record batches, indexes, checkpoints, producer snapshots, file names.
//! Clients need record batches too, so these are in the crate `ringlog-wire`.
//!
//! Everything here turns bytes into values and back, without I/O and without a clock; `log` reads
//! and writes the files. The bytes may be hostile. So nothing here panics on them, or allocates
//! memory only because a number in them asks for it, and work is bounded by their length (for
//! compressed data, by a limit that the caller sets).

#![cfg_attr(not(test), deny(clippy::indexing_slicing, clippy::unwrap_used))]

pub use ringlog_wire::format::{
    batch, builder, checksum, codec, record, reencode, sequence, stored, unpack, validate, varint,
};

pub mod checkpoint;
pub mod cut_name;
pub mod damage;
pub mod dump;
pub mod identity;
pub mod index;
pub(crate) mod journal;
pub mod name;
pub mod node_file;
pub mod snapshot;
pub mod txn_index;
