//! Reads a row's metrics from its trials. Sentences, tables and charts all take their values from
//! here, so that they agree with each other.

use std::cmp::Ordering;

use crate::harness::workload::{Case, Load, Parameter, Workload};
use crate::load::records::PayloadFile;
use crate::metrics::row::{Bottleneck, TrialRow};
use crate::output::verbose::cases;
use crate::report::data::{AMPLIFICATION, CPU_TIME, DataTable, Estimate, Quantity, Subject};
use crate::report::ratio::{Ratio, noun, unit};
use crate::report::{Bar, BarChart, ChartLine, LineChart, Sentence, TableCell};
use crate::text::{precise, rounded};
use crate::trials::Trial;
use crate::trials::metric::Metric;
use crate::trials::trial_set::TrialSet;
use crate::units::{parse_bytes, parse_linger};

/// Maximum rows that a sentence about missing results names.
const NAMES_MAX: usize = 3;

const RECORD_RATE: Quantity = Quantity { metric: "records", unit: "rec/s" };
pub const STORED: Quantity = Quantity { metric: "stored", unit: "MB/s" };
const BATCH_RECORDS: Quantity = Quantity { metric: "batch size", unit: "records" };

pub const TOO_FEW_FOR_P99: &str = "A p99 needs 10,000 records.";
pub const INCONCLUSIVE_LEGEND: &str = "'?': inconclusive.";
/// Explains how the values of a table and their confidence intervals were computed.
pub const METHOD: &str = "The rows had trials in random order within each block, and no trial was \
                          dropped for noise. Latencies are percentiles of all trials together, \
                          without host stalls; other values are medians of the trials. A ratio is \
                          the quotient of two such values. Its confidence interval comes from the \
                          ratios within each block.";

/// A metric of a row over all its valid trials, in the unit that reports show.
pub fn value(trials: TrialSet<'_>, case: &Case, metric: Metric) -> Option<f64> {
    let percentile = |quantile| Some(trials.latencies(case).percentile_us(quantile)? / 1e3);
    let value = match metric {
        Metric::P50 => percentile(0.5),
        Metric::P99 => percentile(0.99),
        Metric::Throughput | Metric::AckRate => {
            trials.median(case, |row| Some(metric.of(row)? / 1e6))
        }
        _ => trials.median(case, |row| metric.of(row)),
    };
    value.filter(|value| *value > 0.0)
}

/// [`value`], with the range of the single trials.
pub fn estimate(trials: TrialSet<'_>, case: &Case, metric: Metric) -> Option<Estimate> {
    let each = trials.valid(case).into_iter().map(|trial| TrialSet(std::slice::from_ref(trial)));
    // A single trial may have too few records for a percentile that all together have.
    let each = each.filter_map(|one| match metric {
        Metric::P50 => Some(one.latencies(case).percentile_ms(0.5)),
        Metric::P99 => Some(one.latencies(case).percentile_ms(0.99)),
        _ => value(one, case, metric),
    });
    let each = each.filter(|value| *value > 0.0);
    Some(Estimate::new(value(trials, case, metric)?, each))
}

pub fn quantity(metric: Metric) -> Quantity {
    let name = if metric == Metric::Cpu { CPU_TIME.metric } else { metric.name() };
    Quantity { metric: name, unit: unit(metric) }
}

/// Every metric of every case, for a command that has no table of data of its own.
pub fn data(trials: TrialSet<'_>) -> DataTable {
    use Metric::{CatchingUp, Cpu, FirstAck, FirstRecord, P50, P99, Throughput};
    let (mut data, mut cases) = (DataTable::default(), cases(trials.0));
    cases.sort_by(|a, b| {
        (&a.name, a.workload.rate())
            .partial_cmp(&(&b.name, b.workload.rate()))
            .unwrap_or(Ordering::Equal)
    });
    for case in cases {
        let parameters =
            case.parameters().iter().filter(|it| it.name != "rate").map(column).collect();
        let subject = Subject { parameters, ..Subject::new(&case.name, case.workload.rate()) };
        for metric in [Throughput, P50, P99, Cpu, CatchingUp, FirstAck, FirstRecord] {
            data.add(&subject, quantity(metric), estimate(trials, case, metric));
        }
        let of = |value: &dyn Fn(&TrialRow) -> Option<f64>| {
            Estimate::median(trials.valid(case).iter().filter_map(|it| value(&it.row)))
        };
        data.add(&subject, RECORD_RATE, of(&|row| Some(row.sustained().records_per_s)));
        if matches!(case.workload, Workload::Produce(_)) {
            data.add(&subject, STORED, of(&stored));
            data.add(&subject, BATCH_RECORDS, of(&|row| batch_records(case, row)));
            data.add(&subject, AMPLIFICATION, of(&amplification));
        }
    }
    data
}

/// A parameter as a column of `data.csv`: a size in bytes, and a linger in milliseconds.
fn column(Parameter { name, value }: &Parameter) -> (String, String) {
    let ms = |time: std::time::Duration| (time.as_micros() as f64 / 1e3).to_string();
    let number = match name.as_str() {
        "linger" => parse_linger(value).map(ms),
        _ if value.ends_with('B') || value.ends_with("B/s") => {
            parse_bytes(value.trim_end_matches("/s")).map(|bytes| bytes.to_string())
        }
        _ => Ok(value.clone()),
    };
    (name.clone(), number.unwrap_or(value.clone()))
}

/// The MB/s of the batches as the server stores them.
pub fn stored(row: &TrialRow) -> Option<f64> {
    let served = row.served.filter(|it| it.records > 0 && it.bytes > 0);
    let served = served.map(|it| it.bytes as f64 / it.records as f64);
    let each = served.unwrap_or(row.bytes as f64 / row.records.max(1) as f64);
    Some(row.sustained().records_per_s * each / 1e6)
}

pub fn amplification(row: &TrialRow) -> Option<f64> {
    row.write_amplification.filter(|times| *times > 0.0 && !row.has_other_writers())
}

/// The mean records of a batch, if each of the row's requests was one.
fn batch_records(case: &Case, row: &TrialRow) -> Option<f64> {
    let Workload::Produce(own) = &case.workload else { return None };
    let is_one = own.by.is_default() && !(own.target.kafka.is_some() && own.load.spreads_keys());
    is_one.then(|| row.records as f64 / row.requests.max(1) as f64)
}

/// Says which load an answer is about, and what the server has stored of it in these trials.
pub fn load_text(load: &Load, trials: &[&Trial]) -> String {
    let median = |of: &dyn Fn(&Trial) -> Option<f64>| {
        Some(Estimate::median(trials.iter().filter_map(|it| of(it)))?.value)
    };
    let is_library =
        |it: &&Trial| matches!(&it.case.workload, Workload::Produce(own) if !own.by.is_default());
    let mut text = match trials.iter().any(is_library) {
        true => format!("Load: {}, as the client library batches them", load.records.describe()),
        false => format!("Load: {}", load.describe()),
    };
    if let Some(mb_per_s) = median(&|it| stored(&it.row)) {
        text += &format!("; {} MB/s stored", precise(mb_per_s));
    }
    let has_codec = load.records.codec != "none";
    let times = median(&|it| Some(it.row.throughput() / 1e6 / stored(&it.row)?));
    if let Some(times) = times.filter(|_| has_codec) {
        text += &format!(", compressed {} to 1", rounded(times));
    }
    let batch = median(&|it| batch_records(&it.case, &it.row));
    if let Some(records) = batch.filter(|_| load.linger.is_some() || load.spreads_keys()) {
        text += &format!(", {} records a batch", rounded(records));
    }
    let file = load.records.payload_file.as_ref().filter(|_| has_codec);
    match file.and_then(PayloadFile::caveat) {
        Some(caveat) => format!("{text}. Mind the payload file, because {caveat}."),
        None => text + ".",
    }
}

/// A cell of a table, with a dash for a missing value.
pub fn cell(value: Option<f64>) -> TableCell {
    TableCell::new(value.map_or("-".to_string(), precise))
}

/// True if a row was measured and did not take its records at their rate. Its latencies then only
/// show how long the queue has grown.
pub fn is_overloaded(trials: TrialSet<'_>, case: &Case) -> bool {
    !trials.valid(case).is_empty() && !trials.kept_up(case)
}

/// The resource that most trials of a row have saturated.
pub fn bottleneck(trials: TrialSet<'_>, case: &Case) -> Option<Bottleneck> {
    let all: Vec<Bottleneck> = trials.valid(case).iter().map(|trial| trial.row.bound).collect();
    all.iter().copied().max_by_key(|one| all.iter().filter(|other| *other == one).count())
}

#[derive(Copy, Clone)]
pub(super) struct RowPair<'a> {
    pub row: &'a Case,
    pub baseline: &'a Case,
    /// Number of comparisons in which one of the two takes part.
    pub comparisons: usize,
}

impl RowPair<'_> {
    /// Returns `None` unless both rows have a value for the metric.
    pub fn ratio(&self, trials: TrialSet<'_>, metric: Metric) -> Option<Ratio> {
        Some(Ratio {
            metric,
            value: value(trials, self.row, metric)?,
            baseline: value(trials, self.baseline, metric)?,
            blocks: trials.compare(self.row, self.baseline, metric, self.comparisons, true)?,
        })
    }
}

/// A bar chart of one metric, with a bar for each named row that has a value. Returns `None` if
/// none has.
pub fn bars(trials: TrialSet<'_>, metric: Metric, rows: &[(String, &Case)]) -> Option<BarChart> {
    let bar = |(name, case): &(String, &Case)| {
        let value = value(trials, case, metric)?;
        let text = format!("{} {}", precise(value), unit(metric));
        Some(Bar { name: name.clone(), value, text, ..Bar::default() })
    };
    let bars: Vec<Bar> = rows.iter().filter_map(bar).collect();
    let better = if metric.less_is_better() { "lower" } else { "higher" };
    (!bars.is_empty()).then(|| BarChart {
        title: format!("The {} of each row ({better} is better)", noun(metric)),
        note: String::new(),
        of: "row".into(),
        unit: unit(metric).into(),
        bars,
    })
}

pub fn undecided() -> Sentence {
    Sentence::new("No comparison is conclusive", "a longer run may decide what the table shows.")
}

/// One sentence for each reason why some of these rows have no valid trial.
pub fn missing<'c>(
    trials: TrialSet<'_>,
    cases: impl IntoIterator<Item = &'c Case>,
) -> Vec<Sentence> {
    let mut reasons: Vec<(&str, Vec<String>)> = Vec::new();
    for case in cases.into_iter().filter(|case| trials.valid(case).is_empty()) {
        let mut own = trials.0.iter().filter(|trial| trial.case == *case);
        let reason = own.find_map(|trial| trial.row.invalid.first());
        let reason = reason.map_or("the run ended before the first trial", String::as_str);
        let name = format!("'{}'", case.title());
        match reasons.iter_mut().find(|(other, _)| *other == reason) {
            Some((_, names)) => names.push(name),
            None => reasons.push((reason, vec![name])),
        }
    }
    let sentence = |(reason, names): (&str, Vec<String>)| {
        let mut rows = names[..names.len().min(NAMES_MAX)].join(", ");
        if names.len() > NAMES_MAX {
            rows += &format!(" and {} more", names.len() - NAMES_MAX);
        }
        let verb = if names.len() == 1 { "was" } else { "were" };
        Sentence::new(format!("{rows} {verb} not measured"), format!("{reason}."))
    };
    reasons.into_iter().map(sentence).collect()
}

/// A chart of latency by percentile, with a line for each named case that has enough samples.
pub fn latency_chart<'c>(
    trials: TrialSet<'_>,
    title: &str,
    cases: impl IntoIterator<Item = (String, &'c Case)>,
) -> LineChart {
    let line = |(name, case): (String, &Case)| ChartLine::new(name, trials.latencies(case).curve());
    LineChart {
        name: "latency".into(),
        title: title.into(),
        spoken: format!("{title}."),
        up: "milliseconds".into(),
        lines: cases.into_iter().map(line).filter(|line| !line.points.is_empty()).collect(),
        ..LineChart::default()
    }
}
