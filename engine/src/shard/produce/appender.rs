//! Admits a client's append: by its partition's backlog, its drive's budget, and the iteration's.

use crate::io::Io;
use crate::shard::connections::AdmissionState;
use crate::shard::context::Context;
use crate::shard::disk::StagedEnd;
use crate::shard::partitions::OpenPartition;
use crate::shard::work::{Continuation, cost};
use crate::types::Handle;

/// The reason why an append's frame goes back to its connection.
#[derive(Copy, Clone)]
pub(in crate::shard) enum Delay {
    /// It is retried in each iteration.
    Backpressure,
    /// The backlog or the offload thread will resume it.
    Suspended,
}

/// The connection of an append. The server's own appends have none, and ask no budget.
pub(in crate::shard) struct Appender<'a> {
    pub later: Continuation,
    pub state: &'a mut AdmissionState,
}

impl Appender<'_> {
    /// Returns `None` if a step of this cost may stage `bytes` now. The caller charges the cost.
    #[inline(always)]
    pub(super) fn admission_delay<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &OpenPartition,
        bytes: usize,
        cost: u64,
    ) -> Option<Delay> {
        if !partition.log().can_accept(bytes) {
            self.state.meter.leave_queue();
            return Some(Delay::Backpressure);
        }
        let (drive, meter, now) = (partition.drive(), &mut self.state.meter, cx.events.now());
        let config = partition.log().config();
        let is_admitted =
            if config.compacted && cx.disk.appends(drive).awaits_cleaner(meter, bytes, now) {
                meter.leave_queue();
                false
            } else if config.flush.flushes_at_once() {
                cx.disk.appends(drive).admit(meter, partition.handle(), bytes, now)
            } else {
                let dirty_bytes = || partition.dirty_bytes() + bytes as u64;
                !is_paced(cx, partition)
                    || cx.disk.appends(drive).admit_write_back(
                        meter,
                        partition.handle(),
                        dirty_bytes(),
                        now,
                    )
            };
        if !is_admitted {
            cx.metrics.count(|sum| sum.drive_budget_waits += 1);
            return Some(Delay::Backpressure);
        }
        if self.state.has_queued || cx.work.admit(cost, self.later) {
            return None;
        }
        self.state.has_queued = true;
        Some(Delay::Suspended)
    }

    #[inline(always)]
    pub(super) fn charge_drive<I: Io>(
        self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        handle: Handle,
        bytes: usize,
    ) {
        let (drive, meter, now) = (partition.drive(), &mut self.state.meter, cx.events.now());
        let end = StagedEnd { handle, offset: partition.log().staged_end() };
        // Shorter iterations cost throughput, so this counts only where a small append gains.
        if cx.work.has_exceeded_turn()
            && cx.disk.is_budgeted(drive, now)
            && self.state.last_partition.replace(handle) != Some(handle)
        {
            cx.work.charge(cost::COLD_PARTITION);
        }
        let policy = partition.log().config().flush;
        if policy.promises_durable() {
            cx.disk.appends(drive).time(end, policy.linger().unwrap_or_default(), now);
        }
        if policy.flushes_at_once() {
            cx.disk.appends(drive).charge(meter, end, bytes, now);
        } else if is_paced(cx, partition) {
            partition.count_dirty(bytes);
            if cx.disk.appends(drive).begin_write_back(meter, end, now) {
                cx.metrics.count(|sum| sum.paced_write_backs += 1);
                partition.write_back();
            }
        }
    }
}

/// Returns true if a log needs paced write-back now. One with a long linger gets none, because its
/// permit would keep the drive idle.
#[inline]
fn is_paced<I: Io>(cx: &Context<'_, I>, partition: &OpenPartition) -> bool {
    cx.disk.is_budgeted(partition.drive(), cx.events.now())
        && !partition.log().policy().promises_durable()
}
