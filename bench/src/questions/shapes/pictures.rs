//! The heatmaps of `shapes`: throughput and CPU time.

use super::cells::{Cell, Load, SIZES};
use super::found::{Found, Map, Side, Standing};
use super::tell::{short, standings};
use crate::answer::{Grid, GridRow, Picture, Square, Squares, Tone};
use crate::text::{factor, spoken};

/// From this factor on, one engine is much better than the other.
const MUCH: f64 = 1.5;

pub fn all(map: &Map, found: &[Found]) -> Vec<Picture> {
    let rates = Squares {
        title: match standings(found, |one| one.rate) {
            Some([more, fewer, _]) => format!(
                "Requests/s: io_uring takes more than plain system calls in {more} shapes, \
                 and fewer in {fewer}"
            ),
            None => "Requests/s".into(),
        },
        note: "Ratios are the throughput of io_uring to that of plain system calls; blue is more, \
               orange less. A frame marks a rate far below its neighbours. '+': the client was \
               the limit."
            .into(),
        of: "clients".into(),
        grids: grids(map, found, rate),
    };
    let cpu = Squares {
        title: match standings(found, |one| one.cpu) {
            Some([less, more, _]) => format!(
                "CPU time per request: io_uring needs less than plain system calls in {less} \
                 shapes, and more in {more}"
            ),
            None => "CPU time per request".into(),
        },
        note: "Microseconds of the server. Ratios are the CPU time of io_uring to that of plain \
               system calls; blue is less, orange more."
            .into(),
        of: "clients".into(),
        grids: grids(map, found, processor),
    };
    vec![Picture::Squares(rates), Picture::Squares(cpu)]
}

/// One grid for each load.
fn grids(map: &Map, found: &[Found], square: fn(&Found) -> Option<Square>) -> Vec<Grid> {
    let (sizes, rows) = (map.sizes(), map.rows());
    let row = |(load, clients): &(Load, usize)| {
        let (load, clients) = (*load, *clients);
        let of_size = |size: &usize| {
            let cell = Cell { load, size: *size, clients };
            square(found.iter().find(|one| one.cell == cell)?)
        };
        let name = Cell { load, size: 0, clients }.clients_name();
        GridRow { name, squares: sizes.iter().map(of_size).collect() }
    };
    let grid = |load: Load| Grid {
        name: load.title().into(),
        columns: sizes.iter().map(|size| SIZES[*size].name.to_string()).collect(),
        rows: rows.iter().filter(|(other, _)| *other == load).map(row).collect(),
    };
    Load::ALL.into_iter().map(grid).filter(|grid| !grid.rows.is_empty()).collect()
}

fn rate(one: &Found) -> Option<Square> {
    let side = one.main()?;
    let more = if side.is_limited_by_client { "+" } else { "" };
    Some(Square {
        text: format!("{}{more}", short(side.requests_per_s)),
        beside: one.rate_times.map(factor).unwrap_or_default(),
        more: format!("{} MB/s", spoken(side.bytes_per_s / 1e6)),
        tone: one.rate_times.map_or(Tone::Equal, |times| tone(times, one.rate)),
        is_marked: one.expected.is_some(),
    })
}

fn processor(one: &Found) -> Option<Square> {
    let side = one.main()?;
    let kernel = |side: &Side| {
        let calls = side.enters? + side.other_calls?;
        Some(format!("{} syscalls, {} sleeps", spoken(calls), spoken(side.sleeps?)))
    };
    Some(Square {
        text: spoken(side.cpu_us?),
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
