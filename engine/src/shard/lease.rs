//! The shards' side of the lease of `--standby-after`. The lease thread (in `server`) says until
//! when they may respond, and asks in a *roll call* whether they iterate and have their partitions.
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
    roll_call: AtomicU64,
    /// For each shard, the last roll call that it has answered, and whether it was fit then.
    answers: Vec<(AtomicU64, AtomicBool)>,
    answered: Notify,
}

/// The answers to the last roll call.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Attendance {
    /// A shard is still recovering its partitions, is busy, or hangs.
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
        LeaseGate { valid_until: 0.into(), roll_call: 1.into(), answers, answered: Notify::new() }
    }

    pub fn valid_until(&self) -> Micros {
        Micros(self.valid_until.load(SeqCst))
    }

    /// Wake the shards after an extension, which may have responses to send.
    pub fn set_valid_until(&self, time: Micros) {
        self.valid_until.store(time.0, SeqCst);
    }

    /// Wake the shards after this.
    pub fn begin_roll_call(&self) {
        self.roll_call.fetch_add(1, SeqCst);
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

    /// Answers the current roll call, unless the shard has done so.
    pub(super) fn answer(&self, shard: ShardId, is_fit: impl FnOnce() -> bool) {
        let roll_call = self.roll_call.load(SeqCst);
        if self.answers[usize::from(shard.0)].0.load(SeqCst) < roll_call {
            self.store_answer(shard, roll_call, is_fit());
        }
    }

    pub(super) fn end(&self, shard: ShardId) {
        self.store_answer(shard, ENDED, true);
    }

    fn store_answer(&self, shard: ShardId, roll_call: u64, is_fit: bool) {
        let (answered, fitness) = &self.answers[usize::from(shard.0)];
        fitness.store(is_fit, SeqCst);
        answered.store(roll_call, SeqCst);
        self.answered.notify_one();
    }
}
