//! A partition whose disk was full during recovery is served read-only. It is reopened
//! periodically, until there is space for appends.

use super::{Closing, LogEvents, Partitions};
use crate::io::Io;
use crate::log::PartitionState;
use crate::shard::context::Context;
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
    fn after_failure(self, now: Micros, usable: Option<u64>) -> Reopen {
        let pause = Micros((2 * self.pause.0).min(PAUSE_MAX.0));
        Reopen { pause, ..Reopen::new(now, usable) }
    }

    /// Returns true if the free space justifies a reopen.
    fn is_due(&mut self, now: Micros, usable: Option<u64>) -> bool {
        self.check_at = now.plus(CHECK_INTERVAL);
        let closed_for = now.since(self.opened_at);
        let (has_plenty, has_more) = match (usable, self.usable_then) {
            (Some(now), Some(then)) => (now >= PLENTY_BYTES && then < PLENTY_BYTES, now > then),
            _ => (false, true),
        };
        has_plenty || (has_more && closed_for >= self.pause) || closed_for >= PAUSE_MAX
    }
}

impl Partitions {
    /// Closes a read-only partition that is due to be reopened.
    pub(super) fn begin_reopen<I: Io>(&mut self, cx: &mut Context<'_, I>, slot: u32) {
        let now = cx.events.now();
        let Some(partition) = self.get(slot) else { return };
        if !partition.waits_for_space() || now < partition.reopen.check_at {
            return;
        }
        let usable = cx.events.io().usable_bytes(&partition.spec.dir);
        if partition.reopen.is_due(now, usable) {
            partition.closing = Closing::Reopen;
            partition.log.close(now);
            self.schedule(slot);
        } else {
            self.report_disk_full(cx);
        }
    }

    /// Recovers the closed partition under the same handle. Waiting fetches start over; running
    /// lookups hold positions in the old log, and fail.
    pub(super) fn reopen<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slot: u32,
        log_events: &mut LogEvents,
    ) {
        let now = cx.events.now();
        let Some(partition) = self.get(slot) else { return };
        let (mut spec, handle) = (partition.spec.clone(), partition.handle);
        spec.clean = false;
        spec.recovery_point = Some(partition.log.recovery_point());
        spec.settings = partition.settings.clone();
        partition.watchers.notify(&mut log_events.woken);
        log_events.replaced.push((handle, "the partition is being reopened: try again".into()));
        let Ok(mut log) = self.open_log(cx, &spec) else { return self.remove(slot, handle) };
        let Some(partition) = &mut self.slots[slot as usize] else { return };
        self.totals.retire(slot, partition.log());
        let usable = cx.events.io().usable_bytes(&spec.dir);
        partition.reopen = match log.state() {
            PartitionState::ReadOnly => partition.reopen.after_failure(now, usable),
            _ => Reopen::new(now, usable),
        };
        if *log.state() == PartitionState::Open {
            tracing::info!("{} takes appends again", partition.name());
        }
        log.inherit_refusals(&mut partition.log);
        log.swap_gate_mut().inherit(partition.log.swap_gate());
        partition.log = log;
        self.uploads.apply_refusal(partition);
        partition.closing = Closing::No;
        // The readers that were notified above must see the new leader epoch.
        partition.publish();
        self.schedule(slot);
    }
}
