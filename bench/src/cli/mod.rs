//! Defines the commands of the benchmark. Their flags are defined in the modules that use them.

mod arguments;

use clap::{CommandFactory, Parser, Subcommand};
use ringlog::cli::help::{Group, grouped};

pub use arguments::parse;

use crate::ceiling::tokio::TokioServerArgs;
use crate::commands::compare::CompareArgs;
use crate::commands::flush::FlushArgs;
use crate::commands::hotcold::HotColdArgs;
use crate::commands::quick::QuickArgs;
use crate::commands::receive::ReceiveArgs;
use crate::commands::report::ReportArgs;
use crate::commands::run::RunArgs;
use crate::commands::selfcheck::SelfcheckArgs;
use crate::commands::serve::ChildServerArgs;
use crate::commands::single::LoadArgs;
use crate::commands::soak::SoakArgs;
use crate::commands::validation::ValidationArgs;
use crate::harness::workload;

#[derive(Parser)]
#[command(name = "ringlog-bench", version, args_override_self = true)]
/// Measure what your disk can do, which flush policy to use, what cold reads cost, whether a
/// workload is sustained, and whether a change made ringlog faster
pub struct BenchCli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// Find the peak throughput of appends and reads on this machine, and what limits it
    #[command(
        after_help = "Examples:\n  ringlog-bench quick\n  ringlog-bench quick --dir /mnt/nvme \
                            --json > quick.json"
    )]
    Quick(QuickArgs),
    /// Find the flush policy for your rate, your p99, and the loss that you accept
    #[command(
        after_help = "Examples:\n  ringlog-bench flush --rate 50000 --p99 5ms\n  ringlog-bench \
                            flush --max-loss bounded --budget 5min --out results/flush\n  \
                            ringlog-bench flush --arm \"mine=--flush group:100us --io direct\" \
                            --arm \"os=--flush os\"\n  ringlog-bench flush --remote \
                            s3://logs/bench --max-loss remote --p99 300ms"
    )]
    Flush(Box<FlushArgs>),
    /// Measure what cold reads cost, which other work they slow down, and how long catching up
    /// takes
    #[command(after_help = "Examples:\n  ringlog-bench hotcold\n  ringlog-bench hotcold --dir \
                            /mnt/nvme --log 2GiB --partitions 100 --budget 5min\n  \
                            ringlog-bench hotcold --remote s3://logs/bench")]
    Hotcold(Box<HotColdArgs>),
    /// Find out which of two is faster: builds, server flags, or running servers
    #[command(after_help = "Examples:\n  ringlog-bench compare old=./ringlog-0.1 \
                            new=target/release/ringlog\n  ringlog-bench compare \"--flush group\" \
                            \"--flush each\"\n  ringlog-bench compare --server db1:7440 --server \
                            db2:7440\n  ringlog-bench compare db1:7440 kafka:db1:9092")]
    Compare(Box<CompareArgs>),
    /// Run a workload of producers and consumers, or a question: built in, or from a file
    #[command(after_help = "Examples:\n  ringlog-bench run --list\n  ringlog-bench run tailing \
                            --out results/tailing\n  ringlog-bench run backlog.yaml --backlog \
                            20GiB --duration 1m --dry-run\n  ringlog-bench run fan-out --kafka \
                            db1:9092\n  ringlog-bench run mine.toml --budget 5min\n\nA workload \
                            (.yaml) has the format of the OpenMessaging Benchmark. A question \
                            (.toml) compares rows of short trials. docs/workloads.md explains \
                            both.")]
    Run(Box<RunArgs>),
    /// Append records at a given rate (open loop), or as many as the server takes (closed loop)
    #[command(after_help = "Examples:\n  ringlog-bench produce --rate 50k --record 100-2000\n  \
                            ringlog-bench produce --rate 20MB/s --linger 0,5ms --flags \
                            \"--io buffered,direct\"\n  \
                            ringlog-bench produce --server db1:7440 --topic-config \
                            flush.policy=group --seconds 60")]
    Produce(Box<LoadArgs<workload::ProduceWorkload>>),
    /// Read a log from its start, hot (cached) or cold (from the disk)
    #[command(after_help = "Examples:\n  ringlog-bench fetch --cold --log 8GiB --flags \
                            \"--fetch-path splice\"")]
    Fetch(Box<LoadArgs<workload::FetchWorkload>>),
    /// Produce records at a given rate and measure the time until a consumer has them
    #[command(after_help = "Examples:\n  ringlog-bench endtoend --rate 20000\n  ringlog-bench \
                            endtoend --beside cold-reader\n  ringlog-bench endtoend --beside \
                            partitions --pace 1MiB\n  ringlog-bench endtoend --behind 512MiB \
                            --cold")]
    Endtoend(Box<LoadArgs<workload::EndToEndWorkload>>),
    /// Measure how long a killed server takes until it serves again
    #[command(after_help = "Examples:\n  ringlog-bench restart --log 4GiB")]
    Restart(Box<LoadArgs<workload::RestartWorkload>>),
    /// Produce and consume for 15 minutes in bounded space, to see whether the rate is sustained
    #[command(after_help = "Examples:\n  ringlog-bench soak --dir /mnt/nvme --batch 250 \
                            --duration 30m --max-write 6TB\n  ringlog-bench soak --rate 50000 \
                            --partitions 100 --space 20GiB --out results/soak")]
    Soak(Box<SoakArgs>),
    /// Measure the ceilings of disk, page cache and loopback for a given record size, also with fio
    /// if it is installed
    #[command(after_help = "Examples:\n  ringlog-bench ceiling --record 100\n  ringlog-bench \
                            ceiling --batch 63 --connections 1 --window 16")]
    Ceiling(Box<LoadArgs<workload::Load>>),
    /// Measure the smallest difference that the benchmark can detect on this machine
    #[command(after_help = "Examples:\n  ringlog-bench selfcheck")]
    Selfcheck(SelfcheckArgs),
    /// Rebuild the HTML page of a result, or make one page for several results
    #[command(after_help = "Examples:\n  ringlog-bench report results/flush\n  ringlog-bench \
                            report old new --out both.html")]
    Report(ReportArgs),
    /// Compare the validation of compressed batches with the codecs' C libraries
    #[command(
        hide = true,
        after_help = "Examples:\n  ringlog-bench validation\n  ringlog-bench validation \
                            --rounds 301 --json > validation.json"
    )]
    Validation(ValidationArgs),
    /// Compare single-shot and multishot receives with io_uring for small requests
    #[command(
        hide = true,
        after_help = "Examples:\n  ringlog-bench receive\n  ringlog-bench receive \
                            --rounds 9 --json > receive.json"
    )]
    Receive(ReceiveArgs),
    /// Print the manual page
    #[command(after_help = "Examples:\n  ringlog-bench man | man -l -")]
    Man,
    /// The server under test, which the benchmark starts itself
    #[command(name = "__serve", hide = true)]
    Serve(Box<ChildServerArgs>),
    /// The baseline server on tokio-uring, which the benchmark starts itself
    #[command(name = "__loop", hide = true)]
    Loop(TokioServerArgs),
}

/// The commands as `--help` groups them.
const GROUPS: &[Group] = &[
    ("Answer a question", &["quick", "flush", "hotcold", "compare"]),
    ("Run for minutes or hours", &["run", "soak"]),
    ("Measure one load", &["produce", "fetch", "endtoend", "restart"]),
    ("Know the machine", &["ceiling", "selfcheck"]),
    ("Pages", &["report", "man"]),
];

/// The headings below which a command's help lists its less common flags.
const HEADINGS: [(&str, &str); 3] = [
    ("Server", "flags server kafka binary topic-config pid engine shards clients"),
    ("TLS and login", "tls tls-ca client-cert client-key user password-file logins"),
    ("Method and output", "rounds seed warm-up verbose keep"),
];
/// These flags serve ringlog's own development.
const HIDDEN: [&str; 2] = ["tokio-uring", "by"];

/// The definition of the command line. Help and manual page are made from it, too.
pub fn command_line() -> clap::Command {
    let sort = |flag: clap::Arg| {
        let name = flag.get_long().unwrap_or_default().to_string();
        match HEADINGS.iter().find(|(_, names)| names.split(' ').any(|other| other == name)) {
            Some((heading, _)) => flag.help_heading(heading),
            None if HIDDEN.contains(&name.as_str()) => flag.hide(true),
            None => flag,
        }
    };
    grouped(BenchCli::command().mut_subcommands(|command| command.mut_args(sort)), GROUPS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_lists_every_command_once() {
        let mut listed: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        listed.sort_unstable();
        let command = BenchCli::command();
        let known = command.get_subcommands().filter(|command| !command.is_hide_set());
        let mut known: Vec<&str> = known.map(clap::Command::get_name).collect();
        known.sort_unstable();
        assert_eq!(listed, known);
    }

    #[test]
    fn flags_have_bounds() {
        BenchCli::command().debug_assert();
        let parse = |args: &str| BenchCli::try_parse_from(args.split(' '));
        for wrong in [
            "b quick --passes 0",
            "b quick --seconds-per-row 0",
            "b produce --rounds 0",
            "b fetch --log 1KiB",
        ] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        assert!(parse("b fetch --log 1GiB").is_ok());
    }
}
