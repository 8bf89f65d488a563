//! `ringlog remote salvage`: lists or prints the records that a failover has lost.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use clap::Args;

use crate::cli::Failure;
use crate::cli::output::render::{escaped, lines, table};
use crate::cli::output::{StdoutWriter, eprint_line, print_line};
use crate::format::marker::Marker;
use crate::server::remote::standby::fenced::{FencedDir, FencedLog};
use crate::tools::records::RecordReader;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog remote salvage d/ringlog-fenced.*
  ringlog remote salvage d/ringlog-fenced.* --topic events |
    ringlog produce events --input json

A replaced owner that starts again as a standby keeps what its successor lacks
in a directory named ringlog-fenced.ID. Without --topic, this lists the offsets
there. The last of them may not have been acked, and then their producers have
sent them again. Records of transactions are printed only if they committed.")]
pub(super) struct RemoteSalvageArgs {
    /// Directories named ringlog-fenced.ID. Each data directory has its own.
    #[arg(value_name = "DIR", required = true)]
    dirs: Vec<PathBuf>,
    /// Print this topic's lost records, as `consume --json` does.
    #[arg(long)]
    topic: Option<String>,
    /// Print them although the topic has remote.acks.
    #[arg(long, requires = "topic")]
    unacked: bool,
}

const UNACKED: &str = "the topic has remote.acks, so these records were not acked as durable, and \
                       their producers may have sent them again. To print them, add --unacked";

pub(super) fn run(args: &RemoteSalvageArgs) -> Result<(), Failure> {
    let mut rows = table(&["partition", "first lost offset", "last lost offset", "remote.acks"]);
    let mut out = StdoutWriter::stdout()?;
    for path in &args.dirs {
        let shown = escaped(&path.to_string_lossy());
        let failed = |error: io::Error| Failure(format!("{shown}: {error}"));
        let dir = FencedDir::open(path).map_err(failed)?;
        dir.doubt.iter().for_each(|doubt| eprint_line(&format!("{shown}: {}", escaped(doubt))));
        for log in dir.logs.iter().filter(|log| args.topic.iter().all(|it| *it == log.topic)) {
            let lost = log.lost().map_err(failed)?;
            if !lost.is_empty() {
                let has_remote_acks = dir.remote_acks_topics.contains(&log.topic);
                let name = escaped(&log.name());
                let place = if args.dirs.len() > 1 { format!("{shown}/{name}") } else { name };
                let [first, last] = [lost.start, lost.end - 1].map(|offset| offset.to_string());
                rows.add_row([place, first, last, has_remote_acks.to_string()]);
                if args.topic.is_some() && has_remote_acks && !args.unacked {
                    return Err(Failure(UNACKED.to_owned()));
                } else if args.topic.is_some() {
                    print_records(log, &mut out).map_err(failed)?;
                }
            }
        }
    }
    out.finish()?;
    match &args.topic {
        Some(topic) if rows.is_empty() => Err(Failure(format!(
            "no lost records of the topic {topic:?} are there; without --topic, all are listed"
        ))),
        Some(_) => Ok(()),
        None if rows.is_empty() => print_line("no lost records are there"),
        None => print_line(&lines(&rows)),
    }
}

fn print_records(log: &FencedLog, out: &mut StdoutWriter) -> io::Result<()> {
    let mut markers = BTreeMap::new();
    log.each_lost_batch(|batch| {
        if let Some((marker, _)) = Marker::decode(&batch.header, batch.payload()) {
            markers.insert((marker.producer_id, batch.header.base_offset), marker.commit);
        }
    })?;
    let (mut reader, mut fault) = (RecordReader::default(), None);
    log.each_lost_batch(|batch| {
        let (id, offset) = (batch.header.producer_id, batch.header.base_offset);
        let is_committed = || markers.range((id, offset)..=(id, i64::MAX)).next();
        let is_shown = !batch.header.is_transactional() || is_committed().is_some_and(|it| *it.1);
        if is_shown && !batch.header.is_control() {
            let printed = reader.each(batch, &mut |it| {
                out.json_record(log.partition, &it.record);
                out.bytes(b"\n");
            });
            fault = fault.take().or(printed.err().map(|why| format!("offset {offset}: {why}")));
        }
    })?;
    fault.map_or(Ok(()), |why| Err(io::Error::other(format!("{}, {why}", log.name()))))
}
