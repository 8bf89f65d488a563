//! The numbers of a result as one tidy table: a line for each row, load and metric. Tables, charts,
//! `data.csv` and the comparison of two results all read it, so that they agree.

use serde::{Deserialize, Serialize};

use crate::text::thousands;

/// A metric with its unit.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Quantity {
    pub metric: &'static str,
    pub unit: &'static str,
}

pub const P50: Quantity = Quantity { metric: "p50", unit: "ms" };
pub const P99: Quantity = Quantity { metric: "p99", unit: "ms" };
pub const THROUGHPUT: Quantity = Quantity { metric: "throughput", unit: "MB/s" };
pub const CPU_TIME: Quantity = Quantity { metric: "CPU time", unit: "s/GB" };
pub const AMPLIFICATION: Quantity = Quantity { metric: "write amplification", unit: "x" };

/// A value, with the lowest and the highest of the trials or windows that it rests on.
#[derive(Copy, Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Estimate {
    pub value: f64,
    pub low: f64,
    pub high: f64,
}

impl Estimate {
    pub fn new(value: f64, samples: impl IntoIterator<Item = f64>) -> Self {
        let widen = |it: Self, sample: f64| Self {
            low: it.low.min(sample),
            high: it.high.max(sample),
            ..it
        };
        samples.into_iter().fold(value.into(), widen)
    }

    /// The median of the samples; `None` if there are none.
    pub fn median(samples: impl IntoIterator<Item = f64>) -> Option<Self> {
        let mut samples: Vec<f64> = samples.into_iter().collect();
        Some(Self::new(crate::stats::median(&mut samples)?, samples))
    }

    /// Formats it as "1.9 ms (1.7-2.3)". A range whose ends look the same is left out.
    pub fn text(self, number: fn(f64) -> String, unit: &str) -> String {
        let [value, low, high] = [self.value, self.low, self.high].map(number);
        let range = if low == high { String::new() } else { format!(" ({low}-{high})") };
        format!("{value} {unit}").trim_end().to_string() + &range
    }
}

impl From<f64> for Estimate {
    fn from(value: f64) -> Self {
        Self { value, low: value, high: value }
    }
}

/// The row and the load that a value belongs to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Subject {
    pub row: String,
    /// The records per second of an open loop.
    pub rate: Option<f64>,
    /// The lag at which a consumer began, in 10^9 bytes.
    pub lag_gb: Option<f64>,
    /// The name and the value of each swept parameter but the rate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parameters: Vec<(String, String)>,
}

impl Subject {
    pub fn new(row: impl Into<String>, rate: Option<f64>) -> Self {
        Self { row: row.into(), rate, lag_gb: None, parameters: Vec::new() }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DataPoint {
    #[serde(flatten)]
    pub subject: Subject,
    pub metric: String,
    pub unit: String,
    #[serde(flatten)]
    pub estimate: Estimate,
}

impl DataPoint {
    /// Such as "group at 5,000/s: p99, ms".
    pub fn name(&self) -> String {
        let Subject { row, rate, .. } = &self.subject;
        let rate = rate.map_or(String::new(), |rate| format!(" at {}/s", thousands(rate as i64)));
        let has_unit = self.unit.is_empty() || self.metric.ends_with(&self.unit);
        let unit = if has_unit { String::new() } else { format!(", {}", self.unit) };
        format!("{row}{rate}: {}{unit}", self.metric)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DataTable(pub Vec<DataPoint>);

impl DataTable {
    /// Adds a value, unless it is missing.
    pub fn add(
        &mut self,
        subject: &Subject,
        quantity: Quantity,
        value: Option<impl Into<Estimate>>,
    ) {
        let estimate = value.map(Into::into).filter(|it| (it.low + it.high).is_finite());
        self.0.extend(estimate.map(|estimate| DataPoint {
            subject: subject.clone(),
            metric: quantity.metric.into(),
            unit: quantity.unit.into(),
            estimate,
        }));
    }

    pub fn get(&self, subject: &Subject, metric: &str) -> Option<Estimate> {
        let is_it = |it: &&DataPoint| it.subject == *subject && it.metric == metric;
        self.0.iter().find(is_it).map(|it| it.estimate)
    }

    pub fn value(&self, subject: &Subject, quantity: Quantity) -> Option<f64> {
        self.get(subject, quantity.metric).map(|it| it.value)
    }

    /// The values of a row by their lag, or else by their rate.
    pub fn curve(&self, row: &str, quantity: Quantity) -> Vec<(f64, f64)> {
        let own = self.0.iter().filter(|it| it.subject.row == row && it.metric == quantity.metric);
        own.filter_map(|it| Some((it.subject.lag_gb.or(it.subject.rate)?, it.estimate.value)))
            .collect()
    }

    /// A sweep has a further column for each of its parameters.
    pub fn csv(&self) -> String {
        let names = self.0.iter().flat_map(|it| &it.subject.parameters).map(|(name, _)| name);
        let names: std::collections::BTreeSet<&String> = names.collect();
        let parameter = |subject: &Subject, name: &String| match subject
            .parameters
            .iter()
            .find(|it| it.0 == *name)
        {
            Some((_, value)) if value.parse::<f64>().is_ok_and(f64::is_finite) => {
                format!(",{value}")
            }
            Some((_, value)) => format!(",{}", csv_text(value)),
            None => ",".to_string(),
        };
        let number = |value: Option<f64>| value.map_or(String::new(), |it| (it as f32).to_string());
        let line = |DataPoint { subject, metric, unit, estimate }: &DataPoint| {
            let [row, metric, unit] = [&subject.row, metric, unit].map(|text| csv_text(text));
            let [rate, lag] = [subject.rate, subject.lag_gb].map(number);
            let values = [estimate.value, estimate.low, estimate.high].map(|it| number(Some(it)));
            let more: String = names.iter().map(|name| parameter(subject, name)).collect();
            format!("{row},{rate},{lag},{metric},{unit},{}{more}\n", values.join(","))
        };
        let more: String = names.iter().map(|name| format!(",{}", csv_text(name))).collect();
        let head = format!("row,rate,lag_gb,metric,unit,value,low,high{more}\n");
        [head].into_iter().chain(self.0.iter().map(line)).collect()
    }
}

/// Quotes a name. A spreadsheet would still take it for a formula, a number or a date, unless it
/// begins with a letter or an apostrophe.
fn csv_text(text: &str) -> String {
    let is_plain = text.chars().next().is_none_or(|first| first.is_alphabetic() || text == "%");
    format!("\"{}{}\"", if is_plain { "" } else { "'" }, text.replace('"', "\"\""))
}
