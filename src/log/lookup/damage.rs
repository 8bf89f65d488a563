//! Damaged bytes in a log. They are reported, readers get the records before and behind them, and
//! they are never cut off.
//!
//! A start finds most of them. What a lookup meets while the log is open is kept with its segment,
//! and put on the list that the next start reads.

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

/// A range of bytes found broken, by recovery or by a reader.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub pos: u64,
    /// First byte behind it that can be trusted again.
    pub end_pos: u64,
    /// First offset lost.
    pub first: Offset,
    /// First offset behind what is lost.
    pub next: Offset,
    pub reason: CutReason,
}

/// Everything that is known to be broken in a segment. Each segment has one.
#[derive(Debug)]
pub(in crate::log) struct KnownDamage {
    /// Ranges in the order of the file.
    ranges: Vec<Damage>,
    /// Offsets between this segment and the next one, in a file that is gone.
    lost_behind: Option<(Offset, Offset)>,
    /// The index has led a lookup astray, and that was logged.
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

    /// First offsets of all that is lost here and right behind the segment.
    pub fn first_offsets(&self) -> impl Iterator<Item = Offset> {
        let damaged = self.ranges.iter().map(|damage| damage.first);
        damaged.chain(self.lost_behind.map(|(first, _)| first))
    }

    /// The damaged range that holds this byte.
    pub fn at(&self, pos: u64) -> Option<Damage> {
        self.ranges.iter().find(|damage| (damage.pos..damage.end_pos).contains(&pos)).copied()
    }

    /// The position of the first damaged range behind `pos`, or `end` if that is closer.
    pub fn next_or(&self, pos: u64, end: u64) -> u64 {
        let next = self.ranges.iter().map(|damage| damage.pos).find(|next| *next > pos);
        next.map_or(end, |next| next.min(end))
    }

    /// The segment has a new index, made from its batches.
    pub fn trust_index(&mut self) {
        self.is_index_doubted = false;
    }
}

/// The list of damage on the disk, while the log is open.
#[derive(Debug)]
pub(in crate::log) struct DamageList {
    /// Recovery found damage or remembered it, or a lookup has met some since.
    is_any: bool,
    /// The segments know of more than the file does.
    is_outdated: bool,
    file: Option<FileReplacement>,
    /// A file that was found shorter than what was written to it: its segment, and where.
    ended: Option<(u32, u64)>,
}

impl DamageList {
    pub fn new(segments: &Segments) -> DamageList {
        let is_any = segments.iter().any(|segment| segment.damage().first_offsets().count() > 0);
        DamageList { is_any, is_outdated: false, file: None, ended: None }
    }

    /// Nothing is known to be damaged, so that no segment need be looked at.
    pub fn is_empty(&self) -> bool {
        !self.is_any
    }

    /// The segment and position of a file that ended too early, if a reader met one.
    pub fn take_ended(&mut self) -> Option<(u32, u64)> {
        self.ended.take()
    }

    /// Writes the list down when it can. What is missing there will be met again.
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
                log_seldom!(warn, dir = %turn.dir.display(), %errno, "list of damage not written");
                self.file = None;
            }
        }
    }

    /// Takes the completion of a step that writes the list.
    pub fn written(&mut self, result: Result<Outcome, Errno>) {
        self.file.as_mut().expect("a completion belongs to a file").on_done(result);
    }
}

impl Readable<'_> {
    /// A read at `pos` met the end of a segment's file, although more was written to it: somebody
    /// else cut it. If the segment may still grow, nothing may be written behind the hole, so the
    /// next turn ends all appends. Gives what to say.
    pub fn file_ended(&mut self, base: Offset, pos: u64) -> String {
        let number = self.segments.floor(base);
        if self.segments.live().any(|segment| segment.base() == base) {
            self.lookup.damage.ended.get_or_insert((number, pos));
            self.wake.soon();
        }
        what_ended(&self.log_path(base), pos)
    }

    /// As [`Readable::file_ended`], for the open file of a segment that is not sealed.
    pub fn open_file_ended(&mut self, file: FileId, pos: u64) -> Option<String> {
        let base = self.segments.live().find(|one| one.open_file() == Some(file))?.base();
        Some(self.file_ended(base, pos))
    }

    /// The index of this segment has led a lookup astray.
    pub(super) fn doubt_index(&mut self, number: u32) {
        let Some(segment) = self.segments.get_mut(number) else { return };
        if !std::mem::replace(&mut segment.damage_mut().is_index_doubted, true) {
            let (base, dir) = (segment.base(), self.dir.display());
            tracing::warn!(
                %dir, %base,
                "the index of this segment contradicts its batches: lookups read it from its first \
                 byte on until the index is made anew"
            );
        }
        self.reindexer.want(self.segments, number, self.wake);
    }

    /// Takes note of damage. What no flush has settled does not count: a torn tail is no damage,
    /// and everything on the list was on the disk once.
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
            "damage met while reading: these offsets are lost, what lies behind them is served"
        );
        let list = &mut self.lookup.damage;
        (list.is_any, list.is_outdated) = (true, true);
        self.wake.soon();
    }
}

fn what_ended(path: &Path, pos: u64) -> String {
    format!(
        "{} ends at or before byte {pos}, although more was written to it: restore it from a copy \
         while the server is stopped; the next start says what is lost, as `ringlog verify` does",
        path.display()
    )
}
