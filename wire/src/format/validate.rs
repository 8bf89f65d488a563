//! Validates a produced batch, in the same order and with the same error codes as Kafka.
//!
//! As in Kafka, the batch is changed only to correct its maximum timestamp or to set the append
//! time. `log::producers` checks sequence numbers later.

use super::batch::{self, BatchError, BatchHeader, Codec, NO_TIMESTAMP, RECORDS, TimestampType};
use super::codec::{CodecError, Decompressor, Origin, Workspace};
use super::record::{RecordError, RecordFault, RecordSummary, Source, walk, walk_source};
use crate::errors::ErrorCode;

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
    workspace: Workspace,
    decompressed_bytes: u64,
}

impl Scratch {
    pub fn new() -> Scratch {
        Scratch { workspace: Workspace::new(), decompressed_bytes: 0 }
    }

    /// Returns the size of the records that checks have decompressed since the last call.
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
            InvalidBatch::Codec(CodecError::Broken { .. } | CodecError::Unreadable { .. }) => {
                ErrorCode::InvalidRecord
            }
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
    let (header, summary) = check_batch(bytes, limits, scratch, None)?;
    fix_max_timestamp(bytes, header, limits, &summary)
}

/// Makes all checks, and changes nothing. Records that it decompresses are appended to `copy`.
#[inline(always)]
pub(super) fn check_batch(
    bytes: &[u8],
    limits: &BatchLimits,
    scratch: &mut Scratch,
    copy: Option<&mut Vec<u8>>,
) -> Result<(BatchHeader, RecordSummary), InvalidBatch> {
    let header = check_envelope(bytes, limits)?;
    check_header(&header)?;
    let codec = header.codec().ok_or(CodecError::Unknown { id: header.attributes.codec_id() });
    let codec = codec.map_err(InvalidBatch::Codec)?;
    let payload = bytes.get(RECORDS..).unwrap_or_default();
    let walked = match (codec, limits.depth) {
        (Codec::None, _) => walk(payload, header.records_count, header.base_timestamp)
            .map_err(InvalidBatch::Record)?,
        (_, Depth::Deep) => walk_compressed(codec, payload, &header, limits, scratch, copy)?,
        (_, Depth::Records) => summary_from_header(&header),
    };
    // The order matters: if a timestamp is wrong and a key is missing, Kafka reports the timestamp.
    if !limits.log_append_time {
        check_times(&walked, limits)?;
    }
    if let (Some(index), true) = (walked.first_null_key, limits.key_required) {
        return Err(InvalidBatch::NoKey { index });
    }
    Ok((header, walked))
}

/// Checks that the bytes are exactly one batch, within the size limit, with a matching CRC.
#[inline(always)]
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

#[inline(always)]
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
#[inline(always)]
pub(super) fn fix_max_timestamp(
    bytes: &mut [u8],
    header: BatchHeader,
    limits: &BatchLimits,
    walked: &RecordSummary,
) -> Result<Checked, InvalidBatch> {
    let (timestamp_type, max_timestamp, offset_delta_of_max) = if limits.log_append_time {
        (TimestampType::LogAppendTime, limits.now_ms, header.last_offset_delta)
    } else {
        (TimestampType::CreateTime, walked.max_timestamp, walked.offset_delta_of_max)
    };
    let rewritten =
        header.timestamp_type() != timestamp_type || header.max_timestamp != max_timestamp;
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
    copy: Option<&mut Vec<u8>>,
) -> Result<RecordSummary, InvalidBatch> {
    let bytes_max = limits.decompressed_bytes_max;
    let decoder =
        Decompressor::new(Origin::Produced, codec, payload, bytes_max, &mut scratch.workspace);
    let mut source = StreamSource { decoder: decoder.map_err(InvalidBatch::Codec)?, copy };
    let walked = walk_source(&mut source, header.records_count, header.base_timestamp);
    scratch.decompressed_bytes += source.decoder.produced();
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

/// Gives a walk the decoder's blocks.
struct StreamSource<'a> {
    decoder: Decompressor<'a>,
    /// Receives the bytes that the walk has passed.
    copy: Option<&'a mut Vec<u8>>,
}

impl Source for StreamSource<'_> {
    type Error = StreamFault;

    #[inline]
    fn fill(&mut self) -> Result<&[u8], StreamFault> {
        Ok(self.decoder.fill()?)
    }

    #[inline]
    fn consume(&mut self, len: usize) {
        let bytes = self.decoder.consume(len);
        if let Some(copy) = &mut self.copy {
            copy.extend_from_slice(bytes);
        }
    }
}
