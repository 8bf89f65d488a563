//! The report of `hotcold`: sentences, a table and charts.

use serde_json::{Value, json};

use super::lag::{self, LagResult, PRODUCER_P50, PRODUCER_P99};
use super::remote::COMPARISONS;
use super::replay::{self, Decision, Replay};
use super::{Rows, beside_mb_per_s};
use crate::commands::RunResults;
use crate::commands::values::{
    RowPair, bars, bottleneck, estimate, is_overloaded, latency_chart, load_text, missing,
    quantity, stored,
};
use crate::harness::workload::{Case, Workload};
use crate::machine::memory::available_bytes;
use crate::metrics::histogram::Latencies;
use crate::metrics::row::{Bottleneck, TrialRow};
use crate::report::data::{DataTable, Estimate, Quantity, Subject, THROUGHPUT};
use crate::report::ratio::{Comparison, Ratio};
use crate::report::{
    Chart, LineChart, ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow,
};
use crate::stats::ratio::Certainty;
use crate::text::{counted, duration, factor, rounded, size};
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;

const CONSUMER_P50: Quantity = Quantity { metric: "live consumer's p50", unit: "ms" };
const CONSUMER_P99: Quantity = Quantity { metric: "live consumer's p99", unit: "ms" };
const LARGEST_LAG: Quantity = Quantity { metric: "largest lag", unit: "GB" };
const NO_READER: &str = "no reader";
/// Two speeds within this factor count as equal.
const SAME_SPEED: f64 = 4.0 / 3.0;
const METHOD: &str = "The rows had trials in random order within each block, and no trial was \
    dropped for noise. Throughputs and times are medians of the trials. Latencies are percentiles \
    of all trials together, with host stalls. A range in parentheses has the lowest and the \
    highest trial. The confidence intervals that follow come from the ratios within each block.";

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
    run: &'a RunResults<'a>,
    trials: TrialSet<'a>,
    rows: &'a Rows,
    lags: Vec<LagResult>,
    decision: Option<Decision>,
    data: DataTable,
}

impl<'a> HotColdResults<'a> {
    pub fn new(run: &'a RunResults<'a>, rows: &'a Rows) -> Self {
        let (trials, lags) = (run.trial_set(), lag::results(run.trials));
        let mut results =
            Self { run, trials, rows, lags, decision: None, data: DataTable::default() };
        results.decision = results.decide();
        results.data = results.collect_data();
        results
    }

    pub fn details(&self) -> Value {
        json!({
            "by_lag": self.lags,
            "hot_until_gb": self.hot_until(),
            "is_cut_by_reclaim": lag::is_reclaimed(&self.lags),
            "replays": self.decision.as_ref().map(|it| &it.replays),
            "replay": self.decision.as_ref().and_then(Decision::fastest),
            "catch_up_s_per_hour": self.decision.as_ref().and_then(Decision::catch_up_s),
        })
    }

    pub fn missed(&self) -> Option<String> {
        let catches_up = self.decision.as_ref().and_then(Decision::catch_up_s).is_some();
        (!catches_up).then(|| "no replay that catches up keeps the p99".into())
    }

    fn decide(&self) -> Option<Decision> {
        let replay = |row: &str| {
            let case = self.run.experiment.plan.case(row)?;
            Some(Replay {
                mb_per_s: self.trials.median(case, beside_mb_per_s).unwrap_or(0.0),
                producer_p99_ms: self.latency(row, |it| it.publish.as_ref(), 0.99)?,
                keeps_up: !is_overloaded(self.trials, case),
                is_paced: row != CACHED.live,
            })
        };
        let rows = replay::SHARES.map(replay::row_name).into_iter().chain([CACHED.live.into()]);
        let replays = rows.filter_map(|row| replay(&row)).collect();
        let (limit_ms, load_mb_per_s) = (self.rows.limit_ms, self.load_mb_per_s()?);
        Some(Decision { limit_ms, alone: replay(ALONE)?, load_mb_per_s, replays })
    }

    /// The stored MB/s of the live records.
    fn load_mb_per_s(&self) -> Option<f64> {
        let each = |row: &TrialRow| Some(stored(row)? / row.accepted.records_per_s);
        Some(self.trials.median(self.case(ALONE), each)? * self.rows.load.rate?)
    }

    pub fn build(&self) -> RunReport {
        let target = self.case(MEMORY.fetch).workload.target();
        let is_direct = target.is_some_and(|it| it.is_direct());
        let decision = self.decision.as_ref().and_then(Decision::sentence);
        let findings = if is_direct {
            let text = "it bypasses the page cache, so the row 'hot' reads from the disk whatever \
                        the block cache lacks, and --cold-reads has no effect.";
            [decision, Some(Sentence::new("With --io direct no row is proven hot", text)), None]
        } else {
            [decision, self.reach(), self.cost()]
        };
        let mut sentences: Vec<Sentence> = findings.into_iter().flatten().collect();
        if self.value(CACHED.name, THROUGHPUT).is_none() {
            sentences
                .insert(0, Sentence::new("The throughput of cold reads could not be measured", ""));
        }
        sentences.extend(missing(self.trials, self.cases()));
        let command = "ringlog serve --data-dir DIR --cold-reads dontcache";
        let advice = Sentence::new("'dontcache' was better than the default", command);
        let notes = [self.unequal_readers(), self.unknown_reach(), self.smaller_log()];
        let notes = notes.into_iter().flatten().filter(|_| !is_direct);
        let remote = self.rows.bucket.iter().flat_map(|_| self.remote());
        RunReport {
            asked: format!(
                "{} {} A catch-up starts {} behind.{}",
                load_text(&self.rows.load, &self.trials.valid(self.case(ALONE))),
                self.shape(),
                self.old_bytes("behind, cold"),
                if target.is_none_or(|it| it.checks_reads()) { "" } else { " No CRC is checked." }
            ),
            sentences,
            notes: notes.chain(remote).collect(),
            table: self.table(),
            next: self.is_dontcache_better().then_some(advice).into_iter().collect(),
            charts: self.charts(),
            method: self.method(),
            data: self.data.clone(),
            ..RunReport::default()
        }
    }

    fn collect_data(&self) -> DataTable {
        let mut data = DataTable::default();
        let of = |row: &str, metric| estimate(self.trials, self.case(row), metric);
        let add_live = |data: &mut DataTable, subject: &Subject, row: &str| {
            for (quantities, quantile) in
                [([PRODUCER_P50, CONSUMER_P50], 0.5), ([PRODUCER_P99, CONSUMER_P99], 0.99)]
            {
                data.add(
                    subject,
                    quantities[0],
                    self.latency(row, |it| it.publish.as_ref(), quantile),
                );
                data.add(
                    subject,
                    quantities[1],
                    self.latency(row, |it| it.histogram.as_ref(), quantile),
                );
            }
        };
        for source in self.sources() {
            let subject = Subject::new(source.name, None);
            data.add(&subject, THROUGHPUT, of(source.fetch, Metric::Throughput));
            add_live(&mut data, &subject, source.live);
            let seek = source.seek.filter(|_| self.rows.bucket.is_some());
            for (row, metric) in [(source.behind, Metric::CatchingUp), (seek, Metric::FirstRecord)]
            {
                data.add(&subject, quantity(metric), row.and_then(|row| of(row, metric)));
            }
        }
        add_live(&mut data, &Subject::new(NO_READER, None), ALONE);
        data.add(&Subject::new(MEMORY.name, None), LARGEST_LAG, self.hot_until());
        lag::add_to(&mut data, &self.lags);
        self.decision.iter().for_each(|it| it.add_to(&mut data));
        data
    }

    /// A percentile of a row's trials together, with the range of the single ones.
    fn latency(
        &self,
        row: &str,
        of: fn(&TrialRow) -> Option<&Latencies>,
        quantile: f64,
    ) -> Option<Estimate> {
        let trials = self.trials.valid(self.case(row));
        let each = trials.iter().filter_map(|it| of(&it.row));
        let all = Latencies::merged(each.clone());
        let value = Some(all.percentile_ms(quantile)).filter(|ms| *ms > 0.0)?;
        Some(Estimate::new(value, each.map(|it| it.percentile_ms(quantile))))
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
        let (readers, log) =
            (counted(self.rows.readers as usize, "reader"), self.old_bytes(CACHED.fetch));
        let own = Some(self.old_bytes(DONTCACHE.fetch)).filter(|own| *own != log);
        let own = own.map_or(String::new(), |own| format!(" ({own} with dontcache)"));
        format!("The old log has {log}{own}, and {readers}.")
    }

    fn method(&self) -> Vec<String> {
        let has_remote = self.rows.bucket.is_some();
        let cold = if self.lags.is_empty() {
            "The log was evicted from the page cache before each cold trial."
        } else {
            "The log was larger than the memory, so each cold trial read a part that the kernel \
             had evicted by itself. Only the catch-ups, which came last, needed an eviction."
        };
        let local = format!(
            "{cold} A cold trial counts only if the device read its bytes. A cold reader beside \
             the live records has no rate limit, and the hot one is held to the median speed of \
             the first cold ones. The replays are held to shares of that speed. The server checks \
             the CRC of cold batches unless --check-reads is off."
        );
        let remote = "A remote trial counts only if a restart had emptied the chunk cache, and \
                      downloads covered 90 % of the bytes served. The time to the first record is \
                      that of one fetch of 1 MiB after a seek.";
        let compared = |(row, baseline, metric): &(Case, Case, Metric)| {
            let ratio = self.ratio(&row.name, &baseline.name, *metric)?;
            let (row, baseline, phrase) = (&row.name, &baseline.name, ratio.phrase());
            let doubt = if ratio.is_conclusive() { "" } else { "inconclusive; " };
            Some(format!("'{row}' has {phrase} of '{baseline}' ({doubt}{}).", ratio.confidence()))
        };
        let intervals: Vec<_> =
            self.run.experiment.plan.pairs.iter().filter_map(compared).collect();
        [METHOD.into(), intervals.join(" "), local]
            .into_iter()
            .chain(has_remote.then(|| remote.into()))
            .collect()
    }

    fn sources(&self) -> impl Iterator<Item = Source> {
        [MEMORY, CACHED, DONTCACHE].into_iter().chain(self.rows.bucket.is_some().then_some(STORE))
    }

    fn value(&self, source: &str, quantity: Quantity) -> Option<Estimate> {
        self.data.get(&Subject::new(source, None), quantity.metric)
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

    /// The time in which the live load appends so many 10^9 bytes.
    fn as_time(&self, gb: f64) -> String {
        self.load_mb_per_s().map_or("an unknown time".into(), |rate| {
            format!("{} of this load", duration(gb * 1e3 / rate))
        })
    }

    fn reach(&self) -> Option<Sentence> {
        Some(lag::sentence(self.hot_until()?, lag::is_reclaimed(&self.lags), |gb| self.as_time(gb)))
    }

    /// If another program has emptied the cache, the measurement is only a lower bound.
    fn hot_until(&self) -> Option<Estimate> {
        let lag = lag::hot_until(&self.lags)?;
        let memory_gb = available_bytes().map(|bytes| bytes as f64 / 1e9);
        Some(if lag::is_reclaimed(&self.lags) { Estimate::new(lag.low, memory_gb) } else { lag })
    }

    /// Warns of the conclusion that `dontcache` speeds reads up, if its log may be the cause.
    fn smaller_log(&self) -> Option<Sentence> {
        let [own, cold] = [DONTCACHE.name, CACHED.name].map(|it| self.value(it, THROUGHPUT));
        let is_faster = own?.value > cold?.value * SAME_SPEED;
        let text = "a cache below the kernel may hold that. Compare the two with --log.";
        (is_faster && self.old_bytes(DONTCACHE.fetch) != self.old_bytes(CACHED.fetch))
            .then(|| Sentence::new("'dontcache' read a smaller log than 'cold'", text))
    }

    fn unknown_reach(&self) -> Option<Sentence> {
        let gb = available_bytes().filter(|_| self.lags.is_empty())? as f64 / 1e9;
        let text = format!(
            "that needs the --budget and the space for a log beyond the memory. The free \
             memory of {} GB would hold {}.",
            rounded(gb),
            self.as_time(gb)
        );
        Some(Sentence::new("The largest hot lag was not measured", text))
    }

    /// A ratio to hot reads that their client has limited would flatter the cold ones.
    fn cost(&self) -> Option<Sentence> {
        let [cold, hot] = [CACHED.name, MEMORY.name].map(|it| self.value(it, THROUGHPUT));
        let (cold, hot) = (cold?, hot?);
        let lead = format!(
            "Cold reads reach {}, and hot ones {}",
            cold.text(rounded, "MB/s"),
            hot.text(rounded, "")
        );
        let ratio = self.ratio(CACHED.fetch, MEMORY.fetch, Metric::Throughput);
        let text = match ratio.filter(Ratio::is_conclusive) {
            _ if bottleneck(self.trials, self.case(MEMORY.fetch))
                == Some(Bottleneck::ClientCpu) =>
            {
                "the load's CPU limited the hot ones.".to_string()
            }
            Some(ratio) => format!("cold has {}.", ratio.phrase()),
            None => "their ratio is inconclusive.".to_string(),
        };
        Some(Sentence::new(lead, text))
    }

    /// The table's latencies differ only by the disk if both readers had the same speed.
    fn unequal_readers(&self) -> Option<Sentence> {
        let [cold_speed, hot_speed] = [CACHED.live, MEMORY.live]
            .map(|row| self.trials.median(self.case(row), beside_mb_per_s));
        let times = Some(hot_speed? / cold_speed?)
            .filter(|it| !(1.0 / SAME_SPEED..=SAME_SPEED).contains(it))?;
        Some(Sentence::new(
            format!(
                "For the latencies, the hot reader was held to {} the cold one's speed",
                factor(times)
            ),
            "",
        ))
    }

    /// Compares `dontcache` with the default. Returns `None` unless both have all their values,
    /// from logs of the same size: a smaller one may fit into a cache below the kernel.
    fn settings(&self) -> Option<[Ratio; 2]> {
        (self.old_bytes(DONTCACHE.fetch) == self.old_bytes(CACHED.fetch)).then_some(())?;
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
        let columns = [
            ("MB/s", THROUGHPUT),
            ("producer p50, ms", PRODUCER_P50),
            ("p99, ms", PRODUCER_P99),
            ("consumer p99, ms", CONSUMER_P99),
            ("catch-up, s", quantity(Metric::CatchingUp)),
            ("first record, ms", quantity(Metric::FirstRecord)),
        ];
        let columns = &columns[..columns.len() - usize::from(self.rows.bucket.is_none())];
        let entry = |name: &str| {
            let text = |it: &(_, Quantity)| {
                self.value(name, it.1).map_or("-".into(), |it| rounded(it.value))
            };
            let is_missing = name != NO_READER && self.value(name, THROUGHPUT).is_none();
            let live = self.sources().find(|it| it.name == name).map_or(ALONE, |it| it.live);
            let is_behind = is_overloaded(self.trials, self.case(live));
            let remark = if is_missing {
                "not measured"
            } else if is_behind {
                "falls behind"
            } else {
                ""
            }
            .into();
            TableRow {
                remark,
                ..TableRow::new(name, columns.iter().map(text).map(TableCell::new).collect())
            }
        };
        let column = |(title, quantity): &(&str, Quantity)| TableColumn {
            is_minor: *quantity == CONSUMER_P99,
            ..TableColumn::new(title)
        };
        ReportTable {
            title: "Reads by their source, and the live records beside them".into(),
            of: "reads".into(),
            columns: columns.iter().map(column).collect(),
            entries: self
                .sources()
                .map(|source| source.name)
                .chain([NO_READER])
                .map(entry)
                .collect(),
        }
    }

    fn charts(&self) -> Vec<Chart> {
        let bar = |source: Source| (source.name.to_string(), self.case(source.fetch));
        let sources: Vec<_> = self.sources().map(bar).collect();
        let mut all = Vec::from_iter(self.decision.as_ref().and_then(Decision::chart));
        all.extend(lag::charts(&self.data));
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
            note: "The cold reader has no rate limit, and host stalls are left out.".into(),
            up: "milliseconds until the consumer has the record".into(),
            ..latency_chart(self.trials, "Latency of a live consumer by percentile", live)
        }));
        all
    }
}
