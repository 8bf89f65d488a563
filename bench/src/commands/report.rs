//! The command `report` rebuilds the HTML page of a result, or makes one page for several results.

use std::path::{Path, PathBuf};

use clap::Args;

use super::{Experiment, RunResults, run};
use crate::output::result_dir::{PAGE, has_trials, read_summary, read_trials, write_page};
use crate::output::summary::RunSummary;
use crate::output::{print, terminal};
use crate::report::{RunReport, Sentence};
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
        // The stored report is enough for the page of one result. Several need their trials.
        let has_answer = flags.dirs.len() == 1 && !summary.verdict.sentences.is_empty();
        let trials = if has_answer && !has_trials(dir) { Vec::new() } else { read_trials(dir)? };
        Ok((summary, trials))
    };
    let runs = flags.dirs.iter().map(read).collect::<Result<Vec<_>, String>>()?;
    if let ([dir], [(summary, trials)]) = (&flags.dirs[..], &runs[..]) {
        let path = flags.out.clone().unwrap_or_else(|| dir.join(PAGE));
        write(summary, &build(summary, trials), trials, &path)?;
        return print(&format!("{}\n", path.display()));
    }
    let out = flags.out.as_ref().ok_or("several results need --out FILE, the page to write")?;
    let (summary, trials) = side_by_side(&flags.dirs, runs);
    let mut report = build(&summary, &trials);
    report.sentences.insert(0, Sentence::new("Different runs, at different times", DIFFERENT));
    write(&summary, &report, &trials, out)?;
    print(&format!("{}{}\n", terminal::render(&report), out.display()))
}

const DIFFERENT: &str = "do not rely on a difference between them. To be sure, measure both in \
                         one run, with ringlog-bench compare.";

fn write(
    summary: &RunSummary,
    report: &RunReport,
    trials: &[Trial],
    path: &Path,
) -> Result<(), String> {
    write_page(summary, report, trials, path).map_err(at_path(path))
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
    let mut report =
        run::output(&RunResults { experiment: &experiment, trials, searched: &[], seconds: 0.0 })
            .report;
    if !summary.answer.is_empty() {
        report.sentences = vec![Sentence::new("", summary.answer.clone())];
    }
    report
}

/// Merges the trials of several runs, and appends the run's name to each case.
fn side_by_side(dirs: &[PathBuf], runs: Vec<(RunSummary, Vec<Trial>)>) -> (RunSummary, Vec<Trial>) {
    let mut whole = RunSummary {
        question: "How do these runs compare?".into(),
        command: "ringlog-bench report ...".into(),
        ..RunSummary::default()
    };
    let mut all = Vec::new();
    for (dir, (summary, trials)) in dirs.iter().zip(runs) {
        let last =
            |dir: &PathBuf| dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let is_alone = dirs.iter().filter(|other| last(other) == last(dir)).count() == 1;
        let name = if is_alone { last(dir) } else { dir.display().to_string() };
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
