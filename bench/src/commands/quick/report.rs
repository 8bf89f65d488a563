//! The report of `quick`: the drive's ceilings, ringlog's peaks, and their bottlenecks.

use serde::Serialize;

use super::loads::{PeakKind, SMALL_PARTITIONS};
use super::peaks::{Peak, Peaks, score};
use crate::commands::{RunResults, values};
use crate::harness::workload::{Case, Workload};
use crate::metrics::row::{Bottleneck, TrialRow};
use crate::output::terminal;
use crate::report::data::{CPU_TIME, DataTable, Estimate, P50, P99, Quantity, Subject, THROUGHPUT};
use crate::report::{
    AxisScale, Bar, BarChart, Chart, ChartLine, LineChart, ReportTable, RunReport, Sentence,
    TableCell, TableColumn, TableRow,
};
use crate::text::{counted, duration, rounded};
use crate::trials::Trial;
use crate::trials::metric::Metric;
use crate::trials::search::SEARCH_BLOCK;

/// A row at this share of its ceiling is limited by it.
const AT_CEILING: f64 = 0.85;
/// A row beyond this share of its ceiling shows that the ceiling is too low, and not just noise.
const ABOVE_CEILING: f64 = 1.1;
/// Fewer shards, or the default flags, are enough if they reach this share of the peak.
const ENOUGH: f64 = 0.93;

const CEILING: Quantity = Quantity { metric: "ceiling", unit: "MB/s" };
const CEILING_P50: Quantity = Quantity { metric: "ceiling's p50", unit: "ms" };
const SHARE: Quantity = Quantity { metric: "share of the ceiling", unit: "x" };

const METHOD: &str = "A search raised shards, depth and request size until the throughput stopped \
    rising. The loads that it found then ran in interleaved trials, with records of 1 KiB. A row \
    is their median, and includes the write-back that its acks did not wait for. A ceiling is the \
    median of a program that only writes, reads or sends, in the same blocks of trials. Like a \
    log, it writes new blocks. A share's range has the ratios within each block. Size x depth is \
    that of a request, and the number in flight.";

/// A row of the table, and of the JSON's `details.peaks`.
#[derive(Clone, Debug, Serialize)]
pub struct Measurement {
    #[serde(skip)]
    kind: PeakKind,
    name: &'static str,
    load: String,
    shards: u32,
    partitions: u32,
    direct: bool,
    /// The rates include the write-back that the acks have not waited for.
    mb_per_s: f64,
    acked_mb_per_s: f64,
    records_per_s: f64,
    p50_ms: f64,
    p99_ms: f64,
    /// The server's CPU time.
    cpu_s_per_gb: Option<f64>,
    /// In MB/s, or the p50 in milliseconds for a single append.
    ceiling: Option<f64>,
    /// The ratio to the ceiling, with the range of those within each block, and their number.
    share: Option<Estimate>,
    pairs: usize,
    limited_by: &'static str,
}

pub(super) struct PeakReport<'a> {
    run: &'a RunResults<'a>,
    peaks: &'a Peaks,
    pub rows: Vec<Measurement>,
}

fn mb_per_s(row: &TrialRow) -> Option<f64> {
    Some(row.sustained().bytes_per_s / 1e6)
}

/// All trials that show a row's ceiling. For throughput that is any load on all drives alone.
fn ceiling_rows<'a>(run: &RunResults<'a>, peak: &Peak) -> Vec<&'a TrialRow> {
    let own = peak.ceiling.as_ref().map(|one| &one.case.workload);
    let counts = |other: &Workload| match (peak.load.kind, own, other) {
        (PeakKind::Single | PeakKind::Cached, ..) => own == Some(other),
        (_, Some(Workload::Ceiling(own)), Workload::Ceiling(other)) => {
            own.of == other.of && other.only_dir.is_none()
        }
        _ => false,
    };
    let all = run.searched.iter().chain(run.trials).filter(|it| counts(&it.case.workload));
    all.map(|it| &it.row).filter(|row| row.is_valid()).collect()
}

/// The median over the blocks, each with its best trial. The search's short trials count only if
/// there are no others.
fn ceiling(run: &RunResults<'_>, peak: &Peak) -> Option<f64> {
    let (mut rows, kind) = (ceiling_rows(run, peak), peak.load.kind);
    let has_blocks = rows.iter().any(|row| row.block != SEARCH_BLOCK);
    rows.retain(|row| row.block != SEARCH_BLOCK || !has_blocks);
    rows.sort_by(|a, b| a.block.cmp(&b.block).then(score(kind, b).total_cmp(&score(kind, a))));
    rows.dedup_by_key(|row| row.block);
    let value = |row: &TrialRow| {
        if kind == PeakKind::Single { Some(Metric::P50.of(row)? / 1e3) } else { mb_per_s(row) }
    };
    Some(Estimate::median(rows.into_iter().filter_map(value))?.value)
}

/// Divides each trial of a row by the best ceiling of its block, because a drive's speed changes.
fn shares(run: &RunResults<'_>, peak: &Peak) -> Vec<f64> {
    let ceilings = ceiling_rows(run, peak);
    let share = |Trial { row, .. }: &Trial| {
        let same = ceilings.iter().filter(|ceiling| ceiling.block == row.block);
        Some(row.sustained().bytes_per_s / same.map(|it| it.rate()).reduce(f64::max)?)
    };
    let own = run.trial_set().valid(&peak.load.case());
    own.into_iter().filter(|_| peak.load.kind != PeakKind::Single).filter_map(share).collect()
}

/// `share` is that of the ceiling, and `bound` the resource that most trials saturated. A drive
/// that is always busy proves nothing, so its traffic is compared with what it does alone.
fn limited_by(
    run: &RunResults<'_>,
    peak: &Peak,
    share: Option<f64>,
    bound: Bottleneck,
) -> &'static str {
    let kind = peak.load.kind;
    let traffic = |row: &TrialRow| {
        let bytes = if kind.is_read() { row.device_read } else { row.device_written };
        Some(bytes? as f64 / row.seconds)
    };
    let own = run.trial_set().median(&peak.load.case(), traffic);
    let alone = run.trial_set().median(&peak.load.at_own_depth(), traffic);
    let is_at_drive = own.zip(alone).is_some_and(|(own, alone)| own >= AT_CEILING * alone);
    match (kind, bound) {
        (PeakKind::Single, _) => "drive + RTT",
        _ if !run.trial_set().keeps_drive_pace(&peak.load.case()) => "write-back",
        (PeakKind::Cached, _) if share >= Some(AT_CEILING) => "loopback",
        _ if share >= Some(AT_CEILING) => "drive",
        (_, Bottleneck::ServerCpu) => "shard CPU",
        (_, Bottleneck::ClientCpu) => "load CPU",
        (PeakKind::Os, Bottleneck::Device) => "write-back",
        _ if is_at_drive => "drive at depth",
        _ => "unknown",
    }
}

fn measurement(run: &RunResults<'_>, peak: &Peak) -> Option<Measurement> {
    let (trial_set, load, case) = (run.trial_set(), peak.load, peak.load.case());
    let (speed, ceiling) = (trial_set.median(&case, mb_per_s)?, ceiling(run, peak));
    let bound = values::bottleneck(trial_set, &case)?;
    let (latencies, shares) = (trial_set.latencies_with_stalls(&case), shares(run, peak));
    let share = ceiling.filter(|_| !shares.is_empty());
    let share = share.map(|ceiling| Estimate::new(speed / ceiling, shares.iter().copied()));
    Some(Measurement {
        kind: load.kind,
        name: load.kind.name(),
        load: load.text(),
        shards: load.shards,
        partitions: load.total_partitions(),
        direct: load.kind == PeakKind::Direct,
        mb_per_s: speed,
        acked_mb_per_s: trial_set.median(&case, |row| Some(row.rate() / 1e6))?,
        records_per_s: trial_set.median(&case, |row| Some(row.sustained().records_per_s))?,
        p50_ms: latencies.percentile_ms(0.5),
        p99_ms: latencies.percentile_ms(0.99),
        cpu_s_per_gb: trial_set.median(&case, |row| row.cpu_s_per_gb.server),
        ceiling,
        share,
        pairs: shares.len(),
        limited_by: limited_by(run, peak, share.map(|share| share.value), bound),
    })
}

impl Measurement {
    fn result(&self) -> String {
        match self.kind {
            PeakKind::Single => format!("{} ms p50", rounded(self.p50_ms)),
            PeakKind::Small if self.records_per_s >= 1e6 => {
                format!("{} M rec/s", rounded(self.records_per_s / 1e6))
            }
            PeakKind::Small => format!("{} k rec/s", rounded(self.records_per_s / 1e3)),
            _ => format!("{} MB/s", rounded(self.mb_per_s)),
        }
    }

    fn is_above_ceiling(&self) -> bool {
        self.share.is_some_and(|share| share.value > ABOVE_CEILING)
    }

    fn add_to(&self, data: &mut DataTable, speeds: Vec<f64>) {
        let subject = Subject::new(self.kind.title(), None);
        data.add(&subject, THROUGHPUT, Some(Estimate::new(self.mb_per_s, speeds)));
        data.add(&subject, P50, Some(self.p50_ms));
        data.add(&subject, P99, Some(self.p99_ms));
        data.add(&subject, CPU_TIME, self.cpu_s_per_gb);
        data.add(
            &subject,
            if self.kind == PeakKind::Single { CEILING_P50 } else { CEILING },
            self.ceiling,
        );
        data.add(&subject, SHARE, self.share);
    }
}

impl<'a> PeakReport<'a> {
    pub fn new(run: &'a RunResults<'a>, peaks: &'a Peaks) -> Self {
        let rows = peaks.rows.iter().filter_map(|peak| measurement(run, peak)).collect();
        Self { run, peaks, rows }
    }

    pub fn build(&self) -> RunReport {
        let machine = Sentence::new("Machine", format!("{}.", self.peaks.machine));
        let sentences = [self.headline(), self.small_appends(), self.reads(), self.others()];
        // The table has the ceilings of its rows, so their loads are left to the method.
        let drive = self.drive();
        let notes = [
            drive.clone().filter(|_| self.rows.is_empty()),
            self.each_drive(),
            self.above_ceilings(),
            self.by_shards(),
            self.cpu_time(),
            Some(machine),
        ];
        let cases = self.run.experiment.plan.cases.iter().map(|one| &one.case);
        let missing = values::missing(self.run.trial_set(), cases);
        let charts = [self.shards_curve(), self.latency_curve(), self.bars()];
        RunReport {
            sentences: sentences.into_iter().flatten().chain(missing).collect(),
            notes: notes.into_iter().flatten().collect(),
            table: self.table(),
            asked: self.legend(),
            charts: charts.into_iter().flatten().collect(),
            method: [METHOD.into()].into_iter().chain(drive.as_ref().map(terminal::line)).collect(),
            data: self.data(),
            ..RunReport::default()
        }
    }

    fn data(&self) -> DataTable {
        let mut data = DataTable::default();
        for row in &self.rows {
            let trials =
                self.run.trial_set().valid(&self.peaks.rows[row.kind as usize].load.case());
            row.add_to(&mut data, trials.iter().filter_map(|it| mb_per_s(&it.row)).collect());
        }
        data
    }

    fn row(&self, kind: PeakKind) -> Option<&Measurement> {
        self.rows.iter().find(|row| row.kind == kind)
    }

    fn speed(&self, case: &Case) -> Option<f64> {
        self.run.trial_set().median(case, mb_per_s)
    }

    /// The buffered durable appends, unless the direct ones are clearly faster.
    fn fastest(&self) -> Option<&Measurement> {
        let rows = [PeakKind::Direct, PeakKind::Durable].into_iter().filter_map(|it| self.row(it));
        let score = |it: &Measurement| it.mb_per_s * if it.direct { ENOUGH } else { 1.0 };
        rows.max_by(|a, b| score(a).total_cmp(&score(b)))
    }

    /// The flags with which `soak` runs the headline's load.
    pub fn soak_flags(&self) -> Option<String> {
        let row = self.fastest()?;
        Some(self.peaks.rows[row.kind as usize].load.soak_flags())
    }

    fn headline_text(&self) -> Option<String> {
        let row = self.fastest()?;
        let share = row.share.filter(|_| !row.is_above_ceiling()).map(|share| {
            let text = share.text(|it| format!("{:.0}", 100.0 * it), "% of the drive");
            format!(", {text}{}", if row.pairs == 1 { " in one pair of trials" } else { "" })
        });
        Some(format!("Durable appends reach {}{}", row.result(), share.unwrap_or_default()))
    }

    fn headline(&self) -> Option<Sentence> {
        let row = self.fastest()?;
        let flags = if row.direct { "--io direct" } else { "the default flags" };
        let (shards, partitions) = (row.shards as usize, row.partitions as usize);
        let load = format!("{}, {}", counted(shards, "shard"), counted(partitions, "partition"));
        Some(Sentence::new(self.headline_text()?, format!("that takes {load} and {flags}.")))
    }

    fn small_appends(&self) -> Option<Sentence> {
        let rate = rounded(self.row(PeakKind::Small)?.records_per_s);
        let alone = self.row(PeakKind::Single).map(|it| rounded(it.p50_ms));
        let alone = alone.map_or(String::new(), |ms| format!(", and one alone takes {ms} ms"));
        Some(Sentence::new(format!("Single records of 1 KiB reach {rate}/s{alone}"), ""))
    }

    fn reads(&self) -> Option<Sentence> {
        let [hot, cold] = [PeakKind::Cached, PeakKind::Cold].map(|it| self.row(it));
        let (hot, cold) = (hot?.result(), cold?.result());
        let alone = self.speed(&self.peaks.rows[PeakKind::Cold as usize].load.at_own_depth());
        let alone = alone.map(|it| format!("at that depth the drive alone reads {}.", rounded(it)));
        let lead = format!("Reads reach {hot} from the page cache, and {cold} cold");
        Some(Sentence::new(lead, alone.unwrap_or_default()))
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
            points.iter().map(|(at, speed)| format!("{at}: {}", rounded(*speed))).collect();
        let knee = if *knee < points[points.len() - 1].0 {
            format!("more than {knee} gain little")
        } else {
            "it still rises".to_string()
        };
        let flags = if self.peaks.is_curve_direct { " with --io direct" } else { "" };
        Some(Sentence::new("MB/s by shards", format!("{}{flags}; {knee}.", each.join(", "))))
    }

    fn cpu_time(&self) -> Option<Sentence> {
        let part = |row: &Measurement| {
            let name = row.name.strip_prefix("peak ").filter(|_| row.kind != PeakKind::Os)?;
            Some(format!("{name} {}", rounded(row.cpu_s_per_gb?)))
        };
        let parts: Vec<String> = self.rows.iter().filter_map(part).collect();
        (!parts.is_empty()).then(|| Sentence::new("CPU s/GB", format!("{}.", parts.join(", "))))
    }

    fn drive(&self) -> Option<Sentence> {
        let part = |peak: &Peak| {
            let (value, method) =
                (rounded(ceiling(self.run, peak)?), &peak.ceiling.as_ref()?.method);
            match peak.load.kind {
                PeakKind::Durable => Some(format!(
                    "O_DIRECT + RWF_DSYNC writes {value} MB/s to new blocks ({method})"
                )),
                PeakKind::Single => Some(format!("one small write {value} ms (p50, {method})")),
                PeakKind::Cold => Some(format!("O_DIRECT reads {value} MB/s ({method})")),
                _ => None,
            }
        };
        let parts: Vec<String> = self.peaks.rows.iter().filter_map(part).collect();
        let commit = self.peaks.commit.map(|method| format!(" A journal commit is {method}."));
        let text = format!("{}.{}", parts.join(", "), commit.unwrap_or_default());
        (!parts.is_empty()).then(|| Sentence::new("The drive alone", text))
    }

    fn each_drive(&self) -> Option<Sentence> {
        let [writes, reads] = [PeakKind::Durable, PeakKind::Cold]
            .map(|it| self.peaks.rows[it as usize].load.by_dir());
        let speed = |case| self.speed(case).map_or("-".into(), rounded);
        let part = |(name, (write, read))| format!("{name} {}/{}", speed(write), speed(read));
        let parts: Vec<String> =
            self.peaks.devices.iter().zip(writes.iter().zip(&reads)).map(part).collect();
        let lead = "Each directory alone, in the order of --dir, MB/s written/read";
        (!parts.is_empty()).then(|| Sentence::new(lead, format!("{}.", parts.join(", "))))
    }

    fn above_ceilings(&self) -> Option<Sentence> {
        let above = self.rows.iter().filter(|row| row.is_above_ceiling());
        let names: Vec<&str> = above.map(|row| row.kind.title()).collect();
        let text = format!("{}.", names.join(", "));
        (!names.is_empty()).then(|| Sentence::new("Above a ceiling that is too low", text))
    }

    /// Lists the rows that `--rows` or `--ceilings` chose, if the table has none of them.
    fn others(&self) -> Option<Sentence> {
        let cases = crate::output::verbose::cases(self.run.trials).into_iter();
        let text = |case: &Case| Some(format!("{} {} MB/s", case.name, rounded(self.speed(case)?)));
        let all: Vec<String> = cases.filter_map(text).collect();
        let is_wanted = self.rows.is_empty() && !all.is_empty();
        is_wanted.then(|| Sentence::new("Measured", format!("{}.", all.join(", "))))
    }

    fn table(&self) -> ReportTable {
        let entry = |row: &Measurement| {
            let ceiling = row.ceiling.map_or("-".to_string(), rounded);
            let cells = [
                row.load.clone(),
                row.shards.to_string(),
                row.result(),
                ceiling,
                row.limited_by.into(),
            ];
            let cells = cells.map(TableCell::new).to_vec();
            TableRow::new(row.kind.title(), cells)
        };
        let columns = ["size x depth", "shards", "ringlog", "ceiling", "limited by"];
        let mut columns = columns.map(TableColumn::new).to_vec();
        columns[..2].iter_mut().for_each(|column| column.is_minor = true);
        let title = "ringlog beside the ceilings of this machine".into();
        ReportTable {
            title,
            of: "load".into(),
            columns,
            entries: self.rows.iter().map(entry).collect(),
        }
    }

    fn legend(&self) -> String {
        let mut parts = Vec::new();
        if !self.rows.is_empty() {
            let seconds = duration(self.run.experiment.plan.cases[0].span.seconds);
            parts.push(format!(
                "Medians of bursts of {seconds}, with their write-back; small appends go to \
                 {SMALL_PARTITIONS} partitions."
            ));
        }
        if self.peaks.is_incomplete {
            parts.push("The search ended early, so a longer run may find higher peaks.".into());
        }
        parts.join(" ")
    }

    fn shards_curve(&self) -> Option<Chart> {
        let (points, row) = (self.shard_points(), self.fastest()?);
        let ends = [points.first()?.0, points.last()?.0];
        let drive = row
            .ceiling
            .map(|ceiling| ChartLine::new("drive", ends.map(|shards| (shards, ceiling)).to_vec()));
        let ringlog = ChartLine { name: "ringlog".into(), points, has_dots: true, stops_at: None };
        (ends[0] < ends[1]).then_some(Chart::Curves(LineChart {
            name: "by-shards".into(),
            title: self.headline_text()?,
            spoken: self.by_shards()?.text,
            up: "durable appends, MB/s".into(),
            scale: AxisScale::Shards,
            lines: [ringlog].into_iter().chain(drive).collect(),
            ..LineChart::default()
        }))
    }

    fn latency_curve(&self) -> Option<Chart> {
        let (trial_set, row) = (self.run.trial_set(), self.row(PeakKind::Small)?);
        let line = |(name, quantile): (&str, f64)| {
            let point = |case: &Case| {
                let rate = trial_set.median(case, |row| Some(row.accepted.records_per_s))?;
                Some((rate, trial_set.latencies_with_stalls(case).percentile_ms(quantile)))
            };
            let points = self.peaks.by_depth.iter().filter_map(point).collect();
            ChartLine { name: name.into(), points, has_dots: true, stops_at: None }
        };
        let title = format!(
            "Small durable appends reach {} records/s at a p99 of {} ms",
            rounded(row.records_per_s),
            rounded(row.p99_ms)
        );
        Some(Chart::Curves(LineChart {
            name: "latency-by-throughput".into(),
            spoken: title.clone(),
            title,
            note: format!(
                "1 KiB over {SMALL_PARTITIONS} partitions; closed loops of rising depth."
            ),
            up: "milliseconds until the ack".into(),
            scale: AxisScale::Rates,
            lines: [("p99", 0.99), ("p50", 0.5)].map(line).to_vec(),
            ..LineChart::default()
        }))
    }

    fn bars(&self) -> Option<Chart> {
        let bar = |name: String, value: f64, is_bound| Bar {
            name,
            value,
            text: format!("{} MB/s", rounded(value)),
            is_bound,
            ..Bar::default()
        };
        let pair = |row: &Measurement| {
            let ceiling = row.ceiling.zip(row.kind.ceiling_name());
            let ceiling = ceiling.map(|(value, name)| bar(name.into(), value, true));
            [bar(row.kind.title().into(), row.mb_per_s, false)].into_iter().chain(ceiling)
        };
        Some(Chart::Bars(BarChart {
            title: self.headline_text()?,
            note: "Outlined bars are ceilings.".into(),
            of: "load".into(),
            unit: "MB/s".into(),
            bars: self
                .rows
                .iter()
                .filter(|row| row.kind != PeakKind::Single)
                .flat_map(pair)
                .collect(),
        }))
    }
}
