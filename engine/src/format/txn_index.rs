//! The entries of `.txnindex` files, which list the aborted transactions of a segment.
//!
//! Such a file has no checksum, and a segment without aborts has none. So a log with transactions
//! also has the file `ringlog-txnindex-crcs`, by which recovery notices lost entries. Its layout is
//! that of Kafka's checkpoint files, but Kafka ignores a file of this name.
//!
//! ```text
//! 0                           version
//! 1                           number of rows
//! <base> <log bytes> <crc>    one row for each sealed segment
//! ```

use std::fmt::Write;

use super::checkpoint::{TextError, columns, parse_rows, rows_head};
use super::checksum::crc32c;

pub const CHECKSUMS_FILE: &str = "ringlog-txnindex-crcs";

pub const TXN_ENTRY_LEN: usize = 34;
const VERSION: i16 = 0;

/// One aborted transaction of one producer in one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AbortedTxn {
    pub producer_id: i64,
    /// Offset of the transaction's first record, which may be in an earlier segment.
    pub first_offset: i64,
    /// Offset of the marker that aborted the transaction.
    pub last_offset: i64,
    /// The last stable offset once the marker was written. Every transaction below it had ended.
    pub last_stable_offset: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("unknown version {0}, expected 0")]
pub struct TxnVersion(pub i16);

impl AbortedTxn {
    pub fn encode(self) -> [u8; TXN_ENTRY_LEN] {
        let mut bytes = [0; TXN_ENTRY_LEN];
        let columns =
            [self.producer_id, self.first_offset, self.last_offset, self.last_stable_offset];
        let (version, rest) = bytes.split_at_mut(2);
        version.copy_from_slice(&VERSION.to_be_bytes());
        for (field, column) in rest.as_chunks_mut::<8>().0.iter_mut().zip(columns) {
            *field = column.to_be_bytes();
        }
        bytes
    }

    pub fn decode(bytes: &[u8; TXN_ENTRY_LEN]) -> Result<AbortedTxn, TxnVersion> {
        let [v0, v1, columns @ ..] = bytes;
        let version = i16::from_be_bytes([*v0, *v1]);
        if version != VERSION {
            return Err(TxnVersion(version));
        }
        let mut columns =
            columns.as_chunks::<8>().0.iter().map(|column| i64::from_be_bytes(*column));
        let mut next = || columns.next().unwrap_or_default(); // there are four
        Ok(AbortedTxn {
            producer_id: next(),
            first_offset: next(),
            last_offset: next(),
            last_stable_offset: next(),
        })
    }
}

/// Iterates over the entries in `bytes`. An incomplete last entry is ignored.
pub fn entries(bytes: &[u8]) -> impl Iterator<Item = Result<AbortedTxn, TxnVersion>> + '_ {
    bytes.as_chunks().0.iter().map(AbortedTxn::decode)
}

/// The contents of a file with these entries.
pub(crate) fn render(entries: &[AbortedTxn]) -> Vec<u8> {
    entries.iter().flat_map(|entry| entry.encode()).collect()
}

/// The CRC-32C of a file with these entries. It is 0 for none.
pub(crate) fn checksum(entries: &[AbortedTxn]) -> u32 {
    crc32c(&render(entries))
}

/// The checksum of a segment's `.txnindex`. It holds only for a `.log` of this size, because
/// programs that do not know the row may append to the segment or compact it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TxnIndexChecksum {
    pub base: i64,
    pub log_bytes: u64,
    pub crc: u32,
}

pub(crate) fn parse_checksums(bytes: &[u8]) -> Result<Vec<TxnIndexChecksum>, TextError> {
    parse_rows(bytes, "base offset, size of the log and checksum", |line| {
        let [base, log_bytes, crc] = columns(line)?;
        let (base, log_bytes) = (base.parse().ok()?, log_bytes.parse().ok()?);
        Some(TxnIndexChecksum { base, log_bytes, crc: crc.parse().ok()? })
    })
}

pub fn render_checksums(rows: &[TxnIndexChecksum]) -> String {
    let mut text = rows_head(rows.len());
    for TxnIndexChecksum { base, log_bytes, crc } in rows {
        let _ = writeln!(text, "{base} {log_bytes} {crc}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_vector_of_the_specification() {
        let txn = AbortedTxn {
            producer_id: 4000,
            first_offset: 100,
            last_offset: 103,
            last_stable_offset: 104,
        };
        let bytes = txn.encode();
        assert_eq!(bytes[..10], [0, 0, 0, 0, 0, 0, 0, 0, 0x0f, 0xa0]);
        assert_eq!(bytes[17..34], *b"\x64\0\0\0\0\0\0\0\x67\0\0\0\0\0\0\0\x68");
        assert_eq!(entries(&[&bytes[..], &bytes[..33]].concat()).collect::<Vec<_>>(), [Ok(txn)]);
        let mut newer = bytes;
        newer[1] = 1;
        assert_eq!(AbortedTxn::decode(&newer), Err(TxnVersion(1)));
    }
}
