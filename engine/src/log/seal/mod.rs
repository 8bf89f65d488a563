//! Seals a rolled and flushed segment: writes its index files and producer snapshot, then syncs the
//! directory. After that, recovery may trust the segment without scanning it.
//!
//! Segments are sealed one at a time, in order. No append waits for this, and a failure only makes
//! the next recovery scan more.

mod checksums;
mod reindex;

pub(super) use reindex::Reindexer;

use std::collections::VecDeque;
use std::path::Path;

use super::context::Context;
use super::error::SHORTAGE_RETRY_US;
use super::files::replacement::{FileReplacement, Status};
use super::op_sink::Task;
use super::producers::Producers;
use super::segments::Segments;
use super::segments::index::SegmentIndex;
use super::segments::segment::Phase;
use crate::format::name::{FileKind, file_name};
use crate::io::{Errno, Op, Outcome};
use crate::throttle::log_seldom;
use crate::types::{Micros, Offset};
use checksums::ChecksumFile;

/// The retry delay after a failure.
const RETRY_US: u64 = 5_000_000;

#[derive(Debug)]
enum Step {
    Files,
    /// The directory's `fsync` is in flight.
    SyncingDir,
}

#[derive(Debug)]
struct Seal {
    /// `None` if only the checksums of the `.txnindex` files are written.
    segment: Option<u32>,
    files: VecDeque<FileReplacement>,
    /// A snapshot proves that the `.txnindex` has all aborts before it, so it follows a sync of the
    /// directory.
    snapshot: Option<FileReplacement>,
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
    checksums: ChecksumFile,
}

impl Sealer {
    pub fn new(snapshot: Offset, checksums_crc: Option<u32>) -> Sealer {
        let checksums = ChecksumFile::new(checksums_crc);
        Sealer { current: None, retry_at: Micros(0), failures: 0, snapshot, checksums }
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
    pub fn plan(&mut self, segments: &mut Segments, producers: &Producers, cx: &mut Context<'_>) {
        if self.is_idle() {
            if cx.now < self.retry_at {
                return cx.wake.at(self.retry_at);
            }
            self.begin(segments, producers, cx);
        }
        self.advance(cx);
    }

    fn begin(&mut self, segments: &mut Segments, producers: &Producers, cx: &mut Context<'_>) {
        let (number, segment) = segments.live_mut().next().expect("the active segment is live");
        let is_due = match segment.phase() {
            Phase::Active => cx.is_ending() && segment.is_fully_flushed(),
            Phase::Rolled => segment.is_complete(),
            Phase::Sealed => false,
        };
        if !is_due || !segment.file().is_name_durable() {
            if self.checksums.needs_update(segments) && !cx.is_closing() {
                let file = self.checksums.update(segments, producers, None, cx.dir);
                self.current = file.map(|file| Seal {
                    segment: None,
                    files: [file].into(),
                    snapshot: None,
                    step: Step::Files,
                });
            }
            return;
        }
        let base = segment.base();
        let checksums = self.checksums.update(segments, producers, Some(base), cx.dir);
        let segment = segments.get_mut(number).expect("the segment is live");
        let end = segment.progress().staged().end;
        // As in Kafka, a shutdown writes no snapshot if one exists at that offset, or at offset 0.
        let snapshot = segment
            .snapshot()
            .cloned()
            .or_else(|| (end > self.snapshot).then(|| producers.snapshot()));
        let is_active = segment.phase() == Phase::Active;
        if is_active && segment.is_index_stored() && snapshot.is_none() && checksums.is_none() {
            // The files are unchanged since the last clean shutdown, so idle logs write nothing.
            segments.seal(number);
            return cx.wake.soon();
        }
        segment.close_index();
        let mut files = index_files(segment.index(), base, cx.dir);
        if let Some(rows) = segment.aborted_rows().filter(|rows| !rows.is_empty()) {
            let path = cx.dir.join(file_name(base.get(), FileKind::TxnIndex));
            files.push_back(FileReplacement::new(path, rows.to_vec()));
        }
        files.extend(checksums);
        let path = cx.dir.join(file_name(end.get(), FileKind::Snapshot));
        let mut snapshot = snapshot.map(|bytes| FileReplacement::new(path, bytes));
        files.extend(snapshot.take_if(|_| segment.aborted() == 0));
        self.current = Some(Seal { segment: Some(number), files, snapshot, step: Step::Files });
    }

    fn advance(&mut self, cx: &mut Context<'_>) {
        let Some(seal) = &mut self.current else { return };
        if matches!(seal.step, Step::SyncingDir) {
            return;
        }
        while let Some(file) = seal.files.front_mut() {
            match file.plan(Task::Seal, cx) {
                Status::Busy | Status::PoolExhausted => return,
                Status::Done => drop(seal.files.pop_front()),
                Status::Failed(errno) => {
                    self.fail(errno, cx.now, cx.dir);
                    return cx.wake.at(self.retry_at);
                }
            }
        }
        seal.step = Step::SyncingDir;
        cx.out.push(Task::Seal, Op::SyncDir { path: cx.dir.to_path_buf() });
    }

    /// A lack of descriptors or memory does not count as a failure: a closing log waits it out, and
    /// still closes cleanly.
    fn fail(&mut self, errno: Errno, now: Micros, dir: &Path) {
        self.current = None;
        self.checksums.note_failure();
        let is_shortage = errno.is_resource_limit();
        self.failures += u32::from(!is_shortage);
        let later = if is_shortage { SHORTAGE_RETRY_US } else { RETRY_US };
        self.retry_at = now.plus(Micros(later));
        log_seldom!(warn, dir = %dir.display(), %errno, "writing indexes failed, will retry");
    }

    /// Handles a completion. Returns the segment's number if it is now sealed.
    pub fn on_step(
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
            (Step::SyncingDir, Ok(_)) if seal.snapshot.is_some() => {
                seal.files.extend(seal.snapshot.take());
                seal.step = Step::Files;
                None
            }
            (Step::SyncingDir, Ok(_)) => {
                let number = seal.segment;
                self.current = None;
                self.failures = 0;
                let number = number?;
                let segment = segments.get(number).expect("a segment stays until it is sealed");
                self.snapshot = self.snapshot.max(segment.progress().staged().end);
                segments.seal(number);
                Some(number)
            }
            (Step::SyncingDir, Err(errno)) => {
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
