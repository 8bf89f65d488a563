//! LZ4 frames as Kafka reads and writes them. Blocks must be independent, and the header checksum
//! must match, except in magic 0, where Kafka computed it wrongly.
//!
//! The frame reader of `lz4_flex` is not used, because it accepts linked blocks and frames
//! truncated at a block boundary.

use std::hash::Hasher;
use std::io;

use twox_hash::XxHash32;

use super::lz4_block::{self, BROKEN, unreadable};
use super::{Block, CodecError, Origin};
use crate::format::batch::MAGIC_V0;

const MAGIC: [u8; 4] = [0x04, 0x22, 0x4d, 0x18];
/// The header of the frames written here: version 1, independent blocks of 64 KiB, no checksums.
const HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];
const BLOCK_LEN: usize = 64 * 1024;
const END_MARK: [u8; 4] = [0; 4];
/// This bit in a block's size field means that the block is not compressed.
const STORED_BIT: u32 = 1 << 31;

const VERSION_MASK: u8 = 0b1100_0000;
const VERSION_1: u8 = 0b0100_0000;
const INDEPENDENT: u8 = 0b0010_0000;
const BLOCK_CHECKSUM: u8 = 0b0001_0000;
const CONTENT_SIZE: u8 = 0b0000_1000;
const CONTENT_CHECKSUM: u8 = 0b0000_0100;
const RESERVED_OR_DICTIONARY: u8 = 0b0000_0011;

pub(super) struct Lz4Reader<'a> {
    rest: &'a [u8],
    block_len_max: usize,
    block_checksum: bool,
    content_checksum: bool,
    finished: bool,
    /// `None` for stored data, which is read without these checks.
    content: Option<Content>,
}

/// This tracks the length and the hash of the bytes that a new batch's frame has decompressed to so
/// far. librdkafka fails if they differ from the content size and checksum that the frame declares.
struct Content {
    /// 0 if the frame declares no size.
    declared_len: u64,
    len: u64,
    hash: Option<XxHash32>,
    has_empty_block: bool,
}

impl Content {
    fn add(&mut self, block: &[u8]) -> Result<(), CodecError> {
        // Java takes an empty block for the end.
        if self.has_empty_block {
            return Err(unreadable("a block before the last one is empty"));
        }
        self.has_empty_block = block.is_empty();
        self.len += block.len() as u64;
        self.hash.iter_mut().for_each(|hash| hash.write(block));
        Ok(())
    }

    fn finish(&self, checksum: Option<u32>, rest: &[u8]) -> Result<(), CodecError> {
        if ![0, self.len].contains(&self.declared_len) {
            Err(unreadable("its content size is wrong"))
        } else if self.hash.as_ref().map(XxHash32::finish_32) != checksum {
            Err(unreadable("its content checksum is wrong"))
        } else if !rest.is_empty() {
            Err(unreadable("bytes follow its frame"))
        } else {
            Ok(())
        }
    }
}

fn take<const N: usize>(rest: &mut &[u8]) -> Result<[u8; N], CodecError> {
    let (head, tail) = rest.split_first_chunk::<N>().ok_or(BROKEN)?;
    *rest = tail;
    Ok(*head)
}

impl<'a> Lz4Reader<'a> {
    /// Reads the frame header.
    pub(super) fn new(payload: &'a [u8], origin: Origin) -> Result<Self, CodecError> {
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
        let (mut described, mut declared_len) = (2, 0);
        if flags & CONTENT_SIZE != 0 {
            declared_len = u64::from_le_bytes(take::<8>(&mut rest)?);
            described += 8;
        }
        let hash = XxHash32::oneshot(0, descriptor.get(..described).ok_or(BROKEN)?);
        let [checksum] = take::<1>(&mut rest)?;
        if origin != (Origin::Stored { magic: MAGIC_V0 }) && checksum != (hash >> 8) as u8 {
            return Err(BROKEN);
        }
        let content_checksum = flags & CONTENT_CHECKSUM != 0;
        let content = (origin == Origin::Produced).then(|| {
            let hash = content_checksum.then(|| XxHash32::with_seed(0));
            Content { declared_len, len: 0, hash, has_empty_block: false }
        });
        Ok(Lz4Reader {
            rest,
            block_len_max,
            block_checksum: flags & BLOCK_CHECKSUM != 0,
            content_checksum,
            finished: false,
            content,
        })
    }

    /// Reads the next block or the end mark.
    pub(super) fn next_block(
        &mut self,
        buffer: &mut Vec<u8>,
    ) -> Result<Option<Block<'a>>, CodecError> {
        if self.finished {
            return Ok(None);
        }
        let size = u32::from_le_bytes(take::<4>(&mut self.rest)?);
        if size == 0 {
            let checksum = self.content_checksum.then(|| take::<4>(&mut self.rest)).transpose()?;
            if let Some(content) = &self.content {
                content.finish(checksum.map(u32::from_le_bytes), self.rest)?;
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
            self.content.as_mut().map_or(Ok(()), |content| content.add(bytes))?;
            return Ok(Some(Block::Stored(bytes)));
        }
        let Some(content) = &mut self.content else {
            let range = lz4_block::decompress(bytes, self.block_len_max, buffer)?;
            return Ok(Some(Block::Decoded(range)));
        };
        let range = lz4_block::decompress_strictly(bytes, self.block_len_max, buffer)?;
        content.add(buffer.get(range.clone()).unwrap_or_default())?;
        Ok(Some(Block::Decoded(range)))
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
