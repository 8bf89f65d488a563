//! The report of `hotcold`: sentences, a table and charts.

use super::Rows;
use super::remote::COMPARISONS;
use crate::commands::RunResults;
use crate::commands::values::{
    INCONCLUSIVE_LEGEND, METHOD, RowPair, bars, bottleneck, cell, is_overloaded, latency_chart,
    missing, value,
};
use crate::harness::workload::{Case, Workload};
use crate::metrics::row::Bottleneck;
use crate::report::ratio::{Comparison, Ratio};
use crate::report::{
    Chart, LineChart, ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow,
};
use crate::stats::ratio::Certainty;
use crate::text::{counted, factor, precise, size};
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

/// The live consumer without a reader beside it.
const ALONE: &str = "live";

/// A line of the table: where records come from, and the rows that measure it.
struct Source {
    name: &'static str,
    fetch: &'static str,
    /// This row exists only with `--remote`.
    seek: Option<&'static str>,
    live: &'static str,
    behind: Option<&'static str>,
}

const MEMORY: Source = Source {
    name: "hot",
    fetch: "hot",
    seek: Some("seek, hot"),
    live: "live, hot reader",
    behind: Some("behind, hot"),
};
const CACHED: Source = Source {
    name: "cold",
    fetch: "cold",
    seek: Some("seek, cold"),
    live: "live, cold reader",
    behind: Some("behind, cold"),
};
const DONTCACHE: Source = Source {
    name: "cold, dontcache",
    fetch: "cold, dontcache",
    seek: None,
    live: "live, dontcache",
    behind: None,
};
const STORE: Source = Source {
    name: "remote",
    fetch: "remote",
    seek: Some("seek, remote"),
    live: "live, remote reader",
    behind: Some("behind, remote"),
};

pub(super) struct HotColdResults<'a> {
    pub run: &'a RunResults<'a>,
    pub trials: TrialSet<'a>,
    pub rows: &'a Rows,
}

/// Follows a finding with the ratio of cold to hot, unless that is inconclusive.
fn with_ratio(lead: String, ratio: Option<Ratio>) -> Sentence {
    let text = |it: Ratio| format!("cold has {} of hot.", it.phrase());
    Sentence::new(lead, ratio.filter(Ratio::is_conclusive).map(text).unwrap_or_default())
}

impl HotColdResults<'_> {
    pub fn build(&self) -> RunReport {
        let is_direct = self.case(MEMORY.fetch).workload.target().is_some_and(|it| it.is_direct());
        let findings = if is_direct {
            let text = "it bypasses the page cache, so the row 'hot' reads from the disk whatever \
                        the block cache lacks, and --cold-reads has no effect.";
            [Some(Sentence::new("With --io direct no row is proven hot", text)), None, None]
        } else {
            [self.cost(), self.interference(), self.catching_up()]
        };
        let mut sentences: Vec<Sentence> = findings.into_iter().flatten().collect();
        if self.value(CACHED.fetch, Metric::Throughput).is_none() {
            sentences
                .insert(0, Sentence::new("The throughput of cold reads could not be measured", ""));
        }
        sentences.extend(missing(self.trials, self.cases()));
        let command = "ringlog serve --data-dir DIR --cold-reads dontcache";
        let advice = Sentence::new("'dontcache' was better than the default", command);
        RunReport {
            asked: format!(
                "{} Records of 1 KiB. Live: a consumer of 10,000/s beside that reader; the hot \
                 one is then held to the speed of the cold one. {INCONCLUSIVE_LEGEND}",
                self.shape()
            ),
            sentences,
            notes: self.rows.bucket.iter().flat_map(|_| self.remote()).collect(),
            table: self.table(),
            next: self.is_dontcache_better().then_some(advice).into_iter().collect(),
            charts: self.charts(),
            method: self.method(),
            ..RunReport::default()
        }
    }

    fn cases(&self) -> impl Iterator<Item = &Case> {
        self.run.experiment.plan.cases.iter().map(|planned| &planned.case)
    }

    fn case(&self, row: &str) -> &Case {
        self.run.experiment.plan.case(row).expect("rows are asked for by names of our own")
    }

    /// The old records that a row reads. `--max-write` may have cut its log.
    fn old_bytes(&self, row: &str) -> String {
        let bytes = match &self.case(row).workload {
            Workload::Fetch(fetch) => fetch.log,
            Workload::Endtoend(live) => live.behind.unwrap_or(live.log),
            _ => 0,
        };
        size(bytes.min(self.run.log_bytes_max.unwrap_or(bytes)))
    }

    fn shape(&self) -> String {
        let Rows { readers, partitions, .. } = *self.rows;
        let (readers, log) = (counted(readers as usize, "reader"), self.old_bytes(CACHED.fetch));
        format!("{readers} of {log} in {}.", counted(partitions as usize, "partition"))
    }

    fn method(&self) -> Vec<String> {
        let (behind, has_remote) = (self.old_bytes("behind, cold"), self.rows.bucket.is_some());
        let local = format!(
            "A cold trial counts only if none of the log was in this kernel's page cache before, \
             and the device read it. The cold readers beside the live consumer have no rate \
             limit. Consumers that catch up have missed {behind}."
        );
        let remote = "A remote trial counts only if a restart had emptied the chunk cache, and \
                      downloads covered 90 % of the bytes served. The time to the first record is \
                      that of one fetch of 1 MiB after a seek.";
        let interval = |(row, baseline, metric): &(Case, Case, Metric)| {
            let ratio = self.ratio(&row.name, &baseline.name, *metric)?;
            let (row, baseline, mark) = (&row.name, &baseline.name, ratio.mark());
            Some(format!("'{row}' has {mark} of '{baseline}' ({}).", ratio.confidence()))
        };
        let intervals: Vec<_> =
            self.run.experiment.plan.pairs.iter().filter_map(interval).collect();
        [METHOD.into(), intervals.join(" "), local]
            .into_iter()
            .chain(has_remote.then(|| remote.into()))
            .collect()
    }

    fn sources(&self) -> impl Iterator<Item = Source> {
        [MEMORY, CACHED, DONTCACHE].into_iter().chain(self.rows.bucket.is_some().then_some(STORE))
    }

    fn value(&self, row: &str, metric: Metric) -> Option<f64> {
        value(self.trials, self.case(row), metric)
    }

    fn ratio(&self, row: &str, baseline: &str, metric: Metric) -> Option<Ratio> {
        let (row, baseline) = (self.case(row), self.case(baseline));
        let comparisons = self.run.experiment.plan.comparisons(row, baseline, metric);
        RowPair { row, baseline, comparisons }.ratio(self.trials, metric)
    }

    /// One sentence for each comparison with a remote row, and one on the download amplification.
    fn remote(&self) -> impl Iterator<Item = Sentence> {
        let compared = COMPARISONS.into_iter().filter_map(|it| {
            let comparison = Comparison::of(self.ratio(it.row, it.baseline, it.metric))?;
            let [row, baseline] = it.subjects;
            Some(Sentence::new(comparison.headline(row, baseline), comparison.evidence()))
        });
        let amplification = self
            .trials
            .median(self.case(STORE.fetch), |row| Some(row.downloaded? as f64 / row.bytes as f64));
        compared.chain(amplification.map(|times| {
            let lead = format!("A sequential reader downloads {} the bytes served", factor(times));
            Sentence::new(lead, "chunks, chunk tables and prefetches together.")
        }))
    }

    /// A ratio to hot reads that their client has limited would flatter the cold ones.
    fn cost(&self) -> Option<Sentence> {
        let speed = self.ratio(CACHED.fetch, MEMORY.fetch, Metric::Throughput)?;
        let (cold, hot) = (precise(speed.value), precise(speed.baseline));
        let lead = format!("Cold reads reach {cold} MB/s, and hot ones {hot}");
        let limit = bottleneck(self.trials, self.case(MEMORY.fetch));
        Some(if limit == Some(Bottleneck::ClientCpu) {
            Sentence::new(lead, "the load's CPU limited the hot ones, so the server can do more.")
        } else {
            with_ratio(lead, Some(speed))
        })
    }

    /// Says what a cold reader does to the latency of a live consumer, beyond what any reader does.
    fn interference(&self) -> Option<Sentence> {
        let rows = [CACHED.live, MEMORY.live, ALONE];
        if rows.iter().any(|row| is_overloaded(self.trials, self.case(row))) {
            let text = "the live latencies show how long the queue grew.";
            return Some(Sentence::new("The server did not keep up with the live records", text));
        }
        // The hot reader is no control if the speed of the cold one could not be measured first.
        matches!(&self.case(MEMORY.live).workload, Workload::Endtoend(it) if it.pace.is_some())
            .then_some(())?;
        let [cold, hot, alone] = rows.map(|row| self.value(row, Metric::P50).map(precise));
        let lead = format!(
            "A live consumer has a p50 of {} ms beside a cold reader, {} beside an equally fast \
             hot one, and {} alone",
            cold?, hot?, alone?
        );
        Some(with_ratio(lead, self.ratio(CACHED.live, MEMORY.live, Metric::P50)))
    }

    fn catching_up(&self) -> Option<Sentence> {
        let time = self.ratio(CACHED.behind?, MEMORY.behind?, Metric::CatchingUp)?;
        let (cold, hot) = (precise(time.value), precise(time.baseline));
        let behind = self.old_bytes(CACHED.behind?);
        let lead = format!("A consumer {behind} behind catches up in {cold} s cold, and {hot} hot");
        Some(with_ratio(lead, Some(time)))
    }

    /// Compares `dontcache` with the default. Returns `None` unless both have all their values.
    fn settings(&self) -> Option<[Ratio; 2]> {
        Some([
            self.ratio(DONTCACHE.fetch, CACHED.fetch, Metric::Throughput)?,
            self.ratio(DONTCACHE.live, CACHED.live, Metric::P99)?,
        ])
    }

    /// True if `dontcache` is significantly better by one metric, and not so worse by the other.
    fn is_dontcache_better(&self) -> bool {
        let ratios = self.settings().into_iter().flatten();
        let sure: Vec<Ratio> = ratios.filter(|it| it.certainty() == Certainty::Sure).collect();
        !sure.is_empty() && sure.iter().all(Ratio::is_better)
    }

    fn table(&self) -> ReportTable {
        let has_remote = self.rows.bucket.is_some();
        let latencies = |row| [Metric::P50, Metric::P99].map(|it| cell(self.value(row, it)));
        let entry = |source: Source| {
            let limit = match bottleneck(self.trials, self.case(source.fetch)) {
                None => "-",
                Some(Bottleneck::ServerCpu) => "shard CPU",
                Some(Bottleneck::ClientCpu) => "load CPU",
                Some(_) if source.name.starts_with("cold") => "drive + RTT",
                Some(_) => "round trips",
            };
            let mut cells = vec![cell(self.value(source.fetch, Metric::Throughput))];
            cells.push(TableCell::new(limit));
            cells.extend(latencies(source.live));
            cells.push(cell(source.behind.and_then(|row| self.value(row, Metric::CatchingUp))));
            let seek = source.seek.filter(|_| has_remote);
            let seek = seek.and_then(|row| self.value(row, Metric::FirstRecord));
            cells.extend(has_remote.then(|| cell(seek)));
            let remark = match source.name {
                _ if limit == "-" => Some("not measured".to_string()),
                "cold" => (self.ratio(CACHED.live, MEMORY.live, Metric::P50))
                    .map(|it| format!("{} of 'hot'", it.mark())),
                "cold, dontcache" => (self.settings().and_then(Comparison::of))
                    .map(|it| format!("{} of 'cold'", it.mark())),
                _ => None,
            };
            TableRow { remark: remark.unwrap_or_default(), ..TableRow::new(source.name, cells) }
        };
        let columns = ["MB/s", "limited by", "live p50, ms", "p99, ms", "catch-up, s"].into_iter();
        let columns = columns.chain(has_remote.then_some("first record, ms"));
        let columns: Vec<TableColumn> = columns.map(TableColumn::new).collect();
        let mut alone = vec![cell(None); columns.len()];
        alone.splice(2..4, latencies(ALONE));
        ReportTable {
            title: "Reads by their source, and a live consumer beside them".into(),
            of: "reads".into(),
            columns,
            entries: self.sources().map(entry).chain([TableRow::new("no reader", alone)]).collect(),
        }
    }

    fn charts(&self) -> Vec<Chart> {
        let bar = |source: Source| (source.name.to_string(), self.case(source.fetch));
        let sources: Vec<_> = self.sources().map(bar).collect();
        let mut all = Vec::new();
        if let Some(mut speed) = bars(self.trials, Metric::Throughput, &sources) {
            speed.title = "Fetch throughput by the source of the records".into();
            speed.note = self.shape();
            all.push(Chart::Bars(speed));
        }
        let remote =
            [STORE.live, "live, uploads"].into_iter().filter(|_| self.rows.bucket.is_some());
        let live = [CACHED.live, MEMORY.live, ALONE, DONTCACHE.live].into_iter().chain(remote);
        let live = live.map(|row| (row.into(), self.case(row)));
        all.push(Chart::Curves(LineChart {
            note: "10,000 records/s, ten per request; a cold reader has no rate limit.".into(),
            up: "milliseconds until the consumer has the record".into(),
            ..latency_chart(self.trials, "Latency of a live consumer by percentile", live)
        }));
        all
    }
}
