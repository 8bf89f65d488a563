//! Renders a report for a terminal of 80 columns: the sentences, the table, and the next commands.

use crate::report::{ReportTable, RunReport, Sentence, TableRow};
use crate::text::{COLUMNS, push_wrapped};

/// A longer answer gives up its blank lines.
const SCREEN_LINES: usize = 24;
const GAP: usize = 2;

pub fn render(report: &RunReport) -> String {
    let mut out = String::new();
    // Warnings come first, unless the report is that no entry meets the user's limits.
    let entries = &report.table.entries;
    let fails = |entry: &TableRow| entry.cells.iter().any(|cell| cell.fails);
    let is_empty = |entry: &TableRow| entry.cells.iter().all(|cell| cell.text == "-");
    let is_refusal =
        entries.iter().any(fails) && entries.iter().all(|it| fails(it) || is_empty(it));
    let (above, below) = report.sentences.split_at(report.sentences.len().min(is_refusal.into()));
    above.iter().for_each(|sentence| push_wrapped(&mut out, &line(sentence), "  "));
    if let Some(disturbed) = &report.disturbed {
        push_wrapped(&mut out, disturbed, "");
        out.extend(above.is_empty().then_some('\n'));
    }
    for sentence in below {
        push_wrapped(&mut out, &line(sentence), "  ");
    }
    if !report.table.entries.is_empty() {
        out.push('\n');
        out.push_str(&table(&report.table));
    }
    out.push('\n');
    report.notes.iter().for_each(|note| push_wrapped(&mut out, &line(note), "  "));
    if !report.asked.is_empty() {
        push_wrapped(&mut out, &report.asked, "  ");
    }
    report.next.iter().for_each(|sentence| push_command(&mut out, sentence));
    if out.lines().count() > SCREEN_LINES { out.replace("\n\n", "\n") } else { out }
}

/// A long command continues after a backslash, so that it can still be copied into a shell.
fn push_command(out: &mut String, sentence: &Sentence) {
    let (whole, mut rest) = (line(sentence), sentence.text.as_str());
    let width = |text: &str| text.chars().count();
    if width(&whole) <= COLUMNS {
        return out.extend([&whole, "\n"]);
    }
    let mut start =
        format!("{}:{}", sentence.lead, if width(rest) + 2 <= COLUMNS { "\n  " } else { " " });
    loop {
        let room = COLUMNS.saturating_sub(start.lines().last().map_or(0, width));
        // A break within quotes would become part of the word.
        let breaks = rest.match_indices(" --").map(|(at, _)| at);
        let fits =
            |at: &usize| width(&rest[..*at]) + 2 <= room && shlex::split(&rest[..*at]).is_some();
        let Some(at) = breaks.filter(|_| width(rest) > room).filter(fits).last() else {
            return out.extend([&start, rest, "\n"]);
        };
        out.extend([&start, &rest[..at], " \\\n"]);
        (start, rest) = ("  ".into(), &rest[at + 1..]);
    }
}

pub fn line(Sentence { lead, text }: &Sentence) -> String {
    match (lead.is_empty(), text.is_empty()) {
        (true, _) => text.clone(),
        (_, true) => format!("{lead}."),
        _ => format!("{lead}: {text}"),
    }
}

/// Renders the table, and drops minor columns from the left until the remarks fit. That of the
/// advised row only repeats the first sentence, so it goes first.
fn table(whole: &ReportTable) -> String {
    let mut table = whole.clone();
    loop {
        let text = lines(&table);
        if text.lines().all(|line| !line.starts_with("  ") && line.chars().count() <= COLUMNS) {
            return text;
        }
        let is_alone = table.entries.iter().all(|entry| entry.is_best || entry.remark.is_empty());
        if let Some(best) = table.entries.iter_mut().find(|it| is_alone && it.is_best) {
            (best.is_best, best.remark) = (false, String::new());
            continue;
        }
        let Some(at) = table.columns.iter().position(|column| column.is_minor) else { return text };
        table.columns.remove(at);
        let cells = table.entries.iter_mut().map(|entry| &mut entry.cells);
        cells.filter(|cells| at < cells.len()).for_each(|cells| drop(cells.remove(at)));
    }
}

/// Names are aligned to the left and values to the right; remarks come last.
fn lines(table: &ReportTable) -> String {
    let titles = table.columns.iter().map(|column| column.title.as_str());
    let head = TableRow { name: table.of.clone(), ..TableRow::default() };
    let width = |text: &str| text.chars().count();
    let names = table.entries.iter().chain([&head]).map(|entry| width(&entry.name)).max();
    let names = names.unwrap_or(0);
    let widths: Vec<usize> = titles
        .clone()
        .enumerate()
        .map(|(at, title)| {
            let cells = table.entries.iter().filter_map(|entry| entry.cells.get(at));
            cells.map(|cell| width(&cell.text)).chain([width(title)]).max().unwrap_or(0)
        })
        .collect();
    // Remarks that do not fit go to a line of their own.
    let whole = names + widths.iter().map(|width| width + GAP).sum::<usize>();
    let mut out = String::new();
    let mut push = |name: &str, cells: &[&str], remark: &str| {
        let mut line = format!("{name:<names$}");
        for (cell, width) in cells.iter().zip(&widths) {
            line.push_str(&format!("{:GAP$}{cell:>width$}", ""));
        }
        let fits = whole + GAP + width(remark) <= COLUMNS;
        if fits && !remark.is_empty() {
            line.push_str(&format!("{:GAP$}{remark}", ""));
        }
        out.push_str(line.trim_end());
        out.push('\n');
        if !fits && !remark.is_empty() {
            out.push_str(&format!("  {remark}\n"));
        }
    };
    push(&head.name, &titles.collect::<Vec<_>>(), "");
    for entry in &table.entries {
        let cells: Vec<&str> = entry.cells.iter().map(|cell| cell.text.as_str()).collect();
        let remark =
            if entry.is_best { format!("<- {}", entry.remark) } else { entry.remark.clone() };
        push(&entry.name, &cells, &remark);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::{TableCell, TableColumn};

    fn entry(name: &str, cells: [&str; 2], remark: &str, is_best: bool) -> TableRow {
        let cells = cells.map(TableCell::new).to_vec();
        TableRow { name: name.into(), cells, remark: remark.into(), is_best }
    }

    fn report() -> RunReport {
        RunReport {
            disturbed: Some("Other programs use 1.1 of your 2 cores: close them.".into()),
            sentences: vec![
                Sentence::new("Use 'group'", "it acks 20,000 records a second. ".repeat(5)),
                Sentence::new("Sure", "5 times as fast."),
            ],
            table: ReportTable {
                of: "policy".into(),
                columns: vec![TableColumn::new("p99"), TableColumn::new("a power cut can take")],
                entries: vec![
                    entry("group", ["3.3 ms", "nothing"], "use this", true),
                    entry("interval:10ms", ["1.5 ms", "10 ms of records"], "loses too much", false),
                ],
                ..ReportTable::default()
            },
            next: vec![Sentence::new("To use it", "ringlog serve --flush group")],
            ..RunReport::default()
        }
    }

    #[test]
    fn the_answer_fits_a_terminal_and_its_disturbance_comes_first() {
        let text = render(&report());
        assert!(text.starts_with("Other programs"), "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= COLUMNS), "{text}");
        assert!(
            text.contains("group          3.3 ms               nothing  <- use this"),
            "{text}"
        );
    }

    #[test]
    fn a_long_command_fits_the_terminal_and_a_shell_reads_the_same_words() {
        let command = "ringlog-bench soak --shards 16 --partitions 128 --dir 'a --b c --d' \
                       --batch 256 --connections 16 --window 16 --flags=--io=direct";
        let next = vec![Sentence::new("Sustained", command)];
        let text = render(&RunReport { next, ..report() });
        assert!(text.lines().all(|line| line.chars().count() <= COLUMNS), "{text}");
        let shown = text.split_once("Sustained:").unwrap().1.replace("\\\n", "");
        assert_eq!(shlex::split(&shown), shlex::split(command), "{text}");
    }

    #[test]
    fn a_remark_that_does_not_fit_stands_below() {
        let mut report = report();
        report.table.entries[0].name = "a name as people give them to their builds".into();
        let text = render(&report);
        assert!(text.contains("\n  <- use this\n"), "{text}");
    }
}
