//! Bounds the cold reads that a shard has in flight on one drive: always by a fixed number of
//! bytes, and beside durable appends by the drive's budget and by a *window*.
//!
//! A read that has begun cannot give way. So the window is what the drive reads in a few
//! milliseconds: it shrinks after a slower read, and grows after a faster one.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::io::background::Work;
use crate::io::drive_budget::{BackgroundTurn, DriveBudget, QUANTUM_BYTES, Transfer};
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

#[derive(Debug)]
struct Read {
    bytes: u64,
    began: Micros,
    _turn: BackgroundTurn,
}

#[derive(Debug)]
pub(in crate::shard) struct ReadBudget {
    budget: Arc<DriveBudget>,
    in_flight_cost: u64,
    in_flight_bytes: u64,
    window_bytes: u64,
    /// The place of the next read in the drive's queue.
    next: BackgroundTurn,
    /// The reads in flight. Any completion releases the oldest.
    reads: VecDeque<Read>,
}

impl ReadBudget {
    pub(super) fn new(budget: &Arc<DriveBudget>) -> ReadBudget {
        let (in_flight_cost, in_flight_bytes, next, reads) = Default::default();
        let (budget, window_bytes) = (Arc::clone(budget), QUANTUM_BYTES);
        ReadBudget { budget, in_flight_cost, in_flight_bytes, window_bytes, next, reads }
    }

    /// The size of the largest read that should be planned now. It is a power of two.
    pub fn read_bytes_max(&self, now: Micros) -> u64 {
        let window = if self.budget.lag().is_active(now) { self.window_bytes } else { BYTES_MAX };
        1 << (window / 2).max(QUANTUM_BYTES).ilog2()
    }

    /// Returns true if the next read waits for its turn, which no completion here may announce.
    pub fn awaits_turn(&self) -> bool {
        self.next.is_taken()
    }

    pub fn leave_queue(&mut self) {
        self.next = BackgroundTurn::default();
    }

    /// Returns true if a read may begin now. [`ReadBudget::take`] must then count it.
    pub(super) fn fits(&mut self, size: ReadSize, now: Micros) -> bool {
        if !admit::fits(self.in_flight_cost, size.cost.into(), BYTES_MAX) {
            self.leave_queue();
            return false;
        }
        let bytes = size.bytes.max(PERMIT_BYTES_MIN).into();
        let fits_window = admit::fits(self.in_flight_bytes, bytes, self.window_bytes);
        let transfer = Transfer { work: Work::Fetch, bytes, fits_window };
        self.budget.admit_background(&mut self.next, transfer, now)
    }

    pub fn take(&mut self, size: ReadSize, now: Micros) {
        let bytes = size.bytes.max(PERMIT_BYTES_MIN).into();
        self.in_flight_cost += u64::from(size.cost);
        self.in_flight_bytes += bytes;
        self.reads.push_back(Read { bytes, began: now, _turn: std::mem::take(&mut self.next) });
    }

    pub fn release(&mut self, cost: u32, now: Micros) {
        let read = self.reads.pop_front().expect("only a read that was taken ends");
        let (lag, window) = (self.budget.lag(), self.window_bytes);
        if now.since(read.began).0 > 2 * lag.late_after().0 {
            self.window_bytes -= if lag.is_active(now) { window / 8 } else { 0 };
        } else if 2 * self.in_flight_bytes > window {
            self.window_bytes += window / 8;
        }
        self.window_bytes = self.window_bytes.clamp(QUANTUM_BYTES, BYTES_MAX);
        self.in_flight_cost -= u64::from(cost);
        self.in_flight_bytes -= read.bytes;
    }
}
