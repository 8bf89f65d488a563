//! Compression of record batches: gzip, snappy, lz4 and zstd, framed as in Kafka.
//!
//! To withstand decompression bombs, no allocation trusts a declared size: a block buffer is
//! bounded by the codec's maximum expansion, zstd's window by [`ZSTD_WINDOW_LOG_MAX`], and the
//! output by the caller's `bytes_max`.

mod gzip;
mod lz4;
mod snappy;
mod zstd;

use std::io::{self, Read, Write};

use flate2::Compression;
use flate2::write::GzEncoder;

use crate::format::batch::{Codec, MAGIC_V0, MAGIC_V2};
use gzip::GzipReader;
use lz4::Lz4Reader;
use snappy::SnappyReader;

pub use self::zstd::ZSTD_WINDOW_LOG_MAX;

#[doc(hidden)]
pub use crate::compat::codec::*;

/// A block buffer that has grown beyond this many bytes is freed before the next batch.
const BLOCK_KEPT_MAX: usize = 1 << 20;

/// Why a compressed payload cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CodecError {
    #[error("unknown compression codec {id}")]
    Unknown { id: u8 },
    #[error("the {} data is damaged or incomplete", codec.name())]
    Broken { codec: Codec },
    #[error("the data expands to more than the allowed {bytes_max} bytes")]
    TooLarge { bytes_max: u64 },
}

impl From<CodecError> for io::Error {
    fn from(error: CodecError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// Decompression buffers, reused across batches. A shard or reader needs only one.
#[derive(Default)]
pub struct Workspace {
    block: Vec<u8>,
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
    codec: Codec,
    stream: Stream<'a>,
    bytes_max: u64,
    produced: u64,
}

enum Stream<'a> {
    Plain(&'a [u8]),
    Gzip(GzipReader<'a>),
    Snappy(SnappyReader<'a>),
    Lz4(Lz4Reader<'a>),
    Zstd(zstd::ZstdReader<'a>),
}

impl<'a> Decompressor<'a> {
    /// Opens the payload of a record batch.
    pub fn new(
        codec: Codec,
        payload: &'a [u8],
        bytes_max: u64,
        workspace: &'a mut Workspace,
    ) -> Result<Decompressor<'a>, CodecError> {
        Decompressor::of_magic(MAGIC_V2, codec, payload, bytes_max, workspace)
    }

    /// Opens the payload of a batch or message of any `magic`. In messages of magic 0, LZ4 frames
    /// have a wrong header checksum (KAFKA-3160), and before magic 2 there was no zstd.
    pub fn of_magic(
        magic: i8,
        codec: Codec,
        payload: &'a [u8],
        bytes_max: u64,
        workspace: &'a mut Workspace,
    ) -> Result<Decompressor<'a>, CodecError> {
        if workspace.block.capacity() > BLOCK_KEPT_MAX {
            workspace.block = Vec::new();
        }
        let block = &mut workspace.block;
        let stream = match codec {
            Codec::None => Stream::Plain(payload),
            Codec::Gzip => Stream::Gzip(GzipReader::new(payload)),
            Codec::Snappy => Stream::Snappy(SnappyReader::new(payload, block, bytes_max)?),
            Codec::Lz4 => Stream::Lz4(Lz4Reader::new(payload, magic != MAGIC_V0, block)?),
            Codec::Zstd if magic < MAGIC_V2 => return Err(CodecError::Unknown { id: codec.id() }),
            Codec::Zstd => Stream::Zstd(zstd::ZstdReader::new(payload, &mut workspace.zstd)?),
        };
        Ok(Decompressor { codec, stream, bytes_max, produced: 0 })
    }

    /// Reads into `out` and returns the byte count. 0 means end of payload, unless `out` is empty.
    pub fn read_some(&mut self, out: &mut [u8]) -> Result<usize, CodecError> {
        let broken = |_| CodecError::Broken { codec: self.codec };
        let len = match &mut self.stream {
            Stream::Plain(rest) => rest.read(out).map_err(broken)?,
            Stream::Gzip(gzip) => gzip.read_some(out)?,
            Stream::Snappy(snappy) => snappy.read_some(out)?,
            Stream::Lz4(lz4) => lz4.read_some(out)?,
            Stream::Zstd(zstd) => zstd.read_some(out)?,
        };
        self.produced += len as u64;
        if self.produced > self.bytes_max {
            return Err(CodecError::TooLarge { bytes_max: self.bytes_max });
        }
        Ok(len)
    }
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
    let mut step = [0; 8192];
    let mut decoder = Decompressor::new(codec, payload, bytes_max, workspace)?;
    loop {
        let len = decoder.read_some(&mut step)?;
        if len == 0 {
            return Ok(());
        }
        out.extend_from_slice(step.get(..len).unwrap_or_default());
    }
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
        Codec::Gzip => {
            let level = level.and_then(|level| u32::try_from(level).ok());
            let level = level.map_or(Compression::default(), |l| Compression::new(l.min(9)));
            let mut encoder = GzEncoder::new(out, level);
            encoder.write_all(bytes)?;
            encoder.finish()?;
        }
        Codec::Snappy => snappy::compress(bytes, out)?,
        Codec::Lz4 => lz4::compress(bytes, out)?,
        Codec::Zstd => zstd::compress(level, bytes, out)?,
    }
    Ok(())
}
