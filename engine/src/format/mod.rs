//! Kafka's on-disk formats: indexes, checkpoints, producer snapshots and file names; and ringlog's
//! journal. Record batches are re-exported from `ringlog-wire`, because clients need them too.
//!
//! This module only encodes and decodes; `log` does the I/O. Input is untrusted: nothing here
//! panics on it or allocates by a length field, and work is bounded by the input's length (for
//! compressed data, by a limit that the caller sets).

#![cfg_attr(not(test), deny(clippy::indexing_slicing, clippy::unwrap_used))]

pub use ringlog_wire::format::{
    batch, builder, checksum, codec, record, reencode, sequence, stored, unpack, validate, varint,
};

pub mod batch_check;
pub mod checkpoint;
pub(crate) mod crc_combine;
pub mod cut_name;
pub mod damage;
pub mod dump;
pub mod identity;
pub mod index;
pub mod journal;
pub mod marker;
pub mod name;
pub mod node_file;
pub mod random;
pub mod remote;
pub mod snapshot;
pub mod txn_index;

/// The size up to which a producer snapshot, a `.txnindex` or a log's list of epochs or damage is
/// read. No limit of the server lets one of them grow that large.
pub const STATE_BYTES_MAX: usize = 1 << 30;

/// Removes the first `N` bytes from `bytes` and returns them.
fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (field, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*field)
}
