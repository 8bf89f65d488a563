//! Graceful shutdown: no new requests, every partition flushes and closes, the last responses are
//! sent.

use super::mailbox::FromShard;
use super::{Lifecycle, Shard};
use crate::io::Io;
use crate::types::Micros;

/// The kernel may take this long to complete the operations of closed connections.
const CLOSE_TIMEOUT: Micros = Micros(1_000_000);

impl<I: Io> Shard<I> {
    pub(super) fn begin_stop(&mut self) {
        if matches!(self.lifecycle, Lifecycle::Stopping { .. } | Lifecycle::Ended) {
            return;
        }
        let now = self.events.now();
        self.lifecycle = Lifecycle::Stopping { deadline: now.plus(self.config.stop_timeout) };
        self.connections.stop();
        self.fetches.cancel_waiting();
        self.partitions.stop(self.config.files_max, now);
    }

    /// Ends the shard once every partition is closed and every response is sent, or on timeout.
    pub(super) fn step_stop(&mut self) {
        let Lifecycle::Stopping { deadline } = self.lifecycle else { return };
        let now = self.events.now();
        let is_late = now >= deadline;
        if !is_late && !self.partitions.all_closed() {
            return;
        }
        let (refs, _) = &mut self.split();
        let all_closed = refs.connections.close_finished(&mut refs.cx, is_late);
        let is_quiet = all_closed && self.events.has_no_backlog();
        if is_quiet || now >= deadline.plus(CLOSE_TIMEOUT) {
            let closed = self.partitions.take_closed();
            self.control.send(FromShard::Stopped { shard: self.config.id, closed });
            self.lifecycle = Lifecycle::Ended;
        }
    }
}
