//! Follows up on failed operations: a shortage is waited out, and a lost write ends all appends.

use std::collections::VecDeque;
use std::path::PathBuf;

use super::Partition;
use super::close::Closing;
use crate::format::name::{FileKind, file_name};
use crate::io::{Errno, Op, Outcome};
use crate::log::acks::AckError;
use crate::log::health::Undone;
use crate::log::turn::Trouble;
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

    /// A write or flush failed, and nobody knows what of it is on the disk.
    fn poison(&mut self, segment: u32, pos: u64, errno: Errno, now: Micros) {
        if self.health.is_poisoned() {
            return;
        }
        let base = self.segments.get(segment).map_or(Offset::ZERO, |segment| segment.base());
        let path = self.common.dir.join(file_name(base.get(), FileKind::Log));
        tracing::error!(path = %path.display(), pos, %errno, "partition poisoned: no more appends");
        self.stop_appends(path, pos, errno, now);
    }

    /// Refuses everybody who waits, and every later append until a restart. No file is touched:
    /// nobody knows what is in it.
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

    /// After a shortage: nothing is under way any more that could still change a file.
    pub(super) fn has_drained(&self) -> bool {
        self.write.is_drained() && self.segments.live().all(|segment| segment.is_idle())
    }

    /// Takes back everything that is neither written nor in the journal, as if it had never come:
    /// waiters, producers' sequences, newer segments with their files, and index entries. What only
    /// the journal has is written again when the shortage is over.
    pub(super) fn take_back(&mut self, now: Micros) {
        self.write.take_back();
        self.tail.take_back();
        if self.tail.has_deferred() && self.common.closing != Closing::No {
            // A log that is closed cannot wait for space. The next start replays these records.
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

    /// Takes the completion of one of the steps that [`Partition::take_back`] has listed.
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

    /// Stops appends if a reader met the end of a file too early: nothing may be written behind a
    /// hole.
    pub(super) fn stop_behind_a_hole(&mut self, now: Micros) {
        if let Some((segment, pos)) = self.lookup.damage().take_ended() {
            self.poison(segment, pos, Errno::EIO, now);
        }
    }
}
