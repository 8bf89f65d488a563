//! Zero-fills the next segment's file ahead of the roll.
//!
//! ```text
//! new or recycled file -> write zeros -> fdatasync -> ready -> renamed at the roll
//! ```
//! Until the roll its name ends in `.deleted`, so that recovery, Kafka's too, removes it. The zeros
//! are durable before the rename, so no power failure brings old records back. Files are only
//! recycled with `O_DIRECT`, because a zero-copy send may still refer to the old cached pages. A
//! roll never waits: without a ready file it creates one.

use std::path::PathBuf;

use super::{BLOCK, Preallocation};
use crate::format::name::{FileKind, deleted_name};
use crate::io::op::OpenHow;
use crate::io::{Errno, Op, Outcome, WriteHow};
use crate::log::context::{Context, Wakeup};
use crate::log::error::SHORTAGE_RETRY_US;
use crate::log::files::Files;
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
use crate::log::shared_file::SharedFile;
use crate::policy::prealloc::{Prealloc, window_bytes};
use crate::throttle::log_seldom;
use crate::types::Micros;

/// Zeros are written in steps of this size, so that the device serves other I/O in between.
const STEP_BYTES: u64 = 256 << 10;

#[derive(Debug, Default)]
enum State {
    #[default]
    Nothing,
    /// The file is chosen, and must be opened.
    Chosen,
    /// The file is zero-filled up to this position.
    Filling(SharedFile, u64),
    /// The zeros up to this position need an `fdatasync`. A single one at the end would stall every
    /// other flush.
    Flushing(SharedFile, u64),
    /// The file has all its zeros and its final size.
    Filled(SharedFile),
    Ready,
    /// The file must be unlinked.
    Unwanted,
}

#[derive(Debug, Default)]
pub(super) struct NextSegmentFile {
    state: State,
    path: PathBuf,
    /// The size to zero-fill.
    len: u64,
    is_recycled: bool,
    /// The submission time of the operation in flight.
    in_flight: Option<Micros>,
    not_before: Micros,
}

/// A zero-filled file that is ready to become a segment.
pub(super) struct ReadyFile {
    pub path: PathBuf,
    pub len: u64,
    /// The file belonged to a deleted segment.
    pub is_recycled: bool,
}

impl NextSegmentFile {
    pub fn take(&mut self) -> Option<ReadyFile> {
        if !matches!(self.state, State::Ready) {
            return None;
        }
        self.state = State::Nothing;
        let path = std::mem::take(&mut self.path);
        Some(ReadyFile { path, len: self.len, is_recycled: self.is_recycled })
    }

    pub fn exists(&self) -> bool {
        !matches!(self.state, State::Nothing)
    }

    pub fn is_open(&self) -> bool {
        matches!(self.state, State::Filling(..) | State::Flushing(..) | State::Filled(_))
    }

    fn take_open(&mut self) -> Option<SharedFile> {
        match std::mem::take(&mut self.state) {
            State::Filling(file, _) | State::Flushing(file, _) | State::Filled(file) => Some(file),
            _ => None,
        }
    }

    fn begin(&mut self, path: PathBuf, len: u64, is_recycled: bool) {
        (self.path, self.len, self.is_recycled) = (path, len, is_recycled);
        self.state = State::Chosen;
    }

    /// Abandons the file, which is then unlinked.
    fn discard(&mut self, files: &mut Files, wake: &mut Wakeup) {
        if matches!(self.state, State::Nothing | State::Unwanted) {
            return;
        }
        if let Some(file) = self.take_open() {
            files.retire(file, wake);
        }
        self.state = State::Unwanted;
        wake.soon();
    }

    fn plan(&mut self, cx: &mut Context<'_>) {
        if cx.now < self.not_before && !matches!(self.state, State::Unwanted) {
            if !matches!(self.state, State::Nothing | State::Ready) {
                cx.wake.at(self.not_before);
            }
            return;
        }
        let op = match &self.state {
            State::Nothing | State::Ready => return,
            State::Chosen => {
                let (create, direct) = (!self.is_recycled, cx.config.direct);
                let how = OpenHow { write: true, create, direct, ..OpenHow::default() };
                Op::Open { path: self.path.clone(), how }
            }
            State::Filling(file, pos) if *pos < self.len => {
                let len = (self.len - pos).min(STEP_BYTES);
                let how = WriteHow::Ahead;
                Op::Write { file: file.id(), pos: *pos, bufs: cx.pool.zeros_of(len), how }
            }
            State::Filling(file, _) => Op::Truncate { file: file.id(), len: self.len },
            State::Flushing(file, _) | State::Filled(file) => Op::Fdatasync { file: file.id() },
            State::Unwanted => Op::Unlink { path: self.path.clone() },
        };
        self.in_flight = Some(cx.now);
        cx.out.push(Task::NextFile, op);
    }

    /// Advances the state after a successful step.
    fn advance(&mut self, outcome: Outcome, is_direct: bool, files: &mut Files, wake: &mut Wakeup) {
        self.state = match (std::mem::take(&mut self.state), outcome) {
            (State::Chosen, Outcome::File(file)) => {
                State::Filling(SharedFile::opened(file, is_direct), 0)
            }
            (State::Filling(file, pos), Outcome::Bytes(n)) => {
                let pos = pos + u64::from(n) / BLOCK * BLOCK;
                if is_direct { State::Filling(file, pos) } else { State::Flushing(file, pos) }
            }
            (State::Flushing(file, pos), _) => State::Filling(file, pos),
            (State::Filling(file, _), _) => State::Filled(file),
            (State::Filled(file), _) => {
                files.retire(file, wake);
                State::Ready
            }
            (State::Unwanted, _) => State::Nothing,
            (state, outcome) => unreachable!("{outcome:?} for {state:?}"),
        };
    }
}

impl Preallocation {
    /// Advances the next segment's file. `is_wanted` is true while the log accepts appends.
    pub fn plan_next_file(
        &mut self,
        segments: &Segments,
        files: &mut Files,
        is_wanted: bool,
        cx: &mut Context<'_>,
    ) {
        if self.next_file.in_flight.is_some() {
            return;
        }
        if cx.is_closing() || !is_wanted || self.is_space_low {
            self.next_file.discard(files, cx.wake);
        } else if matches!(self.next_file.state, State::Nothing) {
            self.find_next_file(segments, files, cx);
        }
        self.next_file.plan(cx);
    }

    /// Chooses a deleted segment's file to recycle if possible, or else a new file once the active
    /// segment is zero-filled to its end.
    fn find_next_file(&mut self, segments: &Segments, files: &mut Files, cx: &Context<'_>) {
        let (now, config) = (cx.now, cx.config);
        let method = cx.prealloc;
        let is_used = matches!(method, Prealloc::Zero | Prealloc::Recycle);
        if !is_used || now < self.next_file.not_before {
            return;
        }
        let size_max = config.segment_bytes / BLOCK * BLOCK;
        if method == Prealloc::Recycle
            && config.direct
            && let Some(base) = files.take_removed(now)
        {
            let path = cx.dir.join(deleted_name(base.get(), FileKind::Log));
            return self.next_file.begin(path, size_max, true);
        }
        let window = window_bytes(self.rate.per_second(now)).min(size_max);
        let active = segments.active();
        // Wait until late in the segment, because retention may still free a file to recycle.
        let is_late = method == Prealloc::Zero || active.progress().staged().pos > size_max / 4 * 3;
        // The previous preallocated file may still have the name that this one needs.
        let is_free = !segments.live().any(|segment| segment.file().is_being_renamed());
        if window > 0 && active.space().has_zeros(size_max) && is_late && is_free {
            // No segment has this base offset, so no deleted file has this name.
            let path = cx.dir.join(deleted_name(i64::MAX, FileKind::Log));
            self.next_file.begin(path, window / BLOCK * BLOCK, false);
        }
    }

    pub fn on_next_file_step(
        &mut self,
        files: &mut Files,
        result: Result<Outcome, Errno>,
        is_direct: bool,
        now: Micros,
        wake: &mut Wakeup,
    ) {
        let file = &mut self.next_file;
        let began = file.in_flight.take().expect("a completion belongs to an op");
        let errno = match result {
            Ok(outcome) => {
                // Pause as long as the step took, which leaves appends half of the device's time.
                // The unlink after a failure must not shorten that failure's backoff.
                let pause = now.plus(now.since(began));
                file.not_before = file.not_before.max(pause);
                return file.advance(outcome, is_direct, files, wake);
            }
            Err(errno) => errno,
        };
        match file.state {
            _ if errno.is_transient() => {}
            // The next recovery removes the file.
            State::Unwanted => file.state = State::Nothing,
            _ => {
                let dir = file.path.parent().unwrap_or(&file.path).display();
                log_seldom!(warn, %dir, %errno, "preallocating the next segment failed");
                file.discard(files, wake);
                file.not_before = now.plus(Micros(SHORTAGE_RETRY_US));
            }
        }
    }

    /// Retires the next segment's file at shutdown, if it is still open.
    pub fn close(&mut self, files: &mut Files, wake: &mut Wakeup) {
        if let Some(file) = self.next_file.take_open() {
            files.retire(file, wake);
        }
    }
}
