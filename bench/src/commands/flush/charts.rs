//! The charts of the report. Each title states a result.

use super::FlushArgs;
use super::advice::Advice;
use super::results::{FlushResults, PolicyResult};
use super::sentences::load;
use crate::report::{AxisScale, Bar, BarChart, Chart, ChartLine, LimitLine, LineChart};
use crate::server::target::Loss;
use crate::text::{rounded, thousands};

const RATES_MIN: usize = 2;

pub fn all(flags: &FlushArgs, results: &FlushResults, advice: Advice<'_>) -> Vec<Chart> {
    let Some(subject) = advice.subject() else { return Vec::new() };
    let mut candidates: Vec<&PolicyResult> = results.candidates.iter().collect();
    // The policy that the titles are about comes first, so that it is always drawn.
    candidates.sort_by_key(|candidate| candidate.policy != subject.policy);
    let painter = Painter { flags, candidates, subject, advice };
    let mut charts = vec![Chart::Curves(painter.percentiles())];
    charts.extend(painter.by_rate().map(Chart::Curves));
    charts.extend(painter.exposure().map(Chart::Bars));
    charts.extend(painter.write_amplification().map(Chart::Bars));
    charts
}

struct Painter<'a> {
    flags: &'a FlushArgs,
    candidates: Vec<&'a PolicyResult>,
    subject: &'a PolicyResult,
    advice: Advice<'a>,
}

impl Painter<'_> {
    fn percentiles(&self) -> LineChart {
        let (limit_ms, p99) = (self.flags.p99, self.subject.p99);
        let line = |it: &&PolicyResult| ChartLine::new(it.policy.label(), it.percentiles.clone());
        let each_p99 = |it: &&PolicyResult| {
            format!("{} {} ms", it.policy.label(), rounded(it.p99.measured_ms))
        };
        let each_p99: Vec<String> = self.candidates.iter().map(each_p99).collect();
        let mut title = format!(
            "'{}' has a p99 of {} ms",
            self.subject.policy.label(),
            rounded(p99.measured_ms)
        );
        if p99.stalls_matter() {
            let without = rounded(p99.without_stalls_ms);
            title.push_str(&format!(", or {without} ms without host stalls"));
        }
        LineChart {
            name: "latency".into(),
            title,
            note: format!(
                "Measured latencies at {}. A line that enters the shaded corner breaks the limit.",
                load(self.flags)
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

    /// Returns `None` if the policy of the title has no curve.
    fn by_rate(&self) -> Option<LineChart> {
        let line = |candidate: &PolicyResult| {
            let sustained = candidate.by_rate.iter().filter(|it| it.keeps_up);
            let points: Vec<_> = sustained.map(|it| (it.rate, it.p99.measured_ms)).collect();
            let is_beyond = |peak: &f64| points.iter().all(|(rate, _)| rate < peak);
            let stops_at = candidate.peak_rate.filter(is_beyond);
            ChartLine { name: candidate.policy.label(), points, has_dots: true, stops_at }
        };
        if line(self.subject).points.len() < RATES_MIN {
            return None;
        }
        let (label, limit_ms) = (self.subject.policy.label(), self.flags.p99);
        let max = self.subject.max_rate;
        let title = match max.rate.map(|rate| thousands(rate as i64)) {
            Some(rate) => {
                let bound = if max.cutoff.is_some() { "at least " } else { "" };
                format!("'{label}' keeps a p99 of {limit_ms} ms up to {bound}{rate} records/s")
            }
            None => format!("'{label}' breaks a p99 of {limit_ms} ms at {}", load(self.flags)),
        };
        let lines = self.candidates.iter().map(|candidate| line(candidate));
        Some(LineChart {
            name: "by-rate".into(),
            title,
            note: "Dots are measured. Dotted lines lead to the closed-loop throughput.".into(),
            spoken: "p99 as the rate grows, one line for each policy.".into(),
            up: "p99 in milliseconds".into(),
            scale: AxisScale::Rates,
            limit: Some(LimitLine { value: limit_ms, name: format!("over {limit_ms} ms") }),
            asked: Some(self.flags.rate),
            lines: lines.filter(|line| !line.points.is_empty()).collect(),
            ..LineChart::default()
        })
    }

    /// Returns `None` if no policy can lose an acked record.
    fn exposure(&self) -> Option<BarChart> {
        let bounded = self.candidates.iter().filter(|it| it.policy.loss() == Loss::Bounded);
        let bounded_max =
            bounded.clone().filter_map(|it| Some(it.exposure?.records)).fold(0.0, f64::max);
        let bar = |candidate: &&PolicyResult| {
            let loss = candidate.policy.loss();
            let seen = candidate.exposure.map(|exposure| exposure.records);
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
        let mut note =
            format!("The most records seen written but not durable, at {}.", load(self.flags));
        for candidate in bounded {
            let Some(exposure) = candidate.exposure else { continue };
            note.push_str(&format!(
                " With '{}' that is {} ms of the load; its setting allows {} of acks.",
                candidate.policy.label(),
                rounded(exposure.ms),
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
        let times = |it: &PolicyResult| it.write_amplification.filter(|times| *times > 0.0);
        let bar = |it: &&PolicyResult| times(it).map(|times| self.bar(it, times, rounded(times)));
        Some(BarChart {
            title: format!(
                "'{}' writes {} bytes to the drive for each byte of records",
                self.subject.policy.label(),
                rounded(times(self.subject)?)
            ),
            note: "A sync writes whole blocks, the journal writes records a second time, and \
                   zero-fill preallocation writes zeros first (--prealloc none turns that off)."
                .into(),
            of: "policy".into(),
            unit: "bytes written to the drive for each byte of records".into(),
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
