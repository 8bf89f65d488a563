//! Validates a produced batch, in the same order and with the same error codes as Kafka.
//!
//! As in Kafka, the batch is changed only to correct its maximum timestamp or to set the append
//! time. `log::producers` checks sequence numbers later.

use super::batch::{
    self, ATTRIBUTES, BatchError, BatchHeader, Codec, NO_TIMESTAMP, RECORDS, TimestampType,
};
use super::codec::{CodecError, Decompressor, Workspace};
use super::record::{self, RecordError, RecordFault, RecordSummary, Source};
use super::varint;
use crate::errors::ErrorCode;

#[doc(hidden)]
pub use crate::compat::validate::*;

/// Whether compressed batches are decompressed to check their records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Depth {
    /// Every record is checked, as in Kafka.
    Deep,
    /// Only header and CRC are checked. The maximum timestamp in the header may then be wrong.
    Records,
}

/// The topic's and the server's limits for a batch, and the current time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchLimits {
    /// The setting `max.message.bytes`: length of the whole stored batch, with its header.
    pub message_bytes_max: usize,
    pub depth: Depth,
    /// The maximum decompressed size of a batch, which guards against decompression bombs.
    pub decompressed_bytes_max: u64,
    /// The current time in ms since 1970.
    pub now_ms: i64,
    /// The setting `message.timestamp.before.max.ms`.
    pub timestamp_before_max_ms: i64,
    /// The setting `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// True if `message.timestamp.type` is LogAppendTime. Each record then gets the time `now_ms`.
    pub log_append_time: bool,
    /// True if the topic is compacted. Each record then needs a key.
    pub key_required: bool,
}

/// Buffers for checking compressed batches, reused across batches.
#[derive(Debug)]
pub struct Scratch {
    window: Box<[u8]>,
    pub(super) workspace: Workspace,
    decompressed_bytes: u64,
}

/// Size of the decompression window, in bytes.
const WINDOW_LEN: usize = 64 * 1024;

impl Scratch {
    #[inline]
    pub fn new() -> Scratch {
        Scratch {
            window: vec![0; WINDOW_LEN].into_boxed_slice(),
            workspace: Workspace::new(),
            decompressed_bytes: 0,
        }
    }

    /// Returns the size of the records that checks have decompressed since the last call.
    #[doc(hidden)]
    pub fn take_decompressed_bytes(&mut self) -> u64 {
        std::mem::take(&mut self.decompressed_bytes)
    }
}

impl Default for Scratch {
    fn default() -> Scratch {
        Scratch::new()
    }
}

/// A batch that passed validation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Checked {
    /// The header after corrections.
    pub header: BatchHeader,
    /// Offset delta of the first record with the maximum timestamp. It is that of the last record
    /// if the records were not read, or if all have the same append time.
    pub offset_delta_of_max: i32,
    /// True if the header was changed: the maximum timestamp, its type and the CRC.
    pub rewritten: bool,
}

/// Why a batch was rejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum InvalidBatch {
    #[error("not a valid record batch: {0}")]
    NoBatch(BatchError),
    #[error("more bytes follow the batch")]
    SeveralBatches,
    #[error("base offset {0}: a producer must send 0")]
    BaseOffset(i64),
    #[error("the batch has {len} bytes, max.message.bytes allows {max}")]
    TooLarge { len: usize, max: usize },
    /// The batch exceeds the limit only after recompression.
    #[error(
        "with compression.type {} the batch has {len} bytes, max.message.bytes allows {max}",
        codec.name()
    )]
    StoredTooLarge { codec: Codec, len: usize, max: usize },
    #[error("{} could not compress the batch", codec.name())]
    Compress { codec: Codec },
    #[error("{0}")]
    Corrupt(BatchError),
    #[error("invalid counts: {records_count} records, last offset delta {last_offset_delta}")]
    Count { records_count: i32, last_offset_delta: i32 },
    #[error("a producer may not send control batches")]
    Control,
    #[error("producer id {producer_id} without a sequence number")]
    NoSequence { producer_id: i64 },
    #[error("a producer may not mark timestamps as append time")]
    AppendTimeBit,
    #[error("{0}")]
    Codec(CodecError),
    #[error("{0}")]
    Record(RecordError),
    #[error(
        "record {index} has no key, and the topic is compacted: every record needs one (`ringlog \
         produce --key-separator`)"
    )]
    NoKey { index: i32 },
    #[error(
        "timestamp {timestamp} is too far from the server's time {now_ms}: the topic's limits are \
         message.timestamp.before.max.ms and message.timestamp.after.max.ms"
    )]
    Timestamp { timestamp: i64, now_ms: i64 },
}

impl InvalidBatch {
    pub fn code(&self) -> ErrorCode {
        match self {
            InvalidBatch::Corrupt(_) => ErrorCode::CorruptMessage,
            InvalidBatch::TooLarge { .. } | InvalidBatch::StoredTooLarge { .. } => {
                ErrorCode::MessageTooLarge
            }
            InvalidBatch::Compress { .. } => ErrorCode::UnknownServerError,
            InvalidBatch::AppendTimeBit | InvalidBatch::Timestamp { .. } => {
                ErrorCode::InvalidTimestamp
            }
            // Kafka has no such limit. This code makes a producer split the batch and retry.
            InvalidBatch::Codec(CodecError::TooLarge { .. }) => ErrorCode::MessageTooLarge,
            // Kafka returns UNKNOWN_SERVER_ERROR for these two, although the batch is at fault.
            // Producers retry neither code.
            InvalidBatch::Codec(CodecError::Unknown { .. }) => {
                ErrorCode::UnsupportedCompressionType
            }
            InvalidBatch::Codec(CodecError::Broken { .. }) => ErrorCode::InvalidRecord,
            InvalidBatch::NoBatch(_)
            | InvalidBatch::SeveralBatches
            | InvalidBatch::BaseOffset(_)
            | InvalidBatch::Count { .. }
            | InvalidBatch::Control
            | InvalidBatch::NoSequence { .. }
            | InvalidBatch::Record(_)
            | InvalidBatch::NoKey { .. } => ErrorCode::InvalidRecord,
        }
    }
}

/// Checks `bytes`, which must be exactly one batch, and corrects its maximum timestamp. Allocates
/// nothing for an uncompressed batch.
pub fn check_produce(
    bytes: &mut [u8],
    limits: &BatchLimits,
    scratch: &mut Scratch,
) -> Result<Checked, InvalidBatch> {
    let header = check_envelope(bytes, limits)?;
    check_header(&header)?;
    let codec = header.codec().ok_or(CodecError::Unknown { id: header.attributes.codec_id() });
    let codec = codec.map_err(InvalidBatch::Codec)?;
    let payload = bytes.get(RECORDS..).unwrap_or_default();
    let walked = match (codec, limits.depth) {
        (Codec::None, _) => record::walk(payload, header.records_count, header.base_timestamp)
            .map_err(InvalidBatch::Record)?,
        (_, Depth::Deep) => walk_compressed(codec, payload, &header, limits, scratch)?,
        (_, Depth::Records) => summary_from_header(&header),
    };
    // The order matters: if a timestamp is wrong and a key is missing, Kafka reports the timestamp.
    if !limits.log_append_time {
        check_times(&walked, limits)?;
    }
    if let (Some(index), true) = (walked.first_null_key, limits.key_required) {
        return Err(InvalidBatch::NoKey { index });
    }
    if limits.log_append_time {
        let walked = RecordSummary { max_timestamp: limits.now_ms, ..walked };
        return fix_max_timestamp(bytes, header, TimestampType::LogAppendTime, &walked);
    }
    fix_max_timestamp(bytes, header, TimestampType::CreateTime, &walked)
}

/// Checks that the bytes are exactly one batch, within the size limit, with a matching CRC.
fn check_envelope(bytes: &[u8], limits: &BatchLimits) -> Result<BatchHeader, InvalidBatch> {
    let header = batch::parse_header(bytes).map_err(|error| match error {
        BatchError::NeedMore { .. } | BatchError::Legacy { .. } => InvalidBatch::NoBatch(error),
        _ => InvalidBatch::Corrupt(error),
    })?;
    let (have, need) = (bytes.len(), header.total_len());
    if have < need {
        return Err(InvalidBatch::NoBatch(BatchError::NeedMore { have, need }));
    }
    if have > need {
        return Err(InvalidBatch::SeveralBatches);
    }
    if header.base_offset != 0 {
        return Err(InvalidBatch::BaseOffset(header.base_offset));
    }
    if need > limits.message_bytes_max {
        return Err(InvalidBatch::TooLarge { len: need, max: limits.message_bytes_max });
    }
    batch::check_crc(bytes, &header).map_err(InvalidBatch::Corrupt)?;
    Ok(header)
}

fn check_header(header: &BatchHeader) -> Result<(), InvalidBatch> {
    let (records_count, last_offset_delta) = (header.records_count, header.last_offset_delta);
    if records_count <= 0 || i64::from(last_offset_delta) + 1 != i64::from(records_count) {
        return Err(InvalidBatch::Count { records_count, last_offset_delta });
    }
    if header.is_control() {
        return Err(InvalidBatch::Control);
    }
    if header.has_producer() && header.base_sequence < 0 {
        return Err(InvalidBatch::NoSequence { producer_id: header.producer_id });
    }
    // Only the server may set LogAppendTime. (Kafka accepts the bit on CreateTime topics.)
    match header.timestamp_type() {
        TimestampType::LogAppendTime => Err(InvalidBatch::AppendTimeBit),
        TimestampType::CreateTime | TimestampType::NoTimestamp => Ok(()),
    }
}

/// Takes the timestamps from the header, for a batch whose records are not read.
fn summary_from_header(header: &BatchHeader) -> RecordSummary {
    let times = [header.base_timestamp, header.max_timestamp];
    let stamped = times.into_iter().filter(|timestamp| *timestamp != NO_TIMESTAMP);
    RecordSummary {
        max_timestamp: header.max_timestamp,
        min_timestamp: stamped.min().unwrap_or(i64::MAX),
        offset_delta_of_max: header.last_offset_delta,
        first_null_key: None,
    }
}

fn check_times(walked: &RecordSummary, limits: &BatchLimits) -> Result<(), InvalidBatch> {
    let now_ms = limits.now_ms;
    let (min, max) = (walked.min_timestamp, walked.max_timestamp);
    if min != i64::MAX && now_ms.saturating_sub(min) > limits.timestamp_before_max_ms {
        return Err(InvalidBatch::Timestamp { timestamp: min, now_ms });
    }
    if max != NO_TIMESTAMP && max.saturating_sub(now_ms) > limits.timestamp_after_max_ms {
        return Err(InvalidBatch::Timestamp { timestamp: max, now_ms });
    }
    Ok(())
}

/// Corrects the header's maximum timestamp and its type, on which the time index and retention
/// rely.
fn fix_max_timestamp(
    bytes: &mut [u8],
    header: BatchHeader,
    timestamp_type: TimestampType,
    walked: &RecordSummary,
) -> Result<Checked, InvalidBatch> {
    let max_timestamp = walked.max_timestamp;
    let rewritten =
        header.timestamp_type() != timestamp_type || header.max_timestamp != max_timestamp;
    let offset_delta_of_max = match timestamp_type {
        TimestampType::LogAppendTime => header.last_offset_delta,
        _ => walked.offset_delta_of_max,
    };
    if !rewritten {
        return Ok(Checked { header, offset_delta_of_max, rewritten });
    }
    batch::set_max_timestamp(bytes, timestamp_type, max_timestamp)
        .map_err(InvalidBatch::Corrupt)?;
    let header = batch::parse_header(bytes).map_err(InvalidBatch::Corrupt)?;
    Ok(Checked { header, offset_delta_of_max, rewritten })
}

fn walk_compressed(
    codec: Codec,
    payload: &[u8],
    header: &BatchHeader,
    limits: &BatchLimits,
    scratch: &mut Scratch,
) -> Result<RecordSummary, InvalidBatch> {
    let bytes_max = limits.decompressed_bytes_max;
    let decoder = Decompressor::new(codec, payload, bytes_max, &mut scratch.workspace);
    let mut source = StreamSource {
        decoder: decoder.map_err(InvalidBatch::Codec)?,
        window: &mut scratch.window,
        begin: 0,
        end: 0,
        taken: 0,
    };
    let walked = record::walk_source(&mut source, header.records_count, header.base_timestamp);
    scratch.decompressed_bytes += source.taken;
    walked.map_err(|RecordError { index, fault }| match fault {
        StreamFault::Record(fault) => InvalidBatch::Record(RecordError { index, fault }),
        StreamFault::Codec(error) => InvalidBatch::Codec(error),
    })
}

/// A defect in the compressed data or in the decompressed records.
#[derive(Debug, thiserror::Error)]
enum StreamFault {
    #[error(transparent)]
    Record(#[from] RecordFault),
    #[error(transparent)]
    Codec(#[from] CodecError),
}

/// Decompresses a batch for `record::walk_source`, a window at a time.
struct StreamSource<'a> {
    decoder: Decompressor<'a>,
    window: &'a mut [u8],
    /// `begin..end` is the part of the window that is decompressed and not read yet.
    begin: usize,
    end: usize,
    /// Number of bytes that were read or skipped so far.
    taken: u64,
}

impl StreamSource<'_> {
    /// Peeks at the next `want` bytes or more, or at all that remain.
    fn peek(&mut self, want: usize) -> Result<&[u8], CodecError> {
        while self.end - self.begin < want {
            if self.fill()? == 0 {
                break;
            }
        }
        Ok(self.window.get(self.begin..self.end).unwrap_or_default())
    }

    fn fill(&mut self) -> Result<usize, CodecError> {
        if self.begin > 0 {
            self.window.copy_within(self.begin..self.end, 0);
            self.end -= self.begin;
            self.begin = 0;
        }
        let len = self.decoder.read_some(self.window.get_mut(self.end..).unwrap_or_default())?;
        self.end += len;
        Ok(len)
    }

    fn advance(&mut self, len: usize) {
        self.begin += len;
        self.taken += len as u64;
    }
}

impl Source for StreamSource<'_> {
    type Error = StreamFault;

    fn varint(&mut self) -> Result<i32, StreamFault> {
        let bytes = self.peek(varint::VARINT_LEN_MAX)?;
        let (value, len) = varint::decode_i32(bytes).map_err(RecordFault::from)?;
        self.advance(len);
        Ok(value)
    }

    fn varlong(&mut self) -> Result<i64, StreamFault> {
        let bytes = self.peek(varint::VARLONG_LEN_MAX)?;
        let (value, len) = varint::decode_i64(bytes).map_err(RecordFault::from)?;
        self.advance(len);
        Ok(value)
    }

    fn skip(&mut self, len: u64) -> Result<(), StreamFault> {
        let mut left = len;
        while left > 0 {
            let available = self.peek(1)?.len();
            if available == 0 {
                return Err(RecordFault::Truncated.into());
            }
            let step = left.min(available as u64) as usize;
            self.advance(step);
            left -= step as u64;
        }
        Ok(())
    }

    fn taken(&self) -> u64 {
        self.taken
    }

    fn at_end(&mut self) -> Result<bool, StreamFault> {
        Ok(self.peek(1)?.is_empty())
    }
}

const _: () = assert!(WINDOW_LEN >= varint::VARLONG_LEN_MAX && ATTRIBUTES < RECORDS);
