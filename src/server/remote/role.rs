//! The state machine of a server's role in its bucket. It does no I/O and reads no clock.
//!
//! ```text
//!                 update_standby             on_journal_fenced
//! Standby <-----------------------> Starting -----------------> Owner
//!                  end_standby          |                         |
//!                                       '------> Fenced <---------'
//!                                              on_replaced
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
    /// The number of partitions of which a takeover may lose more than the last ticks.
    pub unprotected: usize,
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
}

#[derive(Clone, Debug, Default)]
pub(super) struct Role(State);

impl Role {
    pub fn is_owner(&self) -> bool {
        matches!(self.0, State::Owner)
    }

    pub fn is_fenced(&self) -> bool {
        matches!(self.0, State::Fenced)
    }

    pub fn standby(&self) -> Option<&StandbyStatus> {
        if let State::Standby(status) = &self.0 { Some(status) } else { None }
    }

    /// Makes a server that is starting a standby, and changes its status.
    pub fn update_standby(&mut self, now: Instant, change: impl FnOnce(&mut StandbyStatus)) {
        if matches!(self.0, State::Starting) {
            self.0 =
                State::Standby(StandbyStatus { caught_up_at: now, heard_at: now, unprotected: 0 });
        }
        if let State::Standby(status) = &mut self.0 {
            change(status);
        }
    }

    pub fn end_standby(&mut self) {
        if self.standby().is_some() {
            self.0 = State::Starting;
        }
    }

    /// This run has fenced the journal, and has compared the logs with their copies.
    pub fn on_journal_fenced(&mut self) {
        if matches!(self.0, State::Starting) {
            self.0 = State::Owner;
        }
    }

    pub fn on_replaced(&mut self) {
        self.0 = State::Fenced;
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
