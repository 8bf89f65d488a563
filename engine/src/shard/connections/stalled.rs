//! Closes stalled connections that hold buffers while the pool is exhausted. Otherwise partial
//! frames and unread responses could lock out all other clients for ever.
//!
//! Only time spent waiting for the peer counts: a long poll, a slow disk and backpressure do not.

use super::Connections;
use super::connection::Connection;
use crate::io::{Io, tcp_info};
use crate::shard::context::Context;
use crate::types::Micros;

/// A connection whose peer has been awaited for this long without a byte is stalled.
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
    /// The last time that partial frames were seen not to block each other: one beyond the pool's
    /// limit was completed, or all were waiting for the disk.
    pub(super) unstuck_at: Micros,
}

impl Default for Shortage {
    fn default() -> Shortage {
        Shortage { last: Micros(0), since: Micros::NEVER, unstuck_at: Micros(0) }
    }
}

impl Connections {
    /// Runs once per iteration.
    pub fn close_stalled<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        let now = cx.events.now();
        let shortage = &mut self.shortage;
        // A retry may wait for the budget, so one iteration without a failure proves nothing.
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
        if self.is_short_because_of_disk(Micros(now.0 - CLOSE_EVERY.0)) {
            self.shortage.unstuck_at = now;
        }
        let Some(connection) = self.stalled(Micros(now.0 - STALLED_AFTER.0)) else { return };
        let (id, peer, shard) = (connection.id(), connection.peer(), cx.config.id);
        // Behind a large socket buffer, a slow peer reads for long before a send completes.
        let silence =
            cx.events.io().socket_fd(connection.transport().socket()).and_then(tcp_info::silence);
        if let Some(silence) = silence.filter(|silence| silence.sent < STALLED_AFTER) {
            let sent_at = now.since(silence.sent);
            return self.get(id).into_iter().for_each(|it| it.transport_mut().begin_wait(sent_at));
        }
        tracing::warn!(%shard, "{peer} closed: it has stalled and holds buffers that others need");
        cx.metrics.count(|sum| sum.stalled_closed += 1);
        self.shortage.since = now;
        self.close(cx, id);
    }

    /// Returns true if appends have held their memory since `before`, and no peer holds up the one
    /// frame that may exceed the pool's limit.
    fn is_short_because_of_disk(&self, before: Micros) -> bool {
        let all = || self.slots.iter().flatten();
        !all().any(|one| self.past_bound == Some(one.id()) && one.transport().is_receiving())
            && all().any(|one| one.waits_for_disk(before))
    }

    /// The longest-idle connection that holds buffer memory, if it has been idle since `before`.
    fn stalled(&self, before: Micros) -> Option<&Connection> {
        // While large frames complete one after the other, those that wait will get their memory.
        let is_stuck = self.shortage.unstuck_at < before;
        // A connection that waits for memory may be blocked by one that began to wait for its peer
        // later. So it gets twice the time, and is closed last.
        let long_before = Micros(before.0.saturating_sub(STALLED_AFTER.0));
        let is_stalled = |one: &&Connection| {
            let active_at = one.transport().active_at();
            !one.is_closing()
                && active_at < before
                && one.waits_for_peer(is_stuck && active_at < long_before)
        };
        let stalled = self.slots.iter().flatten().filter(is_stalled);
        stalled.min_by_key(|one| (!one.waits_for_peer(false), one.transport().active_at()))
    }
}
