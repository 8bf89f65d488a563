//! Chooses between two write methods by short online trials, from the ack latency of each flush.
//!
//! ```text
//! runs of the best method -> one run of the rival
//!   -> clearly lower latency, twice in a row: the rival becomes the best method
//!   -> otherwise: the next trial, after a longer pause
//! ```
//! Mean ack latency suits any load: for synchronous producers it is the inverse of the throughput.

use std::ops::RangeInclusive;

use crate::types::Micros;

/// Number of runs between two trials: initial and maximum. Each lost trial doubles it.
const RUNS_BETWEEN: RangeInclusive<u32> = 16..=512;
/// A rival loses early once its excess latency reaches this share of a run's total. So even at the
/// shortest pause, trials cost a steady load less than 2 %.
const LOSS_MAX: f64 = 0.25;
/// Warm-up flushes after a switch, which still cover appends of the other method.
const SETTLING_FLUSHES: u32 = 8;
/// Minimum length of a run. Zero-fill delays only a few flushes; a run includes about 16 of those.
const RUN_FLUSHES: u32 = 64;
const RUN_BYTES: u64 = 1 << 20;
const RUN_TIME: Micros = Micros(1_000_000);
/// A longer run is dominated by other activity and is discarded.
const RUN_TIME_MAX: Micros = Micros(60_000_000);
/// The lead that a rival needs: relative to its own latency, and in standard errors.
const LEAD: f64 = 0.05;
const LEAD_IN_ERRORS: f64 = 2.0;
/// Number of consecutive trials that a rival must win.
const WINS: u8 = 2;
/// The load has changed if its flush size or its rate differs by this factor.
const OTHER_LOAD: f64 = 2.0;

/// Acks that one flush released.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Released {
    pub acks: u64,
    /// The sum of their latencies since the appends were staged.
    pub waited: Micros,
    /// Bytes that became durable.
    pub bytes: u64,
}

/// The result of a trial, with the mean ack latency of both methods.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// True if the rival replaces the best method.
    pub is_rival_better: bool,
    pub best_wait: Micros,
    pub rival_wait: Micros,
}

/// Totals over consecutive flushes with one method.
#[derive(Copy, Clone, Debug, Default)]
struct Run {
    begun: Micros,
    took: Micros,
    flushes: u32,
    bytes: u64,
    acks: f64,
    waited: f64,
    /// Sums of squares and products, for the standard error of the mean latency.
    acks_squared: f64,
    waited_squared: f64,
    acks_by_waited: f64,
}

impl Run {
    fn add(&mut self, released: &Released, now: Micros) {
        let (acks, waited) = (released.acks as f64, released.waited.0 as f64);
        self.took = now.since(self.begun);
        self.flushes += 1;
        self.bytes += released.bytes;
        self.acks += acks;
        self.waited += waited;
        self.acks_squared += acks * acks;
        self.waited_squared += waited * waited;
        self.acks_by_waited += acks * waited;
    }

    fn is_full(&self) -> bool {
        self.flushes >= RUN_FLUSHES && self.bytes >= RUN_BYTES && self.took >= RUN_TIME
    }

    fn mean_wait(&self) -> f64 {
        self.waited / self.acks.max(1.0)
    }

    /// The squared standard error of the mean latency. The acks of one flush are correlated, so
    /// only flushes count as independent samples.
    fn error_squared(&self) -> f64 {
        let mean = self.mean_wait();
        let spread = self.waited_squared - 2.0 * mean * self.acks_by_waited
            + mean * mean * self.acks_squared;
        spread.max(0.0) / (self.acks * self.acks).max(1.0)
    }

    fn clearly_beats(&self, other: &Run) -> bool {
        let lead = other.mean_wait() - self.mean_wait();
        let error = (self.error_squared() + other.error_squared()).sqrt();
        lead > LEAD * self.mean_wait() && lead > LEAD_IN_ERRORS * error
    }

    /// True if the load differs between two runs of the same method.
    fn has_other_load(&self, other: &Run) -> bool {
        let flush_bytes = |run: &Run| run.bytes as f64 / f64::from(run.flushes.max(1));
        let rate = |run: &Run| run.acks / run.took.0.max(1) as f64;
        let is_off = |one: f64, two: f64| one > OTHER_LOAD * two || two > OTHER_LOAD * one;
        is_off(flush_bytes(self), flush_bytes(other)) || is_off(rate(self), rate(other))
    }
}

/// The trials of one log.
#[derive(Debug)]
pub struct Trials {
    tries_rival: bool,
    /// Remaining warm-up flushes.
    settling: u32,
    run: Run,
    /// The last run of the best method before the rival's run.
    best: Option<Run>,
    /// Runs of the best method since then.
    runs: u32,
    /// Number of runs before the next trial.
    pause: u32,
    wins: u8,
}

impl Default for Trials {
    fn default() -> Trials {
        Trials {
            tries_rival: false,
            settling: SETTLING_FLUSHES,
            run: Run::default(),
            best: None,
            runs: 0,
            pause: *RUNS_BETWEEN.start(),
            wins: 0,
        }
    }
}

impl Trials {
    /// True while appends should use the rival method.
    pub fn tries_rival(&self) -> bool {
        self.tries_rival
    }

    /// Records the acks that a flush released, and returns the result if a trial has ended.
    /// `is_typical` is false if their latency was caused by the other method or by unrelated work.
    pub fn released(
        &mut self,
        released: &Released,
        is_typical: bool,
        now: Micros,
    ) -> Option<Verdict> {
        if self.settling > 0 {
            self.settling = if is_typical { self.settling - 1 } else { SETTLING_FLUSHES };
            self.run = Run { begun: now, ..Run::default() };
            return None;
        }
        self.run.add(released, now);
        if !is_typical || self.run.took > RUN_TIME_MAX {
            self.wins = 0;
            self.go_by(false);
            return None;
        }
        match self.best {
            Some(best) if self.tries_rival => self.judge_rival(&best),
            _ => {
                self.judge_load(now);
                None
            }
        }
    }

    /// Ends a full run of the best method, and starts a trial if one is due.
    fn judge_load(&mut self, now: Micros) {
        if !self.run.is_full() {
            return;
        }
        let run = std::mem::replace(&mut self.run, Run { begun: now, ..Run::default() });
        self.runs += 1;
        if self.best.is_some_and(|before| run.has_other_load(&before)) {
            (self.pause, self.wins) = (*RUNS_BETWEEN.start(), 0);
        }
        if self.wins > 0 || self.runs >= self.pause {
            (self.best, self.runs) = (Some(run), 0);
            self.go_by(true);
        }
    }

    /// Ends the rival's run when it has as many acks as the best method's run, or has lost early.
    fn judge_rival(&mut self, best: &Run) -> Option<Verdict> {
        let run = self.run;
        let lost = run.waited - run.acks * best.mean_wait();
        let is_lost = lost >= LOSS_MAX * best.waited;
        if !is_lost && run.acks < best.acks {
            return None;
        }
        self.go_by(false);
        let has_won = !is_lost && run.clearly_beats(best);
        self.wins = if has_won { self.wins + 1 } else { 0 };
        if has_won && self.wins < WINS {
            return None;
        }
        if has_won {
            *self = Trials::default();
        } else if lost > 0.0 {
            self.pause = (self.pause * 2).min(*RUNS_BETWEEN.end());
        }
        Some(Verdict {
            is_rival_better: has_won,
            best_wait: Micros(best.mean_wait() as u64),
            rival_wait: Micros(run.mean_wait() as u64),
        })
    }

    fn go_by(&mut self, rival: bool) {
        (self.tries_rival, self.settling) = (rival, SETTLING_FLUSHES);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_method_with_lower_ack_latency_is_kept() {
        let (mut trials, mut now, mut changes) = (Trials::default(), Micros(1_000_000), 0);
        // These are the flush latencies of the best method and of its rival.
        let mut latencies = [Micros(5000), Micros(4000)];
        for _ in 0..50_000 {
            let waited = latencies[usize::from(trials.tries_rival())];
            now = now.plus(waited);
            let verdict = trials.released(&Released { acks: 1, waited, bytes: 4096 }, true, now);
            if verdict.is_some_and(|verdict| verdict.is_rival_better) {
                latencies.reverse();
                changes += 1;
            }
        }
        assert_eq!(changes, 1);
    }
}
