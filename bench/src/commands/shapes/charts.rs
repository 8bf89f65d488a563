//! The heatmaps of `shapes`: throughput and CPU time.

use super::cells::{Cell, LoadKind, SIZES};
use super::results::{CellResult, EngineResult, ShapeMap, Standing, short, standings};
use crate::report::{Chart, Grid, GridRow, Heatmap, HeatmapCell, Tone};
use crate::text::{factor, rounded};

/// From this factor on, one engine is much better than the other.
const MUCH: f64 = 1.5;

pub fn all(map: &ShapeMap, results: &[CellResult]) -> Vec<Chart> {
    let rates = Heatmap {
        title: match standings(results, |one| one.rate) {
            Some([more, fewer, _]) => format!(
                "Median requests/s: io_uring takes more than plain system calls in {more} \
                 shapes, and fewer in {fewer}"
            ),
            None => "Requests/s".into(),
        },
        note: "Ratios are the throughput of io_uring to that of plain system calls; blue is more, \
               orange less. A frame marks a rate far below its neighbours. '+': the client was \
               the limit."
            .into(),
        of: "clients".into(),
        grids: grids(map, results, rate),
    };
    let cpu = Heatmap {
        title: match standings(results, |one| one.cpu) {
            Some([less, more, _]) => format!(
                "Median CPU time per request: io_uring needs less than plain system calls in \
                 {less} shapes, and more in {more}"
            ),
            None => "CPU time per request".into(),
        },
        note: "Microseconds of the server. Ratios are the CPU time of io_uring to that of plain \
               system calls; blue is less, orange more."
            .into(),
        of: "clients".into(),
        grids: grids(map, results, cpu_time),
    };
    vec![Chart::Squares(rates), Chart::Squares(cpu)]
}

fn grids(
    map: &ShapeMap,
    results: &[CellResult],
    square: fn(&CellResult) -> Option<HeatmapCell>,
) -> Vec<Grid> {
    let (sizes, rows) = (map.sizes(), map.rows());
    let row = |(load, clients): &(LoadKind, usize)| {
        let (load, clients) = (*load, *clients);
        let of_size = |size: &usize| {
            let cell = Cell { load, size: *size, clients };
            square(results.iter().find(|one| one.cell == cell)?)
        };
        let name = Cell { load, size: 0, clients }.clients_name();
        GridRow { name, squares: sizes.iter().map(of_size).collect() }
    };
    let grid = |load: LoadKind| Grid {
        name: load.title().into(),
        columns: sizes.iter().map(|size| SIZES[*size].name.to_string()).collect(),
        rows: rows.iter().filter(|(other, _)| *other == load).map(row).collect(),
    };
    LoadKind::ALL.into_iter().map(grid).filter(|grid| !grid.rows.is_empty()).collect()
}

fn rate(one: &CellResult) -> Option<HeatmapCell> {
    let side = one.main()?;
    let more = if side.is_limited_by_client { "+" } else { "" };
    Some(HeatmapCell {
        text: format!("{}{more}", short(side.requests_per_s)),
        beside: one.rate_times.map(factor).unwrap_or_default(),
        more: format!("{} MB/s", rounded(side.bytes_per_s / 1e6)),
        tone: one.rate_times.map_or(Tone::Equal, |times| tone(times, one.rate)),
        is_marked: one.expected.is_some(),
    })
}

fn cpu_time(one: &CellResult) -> Option<HeatmapCell> {
    let side = one.main()?;
    let kernel = |side: &EngineResult| {
        let calls = side.enters? + side.other_calls?;
        Some(format!("{} syscalls, {} sleeps", rounded(calls), rounded(side.sleeps?)))
    };
    Some(HeatmapCell {
        text: rounded(side.cpu_us?),
        beside: one.cpu_times.map(factor).unwrap_or_default(),
        more: kernel(side).unwrap_or_default(),
        tone: one.cpu_times.map_or(Tone::Equal, |times| tone(1.0 / times, one.cpu)),
        is_marked: false,
    })
}

/// `times` is the factor by which io_uring is better.
fn tone(times: f64, standing: Option<Standing>) -> Tone {
    match standing {
        Some(Standing::Ahead) if times >= MUCH => Tone::MuchBetter,
        Some(Standing::Ahead) => Tone::Better,
        Some(Standing::Behind) if times <= 1.0 / MUCH => Tone::MuchWorse,
        Some(Standing::Behind) => Tone::Worse,
        Some(Standing::Equal) | None => Tone::Equal,
    }
}
