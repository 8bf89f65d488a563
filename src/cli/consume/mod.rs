//! `ringlog consume`: prints records on standard output.
//!
//! This file has the flags, and makes the command with which a later run can go on.
//! [`super::reading`] reads the partitions, and [`super::following`] waits for new records.

mod following;
mod member;
mod reading;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use clap::Args;

use self::following::Follower;
use self::member::GroupMember;
use self::reading::{Printer, Reader, Run};
use super::args;
use super::args::time::{self, TimeArg, now_ms};
use super::connection::{ServerArgs, failed, partitions};
use super::output::{StdoutWriter, exit_on_hangup, resume_hint};
use super::{Failure, interrupt};
use crate::client::{Backoff, Client, Error, Start};
use crate::protocol::fetch::Isolation;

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
    offset: Begin,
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

/// The place in each partition at which reading begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Begin {
    by_partition: BTreeMap<u32, Start>,
    others: Start,
    /// The number of the topic's partitions when the command began.
    partitions: u32,
}

impl Begin {
    /// All records of a partition that was added later are new, so it is read from its start.
    pub fn of(&self, partition: u32) -> Start {
        let others = if partition < self.partitions { self.others } else { Start::Earliest };
        self.by_partition.get(&partition).copied().unwrap_or(others)
    }

    /// True if reading begins at a time, so that the server has to find the offsets.
    pub fn is_by_time(&self) -> bool {
        matches!(self.others, Start::Time(_))
    }

    /// Replaces `latest` by the time `started`. A partition that was away at the start, and comes
    /// back later, is then also read from that time on.
    pub fn count_from(&mut self, started: i64) {
        let starts = self.by_partition.values_mut().chain([&mut self.others]);
        starts.filter(|start| **start == Start::Latest).for_each(|s| *s = Start::Time(started));
    }
}

fn begin(text: &str) -> Result<Begin, String> {
    let mut begin =
        Begin { by_partition: BTreeMap::new(), others: Start::Earliest, partitions: u32::MAX };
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

/// Why reading ended early.
pub struct Ended {
    pub why: String,
    /// The server is gone or does not answer, so that another run can go on later.
    pub may_pass: bool,
}

impl From<Error> for Ended {
    fn from(error: Error) -> Ended {
        let may_pass = error.may_pass() || matches!(error, Error::TimedOut { .. });
        Ended { why: error.to_string(), may_pass }
    }
}

impl From<ringlog_client::Error> for Ended {
    fn from(error: ringlog_client::Error) -> Ended {
        let may_pass = error.may_pass();
        Ended { why: failed(error).0, may_pass }
    }
}

pub fn run(args: &ConsumeArgs) -> Result<(), Failure> {
    let started = now_ms();
    let mut client = args.connect()?;
    let selected = partitions::selected(&mut client, &args.topic, args.partition)?;
    let progress = Progress::default();
    let mut run = Run {
        topic: args.topic.clone(),
        begin: args.begin(selected.count)?,
        skip_damage: args.skip_damage,
        isolation: args.isolation,
        printer: Printer {
            out: StdoutWriter::stdout()?,
            json: args.json,
            left: args.count.unwrap_or(u64::MAX),
        },
        offline: selected.offline,
        progress: progress.clone(),
        member: None,
        // A group finds added partitions by itself, and shares them among its members.
        next_partition: (args.partition.is_none() && args.group.is_none())
            .then_some(selected.count),
    };
    if let Some(group) = &args.group {
        return args.read_in_group(group, run, started);
    }
    let is_lone = args.partition.is_some() || selected.count == 1;
    let (has_count, has_epoch) = (args.count.is_some(), args.epoch.is_some());
    let go_on = move || progress.go_on(is_lone, has_count, has_epoch);
    interrupt::defer_signals({
        let go_on = go_on.clone();
        move || format!("ended.{}", go_on())
    });
    if args.follow {
        exit_on_hangup(|| ())?;
    }
    let read = args.read(&mut run, client, &selected.served, started);
    run.printer.out.finish()?;
    match read {
        // If the server is gone, the command can go on later, so the message says how. Other errors
        // have their own advice.
        Err(Ended { why, may_pass: true }) => Err(Failure(format!("{why}.{}", go_on()))),
        Err(Ended { why, .. }) => Err(Failure(why)),
        Ok(()) if interrupt::is_requested() => Err(Failure(format!("stopped.{}", go_on()))),
        Ok(()) => run.offline.end(),
    }
}

impl ConsumeArgs {
    fn connect(&self) -> Result<Client, Failure> {
        self.server.connect_with(match self.follow {
            true => Backoff::default(),
            false => Backoff { attempts_max: 3, ..Backoff::default() },
        })
    }

    /// Prints the records that these partitions have, and with `--follow` those that come.
    fn read(
        &self,
        run: &mut Run,
        client: Client,
        served: &[u32],
        started: i64,
    ) -> Result<(), Ended> {
        let mut reader = Reader { run, client, epoch: self.epoch, follows: self.follow };
        reader.up_to_ends(served)?;
        let Reader { run, client, .. } = reader;
        if !self.follow || run.ends() {
            return Ok(());
        }
        let topic_id = client.metadata().topic(&self.topic).map_or([0; 16], |topic| topic.id);
        drop(client); // the follower has connections of its own
        run.begin.count_from(started);
        Follower::connect(&self.server, run, topic_id)?.follow()
    }

    fn read_in_group(&self, group: &str, mut run: Run, started: i64) -> Result<(), Failure> {
        const GO_ON: &str = "The same command goes on where the group is.";
        interrupt::defer_signals(|| format!("ended. {GO_ON}"));
        let member = GroupMember::start(&self.server, group, &self.topic, run.progress.clone())?;
        run.member = Some(member.clone());
        if self.follow {
            let member = member.clone();
            exit_on_hangup(move || drop(member.leave()))?;
        }
        let read = loop {
            let assigned = member.join()?;
            let mut client = self.connect()?;
            let mut selected = partitions::selected(&mut client, &self.topic, None)?;
            selected.narrow(&assigned);
            run.offline = selected.offline;
            let read = self.read(&mut run, client, &selected.served, started);
            if read.is_err() || run.is_over() || !member.must_rejoin() {
                break read;
            }
        };
        if let Err(Ended { why, may_pass: true }) = read {
            return Err(Failure(format!("{why}. {GO_ON}")));
        }
        let left = member.leave();
        run.printer.out.finish()?;
        if let Err(Ended { why, .. }) = read {
            // If the topic is gone, this says so. The group's offsets have gone with it.
            partitions::selected(&mut self.connect()?, &self.topic, None)?;
            return Err(Failure(format!(
                "{why}\nGroup {group:?} stays where it is. To move it, note its offsets (`ringlog \
                 groups GROUP`), delete it (--delete), and consume with --offset."
            )));
        }
        left?;
        if interrupt::is_requested() {
            Err(Failure(format!("stopped. {GO_ON}")))
        } else {
            run.offline.end()
        }
    }

    /// The place at which to begin in a topic with this many partitions.
    fn begin(&self, partitions: u32) -> Result<Begin, Failure> {
        let mut begin = Begin { partitions, ..self.offset.clone() };
        if let Some(unknown) = begin.by_partition.keys().find(|one| **one >= partitions) {
            return Err(Failure(format!(
                "--offset: topic {} has no partition {unknown}: it has {partitions}, counted from \
                 0",
                self.topic
            )));
        }
        begin.others =
            self.time.as_ref().map_or(begin.others, |time| Start::Time(time.resolve_ms()));
        Ok(begin)
    }
}

/// The offsets up to which each partition has been printed. They are shared with the signal
/// handler, which has to report them if reading is stuck.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<Mutex<Reached>>);

#[derive(Clone, Debug, Default)]
struct Reached {
    /// The next offset, and the leader epoch of the record before it.
    places: BTreeMap<u32, (i64, i32)>,
    /// Records that may still be printed.
    left: u64,
    /// The partitions for which a fetch was answered.
    fetched: BTreeSet<u32>,
}

impl Progress {
    fn update(&self, change: impl FnOnce(&mut Reached)) {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner));
    }

    /// Notes the place at which reading a partition begins.
    pub fn begins(&self, partition: u32, place: (i64, i32)) {
        self.update(|reached| reached.places.extend([(partition, place)]));
    }

    /// The next offset of each partition that was begun, and the leader epoch of the record before
    /// it.
    pub fn places(&self) -> BTreeMap<u32, (i64, i32)> {
        let mut places = BTreeMap::new();
        self.update(|reached| places.clone_from(&reached.places));
        places
    }

    /// Those of [`Self::places`] that reading has reached, and not only begun at.
    pub fn written_out(&self) -> BTreeMap<u32, (i64, i32)> {
        let mut places = BTreeMap::new();
        self.update(|now| places.extend(now.fetched.iter().map(|one| (*one, now.places[one]))));
        places
    }

    pub fn clear(&self) {
        self.update(|reached| *reached = Reached::default());
    }

    /// Notes that everything before these places has been written out.
    pub fn printed(&self, places: impl IntoIterator<Item = (u32, (i64, i32))>, left: u64) {
        self.update(|reached| {
            for (partition, place) in places {
                reached.places.insert(partition, place);
                reached.fetched.insert(partition);
            }
            reached.left = left;
        });
    }

    /// Formats the command with which another run can go on. Empty if nothing was read.
    fn go_on(&self, is_lone: bool, has_count: bool, has_epoch: bool) -> String {
        let mut now = Reached::default();
        self.update(|reached| now = reached.clone());
        if now.fetched.is_empty() {
            return String::new();
        }
        let mut with = Vec::new();
        match now.places.first_key_value() {
            Some((_, (position, epoch))) if is_lone && now.places.len() == 1 => {
                with.push(("--offset", position.to_string()));
                if has_epoch && *epoch >= 0 {
                    with.push(("--epoch", epoch.to_string()));
                }
            }
            _ => {
                let places =
                    now.places.iter().map(|(one, (position, _))| format!("{one}:{position}"));
                with.push(("--offset", places.collect::<Vec<_>>().join(",")));
            }
        }
        if has_count {
            with.push(("--count", now.left.to_string()));
        }
        let without = ["--offset", "--time", "--epoch", "--count"];
        format!(" To go on: `{}`", resume_hint::command(&without, &with))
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
