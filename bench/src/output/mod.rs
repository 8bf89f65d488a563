//! Renders a report: for the terminal, as JSON, as an HTML page, and into a result directory.

pub mod html;
mod readme;
pub mod result_dir;
pub mod summary;
pub mod terminal;
pub mod verbose;

use std::io::{self, Write};
use std::path::PathBuf;

use crate::text::at_path;
use crate::trials::{Trial, can_continue};
use serde::Serialize;
use summary::RunSummary;

#[derive(Clone, Debug, Default)]
pub struct OutputOptions {
    pub json: bool,
    pub verbose: bool,
    pub out: Option<PathBuf>,
}

impl OutputOptions {
    /// The last line on the terminal, which names the flags for more output.
    fn more(&self) -> String {
        let charts = match &self.out {
            Some(out) => out.join(result_dir::PAGE).display().to_string(),
            None => "--out DIR".to_string(),
        };
        format!("Every trial: --verbose. Charts: {charts}. For programs: --json.")
    }
}

/// Prints to standard output. It is no error if the reader stops early, as `head` does.
pub fn print(text: &str) -> Result<(), String> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(format!("standard output: {error}"))
        }
        _ => Ok(()),
    }
}

/// Prints a result, and writes it to a directory if the user asked for one.
pub fn print_result(
    summary: &RunSummary,
    trials: &[Trial],
    options: &OutputOptions,
) -> Result<(), String> {
    let is_final = !(summary.interrupted && can_continue(trials));
    let screen = terminal::render(&summary.verdict);
    print(&match options {
        OutputOptions { json: true, .. } => result_dir::json(summary, trials)?,
        OutputOptions { verbose: true, .. } => screen + "\n" + &verbose::render(summary, trials),
        _ => screen,
    })?;
    // Standard output has only the answer, so that it can go into a document as it is.
    if !is_final && options.out.is_some() {
        note!("The same command continues this run.");
    } else if !options.json && !options.verbose {
        note!("{}", options.more());
    }
    let Some(out) = options.out.as_ref().filter(|_| is_final) else { return Ok(()) };
    result_dir::finalize(out, summary, trials).map_err(at_path(out))
}

pub fn to_json(value: &impl Serialize) -> Result<String, String> {
    serde_json::to_string_pretty(value).map(|text| text + "\n").map_err(|error| error.to_string())
}

/// Prints `value` as JSON, or else as the text from `render`.
pub fn print_either<T: Serialize>(
    json: bool,
    value: &T,
    render: impl FnOnce(&T) -> String,
) -> Result<(), String> {
    print(&if json { to_json(value)? } else { render(value) })
}
