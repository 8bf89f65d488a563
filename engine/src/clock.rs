//! The time by which records, tombstones, offsets and producers expire.
//!
//! Stored times come from the wall clock, which may be wrong. So an age leaves out each jump ahead
//! until the server has run for [`GRACE_MS`] after it. A downtime counts as a jump, because a start
//! cannot tell it from a wrong clock. All else expires meanwhile as it would have without the jump,
//! so neither restarts nor jumps stop retention.
//!
//! This module reads no clock. The control thread feeds it, and keeps its history across restarts.

use std::sync::{Arc, PoisonError, RwLock};

use serde::{Deserialize, Serialize};

use crate::types::{Micros, WallMs};

/// The running time after which a jump is accepted. It equals the built-in retention, so that no
/// clock takes a record before its seven days are over.
pub const GRACE_MS: i64 = 7 * 24 * 3600 * 1000;
/// Smaller steps of a running server's clock are accepted at once.
const STEP_MAX_MS: i64 = 5000;
/// This much of a downtime counts as running time. The history is saved more often than that, so
/// the grace period also ends for a server that keeps crashing.
pub const RESTART_MS: i64 = 10 * 60 * 1000;
/// Beyond this number, the jumps that are closest in time are merged.
const JUMPS_MAX: usize = 16;

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Jump {
    ahead_ms: i64,
    /// The running time since the jump.
    age_ms: i64,
}

/// A reading of the wall clock, and the jumps ahead in the grace period before it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockHistory {
    wall_ms: WallMs,
    /// The oldest is first. A jump back takes away from the last ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    jumps: Vec<Jump>,
}

impl ClockHistory {
    /// A history of which only the last time is known.
    pub fn at(wall_ms: WallMs) -> ClockHistory {
        ClockHistory { wall_ms, jumps: Vec::new() }
    }

    /// The last time that is trusted.
    pub fn trusted(&self) -> WallMs {
        self.time_after(0, GRACE_MS)
    }

    /// Takes a reading after `ran_ms` of running time. Returns the jump, which is negative if the
    /// clock went back, or 0.
    fn advance(&mut self, ran_ms: i64, wall: WallMs) -> i64 {
        let step_ms = wall.saturating_sub(self.wall_ms).saturating_sub(ran_ms);
        self.wall_ms = wall;
        self.jumps.iter_mut().for_each(|jump| jump.age_ms = jump.age_ms.saturating_add(ran_ms));
        self.jumps.retain(|jump| jump.age_ms < GRACE_MS);
        if step_ms > STEP_MAX_MS {
            self.add(step_ms);
        } else if step_ms < -STEP_MAX_MS {
            self.take_back(step_ms.saturating_neg());
        } else {
            return 0;
        }
        step_ms
    }

    fn add(&mut self, ahead_ms: i64) {
        self.jumps.push(Jump { ahead_ms, age_ms: 0 });
        if self.jumps.len() > JUMPS_MAX {
            let distance = |at: &usize| self.jumps[*at].age_ms.abs_diff(self.jumps[at + 1].age_ms);
            // A merge renews the older jump, so the oldest is spared: it must end some day.
            let at = (1..JUMPS_MAX).rev().min_by_key(distance).expect("there are several");
            let older = self.jumps.remove(at);
            self.jumps[at].ahead_ms = self.jumps[at].ahead_ms.saturating_add(older.ahead_ms);
        }
    }

    fn take_back(&mut self, mut back_ms: i64) {
        while let Some(last) = self.jumps.last_mut().filter(|_| back_ms > 0) {
            let taken_ms = last.ahead_ms.clamp(0, back_ms);
            (last.ahead_ms, back_ms) = (last.ahead_ms - taken_ms, back_ms - taken_ms);
            self.jumps.pop_if(|last| last.ahead_ms <= STEP_MAX_MS);
        }
    }

    /// The time after `ran_ms` more, without the jumps of the last `window_ms`.
    fn time_after(&self, ran_ms: i64, window_ms: i64) -> WallMs {
        let recent = self.jumps.iter().filter(|it| it.age_ms.saturating_add(ran_ms) < window_ms);
        recent
            .fold(self.wall_ms.saturating_add(ran_ms), |time, it| time.saturating_sub(it.ahead_ms))
    }
}

/// The server's history of the wall clock, which all threads share. Until [`ExpiryClock::start`],
/// it trusts the wall clock.
///
/// Its lock is taken once for a pass of retention or of the cleaner, never for an append or a
/// fetch.
#[derive(Clone, Debug, Default)]
pub struct ExpiryClock(Arc<RwLock<Option<LastReading>>>);

#[derive(Debug)]
struct LastReading {
    /// The monotonic time at which the history ends.
    at_ms: i64,
    history: ClockHistory,
}

/// The clock is no setting, so it makes no difference between two configurations.
impl PartialEq for ExpiryClock {
    fn eq(&self, _: &ExpiryClock) -> bool {
        true
    }
}

impl Eq for ExpiryClock {}

fn ms(now: Micros) -> i64 {
    (now.0 / 1000) as i64
}

impl ExpiryClock {
    /// Continues the history of an earlier process. Returns the jump since then, like
    /// [`ExpiryClock::observe`].
    pub fn start(&self, mut history: ClockHistory, now: Micros, wall: WallMs) -> i64 {
        history.jumps.truncate(JUMPS_MAX);
        let ran_ms = wall.saturating_sub(history.wall_ms).clamp(0, RESTART_MS);
        let jump_ms = history.advance(ran_ms, wall);
        *self.0.write().unwrap_or_else(PoisonError::into_inner) =
            Some(LastReading { at_ms: ms(now), history });
        jump_ms
    }

    /// Takes a reading of both clocks. Returns the jump since the last one in milliseconds, which
    /// is negative if the wall clock went back, or 0.
    pub fn observe(&self, now: Micros, wall: WallMs) -> i64 {
        let mut last = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let Some(LastReading { at_ms, history }) = &mut *last else { return 0 };
        history.advance(ms(now) - std::mem::replace(at_ms, ms(now)), wall)
    }

    pub fn history(&self) -> Option<ClockHistory> {
        let last = self.0.read().unwrap_or_else(PoisonError::into_inner);
        last.as_ref().map(|last| last.history.clone())
    }

    /// The time against which a stored one expires: `wall` without the jumps of the grace period,
    /// including one that nobody has observed yet.
    pub fn trusted(&self, now: Micros, wall: WallMs) -> WallMs {
        self.trusted_for(GRACE_MS, now, wall)
    }

    /// Like [`ExpiryClock::trusted`], for what this server has stamped and keeps for `limit_ms`.
    /// After that long, all from before a jump has truly expired, so the jump does not matter.
    pub fn trusted_for(&self, limit_ms: i64, now: Micros, wall: WallMs) -> WallMs {
        let last = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let Some(LastReading { at_ms, history }) = &*last else { return wall };
        let time = history.time_after(ms(now) - at_ms, limit_ms.min(GRACE_MS));
        if wall.saturating_sub(time) > STEP_MAX_MS { time } else { wall }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;
    const MONTH: i64 = 30 * 24 * HOUR;

    struct Machine {
        clock: ExpiryClock,
        now: Micros,
        wall: WallMs,
    }

    impl Machine {
        fn new() -> Machine {
            let it = Machine { clock: ExpiryClock::default(), now: Micros(0), wall: 100 * MONTH };
            assert_eq!(it.clock.start(ClockHistory::at(it.wall), it.now, it.wall), 0);
            it
        }

        fn run(&mut self, ran_ms: i64, jump_ms: i64) {
            self.now = self.now.plus(Micros::from_ms(ran_ms as u64));
            self.wall += ran_ms + jump_ms;
            self.clock.observe(self.now, self.wall);
        }

        fn restart(&mut self, down_ms: i64) {
            (self.now, self.wall) = (Micros(7), self.wall + down_ms);
            self.clock.start(self.clock.history().unwrap(), self.now, self.wall);
        }

        fn lag_ms(&self) -> i64 {
            self.wall - self.clock.trusted(self.now, self.wall)
        }
    }

    #[test]
    fn a_jump_counts_only_after_the_grace_period_of_running_time() {
        let mut it = Machine::new();
        it.wall += MONTH;
        assert_eq!(it.lag_ms(), MONTH, "before anybody has observed it");
        it.run(0, 0);
        it.run(GRACE_MS / 2, HOUR);
        it.restart(0);
        it.run(GRACE_MS / 2 - 1, 0);
        assert_eq!(it.lag_ms(), MONTH + HOUR);
        it.run(1, 0);
        assert_eq!(it.lag_ms(), HOUR, "each jump has a grace period of its own");
    }

    #[test]
    fn a_passing_jump_ahead_leaves_no_trace_and_the_end_of_one_back_is_a_jump() {
        let mut it = Machine::new();
        for (jump_ms, lag_ms) in [(MONTH, MONTH), (3 - MONTH, 0), (-MONTH, 0), (MONTH, MONTH)] {
            it.run(1000, jump_ms);
            assert_eq!(it.lag_ms(), lag_ms);
        }
    }

    #[test]
    fn a_downtime_delays_a_short_retention_only_by_that_retention() {
        let mut it = Machine::new();
        it.restart(RESTART_MS);
        assert_eq!(it.lag_ms(), 0, "an ordinary restart");
        it.restart(12 * HOUR);
        assert_eq!(it.clock.trusted_for(HOUR, it.now, it.wall), it.wall - 12 * HOUR + RESTART_MS);
        it.run(HOUR, 0);
        assert_eq!(it.clock.trusted_for(HOUR, it.now, it.wall), it.wall);
    }

    #[test]
    fn a_crash_loop_does_not_stop_the_time() {
        for down_ms in [1000, HOUR] {
            let mut it = Machine::new();
            it.restart(MONTH);
            for _ in 0..2 * GRACE_MS / down_ms.min(RESTART_MS) {
                it.restart(down_ms);
            }
            let at_most = (down_ms - RESTART_MS).max(0) * (GRACE_MS / RESTART_MS) * 5 / 4;
            assert!(it.lag_ms() <= at_most, "{down_ms}: {:?}", it.clock);
            assert!(it.clock.history().unwrap().jumps.len() <= JUMPS_MAX);
        }
    }

    #[test]
    fn no_stored_history_panics_or_puts_the_time_ahead() {
        let ends = [i64::MIN, -1, 0, i64::MAX];
        for (wall_ms, other) in ends.iter().flat_map(|one| ends.map(|other| (*one, other))) {
            let mut it = Machine::new();
            let jumps = vec![Jump { ahead_ms: other, age_ms: wall_ms }; 3 * JUMPS_MAX];
            it.clock.start(ClockHistory { wall_ms, jumps }, it.now, it.wall);
            it.run(1, -MONTH);
            assert!(it.clock.trusted(it.now, it.wall) <= it.wall);
        }
    }
}
