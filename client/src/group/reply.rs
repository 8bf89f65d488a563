//! A one-shot channel from the member's thread, which both a task and a thread can wait for.

use std::pin::Pin;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use crate::error::{Error, ErrorKind, Result};

/// The pending result of a request. Dropping it does not cancel the request.
pub struct Reply<T> {
    result: Receiver<Result<T>>,
    waker: Arc<Mutex<Option<Waker>>>,
}

pub(super) struct ReplySender<T> {
    result: SyncSender<Result<T>>,
    /// Declared last, so that the task is woken after the channel is closed.
    _waker: WakeOnDrop,
}

struct WakeOnDrop(Arc<Mutex<Option<Waker>>>);

pub(super) fn channel<T>() -> (ReplySender<T>, Reply<T>) {
    let ((sender, result), waker) = (sync_channel(1), Arc::default());
    let _waker = WakeOnDrop(Arc::clone(&waker));
    (ReplySender { result: sender, _waker }, Reply { result, waker })
}

fn has_left() -> Error {
    Error::new(ErrorKind::Refused, None, "this member has left its group".to_owned())
}

impl<T> ReplySender<T> {
    pub(super) fn send(self, result: Result<T>) {
        let _ = self.result.send(result); // the caller may have stopped waiting
    }
}

impl Drop for WakeOnDrop {
    fn drop(&mut self) {
        let waker = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        waker.into_iter().for_each(Waker::wake);
    }
}

impl<T> Reply<T> {
    /// Blocks the thread until the result is there.
    pub fn wait(self) -> Result<T> {
        self.wait_if_served().unwrap_or_else(|| Err(has_left()))
    }

    /// Like [`Self::wait`], but returns `None` if the member left before it saw the request.
    pub(super) fn wait_if_served(self) -> Option<Result<T>> {
        self.result.recv().ok()
    }

    /// Blocks the thread for at most `time`, and discards the result.
    pub(super) fn discard_within(self, time: Duration) {
        let _ = self.result.recv_timeout(time);
    }
}

impl<T> Future for Reply<T> {
    type Output = Result<T>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<T>> {
        *self.waker.lock().unwrap_or_else(PoisonError::into_inner) = Some(cx.waker().clone());
        match self.result.try_recv() {
            Ok(result) => Poll::Ready(result),
            Err(TryRecvError::Empty) => Poll::Pending,
            Err(TryRecvError::Disconnected) => Poll::Ready(Err(has_left())),
        }
    }
}
