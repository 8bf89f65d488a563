//! The report of `shapes`: sentences and a table.

use serde_json::json;

use super::cells::{Cell, Load, SIZES};
use super::found::{Found, Map, Standing, cliffs};
use super::{TURNS_BELIEVED, pictures};
use crate::answer::{Answer, Column, Entry, Sentence, Table, Value};
use crate::questions::{Survey, Told};
use crate::stats::ratio::RATIOS_MIN;
use crate::text::{factor, spoken};

/// Maximum cliffs that get a sentence. The table marks them all.
const CLIFFS: usize = 3;

pub fn tell(map: &Map, survey: &Survey<'_>) -> Told {
    let found = map.found(survey.evidence());
    let measured = found.iter().filter(|one| one.is_measured()).count();
    let sentences = match measured {
        0 if found.iter().any(|one| one.failure.is_some()) => vec![failed(&found)],
        0 => vec![Sentence::new("Nothing was measured", "give it more time with '--budget'.")],
        _ => vec![
            rates(&found),
            cpu_time(&found),
            worst(&found),
            client(&found),
            too_short(&found),
            failed(&found),
            missing(&found, survey),
            confidence(&found),
        ],
    };
    let answer = Answer {
        asked: "The table has requests/s, a row for each number of connections x requests \
                in flight on each. '<': at most 0.91x the throughput of plain system calls. '!': \
                a fifth or more below what the neighbours let one expect. '+': the client was the \
                limit."
            .into(),
        sentences: sentences.into_iter().filter(|it| *it != Sentence::default()).collect(),
        table: table(map, &found),
        pictures: pictures::all(map, &found),
        method: vec![
            "The shapes came in random order, and the trials of one shape right after each other. \
             Values are medians of the trials, and ratios between the engines are medians of the \
             ratios within each block. A reply has one batch, as large as a request of the same \
             size. 'os' and 'group' are flush policies."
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
pub fn standings(found: &[Found], of: fn(&Found) -> Option<Standing>) -> Option<[usize; 3]> {
    let count = |wanted| found.iter().filter(|one| of(one) == Some(wanted)).count();
    let counts = [Standing::Ahead, Standing::Behind, Standing::Equal].map(count);
    (counts != [0; 3]).then_some(counts)
}

/// The headline: the comparison of the engines, or the range of throughput if there is only one.
fn rates(found: &[Found]) -> Sentence {
    if let Some([ahead, behind, equal]) = standings(found, |one| one.rate) {
        let lead = format!(
            "io_uring has more throughput than plain system calls in {ahead} of {} load shapes, \
             and less in {behind}",
            ahead + behind + equal
        );
        return Sentence::new(lead, format!("in {equal} they are within 10 % of each other."));
    }
    let rates = found.iter().filter_map(Found::main).map(|side| side.requests_per_s);
    let (low, high) = (rates.clone().fold(f64::INFINITY, f64::min), rates.fold(0.0, f64::max));
    let lead = format!(
        "The server takes from {} to {} requests/s, by the shape of the load",
        spoken(low),
        spoken(high)
    );
    Sentence::new(lead, "no shape was measured on both engines.")
}

fn cpu_time(found: &[Found]) -> Sentence {
    standings(found, |one| one.cpu).map_or(Sentence::default(), |[less, more, equal]| {
        Sentence::new(
            "CPU time per request",
            format!(
                "io_uring needs less in {less} shapes, more in {more}, and is within 10 % in \
                 {equal}."
            ),
        )
    })
}

/// Names the worst cliffs. Unconfirmed ones are only counted if there are confirmed ones.
fn worst(found: &[Found]) -> Sentence {
    let is_believed = |one: &&Found| one.turns() >= TURNS_BELIEVED;
    let (believed, doubted): (Vec<&Found>, Vec<&Found>) =
        cliffs(found).into_iter().partition(is_believed);
    let words = |one: &&Found| {
        let baseline = match one.is_behind_neighbours() {
            true => "that its neighbours suggest",
            false => "of plain system calls",
        };
        format!("'{}' has {} the throughput {baseline}", one.name, factor(one.depth()))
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
        (true, 0) => {
            Sentence::new("No cliffs", "no measured shape is a fifth below its neighbours.")
        }
        (true, _) => tell("Perhaps slow", &doubted, ""),
        (false, 0) => tell("Worst", &believed, ""),
        (false, count) => {
            let rest = format!(" {count} others look slow, after few trials.");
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
            format!("Trials were too short in {count} shapes ('?')"),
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

/// Says how much of the map was not measured in time, and how long all of it would take.
fn missing(found: &[Found], survey: &Survey<'_>) -> Sentence {
    let missing = found.iter().filter(|one| !one.is_measured() && one.failure.is_none()).count();
    let measured = found.iter().filter(|one| one.is_measured()).count();
    if missing == 0 {
        return Sentence::default();
    }
    let minutes = (survey.seconds * found.len() as f64 / measured as f64 / 60.0).ceil();
    Sentence::new(
        format!("{missing} of {} shapes were not measured", found.len()),
        format!(
            "the table has a dash for them; '--budget {minutes:.0}min' should be enough for all."
        ),
    )
}

/// Says how far the counts can be trusted. Throughput and CPU time are counted apart, because an
/// engine may gain one at the cost of the other.
fn confidence(found: &[Found]) -> Sentence {
    let trials: Vec<usize> =
        found.iter().filter(|one| one.is_measured()).map(Found::turns).collect();
    let few = trials.iter().filter(|count| **count < RATIOS_MIN).count();
    if few > 0 {
        let text = format!(
            "{few} of {} shapes had only one or two trials, so single values may be off; \
             '--rounds 15' says more, and '--only' chooses a part of the map.",
            trials.len()
        );
        return Sentence::new("A first look", text);
    }
    let Some([ahead, behind, _]) = standings(found, Found::sure_standing) else {
        let least = trials.iter().min().unwrap_or(&0);
        return Sentence::new("Medians", format!("each shape had at least {least} trials."));
    };
    let cpu = standings(found, Found::sure_cpu_standing)
        .map_or(String::new(), |[less, more, _]| {
            format!("; it needs less CPU time in {less}, and more in {more}")
        });
    let text =
        format!("io_uring has more throughput in {ahead} shapes, and less in {behind}{cpu}.");
    Sentence::new("With 99.5 % confidence", text)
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
        title: "Requests/s, by the size of a request".into(),
        of: "load".into(),
        columns: sizes.iter().map(column).collect(),
        entries: map.rows().into_iter().map(entry).collect(),
    }
}

/// Abbreviates a rate: "310k", "1.2k", "980".
pub fn short(rate: f64) -> String {
    match rate {
        1000.0.. => format!("{}k", spoken(rate / 1000.0)),
        _ => spoken(rate),
    }
}
