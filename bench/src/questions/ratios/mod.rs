//! The command `ratios` compares ringlog with minimal programs that do only what each kind of work
//! needs, and checks its targets.

mod answers;
mod words;
mod works;

use clap::Args;
use serde::Serialize;
use serde_json::{Map, json};

use super::flags::{Common, Limits, Time};
use super::{Definition, Survey, Told, WRITES_IN_ROUNDS, course, survey};
use crate::output;
use crate::text::push_wrapped;
use crate::turns::engine::{Entrant, Question as Ask};
use crate::turns::figure::Figure;
use crate::units::{parse_budget, parse_bytes, parse_seconds};
use crate::work::task::Case;
use crate::work::workbench::Span;
use answers::{Answer, answer};
use works::{Entry, Question, Target, WORKS};

/// Time that a work usually needs for a verdict, in seconds.
const SECONDS_A_WORK: f64 = 30.0;
/// Maximum bytes that a closed-loop trial may write.
const BYTES_MAX: u64 = 512 << 20;

#[derive(Args, Clone, Debug, Serialize)]
pub struct Ratios {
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
    pub common: Common,
}

pub fn main(flags: &Ratios) -> Result<(), String> {
    let questions = works::questions(&flags.works)?;
    if flags.list {
        return output::print(&list(&questions));
    }
    let definition = define(flags, &questions)?;
    // Buffered loads write gigabytes in each block.
    let max_write = Some(flags.max_write.unwrap_or(WRITES_IN_ROUNDS));
    let limits = Limits { max_write, ..Limits::default() };
    survey(definition, (&flags.common, &limits), |survey| tell(flags, &questions, survey))
}

fn define(flags: &Ratios, questions: &[&Question]) -> Result<Definition, String> {
    let entries = works::entries(questions);
    let span = Span { seconds: flags.seconds, bytes_max: BYTES_MAX, warm_up: 0.2 };
    let entrant = |entry: &&Entry| {
        let case = entry.case((&flags.durable, &flags.fetch_path), flags.common.smoke)?;
        Ok(Entrant { case, span, least: 2, field: entry.field })
    };
    let entrants = entries.iter().map(entrant).collect::<Result<Vec<_>, String>>()?;
    let find = |name: &str| -> Option<Case> {
        entrants
            .iter()
            .find(|entrant| entrant.case.name == name)
            .map(|entrant| entrant.case.clone())
    };
    // Each row is compared with all of its candidate baselines, until that is decided.
    let pair = |question: &&Question| {
        let bounds = question.against.names();
        let against = bounds.into_iter().filter_map(&find);
        let own = find(question.row)?;
        Some(against.map(move |other| (own.clone(), other, Figure::Throughput)).collect::<Vec<_>>())
    };
    let pairs = questions.iter().filter_map(pair).flatten().collect();
    let mut works: Vec<&str> = questions.iter().map(|question| question.work).collect();
    works.dedup();
    let budget = flags.budget.unwrap_or((works.len() as f64 * SECONDS_A_WORK).max(60.0));
    let time = Time {
        budget: flags.budget.or((flags.rounds.is_none()).then_some(budget)),
        rounds: flags.rounds,
        seconds: None,
    };
    Ok(Definition {
        question: "How near does ringlog come to minimal programs that do the same work?".into(),
        ask: Ask { entrants, pairs, limits: Vec::new() },
        course: course(&time, &flags.common),
        ..Definition::named("ratios")
    })
}

fn tell(flags: &Ratios, questions: &[&Question], survey: &Survey<'_>) -> Told {
    let rows: Vec<_> = survey.turns.iter().map(|turn| &turn.row).collect();
    let answers: Vec<Answer> = questions.iter().map(|question| answer(question, &rows)).collect();
    let screening = answers.iter().any(|answer| answer.screening);
    let writes: u64 = rows.iter().filter_map(|row| row.device_written).sum();
    let blocks = rows.iter().map(|row| row.pass).max().unwrap_or(0);
    let budget = json!({
        "seconds": flags.seconds, "rounds": blocks, "rounds_max": blocks, "log_bytes": BYTES_MAX,
        "prewritten_bytes": BYTES_MAX, "total_bytes": writes, "scale": 1.0,
    });
    let fields = [
        ("label", json!(if screening { "screening" } else { "measured" })),
        ("settings", json!(flags)),
        ("budget", budget),
        ("answers", json!(answers)),
    ];
    let more: Map<_, _> =
        fields.map(|(name, value)| (name.to_string(), value)).into_iter().collect();
    Told { answer: words::answer(&answers, survey), more, has_flat_rows: true, ..Told::default() }
}

/// The text for `--list`: the works with their targets.
fn list(questions: &[&Question]) -> String {
    let mut out = String::new();
    for (work, text) in WORKS {
        let of_work: Vec<_> = questions.iter().filter(|question| question.work == work).collect();
        if of_work.is_empty() {
            continue;
        }
        push_wrapped(&mut out, &format!("{work}: {text}"), "    ");
        for question in of_work {
            let Question { name, metric, against_what, .. } = question;
            let target = match question.target {
                Some(Target::AtLeast(share)) => format!("at least {share:.2}x"),
                Some(Target::AtMost(share)) => format!("at most {share:.2}x"),
                None => "no target".to_string(),
            };
            out += &format!("    {name:<19}{:<13}{against_what:<25}{target}\n", metric.noun());
        }
    }
    out
}
