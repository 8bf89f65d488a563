//! The file of the next segment, prepared before a roll asks for one.
//!
//! ```text
//! a new file, or one that retention took away -> zeros -> fdatasync -> ready -> renamed at a roll
//! ```
//! Until then its name ends in `.deleted`: whoever opens the log next, a broker too, removes it.
//! The zeros are on the disk before the file gets a segment's name, so that no power cut brings old
//! records back. A file that retention took away gets them past the page cache, because a socket
//! may still be sending the old pages. Without a ready file a roll creates one: it never waits.

use std::path::PathBuf;

use super::{BLOCK, Preallocation};
use crate::format::name::{FileKind, deleted_name};
use crate::io::op::OpenHow;
use crate::io::{Errno, Op, Outcome, WriteHow};
use crate::log::files::Files;
use crate::log::files::held::HeldFile;
use crate::log::health::SHORTAGE_RETRY_US;
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
use crate::log::turn::{Turn, Wake};
use crate::policy::prealloc::{Prealloc, window_bytes};
use crate::throttle::log_seldom;
use crate::types::Micros;

/// Zeros are written in steps of this size, so that the device answers others in between.
const STEP_BYTES: u64 = 256 << 10;

#[derive(Debug, Default)]
enum State {
    #[default]
    Nothing,
    /// To be opened.
    Found,
    /// It has zeros up to this position.
    Filling(HeldFile, u64),
    /// It has zeros up to this position, and the last of them are being flushed. To flush all of
    /// them at the end would hold up every other flush.
    Flushing(HeldFile, u64),
    /// It has all its zeros, and the right length.
    Filled(HeldFile),
    Ready,
    /// To be removed.
    Unwanted,
}

#[derive(Debug, Default)]
pub(super) struct NextSegmentFile {
    state: State,
    path: PathBuf,
    /// Bytes of zeros that it is to have.
    len: u64,
    is_recycled: bool,
    /// When the operation under way began.
    in_flight: Option<Micros>,
    not_before: Micros,
}

/// A file that is ready to become a segment's.
pub(super) struct ReadyFile {
    pub path: PathBuf,
    pub len: u64,
    /// Retention took it away from another segment.
    pub is_recycled: bool,
}

impl NextSegmentFile {
    /// Gives the file away, if it is ready.
    pub fn take(&mut self) -> Option<ReadyFile> {
        if !matches!(self.state, State::Ready) {
            return None;
        }
        self.state = State::Nothing;
        let path = std::mem::take(&mut self.path);
        Some(ReadyFile { path, len: self.len, is_recycled: self.is_recycled })
    }

    pub fn is_open(&self) -> bool {
        matches!(self.state, State::Filling(..) | State::Flushing(..) | State::Filled(_))
    }

    fn take_open(&mut self) -> Option<HeldFile> {
        match std::mem::take(&mut self.state) {
            State::Filling(file, _) | State::Flushing(file, _) | State::Filled(file) => Some(file),
            _ => None,
        }
    }

    fn begin(&mut self, path: PathBuf, len: u64, is_recycled: bool) {
        (self.path, self.len, self.is_recycled) = (path, len, is_recycled);
        self.state = State::Found;
    }

    /// Ends what is under way: the file will be removed.
    fn discard(&mut self, files: &mut Files, wake: &mut Wake) {
        if matches!(self.state, State::Nothing | State::Unwanted) {
            return;
        }
        if let Some(file) = self.take_open() {
            files.retire(file, wake);
        }
        self.state = State::Unwanted;
        wake.soon();
    }

    /// Submits the next step, if there is one.
    fn plan(&mut self, turn: &mut Turn<'_>) {
        if turn.now < self.not_before && !matches!(self.state, State::Unwanted) {
            if !matches!(self.state, State::Nothing | State::Ready) {
                turn.wake.at(self.not_before);
            }
            return;
        }
        let op = match &self.state {
            State::Nothing | State::Ready => return,
            State::Found => {
                let (create, direct) = (!self.is_recycled, turn.config.direct);
                let how = OpenHow { write: true, create, direct, ..OpenHow::default() };
                Op::Open { path: self.path.clone(), how }
            }
            State::Filling(file, pos) if *pos < self.len => {
                let len = (self.len - pos).min(STEP_BYTES);
                let how = WriteHow::Ahead;
                Op::Write { file: file.id(), pos: *pos, bufs: turn.pool.zeros_of(len), how }
            }
            State::Filling(file, _) => Op::Truncate { file: file.id(), len: self.len },
            State::Flushing(file, _) | State::Filled(file) => Op::Fdatasync { file: file.id() },
            State::Unwanted => Op::Unlink { path: self.path.clone() },
        };
        self.in_flight = Some(turn.now);
        turn.out.push(Task::NextFile, op);
    }

    /// Takes the result of a step that worked.
    fn go_on(&mut self, outcome: Outcome, is_direct: bool, files: &mut Files, wake: &mut Wake) {
        self.state = match (std::mem::take(&mut self.state), outcome) {
            (State::Found, Outcome::File(file)) => {
                State::Filling(HeldFile::opened(file, is_direct), 0)
            }
            (State::Filling(file, pos), Outcome::Bytes(n)) => {
                let pos = pos + u64::from(n) / BLOCK * BLOCK;
                match is_direct {
                    true => State::Filling(file, pos),
                    false => State::Flushing(file, pos),
                }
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
    /// Goes on with the next segment's file. `is_wanted`: the log takes appends.
    pub fn plan_next_file(
        &mut self,
        segments: &Segments,
        files: &mut Files,
        is_wanted: bool,
        turn: &mut Turn<'_>,
    ) {
        if self.next_file.in_flight.is_some() {
            return;
        }
        if turn.is_closing() || !is_wanted {
            self.next_file.discard(files, turn.wake);
        } else if matches!(self.next_file.state, State::Nothing) {
            self.find_next_file(segments, files, turn);
        }
        self.next_file.plan(turn);
    }

    /// Chooses a file that retention took away, if there may be one; else a new one, once the
    /// active segment has been prepared to its end.
    fn find_next_file(&mut self, segments: &Segments, files: &mut Files, turn: &Turn<'_>) {
        let (now, config) = (turn.now, turn.config);
        let method = turn.prealloc;
        let is_used = matches!(method, Prealloc::Zero | Prealloc::Recycle);
        if !is_used || now < self.next_file.not_before {
            return;
        }
        let most = config.segment_bytes / BLOCK * BLOCK;
        if method == Prealloc::Recycle
            && config.direct
            && let Some(base) = files.take_removed(now)
        {
            let path = turn.dir.join(deleted_name(base.get(), FileKind::Log));
            return self.next_file.begin(path, most, true);
        }
        let window = window_bytes(self.rate.per_second(now)).min(most);
        let active = segments.active();
        // Before that, retention may still take a file away that can be used.
        let is_late = method == Prealloc::Zero || active.progress().staged().pos > most / 4 * 3;
        // The file that was prepared last may still have the name that this one gets.
        let is_free = !segments.live().any(|segment| segment.file().is_being_renamed());
        if window > 0 && active.room().has_zeros(most) && is_late && is_free {
            // No segment begins at this offset, so no removed file has this name.
            let path = turn.dir.join(deleted_name(i64::MAX, FileKind::Log));
            self.next_file.begin(path, window / BLOCK * BLOCK, false);
        }
    }

    /// Takes the completion of a step.
    pub fn next_file_done(
        &mut self,
        files: &mut Files,
        result: Result<Outcome, Errno>,
        is_direct: bool,
        (now, wake): (Micros, &mut Wake),
    ) {
        let file = &mut self.next_file;
        let began = file.in_flight.take().expect("a completion belongs to an op");
        let errno = match result {
            Ok(outcome) => {
                // Half of the time the device is the appends' alone. After a failure the removal of
                // the file ends well, and must not bring the next try forward.
                let pause = now.plus(now.since(began));
                file.not_before = file.not_before.max(pause);
                return file.go_on(outcome, is_direct, files, wake);
            }
            Err(errno) => errno,
        };
        match file.state {
            _ if errno.is_transient() => {}
            // The next start removes what is left of it.
            State::Unwanted => file.state = State::Nothing,
            _ => {
                let dir = file.path.parent().unwrap_or(&file.path).display();
                log_seldom!(warn, %dir, %errno, "no file is ready for the next roll");
                file.discard(files, wake);
                file.not_before = now.plus(Micros(SHORTAGE_RETRY_US));
            }
        }
    }

    /// At the end of a log: gives up the file if it is still open.
    pub fn close(&mut self, files: &mut Files, wake: &mut Wake) {
        if let Some(file) = self.next_file.take_open() {
            files.retire(file, wake);
        }
    }
}
