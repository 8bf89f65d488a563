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

use ringlog_engine::io::process::{nss, signal};
use ringlog_measure::{ceiling, drivers, load, machine, metrics, micro, server, stats, sys, text};

use cli::{Command, command_line};
use commands::single::run_single;
use commands::{compare, flush, hotcold, quick, run, selfcheck};
use harness::workload::Workload;

/// Runs the command line. The exit code is 0 for success, 1 for a failure, 2 for a wrong command
/// line, and 3 if `--check` has found a missed limit or a regression.
pub fn main() -> ExitCode {
    if std::env::args_os().next().is_some_and(|name| name == server::program::AS_RINGLOG) {
        return ringlog::cli::main();
    }
    nss::use_built_in_sources();
    // All cases keep their connections open, so the limit of open files is raised if possible.
    let _ = signal::raise_nofile();
    let (command, sweep) = cli::parse();
    let done = |()| ExitCode::SUCCESS;
    let result = match command {
        Command::Quick(flags) => quick::main(&flags, &sweep),
        Command::Flush(flags) => flush::main(&flags, &sweep),
        Command::Hotcold(flags) => hotcold::main(&flags, &sweep),
        Command::Compare(flags) => compare::main(&flags, &sweep),
        Command::Run(flags) => run::main(&flags, &sweep),
        Command::Produce(flags) => run_single("produce", &flags, &sweep, Workload::Produce),
        Command::Fetch(flags) => run_single("fetch", &flags, &sweep, Workload::Fetch),
        Command::Endtoend(flags) => run_single("endtoend", &flags, &sweep, Workload::Endtoend),
        Command::Restart(flags) => run_single("restart", &flags, &sweep, Workload::Restart),
        Command::Soak(flags) => commands::soak::main(&flags, &sweep),
        Command::Ceiling(flags) => commands::ceiling::main(&flags, &sweep),
        Command::Selfcheck(flags) => selfcheck::main(&flags, &sweep),
        Command::Report(flags) => commands::report::main(&flags),
        Command::Validation(flags) => commands::validation::main(&flags).map(done),
        Command::Receive(flags) => commands::receive::main(&flags).map(done),
        Command::Man => page().map(done),
        Command::Serve(flags) => commands::serve::main(*flags).map(done),
        Command::Loop(flags) => ceiling::tokio::serve(&flags).map(done),
    };
    result.unwrap_or_else(|why| {
        note!("ringlog-bench: {why}");
        ExitCode::FAILURE
    })
}

/// Prints the manual page, which is made from the definitions of the flags.
fn page() -> Result<(), String> {
    let mut text = Vec::new();
    let page = clap_mangen::Man::new(command_line());
    page.render(&mut text).map_err(|error| error.to_string())?;
    output::print(&String::from_utf8_lossy(&text))
}
