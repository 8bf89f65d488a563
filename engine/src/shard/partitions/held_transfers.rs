//! Holds back the operations that would take a prepared append to its drive before its turn: see
//! `drives::grants`. To its log, such an operation is merely slow.

use super::flush_queue::Client;
use super::flushes::Flushes;
use super::{OpenPartition, Slots};
use crate::io::drive_budget::POLL_INTERVAL;
use crate::io::{Io, Op, WriteHow};
use crate::log::LocalTag;
use crate::shard::context::Context;
use crate::shard::label::Label;
use crate::types::Micros;

/// An operation that a log has planned, and that is not submitted yet.
#[derive(Debug)]
pub(super) struct HeldOp {
    pub slot: u32,
    pub local: LocalTag,
    pub op: Op,
}

#[derive(Default)]
pub(super) struct HeldTransfers {
    ops: Vec<HeldOp>,
    checked_at: Micros,
}

impl HeldTransfers {
    #[inline(always)]
    pub fn submit_or_hold<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        flushes: &mut [Flushes],
        partition: &OpenPartition,
        HeldOp { slot, local, op }: HeldOp,
    ) {
        let (log, drive) = (partition.log(), partition.drive());
        let reaches_drive = || match &op {
            Op::Write { how, .. } => *how == WriteHow::Durable || log.config().direct,
            op => matches!(op, Op::Fdatasync { .. }),
        };
        if cx.drives.holds_back(drive, partition.handle()) && reaches_drive() {
            self.ops.push(HeldOp { slot, local, op });
            self.checked_at = cx.events.now();
        } else {
            let client = || Client::of(log.first_flush_waiter(), log.route());
            flushes[drive].submit(cx.events, op, Label::Log { slot, local }, client);
        }
    }

    #[inline]
    pub fn submit_due<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        flushes: &mut [Flushes],
        slots: &Slots,
    ) {
        for _ in 0..self.ops.len() {
            let held = self.ops.remove(0);
            let partition =
                slots[held.slot as usize].as_ref().expect("its operation keeps it open");
            self.submit_or_hold(cx, flushes, partition, held);
        }
    }

    #[inline]
    pub fn next_deadline(&self) -> Micros {
        if self.ops.is_empty() { Micros::NEVER } else { self.checked_at.plus(POLL_INTERVAL) }
    }
}
