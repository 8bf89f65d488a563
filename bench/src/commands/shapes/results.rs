//! Aggregates the trials of each cell of the map.

use serde::Serialize;

use super::SECONDS;
use super::cells::{CLIENTS, Cell, LoadKind, SIZES};
use super::cliffs::{RateGrid, expected};
use crate::commands::flags::EngineArg;
use crate::harness::workload::Case;
use crate::metrics::row::{Bottleneck, TrialRow};
use crate::stats::median;
use crate::stats::ratio::{BlockComparison, Certainty};
use crate::text::rounded;
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

/// The engines count as equal within this factor, which is the precision of one short trial.
const ALIKE: f64 = 1.1;

/// The cells of a run, with their cases on each engine.
pub struct ShapeMap {
    pub cells: Vec<Cell>,
    engines: Vec<EngineArg>,
    /// The cases of the first cell, then those of the second one, and so on.
    cases: Vec<Case>,
}

impl ShapeMap {
    pub fn new(cells: Vec<Cell>, engines: Vec<EngineArg>, is_smoke: bool) -> Self {
        let of_cell = |cell: &Cell| {
            let cell = *cell;
            engines.iter().map(move |engine| cell.case(*engine, is_smoke))
        };
        let cases = cells.iter().flat_map(of_cell).collect();
        Self { cells, engines, cases }
    }

    /// Each case, with the number of its cell.
    pub fn cases(&self) -> impl Iterator<Item = (u32, Case)> {
        let number = |at: usize| (at / self.engines.len()) as u32;
        self.cases.iter().enumerate().map(move |(at, case)| (number(at), case.clone()))
    }

    /// The case of a cell on an engine; `None` if that one is not measured.
    pub fn case(&self, cell: Cell, engine: EngineArg) -> Option<&Case> {
        let at = self.cells.iter().position(|other| *other == cell)?;
        let of_cell = self.engines.iter().position(|other| *other == engine)?;
        self.cases.get(at * self.engines.len() + of_cell)
    }

    pub fn sizes(&self) -> Vec<usize> {
        let has = |size: &usize| self.cells.iter().any(|cell| cell.size == *size);
        (0..SIZES.len()).filter(has).collect()
    }

    /// Each load and number of clients that some cell has.
    pub fn rows(&self) -> Vec<(LoadKind, usize)> {
        let mut rows: Vec<(LoadKind, usize)> =
            self.cells.iter().map(|cell| (cell.load, cell.clients)).collect();
        rows.dedup();
        rows
    }

    pub fn results(&self, trials: TrialSet<'_>) -> Vec<CellResult> {
        let side = |cell, engine| EngineResult::of(trials, self.case(cell, engine)?);
        let mut all: Vec<CellResult> = Vec::new();
        for cell in &self.cells {
            let (uring, syscall) = (side(*cell, EngineArg::Uring), side(*cell, EngineArg::Syscall));
            let both = self.case(*cell, EngineArg::Uring).zip(self.case(*cell, EngineArg::Syscall));
            let times = |metric| {
                let (uring, syscall) = both?;
                median(&mut trials.ratios(uring, syscall, metric))
            };
            let (rate_times, cpu_times) = (times(Metric::AckRate), times(Metric::Cpu));
            let compared = |metric| trials.compare(both?.0, both?.1, metric, 1, true);
            all.push(CellResult {
                name: cell.name(),
                cell: *cell,
                shown: self.engines.first().copied().unwrap_or_default(),
                load: cell.load,
                request_bytes: SIZES[cell.size].bytes,
                connections: CLIENTS[cell.clients].connections,
                window: CLIENTS[cell.clients].window,
                uring,
                syscall,
                rate_times,
                cpu_times,
                rate_compared: compared(Metric::AckRate),
                cpu_compared: compared(Metric::Cpu),
                rate: rate_times.map(Standing::of),
                cpu: cpu_times.map(|times| Standing::of(1.0 / times)),
                expected: None,
                failure: self.failure(*cell, trials),
            });
        }
        predict(&mut all);
        all
    }

    fn failure(&self, cell: Cell, trials: TrialSet<'_>) -> Option<String> {
        let cases: Vec<&Case> =
            self.engines.iter().filter_map(|engine| self.case(cell, *engine)).collect();
        let mut own = trials.0.iter().filter(|trial| cases.contains(&&trial.case));
        own.find_map(|trial| trial.row.invalid.first()).cloned()
    }
}

fn predict(all: &mut [CellResult]) {
    let bytes = SIZES.map(|size| size.bytes);
    for load in LoadKind::ALL {
        let rate = |clients, size| {
            let cell = Cell { load, size, clients };
            let one = all.iter().find(|one| one.cell == cell && !one.is_too_short())?;
            Some(one.main()?.requests_per_s)
        };
        let row = |clients| (0..SIZES.len()).map(|size| rate(clients, size)).collect();
        let rates: RateGrid = (0..CLIENTS.len()).map(row).collect();
        for one in all.iter_mut().filter(|one| one.cell.load == load) {
            one.expected = expected(&rates, &bytes, one.cell.clients, one.cell.size);
        }
    }
}

/// The result of io_uring compared with that of plain system calls.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    Ahead,
    Behind,
    Equal,
}

impl Standing {
    fn if_sure(compared: &BlockComparison, is_better: bool) -> Self {
        match (compared.certainty, is_better) {
            (Certainty::Sure, true) => Self::Ahead,
            (Certainty::Sure, false) => Self::Behind,
            _ => Self::Equal,
        }
    }

    /// `times` is the factor by which io_uring is better.
    fn of(times: f64) -> Self {
        match times {
            ALIKE.. => Self::Ahead,
            times if times > 1.0 / ALIKE => Self::Equal,
            _ => Self::Behind,
        }
    }
}

/// The metrics of a cell on one engine, as medians of its trials.
#[derive(Clone, Debug, Serialize)]
pub struct EngineResult {
    #[serde(rename = "turns")]
    pub trials: usize,
    pub requests_per_s: f64,
    pub bytes_per_s: f64,
    pub cpu_us: Option<f64>,
    /// System calls per request that submit operations or wait for them.
    pub enters: Option<f64>,
    /// System calls per request that perform a single operation.
    pub other_calls: Option<f64>,
    /// Times per request that a shard's thread slept and had to be woken.
    pub sleeps: Option<f64>,
    pub is_limited_by_client: bool,
    /// Number of requests in a trial.
    pub requests: f64,
}

impl EngineResult {
    fn of(trials: TrialSet<'_>, case: &Case) -> Option<Self> {
        let median = |metric: fn(&TrialRow, f64) -> Option<f64>| {
            let of_row = |row: &TrialRow| metric(row, row.requests.max(1) as f64);
            trials.median(case, of_row)
        };
        let own = trials.valid(case);
        let limited = own.iter().filter(|trial| trial.row.bound == Bottleneck::ClientCpu).count();
        Some(Self {
            trials: own.len(),
            requests_per_s: median(|row, requests| Some(requests / row.seconds.max(1e-9)))?,
            bytes_per_s: median(|row, _| Some(row.accepted.bytes_per_s))?,
            cpu_us: median(|row, requests| {
                Some(row.shares.server_core? * row.seconds * 1e6 / requests)
            }),
            enters: median(|row, requests| Some(row.calls?.enters as f64 / requests)),
            other_calls: median(|row, requests| Some(row.calls?.others as f64 / requests)),
            sleeps: median(|row, requests| Some(row.calls?.sleeps as f64 / requests)),
            is_limited_by_client: limited * 2 > own.len(),
            requests: median(|_, requests| Some(requests))?,
        })
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct CellResult {
    pub name: String,
    #[serde(skip)]
    pub cell: Cell,
    #[serde(skip)]
    shown: EngineArg,
    load: LoadKind,
    request_bytes: u64,
    connections: u32,
    window: u32,
    pub uring: Option<EngineResult>,
    pub syscall: Option<EngineResult>,
    /// Rate of io_uring as a multiple of that of system calls, as the median of the blocks.
    pub rate_times: Option<f64>,
    /// CPU time of io_uring as a multiple of that of system calls.
    pub cpu_times: Option<f64>,
    /// The same two comparisons with their intervals, judged as `ringlog-bench compare` does.
    pub rate_compared: Option<BlockComparison>,
    pub cpu_compared: Option<BlockComparison>,
    pub rate: Option<Standing>,
    pub cpu: Option<Standing>,
    /// The requests per second that the neighbours predict, if the cell is far below that.
    pub expected: Option<f64>,
    pub failure: Option<String>,
}

impl CellResult {
    /// The metrics that are shown: those of io_uring, unless the run is about system calls alone.
    pub fn main(&self) -> Option<&EngineResult> {
        match self.shown {
            EngineArg::Syscall => self.syscall.as_ref(),
            _ => self.uring.as_ref(),
        }
    }

    /// The standing of io_uring by throughput, counting only significant differences. `None` unless
    /// both engines were measured.
    pub fn significant_standing(&self) -> Option<Standing> {
        self.rate.and(self.rate_compared.as_ref()).map(|it| Standing::if_sure(it, it.times > 1.0))
    }

    /// The same by CPU time.
    pub fn significant_cpu_standing(&self) -> Option<Standing> {
        self.cpu.and(self.cpu_compared.as_ref()).map(|it| Standing::if_sure(it, it.times < 1.0))
    }

    pub fn is_measured(&self) -> bool {
        self.main().is_some()
    }

    pub fn trials(&self) -> usize {
        self.main().map_or(0, |side| side.trials)
    }

    /// True if trials ended before the requests in flight were replaced even once. Such trials
    /// measure only how a load begins and ends. If they had their usual time, the cell is slow.
    pub fn is_too_short(&self) -> bool {
        let in_flight = f64::from(self.connections * self.window);
        self.main().is_some_and(|side| {
            side.requests < 2.0 * in_flight && side.requests < side.requests_per_s * SECONDS
        })
    }

    pub fn is_limited_by_client(&self) -> bool {
        self.main().is_some_and(|side| side.is_limited_by_client)
    }

    /// The rate relative to the neighbours' prediction; 1 if the cell is not below it.
    fn beside_neighbours(&self) -> f64 {
        let share = self.main().zip(self.expected);
        share.map_or(1.0, |(side, expected)| side.requests_per_s / expected)
    }

    /// The rate as a share of that of system calls; 1 if it is not behind.
    fn beside_syscalls(&self) -> f64 {
        let behind = self.rate_times.filter(|_| self.rate == Some(Standing::Behind));
        behind.unwrap_or(1.0)
    }

    /// The rate as a share of what it should be; 1 if the cell is no cliff.
    pub fn depth(&self) -> f64 {
        self.beside_neighbours().min(self.beside_syscalls())
    }

    /// True if the cell lies further below its neighbours than behind system calls.
    pub fn is_behind_neighbours(&self) -> bool {
        self.beside_neighbours() < self.beside_syscalls()
    }

    /// The rate with its marks: "310k+", "1.2k<!".
    pub fn rate_text(&self) -> String {
        let Some(side) = self.main() else { return "-".into() };
        let mark = |is_set, mark| if is_set { mark } else { "" };
        format!(
            "{}{}{}{}{}",
            short(side.requests_per_s),
            mark(side.is_limited_by_client, "+"),
            mark(self.rate == Some(Standing::Behind), "<"),
            mark(self.expected.is_some(), "!"),
            mark(self.is_too_short(), "?")
        )
    }
}

/// The cells that are slower than they should be, the worst one first.
pub fn cliffs(results: &[CellResult]) -> Vec<&CellResult> {
    let mut cliffs: Vec<&CellResult> = results.iter().filter(|one| one.depth() < 1.0).collect();
    cliffs.sort_by(|one, other| one.depth().total_cmp(&other.depth()));
    cliffs
}

/// Counts the cells in which io_uring is ahead, behind and equal; `None` if nothing was compared.
pub fn standings(
    results: &[CellResult],
    of: fn(&CellResult) -> Option<Standing>,
) -> Option<[usize; 3]> {
    let count = |wanted| results.iter().filter(|one| of(one) == Some(wanted)).count();
    let counts = [Standing::Ahead, Standing::Behind, Standing::Equal].map(count);
    (counts != [0; 3]).then_some(counts)
}

/// Abbreviates a rate: "310k", "1.2k", "980".
pub fn short(rate: f64) -> String {
    match rate {
        1000.0.. => format!("{}k", rounded(rate / 1000.0)),
        _ => rounded(rate),
    }
}
