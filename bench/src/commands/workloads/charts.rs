//! The table of a long run's phases, and the charts of its intervals over one time axis.

use crate::metrics::timeline::{LatencySpread, Period, RunPhase, Timeline};
use crate::report::data::{DataTable, Quantity, Subject};
use crate::report::{
    AxisScale, Chart, ChartBand, ChartLine, LineChart, ReportTable, TableCell, TableColumn,
    TableRow,
};
use crate::text::{precise, rounded};

/// On a linear axis, this stands for 0. Less would leave a gap in the line.
const ZERO: f64 = 1e-6;

/// The name of a line, and its value in an interval.
type Series<'a> = (&'a str, &'a dyn Fn(&Period) -> Option<f64>);

const RATES: [Quantity; 2] =
    [Quantity { metric: "in", unit: "MB/s" }, Quantity { metric: "out", unit: "MB/s" }];
const QUANTILES: [f64; 3] = [0.5, 0.99, 0.999];
const PUBLISH: [&str; 3] = ["publish p50", "publish p99", "publish p99.9"];
const END_TO_END: [&str; 3] = ["end-to-end p50", "end-to-end p99", "end-to-end p99.9"];

fn phases(timeline: &Timeline) -> impl Iterator<Item = (&Period, Subject)> {
    let is_measured = |it: &&Period| !matches!(it.phase, RunPhase::WarmUp | RunPhase::Eviction);
    timeline.phases.iter().filter(is_measured).map(|it| (it, Subject::new(it.phase.name(), None)))
}

pub fn data(timeline: &Timeline) -> DataTable {
    let mut data = DataTable::default();
    for (phase, subject) in phases(timeline) {
        for (quantity, traffic) in RATES.into_iter().zip([phase.acked, phase.read]) {
            data.add(&subject, quantity, Some(phase.mb_per_s(traffic.bytes)));
        }
        // A record of the backlog has waited for its consumer, which says nothing about the server.
        let end_to_end =
            (phase.phase == RunPhase::Tailing).then_some((END_TO_END, phase.end_to_end));
        for (metrics, spread) in [(PUBLISH, phase.publish)].into_iter().chain(end_to_end) {
            for (metric, quantile) in metrics.into_iter().zip(QUANTILES) {
                data.add(&subject, Quantity { metric, unit: "ms" }, spread.at(quantile));
            }
        }
    }
    data
}

pub fn table(timeline: &Timeline) -> ReportTable {
    let data = data(timeline);
    let entry = |(_, subject): (_, Subject)| {
        let rates = RATES.map(|it| precise(data.value(&subject, it).unwrap_or(0.0)));
        let latencies = |metrics: [&'static str; 3]| match metrics
            .map(|metric| data.value(&subject, Quantity { metric, unit: "ms" }))
        {
            [None, None, None] => "-".to_string(),
            values => values.map(|value| value.map_or("-".into(), rounded)).join(" / "),
        };
        let cells = rates.into_iter().chain([PUBLISH, END_TO_END].map(latencies));
        TableRow::new(&subject.row, cells.map(TableCell::new).collect())
    };
    ReportTable {
        title: "Throughput and latency".into(),
        of: "phase".into(),
        columns: ["in, MB/s", "out, MB/s", "publish, ms", "end to end, ms"]
            .map(TableColumn::new)
            .into(),
        entries: phases(timeline).map(entry).collect(),
    }
}

/// A chart in milliseconds has a logarithmic axis.
fn over_time(timeline: &Timeline, title: &str, up: &str, lines: &[Series<'_>]) -> LineChart {
    let phases = timeline.phases.iter().map(|it| (it.from_s, it.until_s(), it.phase.name()));
    let bands = phases.chain(timeline.stalls.iter().map(|(from, to)| (*from, *to, "")));
    let is_linear = up != "milliseconds";
    let line = |(name, of): &Series<'_>| {
        let value =
            |it| of(it).map_or(0.0, |value| if is_linear { value.max(ZERO) } else { value });
        let points = timeline.intervals.iter().map(|it| (it.from_s + it.seconds / 2.0, value(it)));
        ChartLine::new(*name, points.collect())
    };
    let has_values = |line: &ChartLine| line.points.iter().any(|point| point.1 > ZERO);
    LineChart {
        name: title.to_lowercase(),
        title: format!("{title} over time"),
        up: up.into(),
        scale: AxisScale::Seconds,
        is_linear,
        bands: bands.map(|(from, to, name)| ChartBand { from, to, name: name.into() }).collect(),
        lines: lines.iter().map(line).filter(has_values).collect(),
        ..LineChart::default()
    }
}

/// The rates by the bytes that the drive had written, which is what fills a drive's cache.
fn by_bytes_written(timeline: &Timeline) -> LineChart {
    let line = |name: &str, bytes: fn(&Period) -> u64| {
        let point = |written: &mut u64, it: &Period| {
            *written += it.device_written;
            Some((*written as f64 / 1e9, it.mb_per_s(bytes(it)).max(ZERO)))
        };
        ChartLine::new(name, timeline.intervals.iter().scan(0, point).collect())
    };
    LineChart {
        name: "by-written".into(),
        title: "Throughput by the bytes written".into(),
        up: "MB/s".into(),
        scale: AxisScale::Written,
        is_linear: true,
        lines: vec![line("appends", |it| it.acked.bytes), line("drive", |it| it.device_written)],
        ..LineChart::default()
    }
}

pub fn all(timeline: &Timeline, is_closed_loop: bool) -> Vec<Chart> {
    let chart = |title, up, lines: &[Series<'_>]| over_time(timeline, title, up, lines);
    let latency = |title, of: fn(&Period) -> &LatencySpread| {
        let at = |quantile| move |it: &Period| of(it).at(quantile);
        chart(title, "milliseconds", &[("p50", &at(0.5)), ("p99", &at(0.99)), ("max", &at(1.0))])
    };
    let rate = |of: fn(&Period) -> u64| move |it: &Period| Some(it.mb_per_s(of(it)));
    let mib = |bytes: Option<u64>| bytes.map(|bytes| (bytes >> 20) as f64);
    let mut charts = [
        chart(
            "Throughput",
            "MB/s",
            &[("in", &rate(|it| it.acked.bytes)), ("out", &rate(|it| it.read.bytes))],
        ),
        latency("Publish latency", |it| &it.publish),
        latency("End-to-end latency", |it| &it.end_to_end),
        chart(
            "Backlog",
            "thousand records",
            &[
                ("unread", &|it| Some(it.backlog as f64 / 1e3)),
                ("no ack", &|it| Some(it.behind as f64 / 1e3)),
            ],
        ),
        chart(
            "Device traffic",
            "MB/s",
            &[
                ("written", &rate(|it| it.device_written)),
                ("read", &rate(|it| it.device_read)),
                ("others", &rate(|it| it.others_written)),
            ],
        ),
        chart(
            "CPU",
            "cores",
            &[("server", &|it| it.server_cores), ("load", &|it| Some(it.load_cores))],
        ),
        chart(
            "Memory",
            "MiB, resident",
            &[("server", &|it| mib(it.server_memory)), ("load", &|it| mib(it.load_memory))],
        ),
    ];
    charts[0].note = "Grey bands are phases, and red marks at the bottom are host stalls.".into();
    let has_written = is_closed_loop && timeline.intervals.iter().any(|it| it.device_written > 0);
    let by_written = has_written.then(|| by_bytes_written(timeline));
    by_written
        .into_iter()
        .chain(charts)
        .filter(|chart| !chart.lines.is_empty())
        .map(Chart::Curves)
        .collect()
}
