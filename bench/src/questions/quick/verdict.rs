//! The report of `quick`: the drive's ceilings, ringlog's peaks, and their bottlenecks.

use serde::Serialize;

use super::loads::{Kind, SMALL_PARTITIONS};
use super::peaks::{Peak, Peaks, score};
use crate::answer::{Answer, Bar, Bars, Column, Curves, Entry, Line, Picture, Scale};
use crate::answer::{Sentence, Table, Value};
use crate::figures::row::{Bound, Row};
use crate::questions::{Survey, metrics};
use crate::text::{counted, spoken};
use crate::turns::figure::Figure;
use crate::work::task::Case;

/// A row at this share of its ceiling is limited by it.
const AT_CEILING: f64 = 0.85;
/// A row beyond this share of its ceiling shows that the ceiling is too low, and not just noise.
const ABOVE_CEILING: f64 = 1.1;
/// Fewer shards are enough if they reach this share of the peak.
const ENOUGH: f64 = 0.93;

/// A row of the table, and of the JSON's `details.peaks`.
#[derive(Clone, Debug, Serialize)]
pub struct Measurement {
    #[serde(skip)]
    kind: Kind,
    name: &'static str,
    load: String,
    shards: u32,
    partitions: u32,
    direct: bool,
    mb_per_s: f64,
    records_per_s: f64,
    p50_ms: f64,
    p99_ms: f64,
    /// In MB/s, or the p50 in milliseconds for a single append.
    ceiling: Option<f64>,
    limited_by: &'static str,
}

pub struct Verdict<'a> {
    survey: &'a Survey<'a>,
    peaks: &'a Peaks,
    pub rows: Vec<Measurement>,
}

fn mb_per_s(row: &Row) -> Option<f64> {
    Some(row.rate() / 1e6)
}

/// The best trial counts, because a ceiling says what the hardware can do.
fn ceiling(survey: &Survey<'_>, peak: &Peak) -> Option<f64> {
    let (kind, case) = (peak.load.kind, &peak.ceiling.as_ref()?.case);
    let trials = survey.turns.iter().chain(survey.searched);
    let rows = trials.filter(|one| one.case == *case && one.row.is_valid()).map(|one| &one.row);
    let best = rows.max_by(|a, b| score(kind, a).total_cmp(&score(kind, b)))?;
    if kind == Kind::Single { Some(Figure::P50.of(best)? / 1e3) } else { mb_per_s(best) }
}

/// `share` is that of the ceiling, and `bound` the resource that most trials saturated.
fn limited_by(kind: Kind, share: Option<f64>, bound: Bound) -> &'static str {
    match (kind, bound) {
        (Kind::Single, _) => "drive + RTT",
        (Kind::Cached, _) if share >= Some(AT_CEILING) => "loopback",
        _ if share >= Some(AT_CEILING) => "drive",
        (_, Bound::ServerCpu) => "shard CPU",
        (_, Bound::ClientCpu) => "load CPU",
        (_, Bound::Unknown) => "unknown",
        (Kind::Durable | Kind::Small, Bound::Device) => "flush latency",
        (Kind::Os, Bound::Device) => "write-back",
        (Kind::Cold, Bound::Device) => "read latency",
        _ => "round trips",
    }
}

fn measurement(survey: &Survey<'_>, peak: &Peak) -> Option<Measurement> {
    let (evidence, load, case) = (survey.evidence(), peak.load, peak.load.case());
    let (speed, ceiling) = (evidence.median(&case, mb_per_s)?, ceiling(survey, peak));
    let bounds: Vec<Bound> = evidence.turns(&case).iter().map(|one| one.row.bound).collect();
    let bound =
        bounds.iter().max_by_key(|one| bounds.iter().filter(|other| other == one).count())?;
    let latencies = evidence.latencies_with_stops(&case);
    Some(Measurement {
        kind: load.kind,
        name: load.kind.name(),
        load: load.text(),
        shards: load.shards,
        partitions: load.total_partitions(),
        direct: load.direct,
        mb_per_s: speed,
        records_per_s: evidence.median(&case, |row| Some(row.accepted.records_per_s))?,
        p50_ms: latencies.percentile_ms(0.5),
        p99_ms: latencies.percentile_ms(0.99),
        ceiling,
        limited_by: limited_by(load.kind, ceiling.map(|ceiling| speed / ceiling), *bound),
    })
}

impl Measurement {
    fn result(&self) -> String {
        match self.kind {
            Kind::Single => format!("{}/{} ms", spoken(self.p50_ms), spoken(self.p99_ms)),
            Kind::Small if self.records_per_s >= 1e6 => {
                format!("{} M rec/s", spoken(self.records_per_s / 1e6))
            }
            Kind::Small => format!("{} k rec/s", spoken(self.records_per_s / 1e3)),
            _ => format!("{} MB/s", spoken(self.mb_per_s)),
        }
    }

    fn share(&self) -> Option<f64> {
        self.ceiling.filter(|_| self.kind != Kind::Single).map(|ceiling| self.mb_per_s / ceiling)
    }
}

impl<'a> Verdict<'a> {
    pub fn new(survey: &'a Survey<'a>, peaks: &'a Peaks) -> Verdict<'a> {
        let rows = peaks.rows.iter().filter_map(|peak| measurement(survey, peak)).collect();
        Verdict { survey, peaks, rows }
    }

    pub fn answer(&self) -> Answer {
        let machine = Sentence::new("Machine", format!("{}.", self.peaks.machine));
        let sentences = [self.headline(), self.by_shards(), self.drive(), self.above_ceilings()];
        let cases = self.survey.definition.ask.entrants.iter().map(|one| &one.case);
        let missing = metrics::missing(self.survey.evidence(), cases);
        let pictures = [self.shards_curve(), self.latency_curve(), self.bars()];
        Answer {
            sentences: sentences
                .into_iter()
                .flatten()
                .chain(self.others())
                .chain(missing)
                .chain([machine])
                .collect(),
            table: self.table(),
            asked: self.legend(),
            pictures: pictures.into_iter().flatten().collect(),
            method: vec![
                "A search raised shards, depth and request size until the throughput stopped \
                 rising. The loads that it found then ran in interleaved trials. A row is their \
                 median. A ceiling is the best trial of a program that only writes, reads or sends."
                    .into(),
            ],
            ..Answer::default()
        }
    }

    fn row(&self, kind: Kind) -> Option<&Measurement> {
        self.rows.iter().find(|row| row.kind == kind)
    }

    fn speed(&self, case: &Case) -> Option<f64> {
        self.survey.evidence().median(case, mb_per_s)
    }

    fn headline_text(&self) -> Option<String> {
        let row = self.row(Kind::Durable)?;
        let share = row.share().filter(|share| *share <= ABOVE_CEILING);
        let share = share.map(|share| format!(", {:.0} % of the drive", 100.0 * share));
        Some(format!("Durable appends reach {}{}", row.result(), share.unwrap_or_default()))
    }

    fn headline(&self) -> Option<Sentence> {
        let row = self.row(Kind::Durable)?;
        let flags = if row.direct { "--io direct" } else { "default flags" };
        let (shards, partitions) = (row.shards as usize, row.partitions as usize);
        let load = format!("{}, {}", counted(shards, "shard"), counted(partitions, "partition"));
        Some(Sentence::new(self.headline_text()?, format!("{load}, {flags}.")))
    }

    fn shard_points(&self) -> Vec<(f64, f64)> {
        let point = |(shards, case): &(u32, Case)| Some((f64::from(*shards), self.speed(case)?));
        self.peaks.by_shards.iter().filter_map(point).collect()
    }

    fn by_shards(&self) -> Option<Sentence> {
        let points = Some(self.shard_points()).filter(|points| points.len() > 1)?;
        let peak = points.iter().map(|point| point.1).fold(0.0, f64::max);
        let (knee, _) = points.iter().find(|point| point.1 >= ENOUGH * peak)?;
        let each: Vec<_> =
            points.iter().map(|(at, speed)| format!("{at}: {}", spoken(*speed))).collect();
        let knee = match *knee < points[points.len() - 1].0 {
            true => format!("more than {knee} gain little"),
            false => "it still rises".to_string(),
        };
        Some(Sentence::new("MB/s by shards", format!("{}; {knee}.", each.join(", "))))
    }

    fn drive(&self) -> Option<Sentence> {
        let part = |peak: &Peak| {
            let (value, method) =
                (spoken(ceiling(self.survey, peak)?), &peak.ceiling.as_ref()?.method);
            match peak.load.kind {
                Kind::Durable => {
                    Some(format!("O_DIRECT + RWF_DSYNC writes {value} MB/s ({method})"))
                }
                Kind::Single => Some(format!("one small write {value} ms (p50, {method})")),
                Kind::Cold => Some(format!("O_DIRECT reads {value} MB/s ({method})")),
                _ => None,
            }
        };
        let parts: Vec<String> = self.peaks.rows.iter().filter_map(part).collect();
        (!parts.is_empty())
            .then(|| Sentence::new("The drive alone", format!("{}.", parts.join(", "))))
    }

    fn above_ceilings(&self) -> Option<Sentence> {
        let above = self.rows.iter().filter(|row| row.share() > Some(ABOVE_CEILING));
        let names: Vec<&str> = above.map(|row| row.kind.title()).collect();
        let text =
            format!("{}. The hardware can do more than that ceiling shows.", names.join(", "));
        (!names.is_empty()).then(|| Sentence::new("Above the ceiling", text))
    }

    /// Lists the rows that `--rows` or `--ceilings` chose, if the table has none of them.
    fn others(&self) -> Option<Sentence> {
        let cases = crate::output::verbose::cases(self.survey.turns).into_iter();
        let text = |case: &Case| Some(format!("{} {} MB/s", case.name, spoken(self.speed(case)?)));
        let all: Vec<String> = cases.filter_map(text).collect();
        let is_wanted = self.rows.is_empty() && !all.is_empty();
        is_wanted.then(|| Sentence::new("Measured", format!("{}.", all.join(", "))))
    }

    fn table(&self) -> Table {
        let entry = |row: &Measurement| {
            let ceiling = row.ceiling.map_or("-".to_string(), spoken);
            let cells = [
                row.load.clone(),
                row.shards.to_string(),
                row.result(),
                ceiling,
                row.limited_by.into(),
            ];
            let cells = cells.map(|text| Value { text, fails: false }).to_vec();
            Entry { name: row.kind.title().into(), cells, ..Entry::default() }
        };
        let columns = ["size x depth", "shards", "ringlog", "ceiling", "limited by"];
        let columns = columns.map(|title| Column { title: title.into(), is_minor: false }).to_vec();
        let title = "ringlog beside the ceilings of this machine".into();
        Table { title, of: String::new(), columns, entries: self.rows.iter().map(entry).collect() }
    }

    fn legend(&self) -> String {
        let mut parts = Vec::new();
        if !self.rows.is_empty() {
            parts.push(format!(
                "Size x depth: of a request, and how many are in flight. Records of 1 KiB; small \
                 ones go to {SMALL_PARTITIONS} partitions. Latency is p50/p99."
            ));
        }
        let (evidence, case) = (self.survey.evidence(), self.peaks.rows[0].load.case());
        let speeds: Vec<f64> =
            evidence.turns(&case).iter().map(|one| one.row.rate() / 1e6).collect();
        if let Some(seconds) = evidence.median(&case, |row| Some(row.seconds)) {
            let low = speeds.iter().copied().fold(f64::MAX, f64::min);
            let high = speeds.iter().copied().fold(0.0, f64::max);
            parts.push(format!(
                "Medians of bursts: the first row had {} of {} s, from {} to {} MB/s.",
                speeds.len(),
                spoken(seconds),
                spoken(low),
                spoken(high)
            ));
        }
        if self.peaks.is_incomplete {
            parts
                .push("The search ran out of time, so peaks may be higher: raise --budget.".into());
        }
        parts.join(" ")
    }

    fn shards_curve(&self) -> Option<Picture> {
        let (points, row) = (self.shard_points(), self.row(Kind::Durable)?);
        let ends = [points.first()?.0, points.last()?.0];
        let drive = row.ceiling.map(|ceiling| Line {
            name: "drive".into(),
            points: ends.map(|shards| (shards, ceiling)).to_vec(),
            ..Line::default()
        });
        let ringlog = Line { name: "ringlog".into(), points, has_dots: true, stops_at: None };
        (ends[0] < ends[1]).then_some(Picture::Curves(Curves {
            name: "by-shards".into(),
            title: self.headline_text()?,
            spoken: self.by_shards()?.text,
            up: "durable appends, MB/s".into(),
            scale: Scale::Shards,
            lines: [ringlog].into_iter().chain(drive).collect(),
            ..Curves::default()
        }))
    }

    fn latency_curve(&self) -> Option<Picture> {
        let (evidence, row) = (self.survey.evidence(), self.row(Kind::Small)?);
        let line = |(name, quantile): (&str, f64)| {
            let point = |case: &Case| {
                let rate = evidence.median(case, |row| Some(row.accepted.records_per_s))?;
                Some((rate, evidence.latencies_with_stops(case).percentile_ms(quantile)))
            };
            let points = self.peaks.by_depth.iter().filter_map(point).collect();
            Line { name: name.into(), points, has_dots: true, stops_at: None }
        };
        let title = format!(
            "Small durable appends reach {} records/s at a p99 of {} ms",
            spoken(row.records_per_s),
            spoken(row.p99_ms)
        );
        Some(Picture::Curves(Curves {
            name: "latency-by-throughput".into(),
            spoken: title.clone(),
            title,
            note: format!(
                "1 KiB over {SMALL_PARTITIONS} partitions; closed loops of rising depth."
            ),
            up: "milliseconds until the ack".into(),
            scale: Scale::Rates,
            lines: [("p99", 0.99), ("p50", 0.5)].map(line).to_vec(),
            ..Curves::default()
        }))
    }

    fn bars(&self) -> Option<Picture> {
        let bar = |name: String, value: f64, is_bound| Bar {
            name,
            value,
            text: format!("{} MB/s", spoken(value)),
            is_bound,
            ..Bar::default()
        };
        let pair = |row: &Measurement| {
            let ceiling = row.ceiling.zip(row.kind.ceiling_name());
            let ceiling = ceiling.map(|(value, name)| bar(name.into(), value, true));
            [bar(row.kind.title().into(), row.mb_per_s, false)].into_iter().chain(ceiling)
        };
        Some(Picture::Bars(Bars {
            title: self.headline_text()?,
            note: "Outlined bars are ceilings.".into(),
            of: "load".into(),
            unit: "MB/s".into(),
            bars: self.rows.iter().filter(|row| row.kind != Kind::Single).flat_map(pair).collect(),
        }))
    }
}
