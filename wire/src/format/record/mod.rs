//! The records inside a decompressed batch: a fast check for produce requests (`walk`), and full
//! decoding for readers (`records`). `unpack` reads batches as they are stored.

mod walk;

use super::batch::{BatchHeader, TimestampType};
use super::varint::{self, VarintError};

pub(super) use self::walk::{Source, is_canonical, walk_source};

/// A defect in a record, or in the record count.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RecordFault {
    #[error("the data ends inside it")]
    Truncated,
    #[error("a varint is longer than its type allows")]
    Varint,
    #[error("its length {length} is negative")]
    Length { length: i32 },
    #[error("a field has the length {length}, but only -1 stands for null")]
    FieldLength { length: i32 },
    #[error("it declares {declared} bytes and has {actual}")]
    LengthMismatch { declared: u64, actual: u64 },
    #[error("its offset delta is {got}, expected {want}")]
    OffsetDelta { want: i32, got: i32 },
    #[error("it declares {count} headers, which cannot be in the {room} bytes left")]
    HeaderCount { count: i32, room: u64 },
    #[error("a header has no key")]
    HeaderKey,
    #[error("more bytes follow the last declared record")]
    LeftOver,
    #[error("the batch declares {count} records")]
    Count { count: i32 },
}

impl From<VarintError> for RecordFault {
    fn from(error: VarintError) -> RecordFault {
        match error {
            VarintError::Truncated => RecordFault::Truncated,
            VarintError::TooLong => RecordFault::Varint,
        }
    }
}

/// A defect, and the index of its record in the batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("record {index}: {fault}")]
pub struct RecordError<F: std::error::Error = RecordFault> {
    pub index: i32,
    pub fault: F,
}

/// The timestamps and null keys that `walk` found in a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecordSummary {
    /// The greatest timestamp of a record in ms since 1970, or -1 if none has a timestamp.
    pub max_timestamp: i64,
    /// The smallest timestamp of a record, or i64::MAX if none has a timestamp.
    pub min_timestamp: i64,
    /// Offset delta of the first record with the greatest timestamp, or 0 if none has a timestamp.
    pub offset_delta_of_max: i32,
    /// Offset delta of the first record without a key.
    pub first_null_key: Option<i32>,
}

/// Checks the `count` records of an uncompressed batch: exact lengths, consecutive offset deltas
/// from 0, and no trailing bytes. Does not allocate.
#[inline]
pub fn walk(records: &[u8], count: i32, base_timestamp: i64) -> Result<RecordSummary, RecordError> {
    walk_source(&mut { records }, count, base_timestamp)
}

/// One record, borrowed from its batch. A null key or value is None, which differs from empty.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Record<'a> {
    pub offset: i64,
    pub timestamp: i64,
    /// The producer's sequence number, or -1 if the batch has none.
    pub sequence: i32,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: Headers<'a>,
}

/// Iterates over a record's headers, which were validated with the record. Keys may repeat.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Headers<'a> {
    rest: &'a [u8],
    left: i32,
}

impl Headers<'_> {
    /// Messages older than record batches have no headers.
    pub(super) const NONE: Headers<'static> = Headers { rest: &[], left: 0 };
}

/// One header of a record. The key is UTF-8 by convention only, so it is kept as bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Header<'a> {
    pub key: &'a [u8],
    pub value: Option<&'a [u8]>,
}

impl<'a> Iterator for Headers<'a> {
    type Item = Header<'a>;

    #[inline]
    fn next(&mut self) -> Option<Header<'a>> {
        if self.left <= 0 {
            return None;
        }
        self.left -= 1;
        let mut reader = Reader { rest: self.rest };
        let header = reader.header().ok()?;
        self.rest = reader.rest;
        Some(header)
    }
}

/// A cursor over the fields of a record.
struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    #[inline(always)]
    fn take(&mut self, len: usize) -> Result<&'a [u8], RecordFault> {
        let (taken, rest) = self.rest.split_at_checked(len).ok_or(RecordFault::Truncated)?;
        self.rest = rest;
        Ok(taken)
    }

    #[inline(always)]
    fn varint(&mut self) -> Result<i32, RecordFault> {
        let (value, len) = varint::decode_i32(self.rest)?;
        self.take(len)?;
        Ok(value)
    }

    #[inline(always)]
    fn varlong(&mut self) -> Result<i64, RecordFault> {
        let (value, len) = varint::decode_i64(self.rest)?;
        self.take(len)?;
        Ok(value)
    }

    /// Reads a length-prefixed field. Any negative length means null.
    #[inline(always)]
    fn bytes(&mut self) -> Result<Option<&'a [u8]>, RecordFault> {
        match usize::try_from(self.varint()?) {
            Ok(len) => self.take(len).map(Some),
            Err(_) => Ok(None),
        }
    }

    #[inline(always)]
    fn header(&mut self) -> Result<Header<'a>, RecordFault> {
        let key = self.bytes()?.ok_or(RecordFault::HeaderKey)?;
        Ok(Header { key, value: self.bytes()? })
    }

    #[inline(always)]
    fn headers(&mut self) -> Result<Headers<'a>, RecordFault> {
        let count = self.varint()?;
        let room = self.rest.len() as u64;
        if count < 0 || count as u64 > room {
            return Err(RecordFault::HeaderCount { count, room });
        }
        let headers = Headers { rest: self.rest, left: count };
        for _ in 0..count {
            self.header()?;
        }
        Ok(headers)
    }
}

/// Decodes the records of a batch one by one. It ends after the first error.
#[derive(Clone, Debug)]
pub struct Records<'a> {
    rest: &'a [u8],
    header: BatchHeader,
    index: i32,
    done: bool,
}

/// Decodes the decompressed records of the batch with this header. Compaction may have left gaps
/// between their offsets.
#[inline]
pub fn records<'a>(payload: &'a [u8], header: &BatchHeader) -> Records<'a> {
    Records { rest: payload, header: *header, index: 0, done: false }
}

impl<'a> Records<'a> {
    #[inline]
    fn read(&mut self) -> Result<Option<Record<'a>>, RecordFault> {
        let count = self.header.records_count;
        if count < 0 {
            return Err(RecordFault::Count { count });
        }
        if self.index == count {
            return if self.rest.is_empty() { Ok(None) } else { Err(RecordFault::LeftOver) };
        }
        decode_record(split_body(&mut self.rest)?, &self.header).map(Some)
    }
}

/// Removes the first record from `records`, and returns it without its length.
#[inline(always)]
pub(super) fn split_body<'a>(records: &mut &'a [u8]) -> Result<&'a [u8], RecordFault> {
    let mut reader = Reader { rest: records };
    let length = reader.varint()?;
    let len = usize::try_from(length).map_err(|_| RecordFault::Length { length })?;
    let body = reader.take(len)?;
    *records = reader.rest;
    Ok(body)
}

#[inline]
pub(super) fn decode_record<'a>(
    body: &'a [u8],
    header: &BatchHeader,
) -> Result<Record<'a>, RecordFault> {
    let mut reader = Reader { rest: body };
    reader.take(1)?; // the record's attributes, of which Kafka defines none
    let timestamp_delta = reader.varlong()?;
    let offset_delta = reader.varint()?;
    let key = reader.bytes()?;
    let value = reader.bytes()?;
    let headers = reader.headers()?;
    if !reader.rest.is_empty() {
        let declared = body.len() as u64;
        let actual = declared - reader.rest.len() as u64;
        return Err(RecordFault::LengthMismatch { declared, actual });
    }
    let timestamp = match header.timestamp_type() {
        TimestampType::LogAppendTime => header.max_timestamp,
        _ => header.base_timestamp.wrapping_add(timestamp_delta),
    };
    Ok(Record {
        offset: header.base_offset.saturating_add(i64::from(offset_delta)),
        timestamp,
        sequence: header.sequence_at(offset_delta),
        key,
        value,
        headers,
    })
}

impl<'a> Iterator for Records<'a> {
    type Item = Result<Record<'a>, RecordError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.done {
            return None;
        }
        let index = self.index;
        match self.read() {
            Ok(Some(record)) => {
                self.index += 1;
                Some(Ok(record))
            }
            Ok(None) => {
                self.done = true;
                None
            }
            Err(fault) => {
                self.done = true;
                Some(Err(RecordError { index, fault }))
            }
        }
    }
}
