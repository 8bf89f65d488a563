//! Loads the segments that need no scan: sealed ones below the recovery point, and the active one
//! after a clean shutdown.
//!
//! It reads just enough to trust them (see `index_check`) and repairs nothing. A segment whose
//! files look wrong is scanned instead.

use std::path::Path;

use super::cursor::FileCursor;
use super::index_check::{HeaderReader, IndexCheck, IndexEnds, IndexMismatch};
use super::listing::LogFiles;
use super::order::is_shifted;
use super::{INDEX_BYTES_MAX, OpenParams, path_of, with_file};
use crate::format::damage::{DamageRow, Suspect};
use crate::format::index::{self, IndexBuilder, IndexFault, OFFSET_ENTRY_LEN, TIME_ENTRY_LEN};
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::durable::marks::Mark;
use crate::log::segments::index::SegmentIndex;
use crate::log::segments::segment::SegmentInit;
use crate::types::{Offset, WallMs};

/// The number of trailing entries that are read from an index that is not cached.
const LAST_ENTRIES: usize = 64;

/// The reason why a segment must be scanned and its indexes rebuilt.
#[derive(Debug, thiserror::Error)]
pub(super) enum ScanReason {
    #[error("a file is missing")]
    Missing,
    #[error("a file is unreadable")]
    Unreadable,
    #[error(transparent)]
    Fault(#[from] IndexFault),
    #[error(transparent)]
    IndexMismatch(#[from] IndexMismatch),
    #[error("its last batches are invalid despite a clean shutdown")]
    Tail,
}

impl ScanReason {
    /// Returns true if the index is valid, but sparser than the current settings would make it.
    /// Other settings cause that, and so do a Kafka broker's restarts.
    pub fn is_only_sparse(&self) -> bool {
        matches!(self, ScanReason::IndexMismatch(IndexMismatch::Sparse))
    }
}

/// The last entries of an index file, or all of them.
struct Entries {
    bytes: Vec<u8>,
    /// The number of entries in the file.
    count: usize,
}

impl Entries {
    fn are_all<const N: usize>(&self) -> bool {
        self.bytes.len() / N == self.count
    }
}

/// Loads a sealed segment without caching its indexes. Validates their last entries after a clean
/// shutdown and all entries otherwise, then cross-checks them against the `.log`.
pub(super) fn sealed<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    next_base: Offset,
    params: &OpenParams,
    damage: &[DamageRow],
    suspects: &mut Vec<Suspect>,
) -> Result<Result<(SegmentInit, IndexCheck), ScanReason>, Errno> {
    if !log.has_index || !log.has_time_index {
        return Ok(Err(ScanReason::Missing));
    }
    let entries_max = if params.clean { LAST_ENTRIES } else { usize::MAX };
    let offset_path = path_of(dir, log.base, FileKind::OffsetIndex);
    let offset = entries::<OFFSET_ENTRY_LEN, I>(fs, &offset_path, entries_max)?;
    let time = path_of(dir, log.base, FileKind::TimeIndex);
    let time = entries::<TIME_ENTRY_LEN, I>(fs, &time, entries_max)?;
    let (mut offset, time) = match (offset, time) {
        (Ok(offset), Ok(time)) => (offset, time),
        (Err(why), _) | (_, Err(why)) => return Ok(Err(why)),
    };
    let newest = index::time_entries(&time.bytes).next_back();
    if !offset.are_all::<OFFSET_ENTRY_LEN>()
        && newest.is_some_and(|newest| {
            index::floor_offset(&offset.bytes, newest.relative_offset).is_none()
        })
    {
        // The newest record is far from the end, so finding its position needs the whole index.
        match entries::<OFFSET_ENTRY_LEN, I>(fs, &offset_path, usize::MAX)? {
            Ok(all) => offset = all,
            Err(why) => return Ok(Err(why)),
        }
    }
    let validity = index::check_offset_index(&offset.bytes, log.len)
        .and_then(|()| index::check_time_index(&time.bytes));
    if let Err(fault) = validity {
        return Ok(Err(fault.into()));
    }
    let ends = IndexEnds {
        offset: &offset.bytes,
        newest,
        counts: (offset.count, time.count),
        limits: params.config.index_limits(),
    };
    let mut index = SegmentIndex::on_disk(log.base, &params.config, newest);
    let check = check_indexes(fs, dir, log, Some(next_base), damage, &ends, &mut index);
    let check = match check {
        Ok(Ok(check)) => check,
        Ok(Err(mismatch)) => return Ok(Err(mismatch.into())),
        Err(errno) if errno.is_resource_limit() => return Err(errno),
        // An unreadable sector loses the records in it, but not the partition.
        Err(errno) => {
            let path = path_of(dir, log.base, FileKind::Log);
            tracing::warn!(path = %path.display(), %errno, "the end of this segment is unreadable");
            let last = index::offset_entries(&offset.bytes).next_back();
            let bytes = last.map_or(0, |entry| entry.pos.into())..log.len;
            suspects.push(Suspect { base: log.base.get(), bytes });
            IndexCheck {
                is_max_timestamp_verified: false,
                epoch: -1,
                has_producer: false,
                last_plain: None,
            }
        }
    };
    let end = Mark { end: next_base, pos: log.len };
    let index = index.with_last_plain(check.last_plain);
    let mut segment = SegmentInit::sealed(log.base, end, index, fs.io.wall_ms());
    segment.is_max_timestamp_verified = check.is_max_timestamp_verified;
    Ok(Ok((segment, check)))
}

/// Cross-checks a segment's indexes, and reports the last batches' timestamps to `index`.
fn check_indexes<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    next_base: Option<Offset>,
    damage: &[DamageRow],
    ends: &IndexEnds<'_>,
    index: &mut SegmentIndex,
) -> Result<Result<IndexCheck, IndexMismatch>, Errno> {
    with_file(fs, &path_of(dir, log.base, FileKind::Log), |fs, file| {
        let cursor = FileCursor::for_headers(file, log.len);
        HeaderReader { cursor, log, next_base, damage }.compare(fs, ends, index.builder_mut())
    })
}

/// Reads up to `entries_max` trailing entries of an index file.
fn entries<const N: usize, I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    entries_max: usize,
) -> Result<Result<Entries, ScanReason>, Errno> {
    let read = with_file(fs, path, |fs, file| {
        let len = fs.len(file)?;
        let want = len.min(INDEX_BYTES_MAX.min(entries_max.saturating_mul(N)) as u64);
        let mut bytes = vec![0; want as usize];
        let read = fs.read_at(file, len - want, &mut bytes)?;
        bytes.truncate(read);
        Ok((len, bytes))
    });
    if read == Err(Errno::EIO) {
        return Ok(Err(ScanReason::Unreadable));
    }
    let (len, bytes) = read?;
    let len = usize::try_from(len).unwrap_or(usize::MAX);
    Ok(if len.is_multiple_of(N) && len <= INDEX_BYTES_MAX {
        Ok(Entries { bytes, count: len / N })
    } else {
        Err(IndexFault::Length { len, entry_len: N }.into())
    })
}

/// The active segment after a clean shutdown.
#[derive(Debug)]
pub(super) struct ActiveSegment {
    pub end: Mark,
    pub index: SegmentIndex,
    pub first_timestamp: Option<WallMs>,
    pub check: IndexCheck,
}

/// Loads the active segment, verifying only the batches from its last index entry on. Fails if the
/// indexes or that tail are not as a clean shutdown leaves them.
pub(super) fn active<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log: &LogFiles,
    cursor: &mut FileCursor,
    damage: &[DamageRow],
    params: &OpenParams,
) -> Result<Result<ActiveSegment, ScanReason>, Errno> {
    let config = &params.config;
    let mut read = |kind| fs.read_file(&path_of(dir, log.base, kind), INDEX_BYTES_MAX);
    let (offset, time) = match (read(FileKind::OffsetIndex), read(FileKind::TimeIndex)) {
        (Err(Errno::EIO), _) | (_, Err(Errno::EIO)) => return Ok(Err(ScanReason::Unreadable)),
        (offset, time) => (offset?, time?),
    };
    let (Some(offset), Some(time)) = (offset, time) else { return Ok(Err(ScanReason::Missing)) };
    let validity =
        index::check_offset_index(&offset, log.len).and_then(|()| index::check_time_index(&time));
    if let Err(fault) = validity {
        return Ok(Err(fault.into()));
    }
    let ends = IndexEnds {
        offset: &offset,
        newest: index::time_entries(&time).next_back(),
        counts: (offset.len() / OFFSET_ENTRY_LEN, time.len() / TIME_ENTRY_LEN),
        limits: config.index_limits(),
    };
    let mut scratch = SegmentIndex::empty(log.base, config);
    let check = match check_indexes(fs, dir, log, None, damage, &ends, &mut scratch)? {
        Ok(check) => check,
        Err(mismatch) => return Ok(Err(mismatch.into())),
    };
    let mut builder = IndexBuilder::resume(log.base.get(), config.index_limits(), &offset, &time);
    let last = index::offset_entries(&offset).next_back();
    let from = last.map_or(0, |entry| u64::from(entry.pos));
    let mut end = Mark { end: log.base, pos: from };
    while end.pos < log.len {
        let Ok(header) = cursor.verify(fs, end.pos)? else { return Ok(Err(ScanReason::Tail)) };
        let next = Offset::new(header.next_offset()).filter(|next| *next > end.end);
        let is_indexed = index::relative_offset(log.base.get(), header.last_offset()).is_some();
        let Some(next) = next.filter(|_| is_indexed && header.base_offset >= end.end.get()) else {
            return Ok(Err(ScanReason::Tail));
        };
        let is_inside = |point: Offset| (header.base_offset + 1..next.get()).contains(&point.get());
        let is_wrong = |point| is_inside(point) || is_shifted(&header, end.end, point);
        if params.recovery_point.is_some_and(is_wrong) {
            return Ok(Err(ScanReason::Tail));
        }
        builder.on_stored(header.last_offset(), header.max_timestamp);
        end = Mark { end: next, pos: end.pos + header.total_len() as u64 };
    }
    // No checksum covers base offsets. One that has decreased would make the log reuse offsets.
    let indexed = last.and_then(|entry| log.base.checked_add(i64::from(entry.relative_offset)));
    if indexed.is_some_and(|indexed| end.end <= indexed) {
        return Ok(Err(ScanReason::Tail));
    }
    let first = match log.len {
        0 => None,
        _ => cursor.header(fs, 0)?.ok().map(|header| header.max_timestamp),
    };
    let index = SegmentIndex::held(builder, offset, time).with_last_plain(check.last_plain);
    Ok(Ok(ActiveSegment { end, index, first_timestamp: first.filter(|time| *time >= 0), check }))
}
