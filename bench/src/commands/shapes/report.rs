//! The report of `shapes`: sentences and a table.

use serde_json::json;

use super::cells::{Cell, LoadKind, SIZES};
use super::results::{CellResult, ShapeMap, cliffs, standings};
use super::{TRIALS_TO_CONFIRM, charts};
use crate::commands::{CommandOutput, RunResults};
use crate::report::{ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow};
use crate::stats::ratio::RATIOS_MIN;
use crate::text::{factor, rounded};

/// Maximum cliffs that get a sentence. The table marks them all.
const CLIFFS: usize = 3;

pub fn build(map: &ShapeMap, run: &RunResults<'_>) -> CommandOutput {
    let results = map.results(run.trial_set());
    let measured = results.iter().filter(|one| one.is_measured()).count();
    let sentences = match measured {
        0 if results.iter().any(|one| one.failure.is_some()) => vec![failed(&results)],
        0 => vec![Sentence::new("Nothing was measured", "give it more time with '--budget'.")],
        _ => vec![
            rates(&results),
            cpu_time(&results),
            worst(&results),
            client(&results),
            too_short(&results),
            failed(&results),
            missing(&results, run),
            confidence(&results),
        ],
    };
    let report = RunReport {
        asked: "The table has requests/s, a row for each number of connections x requests \
                in flight on each. '<': at most 0.91x the throughput of plain system calls. '!': \
                a fifth or more below what the neighbours let one expect. '+': the client was the \
                limit."
            .into(),
        sentences: sentences.into_iter().filter(|it| *it != Sentence::default()).collect(),
        table: table(map, &results),
        charts: charts::all(map, &results),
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
        ..RunReport::default()
    };
    let details = json!({ "cells": results });
    CommandOutput { report, details, ..CommandOutput::default() }
}

/// How many shapes had too few trials for a confidence interval.
fn with_few_trials(results: &[CellResult]) -> usize {
    results.iter().filter(|one| one.is_measured() && one.trials() < RATIOS_MIN).count()
}

/// The headline: the comparison of the engines, or the range of throughput if there is only one.
/// Where the trials allow it, the headline counts only the differences that are significant.
fn rates(results: &[CellResult]) -> Sentence {
    if let Some([ahead, behind, equal]) = standings(results, |one| one.rate) {
        let lead = |ahead_in: usize, behind_in: usize| {
            format!(
                "io_uring has more throughput than plain system calls in {ahead_in} of {} load \
                 shapes, and less in {behind_in}",
                ahead + behind + equal
            )
        };
        return match standings(results, CellResult::significant_standing) {
            Some([more, less, _]) if with_few_trials(results) == 0 => Sentence::new(
                format!("{}, with 99.5 % confidence", lead(more, less)),
                format!("its median is at least 10 % higher in {ahead}, and lower in {behind}."),
            ),
            _ => Sentence::new(
                lead(ahead, behind),
                format!("in {equal} their medians are within 10 % of each other."),
            ),
        };
    }
    let rates = results.iter().filter_map(CellResult::main).map(|side| side.requests_per_s);
    let (low, high) = (rates.clone().fold(f64::INFINITY, f64::min), rates.fold(0.0, f64::max));
    let lead = format!(
        "The server takes from {} to {} requests/s, by the shape of the load",
        rounded(low),
        rounded(high)
    );
    Sentence::new(lead, "no shape was measured on both engines.")
}

fn cpu_time(results: &[CellResult]) -> Sentence {
    standings(results, |one| one.cpu).map_or(Sentence::default(), |[less, more, equal]| {
        Sentence::new(
            "Median CPU time per request",
            format!(
                "io_uring needs less in {less} shapes, more in {more}, and is within 10 % in \
                 {equal}."
            ),
        )
    })
}

/// Names the worst cliffs. Unconfirmed ones are only counted if there are confirmed ones.
fn worst(results: &[CellResult]) -> Sentence {
    let is_confirmed = |one: &&CellResult| one.trials() >= TRIALS_TO_CONFIRM;
    let (confirmed, unconfirmed): (Vec<&CellResult>, Vec<&CellResult>) =
        cliffs(results).into_iter().partition(is_confirmed);
    let words = |one: &&CellResult| {
        let baseline = if one.is_behind_neighbours() {
            "that its neighbours suggest"
        } else {
            "of plain system calls"
        };
        format!("'{}' has {} the throughput {baseline}", one.name, factor(one.depth()))
    };
    let list = |lead: &str, cliffs: &[&CellResult], rest: &str| {
        let named: Vec<String> = cliffs.iter().take(CLIFFS).map(words).collect();
        let more = match cliffs.len() - named.len() {
            0 => String::new(),
            more => format!("; {more} more"),
        };
        Sentence::new(lead, format!("{}{more}.{rest}", named.join("; ")))
    };
    match (confirmed.is_empty(), unconfirmed.len()) {
        (true, 0) => {
            Sentence::new("No cliffs", "no measured shape is a fifth below its neighbours.")
        }
        (true, _) => list("Perhaps slow", &unconfirmed, ""),
        (false, 0) => list("Worst", &confirmed, ""),
        (false, count) => {
            let rest = format!(" {count} others look slow, after few trials.");
            list("Worst", &confirmed, &rest)
        }
    }
}

/// Says in how many cells the benchmark's own client was the limit.
fn client(results: &[CellResult]) -> Sentence {
    match results.iter().filter(|one| one.is_limited_by_client()).count() {
        0 => Sentence::default(),
        count => Sentence::new(
            "The client was the limit",
            format!("in {count} shapes; there the server may take more."),
        ),
    }
}

fn too_short(results: &[CellResult]) -> Sentence {
    match results.iter().filter(|one| one.is_too_short()).count() {
        0 => Sentence::default(),
        count => Sentence::new(
            format!("Trials were too short in {count} shapes ('?')"),
            "raise '--seconds' or '--max-write', or measure them alone with '--record'.",
        ),
    }
}

/// Gives the first reason why a cell could not be measured.
fn failed(results: &[CellResult]) -> Sentence {
    let failed = results.iter().filter_map(|one| one.failure.as_ref().map(|why| (&one.name, why)));
    match (failed.clone().next(), failed.count()) {
        (None, _) => Sentence::default(),
        (Some((name, why)), 1) => Sentence::new(format!("'{name}' failed"), format!("{why}.")),
        (Some((name, why)), count) => {
            Sentence::new(format!("{count} shapes failed"), format!("'{name}', because {why}."))
        }
    }
}

/// Says how much of the map was not measured in time, and how long all of it would take.
fn missing(results: &[CellResult], run: &RunResults<'_>) -> Sentence {
    let missing = results.iter().filter(|one| !one.is_measured() && one.failure.is_none()).count();
    let measured = results.iter().filter(|one| one.is_measured()).count();
    if missing == 0 {
        return Sentence::default();
    }
    let minutes = (run.seconds * results.len() as f64 / measured as f64 / 60.0).ceil();
    Sentence::new(
        format!("{missing} of {} shapes were not measured", results.len()),
        format!(
            "the table has a dash for them; '--budget {minutes:.0}min' should be enough for all."
        ),
    )
}

/// Says how far the counts can be trusted. Throughput and CPU time are counted apart, because an
/// engine may gain one at the cost of the other.
fn confidence(results: &[CellResult]) -> Sentence {
    let trials: Vec<usize> =
        results.iter().filter(|one| one.is_measured()).map(CellResult::trials).collect();
    let few = with_few_trials(results);
    if few > 0 {
        let text = format!(
            "{few} of {} shapes had only one or two trials, so single values may be off; \
             '--rounds 15' says more, and '--only' chooses a part of the map.",
            trials.len()
        );
        return Sentence::new("A first look", text);
    }
    let Some([less, more, _]) = standings(results, CellResult::significant_cpu_standing) else {
        let least = trials.iter().min().unwrap_or(&0);
        return Sentence::new("Medians", format!("each shape had at least {least} trials."));
    };
    let text = format!("io_uring needs less CPU time in {less} shapes, and more in {more}.");
    Sentence::new("With 99.5 % confidence", text)
}

/// The rates of the map: a row for each load and number of clients, a column for each size.
fn table(map: &ShapeMap, results: &[CellResult]) -> ReportTable {
    let sizes = map.sizes();
    let column = |size: &usize| TableColumn { title: SIZES[*size].name.into(), is_minor: false };
    let entry = |(load, clients): (LoadKind, usize)| {
        let cell = |size: &usize| {
            let cell = Cell { load, size: *size, clients };
            let one = results.iter().find(|one| one.cell == cell);
            let text = match one {
                None => "no".to_string(),
                Some(one) => one.rate_text(),
            };
            TableCell::new(text)
        };
        let name = Cell { load, size: 0, clients }.clients_name();
        TableRow::new(format!("{} {name}", load.name()), sizes.iter().map(cell).collect())
    };
    ReportTable {
        title: "Requests/s, by the size of a request".into(),
        of: "load".into(),
        columns: sizes.iter().map(column).collect(),
        entries: map.rows().into_iter().map(entry).collect(),
    }
}
