//! Flags that several commands share.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::Serialize;

use crate::harness::testbed::TrialSpan;
use crate::harness::threads::ThreadArgs;
use crate::output::OutputOptions;
use crate::units::{parse_budget, parse_bytes, parse_seconds};

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EngineArg {
    #[default]
    Auto,
    Uring,
    Syscall,
}

impl EngineArg {
    pub fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Uring => "uring",
            Self::Syscall => "syscall",
        }
    }
}

// The structs below have no doc comments, because clap would show those as the commands' help.
#[derive(Args, Clone, Debug, Default, Serialize)]
pub struct CommonArgs {
    /// Seed for the random order of the trials [default: the current time]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Existing directory to measure in, once for each drive; a temporary directory is created
    /// there and removed at the end [default: the build's target directory; the current directory
    /// for an installed program]
    #[arg(long, value_name = "DIR")]
    #[serde(skip)]
    pub dir: Vec<PathBuf>,
    /// Print the report, the environment and every trial as JSON
    #[arg(long)]
    pub json: bool,
    /// Show every case, every comparison and the machine below the report
    #[arg(long)]
    #[serde(skip)]
    pub verbose: bool,
    /// Also write the report, an HTML page with charts and every trial into this new directory
    #[arg(long, value_name = "DIR")]
    #[serde(skip)]
    pub out: Option<PathBuf>,
    /// I/O engine of the server under test
    #[arg(long, value_enum, default_value_t = EngineArg::Auto)]
    pub engine: EngineArg,
    #[command(flatten)]
    #[serde(flatten)]
    pub threads: ThreadArgs,
    /// Keep the temporary directory
    #[arg(long)]
    pub keep: bool,
    /// Tiny sizes, to see that everything runs; the results mean nothing
    #[arg(long, hide = true)]
    pub smoke: bool,
}

impl CommonArgs {
    pub fn output_options(&self) -> OutputOptions {
        OutputOptions { json: self.json, verbose: self.verbose, out: self.out.clone() }
    }
}

#[derive(Args, Clone, Debug, Default)]
pub struct LimitArgs {
    /// Warm-up before the first trial of a load with a fixed rate [default: 0.2s, or the
    /// workload's]
    #[arg(long, value_parser = parse_seconds, value_name = "TIME")]
    pub warm_up: Option<f64>,
    /// Maximum bytes that the run may write, write amplification included; trials and logs are
    /// shortened to keep within it [default: what the drives can write in the run's time, and at
    /// least 16GiB]
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES")]
    pub max_write: Option<u64>,
}

impl LimitArgs {
    /// The limits of a trial that only its time ends.
    pub fn span(&self, seconds: f64) -> TrialSpan {
        TrialSpan { seconds, bytes_max: u64::MAX, warm_up: self.warm_up.unwrap_or(0.2) }
    }
}

#[derive(Args, Clone, Debug, Default)]
pub struct TimeArgs {
    /// Time for the run; it ends earlier once it is decided, and later if one trial of each case
    /// does not fit, or if flush repeats disturbed ones [default: 60s; 5min for flush and hotcold;
    /// 120s for tls and transactions]
    #[arg(long, value_parser = parse_budget, value_name = "TIME")]
    pub budget: Option<f64>,
    /// Number of trials for everything that is compared, instead of a budget
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub rounds: Option<u32>,
    /// Length of a trial [default: 1s; 2s for hotcold without --remote; usually 250ms for compare
    /// --check; for a step of flush, what fits]
    #[arg(long, value_parser = parse_seconds, value_name = "TIME")]
    pub seconds: Option<f64>,
}

/// Changes `--seconds` for a command whose one trial may be its whole run.
pub fn as_duration(flag: clap::Arg) -> clap::Arg {
    let help = "Length of the load, such as 90s or 30m [default: 10s; 15min for soak; 2s for \
                ceiling; 1s for each trial of a sweep; that of a file]";
    flag.long("duration").visible_alias("seconds").help(help)
}

impl TimeArgs {
    /// The same with a default budget of `seconds`.
    pub fn or_budget(&self, seconds: f64) -> Self {
        Self { budget: self.budget.or(self.rounds.is_none().then_some(seconds)), ..self.clone() }
    }
}

#[derive(Args, Clone, Debug, Default)]
pub struct ExperimentArgs {
    #[command(flatten)]
    pub time: TimeArgs,
    #[command(flatten)]
    pub limits: LimitArgs,
    #[command(flatten)]
    pub common: CommonArgs,
}
