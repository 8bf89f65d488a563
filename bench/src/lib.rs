//! The `ringlog-bench` program. It is a library so that cargo compiles it while it still generates
//! the code of `ringlog`; a binary would wait for that. The library is no API.
//!
//! A *case* is a named workload, such as a flush policy under a given load. It is measured in many
//! short *trials*. A *block* has one trial of each case that still needs one, in random order. A
//! *row* holds the metrics of one trial. `docs/measuring.md` explains the method.
//!
//! A run goes from `commands` to `trials` (which case runs next), `harness` (setup and limits),
//! `drivers` or `ceiling` (one trial) and `load` (the clients). `stats` compares the rows, `report`
//! states the result, and `output` renders it.
//!
//! This crate is compiled without optimisation. Code whose speed shows in a result belongs into
//! `ringlog-measure`, behind a function that is not generic.

#![deny(clippy::print_stdout, clippy::print_stderr)]

#[macro_use]
extern crate ringlog_measure;

mod cli;
mod commands;
mod harness;
mod output;
mod report;
mod trials;
mod units;

use std::process::ExitCode;

use clap::FromArgMatches;
use ringlog_engine::io::process::signal;
use ringlog_measure::{ceiling, drivers, load, machine, metrics, micro, server, stats, sys, text};

use cli::{BenchCli, Command, command_line};
use commands::run::{self, run_single};
use commands::{compare, flush, hotcold, quick, selfcheck};
use harness::workload::Workload;

/// Runs the command line. The exit code is 0 for success, 1 for a failure, 2 for a wrong command
/// line, and 3 if `flush --check` found no policy within the limits.
pub fn main() -> ExitCode {
    if std::env::args_os().next().is_some_and(|name| name == server::program::AS_RINGLOG) {
        return ringlog::cli::main();
    }
    // All cases keep their connections open, so the limit of open files is raised if possible.
    let _ = signal::raise_nofile();
    let matches = cli::matches();
    let cli = BenchCli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let result = match cli.command {
        Command::Quick(flags) => quick::main(&flags),
        Command::Flush(flags) => match flush::main(&flags) {
            Ok(code) => return code,
            Err(why) => Err(why),
        },
        Command::Hotcold(flags) => hotcold::main(&flags.set, &flags.reads),
        Command::Compare(flags) => compare::main(&flags),
        Command::Run(flags) => run::main(&flags),
        Command::Produce(flags) => run_single("produce", &flags, Workload::Produce),
        Command::Fetch(flags) => run_single("fetch", &flags, Workload::Fetch),
        Command::Endtoend(flags) => run_single("endtoend", &flags, Workload::Endtoend),
        Command::Restart(flags) => run_single("restart", &flags, Workload::Restart),
        Command::Soak(flags) => commands::soak::main(&flags),
        Command::Ceiling(flags) => commands::ceiling::main(&flags),
        Command::Selfcheck(flags) => selfcheck::main(&flags),
        Command::Report(flags) => commands::report::main(&flags),
        Command::Validation(flags) => commands::validation::main(&flags),
        Command::Receive(flags) => commands::receive::main(&flags),
        Command::Man => page(),
        Command::Serve(flags) => commands::serve::main(*flags),
        Command::Loop(flags) => ceiling::tokio::serve(&flags),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            note!("ringlog-bench: {why}");
            ExitCode::FAILURE
        }
    }
}

/// Prints the manual page, which is made from the definitions of the flags.
fn page() -> Result<(), String> {
    let mut text = Vec::new();
    let page = clap_mangen::Man::new(command_line());
    page.render(&mut text).map_err(|error| error.to_string())?;
    output::print(&String::from_utf8_lossy(&text))
}
