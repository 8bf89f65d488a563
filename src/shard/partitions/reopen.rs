//! A partition whose disk was full at its recovery is served read-only. It is closed and opened
//! again now and then, until there is space for appends.

use super::open_partition::{Closing, OpenPartition};
use super::{Heard, Partitions};
use crate::io::Io;
use crate::log::PartitionState;
use crate::shard::context::Context;
use crate::types::Micros;

/// A read-only partition looks for space this often.
const LOOK_EVERY: Micros = Micros(2_000_000);
/// Space for the indexes and torn tails of any partition.
const PLENTY_BYTES: u64 = 16 << 20;
/// Opening reads the whole last segment, on the shard's thread: when it was in vain the next pause
/// is twice as long, up to this. After it the partition is opened whatever space there seems to be.
const PAUSE_MAX: Micros = Micros(300_000_000);

/// When a read-only partition is opened again.
#[derive(Copy, Clone, Debug)]
pub struct Reopen {
    /// Time when it was opened last, and the free space of the disk then, if that could be told.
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

    /// It was opened again, and is read-only still.
    fn was_in_vain(self, now: Micros, usable: Option<u64>) -> Reopen {
        let pause = Micros((2 * self.pause.0).min(PAUSE_MAX.0));
        Reopen { pause, ..Reopen::new(now, usable) }
    }

    /// Looks at the space that there is now, and says whether to open.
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

    /// When to look at a read-only partition again.
    pub(super) fn reopen_deadline(&self) -> Micros {
        if self.waits_for_space() { self.reopen.look_at } else { Micros::NEVER }
    }
}

impl Partitions {
    /// Closes a read-only partition whose time has come; it is opened again when it is closed.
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

    /// Reads the closed partition anew, under the same handle. Fetches that wait for records start
    /// over; lookups under way know places of the old log only and have to end.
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
