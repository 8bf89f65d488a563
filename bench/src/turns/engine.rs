//! Runs the trials of a plan block by block, and gives more only to the cases that still need them.

use std::io;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use super::Turn;
use super::evidence::Evidence;
use super::figure::Figure;
use crate::dice::Dice;
use crate::sys;
use crate::work::task::{Case, Task};
use crate::work::workbench::{Span, Workbench};

/// A case, and how to schedule its trials.
#[derive(Clone, Debug)]
pub struct Entrant {
    pub case: Case,
    pub span: Span,
    /// Number of trials that the case gets, whatever they show.
    pub least: u32,
    /// Cases are compared within a group, so a group's trials run consecutively.
    pub field: u32,
}

/// The cases to measure, and the tests to decide: which cases differ, and which keep a latency
/// limit. A case whose tests are decided gets no more trials, which leaves the time to the others.
#[derive(Clone, Debug, Default)]
pub struct Question {
    pub entrants: Vec<Entrant>,
    /// A case, its baseline, and the metric to compare.
    pub pairs: Vec<(Case, Case, Figure)>,
    /// A case and its p99 limit in milliseconds.
    pub limits: Vec<(Case, f64)>,
}

/// The length of a run, and the order of its trials.
#[derive(Copy, Clone, Debug)]
pub struct Course {
    /// With a budget, the run ends when everything is decided or when the time is used up.
    pub budget: Option<Duration>,
    /// Maximum blocks. Without a budget, every case has a trial in each.
    pub blocks: u32,
    /// Seed for the random order of the trials.
    pub seed: u64,
    /// True if there are so many cases that most get only one trial. Each server then warms up
    /// first, connections close after each trial, and the budget may end the run within a block.
    pub is_map: bool,
}

/// Chooses the cases to measure again, given all trials so far. The slowest of many cases may have
/// been slow by chance.
pub type SecondLook = dyn Fn(&[Turn]) -> Vec<Case>;

pub struct Run<'a> {
    pub bench: &'a mut Workbench,
    pub question: &'a Question,
    pub course: Course,
    /// The start of the run, before its setup.
    pub began: Instant,
    /// All trials so far, including those of an interrupted run that this one resumes.
    pub turns: Vec<Turn>,
    bar: ProgressBar,
    /// Seconds that each case's last trial took, including setup and cleanup.
    took: Vec<f64>,
    /// Bytes that each case's last trial wrote.
    wrote: Vec<u64>,
    /// Cases that had clearly kept or broken their limit at half time; `None` until then. Limits
    /// are tested only then and at the end, because each test risks a false result.
    settled: Option<Vec<Case>>,
}

impl<'a> Run<'a> {
    pub fn new(
        bench: &'a mut Workbench,
        question: &'a Question,
        course: Course,
        (began, turns): (Instant, Vec<Turn>),
    ) -> Run<'a> {
        let took = question.entrants.iter().map(|entrant| entrant.span.seconds).collect();
        let bar = bar(&course, question, began);
        let wrote = vec![0; question.entrants.len()];
        Run { bench, question, course, began, turns, bar, took, wrote, settled: None }
    }

    /// Runs all blocks, then rechecks the cases that `second_look` chooses. `keep` saves each trial
    /// at once, so that an interruption loses nothing.
    pub fn whole(
        mut self,
        second_look: Option<&SecondLook>,
        mut keep: impl FnMut(&Turn) -> io::Result<()>,
    ) -> io::Result<Vec<Turn>> {
        if self.course.is_map {
            self.warm_up();
        }
        for block in 1..=self.course.blocks {
            let order = self.wanted(block);
            let has_time = self.course.is_map || block == 1 || self.has_time(&order);
            if order.is_empty() || !has_time || !self.has_bytes(&order) || sys::stopped() {
                break;
            }
            if !self.block(order, block, &mut keep)? {
                break;
            }
        }
        for _ in 0..LOOKS_MAX {
            let doubtful = second_look.map_or(Vec::new(), |choose| choose(&self.turns));
            let is_doubtful = |at: &usize| doubtful.contains(&self.question.entrants[*at].case);
            let order: Vec<usize> = (0..self.question.entrants.len()).filter(is_doubtful).collect();
            let block = self.turns.iter().map(|turn| turn.row.pass).max().unwrap_or(0) + 1;
            if order.is_empty() || !self.has_bytes(&order) || sys::stopped() {
                break;
            }
            self.bar.inc_length(if self.course.budget.is_none() { order.len() as u64 } else { 0 });
            if !self.block(order, block, &mut keep)? {
                break;
            }
        }
        self.bar.finish_and_clear();
        Ok(self.turns)
    }

    /// Runs a trial of each of these cases. Returns false if it ended before the last one.
    fn block(
        &mut self,
        mut order: Vec<usize>,
        block: u32,
        keep: &mut impl FnMut(&Turn) -> io::Result<()>,
    ) -> io::Result<bool> {
        self.shuffle(&mut order, block);
        self.bench.begin_block()?;
        let entrants = &self.question.entrants;
        for together in order.chunk_by(|one, other| entrants[*one].field == entrants[*other].field)
        {
            if (self.course.is_map || block > 1) && !self.has_time(together) {
                return Ok(false);
            }
            for at in together {
                if sys::stopped() || block > 1 && !self.has_time(&[*at]) {
                    return Ok(false);
                }
                self.turn(*at, block, keep)?;
            }
        }
        Ok(true)
    }

    /// Gives each target one discarded trial. Its lazy setup would otherwise show as a slow cell.
    fn warm_up(&mut self) {
        let mut warm = Vec::new();
        for Entrant { case, span, .. } in &self.question.entrants {
            if !warm.contains(&case.task.target()) && !sys::stopped() {
                warm.push(case.task.target());
                self.bench.turn(case, 0, span);
                self.bench.close(case);
            }
        }
    }

    /// Shuffles the trials of a block, and keeps those of a group together.
    fn shuffle(&self, order: &mut [usize], block: u32) {
        let mut dice = Dice::new(self.course.seed.wrapping_add(u64::from(block)));
        let field = |at: &usize| self.question.entrants[*at].field;
        let mut fields: Vec<u32> = order.iter().map(field).collect();
        fields.sort_unstable();
        fields.dedup();
        dice.shuffle(&mut fields);
        dice.shuffle(order);
        order.sort_by_key(|at| fields.iter().position(|other| *other == field(at)));
    }

    fn turn(
        &mut self,
        at: usize,
        block: u32,
        keep: &mut impl FnMut(&Turn) -> io::Result<()>,
    ) -> io::Result<()> {
        let Entrant { case, span, .. } = &self.question.entrants[at];
        if self.turns.iter().any(|turn| turn.case == *case && turn.row.pass == block) {
            return Ok(()); // measured before the run was cut short
        }
        self.bar.set_message(case.name.clone());
        let (start, left) = (Instant::now(), self.bench.bytes_left());
        let turn = Turn { case: case.clone(), row: self.bench.turn(case, block, span) };
        if self.course.is_map {
            self.bench.close(case);
        }
        self.took[at] = start.elapsed().as_secs_f64();
        // The first trial of a reader also writes its log.
        let is_setup =
            block == 1 && !matches!(case.task, Task::Produce(_)) && !case.task.is_closed_append();
        self.wrote[at] = if is_setup { 0 } else { left.saturating_sub(self.bench.bytes_left()) };
        match self.course.budget {
            Some(_) => self.bar.set_position(self.began.elapsed().as_millis() as u64),
            None => self.bar.inc(1),
        }
        // An interrupted trial is not saved, so that a resumed run repeats it.
        if !sys::is_interrupted() {
            keep(&turn)?;
        }
        self.turns.push(turn);
        Ok(())
    }

    /// True if another trial of each of these cases fits into the budget. Most runs skip this check
    /// for the first block, without which there would be no result.
    fn has_time(&self, entrants: &[usize]) -> bool {
        let Some(budget) = self.course.budget else { return true };
        let expected: f64 = entrants.iter().map(|at| self.took[*at]).sum();
        self.began.elapsed().as_secs_f64() + expected <= budget.as_secs_f64()
    }

    /// True if another trial of each of these cases fits into `--max-write`.
    fn has_bytes(&self, entrants: &[usize]) -> bool {
        entrants.iter().map(|at| self.wrote[*at]).sum::<u64>() <= self.bench.bytes_left()
    }

    /// Indexes of the cases that need another trial.
    fn wanted(&mut self, block: u32) -> Vec<usize> {
        let all = 0..self.question.entrants.len();
        let Some(budget) = self.course.budget else { return all.collect() };
        let evidence = Evidence(&self.turns);
        if self.settled.is_none() && self.began.elapsed() >= budget / 2 {
            let limits = self.question.limits.iter();
            let clear = limits.filter(|(case, ms)| evidence.within(case, *ms, false).is_some());
            self.settled = Some(clear.map(|(case, _)| case.clone()).collect());
        }
        let settled = self.settled.as_deref().unwrap_or_default();
        let open = self.question.open(evidence, settled);
        let needs = |at: &usize| {
            let entrant = &self.question.entrants[*at];
            let own = self.turns.iter().filter(|turn| turn.case == entrant.case);
            let failed = own.clone().filter(|turn| !turn.row.is_valid()).count();
            let has_failed = failed >= FAILURES_MAX && failed == own.clone().count();
            !has_failed && (block <= entrant.least || open.contains(&&entrant.case))
        };
        all.filter(needs).collect()
    }
}

/// Maximum blocks for rechecks.
const LOOKS_MAX: u32 = 8;

/// A case gets no more trials after this many failures, unless one of its trials succeeded.
const FAILURES_MAX: usize = 2;

impl Question {
    /// The cases with an undecided test.
    fn open(&self, turns: Evidence<'_>, settled: &[Case]) -> Vec<&Case> {
        let mut open = Vec::new();
        for (case, against, figure) in &self.pairs {
            let rivals = self.rivals(case, against, *figure);
            if turns.compare((case, against), *figure, rivals, false).is_none() {
                open.extend([case, against]);
            }
        }
        open.extend(
            self.limits.iter().map(|(case, _)| case).filter(|case| !settled.contains(case)),
        );
        open
    }

    /// True if the case is in a test. Other cases get only their minimum of trials.
    pub fn asks_about(&self, case: &Case) -> bool {
        self.pairs.iter().any(|(one, other, _)| one == case || other == case)
            || self.limits.iter().any(|(one, _)| one == case)
    }

    /// The number of comparisons by this metric that either case is in, whichever is larger, for
    /// the Bonferroni correction.
    pub fn rivals(&self, case: &Case, against: &Case, figure: Figure) -> usize {
        let of = |one: &Case| {
            let pairs = self.pairs.iter().filter(|(.., other)| *other == figure);
            pairs.filter(|(a, b, _)| a == one || b == one).count()
        };
        of(case).max(of(against)).max(1)
    }
}

fn bar(course: &Course, question: &Question, began: Instant) -> ProgressBar {
    let (length, template) = match course.budget {
        Some(budget) => (budget.as_millis() as u64, "{bar:30} {elapsed} {msg}"),
        None => {
            let turns = question.entrants.len() as u64 * u64::from(course.blocks);
            (turns, "{bar:30} {pos}/{len} {elapsed}, {eta} left {msg}")
        }
    };
    let style = ProgressStyle::with_template(template).expect("a constant template");
    ProgressBar::new(length).with_style(style).with_elapsed(began.elapsed())
}
