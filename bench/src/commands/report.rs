//! The command `report` rebuilds the HTML page of a result, or makes one page for several results.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use clap::Args;

use super::{Experiment, RunResults, run};
use crate::output::result_dir::{
    PAGE, has_trials, is_result, read_summary, read_trials, write_charts, write_page,
};
use crate::output::summary::RunSummary;
use crate::output::{print, terminal};
use crate::report::{ReportTable, RunReport, Sentence};
use crate::text::at_path;
use crate::trials::Trial;

#[derive(Args, Clone, Debug)]
pub struct ReportArgs {
    /// Directories that `--out` has written
    #[arg(required = true, value_name = "DIR")]
    pub dirs: Vec<PathBuf>,
    /// The page [default: report.html in the directory]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

pub fn main(flags: &ReportArgs) -> Result<(), String> {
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
        return print(&format!("{}\n", path.display()));
    }
    let out = flags.out.as_ref().ok_or("several results need --out FILE, the page to write")?;
    let names = names(&flags.dirs);
    let lacks_trials =
        |(_, trials): &(_, Vec<Trial>)| trials.iter().all(|it| it.row.timeline.is_some());
    let stored = runs.iter().any(lacks_trials).then(|| join_reports(&names, &runs));
    let differences = differences(&runs);
    let (summary, trials) = side_by_side(&names, runs);
    let mut report = stored.unwrap_or_else(|| build(&summary, &trials));
    report.sentences.insert(0, Sentence::new("Different runs, at different times", DIFFERENT));
    report
        .sentences
        .push(Sentence::new(format!("What differs ({})", names.join(" | ")), differences));
    write(&summary, &report, &trials, out, None)?;
    print(&format!("{}{}\n", terminal::render(&report), out.display()))
}

const DIFFERENT: &str = "do not rely on a difference between them. To be sure, measure both in \
                         one run, with ringlog-bench compare.";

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
    let mut report = run::output(&run).report;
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

/// Puts the finished reports one after the other, and their tables into one if they are alike.
fn join_reports(names: &[String], runs: &[(RunSummary, Vec<Trial>)]) -> RunReport {
    let (mut whole, mut numbered) = (RunReport::default(), Vec::new());
    for (name, (summary, trials)) in names.iter().zip(runs) {
        let RunReport { disturbed, asked, sentences, mut table, mut charts, .. } =
            build(summary, trials);
        let lines = disturbed.into_iter().chain(sentences.iter().take(3).map(terminal::line));
        whole
            .sentences
            .push(Sentence::new(format!("'{name}'"), lines.collect::<Vec<_>>().join(" ")));
        whole.method.push(format!("'{name}': {asked}"));
        table.entries.iter_mut().for_each(|entry| entry.name += &format!(" ({name})"));
        if whole.table.entries.is_empty() {
            whole.table = ReportTable { title: "All rows".into(), ..table };
        } else if whole.table.columns == table.columns {
            whole.table.entries.extend(table.entries);
        } else {
            whole.asked += &format!("The table leaves out '{name}', which has other columns. ");
        }
        charts.iter_mut().for_each(|chart| *chart.title_mut() += &format!(" ({name})"));
        numbered.extend(charts.into_iter().enumerate());
    }
    // Each chart is followed by its counterparts.
    numbered.sort_by_key(|(number, _)| *number);
    whole.charts = numbered.into_iter().map(|(_, chart)| chart).collect();
    whole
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
