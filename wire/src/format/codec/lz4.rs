//! LZ4 frames as Kafka reads and writes them. Blocks must be independent, and the header checksum
//! must match, except in magic 0, where Kafka computed it wrongly.
//!
//! `lz4rip` decompresses the blocks, and `lz4_flex` compresses them. The latter's frame reader is
//! not used, because it accepts linked blocks and frames truncated at a block boundary.

use std::io;

use twox_hash::XxHash32;

use super::{Block, CodecError, space_of};
use crate::format::batch::Codec;

const MAGIC: [u8; 4] = [0x04, 0x22, 0x4d, 0x18];
/// The header of the frames written here: version 1, independent blocks of 64 KiB, no checksums.
const HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];
const BLOCK_LEN: usize = 64 * 1024;
const END_MARK: [u8; 4] = [0; 4];
/// This bit in a block's size field means that the block is not compressed.
const STORED_BIT: u32 = 1 << 31;
/// The maximum expansion ratio of an LZ4 block.
const EXPANSION_MAX: usize = 255;

const VERSION_MASK: u8 = 0b1100_0000;
const VERSION_1: u8 = 0b0100_0000;
const INDEPENDENT: u8 = 0b0010_0000;
const BLOCK_CHECKSUM: u8 = 0b0001_0000;
const CONTENT_SIZE: u8 = 0b0000_1000;
const CONTENT_CHECKSUM: u8 = 0b0000_0100;
const RESERVED_OR_DICTIONARY: u8 = 0b0000_0011;

const BROKEN: CodecError = CodecError::Broken { codec: Codec::Lz4 };

pub(super) struct Lz4Reader<'a> {
    rest: &'a [u8],
    block_len_max: usize,
    block_checksum: bool,
    content_checksum: bool,
    finished: bool,
}

fn take<const N: usize>(rest: &mut &[u8]) -> Result<[u8; N], CodecError> {
    let (head, tail) = rest.split_first_chunk::<N>().ok_or(BROKEN)?;
    *rest = tail;
    Ok(*head)
}

impl<'a> Lz4Reader<'a> {
    /// Reads the frame header. `check_header` verifies its checksum, and must be false for magic 0.
    pub(super) fn new(payload: &'a [u8], check_header: bool) -> Result<Self, CodecError> {
        let mut rest = payload;
        if take::<4>(&mut rest)? != MAGIC {
            return Err(BROKEN);
        }
        let descriptor = rest;
        let [flags, sizes] = take::<2>(&mut rest)?;
        let legal = flags & VERSION_MASK == VERSION_1
            && flags & INDEPENDENT != 0
            && flags & RESERVED_OR_DICTIONARY == 0
            && sizes & 0b1000_1111 == 0;
        let block_len_max = match sizes >> 4 {
            id @ 4..=7 if legal => 1usize << (8 + 2 * id),
            _ => return Err(BROKEN),
        };
        let mut described = 2;
        if flags & CONTENT_SIZE != 0 {
            take::<8>(&mut rest)?; // the declared size is not needed
            described += 8;
        }
        let hash = XxHash32::oneshot(0, descriptor.get(..described).ok_or(BROKEN)?);
        let [checksum] = take::<1>(&mut rest)?;
        if check_header && checksum != (hash >> 8) as u8 {
            return Err(BROKEN);
        }
        Ok(Lz4Reader {
            rest,
            block_len_max,
            block_checksum: flags & BLOCK_CHECKSUM != 0,
            content_checksum: flags & CONTENT_CHECKSUM != 0,
            finished: false,
        })
    }

    /// Reads the next block or the end mark. Trailing bytes are ignored, as in Kafka.
    pub(super) fn next_block(
        &mut self,
        buffer: &mut Vec<u8>,
    ) -> Result<Option<Block<'a>>, CodecError> {
        if self.finished {
            return Ok(None);
        }
        let size = u32::from_le_bytes(take::<4>(&mut self.rest)?);
        if size == 0 {
            if self.content_checksum {
                // As in Kafka, this checksum is not checked: the batch has its own CRC.
                take::<4>(&mut self.rest)?;
            }
            self.finished = true;
            return Ok(None);
        }
        let len = (size & !STORED_BIT) as usize;
        if len > self.block_len_max {
            return Err(BROKEN);
        }
        let (bytes, rest) = self.rest.split_at_checked(len).ok_or(BROKEN)?;
        self.rest = rest;
        if self.block_checksum {
            let checksum = u32::from_le_bytes(take::<4>(&mut self.rest)?);
            if checksum != XxHash32::oneshot(0, bytes) {
                return Err(BROKEN);
            }
        }
        if size & STORED_BIT != 0 {
            return Ok(Some(Block::Stored(bytes)));
        }
        let space = space_of(buffer, self.block_len_max.min(len * EXPANSION_MAX));
        let end = lz4rip_decode::decompress_into(bytes, space).map_err(|_| BROKEN)?;
        Ok(Some(Block::Decoded(0..end)))
    }
}

pub(super) fn compress(bytes: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    out.extend_from_slice(&HEADER);
    for block in bytes.chunks(BLOCK_LEN) {
        let at = out.len();
        out.resize(at + 4 + lz4_flex::block::get_maximum_output_size(block.len()), 0);
        let space = out.get_mut(at + 4..).unwrap_or_default();
        let len = lz4_flex::block::compress_into(block, space).map_err(io::Error::other)?;
        let size = if len < block.len() {
            out.truncate(at + 4 + len);
            len as u32
        } else {
            out.truncate(at + 4);
            out.extend_from_slice(block);
            block.len() as u32 | STORED_BIT
        };
        if let Some(prefix) = out.get_mut(at..).and_then(|tail| tail.first_chunk_mut()) {
            *prefix = size.to_le_bytes();
        }
    }
    out.extend_from_slice(&END_MARK);
    Ok(())
}
