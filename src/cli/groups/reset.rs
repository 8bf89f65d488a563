//! `ringlog groups NAME --reset`: moves the committed offsets of a group without members.
//!
//! All new offsets are looked up first and then committed in one request, so a failed lookup
//! changes nothing.

use std::collections::{BTreeMap, BTreeSet};

use clap::{ArgGroup, Args};
use ringlog_kafka::Code;
use ringlog_kafka::messages::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use serde::Serialize;

use super::{GroupJson, shown, unknown};
use crate::cli::Failure;
use crate::cli::args::time::{self, TimeArg};
use crate::cli::connection::coordinator::CoordinatorClient;
use crate::cli::connection::failed;
use crate::cli::output::{eprint_line, print_line, render};
use crate::protocol::offsets::special;

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("target").requires("group").conflicts_with("delete"))]
pub(super) struct ResetArgs {
    /// Move the group's offsets to earliest, latest, an offset, or -N for N before the end.
    #[arg(long, group = "target", value_name = "WHERE", value_parser = ResetTarget::parse,
          allow_negative_numbers = true)]
    reset: Option<ResetTarget>,
    /// Move them to the first record with this timestamp or later, or else to the end:
    /// 2026-01-31T12:00+01:00, 2026-01-31, -1h, or seconds or milliseconds since 1970.
    #[arg(long, group = "target", value_name = "T", value_parser = time::parse,
          allow_hyphen_values = true)]
    reset_time: Option<TimeArg>,
    /// Move them by N offsets: forward, or back if N is negative.
    #[arg(long, group = "target", value_name = "N", allow_negative_numbers = true)]
    shift: Option<i64>,
    /// Move only the offsets of this topic, or of these partitions: events:0,3. Repeat the flag for
    /// more.
    #[arg(long, requires = "target", conflicts_with = "delete", value_name = "TOPIC[:N,..]",
          value_parser = TopicSelection::parse)]
    topic: Vec<TopicSelection>,
    /// Print the new offsets without committing them.
    #[arg(long, requires = "target", conflicts_with = "delete")]
    dry_run: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ResetTarget {
    Offset(i64),
    BeforeEnd(u64),
    /// Milliseconds since 1970.
    Time(i64),
    Shift(i64),
}

impl ResetTarget {
    fn parse(text: &str) -> Result<ResetTarget, String> {
        match (text, text.parse::<i64>()) {
            ("earliest", _) => Ok(ResetTarget::Offset(0)),
            ("latest", _) => Ok(ResetTarget::BeforeEnd(0)),
            (_, Ok(back)) if text.starts_with('-') => {
                Ok(ResetTarget::BeforeEnd(back.unsigned_abs()))
            }
            (_, Ok(offset)) if !text.starts_with('+') => Ok(ResetTarget::Offset(offset)),
            _ => Err("give earliest, latest, an offset, or -N for N offsets before the end; a \
                      time goes to --reset-time, and a relative move to --shift"
                .to_owned()),
        }
    }
}

#[derive(Clone, Debug)]
struct TopicSelection {
    name: String,
    /// `None` for all.
    partitions: Option<Vec<u32>>,
}

impl TopicSelection {
    fn parse(text: &str) -> Result<TopicSelection, String> {
        let (name, list) = text.split_once(':').map_or((text, None), |(a, b)| (a, Some(b)));
        let partitions = list.map(|list| list.split(',').map(str::parse).collect()).transpose();
        let partitions = partitions.map_err(|_| "give a topic, or its partitions: events:0,3")?;
        Ok(TopicSelection { name: name.to_owned(), partitions })
    }
}

/// The move of one partition's offset, and its line of `--json`.
#[derive(Serialize)]
struct OffsetMove<'a> {
    group: &'a str,
    topic: &'a str,
    partition: u32,
    previous: Option<i64>,
    offset: i64,
    start: i64,
    end: i64,
    lag: i64,
    dry_run: bool,
}

/// The partitions to reset, by topic, with their committed offsets.
type Selection<'a> = BTreeMap<(&'a str, u32), Option<i64>>;

/// The reset of one group, and the connections that it needs.
pub(super) struct GroupReset<'a> {
    pub(super) args: &'a ResetArgs,
    pub(super) name: &'a str,
    /// `None` if the group does not exist yet.
    pub(super) group: Option<&'a GroupJson>,
    pub(super) coordinator: CoordinatorClient,
}

impl ResetArgs {
    /// `None` if no flag asks for a reset.
    pub(super) fn target(&self) -> Option<ResetTarget> {
        let time = self.reset_time.as_ref().map(|time| ResetTarget::Time(time.resolve_ms()));
        self.reset.or(time).or(self.shift.map(ResetTarget::Shift))
    }
}

impl<'a> GroupReset<'a> {
    pub(super) fn run(mut self, target: ResetTarget, is_json: bool) -> Result<(), Failure> {
        if self.group.is_some_and(|group| !group.members.is_empty()) {
            if !self.args.dry_run {
                return Err(self.has_members());
            }
            eprint_line(&format!("warning: {}", self.has_members().0));
        }
        let mut moves = Vec::new();
        for ((topic, partition), previous) in self.select()? {
            if previous.is_none() && matches!(target, ResetTarget::Shift(_)) {
                eprint_line(&format!("note: {}-{partition} has no offset to shift", shown(topic)));
                continue;
            }
            let planned = self.plan(target, topic, partition, previous);
            moves.push(planned.map_err(|Failure(why)| format!("nothing is reset: {why}"))?);
        }
        if moves.is_empty() {
            let name = self.name;
            return Err(Failure(format!(
                "group {name:?} has no offsets to move. --reset with --topic sets them"
            )));
        }
        if !self.args.dry_run {
            self.commit(&moves)?;
        }
        if is_json {
            return moves.iter().try_for_each(|one| print_line(&serde_json::to_string(one)?));
        }
        print_line(&self.text(&moves))
    }

    fn has_members(&self) -> Failure {
        Failure(format!(
            "group {:?} has members, which would overwrite a reset: stop them first. `ringlog \
             groups GROUP` lists them; a killed or static member stays until its session times out",
            self.name
        ))
    }

    fn select(&mut self) -> Result<Selection<'a>, Failure> {
        let known = self.group.iter().flat_map(|group| &group.partitions);
        let known: Selection<'a> =
            known.map(|one| ((one.topic.as_str(), one.partition), one.offset)).collect();
        if self.args.topic.is_empty() {
            self.group.ok_or_else(|| unknown(self.name))?;
            // A group keeps its offsets in a topic that another disk or broker has.
            let mut counts = BTreeMap::new();
            for topic in known.keys().map(|(topic, _)| *topic).collect::<BTreeSet<_>>() {
                counts.insert(topic, self.coordinator.partition_count(topic)?);
            }
            let exists = |topic, partition| partition < counts[topic];
            return Ok(known.into_iter().filter(|((t, p), _)| exists(*t, *p)).collect());
        }
        let mut selection = Selection::new();
        for TopicSelection { name, partitions } in &self.args.topic {
            let count = self.coordinator.partition_count(name)?;
            if count == 0 {
                return Err(Failure(format!(
                    "there is no topic {name:?}. `ringlog topic list` shows all topics"
                )));
            }
            for partition in partitions.clone().unwrap_or_else(|| (0..count).collect()) {
                if partition >= count {
                    return Err(Failure(format!(
                        "topic {name} has no partition {partition}: it has {count}, counted from 0"
                    )));
                }
                let key = (name.as_str(), partition);
                selection.insert(key, known.get(&key).copied().flatten());
            }
        }
        Ok(selection)
    }

    fn plan(
        &self,
        target: ResetTarget,
        topic: &'a str,
        partition: u32,
        previous: Option<i64>,
    ) -> Result<OffsetMove<'a>, Failure> {
        let client = self.coordinator.client();
        let find =
            |time| client.list_offsets(topic, partition, time).map(|at| at.0).map_err(failed);
        let (start, end) = (find(special::EARLIEST)?, find(special::LATEST)?);
        let wanted = match target {
            ResetTarget::Offset(offset) => offset,
            ResetTarget::BeforeEnd(back) => end.saturating_sub_unsigned(back),
            ResetTarget::Time(ms) => Some(find(ms)?).filter(|found| *found >= 0).unwrap_or(end),
            ResetTarget::Shift(by) => previous.unwrap_or(start).saturating_add(by),
        };
        let offset = wanted.min(end).max(start);
        let (group, lag, dry_run) = (self.name, end.saturating_sub(offset), self.args.dry_run);
        Ok(OffsetMove { group, topic, partition, previous, offset, start, end, lag, dry_run })
    }

    /// Commits without a generation, which the coordinator accepts only from an empty group. So a
    /// member that has joined since the check is not overwritten.
    fn commit(&mut self, moves: &[OffsetMove<'_>]) -> Result<(), Failure> {
        let partition = |one: &OffsetMove<'_>| OffsetCommitRequestPartition {
            partition_index: one.partition as i32,
            committed_offset: one.offset,
            committed_leader_epoch: -1,
            committed_metadata: None,
        };
        let topics = moves.chunk_by(|a, b| a.topic == b.topic).map(|moves| {
            let (name, partitions) = (moves[0].topic.into(), moves.iter().map(partition).collect());
            OffsetCommitRequestTopic { name, partitions, ..Default::default() }
        });
        let response = self.coordinator.ask(OffsetCommitRequest {
            group_id: self.name.to_owned(),
            generation_id_or_member_epoch: -1,
            topics: topics.collect(),
            ..Default::default()
        })?;
        let results = response.topics.iter().flat_map(|topic| &topic.partitions);
        let errors: Vec<Code> =
            results.map(|one| one.error_code).filter(|code| *code != Code::NONE).collect();
        match errors.first().copied() {
            None => Ok(()),
            Some(Code::UNKNOWN_MEMBER_ID) => Err(self.has_members()),
            Some(code) => Err(Failure(format!(
                "group {:?}: {} of {} offsets are not reset ({code}). `ringlog groups GROUP` shows \
                 the offsets",
                self.name,
                errors.len(),
                moves.len()
            ))),
        }
    }

    fn text(&self, moves: &[OffsetMove<'_>]) -> String {
        let header = ["topic", "partition", "previous", "offset", "start", "end", "lag"];
        let mut table = render::table(&header);
        for one in moves {
            let previous = one.previous.map_or("-".to_owned(), |offset| offset.to_string());
            let numbers = [one.offset, one.start, one.end, one.lag].map(|n| n.to_string());
            let row = [shown(one.topic), one.partition.to_string(), previous];
            table.add_row(row.into_iter().chain(numbers).collect::<Vec<_>>());
        }
        let outcome = match self.group {
            _ if self.args.dry_run => "dry run, nothing is changed",
            Some(_) => "offsets reset",
            None => "created",
        };
        format!("group {}: {outcome}\n\n{}", shown(self.name), render::lines(&table))
    }
}
