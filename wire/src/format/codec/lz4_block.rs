//! Decompresses an LZ4 block by `lz4_flex`, and adds the format's two rules for the end of a block,
//! which that library does not check. liblz4, and so Java and librdkafka, rely on both.

use std::ops::Range;

use lz4_flex::block::{DecompressError, decompress_into};

use super::{CodecError, EXPANSION_KEPT, space_of};
use crate::format::batch::Codec;

/// A block with a match ends in at least this many literals.
const LAST_LITERALS_MIN: usize = 5;
/// The last match begins at least this many bytes before the end of the consumer's buffer.
const LAST_MATCH_DISTANCE_MIN: usize = 12;
const MATCH_LEN_MIN: usize = 4;

pub(super) const BROKEN: CodecError = CodecError::Broken { codec: Codec::Lz4 };

pub(super) fn unreadable(why: &'static str) -> CodecError {
    CodecError::Unreadable { codec: Codec::Lz4, why }
}

/// Returns the place of the content in `buffer`. `len_max` is the frame's maximum for a block.
pub(super) fn decompress(
    block: &[u8],
    len_max: usize,
    buffer: &mut Vec<u8>,
) -> Result<Range<usize>, CodecError> {
    with_space(block, 0, len_max, buffer, |space| decompress_into(block, space))
}

/// Like [`decompress`], but refuses a block that breaks one of the two rules.
pub(super) fn decompress_strictly(
    block: &[u8],
    len_max: usize,
    buffer: &mut Vec<u8>,
) -> Result<Range<usize>, CodecError> {
    // Finding the last sequence would take another pass. Instead the block's last five bytes are
    // replaced by 0xff: a literal may have that value, but a token or a length would then ask for
    // more input. The real literals are put into the output afterwards.
    let head_len = block.len().saturating_sub(LAST_LITERALS_MIN).max(1);
    let (head, literals) = block.split_at_checked(head_len).ok_or(BROKEN)?;
    let decoded = with_space(block, block.len(), len_max, buffer, |space| {
        let (copy, space) = space.split_at_mut(block.len());
        let (copied_head, mask) = copy.split_at_mut(head.len());
        copied_head.copy_from_slice(head);
        mask.fill(0xff);
        let len = decompress_into(copy, space)?;
        space.split_at_mut(len).0.split_at_mut(len - literals.len()).1.copy_from_slice(literals);
        Ok(len)
    });
    let Ok(range) = decoded else {
        decompress(block, len_max, buffer)?;
        return Err(unreadable("a block ends in fewer than five literals"));
    };
    let content = buffer.get(range.clone()).unwrap_or_default();
    if content.len() + LAST_MATCH_DISTANCE_MIN > len_max
        && may_end_in_short_match(block, content)
        && last_match_start(block).is_some_and(|at| at + LAST_MATCH_DISTANCE_MIN > len_max)
    {
        return Err(unreadable("a full block has a match in its last twelve bytes"));
    }
    Ok(range)
}

/// Calls `decode` with `reserved` bytes and space for the content, which it returns the length of.
/// That space grows with the data, because Go's clients declare a `len_max` of 4 MiB for any block.
fn with_space(
    block: &[u8],
    reserved: usize,
    len_max: usize,
    buffer: &mut Vec<u8>,
    decode: impl Fn(&mut [u8]) -> Result<usize, DecompressError>,
) -> Result<Range<usize>, CodecError> {
    let mut len = buffer.len().max((block.len() * EXPANSION_KEPT / 2).next_power_of_two());
    loop {
        match decode(space_of(buffer, len.min(reserved + len_max))) {
            Ok(len) => return Ok(reserved..reserved + len),
            Err(DecompressError::OutputTooSmall { .. }) if len < reserved + len_max => len *= 4,
            Err(_) => return Err(BROKEN),
        }
    }
}

/// Returns false if the last match and the literals behind it surely have twelve bytes or more.
/// Otherwise the last token counts five to seven literals, and before the match's offset lies its
/// token or its last literal.
fn may_end_in_short_match(block: &[u8], content: &[u8]) -> bool {
    let Some([one, two, three, ..]) = content.last_chunk::<LAST_MATCH_DISTANCE_MIN>() else {
        return false;
    };
    (LAST_LITERALS_MIN..LAST_MATCH_DISTANCE_MIN - MATCH_LEN_MIN).any(|literals| {
        let sequences = block.split_at(block.len().saturating_sub(literals)).0;
        sequences.last_chunk().is_some_and(|[before, _, _, token]| {
            usize::from(token >> 4) == literals && [0, 1, 2, *one, *two, *three].contains(before)
        })
    })
}

/// Returns the position in the content at which the last match of a valid block begins.
#[cold]
fn last_match_start(mut block: &[u8]) -> Option<usize> {
    // A length of 15 continues in further bytes, up to the first that is not 0xff.
    let length = |rest: &mut &[u8], short: u8| {
        let count = if short == 15 { rest.iter().position(|byte| *byte != 0xff)? + 1 } else { 0 };
        let bytes = rest.split_off(..count)?.iter().chain([&short]);
        Some(bytes.map(|byte| usize::from(*byte)).sum::<usize>())
    };
    let (mut at, mut last) = (0, None);
    loop {
        let token = *block.split_off_first()?;
        let literals = length(&mut block, token >> 4)?;
        if block.split_off(..literals + size_of::<u16>()).is_none() {
            return last;
        }
        last = Some(at + literals);
        at += literals + MATCH_LEN_MIN + length(&mut block, token & 15)?;
    }
}
