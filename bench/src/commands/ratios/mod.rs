//! The command `ratios` compares ringlog with minimal programs that do only what each kind of work
//! needs, and checks its targets.

mod checks;
mod outcomes;
mod report;

use clap::Args;
use serde::Serialize;
use serde_json::json;

use super::flags::{CommonArgs, LimitArgs, TimeArgs};
use super::run::file::ExperimentFile;
use super::sizing::WRITES_IN_ROUNDS;
use super::{CommandOutput, Experiment, RunResults, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::output;
use crate::report::ratio::noun;
use crate::text::push_wrapped;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::units::{parse_budget, parse_bytes, parse_seconds};
use checks::{RatioCheck, RatioTarget, TARGETS};
use outcomes::{RatioOutcome, outcome};

/// Time that a work usually needs for a verdict, in seconds.
const SECONDS_PER_CHECK: f64 = 30.0;
const BYTES_MAX: u64 = 512 << 20;

#[derive(Args, Clone, Debug, Serialize)]
pub struct RatiosArgs {
    /// Measure only these kinds of work, or these rows; --list shows all
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub works: Vec<String>,
    /// List the kinds of work and their targets
    #[arg(long)]
    #[serde(skip)]
    pub list: bool,
    /// The longest that the run may take [default: 30s for each kind of work, at least 60s]
    #[arg(long, value_parser = parse_budget, value_name = "TIME")]
    pub budget: Option<f64>,
    /// Number of trials for each row, instead of a budget
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub rounds: Option<u32>,
    /// Seconds of load in a trial
    #[arg(long, default_value_t = 0.5, value_parser = parse_seconds)]
    pub seconds: f64,
    /// Maximum bytes that the run may write, zero-fill preallocation included; trials end early to
    /// keep within it [default: 64GiB]
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES")]
    pub max_write: Option<u64>,
    /// Flags of the server for work that must be durable
    #[arg(
        long,
        value_name = "FLAGS",
        allow_hyphen_values = true,
        default_value = "--flush dsync --io direct"
    )]
    pub durable: String,
    /// The --fetch-path of the server under test
    #[arg(long, value_name = "PATH", default_value = "auto")]
    pub fetch_path: String,
    #[command(flatten)]
    #[serde(flatten)]
    pub common: CommonArgs,
}

pub fn main(flags: &RatiosArgs) -> Result<(), String> {
    let checks = checks::checks(&flags.works)?;
    if flags.list {
        return output::print(&list(&checks));
    }
    let experiment = define(flags, &checks)?;
    // Buffered loads write gigabytes in each block.
    let max_write = Some(flags.max_write.unwrap_or(WRITES_IN_ROUNDS));
    let limits = LimitArgs { max_write, ..LimitArgs::default() };
    run_experiment(experiment, &flags.common, &limits, |run| output(flags, &checks, run))
}

fn define(flags: &RatiosArgs, checks: &[&RatioCheck]) -> Result<Experiment, String> {
    let file = ExperimentFile::parse("ratios", include_str!("../../../experiments/ratios.toml"))?;
    let span = TrialSpan { seconds: flags.seconds, bytes_max: BYTES_MAX, warm_up: 0.2 };
    let mut cases = Vec::new();
    for mut case in file.cases.into_iter().filter(|case| checks::needs(checks, &case.name)) {
        if let Some(target) = case.workload.target_mut() {
            let own = target.flags.replace("PATH", &flags.fetch_path);
            target.flags = if own == "DURABLE" { flags.durable.clone() } else { own };
        }
        if flags.common.smoke {
            case.workload.shrink();
        }
        let group = TARGETS.groups.iter().position(|group| group.contains(&case.name.as_str()));
        cases.push(PlannedCase {
            group: group.unwrap_or(0) as u32,
            ..PlannedCase::new(case, span, 2)
        });
    }
    let mut plan = TrialPlan::new(cases, Vec::new());
    // Each row is compared with all of its candidate baselines, until that is decided.
    for check in checks {
        let baselines = check.against.names().into_iter();
        baselines.for_each(|other| plan.compare(check.row, other, Metric::Throughput));
    }
    let mut works: Vec<&str> = checks.iter().map(|check| check.work).collect();
    works.dedup();
    let time = TimeArgs { budget: flags.budget, rounds: flags.rounds, seconds: None };
    let time = time.or_budget((works.len() as f64 * SECONDS_PER_CHECK).max(60.0));
    Ok(Experiment {
        name: "ratios".into(),
        question: file.question,
        plan,
        schedule: schedule(&time, &flags.common),
        ..Experiment::default()
    })
}

fn output(flags: &RatiosArgs, checks: &[&RatioCheck], run: &RunResults<'_>) -> CommandOutput {
    let rows: Vec<_> = run.trials.iter().map(|trial| &trial.row).collect();
    let outcomes: Vec<RatioOutcome> = checks.iter().map(|check| outcome(check, &rows)).collect();
    let screening = outcomes.iter().any(|outcome| outcome.screening);
    let writes: u64 = rows.iter().filter_map(|row| row.device_written).sum();
    let blocks = rows.iter().map(|row| row.block).max().unwrap_or(0);
    let budget = json!({
        "seconds": flags.seconds, "rounds": blocks, "trial_bytes": BYTES_MAX, "total_bytes": writes,
    });
    let label = if screening { "screening" } else { "measured" };
    let more = json!({ "label": label, "settings": flags, "budget": budget, "answers": outcomes });
    CommandOutput { report: report::build(&outcomes, run), more, ..CommandOutput::default() }
}

/// The text for `--list`: the works with their targets.
fn list(checks: &[&RatioCheck]) -> String {
    let mut out = String::new();
    for (work, text) in &TARGETS.works {
        let of_work: Vec<_> = checks.iter().filter(|check| check.work == *work).collect();
        if of_work.is_empty() {
            continue;
        }
        push_wrapped(&mut out, &format!("{work}: {text}"), "    ");
        for check in of_work {
            let RatioCheck { name, metric, against_what, .. } = check;
            let target = match check.target {
                Some(RatioTarget::AtLeast(share)) => format!("at least {share:.2}x"),
                Some(RatioTarget::AtMost(share)) => format!("at most {share:.2}x"),
                None => "no target".to_string(),
            };
            out += &format!("    {name:<19}{:<13}{against_what:<25}{target}\n", noun(*metric));
        }
    }
    out
}
