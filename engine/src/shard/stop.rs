//! Graceful shutdown: no new requests, every partition flushes and closes, the last responses are
//! sent. Only connections have a deadline; the logs take as long as the disk needs.

use super::{Lifecycle, Shard};
use crate::io::{Errno, Io, Wait};
use crate::messages::ToControl;
use crate::types::Micros;

/// The kernel may take this long to complete the operations of closed connections.
const CLOSE_TIMEOUT: Micros = Micros(1_000_000);

impl<I: Io> Shard<I> {
    pub(super) fn is_stopping(&self) -> bool {
        matches!(self.lifecycle, Lifecycle::Stopping { .. } | Lifecycle::Ended)
    }

    pub(super) fn begin_stop(&mut self) {
        if self.is_stopping() {
            return;
        }
        let now = self.events.now();
        let deadline = now.plus(self.config.stop_timeout);
        self.lifecycle = Lifecycle::Stopping { deadline, is_late: false };
        self.connections.stop();
        self.handlers.fetches.cancel_waiting();
        let (refs, _) = &mut self.split();
        refs.partitions.stop(&mut refs.cx);
    }

    /// A shard that has ended only retries its report. The receiver may be blocked on the shard's
    /// own mailbox, so that is emptied.
    pub(super) fn step_ended(&mut self) -> Result<(), Errno> {
        self.inbox.try_iter().for_each(drop);
        if !self.control.push_held() && !self.mailbox_wait.begin() {
            self.events.reap(Wait::Forever)?;
            drop(self.events.take_done());
        }
        Ok(())
    }

    /// Ends the shard once every partition is closed, and every response is sent or given up.
    pub(super) fn step_stop(&mut self) {
        let Lifecycle::Stopping { deadline, is_late } = self.lifecycle else { return };
        let (now, are_logs_closed) = (self.events.now(), self.partitions.all_closed());
        let is_due = now >= deadline;
        if is_due {
            self.lifecycle =
                Lifecycle::Stopping { deadline: now.plus(CLOSE_TIMEOUT), is_late: true };
        }
        if is_due && !is_late && !are_logs_closed {
            tracing::info!("shard {}: still flushing partitions; the stop waits", self.config.id);
        }
        if !is_due && !are_logs_closed {
            return;
        }
        let is_stuck = is_due && !are_logs_closed && self.partitions.check_stuck();
        if is_stuck {
            tracing::error!(
                "shard {}: giving up on partitions that cannot close; the server probably lacks \
                 file descriptors or memory",
                self.config.id
            );
        }
        let (refs, _) = &mut self.split();
        let is_hopeless = is_due || refs.connections.withholds_responses();
        let all_closed = refs.connections.close_finished(&mut refs.cx, is_hopeless);
        let is_quiet = all_closed && self.events.has_no_backlog();
        if is_stuck || are_logs_closed && (is_quiet || is_due && is_late) {
            let closed = self.partitions.take_closed();
            self.control.send(ToControl::Stopped(closed));
            self.lifecycle = Lifecycle::Ended;
            self.partitions.lease().inspect(|gate| gate.end(self.config.id));
        }
    }
}
