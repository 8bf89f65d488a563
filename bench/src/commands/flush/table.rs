//! The table of the report: each policy's p99 by rate, its peak, its wear and its loss.

use super::FlushArgs;
use super::advice::Advice;
use super::cases::DRIVE_ALONE;
use super::results::{FlushResults, MAX_RATE, PolicyResult};
use crate::report::data::{AMPLIFICATION, DataTable, P99, Subject};
use crate::report::{ReportTable, TableCell, TableColumn, TableRow};
use crate::server::target::Loss;
use crate::text::{rounded, significant};

pub fn table(
    flags: &FlushArgs,
    results: &FlushResults,
    data: &DataTable,
    advice: Advice<'_>,
) -> ReportTable {
    let of_rate = |rate: &f64| TableColumn { title: short(*rate), is_minor: *rate != flags.rate() };
    let written = TableColumn { title: "written".into(), is_minor: true };
    let rest = [TableColumn::new(MAX_RATE.metric), written, TableColumn::new("loss")];
    let entry = |name: String, own_rate: f64, loss: String| {
        let value = |rate, quantity| data.value(&Subject::new(&name, rate), quantity);
        let p99s = results.rates.iter().map(|rate| value(Some(*rate), P99).map(rounded));
        let times = value(Some(own_rate), AMPLIFICATION).map(|it| format!("{}x", rounded(it)));
        let texts = p99s.chain([value(None, MAX_RATE).map(rounded), times, Some(loss)]);
        let cells = texts.map(|text| TableCell::new(text.unwrap_or("-".into()))).collect();
        TableRow::new(&name, cells)
    };
    // A note has the alternative loads, unless the answer is about one of them.
    let is_shown = |it: &&PolicyResult| {
        it.policy.alternative.is_none() || advice.subject().is_some_and(|own| own.index == it.index)
    };
    let measured = results.candidates.iter().filter(is_shown).map(|it| {
        let (mut row, is_best) =
            (entry(it.policy.label(), it.own.rate, loss(it)), advice.recommends(it));
        for (cell, rate) in row.cells.iter_mut().zip(&results.rates) {
            cell.fails = *rate == flags.rate() && !it.is_fast();
        }
        row.cells.last_mut().into_iter().for_each(|cell| cell.fails = !it.is_safe);
        TableRow { remark: if is_best { "use this" } else { "" }.into(), is_best, ..row }
    });
    let unmeasured = results.unmeasured.iter().map(|it| entry(it.policy.label(), 0.0, "-".into()));
    let alone = results.drive_speed.map(|_| entry(DRIVE_ALONE.into(), 0.0, "-".into()));
    ReportTable {
        title: "The p99 in milliseconds at each rate, and the sustained peak".into(),
        of: "p99, ms, at rec/s".into(),
        columns: results.rates.iter().map(of_rate).chain(rest).collect(),
        entries: measured.chain(unmeasured).chain(alone).collect(),
    }
}

/// Formats a rate as "500", "2.5k" or "1M".
fn short(rate: f64) -> String {
    match significant(rate).parse().unwrap_or(rate) {
        rate @ 1e6.. => format!("{}M", rate / 1e6),
        rate @ 1e3.. => format!("{}k", rate / 1e3),
        rate => rate.to_string(),
    }
}

fn loss(candidate: &PolicyResult) -> String {
    match (candidate.policy.loss(), candidate.exposed_records.filter(|records| *records > 0.0)) {
        (Loss::Remote | Loss::None, _) => "none".into(),
        (Loss::Bounded, Some(records)) => format!("{} rec", rounded(records)),
        (Loss::Bounded, None) => "bounded".into(),
        (Loss::Unbounded, _) => "no limit".into(),
    }
}
