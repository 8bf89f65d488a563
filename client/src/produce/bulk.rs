//! The producer's mode for `ringlog produce`, which loads ordered input and must know where to
//! resume. It differs from the default in how it handles errors:
//!
//! - The first failed batch stops the producer. Only batches with earlier records are still sent.
//! - Keyless batches may fail over to another partition after a storage error.
//! - Without idempotence, a sole writer recovers from a lost connection by the log end offset.

use std::sync::Arc;
use std::time::Duration;

use crate::core::error::Cause;
use crate::error::Error;
use crate::net::Net;
use crate::net::admin::OffsetSpec;
use crate::net::backoff::Backoff;
use crate::net::reconnect::is_retriable;
use crate::net::session::Session;
use crate::record::Appended;

/// The server may still be appending batches from a lost connection, so its log end offset counts
/// only after standing still for this long.
const LOG_END_STABLE_FOR: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub struct BulkLoad {
    /// The partitions to write to. The producer connects to their shards at once.
    pub partitions: Vec<u32>,
    /// True if any batch may go to any of `partitions`.
    pub failover: bool,
    /// Reconnect attempts before giving up. An ack resets the count.
    pub retries: u32,
    /// The log end offset of the only partition, for as long as no other writer shows up.
    pub log_end: Option<i64>,
    pub listener: Arc<dyn Fn(LoadEvent<'_>) + Send + Sync>,
}

/// The contents of a batch. Records are numbered from 0 in the order in which they were queued.
#[derive(Copy, Clone, Debug)]
pub struct LoadedBatch {
    pub first: u64,
    /// Records between `first` and `last` may be in batches of other partitions.
    pub last: u64,
    pub records: u32,
    /// Bytes of keys and values.
    pub payload_bytes: u64,
}

pub enum LoadEvent<'a> {
    /// `at` locates the batch's first record. No record before `first_pending` awaits a response.
    Acked {
        batch: LoadedBatch,
        at: Appended,
        first_pending: u64,
    },
    Rejected {
        batch: LoadedBatch,
        error: &'a Error,
    },
    /// The partition of `error` gets no more batches until the next reconnect.
    FailedOver {
        batch: LoadedBatch,
        error: &'a Error,
    },
    /// `log_end` is the offset that a producer without idempotence has resumed from.
    Reconnected {
        log_end: Option<i64>,
    },
    /// The log end offset fits none of the batches sent since `expected`. `GaveUp` follows.
    LogEndMismatch {
        expected: i64,
        end: i64,
    },
    GaveUp(&'a Error),
}

/// The task's state in a bulk load.
pub(super) struct Loader {
    pub(super) load: BulkLoad,
    /// The error that ended the last connection or attempt.
    pub(super) last_error: Option<Cause>,
}

impl Loader {
    pub(super) fn new(load: BulkLoad) -> Loader {
        Loader { load, last_error: None }
    }

    pub(super) fn acked(&mut self, batch: LoadedBatch, at: Appended, first_pending: u64) {
        let log_end = self.load.log_end.filter(|end| at.offset == Some(*end));
        self.load.log_end = log_end.map(|end| end + i64::from(batch.records));
        (self.load.listener)(LoadEvent::Acked { batch, at, first_pending });
    }

    /// Ends the recovery by the log end offset: it would resend batches behind the rejected one.
    pub(super) fn rejected(&mut self, batch: LoadedBatch, error: &Error) {
        self.load.log_end = None;
        (self.load.listener)(LoadEvent::Rejected { batch, error });
    }

    /// The delay before the next reconnect attempt, or the last error if there must be none.
    /// `count_attempt` is called only after an error, and returns the attempts since the last ack.
    pub(super) fn next_attempt(
        &mut self,
        count_attempt: impl FnOnce() -> Option<u32>,
        is_idempotent: bool,
        may_fail_over: bool,
    ) -> Result<Duration, Cause> {
        let Some(cause) = self.last_error.take() else { return Ok(Duration::ZERO) };
        let can_resume = is_idempotent || self.load.log_end.is_some();
        let attempts_max = self.load.retries.saturating_add(1);
        let backoff = Backoff { attempts_max, ..Backoff::default() };
        let delay = count_attempt().and_then(|attempts| backoff.delay(attempts));
        // A machine that is gone closes no connection.
        let is_gone = is_idempotent && may_fail_over && is_retriable(&cause);
        delay.filter(|_| can_resume && cause.asks_to_reconnect() || is_gone).ok_or(cause)
    }
}

/// Waits until a partition's log stops growing, and returns its end. All records are then durable.
pub(super) async fn stable_log_end<N: Net>(
    session: &mut Session<N>,
    topic: &str,
    partition: u32,
) -> Result<i64, Cause> {
    session.forget(topic);
    let mut last = None;
    loop {
        // The flush raises the high watermark to the last written record.
        session.flush(topic, partition).await?;
        let end = session.find(topic, partition, OffsetSpec::Latest).await?;
        if last.replace(end) == Some(end) {
            return Ok(end);
        }
        session.net().timer(LOG_END_STABLE_FOR).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::ErrorKind;

    #[test]
    fn the_log_end_resumes_a_load_only_while_no_batch_is_missing() {
        let (partitions, listener) = (vec![0], Arc::new(|_: LoadEvent<'_>| {}));
        let load = BulkLoad { partitions, failover: false, retries: 5, log_end: Some(0), listener };
        let mut loader = Loader::new(load);
        let reconnects = |loader: &mut Loader| {
            loader.last_error = Some(Cause::Closed { address: String::new(), unanswered: 1 });
            loader.next_attempt(|| Some(1), false, false).is_ok()
        };
        assert!(reconnects(&mut loader));
        let batch = LoadedBatch { first: 0, last: 0, records: 1, payload_bytes: 1 };
        loader.rejected(batch, &Error::new(ErrorKind::TooLarge, Some(0), String::new()));
        assert!(!reconnects(&mut loader));
    }
}
