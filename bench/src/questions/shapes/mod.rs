//! The experiment `shapes` sweeps request sizes and connection counts on both engines. It finds the
//! shapes in which io_uring is slower than plain system calls, and those that are slower than their
//! neighbours.

mod cells;
mod cliffs;
mod found;
mod pictures;
mod tell;

use std::rc::Rc;

use clap::Args;

use super::flags::{Engine, Limits, Set, Time};
use super::{Definition, WRITES_IN_ROUNDS, course, survey};
use crate::sys;
use crate::turns::Turn;
use crate::turns::engine::{Course, Entrant, Question, SecondLook};
use crate::turns::evidence::Evidence;
use crate::turns::figure::Figure;
use crate::units::parse_bytes;
use crate::work::task::Case;
use crate::work::workbench::Span;
use cells::{CLIENTS, Cell, Load, SIZES};
use found::{Found, Map, cliffs};
use tell::tell;

pub const QUESTION: &str = "In which shapes of load is io_uring slower than plain system calls, or \
                            slower than the shapes next to them?";

/// The default of `--seconds`.
const SECONDS: f64 = 0.3;
const SECONDS_SMOKE: f64 = 0.05;
/// Maximum bytes that a trial appends: four times the maximum in flight.
const TURN_BYTES_MAX: u64 = 256 << 20;
/// A cliff is confirmed after this many trials on each engine. In a single trial, the worst of a
/// hundred cells may just be unlucky.
const TURNS_BELIEVED: usize = 4;
/// Maximum cells that are rechecked in one block.
const DOUBTED: usize = 8;

// The flags that choose a part of the map. No doc comment: clap would show it as the help text of
// the command.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "A part of 'shapes'")]
pub struct Part {
    /// Measure only these loads
    #[arg(long, value_enum, value_delimiter = ',', value_name = "LOAD")]
    only: Vec<Load>,
    /// Measure only these numbers of connections, such as 1,1000
    #[arg(long, value_delimiter = ',', value_name = "N")]
    connections: Vec<u32>,
    /// Measure only requests with these bytes of records, such as 100,4KiB
    #[arg(long, value_delimiter = ',', value_parser = parse_bytes, value_name = "BYTES")]
    record: Vec<u64>,
}

impl Part {
    pub fn is_whole(&self) -> bool {
        self.only.is_empty() && self.connections.is_empty() && self.record.is_empty()
    }

    fn has(&self, cell: Cell) -> bool {
        let (connections, bytes) = (CLIENTS[cell.clients].connections, SIZES[cell.size].bytes);
        (self.only.is_empty() || self.only.contains(&cell.load))
            && (self.connections.is_empty() || self.connections.contains(&connections))
            && (self.record.is_empty() || self.record.contains(&bytes))
    }

    /// The chosen cells. A number that no cell has is refused, because it would choose nothing.
    fn cells(&self) -> Result<Vec<Cell>, String> {
        let numbers = CLIENTS.map(|clients| clients.connections);
        if let Some(other) = self.connections.iter().find(|one| !numbers.contains(one)) {
            return Err(format!("--connections {other}: 'shapes' has 1, 4, 16, 64 and 1000"));
        }
        let sizes = SIZES.map(|size| size.bytes);
        if let Some(other) = self.record.iter().find(|one| !sizes.contains(one)) {
            let names = SIZES.map(|size| size.name.replace(' ', "")).join(", ");
            return Err(format!("--record {other}: 'shapes' has {names}"));
        }
        let cells: Vec<Cell> =
            Cell::all().filter(|cell| self.has(*cell) && cell.says_something()).collect();
        match cells.is_empty() {
            true => Err("no shape is left: so many bytes are never in flight".into()),
            false => Ok(cells),
        }
    }
}

pub fn main(set: &Set, part: &Part) -> Result<(), String> {
    let mut cells = part.cells()?;
    if set.common.smoke && part.is_whole() {
        cells.retain(|cell| cell.size % 3 == 0 && cell.clients % 4 == 1);
    }
    let engines = engines(set.common.engine)?;
    let map = Rc::new(Map::new(cells, engines, set.common.smoke));
    let limits =
        Limits { max_write: set.limits.max_write.or(Some(WRITES_IN_ROUNDS)), ..set.limits.clone() };
    survey(define(set, &map), (&set.common, &limits), |survey| tell(&map, survey))
}

/// The engines to compare: both, unless the user wants one or this machine has no io_uring.
fn engines(wanted: Engine) -> Result<Vec<Engine>, String> {
    match (wanted, sys::ring_available()) {
        (Engine::Syscall, _) => Ok(vec![Engine::Syscall]),
        (Engine::Uring, Ok(())) => Ok(vec![Engine::Uring]),
        (Engine::Auto, Ok(())) => Ok(vec![Engine::Uring, Engine::Syscall]),
        (_, Err(error)) => Err(format!(
            "io_uring cannot be used here ({error}); --engine syscall measures without it"
        )),
    }
}

fn define(set: &Set, map: &Rc<Map>) -> Definition {
    let seconds = if set.common.smoke { SECONDS_SMOKE } else { SECONDS };
    let seconds = set.time.seconds.unwrap_or(seconds);
    let span = Span { seconds, bytes_max: TURN_BYTES_MAX, warm_up: 0.0 };
    // One block measures the whole map, and takes as long as most people want to wait.
    let rounds = set.time.rounds.or((set.time.budget.is_none() && !set.common.smoke).then_some(1));
    let time = Time { rounds, ..set.time.clone() };
    let entrant = |(field, case)| Entrant { case, span, least: 1, field };
    let pair = |cell: &Cell| {
        let [uring, syscall] = [Engine::Uring, Engine::Syscall].map(|it| map.case(*cell, it));
        Some((uring?.clone(), syscall?.clone(), Figure::Throughput))
    };
    let left_out = Cell::all().filter(|cell| !cell.says_something());
    let doubted = map.clone();
    let second_look = move |turns: &[Turn]| doubtful(&doubted, turns);
    // With '--rounds' every case gets as many trials as the user wants.
    let looks_again = set.time.rounds.is_none() && !set.common.smoke;
    Definition {
        question: QUESTION.into(),
        guess: "io_uring is faster with many requests in flight, and system calls are with one."
            .into(),
        ask: Question {
            entrants: map.cases().map(entrant).collect(),
            pairs: map.cells.iter().filter_map(pair).collect(),
            limits: Vec::new(),
        },
        course: Course { is_map: true, ..course(&time, &set.common) },
        left_out: left_out.map(|cell| format!("{}: too much in flight", cell.name())).collect(),
        second_look: looks_again.then(|| Box::new(second_look) as Box<SecondLook>),
        ..Definition::named("shapes")
    }
}

/// The cases of the worst cliffs that are not confirmed yet.
fn doubtful(map: &Map, turns: &[Turn]) -> Vec<Case> {
    let found = map.found(Evidence(turns));
    let doubted = cliffs(&found).into_iter().filter(|one| one.turns() < TURNS_BELIEVED);
    let engines = [Engine::Uring, Engine::Syscall];
    let cases = |one: &Found| {
        let cell = one.cell;
        engines.into_iter().filter_map(move |engine| map.case(cell, engine))
    };
    doubted.take(DOUBTED).flat_map(cases).cloned().collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::found::Standing;
    use super::*;
    use crate::figures::row::{Arm, Label, Measured, Row, Work};
    use crate::machine::meter::{Idle, Window};

    /// A trial of a second with this many requests.
    fn turn(case: &Case, block: u32, requests: u64) -> Turn {
        let accepted = Window { wall: Duration::from_secs(1), ..Window::default() };
        let bytes = requests * 100;
        let measured = Measured { requests, bytes, accepted, ..Measured::default() };
        let label = Label {
            name: case.name.clone(),
            arm: Arm::Server,
            work: Work::Served,
            pass: block,
            setup: String::new(),
            exposure: None,
        };
        Turn { case: case.clone(), row: Row::new(label, measured, &Idle::default()) }
    }

    #[test]
    fn a_slow_cell_is_doubted_until_it_had_more_turns() {
        let cells = Cell::all().filter(|cell| cell.load == Load::ProduceOs && cell.clients == 2);
        let map = Map::new(cells.collect(), vec![Engine::Uring, Engine::Syscall], false);
        let slow = [Engine::Uring, Engine::Syscall].map(|it| map.case(map.cells[2], it).unwrap());
        let rate = |case: &Case| if slow.contains(&case) { 100 } else { 1000 };
        let mut turns: Vec<Turn> =
            map.cases().map(|(_, case)| turn(&case, 1, rate(&case))).collect();
        for block in 2..=TURNS_BELIEVED as u32 {
            assert_eq!(doubtful(&map, &turns).iter().collect::<Vec<_>>(), slow);
            turns.extend(slow.map(|case| turn(case, block, 100)));
        }
        assert_eq!(doubtful(&map, &turns), []);
    }

    #[test]
    fn a_turn_that_ends_with_its_first_requests_shows_a_cliff_only_if_it_was_long() {
        let cells = Cell::all().filter(|cell| cell.load == Load::ProduceOs && cell.clients == 5);
        let map = Map::new(cells.collect(), vec![Engine::Uring], false);
        let of = |(cell, case)| turn(&case, 1, if cell == 2 { 1000 } else { 9000 });
        let mut turns: Vec<Turn> = map.cases().map(of).collect();
        for (seconds, text, count) in [(1.0, "1.0k!", 1), (0.25, "4.0k?", 0)] {
            turns[2].row.seconds = seconds;
            let found = map.found(Evidence(&turns));
            assert_eq!((found[2].rate_text().as_str(), cliffs(&found).len()), (text, count));
        }
    }

    #[test]
    fn many_turns_alone_make_no_difference_sure() {
        let cells = Cell::all().take(3).collect();
        let map = Map::new(cells, vec![Engine::Uring, Engine::Syscall], false);
        let rates = [[1200, 1210, 1190], [800, 790, 810], [800, 700, 1700]];
        let mut turns = Vec::new();
        for (cell, rates) in map.cells.iter().zip(rates) {
            for (block, rate) in (1..).zip(rates.repeat(3)) {
                turns.push(turn(map.case(*cell, Engine::Uring).unwrap(), block, rate));
                turns.push(turn(map.case(*cell, Engine::Syscall).unwrap(), block, 1000));
            }
        }
        let sure: Vec<_> = map.found(Evidence(&turns)).iter().map(Found::sure_standing).collect();
        assert_eq!(sure, [Standing::Ahead, Standing::Behind, Standing::Equal].map(Some));
    }

    #[test]
    fn a_cell_that_was_slow_by_chance_is_no_cliff_after_a_second_look() {
        let cells = Cell::all().filter(|cell| cell.load == Load::Fetch && cell.clients == 3);
        let map = Map::new(cells.collect(), vec![Engine::Uring, Engine::Syscall], false);
        let unlucky = map.case(map.cells[1], Engine::Uring).unwrap();
        let rate = |case: &Case| if case == unlucky { 500 } else { 1000 };
        let mut turns: Vec<Turn> =
            map.cases().map(|(_, case)| turn(&case, 1, rate(&case))).collect();
        assert_eq!(cliffs(&map.found(Evidence(&turns))).len(), 1);
        for block in 2..=4 {
            turns.extend(doubtful(&map, &turns).iter().map(|case| turn(case, block, 1000)));
        }
        assert!(cliffs(&map.found(Evidence(&turns))).is_empty());
    }
}
