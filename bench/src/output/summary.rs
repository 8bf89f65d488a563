//! The summary of a run: everything in the JSON output and in `env.json` except the trials.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use crate::machine::env::{Cores, Env};
use crate::report::RunReport;
use crate::stats::median;
use crate::stats::ratio::{BlockComparison, Certainty};
use crate::trials::metric::Metric;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RunSummary {
    pub experiment: String,
    pub question: String,
    pub guess: String,
    /// The report's sentences, joined.
    pub answer: String,
    /// The command that repeats the run, without its directory flags.
    pub command: String,
    pub seed: u64,
    /// Number of blocks.
    pub rounds: u32,
    /// Seconds of load in a trial.
    pub seconds: f64,
    pub left_out: Vec<String>,
    pub findings: Vec<PairResult>,
    /// The rate in records/s that the user asked about.
    pub rate: Option<f64>,
    #[serde(default)]
    pub curves: Vec<String>,
    /// Data specific to the command.
    pub details: Value,
    pub env: Env,
    pub cores: Cores,
    pub idle_busy_cores: Option<f64>,
    pub interrupted: bool,
    /// The whole report, with its table and charts.
    #[serde(default, deserialize_with = "read_verdict")]
    pub verdict: RunReport,
    /// The day on which the run ended, such as "2026-12-18".
    #[serde(default)]
    pub day: String,
    /// Command-specific fields at the top level of the JSON.
    #[serde(flatten)]
    pub more: Map<String, Value>,
    /// More JSON files for the result directory, with their names.
    #[serde(skip)]
    pub files: Vec<(&'static str, Value)>,
}

/// A result that 0.6.0 has saved repeats its `notes` at the end of `sentences`.
fn read_verdict<'de, D: Deserializer<'de>>(from: D) -> Result<RunReport, D::Error> {
    let mut report = RunReport::deserialize(from)?;
    if report.sentences.ends_with(&report.notes) {
        report.sentences.truncate(report.sentences.len() - report.notes.len());
    }
    Ok(report)
}

/// A comparison of two cases by one metric.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PairResult {
    pub case: String,
    pub against: String,
    #[serde(rename = "figure")]
    pub metric: String,
    /// Ratios of `case` to `against`, one from each block in which both had a trial.
    pub ratios: Vec<f64>,
    pub median: Option<f64>,
    pub interval: Option<ConfidenceInterval>,
    pub difference: Difference,
    /// The whole comparison. Results of earlier versions lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compared: Option<BlockComparison>,
}

#[derive(Copy, Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConfidenceInterval {
    pub low: f64,
    pub high: f64,
    pub confidence: f64,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Difference {
    Higher,
    Lower,
    Immaterial,
    NotResolved,
}

impl PairResult {
    pub fn new(
        case: String,
        against: String,
        metric: Metric,
        ratios: Vec<f64>,
        compared: BlockComparison,
    ) -> Self {
        let difference = match compared.certainty {
            Certainty::Sure if compared.times > 1.0 => Difference::Higher,
            Certainty::Sure => Difference::Lower,
            Certainty::NoDifference => Difference::Immaterial,
            Certainty::Likely | Certainty::TooClose => Difference::NotResolved,
        };
        let confidence = metric.confidence(compared.certainty);
        let interval =
            compared.range.map(|at| ConfidenceInterval { low: at.low, high: at.high, confidence });
        Self {
            case,
            against,
            metric: metric.name().to_string(),
            median: median(&mut ratios.clone()),
            ratios,
            interval,
            difference,
            compared: Some(compared),
        }
    }
}
