//! Wakes a sleeping engine from any thread, through an eventfd.
//!
//! IORING_OP_MSG_RING would need a ring on the waking thread, which the signal, control and worker
//! threads lack. If the engine is awake, a wake-up costs one atomic swap.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use crate::io::op::{Errno, Waker};
use crate::io::sys;

const AWAKE: u8 = 0;
const ASLEEP: u8 = 1;
const WOKEN: u8 = 2;

pub(crate) struct Wake {
    event: OwnedFd,
    state: AtomicU8,
}

impl Wake {
    /// io_uring needs a blocking eventfd, epoll a non-blocking one.
    pub fn new(nonblocking: bool) -> Result<Arc<Wake>, Errno> {
        Ok(Arc::new(Wake { event: sys::eventfd(nonblocking)?, state: AtomicU8::new(AWAKE) }))
    }

    pub fn fd(&self) -> RawFd {
        self.event.as_raw_fd()
    }

    pub fn wake(&self) {
        if self.state.swap(WOKEN, Ordering::SeqCst) == ASLEEP {
            sys::eventfd_add(self.fd());
        }
    }

    /// Call before sleeping. False means that a wake-up is pending, so do not sleep. After true,
    /// call [`Wake::awake`] when the sleep ends.
    pub fn may_sleep(&self) -> bool {
        let slept = self.state.compare_exchange(AWAKE, ASLEEP, Ordering::SeqCst, Ordering::SeqCst);
        if slept.is_err() {
            // A plain store could erase a later wake-up without seeing the message before it.
            self.state.swap(AWAKE, Ordering::SeqCst);
        }
        slept.is_ok()
    }

    /// Call after sleeping. Returns true if a wake-up arrived.
    pub fn awake(&self) -> bool {
        self.state.swap(AWAKE, Ordering::SeqCst) == WOKEN
    }

    pub fn waker(self: &Arc<Wake>) -> Waker {
        let wake = Arc::clone(self);
        Waker(Arc::new(move || wake.wake()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wake_between_two_sleeps_stops_the_next_one_only() {
        let wake = Wake::new(true).unwrap();
        wake.wake();
        wake.wake();
        assert!(!wake.may_sleep());
        assert!(wake.may_sleep());
        assert!(sys::eventfd_take(wake.fd()).is_err(), "nobody slept: no write");
        wake.wake();
        assert_eq!(sys::eventfd_take(wake.fd()), Ok(1));
        assert!(wake.awake());
        assert!(wake.may_sleep());
        assert!(!wake.awake());
    }
}
