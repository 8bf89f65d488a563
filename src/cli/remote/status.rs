//! `ringlog remote status`: the state of a server's store, and each partition's ranges and lag.

use std::fmt::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use ringlog_client::Config;
use ringlog_client::blocking::Client;
use ringlog_kafka::stored::is_internal_topic;
use serde_json::json;

use crate::cli::Failure;
use crate::cli::connection::{ServerArgs, failed};
use crate::cli::output::print_line;
use crate::cli::output::render::{bytes, escaped, lines, table};
use crate::protocol::stats::{CopiedPartition, RemoteRequest, RemoteResponse};
use crate::protocol::topics::STATE_NAMES;
use crate::server::remote::salvage_advice;
use crate::server::remote::socket::{self, RoleReport};

const TIMEOUT: Duration = Duration::from_secs(10);
/// A server renews its status about once a second, so a new topic is missing for that long.
const NEW_TOPIC_WAIT: Duration = Duration::from_secs(3);
const NAMED_TOPICS_MAX: usize = 20;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog remote status
  ringlog remote status events --json | jq .lag_ms
  ringlog remote status --data-dir /var/lib/ringlog     # a standby

Offsets below `local` are only in the bucket. Those below `sealed` are there as
segments, and a restore would recover those below `copied`. The lag is the age
of the oldest record that is not copied.

Exit codes: 0 if copying works or is starting, or if the standby follows a
current copy; 1 if not; 2 for bad usage.")]
pub struct RemoteStatusArgs {
    /// List only this topic's partitions.
    #[arg(value_name = "TOPIC")]
    topic: Option<String>,
    /// Ask the standby, or the owner without a lease, that runs on this data directory.
    #[arg(long, value_name = "DIR", conflicts_with = "topic")]
    data_dir: Option<PathBuf>,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

pub fn run(args: &RemoteStatusArgs) -> Result<(), Failure> {
    if let Some(dir) = &args.data_dir {
        let report = socket::status(dir)?;
        let salvage = salvage_advice(&report.salvage_dirs).map(|it| format!("\n{}", escaped(&it)));
        let text = role_text(&report) + &salvage.unwrap_or_default();
        print_line(&if args.json { json!(report).to_string() } else { text })?;
        let is_current = report.is_following && report.stale_ms.is_none();
        return if is_current { Ok(()) } else { Err(Failure::told()) };
    }
    let client = args.server.connect()?;
    let mut connection = client.open(client.info().shard)?;
    let topic = args.topic.as_deref().unwrap_or_default();
    let asked_at = Instant::now();
    loop {
        connection.call_within(&RemoteRequest { topic }, TIMEOUT)?;
        let is_listed = topic.is_empty() || connection.response::<RemoteResponse<'_>>()?.of > 0;
        if is_listed || asked_at.elapsed() > NEW_TOPIC_WAIT {
            break;
        }
        std::thread::sleep(NEW_TOPIC_WAIT / 20);
    }
    let status: RemoteResponse<'_> = connection.response()?;
    let is_working = ["ok", "starting"].contains(&status.state);
    if status.state == "ok" && status.of == 0 && !topic.is_empty() {
        return Err(Failure(format!(
            "no topic {topic:?} is copied: check its name, its remote.storage.enable, and that you \
             may describe it"
        )));
    }
    let uncopied = if topic.is_empty() { without_copy(&client, &status)? } else { Vec::new() };
    print_line(&match args.json {
        true => as_json(&status, &uncopied).to_string(),
        false => as_text(&status, &uncopied),
    })?;
    let has_failed_upload = status.partitions.iter().any(|one| !one.error.is_empty());
    if is_working && !has_failed_upload { Ok(()) } else { Err(Failure::told()) }
}

/// The topics that are not copied, or have an offline partition.
fn without_copy(client: &Client, status: &RemoteResponse<'_>) -> Result<Vec<String>, Failure> {
    let topics = client.list_topics().map_err(failed)?;
    if topics.iter().map(|(_, topic)| topic.partitions.len()).sum::<usize>() <= status.of as usize {
        return Ok(Vec::new());
    }
    let listed = |name: &str| status.partitions.iter().filter(|row| row.topic == name).count();
    let unlisted = topics.iter().filter(|(name, topic)| listed(name) < topic.partitions.len());
    // A topic may also be unlisted because it is new, or be deleted by now.
    let lacks_copy = |name: &&String| {
        client.describe_topic(name).is_ok_and(|topic| {
            let is_off = |it: &Config| it.key == "remote.storage.enable" && it.value == "false";
            !is_internal_topic(name) && topic.configs.iter().any(is_off)
                || topic
                    .partitions
                    .iter()
                    .any(|it| !STATE_NAMES.iter().any(|name| it.state.starts_with(name)))
        })
    };
    Ok(unlisted.map(|(name, _)| name).filter(lacks_copy).cloned().collect())
}

fn role_text(report: &RoleReport) -> String {
    let url = escaped(&report.url);
    if report.is_of_owner() {
        let why = report.error.as_deref().unwrap_or("it is starting, and waits for the store");
        return format!("{url}: owner, but {}", escaped(why));
    } else if !report.is_following {
        let why = report.error.as_deref().unwrap_or("it is starting, or downloading the bucket");
        return format!("{url}: standby, but not following: {}", escaped(why));
    }
    let (lag, silence) = (seconds(report.lag_ms), seconds(report.silence_ms));
    let topics = match (report.stale_ms.map(seconds), &report.unprotected_topics[..]) {
        (Some(age), _) => {
            format!("Nothing was copied for {age}: a takeover would lose what came since.")
        }
        (_, []) => "All topics have a current copy.".to_owned(),
        (_, topics) => format!("A takeover would lose records of: {}", escaped(&topics.join(", "))),
    };
    format!("{url}: standby; lag {lag}, the owner's last write was {silence} ago\n{topics}")
}

fn as_text(status: &RemoteResponse<'_>, uncopied: &[String]) -> String {
    let (url, state) = (escaped(status.url), escaped(status.state));
    let (lag, pending) = (seconds(status.lag_ms), bytes(status.pending_bytes));
    let mut text = format!("{url}: {state}; lag {lag}, {pending} pending");
    // Writing to a String cannot fail.
    if !status.error.is_empty() {
        let _ = write!(text, "\n{}", escaped(status.error));
    }
    if !uncopied.is_empty() {
        let (count, shown) = (uncopied.len(), &uncopied[..uncopied.len().min(NAMED_TOPICS_MAX)]);
        let more = if count > shown.len() { ", ..." } else { "" };
        let names = escaped(&shown.join(", "));
        let _ = write!(
            text,
            "\ntopics without a current copy: {count} ({names}{more}); `ringlog topic alter NAME \
             --config remote.storage.enable=true` gives one"
        );
    }
    let name = |one: &CopiedPartition<'_>| format!("{}-{}", escaped(one.topic), one.partition);
    let mut rows = table(&[
        "partition",
        "start",
        "local",
        "sealed",
        "copied",
        "end",
        "in bucket",
        "pending",
        "lag",
    ]);
    for one in &status.partitions {
        let offsets = [one.log_start, one.local_start, one.segments_end, one.copied_end, one.end];
        let amounts = [bytes(one.remote_bytes), bytes(one.pending_bytes), seconds(one.lag_ms)];
        rows.add_row(
            [name(one)].into_iter().chain(offsets.map(|it| it.to_string())).chain(amounts),
        );
    }
    if !status.partitions.is_empty() {
        let _ = write!(text, "\n\n{}", lines(&rows));
    }
    for one in status.partitions.iter().filter(|one| !one.error.is_empty()) {
        let _ = write!(text, "\n{}: {}", name(one), escaped(one.error));
    }
    let unlisted = (status.of as usize).saturating_sub(status.partitions.len());
    if unlisted > 0 {
        let _ = write!(text, "\n{unlisted} more partitions are not listed: name a topic");
    }
    text
}

fn as_json(status: &RemoteResponse<'_>, uncopied: &[String]) -> serde_json::Value {
    let error = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let partitions = status.partitions.iter().map(|one| {
        json!({
            "topic": one.topic,
            "partition": one.partition,
            "log_start": one.log_start,
            "local_start": one.local_start,
            "segments_end": one.segments_end,
            "copied_end": one.copied_end,
            "end": one.end,
            "remote_bytes": one.remote_bytes,
            "pending_bytes": one.pending_bytes,
            "lag_ms": one.lag_ms,
            "error": error(one.error),
        })
    });
    json!({
        "url": status.url,
        "role": if status.state == "fenced" { "fenced" } else { "owner" },
        "state": status.state,
        "error": error(status.error),
        "lag_ms": status.lag_ms,
        "pending_bytes": status.pending_bytes,
        "topics_without_copy": uncopied,
        "partition_count": status.of,
        "partitions": partitions.collect::<Vec<_>>(),
    })
}

fn seconds(ms: u64) -> String {
    format!("{:.1} s", ms as f64 / 1000.0)
}
