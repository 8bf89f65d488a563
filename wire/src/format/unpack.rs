//! Streams the records of a stored batch of any magic and codec. Records are read in the decoder's
//! block, and only one that crosses the end of a block is copied.

use std::ops::Range;

use super::batch::{
    BatchError, BatchHeader, BatchRef, Codec, MAGIC_V0, MAGIC_V1, RECORDS, TimestampType,
};
use super::codec::{CodecError, Decompressor, Origin, Workspace};
use super::legacy;
use super::record::{self, Headers, Record, RecordError, RecordFault};
use super::stored;
use super::varint;

/// A buffer for records that has grown beyond this many bytes is freed before the next batch.
const JOINED_KEPT_MAX: usize = 1 << 20;
/// Length of the offset and size fields before each message of a message set.
const ENTRY_HEAD: usize = 12;

/// A defect in a legacy message, or in the compressed message set that is its value.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MessageFault {
    #[error("{0}")]
    Header(BatchError),
    #[error("its key or value reaches beyond its end")]
    Body,
    #[error("it is compressed, but has no value")]
    NoValue,
    #[error("it is compressed, but has no messages inside")]
    Empty,
    #[error("it is compressed twice")]
    Nested,
    #[error("its last offset is {wrapper}, below the {inner} of the last message inside")]
    Offsets { wrapper: i64, inner: i64 },
}

/// Why the remaining records of a batch cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UnpackFault {
    #[error(transparent)]
    Codec(#[from] CodecError),
    #[error(transparent)]
    Record(#[from] RecordFault),
    #[error(transparent)]
    Message(#[from] MessageFault),
}

impl From<varint::VarintError> for UnpackFault {
    fn from(error: varint::VarintError) -> UnpackFault {
        UnpackFault::Record(error.into())
    }
}

/// A defect, and the index of its record in the batch.
pub type UnpackError = RecordError<UnpackFault>;

/// A record, with its own checksum if it is a legacy message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unpacked<'a> {
    pub record: Record<'a>,
    /// The stored checksum and whether it matches. None for magic 2, which has one per batch.
    pub own_crc: Option<(u32, bool)>,
}

/// Opens batches one at a time, and reuses its buffers.
#[derive(Debug)]
pub struct Unpacker {
    /// The maximum decompressed size of a batch.
    bytes_max: u64,
    workspace: Workspace,
    joined: Vec<u8>,
}

impl Unpacker {
    pub fn new(bytes_max: u64) -> Unpacker {
        Unpacker { bytes_max, workspace: Workspace::new(), joined: Vec::new() }
    }

    /// Opens a batch or message that a scan found. Its checksum is not checked here.
    pub fn open<'a>(&'a mut self, found: &BatchRef<'a>) -> Result<RecordStream<'a>, UnpackError> {
        self.open_bytes(found.bytes, &found.header)
    }

    /// Opens one complete batch or message, whose header is already parsed.
    pub fn open_bytes<'a>(
        &'a mut self,
        bytes: &'a [u8],
        header: &BatchHeader,
    ) -> Result<RecordStream<'a>, UnpackError> {
        if self.joined.capacity() > JOINED_KEPT_MAX {
            self.joined = Vec::new();
        }
        let layout = self.layout(bytes, header).map_err(at(0))?;
        Ok(RecordStream { header: *header, layout, index: 0, done: false })
    }

    fn layout<'a>(
        &'a mut self,
        bytes: &'a [u8],
        header: &BatchHeader,
    ) -> Result<Layout<'a>, UnpackFault> {
        let id = header.attributes.codec_id();
        let codec = header.codec().ok_or(CodecError::Unknown { id })?;
        let payload = match (header.is_legacy(), codec) {
            (false, _) => bytes.get(RECORDS..).unwrap_or_default(),
            (true, Codec::None) => return Ok(Layout::Message(Some(bytes))),
            (true, _) => legacy::body(bytes, header.magic)
                .ok_or(MessageFault::Body)?
                .1
                .ok_or(MessageFault::NoValue)?,
        };
        let relative_to = match header.magic {
            MAGIC_V1 => self.relative_to(codec, payload, header)?,
            _ => 0,
        };
        let bytes = self.bytes(codec, payload, header.magic)?;
        Ok(if header.is_legacy() {
            Layout::Messages { bytes, relative_to }
        } else {
            Layout::Batch(bytes)
        })
    }

    fn bytes<'a>(
        &'a mut self,
        codec: Codec,
        payload: &'a [u8],
        magic: i8,
    ) -> Result<Bytes<'a>, CodecError> {
        let bytes_max = if codec == Codec::None { u64::MAX } else { self.bytes_max };
        let decoder = Decompressor::new(
            Origin::Stored { magic },
            codec,
            payload,
            bytes_max,
            &mut self.workspace,
        )?;
        self.joined.clear();
        Ok(Bytes { decoder, joined: &mut self.joined, begin: 0 })
    }

    /// Finds the base of the relative offsets in a compressed set of magic 1. The wrapper has the
    /// absolute offset of the last inner message, so this takes an extra decompression pass.
    fn relative_to(
        &mut self,
        codec: Codec,
        payload: &[u8],
        header: &BatchHeader,
    ) -> Result<i64, UnpackFault> {
        let mut bytes = self.bytes(codec, payload, header.magic)?;
        let mut last = None;
        while let Some((offset, size)) = bytes.entry_head()? {
            if !bytes.skip(ENTRY_HEAD + size)? {
                break;
            }
            last = Some(offset);
        }
        let (wrapper, inner) = (header.base_offset, last.ok_or(MessageFault::Empty)?);
        // Old librdkafka wrote 0 as the wrapper's offset. The inner offsets are then absolute.
        match wrapper.checked_sub(inner) {
            _ if wrapper == 0 => Ok(0),
            Some(base) if base >= 0 => Ok(base),
            _ => Err(MessageFault::Offsets { wrapper, inner }.into()),
        }
    }
}

fn at<F: Into<UnpackFault>>(index: i32) -> impl FnOnce(F) -> UnpackError {
    move |fault| RecordError { index, fault: fault.into() }
}

enum Layout<'a> {
    /// An uncompressed message, or None once it was returned.
    Message(Option<&'a [u8]>),
    /// A compressed set of messages.
    Messages {
        bytes: Bytes<'a>,
        relative_to: i64,
    },
    Batch(Bytes<'a>),
}

/// Reads the records of one batch in order. It ends after the first error.
pub struct RecordStream<'a> {
    header: BatchHeader,
    layout: Layout<'a>,
    index: i32,
    done: bool,
}

impl RecordStream<'_> {
    /// Returns the next record. It is valid until the next call.
    #[expect(clippy::should_implement_trait, reason = "what it lends does not outlive the call")]
    #[inline]
    pub fn next(&mut self) -> Option<Result<Unpacked<'_>, UnpackError>> {
        // The usual case is a record of a batch that lies within one block.
        let Some(body) = self.next_body_in_block() else { return self.next_of_any_kind() };
        let Layout::Batch(bytes) = &mut self.layout else { return None };
        let index = self.index;
        self.index += 1;
        let body = bytes.decoder.consume(body.end).get(body).unwrap_or_default();
        let read = record::decode_record(body, &self.header);
        self.done = read.is_err();
        Some(read.map(|record| Unpacked { record, own_crc: None }).map_err(at(index)))
    }

    #[inline]
    fn next_body_in_block(&self) -> Option<Range<usize>> {
        let Layout::Batch(bytes) = &self.layout else { return None };
        if self.done || self.index >= self.header.records_count || bytes.has_joined() {
            return None;
        }
        let block = bytes.decoder.unread();
        let mut rest = block;
        let len = record::split_body(&mut rest).ok()?.len();
        let end = block.len() - rest.len();
        Some(end - len..end)
    }

    fn next_of_any_kind(&mut self) -> Option<Result<Unpacked<'_>, UnpackError>> {
        if self.done {
            return None;
        }
        let index = self.index;
        self.index = index.saturating_add(1);
        let (header, done) = (&self.header, &mut self.done);
        let read = match &mut self.layout {
            Layout::Message(message) => message.take().map(|bytes| plain_message(bytes, header)),
            Layout::Messages { bytes, relative_to } => {
                next_message(bytes, header, *relative_to, index).transpose()
            }
            Layout::Batch(bytes) => next_record(bytes, header, index).transpose(),
        };
        *done = !matches!(read, Some(Ok(_)));
        read.map(|read| read.map_err(at(index)))
    }
}

fn next_record<'w>(
    bytes: &'w mut Bytes<'_>,
    header: &BatchHeader,
    index: i32,
) -> Result<Option<Unpacked<'w>>, UnpackFault> {
    let count = header.records_count;
    if count < 0 {
        return Err(RecordFault::Count { count }.into());
    }
    if index == count {
        let left_over = !bytes.peek(1)?.is_empty();
        return if left_over { Err(RecordFault::LeftOver.into()) } else { Ok(None) };
    }
    let (length, prefix) = varint::decode_i32(bytes.peek(varint::VARINT_LEN_MAX)?)?;
    let len = usize::try_from(length).map_err(|_| RecordFault::Length { length })?;
    let body = bytes.take(prefix, len)?.ok_or(RecordFault::Truncated)?;
    Ok(Some(Unpacked { record: record::decode_record(body, header)?, own_crc: None }))
}

fn plain_message<'a>(bytes: &'a [u8], header: &BatchHeader) -> Result<Unpacked<'a>, UnpackFault> {
    message(bytes, header, header.base_offset, header.max_timestamp)
}

/// Returns the next message of a compressed set. An incomplete message at its end is ignored, as in
/// Kafka.
fn next_message<'w>(
    bytes: &'w mut Bytes<'_>,
    wrapper: &BatchHeader,
    relative_to: i64,
    index: i32,
) -> Result<Option<Unpacked<'w>>, UnpackFault> {
    let end = match index {
        0 => Err(MessageFault::Empty.into()),
        _ => Ok(None),
    };
    let Some((_, size)) = bytes.entry_head()? else { return end };
    let Some(bytes) = bytes.take(0, ENTRY_HEAD + size)? else { return end };
    // The magic may differ from that of the outer message: some brokers mixed them (KAFKA-4298).
    let inner = stored::parse_header(bytes).map_err(MessageFault::Header)?;
    if !inner.is_legacy() {
        return Err(MessageFault::Header(BatchError::Magic { magic: inner.magic }).into());
    }
    if inner.codec() != Some(Codec::None) {
        return Err(MessageFault::Nested.into());
    }
    let timestamp = match wrapper.timestamp_type() {
        TimestampType::LogAppendTime if inner.magic != MAGIC_V0 => wrapper.max_timestamp,
        _ => inner.max_timestamp,
    };
    let offset = relative_to.saturating_add(inner.base_offset);
    message(bytes, &inner, offset, timestamp).map(Some)
}

fn message<'a>(
    bytes: &'a [u8],
    header: &BatchHeader,
    offset: i64,
    timestamp: i64,
) -> Result<Unpacked<'a>, UnpackFault> {
    let (key, value) = legacy::body(bytes, header.magic).ok_or(MessageFault::Body)?;
    let (sequence, headers) = (header.base_sequence, Headers::NONE);
    let record = Record { offset, timestamp, sequence, key, value, headers };
    let own_crc = Some((header.crc, legacy::checksum(bytes) == header.crc));
    Ok(Unpacked { record, own_crc })
}

/// The decompressed bytes of a batch.
struct Bytes<'a> {
    decoder: Decompressor<'a>,
    /// Bytes from several blocks, which come before the decoder's. Those before `begin` are read.
    joined: &'a mut Vec<u8>,
    begin: usize,
}

impl Bytes<'_> {
    #[inline]
    fn has_joined(&self) -> bool {
        self.begin < self.joined.len()
    }

    /// Peeks at the next `want` bytes or more, or at all that remain.
    #[inline]
    fn peek(&mut self, want: usize) -> Result<&[u8], CodecError> {
        if !self.has_joined() && self.decoder.fill()?.len() >= want {
            return Ok(self.decoder.unread());
        }
        self.join(want)
    }

    /// Copies bytes from the decoder until `want` are unread in `joined`, or the data ends.
    fn join(&mut self, want: usize) -> Result<&[u8], CodecError> {
        self.joined.drain(..std::mem::take(&mut self.begin));
        while self.joined.len() < want {
            match self.decoder.fill()?.len().min(want - self.joined.len()) {
                0 => break,
                len => self.joined.extend_from_slice(self.decoder.consume(len)),
            }
        }
        Ok(self.joined)
    }

    /// Marks the first `len` bytes that `peek` has returned as read, and returns them.
    #[inline]
    fn advance(&mut self, len: usize) -> &[u8] {
        if !self.has_joined() {
            return self.decoder.consume(len);
        }
        self.begin += len;
        self.joined.get(self.begin - len..self.begin).unwrap_or_default()
    }

    /// Skips `prefix` bytes and returns the next `len`. None if there are fewer.
    #[inline]
    fn take(&mut self, prefix: usize, len: usize) -> Result<Option<&[u8]>, CodecError> {
        let end = prefix.saturating_add(len);
        if self.peek(end)?.len() < end {
            return Ok(None);
        }
        Ok(self.advance(end).get(prefix..))
    }

    /// Peeks at the offset and size of the next message in a set. None at the end of the set.
    fn entry_head(&mut self) -> Result<Option<(i64, usize)>, UnpackFault> {
        let Some(head) = self.peek(ENTRY_HEAD)?.first_chunk::<ENTRY_HEAD>() else {
            return Ok(None);
        };
        let [o0, o1, o2, o3, o4, o5, o6, o7, sizes @ ..] = *head;
        let batch_length = i32::from_be_bytes(sizes);
        match usize::try_from(batch_length) {
            Ok(size) if size + ENTRY_HEAD >= stored::STORED_LEN_MIN => {
                Ok(Some((i64::from_be_bytes([o0, o1, o2, o3, o4, o5, o6, o7]), size)))
            }
            _ => Err(MessageFault::Header(BatchError::Length { batch_length }).into()),
        }
    }

    /// Skips `len` bytes. Returns false if there are fewer.
    fn skip(&mut self, len: usize) -> Result<bool, CodecError> {
        let mut left = len;
        while left > 0 {
            let step = self.peek(1)?.len().min(left);
            if step == 0 {
                return Ok(false);
            }
            self.advance(step);
            left -= step;
        }
        Ok(true)
    }
}
