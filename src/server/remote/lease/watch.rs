//! A standby's view of the owner's life, and the decision to take its lease. It does no I/O and
//! reads no clock: all times are those of the standby's own monotonic clock.
//!
//! ```text
//!             no write for T/2              no write for T, while the standby can write
//! following -------------------> testing ---------------------------------------------> claimed
//!     |  ^----- any write ----------'                                                    ^  |
//!     '------------- the owner has stopped, or says that it is unfit --------------------'  |
//!                                       takeover <--- the replaced lease has run out -------'
//! ```
//!
//! T is `--standby-after`. Ticks and roots count as life too, because an owner without that flag,
//! or of version 0.4.0, has no lease.

use std::ops::Range;
use std::time::{Duration, Instant};

use super::{GRACE_PART, RENEWALS};
use crate::format::remote::{Lease, LeaseState, UploadId};

/// The standby's writes must have succeeded for this part (1/n) of T. It tests them as often.
const WRITABLE_PART: u32 = 8;
/// Each takeover that never came to serve doubles the next one's time, up to this multiple of T.
/// Two servers that start slowly would otherwise keep replacing each other.
const BACKOFF_MAX: u32 = 16;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum TakeoverReason {
    Stopped,
    Silent,
    Unfit,
    Promoted,
    Forced,
    /// This directory has claimed the root before its process ended.
    Unfinished,
}

impl TakeoverReason {
    pub fn text(self) -> &'static str {
        match self {
            TakeoverReason::Stopped => "the owner has stopped",
            TakeoverReason::Silent => "the owner is silent",
            TakeoverReason::Unfit => "the owner is unfit to serve",
            TakeoverReason::Promoted => "it is promoted",
            TakeoverReason::Forced => "it is promoted by force",
            TakeoverReason::Unfinished => "its takeover is unfinished",
        }
    }
}

/// The state of the bucket, as of a poll that has read the root.
#[derive(Copy, Clone)]
pub(crate) struct BucketFacts {
    /// The start of that poll.
    pub read_at: Instant,
    /// The owner has stopped cleanly.
    pub is_handed_over: bool,
    /// The last tick has all partitions.
    pub is_complete: bool,
}

/// A lease that this standby has sent.
#[derive(Copy, Clone)]
struct Claim {
    lease: Lease,
    sent_at: Instant,
    reason: TakeoverReason,
    /// The lease that it replaces runs out at this time.
    safe_at: Instant,
    /// The owner stops because of it, so it stands even if the owner turns out to be alive.
    is_binding: bool,
}

#[derive(Clone)]
pub(crate) struct OwnerWatch {
    /// The time at which a write of another server was last seen.
    heard_at: Instant,
    /// That time, or the end of a later outage of the store.
    silent_since: Instant,
    lease: Option<Lease>,
    /// The time at which that lease was first seen, and at which it was last read.
    lease_since: Instant,
    lease_read_at: Option<Instant>,
    /// That lease was written while this standby watched, so it is no leftover.
    is_lease_recent: bool,
    /// The standby's own writes have succeeded throughout this time.
    writable: Option<Range<Instant>>,
    claim: Option<Claim>,
}

impl OwnerWatch {
    pub fn new(now: Instant) -> OwnerWatch {
        OwnerWatch {
            heard_at: now,
            silent_since: now,
            lease: None,
            lease_since: now,
            lease_read_at: None,
            is_lease_recent: false,
            writable: None,
            claim: None,
        }
    }

    pub fn heard_at(&self) -> Instant {
        self.heard_at
    }

    /// The bucket has a new tick or root.
    pub fn on_write_seen(&mut self, now: Instant) {
        (self.heard_at, self.silent_since, self.writable) = (now, now, None);
    }

    /// The store has failed or was slow, which silences a live owner too.
    pub fn on_outage(&mut self, now: Instant) {
        (self.silent_since, self.writable) = (now, None);
    }

    pub fn on_lease(&mut self, lease: Option<Lease>, now: Instant) {
        let is_first = self.lease_read_at.replace(now).is_none();
        if std::mem::replace(&mut self.lease, lease) != lease {
            (self.lease_since, self.is_lease_recent) = (now, !is_first);
            self.on_write_seen(now);
        }
    }

    pub fn is_lease_due(&self, now: Instant, after: Duration) -> bool {
        self.lease_read_at.is_none_or(|at| now >= at + after / RENEWALS)
    }

    /// Returns true if the standby is to try a write. A store that refuses only writes makes a
    /// healthy owner look dead.
    pub fn is_write_test_due(&self, now: Instant, after: Duration) -> bool {
        now >= self.heard_at + after / 2
            && self.writable.as_ref().is_none_or(|it| now >= it.end + after / WRITABLE_PART)
    }

    /// The first test challenges the lease. The others have their own keys, because a store may
    /// limit the writes of one.
    pub fn write_test_id(&self) -> UploadId {
        self.lease.filter(|_| self.writable.is_none()).map_or_else(UploadId::random, |it| it.id)
    }

    /// A long gap between two tests, as after a pause, may hide an outage.
    pub fn on_write_test_passed(&mut self, now: Instant, after: Duration) {
        let earlier = self.writable.take().filter(|it| now <= it.end + after / 2);
        self.writable = Some(earlier.map_or(now, |it| it.start)..now);
    }

    /// The time from which the lease that was last seen lets nobody ack or take over.
    pub fn lease_ends_at(&self) -> Instant {
        let held = self.lease.filter(|lease| lease.state != LeaseState::Released);
        self.lease_since + held.map_or(Duration::ZERO, |lease| lease.duration())
    }

    /// The next time at which a decision may change without any news.
    pub fn deadline(&self, after: Duration) -> Instant {
        let silence_ends_at = (self.silent_since + after).max(self.lease_ends_at());
        self.held_claim().map_or(silence_ends_at, |claim| claim.safe_at)
    }

    /// Returns a reason for a standby with `--standby-after` to claim the lease.
    pub fn reason_to_claim(&self, facts: BucketFacts, after: Duration) -> Option<TakeoverReason> {
        let is_free = self.lease_read_at.is_some_and(|at| at >= self.lease_ends_at());
        let grace = self.lease.map_or(Duration::ZERO, |lease| lease.duration() / GRACE_PART);
        let can_write = self.writable.as_ref().is_some_and(|it| {
            it.end >= it.start + after / WRITABLE_PART
                && (it.start + grace..=it.end + after / 2).contains(&facts.read_at)
        });
        // An owner that has started again may serve on reads, although its root says that it
        // stopped.
        let is_over =
            is_free && (can_write || self.lease.is_none_or(|it| it.state != LeaseState::Serving));
        // Otherwise a mere restart of the owner would cost the records that only it has.
        if is_over && facts.is_handed_over && facts.is_complete {
            Some(TakeoverReason::Stopped)
        } else if is_free && can_write && facts.read_at >= self.silent_since + after {
            Some(TakeoverReason::Silent)
        } else {
            let is_unfit = self.lease.is_some_and(|lease| lease.state == LeaseState::Unfit);
            (is_unfit && self.is_lease_recent).then_some(TakeoverReason::Unfit)
        }
    }

    /// Returns the lease that is to replace the one that was last seen. `after` is zero without
    /// `--standby-after`.
    pub fn begin_claim(
        &mut self,
        reason: TakeoverReason,
        leader_epoch: i32,
        now: Instant,
        after: Duration,
    ) -> Lease {
        let state = self.lease.map(|lease| lease.state);
        let safe_at =
            if reason == TakeoverReason::Unfit { self.lease_ends_at().max(now) } else { now };
        let failed = self.lease.filter(|_| state == Some(LeaseState::Taking));
        let time = failed.map_or(after, |it| (2 * it.duration()).clamp(after, BACKOFF_MAX * after));
        let lease = Lease::new(LeaseState::Taking, leader_epoch, safe_at - now + time);
        let is_binding = reason == TakeoverReason::Stopped
            || matches!(state, Some(LeaseState::Serving | LeaseState::Unfit));
        self.claim = Some(Claim { lease, sent_at: now, reason, safe_at, is_binding });
        lease
    }

    fn held_claim(&self) -> Option<Claim> {
        self.claim.filter(|claim| self.lease == Some(claim.lease))
    }

    /// Returns true if the bucket has this standby's lease, and that has not run out.
    pub fn has_claim(&self, now: Instant) -> bool {
        self.held_claim().is_some_and(|claim| now < claim.sent_at + claim.lease.duration())
    }

    /// Returns the reason of the claim once the old owner can ack nothing more.
    pub fn reason_to_fence(&self, facts: BucketFacts, now: Instant) -> Option<TakeoverReason> {
        let claim = self.held_claim().filter(|_| self.has_claim(now))?;
        (now >= claim.safe_at || facts.is_handed_over).then_some(claim.reason)
    }

    /// The owner has committed in the last moment, so it lives.
    pub fn on_root_lost(&mut self) {
        self.claim.take_if(|claim| !claim.is_binding);
    }

    /// A promotion that has failed must have no effect later.
    pub fn end_claim(&mut self) {
        self.claim = None;
    }
}
