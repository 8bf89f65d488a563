//! The commands. Each defines an experiment (the cases to measure and the comparisons to decide),
//! and builds a report from its trials. [`run_experiment`] runs any experiment.

mod bucket;
pub mod ceiling;
pub mod compare;
mod conditions;
mod fio;
pub mod flags;
pub mod flush;
pub mod hotcold;
pub mod quick;
pub mod ratios;
pub mod report;
pub mod run;
pub mod selfcheck;
pub mod shapes;
pub mod soak;
mod values;
pub mod workloads;

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::Value;

use crate::harness::scratch_dir::{in_scratch_dirs, usable_space};
use crate::harness::testbed::{Testbed, TestbedConfig, TrialSpan};
use crate::harness::threads::ThreadArgs;
use crate::harness::workload::Case;
use crate::load::mixed::CHECK_FAILED;
use crate::output::summary::{PairResult, RunSummary};
use crate::output::{print_result, result_dir};
use crate::report::RunReport;
use crate::report::noise::noise_warnings;
use crate::sys;
use crate::trials::Trial;
use crate::trials::scheduler::{BlockRunner, PlannedCase, Recheck, RunSchedule, TrialPlan};
use crate::trials::search::{SEARCH_BLOCK, Search, Strategy};
use crate::trials::trial_set::TrialSet;
use conditions::LogSizes;
use flags::{CommonArgs, EngineArg, LimitArgs, TimeArgs};

const BUDGET_S: f64 = 60.0;
/// Seconds of the budget reserved for stopping servers, removing files and writing the report.
const END_S: f64 = 1.5;
const SEARCH_SHARE: f64 = 0.45;
const TRIAL_OVERHEAD_S: f64 = 0.2;
/// The default of `--max-write`.
const WRITES_USUAL: u64 = 16 << 30;
/// The default of `--max-write` with `--rounds`, which may take much longer.
pub const WRITES_IN_ROUNDS: u64 = 64 << 30;
/// Expected number of blocks in a run with a budget, which limits the bytes per trial.
const BLOCKS_EXPECTED: u64 = 12;
/// Maximum bytes of memory that are kept resident for the page cache between trials.
const PAGE_RESERVE_MAX: u64 = 256 << 20;

pub const PEAK_TRIAL: TrialSpan = TrialSpan { seconds: 0.5, bytes_max: 256 << 20, warm_up: 0.0 };

#[derive(Default)]
pub struct Experiment {
    /// One word: "flush".
    pub name: String,
    /// If this is empty, a single case is described as it was run, with its log cut to fit.
    pub question: String,
    pub guess: String,
    pub plan: TrialPlan,
    pub schedule: RunSchedule,
    /// The rate in records/s that the user asked about.
    pub rate: Option<f64>,
    pub left_out: Vec<String>,
    /// True if the report's latencies include those during host stalls.
    pub shows_stalls: bool,
    /// Names of rows, each with its ceiling loops. The fastest loop counts.
    pub bounds: Vec<(String, Vec<String>)>,
    /// Chooses cases to measure again after the last block.
    pub recheck: Option<Box<Recheck>>,
    /// Completes `plan` by trials before the first block.
    pub search: Option<Box<Strategy>>,
}

pub struct RunResults<'a> {
    pub experiment: &'a Experiment,
    pub trials: &'a [Trial],
    pub searched: &'a [Trial],
    pub seconds: f64,
}

impl<'a> RunResults<'a> {
    pub fn trial_set(&self) -> TrialSet<'a> {
        TrialSet(self.trials)
    }
}

/// A command's report, and its additions to the JSON output.
#[derive(Default)]
pub struct CommandOutput {
    pub report: RunReport,
    pub details: Value,
    /// Command-specific fields at the top level of the JSON.
    pub more: Value,
    /// True if `rows` in the JSON has only the metrics of each trial, without its case.
    pub has_flat_rows: bool,
    /// More JSON files for `--out`, with their names.
    pub files: Vec<(&'static str, Value)>,
}

/// Derives a run's length from the flags: until everything is decided within a budget, or a fixed
/// number of blocks.
pub fn schedule(time: &TimeArgs, common: &CommonArgs) -> RunSchedule {
    let budget = match (time.budget, time.rounds) {
        (None, Some(_)) => None,
        (budget, _) => Some(Duration::from_secs_f64(budget.unwrap_or(BUDGET_S))),
    };
    let clock = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let seed = common.seed.unwrap_or(clock.as_secs());
    let (budget, blocks) = if common.smoke {
        (None, time.rounds.unwrap_or(2))
    } else {
        (budget, time.rounds.unwrap_or(u32::MAX))
    };
    RunSchedule { budget, blocks, seed, is_sweep: false }
}

/// Runs an experiment: measures its cases, builds the report with `make`, and prints it.
pub fn run_experiment(
    mut experiment: Experiment,
    common: &CommonArgs,
    limits: &LimitArgs,
    make: impl FnOnce(&RunResults<'_>) -> CommandOutput,
) -> Result<(), String> {
    let began = Instant::now();
    in_scratch_dirs(&common.dir, common.keep, |dirs| {
        let cases: Vec<Case> =
            experiment.plan.cases.iter().map(|planned| planned.case.clone()).collect();
        let earlier = match &common.out {
            Some(out) => result_dir::create_or_resume(out, &cases, experiment.search.is_some())?,
            None => Vec::new(),
        };
        let is_long = experiment.schedule.budget.is_none() && experiment.schedule.blocks > 1;
        let writes =
            limits.max_write.unwrap_or(if is_long { WRITES_IN_ROUNDS } else { WRITES_USUAL });
        // Retention bounds the space of a mixed load, so it may write more than is free.
        let writes = if cases.iter().any(|case| case.workload.mixed().is_some()) {
            writes
        } else {
            writes.min(usable_space(dirs))
        };
        let logs = conditions::fit_logs(&experiment.plan, writes);
        if let Some(budget) = &mut experiment.schedule.budget {
            *budget = budget.saturating_sub(Duration::from_secs_f64(END_S));
        }
        let mut testbed = open(&experiment, dirs, common, writes, logs)?;
        if let ([only], true) = (&cases[..], experiment.question.is_empty()) {
            let load = testbed.load_of(only);
            experiment.question = format!("How does the server take this load: {load}?");
        }
        announce(&testbed, &experiment, writes);
        let out = common.out.as_deref();
        let mut keep = |trial: &Trial| out.map_or(Ok(()), |out| result_dir::append(out, trial));
        let (mut searched, earlier): (Vec<Trial>, _) =
            earlier.into_iter().partition(|trial| trial.row.block == SEARCH_BLOCK);
        if let Some(strategy) = experiment.search.take() {
            let deadline =
                experiment.schedule.budget.map(|time| began + time.mul_f64(SEARCH_SHARE));
            let mut search = Search::new(&mut testbed, deadline, searched, &mut keep);
            strategy(&mut search, &mut experiment.plan);
            searched = search.into_trials().map_err(|error| error.to_string())?;
        }
        divide_writes(&mut experiment, testbed.bytes_left().saturating_sub(logs.total_bytes));
        let runner =
            BlockRunner::new(&mut testbed, &experiment.plan, experiment.schedule, began, earlier);
        let trials = runner.run(experiment.recheck.as_deref(), keep);
        let mut trials = trials.map_err(|error| error.to_string())?;
        set_shares(&mut trials, &experiment.bounds);
        let ended = testbed.end();
        let seconds = began.elapsed().as_secs_f64();
        let run =
            RunResults { experiment: &experiment, trials: &trials, searched: &searched, seconds };
        let mut output = make(&run);
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        output.report.disturbed =
            noise_warnings(&trials, cores, testbed.env.no_disk(), experiment.shows_stalls);
        conditions::add(&mut output.report, &mut testbed, &run, logs);
        print_result(&summary(&run, &testbed, output), &trials, &common.output_options())?;
        ended.map_err(|error| format!("cleaning up: {error}"))?;
        exit_status(&testbed, &run, common.smoke)
    })
}

/// Compares each row with the fastest of its ceiling loops, block by block.
fn set_shares(trials: &mut [Trial], bounds: &[(String, Vec<String>)]) {
    for (name, loops) in bounds {
        let is_loop = |trial: &&Trial| trial.row.is_valid() && loops.contains(&trial.case.name);
        let all: Vec<Trial> = trials.iter().filter(is_loop).cloned().collect();
        for trial in trials.iter_mut().filter(|trial| trial.case.name == *name) {
            let same = all.iter().filter(|other| other.row.block == trial.row.block);
            if let Some(best) = same.max_by(|a, b| a.row.rate().total_cmp(&b.row.rate())) {
                trial.row.compare(&best.row);
            }
        }
    }
}

fn open(
    experiment: &Experiment,
    dirs: &[PathBuf],
    common: &CommonArgs,
    write_bytes_max: u64,
    logs: LogSizes,
) -> Result<Testbed, String> {
    let cases = &experiment.plan.cases;
    let fills = cases.iter().filter_map(|PlannedCase { case, span, .. }| {
        let appended = span.bytes_max.min(PAGE_RESERVE_MAX);
        case.workload.is_closed_append().then_some(appended).or(case.workload.cold_log_bytes())
    });
    let fills = fills.max().unwrap_or(0);
    let mut flags = Vec::new();
    if common.engine != EngineArg::Auto {
        flags.push(("--engine", common.engine.name()));
    }
    if !cases.iter().any(|planned| planned.case.workload.reads()) {
        // Nothing is fetched, so the server can skip the calibration of its send paths and start
        // sooner.
        flags.push(("--fetch-path", "send"));
    }
    // A baseline has one thread, so ringlog gets no more beside it unless the user asks.
    let has_baseline = cases.iter().any(|planned| planned.case.workload.target().is_none());
    let shards = common.threads.shards.or(has_baseline.then_some(1));
    let settings = TestbedConfig {
        seed: experiment.schedule.seed,
        fill_bytes: if common.smoke { 0 } else { fills },
        server_flags: flags,
        threads: ThreadArgs { shards, ..common.threads },
        write_bytes_max,
        log_bytes_max: logs.bytes_max,
        is_smoke: common.smoke,
    };
    let mut testbed = Testbed::open(dirs, settings)?;
    testbed.observe_idle(Duration::from_millis(if common.smoke { 50 } else { 300 }));
    Ok(testbed)
}

/// Divides the run's write budget among the closed-loop trials, which write as much as they can.
fn divide_writes(experiment: &mut Experiment, writes: u64) {
    let blocks = match experiment.schedule.budget {
        Some(_) if experiment.schedule.is_sweep => 1,
        Some(_) => BLOCKS_EXPECTED,
        None => experiment.schedule.blocks.into(),
    };
    let plan = &experiment.plan;
    let most = |planned: &PlannedCase| {
        if plan.asks_about(&planned.case) {
            blocks.max(planned.trials_min.into())
        } else {
            u64::from(planned.trials_min).min(blocks)
        }
    };
    let closed = |planned: &&PlannedCase| planned.case.workload.is_closed_append();
    let trials: u64 = plan.cases.iter().filter(closed).map(most).sum();
    // Half of these bytes may go to zero-fill preallocation.
    let share = writes / 2 / trials.max(1);
    for planned in experiment.plan.cases.iter_mut().filter(|it| it.case.workload.mixed().is_none())
    {
        planned.span.bytes_max = planned.span.bytes_max.min(share);
    }
}

/// Tells the user where the run measures, for how long, and how much it may write.
fn announce(testbed: &Testbed, experiment: &Experiment, writes: u64) {
    let device = &testbed.device;
    let fs = device.mount.as_ref().map_or("unknown", |mount| mount.fs.as_str());
    device.dirs.iter().for_each(|dir| note!("directory  {}", dir.display()));
    note!("device     {} ({fs})", device.name().as_deref().unwrap_or("none"));
    note!("writes     at most {} MiB", writes >> 20);
    testbed.env.warnings.iter().for_each(|warning| note!("note       {warning}"));
    match experiment.schedule.budget {
        Some(budget) => note!(
            "takes      about {:.0} s or less, unless one trial of each case needs longer",
            budget.as_secs_f64() + END_S
        ),
        None => {
            let cases = experiment.plan.cases.iter();
            let seconds = |it: &PlannedCase| {
                it.span.seconds
                    + it.case.workload.mixed().map_or(TRIAL_OVERHEAD_S, |load| load.warm_up_s)
            };
            let seconds =
                cases.clone().map(seconds).sum::<f64>() * f64::from(experiment.schedule.blocks);
            let has_backlog =
                cases.filter_map(|it| it.case.workload.mixed()).any(|it| it.backlog > 0);
            note!(
                "takes      about {seconds:.0} s{}",
                if has_backlog { ", and the backlog's time" } else { "" }
            );
        }
    }
}

fn summary(run: &RunResults<'_>, testbed: &Testbed, output: CommandOutput) -> RunSummary {
    let RunResults { experiment, trials, .. } = run;
    let CommandOutput { report, details, more, has_flat_rows, files } = output;
    let sentences = report.sentences.iter().map(|it| format!("{}: {}", it.lead, it.text));
    let mut names: Vec<String> = Vec::new();
    for planned in &experiment.plan.cases {
        if planned.case.workload.rate().is_some() && !names.contains(&planned.case.name) {
            names.push(planned.case.name.clone());
        }
    }
    let day = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    RunSummary {
        experiment: experiment.name.clone(),
        question: experiment.question.clone(),
        guess: experiment.guess.clone(),
        answer: sentences.collect::<Vec<_>>().join(" "),
        command: repeat_command(experiment.schedule.seed),
        seed: experiment.schedule.seed,
        rounds: trials.iter().map(|trial| trial.row.block).max().unwrap_or(0),
        seconds: experiment.plan.cases.first().map_or(0.0, |planned| planned.span.seconds),
        left_out: experiment.left_out.clone(),
        findings: findings(run),
        rate: experiment.rate,
        curves: names,
        details,
        env: testbed.env.clone(),
        cores: testbed.cores,
        idle_busy_cores: testbed.idle.busy,
        interrupted: sys::is_interrupted(),
        verdict: report,
        day: day.get(..10).unwrap_or_default().to_string(),
        more: more.as_object().cloned().unwrap_or_default(),
        has_flat_rows,
        files,
    }
}

pub fn findings(run: &RunResults<'_>) -> Vec<PairResult> {
    let (plan, trial_set) = (&run.experiment.plan, run.trial_set());
    let finding = |(case, against, metric): &(Case, Case, _)| {
        let comparisons = plan.comparisons(case, against, *metric);
        let compared = trial_set.compare(case, against, *metric, comparisons, true)?;
        let ratios = trial_set.ratios(case, against, *metric);
        Some(PairResult::new(case.title(), against.name.clone(), *metric, ratios, compared))
    };
    plan.pairs.iter().filter_map(finding).collect()
}

/// Decides the exit code. A run fails if a signal stopped it, a record was lost, or a case was
/// tried and never measured. A case that this machine does not support is excused if the answer
/// does not rest on it. The trials of a smoke run are too short to be valid every time.
fn exit_status(testbed: &Testbed, run: &RunResults<'_>, is_smoke: bool) -> Result<(), String> {
    let RunResults { experiment, trials, .. } = run;
    if sys::is_interrupted() {
        return Err("stopped by a signal: what was measured so far is above".into());
    }
    let measured =
        |case: &Case| trials.iter().any(|trial| trial.case == *case && trial.row.is_valid());
    let mut cases = experiment.plan.cases.iter().map(|planned| &planned.case);
    if let Some(case) = cases.find(|case| sys::is_halted() && !measured(case)) {
        return Err(format!("'{}' was not measured within --max-write: raise it", case.name));
    }
    let is_fatal = |(case, why): &&(Case, String)| !measured(case) || why.starts_with(CHECK_FAILED);
    let has_result = trials.iter().any(|trial| trial.row.is_valid());
    let is_excused = |case: &Case| {
        is_smoke || (!testbed.supports(case) && has_result && !experiment.plan.asks_about(case))
    };
    let failed = testbed.failures().iter().find(is_fatal).map(|(case, why)| (case, why));
    let mut lacking = trials.iter().filter(|it| !measured(&it.case) && !is_excused(&it.case));
    match failed.or_else(|| lacking.find_map(|it| Some((&it.case, it.row.invalid.first()?)))) {
        Some((case, why)) => Err(format!("'{}' could not be measured: {why}", case.name)),
        None => Ok(()),
    }
}

/// Quotes a word for a shell if necessary. Quoting fails only for a NUL, which no argument
/// contains.
pub fn quoted(word: &str) -> String {
    shlex::try_quote(word).map_or_else(|_| word.to_string(), |word| word.into_owned())
}

/// The user's command line with the seed added, and without the directory and output flags.
fn repeat_command(seed: u64) -> String {
    let mut words = vec!["ringlog-bench".to_string()];
    let mut given = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    while let Some(word) = given.next() {
        match word.split_once('=').map_or(word.as_str(), |(name, _)| name) {
            "--dir" | "--out" | "--seed" if !word.contains('=') => drop(given.next()),
            "--dir" | "--out" | "--seed" | "--json" | "--keep" | "--verbose" => {}
            _ => words.push(quoted(&word)),
        }
    }
    format!("{} --seed {seed}", words.join(" "))
}
