//! The owner's half of the lease: what it writes next, and until when it may serve. It does no I/O
//! and reads no clock: all times are those of the owner's `CLOCK_BOOTTIME`.
//!
//! ```text
//!              a write succeeds                 it runs out, and the last attempt has failed
//! acquiring ----------------------> held <-------------------------------------------> lapsed
//!     |                            |    ^        a write succeeds, or a read confirms     ^
//!     |    no progress for T, or   v    |                                                 |
//!     |    an offline partition    unfit ------------------- likewise --------------------|
//!     '------------------------------------- no write succeeds for T ---------------------'
//! ```
//!
//! T is `--standby-after`. No state is final: only a successor's lease or root ends the server.

use std::time::Duration;

use super::{GRACE_PART, RENEWALS};
use crate::format::remote::LeaseState;
use crate::messages::lease::Attendance;
use crate::types::Micros;

/// The owner gives up this part (1/n) of each lease, because two clocks differ in their rates.
const DRIFT_PART: u32 = 16;
/// The roll is called, and a failed attempt is repeated, this often within T, or each second.
const CHECKS: u32 = 16;
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// An unfit owner renews this often within T, each time for three such periods. So a standby waits
/// less, and has taken over from a hung drive within twice T.
const UNFIT_RENEWALS: u32 = 8;
const UNFIT_PERIODS: u32 = 3;

const STALLED: &str = "a drive or a thread has made no progress for --standby-after";
const DEGRADED: &str = "a copied partition is offline";
const COPY_STUCK: &str = "the logs cannot be read for their copy";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum LeaseStatus {
    /// The first write has not succeeded yet, or the last one is just running out.
    #[default]
    Acquiring,
    Held,
    /// The owner serves what it can, and asks a standby to take over, for this reason.
    Unfit(&'static str),
    /// The owner serves nothing, for this reason.
    Lapsed(String),
}

impl LeaseStatus {
    pub const NAMES: [&str; 4] = ["acquiring", "held", "unfit", "lapsed"];

    pub fn name(&self) -> &'static str {
        LeaseStatus::NAMES[match self {
            LeaseStatus::Acquiring => 0,
            LeaseStatus::Held => 1,
            LeaseStatus::Unfit(_) => 2,
            LeaseStatus::Lapsed(_) => 3,
        }]
    }

    /// Returns a sentence for the operator, unless all is well.
    pub fn trouble(&self) -> Option<String> {
        match self {
            LeaseStatus::Acquiring | LeaseStatus::Held => None,
            LeaseStatus::Unfit(why) => {
                Some(format!("{why}, so this server asks a standby to take over"))
            }
            LeaseStatus::Lapsed(why) => {
                Some(format!("this server has no lease, and refuses all clients: {why}"))
            }
        }
    }
}

/// The state of the server at a check.
#[derive(Copy, Clone)]
pub(super) struct RollCall {
    pub shards: Attendance,
    /// All shards and the upload thread have answered.
    pub is_complete: bool,
    pub is_copy_stuck: bool,
}

/// The terms are the contents of the lease that the next attempt writes.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct LeaseTerms {
    pub state: LeaseState,
    pub duration: Duration,
}

#[derive(Clone)]
pub(super) struct OwnerLease {
    duration: Duration,
    state: LeaseState,
    /// The state of the last write that has succeeded in this run.
    written: Option<LeaseState>,
    valid_until: Micros,
    /// The end of the last lease, or of the time that the first one may take.
    due_by: Micros,
    attempt_at: Micros,
    /// An attempt has begun, and none has ended since.
    is_waiting: bool,
    /// The failure since the last write that has succeeded.
    error: Option<String>,
    checked_at: Micros,
    /// The time for which the roll call has been seen to be incomplete.
    stall: Duration,
    is_degraded: bool,
    is_copy_stuck: bool,
}

impl OwnerLease {
    pub fn new(duration: Duration, now: Micros) -> OwnerLease {
        OwnerLease {
            duration,
            state: LeaseState::Serving,
            written: None,
            valid_until: Micros(0),
            due_by: end_of(now, duration),
            attempt_at: now,
            is_waiting: false,
            error: None,
            checked_at: now,
            stall: Duration::ZERO,
            is_degraded: false,
            is_copy_stuck: false,
        }
    }

    pub fn valid_until(&self) -> Micros {
        self.valid_until
    }

    /// A lease that has merely run out, as in a pause, is not lapsed before an attempt has failed.
    pub fn status(&self, now: Micros) -> LeaseStatus {
        let why_lapsed = match self.is_copy_stuck {
            true => Some(format!("{COPY_STUCK}: see its log, and fail over or restart it")),
            false => self.error.clone(),
        };
        match (why_lapsed.filter(|_| now >= self.due_by), self.unfitness()) {
            (Some(why), _) => LeaseStatus::Lapsed(why),
            (None, Some(why)) => LeaseStatus::Unfit(why),
            (None, None) if now < self.valid_until => LeaseStatus::Held,
            (None, None) => LeaseStatus::Acquiring,
        }
    }

    /// Returns true unless the bucket is known to say that the shards have ended.
    pub fn owes_release(&self) -> bool {
        self.written != Some(LeaseState::Released)
    }

    /// The next time at which anything is due without any news.
    pub fn deadline(&self, now: Micros) -> Micros {
        let lapse_at = if now < self.due_by { self.due_by } else { Micros::NEVER };
        self.attempt_at.min(self.check_at()).min(lapse_at)
    }

    pub fn check_at(&self) -> Micros {
        after(self.checked_at, self.check_interval())
    }

    fn check_interval(&self) -> Duration {
        CHECK_INTERVAL_MAX.min(self.duration / CHECKS)
    }

    fn unfitness(&self) -> Option<&'static str> {
        let all = [
            (self.stall >= self.duration, STALLED),
            (self.is_degraded, DEGRADED),
            (self.is_copy_stuck, COPY_STUCK),
        ];
        all.into_iter().find_map(|(holds, why)| holds.then_some(why))
    }

    /// Returns true if the lease is to say something else. The attempts in flight must then be
    /// dropped, because their success would no longer tell how long the bucket's lease lasts.
    pub fn on_check(&mut self, call: RollCall, now: Micros) -> bool {
        // Only the time that this thread has seen counts, so a pause of the process is no stall.
        let seen = Duration::from_micros(now.since(self.checked_at).0);
        let stall = self.stall + seen.min(2 * self.check_interval());
        (self.stall, self.checked_at) =
            (if call.is_complete { Duration::ZERO } else { stall }, now);
        if call.shards != Attendance::Incomplete {
            self.is_degraded = call.shards == Attendance::Degraded;
        }
        let has_ended = call.shards == Attendance::Ended;
        self.is_copy_stuck = call.is_copy_stuck && !has_ended;
        let state = match self.unfitness() {
            Some(_) => LeaseState::Unfit,
            None if has_ended => LeaseState::Released,
            None => LeaseState::Serving,
        };
        let has_changed = std::mem::replace(&mut self.state, state) != state;
        if has_changed {
            (self.attempt_at, self.is_waiting) = (now, false);
        }
        has_changed
    }

    fn terms(&self) -> LeaseTerms {
        let duration = match self.state {
            LeaseState::Unfit => self.duration / UNFIT_RENEWALS * UNFIT_PERIODS,
            _ => self.duration,
        };
        LeaseTerms { state: self.state, duration }
    }

    /// Returns the terms of an attempt that is due. An outage swallows requests, so one that is
    /// late gets another beside it. The shards must have [`Self::valid_until`] before it is sent.
    pub fn begin_attempt(&mut self, now: Micros) -> Option<LeaseTerms> {
        if now < self.attempt_at {
            return None;
        }
        if std::mem::replace(&mut self.is_waiting, true) {
            self.error = Some("the store does not answer".into());
        }
        self.attempt_at = after(now, 2 * self.check_interval());
        let end = end_of(now, self.terms().duration);
        (self.valid_until, self.due_by) = (self.valid_until.min(end), self.due_by.min(end));
        Some(self.terms())
    }

    /// The other attempts in flight must be dropped.
    pub fn on_written(&mut self, sent_at: Micros) {
        let renewals = if self.state == LeaseState::Unfit { UNFIT_RENEWALS } else { RENEWALS };
        self.attempt_at = after(sent_at, self.duration / renewals);
        (self.written, self.error, self.is_waiting) = (Some(self.state), None, false);
        self.extend(end_of(sent_at, self.terms().duration));
    }

    pub fn on_failure(&mut self, error: String, began: Micros) {
        self.attempt_at = self.attempt_at.min(after(began, self.check_interval()));
        (self.error, self.is_waiting) = (Some(error), false);
    }

    /// A read that was sent at this time has found a serving lease of ours without a challenge.
    /// Before a write of this run, the last run's release might still be on its way.
    pub fn on_confirmed(&mut self, read_at: Micros) {
        if self.state == LeaseState::Serving && self.written.is_some() {
            self.extend(end_of(read_at, self.duration / GRACE_PART));
        }
    }

    /// With a stuck copy, acks would widen the loss of a failover for as long as no standby comes.
    fn extend(&mut self, end: Micros) {
        if !self.is_copy_stuck {
            self.valid_until = self.valid_until.max(end);
            self.due_by = self.due_by.max(end);
        }
    }
}

fn after(time: Micros, duration: Duration) -> Micros {
    time.plus(Micros(duration.as_micros() as u64))
}

/// The end, for its holder, of a time that others count from no sooner than `sent_at`.
fn end_of(sent_at: Micros, duration: Duration) -> Micros {
    after(sent_at, duration - duration / DRIFT_PART)
}
