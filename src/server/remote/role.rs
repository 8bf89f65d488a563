//! The state machine of a server's role in its bucket. It does no I/O and reads no clock.
//!
//! ```text
//!                 update_standby             on_journal_fenced
//! Standby <-----------------------> Starting -----------------> Owner
//!                  end_standby        |  |                        |
//!      Unprotected <------------------'  '-----> Fenced <---------'
//!                    on_unfit_store            on_replaced
//! ```
//!
//! Only an owner writes ticks. It has put a fence behind its predecessor's, and a server that was
//! replaced never becomes one again, which upholds invariant 15. An owner stays one without its
//! lease, whose states are in `lease::owner`.

use std::time::Instant;

use super::lease::LeaseStatus;

#[derive(Clone, Debug)]
pub(crate) struct StandbyStatus {
    /// The replica has all that the bucket had at this time.
    pub caught_up_at: Instant,
    /// The time at which a write of the owner was last seen.
    pub heard_at: Instant,
    /// The time at which the last tick was seen, if the next one is long overdue.
    pub stale_since: Option<Instant>,
    /// The number of partitions of which a takeover may lose more than the last ticks.
    pub unprotected: usize,
    pub unprotected_topics: Vec<String>,
    /// False before the first download has ended, and while the store fails.
    pub is_following: bool,
    /// The last reason why it was not following, if there was an error.
    pub error: Option<String>,
    /// The directories have owned the bucket, and the store has yet to tell whether they still do.
    pub was_owner: bool,
}

#[derive(Clone, Debug, Default)]
enum State {
    /// The server may serve, but its last run's ticks may still be on their way.
    #[default]
    Starting,
    Standby(StandbyStatus),
    Owner,
    /// The prefix is another server's, so this one refuses all appends.
    Fenced,
    /// The store has failed its probe, so nothing is copied in this run.
    Unprotected,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Role {
    state: State,
    /// The ticks fail because of this machine, and not because of the store.
    is_copy_stuck: bool,
    /// The ticks go on without a log that this machine cannot read.
    is_degraded: bool,
    /// A server with `--standby` has seen a successor's lease or root, and stops.
    has_resigned: bool,
    lease: LeaseStatus,
}

impl Role {
    pub fn is_owner(&self) -> bool {
        matches!(self.state, State::Owner)
    }

    pub fn is_fenced(&self) -> bool {
        matches!(self.state, State::Fenced)
    }

    pub fn standby(&self) -> Option<&StandbyStatus> {
        if let State::Standby(status) = &self.state { Some(status) } else { None }
    }

    /// Makes a server that is starting a standby, and changes its status.
    pub fn update_standby(&mut self, now: Instant, change: impl FnOnce(&mut StandbyStatus)) {
        if matches!(self.state, State::Starting) {
            self.state = State::Standby(StandbyStatus {
                caught_up_at: now,
                heard_at: now,
                stale_since: None,
                unprotected: 0,
                unprotected_topics: Vec::new(),
                is_following: false,
                error: None,
                was_owner: false,
            });
        }
        if let State::Standby(status) = &mut self.state {
            change(status);
        }
    }

    pub fn end_standby(&mut self) {
        if self.standby().is_some() {
            self.state = State::Starting;
        }
    }

    /// This run has fenced the journal, and has compared the logs with their copies.
    pub fn on_journal_fenced(&mut self) {
        if matches!(self.state, State::Starting) {
            self.state = State::Owner;
        }
    }

    pub fn on_replaced(&mut self) {
        self.state = State::Fenced;
    }

    pub fn on_unfit_store(&mut self) {
        if matches!(self.state, State::Starting) {
            self.state = State::Unprotected;
        }
    }

    pub fn has_unfit_store(&self) -> bool {
        matches!(self.state, State::Unprotected)
    }

    pub fn set_copy_stuck(&mut self, is_stuck: bool) {
        self.is_copy_stuck = is_stuck;
    }

    pub fn is_copy_stuck(&self) -> bool {
        self.is_copy_stuck
    }

    pub fn set_degraded(&mut self, is_degraded: bool) {
        self.is_degraded = is_degraded;
    }

    pub fn is_degraded(&self) -> bool {
        self.is_degraded
    }

    /// Returns true the first time.
    pub fn resign(&mut self) -> bool {
        !std::mem::replace(&mut self.has_resigned, true)
    }

    pub fn has_resigned(&self) -> bool {
        self.has_resigned
    }

    pub fn lease_status(&self) -> &LeaseStatus {
        &self.lease
    }

    pub fn replace_lease_status(&mut self, status: LeaseStatus) -> LeaseStatus {
        std::mem::replace(&mut self.lease, status)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_server_that_has_fenced_the_journal_and_was_never_replaced_writes_ticks() {
        const FENCES: u32 = 2;
        const IS_REPLACED: u32 = 3;
        let events: [fn(&mut Role); 4] = [
            |role| role.update_standby(Instant::now(), |_| {}),
            Role::end_standby,
            Role::on_journal_fenced,
            Role::on_replaced,
        ];
        for sequence in 0..4u32.pow(6) {
            let (mut role, mut has_fenced, mut was_replaced) = (Role::default(), false, false);
            for event in (0..6).map(|at| sequence >> (2 * at) & 3) {
                has_fenced |= event == FENCES && role.standby().is_none();
                was_replaced |= event == IS_REPLACED;
                events[event as usize](&mut role);
                assert_eq!(role.is_owner(), has_fenced && !was_replaced, "{sequence:b}");
                assert_eq!(role.is_fenced(), was_replaced, "{sequence:b}");
            }
        }
    }
}
