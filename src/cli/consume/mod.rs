//! `ringlog consume`: prints records to standard output.
//!
//! This file has the flags and the exit messages; [`reader`] has the main loop.

mod member;
mod progress;
mod reader;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use ringlog_client::{Isolation, Start};

use self::member::GroupMember;
use self::progress::ReadProgress;
use self::reader::{ReadError, TopicReader};
use super::args::time::{self, TimeArg};
use super::connection::partitions::{self, SelectedPartitions};
use super::connection::{RESTART_TIMEOUT, ServerArgs, failed};
use super::output::{StdoutWriter, exit_on_hangup};
use super::{Failure, args, interrupt};
use crate::client::Backoff;

/// How long the command tries to reconnect without `--follow`.
const RECONNECT_BRIEFLY: Duration = Duration::from_millis(150);

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog consume events > events.txt
  ringlog consume events --offset latest --follow
  ringlog consume events --partition 1 --offset 1000 --count 10 --json
  ringlog consume events --group billing
  ringlog consume events --time -1h
  ringlog consume events --time 2026-01-01T00:00:00Z

It prints each record's value and a newline. Without --partition it reads all
partitions, one after the other, and stops at the offsets where they ended when
the command started. With --follow it then prints new records as they arrive,
including those of added partitions.

An offline partition is left out: standard error says why, and the exit code is
1. With --follow it is read as soon as it is back online. After Ctrl-C, or if
the server is unreachable, the command to resume with is printed.

With --group, concurrent commands share the partitions, also with Kafka's
consumers. Records count as read once written to standard output, and are
committed every second and on exit, so kill -9 repeats some. A pipe to `head`
discards committed records: use --count instead. The command waits 8 seconds for
a server restart.

With --json each line is an object with partition, offset, timestamp, key, value
and headers. Bytes that are not UTF-8 are {\"base64\": \"..\"}; null is distinct
from the empty string.")]
pub struct ConsumeArgs {
    topic: String,
    /// Read only this partition.
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// Resume from this consumer group's offsets, and commit progress to it. --offset and --time
    /// then apply only to partitions without a committed offset.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["partition", "epoch"])]
    group: Option<String>,
    /// Start here: earliest, latest or an offset. 0:500,3:latest applies to partitions 0 and 3
    /// only.
    #[arg(long, default_value = "earliest", value_name = "WHERE", value_parser = begin)]
    offset: StartOffsets,
    /// Start at the first record with this timestamp or later: 2026-01-31T12:00+01:00, 2026-01-31,
    /// -1h, or seconds or milliseconds since 1970.
    #[arg(long, value_name = "T", value_parser = time::parse, allow_hyphen_values = true,
          conflicts_with = "offset")]
    time: Option<TimeArg>,
    /// Stop after this many records.
    #[arg(long, value_name = "N")]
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
    /// Isolation level for transactions that a Kafka broker left in the log. read_uncommitted
    /// prints all records. read_committed omits aborted ones and stops at the first open
    /// transaction.
    #[arg(long, default_value = "read_uncommitted", value_name = "LEVEL",
          value_parser = isolation)]
    isolation: Isolation,
    /// Print one line of JSON for each record.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

/// The start position in each partition.
#[derive(Clone, Debug, PartialEq, Eq)]
struct StartOffsets {
    by_partition: BTreeMap<u32, Start>,
    others: Start,
    /// The topic's partition count when the command started.
    partitions: u32,
    started: SystemTime,
}

impl StartOffsets {
    /// All records of a partition that was added later are new, so it is read from its start.
    fn of(&self, partition: u32) -> Start {
        let others = if partition < self.partitions { &self.others } else { &Start::Earliest };
        self.by_partition.get(&partition).unwrap_or(others).clone()
    }

    /// Replaces `latest` by the command's start time, so that no record is skipped in a partition
    /// that is opened later: after an outage, or after a rebalance.
    fn pin_latest(&mut self) {
        let starts = self.by_partition.values_mut().chain([&mut self.others]);
        for start in starts.filter(|start| matches!(start, Start::Latest)) {
            *start = Start::Time(self.started);
        }
    }
}

fn begin(text: &str) -> Result<StartOffsets, String> {
    let (by_partition, started) = (BTreeMap::new(), SystemTime::now());
    let mut begin =
        StartOffsets { by_partition, others: Start::Earliest, partitions: u32::MAX, started };
    for one in text.split(',') {
        match one.split_once(':') {
            None => begin.others = offset(one)?,
            Some((partition, at)) => {
                let partition = partition.parse().map_err(|_| WRONG_OFFSET.to_owned())?;
                begin.by_partition.insert(partition, offset(at)?);
            }
        }
    }
    Ok(begin)
}

const WRONG_OFFSET: &str = "give earliest, latest, or an offset from 0 up; or a list like \
                            0:500,3:latest, with the partition before each colon";

fn offset(text: &str) -> Result<Start, String> {
    match text {
        "earliest" => Ok(Start::Earliest),
        "latest" => Ok(Start::Latest),
        number => match number.parse() {
            Ok(offset) if offset >= 0 => Ok(Start::Offset(offset)),
            _ => Err(WRONG_OFFSET.to_owned()),
        },
    }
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
    let reconnect = if args.follow { RESTART_TIMEOUT } else { RECONNECT_BRIEFLY };
    let client = args.server.builder().reconnect(reconnect).connect(&args.server.address);
    let progress = ReadProgress::default();
    let mut reader = TopicReader {
        args,
        client: client.map_err(failed)?,
        topic_id: selected.topic_id,
        start: args.start_offsets(selected.count)?,
        out: StdoutWriter::stdout()?,
        left: args.count.unwrap_or(u64::MAX),
        offline: selected.offline,
        progress: progress.clone(),
        member: None,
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
        exit_on_hangup(|| ())?;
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
        let mut client =
            self.server.connect_with(Backoff { attempts_max, ..Backoff::default() })?;
        partitions::selected(&mut client, &self.topic, self.partition)
    }

    fn read_in_group(&self, group: &str, mut reader: TopicReader<'_>) -> Result<(), Failure> {
        const HINT: &str = "The same command resumes from the group's offsets.";
        interrupt::defer_signals(|| format!("ended. {HINT}"));
        let member = GroupMember::start(&self.server, group, &self.topic, reader.progress.clone())?;
        reader.member = Some(member.clone());
        if self.follow {
            let member = member.clone();
            exit_on_hangup(move || drop(member.leave()))?;
        }
        let read = loop {
            let assigned = member.join()?;
            let mut selected = self.select_partitions()?;
            selected.narrow(&assigned);
            (reader.topic_id, reader.offline) = (selected.topic_id, selected.offline);
            let read = reader.read(&selected.served);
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
                "{message}\nGroup {group:?} keeps its offsets. To move them, note them (`ringlog \
                 groups GROUP`), delete the group (--delete), and consume with --offset."
            )));
        }
        left?;
        if interrupt::is_requested() {
            return Err(Failure(format!("stopped. {HINT}")));
        }
        reader.offline.end()
    }

    fn start_offsets(&self, partitions: u32) -> Result<StartOffsets, Failure> {
        let mut start = StartOffsets { partitions, ..self.offset.clone() };
        if let Some(unknown) = start.by_partition.keys().find(|one| **one >= partitions) {
            return Err(Failure(format!(
                "--offset: topic {} has no partition {unknown}: it has {partitions}, counted from \
                 0",
                self.topic
            )));
        }
        if let Some(time) = &self.time {
            let since = Duration::from_millis(time.resolve_ms().unsigned_abs());
            start.others = Start::Time(UNIX_EPOCH + since);
        }
        Ok(start)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn where_to_begin() {
        let everywhere = |text: &str| begin(text).map(|begin| (begin.of(0), begin.of(7)));
        assert_eq!(everywhere("earliest"), Ok((Start::Earliest, Start::Earliest)));
        assert_eq!(everywhere("latest"), Ok((Start::Latest, Start::Latest)));
        assert_eq!(everywhere("12"), Ok((Start::Offset(12), Start::Offset(12))));
        assert_eq!(everywhere("7:12"), Ok((Start::Earliest, Start::Offset(12))));
        assert_eq!(everywhere("latest,0:3"), Ok((Start::Offset(3), Start::Latest)));
        for wrong in ["", "-1", "first", "1.5", "0:", ":3", "0:3,", "0:-1", "x:3"] {
            assert!(begin(wrong).is_err(), "{wrong}");
        }
    }
}
