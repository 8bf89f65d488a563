//! `ringlog compact`: a dry run that shows what compaction would free, and why a record is kept.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;

use super::Failure;
use super::args::{directory, time};
use super::output::print_line;
use super::output::render::{bytes, lines, table};
use crate::compaction::filter::{FilterRules, RecordDecision};
use crate::compaction::reason::Reason;
use crate::compaction::{self, CompactionJob, OfflineHost, OldSegment, PassResult, survey};
use crate::format::index::IndexLimits;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::policy::compaction::{CleanerOffsets, CleanerSegment, CompactionConfig, cleanable};
use crate::tools::partition::{CheckpointedState, Checkpoints, Listing};

/// Memory limit of the key map in bytes, large enough for a single pass.
const MEMORY: usize = 4 << 30;
/// The default producer expiration. The last batch of an expired producer need not be kept.
const PRODUCERS_LIVE_MS: i64 = 24 * 3600 * 1000;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog compact d/prices-0 --dry-run
  ringlog compact d/prices-0 --dry-run --offset 4711

The server compacts topics with cleanup.policy=compact in the background. This
command is read-only, so the server may be running. It considers all closed
segments, regardless of the topic's dirty ratio and compaction lag.")]
pub struct CompactArgs {
    /// The directory of a partition.
    #[arg(value_name = "PARTITION_DIR", value_parser = directory)]
    dir: PathBuf,
    /// Only report what compaction would do.
    #[arg(long, required = true)]
    dry_run: bool,
    /// Explain why the record at this offset is kept or removed.
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    offset: Option<i64>,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

pub fn run(args: &CompactArgs) -> Result<(), Failure> {
    let start = CheckpointedState::read(&args.dir, &mut Checkpoints::default()).log_start;
    if Listing::read(&args.dir).is_ok_and(|listing| !listing.evicted(start).is_empty()) {
        return Err(Failure(format!(
            "{}: its older segments are only in the object store, and compaction needs all of them",
            args.dir.display()
        )));
    }
    let mut io = SyscallIo::new(SyscallOptions::inline())?;
    let fs = &mut BlockingFs::new(&mut io, Pool::new(16 << 20));
    let (done, ends) = dry_run(fs, &args.dir, args.offset)?;
    let (answer, active) = (args.offset.map(|offset| answer(offset, &ends, &done)), ends.growing);
    if args.json {
        let reasons = Reason::ALL.iter().filter(|one| done.records.of(**one) > 0);
        let reasons = reasons.map(|one| {
            json!({"stays": one.stays(), "why": one.text(), "records": done.records.of(*one)})
        });
        let value = json!({
            "bytes": done.bytes_before,
            "bytes_left": done.bytes_after,
            "segments": done.segments_before,
            "segments_left": done.segments_after,
            "records": reasons.collect::<Vec<_>>(),
            "active_segment": active,
            "answer": answer,
        });
        return print_line(&value.to_string());
    }
    let mut text = summary(&args.dir, &done, active);
    if let Some(answer) = answer {
        let _ = write!(text, "\n{answer}"); // writing to a String can't fail
    }
    print_line(text.trim_end())
}

/// Runs a compaction pass that writes nothing.
fn dry_run<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    asked: Option<i64>,
) -> Result<(PassResult, CleanerOffsets), Failure> {
    let found = survey(fs, dir)?;
    let Some((active, closed)) = found.segments.split_last() else {
        let dir = dir.display();
        return Err(Failure(format!("{dir}: holds no segment; give the directory of a partition")));
    };
    let segment = |(one, newest_ms): (&OldSegment, &i64)| CleanerSegment {
        base: one.base,
        bytes: one.len,
        newest_ms: *newest_ms,
    };
    let segments: Vec<CleanerSegment> = closed.iter().zip(&found.newest_ms).map(segment).collect();
    let ends = CleanerOffsets {
        start: found.segments.first().map_or(0, |first| first.base),
        end: found.end,
        last_stable: found.indexed_stable(),
        growing: active.base,
        clean_to: None,
    };
    let now_ms = fs.io.wall_ms();
    let part = cleanable(&segments, &ends, &CompactionConfig::default(), now_ms);
    let closed = closed.iter().filter(|one| one.base < part.end).copied().collect::<Vec<_>>();
    let job = CompactionJob {
        dir,
        segments: &closed,
        first_dirty: part.first_dirty,
        rules: FilterRules {
            now_ms,
            trusted_ms: now_ms,
            delete_retention_ms: CompactionConfig::default().delete_retention_ms,
            end: part.end,
        },
        producers: &found.producers_since(now_ms.saturating_sub(PRODUCERS_LIVE_MS)),
        segment_bytes: 1 << 30,
        index_limits: IndexLimits { interval_bytes: 4096, index_bytes_max: 10 << 20 },
        memory: MEMORY,
        is_dry: true,
        asked,
    };
    Ok((compaction::run(fs, &job, compaction::PassBudget::UNLIMITED, &mut OfflineHost(dir))?, ends))
}

fn summary(dir: &Path, done: &PassResult, active: i64) -> String {
    let mut text = format!("{}\n", dir.display());
    let (before, after) = (done.bytes_before, done.bytes_after);
    let _ = writeln!(
        text,
        "  {} in {} closed segments would become {} in {}\n  the active segment, from offset \
         {active} on, is never compacted\n",
        bytes(before),
        done.segments_before,
        bytes(after),
        done.segments_after
    ); // writing to a String can't fail
    let mut rows = table(&["records", "", "why"]);
    for reason in Reason::ALL.into_iter().filter(|one| done.records.of(*one) > 0) {
        let fate = if reason.stays() { "stay" } else { "go" };
        rows.add_row([
            done.records.of(reason).to_string(),
            fate.to_owned(),
            reason.text().to_owned(),
        ]);
    }
    text + &lines(&rows) + "\n"
}

/// Explains why one record is kept or removed.
fn answer(offset: i64, ends: &CleanerOffsets, done: &PassResult) -> String {
    let CleanerOffsets { growing: active, end, last_stable, .. } = *ends;
    let Some(RecordDecision { reason, newest, until_ms }) = done.answer else {
        return match offset {
            _ if offset >= end => {
                format!("offset {offset} is not written yet: the log ends at {end}")
            }
            _ if offset >= active => {
                format!("offset {offset} stays: it is in the active segment")
            }
            _ if offset >= done.clean_to && last_stable < active => format!(
                "offset {offset} stays: the transaction from offset {last_stable} is open, or was \
                 aborted in the active segment"
            ),
            _ => format!("offset {offset} has no record: it was removed before"),
        };
    };
    let fate = if reason.stays() { "stays" } else { "goes" };
    let mut text = format!("offset {offset} {fate}: {}", reason.text());
    match (newest, until_ms) {
        (Some(newest), _) if newest > offset => text.push_str(&format!(", at offset {newest}")),
        (_, Some(until)) if reason == Reason::Tombstone => {
            text.push_str(&format!(", until {}", time::show(until)));
        }
        _ => {}
    }
    text
}
