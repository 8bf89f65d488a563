//! The command `report` rebuilds the HTML page of a result, or makes one page for several results.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;

use super::workloads::SUSTAINED;
use super::{Experiment, RunResults, checked, question};
use crate::output::result_dir::{
    PAGE, has_trials, is_result, read_summary, read_trials, write_charts, write_page,
};
use crate::output::summary::RunSummary;
use crate::output::{print, terminal};
use crate::report::data::{DataPoint, Estimate};
use crate::report::ratio::{P99_TOLERANCE, TOLERANCE};
use crate::report::{ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow};
use crate::text::{at_path, factor, rounded};
use crate::trials::Trial;

#[derive(Args, Clone, Debug)]
pub struct ReportArgs {
    /// Directories that `--out` has written
    #[arg(required = true, value_name = "DIR")]
    pub dirs: Vec<PathBuf>,
    /// The page [default: report.html in the directory; none for several directories]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Exit with code 3 if the second of two results is clearly worse than the first
    #[arg(long)]
    pub check: bool,
}

pub fn main(flags: &ReportArgs) -> Result<ExitCode, String> {
    if flags.check && flags.dirs.len() != 2 {
        return Err("--check needs two results: the baseline, and then the new one".into());
    }
    let read = |dir: &PathBuf| {
        let summary = read_summary(dir)?;
        // A published result has its report and no trials.
        let is_published = !summary.verdict.sentences.is_empty() && !has_trials(dir);
        let trials = if is_published { Vec::new() } else { read_trials(dir)? };
        Ok((summary, trials))
    };
    let runs = flags.dirs.iter().map(read).collect::<Result<Vec<_>, String>>()?;
    if let ([dir], [(summary, trials)]) = (&flags.dirs[..], &runs[..]) {
        let path = flags.out.clone().unwrap_or_else(|| dir.join(PAGE));
        write(summary, &build(summary, trials), trials, &path, Some(dir))?;
        return print(&format!("{}\n", path.display())).map(|()| ExitCode::SUCCESS);
    }
    let names = names(&flags.dirs);
    let reports = Vec::from_iter(runs.iter().map(|(summary, trials)| build(summary, trials)));
    let missed = if flags.check { regression(&reports[0], &reports[1])? } else { None };
    let (mut report, differences) = (join_reports(&names, reports), differences(&runs));
    let (summary, trials) = side_by_side(&names, runs);
    report.sentences.insert(0, Sentence::new("Different runs, at different times", DIFFERENT));
    report
        .sentences
        .push(Sentence::new(format!("What differs ({})", names.join(" | ")), differences));
    let mut text = terminal::render(&report);
    if let Some(out) = &flags.out {
        write(&summary, &report, &trials, out, None)?;
        text += &format!("{}\n", out.display());
    }
    print(&text).map(|()| checked(missed))
}

/// Finds the value that has become worse by most, if that is more than runs at different times
/// differ by chance.
fn regression(old: &RunReport, new: &RunReport) -> Result<Option<String>, String> {
    let is_sustained = |it: &RunReport| it.sentences.first().is_some_and(|it| it.lead == SUSTAINED);
    if is_sustained(old) && !is_sustained(new) {
        return Ok(Some("only the baseline has sustained its load".into()));
    }
    let pairs = paired(old, new).filter_map(|(it, new)| {
        let is_of_machine = it.subject.row.starts_with("drive")
            || it.metric.contains("ceiling")
            || it.subject.lag_gb.is_some();
        let old = it.estimate;
        // This is the factor between the nearer ends of the two ranges.
        let gap = match it.unit.as_str() {
            _ if is_of_machine || it.metric == "stored" => return None,
            "ms" | "s" | "s/GB" => new.low / old.high,
            "MB/s" | "rec/s" => old.low / new.high,
            _ => return None,
        };
        let has_ranges = old.low < old.high && new.low < new.high;
        let tolerance = match (it.metric.contains("p99"), has_ranges) {
            (true, true) => P99_TOLERANCE,
            (true, false) => f64::INFINITY,
            (false, true) => TOLERANCE,
            (false, false) => SINGLE_TOLERANCE,
        };
        Some((gap / tolerance, it, new.value / old.value))
    });
    let worst = pairs.filter(|it| !it.0.is_nan()).max_by(|a, b| a.0.total_cmp(&b.0));
    let (excess, point, times) =
        worst.ok_or("--check: the two results have no row in common; give both the same load")?;
    Ok((excess > 1.0).then(|| format!("'{}' is {} its baseline", point.name(), factor(times))))
}

/// Each value of `one` that `other` has too, with the latter's estimate.
fn paired<'a>(
    one: &'a RunReport,
    other: &RunReport,
) -> impl Iterator<Item = (&'a DataPoint, Estimate)> {
    one.data.0.iter().filter_map(|it| Some((it, other.data.get(&it.subject, &it.metric)?)))
}

/// Without ranges, only a value that is worse by this factor is a regression.
const SINGLE_TOLERANCE: f64 = 2.0;

const DIFFERENT: &str = "no ratio has a confidence interval, so rely only on one that lies \
                         beyond the ranges in parentheses.";

/// Writes the page, and its charts beside it unless they would replace those of another result than
/// `own`.
fn write(
    summary: &RunSummary,
    report: &RunReport,
    trials: &[Trial],
    path: &Path,
    own: Option<&Path>,
) -> Result<(), String> {
    let mut start = Vec::new();
    if path.is_file() {
        File::open(path)
            .and_then(|it| it.take(9).read_to_end(&mut start))
            .map_err(at_path(path))?;
    }
    if !b"<!doctype".starts_with(&start) {
        return Err(format!("{}: it exists and is no page; name a new file", path.display()));
    }
    write_page(summary, report, trials, path).map_err(at_path(path))?;
    let dir = path.with_file_name(".").canonicalize().map_err(at_path(path))?;
    if is_result(&dir) && own.and_then(|own| own.canonicalize().ok()).as_ref() != Some(&dir) {
        return Ok(());
    }
    write_charts(report, &dir).map(drop).map_err(at_path(&dir))
}

/// The report stored in the result. A result of an earlier version has none, so it is rebuilt from
/// the trials.
fn build(summary: &RunSummary, trials: &[Trial]) -> RunReport {
    if !summary.verdict.sentences.is_empty() {
        return summary.verdict.clone();
    }
    let experiment = Experiment {
        name: summary.experiment.clone(),
        question: summary.question.clone(),
        rate: summary.rate,
        ..Experiment::default()
    };
    let (experiment, log_bytes_max) = (&experiment, None);
    let run = RunResults { experiment, trials, searched: &[], seconds: 0.0, log_bytes_max };
    let mut report = question::output(&run).report;
    if !summary.answer.is_empty() {
        report.sentences = vec![Sentence::new("", summary.answer.clone())];
    }
    report
}

/// The last part of each path, or the whole path if that is ambiguous.
fn names(dirs: &[PathBuf]) -> Vec<String> {
    let last = |dir: &PathBuf| dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let is_alone = |dir| dirs.iter().filter(|other| last(other) == last(dir)).count() == 1;
    dirs.iter()
        .map(|dir| if is_alone(dir) { last(dir) } else { dir.display().to_string() })
        .collect()
}

/// Lists the facts of the machines that differ, and the commands if they do.
fn differences(runs: &[(RunSummary, Vec<Trial>)]) -> String {
    let differing = |name: &str, of: &dyn Fn(&RunSummary) -> Option<&str>| {
        let values: Vec<&str> = runs.iter().map(|run| of(&run.0).unwrap_or("unknown")).collect();
        values.iter().any(|it| *it != values[0]).then(|| format!("{name}: {}", values.join(" | ")))
    };
    let facts: BTreeSet<&String> = runs.iter().flat_map(|run| run.0.env.facts.keys()).collect();
    // These two differ between any two runs.
    let facts = facts.into_iter().filter(|name| !["directory", "free space"].contains(&&name[..]));
    let facts = facts.map(|name| differing(name, &|it| Some(it.env.facts.get(name)?)));
    let command =
        differing("command", &|it| it.command.rsplit_once(" --seed").map(|parts| parts.0));
    let all: Vec<String> = facts.chain([command]).flatten().collect();
    if all.is_empty() { "nothing that was recorded.".into() } else { all.join("; ") + "." }
}

/// Puts the answers one after the other, and their numbers into one table.
fn join_reports(names: &[String], reports: Vec<RunReport>) -> RunReport {
    let mut whole = RunReport { table: compared(names, &reports), ..RunReport::default() };
    whole.sentences.extend(clear_differences(names, &reports));
    let mut numbered = Vec::new();
    for (name, RunReport { disturbed, asked, sentences, mut charts, .. }) in
        names.iter().zip(reports)
    {
        let lines = disturbed.into_iter().chain(sentences.iter().take(3).map(terminal::line));
        whole
            .sentences
            .push(Sentence::new(format!("'{name}'"), lines.collect::<Vec<_>>().join(" ")));
        whole.method.push(format!("'{name}': {asked}"));
        charts.iter_mut().for_each(|chart| *chart.title_mut() += &format!(" ({name})"));
        numbered.extend(charts.into_iter().enumerate());
    }
    // Each chart is followed by its counterparts.
    numbered.sort_by_key(|(number, _)| *number);
    whole.charts = numbered.into_iter().map(|(_, chart)| chart).collect();
    whole
}

/// Names the values of two results whose ranges lie farthest apart. One trial has no range.
fn clear_differences(names: &[String], reports: &[RunReport]) -> Option<Sentence> {
    let [a, b] = reports else { return None };
    let mut pairs = Vec::from_iter(paired(a, b).map(|(it, other)| (it.name(), it.estimate, other)));
    pairs.retain(|(_, a, b)| [a, b].iter().all(|it| 0.0 < it.low && it.low < it.high));
    let (count, gap) =
        (pairs.len(), |a: &Estimate, b: &Estimate| (a.low / b.high).max(b.low / a.high));
    pairs.retain(|(_, a, b)| gap(a, b) > 1.0);
    pairs.sort_by(|one, other| gap(&other.1, &other.2).total_cmp(&gap(&one.1, &one.2)));
    let text = |(name, a, b): &(String, Estimate, Estimate)| {
        format!("{} for '{name}'", factor(b.value / a.value))
    };
    let most: Vec<String> = pairs.iter().take(3).map(text).collect();
    let most = (!most.is_empty()).then(|| format!("'{}' has {}.", names[1], most.join(", ")));
    let lead = format!("{} of {count} values with ranges differ beyond them", pairs.len());
    (count > 0).then(|| Sentence::new(lead, most.unwrap_or_default()))
}

/// Shows each value once, for every result, and its ratio to that of the first one.
fn compared(names: &[String], reports: &[RunReport]) -> ReportTable {
    let has_data = reports.iter().all(|report| !report.data.0.is_empty());
    let values = |report: &RunReport| -> Vec<(String, Estimate)> {
        // The lags depend on the machine's memory, so only their charts can be compared.
        let points = report.data.0.iter().filter(|it| it.subject.lag_gb.is_none());
        if has_data {
            points.map(|it| (it.name(), it.estimate)).collect()
        } else {
            cells(&report.table)
        }
    };
    let (all, mut entries) = (Vec::from_iter(reports.iter().map(values)), Vec::new());
    for (name, _) in all.iter().flatten() {
        if entries.iter().any(|entry: &TableRow| entry.name == *name) {
            continue;
        }
        let own = all.iter().map(|values| values.iter().find(|it| it.0 == *name).map(|it| it.1));
        let own: Vec<Option<Estimate>> = own.collect();
        let first = own[0].map(|it| it.value).filter(|value| *value > 0.0);
        let ratios = own[1..].iter().map(|it| Some(factor(it.as_ref()?.value / first?)));
        let texts = own.iter().map(|it| it.map(|it| it.text(rounded, ""))).chain(ratios);
        let cells = texts.map(|text| TableCell::new(text.unwrap_or("-".into())));
        entries.push(TableRow::new(name, cells.collect()));
    }
    let ratios = names[1..].iter().map(|name| format!("{name}/{}", names[0]));
    let columns = names.iter().cloned().chain(ratios).map(|title| TableColumn::new(&title));
    ReportTable { title: "All rows".into(), of: "row".into(), columns: columns.collect(), entries }
}

/// The numbers with which a table's cells begin. A result from before 0.6.0 has no other data.
fn cells(table: &ReportTable) -> Vec<(String, Estimate)> {
    let number = |cell: &TableCell| {
        let digits =
            cell.text.split(|it: char| !it.is_ascii_digit() && !".,".contains(it)).next()?;
        digits.replace(',', "").parse::<f64>().ok()
    };
    let of_entry = |entry: &TableRow| {
        let named = |(column, cell): (&TableColumn, _)| {
            Some((format!("{}: {}", entry.name, column.title), number(cell)?.into()))
        };
        Vec::from_iter(table.columns.iter().zip(&entry.cells).filter_map(named))
    };
    table.entries.iter().flat_map(of_entry).collect()
}

/// Merges the trials of several runs, and appends the run's name to each case.
fn side_by_side(names: &[String], runs: Vec<(RunSummary, Vec<Trial>)>) -> (RunSummary, Vec<Trial>) {
    let mut whole = RunSummary {
        question: "How do these runs compare?".into(),
        command: "ringlog-bench report ...".into(),
        ..RunSummary::default()
    };
    let mut all = Vec::new();
    for (name, (summary, trials)) in names.iter().zip(runs) {
        whole.rate = whole.rate.or(summary.rate);
        whole.day = whole.day.max(summary.day);
        let facts =
            summary.env.facts.into_iter().map(|(fact, value)| (format!("{fact}, {name}"), value));
        whole.env.facts.extend(facts);
        whole.env.warnings.extend(summary.env.warnings.iter().map(|one| format!("{name}: {one}")));
        for mut trial in trials {
            trial.case.name = format!("{} ({name})", trial.case.name);
            all.push(trial);
        }
    }
    (whole, all)
}
