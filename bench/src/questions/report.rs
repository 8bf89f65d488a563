//! The command `report` rebuilds the HTML page of a result, or makes one page for several results.

use std::path::{Path, PathBuf};

use clap::Args;

use super::{Definition, Survey, run};
use crate::answer::{Answer, Sentence};
use crate::output::folder::{PAGE, has_trials, read_head, read_turns, write_page};
use crate::output::head::Head;
use crate::output::{print, screen};
use crate::turns::Turn;

#[derive(Args, Clone, Debug)]
pub struct Report {
    /// Directories that `--out` has written
    #[arg(required = true, value_name = "DIR")]
    pub dirs: Vec<PathBuf>,
    /// The page [default: report.html in the directory]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

pub fn main(flags: &Report) -> Result<(), String> {
    let read = |dir: &PathBuf| {
        let head = read_head(dir)?;
        // The stored report is enough for the page of one result. Several need their trials.
        let has_answer = flags.dirs.len() == 1 && !head.verdict.sentences.is_empty();
        let turns = if has_answer && !has_trials(dir) { Vec::new() } else { read_turns(dir)? };
        Ok((head, turns))
    };
    let runs = flags.dirs.iter().map(read).collect::<Result<Vec<_>, String>>()?;
    if let ([dir], [(head, turns)]) = (&flags.dirs[..], &runs[..]) {
        let path = flags.out.clone().unwrap_or_else(|| dir.join(PAGE));
        write(head, &answer(head, turns), turns, &path)?;
        return print(&format!("{}\n", path.display()));
    }
    let out = flags.out.as_ref().ok_or("several results need --out FILE, the page to write")?;
    let (head, turns) = side_by_side(&flags.dirs, runs);
    let mut answer = answer(&head, &turns);
    answer.sentences.insert(0, Sentence::new("Different runs, at different times", DIFFERENT));
    write(&head, &answer, &turns, out)?;
    print(&format!("{}{}\n", screen::render(&answer), out.display()))
}

const DIFFERENT: &str = "do not rely on a difference between them. To be sure, measure both in \
                         one run, with ringlog-bench compare.";

fn write(head: &Head, answer: &Answer, turns: &[Turn], path: &Path) -> Result<(), String> {
    write_page(head, answer, turns, path).map_err(|error| format!("{}: {error}", path.display()))
}

/// The report stored in the result. A result of an earlier version has none, so it is rebuilt from
/// the trials.
fn answer(head: &Head, turns: &[Turn]) -> Answer {
    if !head.verdict.sentences.is_empty() {
        return head.verdict.clone();
    }
    let definition = Definition {
        question: head.question.clone(),
        rate: head.rate,
        ..Definition::named(&head.experiment)
    };
    let mut answer =
        run::tell(&Survey { definition: &definition, turns, searched: &[], seconds: 0.0 }).answer;
    if !head.answer.is_empty() {
        answer.sentences = vec![Sentence::new("", head.answer.clone())];
    }
    answer
}

/// Merges the trials of several runs, and appends the run's name to each case.
fn side_by_side(dirs: &[PathBuf], runs: Vec<(Head, Vec<Turn>)>) -> (Head, Vec<Turn>) {
    let mut whole = Head {
        question: "How do these runs compare?".into(),
        command: "ringlog-bench report ...".into(),
        ..Head::default()
    };
    let mut all = Vec::new();
    for (dir, (head, turns)) in dirs.iter().zip(runs) {
        let last =
            |dir: &PathBuf| dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let is_alone = dirs.iter().filter(|other| last(other) == last(dir)).count() == 1;
        let name = if is_alone { last(dir) } else { dir.display().to_string() };
        whole.rate = whole.rate.or(head.rate);
        whole.day = whole.day.max(head.day);
        let facts =
            head.env.facts.into_iter().map(|(fact, value)| (format!("{fact}, {name}"), value));
        whole.env.facts.extend(facts);
        whole.env.warnings.extend(head.env.warnings.iter().map(|one| format!("{name}: {one}")));
        for mut turn in turns {
            turn.case.name = format!("{} ({name})", turn.case.name);
            all.push(turn);
        }
    }
    (whole, all)
}
