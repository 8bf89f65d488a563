//! Runs the load that rises in steps.
//!
//! Short bursts find how many requests each policy needs in flight, and how far the rates should
//! go. Each round then holds every policy at its peak and at each rate below that, in random order
//! of the policies. Every step pays for its write-back. At the end the best policy is held at the
//! user's rate for much longer, through checkpoints, and only that can make it the advice.

use std::time::Duration;

use ringlog_engine::io::sim::Prng;

use super::advice::{advise, next_to_hold};
use super::cases::{self, PolicyLoad};
use super::policy::Policy;
use super::results::FlushResults;
use super::trials::{RowTrials, Steps};
use super::{BUDGET_S, FlushArgs};
use crate::commands::sizing::Hardware;
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Load};
use crate::server::target::Loss;
use crate::sys;
use crate::trials::Trial;
use crate::trials::search::{SEARCH_BLOCK, Search};

const ROUNDS: u32 = 2;
/// The shares of the budget for all rounds, for the hold at the user's rate, and for that at the
/// peak.
const ROUNDS_SHARE: f64 = 0.6;
const HOLD_SHARE: f64 = 1.0 / 6.0;
const PEAK_HOLD_SHARE: f64 = 1.0 / 15.0;
/// Without a budget, the two holds last for this many steps.
const HOLD_STEPS: [f64; 2] = [16.0, 6.0];
/// The seconds of a step, unless `--seconds` gives them. The lower bound holds within any budget.
const STEP_S: (f64, f64) = (0.2, 3.0);
/// A step takes about this many seconds more, to connect, to warm up and to write back.
const STEP_OVERHEAD_S: f64 = 0.3;
const BURST_S: f64 = 0.4;
/// A burst is repeated with a larger window while that raises its rate by this factor.
const BURST_GAIN_MIN: f64 = 1.5;
const BURSTS_MAX: usize = 4;
/// A policy's window holds the requests of this many seconds at its peak.
const IN_FLIGHT_S: f64 = 0.3;
const WINDOW_MAX: f64 = 65_536.0;
/// If the drive falls below this share of its speed, as when its cache is full, all begins again.
const SLOWED_DOWN: f64 = 0.5;
/// A trial beyond the user's rate may take one part of the remaining write limit, of so many for
/// each policy. The last trial may take a larger part.
const LIMIT_PARTS: u64 = 12;
const LAST_LIMIT_PARTS: u64 = 3;
/// A trial of the drive alone may write this much, even if its part of the limit is less.
const ALONE_BYTES_MIN: u64 = 8 << 20;
/// The requests in flight are written too, so they may have only this share of a trial's part.
const IN_FLIGHT_SHARE: f64 = 0.25;
/// A trial that the write limit cuts to less than this share of its time is only a burst.
const TIME_SHARE_MIN: f64 = 1.0 / 3.0;
/// With a budget of at least this many seconds, or with `--rounds`, restarts are measured too.
const LONG_S: f64 = 150.0;

/// The seconds that a run has, unless its rounds decide them.
fn budget_s(flags: &FlushArgs) -> Option<f64> {
    flags.time.or_budget(BUDGET_S).budget.filter(|_| !flags.common.smoke)
}

/// The seconds that each policy takes in a round, before the bursts have shown its rates.
pub fn round_s(flags: &FlushArgs) -> f64 {
    flags.time.seconds.unwrap_or(STEP_S.1)
        * (cases::rates(flags, flags.rate() * 20.0).len() + 1) as f64
}

pub fn run(flags: &FlushArgs, trials: &mut Search<'_>, hardware: Hardware, seed: u64) -> Steps {
    let policies = cases::policies(flags);
    let steps = Steps { capacity: trials.testbed().device.capacity(), ..Steps::default() };
    let loads = policies.iter().map(|policy| PolicyLoad::new(flags, policy)).collect();
    let mut runner =
        StepRunner { flags, trials, hardware, seed, loads, block: SEARCH_BLOCK, steps };
    runner.search(&policies);
    if !runner.measure(false) {
        note!("note       the drive has slowed down, so the steps begin again");
        runner.steps.began_again = true;
        runner.measure(true);
    }
    // An interrupted run lacks steps anyway, so its answer must not advise a higher `--max-write`.
    runner.steps.is_cut &= !sys::is_interrupted();
    runner.steps
}

struct StepRunner<'a, 's> {
    flags: &'a FlushArgs,
    trials: &'a mut Search<'s>,
    hardware: Hardware,
    seed: u64,
    loads: Vec<PolicyLoad<'a>>,
    block: u32,
    steps: Steps,
}

impl StepRunner<'_, '_> {
    fn rounds(&self) -> u32 {
        self.flags.time.rounds.unwrap_or(ROUNDS)
    }

    /// Chooses the windows, the rates and the length of a step.
    fn search(&mut self, policies: &[Policy]) {
        let (flags, budget_s) = (self.flags, budget_s(self.flags));
        budget_s.inspect(|seconds| self.trials.show_progress(Duration::from_secs_f64(*seconds)));
        let own = policies.iter().filter(|it| it.alternative.is_none()).count();
        let bursts: Vec<f64> = (0..own).map(|index| self.burst(index)).collect();
        for (index, policy) in policies.iter().enumerate().skip(own) {
            // An alternative gets as many records in flight as its policy has of the user's load.
            let records =
                |load: &Load| f64::from(load.records.batch) * f64::from(load.shape.connections);
            let like = self
                .loads
                .iter()
                .find(|it| it.policy.flags == policy.flags)
                .map_or(0, |it| it.window);
            let window = (f64::from(like) * records(&flags.load) / records(policy.load(flags)))
                .min(WINDOW_MAX);
            self.loads[index].window = self.loads[index].window.max(window as u32);
        }
        let rates = cases::rates(flags, bursts.iter().copied().fold(0.0, f64::max));
        let below =
            |burst: &f64| rates.iter().filter(|it| **it == flags.rate() || *it <= burst).count();
        let each = bursts.iter().map(|burst| 1 + below(burst));
        let count = (each.sum::<usize>() + policies.len() - own + rates.len()) as f64
            * f64::from(self.rounds());
        let fitting =
            budget_s.map(|it| (it * ROUNDS_SHARE / count - STEP_OVERHEAD_S).max(STEP_S.0));
        self.steps.step_s = flags.time.seconds.or(fitting).unwrap_or(STEP_S.1);
        self.steps.rates = rates;
    }

    /// Finds a policy's window, and returns its records per second in a burst.
    fn burst(&mut self, index: usize) -> f64 {
        let (flags, mut best) = (self.flags, 0.0);
        let seconds = BURST_S.min(flags.time.seconds.unwrap_or(BURST_S));
        let requests =
            f64::from(flags.load.records.batch) * f64::from(flags.load.shape.connections);
        for _ in 0..if flags.common.smoke { 1 } else { BURSTS_MAX } {
            let bytes_max = self.share_of_limit();
            let trial = self.closed_loop(index, seconds, bytes_max).filter(|it| it.row.is_valid());
            let rate = trial.map_or(0.0, |it| it.row.sustained().records_per_s);
            let window = (rate * IN_FLIGHT_S / requests).min(WINDOW_MAX) as u32;
            let is_last = rate < best * BURST_GAIN_MIN || window <= self.loads[index].window;
            self.loads[index].window = self.loads[index].window.max(window);
            best = f64::max(best, rate);
            if is_last {
                break;
            }
        }
        best
    }

    /// Runs the rounds and the holds. Returns false as soon as the drive has slowed down, unless
    /// this is the last attempt.
    fn measure(&mut self, is_last: bool) -> bool {
        self.steps.policies = vec![RowTrials::default(); self.loads.len()];
        self.steps.drive = RowTrials::default();
        self.begin_block();
        let first = self.drive_speed();
        let (began_s, budget_s) = (self.spent_s(), budget_s(self.flags));
        for round in 1..=self.rounds() {
            self.round();
            if self.has_slowed(first) && !is_last {
                return false;
            }
            let now_s = self.spent_s() - if is_last { began_s } else { 0.0 };
            let next_s = (self.spent_s() - began_s) / f64::from(round);
            if budget_s.is_some_and(|it| now_s + next_s > it * (1.0 - HOLD_SHARE)) {
                break;
            }
        }
        self.holds();
        !self.has_slowed(first) || is_last
    }

    /// The seconds that count against the budget. Repeated trials must not cost the run a round.
    fn spent_s(&mut self) -> f64 {
        self.trials.elapsed().saturating_sub(self.trials.testbed().time_lost()).as_secs_f64()
    }

    fn begin_block(&mut self) {
        self.block += 1;
        // A drive that fails here fails the steps too, which say so.
        self.trials.testbed().begin_block().ok();
    }

    fn round(&mut self) {
        let mut order: Vec<usize> = (0..=self.loads.len()).collect();
        Prng::new(self.seed.wrapping_add(self.block.into())).shuffle(&mut order);
        for index in order {
            if index < self.loads.len() { self.rise(index) } else { self.rise_alone() }
        }
    }

    /// Holds a policy at its peak, and then at each rate that it can keep. An alternative load has
    /// only its own rate.
    fn rise(&mut self, index: usize) {
        let (flags, load, step_s) = (self.flags, self.loads[index], self.steps.step_s);
        if load.policy.alternative.is_some() {
            let step = self.step(&load.at(Some(load.policy.rate(flags))), step_s, u64::MAX);
            return self.steps.policies[index].steps.extend(step);
        }
        let bytes_max = self.share_of_limit();
        let peak = self.closed_loop(index, step_s, bytes_max);
        let rate_max = peak.as_ref().map_or(0.0, |it| it.row.sustained().records_per_s);
        let peak = self.unless_cut(peak, step_s, bytes_max);
        self.steps.policies[index].peaks.extend(peak);
        for rate in self.steps.rates.clone() {
            if rate <= rate_max && self.affords(rate) || rate == flags.rate() {
                let step = self.step(&load.at(Some(rate)), step_s, u64::MAX);
                self.steps.policies[index].steps.extend(step);
            }
        }
        let is_long = flags.time.budget.map_or(flags.time.rounds.is_some(), |it| it >= LONG_S);
        // A restart needs a second server, which cannot share the prefix.
        let may_restart = flags.time.rounds.is_some() || self.block == 1;
        if is_long && may_restart && load.policy.loss() != Loss::Remote {
            self.trials.hold(&load.restart(), self.block, &flags.limits.span(step_s));
        }
    }

    fn rise_alone(&mut self) {
        let bytes_per_s = self.steps.drive.peaks.last().map_or(0.0, |it| it.row.rate());
        let rate_max = bytes_per_s / self.flags.load.records.mean_bytes();
        for rate in self.steps.rates.clone() {
            if rate <= rate_max && (self.affords(rate) || rate == self.flags.rate()) {
                let step = self.alone(&cases::drive_at(self.flags, rate), self.steps.step_s);
                self.steps.drive.steps.extend(step);
            }
        }
    }

    /// Holds the best policies at the user's rate until one meets the limits, and then at its peak.
    fn holds(&mut self) {
        let (flags, step_s) = (self.flags, self.steps.step_s);
        let in_steps =
            HOLD_STEPS.map(|steps| step_s * if flags.common.smoke { 1.0 } else { steps });
        let of_budget = |budget_s: f64| [HOLD_SHARE, PEAK_HOLD_SHARE].map(|share| budget_s * share);
        let [hold_s, peak_s] = budget_s(flags).map_or(in_steps, of_budget).map(|it| it.max(step_s));
        while let Some(index) = next_to_hold(&FlushResults::new(flags, &self.steps)) {
            let case = self.loads[index].at(Some(self.loads[index].policy.rate(flags)));
            let Some(hold) = self.step(&case, hold_s, u64::MAX) else { return };
            self.steps.policies[index].hold = Some(hold);
        }
        let subject = advise(&FlushResults::new(flags, &self.steps)).subject().map(|it| it.index);
        if let Some(index) = subject {
            let bytes_max = self.trials.testbed().bytes_left() / LAST_LIMIT_PARTS;
            let peak = self.closed_loop(index, peak_s, bytes_max);
            self.steps.policies[index].peak_hold = self.unless_cut(peak, peak_s, bytes_max);
        }
    }

    fn closed_loop(&mut self, index: usize, seconds: f64, bytes_max: u64) -> Option<Trial> {
        let load = self.loads[index];
        let Load { records, shape, .. } = load.policy.load(self.flags);
        let each = f64::from(records.batch) * f64::from(shape.connections) * records.mean_bytes();
        let fitting = bytes_max as f64 * IN_FLIGHT_SHARE / each;
        let load = PolicyLoad { window: load.window.min((fitting as u32).max(1)), ..load };
        self.step(&load.at(None), seconds, bytes_max)
    }

    /// The bytes that leave enough of `--max-write` for the trials at the user's rate.
    fn share_of_limit(&mut self) -> u64 {
        let own = self.loads.iter().filter(|it| it.policy.alternative.is_none()).count() as u64;
        let (testbed, parts) = (self.trials.testbed(), LIMIT_PARTS * (own + 1));
        if testbed.limits.is_ample { u64::MAX } else { testbed.bytes_left() / parts }
    }

    fn affords(&mut self, rate: f64) -> bool {
        let bytes = rate * self.flags.load.records.mean_bytes() * self.steps.step_s;
        let fits = bytes <= self.share_of_limit() as f64;
        self.steps.is_cut |= !fits;
        fits
    }

    /// Drops a peak that the write limit has made too short to be called sustained.
    fn unless_cut(&mut self, peak: Option<Trial>, seconds: f64, bytes_max: u64) -> Option<Trial> {
        let is_cut = peak.as_ref().is_some_and(|Trial { row, .. }| {
            row.bytes >= bytes_max && row.seconds < seconds * TIME_SHARE_MIN
        });
        self.steps.is_cut |= is_cut;
        peak.filter(|_| !is_cut)
    }

    /// A step ends early once it has more bytes than the drive could write in about its time, so
    /// that the page cache cannot take the work of minutes.
    fn step(&mut self, case: &Case, seconds: f64, bytes_max: u64) -> Option<Trial> {
        let span = self.flags.limits.span(seconds);
        let speeds = self.steps.drive.peaks.last().map(|it| it.row.rate()).filter(|it| *it > 0.0);
        let speed = speeds.unwrap_or(self.hardware.write_rate as f64);
        let slack = if case.workload.rate().is_some() { 2.0 } else { 1.2 };
        let writable = (speed * slack * (seconds + span.warm_up)) as u64;
        let is_known = writable > 0 && !self.hardware.is_smoke;
        let bytes_max = if is_known { writable.min(bytes_max) } else { bytes_max };
        let trial = self.trials.hold(case, self.block, &TrialSpan { bytes_max, ..span });
        trial.filter(|it| !sys::is_halted() || it.row.seconds >= seconds * TIME_SHARE_MIN)
    }

    /// Measures the drive alone. A drive that refuses that does not fail the run.
    fn alone(&mut self, case: &Case, seconds: f64) -> Option<Trial> {
        // The loops' files are as large as this, and are written first.
        let bytes_max = (2.0 * self.hardware.write_rate as f64 * seconds) as u64;
        let bytes_max = bytes_max.min(self.share_of_limit()).max(ALONE_BYTES_MIN);
        let span = TrialSpan { bytes_max, ..self.flags.limits.span(seconds) };
        let trial = self.trials.hold(case, self.block, &span);
        self.trials.testbed().excuse(case);
        trial.filter(|it| it.row.is_valid())
    }

    fn drive_speed(&mut self) -> f64 {
        let trial = self.alone(&cases::drive_peak(self.hardware.jobs()), self.steps.step_s / 3.0);
        let speed = trial.as_ref().map_or(0.0, |it| it.row.rate());
        self.steps.drive.peaks.extend(trial);
        speed
    }

    /// Begins the next block. One slow trial may be chance, so the drive gets three.
    fn has_slowed(&mut self, first: f64) -> bool {
        // So low a limit leaves the drive bursts of milliseconds, whose speed is chance, and it
        // could not pay for a second attempt.
        if self.share_of_limit() < ALONE_BYTES_MIN {
            self.begin_block();
            return false;
        }
        (0..3).all(|_| {
            self.begin_block();
            let speed = self.drive_speed();
            speed > 0.0 && speed < first * SLOWED_DOWN && !self.hardware.is_smoke
        })
    }
}
