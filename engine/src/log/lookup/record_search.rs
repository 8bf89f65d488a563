//! The last step of a lookup by time: it decodes batches to find a record. It owns their bytes and
//! needs no log, so another thread can run it.

use crate::format::batch::{BatchError, BatchHeader, Codec};
use crate::format::codec::CodecError;
use crate::format::stored;
use crate::format::unpack::{UnpackError, UnpackFault, Unpacker};
use crate::types::{Offset, WallMs};

/// A search decodes at least this much of a batch, whatever the server's limit for appends is now.
pub(crate) const DECODED_BYTES_MIN: u64 = 64 << 20;

/// The record that a lookup by time has found.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct TimeMatch {
    pub offset: Offset,
    pub timestamp: WallMs,
    /// The leader epoch of its batch, or -1.
    pub leader_epoch: i32,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum UnreadableBatch {
    #[error("{0}")]
    Damaged(BatchError),
    /// The checksum is valid, but the records cannot be decoded.
    #[error("{0}")]
    Records(UnpackError),
}

pub(crate) type SearchResult = Result<Option<TimeMatch>, UnreadableBatch>;

#[derive(Debug)]
pub(crate) struct RecordSearch {
    pub bytes: Vec<u8>,
    /// The bytes are consecutive batches with a verified checksum, and not one unverified batch.
    pub is_span: bool,
    /// Records before this offset are deleted.
    pub start: Offset,
    pub target: WallMs,
    /// The search wants the greatest timestamp that reaches `target`, and not the first.
    pub wants_max: bool,
}

impl RecordSearch {
    pub fn is_compressed(&self) -> bool {
        stored::scan(&self.bytes).any(|batch| batch.header.codec() != Some(Codec::None))
    }

    pub fn run(&self, decoded_bytes_max: u64) -> SearchResult {
        let mut unpacker = Unpacker::new(decoded_bytes_max);
        if !self.is_span {
            let header = stored::verify(&self.bytes).map_err(UnreadableBatch::Damaged)?;
            return self
                .in_batch(&mut unpacker, &self.bytes, &header)
                .map_err(UnreadableBatch::Records);
        }
        let mut found = stored::scan(&self.bytes).filter_map(|batch| {
            let header = &batch.header;
            let is_older = !self.wants_max && header.max_timestamp < self.target;
            if is_older || header.last_offset() < self.start.get() {
                None
            } else if self.wants_max
                && header.base_offset >= self.start.get()
                && !header.is_legacy()
            {
                self.by_header(header)
            } else {
                self.in_batch(&mut unpacker, batch.bytes, header).ok()?
            }
        });
        Ok(if self.wants_max { found.max_by_key(|one| one.timestamp) } else { found.next() })
    }

    fn in_batch(
        &self,
        unpacker: &mut Unpacker,
        bytes: &[u8],
        header: &BatchHeader,
    ) -> Result<Option<TimeMatch>, UnpackError> {
        self.decode(unpacker, bytes, header).or_else(|error| match error.fault {
            // The batch was stored under a higher limit. A consumer must not skip it.
            UnpackFault::Codec(CodecError::TooLarge { .. }) => Ok(self.by_header(header)),
            _ => Err(error),
        })
    }

    /// The batch's first undeleted offset, with the greatest of its timestamps.
    fn by_header(&self, header: &BatchHeader) -> Option<TimeMatch> {
        let offset = Offset::new(header.base_offset)?.max(self.start);
        Some(TimeMatch {
            offset,
            timestamp: header.max_timestamp,
            leader_epoch: header.leader_epoch,
        })
    }

    fn decode(
        &self,
        unpacker: &mut Unpacker,
        bytes: &[u8],
        header: &BatchHeader,
    ) -> Result<Option<TimeMatch>, UnpackError> {
        let (mut records, mut found) = (unpacker.open_bytes(bytes, header)?, None::<TimeMatch>);
        while let Some(unpacked) = records.next() {
            let record = unpacked?.record;
            let (timestamp, leader_epoch) = (record.timestamp, header.leader_epoch);
            if let Some(offset) = Offset::new(record.offset).filter(|offset| *offset >= self.start)
                && found.map_or(timestamp >= self.target, |found| timestamp > found.timestamp)
            {
                found = Some(TimeMatch { offset, timestamp, leader_epoch });
                if !self.wants_max {
                    break;
                }
            }
        }
        Ok(found)
    }
}
