//! Bounds the cold reads that a shard has in flight on one drive: always by a fixed number of
//! bytes, and by the drive's budget while that applies.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::io::drive_budget::{DriveBudget, DrivePermit};
use crate::metrics::MetricsRecorder;
use crate::policy::admit;
use crate::types::Micros;

/// This many bytes in flight saturate a fast drive.
const BYTES_MAX: u64 = 8 << 20;
/// A smaller read takes a drive about as long as one of this size.
const PERMIT_BYTES_MIN: u32 = 32 << 10;

/// The length of a read, and the greater share of [`BYTES_MAX`] that it may take.
#[derive(Copy, Clone)]
pub(in crate::shard) struct ReadSize {
    pub bytes: u32,
    pub cost: u32,
}

#[derive(Debug, Default)]
pub(in crate::shard) struct ReadBudget {
    in_flight_bytes: u64,
    /// The place of the next read in the drive's queue.
    next: Option<DrivePermit>,
    /// An entry for each read in flight. Any completion releases the oldest.
    permits: VecDeque<Option<DrivePermit>>,
}

impl ReadBudget {
    /// Returns true if the next read waits for a permit, which no completion here may announce.
    pub fn awaits_permit(&self) -> bool {
        self.next.is_some()
    }

    pub fn leave_queue(&mut self) {
        self.next = None;
    }

    pub(super) fn fits(
        &mut self,
        budget: &Arc<DriveBudget>,
        size: ReadSize,
        now: Micros,
        metrics: &mut MetricsRecorder,
    ) -> bool {
        if !admit::fits(self.in_flight_bytes, size.cost.into(), BYTES_MAX) {
            self.leave_queue();
            return false;
        }
        let is_granted = budget.admit(&mut self.next, size.bytes.max(PERMIT_BYTES_MIN).into(), now);
        metrics.count(|sum| sum.drive_budget_waits += u64::from(!is_granted));
        is_granted
    }

    /// Counts a read that fits.
    pub fn take(&mut self, cost: u32) {
        self.in_flight_bytes += u64::from(cost);
        self.permits.push_back(self.next.take());
    }

    pub fn release(&mut self, cost: u32) {
        let left = self.in_flight_bytes.checked_sub(cost.into());
        self.in_flight_bytes = left.expect("only taken bytes come back");
        self.permits.pop_front();
    }
}
