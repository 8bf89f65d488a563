//! Seals a rolled and flushed segment: writes its index files and producer snapshot, then syncs the
//! directory. After that, recovery may trust the segment without scanning it.
//!
//! Segments are sealed one at a time, in order. No append waits for this, and a failure only makes
//! the next recovery scan more.

mod reindex;

pub(super) use reindex::Reindexer;

use std::collections::VecDeque;
use std::path::Path;

use super::error::SHORTAGE_RETRY_US;
use super::files::replacement::{FileReplacement, Planned};
use super::op_sink::Task;
use super::producers::Producers;
use super::segments::Segments;
use super::segments::index::SegmentIndex;
use super::segments::segment::Phase;
use super::turn::Turn;
use crate::format::name::{FileKind, file_name};
use crate::io::{Errno, Op, Outcome};
use crate::throttle::log_seldom;
use crate::types::{Micros, Offset};

/// The retry delay after a failure.
const RETRY_US: u64 = 5_000_000;

#[derive(Debug)]
enum Step {
    Files,
    /// The directory's `fsync` is in flight.
    Naming,
}

#[derive(Debug)]
struct Seal {
    segment: u32,
    files: VecDeque<FileReplacement>,
    step: Step,
}

#[derive(Debug)]
pub(super) struct Sealer {
    current: Option<Seal>,
    retry_at: Micros,
    /// The number of consecutive failures.
    failures: u32,
    /// The offset of the newest producer snapshot on disk.
    snapshot: Offset,
}

impl Sealer {
    pub fn new(snapshot: Offset) -> Sealer {
        Sealer { current: None, retry_at: Micros(0), failures: 0, snapshot }
    }

    /// Clears earlier failures, so that a closing log tries once more.
    pub fn retry_now(&mut self) {
        self.failures = 0;
        self.retry_at = Micros(0);
    }

    pub fn is_idle(&self) -> bool {
        self.current.is_none()
    }

    /// Returns true if the last attempt failed and no other is in progress.
    pub fn has_failed(&self) -> bool {
        self.failures > 0 && self.is_idle()
    }

    /// Continues the current seal, or starts with the next complete segment.
    pub fn plan(&mut self, segments: &mut Segments, producers: &Producers, turn: &mut Turn<'_>) {
        if self.is_idle() {
            if turn.now < self.retry_at {
                return turn.wake.at(self.retry_at);
            }
            self.begin(segments, producers, turn);
        }
        self.go_on(turn);
    }

    fn begin(&mut self, segments: &mut Segments, producers: &Producers, turn: &mut Turn<'_>) {
        let (number, segment) = segments.live_mut().next().expect("the active segment is live");
        let is_due = match segment.phase() {
            Phase::Active => turn.is_ending() && segment.is_settled(),
            Phase::Rolled => segment.is_complete(),
            Phase::Sealed => false,
        };
        if !is_due || !segment.file().is_named() {
            return;
        }
        let end = segment.progress().staged().end;
        // As in Kafka, a shutdown writes no snapshot if one exists at that offset, or at offset 0.
        let snapshot = segment
            .snapshot()
            .cloned()
            .or_else(|| (end > self.snapshot).then(|| producers.snapshot()));
        let is_active = segment.phase() == Phase::Active;
        if is_active && segment.is_index_stored() && snapshot.is_none() {
            // The files are unchanged since the last clean shutdown, so idle logs write nothing.
            segments.seal(number);
            return turn.wake.soon();
        }
        segment.close_index();
        let mut files = index_files(segment.index(), segment.base(), turn.dir);
        let path = turn.dir.join(file_name(end.get(), FileKind::Snapshot));
        files.extend(snapshot.map(|bytes| FileReplacement::new(path, bytes)));
        self.current = Some(Seal { segment: number, files, step: Step::Files });
    }

    fn go_on(&mut self, turn: &mut Turn<'_>) {
        let Some(seal) = &mut self.current else { return };
        if matches!(seal.step, Step::Naming) {
            return;
        }
        while let Some(file) = seal.files.front_mut() {
            match file.plan(Task::Seal, turn) {
                Planned::Busy | Planned::Starved => return,
                Planned::Done => drop(seal.files.pop_front()),
                Planned::Failed(errno) => {
                    self.fail(errno, turn.now, turn.dir);
                    return turn.wake.at(self.retry_at);
                }
            }
        }
        seal.step = Step::Naming;
        turn.out.push(Task::Seal, Op::SyncDir { path: turn.dir.to_path_buf() });
    }

    /// A lack of descriptors or memory does not count as a failure: a closing log waits it out, and
    /// still closes cleanly.
    fn fail(&mut self, errno: Errno, now: Micros, dir: &Path) {
        self.current = None;
        let is_shortage = errno.is_of_process();
        self.failures += u32::from(!is_shortage);
        let later = if is_shortage { SHORTAGE_RETRY_US } else { RETRY_US };
        self.retry_at = now.plus(Micros(later));
        log_seldom!(warn, dir = %dir.display(), %errno, "writing indexes failed, will retry");
    }

    /// Handles a completion. Returns the segment's number if it is now sealed.
    pub fn done(
        &mut self,
        segments: &mut Segments,
        result: Result<Outcome, Errno>,
        dir: &Path,
        now: Micros,
    ) -> Option<u32> {
        let seal = self.current.as_mut().expect("a completion belongs to a seal");
        match (&seal.step, result) {
            (Step::Files, result) => {
                seal.files.front_mut().expect("an op belongs to a file").on_done(result);
                None
            }
            (Step::Naming, Ok(_)) => {
                let number = seal.segment;
                self.current = None;
                self.failures = 0;
                let segment = segments.get(number).expect("a segment stays until it is sealed");
                self.snapshot = self.snapshot.max(segment.progress().staged().end);
                segments.seal(number);
                Some(number)
            }
            (Step::Naming, Err(errno)) => {
                self.fail(errno, now, dir);
                None
            }
        }
    }
}

/// The replacements for both index files, if the entries are in memory.
fn index_files(index: &SegmentIndex, base: Offset, dir: &Path) -> VecDeque<FileReplacement> {
    let Some((offset, time)) = index.entries() else { return VecDeque::new() };
    let file = |kind, bytes: &[u8]| {
        FileReplacement::new(dir.join(file_name(base.get(), kind)), bytes.to_vec())
    };
    [file(FileKind::OffsetIndex, offset), file(FileKind::TimeIndex, time)].into()
}
