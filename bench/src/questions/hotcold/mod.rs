//! The command `hotcold` measures what a cold read costs, which other work it slows down, and how
//! long catching up takes. Cold records come from the disk, hot ones from the page cache.

mod answer;

use super::flags::Set;
use super::{Definition, Told, course, survey};
use crate::turns::engine::{Entrant, Question};
use crate::turns::figure::Figure;
use crate::work::task::{Case, Task};
use crate::work::workbench::Span;
use answer::Results;

pub const QUESTION: &str = "What does a cold read cost, what else does it slow down, and how long \
                            does catching up take?";

/// Each row's name and workload. The background reader is rate-limited, like one that processes its
/// records, so it does not saturate the machine. `LOG` and `BEHIND` stand for the sizes in
/// [`Rows`].
const ROWS: [(&str, &str); 8] = [
    ("hot", "fetch --log LOG --connections 1"),
    ("cold", "fetch --cold --log LOG --connections 1"),
    ("cold, dontcache", "fetch --cold --log LOG --connections 1 --flags=--cold-reads=dontcache"),
    ("live", "endtoend --rate 10000 --batch 10"),
    (
        "live, cold reader",
        "endtoend --rate 10000 --batch 10 --beside cold-reader --pace 400MiB --log LOG",
    ),
    (
        "live, dontcache",
        "endtoend --rate 10000 --batch 10 --beside cold-reader --pace 400MiB --log LOG \
         --flags=--cold-reads=dontcache",
    ),
    ("behind, hot", "endtoend --rate 10000 --batch 10 --behind BEHIND --log LOG"),
    ("behind, cold", "endtoend --rate 10000 --batch 10 --behind BEHIND --log LOG --cold"),
];
/// Number of trials for a row that is in no open comparison.
const FEW: u32 = 3;

struct Rows {
    cases: [Case; 8],
    log_mib: u64,
    /// The consumer's lag when it begins to catch up.
    behind_mib: u64,
}

impl Rows {
    fn new(smoke: bool) -> Rows {
        let (log_mib, behind_mib) = if smoke { (8, 4) } else { (512, 256) };
        let cases = ROWS.map(|(name, words)| {
            let words = words.replace("LOG", &format!("{log_mib}MiB"));
            let words = words.replace("BEHIND", &format!("{behind_mib}MiB"));
            let task = Task::parse(words.split_whitespace().map(String::from));
            Case { name: name.into(), against: None, task: task.expect("rows of our own") }
        });
        Rows { cases, log_mib, behind_mib }
    }

    fn of(&self, name: &str) -> &Case {
        let found = self.cases.iter().find(|case| case.name == name);
        found.expect("rows are asked for by names of our own")
    }
}

pub fn main(set: &Set) -> Result<(), String> {
    let rows = Rows::new(set.common.smoke);
    let definition = define(set, &rows);
    survey(definition, (&set.common, &set.limits), |survey| {
        let answer = Results { trials: survey.evidence(), rows: &rows }.answer();
        Told { answer, ..Told::default() }
    })
}

fn define(set: &Set, rows: &Rows) -> Definition {
    let seconds = set.time.seconds.unwrap_or(0.7);
    let span = Span { seconds, bytes_max: u64::MAX, warm_up: set.limits.warm_up };
    let entrant = |case: &Case| Entrant { case: case.clone(), span, least: FEW, field: 0 };
    let pair = |case: &str, against: &str, figure| {
        (rows.of(case).clone(), rows.of(against).clone(), figure)
    };
    let pairs = vec![
        pair("cold", "hot", Figure::Throughput),
        pair("live, cold reader", "live", Figure::P99),
        pair("behind, cold", "behind, hot", Figure::CatchingUp),
    ];
    Definition {
        question: QUESTION.into(),
        guess: "Hot reads cost one copy, cold ones are bound by the disk; a live consumer hardly \
                notices a cold reader beside it."
            .into(),
        ask: Question {
            entrants: rows.cases.iter().map(entrant).collect(),
            pairs,
            limits: Vec::new(),
        },
        course: course(&set.time, &set.common),
        ..Definition::named("hotcold")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_can_be_measured_and_found() {
        for smoke in [false, true] {
            let rows = Rows::new(smoke);
            assert!(ROWS.iter().all(|(name, _)| rows.of(name).name == *name));
        }
    }
}
