//! Reads everything that a `.log` file may hold, in any mix: record batches (magic 2) and legacy
//! messages (magic 0 and 1). Produce requests are parsed by `batch`, which rejects the legacy
//! formats.

use super::batch::{
    self, ATTRIBUTES, BatchError, BatchHeader, LEGACY_LENGTH_MIN, MAGIC_V0, MAGIC_V1,
};
use super::checksum::{Crc32c, crc32c};
use super::legacy;

/// Length of the shortest batch or message, in bytes.
pub const STORED_LEN_MIN: usize = legacy::HEADER_LEN_MIN;

/// Parses the header at the start of `bytes`, of any magic. 61 bytes are always enough. Messages of
/// magic 0 and 1 need fewer, which matters at the end of a file.
#[inline]
pub fn parse_header(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    match batch::parse_header(bytes) {
        Err(BatchError::Legacy { .. }) => parse_message(bytes),
        parsed => parsed,
    }
}

#[cold]
fn parse_message(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    match batch::parse_prefix(bytes)? {
        (length, _) if length < LEGACY_LENGTH_MIN => {
            Err(BatchError::Length { batch_length: length })
        }
        (length, magic @ (MAGIC_V0 | MAGIC_V1)) => legacy::parse_header(bytes, length, magic),
        (_, magic) => Err(BatchError::Magic { magic }),
    }
}

/// Computes the checksum of one complete batch or message.
#[inline]
fn checksum_of(bytes: &[u8], header: &BatchHeader) -> u32 {
    if header.is_legacy() {
        legacy::checksum(bytes)
    } else {
        crc32c(bytes.get(ATTRIBUTES..).unwrap_or_default())
    }
}

impl batch::BatchRef<'_> {
    pub fn crc_ok(&self) -> bool {
        checksum_of(self.bytes, &self.header) == self.header.crc
    }
}

/// An incremental checksum of a batch or legacy message.
#[derive(Debug)]
pub enum Checksum {
    Batch(Box<Crc32c>),
    Message(Box<crc32fast::Hasher>),
}

impl Checksum {
    #[inline]
    pub fn new(header: &BatchHeader) -> Checksum {
        if header.is_legacy() {
            Checksum::Message(Box::default())
        } else {
            Checksum::Batch(Box::default())
        }
    }

    /// Position of the first byte that the checksum covers, from the start of the batch.
    #[inline]
    pub fn from(header: &BatchHeader) -> usize {
        if header.is_legacy() { legacy::CRC_FROM } else { ATTRIBUTES }
    }

    #[inline]
    pub fn update(&mut self, bytes: &[u8]) {
        match self {
            Checksum::Batch(crc) => crc.update(bytes),
            Checksum::Message(crc) => crc.update(bytes),
        }
    }

    #[inline]
    pub fn value(&self) -> u32 {
        match self {
            Checksum::Batch(crc) => crc.value(),
            Checksum::Message(crc) => crc.clone().finalize(),
        }
    }
}

/// Parses the batch or message at the start of `bytes`, and checks its length and checksum.
#[inline]
pub fn verify(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let header = parse_header(bytes)?;
    let computed = checksum_of(batch::whole(bytes, &header)?, &header);
    if computed != header.crc {
        return Err(BatchError::Crc { stored: header.crc, computed });
    }
    Ok(header)
}

/// Scans batches and messages of any magic.
#[inline]
pub fn scan(bytes: &[u8]) -> batch::BatchScan<'_> {
    batch::scan_with(bytes, parse_header)
}

/// A cheap test of whether this header may be real. Resynchronizing after corruption tries every
/// position, and computes a checksum only if this passes.
#[inline]
pub fn plausible(bytes: &[u8], header: &BatchHeader) -> bool {
    let bits_known = if header.is_legacy() {
        legacy::plausible(bytes, header)
    } else {
        header.attributes.0 & !batch::KNOWN_BITS == 0
    };
    bits_known && header.codec().is_some() && batch::counts_possible(header)
}
