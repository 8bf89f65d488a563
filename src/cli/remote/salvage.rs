//! `ringlog remote salvage`: lists or prints the records that a failover has lost.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::Failure;
use crate::cli::output::render::{escaped, lines, table};
use crate::cli::output::{StdoutWriter, eprint_line, print_line};
use crate::format::batch::BatchHeader;
use crate::format::marker::Marker;
use crate::format::unpack::Unpacked;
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
sent them again. Records of transactions are printed only if they committed,
deleted ones never, and in a compacted topic not those of keys that the
successor has written since.

If it is in doubt which records are lost, the command prints nothing and fails.")]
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
    /// Print in spite of a doubt. The successor may then have these records, or newer values of
    /// their keys, and others may be lost too.
    #[arg(long)]
    force: bool,
}

const UNACKED: &str = "the topic has remote.acks, so these records were not acked as durable, and \
                       their producers may have sent them again. To print them, add --unacked";

pub(super) fn run(args: &RemoteSalvageArgs) -> Result<(), Failure> {
    let mut rows = table(&["partition", "first lost offset", "last lost offset", "remote.acks"]);
    let (dirs, mut printable) = (open_all(args)?, Vec::new());
    for (path, dir) in &dirs {
        let failed = |error| failed_at(path, &error);
        for log in dir.logs.iter().filter(|log| args.topic.iter().all(|it| *it == log.topic)) {
            let lost = log.lost().map_err(failed)?;
            if lost.is_empty() {
                continue;
            }
            let has_remote_acks = dir.remote_acks_topics.contains(&log.topic);
            let place = if dirs.len() > 1 { path.join(log.name()) } else { log.name().into() };
            let place = escaped(&place.to_string_lossy());
            let [first, last] = [lost.start, lost.end - 1].map(|offset| offset.to_string());
            rows.add_row([place, first, last, has_remote_acks.to_string()]);
            if args.topic.is_some() && has_remote_acks && !args.unacked {
                return Err(Failure(UNACKED.to_owned()));
            } else if args.topic.is_some() {
                let outdated = if dir.compacted_topics.contains(&log.topic) {
                    outdated_keys(log, path, args.force)
                } else if args.force {
                    Ok(HashSet::new())
                } else {
                    each_record(log, &mut |_, _| {}).map(|()| HashSet::new())
                };
                printable.push((path, log, outdated.map_err(failed)?));
            }
        }
    }
    // All logs are checked first. After a failure halfway, a second run would repeat records.
    let mut out = StdoutWriter::stdout()?;
    for (path, log, outdated) in printable {
        print_records(log, &outdated, &mut out).map_err(|error| failed_at(path, &error))?;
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

fn failed_at(path: &Path, why: &dyn Display) -> Failure {
    Failure(format!("{}: {why}", escaped(&path.to_string_lossy())))
}

/// Opens each directory once, however often it is named. Refuses one that is in doubt.
fn open_all(args: &RemoteSalvageArgs) -> Result<Vec<(&Path, FencedDir)>, Failure> {
    let (mut dirs, mut seen) = (Vec::new(), HashSet::new());
    for path in &args.dirs {
        let failed = |error| failed_at(path, &error);
        let real = path.canonicalize().map_err(failed)?;
        let is_named_fenced = FencedDir::has_name(&real);
        if !seen.insert(real) {
            continue;
        }
        let dir = FencedDir::open(path).map_err(failed)?;
        if let Some(doubt) = dir.doubt.as_deref().filter(|_| !args.force) {
            let advice = if is_named_fenced {
                "To print its records all the same, add --force, and leave out those that the \
                 successor has before you produce them"
            } else {
                "Name a directory ringlog-fenced.ID, which a replaced owner makes when it starts \
                 as a standby. To print the records of this one all the same, add --force"
            };
            let doubt = escaped(doubt);
            return Err(failed_at(path, &format!("nothing is printed, because {doubt}. {advice}")));
        }
        dirs.push((path.as_path(), dir));
    }
    Ok(dirs)
}

/// Returns the keys of lost records for which the successor has a later one. Produced again, the
/// lost value would replace that. This machine's replica or server has the successor's log.
fn outdated_keys(log: &FencedLog, fenced_dir: &Path, force: bool) -> io::Result<HashSet<Vec<u8>>> {
    let (mut lost, mut epoch, mut outdated) = (HashSet::new(), -1, HashSet::new());
    each_record(log, &mut |header, it| {
        lost.extend(it.record.key.map(<[u8]>::to_vec));
        epoch = epoch.max(header.leader_epoch);
    })?;
    let is_successors = |it: &&FencedLog| {
        it.name() == log.name() && it.topic_id.is_none_or(|id| Some(id) == log.topic_id)
    };
    let compared = FencedDir::live_logs(fenced_dir).and_then(|live| {
        let successor = live.iter().find(is_successors).ok_or(io::ErrorKind::NotFound)?;
        each_record(successor, &mut |header, it| {
            let key = it.record.key.filter(|_| header.leader_epoch > epoch);
            outdated.extend(key.and_then(|key| lost.take(key)));
        })
    });
    let name = escaped(&log.name());
    eprint_line(&match compared {
        Ok(()) => format!(
            "{name} is compacted, so the keys that the successor has written since are left out: \
             {}. Its writes of the last seconds are not known here, so its producers must have \
             been paused",
            outdated.len()
        ),
        Err(_) if force => return Ok(outdated),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            return Err(io::Error::other(format!(
                "{name} is compacted, and its newer values are not known before the standby on \
                 this machine follows the bucket. Wait for that"
            )));
        }
        Err(error) => {
            return Err(io::Error::other(format!(
                "{name} is compacted, and the successor's log cannot be read on this machine \
                 ({error}). Start the standby here, or add --force to print records that may \
                 replace newer values of their keys"
            )));
        }
    });
    Ok(outdated)
}

fn print_records(
    log: &FencedLog,
    outdated: &HashSet<Vec<u8>>,
    out: &mut StdoutWriter,
) -> io::Result<()> {
    each_record(log, &mut |_, it| {
        if it.record.key.is_none_or(|key| !outdated.contains(key)) {
            out.json_record(log.partition, &it.record);
            out.bytes(b"\n");
        }
    })
}

/// Visits the records that count, unless their transaction has not committed.
fn each_record(
    log: &FencedLog,
    visit: &mut dyn FnMut(&BatchHeader, &Unpacked<'_>),
) -> io::Result<()> {
    let (mut markers, start) = (BTreeMap::new(), log.lost()?.start);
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
                // The log start offset may lie within a batch.
                if it.record.offset >= start {
                    visit(&batch.header, it);
                }
            });
            fault = fault.take().or(printed.err().map(|why| format!("offset {offset}: {why}")));
        }
    })?;
    fault.map_or(Ok(()), |why| Err(io::Error::other(format!("{}, {why}", log.name()))))
}
