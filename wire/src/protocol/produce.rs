//! Produce (api 6), which appends record batches to a partition.
//!
//! ```text
//! request   u32 handle | u8 ack level | 3 reserved, zero | batches to the end of the frame
//! response  i64 base offset | i64 append time, -1 under CreateTime | u8 level met | i64 log start
//! ```

use super::api::{Api, BODY_AT, Message, Request, ResponseHeader, VERSION};
use super::cursor::{FixedWriter, Reader, WireError, Writer};
use super::frame::PREFIX;
use crate::types::{AckLevel, Handle, Offset, WallMs};

/// Length of the request's body before the first batch, in bytes.
pub const FIXED: usize = 4 + 1 + 3;
/// Position of the first batch in the frame, counted in bytes from the length prefix.
pub const BATCHES_AT: usize = BODY_AT + FIXED;
const _: () = assert!(BATCHES_AT == 20);
/// Length of the response's body, in bytes.
pub const RESPONSE: usize = 8 + 8 + 1 + 8;
/// Length of the whole response frame, in bytes.
pub const RESPONSE_FRAME: usize = BODY_AT + RESPONSE;
const _: () = assert!(RESPONSE_FRAME == 37);

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ProduceRequest<'a> {
    pub handle: Handle,
    pub ack: AckLevel,
    /// One or more concatenated record batches.
    pub batches: &'a [u8],
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct ProduceResponse {
    /// Offset of the first record. The others follow without a gap.
    pub base: Offset,
    /// Time of the append in ms since 1970 if the topic uses LogAppendTime, otherwise -1.
    pub append_time: WallMs,
    /// The ack level that is reached. It is never [`AckLevel::Policy`].
    pub level_met: AckLevel,
    pub log_start: Offset,
}

/// Builds the part of a request frame that precedes its batches.
///
/// # Panics
/// Panics if the batches do not fit the 32-bit length. The server's frame limit is much lower.
pub fn request_head(
    handle: Handle,
    ack: AckLevel,
    correlation: u32,
    batches_len: usize,
) -> [u8; BATCHES_AT] {
    let length = u32::try_from(BATCHES_AT - PREFIX + batches_len).unwrap_or(u32::MAX);
    assert!(length < u32::MAX, "batches of {batches_len} bytes do not fit a frame");
    FixedWriter::new()
        .put(length.to_be_bytes())
        .put([Api::Produce.to_wire(), VERSION, 0, 0])
        .put(correlation.to_be_bytes())
        .put(handle.0.to_be_bytes())
        .put([ack.to_wire(), 0, 0, 0])
        .done()
}

/// Builds a whole response frame on the stack.
#[inline]
pub fn response_frame(correlation: u32, response: &ProduceResponse) -> [u8; RESPONSE_FRAME] {
    let header =
        ResponseHeader { api: Api::Produce.to_wire(), version: VERSION, error: 0, correlation };
    FixedWriter::new().put(header.head(RESPONSE)).put(response.body()).done()
}

impl ProduceResponse {
    #[inline]
    fn body(&self) -> [u8; RESPONSE] {
        assert!(self.level_met != AckLevel::Policy, "policy is asked for, never met");
        FixedWriter::new()
            .put(self.base.get().to_be_bytes())
            .put(self.append_time.to_be_bytes())
            .put([self.level_met.to_wire()])
            .put(self.log_start.get().to_be_bytes())
            .done()
    }
}

impl<'a> Message<'a> for ProduceRequest<'a> {
    #[inline]
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let handle = Handle(reader.u32("handle")?);
        let ack = reader.ack_level("ack level")?;
        reader.reserved::<3>("reserved")?;
        Ok(ProduceRequest { handle, ack, batches: reader.rest() })
    }

    #[inline]
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u32(self.handle.0);
        writer.raw(&[self.ack.to_wire(), 0, 0, 0]);
        writer.raw(self.batches);
        Ok(())
    }
}

impl<'a> Request<'a> for ProduceRequest<'a> {
    const API: Api = Api::Produce;
    type Response<'r> = ProduceResponse;
}

impl<'a> Message<'a> for ProduceResponse {
    #[inline]
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let response = ProduceResponse {
            base: reader.offset("base offset")?,
            append_time: reader.i64("append time")?,
            level_met: match reader.ack_level("level met")? {
                AckLevel::Policy => Err(WireError::Value { field: "level met", got: 3 })?,
                level => level,
            },
            log_start: reader.offset("log start")?,
        };
        reader.end("produce response")?;
        Ok(response)
    }

    #[inline]
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        out.extend_from_slice(&self.body());
        Ok(())
    }
}
