//! The report of `hotcold`: sentences, a table and charts.

use super::Rows;
use super::remote::COMPARISONS;
use crate::commands::values::{
    INCONCLUSIVE_LEGEND, METHOD, RowPair, bars, cell, is_overloaded, latency_chart, missing, value,
};
use crate::report::ratio::{Comparison, Ratio};
use crate::report::{Chart, LineChart, ReportTable, RunReport, Sentence, TableColumn, TableRow};
use crate::stats::ratio::Certainty;
use crate::text::{counted, factor, size};
use crate::trials::metric::Metric;
use crate::trials::scheduler::TrialPlan;
use crate::trials::trial_set::TrialSet;

/// A line of the table: where records come from, and the rows that measure it.
struct Source {
    name: &'static str,
    /// The value of `--cold-reads`; `None` for reads that are not from the disk.
    setting: Option<&'static str>,
    fetch: &'static str,
    /// This row exists only with `--remote`.
    seek: Option<&'static str>,
    live: &'static str,
    behind: Option<&'static str>,
}

const MEMORY: Source = Source {
    name: "hot",
    setting: None,
    fetch: "hot",
    seek: Some("seek, hot"),
    live: "live",
    behind: Some("behind, hot"),
};
const CACHED: Source = Source {
    name: "cold",
    setting: Some("cached"),
    fetch: "cold",
    seek: Some("seek, cold"),
    live: "live, cold reader",
    behind: Some("behind, cold"),
};
const DONTCACHE: Source = Source {
    name: "cold, dontcache",
    setting: Some("dontcache"),
    fetch: "cold, dontcache",
    seek: None,
    live: "live, dontcache",
    behind: None,
};
const STORE: Source = Source {
    name: "remote",
    setting: None,
    fetch: "remote",
    seek: Some("seek, remote"),
    live: "live, remote reader",
    behind: Some("behind, remote"),
};

pub(super) struct HotColdResults<'a> {
    pub trials: TrialSet<'a>,
    pub rows: &'a Rows,
    pub plan: &'a TrialPlan,
}

impl HotColdResults<'_> {
    pub fn build(&self) -> RunReport {
        let is_direct =
            self.rows.of(MEMORY.fetch).workload.target().is_some_and(|it| it.is_direct());
        let findings = if is_direct {
            let text = "it bypasses the page cache, so the row 'hot' reads from the disk whatever \
                        the block cache lacks, and --cold-reads has no effect.";
            let note = Sentence::new("With --io direct no row is proven hot", text);
            [Some(note), self.interference(), None]
        } else {
            [self.cost(), self.interference(), self.catching_up()]
        };
        let mut sentences: Vec<Sentence> = findings.into_iter().flatten().collect();
        if self.value(CACHED.fetch, Metric::Throughput).is_none() {
            sentences
                .insert(0, Sentence::new("The throughput of cold reads could not be measured", ""));
        }
        if self.rows.has_remote {
            sentences.extend(self.remote());
        }
        sentences.extend(missing(self.trials, &self.rows.cases));
        let best = self.best_setting().filter(|_| !is_direct);
        let command = |setting| {
            let command = format!("ringlog serve --data-dir DIR --cold-reads {setting}");
            Sentence::new("To use it ('cached' is the default)", command)
        };
        RunReport {
            asked: format!(
                "{} Records of 1 KiB; the live consumer gets 10,000/s. {INCONCLUSIVE_LEGEND}",
                self.shape()
            ),
            sentences,
            table: self.table(best),
            next: best.map(command).into_iter().collect(),
            charts: self.charts(),
            method: self.method(),
            ..RunReport::default()
        }
    }

    /// The bytes that a row has read in each trial. `--max-write` may have cut its log.
    fn bytes_read(&self, row: &str) -> u64 {
        self.trials.median(self.rows.of(row), |row| Some(row.bytes as f64)).unwrap_or(0.0) as u64
    }

    fn behind(&self) -> String {
        size(self.rows.behind.min(self.bytes_read(MEMORY.fetch)))
    }

    fn shape(&self) -> String {
        let Rows { readers, partitions, .. } = *self.rows;
        let (readers, log) =
            (counted(readers as usize, "reader"), size(self.bytes_read(MEMORY.fetch)));
        format!("{readers} of {log} in {}.", counted(partitions as usize, "partition"))
    }

    fn method(&self) -> Vec<String> {
        let (behind, has_remote) = (self.behind(), self.rows.has_remote);
        let local = format!(
            "A cold trial counts only if none of the log was in this kernel's page cache before, \
             and the device read it. The cold readers beside the live consumer have no rate \
             limit. Consumers that catch up have missed {behind}."
        );
        let remote = "A remote trial counts only if a restart had emptied the chunk cache, and \
                      downloads covered 90 % of the bytes served. The time to the first record is \
                      that of one fetch of 1 MiB after a seek.";
        [METHOD.into(), local].into_iter().chain(has_remote.then(|| remote.into())).collect()
    }

    fn sources(&self) -> impl Iterator<Item = Source> {
        [MEMORY, CACHED, DONTCACHE].into_iter().chain(self.rows.has_remote.then_some(STORE))
    }

    fn value(&self, row: &str, metric: Metric) -> Option<f64> {
        value(self.trials, self.rows.of(row), metric)
    }

    fn ratio(&self, row: &str, baseline: &str, metric: Metric) -> Option<Ratio> {
        let (row, baseline) = (self.rows.of(row), self.rows.of(baseline));
        let comparisons = self.plan.comparisons(row, baseline, metric);
        RowPair { row, baseline, comparisons }.ratio(self.trials, metric)
    }

    /// One sentence for each comparison with a remote row, and one on the download amplification.
    fn remote(&self) -> impl Iterator<Item = Sentence> {
        let compared = COMPARISONS.into_iter().filter_map(|it| {
            let comparison = Comparison::of(self.ratio(it.row, it.baseline, it.metric))?;
            let [row, baseline] = it.subjects;
            Some(Sentence::new(comparison.headline(row, baseline), comparison.evidence()))
        });
        let amplification = self.trials.median(self.rows.of(STORE.fetch), |row| {
            Some(row.downloaded? as f64 / row.bytes as f64)
        });
        compared.chain(amplification.map(|times| {
            let lead = format!("A sequential reader downloads {} the bytes served", factor(times));
            Sentence::new(lead, "chunks, chunk tables and prefetches together.")
        }))
    }

    /// Compares the throughput of cold reads with that of hot ones.
    fn cost(&self) -> Option<Sentence> {
        let speed = Comparison::of(self.ratio(CACHED.fetch, MEMORY.fetch, Metric::Throughput))?;
        let headline = speed.headline("A fetch from the disk", "one from the page cache");
        Some(Sentence::new(headline, speed.evidence()))
    }

    /// Says what a cold reader does to the latency of a live consumer.
    fn interference(&self) -> Option<Sentence> {
        if [MEMORY.live, CACHED.live]
            .iter()
            .any(|row| is_overloaded(self.trials, self.rows.of(row)))
        {
            let text = "the live latencies show how long the queue grew.";
            return Some(Sentence::new("The server did not keep up with the live records", text));
        }
        let ratio = |metric| self.ratio(CACHED.live, MEMORY.live, metric);
        let latency = Comparison::of([Metric::P50, Metric::P99].into_iter().filter_map(ratio))?;
        let headline =
            latency.headline("A live consumer beside a cold reader", "one that is alone");
        Some(Sentence::new(headline, latency.evidence()))
    }

    fn catching_up(&self) -> Option<Sentence> {
        let time = Comparison::of(self.ratio(CACHED.behind?, MEMORY.behind?, Metric::CatchingUp))?;
        let behind = format!("A consumer {} behind on the disk", self.behind());
        Some(Sentence::new(time.headline(&behind, "one in the page cache"), time.evidence()))
    }

    /// Compares `dontcache` with the default. Returns `None` unless both have all their values.
    fn settings(&self) -> Option<[Ratio; 2]> {
        Some([
            self.ratio(DONTCACHE.fetch, CACHED.fetch, Metric::Throughput)?,
            self.ratio(DONTCACHE.live, CACHED.live, Metric::P99)?,
        ])
    }

    /// The value of `--cold-reads` to recommend: the default, unless `dontcache` is significantly
    /// better by one metric and not significantly worse by the other.
    fn best_setting(&self) -> Option<&'static str> {
        let ratios = self.settings()?;
        let sure: Vec<_> = ratios.iter().filter(|it| it.certainty() == Certainty::Sure).collect();
        let is_better = !sure.is_empty() && sure.iter().all(|ratio| ratio.is_better());
        if is_better { DONTCACHE.setting } else { CACHED.setting }
    }

    fn table(&self, best: Option<&str>) -> ReportTable {
        let entry = |source: Source| {
            let values = [
                self.value(source.fetch, Metric::Throughput),
                self.value(source.live, Metric::P50),
                self.value(source.live, Metric::P99),
                source.behind.and_then(|row| self.value(row, Metric::CatchingUp)),
            ];
            let is_best = best.is_some() && source.setting == best;
            let mut remarks = Vec::from_iter(is_best.then(|| "use this".to_string()));
            if values[0].is_none() {
                remarks.push("not measured".to_string());
            }
            if source.setting == DONTCACHE.setting {
                let comparison = self.settings().and_then(Comparison::of);
                remarks.extend(comparison.map(|it| format!("{} of 'cached'", it.mark())));
            }
            let mut cells = values.map(cell).to_vec();
            if self.rows.has_remote {
                cells.push(cell(source.seek.and_then(|row| self.value(row, Metric::FirstRecord))));
            }
            TableRow { name: source.name.into(), cells, remark: remarks.join(": "), is_best }
        };
        let columns = ["MB/s", "live p50, ms", "p99, ms", "catching up, s"].into_iter();
        let columns = columns.chain(self.rows.has_remote.then_some("first record, ms"));
        ReportTable {
            title: "Reads by their source, and a live consumer beside them".into(),
            of: "reads".into(),
            columns: columns.map(TableColumn::new).collect(),
            entries: self.sources().map(entry).collect(),
        }
    }

    fn charts(&self) -> Vec<Chart> {
        let bar = |source: Source| (source.name.to_string(), self.rows.of(source.fetch));
        let sources: Vec<_> = self.sources().map(bar).collect();
        let mut all = Vec::new();
        if let Some(mut speed) = bars(self.trials, Metric::Throughput, &sources) {
            speed.title = "Fetch throughput by the source of the records".into();
            speed.note = self.shape();
            all.push(Chart::Bars(speed));
        }
        let remote = [STORE.live, "live, uploads"].into_iter().filter(|_| self.rows.has_remote);
        let live = [CACHED.live, MEMORY.live, DONTCACHE.live].into_iter().chain(remote);
        let live = live.map(|row| (row.into(), self.rows.of(row)));
        all.push(Chart::Curves(LineChart {
            note: "10,000 records/s, ten per request; a cold reader has no rate limit.".into(),
            up: "milliseconds until the consumer has the record".into(),
            ..latency_chart(self.trials, "Latency of a live consumer by percentile", live)
        }));
        all
    }
}
