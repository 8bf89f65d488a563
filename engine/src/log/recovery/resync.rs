//! Finds the next valid batch after an invalid one, and measures the chain of batches from there.

use std::ops::Range;

use super::cursor::{FileCursor, WINDOW_BYTES};
use crate::format::batch::{BatchHeader, HEADER_LEN};
use crate::format::stored::{self, Checksum, STORED_LEN_MIN};
use crate::format::unpack::Unpacker;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::types::Offset;

/// A search gives up after it has checksummed this many times the file's size.
const EFFORT: u64 = 4;
/// The limit on the decompressed size of a legacy message set.
const SET_BYTES_MAX: u64 = 64 << 20;
/// The size of one step of the bytewise search.
const STEP_BYTES: usize = 64 << 10;
/// The largest batch whose end is searched by its checksum.
const UNKNOWN_LENGTH_MAX: u64 = 16 << 20;

/// The header at a position, if the batch there is acceptable.
type Checked = Result<Option<BatchHeader>, Errno>;

/// The bytes and offsets within which a batch is searched.
#[derive(Debug)]
pub(super) struct SearchRange {
    pub bytes: Range<u64>,
    pub offsets: Range<i64>,
}

/// The first valid batch after `pos` whose base offset is at least `next`.
pub(super) fn next_batch<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    next: Offset,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    if let Some(found) = adjacent(fs, cursor, pos, |fs, cursor, at| valid_at(fs, cursor, at, next))?
    {
        return Ok(Some(found));
    }
    batch_between(fs, cursor, pos + 1, next.get()..i64::MAX)
}

/// The first valid batch from `pos` on that lies within `offsets`.
pub(super) fn batch_between<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    offsets: Range<i64>,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let next = Offset::new(offsets.start).unwrap_or_default();
    let range = SearchRange { bytes: pos..cursor.used_len(), offsets };
    search(fs, cursor, &range, |fs, cursor, at| valid_at(fs, cursor, at, next))
}

/// Tries the position right after the invalid batch, whose length is usually intact.
pub(super) fn adjacent<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    check: impl Fn(&mut BlockingFs<'_, I>, &mut FileCursor, u64) -> Checked,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let Ok(header) = cursor.header(fs, pos)? else { return Ok(None) };
    let after = pos + header.total_len() as u64;
    Ok(check(fs, cursor, after)?.map(|found| (after, found)))
}

/// Searches byte by byte for a batch that `check` accepts.
pub(super) fn search<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    range: &SearchRange,
    check: impl Fn(&mut BlockingFs<'_, I>, &mut FileCursor, u64) -> Checked,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let mut effort = cursor.len.saturating_mul(EFFORT);
    let mut at = range.bytes.start;
    while at + STORED_LEN_MIN as u64 <= range.bytes.end {
        let Some((candidate, header)) = candidate(fs, cursor, at, range)? else {
            at += (STEP_BYTES - HEADER_LEN + 1) as u64;
            continue;
        };
        if let Some(found) = check(fs, cursor, candidate)? {
            return Ok(Some((candidate, found)));
        }
        effort = effort.saturating_sub(header.total_len() as u64);
        if effort == 0 {
            return Ok(None);
        }
        at = candidate + 1;
    }
    Ok(None)
}

/// Finds the first plausible header in one step of the search.
fn candidate<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    at: u64,
    range: &SearchRange,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let (len, newest) = (cursor.len, cursor.newest_magic);
    let bytes = cursor.bytes(fs, at, STEP_BYTES)?;
    let bytes = bytes.get(..STEP_BYTES).unwrap_or(bytes);
    // A header that crosses the step's end is left to the next step, unless the file ends here.
    let ends = at + bytes.len() as u64 == len;
    let last = bytes.len() + 1 - if ends { STORED_LEN_MIN } else { HEADER_LEN }.min(bytes.len());
    Ok((0..last).find_map(|i| {
        let (pos, window) = (at + i as u64, bytes.get(i..).unwrap_or_default());
        let header = stored::parse_header(window).ok()?;
        let ahead = header.base_offset.saturating_sub(range.offsets.start);
        let fits = (0..=i64::from(i32::MAX)).contains(&ahead)
            && header.next_offset() <= range.offsets.end
            && header.magic >= newest
            && pos + header.total_len() as u64 <= range.bytes.end
            && stored::plausible(window, &header);
        fits.then_some((pos, header))
    }))
}

/// Returns true if the batch at `pos` claims to end beyond the file, but its checksum matches at an
/// earlier end. The file was not shortened then: the length is damaged, which no checksum covers.
pub(super) fn is_whole_despite_length<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
) -> Result<bool, Errno> {
    let Ok(header) = stored::parse_header(cursor.bytes(fs, pos, HEADER_LEN)?) else {
        return Ok(false);
    };
    let covered = pos + Checksum::from(&header) as u64..cursor.len.min(pos + UNKNOWN_LENGTH_MAX);
    let mut crc = Checksum::new(&header);
    for at in covered.step_by(STEP_BYTES) {
        for byte in cursor.bytes(fs, at, STEP_BYTES)?.iter().take(STEP_BYTES) {
            crc.update(&[*byte]);
            if crc.value() == header.crc {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// The first offset of a valid batch after damage. The header of a compressed legacy message set
/// has only its last offset, so the set is decompressed.
pub(super) fn first_offset<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    header: &BatchHeader,
    next: Offset,
) -> Result<Offset, Errno> {
    let base = Offset::new(header.base_offset).expect("at least the expected one");
    let len = header.total_len();
    if !header.is_legacy() || len > WINDOW_BYTES {
        return Ok(base);
    }
    let bytes = cursor.bytes(fs, pos, len)?.get(..len).unwrap_or_default();
    let mut unpacker = Unpacker::new(SET_BYTES_MAX);
    let first = unpacker.open_bytes(bytes, header).ok().and_then(|mut records| {
        let first = records.next()?.ok()?;
        Offset::new(first.record.offset)
    });
    Ok(first.map_or(base, |first| first.clamp(next, base)))
}

/// Returns the batch at `pos` if it is valid and starts at or after `next`.
fn valid_at<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    next: Offset,
) -> Result<Option<BatchHeader>, Errno> {
    if pos >= cursor.len {
        return Ok(None);
    }
    Ok(cursor.verify(fs, pos)?.ok().filter(|header| header.base_offset >= next.get()))
}

/// The length of the unbroken chain of valid batches at `pos`, measured until it exceeds `enough`.
pub(super) fn chain_len<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    next: Offset,
    enough: u64,
) -> Result<u64, Errno> {
    let (mut at, mut next) = (pos, next.get());
    while at - pos <= enough && at < cursor.len {
        match cursor.verify(fs, at)? {
            Ok(header) if header.base_offset >= next => {
                next = header.next_offset();
                at += header.total_len() as u64;
            }
            _ => break,
        }
    }
    Ok(at - pos)
}
