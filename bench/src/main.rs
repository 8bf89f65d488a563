//! The `ringlog-bench` binary. It parses the command line, runs the command, and ends with an exit
//! code: 0 if that succeeded, 1 if it failed, 2 if the command line was wrong, 3 if
//! `flush --check` found no policy within the limits.
//!
//! Some words have a fixed meaning in this crate. A *case* is one thing to measure, such as a flush
//! policy under a given load. It is measured in many short *turns*. A *block* has one turn of each
//! case that still needs some, in random order. A *row* has the figures of one turn.
//! `docs/measuring.md` explains the method.

#![deny(clippy::print_stdout, clippy::print_stderr)]

#[macro_use]
mod remark;

mod answer;
mod ceiling;
mod cli;
mod dice;
mod figures;
mod load;
mod machine;
mod micro;
mod output;
mod questions;
mod served;
mod stats;
mod sys;
mod text;
mod turns;
mod units;
mod work;

use std::process::ExitCode;

use clap::FromArgMatches;
use ringlog::io::signal;

use cli::{Cli, Command, command_line};
use questions::run::{One, one};
use questions::{
    ceiling as ceilings, compare, flush, hotcold, quick, ratios, report, run, selfcheck,
};
use work::task::Task;

/// Default duration of a single load, in seconds.
const SECONDS: f64 = 10.0;
/// Default duration of `soak`, in seconds. It shows whether a server stays as fast as it was.
const SOAK_SECONDS: f64 = 900.0;

fn main() -> ExitCode {
    // Everything that is compared keeps its connections open, so the limit of open files is raised.
    // If the kernel refuses, the old limit stays.
    let _ = signal::raise_nofile();
    let matches = cli::matches();
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let result = match cli.command {
        Command::Quick(flags) => quick::main(&flags),
        Command::Flush(flags) => match flush::main(&flags) {
            Ok(code) => return code,
            Err(why) => Err(why),
        },
        Command::Hotcold(flags) => hotcold::main(&flags),
        Command::Compare(flags) => compare::main(&flags),
        Command::Run(flags) => run::main(&flags),
        Command::Ratios(flags) => ratios::main(&flags),
        Command::Produce(flags) => single("produce", *flags, Task::Produce, SECONDS),
        Command::Fetch(flags) => single("fetch", *flags, Task::Fetch, SECONDS),
        Command::Endtoend(flags) => single("endtoend", *flags, Task::Endtoend, SECONDS),
        Command::Restart(flags) => single("restart", *flags, Task::Restart, SECONDS),
        Command::Soak(flags) => single("soak", *flags, Task::Produce, SOAK_SECONDS),
        Command::Ceiling(flags) => ceilings::main(&flags),
        Command::Selfcheck(flags) => selfcheck::main(&flags),
        Command::Report(flags) => report::main(&flags),
        Command::Lookup(flags) => micro::lookup::main(&flags),
        Command::Checksum(flags) => micro::checksum::main(&flags),
        Command::Receive(flags) => micro::receive::main(&flags),
        Command::Man => page(),
        Command::Serve(flags) => served::server::serve(*flags),
        Command::Loop(flags) => ceiling::tokio::serve(&flags),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            remark!("ringlog-bench: {why}");
            ExitCode::FAILURE
        }
    }
}

/// Runs one load from the command line, for `seconds` unless the user asks for another duration.
fn single<T: clap::Args>(
    name: &str,
    flags: One<T>,
    task: fn(T) -> Task,
    seconds: f64,
) -> Result<(), String> {
    let span = (flags.seconds.unwrap_or(seconds), flags.rounds);
    one(name, task(flags.task), span, (&flags.common, &flags.limits))
}

/// Prints the manual page, which is made from the definitions of the flags.
fn page() -> Result<(), String> {
    let mut text = Vec::new();
    let page = clap_mangen::Man::new(command_line());
    page.render(&mut text).map_err(|error| error.to_string())?;
    output::print(&String::from_utf8_lossy(&text))
}
