//! Loads the leader-epoch checkpoint, rebuilds it from the batches if necessary, and starts a new
//! epoch if readers may have seen records that are lost, or if the log has another leader.

use std::collections::VecDeque;
use std::ops::Range;
use std::path::Path;

use super::cursor::FileCursor;
use super::read_derived;
use super::{LastLeader, OpenError, path_of, with_file};
use crate::format::batch::BatchHeader;
use crate::format::checkpoint::{EpochCache, EpochStart};
use crate::format::name::FileKind;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::segments::segment::SegmentInit;
use crate::types::Offset;

pub(in crate::log) const FILE_NAME: &str = "leader-epoch-checkpoint";
/// The leader epochs of the batches that were read, with their start offsets. No checksum covers a
/// batch's epoch, so one that a single batch has does not count if the next batch goes back.
#[derive(Debug, Default)]
pub(super) struct SeenEpochs {
    starts: Vec<EpochStart>,
    /// Only one batch has had the last epoch.
    is_last_single: bool,
}

impl SeenEpochs {
    pub fn note(&mut self, header: &BatchHeader) {
        let (epoch, start_offset) = (header.leader_epoch, header.base_offset);
        if epoch < 0 {
            return;
        }
        if self.is_last_single && self.latest() > epoch {
            self.distrust_single();
        }
        self.is_last_single = self.latest() < epoch;
        self.starts.extend(self.is_last_single.then_some(EpochStart { epoch, start_offset }));
    }

    /// Forgets the last epoch if only one batch has had it.
    pub fn distrust_single(&mut self) {
        self.starts.pop_if(|_| std::mem::take(&mut self.is_last_single));
    }

    /// The greatest epoch, or -1.
    pub fn latest(&self) -> i32 {
        self.starts.last().map_or(-1, |last| last.epoch)
    }

    pub fn into_starts(self) -> Vec<EpochStart> {
        self.starts
    }
}

/// Reads the checkpoint. Returns `None` if it is missing, corrupt or empty.
pub(super) fn read<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    log_bytes: u64,
) -> Result<Option<EpochCache>, OpenError> {
    let path = dir.join(FILE_NAME);
    let bytes = read_derived(fs, &path)?;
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
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    epochs: &EpochCache,
) -> Result<(), OpenError> {
    let path = dir.join(FILE_NAME);
    fs.replace_file(&path, epochs.render().as_bytes()).map_err(OpenError::io("writing", path))
}

/// Moves the start of the latest epoch to `end`, if only batches of an older one follow it. The log
/// has begun that epoch while it lacked them, and a journal or a copy has brought them back. Their
/// readers would be told of a truncation.
pub(super) fn extend_older<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    segments: &VecDeque<SegmentInit>,
    epochs: &mut EpochCache,
    end: Offset,
) -> Result<(), OpenError> {
    let Some(latest) = epochs.latest().filter(|it| it.start_offset < end.get()) else {
        return Ok(());
    };
    let mut greatest = -1;
    visit_headers(fs, dir, from_offset(segments, latest.start_offset), |header| {
        if header.next_offset() > latest.start_offset {
            greatest = greatest.max(header.leader_epoch);
        }
        greatest < latest.epoch
    })?;
    if (0..latest.epoch).contains(&greatest) {
        epochs.truncate_end(latest.start_offset);
        epochs.assign(greatest.max(epochs.latest().map_or(0, |it| it.epoch)), latest.start_offset);
        epochs.assign(latest.epoch, end.get());
    }
    Ok(())
}

fn from_offset(
    segments: &VecDeque<SegmentInit>,
    offset: i64,
) -> impl Iterator<Item = &SegmentInit> {
    let above = segments.partition_point(|segment| segment.base.get() <= offset);
    segments.range(above.saturating_sub(1)..)
}

/// Scans the batch headers for epochs newer than `latest`.
pub(super) fn find_newer<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    segments: &VecDeque<SegmentInit>,
    latest: EpochStart,
) -> Result<SeenEpochs, OpenError> {
    let (path, known) = (dir.display(), latest.epoch);
    tracing::warn!(dir = %path, known, "leader epochs rebuilt: the log has newer ones");
    let mut seen = SeenEpochs::default();
    visit_headers(fs, dir, from_offset(segments, latest.start_offset), |header| {
        seen.note(header);
        true
    })?;
    Ok(seen)
}

/// Adds the epochs of batches before the cache's oldest entry. The checkpoint may reflect a new log
/// start offset that a crash has undone.
pub(super) fn restore_front<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    segments: &VecDeque<SegmentInit>,
    stored: EpochCache,
    log_start: Offset,
) -> Result<EpochCache, OpenError> {
    let oldest = stored.entries().first().copied();
    let Some(oldest) = oldest.filter(|oldest| oldest.start_offset > log_start.get()) else {
        return Ok(stored);
    };
    let mut restored = EpochCache::new();
    visit_headers(fs, dir, segments.iter(), |header| {
        // Legacy messages have no epoch, so the cache rightly starts after them.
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
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    segments: impl Iterator<Item = &'s SegmentInit>,
    mut visit: impl FnMut(&BatchHeader) -> bool,
) -> Result<(), OpenError> {
    for segment in segments.filter(|segment| segment.end.pos > 0) {
        let path = path_of(dir, segment.base, FileKind::Log);
        let continues = with_file(fs, &path, |fs, file| {
            let (mut cursor, mut pos) = (FileCursor::for_headers(file, segment.end.pos), 0);
            let mut damage = segment.damage.iter().peekable();
            loop {
                while let Some(known) = damage.next_if(|known| known.pos <= pos) {
                    pos = pos.max(known.end_pos);
                }
                // At the end of the file, or at unlisted damage, continue with the next segment.
                let Ok(header) = cursor.header(fs, pos)? else { return Ok(true) };
                if !visit(&header) {
                    return Ok(false);
                }
                pos += header.total_len() as u64;
            }
        });
        if !continues.map_err(OpenError::io("reading", &path))? {
            break;
        }
    }
    Ok(())
}

/// Fits the cache to the offsets `start..end` and the `scanned` epochs. Returns it with the current
/// epoch.
///
/// The epoch rises only if readers must detect a truncation, or if the latest one may have had
/// another leader. It does not rise at every start, because a Kafka broker that takes the
/// directory back uses its controller's epochs. If the log is ahead of those, followers and
/// consumers that have seen the newer epoch treat the broker's responses as stale.
pub(super) fn reconcile(
    mut epochs: EpochCache,
    scanned: &[EpochStart],
    Range { start, end }: Range<Offset>,
    may_be_truncated: bool,
    leader: Option<LastLeader>,
) -> (EpochCache, i32) {
    for seen in scanned {
        if epochs.latest().is_none_or(|latest| seen.epoch > latest.epoch) {
            epochs.assign(seen.epoch, seen.start_offset);
        }
    }
    let latest = epochs.latest().map_or(-1, |latest| latest.epoch);
    epochs.truncate_end(end.get());
    epochs.truncate_start(start.get());
    let epoch = match leader.filter(|it| it.has_changed || it.epoch != latest.max(0)) {
        Some(leader) => latest.max(leader.epoch).saturating_add(1),
        None if may_be_truncated => latest.saturating_add(1),
        None => latest.max(0),
    };
    epochs.assign(epoch, end.get());
    (epochs, epoch)
}
