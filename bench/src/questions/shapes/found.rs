//! Aggregates the trials of each cell of the map.

use serde::Serialize;

use super::SECONDS;
use super::cells::{CLIENTS, Cell, Load, SIZES};
use super::cliffs::{Rates, expected};
use super::tell::short;
use crate::figures::row::{Bound, Row};
use crate::questions::flags::Engine;
use crate::stats::median;
use crate::stats::ratio::{Certainty, Compared};
use crate::turns::evidence::Evidence;
use crate::turns::figure::Figure;
use crate::work::task::Case;

/// The engines count as equal within this factor, which is the precision of one short trial.
const ALIKE: f64 = 1.1;

/// The cells of a run, with their cases on each engine.
pub struct Map {
    pub cells: Vec<Cell>,
    engines: Vec<Engine>,
    /// The cases of the first cell, then those of the second one, and so on.
    cases: Vec<Case>,
}

impl Map {
    pub fn new(cells: Vec<Cell>, engines: Vec<Engine>, is_smoke: bool) -> Map {
        let of_cell = |cell: &Cell| {
            let cell = *cell;
            engines.iter().map(move |engine| cell.case(*engine, is_smoke))
        };
        let cases = cells.iter().flat_map(of_cell).collect();
        Map { cells, engines, cases }
    }

    /// Each case, with the number of its cell.
    pub fn cases(&self) -> impl Iterator<Item = (u32, Case)> {
        let number = |at: usize| (at / self.engines.len()) as u32;
        self.cases.iter().enumerate().map(move |(at, case)| (number(at), case.clone()))
    }

    /// The case of a cell on an engine; `None` if that one is not measured.
    pub fn case(&self, cell: Cell, engine: Engine) -> Option<&Case> {
        let at = self.cells.iter().position(|other| *other == cell)?;
        let of_cell = self.engines.iter().position(|other| *other == engine)?;
        self.cases.get(at * self.engines.len() + of_cell)
    }

    /// Indexes of the sizes that some cell has.
    pub fn sizes(&self) -> Vec<usize> {
        let has = |size: &usize| self.cells.iter().any(|cell| cell.size == *size);
        (0..SIZES.len()).filter(has).collect()
    }

    /// Each load and number of clients that some cell has.
    pub fn rows(&self) -> Vec<(Load, usize)> {
        let mut rows: Vec<(Load, usize)> =
            self.cells.iter().map(|cell| (cell.load, cell.clients)).collect();
        rows.dedup();
        rows
    }

    pub fn found(&self, turns: Evidence<'_>) -> Vec<Found> {
        let side = |cell, engine| Side::of(turns, self.case(cell, engine)?);
        let mut all: Vec<Found> = Vec::new();
        for cell in &self.cells {
            let (uring, syscall) = (side(*cell, Engine::Uring), side(*cell, Engine::Syscall));
            let both = self.case(*cell, Engine::Uring).zip(self.case(*cell, Engine::Syscall));
            let times = |figure| {
                let (uring, syscall) = both?;
                median(&mut turns.ratios(uring, syscall, figure))
            };
            let (rate_times, cpu_times) = (times(Figure::Throughput), times(Figure::Cpu));
            let compared = |figure| turns.compare(both?, figure, 1, true);
            all.push(Found {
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
                rate_compared: compared(Figure::Throughput),
                cpu_compared: compared(Figure::Cpu),
                rate: rate_times.map(Standing::of),
                cpu: cpu_times.map(|times| Standing::of(1.0 / times)),
                expected: None,
                failure: self.failure(*cell, turns),
            });
        }
        look_around(&mut all);
        all
    }

    fn failure(&self, cell: Cell, turns: Evidence<'_>) -> Option<String> {
        let cases: Vec<&Case> =
            self.engines.iter().filter_map(|engine| self.case(cell, *engine)).collect();
        let mut own = turns.0.iter().filter(|turn| cases.contains(&&turn.case));
        own.find_map(|turn| turn.row.invalid.first()).cloned()
    }
}

/// Fills in the rate that each cell's neighbours predict.
fn look_around(all: &mut [Found]) {
    let bytes = SIZES.map(|size| size.bytes);
    for load in Load::ALL {
        let rate = |clients, size| {
            let cell = Cell { load, size, clients };
            let one = all.iter().find(|one| one.cell == cell && !one.is_too_short())?;
            Some(one.main()?.requests_per_s)
        };
        let row = |clients| (0..SIZES.len()).map(|size| rate(clients, size)).collect();
        let rates: Rates = (0..CLIENTS.len()).map(row).collect();
        for one in all.iter_mut().filter(|one| one.cell.load == load) {
            one.expected = expected(&rates, &bytes, (one.cell.clients, one.cell.size));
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
    fn if_sure(compared: &Compared, is_better: bool) -> Standing {
        match (compared.certainty, is_better) {
            (Certainty::Sure, true) => Standing::Ahead,
            (Certainty::Sure, false) => Standing::Behind,
            _ => Standing::Equal,
        }
    }

    /// `times` is the factor by which io_uring is better.
    fn of(times: f64) -> Standing {
        match times {
            ALIKE.. => Standing::Ahead,
            times if times > 1.0 / ALIKE => Standing::Equal,
            _ => Standing::Behind,
        }
    }
}

/// The metrics of a cell on one engine, as medians of its trials.
#[derive(Clone, Debug, Serialize)]
pub struct Side {
    pub turns: usize,
    pub requests_per_s: f64,
    pub bytes_per_s: f64,
    /// The server's CPU time per request, in microseconds.
    pub cpu_us: Option<f64>,
    /// System calls per request that submit operations or wait for them.
    pub enters: Option<f64>,
    /// System calls per request that perform a single operation.
    pub other_calls: Option<f64>,
    /// Times per request that a shard's thread slept and had to be woken.
    pub sleeps: Option<f64>,
    /// True if the client's core was the bottleneck.
    pub is_limited_by_client: bool,
    /// Number of requests in a trial.
    pub requests: f64,
}

impl Side {
    fn of(turns: Evidence<'_>, case: &Case) -> Option<Side> {
        let median = |figure: fn(&Row, f64) -> Option<f64>| {
            let of_row = |row: &Row| figure(row, row.requests.max(1) as f64);
            turns.median(case, of_row)
        };
        let own = turns.turns(case);
        let limited = own.iter().filter(|turn| turn.row.bound == Bound::ClientCpu).count();
        Some(Side {
            turns: own.len(),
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
pub struct Found {
    pub name: String,
    #[serde(skip)]
    pub cell: Cell,
    /// The engine whose metrics are shown.
    #[serde(skip)]
    shown: Engine,
    load: Load,
    request_bytes: u64,
    connections: u32,
    window: u32,
    pub uring: Option<Side>,
    pub syscall: Option<Side>,
    /// Rate of io_uring as a multiple of that of system calls, as the median of the blocks.
    pub rate_times: Option<f64>,
    /// CPU time of io_uring as a multiple of that of system calls.
    pub cpu_times: Option<f64>,
    /// The same two comparisons with their intervals, judged as `ringlog-bench compare` does.
    pub rate_compared: Option<Compared>,
    pub cpu_compared: Option<Compared>,
    pub rate: Option<Standing>,
    pub cpu: Option<Standing>,
    /// The requests per second that the neighbours predict, if the cell is far below that.
    pub expected: Option<f64>,
    /// The reason why a trial was invalid, if one was.
    pub failure: Option<String>,
}

impl Found {
    /// The metrics that are shown: those of io_uring, unless the run is about system calls alone.
    pub fn main(&self) -> Option<&Side> {
        match self.shown {
            Engine::Syscall => self.syscall.as_ref(),
            _ => self.uring.as_ref(),
        }
    }

    /// The standing of io_uring by throughput, counting only significant differences. `None` unless
    /// both engines were measured.
    pub fn sure_standing(&self) -> Option<Standing> {
        self.rate.and(self.rate_compared.as_ref()).map(|it| Standing::if_sure(it, it.times > 1.0))
    }

    /// The same by CPU time.
    pub fn sure_cpu_standing(&self) -> Option<Standing> {
        self.cpu.and(self.cpu_compared.as_ref()).map(|it| Standing::if_sure(it, it.times < 1.0))
    }

    pub fn is_measured(&self) -> bool {
        self.main().is_some()
    }

    pub fn turns(&self) -> usize {
        self.main().map_or(0, |side| side.turns)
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
pub fn cliffs(found: &[Found]) -> Vec<&Found> {
    let mut cliffs: Vec<&Found> = found.iter().filter(|one| one.depth() < 1.0).collect();
    cliffs.sort_by(|one, other| one.depth().total_cmp(&other.depth()));
    cliffs
}
