//! Loads segments that need not be scanned: sealed ones below the recovery point, and the active
//! one after a clean stop.
//!
//! It reads as little as it takes to trust them, and repairs nothing: a segment whose files look
//! wrong is scanned instead (`scan`). What an index has to get right stands in `agreement`.

use std::path::Path;

use super::OpenParams;
use super::agreement::{Agreed, Contradiction, Headers, IndexEnds};
use super::cursor::FileCursor;
use super::files::{LogFiles, path_of};
use crate::format::damage::DamageRow;
use crate::format::index::{self, IndexBuilder, IndexFault, OFFSET_ENTRY_LEN, TIME_ENTRY_LEN};
use crate::format::name::FileKind;
use crate::io::blocking::Blocking;
use crate::io::op::OpenHow;
use crate::io::{Errno, Io};
use crate::log::config::LogConfig;
use crate::log::durable::marks::Mark;
use crate::log::segments::found::FoundSegment;
use crate::log::segments::index::SegmentIndex;
use crate::types::{Offset, WallMs};

/// An index that must be in memory may not be larger: it is rebuilt instead.
const INDEX_BYTES_MAX: usize = 64 << 20;

/// Entries read from the end of an index that is otherwise left on the disk.
const LAST_ENTRIES: usize = 64;

/// Why a segment is scanned and its indexes are rebuilt.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unsound {
    #[error("a file is missing")]
    Missing,
    #[error(transparent)]
    Fault(#[from] IndexFault),
    #[error(transparent)]
    Contradiction(#[from] Contradiction),
    #[error("its last batches are not as a clean stop leaves them")]
    Tail,
}

impl Unsound {
    /// Returns true if the index is valid and only has fewer entries than today's settings would
    /// give it. Other settings lead to that, and so do a broker's restarts.
    pub fn is_only_sparse(&self) -> bool {
        matches!(self, Unsound::Contradiction(Contradiction::Sparse))
    }
}

/// The last entries of an index file, or all.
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

/// Loads a sealed segment and leaves its indexes on the disk, unless one is missing or cannot be
/// true. After a clean stop only their last entries are looked at, after another one all. Then the
/// end of the log has to agree with them.
pub(super) fn sealed<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    log: &LogFiles,
    next_base: Offset,
    (params, damage): (&OpenParams, &[DamageRow]),
    now: WallMs,
) -> Result<Result<(FoundSegment, Agreed), Unsound>, Errno> {
    if !log.has_index || !log.has_time_index {
        return Ok(Err(Unsound::Missing));
    }
    let entries_max = if params.clean { LAST_ENTRIES } else { usize::MAX };
    let offset_path = path_of(dir, log.base, FileKind::OffsetIndex);
    let offset = entries::<OFFSET_ENTRY_LEN, I>(b, &offset_path, entries_max)?;
    let time = path_of(dir, log.base, FileKind::TimeIndex);
    let time = entries::<TIME_ENTRY_LEN, I>(b, &time, entries_max)?;
    let (mut offset, time) = match (offset, time) {
        (Ok(offset), Ok(time)) => (offset, time),
        (Err(fault), _) | (_, Err(fault)) => return Ok(Err(fault.into())),
    };
    let newest = index::time_entries(&time.bytes).next_back();
    if !offset.are_all::<OFFSET_ENTRY_LEN>()
        && newest.is_some_and(|newest| {
            index::floor_offset(&offset.bytes, newest.relative_offset).is_none()
        })
    {
        // The newest record lies far before the end, so its position is somewhere in the index.
        match entries::<OFFSET_ENTRY_LEN, I>(b, &offset_path, usize::MAX)? {
            Ok(all) => offset = all,
            Err(fault) => return Ok(Err(fault.into())),
        }
    }
    let sound = index::check_offset_index(&offset.bytes, log.len)
        .and_then(|()| index::check_time_index(&time.bytes));
    if let Err(fault) = sound {
        return Ok(Err(fault.into()));
    }
    let ends = IndexEnds {
        offset: &offset.bytes,
        newest,
        counts: (offset.count, time.count),
        limits: params.config.index_limits(),
    };
    let mut index = SegmentIndex::on_disk(log.base, &params.config, newest);
    let agreed = agree(b, dir, (log, Some(next_base)), damage, &ends, &mut index);
    let agreed = match agreed {
        Ok(Ok(agreed)) => agreed,
        Ok(Err(wrong)) => return Ok(Err(wrong.into())),
        Err(errno) if errno.is_of_process() => return Err(errno),
        // A sector that cannot be read costs the records in it, and not the partition.
        Err(errno) => {
            let path = path_of(dir, log.base, FileKind::Log);
            tracing::warn!(path = %path.display(), %errno, "the end of this segment is unreadable");
            Agreed { is_newest_certain: false, epoch: -1, has_producer: false }
        }
    };
    let end = Mark { end: next_base, pos: log.len };
    let mut segment = FoundSegment::sealed(log.base, end, index, now);
    segment.is_newest_certain = agreed.is_newest_certain;
    Ok(Ok((segment, agreed)))
}

/// Compares the ends of a segment's indexes with the end of its log; `index` learns what the last
/// batches say.
fn agree<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    (log, next_base): (&LogFiles, Option<Offset>),
    damage: &[DamageRow],
    ends: &IndexEnds<'_>,
    index: &mut SegmentIndex,
) -> Result<Result<Agreed, Contradiction>, Errno> {
    let file = b.open(&path_of(dir, log.base, FileKind::Log), OpenHow::default())?;
    let cursor = FileCursor::for_headers(file, log.len);
    let mut headers = Headers { cursor, log, next_base, damage };
    let agreed = headers.compare(b, ends, index.builder_mut());
    b.close(file)?;
    agreed
}

/// The last entries of an index file, at most `entries_max`.
fn entries<const N: usize, I: Io>(
    b: &mut Blocking<'_, I>,
    path: &Path,
    entries_max: usize,
) -> Result<Result<Entries, IndexFault>, Errno> {
    let file = b.open(path, OpenHow::default())?;
    let read = b.len(file).and_then(|len| {
        let want = len.min(INDEX_BYTES_MAX.min(entries_max.saturating_mul(N)) as u64);
        let mut bytes = vec![0; want as usize];
        let read = b.read_at(file, len - want, &mut bytes)?;
        bytes.truncate(read);
        Ok((len, bytes))
    });
    b.close(file)?;
    let (len, bytes) = read?;
    let len = usize::try_from(len).unwrap_or(usize::MAX);
    Ok(match len.is_multiple_of(N) && len <= INDEX_BYTES_MAX {
        true => Ok(Entries { bytes, count: len / N }),
        false => Err(IndexFault::Length { len, entry_len: N }),
    })
}

/// The active segment after a clean stop: only what lies behind the last index entry is read.
#[derive(Debug)]
pub(super) struct Active {
    pub end: Mark,
    pub index: SegmentIndex,
    pub first_timestamp: Option<WallMs>,
    pub agreed: Agreed,
}

/// Loads the active segment, unless its indexes or its tail are not what a clean stop leaves.
pub(super) fn active<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    log: &LogFiles,
    (cursor, damage): (&mut FileCursor, &[DamageRow]),
    config: &LogConfig,
) -> Result<Result<Active, Unsound>, Errno> {
    let offset = b.read_file(&path_of(dir, log.base, FileKind::OffsetIndex), INDEX_BYTES_MAX)?;
    let time = b.read_file(&path_of(dir, log.base, FileKind::TimeIndex), INDEX_BYTES_MAX)?;
    let (Some(offset), Some(time)) = (offset, time) else { return Ok(Err(Unsound::Missing)) };
    let sound =
        index::check_offset_index(&offset, log.len).and_then(|()| index::check_time_index(&time));
    if let Err(fault) = sound {
        return Ok(Err(fault.into()));
    }
    let ends = IndexEnds {
        offset: &offset,
        newest: index::time_entries(&time).next_back(),
        counts: (offset.len() / OFFSET_ENTRY_LEN, time.len() / TIME_ENTRY_LEN),
        limits: config.index_limits(),
    };
    let mut scratch = SegmentIndex::empty(log.base, config);
    let agreed = match agree(b, dir, (log, None), damage, &ends, &mut scratch)? {
        Ok(agreed) => agreed,
        Err(wrong) => return Ok(Err(wrong.into())),
    };
    let mut builder = IndexBuilder::resume(log.base.get(), config.index_limits(), &offset, &time);
    let last = index::offset_entries(&offset).next_back();
    let from = last.map_or(0, |entry| u64::from(entry.pos));
    let mut end = Mark { end: log.base, pos: from };
    while end.pos < log.len {
        let Ok(header) = cursor.verify(b, end.pos)? else { return Ok(Err(Unsound::Tail)) };
        let next = Offset::new(header.next_offset()).filter(|next| *next > end.end);
        let is_indexed = index::relative_offset(log.base.get(), header.last_offset()).is_some();
        let Some(next) = next.filter(|_| is_indexed && header.base_offset >= end.end.get()) else {
            return Ok(Err(Unsound::Tail));
        };
        builder.on_stored(header.last_offset(), header.max_timestamp);
        end = Mark { end: next, pos: end.pos + header.total_len() as u64 };
    }
    // No checksum covers base offsets. If one became smaller, offsets would be given twice.
    let indexed = last.and_then(|entry| log.base.checked_add(i64::from(entry.relative_offset)));
    if indexed.is_some_and(|indexed| end.end <= indexed) {
        return Ok(Err(Unsound::Tail));
    }
    let first = match log.len {
        0 => None,
        _ => cursor.header(b, 0)?.ok().map(|header| header.max_timestamp),
    };
    let index = SegmentIndex::held(builder, offset, time);
    Ok(Ok(Active { end, index, first_timestamp: first.filter(|time| *time >= 0), agreed }))
}
