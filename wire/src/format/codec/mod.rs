//! Compression of record batches: gzip, snappy, lz4 and zstd, framed as in Kafka.
//!
//! To withstand decompression bombs, no allocation trusts a declared size: a block buffer is
//! bounded by the codec's maximum expansion, zstd's window by [`ZSTD_WINDOW_LOG_MAX`], and the
//! output by the caller's `bytes_max`.
//!
//! Stored data is read as leniently as the decoders allow. A new batch must also be readable by
//! Kafka's Java consumer and by librdkafka, because they never get past a batch that is not.

mod gzip;
mod lz4;
mod lz4_block;
mod snappy;
mod zstd;

use std::cell::Cell;
use std::io::{self, Read};
use std::ops::Range;
use std::thread::LocalKey;

use crate::format::batch::{Codec, MAGIC_V2};
use gzip::GzipReader;
use lz4::Lz4Reader;
use snappy::SnappyReader;

pub use self::zstd::ZSTD_WINDOW_LOG_MAX;

/// A block buffer that has grown beyond this many bytes is freed before the next batch, unless that
/// would need it again if it expanded by [`EXPANSION_KEPT`].
const BLOCK_KEPT_MAX: usize = 1 << 20;
const EXPANSION_KEPT: usize = 16;

/// gzip and zstd decompress this many bytes at a time, which stay in the CPU's cache until they are
/// read. The other codecs decompress one of the producer's blocks.
const STEP_BYTES: usize = 128 << 10;

/// Why a compressed payload cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CodecError {
    #[error("unknown compression codec {id}")]
    Unknown { id: u8 },
    #[error("the {} data is damaged or incomplete", codec.name())]
    Broken { codec: Codec },
    #[error(
        "Kafka's consumers could not read this {} data, because {why}: fix the producer's encoder, \
         or choose another codec",
        codec.name()
    )]
    Unreadable { codec: Codec, why: &'static str },
    #[error("the data expands to more than the allowed {bytes_max} bytes")]
    TooLarge { bytes_max: u64 },
}

impl From<CodecError> for io::Error {
    fn from(error: CodecError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// Where a payload comes from, which decides how strictly it is read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// A producer has sent it, so it can still be refused.
    Produced,
    /// It is in a log, in a batch or message of this magic. In magic 0, LZ4 frames have a wrong
    /// header checksum (KAFKA-3160), and before magic 2 there was no zstd.
    Stored { magic: i8 },
}

/// Decompression buffers, reused across batches. A shard or reader needs only one.
#[derive(Default)]
pub struct Workspace {
    block: Vec<u8>,
    gzip: gzip::Context,
    zstd: zstd::Context,
}

impl Workspace {
    pub fn new() -> Workspace {
        Workspace::default()
    }
}

impl std::fmt::Debug for Workspace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Workspace({} bytes)", self.block.capacity())
    }
}

/// Streams the decompressed bytes of one payload, and fails beyond `bytes_max`.
pub struct Decompressor<'a> {
    stream: Stream<'a>,
    buffer: &'a mut Vec<u8>,
    /// The part of the current block that is not read yet.
    unread: Block<'a>,
    bytes_max: u64,
    produced: u64,
}

/// A run of decompressed bytes, which may be empty.
enum Block<'a> {
    /// A range of the workspace's buffer.
    Decoded(Range<usize>),
    /// A part of the payload that was not compressed.
    Stored(&'a [u8]),
}

enum Stream<'a> {
    Plain(Option<&'a [u8]>),
    Gzip(GzipReader<'a>),
    Snappy(SnappyReader<'a>),
    Lz4(Lz4Reader<'a>),
    Zstd(zstd::ZstdReader<'a>),
}

impl<'a> Decompressor<'a> {
    /// Opens the payload of a batch or message.
    pub fn new(
        origin: Origin,
        codec: Codec,
        payload: &'a [u8],
        bytes_max: u64,
        workspace: &'a mut Workspace,
    ) -> Result<Decompressor<'a>, CodecError> {
        if workspace.block.capacity() > BLOCK_KEPT_MAX.max(payload.len() * EXPANSION_KEPT) {
            workspace.block = Vec::new();
        }
        let stream = match codec {
            Codec::None => Stream::Plain(Some(payload)),
            Codec::Gzip => Stream::Gzip(GzipReader::new(payload, origin, &mut workspace.gzip)),
            Codec::Snappy => Stream::Snappy(SnappyReader::new(payload, origin, bytes_max)?),
            Codec::Lz4 => Stream::Lz4(Lz4Reader::new(payload, origin)?),
            Codec::Zstd if matches!(origin, Origin::Stored { magic: ..MAGIC_V2 }) => {
                return Err(CodecError::Unknown { id: codec.id() });
            }
            Codec::Zstd => {
                Stream::Zstd(zstd::ZstdReader::new(payload, origin, &mut workspace.zstd)?)
            }
        };
        let (buffer, unread) = (&mut workspace.block, Block::Stored(&[]));
        Ok(Decompressor { stream, buffer, unread, bytes_max, produced: 0 })
    }

    /// Reads into `out` and returns the byte count. 0 means end of payload, unless `out` is empty.
    pub fn read_some(&mut self, out: &mut [u8]) -> Result<usize, CodecError> {
        let bytes = self.fill()?;
        let len = bytes.len().min(out.len());
        out.split_at_mut(len).0.copy_from_slice(bytes.split_at(len).0);
        self.consume(len);
        Ok(len)
    }

    /// Returns the rest of the current block without a copy, and decompresses the next block if
    /// that is empty. No bytes mean the end of the payload.
    #[inline]
    pub(super) fn fill(&mut self) -> Result<&[u8], CodecError> {
        while self.unread().is_empty() && self.next_block()? {}
        Ok(self.unread())
    }

    /// Marks the first `len` bytes that `fill` has returned as read, and returns them.
    #[inline]
    pub(super) fn consume(&mut self, len: usize) -> &[u8] {
        match &mut self.unread {
            Block::Decoded(range) => {
                range.start += len;
                self.buffer.get(range.start - len..range.start).unwrap_or_default()
            }
            Block::Stored(bytes) => bytes.split_off(..len).unwrap_or_default(),
        }
    }

    /// The number of bytes that were decompressed so far.
    pub(super) fn produced(&self) -> u64 {
        self.produced
    }

    #[inline]
    pub(super) fn unread(&self) -> &[u8] {
        match &self.unread {
            Block::Decoded(range) => self.buffer.get(range.clone()).unwrap_or_default(),
            Block::Stored(bytes) => bytes,
        }
    }

    /// Returns false at the end of the payload.
    fn next_block(&mut self) -> Result<bool, CodecError> {
        let block = match &mut self.stream {
            Stream::Plain(payload) => payload.take().map(Block::Stored),
            Stream::Gzip(gzip) => gzip.next_block(self.buffer)?,
            Stream::Snappy(snappy) => snappy.next_block(self.buffer)?,
            Stream::Lz4(lz4) => lz4.next_block(self.buffer)?,
            Stream::Zstd(zstd) => zstd.next_block(self.buffer)?,
        };
        let has_block = block.is_some();
        self.unread = block.unwrap_or(Block::Stored(&[]));
        self.produced += self.unread().len() as u64;
        if self.produced > self.bytes_max {
            self.unread = Block::Stored(&[]);
            return Err(CodecError::TooLarge { bytes_max: self.bytes_max });
        }
        Ok(has_block)
    }
}

/// Returns the first `len` bytes of `buffer`. If it is shorter, its content is lost.
fn space_of(buffer: &mut Vec<u8>, len: usize) -> &mut [u8] {
    if buffer.len() < len {
        // Unlike `resize`, this leaves the pages of a large buffer untouched until they are needed.
        *buffer = Vec::new();
        *buffer = vec![0; len];
    }
    buffer.split_at_mut(len).0
}

impl Read for Decompressor<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        Ok(self.read_some(out)?)
    }
}

/// Appends all decompressed bytes to `out`. It grows with the data, never by a declared size.
pub fn decompress(
    codec: Codec,
    payload: &[u8],
    bytes_max: u64,
    workspace: &mut Workspace,
    out: &mut Vec<u8>,
) -> Result<(), CodecError> {
    let origin = Origin::Stored { magic: MAGIC_V2 };
    let mut decoder = Decompressor::new(origin, codec, payload, bytes_max, workspace)?;
    while let len @ 1.. = decoder.fill()?.len() {
        out.extend_from_slice(decoder.consume(len));
    }
    Ok(())
}

/// Compresses `bytes` and appends the result to `out`. `level` is on the codec's own scale, and
/// None is its default. Snappy and lz4 ignore it: snappy has no levels, and `lz4_flex` only one.
pub fn compress(
    codec: Codec,
    level: Option<i32>,
    bytes: &[u8],
    out: &mut Vec<u8>,
) -> io::Result<()> {
    match codec {
        Codec::None => out.extend_from_slice(bytes),
        Codec::Gzip => gzip::compress(level, bytes, out)?,
        Codec::Snappy => snappy::compress(bytes, out)?,
        Codec::Lz4 => lz4::compress(bytes, out)?,
        Codec::Zstd => zstd::compress(level, bytes, out)?,
    }
    Ok(())
}

/// Lends `work` the encoder that this thread keeps. Encoders belong to threads, because a producer
/// may have a batch builder for each of thousands of partitions.
fn with_kept<T, R>(
    slot: &'static LocalKey<Cell<Option<T>>>,
    work: impl FnOnce(&mut Option<T>) -> R,
) -> R {
    // A thread that is ending has lost its slot, and gets an encoder for this call alone.
    let mut kept = slot.try_with(Cell::take).ok().flatten();
    let result = work(&mut kept);
    let _ = slot.try_with(|slot| slot.set(kept));
    result
}
