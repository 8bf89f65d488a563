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
mod question;
pub mod quick;
pub mod receive;
pub mod report;
pub mod run;
pub mod selfcheck;
pub mod serve;
pub mod shapes;
pub mod single;
mod sizing;
pub mod soak;
pub mod sweep;
pub mod user_file;
pub mod validation;
mod values;
pub mod workloads;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::Value;

use crate::harness::repeats::Repeats;
use crate::harness::scratch_dir::{in_scratch_dirs, usable_space, with_data_dirs};
use crate::harness::testbed::{Testbed, TestbedConfig};
use crate::harness::threads::ThreadArgs;
use crate::harness::workload::{Case, ProduceWorkload, Workload};
use crate::load::address::resolve;
use crate::load::mixed::CHECK_FAILED;
use crate::machine::listener;
use crate::machine::memory::page_reports;
use crate::output::result_dir::RunIdentity;
use crate::output::summary::{PairResult, RunSummary};
use crate::output::{print_result, result_dir};
use crate::report::RunReport;
use crate::sys;
use crate::text::{percent, rounded, size};
use crate::trials::Trial;
use crate::trials::scheduler::{BlockRunner, PlannedCase, Recheck, RunSchedule, TrialPlan};
use crate::trials::search::{SEARCH_BLOCK, Search};
use crate::trials::trial_set::TrialSet;
use flags::{CommonArgs, EngineArg, LimitArgs, TimeArgs};
use sizing::Hardware;

/// The exit code of a run that `--check` has failed.
const CHECK_FAILED_CODE: u8 = 3;
const BUDGET_S: f64 = 60.0;
/// Seconds of the budget reserved for stopping servers, removing files and writing the report.
const END_S: f64 = 1.5;
const TRIAL_OVERHEAD_S: f64 = 0.2;
/// The forecast of the wear counts a block for each commit, up to this many commits a second.
const BLOCK_BYTES: f64 = 4096.0;
const COMMITS_PER_S_MAX: f64 = 10_000.0;
/// Maximum bytes of memory that are kept resident for the page cache between trials.
const PAGE_RESERVE_MAX: u64 = 256 << 20;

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
    /// True if the run succeeds without the cases that its server does not support.
    pub skips_unsupported: bool,
    /// True if the report's latencies include those during host stalls.
    pub shows_stalls: bool,
    /// True if a trial at a fixed rate is repeated when free page reporting has stalled the disk.
    pub avoids_page_reports: bool,
    /// Names of rows, each with its ceiling loops. The fastest loop counts.
    pub bounds: Vec<(String, Vec<String>)>,
    /// Chooses cases to measure again after the last block.
    pub recheck: Option<Box<Recheck>>,
    /// Replaces `plan` by the one for the measured hardware.
    pub replan: Option<Box<dyn Fn(Hardware) -> TrialPlan>>,
    /// Completes `plan` by trials before the first block.
    pub search: Option<Box<Strategy>>,
    /// True if `search` runs all trials. The plan's spans are then each case's time in a block.
    pub is_stepped: bool,
    /// True if the report's rates include the write-back, so that they need no warning.
    pub pays_write_back: bool,
    /// Raises the default of `--max-write`.
    pub usual_writes: u64,
    /// True with `--check`.
    pub is_checked: bool,
}

/// Runs trials, and adds the cases that it finds to the plan.
type Strategy = dyn FnOnce(&mut Search<'_>, &mut TrialPlan, Hardware);

pub struct RunResults<'a> {
    pub experiment: &'a Experiment,
    pub trials: &'a [Trial],
    /// The trials of the search, and those that measured the drives before it.
    pub searched: &'a [Trial],
    pub seconds: f64,
    /// The size to which larger logs were cut.
    pub log_bytes_max: Option<u64>,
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
    /// More JSON files for `--out`, with their names.
    pub files: Vec<(&'static str, Value)>,
    /// The limit that was missed, or the regression.
    pub missed: Option<String>,
}

/// The exit code of a run that has its answer. `missed` is given only with `--check`.
pub fn checked(missed: Option<String>) -> ExitCode {
    missed
        .inspect(|why| note!("ringlog-bench: the check has failed: {why}"))
        .map_or(ExitCode::SUCCESS, |_| CHECK_FAILED_CODE.into())
}

impl Experiment {
    /// The time for which the run may wait for free page reporting to end. Only steps wait, because
    /// each of their values rests on two trials.
    fn wait_for_reports(&self) -> Duration {
        let waits = self.is_stepped && page_reports() > 0;
        self.schedule.budget.filter(|_| waits).map_or(Duration::ZERO, |budget| budget / 2)
    }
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
) -> Result<ExitCode, String> {
    let began = Instant::now();
    let targets = experiment.plan.cases.iter().filter_map(|it| it.case.workload.target());
    let parents = with_data_dirs(&common.dir, targets)?;
    in_scratch_dirs(&parents, common.keep, |dirs| {
        let mut testbed = open(&mut experiment, dirs, common, limits.max_write)?;
        let out = common.out.as_deref();
        let _lock = out.map(result_dir::lock).transpose()?;
        let earlier =
            out.map_or(Ok(Vec::new()), |out| resume(out, &experiment, common, &testbed))?;
        let mut keep = |trial: &Trial| out.map_or(Ok(()), |out| result_dir::append(out, trial));
        let budget = experiment.schedule.budget;
        let mut search = Search::new(&mut testbed, began, budget, earlier, &mut keep);
        prepare(&mut experiment, &mut search, common, limits.max_write);
        let so_far = search.into_trials().map_err(|error| error.to_string())?;
        let (searched, earlier): (Vec<Trial>, _) =
            so_far.into_iter().partition(|trial| trial.row.block == SEARCH_BLOCK);
        let trial_bytes =
            sizing::trial_share(&experiment, testbed.limits, testbed.bytes_for_trials());
        let cases = experiment.plan.cases.iter_mut();
        for planned in cases.filter(|planned| planned.case.workload.mixed().is_none()) {
            planned.span.bytes_max = planned.span.bytes_max.min(trial_bytes);
        }
        let end = Duration::from_secs_f64(END_S);
        let budget = budget.map(|budget| budget.saturating_sub(end));
        let blocks = if experiment.is_stepped { 0 } else { experiment.schedule.blocks };
        let schedule = RunSchedule { budget, blocks, ..experiment.schedule };
        let runner = BlockRunner::new(&mut testbed, &experiment.plan, schedule, began, earlier);
        let trials = runner.run(experiment.recheck.as_deref(), keep);
        let mut trials = trials.map_err(|error| error.to_string())?;
        if !common.smoke && !schedule.is_sweep {
            conditions::refuse_short(&mut trials, &experiment.plan, trial_bytes);
        }
        set_shares(&mut trials, &experiment.bounds);
        let ended = testbed.end();
        let run = RunResults {
            experiment: &experiment,
            trials: &trials,
            searched: &searched,
            seconds: began.elapsed().as_secs_f64(),
            log_bytes_max: testbed.limits.log_bytes,
        };
        let mut output = make(&run);
        let missed = output.missed.take().filter(|_| experiment.is_checked);
        output.report.shorten();
        if output.report.data.0.is_empty() {
            output.report.data = values::data(run.trial_set());
        }
        conditions::add(&mut output.report, &mut testbed, &run, trial_bytes);
        print_result(&summary(&run, &testbed, output), &trials, &common.output_options())?;
        ended.map_err(|error| format!("cleaning up: {error}"))?;
        exit_status(&testbed, &run, common.smoke).map(|()| checked(missed))
    })
}

/// Returns the trials of an interrupted run in the directory of `--out`.
fn resume(
    out: &Path,
    experiment: &Experiment,
    common: &CommonArgs,
    testbed: &Testbed,
) -> Result<Vec<Trial>, String> {
    let is_fixed = experiment.search.is_none() && experiment.replan.is_none();
    let cases: Vec<&Case> = experiment.plan.cases.iter().map(|planned| &planned.case).collect();
    let count = |threads: Option<u32>| threads.map_or("the default".into(), |it| it.to_string());
    let settings = [
        ("version", env!("CARGO_PKG_VERSION").into()),
        ("--engine", common.engine.name().into()),
        ("--shards", count(common.threads.shards)),
        ("--clients", count(common.threads.clients)),
    ];
    let identity = RunIdentity::new(&experiment.name, &testbed.env, &settings, &cases);
    result_dir::resume(out, &identity, &cases, is_fixed)
}

/// Measures the drives, fits the experiment to them, says what it will do, and runs its search.
fn prepare(
    experiment: &mut Experiment,
    search: &mut Search<'_>,
    common: &CommonArgs,
    max_write: Option<u64>,
) {
    let mut hardware = Hardware::of(search.testbed(), common.threads.shards, common.smoke);
    hardware.measure(search, experiment, max_write.is_some());
    let testbed = search.testbed();
    testbed.set_limits(sizing::fit(experiment, hardware, max_write));
    if let ([only], true) = (&experiment.plan.cases[..], experiment.question.is_empty()) {
        experiment.question =
            format!("How does the server take this load: {}?", testbed.load_of(&only.case));
    }
    announce(testbed, experiment, hardware);
    if let Some(strategy) = experiment.search.take() {
        strategy(search, &mut experiment.plan, hardware);
    }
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
    experiment: &mut Experiment,
    dirs: &[PathBuf],
    common: &CommonArgs,
    max_write: Option<u64>,
) -> Result<Testbed, String> {
    let unmeasured = Hardware { space: usable_space(dirs), ..Hardware::default() };
    let limits = sizing::fit(experiment, unmeasured, max_write);
    let cases = &experiment.plan.cases;
    let closed = cases.iter().filter(|planned| planned.case.workload.is_closed_append());
    let fills = closed.map(|it| it.span.bytes_max.min(PAGE_RESERVE_MAX)).max().unwrap_or(0);
    let mut flags = Vec::new();
    if common.engine != EngineArg::Auto {
        flags.push(("--engine", common.engine.name()));
    }
    // A baseline has one thread, so ringlog gets no more beside it unless the user asks.
    let has_baseline = cases.iter().any(|planned| planned.case.workload.target().is_none());
    let shards = common.threads.shards.or(has_baseline.then_some(1));
    let settings = TestbedConfig {
        fill_bytes: if common.smoke { 0 } else { fills },
        server_flags: flags,
        shared_dirs: common.dir.len().max(1),
        threads: ThreadArgs { shards, ..common.threads },
        limits,
        repeats: (experiment.avoids_page_reports && !common.smoke)
            .then(|| Repeats { wait_left: experiment.wait_for_reports(), ..Repeats::default() }),
    };
    let mut testbed = Testbed::open(dirs, settings)?;
    let running = cases.iter().map(|it| it.case.workload.target()?.running_address());
    if let Some(addresses) = running.collect::<Option<Vec<_>>>() {
        let is_local = |name| resolve(name).is_ok_and(|addr| listener::is_local(addr.ip()));
        testbed.env.note_running_servers(addresses.into_iter().all(is_local));
    }
    testbed.observe_idle(Duration::from_millis(if common.smoke { 50 } else { 300 }));
    Ok(testbed)
}

/// Tells the user where the run measures, for how long, and how much it may write.
fn announce(testbed: &Testbed, experiment: &Experiment, hardware: Hardware) {
    let device = &testbed.device;
    let fs = device.mount.as_ref().map_or("unknown", |mount| mount.fs.as_str());
    device.dirs.iter().for_each(|dir| note!("directory  {}", dir.display()));
    note!("device     {} ({fs})", device.name().as_deref().unwrap_or("none"));
    let (cases, schedule) = (experiment.plan.cases.iter(), experiment.schedule);
    let each = |it: &PlannedCase| {
        it.span.seconds + it.case.workload.mixed().map_or(TRIAL_OVERHEAD_S, |load| load.warm_up_s)
    };
    let timed_s = cases.clone().map(each).sum::<f64>() * f64::from(schedule.blocks);
    let seconds = schedule.budget.map_or(timed_s, |budget| budget.as_secs_f64());
    let mut writes = testbed.limits.writes;
    note!("writes     at most {} (--max-write)", size(writes));
    if hardware.write_rate > 0 {
        let [write, read] = [hardware.write_rate, hardware.read_rate].map(|it| it as f64 / 1e6);
        let read = (read > 0.0).then(|| format!(" and {} MB/s read", rounded(read)));
        note!("speed      about {} MB/s written{}", rounded(write), read.unwrap_or_default());
        writes = writes.min((write * 1e6 * seconds * hardware.copies()) as u64);
    }
    // The journal may write a fixed rate twice, and a commit has at least a block.
    let offered = |it: &PlannedCase| {
        let Workload::Produce(ProduceWorkload { load, .. }) = &it.case.workload else {
            return None;
        };
        let backlog = it.case.workload.mixed().map_or(0, |mixed| mixed.backlog) as f64;
        let commits = (load.rate? / load.request_records()).min(COMMITS_PER_S_MAX);
        let bytes = load.rate? * load.records.mean_bytes();
        Some((2.0 * bytes + commits * BLOCK_BYTES) * (each(it) + 2.0 * backlog / bytes))
    };
    let has_backlog =
        cases.clone().filter_map(|it| it.case.workload.mixed()).any(|it| it.backlog > 0);
    if let Some(bytes) = cases.clone().map(offered).sum::<Option<f64>>() {
        let blocks = f64::from(schedule.blocks).min(seconds / cases.clone().map(each).sum::<f64>());
        writes = writes.min((bytes * blocks.max(1.0) * hardware.copies()) as u64);
    }
    let is_own = cases.clone().any(|it| it.case.workload.target().is_none_or(|it| it.is_managed()));
    if let Some(share) =
        device.capacity().filter(|_| is_own).map(|bytes| percent(writes as f64 / bytes as f64))
    {
        note!("wear       up to about {}, which is {share} of the capacity", size(writes));
        note!("           (bytes written, not the free space that the run needs)");
    }
    testbed.env.warnings.iter().for_each(|warning| note!("note       {warning}"));
    let may_repeat = !experiment.wait_for_reports().is_zero();
    let more = match schedule.budget {
        _ if may_repeat => ", and longer if free page reporting disturbs trials",
        Some(_) => " or less, unless the required trials need longer",
        None if has_backlog => ", and the backlog's time",
        None => "",
    };
    note!("takes      about {} s{more}", seconds.ceil());
}

fn summary(run: &RunResults<'_>, testbed: &Testbed, output: CommandOutput) -> RunSummary {
    let RunResults { experiment, trials, .. } = run;
    let CommandOutput { report, details, more, files, .. } = output;
    let sentences = report.sentences.iter().chain(&report.notes);
    let sentences = sentences.map(crate::output::terminal::line);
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
        let is_optional = experiment.skips_unsupported || !experiment.plan.asks_about(case);
        is_smoke || (!testbed.supports(case) && has_result && is_optional)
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
