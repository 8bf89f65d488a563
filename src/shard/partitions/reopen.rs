//! A partition whose disk was full during recovery is served read-only. It is reopened
//! periodically, until there is space for appends.

use super::open_partition::{Closing, OpenPartition};
use super::{Heard, Partitions};
use crate::io::Io;
use crate::log::PartitionState;
use crate::shard::context::Context;
use crate::types::Micros;

/// A read-only partition checks the free space this often.
const LOOK_EVERY: Micros = Micros(2_000_000);
/// Enough space for the indexes and torn tails of any partition.
const PLENTY_BYTES: u64 = 16 << 20;
/// Reopening scans the last segment on the shard's thread, so each failure doubles the pause, up to
/// this. After this long, the partition is reopened regardless of the free space.
const PAUSE_MAX: Micros = Micros(300_000_000);

/// The schedule for reopening a read-only partition.
#[derive(Copy, Clone, Debug)]
pub struct Reopen {
    /// The time of the last open, and the free space then, if known.
    opened_at: Micros,
    usable_then: Option<u64>,
    look_at: Micros,
    pause: Micros,
}

impl Reopen {
    pub fn new(now: Micros, usable: Option<u64>) -> Reopen {
        let look_at = now.plus(LOOK_EVERY);
        Reopen { opened_at: now, usable_then: usable, look_at, pause: LOOK_EVERY }
    }

    /// The schedule after a reopen that left the partition read-only.
    fn was_in_vain(self, now: Micros, usable: Option<u64>) -> Reopen {
        let pause = Micros((2 * self.pause.0).min(PAUSE_MAX.0));
        Reopen { pause, ..Reopen::new(now, usable) }
    }

    /// Returns true if the free space justifies a reopen.
    fn looks_promising(&mut self, now: Micros, usable: Option<u64>) -> bool {
        self.look_at = now.plus(LOOK_EVERY);
        let closed_for = now.since(self.opened_at);
        let (has_plenty, has_more) = match (usable, self.usable_then) {
            (Some(now), Some(then)) => (now >= PLENTY_BYTES && then < PLENTY_BYTES, now > then),
            _ => (false, true),
        };
        has_plenty || (has_more && closed_for >= self.pause) || closed_for >= PAUSE_MAX
    }
}

impl OpenPartition {
    fn waits_for_space(&self) -> bool {
        self.closing == Closing::No && *self.log.state() == PartitionState::ReadOnly
    }

    pub(super) fn reopen_deadline(&self) -> Micros {
        if self.waits_for_space() { self.reopen.look_at } else { Micros::NEVER }
    }
}

impl Partitions {
    /// Closes a read-only partition that is due to be reopened.
    pub(super) fn begin_reopen<I: Io>(&mut self, cx: &mut Context<'_, I>, slot: u32) {
        let now = cx.events.now();
        let Some(partition) = self.get(slot) else { return };
        if !partition.waits_for_space() || now < partition.reopen.look_at {
            return;
        }
        let usable = cx.events.usable_bytes(&partition.spec.dir);
        if partition.reopen.looks_promising(now, usable) {
            partition.closing = Closing::Reopen;
            partition.log.close(now);
            self.list(slot);
        } else {
            self.tell_lack_of_space(cx);
        }
    }

    /// Recovers the closed partition under the same handle. Waiting fetches start over; running
    /// lookups hold positions in the old log, and fail.
    pub(super) fn reopen<I: Io>(&mut self, cx: &mut Context<'_, I>, slot: u32, heard: &mut Heard) {
        let now = cx.events.now();
        let Some(partition) = self.get(slot) else { return };
        let (mut spec, handle) = (partition.spec.clone(), partition.handle);
        spec.clean = false;
        spec.recovery_point = Some(partition.log.recovery_point());
        spec.settings = partition.settings.clone();
        partition.watchers.notify(&mut heard.woken);
        heard.replaced.push((handle, "the partition is being opened again: try once more".into()));
        let Ok(log) = self.open_log(cx, &spec) else { return self.remove(slot, handle) };
        self.retire_counts(slot);
        let Some(partition) = self.get(slot) else { return };
        let usable = cx.events.usable_bytes(&spec.dir);
        partition.reopen = match log.state() {
            PartitionState::ReadOnly => partition.reopen.was_in_vain(now, usable),
            _ => Reopen::new(now, usable),
        };
        if *log.state() == PartitionState::Open {
            tracing::info!("{} takes appends again", partition.name());
        }
        partition.log = log;
        partition.closing = Closing::No;
        // The readers that were notified above must see the new leader epoch.
        partition.publish();
        self.list(slot);
    }
}
