//! Records the damage that lookups find, in the segment and in the damage list that recovery reads.

use super::LogRef;
use crate::format::damage::{FILE_NAME, render};
use crate::io::{Errno, Outcome};
use crate::log::context::{CloseState, Context};
use crate::log::damage::{Damage, rows};
use crate::log::files::replacement::FileReplacement;
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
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
    /// The segment and position of an unexpected end of file.
    early_eof: Option<(u32, u64)>,
}

impl DamageList {
    pub fn new(segments: &Segments) -> DamageList {
        let damaged = segments.iter().filter(|one| one.damage().first_offsets().count() > 0);
        let segments = damaged.map(|segment| segment.base()).collect();
        DamageList { segments, is_outdated: false, file: None, early_eof: None }
    }

    pub fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }

    pub fn segments(&self) -> &[Offset] {
        &self.segments
    }

    pub fn take_early_eof(&mut self) -> Option<(u32, u64)> {
        self.early_eof.take()
    }

    /// Rewrites the file if it is outdated. A failure is harmless: readers find the damage again.
    pub fn plan(&mut self, segments: &Segments, cx: &mut Context<'_>) {
        let may_begin = matches!(cx.closing, CloseState::Open | CloseState::Flushing);
        if self.is_outdated && self.file.is_none() && may_begin {
            let known = segments.iter().map(|one| (one.base(), one.damage().ranges()));
            let bytes = render(&rows(known)).into();
            self.file = Some(FileReplacement::checkpoint(cx.dir.join(FILE_NAME), bytes));
            self.is_outdated = false;
        }
        if let Err(errno) = FileReplacement::drive(&mut self.file, Task::DamageList, cx) {
            log_seldom!(warn, dir = %cx.dir.display(), %errno, "damage list not written");
        }
    }

    pub fn on_step(&mut self, result: Result<Outcome, Errno>) {
        self.file.as_mut().expect("a completion belongs to a file").on_done(result);
    }
}

impl LogRef<'_> {
    /// Handles an unexpected end of file at `pos`, and returns the error message. If the segment is
    /// live, the next plan poisons the log, because appends would follow a hole.
    pub fn file_ended(&mut self, base: Offset, pos: u64) -> String {
        let number = self.segments.floor(base);
        if self.segments.live().any(|segment| segment.base() == base) {
            self.lookup.damage.early_eof.get_or_insert((number, pos));
            self.wake.soon();
        }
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

    /// Records damage, unless it is unflushed: recovery takes listed ranges as once flushed, and
    /// would not truncate a torn tail there.
    pub(super) fn record_damage(&mut self, number: u32, damage: Damage) {
        if damage.next > self.ends.flushed {
            return;
        }
        let Some(segment) = self.segments.get_mut(number) else { return };
        let base = segment.base();
        if !segment.damage_mut().insert(damage) {
            return;
        }
        let Damage { pos, end_pos, first, next, reason } = damage;
        tracing::error!(
            path = %self.log_path(base).display(), pos, end_pos, %first, %next, %reason,
            "damage found while reading: these offsets are lost, all others are served"
        );
        let list = &mut self.lookup.damage;
        if let Err(at) = list.segments.binary_search(&base) {
            list.segments.insert(at, base);
        }
        list.is_outdated = true;
        self.wake.soon();
    }
}
