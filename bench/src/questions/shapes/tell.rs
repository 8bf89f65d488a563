//! Puts the results of a map into words and a table.

use serde_json::json;

use super::cells::{Cell, Load, SIZES};
use super::found::{Found, Map, Standing, cliffs};
use super::{TURNS_BELIEVED, pictures};
use crate::answer::{Answer, Column, Entry, Sentence, Table, Value};
use crate::questions::{Survey, Told};
use crate::text::spoken;

/// Most cliffs that get a sentence. The table marks them all.
const CLIFFS: usize = 3;

pub fn tell(map: &Map, survey: &Survey<'_>) -> Told {
    let found = map.found(survey.evidence());
    let measured = found.iter().filter(|one| one.is_measured()).count();
    let sentences = match measured {
        0 if found.iter().any(|one| one.failure.is_some()) => vec![failed(&found)],
        0 => vec![Sentence::new("Nothing was measured", "give it more time with '--budget'.")],
        _ => vec![
            rates(&found),
            processor(&found),
            worst(&found),
            client(&found),
            too_short(&found),
            failed(&found),
            missing(&found, survey),
            how_sure(&found),
        ],
    };
    let answer = Answer {
        asked: "The table has requests a second, a row for each number of connections x requests \
                in flight on each. '<': over 10 % behind plain system calls. '!': a fifth or more \
                below what the neighbours let one expect. '+': the client was the limit."
            .into(),
        sentences: sentences.into_iter().filter(|it| *it != Sentence::default()).collect(),
        table: table(map, &found),
        pictures: pictures::all(map, &found),
        method: vec![
            "Each shape had its turns on both engines right after each other, and the shapes came \
             in random order. A reply has one batch, as large as a request of the same size. \
             'os' and 'group' are flush policies."
                .into(),
            "Nothing larger than 64 MiB was in flight: a server bounds its memory, and its clients \
             would only wait."
                .into(),
        ],
        ..Answer::default()
    };
    let details = json!({ "cells": found });
    Told { answer, details, ..Told::default() }
}

/// Counts the cells in which io_uring is ahead, behind and equal; `None` if nothing was compared.
fn standings(found: &[Found], of: fn(&Found) -> Option<Standing>) -> Option<[usize; 3]> {
    let count = |wanted| found.iter().filter(|one| of(one) == Some(wanted)).count();
    let counts = [Standing::Ahead, Standing::Behind, Standing::Equal].map(count);
    (counts != [0; 3]).then_some(counts)
}

fn rates(found: &[Found]) -> Sentence {
    standings(found, |one| one.rate).map_or(Sentence::default(), |[ahead, behind, equal]| {
        let all = ahead + behind + equal;
        let lead = match behind {
            0 => format!("io_uring is slower than plain system calls in none of {all} shapes"),
            _ => format!("io_uring is slower than plain system calls in {behind} of {all} shapes"),
        };
        let text = format!("it is faster in {ahead}, and equal in {equal}, give or take 10 %.");
        Sentence::new(lead, text)
    })
}

fn processor(found: &[Found]) -> Sentence {
    standings(found, |one| one.cpu).map_or(Sentence::default(), |[less, more, equal]| {
        Sentence::new(
            "Processor time a request",
            format!("io_uring needs less in {less} shapes, more in {more}, as much in {equal}."),
        )
    })
}

/// Names the worst cliffs. Those that had few turns are only counted if others are certain.
fn worst(found: &[Found]) -> Sentence {
    let is_believed = |one: &&Found| one.turns() >= TURNS_BELIEVED;
    let (believed, doubted): (Vec<&Found>, Vec<&Found>) =
        cliffs(found).into_iter().partition(is_believed);
    let words = |one: &&Found| {
        let percent = (1.0 - one.depth()) * 100.0;
        let than = match one.is_behind_neighbours() {
            true => "than its neighbours let one expect",
            false => "than with system calls",
        };
        format!("'{}' is {percent:.0} % slower {than}", one.name)
    };
    let tell = |lead: &str, cliffs: &[&Found], rest: &str| {
        let told: Vec<String> = cliffs.iter().take(CLIFFS).map(words).collect();
        let more = match cliffs.len() - told.len() {
            0 => String::new(),
            more => format!("; {more} more"),
        };
        Sentence::new(lead, format!("{}{more}.{rest}", told.join("; ")))
    };
    match (believed.is_empty(), doubted.len()) {
        (true, 0) => Sentence::new("No cliffs", "no shape is far below its neighbours."),
        (true, _) => tell("Perhaps slow", &doubted, ""),
        (false, 0) => tell("Worst", &believed, ""),
        (false, count) => {
            let rest = format!(" {count} others look slow, after few turns.");
            tell("Worst", &believed, &rest)
        }
    }
}

/// Says in how many cells the benchmark's own client was the limit.
fn client(found: &[Found]) -> Sentence {
    match found.iter().filter(|one| one.is_limited_by_client()).count() {
        0 => Sentence::default(),
        count => Sentence::new(
            "The client was the limit",
            format!("in {count} shapes; there the server may take more."),
        ),
    }
}

fn too_short(found: &[Found]) -> Sentence {
    match found.iter().filter(|one| one.is_too_short()).count() {
        0 => Sentence::default(),
        count => Sentence::new(
            format!("Turns were too short in {count} shapes ('?')"),
            "raise '--seconds' or '--max-write', or measure them alone with '--record'.",
        ),
    }
}

/// Gives the first reason why a cell could not be measured.
fn failed(found: &[Found]) -> Sentence {
    let failed = found.iter().filter_map(|one| one.failure.as_ref().map(|why| (&one.name, why)));
    match (failed.clone().next(), failed.count()) {
        (None, _) => Sentence::default(),
        (Some((name, why)), 1) => Sentence::new(format!("'{name}' failed"), format!("{why}.")),
        (Some((name, why)), count) => {
            Sentence::new(format!("{count} shapes failed"), format!("'{name}', because {why}."))
        }
    }
}

/// Says how much of the map is missing for want of time, and how long the whole one would take.
fn missing(found: &[Found], survey: &Survey<'_>) -> Sentence {
    let missing = found.iter().filter(|one| !one.is_measured() && one.failure.is_none()).count();
    let measured = found.iter().filter(|one| one.is_measured()).count();
    if missing == 0 {
        return Sentence::default();
    }
    let minutes = (survey.seconds * found.len() as f64 / measured as f64 / 60.0).ceil();
    Sentence::new(
        format!("{missing} of {} shapes were not measured", found.len()),
        format!("the table has a dash for them; '--budget {minutes:.0}min' is enough for all."),
    )
}

fn how_sure(found: &[Found]) -> Sentence {
    let turns = found.iter().filter(|one| one.is_measured()).map(Found::turns).min();
    match turns.unwrap_or(0) {
        ..=2 => Sentence::new(
            "A first look",
            "most shapes had only a turn or two on each engine, so single figures may be off; \
             '--rounds 15' says more, and '--only' chooses a part of the map.",
        ),
        turns => match standings(found, Found::sure_standing) {
            Some([ahead, behind, open]) => Sentence::new(
                "Sure",
                format!(
                    "by rate, or else by processor time, io_uring is ahead in {ahead} shapes and \
                     behind in {behind}. In {open}, {turns} turns show no sure difference."
                ),
            ),
            None => Sentence::new("Medians", format!("each shape had at least {turns} turns.")),
        },
    }
}

/// The rates of the map: a row for each load and number of clients, a column for each size.
fn table(map: &Map, found: &[Found]) -> Table {
    let sizes = map.sizes();
    let column = |size: &usize| Column { title: SIZES[*size].name.into(), is_minor: false };
    let entry = |(load, clients): (Load, usize)| {
        let cell = |size: &usize| {
            let cell = Cell { load, size: *size, clients };
            let one = found.iter().find(|one| one.cell == cell);
            let text = match one {
                None => "no".to_string(),
                Some(one) => one.rate_text(),
            };
            Value { text, fails: false }
        };
        let name = Cell { load, size: 0, clients }.clients_name();
        Entry {
            name: format!("{} {name}", load.name()),
            cells: sizes.iter().map(cell).collect(),
            ..Entry::default()
        }
    };
    Table {
        title: "Requests a second, by the size of a request".into(),
        of: "load".into(),
        columns: sizes.iter().map(column).collect(),
        entries: map.rows().into_iter().map(entry).collect(),
    }
}

/// A rate in few letters: "310k", "1.2k", "980".
pub fn short(rate: f64) -> String {
    match rate {
        1000.0.. => format!("{}k", spoken(rate / 1000.0)),
        _ => spoken(rate),
    }
}
