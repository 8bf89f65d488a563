//! Fetch (api 7), which reads record batches.
//!
//! Each part of a response is a fixed-size head followed by segment bytes, so the server can send
//! them zero-copy. [`Progress`] parses a response incrementally.
//!
//! ```text
//! request   u32 max bytes | u32 min bytes | u32 max wait ms | u8 isolation | u8 may defer
//!           | u16 count | count x (u32 handle | i64 offset | i32 last epoch | u32 max bytes)
//! response  u16 count | count x (u32 handle | u16 error | i64 log start | i64 high watermark
//!           | u32 len | len bytes)
//! ```

use super::api::{Api, BODY_AT, CONTROL_BYTES_MAX, Message, Request, ResponseHeader, VERSION};
use super::cursor::{FixedWriter, Reader, WireError, Writer};
use super::field::Field;
use crate::types::Handle;

/// Length of a response frame before its first part, in bytes.
pub const FRAME_HEAD: usize = BODY_AT + 2;
/// Length of a response's part before its batches, in bytes.
pub const PART_HEAD: usize = 4 + 2 + 8 + 8 + 4;
/// Length of a part in a request, in bytes.
const PART: usize = 4 + 8 + 4 + 4;
// Even a request with the greatest possible number of parts is within the limit.
const _: () = assert!(16 + u16::MAX as usize * PART <= CONTROL_BYTES_MAX as usize);

/// Kafka's `isolation.level`: whether a consumer gets records of open or aborted transactions.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    /// The consumer gets all records.
    ReadUncommitted,
    /// The consumer gets only committed records below the last stable offset.
    ///
    /// The server stops at that offset, and the client drops aborted records: see
    /// [`super::aborted`].
    #[default]
    ReadCommitted,
}

fixed! {
    Isolation: 1, Isolation::read, |level| [u8::from(level == Isolation::ReadCommitted)];
}

impl Isolation {
    fn read(reader: &mut Reader<'_>, name: &'static str) -> Result<Isolation, WireError> {
        Ok(if reader.bool(name)? { Isolation::ReadCommitted } else { Isolation::ReadUncommitted })
    }
}

/// A request to read one partition.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct FetchPart {
    pub handle: Handle,
    /// The offset to read from. If it is out of range, the response has the valid range.
    pub offset: i64,
    /// Leader epoch of the last batch consumed, or -1. The server uses it to detect truncation.
    pub last_epoch: i32,
    /// The most bytes to return for this partition. A first batch is always returned whole.
    pub max_bytes: u32,
}

/// The parts of a request. The server decodes them lazily, without allocating.
#[derive(Copy, Clone, Debug)]
pub enum Parts<'a> {
    /// The parts of a received request, still encoded.
    Wire(&'a [[u8; PART]]),
    /// The parts of a request to send.
    List(&'a [FetchPart]),
}

/// A request to read several partitions of one shard.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct FetchRequest<'a> {
    /// The most bytes to return in total. A first batch is always returned whole.
    pub max_bytes: u32,
    /// The server waits up to `max_wait_ms` for this many bytes (long poll).
    pub min_bytes: u32,
    pub max_wait_ms: u32,
    pub isolation: Isolation,
    /// While the first part's records are being downloaded, the server may leave that part empty
    /// and respond with the others. Otherwise the response waits for the download.
    pub may_defer: bool,
    pub parts: Parts<'a>,
}

/// The fixed-size head of a response's part.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PartHead {
    pub handle: Handle,
    /// The error code, or 0. With an error, the part's bytes are an [`super::error::ErrorBody`],
    /// which may be empty.
    pub error: i16,
    /// The log start offset, or -1 if unknown.
    pub start: i64,
    /// The high watermark, or -1 if unknown.
    pub high_watermark: i64,
    /// Number of bytes after the head.
    pub len: u32,
}

/// A part of a response, with its record batches.
///
/// The last batch may be truncated. The first batch of the response is always whole, so that a
/// batch larger than the consumer's limits cannot block it.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PartData<'a> {
    pub head: PartHead,
    pub bytes: &'a [u8],
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetchResponse<'a> {
    pub parts: Vec<PartData<'a>>,
}

/// Builds the start of a response frame with `count` parts of `parts_len` bytes in total, heads
/// included.
pub fn frame_head(correlation: u32, count: u16, parts_len: usize) -> [u8; FRAME_HEAD] {
    let header =
        ResponseHeader { api: Api::Fetch.to_wire(), version: VERSION, error: 0, correlation };
    FixedWriter::new().put(header.head(2 + parts_len)).put(count.to_be_bytes()).done()
}

#[inline]
pub fn part_head(part: &PartHead) -> [u8; PART_HEAD] {
    FixedWriter::new()
        .put(part.handle.0.to_be_bytes())
        .put(part.error.to_be_bytes())
        .put(part.start.to_be_bytes())
        .put(part.high_watermark.to_be_bytes())
        .put(part.len.to_be_bytes())
        .done()
}

impl FetchPart {
    #[inline]
    fn from_bytes(bytes: &[u8; PART]) -> FetchPart {
        let [h0, h1, h2, h3, offset @ .., e0, e1, e2, e3, m0, m1, m2, m3] = *bytes;
        FetchPart {
            handle: Handle(u32::from_be_bytes([h0, h1, h2, h3])),
            offset: i64::from_be_bytes(offset),
            last_epoch: i32::from_be_bytes([e0, e1, e2, e3]),
            max_bytes: u32::from_be_bytes([m0, m1, m2, m3]),
        }
    }

    fn bytes(&self) -> [u8; PART] {
        FixedWriter::new()
            .put(self.handle.0.to_be_bytes())
            .put(self.offset.to_be_bytes())
            .put(self.last_epoch.to_be_bytes())
            .put(self.max_bytes.to_be_bytes())
            .done()
    }
}

impl<'a> Parts<'a> {
    #[inline]
    pub fn len(&self) -> usize {
        match self {
            Parts::Wire(raw) => raw.len(),
            Parts::List(list) => list.len(),
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = FetchPart> + use<'a> {
        let (raw, list) = match *self {
            Parts::Wire(raw) => (raw, [].as_slice()),
            Parts::List(list) => ([].as_slice(), list),
        };
        raw.iter().map(FetchPart::from_bytes).chain(list.iter().copied())
    }
}

impl PartialEq for Parts<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for Parts<'_> {}

impl<'a> Message<'a> for FetchRequest<'a> {
    #[inline]
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let max_bytes = reader.u32("max bytes")?;
        let min_bytes = reader.u32("min bytes")?;
        let max_wait_ms = reader.u32("max wait ms")?;
        let isolation = Isolation::read(&mut reader, "isolation")?;
        let may_defer = reader.bool("may defer")?;
        let count = reader.u16("partitions")?;
        let len = reader.fits("partitions", u32::from(count), PART)?;
        let (parts, _) = reader.take("partitions", len * PART)?.as_chunks::<PART>();
        reader.end("fetch request")?;
        let parts = Parts::Wire(parts);
        Ok(FetchRequest { max_bytes, min_bytes, max_wait_ms, isolation, may_defer, parts })
    }

    #[inline]
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u32(self.max_bytes);
        writer.u32(self.min_bytes);
        writer.u32(self.max_wait_ms);
        self.isolation.write(&mut writer, "isolation")?;
        writer.u8(u8::from(self.may_defer));
        writer.u16(short("partitions", self.parts.len())?);
        self.parts.iter().for_each(|part| writer.raw(&part.bytes()));
        Ok(())
    }
}

impl<'a> Request<'a> for FetchRequest<'a> {
    const API: Api = Api::Fetch;
    type Response<'r> = FetchResponse<'r>;
}

impl PartHead {
    #[inline]
    fn read(reader: &mut Reader<'_>) -> Result<PartHead, WireError> {
        Ok(PartHead {
            handle: Handle(reader.u32("handle")?),
            error: reader.i16("partition error")?,
            start: reader.i64("log start")?,
            high_watermark: reader.i64("high watermark")?,
            len: reader.u32("bytes")?,
        })
    }
}

impl<'a> Message<'a> for FetchResponse<'a> {
    #[inline]
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let count = reader.u16("partitions")?;
        let len = reader.fits("partitions", u32::from(count), PART_HEAD)?;
        let mut parts = Vec::with_capacity(len);
        for _ in 0..len {
            let head = PartHead::read(&mut reader)?;
            let bytes = reader.take("bytes", head.len as usize)?;
            parts.push(PartData { head, bytes });
        }
        reader.end("fetch response")?;
        Ok(FetchResponse { parts })
    }

    /// Encodes a whole response, for tests and tools; the server sends heads and file ranges
    /// instead. Each `len` is taken from the bytes, not from the head.
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u16(short("partitions", self.parts.len())?);
        for PartData { head, bytes } in &self.parts {
            let (len, max) = (bytes.len(), u32::MAX as usize);
            let short =
                u32::try_from(len).map_err(|_| WireError::TooLong { field: "bytes", len, max })?;
            writer.raw(&part_head(&PartHead { len: short, ..*head }));
            writer.raw(bytes);
        }
        Ok(())
    }
}

fn short(field: &'static str, len: usize) -> Result<u16, WireError> {
    u16::try_from(len).map_err(|_| WireError::TooLong { field, len, max: usize::from(u16::MAX) })
}

/// An incremental, zero-copy parser of a response body that arrives in pieces of any size.
#[derive(Clone, Debug)]
pub struct Progress {
    /// Number of body bytes that are not parsed yet.
    body_left: usize,
    stage: Stage,
}

#[derive(Copy, Clone, Debug)]
enum Stage {
    Count,
    Head { parts_left: u16 },
    Bytes { parts_left: u16, left: usize },
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Event<'a> {
    /// At least this many more bytes must arrive before the next event.
    NeedMore(usize),
    /// A new part begins.
    Part(PartHead),
    /// The next bytes of the current part.
    Bytes(&'a [u8]),
    /// The response is complete.
    End,
}

impl Progress {
    /// Starts a response whose body has `body_len` bytes, according to the frame's prefix.
    #[inline]
    pub fn new(body_len: usize) -> Progress {
        Progress { body_left: body_len, stage: Stage::Count }
    }

    /// Returns the number of bytes consumed from `input`, and the next event. The caller must
    /// remove those bytes before the next call.
    pub fn next<'a>(&mut self, input: &'a [u8]) -> Result<(usize, Event<'a>), WireError> {
        let mut used = 0;
        loop {
            let rest = input.get(used..).unwrap_or_default();
            match self.stage {
                Stage::Count => {
                    let Some(mut reader) = self.window(rest, "partitions", 2)? else {
                        return Ok((used, Event::NeedMore(2 - rest.len())));
                    };
                    self.stage = Stage::Head { parts_left: reader.u16("partitions")? };
                    self.body_left -= 2;
                    used += 2;
                }
                Stage::Bytes { parts_left, left: 0 } => self.stage = Stage::Head { parts_left },
                Stage::Bytes { .. } if rest.is_empty() => return Ok((used, Event::NeedMore(1))),
                Stage::Bytes { parts_left, left } => {
                    let bytes = rest.get(..left).unwrap_or(rest);
                    self.stage = Stage::Bytes { parts_left, left: left - bytes.len() };
                    self.body_left -= bytes.len();
                    return Ok((used + bytes.len(), Event::Bytes(bytes)));
                }
                Stage::Head { parts_left } => {
                    let (more, event) = self.head(rest, parts_left)?;
                    return Ok((used + more, event));
                }
            }
        }
    }

    /// Returns a reader for the next `len` bytes. None if they have not arrived yet, and an error
    /// if the body is too short for them.
    fn window<'a>(
        &self,
        input: &'a [u8],
        field: &'static str,
        len: usize,
    ) -> Result<Option<Reader<'a>>, WireError> {
        if self.body_left < len {
            return Err(WireError::Truncated { field, want: len, got: self.body_left });
        }
        Ok(input.get(..len).map(Reader::new))
    }

    fn head<'a>(&mut self, rest: &[u8], parts: u16) -> Result<(usize, Event<'a>), WireError> {
        let Some(parts_left) = parts.checked_sub(1) else {
            return match self.body_left {
                0 => Ok((0, Event::End)),
                bytes => Err(WireError::Trailing { message: "fetch response", bytes }),
            };
        };
        let Some(mut reader) = self.window(rest, "partition", PART_HEAD)? else {
            return Ok((0, Event::NeedMore(PART_HEAD - rest.len())));
        };
        let head = PartHead::read(&mut reader)?;
        self.body_left -= PART_HEAD;
        let left = head.len as usize;
        if left > self.body_left {
            return Err(WireError::Truncated { field: "bytes", want: left, got: self.body_left });
        }
        self.stage = Stage::Bytes { parts_left, left };
        Ok((PART_HEAD, Event::Part(head)))
    }
}
