//! `ringlog topic delete-records` and `ringlog topic roll`.

use clap::Args;
use ringlog_client::Start;

use super::confirm_deletion;
use crate::cli::Failure;
use crate::cli::connection::{ServerArgs, partitions};
use crate::cli::output::print_line;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog topic delete-records events --before 1000
  ringlog topic delete-records events --partition 0 --before end

This advances the log start offset durably. The next retention pass deletes the
segments below it. `end` deletes all records up to the high watermark.")]
pub struct DeleteRecords {
    topic: String,
    /// Delete only from this partition.
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// The first offset to keep, or `end`.
    #[arg(long, value_name = "OFFSET", value_parser = before)]
    before: i64,
    /// Delete from an internal topic, such as __consumer_offsets, without a question.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    server: ServerArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog topic roll events
  ringlog topic roll events --partition 0

An empty active segment is not rolled.")]
pub struct Roll {
    topic: String,
    /// Roll only this partition.
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    #[command(flatten)]
    server: ServerArgs,
}

fn before(text: &str) -> Result<i64, String> {
    match text {
        "end" => Ok(-1),
        text => text.parse().ok().filter(|offset| *offset >= 0).ok_or_else(|| {
            "give the first offset that stays (0 or more), or `end` for all".to_owned()
        }),
    }
}

pub fn delete(args: &DeleteRecords) -> Result<(), Failure> {
    let client = args.server.connect()?;
    confirm_deletion(&args.topic, args.force)?;
    partitions::selected(&client, &args.topic, args.partition)?.each(
        |partition| {
            // A request for `end` cannot be repeated, so each would take a new connection.
            let end = || client.offset_at(&args.topic, partition, &Start::Latest);
            let before = if args.before < 0 { end()? } else { args.before };
            client.delete_records(&args.topic, partition, before)
        },
        |partition, start| print_line(&format!("{}-{partition}: starts at {start}", args.topic)),
    )
}

pub fn roll(args: &Roll) -> Result<(), Failure> {
    let client = args.server.connect()?;
    partitions::selected(&client, &args.topic, args.partition)?.each(
        |partition| client.roll(&args.topic, partition),
        |partition, base| {
            print_line(&format!("{}-{partition}: active segment begins at {base}", args.topic))
        },
    )
}
