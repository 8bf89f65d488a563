//! The shards' side of the lease of `--standby-after`. The lease thread (in `server`) says until
//! when they may serve, and asks in a *roll call* whether they make progress and have their
//! partitions. A shard answers once its earlier disk requests have completed.
//!
//! Both go through atomics, because a mailbox may be full for seconds on a healthy server.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};

use tokio::sync::Notify;

use crate::types::{Micros, ShardId};

/// The answer of a shard that has ended, which is valid for every later roll call.
const ENDED: u64 = u64::MAX;

#[derive(Debug)]
pub struct LeaseGate {
    /// The lease ends at this time of `CLOCK_BOOTTIME`.
    valid_until: AtomicU64,
    /// The lease has run out and cannot be renewed, so the clients must look for another server.
    is_lapsed: AtomicBool,
    roll_call: AtomicU64,
    /// For each shard, the last roll call that it has answered, and whether it was fit then.
    answers: Vec<(AtomicU64, AtomicBool)>,
    answered: Notify,
    /// The last roll call that the upload thread has answered.
    upload_answer: AtomicU64,
    called: Notify,
}

/// The shards' answers to the last roll call.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Attendance {
    /// A shard is still recovering its partitions, is busy, or hangs, or its drive does.
    Incomplete,
    Fit,
    /// A copied partition refuses appends until a restart.
    Degraded,
    Ended,
}

impl LeaseGate {
    /// The gate is closed, and the first roll call has begun.
    pub fn new(shards: usize) -> LeaseGate {
        let answers = std::iter::repeat_with(Default::default).take(shards).collect();
        let (valid_until, is_lapsed, answered, upload_answer, called) = Default::default();
        let roll_call = 1.into();
        LeaseGate { valid_until, is_lapsed, roll_call, answers, answered, upload_answer, called }
    }

    pub fn valid_until(&self) -> Micros {
        Micros(self.valid_until.load(SeqCst))
    }

    pub fn is_lapsed(&self) -> bool {
        self.is_lapsed.load(SeqCst)
    }

    /// Returns true after a change, for which the shards must be woken.
    pub fn set(&self, valid_until: Micros, is_lapsed: bool) -> bool {
        let was_lapsed = self.is_lapsed.swap(is_lapsed, SeqCst);
        self.valid_until.swap(valid_until.0, SeqCst) != valid_until.0 || was_lapsed != is_lapsed
    }

    /// Wake the shards after this. The last roll call must be complete.
    pub fn begin_roll_call(&self) {
        self.roll_call.fetch_add(1, SeqCst);
        self.called.notify_one();
    }

    /// Answers for the upload thread, and waits for the next roll call.
    pub async fn answer_for_uploads(&self) {
        self.upload_answer.store(self.roll_call.load(SeqCst), SeqCst);
        self.called.notified().await;
    }

    pub fn has_upload_answer(&self) -> bool {
        self.upload_answer.load(SeqCst) >= self.roll_call.load(SeqCst)
    }

    pub fn attendance(&self) -> Attendance {
        match self.answers.iter().map(|(answered, _)| answered.load(SeqCst)).min() {
            Some(ENDED) => Attendance::Ended,
            Some(oldest) if oldest < self.roll_call.load(SeqCst) => Attendance::Incomplete,
            _ if self.answers.iter().all(|(_, is_fit)| is_fit.load(SeqCst)) => Attendance::Fit,
            _ => Attendance::Degraded,
        }
    }

    /// Waits for the next answer, or returns at once if one has come since the last call.
    pub async fn next_answer(&self) {
        self.answered.notified().await;
    }

    /// Returns the current roll call, unless the shard has answered it.
    pub(crate) fn open_roll_call(&self, shard: ShardId) -> Option<u64> {
        let roll_call = self.roll_call.load(SeqCst);
        (self.answers[usize::from(shard.0)].0.load(SeqCst) < roll_call).then_some(roll_call)
    }

    pub(crate) fn end(&self, shard: ShardId) {
        self.answer(shard, ENDED, true);
    }

    pub(crate) fn answer(&self, shard: ShardId, roll_call: u64, is_fit: bool) {
        let (answered, fitness) = &self.answers[usize::from(shard.0)];
        fitness.store(is_fit, SeqCst);
        answered.store(roll_call, SeqCst);
        self.answered.notify_one();
    }
}
