//! Runs the trials of a plan block by block, and gives more only to the cases that still need them.

use std::io;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use ringlog_engine::io::sim::Prng;

use super::Trial;
use super::metric::Metric;
use super::trial_set::TrialSet;
use crate::harness::testbed::{Testbed, TrialSpan};
use crate::harness::workload::{Case, Workload};
use crate::sys;

#[derive(Clone, Debug)]
pub struct PlannedCase {
    pub case: Case,
    pub span: TrialSpan,
    /// Number of trials that the case gets, whatever they show.
    pub trials_min: u32,
    /// Number of trials that the case gets even if the budget is used up.
    pub trials_required: u32,
    /// Cases are compared within a group, so a group's trials run consecutively.
    pub group: u32,
    /// True if the case would disturb the others, so that its blocks follow theirs.
    pub is_late: bool,
}

impl PlannedCase {
    pub fn new(case: Case, span: TrialSpan, trials_min: u32) -> Self {
        Self { case, span, trials_min, trials_required: 0, group: 0, is_late: false }
    }
}

/// The cases to measure, and the comparisons to decide. A case whose comparisons are decided gets
/// no more trials, which leaves the time to the others.
#[derive(Clone, Debug, Default)]
pub struct TrialPlan {
    pub cases: Vec<PlannedCase>,
    /// A case, its baseline, and the metric to compare.
    pub pairs: Vec<(Case, Case, Metric)>,
}

#[derive(Copy, Clone, Debug, Default)]
pub struct RunSchedule {
    /// With a budget, the run ends when everything is decided or when the time is used up.
    pub budget: Option<Duration>,
    /// Maximum blocks. Without a budget, every case has a trial in each.
    pub blocks: u32,
    pub seed: u64,
    /// True if there are so many cases that most get only one trial. Each server then warms up
    /// first, connections close after each trial, and the budget may end the run within a block.
    pub is_sweep: bool,
}

/// Chooses the cases to measure again, given all trials so far. The slowest of many cases may have
/// been slow by chance.
pub type Recheck = dyn Fn(&[Trial]) -> Vec<Case>;

pub struct BlockRunner<'a> {
    pub testbed: &'a mut Testbed,
    pub plan: &'a TrialPlan,
    pub schedule: RunSchedule,
    /// The start of the run, before its setup.
    pub began: Instant,
    /// All trials so far, including those of an interrupted run that this one resumes.
    pub trials: Vec<Trial>,
    bar: ProgressBar,
    /// Seconds that each case's last trial took, including setup and cleanup.
    took: Vec<f64>,
    /// Bytes that each case's last trial wrote.
    wrote: Vec<u64>,
}

impl<'a> BlockRunner<'a> {
    pub fn new(
        testbed: &'a mut Testbed,
        plan: &'a TrialPlan,
        schedule: RunSchedule,
        began: Instant,
        trials: Vec<Trial>,
    ) -> Self {
        let took = plan.cases.iter().map(|planned| planned.span.seconds).collect();
        let bar = bar(&schedule, plan, began);
        let wrote = vec![0; plan.cases.len()];
        Self { testbed, plan, schedule, began, trials, bar, took, wrote }
    }

    /// Runs all blocks, then rechecks the cases that `recheck` chooses. `keep` saves each trial
    /// at once, so that an interruption loses nothing.
    pub fn run(
        mut self,
        recheck: Option<&Recheck>,
        mut keep: impl FnMut(&Trial) -> io::Result<()>,
    ) -> io::Result<Vec<Trial>> {
        if self.schedule.is_sweep {
            self.warm_up();
        }
        let (budget, has_late) =
            (self.schedule.budget, self.plan.cases.iter().any(|it| it.is_late));
        for is_late in [false, true] {
            let share = if has_late && !is_late { 1.0 - LATE_SHARE } else { 1.0 };
            self.schedule.budget = budget.map(|budget| budget.mul_f64(share));
            for block in 1..=self.schedule.blocks {
                let mut order = self.wanted(block);
                order.retain(|at| self.plan.cases[*at].is_late == is_late);
                let may_run = !order.is_empty() && self.has_bytes(&order) && !sys::stopped();
                if !may_run || !self.block(order, block, &mut keep)? {
                    break;
                }
            }
        }
        self.complete_required(&mut keep)?;
        for _ in 0..RECHECK_BLOCKS_MAX {
            let chosen = recheck.map_or(Vec::new(), |choose| choose(&self.trials));
            let is_chosen = |at: &usize| chosen.contains(&self.plan.cases[*at].case);
            let order: Vec<usize> = (0..self.plan.cases.len()).filter(is_chosen).collect();
            let block = self.trials.iter().map(|trial| trial.row.block).max().unwrap_or(0) + 1;
            if order.is_empty() || !self.has_bytes(&order) || sys::stopped() {
                break;
            }
            self.bar.inc_length(if self.schedule.budget.is_none() {
                order.len() as u64
            } else {
                0
            });
            if !self.block(order, block, &mut keep)? {
                break;
            }
        }
        self.bar.finish_and_clear();
        Ok(self.trials)
    }

    /// Runs the required trials for which the budget had no time.
    fn complete_required(
        &mut self,
        keep: &mut impl FnMut(&Trial) -> io::Result<()>,
    ) -> io::Result<()> {
        let budget = self.schedule.budget.take();
        for block in 1..=self.schedule.blocks {
            let is_required = |at: &usize| block <= self.plan.cases[*at].trials_required;
            let order: Vec<usize> = (0..self.plan.cases.len()).filter(is_required).collect();
            if order.is_empty() || !self.has_bytes(&order) || !self.block(order, block, keep)? {
                break;
            }
        }
        self.schedule.budget = budget;
        Ok(())
    }

    /// Runs a trial of each of these cases. Returns false if it ended before the last one.
    fn block(
        &mut self,
        mut order: Vec<usize>,
        block: u32,
        keep: &mut impl FnMut(&Trial) -> io::Result<()>,
    ) -> io::Result<bool> {
        self.shuffle(&mut order, block);
        self.testbed.begin_block()?;
        let cases = &self.plan.cases;
        for together in order.chunk_by(|one, other| cases[*one].group == cases[*other].group) {
            if (self.schedule.is_sweep || block > 1) && !self.has_time(together) {
                return Ok(false);
            }
            for at in together {
                if sys::stopped() || block > 1 && !self.has_time(&[*at]) {
                    return Ok(false);
                }
                self.run_trial(*at, block, keep)?;
            }
        }
        Ok(true)
    }

    /// Gives each target one discarded trial. Its lazy setup would otherwise show as a slow cell.
    fn warm_up(&mut self) {
        let mut warm = Vec::new();
        for PlannedCase { case, span, .. } in &self.plan.cases {
            if !warm.contains(&case.workload.target()) && !sys::stopped() {
                warm.push(case.workload.target());
                self.testbed.run_trial(case, 0, span);
                self.testbed.close(case);
            }
        }
    }

    /// Shuffles the trials of a block, and keeps those of a group together.
    fn shuffle(&self, order: &mut [usize], block: u32) {
        let mut rng = Prng::new(self.schedule.seed.wrapping_add(u64::from(block)));
        let group = |at: &usize| self.plan.cases[*at].group;
        let mut groups: Vec<u32> = order.iter().map(group).collect();
        groups.sort_unstable();
        groups.dedup();
        rng.shuffle(&mut groups);
        rng.shuffle(order);
        order.sort_by_key(|at| groups.iter().position(|other| *other == group(at)));
    }

    fn run_trial(
        &mut self,
        at: usize,
        block: u32,
        keep: &mut impl FnMut(&Trial) -> io::Result<()>,
    ) -> io::Result<()> {
        let PlannedCase { case, span, .. } = &self.plan.cases[at];
        if self.trials.iter().any(|trial| trial.case == *case && trial.row.block == block) {
            return Ok(()); // measured before the run was cut short
        }
        self.bar.set_message(case.name.clone());
        let (start, left) = (Instant::now(), self.testbed.bytes_left());
        let trial = Trial { case: case.clone(), row: self.testbed.run_trial(case, block, span) };
        if self.schedule.is_sweep {
            self.testbed.close(case);
        }
        self.took[at] = start.elapsed().as_secs_f64();
        // The first trial of a reader also writes its log.
        let is_setup = block == 1
            && !matches!(case.workload, Workload::Produce(_))
            && !case.workload.is_closed_append();
        self.wrote[at] = if is_setup { 0 } else { left.saturating_sub(self.testbed.bytes_left()) };
        match self.schedule.budget {
            Some(_) => self.bar.set_position(self.began.elapsed().as_millis() as u64),
            None => self.bar.inc(1),
        }
        // An interrupted trial is not saved, so that a resumed run repeats it. A long run is not
        // resumed, and keeps the hours that it has measured.
        if !sys::is_interrupted() || trial.is_long_run() {
            keep(&trial)?;
        }
        self.trials.push(trial);
        Ok(())
    }

    /// True if another trial of each of these cases fits into the budget. Most runs skip this check
    /// for the first block, without which there would be no result.
    fn has_time(&self, cases: &[usize]) -> bool {
        let Some(budget) = self.schedule.budget else { return true };
        let expected: f64 = cases.iter().map(|at| self.took[*at]).sum();
        self.began.elapsed().as_secs_f64() + expected <= budget.as_secs_f64()
    }

    /// True if another trial of each of these cases fits into `--max-write`.
    fn has_bytes(&self, cases: &[usize]) -> bool {
        cases.iter().map(|at| self.wrote[*at]).sum::<u64>() <= self.testbed.bytes_left()
    }

    /// Indexes of the cases that need another trial.
    fn wanted(&self, block: u32) -> Vec<usize> {
        let all = 0..self.plan.cases.len();
        if self.schedule.budget.is_none() {
            return all.collect();
        }
        let open = self.plan.open(TrialSet(&self.trials));
        let needs = |at: &usize| {
            let planned = &self.plan.cases[*at];
            let own = self.trials.iter().filter(|trial| trial.case == planned.case);
            let failed = own.clone().filter(|trial| !trial.row.is_valid()).count();
            let has_failed = failed >= FAILURES_MAX && failed == own.clone().count();
            !has_failed && (block <= planned.trials_min || open.contains(&&planned.case))
        };
        all.filter(needs).collect()
    }
}

/// The share of the budget that is left to the late cases.
const LATE_SHARE: f64 = 0.1;

/// Maximum blocks for rechecks.
const RECHECK_BLOCKS_MAX: u32 = 8;

/// A case gets no more trials after this many failures, unless one of its trials succeeded.
const FAILURES_MAX: usize = 2;

impl TrialPlan {
    pub fn new(cases: Vec<PlannedCase>, pairs: Vec<(Case, Case, Metric)>) -> Self {
        Self { cases, pairs }
    }

    pub fn case(&self, name: &str) -> Option<&Case> {
        self.cases.iter().map(|planned| &planned.case).find(|case| case.name == name)
    }

    /// Adds a comparison of two cases by their names, if the plan has both.
    pub fn compare(&mut self, case: &str, against: &str, metric: Metric) {
        let pair = self.case(case).cloned().zip(self.case(against).cloned());
        self.pairs.extend(pair.map(|(case, against)| (case, against, metric)));
    }

    /// The cases with an undecided test.
    fn open(&self, trials: TrialSet<'_>) -> Vec<&Case> {
        let mut open = Vec::new();
        for (case, against, metric) in &self.pairs {
            let comparisons = self.comparisons(case, against, *metric);
            if trials.compare(case, against, *metric, comparisons, false).is_none() {
                open.extend([case, against]);
            }
        }
        open
    }

    /// True if the case is in a test. Other cases get only their minimum of trials.
    pub fn asks_about(&self, case: &Case) -> bool {
        self.pairs.iter().any(|(one, other, _)| one == case || other == case)
    }

    /// The number of comparisons by this metric that either case is in, whichever is larger, for
    /// the Bonferroni correction.
    pub fn comparisons(&self, case: &Case, against: &Case, metric: Metric) -> usize {
        let of = |one: &Case| {
            let pairs = self.pairs.iter().filter(|(.., other)| *other == metric);
            pairs.filter(|(a, b, _)| a == one || b == one).count()
        };
        of(case).max(of(against)).max(1)
    }
}

fn bar(schedule: &RunSchedule, plan: &TrialPlan, began: Instant) -> ProgressBar {
    let trials = plan.cases.len() as u64 * u64::from(schedule.blocks);
    let counted = || styled(trials, "{bar:30} {pos}/{len} {elapsed}, {eta} left {msg}", began);
    schedule.budget.map_or_else(counted, |budget| timed_bar(budget, began))
}

/// A progress bar whose position is in milliseconds.
pub(super) fn timed_bar(length: Duration, began: Instant) -> ProgressBar {
    styled(length.as_millis() as u64, "{bar:30} {elapsed} {msg}", began)
}

fn styled(length: u64, template: &str, began: Instant) -> ProgressBar {
    let style = ProgressStyle::with_template(template).expect("a constant template");
    ProgressBar::new(length).with_style(style).with_elapsed(began.elapsed())
}
