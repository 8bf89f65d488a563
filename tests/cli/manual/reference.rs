//! Generates the page of the server's flags from their help texts.

use clap::{Arg, CommandFactory};
use ringlog::cli::Cli;

const INTRODUCTION: &str = "\
# The flags of `ringlog serve`

This page is generated from `ringlog serve --help`. Each flag can also be given as an environment
variable, such as `RINGLOG_DATA_DIR` for `--data-dir`, or as a line `data-dir = ...` of the
[settings file](../operating.md#settings). Sizes and times have units, as in `64MiB` and `10s`.
All other commands explain their flags by `--help`.
";

/// Makes a help text fit for a cell of a table.
fn cell(help: &impl ToString) -> String {
    let text = help.to_string().replace('|', "\\|").replace('<', "&lt;").replace('\n', " ");
    match text.split_once(" [default: ") {
        Some((what, default)) => format!("{what}. Default: {}.", default.trim_end_matches(']')),
        None => format!("{}.", text.trim_end_matches('.')),
    }
}

fn row(flag: &Arg) -> String {
    let value = flag.get_value_names().filter(|_| flag.get_action().takes_values());
    let value = value.map_or(String::new(), |names| format!(" {}", names[0]));
    let mut meaning = cell(flag.get_help().expect("every flag has a help text"));
    for choice in flag.get_possible_values().iter().filter(|choice| !choice.is_hide_set()) {
        if let Some(help) = choice.get_help() {
            meaning += &format!("<br>`{}`: {}", choice.get_name(), cell(help));
        }
    }
    format!("| `--{}{value}` | {meaning} |\n", flag.get_long().unwrap())
}

#[test]
fn the_page_of_flags_is_current() {
    let command = Cli::command();
    let flags = command.find_subcommand("serve").unwrap().get_arguments();
    let mut sections: Vec<(&str, String)> = Vec::new();
    for flag in flags.filter(|flag| !flag.is_hide_set()) {
        let heading = flag.get_help_heading().unwrap_or("The settings file");
        match sections.iter_mut().find(|(other, _)| *other == heading) {
            Some((_, rows)) => *rows += &row(flag),
            None => sections.push((heading, row(flag))),
        }
    }
    let mut page = INTRODUCTION.to_string();
    for (heading, rows) in sections {
        page += &format!("\n## {heading}\n\n| Flag | Meaning |\n|---|---|\n{rows}");
    }
    let path = "docs/reference/flags.md";
    if std::env::var_os("RINGLOG_WRITE_REFERENCE").is_some() {
        std::fs::write(super::root().join(path), &page).unwrap();
    }
    assert!(super::read(path) == page, "{path} is old: repeat this with RINGLOG_WRITE_REFERENCE=1");
}
