//! The command line of `ringlog`. Each subcommand has its own file or folder. They share
//! `usage` and `args` (parsers), `connection` (the server), `output` and `interrupt` (signals).
//!
//! Exit codes: 0 for success, 1 for a failure, 2 for bad usage.

#![deny(clippy::print_stdout, clippy::print_stderr)]

mod args;
mod connection;
pub mod help;
mod interrupt;
pub(crate) mod output;
mod tips;
pub mod usage;

mod access;
mod compact;
mod completions;
mod consume;
mod cuts;
mod dirs;
mod dump;
mod explore;
mod groups;
mod index_rebuild;
mod man;
mod offsets;
mod probe;
pub(crate) mod produce;
mod remote;
mod repair;
mod serve;
mod stats;
mod top;
mod topic;
mod verify;

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

pub use connection::security::SecurityArgs;

/// A thread-per-core log server on io_uring that writes Kafka's log format.
#[derive(Parser, Debug)]
#[command(name = "ringlog", version, max_term_width = 80)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Run the server until it gets SIGTERM or SIGINT.
    Serve(Box<serve::ServeArgs>),
    /// Create, list, describe, alter and delete topics.
    Topic(topic::TopicArgs),
    /// Send the lines of a file or of standard input as records.
    Produce(Box<produce::ProduceArgs>),
    /// Print records, up to the end of the log or as they arrive.
    Consume(Box<consume::ConsumeArgs>),
    /// Look up an offset by time, or the start or end of the log.
    Offsets(offsets::OffsetsArgs),
    /// Show consumer groups: their members, offsets and lag.
    Groups(groups::GroupsArgs),
    /// Add, remove and list the users that log in with a password.
    User(access::user::UserArgs),
    /// Grant, revoke and list access to topics, groups and the server.
    Acl(access::acl::AclArgs),
    /// Show the state of tiered storage, check a bucket, or restore from it.
    Remote(remote::RemoteArgs),
    /// Print the server's counters, and the latency of each stage of a request.
    Stats(stats::StatsArgs),
    /// Show live rates, latencies and lag of the server.
    Top(top::TopArgs),
    /// Print the contents of log files, as kafka-dump-log does.
    Dump(dump::DumpArgs),
    /// Show a partition's segments and indexes, and trace a lookup.
    Explore(explore::ExploreArgs),
    /// Check a data directory or a partition for corruption.
    Verify(verify::VerifyArgs),
    /// Repair damaged records, from the bucket or by leaving a gap.
    Repair(repair::RepairArgs),
    /// Move partitions between data directories, or remove a directory.
    Dirs(dirs::DirsArgs),
    /// Show what compacting a partition would free, and why a record is kept.
    Compact(compact::CompactArgs),
    /// Rebuild the indexes of a partition from its log. The server must be stopped.
    IndexRebuild(index_rebuild::IndexRebuildArgs),
    /// List or remove the data that recovery truncated from logs.
    Cuts(cuts::CutsArgs),
    /// Show what the kernel and file system support, and what ringlog will use.
    Probe(probe::ProbeArgs),
    /// Print a completion script for a shell.
    Completions(completions::CompletionsArgs),
    /// Print the manual page.
    Man(man::ManArgs),
}

/// The S3 client logs each of its retries as information.
const DEFAULT_LOG_FILTER: &str = "info,object_store=warn";

/// The headings of `--help`, and the commands under each.
const GROUPS: &[help::Group] = &[
    ("Serve", &["serve", "probe"]),
    ("Topics and records", &["topic", "produce", "consume", "offsets", "groups"]),
    ("Monitor a server", &["top", "stats"]),
    ("Users and access", &["user", "acl"]),
    ("Tiered storage", &["remote"]),
    (
        "Inspect files (no server needed)",
        &["verify", "explore", "dump", "compact", "cuts", "index-rebuild"],
    ),
    ("Drives (with the server stopped)", &["repair", "dirs"]),
    ("Shell integration", &["completions", "man"]),
];

/// The command-line definition shared by parsing, help, completions and manual pages.
fn command_line() -> clap::Command {
    help::grouped(Cli::command(), GROUPS).mut_subcommand("serve", serve::arrange)
}

/// The error message of a failed command: what happened, to what, and what to do.
#[derive(Debug)]
pub struct Failure(pub String);

impl Failure {
    /// A failure without a message, for a command that has already printed what went wrong.
    pub fn told() -> Failure {
        Failure(String::new())
    }
}

impl<E: std::fmt::Display> From<E> for Failure {
    fn from(error: E) -> Self {
        Failure(error.to_string())
    }
}

/// Parses the arguments, runs the command and returns its exit code.
pub fn main() -> ExitCode {
    crate::io::process::nss::use_built_in_sources();
    let matches = usage::parse(command_line(), tips::TIPS);
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    log_to_stderr();
    if !matches!(cli.command, Command::Man(_)) {
        crate::io::process::owner::keep_new_files_private();
    }
    let done = match cli.command {
        Command::Serve(args) => args.run(),
        Command::Topic(args) => topic::run(&args),
        Command::Produce(args) => produce::run(&args),
        Command::Consume(args) => consume::run(&args),
        Command::Offsets(args) => offsets::run(&args),
        Command::Groups(args) => groups::run(&args),
        Command::User(args) => access::user::run(&args),
        Command::Acl(args) => access::acl::run(&args),
        Command::Remote(args) => remote::run(&args),
        Command::Stats(args) => stats::run(&args),
        Command::Top(args) => top::run(&args),
        Command::Dump(args) => dump::run(&args),
        Command::Explore(args) => explore::run(&args),
        Command::Verify(args) => verify::run(&args),
        Command::Repair(args) => repair::run(&args),
        Command::Dirs(args) => dirs::run(&args),
        Command::Compact(args) => compact::run(&args),
        Command::IndexRebuild(args) => index_rebuild::run(&args),
        Command::Cuts(args) => cuts::run(&args),
        Command::Probe(args) => probe::run(&args),
        Command::Completions(args) => completions::run(&args),
        Command::Man(args) => man::run(&args),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(Failure(message)) => {
            if !message.is_empty() {
                output::eprint_line(&format!("ringlog: {message}"));
            }
            interrupt::reraise();
            ExitCode::FAILURE
        }
    }
}

/// Logs to standard error. `RINGLOG_LOG` sets the level, globally or per module. A terminal gets
/// colours unless `NO_COLOR` is set (<https://no-color.org>).
fn log_to_stderr() {
    use tracing_subscriber::EnvFilter;
    // A module has the name under which `ringlog` exports it, whichever crate defines it.
    let both =
        |asked: String| format!("{asked},{}", asked.replace("ringlog::", "ringlog_engine::"));
    let filter = std::env::var("RINGLOG_LOG").ok().and_then(|it| EnvFilter::try_new(both(it)).ok());
    let filter = filter.unwrap_or_else(|| EnvFilter::new(DEFAULT_LOG_FILTER));
    let wants_none = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    let ansi = !wants_none && std::io::IsTerminal::is_terminal(&std::io::stderr());
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(crate::server::log_queue::install())
        .with_ansi(ansi)
        .with_target(false)
        .log_internal_errors(false) // printing them panics when standard error is closed
        .init();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_lists_every_command_once() {
        let mut listed: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        listed.sort_unstable();
        let command = Cli::command();
        let mut known: Vec<&str> = command.get_subcommands().map(clap::Command::get_name).collect();
        known.sort_unstable();
        assert_eq!(listed, known);
    }
}
