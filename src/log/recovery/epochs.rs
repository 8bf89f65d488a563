//! Reads the leader epochs of a log when it is opened, rebuilds them from the batches if need be,
//! and begins a new one where a reader may know records that are gone.

use std::collections::VecDeque;
use std::path::Path;

use super::OpenError;
use super::cursor::FileCursor;
use super::files::path_of;
use crate::format::batch::BatchHeader;
use crate::format::checkpoint::{EpochCache, EpochStart};
use crate::format::name::FileKind;
use crate::io::Io;
use crate::io::blocking::Blocking;
use crate::io::op::OpenHow;
use crate::log::segments::found::FoundSegment;
use crate::types::Offset;

pub(in crate::log) const FILE_NAME: &str = "leader-epoch-checkpoint";
const BYTES_MAX: usize = 16 << 20;

/// Reads the file. `None` when it is missing, garbled or empty; if the log is not empty, that is
/// worth a warning.
pub(super) fn read<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    log_bytes: u64,
) -> Result<Option<EpochCache>, OpenError> {
    let path = dir.join(FILE_NAME);
    let bytes = b.read_file(&path, BYTES_MAX).map_err(OpenError::io("reading", &path))?;
    Ok(match EpochCache::parse(&bytes.unwrap_or_default()) {
        Ok(epochs) if !epochs.entries().is_empty() => Some(epochs),
        Ok(_) => {
            if log_bytes > 0 {
                let path = path.display();
                tracing::warn!(%path, "leader epochs rebuilt: the file has none");
            }
            None
        }
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "leader epochs rebuilt");
            None
        }
    })
}

pub(super) fn write<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    epochs: &EpochCache,
) -> Result<(), OpenError> {
    let path = dir.join(FILE_NAME);
    b.replace_file(&path, epochs.render().as_bytes()).map_err(OpenError::io("writing", path))
}

/// Finds epochs newer than `latest`, the newest one that is known, and the offsets where they
/// begin, in the batches of the log.
pub(super) fn behind<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    segments: &VecDeque<FoundSegment>,
    latest: EpochStart,
) -> Result<Vec<(i32, i64)>, OpenError> {
    let (dir_shown, known) = (dir.display(), latest.epoch);
    tracing::warn!(dir = %dir_shown, known, "leader epochs rebuilt: the log has newer ones");
    let (mut found, mut newest) = (Vec::new(), latest.epoch);
    let holding = segments.partition_point(|segment| segment.base.get() <= latest.start_offset);
    visit_headers(b, dir, segments.range(holding.saturating_sub(1)..), |header| {
        if header.leader_epoch > newest {
            newest = header.leader_epoch;
            found.push((newest, header.base_offset));
        }
        true
    })?;
    Ok(found)
}

/// Adds the epochs of batches that lie before the cache's oldest entry. The file may have followed
/// a new log start offset that a crash has undone.
pub(super) fn restore_front<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    segments: &VecDeque<FoundSegment>,
    stored: EpochCache,
    log_start: Offset,
) -> Result<EpochCache, OpenError> {
    let oldest = stored.entries().first().copied();
    let Some(oldest) = oldest.filter(|oldest| oldest.start_offset > log_start.get()) else {
        return Ok(stored);
    };
    let mut restored = EpochCache::new();
    visit_headers(b, dir, segments.iter(), |header| {
        // Messages of old formats have no epoch, and the cache rightly begins behind them.
        let is_missing = header.base_offset < oldest.start_offset
            && (0..=oldest.epoch).contains(&header.leader_epoch);
        let is_newer = restored.latest().is_none_or(|latest| header.leader_epoch > latest.epoch);
        if is_missing && is_newer {
            restored.assign(header.leader_epoch, header.base_offset.max(0));
        }
        is_missing && header.leader_epoch < oldest.epoch
    })?;
    for entry in stored.entries() {
        restored.assign(entry.epoch, entry.start_offset);
    }
    Ok(restored)
}

/// Passes the batch headers of these segments to `visit`, until it returns false.
fn visit_headers<'s, I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
    segments: impl Iterator<Item = &'s FoundSegment>,
    mut visit: impl FnMut(&BatchHeader) -> bool,
) -> Result<(), OpenError> {
    for segment in segments.filter(|segment| segment.end.pos > 0) {
        let path = path_of(dir, segment.base, FileKind::Log);
        let file = b.open(&path, OpenHow::default()).map_err(OpenError::io("opening", &path))?;
        let mut cursor = FileCursor::for_headers(file, segment.end.pos);
        let mut pos = 0;
        let continues = loop {
            match cursor.header(b, pos) {
                Ok(Ok(header)) if visit(&header) => pos += header.total_len() as u64,
                Ok(Ok(_)) => break Ok(false),
                // This is the end, or damage: the next segment tells more.
                Ok(Err(_)) => break Ok(true),
                Err(errno) => break Err(errno),
            }
        };
        b.close(file).map_err(OpenError::io("closing", &path))?;
        if !continues.map_err(OpenError::io("reading", &path))? {
            break;
        }
    }
    Ok(())
}

/// Brings the cache in line with a log of `start..end` whose scanned batches began these epochs.
///
/// The epoch rises only if a reader may know records that are gone: by the new epoch it is told. A
/// broker that gets the directory back gives its partitions the epochs that its controller counts.
/// If the log is ahead of those, followers and consumers that have read the newer epoch take the
/// broker's answers for outdated ones.
pub(super) fn settle(
    mut epochs: EpochCache,
    scanned: &[(i32, i64)],
    start: Offset,
    end: Offset,
    rises: bool,
) -> (EpochCache, i32) {
    for (epoch, from) in scanned {
        let newer = epochs.latest().is_none_or(|latest| *epoch > latest.epoch);
        if *epoch >= 0 && newer {
            epochs.assign(*epoch, *from);
        }
    }
    let latest = epochs.latest().map_or(-1, |latest| latest.epoch);
    epochs.truncate_end(end.get());
    epochs.truncate_start(start.get());
    let epoch = if rises { latest.saturating_add(1) } else { latest.max(0) };
    epochs.assign(epoch, end.get());
    (epochs, epoch)
}
