//! Admits a client's append: by its partition's backlog, its drive's budget, and the iteration's.

use crate::io::Io;
use crate::shard::connections::AdmissionState;
use crate::shard::context::Context;
use crate::shard::drives::{StagedEnd, is_budgeted};
use crate::shard::partitions::OpenPartition;
use crate::shard::work::Continuation;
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
    pub(super) fn delay<I: Io>(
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
        if is_budgeted(partition.log().config().flush)
            && !cx.drives.admit(partition.drive(), &mut self.state.meter, bytes, cx.events.now())
        {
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
    pub(super) fn staged<I: Io>(
        self,
        cx: &mut Context<'_, I>,
        partition: &OpenPartition,
        handle: Handle,
        bytes: usize,
    ) {
        if is_budgeted(partition.log().config().flush) {
            let end = StagedEnd { handle, offset: partition.log().staged_end() };
            cx.drives.staged(partition.drive(), &mut self.state.meter, end, bytes, cx.events.now());
        }
    }
}
