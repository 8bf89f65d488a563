//! Records the damage that lookups find, in the segment and in the damage list that recovery reads.
//!
//! Damaged bytes are reported and never truncated. Readers still get the records around them.

use std::path::Path;

use super::Readable;
use crate::format::cut_name::CutReason;
use crate::format::damage::{FILE_NAME, render};
use crate::io::{Errno, FileId, Outcome};
use crate::log::files::replacement::{FileReplacement, Planned, STARVED_US};
use crate::log::op_sink::Task;
use crate::log::partition::close::Closing;
use crate::log::recovery::damage::rows;
use crate::log::segments::Segments;
use crate::log::turn::Turn;
use crate::throttle::log_seldom;
use crate::types::{Micros, Offset};

/// A damaged byte range, found by recovery or by a reader.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub pos: u64,
    /// The position at which valid batches resume.
    pub end_pos: u64,
    /// The first lost offset.
    pub first: Offset,
    /// The first offset after the lost ones.
    pub next: Offset,
    pub reason: CutReason,
}

/// The known damage of one segment.
#[derive(Debug)]
pub(in crate::log) struct KnownDamage {
    /// The damaged ranges, ordered by position.
    ranges: Vec<Damage>,
    /// The offset range of a missing segment between this one and the next.
    lost_behind: Option<(Offset, Offset)>,
    /// The index has misled a lookup, and that was logged.
    is_index_doubted: bool,
}

impl KnownDamage {
    pub fn found(ranges: Vec<Damage>, lost_behind: Option<(Offset, Offset)>) -> KnownDamage {
        KnownDamage { ranges, lost_behind, is_index_doubted: false }
    }

    pub fn ranges(&self) -> &[Damage] {
        &self.ranges
    }

    pub fn lost_behind(&self) -> Option<(Offset, Offset)> {
        self.lost_behind
    }

    /// The first offset of each lost range, including a missing segment after this one.
    pub fn first_offsets(&self) -> impl Iterator<Item = Offset> {
        let damaged = self.ranges.iter().map(|damage| damage.first);
        damaged.chain(self.lost_behind.map(|(first, _)| first))
    }

    /// The damaged range that holds the byte at `pos`.
    pub fn at(&self, pos: u64) -> Option<Damage> {
        self.ranges.iter().find(|damage| (damage.pos..damage.end_pos).contains(&pos)).copied()
    }

    /// The start of the first damaged range after `pos`, or `end` if that is closer.
    pub fn next_or(&self, pos: u64, end: u64) -> u64 {
        let next = self.ranges.iter().map(|damage| damage.pos).find(|next| *next > pos);
        next.map_or(end, |next| next.min(end))
    }

    /// Notes that the index was rebuilt.
    pub fn trust_index(&mut self) {
        self.is_index_doubted = false;
    }
}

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
        let Some(file) = &mut self.file else { return };
        match file.plan(Task::DamageList, turn.pool, turn.out) {
            Planned::Busy => {}
            Planned::Starved => turn.wake.at(turn.now.plus(Micros(STARVED_US))),
            Planned::Done => self.file = None,
            Planned::Failed(errno) => {
                log_seldom!(warn, dir = %turn.dir.display(), %errno, "damage list not written");
                self.file = None;
            }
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
        what_ended(&self.log_path(base), pos)
    }

    /// Like [`Readable::file_ended`], for the open file of a live segment.
    pub fn open_file_ended(&mut self, file: FileId, pos: u64) -> Option<String> {
        let base = self.segments.live().find(|one| one.open_file() == Some(file))?.base();
        Some(self.file_ended(base, pos))
    }

    /// Schedules a rebuild of an index that has misled a lookup.
    pub(super) fn doubt_index(&mut self, number: u32) {
        let Some(segment) = self.segments.get_mut(number) else { return };
        if !std::mem::replace(&mut segment.damage_mut().is_index_doubted, true) {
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
        let ranges = &mut segment.damage_mut().ranges;
        let at = ranges.partition_point(|known| known.end_pos <= met.pos);
        if ranges.get(at).is_some_and(|known| known.pos < met.end_pos) {
            return;
        }
        ranges.insert(at, met);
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

fn what_ended(path: &Path, pos: u64) -> String {
    format!(
        "{} ends at or before byte {pos}, although more was written to it: stop the server and \
         restore it from a copy; the next start and `ringlog verify` report what is lost",
        path.display()
    )
}
