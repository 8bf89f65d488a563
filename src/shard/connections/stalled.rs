//! Closes stalled connections that hold buffers while the pool is exhausted. Otherwise partial
//! frames and unread responses could lock out all other clients for ever.

use super::Connections;
use super::connection::Connection;
use crate::io::Io;
use crate::shard::context::Context;
use crate::types::Micros;

/// A connection that transfers no byte for this long is stalled.
const STALLED_AFTER: Micros = Micros(5_000_000);
/// A shortage must last this long before a connection is closed, and again before the next one.
const CLOSE_EVERY: Micros = Micros(250_000);
/// A shortage has ended when no allocation has failed for this long.
const PASSED_AFTER: Micros = Micros(10_000);

/// The times of failed buffer allocations.
#[derive(Debug)]
pub(super) struct Shortage {
    last: Micros,
    /// The start of the current shortage.
    since: Micros,
    /// The last time that a frame beyond the pool's limit was completed.
    pub(super) frame_completed: Micros,
}

impl Default for Shortage {
    fn default() -> Shortage {
        Shortage { last: Micros(0), since: Micros::NEVER, frame_completed: Micros(0) }
    }
}

impl Connections {
    /// Runs once per iteration.
    pub fn close_stalled<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        let now = cx.events.now();
        let shortage = &mut self.shortage;
        // A blocked fetch retries on a timer, so one iteration without a failure proves nothing.
        if !cx.events.take_pool_exhausted() {
            if now.since(shortage.last) > PASSED_AFTER {
                shortage.since = Micros::NEVER;
            }
            return;
        }
        shortage.last = now;
        shortage.since = shortage.since.min(now);
        if now.since(shortage.since) < CLOSE_EVERY || now <= STALLED_AFTER {
            return;
        }
        let Some(connection) = self.stalled(Micros(now.0 - STALLED_AFTER.0)) else { return };
        let (id, peer, shard) = (connection.id(), connection.peer(), cx.config.id);
        tracing::warn!(%shard, "{peer} closed: it has stalled and holds buffers that others need");
        cx.metrics.count(|sum| sum.stalled_closed += 1);
        self.shortage.since = now;
        self.close(cx, id);
    }

    /// The longest-idle connection that holds buffer memory, if it has been idle since `before`.
    fn stalled(&self, before: Micros) -> Option<&Connection> {
        // While large frames complete one after the other, those that wait will get their memory.
        let is_stuck = self.shortage.frame_completed < before;
        let is_stalled = |one: &&Connection| {
            !one.is_closing()
                && one.transport().active_at() < before
                && one.waits_for_peer(is_stuck)
        };
        // A connection that waits for memory may be blocked by one that waits for its peer, so it
        // is closed last.
        let stalled = self.slots.iter().flatten().filter(is_stalled);
        stalled.min_by_key(|one| (!one.waits_for_peer(false), one.transport().active_at()))
    }
}
