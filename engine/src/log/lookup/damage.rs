//! Takes the faults that readers meet, and keeps the damage list that recovery reads up to date.

use std::ops::Range;
use std::path::Path;

use super::LogRef;
use crate::format::damage::{FILE_NAME, render};
use crate::format::name::{FileKind, file_name};
use crate::io::{Errno, Op, Outcome};
use crate::log::context::{CloseState, Context};
use crate::log::damage::{Damage, rows};
use crate::log::files::replacement::FileReplacement;
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
use crate::log::segments::segment::Segment;
use crate::throttle::log_seldom;
use crate::types::Offset;

/// Keeps the damage list on disk up to date while the log is open.
#[derive(Debug)]
pub(in crate::log) struct DamageList {
    /// The base offsets of the segments with known damage, in order.
    segments: Vec<Offset>,
    /// The file lacks damage that the segments know of.
    is_outdated: bool,
    file: Option<FileReplacement>,
    /// The sync of the directory, which follows the file's rename, is in flight.
    is_syncing: bool,
    /// The segment and position of an unexpected end of file.
    early_eof: Option<(u32, u64)>,
}

impl DamageList {
    pub fn new(segments: &Segments) -> DamageList {
        let damaged = segments.iter().filter(|one| !one.damage().ranges().is_empty());
        let segments = damaged.map(|segment| segment.base()).collect();
        DamageList { segments, is_outdated: false, file: None, is_syncing: false, early_eof: None }
    }

    pub fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }

    pub fn segments(&self) -> &[Offset] {
        &self.segments
    }

    /// Notes that the ranges of a segment have changed.
    pub fn note_change(&mut self, segment: &Segment) {
        let is_damaged = !segment.damage().ranges().is_empty();
        match self.segments.binary_search(&segment.base()) {
            Err(at) if is_damaged => self.segments.insert(at, segment.base()),
            Ok(at) if !is_damaged => drop(self.segments.remove(at)),
            _ => {}
        }
        self.is_outdated = true;
    }

    pub fn take_early_eof(&mut self) -> Option<(u32, u64)> {
        self.early_eof.take()
    }

    /// Rewrites the file if it is outdated. After a failure, the damage has to be found again.
    pub fn plan(&mut self, segments: &Segments, cx: &mut Context<'_>) {
        let may_begin = matches!(cx.closing, CloseState::Open | CloseState::Flushing);
        if self.is_outdated && self.file.is_none() && !self.is_syncing && may_begin {
            let known = segments.iter().map(|one| (one.base(), one.damage().ranges()));
            let bytes = render(&rows(known)).into();
            self.file = Some(FileReplacement::checkpoint(cx.dir.join(FILE_NAME), bytes));
            self.is_outdated = false;
        }
        let was_writing = self.file.is_some();
        if let Err(errno) = FileReplacement::drive(&mut self.file, Task::DamageList, cx) {
            log_seldom!(warn, dir = %cx.dir.display(), %errno, "damage list not written");
        } else if was_writing && self.file.is_none() {
            // No reader would notice a wrong checksum again, so the list must outlast a power cut.
            cx.out.push(Task::DamageList, Op::SyncDir { path: cx.dir.to_path_buf() });
            self.is_syncing = true;
        }
    }

    pub fn on_step(&mut self, result: Result<Outcome, Errno>) {
        if !std::mem::take(&mut self.is_syncing) {
            self.file.as_mut().expect("a completion belongs to a file").on_done(result);
        }
    }
}

impl LogRef<'_> {
    /// Handles an unexpected end of file at `pos`, and returns the error message. If the segment is
    /// live, the next plan poisons the log, because appends would follow a hole. Otherwise an
    /// inspection lists what is missing.
    pub fn file_ended(&mut self, base: Offset, pos: u64) -> String {
        let number = self.segments.floor(base);
        if self.segments.live().any(|segment| segment.base() == base) {
            self.lookup.damage.early_eof.get_or_insert((number, pos));
        } else {
            self.lookup.suspects.add(base, pos..pos + 1);
        }
        self.wake.soon();
        format!(
            "{} ends at or before byte {pos}, although more was written to it: stop the server and \
             restore it from a copy; the next start and `ringlog verify` report what is lost",
            self.log_path(base).display()
        )
    }

    /// Schedules a rebuild of an index that has misled a lookup.
    pub(super) fn mark_index_corrupt(&mut self, number: u32) {
        let Some(segment) = self.segments.get_mut(number) else { return };
        if segment.damage_mut().mark_index_corrupt() {
            let (base, dir) = (segment.base(), self.dir.display());
            tracing::warn!(
                %dir, %base,
                "the index of this segment contradicts its batches: lookups scan the segment until \
                 the index is rebuilt"
            );
        }
        self.reindexer.enqueue(self.segments, number, self.wake);
    }

    /// Reports that bytes of a segment were read, and are not valid.
    pub fn check_failed(&mut self, base: Offset, bytes: Range<u64>) {
        let (path, pos) = (self.log_path(base), bytes.start);
        log_seldom!(warn, path = %path.display(), pos, "a batch has failed its check");
        self.lookup.suspects.add_invalid(base, bytes);
        self.wake.soon();
    }

    /// Reports that a read of a segment has failed with `EIO`.
    pub fn read_failed(&mut self, base: Offset, bytes: Range<u64>) {
        let (path, Range { start: pos, end: end_pos }) = (self.log_path(base), bytes.clone());
        let path = path.display();
        log_seldom!(warn, %path, pos, end_pos, "a read has failed: {}", Errno::EIO);
        self.lookup.suspects.add(base, bytes);
        self.wake.soon();
    }
}

pub(in crate::log) fn log_new_damage(dir: &Path, base: Offset, damage: Damage) {
    let Damage { pos, end_pos, first, next, reason } = damage;
    let path = dir.join(file_name(base.get(), FileKind::Log));
    tracing::error!(
        path = %path.display(), pos, end_pos, %first, %next, %reason,
        "damage found while reading: these offsets are not served, all others are; see `ringlog \
         repair`"
    );
}
