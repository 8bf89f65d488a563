//! The command `run` runs a built-in experiment or one from a file. Single loads also run here, as
//! experiments with one row.

mod encoding;
pub mod file;
mod rows;
mod sentences;
mod table;

use clap::Args;

use super::flags::{Common, Limits, Set, Time};
use super::metrics::{DOUBT_LEGEND, METHOD};
use super::shapes::Part;
use super::{Definition, Survey, Told, course, hotcold, shapes, survey};
use crate::answer::Answer;
use crate::output;
use crate::turns::engine::{Entrant, Question};
use crate::turns::figure::Figure;
use crate::units::parse_seconds;
use crate::work::task::{Case, Task};
use crate::work::workbench::Span;
use file::{BUILT_IN, Experiment, partner};
use rows::Descriptions;

/// Trials per case if nothing is compared.
const TURNS: u32 = 5;

#[derive(Args, Clone, Debug)]
pub struct Run {
    /// Name of a built-in experiment, or a file
    #[arg(required_unless_present = "list")]
    pub experiment: Option<String>,
    /// List the built-in experiments
    #[arg(long)]
    pub list: bool,
    #[command(flatten)]
    pub set: Set,
    #[command(flatten)]
    pub part: Part,
}

/// A single load.
#[derive(Args)]
pub struct One<T: Args> {
    #[command(flatten)]
    pub task: T,
    /// Seconds of load [default: 10; 900 for soak, 2 for ceiling]
    #[arg(long, value_parser = parse_seconds)]
    pub seconds: Option<f64>,
    /// Number of times to measure the load
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub rounds: u32,
    #[command(flatten)]
    pub limits: Limits,
    #[command(flatten)]
    pub common: Common,
}

fn list() -> Result<(), String> {
    let mut text = format!("{:<10} {}\n", "hotcold", hotcold::QUESTION);
    text += &format!("{:<10} {}\n", "shapes", shapes::QUESTION);
    for (name, _) in BUILT_IN {
        text += &format!("{name:<10} {}\n", Experiment::open(name)?.question);
    }
    output::print(&text)
}

pub fn main(run: &Run) -> Result<(), String> {
    let name = run.experiment.as_deref().unwrap_or_default();
    match name {
        _ if run.list => list(),
        "shapes" => shapes::main(&run.set, &run.part),
        _ if !run.part.is_whole() => {
            Err("--only, --connections and --record choose a part of 'shapes'".into())
        }
        "hotcold" => hotcold::main(&run.set),
        name => from_file(name, &run.set),
    }
}

fn from_file(name: &str, set: &Set) -> Result<(), String> {
    let Experiment { name, question, guess, rounds, seconds, mut cases, descriptions } =
        Experiment::open(name)?;
    if set.common.smoke {
        cases.iter_mut().for_each(|case| case.task.shrink());
    }
    let rounds = set.time.rounds.or(rounds.filter(|_| set.time.budget.is_none()));
    let time = Time { rounds, ..set.time.clone() };
    // A budget is better spent on many short trials than on few long ones.
    let short = if time.budget.is_some() { seconds.min(1.0) } else { seconds };
    let seconds = time.seconds.unwrap_or(short);
    let course = course(&time, &set.common);
    let ask = ask(cases, Span { seconds, bytes_max: u64::MAX, warm_up: set.limits.warm_up });
    let definition = Definition { question, guess, ask, course, ..Definition::named(&name) };
    survey(definition, (&set.common, &set.limits), |survey| describe(survey, &descriptions))
}

/// Measures one load from the command line.
pub fn one(
    name: &str,
    task: Task,
    (seconds, rounds): (f64, u32),
    (common, limits): (&Common, &Limits),
) -> Result<(), String> {
    let question = format!("How does the server take this load: {}?", task.load());
    let cases = vec![Case { name: name.to_string(), against: None, task }];
    several(name, question, cases, (seconds, rounds), (common, limits))
}

/// Measures several cases, interleaved, each `rounds` times.
pub fn several(
    name: &str,
    question: String,
    cases: Vec<Case>,
    (seconds, rounds): (f64, u32),
    (common, limits): (&Common, &Limits),
) -> Result<(), String> {
    let time = Time { rounds: Some(rounds), ..Time::default() };
    let ask = ask(cases, Span { seconds, bytes_max: u64::MAX, warm_up: limits.warm_up });
    let definition =
        Definition { question, ask, course: course(&time, common), ..Definition::named(name) };
    survey(definition, (common, limits), tell)
}

/// Builds the plan: each case with a baseline is compared with it by its workload's metrics.
fn ask(cases: Vec<Case>, span: Span) -> Question {
    let mut pairs = Vec::new();
    for case in &cases {
        // If the name has no row, the file was refused when it was read.
        if let Ok(Some(against)) = partner(case, &cases) {
            let figures = Figure::of_task(&case.task);
            pairs.extend(figures.into_iter().map(|it| (case.clone(), against.clone(), it)));
        }
    }
    // Without comparisons, a case gets only its minimum of trials.
    let least = if pairs.is_empty() { TURNS } else { 2 };
    let entrants = cases.into_iter().map(|case| Entrant { case, span, least, field: 0 }).collect();
    Question { entrants, pairs, limits: Vec::new() }
}

/// Builds the report for rows without descriptions.
pub fn tell(survey: &Survey<'_>) -> Told {
    describe(survey, &Descriptions::new())
}

fn describe(survey: &Survey<'_>, descriptions: &Descriptions) -> Told {
    let (trials, rows) = (survey.evidence(), rows::results(survey, descriptions));
    let mut notes = vec![survey.definition.question.as_str()];
    if rows.iter().any(|row| row.comparison.is_some()) {
        notes.extend(["Ratios are to the baseline above a row.", DOUBT_LEGEND]);
    }
    if rows.iter().any(|row| matches!(row.case.task, Task::Ceiling(_))) {
        notes.push("A loop without requests counts each write as one record.");
    }
    let legend = descriptions.iter().map(|(name, text)| format!("'{name}': {text}."));
    let legend = format!("The rows. {}", legend.collect::<Vec<_>>().join(" "));
    let answer = Answer {
        asked: notes.join(" "),
        sentences: sentences::sentences(&rows, trials, survey.seconds),
        table: table::table(&rows, trials),
        pictures: table::charts(&rows, trials),
        method: (!descriptions.is_empty())
            .then_some(legend)
            .into_iter()
            .chain([METHOD.into()])
            .collect(),
        ..Answer::default()
    };
    Told { answer, ..Told::default() }
}
