//! Calls io_uring_enter at the end of an event-loop iteration, to submit and, if idle, to wait.

use std::time::Duration;

use super::UringIo;
use super::busy_poll::{GAP_MAX, SPIN_MAX, Spin};
use crate::io::op::Errno;
use crate::io::sys;
use crate::types::Micros;

impl UringIo {
    /// Submits all SQEs and waits for `min` CQEs.
    pub(super) fn enter(&mut self, min: u32, timeout: Option<Duration>) -> Result<(), Errno> {
        self.queue_receives();
        self.flush_deferred();
        (self.receives_postponed, self.has_queued_writes) = (false, false);
        self.counters.enters += 1;
        self.counters.cq_overflows += u64::from(self.ring.has_overflowed());
        self.ring.enter(min, timeout)
    }

    fn has_unsubmitted(&mut self) -> bool {
        !self.deferred.is_empty() || !self.receives.is_empty() || self.ring.has_entries()
    }

    /// Submits without sleeping. If synchronous results are already ready, receives are postponed
    /// by one iteration, so that the responses to those results leave first, in the same system
    /// call.
    pub(super) fn submit_soon(&mut self) -> Result<(), Errno> {
        self.receives_postponed = !self.receives_postponed && !self.ready.is_empty();
        if self.receives_postponed {
            return self.submit_without_receiving();
        }
        if self.has_unsubmitted() || self.ring.has_pending_cqes() {
            self.enter(0, None)
        } else {
            Ok(())
        }
    }

    /// Sleeps once, until `deadline` at most. Returns true if a wake-up ended the sleep.
    pub(super) fn sleep(&mut self, deadline: Option<Micros>) -> Result<bool, Errno> {
        if !self.wake.may_sleep() {
            self.enter(0, None)?;
            return Ok(true);
        }
        let until = [deadline, self.timers.next()].into_iter().flatten().min();
        let entered = if self.busy_poll.should_spin() {
            self.spin(until)
        } else {
            self.sleep_in_kernel(until)
        };
        let woken = self.wake.awake();
        entered.map(|()| woken)
    }

    fn sleep_in_kernel(&mut self, until: Option<Micros>) -> Result<(), Errno> {
        let from = sys::now();
        let entered = self.enter(1, until.map(|at| sys::until(at, from)));
        if self.busy_poll.is_on() {
            self.busy_poll.record_sleep(sys::now().since(from));
        }
        entered
    }

    /// Spins for the next CQE, and sleeps if none arrives.
    fn spin(&mut self, until: Option<Micros>) -> Result<(), Errno> {
        if self.has_unsubmitted() {
            self.enter(0, None)?;
        }
        let from = sys::now();
        let mut now = from;
        let result = loop {
            if self.ring.has_cqes() {
                break Spin::Found;
            }
            std::hint::spin_loop();
            let last = std::mem::replace(&mut now, sys::now());
            if now.since(last) > GAP_MAX {
                break Spin::Preempted;
            }
            if now.since(from) > SPIN_MAX || until.is_some_and(|at| now >= at) {
                break Spin::TimedOut;
            }
        };
        self.busy_poll.record_spin(result);
        match result {
            Spin::Found if self.ring.has_pending_cqes() => self.enter(0, None),
            Spin::Found => Ok(()),
            Spin::TimedOut | Spin::Preempted => self.sleep_in_kernel(until),
        }
    }
}
