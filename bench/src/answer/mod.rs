//! An answer as people read it: sentences first, then the table they rest on, then pictures.
//!
//! The questions fill in these types; the terminal, the page and JSON show them. Nothing here
//! measures, and nothing here knows a colour or the width of a terminal.

pub mod disturbance;
pub mod ratio;
pub mod words;

use serde::{Deserialize, Serialize};

/// The whole answer to a question, as a run found it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Answer {
    /// A warning about what disturbed the run, and what to do about it. It is shown before all
    /// else.
    pub disturbed: Option<String>,
    /// The load and the limits that the question is about:
    /// "Asked for: 20,000 records a second of 1 KB, ...".
    pub asked: String,
    /// Usually three: the verdict, what else to know, and how sure the verdict is.
    pub sentences: Vec<Sentence>,
    pub table: Table,
    /// Commands to run next. `lead` says what a command is for, `text` is the command.
    pub next: Vec<Sentence>,
    pub pictures: Vec<Picture>,
    /// Paragraphs that explain how it was measured. The page shows them on request.
    pub method: Vec<String>,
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
    pub fn new(lead: impl Into<String>, text: impl Into<String>) -> Sentence {
        Sentence { lead: lead.into(), text: text.into() }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Table {
    /// The message of the table, as a headline on the page.
    pub title: String,
    /// Title of the first column, which has the names of the entries: "policy".
    pub of: String,
    pub columns: Vec<Column>,
    pub entries: Vec<Entry>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Column {
    /// The title, with the unit if there is one: "p99, ms".
    pub title: String,
    /// True if the column is left out where there is little room, as on a phone.
    pub is_minor: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    pub name: String,
    /// One cell for each column.
    pub cells: Vec<Value>,
    /// The reason why the entry is recommended, or why it is not: "use this", "too slow".
    pub remark: String,
    pub is_best: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Value {
    pub text: String,
    /// True if the value breaks a limit that the question sets, such as the longest p99.
    pub fails: bool,
}

/// A picture of the page. Each one has a single message, which is its title.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Picture {
    Curves(Curves),
    Bars(Bars),
    Squares(Squares),
}

/// Lines in a coordinate system. The vertical axis is always logarithmic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Curves {
    /// Name of the SVG file with this picture alone, without the ending: "latency".
    pub name: String,
    pub title: String,
    pub note: String,
    /// Describes the picture for people who use a screen reader.
    pub spoken: String,
    /// Title of the vertical axis: "milliseconds until the ack".
    pub up: String,
    pub scale: Scale,
    /// The highest value that the question allows.
    pub limit: Option<Limit>,
    /// The place on the horizontal axis that the question is about.
    pub asked: Option<f64>,
    /// The line of the recommended policy comes first.
    pub lines: Vec<Line>,
}

/// The horizontal axis of a picture.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scale {
    /// Logarithmic, for percentiles. A place is the number of records of which one is slower: 2 for
    /// p50, 100 for p99, 1000 for p99.9.
    #[default]
    Percentiles,
    /// Logarithmic, for rates such as records a second.
    Rates,
    /// Logarithmic, for numbers of shards.
    Shards,
    /// Linear, in seconds from 0 on.
    Seconds,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Limit {
    pub value: f64,
    /// Label of the limit in the picture: "too slow: you asked for p99 within 10 ms".
    pub name: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Line {
    pub name: String,
    pub points: Vec<(f64, f64)>,
    /// True if a dot marks each point, because the value was measured there.
    pub has_dots: bool,
    /// Most records a second that the policy takes. A dotted line leads from the curve to this
    /// rate.
    pub stops_at: Option<f64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Bars {
    pub title: String,
    pub note: String,
    /// Title of the names beside the bars, for screen readers: "policy".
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
    /// True if the value has no upper limit. The bar then shows the highest value that was seen.
    pub is_open: bool,
    /// True for a limit with which the other bars are compared. It is drawn in outline.
    pub is_bound: bool,
}

/// Maps in which each square has a figure, and a colour that compares it with another one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Squares {
    pub title: String,
    pub note: String,
    /// Title of the names beside the rows: "connections".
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
    /// One square for each column; `None` leaves the place empty.
    pub squares: Vec<Option<Square>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Square {
    pub text: String,
    /// The comparison that the colour stands for: "1.12x".
    pub beside: String,
    /// Another figure, which is left out where there is little room.
    pub more: String,
    pub tone: Tone,
    /// True if the reader should look at this square first.
    pub is_marked: bool,
}

/// The colour of a square: how its figure compares with the other one.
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
