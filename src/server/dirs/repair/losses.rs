//! Says in words what a repair restores, and what it would lose.

use std::ops::Range;
use std::path::PathBuf;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::{PartitionRepair, Repair};
use crate::format::name::{FileKind, file_name};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::log::OpenError;
use crate::log::repair::{
    self, DamagedRange, DamagedSegment, LostKeys, StoppedLog, TransactionLosses,
};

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
        for partition in self.partitions.iter().filter(|one| !one.segments.is_empty()) {
            all.extend(partition_losses(fs, partition).map_err(|error| error.to_string())?);
        }
        Ok(all)
    }
}

fn partition_losses<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    partition: &PartitionRepair,
) -> Result<Vec<FileLosses>, OpenError> {
    let PartitionRepair { log, segments, topic, is_compacted, .. } = partition;
    let keys = is_compacted.then(|| repair::lost_keys(fs, log, segments)).transpose()?;
    let (mut keys, mut all) = (keys.into_iter().flatten(), Vec::new());
    for (segment, losses) in
        segments.iter().zip(repair::transaction_losses(fs, log, segments.iter())?)
    {
        let mut lines = Vec::new();
        for range in &segment.ranges {
            lines.extend(range_losses(range));
            let text = keys.next().and_then(|keys| key_losses(topic, range, keys));
            lines.extend(text.map(|text| ("keys", text)));
        }
        let texts = segment.has_loss().then(|| transaction_losses(&losses));
        lines.extend(texts.into_iter().flatten().map(|text| ("txns", text)));
        all.push((segment_path(log, segment), lines));
    }
    Ok(all)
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

fn range_losses(range: &DamagedRange) -> Vec<(&'static str, String)> {
    let damage = range.damage;
    let what = match (damage.pos, damage.end_pos) {
        (0, 0) => "the file is missing or empty".to_owned(),
        (pos, end) if pos == end => format!("the file ends early, at byte {pos}"),
        (pos, end) => format!("bytes {pos} to {}: {}", end - 1, damage.reason),
    };
    let mut lines = vec![("damage", what)];
    if range.is_corrected {
        lines.push(("fix", format!("the checksum tells what {} had", offsets(&range.restored()))));
    } else if !range.restored().is_empty() {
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

fn key_losses(
    topic: &str,
    range: &DamagedRange,
    LostKeys { records, without_successor: keys }: LostKeys,
) -> Option<String> {
    let lost = range.lost()?;
    let effect = match topic {
        OFFSETS_TOPIC => "A consumer group may resume at an older offset, or without one",
        TRANSACTIONS_TOPIC => {
            "A transaction may be aborted, or stay open: see `ringlog groups --transactions`"
        }
        _ => "Such a key returns to an older value or to none, and a deleted one may return",
    };
    let named = names(keys.iter().map(|key| format!("\"{}\"", key.escape_ascii())));
    let is_complete = records as i64 == lost.end - lost.start && !range.is_open_ended;
    let unknown = if is_complete { "" } else { " Not all offsets have a readable key." };
    Some(match (records, keys.len()) {
        (0, _) => format!("they cannot be read, and may have no later record. {effect}"),
        (_, 0) => format!("each has a later record, as far as the damaged bytes tell.{unknown}"),
        (_, _) => format!(
            "these have no later record, as far as the damaged bytes tell: {named}.{unknown} \
             {effect}"
        ),
    })
}

fn transaction_losses(losses: &TransactionLosses) -> Vec<String> {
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
    if !losses.given_up.is_empty() {
        lines.push(format!(
            "these may have lost its marker too, and no file has the outcome: {}. That \
             transaction is aborted, which hides its earlier records even if it was committed",
            producers(&losses.given_up)
        ));
    }
    let commits = losses.markers.values().filter(|marker| marker.commit).count();
    let aborts = losses
        .markers
        .values()
        .filter(|marker| !marker.commit)
        .count()
        .saturating_sub(losses.given_up.len());
    if commits + aborts > 0 {
        lines.push(format!(
            "their lost markers are written again (commits: {commits}, aborts: {aborts})"
        ));
    }
    if !losses.undecided.is_empty() {
        lines.push(format!(
            "these may have lost its marker too: {}. It then gets the outcome of their next one, \
             or hangs, which `ringlog groups --transactions` shows",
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
