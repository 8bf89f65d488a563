//! `ringlog man`: generates manual pages from the flag definitions.

use std::path::{Path, PathBuf};

use clap::{Args, Command};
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
    let Some(dir) = &args.dir else { return print(render(&Man::new(command_line()))?.as_bytes()) };
    let mut command = command_line().disable_help_subcommand(true);
    command.build();
    write_pages(&command, dir)
}

fn write_pages(command: &Command, dir: &Path) -> Result<(), Failure> {
    let page = Man::new(command.clone());
    let path = dir.join(page.get_filename());
    std::fs::write(&path, render(&page)?)
        .map_err(|error| format!("{}: {error}", path.display()))?;
    command.get_subcommands().try_for_each(|inner| write_pages(inner, dir))
}

/// Renders a page in which roff does not wrap the indented lines, which are examples and tables.
fn render(page: &Man) -> Result<String, Failure> {
    let mut roff = Vec::new();
    page.render(&mut roff)?;
    let roff = String::from_utf8(roff)?;
    let (lines, is_indented) = (Vec::from_iter(roff.lines()), |line: &str| line.starts_with("  "));
    let blocks = lines.chunk_by(|a, b| is_indented(a) == is_indented(b)).map(|block| {
        let text = block.join("\n");
        if is_indented(&text) { format!(".nf\n{text}\n.fi\n") } else { text + "\n" }
    });
    Ok(blocks.collect())
}
