//! The body of an error response, the same for every api: a message, then details that help the
//! client recover. The codes are in [`crate::errors`].
//!
//! ```text
//! string message | detail, which depends on the error code:
//! NOT_OWNER            u16 shard that owns the partition
//! OFFSET_OUT_OF_RANGE  i64 log start | i64 high watermark
//! OUT_OF_ORDER_SEQUENCE_NUMBER  i16 producer epoch | i32 sequence that is expected next
//! CORRUPT_MESSAGE      i64 first lost offset | i64 first offset after the damage (fetch only)
//! FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH
//!                      i32 epoch | i64 end offset up to which reader and log agree
//! UNSUPPORTED_VERSION  u8 lowest | u8 highest version served (lowest > highest: none)
//! ```

use super::cursor::{Reader, WireError, Writer};
use super::frame::framed;
use crate::errors::ErrorCode;
use crate::types::ShardId;

/// Longer error messages are truncated, at a character boundary.
pub const MESSAGE_BYTES_MAX: usize = 1024;

/// Details of an error that help a client recover.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Detail {
    None,
    /// The shard that owns the partition.
    Owner(ShardId),
    /// The offsets that can be read: from `start` up to, but not including, `high_watermark`.
    Range {
        start: i64,
        high_watermark: i64,
    },
    /// The offsets `first..next` are corrupt on disk. A consumer can continue at `next`.
    Damage {
        first: i64,
        next: i64,
    },
    /// The log was truncated below the consumer's position. The two agree up to the offset `end`,
    /// which is in `epoch`.
    Diverged {
        epoch: i32,
        end: i64,
    },
    /// The supported versions of the api.
    Versions {
        min: u8,
        max: u8,
    },
    /// The producer's epoch that the partition knows, and the sequence number that it expects next.
    Sequence {
        epoch: i16,
        next: i32,
    },
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ErrorBody<'a> {
    pub message: &'a str,
    pub detail: Detail,
}

impl<'a> ErrorBody<'a> {
    /// Parses the body of a response with the error `code`. An empty body has no message. Unknown
    /// details from a newer server are ignored.
    pub fn parse(code: i16, body: &'a [u8]) -> Result<ErrorBody<'a>, WireError> {
        if body.is_empty() {
            return Ok(ErrorBody { message: "", detail: Detail::None });
        }
        let mut reader = Reader::new(body);
        let message = reader.string("error message")?;
        let detail = match ErrorCode::from_code(code) {
            _ if reader.left() == 0 => Detail::None,
            Some(ErrorCode::NotOwner) => Detail::Owner(ShardId(reader.u16("owner shard")?)),
            Some(ErrorCode::OffsetOutOfRange) => Detail::Range {
                start: reader.i64("log start")?,
                high_watermark: reader.i64("high watermark")?,
            },
            Some(ErrorCode::CorruptMessage) => Detail::Damage {
                first: reader.i64("first offset lost")?,
                next: reader.i64("next offset")?,
            },
            Some(ErrorCode::FencedLeaderEpoch | ErrorCode::UnknownLeaderEpoch) => {
                Detail::Diverged {
                    epoch: reader.i32("leader epoch")?,
                    end: reader.i64("end offset")?,
                }
            }
            Some(ErrorCode::UnsupportedVersion) => Detail::Versions {
                min: reader.u8("lowest version")?,
                max: reader.u8("highest version")?,
            },
            Some(ErrorCode::OutOfOrderSequenceNumber) => Detail::Sequence {
                epoch: reader.i16("producer epoch")?,
                next: reader.i32("next sequence")?,
            },
            _ => Detail::None,
        };
        Ok(ErrorBody { message, detail })
    }

    pub fn encode(&self, out: &mut Vec<u8>) {
        let mut writer = Writer::new(out);
        let cut = self.message.floor_char_boundary(MESSAGE_BYTES_MAX);
        let message = self.message.get(..cut).unwrap_or_default();
        writer.u16(message.len() as u16); // at most MESSAGE_BYTES_MAX
        writer.raw(message.as_bytes());
        match self.detail {
            Detail::None => {}
            Detail::Owner(ShardId(shard)) => writer.u16(shard),
            Detail::Range { start, high_watermark } => {
                writer.i64(start);
                writer.i64(high_watermark);
            }
            Detail::Damage { first, next } => {
                writer.i64(first);
                writer.i64(next);
            }
            Detail::Diverged { epoch, end } => {
                writer.i32(epoch);
                writer.i64(end);
            }
            Detail::Versions { min, max } => writer.raw(&[min, max]),
            Detail::Sequence { epoch, next } => {
                writer.i16(epoch);
                writer.i32(next);
            }
        }
    }
}

const _: () = assert!(MESSAGE_BYTES_MAX <= u16::MAX as usize);

/// Appends a whole error response to `out`. `api` and `version` are copied from the request, even
/// if they are unknown.
pub fn encode_error(
    api: u8,
    version: u8,
    code: ErrorCode,
    correlation: u32,
    message: &str,
    detail: Detail,
    out: &mut Vec<u8>,
) {
    let framed = framed(out, |out| {
        let mut writer = Writer::new(out);
        writer.raw(&[api, version]);
        writer.i16(code.code());
        writer.u32(correlation);
        ErrorBody { message, detail }.encode(out);
        Ok(())
    });
    debug_assert!(framed.is_ok(), "an error body is at most a message and a detail");
}
