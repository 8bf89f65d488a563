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
//! replaced never becomes one again, which upholds invariant 15.

use std::time::Instant;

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

/// The reason why a server with `--standby` stops by itself.
#[derive(Clone, Debug)]
pub(super) enum Resignation {
    /// A successor has the lease or the root.
    Replaced,
    /// The lease has run out, with this error of the store.
    CutOff(String),
    /// The lease has run out, because no tick can be made from the logs.
    CopyStuck,
}

impl Resignation {
    pub fn explain(&self, url: &str) -> String {
        match self {
            Resignation::Replaced => format!("another server has taken {url} over"),
            Resignation::CutOff(error) => format!(
                "the lease on {url} was not renewed for --standby-after ({error}), so a standby \
                 may have taken over"
            ),
            Resignation::CopyStuck => {
                format!("the logs cannot be copied to {url}, so a failover would lose ever more")
            }
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Role {
    state: State,
    /// The ticks fail because of this machine, and not because of the store.
    is_copy_stuck: bool,
    resignation: Option<Resignation>,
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

    /// Returns true if a renewal of the lease may let the shards respond for longer.
    pub fn may_ack(&self) -> bool {
        !self.is_fenced() && !self.is_copy_stuck && self.resignation.is_none()
    }

    /// Returns true for the first reason, which is the one that is kept.
    pub fn resign(&mut self, resignation: Resignation) -> bool {
        let is_first = self.resignation.is_none();
        self.resignation.get_or_insert(resignation);
        is_first
    }

    pub fn resignation(&self) -> Option<&Resignation> {
        self.resignation.as_ref()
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
