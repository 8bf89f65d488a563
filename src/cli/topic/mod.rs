//! `ringlog topic`: creates, lists, describes, alters and deletes topics. Its subcommands
//! `delete-records` and `roll` are in [`records`], and `move` is in [`placement`].

mod log_dirs;
mod placement;
mod records;
mod retention;

use std::io::{IsTerminal, Write};
use std::time::Duration;

use clap::{Args, Subcommand};
use ringlog_client::blocking::Client;
use ringlog_client::internals::{Cause, Connection};
use ringlog_client::{Config, PartitionDescription, TopicDescription};
use ringlog_kafka::stored::OFFSETS_TOPIC;
use serde::Serialize;

use super::Failure;
use super::connection::{ServerArgs, failed};
use super::output::{eprint_line, print_line, render};
use crate::errors::ErrorCode;
use crate::format::identity::render_uuid;
use crate::protocol::Request;
use crate::protocol::topics::{
    AddPartitionsRequest, ConfigSource, CreateRequest, CreateResponse, STATE_NAMES,
};
use crate::server::topics::INCOMPLETE;

/// The time that the server gets to create and sync the files of each added partition.
const TIMEOUT_PER_PARTITION: Duration = Duration::from_millis(50);

/// The internal topics of ringlog and Kafka, with a description of their contents.
const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "the members and committed offsets of all consumer groups"),
    ("__transaction_state", "the state of all transactions"),
    ("__share_group_state", "the state of all share groups"),
];

#[derive(Args, Debug)]
pub struct TopicArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Create a topic.
    Create(Create),
    /// List all topics with their partitions and ids.
    List(List),
    /// Show a topic's settings and the state of its partitions, or the data directories.
    Describe(Describe),
    /// Change a topic's settings, or add partitions.
    Alter(Alter),
    /// Move a partition to another shard, at the next start.
    Move(placement::MoveArgs),
    /// Delete a topic and its records.
    Delete(Delete),
    /// Delete the records before an offset.
    DeleteRecords(records::DeleteRecords),
    /// Roll the active segments.
    Roll(records::Roll),
}

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog topic create events
  ringlog topic create events --if-not-exists
  ringlog topic create events --partitions 2 --config flush.policy=group
  ringlog topic create log --config retention.ms=7days \\
    --config compression.type=zstd
  ringlog topic create small --config segment.bytes=16MiB --config segment.ms=1h

A note on standard error says when the records expire: after 7 days, unless the
topic or the server has other settings. retention.ms=-1 keeps them for ever.")]
struct Create {
    name: String,
    /// Number of partitions.
    #[arg(short, long, default_value_t = 1, value_name = "N")]
    partitions: u32,
    /// Create one partition on each of these shards, such as 0,2,2.
    #[arg(long, value_name = "LIST", value_delimiter = ',', conflicts_with = "partitions")]
    on_shards: Vec<u16>,
    /// Succeed if the topic exists, and leave its partitions and settings as they are.
    #[arg(long)]
    if_not_exists: bool,
    /// A topic setting. Repeat the flag for more.
    #[arg(long, value_name = "KEY=VALUE", value_parser = key_value)]
    config: Vec<(String, String)>,
    #[command(flatten)]
    server: ServerArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog topic list
  ringlog topic list --json

On a terminal, the table leaves out internal topics such as __consumer_offsets.
They are listed with --json, and when the output goes to a pipe or a file.")]
struct List {
    /// Print one line of JSON for each topic.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog topic describe events
  ringlog topic describe events --json
  ringlog topic describe --dirs              # all topics, by data directory
  ringlog topic describe events --dirs")]
struct Describe {
    #[arg(required_unless_present = "dirs")]
    name: Option<String>,
    /// Show the data directories instead: their state and space, and the size and lag of each
    /// partition.
    #[arg(long)]
    dirs: bool,
    /// Print a JSON object. With --dirs, print one line of JSON for each directory.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog topic alter events --config segment.ms=1h --delete-config flush.policy
  ringlog topic alter events --partitions 8
  ringlog topic alter events --accept-loss

Added partitions are empty. Producers then map most keys to other partitions, so
a key's new records are not ordered after its old ones.")]
struct Alter {
    name: String,
    /// Add partitions until the topic has this many.
    #[arg(short, long, value_name = "N")]
    partitions: Option<u32>,
    /// A topic setting. Repeat the flag for more.
    #[arg(long, value_name = "KEY=VALUE", value_parser = key_value,
          required_unless_present_any = ["delete_config", "partitions", "accept_loss"])]
    config: Vec<(String, String)>,
    /// Reset this setting to the server's default. Repeat the flag for more.
    #[arg(long, value_name = "KEY")]
    delete_config: Vec<String>,
    /// Serve the partitions that a takeover or a restore has left offline, without what they lack.
    #[arg(long)]
    accept_loss: bool,
    #[command(flatten)]
    server: ServerArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  ringlog topic delete events

On a terminal, deleting an internal topic such as __consumer_offsets asks for a
confirmation. Without a terminal it only prints a warning.")]
struct Delete {
    name: String,
    /// Delete an internal topic, such as __consumer_offsets, without a question.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    server: ServerArgs,
}

fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("give KEY=VALUE, for example segment.ms=3600000".to_owned()),
    }
}

pub fn run(args: &TopicArgs) -> Result<(), Failure> {
    match &args.command {
        Command::Create(args) => create(args),
        Command::List(args) => list(args),
        Command::Describe(args) => describe(args),
        Command::Alter(args) => alter(args),
        Command::Move(args) => placement::reassign(args),
        Command::Delete(args) => delete(args),
        Command::DeleteRecords(args) => records::delete(args),
        Command::Roll(args) => records::roll(args),
    }
}

fn create(args: &Create) -> Result<(), Failure> {
    let configs: Vec<(&str, &str)> =
        args.config.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
    let client = args.server.connect()?;
    let show_id = |id| render_uuid(uuid::Uuid::from_bytes(id));
    let Create { name, on_shards, if_not_exists, .. } = args;
    let partitions = args.partitions.max(on_shards.len() as u32);
    let exists = Some(ErrorCode::TopicAlreadyExists);
    let created = if on_shards.is_empty() {
        match call_creating(&client, &CreateRequest { name, partitions, configs }, partitions) {
            Err(error) if *if_not_exists && error.server_code() == exists => None,
            connection => {
                let connection = connection?;
                let CreateResponse { id, notices, .. } = connection.response()?;
                Some((id, notices.into_iter().map(String::from).collect()))
            }
        }
    } else {
        let id = placement::create(&client, name, on_shards, &configs, *if_not_exists)?;
        id.map(|id| (id, client.describe_topic(name).map_or(Vec::new(), |it| it.notices)))
    };
    if let Some((id, notices)) = created {
        notes(&notices);
        print_line(&format!("created {name}, partitions: {partitions}, id: {}", show_id(id)))?;
    } else {
        let topic = client.describe_topic(name).map_err(failed)?;
        let (partitions, id) = (topic.partitions.len(), show_id(topic.id));
        print_line(&format!("found {name}, partitions: {partitions}, id: {id}"))?;
    }
    // The topic exists, so the command has succeeded even if this request fails.
    if let Ok(topic) = client.describe_topic(name) {
        notes(&[retention::summary(&topic.configs)]);
    }
    Ok(())
}

/// Sends a request that creates up to `partitions` partitions. Returns the connection that has the
/// response.
fn call_creating<'a>(
    client: &Client,
    request: &impl Request<'a>,
    partitions: u32,
) -> Result<Connection, Cause> {
    let mut connection = client.open(client.info().shard)?;
    let timeout = connection.request_timeout() + TIMEOUT_PER_PARTITION * partitions;
    connection.call_within(request, timeout).map(|()| connection)
}

/// Prints the server's notices to standard error, keeping standard output parseable.
fn notes(notices: &[String]) {
    for notice in notices {
        eprint_line(&format!("note: {notice}"));
    }
}

/// Describes the contents of an internal topic. Returns `None` for any other topic.
fn internal_contents(topic: &str) -> Option<&'static str> {
    INTERNAL_TOPICS.iter().find(|(name, _)| *name == topic).map(|(_, contents)| *contents)
}

/// Asks before records of an internal topic are deleted. Without a terminal it refuses, because a
/// script that deletes all listed topics would take these too.
pub(super) fn confirm_deletion(topic: &str, force: bool) -> Result<(), Failure> {
    let Some(contents) = internal_contents(topic).filter(|_| !force) else { return Ok(()) };
    let danger = format!("{topic} holds {contents}; what is deleted from it is lost for good");
    let (stdin, mut stderr) = (std::io::stdin(), std::io::stderr());
    if !(stdin.is_terminal() && stderr.is_terminal()) {
        return Err(Failure(format!("{danger}. To delete it all the same, add --force")));
    }
    eprint_line(&danger);
    write!(stderr, "Type 'yes' to delete it: ")?;
    let mut answer = String::new();
    stdin.read_line(&mut answer)?;
    if matches!(answer.trim().to_lowercase().as_str(), "yes" | "y") {
        return Ok(());
    }
    Err(Failure(format!(
        "nothing of {topic} is deleted. `ringlog groups NAME --delete` deletes one group"
    )))
}

fn delete(args: &Delete) -> Result<(), Failure> {
    let client = args.server.connect()?;
    confirm_deletion(&args.name, args.force)?;
    client.delete_topic(&args.name).map_err(failed)?;
    print_line(&format!("deleted {}", args.name))
}

#[derive(Serialize)]
struct ListedTopic {
    topic: String,
    id: String,
    partitions: usize,
}

fn list(args: &List) -> Result<(), Failure> {
    let topics = args.server.connect()?.list_topics().map_err(failed)?;
    if topics.is_empty() {
        args.server.note_filtered("topics");
    }
    let topics = topics.into_iter().map(|(topic, known)| ListedTopic {
        topic,
        id: render_uuid(uuid::Uuid::from_bytes(known.id)),
        partitions: known.partitions.len(),
    });
    if args.json {
        for topic in topics {
            print_line(&serde_json::to_string(&topic)?)?;
        }
        return Ok(());
    }
    let mut table = render::left_table(&["topic", "partitions", "id"]);
    let shows_internal = !std::io::stdout().is_terminal();
    for topic in topics.filter(|one| shows_internal || internal_contents(&one.topic).is_none()) {
        table.add_row([topic.topic, topic.partitions.to_string(), topic.id]);
    }
    print_line(&render::lines(&table))
}

#[derive(Serialize)]
struct TopicJson<'a> {
    topic: &'a str,
    id: String,
    configs: Vec<ConfigJson<'a>>,
    partitions: Vec<PartitionJson<'a>>,
    notices: &'a [String],
}

#[derive(Serialize)]
struct ConfigJson<'a> {
    key: &'a str,
    value: &'a str,
    source: &'static str,
    default: &'a str,
}

#[derive(Serialize)]
struct PartitionJson<'a> {
    partition: u32,
    shard: u16,
    start: Option<i64>,
    high_watermark: Option<i64>,
    staged: Option<i64>,
    written: Option<i64>,
    durable: Option<i64>,
    leader_epoch: i32,
    bytes: u64,
    segments: u32,
    state: &'a str,
}

fn describe(args: &Describe) -> Result<(), Failure> {
    let Some(name) = args.name.as_deref().filter(|_| !args.dirs) else {
        return describe_dirs(args);
    };
    let topic = args.server.connect()?.describe_topic(name).map_err(failed)?;
    if topic.configs.is_empty() {
        notes(&[retention::WITHHELD.to_owned()]);
    }
    if args.json {
        return print_line(&serde_json::to_string(&described(&topic))?);
    }
    notes(&topic.notices);
    print_line(&text(&topic))
}

fn describe_dirs(args: &Describe) -> Result<(), Failure> {
    let client = args.server.connect()?;
    let topics: Vec<&str> = args.name.as_deref().into_iter().collect();
    if let [name] = *topics {
        client.describe_topic(name).map_err(failed)?; // fails if there is no such topic
    }
    let dirs = client.describe_log_dirs(&topics).map_err(failed)?;
    if args.json { log_dirs::print_json(&dirs) } else { log_dirs::print_text(&dirs) }
}

fn described(topic: &TopicDescription) -> TopicJson<'_> {
    TopicJson {
        topic: &topic.name,
        id: render_uuid(uuid::Uuid::from_bytes(topic.id)),
        configs: topic.configs.iter().map(setting).collect(),
        partitions: topic.partitions.iter().map(partition_json).collect(),
        notices: &topic.notices,
    }
}

fn setting(config: &Config) -> ConfigJson<'_> {
    ConfigJson {
        key: &config.key,
        value: &config.value,
        source: config.source.name(),
        default: &config.default,
    }
}

fn partition_json(partition: &PartitionDescription) -> PartitionJson<'_> {
    let known = |mark: i64| (mark >= 0).then_some(mark);
    PartitionJson {
        partition: partition.index,
        shard: partition.shard.0,
        start: known(partition.start),
        high_watermark: known(partition.high_watermark),
        staged: known(partition.staged),
        written: known(partition.written),
        durable: known(partition.durable),
        leader_epoch: partition.leader_epoch,
        bytes: partition.bytes,
        segments: partition.segments,
        state: &partition.state,
    }
}

/// Formats the settings: overrides first, then defaults.
fn settings(configs: &[Config]) -> String {
    let (default, given): (Vec<&Config>, Vec<&Config>) =
        configs.iter().partition(|config| config.source == ConfigSource::Default);
    let mut parts = Vec::new();
    if !given.is_empty() {
        let mut table = render::left_table(&["setting", "value", "from", "default"]);
        for one in given {
            table.add_row([&one.key, &one.value, one.source.name(), shown(&one.default)]);
        }
        parts.push(render::lines(&table));
    }
    let mut table = render::left_table(&["at its default", "value"]);
    for one in default {
        table.add_row([&one.key, shown(&one.value)]);
    }
    parts.push(render::lines(&table));
    parts.join("\n\n")
}

/// Shows an empty value as `-`.
fn shown(value: &str) -> &str {
    if value.is_empty() { "-" } else { value }
}

fn text(topic: &TopicDescription) -> String {
    let header =
        ["partition", "shard", "start", "end", "durable", "epoch", "segments", "size", "state"];
    let mut places = render::table(&header);
    let mark = |mark: i64| if mark < 0 { "-".to_owned() } else { mark.to_string() };
    let mut reasons = Reasons::default();
    for partition in &topic.partitions {
        let (state, reason) = state_and_reason(&partition.state);
        reasons.add(partition.index, reason);
        places.add_row([
            partition.index.to_string(),
            partition.shard.to_string(),
            mark(partition.start),
            mark(partition.high_watermark),
            mark(partition.durable),
            partition.leader_epoch.to_string(),
            partition.segments.to_string(),
            render::bytes(partition.bytes),
            state.to_owned(),
        ]);
    }
    let id = render_uuid(uuid::Uuid::from_bytes(topic.id));
    let mut parts = vec![format!("topic {}, id {id}", topic.name)];
    parts.extend((!topic.configs.is_empty()).then(|| settings(&topic.configs)));
    parts.push(render::lines(&places) + &reasons.text());
    parts.join("\n\n")
}

/// Splits a partition's state into its short name and the reason, if the server gives one.
fn state_and_reason(state: &str) -> (&str, Option<&str>) {
    let (name, more) = state.split_once("; ").map_or((state, None), |(a, b)| (a, Some(b)));
    if STATE_NAMES.contains(&name) { (name, more) } else { ("offline", Some(state)) }
}

/// The reasons for the partition states, deduplicated.
#[derive(Default)]
struct Reasons<'a>(Vec<(&'a str, Vec<u32>)>);

impl<'a> Reasons<'a> {
    fn add(&mut self, partition: u32, reason: Option<&'a str>) {
        let Some(reason) = reason else { return };
        match self.0.iter_mut().find(|(known, _)| *known == reason) {
            Some((_, partitions)) => partitions.push(partition),
            None => self.0.push((reason, vec![partition])),
        }
    }

    /// Formats one line for each reason, after an empty line.
    fn text(&self) -> String {
        let lines = self.0.iter().map(|(reason, partitions)| {
            let noun = if partitions.len() == 1 { "partition" } else { "partitions" };
            format!("\n{noun} {}: {reason}", render::ranges(partitions))
        });
        let lines: String = lines.collect();
        if lines.is_empty() { lines } else { format!("\n{lines}") }
    }
}

fn alter(args: &Alter) -> Result<(), Failure> {
    let set = args.config.iter().map(|(key, value)| (key.as_str(), Some(value.as_str())));
    let unset = args.delete_config.iter().map(|key| (key.as_str(), None));
    let accepted = args.accept_loss.then_some((INCOMPLETE, None));
    let changes: Vec<(&str, Option<&str>)> = set.chain(unset).chain(accepted).collect();
    // The settings go first: unlike added partitions, they can be taken back.
    if !changes.is_empty() {
        let altered = args.server.connect()?.alter_topic(&args.name, &changes).map_err(failed)?;
        notes(&altered.notices);
        print_line(&match changes[..] {
            [(INCOMPLETE, None)] => format!("{} is served without what it has lost", args.name),
            _ => settings(&altered.configs),
        })?;
    }
    args.partitions.map_or(Ok(()), |partitions| add_partitions(args, partitions))
}

fn add_partitions(Alter { name, server, .. }: &Alter, partitions: u32) -> Result<(), Failure> {
    call_creating(&server.connect()?, &AddPartitionsRequest { name, partitions }, partitions)?;
    print_line(&format!("altered {name}, partitions: {partitions}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_is_short_and_its_reason_is_told_once() {
        let away = "its data directory d is offline: not mounted";
        let mut reasons = Reasons::default();
        for (partition, (state, shown)) in [
            ("open", "open"),
            (away, "offline"),
            (away, "offline"),
            ("open; damaged: 2, first at offset 7", "open"),
            (away, "offline"),
        ]
        .into_iter()
        .enumerate()
        {
            let (name, reason) = state_and_reason(state);
            assert_eq!(name, shown);
            reasons.add(partition as u32, reason);
        }
        let text =
            format!("\n\npartitions 1, 2, 4: {away}\npartition 3: damaged: 2, first at offset 7");
        assert_eq!(reasons.text(), text);
    }
}
