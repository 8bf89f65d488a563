//! Writes and reads the result directory of a run (`--out`): its report, its page and every trial.
//!
//! Results are never overwritten, so the directory must be new or belong to an interrupted run.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde::Serialize;

use super::head::Head;
use super::{page, readme, verbose};
use crate::answer::Answer;
use crate::figures::histogram::{Interval, write_log};
use crate::figures::row::Row;
use crate::turns::Turn;
use crate::turns::search::SEARCH_BLOCK;
use crate::work::task::Case;

const ROWS: &str = "rows.jsonl";
const ENV: &str = "env.json";
pub const PAGE: &str = "report.html";

#[derive(Serialize)]
struct Whole<'a, R> {
    #[serde(flatten)]
    head: &'a Head,
    rows: Vec<&'a R>,
}

/// The summary and every trial as one JSON document.
pub fn json(head: &Head, turns: &[Turn]) -> Result<String, String> {
    let text = match head.has_flat_rows {
        true => {
            let rows: Vec<&Row> = turns.iter().map(|turn| &turn.row).collect();
            serde_json::to_string_pretty(&Whole { head, rows })
        }
        false => serde_json::to_string_pretty(&Whole { head, rows: turns.iter().collect() }),
    };
    text.map(|text| text + "\n").map_err(|error| error.to_string())
}

/// Creates the directory. An existing one must be empty.
pub fn reserve(dir: &Path) -> Result<(), String> {
    if fs::read_dir(dir).is_ok_and(|mut inside| inside.next().is_none()) {
        return Ok(());
    }
    let made = dir.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::create_dir(dir));
    made.map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => format!(
            "--out {}: it exists already. Results are never overwritten: name a new directory",
            dir.display()
        ),
        _ => format!("--out {}: {error}", dir.display()),
    })
}

/// Creates the directory, or returns the trials of an interrupted run in it, so that this run
/// resumes. Trials of other cases than `cases` are refused, unless both runs start with a search,
/// which adds cases.
pub fn begin_or_go_on(dir: &Path, cases: &[Case], has_search: bool) -> Result<Vec<Turn>, String> {
    if !dir.join(ROWS).exists() || dir.join(ENV).exists() {
        return reserve(dir).map(|()| Vec::new());
    }
    // The interrupted run may have left a partial last line.
    let path = dir.join(ROWS);
    let text = fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    let whole = text.rfind('\n').map_or("", |end| &text[..=end]);
    fs::write(&path, whole).map_err(|error| format!("{}: {error}", path.display()))?;
    let turns = read_turns(dir)?;
    let has_search = has_search && turns.first().is_some_and(|turn| turn.row.pass == SEARCH_BLOCK);
    match turns.iter().find(|turn| !has_search && !cases.contains(&turn.case)) {
        Some(other) => Err(format!(
            "--out {}: the directory has rows of another experiment ('{}')",
            dir.display(),
            other.case.name
        )),
        None => {
            remark!("continues  after {} rows in {}", turns.len(), dir.display());
            Ok(turns)
        }
    }
}

/// Appends a trial as soon as it is measured, so that an interruption loses nothing.
pub fn append(dir: &Path, turn: &Turn) -> io::Result<()> {
    let mut file = File::options().create(true).append(true).open(dir.join(ROWS))?;
    file.write_all(&line(turn)?)
}

fn line<T: Serialize>(turn: &T) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(turn).map_err(io::Error::other)?;
    line.push(b'\n');
    Ok(line)
}

/// A line with the row's fields at the top level instead of under `row`, as `quick` and `ratios`
/// have it.
fn flat_line(turn: &Turn) -> io::Result<Vec<u8>> {
    let mut all = serde_json::to_value(&turn.row).map_err(io::Error::other)?;
    all["case"] = serde_json::to_value(&turn.case).map_err(io::Error::other)?;
    line(&all)
}

/// Parses a nested or a flat line.
fn parse_line(line: &str) -> serde_json::Result<Turn> {
    let mut all: serde_json::Value = serde_json::from_str(line)?;
    let case = serde_json::from_value(all["case"].take())?;
    let row = if all["row"].is_object() { all["row"].take() } else { all };
    Ok(Turn { case, row: serde_json::from_value(row)? })
}

/// True if the directory has its trials. A published result may omit them.
pub fn has_trials(dir: &Path) -> bool {
    dir.join(ROWS).exists()
}

pub fn read_turns(dir: &Path) -> Result<Vec<Turn>, String> {
    let path = dir.join(ROWS);
    let why = |what: String| format!("{}: {what}", path.display());
    let lines = BufReader::new(File::open(&path).map_err(|error| why(error.to_string()))?).lines();
    let parse = |(number, line): (usize, io::Result<String>)| {
        let line = line.map_err(|error| why(error.to_string()))?;
        parse_line(&line).map_err(|error| why(format!("line {}: {error}", number + 1)))
    };
    lines.enumerate().map(parse).collect()
}

pub fn read_head(dir: &Path) -> Result<Head, String> {
    let path = dir.join(ENV);
    let text = fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    serde_json::from_str(&text).map_err(|error| format!("{}: {error}", path.display()))
}

/// Everything that a complete run writes to its directory.
pub struct Kept<'a> {
    pub head: &'a Head,
    pub answer: &'a Answer,
    pub turns: &'a [Turn],
}

impl Kept<'_> {
    pub fn write(&self, dir: &Path) -> io::Result<()> {
        let Kept { head, answer, turns } = self;
        let line = if head.has_flat_rows { flat_line } else { line::<Turn> };
        let lines: Vec<Vec<u8>> = turns.iter().map(line).collect::<io::Result<_>>()?;
        fs::write(dir.join(ROWS), lines.concat())?;
        write_histograms(turns, BufWriter::new(File::create(dir.join("latencies.hlog"))?))?;
        write_page(head, answer, turns, &dir.join(PAGE))?;
        fs::write(dir.join("README.md"), readme::render(head, answer, &page::pictures(answer)))?;
        // This file comes last: if it exists, the run is complete.
        let env = serde_json::to_string_pretty(head).map_err(io::Error::other)?;
        fs::write(dir.join(ENV), env + "\n")
    }
}

/// Writes the page, and each chart as an SVG file beside it.
pub fn write_page(head: &Head, answer: &Answer, turns: &[Turn], path: &Path) -> io::Result<()> {
    for page::Chart { name, svg, .. } in page::pictures(answer) {
        fs::write(path.with_file_name(format!("{name}.svg")), svg)?;
    }
    let title = answer.sentences.first().map_or(&head.question, |sentence| &sentence.lead);
    let machine: Vec<(String, String)> =
        head.env.facts.iter().map(|(name, value)| (name.clone(), value.clone())).collect();
    let sheet = page::Sheet {
        title,
        answer,
        command: &head.command,
        machine: &machine,
        warnings: &head.env.warnings,
        measurements: &verbose::measurements(turns),
        day: &head.day,
    };
    fs::write(path, page::page(&sheet))
}

/// Writes the latencies as an HdrHistogram log. Each trial is one interval, and the intervals
/// follow one another without a gap.
fn write_histograms(turns: &[Turn], mut out: impl Write) -> io::Result<()> {
    let mut start = Duration::ZERO;
    let mut intervals = Vec::new();
    for Turn { row, .. } in turns {
        let Some(latencies) = row.histogram.clone() else { continue };
        let length = Duration::from_secs_f64(row.seconds);
        let tag = row.name.replace([' ', ','], "_");
        intervals.push(Interval { tag: format!("{tag}#{}", row.pass), start, length, latencies });
        start += length;
    }
    write_log(&mut out, SystemTime::now(), &intervals)
}
