//! `ringlog consume`: prints records to standard output.
//!
//! This file has the flags and the exit messages; [`reader`] has the main loop.

mod bounds;
mod delivery;
mod progress;
mod reader;
mod template;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use ringlog_client::internals::Backoff;
use ringlog_client::{Error, ErrorKind, Isolation};

use self::bounds::PartitionBounds;
use self::delivery::Delivery;
use self::progress::ReadProgress;
use self::reader::{ReadError, TopicReader};
use self::template::RecordTemplate;
use super::args::time::{self, TimeArg};
use super::connection::partitions::{self, SelectedPartitions};
use super::connection::{ServerArgs, failed};
use super::output::{StdoutWriter, eprint_line, exit_on_hangup};
use super::{Failure, args, interrupt};

/// How long the command tries to reconnect without `--follow`.
const RECONNECT_BRIEFLY: Duration = Duration::from_millis(150);

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog consume events > events.txt
  ringlog consume events -o -10 --follow
  ringlog consume events -p 1 -o 1000 -c 10 --json
  ringlog consume events -p 1 -o 1000 --until 2000 -K :
  ringlog consume events -f '%p:%o %k [%h] %s\\n'
  ringlog consume events --group billing
  ringlog consume events --time -1h --until-time -30min
  ringlog consume events --time 2026-01-01T00:00:00Z

It prints each record's value and a newline. Without --partition it reads all
partitions, one after the other, and stops at the offsets where they ended when
the command started. With --follow it then prints new records as they arrive,
including those of added partitions.

An offline partition is left out: standard error says why, and the exit code is
1. With --follow it is read as soon as it is back online. After Ctrl-C, or if
the server is unreachable, the command to resume with is printed.

With --group, concurrent commands share the partitions, also with Kafka's
consumers. A record counts as read once the reader of a pipe has taken it, or a
file has it on the disk. It is committed within a second or on exit, so kill -9
repeats some. If the reader exits early, as `head` does, the group keeps the
rest and the exit code is 1: use --count instead. The command waits 8 seconds
for a server restart, and 5 minutes for a standby's takeover.

The tokens of --format, which adds no newline:
  %t  topic      %k      key       %K      its length, -1 for null
  %p  partition  %s, %v  value     %S, %V  its length; %R as big-endian int32
  %o  offset     %h      headers   %H      their number
  %T, %d         timestamp in milliseconds since 1970
  %k{hex}        a key or value in {hex} or {base64}
  %h{%k: %v\\n}   a format for each header, instead of a=1,b=NULL
  %% %{ %} \\\\ \\n \\r \\t \\0 \\xNN

With --json each line is an object with partition, offset, timestamp, key, value
and headers. Bytes that are not UTF-8 are {\"base64\": \"..\"}; null is distinct
from the empty string.")]
pub struct ConsumeArgs {
    topic: String,
    /// Read only this partition.
    #[arg(short, long, value_name = "N")]
    partition: Option<u32>,
    /// Resume from this consumer group's offsets, and commit progress to it. --offset and --time
    /// then apply only to partitions without a committed offset.
    #[arg(short, short_alias = 'G', long, value_name = "NAME",
          conflicts_with_all = ["partition", "epoch"])]
    group: Option<String>,
    /// Start here: earliest, latest, an offset, or -N for the last N offsets of each partition.
    /// 0:500,3:latest applies to partitions 0 and 3 only.
    // The last value wins, here and in --count: a resume hint may follow a joined `-o5`.
    #[arg(short, long, default_value = "earliest", value_name = "WHERE", allow_hyphen_values = true,
          value_parser = PartitionBounds::parse_starts, overrides_with = "offset")]
    offset: PartitionBounds,
    /// Start at the first record with this timestamp or later: 2026-01-31T12:00+01:00, 2026-01-31,
    /// -1h, or seconds or milliseconds since 1970.
    #[arg(long, value_name = "T", value_parser = time::parse, allow_hyphen_values = true,
          conflicts_with = "offset")]
    time: Option<TimeArg>,
    /// Stop before this offset, or at the end of the log. It takes the same values as --offset.
    #[arg(long, default_value = "latest", value_name = "WHERE", allow_hyphen_values = true,
          value_parser = PartitionBounds::parse_ends, conflicts_with = "follow")]
    until: PartitionBounds,
    /// Stop before each partition's first record with this timestamp or later.
    #[arg(long, value_name = "T", value_parser = time::parse, allow_hyphen_values = true,
          conflicts_with_all = ["until", "follow"])]
    until_time: Option<TimeArg>,
    /// Stop after this many records.
    #[arg(short, visible_short_alias = 'n', long, value_name = "N", overrides_with = "count")]
    count: Option<u64>,
    /// Wait for new records at the end of the log.
    #[arg(long)]
    follow: bool,
    /// Leader epoch of the record before --offset. The command fails if a crash has since truncated
    /// that record.
    #[arg(long, value_name = "E", requires = "offset", value_parser = args::epoch())]
    epoch: Option<i32>,
    /// Skip records that are corrupt on disk, and print their offsets to standard error.
    #[arg(long)]
    skip_damage: bool,
    /// read_committed omits aborted transactions, and the log then ends before its oldest open one,
    /// at the last stable offset. read_uncommitted prints the records of all transactions.
    #[arg(long, default_value = "read_committed", value_name = "LEVEL",
          value_parser = isolation)]
    isolation: Isolation,
    /// Print one line of JSON for each record.
    #[arg(long)]
    json: bool,
    /// Print each record in this format, with the tokens below.
    #[arg(short, long, value_parser = RecordTemplate::parse, allow_hyphen_values = true,
          conflicts_with = "json")]
    format: Option<RecordTemplate>,
    /// Print each record's key and this separator before its value.
    #[arg(short = 'K', long, value_name = "TEXT", value_parser = RecordTemplate::keyed,
          conflicts_with_all = ["json", "format"])]
    key_separator: Option<RecordTemplate>,
    #[command(flatten)]
    server: ServerArgs,
}

fn isolation(text: &str) -> Result<Isolation, String> {
    match text {
        "read_uncommitted" => Ok(Isolation::ReadUncommitted),
        "read_committed" => Ok(Isolation::ReadCommitted),
        _ => Err("give read_uncommitted or read_committed".to_owned()),
    }
}

pub fn run(args: &ConsumeArgs) -> Result<(), Failure> {
    let selected = args.select_partitions()?;
    let client = if args.follow {
        args.server.connect_patiently()?
    } else {
        args.server.builder()?.reconnect(RECONNECT_BRIEFLY).connect(&args.server.address)
    };
    let progress = ReadProgress::default();
    let bounds = |flag: &str, given: &PartitionBounds, time: &Option<TimeArg>| {
        let bounds = given.for_topic(&args.topic, selected.count, time.as_ref());
        bounds.map_err(|Failure(why)| Failure(format!("{flag}: {why}")))
    };
    let mut reader = TopicReader {
        args,
        client: client.map_err(failed)?,
        topic_id: selected.topic_id,
        start: bounds("--offset", &args.offset, &args.time)?,
        until: bounds("--until", &args.until, &args.until_time)?,
        out: StdoutWriter::stdout()?,
        left: args.count.unwrap_or(u64::MAX),
        offline: selected.offline,
        progress: progress.clone(),
        delivery: None,
        // A group picks up added partitions by rebalancing.
        next_partition: (args.partition.is_none() && args.group.is_none())
            .then_some(selected.count),
        returns: BTreeMap::new(),
    };
    if let Some(group) = &args.group {
        return args.read_in_group(group, reader);
    }
    let is_single = args.partition.is_some() || selected.count == 1;
    let (has_count, has_epoch) = (args.count.is_some(), args.epoch.is_some());
    let hint = move || progress.resume_hint(is_single, has_count, has_epoch);
    interrupt::defer_signals({
        let hint = hint.clone();
        move || format!("ended.{}", hint())
    });
    if args.follow {
        exit_on_hangup()?;
    }
    let read = reader.read(&selected.served);
    reader.out.finish()?;
    match read {
        Err(error) if error.is_retriable => Err(Failure(format!("{}.{}", error.message, hint()))),
        Err(error) => Err(Failure(error.message)),
        Ok(()) if interrupt::is_requested() => Err(Failure(format!("stopped.{}", hint()))),
        Ok(()) => reader.offline.end(),
    }
}

impl ConsumeArgs {
    fn select_partitions(&self) -> Result<SelectedPartitions, Failure> {
        let attempts_max = if self.follow { Backoff::default().attempts_max } else { 3 };
        let client = self.server.connect_with_attempts(attempts_max)?;
        partitions::selected(&client, &self.topic, self.partition)
    }

    /// Converts a member's error. A missing topic gets the command line's advice.
    fn member_failed(&self, error: Error) -> Failure {
        let missing = (error.kind() == ErrorKind::NoSuchTopic).then(|| self.select_partitions());
        missing.and_then(Result::err).unwrap_or_else(|| failed(error))
    }

    fn read_in_group(&self, group: &str, mut reader: TopicReader<'_>) -> Result<(), Failure> {
        const HINT: &str = "The same command resumes from the group's offsets.";
        interrupt::defer_signals(|| format!("ended. {HINT}"));
        // Even without --follow, the member outlasts a restart, so that its commits are not lost.
        let client = self.server.connect_patiently()?;
        let member = client.and_then(|client| client.group_member(&self.topic, group));
        let member = Arc::new(member.map_err(|error| self.member_failed(error))?);
        let delivery = Delivery::start(&mut reader.out, Arc::clone(&member))?;
        reader.delivery = Some(Arc::clone(&delivery));
        let mut has_arrived = true;
        let read = loop {
            let joined = member.join().map_err(|error| self.member_failed(error))?;
            let Some(assignment) = joined else { break Ok(()) };
            if assignment.partitions.is_empty() {
                let topic = &self.topic;
                eprint_line(&format!(
                    "group {group:?}: other members read all partitions of {topic}"
                ));
            }
            reader.progress.reset(&assignment.positions);
            let mut selected = self.select_partitions()?;
            selected.narrow(&assignment.partitions);
            (reader.topic_id, reader.offline) = (selected.topic_id, selected.offline);
            let read = reader.read(&selected.served);
            has_arrived = delivery.settle(&reader.out)?;
            if read.is_err() || reader.is_done() || !member.must_rejoin() {
                break read;
            }
        };
        if let Err(ReadError { message, is_retriable: true, .. }) = read {
            return Err(Failure(format!("{message}. {HINT}")));
        }
        let left = member.leave();
        reader.out.finish()?;
        if let Err(ReadError { message, .. }) = read {
            self.select_partitions()?; // a deleted topic takes the group's offsets with it
            return Err(Failure(format!(
                "{message}\nGroup {group:?} keeps its offsets. To move them: `ringlog groups GROUP \
                 --reset earliest`, or latest."
            )));
        }
        match left {
            Err(error) if error.kind() == ErrorKind::Rebalanced => eprint_line(&error.to_string()),
            left => left.map_err(|error| self.member_failed(error))?,
        }
        if interrupt::is_requested() {
            return Err(Failure(format!("stopped. {HINT}")));
        }
        if !has_arrived {
            return Err(Failure(format!(
                "the reader of standard output has exited early, so group {group:?} keeps the \
                 records that it may have missed. To take only some, use --count"
            )));
        }
        reader.offline.end()
    }
}
