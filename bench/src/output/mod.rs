//! Shows an answer to people and programs: on the terminal, as JSON, as a page, and in a folder
//! that keeps it.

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

/// The forms in which the user wants a result.
#[derive(Clone, Debug, Default)]
pub struct Wishes {
    pub json: bool,
    /// Show every case, every comparison and the environment below the answer.
    pub verbose: bool,
    /// The new folder in which the whole result is kept.
    pub out: Option<PathBuf>,
}

impl Wishes {
    /// The last line on the terminal, which says how to see the rest of the result.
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

/// Prints a result, and writes it to a folder if the user asked for one.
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
        // A run that a signal has cut short is not completed here. Its turns are in the folder
        // already, so a later run can continue it.
        Some(out) if !head.interrupted => {
            let kept = folder::Kept { head, answer, turns };
            kept.write(out).map_err(|error| format!("{}: {error}", out.display()))
        }
        _ => Ok(()),
    }
}
