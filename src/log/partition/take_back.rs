//! Handles failed I/O: a shortage rolls unwritten appends back, and other errors poison the log.

use std::collections::VecDeque;
use std::path::PathBuf;

use super::Partition;
use crate::format::name::{FileKind, file_name};
use crate::io::{Errno, Op, Outcome};
use crate::log::error::{AckError, Trouble};
use crate::log::health::Undone;
use crate::log::turn::Closing;
use crate::types::{Micros, Offset};

impl Partition {
    pub(super) fn on_trouble(&mut self, trouble: Trouble, now: Micros) {
        match trouble {
            Trouble::Shortage(shortage) => {
                self.health.begin_shortage(shortage, &self.common.dir);
            }
            Trouble::Lost { segment, pos, errno } => self.poison(segment, pos, errno, now),
        }
    }

    /// Poisons the log after a failed write or flush, which leaves the file's contents unknown.
    fn poison(&mut self, segment: u32, pos: u64, errno: Errno, now: Micros) {
        if self.health.is_poisoned() {
            return;
        }
        let base = self.segments.get(segment).map_or(Offset::ZERO, |segment| segment.base());
        let path = self.common.dir.join(file_name(base.get(), FileKind::Log));
        tracing::error!(path = %path.display(), pos, %errno, "partition poisoned: no more appends");
        self.stop_appends(path, pos, errno, now);
    }

    /// Fails all waiters, and rejects appends until a restart. The files are left to recovery.
    pub(super) fn stop_appends(&mut self, path: PathBuf, pos: u64, errno: Errno, now: Micros) {
        if self.health.is_poisoned() {
            return;
        }
        self.health.poisoned(path, pos, errno);
        self.write.take_back();
        self.tail.take_back();
        self.durable.take_back();
        self.producers.take_back();
        self.acks.refuse_all(AckError::Poisoned, now);
    }

    /// Returns true if no operation in flight can still change a segment's file.
    pub(super) fn has_drained(&self) -> bool {
        self.write.is_drained() && self.segments.live().all(|segment| segment.is_idle())
    }

    /// Rolls back the appends that are neither written nor journaled: their waiters, producer
    /// sequences, index entries and new segments. Journaled appends are rewritten after the
    /// shortage.
    ///
    /// The I/O follows in this order: unlink the new segments, `fsync` the directory, truncate the
    /// active segment to its written records, `fdatasync` it.
    pub(super) fn take_back(&mut self, now: Micros) {
        self.write.take_back();
        self.tail.take_back();
        if self.tail.has_deferred() && self.common.closing != Closing::No {
            // A closing log cannot wait for space. The next start replays these records.
            let pos = self.segments.active().progress().written().pos;
            return self.poison(self.segments.active_number(), pos, Errno::ENOSPC, now);
        }
        self.producers.take_back();
        let end = self.durable.take_back();
        self.acks.refuse_behind(end, self.health.ack_error(), now);
        self.lookup.take_back(end);
        let (dir, mut steps) = (&self.common.dir, VecDeque::new());
        while let Some(gone) = self.segments.take_back(end) {
            self.files.take_back(&gone, dir, &mut steps);
        }
        if !steps.is_empty() {
            steps.push_back(Op::SyncDir { path: dir.clone() });
        }
        self.durable.take_back_active(&mut self.segments);
        let active = self.segments.active_mut();
        if let Some(file) = active.open_file() {
            active.room_mut().clear();
            steps.push_back(Op::Truncate { file, len: active.progress().written().pos });
            steps.push_back(Op::Fdatasync { file });
        }
        self.health.undo(steps, now);
    }

    pub(super) fn on_taken_back(&mut self, op: Op, result: Result<Outcome, Errno>, now: Micros) {
        match self.health.done(op, result, now) {
            Undone::No => {}
            Undone::Yes => {
                self.durable.taken_back(&mut self.segments);
                if self.tail.has_unwritten() {
                    self.health.pause(now);
                }
            }
            Undone::Failed(errno) => {
                let segment = self.segments.active_number();
                let pos = self.segments.active().progress().written().pos;
                self.poison(segment, pos, errno, now);
            }
        }
    }

    /// Poisons the log if a reader hit an unexpected end of file: appends would follow a hole.
    pub(super) fn stop_behind_a_hole(&mut self, now: Micros) {
        if let Some((segment, pos)) = self.lookup.damage().take_ended() {
            self.poison(segment, pos, Errno::EIO, now);
        }
    }
}
