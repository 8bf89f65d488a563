//! Formats tables and numbers.
//!
//! Table rows never wrap: a name split over two lines can't be copied or found by `grep`.

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, ContentArrangement, Table};

use crate::text::wrap;

/// An empty table for numbers: the first column is left-aligned, all others are right-aligned.
pub fn table(header: &[&str]) -> Table {
    let mut table = left_table(header);
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

/// An empty table for text: all columns are left-aligned.
pub fn left_table(header: &[&str]) -> Table {
    let mut table = Table::new();
    table.load_style(NOTHING);
    table.set_content_arrangement(ContentArrangement::Disabled);
    table.set_header(header.to_vec());
    table.discover_columns();
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    table
}

/// Renders a table without trailing spaces.
pub fn lines(table: &Table) -> String {
    let lines: Vec<String> = table.lines().map(|line| line.trim_end().to_owned()).collect();
    lines.join("\n")
}

/// Escapes a text that a client or a store has chosen, which could inject terminal commands.
pub fn escaped(text: &str) -> String {
    text.escape_debug().to_string()
}

/// Formats a byte count with SI prefixes: `12.3 MB`.
pub fn bytes(count: u64) -> String {
    const UNITS: [&str; 4] = ["kB", "MB", "GB", "TB"];
    if count < 1000 {
        return format!("{count} B");
    }
    let mut scaled = count as f64 / 1000.0;
    let mut unit = 0;
    while scaled >= 999.95 && unit + 1 < UNITS.len() {
        scaled /= 1000.0;
        unit += 1;
    }
    format!("{scaled:.1} {}", UNITS[unit])
}

/// Formats sorted numbers as ranges: `0-3, 7`.
pub fn ranges(numbers: &[u32]) -> String {
    let runs = numbers.chunk_by(|a, b| a.checked_add(1) == Some(*b));
    let shown = runs.map(|run| match run {
        [first, last] => format!("{first}, {last}"),
        [first, .., last] => format!("{first}-{last}"),
        run => run.iter().map(u32::to_string).collect(),
    });
    shown.collect::<Vec<_>>().join(", ")
}

/// Formats a ratio with two decimals, or none if it is 100 or more.
pub fn ratio(part: u64, whole: u64) -> String {
    let quotient = part as f64 / whole as f64;
    if quotient >= 100.0 { format!("{quotient:.0}") } else { format!("{quotient:.2}") }
}

/// Formats a labelled paragraph, wrapped to 80 columns. Empty text yields no line.
pub fn paragraph(name: &str, text: &str) -> String {
    match text {
        "" => String::new(),
        text => wrap(text, 80, &format!("  {name:8}"), &" ".repeat(10)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_in_a_row_are_one_range() {
        for (numbers, text) in [
            (&[][..], ""),
            (&[4], "4"),
            (&[0, 1], "0, 1"),
            (&[0, 1, 2, 7, 9, 10, 11, u32::MAX], "0-2, 7, 9-11, 4294967295"),
        ] {
            assert_eq!(ranges(numbers), text);
        }
    }

    #[test]
    fn bytes_in_the_unit_that_fits() {
        for (count, shown) in [
            (0, "0 B"),
            (999, "999 B"),
            (1000, "1.0 kB"),
            (999_949, "999.9 kB"),
            (999_950, "1.0 MB"),
            (12_345_678, "12.3 MB"),
            (u64::MAX, "18446744.1 TB"),
        ] {
            assert_eq!(bytes(count), shown);
        }
    }

    #[test]
    fn a_row_is_one_line_with_its_names_whole() {
        let (name, value) = ("a long name-".repeat(20), "1".repeat(70));
        let mut table = table(&["name", "value"]);
        table.add_row([&name, &value]);
        assert_eq!(lines(&table).lines().nth(1), Some(&*format!("{name}  {value}")));
    }

    #[test]
    fn quotients() {
        assert_eq!((ratio(7, 2), ratio(1000, 3)), ("3.50".to_owned(), "333".to_owned()));
    }
}
