//! `ringlog man`: generates manual pages from the flag definitions.

use std::path::PathBuf;

use clap::Args;
use clap_mangen::Man;

use super::args::directory;
use super::output::print;
use super::{Failure, command_line};

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog man | man -l -
  ringlog man --dir ~/.local/share/man/man1

Without --dir only the page of ringlog itself is printed.")]
pub struct ManArgs {
    /// Write ringlog.1, and a page for each command, to this directory.
    #[arg(long, value_name = "D", value_parser = directory)]
    dir: Option<PathBuf>,
}

pub fn run(args: &ManArgs) -> Result<(), Failure> {
    if let Some(dir) = &args.dir {
        return Ok(clap_mangen::generate_to(command_line(), dir)?);
    }
    let mut page = Vec::new();
    Man::new(command_line()).render(&mut page)?;
    print(&page)
}
