//! Handles failed I/O: a shortage rolls unwritten appends back, and other errors poison the log.

use std::collections::VecDeque;
use std::path::PathBuf;

use super::Partition;
use crate::format::name::{FileKind, file_name};
use crate::io::{Errno, FileId, Op, Outcome};
use crate::log::context::CloseState;
use crate::log::error::{AckError, Failure};
use crate::log::health::RollbackStatus;
use crate::types::{Micros, Offset};

impl Partition {
    pub(super) fn on_failure(&mut self, failure: Failure, now: Micros) {
        match failure {
            Failure::Shortage(shortage) => {
                self.health.begin_shortage(shortage, &self.common.dir);
            }
            Failure::Fatal { segment, pos, errno } => self.poison(segment, pos, errno, now),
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
        self.health.poison(path, pos, errno);
        self.write.roll_back();
        self.tail.roll_back();
        self.durable.roll_back();
        self.producers.roll_back();
        self.acks.fail_all(AckError::Poisoned, now);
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
    pub(super) fn roll_back(&mut self, now: Micros) {
        self.write.roll_back();
        self.drop_kept_bytes();
        self.tail.roll_back();
        if self.tail.has_deferred() && self.common.closing != CloseState::Open {
            // A closing log cannot wait for space. The next start replays these records.
            let pos = self.segments.active().progress().written().pos;
            return self.poison(self.segments.active_number(), pos, Errno::ENOSPC, now);
        }
        self.producers.roll_back();
        let end = self.durable.roll_back();
        self.acks.fail_after(end, self.health.ack_error(), now);
        self.lookup.roll_back(end);
        let (dir, mut steps) = (&self.common.dir, VecDeque::new());
        while let Some(gone) = self.segments.roll_back(end) {
            self.files.roll_back(&gone, dir, &mut steps);
        }
        if !steps.is_empty() {
            steps.push_back(Op::SyncDir { path: dir.clone() });
        }
        self.durable.roll_back_active(&mut self.segments);
        let active = self.segments.active_mut();
        if let Some(file) = active.open_file() {
            active.space_mut().clear();
            let (written, staged) = (active.progress().written(), active.progress().staged());
            if self.common.config.direct && written < staged {
                active.space_mut().note_blocks(staged.pos);
            }
            steps.push_back(Op::Truncate { file, len: active.progress().written().pos });
            steps.push_back(Op::Fdatasync { file });
        }
        self.health.begin_rollback(steps, now);
    }

    pub(super) fn on_rollback_step(&mut self, op: Op, result: Result<Outcome, Errno>, now: Micros) {
        match self.health.on_step(op, result, now) {
            RollbackStatus::Pending => {}
            RollbackStatus::Done => {
                self.durable.rolled_back(&mut self.segments);
                if self.tail.has_unwritten() {
                    self.health.back_off(now);
                }
            }
            RollbackStatus::Failed(errno) => {
                let segment = self.segments.active_number();
                let pos = self.segments.active().progress().written().pos;
                self.poison(segment, pos, errno, now);
            }
        }
    }

    /// Poisons the log if its active segment `is_unlinked`, because a restart would not find the
    /// appends.
    pub(crate) fn poison_if_deleted(
        &mut self,
        now: Micros,
        is_unlinked: impl FnOnce(FileId) -> bool,
    ) {
        let active = self.segments.active();
        if self.health.is_healthy() && active.open_file().is_some_and(is_unlinked) {
            let path = self.common.dir.join(file_name(active.base().get(), FileKind::Log));
            tracing::error!(
                "{} was deleted while the server had it open, so its partition takes no more \
                 appends. Consumers can read its records until the server stops; the next start \
                 reports what is lost",
                path.display()
            );
            self.stop_appends(path, 0, Errno::ENOENT, now);
        }
    }

    /// Poisons the log if a reader hit an unexpected end of file: appends would follow a hole.
    pub(super) fn poison_on_early_eof(&mut self, now: Micros) {
        if let Some((segment, pos)) = self.lookup.damage().take_early_eof() {
            self.poison(segment, pos, Errno::EIO, now);
        }
    }
}
