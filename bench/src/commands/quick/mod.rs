//! The command `quick` finds ringlog's peaks on this machine within a minute, and the ceilings that
//! the hardware sets them.

mod loads;
mod peaks;
mod report;
mod rows;

use std::cell::OnceCell;
use std::path::PathBuf;
use std::rc::Rc;

use clap::Args;
use serde::{Serialize, Serializer};
use serde_json::json;

use super::flags::{CommonArgs, EngineArg, LimitArgs, TimeArgs};
use super::{CommandOutput, Experiment, RunResults, quoted, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::threads::ThreadArgs;
use crate::harness::workload::Case;
use crate::report::{RunReport, Sentence};
use crate::stats::median;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::units::{parse_budget, parse_bytes, parse_seconds};
use loads::PeakKind;
use peaks::{Bounds, Peaks};
use report::PeakReport;
use rows::ROWS;

/// Maximum bytes that a trial may write, and the size of the logs that are read.
const BYTES_MAX: u64 = 256 << 20;
const TRIALS: u32 = 7;

#[derive(Args, Clone, Debug, Serialize)]
pub struct QuickArgs {
    /// Directory to measure in, once for each drive; a temporary directory is created there and
    /// removed at the end [default: the build's target directory; the current directory for an
    /// installed program]
    #[arg(long, value_name = "DIR")]
    #[serde(serialize_with = "as_text")]
    pub dir: Vec<PathBuf>,
    /// Print the environment and the trials of all rows as JSON
    #[arg(long)]
    pub json: bool,
    /// Show every row and the machine below the report
    #[arg(long)]
    #[serde(skip)]
    pub verbose: bool,
    /// Also write the report, an HTML page with charts and every trial into this new directory
    #[arg(long, value_name = "DIR")]
    #[serde(skip)]
    pub out: Option<PathBuf>,
    /// Time for the run [default: 60s]
    #[arg(long, value_parser = parse_budget, value_name = "TIME")]
    pub budget: Option<f64>,
    /// Number of trials for each row, instead of a budget
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=20))]
    pub passes: Option<u32>,
    /// Seconds of load in a trial [default: 0.5]
    #[arg(long, value_parser = parse_seconds, value_name = "SECONDS")]
    pub seconds_per_row: Option<f64>,
    /// I/O engine of the server under test
    #[arg(long, value_enum, default_value_t = EngineArg::Auto)]
    pub engine: EngineArg,
    /// Maximum shards that the search tries [default: half the physical cores]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=64))]
    pub shards: Option<u32>,
    /// Load threads [default: one for each shard]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub clients: Option<u32>,
    /// Maximum bytes that the run may write; trials end early to keep within it
    #[arg(long, default_value = "16GiB", value_parser = parse_bytes, value_name = "BYTES")]
    pub max_write: u64,
    /// Measure only rows whose name contains one of these texts, such as "os 64K,hot"; --verbose
    /// lists all rows
    #[arg(long, value_name = "TEXT", value_delimiter = ',')]
    pub rows: Vec<String>,
    /// Measure only the ceilings of this machine, without a server
    #[arg(long)]
    pub ceilings: bool,
    /// Keep the temporary directory
    #[arg(long)]
    pub keep: bool,
    /// Seed for the random order of the trials [default: the current time]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Tiny sizes, to see that everything runs; the results mean nothing
    #[arg(long, hide = true)]
    pub smoke: bool,
}

/// The JSON has the first path. A path need not be UTF-8, and JSON must be.
fn as_text<S: Serializer>(paths: &[PathBuf], to: S) -> Result<S::Ok, S::Error> {
    paths.first().map(|path| path.display().to_string()).serialize(to)
}

impl QuickArgs {
    fn common(&self) -> CommonArgs {
        CommonArgs {
            seed: self.seed,
            dir: self.dir.clone(),
            json: self.json,
            verbose: self.verbose,
            out: self.out.clone(),
            engine: self.engine,
            threads: ThreadArgs { shards: None, clients: self.clients },
            keep: self.keep,
            smoke: self.smoke,
        }
    }

    fn next(&self, soak_flags: Option<String>) -> Vec<Sentence> {
        let flag = |dir: &PathBuf| format!(" --dir {}", quoted(&dir.display().to_string()));
        let dir: String = self.dir.iter().map(flag).collect();
        let flush = format!("ringlog-bench flush{dir} --rate 10000 --p99 10ms --partitions 100");
        let soak = soak_flags.map(|flags| format!("ringlog-bench soak{dir} {flags}"));
        let soak = soak.map(|command| Sentence::new("Sustained", command));
        soak.into_iter().chain([Sentence::new("Your load", flush)]).collect()
    }

    /// True if the user wants more rows than the report needs.
    fn wants_all(&self) -> bool {
        self.json || self.verbose || self.ceilings || self.passes.is_some() || !self.rows.is_empty()
    }
}

pub fn main(flags: &QuickArgs) -> Result<(), String> {
    let seconds = if flags.smoke { 0.1 } else { flags.seconds_per_row.unwrap_or(0.5) };
    let bounds = Bounds {
        shards_max: flags.shards,
        log_bytes: if flags.smoke { 4 << 20 } else { BYTES_MAX },
        span: TrialSpan { seconds, bytes_max: BYTES_MAX, warm_up: 0.1 },
        is_smoke: flags.smoke,
    };
    let mut experiment = define(flags, bounds)?;
    let peaks = Rc::new(OnceCell::new());
    let found = Rc::clone(&peaks);
    experiment.search = Some(Box::new(move |search, plan| {
        found.get_or_init(|| peaks::search(search, plan, bounds));
    }));
    let limits = LimitArgs { max_write: Some(flags.max_write), ..LimitArgs::default() };
    run_experiment(experiment, &flags.common(), &limits, |run| {
        output(flags, run, peaks.get().expect("the search comes first"))
    })
}

/// The rows of the table with their first loads and ceilings, and the rows with fixed loads.
fn all_cases(flags: &QuickArgs, bounds: Bounds) -> Vec<PlannedCase> {
    let of_table = PeakKind::ALL.into_iter().flat_map(|kind| {
        let load = kind.first_load(1, bounds.log_bytes);
        [load.case()].into_iter().chain(load.ceilings().into_iter().take(1).map(|one| one.case))
    });
    let planned = |case: Case| PlannedCase::new(case, bounds.span, TRIALS);
    // These rows are many, so by default each gets one short trial.
    let is_screening = flags.rows.is_empty() && !flags.ceilings && flags.passes.is_none();
    let fixed = |row: &rows::FixedRow| {
        let words = row.words.replace("256MiB", &bounds.log_bytes.to_string());
        let mut planned = planned(loads::case(row.name, &words, None));
        if is_screening {
            planned.trials_min = 1;
            planned.span.seconds = flags.seconds_per_row.unwrap_or(0.2).min(bounds.span.seconds);
        }
        planned
    };
    of_table.map(planned).chain(ROWS.iter().filter(|_| flags.wants_all()).map(fixed)).collect()
}

fn define(flags: &QuickArgs, bounds: Bounds) -> Result<Experiment, String> {
    let all = all_cases(flags, bounds);
    let is_wanted = |PlannedCase { case, .. }: &&PlannedCase| {
        (flags.rows.is_empty() || flags.rows.iter().any(|part| case.name.contains(part.as_str())))
            && !(flags.ceilings && case.workload.target().is_some())
    };
    let cases: Vec<PlannedCase> = all.iter().filter(is_wanted).cloned().collect();
    if cases.is_empty() {
        let names: Vec<&str> = all.iter().map(|one| one.case.name.as_str()).collect();
        return Err(format!("--rows: no row has such a name; there are {}", names.join(", ")));
    }
    let case = |name| cases.iter().find(|one| one.case.name == name).map(|one| one.case.clone());
    let pair = case("produce group 1K").zip(case("produce each 1K"));
    let pairs = pair.map(|(group, each)| (group, each, Metric::Throughput)).into_iter().collect();
    let time = TimeArgs { budget: flags.budget, rounds: flags.passes, ..TimeArgs::default() };
    Ok(Experiment {
        name: "quick".into(),
        question: "How fast can records be appended and read on this machine?".into(),
        plan: TrialPlan::new(cases, pairs),
        schedule: schedule(&time, &flags.common()),
        bounds: rows::bounds(),
        ..Experiment::default()
    })
}

fn output(flags: &QuickArgs, run: &RunResults<'_>, peaks: &Peaks) -> CommandOutput {
    let verdict = PeakReport::new(run, peaks);
    let report = RunReport { next: flags.next(verdict.soak_flags()), ..verdict.build() };
    let mut flushes: Vec<f64> = run.trials.iter().map(|trial| trial.row.sentinel_us).collect();
    let bytes: u64 = run.trials.iter().filter_map(|trial| trial.row.device_written).sum();
    let budget = json!({
        "seconds_per_row": run.experiment.plan.cases[0].span.seconds,
        "small_bytes": BYTES_MAX, "medium_bytes": BYTES_MAX, "large_bytes": BYTES_MAX,
        "prewritten_bytes": BYTES_MAX, "fetch_range_bytes": BYTES_MAX,
        "total_bytes": bytes, "scale": 1.0,
    });
    let more = json!({
        "label": "screening", "settings": flags, "budget": budget,
        "usual_sentinel_us": median(&mut flushes),
    });
    let details = json!({ "peaks": verdict.rows });
    CommandOutput { report, details, more, has_flat_rows: true, files: Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn every_row_can_be_measured_and_has_a_name_of_its_own() {
        let own =
            PeakKind::ALL.into_iter().flat_map(|kind| [Some(kind.name()), kind.ceiling_name()]);
        let names: Vec<&str> = ROWS.iter().map(|row| row.name).chain(own.flatten()).collect();
        assert_eq!(names.iter().collect::<HashSet<_>>().len(), names.len());
        for row in &ROWS {
            let case = loads::case(row.name, row.words, None);
            assert_eq!(case.workload.target().is_some(), row.is_server(), "{}", row.name);
        }
    }
}
