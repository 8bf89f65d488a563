//! `ringlog remote restore`: builds a data directory from a bucket, and shows what it holds.

use std::ops::Range;
use std::path::PathBuf;

use clap::Args;
use serde_json::json;

use super::with_store;
use crate::cli::args::refuse_list;
use crate::cli::output::render::{bytes, escaped, lines, table};
use crate::cli::output::{eprint_line, print_line};
use crate::cli::{Failure, interrupt};
use crate::io::process::owner::switch_to_owner;
use crate::server::config::remote::StoreArgs;
use crate::server::remote::restore::{RestoreOptions, RestoreReport, restore};

#[derive(Args, Debug)]
#[command(override_usage = "ringlog remote restore [OPTIONS] --data-dir <DIR> --remote <URL>")]
#[command(after_help = "\
Examples:
  ringlog remote restore --remote s3://logs/prod --data-dir d &&
    ringlog serve --remote s3://logs/prod --data-dir d

It fences the server that owns the prefix: that one refuses appends from its
next tick on. Topics, settings, group offsets, transactions, users and ACLs
return. Sealed segments stay in the bucket, except those of compacted topics.
A topic without a complete copy stays offline, unless it has opted out of the
copy. If the restore is interrupted, run it again.")]
pub struct RemoteRestoreArgs {
    /// A new data directory, which must be empty or not exist. Repeat it for each drive.
    #[arg(long, value_name = "DIR", required = true)]
    data_dir: Vec<PathBuf>,
    /// Restore although the last commit is less than two intervals old.
    #[arg(long)]
    force: bool,
    /// Continue past missing or corrupt objects. Their records are lost.
    #[arg(long)]
    accept_damage: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    store: StoreArgs,
}

pub fn run(args: &RemoteRestoreArgs) -> Result<(), Failure> {
    interrupt::abort_with(|| "the restore is unfinished: run it again".into());
    let RemoteRestoreArgs { data_dir: data_dirs, force, accept_damage, .. } = args;
    let options = RestoreOptions { data_dirs, force: *force, accept_damage: *accept_damage };
    data_dirs.iter().try_for_each(|dir| refuse_list(dir))?;
    let (data_dir, location) = (&data_dirs[0], args.store.location()?);
    let inputs = data_dirs[1..].iter().map(PathBuf::as_path).chain(location.credentials.file());
    switch_to_owner(data_dir, &Vec::from_iter(inputs))?;
    let report = with_store(&args.store, async |store| restore(store, &options).await)??;
    for damage in &report.damage {
        eprint_line(&format!("ringlog: accepted: {}", escaped(damage)));
    }
    for topic in report.topics.iter().filter(|topic| topic.is_withheld) {
        eprint_line(&format!(
            "ringlog: {0} has no complete copy, so it stays offline until `ringlog topic alter {0} \
             --accept-loss`",
            topic.name
        ));
    }
    if report.abort_markers > 0 {
        eprint_line(&format!(
            "ringlog: open transactions were aborted (markers: {}). The old server may have \
             committed them, and other partitions may show their records",
            report.abort_markers
        ));
    }
    if args.json {
        return print_line(&as_json(&report).to_string());
    }
    let mut rows = table(&["topic", "partitions", "with a copy", "offsets"]);
    for topic in &report.topics {
        let copies = topic.partitions.iter().flatten();
        let offsets: i128 = copies.clone().map(|range| i128::from(range.end - range.start)).sum();
        let (all, copied) = (topic.partitions.len(), copies.count());
        rows.add_row([
            topic.name.clone(),
            all.to_string(),
            copied.to_string(),
            offsets.to_string(),
        ]);
    }
    print_line(&format!(
        "{}\nDownloaded {} into {}. Start the server on it with the same --remote.",
        lines(&rows),
        bytes(report.downloaded_bytes),
        Vec::from_iter(data_dirs.iter().map(|dir| dir.display().to_string())).join(", ")
    ))
}

fn as_json(report: &RestoreReport) -> serde_json::Value {
    let partitions = report.topics.iter().flat_map(|topic| {
        topic.partitions.iter().enumerate().map(|(partition, range)| {
            let Range { start, end } = range.clone().unwrap_or_default();
            json!({"topic": topic.name, "partition": partition, "has_copy": range.is_some(),
                "log_start": start, "end": end})
        })
    });
    json!({"partitions": partitions.collect::<Vec<_>>(),
        "downloaded_bytes": report.downloaded_bytes, "abort_markers": report.abort_markers,
        "outside_cut": report.outside_cut, "damage": report.damage})
}
