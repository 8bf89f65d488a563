//! The charts of the report. Each title states a result.

use std::cmp::Reverse;

use super::FlushArgs;
use super::advice::Advice;
use super::cases::DRIVE_ALONE;
use super::results::{FlushResults, MAX_RATE, PolicyResult};
use super::sentences::load;
use crate::report::data::{AMPLIFICATION, DataTable, P99, Subject};
use crate::report::{AxisScale, Bar, BarChart, Chart, ChartLine, LimitLine, LineChart};
use crate::server::target::Loss;
use crate::text::{rounded, thousands};

const RATES_MIN: usize = 2;

pub fn all(
    flags: &FlushArgs,
    results: &FlushResults,
    data: &DataTable,
    advice: Advice<'_>,
) -> Vec<Chart> {
    let Some(subject) = advice.subject() else { return Vec::new() };
    let mut candidates: Vec<&PolicyResult> = results
        .candidates
        .iter()
        .filter(|it| it.policy.alternative.is_none() || it.index == subject.index)
        .collect();
    // The policy that the titles are about comes first, so that it is always drawn.
    candidates.sort_by_key(|candidate| candidate.policy != subject.policy);
    let painter = Painter { flags, data, candidates, subject, advice };
    let mut charts = Vec::from_iter(painter.by_rate().map(Chart::Curves));
    charts.push(Chart::Curves(painter.percentiles()));
    charts.extend(painter.exposure().map(Chart::Bars));
    charts.extend(painter.write_amplification().map(Chart::Bars));
    charts
}

struct Painter<'a> {
    flags: &'a FlushArgs,
    data: &'a DataTable,
    candidates: Vec<&'a PolicyResult>,
    subject: &'a PolicyResult,
    advice: Advice<'a>,
}

impl Painter<'_> {
    fn percentiles(&self) -> LineChart {
        let (limit_ms, p99) = (self.flags.p99, self.subject.own.p99);
        let line = |it: &&PolicyResult| ChartLine::new(it.policy.label(), it.percentiles.clone());
        let each_p99 =
            |it: &&PolicyResult| format!("{} {} ms", it.policy.label(), rounded(it.own.p99.value));
        let each_p99: Vec<String> = self.candidates.iter().map(each_p99).collect();
        let title =
            format!("'{}' has a p99 of {} ms", self.subject.policy.label(), rounded(p99.value));
        LineChart {
            name: "latency".into(),
            title,
            note: format!(
                "Measured latencies at {}. A line that enters the shaded corner breaks the limit. \
                 Only a policy that had the long run shows rare delays.",
                load(self.flags, self.subject)
            ),
            spoken: format!("p99: {}.", each_p99.join(", ")),
            up: "milliseconds until the ack".into(),
            scale: AxisScale::Percentiles,
            limit: Some(LimitLine {
                value: limit_ms,
                name: format!("too slow: you asked for p99 within {limit_ms} ms"),
            }),
            asked: Some(100.0),
            lines: self.candidates.iter().map(line).filter(|it| !it.points.is_empty()).collect(),
            ..LineChart::default()
        }
    }

    /// Returns `None` if no policy has a curve.
    fn by_rate(&self) -> Option<LineChart> {
        let line = |name: String| {
            let points = self.data.curve(&name, P99);
            let peak = self.data.value(&Subject::new(&name, None), MAX_RATE);
            let stops_at =
                peak.filter(|peak| name != DRIVE_ALONE && points.iter().all(|it| it.0 < *peak));
            ChartLine { name, points, has_dots: true, stops_at }
        };
        let mut lines: Vec<ChartLine> =
            self.candidates.iter().map(|it| line(it.policy.label())).collect();
        if lines.iter().all(|line| line.points.len() < RATES_MIN) {
            return None;
        }
        // A chart has room for six lines, so those with the fewest points come last.
        lines[1..].sort_by_key(|line| Reverse(line.points.len()));
        lines.insert(1, line(DRIVE_ALONE.into()));
        lines.retain(|line| !line.points.is_empty());
        let (label, limit_ms) = (self.subject.policy.label(), self.flags.p99);
        let title = match self.subject.highest_within_limit().map(|rate| thousands(rate as i64)) {
            Some(rate) => format!("'{label}' keeps a p99 of {limit_ms} ms at {rate} records/s"),
            None => format!(
                "'{label}' breaks a p99 of {limit_ms} ms at {}",
                load(self.flags, self.subject)
            ),
        };
        Some(LineChart {
            name: "by-rate".into(),
            title,
            note: "Dots are measured. Dotted lines lead to the sustained peak.".into(),
            spoken: "p99 as the rate grows, one line for each policy.".into(),
            up: "p99 in milliseconds".into(),
            scale: AxisScale::Rates,
            limit: Some(LimitLine { value: limit_ms, name: format!("over {limit_ms} ms") }),
            asked: Some(self.flags.rate()),
            lines,
            ..LineChart::default()
        })
    }

    /// Returns `None` if no policy can lose an acked record.
    fn exposure(&self) -> Option<BarChart> {
        let bounded = self.candidates.iter().filter(|it| it.policy.loss() == Loss::Bounded);
        let bounded_max = bounded.clone().filter_map(|it| it.exposed_records).fold(0.0, f64::max);
        let bar = |candidate: &&PolicyResult| {
            let loss = candidate.policy.loss();
            let seen = candidate.exposed_records;
            // Without a flush, the records seen are all that a trial sent, however long it was.
            let (value, text) = match loss {
                Loss::Remote | Loss::None => (0.0, "none".to_string()),
                Loss::Bounded => (seen?, rounded(seen?)),
                Loss::Unbounded => (bounded_max.max(1.0) * 1.5, "no limit".to_string()),
            };
            Some(Bar { is_open: loss == Loss::Unbounded, ..self.bar(candidate, value, text) })
        };
        let bars = ascending(self.candidates.iter().filter_map(bar));
        let worst = bars.last().filter(|bar| bar.value > 0.0)?;
        let mut note = format!(
            "The most records seen written but not durable, at {}.",
            load(self.flags, self.subject)
        );
        for candidate in bounded {
            let Some(records) = candidate.exposed_records else { continue };
            note.push_str(&format!(
                " With '{}' that is {} ms of the load; its setting allows {} of acks.",
                candidate.policy.label(),
                rounded(records / self.flags.rate() * 1e3),
                Loss::most_of(candidate.policy.setting())
            ));
        }
        Some(BarChart {
            title: match worst.is_open {
                true => {
                    format!("With '{}', a power cut loses all that is not written back", worst.name)
                }
                false => format!(
                    "With '{}', a power cut could have lost {} records",
                    worst.name, worst.text
                ),
            },
            note,
            of: "policy".into(),
            unit: "records that a power cut could have lost".into(),
            bars,
        })
    }

    fn write_amplification(&self) -> Option<BarChart> {
        let times = |it: &PolicyResult| {
            let own = Subject::new(it.policy.label(), Some(it.own.rate));
            self.data.value(&own, AMPLIFICATION).filter(|times| *times > 0.0)
        };
        let bar = |it: &&PolicyResult| times(it).map(|times| self.bar(it, times, rounded(times)));
        Some(BarChart {
            title: format!(
                "'{}' writes {} bytes to the drive for each stored byte",
                self.subject.policy.label(),
                rounded(times(self.subject)?)
            ),
            note: "A sync writes whole blocks, the journal writes records a second time, and \
                   zero-fill preallocation writes zeros first (--prealloc none turns that off)."
                .into(),
            of: "policy".into(),
            unit: "bytes written to the drive for each stored byte".into(),
            bars: ascending(self.candidates.iter().filter_map(bar)),
        })
    }

    fn bar(&self, candidate: &PolicyResult, value: f64, text: String) -> Bar {
        let is_best = self.advice.recommends(candidate);
        Bar { name: candidate.policy.label(), value, text, is_best, ..Bar::default() }
    }
}

fn ascending(bars: impl Iterator<Item = Bar>) -> Vec<Bar> {
    let mut bars: Vec<Bar> = bars.collect();
    bars.sort_by(|one, other| one.value.total_cmp(&other.value));
    bars
}
