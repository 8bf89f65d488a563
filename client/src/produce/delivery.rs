//! Delivery results. All records of a batch share one [`BatchResult`], and a [`Delivery`] adds the
//! record's index, so a record costs no allocation.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering, fence};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::task::{Context, Poll, Waker};

use crate::error::{Error, Result};
use crate::record::Appended;
use ringlog_wire::types::AckLevel;

/// The ack of a batch.
#[derive(Copy, Clone, Debug)]
pub(crate) struct BatchAck {
    /// The base offset, if known.
    pub(crate) base: Option<i64>,
    pub(crate) level: AckLevel,
}

/// The first error that no caller has seen yet.
pub(crate) type UnreportedError = Arc<Mutex<Option<Error>>>;

/// The result of a batch. Reading it takes no lock, because that happens once per record.
pub(crate) struct BatchResult {
    result: OnceLock<Result<BatchAck>>,
    waiting: Mutex<Vec<Waker>>,
    /// A delivery was dropped before it returned its result, so an error must go to `unreported`.
    is_ignored: AtomicBool,
    unreported: UnreportedError,
}

impl BatchResult {
    pub(crate) fn new(unreported: &UnreportedError) -> Arc<BatchResult> {
        Arc::new(BatchResult {
            result: OnceLock::new(),
            waiting: Mutex::default(),
            is_ignored: AtomicBool::new(false),
            unreported: Arc::clone(unreported),
        })
    }

    /// Sets the result and wakes the deliveries.
    pub(crate) fn finish(&self, result: Result<BatchAck>) {
        let _ = self.result.set(result); // a batch has one result, and the first one stands
        let waiting = std::mem::take(&mut *self.waiting());
        fence(Ordering::SeqCst);
        if self.is_ignored.load(Ordering::Relaxed) {
            self.report();
        }
        waiting.into_iter().for_each(Waker::wake);
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Waker>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that a delivery was dropped. This races with `finish`: each side stores, fences, then
    /// loads the other's flag, so at least one of them reports the error.
    pub(crate) fn ignore(&self) {
        if !self.is_ignored.load(Ordering::Relaxed) {
            self.is_ignored.store(true, Ordering::Relaxed);
            fence(Ordering::SeqCst);
            self.report();
        }
    }

    /// Saves the error, if there is one yet, for the next flush.
    fn report(&self) {
        if let Some(Err(error)) = self.result.get() {
            let mut unreported = self.unreported.lock().unwrap_or_else(PoisonError::into_inner);
            unreported.get_or_insert_with(|| error.clone());
        }
    }

    fn poll(&self, cx: &mut Context<'_>) -> Poll<Result<BatchAck>> {
        if let Some(result) = self.result.get() {
            return Poll::Ready(result.clone());
        }
        let mut waiting = self.waiting();
        // If the result arrived just before the lock was taken, no wake-up will follow.
        if let Some(result) = self.result.get() {
            return Poll::Ready(result.clone());
        }
        if !waiting.iter().any(|waker| waker.will_wake(cx.waker())) {
            waiting.push(cx.waker().clone());
        }
        Poll::Pending
    }
}

/// A future for the ack of a queued record. If it is dropped, the record is still sent, and
/// [`Producer::flush`](crate::Producer::flush) returns any error.
#[must_use = "await it to know whether the record is stored; or drop it, and call `flush` later"]
pub struct Delivery {
    outcome: Arc<BatchResult>,
    partition: u32,
    /// Index of the record in its batch.
    index: u32,
    is_reported: bool,
}

impl Delivery {
    pub(crate) fn new(outcome: &Arc<BatchResult>, partition: u32, index: u32) -> Delivery {
        Delivery { outcome: Arc::clone(outcome), partition, index, is_reported: false }
    }
}

impl Future for Delivery {
    type Output = Result<Appended>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<Appended>> {
        let polled = self.outcome.poll(cx);
        self.is_reported |= polled.is_ready();
        let (partition, index) = (self.partition, i64::from(self.index));
        polled.map_ok(|stored| Appended {
            partition,
            offset: stored.base.map(|base| base + index),
            level: stored.level,
        })
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        if !self.is_reported {
            self.outcome.ignore();
        }
    }
}

impl std::fmt::Debug for Delivery {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Delivery(partition {}, record {} of its batch)", self.partition, self.index)
    }
}
