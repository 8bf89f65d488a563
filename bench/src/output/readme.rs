//! Writes the README of a result: a headline, the charts, the report, and the command.
//!
//! The README, the SVG files and `env.json` need no trials, so a result can be published without
//! its large files.

use super::html::SvgFile;
use super::summary::RunSummary;
use super::terminal;
use crate::report::RunReport;

/// A lead with fewer characters, such as "Use 'group'", is no headline without its text.
const HEADLINE_MIN: usize = 40;

const FILES: &str = "`data.csv` has the numbers. `env.json` has this answer and the machine, and \
                     `ringlog-bench report DIR` makes a page from it. A run also leaves every \
                     trial in `rows.jsonl`, and their histograms in `latencies.hlog`. Published \
                     results may omit these two.";

pub fn render(summary: &RunSummary, report: &RunReport, charts: &[SvgFile]) -> String {
    let mut parts =
        vec![format!("# {}", plain(&headline(summary, report))), plain(&summary.question)];
    let image = |chart: &SvgFile| format!("![{}]({}.svg)", plain(&chart.title), chart.name);
    parts.extend(charts.first().map(image));
    parts.push(fenced("", terminal::render(report).trim_end()));
    parts.extend(charts.iter().skip(1).map(image));
    parts.push("## How it was measured".to_string());
    parts.extend(report.method.iter().map(|paragraph| plain(paragraph)));
    parts.push(format!("The machine: {}.", plain(&summary.env.heading().join("; "))));
    parts.push(format!("The command, on {}:\n\n{}", summary.day, fenced("sh", &summary.command)));
    parts.push(FILES.to_string());
    parts.join("\n\n") + "\n"
}

/// Escapes what Markdown would take for a tag, a link, code or emphasis, because names are text.
fn plain(text: &str) -> String {
    let escape = |letter| "\\`*[]<&".contains(letter).then_some('\\').into_iter().chain([letter]);
    text.chars().flat_map(escape).collect()
}

/// A block of code, whose fence is longer than any run of backticks in it.
fn fenced(language: &str, text: &str) -> String {
    let longest = text.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}{language}\n{text}\n{fence}")
}

/// The finding of the run: the report's first sentence, or the question if there is none.
fn headline(summary: &RunSummary, report: &RunReport) -> String {
    let Some(first) = report.sentences.first() else { return summary.question.clone() };
    let text = match first.lead.chars().count() {
        HEADLINE_MIN.. => first.lead.clone(),
        _ => terminal::line(first),
    };
    text.trim_end_matches('.').replace('\n', " ")
}
