//! Decides which part of a partition's copy is restored, and which files that takes on the disk:
//! the tail, the transaction indexes, the last producer snapshot, and all segments of a compacted
//! topic.

use std::collections::BTreeMap;
use std::ops::Range;

use ringlog_kafka::stored::{TRANSACTIONS_TOPIC, is_internal_topic};

use crate::format::checkpoint::EpochStart;
use crate::format::index::IndexLimits;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{
    BucketState, DeletedBatch, LogTail, Manifest, RemoteSegment, RootTopic, TailPiece, TailSegment,
};
use crate::format::snapshot::ProducerEntry;
use crate::log::{LogConfig, METADATA_NAME};

pub(super) const EPOCHS_FILE: &str = "leader-epoch-checkpoint";

/// The objects from which a file is made, other than ticks.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum FileSource {
    Segment(RemoteSegment, FileKind),
    Pieces(Vec<TailPiece>),
}

/// What a topic's settings mean for a restore.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct TopicLayout {
    is_compacted: bool,
    /// The log is restored without records, and starts where its copy ends.
    is_emptied: bool,
    pub limits: IndexLimits,
}

/// The files that follow from a manifest.
#[derive(Default)]
pub(super) struct SealedFiles {
    pub by_name: BTreeMap<String, FileSource>,
    /// The offset of the snapshot with the producers before `unindexed` and the tail.
    pub snapshot: Option<i64>,
    /// The base offset and size of each local segment that no snapshot includes.
    pub unindexed: Vec<(i64, u64)>,
}

/// Returns true if the transaction coordinator's log fits the other logs in the cut.
pub(super) fn has_coordinator(state: &BucketState) -> bool {
    state.root.topics.iter().filter(|topic| topic.name == TRANSACTIONS_TOPIC).any(|topic| {
        let tail = |index| state.journal.tails.get(&topic.prefix(index));
        (0..topic.partitions.len() as u32).all(|index| tail(index).is_some_and(|it| it.is_in_cut))
    })
}

pub(crate) fn has_remote_acks(settings: &BTreeMap<String, String>) -> bool {
    settings.get("remote.acks").is_some_and(|it| it == "true")
}

/// Returns true for the names that a replica creates in a partition's directory.
pub(super) fn is_log_file(name: &str) -> bool {
    let is_numbered = name.split_once('.').is_some_and(|(base, _)| base.parse::<i64>().is_ok());
    is_numbered || name.starts_with("ringlog-") || [EPOCHS_FILE, METADATA_NAME].contains(&name)
}

/// The log start offset and the log end offset of a copy.
pub(super) fn offsets(topic: TopicLayout, manifest: &Manifest, tail: &LogTail) -> Range<i64> {
    let start = manifest.log_start.max(tail.log_start);
    let end = manifest.end().max(tail.end).max(start);
    if topic.is_emptied { end..end } else { start..end }
}

pub(super) fn epochs<'a>(manifest: &'a Manifest, tail: &'a LogTail) -> &'a [EpochStart] {
    let newest = |all: &[EpochStart]| all.last().map(|it| it.epoch);
    if newest(&tail.epochs) >= newest(&manifest.epochs) { &tail.epochs } else { &manifest.epochs }
}

/// The tail's segments that are restored. One that ends at the log start still has its producers.
pub(super) fn tail_segments<'a>(
    topic: TopicLayout,
    tail: &'a LogTail,
    offsets: &Range<i64>,
) -> &'a [TailSegment] {
    let deleted = tail.segments.partition_point(|it| it.end < offsets.start || topic.is_emptied);
    &tail.segments[deleted..]
}

impl TopicLayout {
    pub fn of(topic: &RootTopic, state: &BucketState) -> TopicLayout {
        let setting = |name| topic.settings.get(name).map_or("", String::as_str);
        let defaults = LogConfig::default();
        TopicLayout {
            is_compacted: is_internal_topic(&topic.name)
                || setting("cleanup.policy").split(',').any(|one| one == "compact"),
            is_emptied: topic.name == TRANSACTIONS_TOPIC && !has_coordinator(state),
            limits: IndexLimits {
                interval_bytes: setting("index.interval.bytes")
                    .parse()
                    .unwrap_or(defaults.index_interval_bytes),
                index_bytes_max: defaults.segment_index_bytes,
            },
        }
    }
}

impl SealedFiles {
    /// `tail_base` is the offset at which the journal's segments begin, or else the log ends.
    pub fn of(
        topic: TopicLayout,
        manifest: &Manifest,
        log_start: i64,
        tail_base: i64,
    ) -> SealedFiles {
        let mut files = SealedFiles::default();
        let next_base = manifest.tail.first().map_or(tail_base, |piece| piece.segment_base);
        // An older snapshot would be stale: recovery cannot replay remote segments.
        if let Some(last) =
            manifest.segments.last().filter(|it| it.has_snapshot && it.end == next_base)
        {
            files.add(last, last.end, FileKind::Snapshot);
            files.snapshot = Some(last.end);
        }
        for segment in manifest.segments_between(log_start, i64::MAX) {
            if segment.aborted > 0 {
                files.add(segment, segment.base, FileKind::TxnIndex);
            }
            if topic.is_compacted {
                for kind in [FileKind::Log, FileKind::OffsetIndex, FileKind::TimeIndex] {
                    files.add(segment, segment.base, kind);
                }
                files
                    .unindexed
                    .extend(files.snapshot.is_none().then_some((segment.base, segment.bytes)));
            }
        }
        let runs = manifest.tail.chunk_by(|a, b| a.segment_base == b.segment_base);
        for pieces in runs.filter(|pieces| pieces.iter().any(|it| it.end > log_start)) {
            // Without the segment's first bytes, the file is another segment, which starts later.
            let base =
                if pieces[0].position == 0 { pieces[0].segment_base } else { pieces[0].base };
            files.by_name.insert(file_name(base, FileKind::Log), FileSource::Pieces(pieces.into()));
            files.unindexed.push((base, pieces.iter().map(|piece| piece.bytes).sum()));
        }
        files
    }

    /// Returns the journal's batches that take the place of a deleted snapshot at `tail_base`.
    pub fn deleted_batches(&self, tail: &LogTail, tail_base: i64) -> Vec<ProducerEntry> {
        let usable =
            tail.deleted.iter().filter(|it| self.snapshot.is_none() && it.before >= tail_base);
        let batches = usable.flat_map(|it| &it.batches).filter(|it| it.last_offset < tail_base);
        batches.map(DeletedBatch::entry).collect()
    }

    fn add(&mut self, segment: &RemoteSegment, offset: i64, kind: FileKind) {
        self.by_name.insert(file_name(offset, kind), FileSource::Segment(*segment, kind));
    }
}
