//! The command `selfcheck` measures the smallest difference that the benchmark can detect on this
//! machine, and whether it detects an injected slowdown.
//!
//! A minimal durable server runs twice unchanged (an A/A test), and once with its acks delayed by
//! 10 %. ringlog with the policy `group` is also compared with itself.

use clap::Args;

use super::flags::{Common, Limits, Time};
use super::metrics::missing;
use super::{Definition, Survey, Told, course, survey};
use crate::answer::ratio::interval;
use crate::answer::{Answer, Bar, Bars, Column, Entry, Picture, Sentence, Table, Value};
use crate::load::library::Sender;
use crate::load::records::Records;
use crate::served::subject::Target;
use crate::stats::ratio::{Certainty, Compared, RATIOS_MIN, usual_range};
use crate::text::{factor, percent, spoken};
use crate::turns::engine::{Entrant, Question};
use crate::turns::figure::Figure;
use crate::units::parse_seconds;
use crate::work::task::{Case, Ceiling, Connections, Least, Produce, Task};
use crate::work::workbench::Span;

/// Maximum bytes that a trial may write.
const BYTES_MAX: u64 = 16 << 20;
/// The injected slowdown, in percent.
const PLANTED: u32 = 10;
const SHAPE: Connections = Connections { connections: 4, window: 1 };

#[derive(Args, Clone, Debug)]
pub struct Selfcheck {
    /// Seconds of load in a trial
    #[arg(long, default_value_t = 0.25, value_parser = parse_seconds)]
    pub seconds: f64,
    #[command(flatten)]
    pub common: Common,
}

pub fn main(flags: &Selfcheck) -> Result<(), String> {
    let Selfcheck { seconds, common } = flags;
    let cases = cases();
    let span = Span { seconds: *seconds, bytes_max: BYTES_MAX, warm_up: 0.2 };
    let entrants =
        cases.iter().map(|case| Entrant { case: case.clone(), span, least: 2, field: 0 }).collect();
    let pairs = pairs(&cases).to_vec();
    let definition = Definition {
        question: "How small a difference shows on this machine?".into(),
        ask: Question { entrants, pairs, limits: Vec::new() },
        course: course(&Time::default(), common),
        ..Definition::named("selfcheck")
    };
    let mut is_found = true;
    let limits = Limits::default();
    survey(definition, (common, &limits), |survey| {
        let (told, planted) = tell(&cases, survey);
        is_found = planted;
        told
    })?;
    match is_found {
        true => Ok(()),
        false => {
            Err(format!("{PLANTED} % more latency was not detected in the noise of this machine"))
        }
    }
}

/// The cases: the minimal server twice, the same 10 % slower, and `group` twice.
fn cases() -> [Case; 5] {
    let small = |name: &str, slower| {
        let ceiling = Ceiling::plain(Least::ServeDurable, Records::plain(1024, 4), SHAPE);
        let task = Task::Ceiling(Ceiling { slower, ..ceiling });
        Case { name: name.into(), against: None, task }
    };
    let group = |name: &str| {
        let shape = Connections { connections: 16, window: 16 };
        let target = Target { flags: "--flush group".into(), ..Target::default() };
        let (records, rate) = (Records::plain(1024, 20), Some(20_000.0));
        let (poisson, partitions, by) = (false, 1, Sender::Frames);
        let produce = Produce { records, target, rate, poisson, shape, partitions, by };
        Case { name: name.into(), against: None, task: Task::Produce(produce) }
    };
    [
        small("small server", 0),
        small("the same", 0),
        small("10 % slower", PLANTED),
        group("group"),
        group("group again"),
    ]
}

fn pairs([one, same, slower, group, again]: &[Case; 5]) -> [(Case, Case, Figure); 3] {
    [
        (same.clone(), one.clone(), Figure::P50),
        (slower.clone(), one.clone(), Figure::P50),
        (again.clone(), group.clone(), Figure::P50),
    ]
}

/// The comparison of one pair by its p50 latency.
struct Check {
    name: &'static str,
    /// `None` if no block has both values.
    compared: Option<Compared>,
    /// The smallest difference that would show, as a share: half the width of the 95 % confidence
    /// interval.
    resolution: Option<f64>,
}

fn checks(cases: &[Case; 5], survey: &Survey<'_>) -> [Check; 3] {
    let (trials, pairs) = (survey.evidence(), pairs(cases));
    let names = ["a small server and itself", "the same, 10 % slower", "policy group and itself"];
    std::array::from_fn(|at| {
        let (case, against, metric) = &pairs[at];
        let range = usual_range(&trials.ratios(case, against, *metric));
        Check {
            name: names[at],
            compared: trials.compare((case, against), *metric, 1, true).filter(|it| it.blocks > 0),
            resolution: range.map(|range| (range.high / range.low).sqrt() - 1.0),
        }
    })
}

/// Says whether the added latency was detected. The flag is true if it was.
fn detection(planted: Option<&Compared>) -> (Sentence, bool) {
    let (is_found, finding) = match planted.map(|it| (it.times > 1.0, it.certainty)) {
        Some((true, Certainty::Sure)) => (true, "was detected"),
        Some((true, Certainty::Likely)) => (true, "was detected with low confidence"),
        Some(_) => (false, "was not detected"),
        None => (false, "was not measured"),
    };
    let text = planted.map_or(String::new(), |it| {
        let range = it.range.filter(|_| it.blocks >= RATIOS_MIN).map_or(String::new(), |range| {
            let level = (it.certainty.confidence() * 1000.0).round() / 10.0;
            format!(" ({level} % confidence interval {})", interval(range))
        });
        format!("{} the p50 latency{range}.", factor(it.times))
    });
    (Sentence::new(format!("A delay of {PLANTED} %, added on purpose, {finding}"), text), is_found)
}

/// Says how many pairs of equal servers were called different.
fn false_alarms(equal: [&Check; 2]) -> Option<Sentence> {
    let measured: Vec<&Compared> = equal.iter().filter_map(|it| it.compared.as_ref()).collect();
    let alarms = measured.iter().filter(|it| it.certainty == Certainty::Sure).count();
    let advice =
        if alarms > 0 { "; chance does that in up to 1 of 20 runs, so run it again" } else { "" };
    let text = format!(
        "{alarms} of {} pairs of equal servers were called different{advice}.",
        measured.len()
    );
    (!measured.is_empty()).then(|| Sentence::new("False alarms", text))
}

fn table(checks: &[Check; 3]) -> Table {
    let entry = |check: &Check| {
        let cells = [
            check.compared.as_ref().map_or("-".into(), |it| format!("{:.2}x", it.times)),
            check.resolution.map_or("-".into(), percent),
            check.compared.as_ref().map_or(0, |it| it.blocks).to_string(),
        ];
        let cells = cells.map(|text| Value { text, fails: false }).to_vec();
        Entry { name: check.name.into(), cells, ..Entry::default() }
    };
    let column = |title: &str| Column { title: title.into(), is_minor: false };
    Table {
        title: "The pairs that were compared".into(),
        of: "pair".into(),
        columns: ["ratio of p50", "detectable from", "blocks"].map(column).to_vec(),
        entries: checks.iter().map(entry).collect(),
    }
}

fn chart(checks: &[Check; 3]) -> Option<Picture> {
    let bar = |check: &Check| {
        let value = check.resolution?;
        Some(Bar { name: check.name.into(), value, text: percent(value), ..Bar::default() })
    };
    let bars: Vec<Bar> = checks.iter().filter_map(bar).collect();
    (!bars.is_empty()).then(|| {
        Picture::Bars(Bars {
            title: "The smallest detectable difference in p50 latency".into(),
            note: "Half the width of the 95 % confidence interval.".into(),
            of: "pair".into(),
            unit: "percent".into(),
            bars,
        })
    })
}

fn tell(cases: &[Case; 5], survey: &Survey<'_>) -> (Told, bool) {
    let checks = checks(cases, survey);
    let [equal, planted, group] = &checks;
    let resolution = match group.resolution {
        Some(share) => Sentence::new(
            format!("This machine shows differences in p50 latency from {} on", percent(share)),
            format!("for durable appends, in a run of {} s.", spoken(survey.seconds)),
        ),
        None => Sentence::new("Too few trials to tell how small a difference shows", ""),
    };
    let (detection, is_found) = detection(planted.compared.as_ref());
    let mut sentences = vec![resolution, detection];
    sentences.extend(false_alarms([equal, group]));
    sentences.extend(missing(survey.evidence(), cases));
    let answer = Answer {
        sentences,
        table: table(&checks),
        pictures: chart(&checks).into_iter().collect(),
        method: vec![
            "A small server writes, flushes and acks, and so do two others: one like it, and one \
             that waits before each ack for a tenth of the time it took. All have trials in random \
             order. A ratio is the geometric mean of the ratios within each block."
                .into(),
        ],
        ..Answer::default()
    };
    (Told { answer, ..Told::default() }, is_found)
}
