//! Writes and reads the result directory of a run (`--out`): its report, its page and every trial.
//!
//! Results are never overwritten, so the directory must be new or belong to an interrupted run.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use super::html::{self, PageContent, SvgFile};
use super::summary::RunSummary;
use super::{readme, to_json, verbose};
use crate::harness::workload::Case;
use crate::machine::env::Env;
use crate::metrics::histogram::{LogInterval, write_log};
use crate::report::RunReport;
use crate::text::at_path;
use crate::trials::Trial;
use crate::trials::search::SIZING;

const ROWS: &str = "rows.jsonl";
const ENV: &str = "env.json";
pub const PAGE: &str = "report.html";
const DATA: &str = "data.csv";
/// This file is there only until the run has ended.
const IDENTITY: &str = "unfinished.json";
/// Trials belong to one result only if these facts are equal.
const MACHINE_FACTS: [&str; 5] = ["cpu", "kernel", "file system", "mount source", "drives"];

#[derive(Serialize)]
struct Document<'a, R> {
    #[serde(flatten)]
    summary: &'a RunSummary,
    rows: Vec<&'a R>,
}

pub fn json(summary: &RunSummary, trials: &[Trial]) -> Result<String, String> {
    if summary.has_flat_rows {
        return to_json(&Document { summary, rows: trials.iter().map(|it| &it.row).collect() });
    }
    to_json(&Document { summary, rows: trials.iter().collect() })
}

/// Creates the directory. An existing one must be empty.
pub fn create(dir: &Path) -> Result<(), String> {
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

/// A run states this before its first trial, and only an equal one may continue it.
#[derive(Serialize, Deserialize, PartialEq)]
pub struct RunIdentity {
    experiment: String,
    machine: BTreeMap<String, String>,
}

impl RunIdentity {
    pub fn new(experiment: &str, env: &Env) -> Self {
        let machine = MACHINE_FACTS.map(|name| (name.to_string(), env.fact(name).to_string()));
        Self { experiment: experiment.into(), machine: machine.into() }
    }

    /// Says how an earlier run differs from this one, if it does.
    fn difference(&self, earlier: &Self) -> Option<String> {
        if earlier.experiment != self.experiment {
            return Some(format!("another experiment ('{}')", earlier.experiment));
        }
        let mut facts = earlier.machine.iter();
        let (name, value) = facts.find(|(name, value)| self.machine.get(*name) != Some(value))?;
        Some(format!("another machine or drive ({name}: {value}); name a new directory"))
    }
}

/// Creates the directory, or returns the trials of an interrupted run in it, so that this run
/// resumes. With `is_fixed`, trials of other cases than `cases` are refused. Otherwise trials
/// decide the cases, so only a run that has left no identity is judged by the name of its first
/// one.
pub fn create_or_resume(
    dir: &Path,
    run: &RunIdentity,
    cases: Vec<&Case>,
    is_fixed: bool,
) -> Result<Vec<Trial>, String> {
    let (path, identity) = (dir.join(ROWS), dir.join(IDENTITY));
    let earlier = fs::read(&identity).ok().filter(|_| !is_result(dir));
    let earlier: Option<RunIdentity> = earlier.and_then(|it| serde_json::from_slice(&it).ok());
    let is_open = has_trials(dir) && !is_result(dir);
    let text = if is_open { fs::read_to_string(&path) } else { Ok(String::new()) };
    let text = text.map_err(at_path(&path))?;
    // The interrupted run may have left a partial last line.
    let whole = text.rfind('\n').map_or("", |end| &text[..=end]);
    let trials = parse_trials(whole).map_err(at_path(&path))?;
    // Without a whole trial, the files may be another program's.
    if trials.is_empty() && earlier.is_none() {
        create(dir)?;
    }
    let mut own = trials.iter().map(|trial| &trial.case).filter(|case| case.name != SIZING);
    let other = if is_fixed {
        own.find(|case| !cases.contains(case))
    } else {
        own.next().filter(|first| earlier.is_none() && cases.iter().all(|it| it.name != first.name))
    };
    let other = other.map(|case| format!("another experiment ('{}')", case.name));
    let difference = earlier.and_then(|earlier| run.difference(&earlier)).or(other);
    if let Some(what) = difference.filter(|_| !trials.is_empty()) {
        return Err(format!("--out {}: the directory has rows of {what}", dir.display()));
    }
    fs::write(&identity, to_json(run)?).map_err(at_path(&identity))?;
    fs::write(&path, whole).map_err(at_path(&path))?;
    if !trials.is_empty() {
        note!("continues  after {} rows in {}", trials.len(), dir.display());
    }
    Ok(trials)
}

/// Appends a trial as soon as it is measured, so that an interruption loses nothing.
pub fn append(dir: &Path, trial: &Trial) -> io::Result<()> {
    let mut file = File::options().create(true).append(true).open(dir.join(ROWS))?;
    file.write_all(&line(trial)?)
}

fn line<T: Serialize>(trial: &T) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(trial).map_err(io::Error::other)?;
    line.push(b'\n');
    Ok(line)
}

/// A line with the row's fields at the top level instead of under `row`, as `quick` and `ratios`
/// have it.
fn flat_line(trial: &Trial) -> io::Result<Vec<u8>> {
    let mut all = serde_json::to_value(&trial.row).map_err(io::Error::other)?;
    all["case"] = serde_json::to_value(&trial.case).map_err(io::Error::other)?;
    line(&all)
}

/// Parses a nested or a flat line.
fn parse_line(line: &str) -> serde_json::Result<Trial> {
    let mut all: serde_json::Value = serde_json::from_str(line)?;
    let case = serde_json::from_value(all["case"].take())?;
    let row = if all["row"].is_object() { all["row"].take() } else { all };
    Ok(Trial { case, row: serde_json::from_value(row)? })
}

/// True if the directory has its trials. A published result may omit them.
pub fn has_trials(dir: &Path) -> bool {
    dir.join(ROWS).exists()
}

pub fn read_trials(dir: &Path) -> Result<Vec<Trial>, String> {
    let path = dir.join(ROWS);
    let text = fs::read_to_string(&path).map_err(at_path(&path))?;
    parse_trials(&text).map_err(at_path(&path))
}

fn parse_trials(text: &str) -> Result<Vec<Trial>, String> {
    let parse = |(line, number): (&str, u32)| {
        parse_line(line).map_err(|error| format!("line {number}: {error}"))
    };
    text.lines().zip(1..).map(parse).collect()
}

pub fn read_summary(dir: &Path) -> Result<RunSummary, String> {
    let path = dir.join(ENV);
    let no_result = |why| format!("{why}: name the directory that a run with --out has made");
    let text = fs::read_to_string(&path).map_err(at_path(&path)).map_err(no_result)?;
    serde_json::from_str(&text).map_err(at_path(&path))
}

pub fn finalize(dir: &Path, summary: &RunSummary, trials: &[Trial]) -> io::Result<()> {
    let line = if summary.has_flat_rows { flat_line } else { line::<Trial> };
    let lines: Vec<Vec<u8>> = trials.iter().map(line).collect::<io::Result<_>>()?;
    fs::write(dir.join(ROWS), lines.concat())?;
    write_histograms(trials, BufWriter::new(File::create(dir.join("latencies.hlog"))?))?;
    let report = &summary.verdict;
    write_page(summary, report, trials, &dir.join(PAGE))?;
    fs::write(dir.join(DATA), report.data.csv())?;
    let charts = write_charts(report, dir)?;
    fs::write(dir.join("README.md"), readme::render(summary, report, &charts))?;
    for (name, content) in &summary.files {
        fs::write(dir.join(name), to_json(content).map_err(io::Error::other)?)?;
    }
    // This file comes last: if it exists, the run is complete.
    fs::write(dir.join(ENV), to_json(summary).map_err(io::Error::other)?)?;
    fs::remove_file(dir.join(IDENTITY))
}

/// True if the directory has a finished result.
pub fn is_result(dir: &Path) -> bool {
    dir.join(ENV).exists()
}

/// Writes each chart as an SVG file. The page does not need these.
pub fn write_charts(report: &RunReport, dir: &Path) -> io::Result<Vec<SvgFile>> {
    let write = |it: SvgFile| fs::write(dir.join(format!("{}.svg", it.name)), &it.svg).map(|()| it);
    html::svg_files(report).into_iter().map(write).collect()
}

pub fn write_page(
    summary: &RunSummary,
    report: &RunReport,
    trials: &[Trial],
    path: &Path,
) -> io::Result<()> {
    let title = report.sentences.first().map_or(&summary.question, |sentence| &sentence.lead);
    let machine: Vec<(String, String)> =
        summary.env.facts.iter().map(|(name, value)| (name.clone(), value.clone())).collect();
    let sheet = PageContent {
        title,
        report,
        command: &summary.command,
        machine: &machine,
        warnings: &summary.env.warnings,
        measurements: &verbose::measurements(trials),
        day: &summary.day,
    };
    fs::write(path, html::page(&sheet))
}

/// Writes the latencies as an HdrHistogram log. Each trial is one interval, and the intervals
/// follow one another without a gap.
fn write_histograms(trials: &[Trial], mut out: impl Write) -> io::Result<()> {
    let mut start = Duration::ZERO;
    let mut intervals = Vec::new();
    for Trial { row, .. } in trials {
        let Some(latencies) = row.histogram.clone() else { continue };
        let length = Duration::from_secs_f64(row.seconds);
        let tag = row.name.replace([' ', ','], "_");
        intervals.push(LogInterval {
            tag: format!("{tag}#{}", row.block),
            start,
            length,
            latencies,
        });
        start += length;
    }
    write_log(&mut out, SystemTime::now(), &intervals)
}
