//! The state of a producer's current transaction, which its clones share with its task.
//!
//! Every record passes [`SharedTransaction::poll_add`] on its way into the buffer. `commit` and
//! `abort` stop that, wait until the buffer is empty, and then have the task send "end
//! transaction". So the buffer never holds records of two transactions.

use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

use super::buffer::{Accumulator, Added, listen};
use crate::error::{Error, ErrorKind, Fate, Result};
use crate::record::Record;

#[derive(Copy, Clone, PartialEq, Eq)]
pub enum EndCall {
    Commit,
    Abort,
}

#[derive(Default)]
enum Phase {
    #[default]
    Open,
    /// Only `abort` can end the transaction. Records and commits get this error.
    Failed(Error),
    /// `commit` was called, and no request is sent yet.
    Closed,
    /// The request to commit may have reached the server.
    InDoubt,
    /// The server has committed, and no caller has been told yet.
    Committed,
}

#[derive(Default)]
struct State {
    phase: Phase,
    /// Counts the transactions.
    number: u64,
    /// The server may have records of this transaction, so ending it takes a request.
    has_records: bool,
    /// A call of `commit` or `abort` is in progress. Records and other such calls wait for it.
    is_ending: bool,
    /// The request that the task is to send, until it has a result. It outlives a cancelled call.
    request: Option<EndCall>,
    /// The error of the last request.
    refusal: Option<Error>,
    /// A send that failed while this transaction was ending fails the next one.
    next_failure: Option<Error>,
    /// The task is gone, so no request will get a result.
    stopped: Option<Error>,
    task: Option<Waker>,
    waiting: Vec<Waker>,
}

pub struct SharedTransaction {
    buffer: Arc<Accumulator>,
    /// Locked before the buffer, never after it.
    state: Mutex<State>,
}

impl SharedTransaction {
    pub(super) fn new(buffer: &Arc<Accumulator>) -> Arc<SharedTransaction> {
        Arc::new(SharedTransaction { buffer: Arc::clone(buffer), state: Mutex::default() })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a record to the transaction. Pending also while the one before it ends.
    pub fn poll_add(&self, record: &Record<'_>, cx: &mut Context<'_>) -> Poll<Result<Added>> {
        let mut state = self.lock();
        if state.is_ending {
            listen(&mut state.waiting, cx.waker());
            return Poll::Pending;
        }
        let added = match &state.phase {
            Phase::Open => std::task::ready!(self.buffer.poll_add(record, cx)),
            Phase::Failed(error) => Err(error.clone()),
            Phase::Closed | Phase::InDoubt | Phase::Committed => {
                let text = "the outcome of the last `commit` is not known: call it again";
                Err(Error::new(ErrorKind::Refused, None, text.to_owned()))
            }
        };
        match &added {
            Ok(_) => state.has_records = true,
            Err(error) => state.miss_record(error),
        }
        Poll::Ready(added)
    }

    /// Commits or aborts the transaction, and begins the next one.
    pub async fn end(&self, call: EndCall) -> Result<()> {
        let _ending = self.wait(|state| state.begin_ending(call).then(|| Ending(self))).await;
        if call == EndCall::Abort {
            self.buffer.fail_from(0, &aborted(), false);
        }
        let flush = self.buffer.begin_flush();
        // `phase` has this transaction's errors, also those that a delivery has reported.
        let _ = poll_fn(|cx| flush.poll(cx)).await;
        self.wait(State::request_result).await?; // that of a cancelled call
        let task = self.lock().submit(call);
        if let Some(task) = task {
            task.wake();
        }
        self.wait(State::request_result).await?;
        self.lock().conclude(call)
    }

    async fn wait<T>(&self, mut ready: impl FnMut(&mut State) -> Option<T>) -> T {
        poll_fn(|cx| {
            let mut state = self.lock();
            let Some(value) = ready(&mut state) else {
                listen(&mut state.waiting, cx.waker());
                return Poll::Pending;
            };
            Poll::Ready(value)
        })
        .await
    }

    /// Fails the transaction and its unsent records because of a batch. The task calls this before
    /// it completes the batch, for which a commit may be waiting.
    pub(super) fn fail(&self, cause: &Error) {
        self.lock().fail(cause);
        self.buffer.fail_from(0, &cause.failing_transaction(), false);
    }

    /// The request that the task is to send, if any. Otherwise the task is woken for the next.
    pub(super) fn request(&self, cx: &Context<'_>) -> Option<EndCall> {
        let mut state = self.lock();
        state.task = Some(cx.waker().clone());
        state.request
    }

    pub(super) fn has_records(&self) -> bool {
        self.lock().has_records
    }

    /// Takes the result of [`Self::request`].
    pub(super) fn answered(&self, call: EndCall, result: Result<()>) {
        let mut state = self.lock();
        match (call, &result) {
            (EndCall::Commit, Ok(())) => state.phase = Phase::Committed,
            (EndCall::Abort, Ok(())) => state.phase = Phase::Failed(aborted()),
            (EndCall::Commit, Err(error)) if error.fate() == Fate::NotAppended => {
                state.phase = Phase::Failed(error.failing_transaction());
            }
            (_, Err(_)) => {}
        }
        state.has_records = result.is_err();
        (state.request, state.refusal) = (None, result.err());
        wake_waiters(state);
    }

    /// Fails the current request and all later ones.
    pub(super) fn stop(&self, error: Error) {
        let mut state = self.lock();
        state.stopped = Some(error);
        wake_waiters(state);
    }
}

/// Lets records and other calls continue when a call returns or is cancelled.
struct Ending<'a>(&'a SharedTransaction);

impl Drop for Ending<'_> {
    fn drop(&mut self) {
        let mut state = self.0.lock();
        state.is_ending = false;
        wake_waiters(state);
    }
}

/// Fails the transaction if an async send is cancelled, because its caller cannot tell whether the
/// record is in it.
#[cfg(feature = "tokio")]
pub struct SendGuard<'a> {
    transaction: &'a SharedTransaction,
    /// The number of the transaction that has the record, once it is queued.
    number: Option<u64>,
}

#[cfg(feature = "tokio")]
impl SendGuard<'_> {
    pub fn until_queued(transaction: &SharedTransaction) -> SendGuard<'_> {
        SendGuard { transaction, number: None }
    }

    /// A transaction does not end before its acks, so a pending record is in the current one.
    pub fn until_acked(transaction: &SharedTransaction) -> SendGuard<'_> {
        SendGuard { transaction, number: Some(transaction.lock().number) }
    }

    pub fn disarm(self) {
        std::mem::forget(self);
    }
}

#[cfg(feature = "tokio")]
impl Drop for SendGuard<'_> {
    fn drop(&mut self) {
        let cause = Error::new(ErrorKind::Refused, None, "a send was cancelled".to_owned());
        let mut state = self.transaction.lock();
        match self.number {
            None => state.miss_record(&cause),
            Some(number) if number == state.number => state.fail(&cause),
            Some(_) => {}
        }
    }
}

impl State {
    /// Fails the current transaction, unless its commit has been requested.
    fn fail(&mut self, cause: &Error) {
        if matches!(self.phase, Phase::Open | Phase::Closed) {
            self.phase = Phase::Failed(cause.failing_transaction());
        }
    }

    /// Fails the transaction that a record would have joined, had it been queued.
    #[cold]
    fn miss_record(&mut self, cause: &Error) {
        if !self.is_ending && matches!(self.phase, Phase::Open | Phase::Failed(_)) {
            self.fail(cause);
        } else {
            self.next_failure.get_or_insert_with(|| cause.failing_transaction());
        }
    }

    /// Closes the transaction to records. Returns false if another call has to return first.
    fn begin_ending(&mut self, call: EndCall) -> bool {
        if std::mem::replace(&mut self.is_ending, true) {
            return false;
        }
        match (call, &self.phase) {
            (EndCall::Commit, Phase::Open) => self.phase = Phase::Closed,
            (EndCall::Abort, Phase::Open | Phase::Closed) => self.phase = Phase::Failed(aborted()),
            _ => {}
        }
        if call == EndCall::Abort {
            self.next_failure = None;
        }
        true
    }

    /// Hands the request to the task, if the call needs one. Returns the waker of the task.
    fn submit(&mut self, call: EndCall) -> Option<Waker> {
        self.refusal = None;
        match (call, &self.phase) {
            _ if !self.has_records => return None,
            (EndCall::Commit, Phase::Failed(_)) => return None,
            (EndCall::Commit, _) => self.phase = Phase::InDoubt,
            (EndCall::Abort, _) => {}
        }
        self.request = Some(call);
        self.task.take()
    }

    /// `None` while the task has a request, and an error if the task is gone.
    fn request_result(&mut self) -> Option<Result<()>> {
        if self.request.is_none() { Some(Ok(())) } else { self.stopped.clone().map(Err) }
    }

    /// The result of a call. If the transaction has ended, this begins the next one.
    fn conclude(&mut self, call: EndCall) -> Result<()> {
        let result = match (call, &self.phase, self.refusal.take()) {
            (EndCall::Commit, Phase::Failed(error), _) => return Err(error.clone()),
            (_, _, Some(error)) => return Err(error),
            (EndCall::Abort, Phase::Committed, None) => Err(Error::already_committed()),
            _ => Ok(()),
        };
        self.number += 1;
        self.phase = self.next_failure.take().map_or(Phase::Open, Phase::Failed);
        result
    }
}

fn aborted() -> Error {
    let text = "the transaction is aborted; the next one begins when `abort` has succeeded";
    Error::new(ErrorKind::TransactionFailed, None, text.to_owned())
}

/// Unlocks, then wakes the records and calls that wait.
fn wake_waiters(mut state: MutexGuard<'_, State>) {
    let waiting = std::mem::take(&mut state.waiting);
    drop(state);
    waiting.into_iter().for_each(Waker::wake);
}
