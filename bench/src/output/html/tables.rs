//! The HTML tables: the report's table, bar charts, and every trial. Bar charts are tables so that
//! screen readers can read them.

use std::fmt::Write as _;

use super::TrialTable;
use super::labels::{REGULAR, width};
use super::text::{escape, keep_units, prose};
use crate::report::{Bar, BarChart, ReportTable, TableCell, TableRow};

/// Longer words may break, because they would push the values off a narrow screen.
const WORD_MAX: usize = 18;

/// The report's table, with the recommended row marked.
pub fn entries(table: &ReportTable) -> String {
    let mut html = String::new();
    let longest = table.entries.iter().map(|entry| em(&entry.name)).fold(0.0, f64::max);
    let space = longest.clamp(3.0, 14.0) + 1.0;
    let _ = write!(
        html,
        "<div class=\"scroll-x\">\n<table class=\"entries\" style=\"--name: {space:.1}em\">\n\
         <thead><tr><th scope=\"col\">{}</th>",
        escape(&table.of)
    );
    for column in &table.columns {
        let class = if column.is_minor { " class=\"minor\"" } else { "" };
        let _ = write!(html, "<th scope=\"col\"{class}>{}</th>", in_two_lines(&column.title));
    }
    html.push_str("</tr></thead>\n<tbody>\n");
    for entry in &table.entries {
        row(&mut html, table, entry);
    }
    html.push_str("</tbody>\n</table>\n</div>\n");
    html
}

fn row(html: &mut String, table: &ReportTable, entry: &TableRow) {
    let class = if entry.is_best { " class=\"best\"" } else { "" };
    let (name, remark) = (breakable(&entry.name), prose(&entry.remark));
    let _ = write!(
        html,
        "<tr{class}><th scope=\"row\"><div><b>{name}</b> <span>{remark}</span></div></th>"
    );
    let missing = TableCell::default();
    for (at, column) in table.columns.iter().enumerate() {
        let value = entry.cells.get(at).unwrap_or(&missing);
        let class = match (column.is_minor, value.fails) {
            (true, true) => " class=\"minor fails\"",
            (true, false) => " class=\"minor\"",
            (false, true) => " class=\"fails\"",
            (false, false) => "",
        };
        let text = if value.text.is_empty() { "-" } else { &value.text };
        let _ = write!(html, "<td{class}>{}</td>", breakable(text));
    }
    html.push_str("</tr>\n");
}

/// Draws horizontal bars with their labels. The longest bar leaves space for the longest label.
pub fn bars(bars: &BarChart) -> String {
    let longest = |text: fn(&Bar) -> &str| {
        let weight = |bar: &Bar| if bar.is_best { 1.0 } else { REGULAR };
        bars.bars.iter().map(|bar| em(text(bar)) * weight(bar)).fold(0.0, f64::max)
    };
    let name = longest(|bar| &bar.name).clamp(3.0, 10.0) + 1.0;
    let space = longest(|bar| &bar.text).clamp(2.0, 10.0) + 0.8;
    let values = bars.bars.iter().map(|bar| bar.value).filter(|value| value.is_finite());
    let greatest = values.fold(0.0, f64::max);
    let mut html = format!(
        "<table class=\"bars\" style=\"--name: {name:.1}em; --room: {space:.1}em\">\n\
         <thead><tr><th scope=\"col\">{}</th><th scope=\"col\">{}</th></tr></thead>\n<tbody>\n",
        escape(&bars.of),
        escape(&bars.unit)
    );
    for bar in &bars.bars {
        // An infinite value fills the row, a missing or negative one draws nothing.
        let part = match bar.value {
            value if value == f64::INFINITY => 1.0,
            value if value > 0.0 => value / greatest,
            _ => 0.0,
        };
        let class = if bar.is_best { " class=\"best\"" } else { "" };
        let _ = write!(html, "<tr{class}><th scope=\"row\">{}</th><td>", breakable(&bar.name));
        if part > 0.0 {
            let open = if bar.is_open { " open" } else { "" };
            let bound = if bar.is_bound { " bound" } else { "" };
            let _ = write!(html, "<i class=\"bar{open}{bound}\" style=\"--part: {part:.3}\"></i>");
        }
        let _ = writeln!(html, "{}</td></tr>", breakable(&bar.text));
    }
    html.push_str("</tbody>\n</table>\n");
    html
}

/// The table of all measurements. The page's script sorts it.
pub fn measurements(all: &TrialTable) -> String {
    let mut html = String::from(
        "<div class=\"scroll\" tabindex=\"0\" role=\"region\" aria-label=\"Every measurement\">\n\
         <table id=\"rows\">\n<thead><tr>",
    );
    let is_number = |cell: &String| cell.trim_start_matches(['+', '-']).starts_with(is_digit);
    let classes: Vec<&str> = (all.heads.iter().enumerate())
        .map(|(at, head)| {
            let has_numbers = all.rows.iter().filter_map(|row| row.get(at)).any(is_number);
            match (head.is_minor, has_numbers) {
                (true, true) => " class=\"minor\"",
                (true, false) => " class=\"minor words\"",
                (false, true) => "",
                (false, false) => " class=\"words\"",
            }
        })
        .collect();
    for (head, class) in all.heads.iter().zip(&classes) {
        let _ = write!(html, "<th scope=\"col\"{class}>{}</th>", escape(&head.title));
    }
    html.push_str("</tr></thead>\n<tbody>\n");
    for row in &all.rows {
        html.push_str("<tr>");
        for (at, class) in classes.iter().enumerate() {
            let cell = row.get(at).map_or("", |cell| cell);
            let _ = write!(html, "<td{class}>{}</td>", breakable(cell));
        }
        html.push_str("</tr>\n");
    }
    html.push_str("</tbody>\n</table>\n</div>\n");
    html
}

fn is_digit(letter: char) -> bool {
    letter.is_ascii_digit()
}

/// Estimates the width of a text in the CSS unit `em`.
fn em(text: &str) -> f64 {
    width(text, 1.0)
}

/// Breaks a column's title near its middle, to keep the column narrow.
fn in_two_lines(title: &str) -> String {
    let middle = title.len() / 2;
    let blanks = title.match_indices(' ').map(|(at, _)| at);
    let lines = match blanks.min_by_key(|at| at.abs_diff(middle)) {
        Some(at) => vec![&title[..at], &title[at + 1..]],
        None => vec![title],
    };
    // Only long lines may break again on a narrow screen.
    let line = |line: &str| {
        if line.len() <= WORD_MAX { escape(&line.replace(' ', "\u{a0}")) } else { breakable(line) }
    };
    lines.into_iter().map(line).collect::<Vec<String>>().join("<br>")
}

/// Allows line breaks after a colon on a narrow screen, and anywhere in a very long word.
fn breakable(text: &str) -> String {
    let mut html = String::new();
    let text = keep_units(text);
    for (at, word) in text.split(' ').enumerate() {
        if at > 0 {
            html.push(' ');
        }
        let letters: Vec<char> = word.chars().collect();
        if letters.len() <= WORD_MAX {
            html.push_str(&escape(word).replace(':', ":<wbr class=\"tight\">"));
            continue;
        }
        for part in letters.chunks(WORD_MAX / 2) {
            html.push_str(&escape(&part.iter().collect::<String>()));
            html.push_str("<wbr>");
        }
    }
    html
}
