//! Clean shutdown of a log: rejects appends, flushes, writes the indexes and the producer snapshot,
//! and closes the files. Only then may the server write the clean-shutdown marker.

use super::Partition;
use crate::io::Errno;
use crate::log::context::CloseState;
use crate::log::error::AckError;
use crate::log::op_sink::OpSink;
use crate::log::segments::segment::Phase;
use crate::types::Micros;

impl Partition {
    /// Starts closing the log. Keep calling [`Partition::plan`] until [`Partition::is_closed`].
    pub fn close(&mut self, now: Micros) {
        if self.common.closing != CloseState::Open {
            return;
        }
        self.common.closing = CloseState::Flushing;
        self.seal.retry_now();
        self.health.end_backoff();
        self.common.wake.soon();
        self.common.wake.at(now);
    }

    /// Closes a log whose data directory has failed: fails all waiters, and closes the files that
    /// have no unflushed bytes. It plans no further write or flush.
    pub fn close_without_flushing(&mut self, now: Micros) {
        self.stop_appends(self.common.dir.clone(), 0, Errno::EIO, now);
        self.close(now);
    }

    pub fn is_closed(&self) -> bool {
        matches!(self.common.closing, CloseState::Closed { .. })
    }

    /// Returns true if the log closed with all records and indexes durable, as the clean-shutdown
    /// marker requires. This is never true for a poisoned partition.
    pub fn closed_clean(&self) -> bool {
        self.common.closing == CloseState::Closed { clean: true }
    }

    /// Advances the shutdown once no operation is in flight.
    pub(super) fn plan_close(&mut self, now: Micros, out: &mut OpSink) {
        if self.in_flight > 0 || self.swap_gate.is_running() || !out.is_empty() {
            return;
        }
        match self.common.closing {
            CloseState::Open | CloseState::Closed { .. } => {}
            CloseState::Flushing => {
                let is_sealed = self.segments.live().all(|one| one.phase() == Phase::Sealed);
                let is_stuck = !self.health.is_writable() || self.seal.has_failed();
                if is_sealed || is_stuck {
                    self.close_files(is_sealed && !self.health.is_poisoned(), now, out);
                }
            }
            CloseState::ClosingFiles { clean } => {
                self.common.closing = CloseState::Closed { clean }
            }
        }
    }

    fn close_files(&mut self, clean: bool, now: Micros, out: &mut OpSink) {
        self.acks.fail_all(AckError::Closed, now);
        self.retention.fail_waiters(AckError::Closed, &mut self.acks, now);
        self.prealloc.close(&mut self.files, &mut self.common.wake);
        self.files.close_all(&mut self.segments, out);
        self.common.closing = CloseState::ClosingFiles { clean };
        self.common.wake.soon();
    }
}
