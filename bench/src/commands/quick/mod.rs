//! The command `quick` finds ringlog's peaks on this machine within a minute, and the ceilings that
//! the hardware sets them.

mod loads;
mod peaks;
mod report;
mod rows;

use std::cell::OnceCell;
use std::path::PathBuf;
use std::process::ExitCode;
use std::rc::Rc;

use clap::Args;
use serde::Serialize;
use serde_json::json;

use super::flags::{CommonArgs, LimitArgs, TimeArgs};
use super::sizing::Hardware;
use super::sweep::Sweep;
use super::{CommandOutput, Experiment, RunResults, quoted, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::Case;
use crate::report::{RunReport, Sentence};
use crate::stats::median;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::units::{parse_budget, parse_bytes, parse_seconds};
use loads::PeakKind;
use peaks::Peaks;
use report::PeakReport;
use rows::ROWS;

const TRIALS: u32 = 7;
/// The headline is a median of at least this many pairs, because a drive may change from one second
/// to the next.
const HEADLINE_TRIALS: u32 = 3;
const BUDGET_S: f64 = 65.0;
/// The default budget grows by this for each row with a fixed load.
const FIXED_ROW_S: f64 = 2.0;

#[derive(Args, Clone, Debug, Serialize)]
#[command(mut_arg("shards", |flag| {
    flag.help("Maximum shards that the search tries [default: half the physical cores]")
}))]
pub struct QuickArgs {
    /// Time for the run [default: 65s; about twice that with all rows, as for --json]
    #[arg(long, value_parser = parse_budget, value_name = "TIME")]
    pub budget: Option<f64>,
    /// Number of trials for each row, instead of a budget
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=20))]
    pub passes: Option<u32>,
    /// Seconds of load in a trial [default: 1]
    #[arg(long, value_parser = parse_seconds, value_name = "SECONDS")]
    pub seconds_per_row: Option<f64>,
    /// Maximum bytes that the run may write; trials end early to keep within it [default: what the
    /// drives can write in the run's time, and at least 16GiB]
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES")]
    pub max_write: Option<u64>,
    /// Measure only rows whose name contains one of these texts, such as "os 64K,hot"; --verbose
    /// lists all rows
    #[arg(long, value_name = "TEXT", value_delimiter = ',')]
    pub rows: Vec<String>,
    /// Measure only the ceilings of this machine, without a server
    #[arg(long)]
    pub ceilings: bool,
    #[command(flatten)]
    #[serde(flatten)]
    pub common: CommonArgs,
}

impl QuickArgs {
    fn next(&self, soak_flags: Option<String>) -> Vec<Sentence> {
        let flag = |dir: &PathBuf| format!(" --dir {}", quoted(&dir.display().to_string()));
        let dir: String = self.common.dir.iter().map(flag).collect();
        let soak = soak_flags.map(|flags| format!("ringlog-bench soak{dir} {flags}"));
        soak.map(|command| Sentence::new("Sustained", command)).into_iter().collect()
    }

    /// True if the user wants more rows than the report needs.
    fn wants_all(&self) -> bool {
        self.common.json
            || self.common.verbose
            || self.ceilings
            || self.passes.is_some()
            || !self.rows.is_empty()
    }
}

pub fn main(flags: &QuickArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    sweep.only(|_| false, "it searches its own loads, so sweep yours with `produce`")?;
    let mut experiment = define(flags)?;
    let peaks = Rc::new(OnceCell::new());
    let (found, shards) = (Rc::clone(&peaks), flags.common.threads.shards);
    experiment.search = Some(Box::new(move |search, plan, hardware| {
        found.get_or_init(|| peaks::search(search, plan, with_shards(hardware, shards), shards));
    }));
    let limits = LimitArgs { max_write: flags.max_write, ..LimitArgs::default() };
    // The loads that the search finds name their shards, and the fixed ones have one.
    let mut common = flags.common.clone();
    common.threads.shards = None;
    run_experiment(experiment, &common, &limits, |run| {
        output(flags, run, peaks.get().expect("the search comes first"))
    })
}

fn with_shards(hardware: Hardware, shards: Option<u32>) -> Hardware {
    Hardware { shards: shards.unwrap_or(hardware.shards), ..hardware }
}

/// The rows of the table with their first loads and ceilings, and the rows with fixed loads.
fn all_cases(flags: &QuickArgs, hardware: Hardware) -> Vec<PlannedCase> {
    let seconds = if flags.common.smoke { 0.1 } else { flags.seconds_per_row.unwrap_or(1.0) };
    let span = TrialSpan { seconds, bytes_max: u64::MAX, warm_up: 0.1 };
    let mut all = Vec::new();
    for load in PeakKind::ALL
        .map(|kind| kind.first_load(with_shards(hardware, flags.common.threads.shards)))
    {
        // The drive's throughput varies most, and a buffered trial takes longest.
        let is_minor = matches!(load.kind, PeakKind::Single | PeakKind::Cached);
        let trials = if load.kind == PeakKind::Os { 2 } else { TRIALS };
        all.push(PlannedCase::new(load.case(), span, trials));
        let ceiling = load.ceilings().into_iter().take(1).map(|one| one.case);
        all.extend(
            ceiling.map(|case| PlannedCase::new(case, span, if is_minor { 1 } else { TRIALS })),
        );
        all.extend(load.by_dir().into_iter().map(|case| PlannedCase::new(case, span, 1)));
    }
    // These rows are many, so by default each gets one trial.
    let trials = if flags.rows.is_empty() && !flags.ceilings { 1 } else { TRIALS };
    for (name, words) in ROWS.iter().filter(|_| flags.wants_all()) {
        let is_cold = words.contains("--cold");
        let log = if is_cold { hardware.cold_log(1) } else { hardware.hot_log(1) };
        let words = words.replace("LOG", &log.to_string());
        all.push(PlannedCase::new(Case::parse(name, &words, None), span, trials));
    }
    all
}

fn plan(flags: &QuickArgs, hardware: Hardware) -> TrialPlan {
    let mut cases = all_cases(flags, hardware);
    cases.retain(|PlannedCase { case, .. }| {
        (flags.rows.is_empty() || flags.rows.iter().any(|part| case.name.contains(part.as_str())))
            && !(flags.ceilings && case.workload.target().is_some())
    });
    // Only a row and its ceiling are compared, so the budget may end the run within a block.
    for (planned, own_group) in cases.iter_mut().zip(PeakKind::ALL.len() as u32..) {
        let name = planned.case.name.as_str();
        let is_of = |kind: &PeakKind| kind.name() == name || kind.ceiling_name() == Some(name);
        planned.group = match PeakKind::ALL.into_iter().find(is_of) {
            Some(PeakKind::Direct) => PeakKind::Durable as u32,
            kind => kind.map_or(own_group, |kind| kind as u32),
        };
        if planned.group == PeakKind::Durable as u32 {
            planned.trials_required = HEADLINE_TRIALS;
        }
    }
    let mut plan = TrialPlan::new(cases, Vec::new());
    plan.compare("produce group 1K", "produce each 1K", Metric::Throughput);
    plan
}

pub(super) fn define(flags: &QuickArgs) -> Result<Experiment, String> {
    let (plan, own) = (plan(flags, Hardware::default()), flags.clone());
    if plan.cases.is_empty() {
        let all = all_cases(flags, Hardware::default());
        let names: Vec<&str> = all.iter().map(|one| one.case.name.as_str()).collect();
        return Err(format!("--rows: no row has such a name; there are {}", names.join(", ")));
    }
    let is_fixed = |one: &&PlannedCase| ROWS.iter().any(|row| row.0 == one.case.name);
    let budget_s = BUDGET_S + FIXED_ROW_S * plan.cases.iter().filter(is_fixed).count() as f64;
    let time = TimeArgs { budget: flags.budget, rounds: flags.passes, ..TimeArgs::default() };
    Ok(Experiment {
        name: "quick".into(),
        question: "How fast can records be appended and read on this machine?".into(),
        plan,
        replan: Some(Box::new(move |hardware| self::plan(&own, hardware))),
        schedule: schedule(&time.or_budget(budget_s), &flags.common),
        bounds: rows::bounds(),
        pays_write_back: true,
        ..Experiment::default()
    })
}

fn output(flags: &QuickArgs, run: &RunResults<'_>, peaks: &Peaks) -> CommandOutput {
    let verdict = PeakReport::new(run, peaks);
    let report = RunReport { next: flags.next(verdict.soak_flags()), ..verdict.build() };
    let mut flushes: Vec<f64> = run.trials.iter().map(|trial| trial.row.sentinel_us).collect();
    let bytes: u64 = run.trials.iter().filter_map(|trial| trial.row.device_written).sum();
    let (span, hardware) = (run.experiment.plan.cases[0].span, peaks.rows[0].load.hardware);
    let budget = json!({
        "seconds_per_row": span.seconds, "trial_bytes": span.bytes_max,
        "prewritten_bytes": hardware.job_files(1), "fetch_range_bytes": hardware.hot_log(1),
        "total_bytes": bytes,
    });
    let mut settings = json!(QuickArgs { max_write: Some(peaks.write_limit), ..flags.clone() });
    settings["dir"] = json!(flags.common.dir.first().map(|dir| dir.display().to_string()));
    let more = json!({
        "label": "screening", "settings": settings, "budget": budget,
        "usual_sentinel_us": median(&mut flushes),
    });
    let details = json!({ "peaks": verdict.rows });
    CommandOutput { report, details, more, ..CommandOutput::default() }
}
