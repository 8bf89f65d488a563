//! The commands. Each defines an experiment (the cases to measure and the comparisons to decide),
//! and builds a report from its trials. [`survey`] runs any experiment.

pub mod ceiling;
pub mod compare;
mod conditions;
mod fio;
pub mod flags;
pub mod flush;
pub mod hotcold;
mod metrics;
pub mod quick;
pub mod ratios;
pub mod report;
pub mod run;
pub mod selfcheck;
pub mod shapes;

use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde_json::{Map, Value};

use crate::answer::Answer;
use crate::answer::disturbance::disturbed;
use crate::output::head::{Finding, Head};
use crate::output::{folder as result, tell};
use crate::sys;
use crate::turns::Turn;
use crate::turns::engine::{Course, Entrant, Question, Run, SecondLook};
use crate::turns::evidence::Evidence;
use crate::turns::search::{SEARCH_BLOCK, Search, Strategy};
use crate::work::folder::{in_folder, room};
use crate::work::task::Case;
use crate::work::threads::Threads;
use crate::work::workbench::{Settings, Span, Workbench};
use conditions::Logs;
use flags::{Common, Engine, Limits, Time};

/// The default of `--budget`, in seconds.
const BUDGET_S: f64 = 60.0;
/// Seconds of the budget reserved for stopping servers, removing files and writing the report.
const END_S: f64 = 1.5;
/// A search may take this share of a budget.
const SEARCH_SHARE: f64 = 0.45;
/// Estimated overhead per trial, in seconds.
const ASIDE_S: f64 = 0.2;
/// The default of `--max-write` for a run with a budget.
const WRITES_IN_BUDGET: u64 = 16 << 30;
/// The default of `--max-write` with `--rounds`, which may take much longer.
pub const WRITES_IN_ROUNDS: u64 = 64 << 30;
/// Expected number of blocks in a run with a budget, which limits the bytes per trial.
const BLOCKS_EXPECTED: u64 = 12;
/// Maximum bytes of memory that are kept resident for the page cache between trials.
const FILLS_MAX: u64 = 256 << 20;

/// The limits of a trial that measures peak throughput.
pub const MOST: Span = Span { seconds: 0.5, bytes_max: 256 << 20, warm_up: 0.0 };

/// The definition of an experiment.
pub struct Definition {
    /// One word: "flush".
    pub name: String,
    pub question: String,
    pub guess: String,
    pub ask: Question,
    pub course: Course,
    /// The rate in records/s that the user asked about.
    pub rate: Option<f64>,
    pub left_out: Vec<String>,
    /// Names of rows, each with its ceiling loops. The fastest loop counts.
    pub bounds: Vec<(String, Vec<String>)>,
    /// Chooses cases to measure again after the last block.
    pub second_look: Option<Box<SecondLook>>,
    /// Completes `ask` by trials before the first block.
    pub search: Option<Box<Strategy>>,
}

impl Definition {
    pub fn named(name: &str) -> Definition {
        Definition {
            name: name.to_string(),
            question: String::new(),
            guess: String::new(),
            ask: Question::default(),
            course: Course { budget: None, blocks: 1, seed: 0, is_map: false },
            rate: None,
            left_out: Vec::new(),
            bounds: Vec::new(),
            second_look: None,
            search: None,
        }
    }
}

/// The results of a run, from which its report is built.
pub struct Survey<'a> {
    pub definition: &'a Definition,
    pub turns: &'a [Turn],
    /// The trials of the definition's search.
    pub searched: &'a [Turn],
    pub seconds: f64,
}

impl<'a> Survey<'a> {
    pub fn evidence(&self) -> Evidence<'a> {
        Evidence(self.turns)
    }
}

/// A command's report, and its additions to the JSON output.
#[derive(Default)]
pub struct Told {
    pub answer: Answer,
    pub details: Value,
    /// Command-specific fields at the top level of the JSON.
    pub more: Map<String, Value>,
    /// True if `rows` in the JSON has only the metrics of each trial, without its case.
    pub has_flat_rows: bool,
}

/// Derives a run's length from the flags: until everything is decided within a budget, or a fixed
/// number of blocks.
pub fn course(time: &Time, common: &Common) -> Course {
    let budget = match (time.budget, time.rounds) {
        (None, Some(_)) => None,
        (budget, _) => Some(Duration::from_secs_f64(budget.unwrap_or(BUDGET_S))),
    };
    let clock = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let seed = common.seed.unwrap_or(clock.as_secs());
    let (budget, blocks) = match common.smoke {
        true => (None, time.rounds.unwrap_or(2)),
        false => (budget, time.rounds.unwrap_or(u32::MAX)),
    };
    Course { budget, blocks, seed, is_map: false }
}

/// Runs an experiment: measures its cases, builds the report with `make`, and prints it.
pub fn survey(
    mut definition: Definition,
    (common, limits): (&Common, &Limits),
    make: impl FnOnce(&Survey<'_>) -> Told,
) -> Result<(), String> {
    let began = Instant::now();
    in_folder(common.dir.as_deref(), common.keep, |dir| {
        let cases: Vec<Case> =
            definition.ask.entrants.iter().map(|entrant| entrant.case.clone()).collect();
        let earlier = match &common.out {
            Some(out) => result::begin_or_go_on(out, &cases, definition.search.is_some())?,
            None => Vec::new(),
        };
        let usual = match definition.course.budget {
            Some(_) => WRITES_IN_BUDGET,
            None => WRITES_IN_ROUNDS,
        };
        let writes = room(limits.max_write.unwrap_or(usual), dir);
        let writes = writes.map_err(|error| error.to_string())?;
        let logs = conditions::fit_logs(&definition.ask, writes);
        if let Some(budget) = &mut definition.course.budget {
            *budget = budget.saturating_sub(Duration::from_secs_f64(END_S));
        }
        let mut bench = open(&definition, dir, common, writes, logs)?;
        announce(&bench, &definition, writes);
        let out = common.out.as_deref();
        let mut keep = |turn: &Turn| out.map_or(Ok(()), |out| result::append(out, turn));
        let (mut searched, earlier): (Vec<Turn>, _) =
            earlier.into_iter().partition(|turn| turn.row.pass == SEARCH_BLOCK);
        if let Some(strategy) = definition.search.take() {
            let deadline = definition.course.budget.map(|time| began + time.mul_f64(SEARCH_SHARE));
            let mut search = Search::new(&mut bench, deadline, searched, &mut keep);
            strategy(&mut search, &mut definition.ask);
            searched = search.into_trials().map_err(|error| error.to_string())?;
        }
        share_out(&mut definition, bench.bytes_left().saturating_sub(logs.total_bytes));
        let run = Run::new(&mut bench, &definition.ask, definition.course, (began, earlier));
        let turns = run.whole(definition.second_look.as_deref(), keep);
        let mut turns = turns.map_err(|error| error.to_string())?;
        set_shares(&mut turns, &definition.bounds);
        let ended = bench.end();
        let seconds = began.elapsed().as_secs_f64();
        let survey =
            Survey { definition: &definition, turns: &turns, searched: &searched, seconds };
        let mut told = make(&survey);
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        told.answer.disturbed = disturbed(&turns, cores, bench.env.no_disk());
        conditions::add(&mut told.answer, &mut bench.env, &survey, logs);
        let (answer, head) = head(&survey, &bench, told);
        tell(&head, &answer, &turns, &common.wishes())?;
        ended.map_err(|error| format!("stopping the server: {error}"))?;
        verdict(&bench, &survey)
    })
}

/// Compares each row with the fastest of its ceiling loops, block by block.
fn set_shares(turns: &mut [Turn], bounds: &[(String, Vec<String>)]) {
    for (name, loops) in bounds {
        let is_loop = |turn: &&Turn| turn.row.is_valid() && loops.contains(&turn.case.name);
        let all: Vec<Turn> = turns.iter().filter(is_loop).cloned().collect();
        for turn in turns.iter_mut().filter(|turn| turn.case.name == *name) {
            let same = all.iter().filter(|other| other.row.pass == turn.row.pass);
            if let Some(best) = same.max_by(|a, b| a.row.rate().total_cmp(&b.row.rate())) {
                turn.row.compare(&best.row);
            }
        }
    }
}

fn open(
    definition: &Definition,
    dir: &Path,
    common: &Common,
    write_bytes_max: u64,
    logs: Logs,
) -> Result<Workbench, String> {
    let entrants = &definition.ask.entrants;
    let fills = entrants.iter().filter(|entrant| entrant.case.task.is_closed_append());
    let fills = fills.map(|entrant| entrant.span.bytes_max.min(FILLS_MAX)).max().unwrap_or(0);
    let mut flags = Vec::new();
    if common.engine != Engine::Auto {
        flags.push(("--engine", common.engine.name()));
    }
    if !entrants.iter().any(|entrant| entrant.case.task.reads()) {
        // Nothing is fetched, so the server can skip the calibration of its send paths and start
        // sooner.
        flags.push(("--fetch-path", "send"));
    }
    // A baseline has one thread, so ringlog gets no more beside it unless the user asks.
    let has_baseline = entrants.iter().any(|entrant| entrant.case.task.target().is_none());
    let shards = common.threads.shards.or(has_baseline.then_some(1));
    let settings = Settings {
        seed: definition.course.seed,
        fill_bytes: if common.smoke { 0 } else { fills },
        server_flags: flags,
        threads: Threads { shards, ..common.threads },
        write_bytes_max,
        log_bytes_max: logs.bytes_max,
    };
    let mut bench = Workbench::open(dir, settings)?;
    bench.observe_idle(Duration::from_millis(if common.smoke { 50 } else { 300 }));
    Ok(bench)
}

/// Divides the run's write budget among the closed-loop trials, which write as much as they can.
fn share_out(definition: &mut Definition, writes: u64) {
    let blocks = match definition.course.budget {
        Some(_) if definition.course.is_map => 1,
        Some(_) => BLOCKS_EXPECTED,
        None => definition.course.blocks.into(),
    };
    let ask = &definition.ask;
    let most = |entrant: &Entrant| match ask.asks_about(&entrant.case) {
        true => blocks.max(entrant.least.into()),
        false => u64::from(entrant.least).min(blocks),
    };
    let closed = |entrant: &&Entrant| entrant.case.task.is_closed_append();
    let turns: u64 = ask.entrants.iter().filter(closed).map(most).sum();
    // Half of these bytes may go to zero-fill preallocation.
    let share = writes / 2 / turns.max(1);
    for entrant in &mut definition.ask.entrants {
        entrant.span.bytes_max = entrant.span.bytes_max.min(share);
    }
}

/// Tells the user where the run measures, for how long, and how much it may write.
fn announce(bench: &Workbench, definition: &Definition, writes: u64) {
    let device = &bench.device;
    let fs = device.mount.as_ref().map_or("unknown", |mount| mount.fs.as_str());
    remark!("directory  {}", device.dir().display());
    remark!("device     {} ({fs})", device.disk.as_deref().unwrap_or("none"));
    remark!("writes     at most {} MiB", writes >> 20);
    bench.env.warnings.iter().for_each(|warning| remark!("note       {warning}"));
    match definition.course.budget {
        Some(budget) => remark!(
            "takes      about {:.0} s or less, unless one trial of each case needs longer",
            budget.as_secs_f64() + END_S
        ),
        None => {
            let entrants = definition.ask.entrants.iter();
            let turns: f64 = entrants.map(|entrant| entrant.span.seconds + ASIDE_S).sum();
            remark!("takes      about {:.0} s", turns * f64::from(definition.course.blocks));
        }
    }
}

fn head(survey: &Survey<'_>, bench: &Workbench, told: Told) -> (Answer, Head) {
    let Survey { definition, turns, .. } = survey;
    let Told { answer, details, more, has_flat_rows } = told;
    let sentences = answer.sentences.iter().map(|it| format!("{}: {}", it.lead, it.text));
    let mut names: Vec<String> = Vec::new();
    for entrant in &definition.ask.entrants {
        if entrant.case.task.rate().is_some() && !names.contains(&entrant.case.name) {
            names.push(entrant.case.name.clone());
        }
    }
    let day = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let head = Head {
        experiment: definition.name.clone(),
        question: definition.question.clone(),
        guess: definition.guess.clone(),
        answer: sentences.collect::<Vec<_>>().join(" "),
        command: again(definition.course.seed),
        seed: definition.course.seed,
        rounds: turns.iter().map(|turn| turn.row.pass).max().unwrap_or(0),
        seconds: definition.ask.entrants.first().map_or(0.0, |entrant| entrant.span.seconds),
        left_out: definition.left_out.clone(),
        findings: findings(survey),
        rate: definition.rate,
        curves: names,
        details,
        env: bench.env.clone(),
        cores: bench.cores,
        idle_busy_cores: bench.idle.busy,
        interrupted: sys::is_interrupted(),
        verdict: answer.clone(),
        day: day.get(..10).unwrap_or_default().to_string(),
        more,
        has_flat_rows,
    };
    (answer, head)
}

/// Every comparison that the experiment asks for.
pub fn findings(survey: &Survey<'_>) -> Vec<Finding> {
    let (ask, evidence) = (&survey.definition.ask, survey.evidence());
    let finding = |(case, against, figure): &(Case, Case, _)| {
        let rivals = ask.rivals(case, against, *figure);
        let compared = evidence.compare((case, against), *figure, rivals, true)?;
        let ratios = evidence.ratios(case, against, *figure);
        Some(Finding::new(case.title(), against.name.clone(), *figure, ratios, compared))
    };
    ask.pairs.iter().filter_map(finding).collect()
}

/// Decides the exit code. A run fails if a signal stopped it or a case was never measured, unless
/// this machine does not support that case.
fn verdict(bench: &Workbench, survey: &Survey<'_>) -> Result<(), String> {
    let Survey { definition, turns, .. } = survey;
    if sys::is_interrupted() {
        return Err("stopped by a signal: what was measured so far is above".into());
    }
    let measured = |case: &Case| turns.iter().any(|turn| turn.case == *case && turn.row.is_valid());
    let mut cases = definition.ask.entrants.iter().map(|entrant| &entrant.case);
    if let Some(case) = cases.find(|case| sys::is_halted() && !measured(case)) {
        return Err(format!("'{}' was not measured within --max-write: raise it", case.name));
    }
    match bench.failures().iter().find(|(case, _)| !measured(case)) {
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
fn again(seed: u64) -> String {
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
