//! The experiment `shapes` sweeps request sizes and connection counts on both engines. It finds the
//! shapes in which io_uring is slower than plain system calls, and those that are slower than their
//! neighbours.

mod cells;
mod charts;
mod cliffs;
mod report;
mod results;

use std::process::ExitCode;
use std::rc::Rc;

use super::flags::{EngineArg, ExperimentArgs, LimitArgs, TimeArgs};
use super::sizing::WRITES_IN_ROUNDS;
use super::sweep::Setting;
use super::{Experiment, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::Case;
use crate::sys;
use crate::trials::Trial;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, Recheck, RunSchedule, TrialPlan};
use crate::trials::trial_set::TrialSet;
use crate::units::parse_bytes;
pub use cells::LoadKind;
use cells::{CLIENTS, Cell, SIZES};
use report::build;
use results::{CellResult, ShapeMap, cliffs};

pub const QUESTION: &str = "In which shapes of load is io_uring slower than plain system calls, or \
                            slower than the shapes next to them?";

const SECONDS: f64 = 0.3;
const SECONDS_SMOKE: f64 = 0.05;
/// Maximum bytes that a trial appends: four times the maximum in flight.
const TRIAL_BYTES_MAX: u64 = 256 << 20;
/// A cliff is confirmed after this many trials on each engine. In a single trial, the worst of a
/// hundred cells may just be unlucky.
const TRIALS_TO_CONFIRM: usize = 4;
/// Maximum cells that are rechecked in one block.
const RECHECKS_MAX: usize = 8;

/// The part of the map that `--only`, `--connections` and `--record` choose.
#[derive(Clone, Debug, Default)]
pub struct ShapeFilter {
    only: Vec<LoadKind>,
    connections: Vec<u64>,
    record: Vec<u64>,
}

impl ShapeFilter {
    pub fn new(only: &[LoadKind], given: &[Setting]) -> Result<Self, String> {
        let mut filter = Self { only: only.to_vec(), ..Self::default() };
        for Setting { name, values } in given.iter().filter(|it| !it.is_run_flag()) {
            let list = match name.as_str() {
                "connections" => &mut filter.connections,
                "record" => &mut filter.record,
                _ => return Err(format!("'shapes' has its own loads: leave out --{name}")),
            };
            *list = values
                .iter()
                .flat_map(|it| it.split(','))
                .map(parse_bytes)
                .collect::<Result<_, _>>()?;
        }
        Ok(filter)
    }

    fn is_whole(&self) -> bool {
        self.only.is_empty() && self.connections.is_empty() && self.record.is_empty()
    }

    fn has(&self, cell: Cell) -> bool {
        let (connections, bytes) = (CLIENTS[cell.clients].connections, SIZES[cell.size].bytes);
        (self.only.is_empty() || self.only.contains(&cell.load))
            && (self.connections.is_empty() || self.connections.contains(&connections.into()))
            && (self.record.is_empty() || self.record.contains(&bytes))
    }

    /// The chosen cells. A number that no cell has is refused, because it would choose nothing.
    fn cells(&self) -> Result<Vec<Cell>, String> {
        let numbers = CLIENTS.map(|clients| u64::from(clients.connections));
        if let Some(other) = self.connections.iter().find(|one| !numbers.contains(one)) {
            return Err(format!("--connections {other}: 'shapes' has 1, 4, 16, 64 and 1000"));
        }
        let sizes = SIZES.map(|size| size.bytes);
        if let Some(other) = self.record.iter().find(|one| !sizes.contains(one)) {
            let names = SIZES.map(|size| size.name.replace(' ', "")).join(", ");
            return Err(format!("--record {other}: 'shapes' has {names}"));
        }
        let cells: Vec<Cell> =
            Cell::all().filter(|cell| self.has(*cell) && cell.is_measurable()).collect();
        if cells.is_empty() {
            return Err("no shape is left: so many bytes are never in flight".into());
        }
        Ok(cells)
    }
}

pub fn main(set: &ExperimentArgs, part: &ShapeFilter) -> Result<ExitCode, String> {
    let mut cells = part.cells()?;
    if set.common.smoke && part.is_whole() {
        cells.retain(|cell| cell.size % 3 == 0 && cell.clients % 4 == 1);
    }
    let engines = engines(set.common.engine)?;
    let map = Rc::new(ShapeMap::new(cells, engines, set.common.smoke));
    let limits = LimitArgs {
        max_write: set.limits.max_write.or(Some(WRITES_IN_ROUNDS)),
        ..set.limits.clone()
    };
    run_experiment(define(set, &map), &set.common, &limits, |run| build(&map, run))
}

/// The engines to compare: both, unless the user wants one or this machine has no io_uring.
fn engines(wanted: EngineArg) -> Result<Vec<EngineArg>, String> {
    match (wanted, sys::ring_available()) {
        (EngineArg::Syscall, _) => Ok(vec![EngineArg::Syscall]),
        (EngineArg::Uring, Ok(())) => Ok(vec![EngineArg::Uring]),
        (EngineArg::Auto, Ok(())) => Ok(vec![EngineArg::Uring, EngineArg::Syscall]),
        (_, Err(error)) => Err(format!(
            "io_uring cannot be used here ({error}); --engine syscall measures without it"
        )),
    }
}

fn define(set: &ExperimentArgs, map: &Rc<ShapeMap>) -> Experiment {
    let seconds = if set.common.smoke { SECONDS_SMOKE } else { SECONDS };
    let seconds = set.time.seconds.unwrap_or(seconds);
    let span = TrialSpan { seconds, bytes_max: TRIAL_BYTES_MAX, warm_up: 0.0 };
    // One block measures the whole map, and takes as long as most people want to wait.
    let rounds = set.time.rounds.or((set.time.budget.is_none() && !set.common.smoke).then_some(1));
    let time = TimeArgs { rounds, ..set.time.clone() };
    let planned = |(group, case)| PlannedCase { group, ..PlannedCase::new(case, span, 1) };
    let pair = |cell: &Cell| {
        let [uring, syscall] = [EngineArg::Uring, EngineArg::Syscall].map(|it| map.case(*cell, it));
        Some((uring?.clone(), syscall?.clone(), Metric::AckRate))
    };
    let left_out = Cell::all().filter(|cell| !cell.is_measurable());
    let suspects = map.clone();
    let recheck = move |trials: &[Trial]| unconfirmed(&suspects, trials);
    // With '--rounds' every case gets as many trials as the user wants.
    let rechecks = set.time.rounds.is_none() && !set.common.smoke;
    Experiment {
        name: "shapes".into(),
        question: QUESTION.into(),
        guess: "io_uring is faster with many requests in flight, and system calls are with one."
            .into(),
        plan: TrialPlan::new(
            map.cases().map(planned).collect(),
            map.cells.iter().filter_map(pair).collect(),
        ),
        schedule: RunSchedule { is_sweep: true, ..schedule(&time, &set.common) },
        left_out: left_out.map(|cell| format!("{}: too much in flight", cell.name())).collect(),
        recheck: rechecks.then(|| Box::new(recheck) as Box<Recheck>),
        ..Experiment::default()
    }
}

fn unconfirmed(map: &ShapeMap, trials: &[Trial]) -> Vec<Case> {
    let results = map.results(TrialSet(trials));
    let suspects = cliffs(&results).into_iter().filter(|one| one.trials() < TRIALS_TO_CONFIRM);
    let engines = [EngineArg::Uring, EngineArg::Syscall];
    let cases = |one: &CellResult| {
        let cell = one.cell;
        engines.into_iter().filter_map(move |engine| map.case(cell, engine))
    };
    suspects.take(RECHECKS_MAX).flat_map(cases).cloned().collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::results::Standing;
    use super::*;
    use crate::machine::meter::{IdleBaseline, MachineUsage};
    use crate::metrics::row::{DataPath, RawMetrics, RowKind, RowLabel, TrialRow};

    /// A trial of a second with this many requests.
    fn trial(case: &Case, block: u32, requests: u64) -> Trial {
        let accepted = MachineUsage { wall: Duration::from_secs(1), ..MachineUsage::default() };
        let bytes = requests * 100;
        let measured = RawMetrics { requests, bytes, accepted, ..RawMetrics::default() };
        let label = RowLabel {
            name: case.name.clone(),
            arm: RowKind::Server,
            work: DataPath::Served,
            block,
            setup: String::new(),
            exposure: None,
        };
        Trial { case: case.clone(), row: TrialRow::new(label, measured, &IdleBaseline::default()) }
    }

    #[test]
    fn a_slow_cell_is_rechecked_until_it_had_more_trials() {
        let cells =
            Cell::all().filter(|cell| cell.load == LoadKind::ProduceOs && cell.clients == 2);
        let map = ShapeMap::new(cells.collect(), vec![EngineArg::Uring, EngineArg::Syscall], false);
        let slow =
            [EngineArg::Uring, EngineArg::Syscall].map(|it| map.case(map.cells[2], it).unwrap());
        let rate = |case: &Case| if slow.contains(&case) { 100 } else { 1000 };
        let mut trials: Vec<Trial> =
            map.cases().map(|(_, case)| trial(&case, 1, rate(&case))).collect();
        for block in 2..=TRIALS_TO_CONFIRM as u32 {
            assert_eq!(unconfirmed(&map, &trials).iter().collect::<Vec<_>>(), slow);
            trials.extend(slow.map(|case| trial(case, block, 100)));
        }
        assert_eq!(unconfirmed(&map, &trials), []);
    }

    #[test]
    fn a_trial_that_ends_with_its_first_requests_shows_a_cliff_only_if_it_was_long() {
        let cells =
            Cell::all().filter(|cell| cell.load == LoadKind::ProduceOs && cell.clients == 5);
        let map = ShapeMap::new(cells.collect(), vec![EngineArg::Uring], false);
        let of = |(cell, case)| trial(&case, 1, if cell == 2 { 1000 } else { 9000 });
        let mut trials: Vec<Trial> = map.cases().map(of).collect();
        for (seconds, text, count) in [(1.0, "1.0k!", 1), (0.25, "4.0k?", 0)] {
            trials[2].row.seconds = seconds;
            let results = map.results(TrialSet(&trials));
            assert_eq!((results[2].rate_text().as_str(), cliffs(&results).len()), (text, count));
        }
    }

    #[test]
    fn many_trials_alone_make_no_difference_sure() {
        let cells = Cell::all().take(3).collect();
        let map = ShapeMap::new(cells, vec![EngineArg::Uring, EngineArg::Syscall], false);
        let rates = [[1200, 1210, 1190], [800, 790, 810], [800, 700, 1700]];
        let mut trials = Vec::new();
        for (cell, rates) in map.cells.iter().zip(rates) {
            for (block, rate) in (1..).zip(rates.repeat(3)) {
                trials.push(trial(map.case(*cell, EngineArg::Uring).unwrap(), block, rate));
                trials.push(trial(map.case(*cell, EngineArg::Syscall).unwrap(), block, 1000));
            }
        }
        let sure: Vec<_> =
            map.results(TrialSet(&trials)).iter().map(CellResult::significant_standing).collect();
        assert_eq!(sure, [Standing::Ahead, Standing::Behind, Standing::Equal].map(Some));
    }

    #[test]
    fn a_cell_that_was_slow_by_chance_is_no_cliff_after_a_recheck() {
        let cells = Cell::all().filter(|cell| cell.load == LoadKind::Fetch && cell.clients == 3);
        let map = ShapeMap::new(cells.collect(), vec![EngineArg::Uring, EngineArg::Syscall], false);
        let unlucky = map.case(map.cells[1], EngineArg::Uring).unwrap();
        let rate = |case: &Case| if case == unlucky { 500 } else { 1000 };
        let mut trials: Vec<Trial> =
            map.cases().map(|(_, case)| trial(&case, 1, rate(&case))).collect();
        assert_eq!(cliffs(&map.results(TrialSet(&trials))).len(), 1);
        for block in 2..=4 {
            trials.extend(unconfirmed(&map, &trials).iter().map(|case| trial(case, block, 1000)));
        }
        assert!(cliffs(&map.results(TrialSet(&trials))).is_empty());
    }
}
