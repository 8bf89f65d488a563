//! The charts of a sweep. Each has one swept parameter as its axis, and a line for each combination
//! of the others.

use crate::commands::values::value;
use crate::harness::workload::{Case, Parameter};
use crate::report::ratio::{noun, unit};
use crate::report::{AxisScale, Chart, ChartLine, LineChart, NamedAxis};
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

pub fn all(cases: &[&Case], trials: TrialSet<'_>) -> Vec<Chart> {
    let mut charts = Vec::new();
    for name in distinct(cases.iter().flat_map(|case| case.parameters()).map(|it| &it.name)) {
        let own = cases.iter().filter(|case| item(case, name).is_some());
        let metrics = |case: &Case| Metric::of_workload(&case.workload);
        let shown = own.clone().flat_map(|case| metrics(case)).filter(|it| *it != Metric::Cpu);
        for metric in distinct(shown) {
            let own = own.clone().filter(|case| metrics(case).contains(&metric));
            charts.extend(chart(name, metric, &Vec::from_iter(own.copied()), trials));
        }
    }
    charts
}

fn distinct<T: PartialEq>(all: impl Iterator<Item = T>) -> Vec<T> {
    all.fold(Vec::new(), |mut seen, one| {
        seen.extend(Some(one).filter(|one| !seen.contains(one)));
        seen
    })
}

fn item<'a>(case: &'a Case, name: &str) -> Option<&'a String> {
    case.parameters().iter().find(|it| it.name == name).map(|it| &it.value)
}

/// The name of a case's line: its row, and its other parameters.
fn line_name(case: &Case, across: &str) -> String {
    let others = case.parameters().iter().filter(|it| it.name != across);
    let others = others.map(|Parameter { name, value }| format!("{name} {value}"));
    let row = case.sweep.iter().map(|it| it.row.clone()).filter(|row| !row.is_empty());
    row.chain(others).collect::<Vec<_>>().join(", ")
}

/// Rates lie on a logarithmic axis, and all other values at equal distances.
fn chart(name: &str, metric: Metric, cases: &[&Case], trials: TrialSet<'_>) -> Option<Chart> {
    let is_rate = name == "rate" && cases.iter().all(|case| case.workload.rate().is_some());
    let labels = distinct(cases.iter().filter_map(|case| item(case, name).cloned()));
    let point = |case: &&Case| {
        let place = labels.iter().position(|label| Some(label) == item(case, name))? as f64 + 1.0;
        let x = case.workload.rate().filter(|_| is_rate).unwrap_or(place);
        Some((x, value(trials, case, metric)?))
    };
    let line = |line: String| {
        let points = cases.iter().filter(|case| line_name(case, name) == line).filter_map(point);
        let shown = if line.is_empty() { metric.name() } else { &line };
        ChartLine { has_dots: true, ..ChartLine::new(shown, points.collect()) }
    };
    let names = distinct(cases.iter().map(|case| line_name(case, name)));
    let lines: Vec<ChartLine> = names.into_iter().map(line).collect();
    let title = format!("The {} by {name}", noun(metric));
    lines.iter().any(|line| line.points.len() > 1).then(|| {
        Chart::Curves(LineChart {
            name: format!("{}-by-{name}", metric.name()),
            spoken: format!("{title}."),
            title,
            up: format!("{}, {}", noun(metric), unit(metric)),
            scale: if is_rate { AxisScale::Rates } else { AxisScale::Named },
            named: (!is_rate).then(|| NamedAxis { title: name.into(), labels: labels.clone() }),
            is_linear: metric == Metric::Throughput,
            lines,
            ..LineChart::default()
        })
    })
}
