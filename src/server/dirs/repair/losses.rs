//! Says in words what a repair restores, and what it would lose.

use std::ops::Range;
use std::path::PathBuf;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::{PartitionRepair, Repair};
use crate::format::name::{FileKind, file_name};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::repair::{self, DamagedRange, DamagedSegment, LostKeys, StoppedLog};

/// At most this many keys or producers are named.
const NAMED_MAX: usize = 10;

/// A damaged file, and the labelled statements about it.
pub type FileLosses = (PathBuf, Vec<(&'static str, String)>);

impl Repair {
    pub fn losses<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> Result<Vec<FileLosses>, String> {
        let journal = |(path, pos): &(PathBuf, u64)| {
            let lost = "the commits in that block. After a power cut, they may have had the only \
                        copy of acked records of any partition in this directory";
            (
                path.clone(),
                vec![
                    ("damage", format!("byte {pos}: the drive cannot read it")),
                    ("lost", lost.into()),
                ],
            )
        };
        let mut all = Vec::from_iter(self.journals.iter().map(journal));
        for partition in &self.partitions {
            for segment in &partition.segments {
                let mut lines = Vec::new();
                for range in &segment.ranges {
                    lines.extend(range_losses(segment, range));
                    lines.extend(
                        key_losses(fs, partition, segment, range)?.map(|text| ("keys", text)),
                    );
                }
                let texts =
                    segment.has_loss().then(|| transaction_losses(fs, &partition.log, segment));
                lines.extend(texts.into_iter().flatten().map(|text| ("txns", text)));
                all.push((segment_path(&partition.log, segment), lines));
            }
        }
        Ok(all)
    }
}

pub(super) fn segment_path(log: &StoppedLog, segment: &DamagedSegment) -> PathBuf {
    log.dir.join(file_name(segment.base.get(), FileKind::Log))
}

fn offsets(range: &Range<i64>) -> String {
    match range.end - range.start {
        1 => format!("offset {}", range.start),
        _ => format!("offsets {} to {}", range.start, range.end - 1),
    }
}

fn range_losses(segment: &DamagedSegment, range: &DamagedRange) -> Vec<(&'static str, String)> {
    let damage = range.damage;
    let what = match segment.len {
        None => "the file is missing".to_owned(),
        Some(_) => format!("bytes {} to {}: {}", damage.pos, damage.end_pos - 1, damage.reason),
    };
    let mut lines = vec![("damage", what)];
    if !range.restored().is_empty() {
        lines.push(("copy", format!("the bucket has {}", offsets(&range.restored()))));
    }
    lines.extend(range.lost().map(|lost| match (range.is_open_ended, lost.is_empty()) {
        (true, _) => format!(
            "all records from offset {} on. New ones may get their offsets, in a new leader epoch",
            lost.start
        ),
        (false, true) => "no offset".to_owned(),
        (false, false) => offsets(&lost),
    }).map(|text| ("lost", text)));
    lines
}

fn key_losses<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    partition: &PartitionRepair,
    segment: &DamagedSegment,
    range: &DamagedRange,
) -> Result<Option<String>, String> {
    let Some(lost) = range.lost().filter(|_| partition.is_compacted) else { return Ok(None) };
    let found = repair::lost_keys(fs, &partition.log, segment, range);
    let LostKeys { records, without_successor: keys } = found.map_err(|error| error.to_string())?;
    let effect = match partition.topic.as_str() {
        OFFSETS_TOPIC => "A consumer group may resume at an older offset, or without one",
        TRANSACTIONS_TOPIC => {
            "A transaction may be aborted, or stay open: see `ringlog groups transactions`"
        }
        _ => "Such a key returns to an older value or to none, and a deleted one may return",
    };
    let named = names(keys.iter().map(|key| format!("\"{}\"", key.escape_ascii())));
    let is_complete = records as i64 == lost.end - lost.start && !range.is_open_ended;
    let unknown = if is_complete { "" } else { " Not all offsets have a readable key." };
    Ok(Some(match (records, keys.len()) {
        (0, _) => format!("they cannot be read, and may have no later record. {effect}"),
        (_, 0) => format!("each has a later record, as far as the damaged bytes tell.{unknown}"),
        (_, _) => format!(
            "these have no later record, as far as the damaged bytes tell: {named}.{unknown} \
             {effect}"
        ),
    }))
}

fn transaction_losses<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
) -> Vec<String> {
    let losses = repair::transaction_losses(fs, log, segment);
    let producers = |ids: &std::collections::BTreeSet<i64>| names(ids.iter().map(i64::to_string));
    let mut lines = Vec::new();
    if !losses.producers.is_empty() {
        let ids = producers(&losses.producers);
        lines.push(format!(
            "these producers had one open there, which may be visible in part: {ids}"
        ));
    }
    if losses.has_transactions {
        lines
            .push("one that began in the lost offsets lacks its first records here, or all".into());
    }
    let commits = losses.markers.values().filter(|marker| marker.commit).count();
    if !losses.markers.is_empty() {
        let aborts = losses.markers.len() - commits;
        lines.push(format!(
            "their lost markers are written again (commits: {commits}, aborts: {aborts})"
        ));
    }
    if !losses.undecided.is_empty() {
        lines.push(format!(
            "these may have lost its marker too: {}. It then gets the outcome of their next one, \
             or hangs, which `ringlog groups transactions` shows",
            producers(&losses.undecided)
        ));
    }
    lines
}

fn names(all: impl ExactSizeIterator<Item = String>) -> String {
    let more = all.len().saturating_sub(NAMED_MAX);
    let named = Vec::from_iter(all.take(NAMED_MAX)).join(", ");
    if more == 0 { named } else { format!("{named} and {more} more") }
}
