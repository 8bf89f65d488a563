//! Buffer memory has run out and doesn't come back: connections that hold some and stand still are
//! closed. Else half frames and replies that nobody reads could keep everybody else out for ever.

use super::Connections;
use super::connection::Connection;
use crate::io::Io;
use crate::shard::context::Context;
use crate::types::Micros;

/// A connection that moves no byte for this long gives up its memory when others need it.
const STALLED_AFTER: Micros = Micros(5_000_000);
/// Memory must have been short for this long before one is closed, and again before the next one.
const CLOSE_EVERY: Micros = Micros(250_000);
/// When nobody was refused memory for this long, it has come back.
const PASSED_AFTER: Micros = Micros(10_000);

/// When somebody was refused buffer memory.
#[derive(Debug)]
pub struct Shortage {
    last: Micros,
    /// When the refusals began that have followed each other without a longer pause.
    since: Micros,
    /// When a frame that went past the pool's bound was complete last.
    pub(super) frame_completed: Micros,
}

impl Default for Shortage {
    fn default() -> Shortage {
        Shortage { last: Micros(0), since: Micros::NEVER, frame_completed: Micros(0) }
    }
}

impl Connections {
    /// Called once a turn.
    pub fn close_stalled<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        let now = cx.events.now();
        let shortage = &mut self.shortage;
        // A refused fetch asks again now and then: turns without it in between are no relief.
        if !cx.events.take_memory_refused() {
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
        let (id, peer, shard) = (connection.id, &connection.peer, cx.config.id);
        tracing::warn!(%shard, "{peer} closed: it stands still and holds memory that others need");
        cx.figures.count(|sum| sum.stalled_closed += 1);
        self.shortage.since = now;
        self.close(cx, id);
    }

    /// The longest-idle connection that holds buffer memory, if it has been idle since `before`.
    fn stalled(&self, before: Micros) -> Option<&Connection> {
        // While large frames complete one after the other, those that wait will get their memory.
        let is_stuck = self.shortage.frame_completed < before;
        let is_stalled = |one: &&Connection| {
            !one.closing && one.moved_at < before && one.waits_for_peer(is_stuck)
        };
        // One that waits for memory may be held up by one that waits for its peer, so it goes last.
        let stalled = self.slots.iter().flatten().filter(is_stalled);
        stalled.min_by_key(|one| (!one.waits_for_peer(false), one.moved_at))
    }
}
