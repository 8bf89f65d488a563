//! `ringlog groups`: lists the consumer groups, or shows one with its members, offsets and lag.
//! [`reset`] moves its offsets, and [`transactions`] lists the open transactions.

mod hanging;
mod reset;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;
use ringlog_kafka::Code;
use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE, Subscription};
use ringlog_kafka::messages::{DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest};
use serde::Serialize;

use self::reset::{GroupReset, ResetArgs};
use super::Failure;
use super::connection::ServerArgs;
use super::connection::coordinator::CoordinatorClient;
use super::output::{eprint_line, print_line, render};
use crate::text::controls_display;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog groups
  ringlog groups billing
  ringlog groups billing --reset earliest --dry-run
  ringlog groups billing --reset-time -1h
  ringlog groups billing --shift -100 --topic events:0,3
  ringlog groups billing --delete
  ringlog groups --transactions

Groups are created by `ringlog consume --group` and by Kafka's consumers. A
committed offset is the next offset to read, and lag is its distance from the
high watermark. Partitions without a committed offset do not count, and an
offset past the end has a lag of 0. An offset is pending while its transaction
is open, and does not count until that commits.

Offsets can be moved only while the group has no members. Without --topic, all
partitions of the group's topics are moved. With --topic, the group need not
exist. New offsets are clamped to the start and the end of each log.")]
pub struct GroupsArgs {
    /// Show the members and offsets of this group.
    group: Option<String>,
    /// Delete the group and its offsets. It must have no members.
    #[arg(long, requires = "group", conflicts_with = "json")]
    delete: bool,
    #[command(flatten)]
    reset: ResetArgs,
    /// List the open transactions instead, oldest first, and then the hanging ones.
    #[arg(long, conflicts_with = "group")]
    transactions: bool,
    /// Print one line of JSON for each group or transaction, or for each partition that is reset.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

#[derive(Serialize)]
struct GroupJson {
    group: String,
    state: String,
    /// `classic` or `consumer`.
    protocol: &'static str,
    lag: i64,
    members: Vec<MemberJson>,
    partitions: Vec<PartitionLag>,
}

#[derive(Serialize)]
struct MemberJson {
    id: String,
    instance: Option<String>,
    client: String,
    host: String,
    /// The subscribed topics. Of a pattern's matches, the server reports the assigned ones.
    topics: Vec<String>,
}

/// A partition of a topic that a group has committed to or is assigned.
#[derive(Serialize)]
struct PartitionLag {
    topic: String,
    partition: u32,
    offset: Option<i64>,
    /// `None` if the partition is offline.
    end: Option<i64>,
    lag: Option<i64>,
    member: Option<String>,
    /// An open transaction has a later offset.
    pending: bool,
}

pub fn run(args: &GroupsArgs) -> Result<(), Failure> {
    let mut coordinator = CoordinatorClient::connect(&args.server)?;
    if args.transactions {
        args.server.note_filtered("transactions");
        return transactions::run(&mut coordinator, args.json);
    }
    if let (Some(name), Some(target)) = (&args.group, args.reset.target()) {
        let group = describe(&mut coordinator, name)?;
        let group = group.as_ref();
        let reset = GroupReset { args: &args.reset, name, group, coordinator };
        return reset.run(target, args.json);
    }
    let (mut groups, mut listing) = (Vec::new(), Code::NONE);
    let mut named = args.group.as_deref();
    // The other commands have a subcommand `list`. A group of that name has priority.
    if named == Some("list") && !args.delete && describe(&mut coordinator, "list")?.is_none() {
        eprint_line("note: no group is named \"list\", so this is `ringlog groups`");
        named = None;
    }
    match named {
        Some(name) if args.delete => return delete(&mut coordinator, name),
        Some(name) => groups.push(describe(&mut coordinator, name)?.ok_or_else(|| unknown(name))?),
        None => {
            let response = coordinator.ask(ListGroupsRequest::default())?;
            listing = response.error_code;
            if response.groups.is_empty() {
                args.server.note_filtered("groups");
            }
            for listed in response.groups {
                groups.extend(describe(&mut coordinator, &listed.group_id)?);
            }
        }
    }
    let request = ListGroupsRequest { types_filter: vec!["consumer".into()], ..Default::default() };
    let newer: BTreeSet<_> =
        coordinator.ask(request)?.groups.into_iter().map(|one| one.group_id).collect();
    groups
        .iter_mut()
        .filter(|one| newer.contains(&one.group))
        .for_each(|one| one.protocol = "consumer");
    match &groups[..] {
        all if args.json => all.iter().try_for_each(|one| print_line(&serde_json::to_string(one)?)),
        [] if listing != Code::NONE => Ok(()),
        [] => {
            eprint_line("no groups; `ringlog consume TOPIC --group NAME` makes one");
            Ok(())
        }
        [one] if named.is_some() => print_line(&details(one)),
        all => print_line(&overview(all)),
    }?;
    check_complete(listing, "groups")
}

/// Fails if the error code of a listing says that it lacks some `items`.
fn check_complete(listing: Code, items: &str) -> Result<(), Failure> {
    if listing == Code::NONE {
        return Ok(());
    }
    Err(Failure(format!("some {items} are not served and not listed; the server's log says why")))
}

fn unknown(name: &str) -> Failure {
    Failure(format!("there is no group {name:?}. `ringlog groups` shows all groups"))
}

fn delete(coordinator: &mut CoordinatorClient, name: &str) -> Result<(), Failure> {
    let response = coordinator.ask(DeleteGroupsRequest { groups_names: vec![name.to_owned()] })?;
    match response.results.first().map_or(Code::GROUP_ID_NOT_FOUND, |one| one.error_code) {
        Code::NONE => print_line(&format!("deleted group {}", shown(name))),
        Code::GROUP_ID_NOT_FOUND => Err(unknown(name)),
        Code::NON_EMPTY_GROUP => {
            Err(Failure(format!("group {name:?} has members: stop them first")))
        }
        code => Err(Failure(format!("group {name:?} is not deleted: {code}"))),
    }
}

fn describe(coordinator: &mut CoordinatorClient, name: &str) -> Result<Option<GroupJson>, Failure> {
    let request = DescribeGroupsRequest { groups: vec![name.to_owned()], ..Default::default() };
    let described =
        coordinator.ask(request)?.groups.pop().filter(|one| one.error_code == Code::NONE);
    let Some(described) = described else { return Ok(None) };
    let (committed, pending) = (coordinator.committed(name)?, coordinator.pending(name)?);
    let mut readers: BTreeMap<String, BTreeMap<u32, Option<String>>> = BTreeMap::new();
    for (topic, partition) in committed.keys().chain(&pending) {
        readers.entry(topic.clone()).or_default().insert(*partition, None);
    }
    for member in described.members.iter().filter(|_| described.protocol_type == PROTOCOL_TYPE) {
        let assignment = Assignment::parse(&member.member_assignment).unwrap_or_default();
        for share in assignment.assigned_partitions {
            let reads = |index| (index as u32, Some(member.member_id.clone()));
            readers.entry(share.topic).or_default().extend(share.partitions.into_iter().map(reads));
        }
    }
    let mut partitions = Vec::new();
    for (topic, mut readers) in readers {
        let logs = coordinator.partitions(&topic)?;
        for log in &logs {
            readers.entry(log.index).or_default();
        }
        for (partition, member) in readers {
            let key = (topic.clone(), partition);
            let offset = committed.get(&key).map(|(offset, _)| *offset);
            let log = logs.get(partition as usize).filter(|log| log.error == 0);
            let end = log.map(|log| log.high_watermark);
            let lag = end.zip(offset).map(|(end, offset)| end.saturating_sub(offset).max(0));
            partitions.push(PartitionLag {
                topic: topic.clone(),
                partition,
                offset,
                end,
                lag,
                member,
                pending: pending.contains(&key),
            });
        }
    }
    let members = described.members.into_iter().map(|member| MemberJson {
        topics: Subscription::parse(&member.member_metadata)
            .ok()
            .filter(|_| described.protocol_type == PROTOCOL_TYPE)
            .unwrap_or_default()
            .topics,
        id: member.member_id,
        instance: member.group_instance_id,
        client: member.client_id,
        host: member.client_host.trim_start_matches('/').to_owned(),
    });
    let lag = partitions.iter().filter_map(|place| place.lag).fold(0, i64::saturating_add);
    let (group, state) = (described.group_id, described.group_state);
    Ok(Some(GroupJson {
        group,
        state,
        protocol: "classic",
        lag,
        members: members.collect(),
        partitions,
    }))
}

/// Escapes control characters and bidirectional overrides: clients choose these names, and could
/// inject terminal commands or reverse the rest of a row.
fn shown(name: &str) -> String {
    let show =
        |c: char| if controls_display(c) { c.escape_debug().to_string() } else { c.to_string() };
    name.chars().map(show).collect()
}

fn overview(groups: &[GroupJson]) -> String {
    let mut table = render::table(&["group", "state", "members", "lag", "topics"]);
    for one in groups {
        let mut topics: Vec<String> = one.partitions.iter().map(|at| shown(&at.topic)).collect();
        topics.dedup();
        let (members, lag) = (one.members.len().to_string(), one.lag.to_string());
        table.add_row([shown(&one.group), one.state.clone(), members, lag, topics.join(", ")]);
    }
    let partitions = groups.iter().flat_map(|one| &one.partitions);
    let mut text = render::lines(&table);
    if let count @ 1.. = partitions.filter(|place| place.pending).count() {
        text += &format!("\n\npending offsets: {count}; see `ringlog groups --transactions`");
    }
    text
}

/// Member ids are long, so the partition table refers to members by number.
fn details(GroupJson { group, state, protocol, lag, members, partitions }: &GroupJson) -> String {
    let mut text =
        format!("group {}: {state}, members: {}, lag: {lag}", shown(group), members.len());
    if *protocol == "consumer" {
        text += ", group.protocol=consumer";
    }
    let unread = partitions.iter().filter(|place| place.offset.is_none()).count();
    if unread > 0 {
        text += &format!(", partitions without an offset: {unread}");
    }
    let is_past_end = |place: &&PartitionLag| place.end.is_some_and(|end| place.offset > Some(end));
    let past_end = partitions.iter().filter(is_past_end).count();
    if past_end > 0 {
        text += &format!(", offsets past the end of their partition: {past_end}");
    }
    if !partitions.is_empty() {
        let has_pending = partitions.iter().any(|place| place.pending);
        let mut header = vec!["topic", "partition", "offset", "end", "lag", "member"];
        header.extend(has_pending.then_some("pending"));
        let mut table = render::table(&header);
        for place in partitions {
            let member = members.iter().position(|one| Some(&one.id) == place.member.as_ref());
            let member = member.map(|at| at as i64 + 1);
            let numbers =
                [Some(place.partition.into()), place.offset, place.end, place.lag, member];
            let numbers = numbers.map(|number| number.map_or("-".into(), |n| n.to_string()));
            let pending = has_pending.then(|| if place.pending { "yes" } else { "-" }.to_owned());
            table.add_row(
                [shown(&place.topic)].into_iter().chain(numbers).chain(pending).collect::<Vec<_>>(),
            );
        }
        text = format!("{text}\n\n{}", render::lines(&table));
    }
    if !members.is_empty() {
        let mut table = render::left_table(&["member", "host", "id"]);
        for (number, one) in (1..).zip(members) {
            // Only the classic protocol's ids begin with the client's name.
            let name = one.instance.as_ref().unwrap_or(&one.client);
            let id = if *protocol == "consumer" {
                format!("{} ({name})", one.id)
            } else {
                one.id.clone()
            };
            table.add_row([format!("{number}"), shown(&one.host), shown(&id)]);
        }
        text = format!("{text}\n\n{}", render::lines(&table));
    }
    text
}
