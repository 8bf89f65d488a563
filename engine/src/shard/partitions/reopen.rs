//! A partition whose disk was full during recovery is served read-only. It is reopened
//! periodically, until there is space for appends.

use crate::types::Micros;

/// A read-only partition checks the free space this often.
const CHECK_INTERVAL: Micros = Micros(2_000_000);
/// Enough space for the indexes and torn tails of any partition.
const PLENTY_BYTES: u64 = 16 << 20;
/// Reopening scans the last segment on the shard's thread, so each failure doubles the pause, up to
/// this. After this long, the partition is reopened regardless of the free space.
const PAUSE_MAX: Micros = Micros(300_000_000);

/// The schedule for reopening a read-only partition.
#[derive(Copy, Clone, Debug)]
pub(super) struct Reopen {
    /// The time of the last open, and the free space then, if known.
    opened_at: Micros,
    usable_then: Option<u64>,
    pub check_at: Micros,
    pause: Micros,
}

impl Reopen {
    pub fn new(now: Micros, usable: Option<u64>) -> Reopen {
        let check_at = now.plus(CHECK_INTERVAL);
        Reopen { opened_at: now, usable_then: usable, check_at, pause: CHECK_INTERVAL }
    }

    /// The schedule after a reopen that left the partition read-only.
    pub fn after_failure(self, now: Micros, usable: Option<u64>) -> Reopen {
        let pause = Micros((2 * self.pause.0).min(PAUSE_MAX.0));
        Reopen { pause, ..Reopen::new(now, usable) }
    }

    /// Returns true if the free space justifies a reopen.
    pub fn is_due(&mut self, now: Micros, usable: Option<u64>) -> bool {
        self.check_at = now.plus(CHECK_INTERVAL);
        let closed_for = now.since(self.opened_at);
        let (has_plenty, has_more) = match (usable, self.usable_then) {
            (Some(now), Some(then)) => (now >= PLENTY_BYTES && then < PLENTY_BYTES, now > then),
            _ => (false, true),
        };
        has_plenty || (has_more && closed_for >= self.pause) || closed_for >= PAUSE_MAX
    }
}
