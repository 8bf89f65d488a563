//! Renders a report: for the terminal, as JSON, as an HTML page, and into a result directory.

pub mod folder;
pub mod head;
pub mod page;
mod readme;
pub mod screen;
pub mod verbose;

use std::io::{self, Write};
use std::path::PathBuf;

use crate::answer::Answer;
use crate::turns::Turn;
use head::Head;

#[derive(Clone, Debug, Default)]
pub struct Wishes {
    pub json: bool,
    /// Show every case, every comparison and the environment below the report.
    pub verbose: bool,
    /// The result directory.
    pub out: Option<PathBuf>,
}

impl Wishes {
    /// The last line on the terminal, which names the flags for more output.
    fn more(&self) -> String {
        let pictures = match &self.out {
            Some(out) => out.join(folder::PAGE).display().to_string(),
            None => "--out DIR".to_string(),
        };
        format!("Every trial: --verbose. Charts: {pictures}. For programs: --json.\n")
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
pub fn tell(head: &Head, answer: &Answer, turns: &[Turn], wishes: &Wishes) -> Result<(), String> {
    let screen = screen::render(answer);
    let text = match wishes.verbose {
        true => format!("{screen}\n{}", verbose::render(head, turns)),
        false => format!("{screen}{}", wishes.more()),
    };
    match wishes.json {
        true => print(&folder::json(head, turns)?)?,
        false => print(&text)?,
    }
    match &wishes.out {
        // An interrupted run is not finalized. Its trials are already saved, so a later run can
        // resume it.
        Some(out) if !head.interrupted => {
            let kept = folder::Kept { head, answer, turns };
            kept.write(out).map_err(|error| format!("{}: {error}", out.display()))
        }
        _ => Ok(()),
    }
}
