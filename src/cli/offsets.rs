//! `ringlog offsets`: looks up an offset by time, the log's start or end, or the end of a leader
//! epoch.

use clap::Args;
use ringlog_client::Error;
use ringlog_client::blocking::Client;
use serde::Serialize;

use super::Failure;
use super::args::epoch;
use super::args::time::{self, OffsetQuery};
use super::connection::{ServerArgs, partitions};
use super::output::print_line;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog offsets events
  ringlog offsets events --time 2026-01-01T00:00:00Z
  ringlog offsets events --partition 0 --time earliest --json
  ringlog offsets events --epoch 3

For a time, the result is the first record at that time or later; for `max`, the
record with the largest timestamp. If there is no such record, the offset is
`none` (null with --json). With --epoch the result is the end offset of that
leader epoch, or of the latest earlier epoch that has records.")]
pub struct OffsetsArgs {
    topic: String,
    /// Query only this partition.
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// earliest, latest, max, or a time: 2026-01-31T12:00+01:00, 2026-01-31, -1h, or seconds or
    /// milliseconds since 1970.
    #[arg(long, default_value = "latest", value_name = "T", value_parser = OffsetQuery::parse,
          allow_hyphen_values = true)]
    time: OffsetQuery,
    /// Find the end offset of this leader epoch.
    #[arg(long, value_name = "E", conflicts_with = "time", value_parser = epoch())]
    epoch: Option<i32>,
    /// Print one line of JSON for each partition.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

#[derive(Serialize)]
struct OffsetJson<'a> {
    topic: &'a str,
    partition: u32,
    offset: Option<i64>,
    timestamp: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    epoch: Option<i32>,
}

pub fn run(args: &OffsetsArgs) -> Result<(), Failure> {
    let time = args.time.to_wire();
    let client = args.server.connect()?;
    partitions::selected(&client, &args.topic, args.partition)?.each(
        |partition| match args.epoch {
            Some(epoch) => epoch_end(&client, &args.topic, partition, epoch),
            None => by_time(&client, &args.topic, partition, time),
        },
        |_, found| {
            print_line(&if args.json { serde_json::to_string(&found)? } else { text(&found) })
        },
    )
}

fn by_time<'a>(
    client: &Client,
    topic: &'a str,
    partition: u32,
    time: i64,
) -> Result<OffsetJson<'a>, Error> {
    let (offset, timestamp) = client.list_offsets(topic, partition, time)?;
    Ok(OffsetJson {
        topic,
        partition,
        offset: Some(offset).filter(|offset| *offset >= 0),
        timestamp: Some(timestamp).filter(|timestamp| *timestamp >= 0),
        epoch: None,
    })
}

fn epoch_end<'a>(
    client: &Client,
    topic: &'a str,
    partition: u32,
    epoch: i32,
) -> Result<OffsetJson<'a>, Error> {
    let found = client.end_offset_for_epoch(topic, partition, epoch)?;
    let (epoch, offset) = found.unzip();
    Ok(OffsetJson { topic, partition, offset, timestamp: None, epoch })
}

fn text(found: &OffsetJson<'_>) -> String {
    let offset = found.offset.map_or("none".to_owned(), |offset| offset.to_string());
    let mut line = format!("{}-{}: {offset}", found.topic, found.partition);
    if let Some(timestamp) = found.timestamp {
        line.push_str(&format!(" at {}", time::show(timestamp)));
    }
    if let Some(epoch) = found.epoch {
        line.push_str(&format!(" is where epoch {epoch} ends"));
    }
    line
}
