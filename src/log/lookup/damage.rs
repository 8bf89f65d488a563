//! Records the damage that lookups find, in the segment and in the damage list that recovery reads.

use super::Readable;
use crate::format::damage::{FILE_NAME, render};
use crate::io::{Errno, Outcome};
use crate::log::damage::{Damage, rows};
use crate::log::files::replacement::FileReplacement;
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
use crate::log::turn::{Closing, Turn};
use crate::throttle::log_seldom;
use crate::types::Offset;

/// Keeps the damage list on disk up to date while the log is open.
#[derive(Debug)]
pub(in crate::log) struct DamageList {
    /// Some segment has known damage.
    is_any: bool,
    /// The file lacks damage that the segments know of.
    is_outdated: bool,
    file: Option<FileReplacement>,
    /// The segment and position of an unexpected end of file.
    ended: Option<(u32, u64)>,
}

impl DamageList {
    pub fn new(segments: &Segments) -> DamageList {
        let is_any = segments.iter().any(|segment| segment.damage().first_offsets().count() > 0);
        DamageList { is_any, is_outdated: false, file: None, ended: None }
    }

    pub fn is_empty(&self) -> bool {
        !self.is_any
    }

    pub fn take_ended(&mut self) -> Option<(u32, u64)> {
        self.ended.take()
    }

    /// Rewrites the file if it is outdated. A failure is harmless: readers find the damage again.
    pub fn plan(&mut self, segments: &Segments, turn: &mut Turn<'_>) {
        let may_begin = matches!(turn.closing, Closing::No | Closing::Flushing);
        if self.is_outdated && self.file.is_none() && may_begin {
            let known = segments.iter().map(|one| (one.base(), one.damage().ranges()));
            let bytes = render(&rows(known)).into();
            self.file = Some(FileReplacement::checkpoint(turn.dir.join(FILE_NAME), bytes));
            self.is_outdated = false;
        }
        if let Err(errno) = FileReplacement::drive(&mut self.file, Task::DamageList, turn) {
            log_seldom!(warn, dir = %turn.dir.display(), %errno, "damage list not written");
        }
    }

    pub fn written(&mut self, result: Result<Outcome, Errno>) {
        self.file.as_mut().expect("a completion belongs to a file").on_done(result);
    }
}

impl Readable<'_> {
    /// Handles an unexpected end of file at `pos`, and returns the error message. If the segment is
    /// live, the next plan poisons the log, because appends would follow a hole.
    pub fn file_ended(&mut self, base: Offset, pos: u64) -> String {
        let number = self.segments.floor(base);
        if self.segments.live().any(|segment| segment.base() == base) {
            self.lookup.damage.ended.get_or_insert((number, pos));
            self.wake.soon();
        }
        format!(
            "{} ends at or before byte {pos}, although more was written to it: stop the server and \
             restore it from a copy; the next start and `ringlog verify` report what is lost",
            self.log_path(base).display()
        )
    }

    /// Schedules a rebuild of an index that has misled a lookup.
    pub(super) fn doubt_index(&mut self, number: u32) {
        let Some(segment) = self.segments.get_mut(number) else { return };
        if segment.damage_mut().doubt_index() {
            let (base, dir) = (segment.base(), self.dir.display());
            tracing::warn!(
                %dir, %base,
                "the index of this segment contradicts its batches: lookups scan the segment until \
                 the index is rebuilt"
            );
        }
        self.reindexer.want(self.segments, number, self.wake);
    }

    /// Records damage, unless it is unflushed: recovery takes listed ranges as once flushed, and
    /// would not truncate a torn tail there.
    pub(super) fn damage_met(&mut self, number: u32, met: Damage) {
        if met.next > self.ends.flushed {
            return;
        }
        let Some(segment) = self.segments.get_mut(number) else { return };
        let base = segment.base();
        if !segment.damage_mut().insert(met) {
            return;
        }
        let Damage { pos, end_pos, first, next, reason } = met;
        tracing::error!(
            path = %self.log_path(base).display(), pos, end_pos, %first, %next, %reason,
            "damage found while reading: these offsets are lost, all others are served"
        );
        let list = &mut self.lookup.damage;
        (list.is_any, list.is_outdated) = (true, true);
        self.wake.soon();
    }
}
