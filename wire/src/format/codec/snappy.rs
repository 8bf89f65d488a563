//! Snappy as Kafka's clients write it: xerial (snappy-java) framing or a single raw block, not the
//! official snappy framing. The `snap` crate handles the blocks.

use std::cell::Cell;
use std::io;

use snap::raw::{Decoder, Encoder};

use super::{Block, CodecError, Origin, space_of, with_kept};
use crate::format::batch::Codec;

const MAGIC: [u8; 8] = *b"\x82SNAPPY\0";
const VERSION: i32 = 1;
const HEADER_LEN: usize = 16;
/// Uncompressed bytes in each block that is written here.
const BLOCK_LEN: usize = 32 * 1024;
/// The maximum expansion ratio of a block: 3 bytes can encode 64.
const EXPANSION_MAX: u64 = 22;

const BROKEN: CodecError = CodecError::Broken { codec: Codec::Snappy };
/// librdkafka takes a second header for the length of a block.
const SEVERAL_STREAMS: CodecError =
    CodecError::Unreadable { codec: Codec::Snappy, why: "it has more than one header" };

pub(super) struct SnappyReader<'a> {
    rest: &'a [u8],
    /// True if there is no header. The whole payload is then one block.
    raw: bool,
    /// The number of headers that may still come.
    headers_left: usize,
    /// The largest block that is accepted, in uncompressed bytes.
    bytes_max: u64,
}

impl<'a> SnappyReader<'a> {
    pub(super) fn new(
        payload: &'a [u8],
        origin: Origin,
        bytes_max: u64,
    ) -> Result<SnappyReader<'a>, CodecError> {
        if payload.is_empty() {
            return Err(BROKEN);
        }
        let raw = payload.len() < HEADER_LEN || !payload.starts_with(&MAGIC);
        let headers_left = if origin == Origin::Produced { 1 } else { usize::MAX };
        Ok(SnappyReader { rest: payload, raw, headers_left, bytes_max })
    }

    /// Decompresses the next block. An impossible declared size is rejected before allocating.
    pub(super) fn next_block(
        &mut self,
        buffer: &mut Vec<u8>,
    ) -> Result<Option<Block<'a>>, CodecError> {
        let Some(compressed) = self.next_compressed()? else { return Ok(None) };
        let declared = snap::raw::decompress_len(compressed).map_err(|_| BROKEN)?;
        if declared as u64 > self.bytes_max {
            return Err(CodecError::TooLarge { bytes_max: self.bytes_max });
        }
        if declared as u64 > compressed.len() as u64 * EXPANSION_MAX {
            return Err(BROKEN);
        }
        let space = space_of(buffer, declared);
        let end = Decoder::new().decompress(compressed, space).map_err(|_| BROKEN)?;
        Ok(Some(Block::Decoded(0..end)))
    }

    /// Returns the next compressed block, skipping the headers of concatenated streams.
    fn next_compressed(&mut self) -> Result<Option<&'a [u8]>, CodecError> {
        if self.raw {
            let all = std::mem::take(&mut self.rest);
            return Ok((!all.is_empty()).then_some(all));
        }
        while self.rest.starts_with(&MAGIC) {
            self.headers_left = self.headers_left.checked_sub(1).ok_or(SEVERAL_STREAMS)?;
            let (header, rest) = self.rest.split_first_chunk::<HEADER_LEN>().ok_or(BROKEN)?;
            let [_, _, _, _, _, _, _, _, a, b, c, d, ..] = *header;
            if i32::from_be_bytes([a, b, c, d]) < VERSION {
                return Err(BROKEN);
            }
            self.rest = rest;
        }
        if self.rest.is_empty() {
            return Ok(None);
        }
        let (len, rest) = self.rest.split_first_chunk::<4>().ok_or(BROKEN)?;
        let len = usize::try_from(i32::from_be_bytes(*len)).map_err(|_| BROKEN)?;
        let (block, rest) = rest.split_at_checked(len).ok_or(BROKEN)?;
        self.rest = rest;
        Ok(Some(block))
    }
}

thread_local! {
    static ENCODER: Cell<Option<Box<Encoder>>> = const { Cell::new(None) };
}

pub(super) fn compress(bytes: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    out.extend_from_slice(&MAGIC);
    out.extend_from_slice(&VERSION.to_be_bytes());
    out.extend_from_slice(&VERSION.to_be_bytes());
    with_kept(&ENCODER, |kept| {
        compress_blocks(kept.get_or_insert_with(|| Box::new(Encoder::new())), bytes, out)
    })
}

fn compress_blocks(encoder: &mut Encoder, bytes: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    for block in bytes.chunks(BLOCK_LEN) {
        let at = out.len();
        out.resize(at + 4 + snap::raw::max_compress_len(block.len()), 0);
        let space = out.get_mut(at + 4..).unwrap_or_default();
        let len = encoder.compress(block, space).map_err(io::Error::other)?;
        out.truncate(at + 4 + len);
        if let Some(prefix) = out.get_mut(at..).and_then(|tail| tail.first_chunk_mut()) {
            *prefix = (len as u32).to_be_bytes();
        }
    }
    Ok(())
}
