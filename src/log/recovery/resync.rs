//! Finds the next valid batch after an invalid one, and measures the chain of batches from there.

use std::ops::Range;
use std::path::PathBuf;

use super::cursor::{FileCursor, WINDOW_BYTES};
use super::order::Order;
use crate::format::batch::{BatchHeader, HEADER_LEN};
use crate::format::index;
use crate::format::stored::{self, STORED_LEN_MIN};
use crate::format::unpack::Unpacker;
use crate::io::blocking::Blocking;
use crate::io::{Errno, Io};
use crate::types::Offset;

/// A search gives up after it has checksummed this many times the file's size.
const EFFORT: u64 = 4;
/// The limit on the decompressed size of a legacy message set.
const SET_BYTES_MAX: u64 = 64 << 20;
/// A larger index is not read for hints.
const INDEX_BYTES_MAX: usize = 64 << 20;
/// The number of index entries that are tried after an invalid batch.
const SIGNPOSTS_MAX: usize = 1024;
/// The size of one step of the bytewise search.
const STEP_BYTES: usize = 64 << 10;

/// A segment's stored offset index. It may be stale, so its entries are only hints.
#[derive(Debug)]
pub(super) struct Signposts {
    order: Order,
    path: PathBuf,
    /// Loaded on first use, because most segments are intact.
    entries: Option<Vec<u8>>,
}

impl Signposts {
    pub fn new(order: Order, path: PathBuf) -> Signposts {
        Signposts { order, path, entries: None }
    }

    /// The first indexed batch after `pos` that is valid and matches its entry.
    fn next_batch<I: Io>(
        &mut self,
        b: &mut Blocking<'_, I>,
        cursor: &mut FileCursor,
        pos: u64,
        next: Offset,
    ) -> Result<Option<(u64, BatchHeader)>, Errno> {
        // An unreadable index yields no hints, and is rebuilt anyway.
        let read = || b.read_file(&self.path, INDEX_BYTES_MAX).ok().flatten().unwrap_or_default();
        let entries = self.entries.get_or_insert_with(read);
        let behind = index::offset_entries(entries).filter(|entry| u64::from(entry.pos) > pos);
        for entry in behind.take(SIGNPOSTS_MAX) {
            let at = u64::from(entry.pos);
            let last = self.order.base.get().saturating_add(i64::from(entry.relative_offset));
            // Kafka may index several batches of one append with a single entry.
            let found = sound(b, cursor, at, (next, Some(&self.order)))?;
            if let Some(header) = found.filter(|header| header.last_offset() <= last) {
                return Ok(Some((at, header)));
            }
        }
        Ok(None)
    }
}

/// The bytes and offsets within which a batch is searched.
#[derive(Debug)]
struct Room<'a> {
    bytes: Range<u64>,
    offsets: Range<i64>,
    order: Option<&'a Order>,
}

/// The first valid batch after `pos` whose base offset is at least `next`.
pub(super) fn next_batch<I: Io>(
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    next: Offset,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    if let Some(found) = adjacent(b, cursor, pos, (next, None))? {
        return Ok(Some(found));
    }
    let (bytes, offsets) = (pos + 1..cursor.used_len(), next.get()..i64::MAX);
    search(b, cursor, &Room { bytes, offsets, order: None })
}

/// The first valid batch from `pos` on that lies within `offsets`.
pub(super) fn batch_between<I: Io>(
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    offsets: Range<i64>,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let bytes = pos..cursor.used_len();
    search(b, cursor, &Room { bytes, offsets, order: None })
}

/// Finds the next valid batch after `pos` that does not contradict a later indexed one. Records may
/// contain whole batches, for example a copy of another log, and resuming at one of those would
/// lose all later batches with lower offsets.
pub(super) fn next_in_log<I: Io>(
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    (pos, next): (u64, Offset),
    signposts: &mut Signposts,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    if let Some(found) = adjacent(b, cursor, pos, (next, Some(&signposts.order)))? {
        return Ok(Some(found));
    }
    let indexed = signposts.next_batch(b, cursor, pos, next)?;
    let (end_pos, end) = match &indexed {
        Some((at, header)) => (*at, header.base_offset),
        None => (cursor.used_len(), i64::MAX),
    };
    let (bytes, offsets) = (pos + 1..end_pos, next.get()..end);
    let room = Room { bytes, offsets, order: Some(&signposts.order) };
    Ok(search(b, cursor, &room)?.or(indexed))
}

/// Tries the position right after the invalid batch, whose length is usually intact.
fn adjacent<I: Io>(
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    rule: (Offset, Option<&Order>),
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let Ok(header) = cursor.header(b, pos)? else { return Ok(None) };
    let behind = pos + header.total_len() as u64;
    Ok(sound(b, cursor, behind, rule)?.map(|found| (behind, found)))
}

/// Searches for a valid batch byte by byte.
fn search<I: Io>(
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    room: &Room<'_>,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let mut effort = cursor.len.saturating_mul(EFFORT);
    let mut at = room.bytes.start;
    while at + STORED_LEN_MIN as u64 <= room.bytes.end {
        let Some((candidate, header)) = candidate(b, cursor, at, room)? else {
            at += (STEP_BYTES - HEADER_LEN + 1) as u64;
            continue;
        };
        let next = Offset::new(room.offsets.start).unwrap_or_default();
        if let Some(found) = sound(b, cursor, candidate, (next, room.order))? {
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
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    at: u64,
    room: &Room<'_>,
) -> Result<Option<(u64, BatchHeader)>, Errno> {
    let (len, newest) = (cursor.len, cursor.newest_magic);
    let bytes = cursor.bytes(b, at, STEP_BYTES)?;
    let bytes = bytes.get(..STEP_BYTES).unwrap_or(bytes);
    // A header that crosses the step's end is left to the next step, unless the file ends here.
    let ends = at + bytes.len() as u64 == len;
    let last = bytes.len() + 1 - if ends { STORED_LEN_MIN } else { HEADER_LEN }.min(bytes.len());
    Ok((0..last).find_map(|i| {
        let (pos, window) = (at + i as u64, bytes.get(i..).unwrap_or_default());
        let header = stored::parse_header(window).ok()?;
        let ahead = header.base_offset.saturating_sub(room.offsets.start);
        let fits = (0..=i64::from(i32::MAX)).contains(&ahead)
            && header.next_offset() <= room.offsets.end
            && header.magic >= newest
            && pos + header.total_len() as u64 <= room.bytes.end
            && stored::plausible(window, &header);
        fits.then_some((pos, header))
    }))
}

/// The first offset of a valid batch after damage. The header of a compressed legacy message set
/// has only its last offset, so the set is decompressed.
pub(super) fn first_offset<I: Io>(
    b: &mut Blocking<'_, I>,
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
    let bytes = cursor.bytes(b, pos, len)?.get(..len).unwrap_or_default();
    let mut unpacker = Unpacker::new(SET_BYTES_MAX);
    let first = unpacker.open_bytes(bytes, header).ok().and_then(|mut records| {
        let first = records.next()?.ok()?;
        Offset::new(first.record.offset)
    });
    Ok(first.map_or(base, |first| first.clamp(next, base)))
}

/// Returns the batch at `pos` if it is valid and starts at or after `next`.
fn sound<I: Io>(
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    (next, order): (Offset, Option<&Order>),
) -> Result<Option<BatchHeader>, Errno> {
    if pos >= cursor.len {
        return Ok(None);
    }
    Ok(match order {
        Some(order) => order.verify(b, cursor, pos, (next, true))?.ok(),
        None => cursor.verify(b, pos)?.ok().filter(|header| header.base_offset >= next.get()),
    })
}

/// The length of the unbroken chain of valid batches at `pos`, measured until it exceeds `enough`.
pub(super) fn chain_len<I: Io>(
    b: &mut Blocking<'_, I>,
    cursor: &mut FileCursor,
    pos: u64,
    next: Offset,
    enough: u64,
) -> Result<u64, Errno> {
    let (mut at, mut next) = (pos, next.get());
    while at - pos <= enough && at < cursor.len {
        match cursor.verify(b, at)? {
            Ok(header) if header.base_offset >= next => {
                next = header.next_offset();
                at += header.total_len() as u64;
            }
            _ => break,
        }
    }
    Ok(at - pos)
}
