//! Renders a report: for the terminal, as JSON, as an HTML page, and into a result directory.

pub mod html;
mod readme;
pub mod result_dir;
pub mod summary;
pub mod terminal;
pub mod verbose;

use std::io::{self, Write};
use std::path::PathBuf;

use crate::report::RunReport;
use crate::trials::Trial;
use summary::RunSummary;

#[derive(Clone, Debug, Default)]
pub struct OutputOptions {
    pub json: bool,
    /// Show every case, every comparison and the environment below the report.
    pub verbose: bool,
    /// The result directory.
    pub out: Option<PathBuf>,
}

impl OutputOptions {
    /// The last line on the terminal, which names the flags for more output.
    fn more(&self) -> String {
        let charts = match &self.out {
            Some(out) => out.join(result_dir::PAGE).display().to_string(),
            None => "--out DIR".to_string(),
        };
        format!("Every trial: --verbose. Charts: {charts}. For programs: --json.\n")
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
    report: &RunReport,
    trials: &[Trial],
    options: &OutputOptions,
) -> Result<(), String> {
    let screen = terminal::render(report);
    let text = match options.verbose {
        true => format!("{screen}\n{}", verbose::render(summary, trials)),
        false => format!("{screen}{}", options.more()),
    };
    match options.json {
        true => print(&result_dir::json(summary, trials)?)?,
        false => print(&text)?,
    }
    match &options.out {
        // An interrupted run is not finalized. Its trials are already saved, so a later run can
        // resume it.
        Some(out) if !summary.interrupted => {
            let run = result_dir::CompleteRun { summary, report, trials };
            run.write(out).map_err(|error| format!("{}: {error}", out.display()))
        }
        _ => Ok(()),
    }
}
