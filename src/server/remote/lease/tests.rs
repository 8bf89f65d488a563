//! Both halves of the lease against each other, in every order of a few events.

use std::time::{Duration, Instant};

use super::owner::{OwnerLease, RollCall};
use super::{BucketFacts, OwnerWatch, TakeoverReason};
use crate::format::remote::{Lease, LeaseState, UploadId};
use crate::messages::lease::Attendance;
use crate::types::Micros;

const AFTER: Duration = Duration::from_secs(4);

/// An owner, a standby and their bucket. Each event but the passing of time is instant.
#[derive(Clone)]
struct Pair {
    origin: Instant,
    now: Instant,
    lease: Lease,
    /// The lease that the standby has last read, and the ids of its test writes.
    seen: Lease,
    test_writes: Vec<UploadId>,
    owner: OwnerLease,
    /// The owner's last write was at this time, and said that it is fit.
    fit_at: Option<Instant>,
    refuses_standby: bool,
    refused_at: Option<Instant>,
    watch: OwnerWatch,
    takeover: Option<TakeoverReason>,
}

const EVENTS: [fn(&mut Pair); 7] = [
    |it| it.now += AFTER / 2,
    |it| it.renew(Attendance::Fit, false),
    |it| it.renew(Attendance::Fit, true),
    |it| it.renew(Attendance::Degraded, false),
    |it| it.refuses_standby ^= true,
    |it| {
        it.seen = it.lease;
        it.watch.on_lease(Some(it.lease), it.now);
    },
    Pair::decide,
];

impl Pair {
    fn boot_time(&self) -> Micros {
        Micros((self.now - self.origin).as_micros() as u64)
    }

    fn renew(&mut self, shards: Attendance, is_refused: bool) {
        let now = self.boot_time();
        self.owner.on_check(RollCall { shards, is_complete: true, is_copy_stuck: false }, now);
        let Some(terms) = self.owner.begin_attempt(now).filter(|_| !self.lease.excludes(0)) else {
            return;
        };
        if is_refused {
            self.owner.on_failure("the bucket is full".into(), now);
            if self.lease.state == LeaseState::Serving && !self.test_writes.contains(&self.lease.id)
            {
                self.owner.on_confirmed(now);
            }
        } else {
            self.owner.on_written(now);
            self.lease = Lease::new(terms.state, 0, terms.duration);
            self.fit_at = (terms.state == LeaseState::Serving).then_some(self.now);
        }
    }

    /// The standby acts on the lease that it has last read, which may be outdated.
    fn decide(&mut self) {
        let (now, watch) = (self.now, &mut self.watch);
        let facts = BucketFacts { read_at: now, is_handed_over: false, is_complete: true };
        if watch.is_write_test_due(now, AFTER) && self.refuses_standby {
            self.refused_at = Some(now);
            return watch.on_outage(now);
        } else if watch.is_write_test_due(now, AFTER) {
            self.test_writes.push(watch.write_test_id());
            watch.on_write_test_passed(now, AFTER);
        }
        if let Some(reason) = watch.reason_to_claim(facts, AFTER) {
            let lease = watch.begin_claim(reason, 0, now, AFTER);
            if self.seen == self.lease && !self.refuses_standby {
                (self.lease, self.seen) = (lease, lease);
                watch.on_lease(Some(lease), now);
            }
        }
        self.takeover = watch.reason_to_fence(facts, now);
    }

    /// Returns the numbers of sequences that end in a takeover from a silent and an unfit owner.
    fn explore(&self, events_left: u32) -> [u64; 2] {
        if let Some(reason) = self.takeover {
            assert!(self.boot_time() >= self.owner.valid_until(), "two servers ack at once");
            assert!(self.fit_at.is_none_or(|at| self.now >= at + AFTER), "a fit owner is replaced");
            let is_silent = reason == TakeoverReason::Silent;
            assert!(!is_silent || self.refused_at.is_none_or(|at| self.now >= at + AFTER));
            return [is_silent.into(), (!is_silent).into()];
        }
        EVENTS.iter().filter(|_| events_left > 0).fold([0, 0], |sum, event| {
            let mut next = self.clone();
            event(&mut next);
            let found = next.explore(events_left - 1);
            [sum[0] + found[0], sum[1] + found[1]]
        })
    }
}

#[test]
fn no_order_of_events_lets_a_standby_fence_an_owner_whose_lease_runs() {
    let now = Instant::now();
    let mut pair = Pair {
        origin: now,
        now,
        lease: Lease::default(),
        seen: Lease::default(),
        test_writes: Vec::new(),
        owner: OwnerLease::new(AFTER, Micros(0)),
        fit_at: None,
        refuses_standby: false,
        refused_at: None,
        watch: OwnerWatch::new(now),
        takeover: None,
    };
    [1, 5].into_iter().for_each(|event| EVENTS[event](&mut pair));
    assert!(pair.explore(7).iter().all(|takeovers| *takeovers > 100));
}
