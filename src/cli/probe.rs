//! `ringlog probe`: prints what the kernel and a directory's file system support, as detected by
//! [`crate::io::probe`].

use std::path::{Path, PathBuf};

use clap::Args;

use super::Failure;
use super::output::print_line;
use crate::io::probe::{ProbeReport, render};

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog probe
  ringlog probe --dir /var/lib/ringlog
  ringlog probe --dir /mnt/a/ringlog --dir /mnt/b/ringlog
  ringlog probe --dir d --json

With --dir it writes a temporary file there, and leaves nothing behind.")]
pub struct ProbeArgs {
    /// Probe this directory: a data directory, or its existing parent. Repeat the flag for more.
    #[arg(long, value_name = "D")]
    dir: Vec<PathBuf>,
    /// Print JSON, one line for each directory.
    #[arg(long)]
    json: bool,
}

pub fn run(args: &ProbeArgs) -> Result<(), Failure> {
    if args.dir.is_empty() {
        return show(args, &probe(None)?);
    }
    let reports: Vec<ProbeReport> =
        args.dir.iter().map(|dir| probe(Some(dir))).collect::<Result<_, _>>()?;
    for (at, report) in reports.iter().enumerate() {
        if at > 0 && !args.json {
            print_line("")?;
        }
        show(args, report)?;
    }
    Ok(())
}

fn probe(dir: Option<&Path>) -> Result<ProbeReport, Failure> {
    ProbeReport::probe(dir).map_err(|error| {
        let dir = dir.unwrap_or_else(|| ".".as_ref());
        Failure(format!("{}: {error}; it must be a directory that you can write to", dir.display()))
    })
}

fn show(args: &ProbeArgs, report: &ProbeReport) -> Result<(), Failure> {
    let text = if args.json { serde_json::to_string(report)? } else { render::render(report) };
    print_line(text.trim_end())
}
