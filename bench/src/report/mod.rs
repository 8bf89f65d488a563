//! The model of a report: sentences, the table that supports them, and charts.
//!
//! Commands fill in these types, and `output` renders them for the terminal, as HTML and as JSON.
//! Field and variant names are part of the JSON format.

pub mod data;
pub mod noise;
pub mod ratio;

use serde::{Deserialize, Serialize};

use data::DataTable;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunReport {
    /// Warnings about noise, with advice. They are shown first.
    pub disturbed: Option<String>,
    /// The load and the limits: "Asked for: 20,000 records/s of 1 KB, ...".
    pub asked: String,
    /// The answer: the verdict, and at most two more findings.
    pub sentences: Vec<Sentence>,
    pub table: ReportTable,
    /// Further findings, which follow the table.
    pub notes: Vec<Sentence>,
    /// Commands to run next: `lead` is the purpose, `text` the command.
    pub next: Vec<Sentence>,
    #[serde(rename = "pictures")]
    pub charts: Vec<Chart>,
    /// Paragraphs on the method, which the HTML page shows collapsed.
    pub method: Vec<String>,
    pub data: DataTable,
}

impl RunReport {
    /// Moves all sentences but the first three to the notes.
    pub fn shorten(&mut self) {
        self.notes.splice(..0, self.sentences.drain(self.sentences.len().min(3)..));
    }
}

/// A sentence in two parts. `lead` sums it up ("Use 'group'"), and `text` gives the details
/// ("20,000 records a second with a p99 of 5.3 ms"). Names of policies, builds and files stand in
/// single quotes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Sentence {
    pub lead: String,
    pub text: String,
}

impl Sentence {
    pub fn new(lead: impl Into<String>, text: impl Into<String>) -> Self {
        Self { lead: lead.into(), text: text.into() }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReportTable {
    /// The message of the table, as a headline on the page.
    pub title: String,
    /// Title of the first column, which has the names of the entries: "policy".
    pub of: String,
    pub columns: Vec<TableColumn>,
    pub entries: Vec<TableRow>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TableColumn {
    /// The title, with the unit if there is one: "p99, ms".
    pub title: String,
    /// True if the column is dropped on a narrow screen.
    pub is_minor: bool,
}

impl TableColumn {
    pub fn new(title: &str) -> Self {
        Self { title: title.into(), is_minor: false }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TableRow {
    pub name: String,
    pub cells: Vec<TableCell>,
    /// The reason why the entry is recommended, or why it is not: "use this", "too slow".
    pub remark: String,
    pub is_best: bool,
}

impl TableRow {
    pub fn new(name: impl Into<String>, cells: Vec<TableCell>) -> Self {
        Self { name: name.into(), cells, ..Self::default() }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TableCell {
    pub text: String,
    /// True if the value breaks a limit that the experiment sets, such as the longest p99.
    pub fails: bool,
}

impl TableCell {
    pub fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), fails: false }
    }
}

/// A chart. Its title states its single message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Chart {
    Curves(LineChart),
    Bars(BarChart),
    Squares(Heatmap),
}

impl Chart {
    pub fn title_mut(&mut self) -> &mut String {
        let (Self::Curves(LineChart { title, .. })
        | Self::Bars(BarChart { title, .. })
        | Self::Squares(Heatmap { title, .. })) = self;
        title
    }
}

/// A line chart.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LineChart {
    /// The stem of the chart's SVG file name: "latency".
    pub name: String,
    pub title: String,
    pub note: String,
    /// Alternative text for screen readers.
    pub spoken: String,
    /// Title of the y axis: "milliseconds until the ack".
    pub up: String,
    pub scale: AxisScale,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub named: Option<NamedAxis>,
    /// The highest y value that the user accepts.
    pub limit: Option<LimitLine>,
    /// The x value that the user asked about.
    pub asked: Option<f64>,
    /// The line of the recommended policy comes first.
    pub lines: Vec<ChartLine>,
    /// True if the y axis is linear, from 0 on. Otherwise it is logarithmic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_linear: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bands: Vec<ChartBand>,
}

/// The x axis of [`AxisScale::Named`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NamedAxis {
    pub title: String,
    pub labels: Vec<String>,
}

/// A span of the time axis: a phase with its name, or a host stall without one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ChartBand {
    pub from: f64,
    pub to: f64,
    pub name: String,
}

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AxisScale {
    /// Logarithmic, for percentiles. x is 1 / (1 - quantile): 2 for p50, 100 for p99.
    #[default]
    Percentiles,
    /// Logarithmic, for rates such as records per second.
    Rates,
    /// Logarithmic, for numbers of shards.
    Shards,
    /// Linear, in seconds from 0 on.
    Seconds,
    /// Linear, in 10^9 bytes that were written.
    Written,
    /// Linear, in 10^9 bytes by which a consumer is behind.
    Lag,
    /// Linear, with the labels of a [`NamedAxis`] at 1, 2, 3 and so on.
    Named,
}

impl AxisScale {
    pub fn is_linear(self) -> bool {
        matches!(self, Self::Seconds | Self::Written | Self::Lag | Self::Named)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LimitLine {
    pub value: f64,
    /// Label of the limit in the chart: "too slow: you asked for p99 within 10 ms".
    pub name: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ChartLine {
    pub name: String,
    pub points: Vec<(f64, f64)>,
    /// True if a dot marks each point, because the value was measured there.
    pub has_dots: bool,
    /// The policy's peak throughput in records/s. A dotted line extends the curve to it.
    pub stops_at: Option<f64>,
}

impl ChartLine {
    pub fn new(name: impl Into<String>, points: Vec<(f64, f64)>) -> Self {
        Self { name: name.into(), points, ..Self::default() }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BarChart {
    pub title: String,
    pub note: String,
    /// Title of the category axis, for screen readers: "policy".
    pub of: String,
    /// The meaning of a bar's length, for screen readers.
    pub unit: String,
    pub bars: Vec<Bar>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Bar {
    pub name: String,
    /// Length of the bar. With 0 there is no bar, only the text.
    pub value: f64,
    /// The value as text beside the bar: "220", "nothing", "16,000, no limit".
    pub text: String,
    pub is_best: bool,
    /// True if the value has no upper limit. The bar is then drawn as an arrow.
    pub is_open: bool,
    /// True for a limit with which the other bars are compared. It is drawn in outline.
    pub is_bound: bool,
}

/// A heatmap. Each cell shows a value, and its colour compares that value with a baseline.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Heatmap {
    pub title: String,
    pub note: String,
    /// Title of the row labels: "connections".
    pub of: String,
    pub grids: Vec<Grid>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Grid {
    pub name: String,
    pub columns: Vec<String>,
    pub rows: Vec<GridRow>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GridRow {
    pub name: String,
    /// One cell for each column; `None` leaves it empty.
    pub squares: Vec<Option<HeatmapCell>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct HeatmapCell {
    pub text: String,
    /// The comparison that the colour stands for: "1.12x".
    pub beside: String,
    /// A secondary value, which is dropped on a narrow screen.
    pub more: String,
    pub tone: Tone,
    pub is_marked: bool,
}

/// The colour of a heatmap cell: how its value compares with the baseline.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Tone {
    MuchBetter,
    Better,
    #[default]
    Equal,
    Worse,
    MuchWorse,
}
