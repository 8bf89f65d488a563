//! The table and the charts of an experiment file's report.

use super::rows::RowResult;
use crate::commands::values::{bars, cell, latency_chart, stored, value};
use crate::harness::workload::Workload;
use crate::metrics::row::TrialRow;
use crate::report::ratio::unit;
use crate::report::{Chart, LineChart, ReportTable, TableColumn, TableRow};
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

/// The columns that a table has only if some row has a value for them.
const OPTIONAL: [(&str, Metric); 3] =
    [("catch-up", Metric::CatchingUp), ("first ack", Metric::FirstAck), ("CPU", Metric::Cpu)];

type TrialValue = fn(&TrialRow) -> Option<f64>;

/// The columns of a table whose rows differ in their codec. They are for one record, because a byte
/// would mean something else in each row.
const PER_RECORD: [(&str, &str, TrialValue); 3] = [
    ("client", "ns", |row| Some(row.cpu_s_per_gb.client? * row.bytes as f64 / row.records as f64)),
    ("server", "ns", |row| Some(row.cpu_s_per_gb.server? * row.bytes as f64 / row.records as f64)),
    ("stored", "B", |row| {
        let served = row.served.filter(|served| served.records > 0)?;
        Some(served.bytes as f64 / served.records as f64)
    }),
];

/// Returns true if the table has the columns [`PER_RECORD`].
pub fn compares_codecs(rows: &[RowResult<'_>]) -> bool {
    let codecs = rows.iter().filter_map(|row| match &row.case.workload {
        Workload::Produce(produce) => Some(&produce.load.records.codec),
        _ => None,
    });
    !codecs.is_sorted_by(|a, b| a == b)
}

/// The rows in the order of the table: each baseline, and below it the rows that it is for.
fn order(rows: &[RowResult<'_>]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..rows.len()).collect();
    order.sort_by_key(|at| match rows[*at].baseline {
        Some(baseline) if rows[baseline].baseline.is_none() => (baseline, true),
        _ => (*at, false),
    });
    order
}

fn remark(rows: &[RowResult<'_>], at: usize, trials: TrialSet<'_>) -> String {
    let row = &rows[at];
    let mut parts = Vec::new();
    if trials.valid(row.case).is_empty() {
        return "not measured".to_string();
    }
    match (&row.comparison, row.baseline.map(|baseline| &rows[baseline])) {
        // A row that has a baseline itself is not marked as one, so it must be named.
        (Some(comparison), Some(other)) if other.baseline.is_some() => {
            parts.push(format!("{} of '{}'", comparison.mark(), other.case.name));
        }
        (Some(comparison), _) => parts.push(comparison.mark()),
        (None, None) if rows.iter().any(|other| other.baseline == Some(at)) => {
            parts.push("baseline".to_string());
        }
        (None, _) => {}
    }
    parts.extend(row.is_overloaded.then(|| "does not keep up".to_string()));
    parts.extend(row.is_slowing_down.then(|| "slowed down".to_string()));
    parts.join(", ")
}

pub fn table(rows: &[RowResult<'_>], trials: TrialSet<'_>) -> ReportTable {
    let has_values = |metric| rows.iter().any(|row| value(trials, row.case, metric).is_some());
    let optional: Vec<_> = OPTIONAL.into_iter().filter(|(_, metric)| has_values(*metric)).collect();
    let is_known = |of: TrialValue| rows.iter().any(|row| trials.median(row.case, of).is_some());
    let per_record: Vec<_> =
        PER_RECORD.into_iter().filter(|it| compares_codecs(rows) && is_known(it.2)).collect();
    let beside = |row: &RowResult<'_>| {
        trials.median(row.case, |trial| Some(trial.beside_bytes? as f64 / trial.seconds / 1e6))
    };
    let has_stored = per_record.is_empty()
        && rows.len() > 1
        && rows.iter().any(|row| {
            row.case.workload.load().records.codec != "none"
                && row.case.workload.counts_own_records()
        });
    let has_beside = rows.iter().any(|row| beside(row).is_some());
    let entry = |at: usize| {
        let case = rows[at].case;
        let has_rate = !matches!(case.workload, Workload::Restart(_));
        let mut values = vec![
            trials.median(case, |row| Some(row.sustained().records_per_s)).filter(|_| has_rate),
            value(trials, case, Metric::Throughput).filter(|_| has_rate),
            value(trials, case, Metric::P50),
            value(trials, case, Metric::P99),
        ];
        values.extend(optional.iter().map(|(_, metric)| value(trials, case, *metric)));
        values.extend(per_record.iter().map(|(.., of)| trials.median(case, of)));
        values.extend(has_stored.then(|| trials.median(case, stored)));
        values.extend(has_beside.then(|| beside(&rows[at])));
        let cells = values.into_iter().map(cell).collect();
        TableRow {
            name: rows[at].title.clone(),
            cells,
            remark: remark(rows, at, trials),
            is_best: false,
        }
    };
    // Ratios of throughput are those of bytes, so that column stays where they are shown.
    let by_bytes = rows.iter().all(|row| row.metric() == Metric::Throughput);
    let is_wide = by_bytes && !per_record.is_empty();
    let columns =
        [("records/s", by_bytes), ("MB/s", !by_bytes), ("p50, ms", is_wide), ("p99, ms", is_wide)];
    let columns = columns.map(|(title, is_minor)| TableColumn { title: title.into(), is_minor });
    let optional_column = |(name, metric): &(&str, Metric)| TableColumn {
        title: format!("{name}, {}", unit(*metric)),
        is_minor: *metric == Metric::Cpu,
    };
    let per_record_column = |(name, unit, _): &(&str, &str, TrialValue)| TableColumn {
        title: format!("{name}, {unit}"),
        is_minor: !by_bytes && *unit == "ns",
    };
    let last = has_beside.then(|| TableColumn { title: "beside, MB/s".into(), is_minor: false });
    ReportTable {
        title: "All rows".into(),
        of: "row".into(),
        columns: columns
            .into_iter()
            .chain(optional.iter().map(optional_column))
            .chain(per_record.iter().map(per_record_column))
            .chain(has_stored.then(|| TableColumn::new("stored, MB/s")))
            .chain(last)
            .collect(),
        entries: order(rows).into_iter().map(entry).collect(),
    }
}

/// A bar chart for each metric by which rows are judged, and the latency curves of the rows that
/// have a rate.
pub fn charts(rows: &[RowResult<'_>], trials: TrialSet<'_>) -> Vec<Chart> {
    let ordered: Vec<&RowResult<'_>> = order(rows).into_iter().map(|at| &rows[at]).collect();
    let chart = |judged_by: Metric, shown: Metric| {
        let own = ordered.iter().filter(|row| row.metric() == judged_by);
        let named: Vec<_> =
            own.map(|row| (row.label.trim_matches('\'').into(), row.case)).collect();
        bars(trials, shown, &named).map(Chart::Bars)
    };
    let all = [
        chart(Metric::Throughput, Metric::Throughput),
        curves(&ordered, trials).map(Chart::Curves),
        chart(Metric::P50, Metric::P99),
        chart(Metric::CatchingUp, Metric::CatchingUp),
        chart(Metric::FirstAck, Metric::FirstAck),
    ];
    let cases = Vec::from_iter(rows.iter().map(|row| row.case));
    super::sweep_charts::all(&cases, trials).into_iter().chain(all.into_iter().flatten()).collect()
}

fn curves(rows: &[&RowResult<'_>], trials: TrialSet<'_>) -> Option<LineChart> {
    let paced = rows.iter().map(|row| row.case).filter(|case| case.workload.rate().is_some());
    let has_one_rate = paced.clone().map(|case| case.workload.rate()).is_sorted_by(|a, b| a == b);
    let cases =
        paced.map(|case| (if has_one_rate { case.name.clone() } else { case.title() }, case));
    let chart = latency_chart(trials, "Latency by percentile, at a fixed rate", cases);
    (!chart.lines.is_empty()).then_some(chart)
}
