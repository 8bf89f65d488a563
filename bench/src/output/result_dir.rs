//! Writes and reads the result directory of a run (`--out`): its report, its page and every trial.
//!
//! Results are never overwritten, so the directory must be new or belong to an interrupted run.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File, TryLockError};
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use super::html::{self, PageContent, SVG_START, SvgFile};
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
struct Document<'a> {
    #[serde(flatten)]
    summary: &'a RunSummary,
    rows: &'a [Trial],
}

pub fn json(summary: &RunSummary, trials: &[Trial]) -> Result<String, String> {
    to_json(&Document { summary, rows: trials })
}

/// Creates the directory. An existing one must be empty.
fn create(dir: &Path) -> Result<(), String> {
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

/// A run states this before its first trial, and only one with the same facts may continue it.
#[derive(Serialize, Deserialize)]
pub struct RunIdentity {
    experiment: String,
    machine: BTreeMap<String, String>,
    /// These change a trial's result, but are no part of its case.
    settings: BTreeMap<String, String>,
    /// The names of the planned cases. A search may add others.
    rows: Vec<String>,
}

impl RunIdentity {
    pub fn new(experiment: &str, env: &Env, settings: &[(&str, String)], cases: &[&Case]) -> Self {
        let machine = MACHINE_FACTS.map(|name| (name.to_string(), env.fact(name).to_string()));
        Self {
            experiment: experiment.into(),
            machine: machine.into(),
            settings: settings.iter().map(|(name, it)| (name.to_string(), it.clone())).collect(),
            rows: cases.iter().map(|case| case.name.clone()).collect(),
        }
    }

    /// Says how an earlier run differs from this one, if it does.
    fn difference(&self, earlier: &Self) -> Option<String> {
        if earlier.experiment != self.experiment {
            return Some(format!("another experiment ('{}')", earlier.experiment));
        }
        let all = [
            ("another machine or drive", &self.machine, &earlier.machine),
            ("other settings", &self.settings, &earlier.settings),
        ];
        all.into_iter().find_map(|(what, own, theirs)| {
            let (name, value) = theirs.iter().find(|(name, it)| own.get(*name) != Some(it))?;
            Some(format!("{what} ({name}: {value}); name a new directory"))
        })
    }
}

/// Creates the directory, and keeps other runs out of it until the result is dropped.
pub fn lock(dir: &Path) -> Result<File, String> {
    let failed = |why: &dyn Display| format!("--out {}: {why}", dir.display());
    if !dir.is_dir() {
        create(dir)?;
    }
    let file = File::open(dir).map_err(|error| failed(&error))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => {
            Err(failed(&"another run is writing to it; name a new directory"))
        }
        // Some network file systems lock no directory.
        _ => Ok(file),
    }
}

/// Returns the trials of an interrupted run in the directory, so that this run resumes. Without
/// any, the directory must be empty. With `is_fixed`, trials of other cases than `cases` are
/// refused. Otherwise trials decide the cases, so only the name of the first planned one counts.
pub fn resume(
    dir: &Path,
    run: &RunIdentity,
    cases: &[&Case],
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
    if trials.is_empty() {
        // Only the identity shows that these two files are not another program's.
        let own = [&path, &identity].into_iter().filter(|_| earlier.is_some());
        own.for_each(|file| drop(fs::remove_file(file)));
        create(dir)?;
    }
    let mut own = trials.iter().map(|trial| &trial.case).filter(|case| case.name != SIZING);
    let other = if is_fixed {
        own.find(|case| !cases.contains(case))
    } else {
        let first = own.find(|case| earlier.as_ref().is_none_or(|it| it.rows.contains(&case.name)));
        first.filter(|first| !run.rows.contains(&first.name))
    };
    let other = other.map(|case| format!("another experiment ('{}')", case.name));
    let difference = earlier.and_then(|earlier| run.difference(&earlier)).or(other);
    if let Some(what) = difference.filter(|_| !trials.is_empty()) {
        return Err(format!("--out {}: the directory has rows of {what}", dir.display()));
    }
    fs::write(&identity, to_json(run)?).map_err(at_path(&identity))?;
    let rows = File::options().create(true).append(true).open(&path);
    rows.and_then(|rows| rows.set_len(whole.len() as u64)).map_err(at_path(&path))?;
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

fn line(trial: &Trial) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(trial).map_err(io::Error::other)?;
    line.push(b'\n');
    Ok(line)
}

/// Parses a trial. Up to 0.6.0, `quick` saved the fields of `row` at the top level.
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
    if !is_result(dir) && dir.join(IDENTITY).exists() {
        return Err(format!("{}: its run has not finished; repeat that command", dir.display()));
    }
    let no_result = |why| format!("{why}: name the directory that a run with --out has made");
    let text = fs::read_to_string(&path).map_err(at_path(&path)).map_err(no_result)?;
    serde_json::from_str(&text).map_err(at_path(&path))
}

pub fn finalize(dir: &Path, summary: &RunSummary, trials: &[Trial]) -> io::Result<()> {
    let lines: Vec<Vec<u8>> = trials.iter().map(line).collect::<io::Result<_>>()?;
    // The old file is the only copy of the trials, and the disk may be full.
    let new = dir.join(ROWS).with_extension("new");
    fs::write(&new, lines.concat()).and_then(|()| fs::rename(&new, dir.join(ROWS)))?;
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

/// Writes each chart as an SVG file, unless another program's file has its name. The page does not
/// need these.
pub fn write_charts(report: &RunReport, dir: &Path) -> io::Result<Vec<SvgFile>> {
    let charts = html::svg_files(report);
    for SvgFile { name, svg, .. } in &charts {
        let path = dir.join(format!("{name}.svg"));
        if fs::read(&path).is_ok_and(|old| !old.starts_with(SVG_START.as_bytes())) {
            note!("note       {} is no chart of ringlog-bench, so it stays", path.display());
        } else {
            fs::write(path, svg)?;
        }
    }
    Ok(charts)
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

/// Writes the latencies as an HdrHistogram log. A short trial is one interval, and a long run has
/// those of its timeline.
fn write_histograms(trials: &[Trial], mut out: impl Write) -> io::Result<()> {
    let began = |trial: &Trial| humantime::parse_rfc3339(&trial.row.began).ok();
    let (first, mut all) =
        (trials.iter().filter_map(began).min().unwrap_or(SystemTime::now()), Vec::new());
    for trial @ Trial { row, .. } in trials {
        let start = began(trial).and_then(|it| it.duration_since(first).ok()).unwrap_or_default();
        let name = format!("{}#{}", row.name.replace([' ', ','], "_"), row.block);
        let Some(timeline) = row.timeline.as_ref().filter(|it| !it.histograms.is_empty()) else {
            let (tag, length) = (name, Duration::from_secs_f64(row.seconds));
            all.extend(row.histogram.clone().map(|it| LogInterval {
                tag,
                start,
                length,
                latencies: it.into(),
            }));
            continue;
        };
        for own in &timeline.histograms {
            let period = &timeline.intervals[own.interval];
            let [from, length] = [period.from_s, period.seconds].map(Duration::from_secs_f64);
            for (suffix, latencies) in [("", &own.publish), ("_end_to_end", &own.end_to_end)] {
                let (tag, latencies) = (format!("{name}{suffix}"), latencies.clone());
                all.push(LogInterval { tag, start: start + from, length, latencies });
            }
        }
    }
    write_log(&mut out, first, &all)
}
