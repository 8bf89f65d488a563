//! The manifest: what the bucket holds of one partition.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::document::{Document, pairs};
use super::key::{PartitionPrefix, UploadId};
use crate::format::checkpoint::EpochStart;
use crate::format::name::FileKind;

/// The name of the [`SavedManifest`] in a partition's directory. It has none of the suffixes of a
/// segment's files, so a Kafka broker ignores it.
pub const SAVED_MANIFEST_FILE: &str = "ringlog-remote.json";
/// The file beside it with the decimal offset before which compaction may have changed segments.
pub const COMPACTED_FILE: &str = "ringlog-remote.compacted";

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Manifest {
    pub log_start: i64,
    pub epochs: Vec<EpochStart>,
    /// The sealed segments, oldest first.
    pub segments: Vec<RemoteSegment>,
    /// The records after the last sealed segment, oldest first. Only version 0.3.0 wrote them.
    pub tail: Vec<TailPiece>,
}

/// A sealed segment in the bucket.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RemoteSegment {
    pub upload: UploadId,
    pub base: i64,
    /// The offset after the segment: the base offset of its successor when it was uploaded.
    pub end: i64,
    /// The size of the `.log`.
    pub bytes: u64,
    /// The greatest timestamp of its batches, or -1.
    pub max_timestamp: i64,
    /// The modification time of the `.log`, which retention takes for the arrival of its records.
    pub modified_ms: i64,
    /// The number of aborted transactions. The upload has a `.txnindex` if there are any.
    pub aborted: u32,
    /// The CRC-32C of that file. It is 0 if there is none, or if an older version has made the row.
    #[serde(default)]
    pub aborted_crc: u32,
    /// Whether the upload has a producer snapshot for the offset `end`.
    pub has_snapshot: bool,
    /// The `.log` was uploaded with damage, so it cannot stand in for the local file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_damaged: bool,
}

/// A range of whole batches from a segment that was still active.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct TailPiece {
    pub upload: UploadId,
    /// The base offset of the segment that the piece is a part of.
    pub segment_base: i64,
    /// The piece's position in that segment's `.log`.
    pub position: u64,
    /// The first offset, which names the object.
    pub base: i64,
    /// The offset after the last batch.
    pub end: i64,
    pub bytes: u64,
    /// The CRC-32C of the object.
    pub crc: u32,
}

/// A partition's copy of its last committed manifest, with the prefix that its keys belong to.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SavedManifest {
    /// The value of `--remote`: `s3://BUCKET/PREFIX`.
    pub url: String,
    pub manifest: Manifest,
    /// The log start offset of a run that lacked this file, and so knew only the local segments.
    /// That run checkpoints it, although the evicted records were never deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub false_start: Option<i64>,
}

impl SavedManifest {
    pub fn new(url: &str, manifest: &Manifest) -> SavedManifest {
        SavedManifest { url: url.into(), manifest: manifest.clone(), false_start: None }
    }

    /// The log start offset, given the checkpointed one.
    pub fn log_start(&self, checkpointed: Option<i64>) -> i64 {
        let checkpointed = checkpointed.filter(|_| checkpointed != self.false_start);
        checkpointed.unwrap_or(0).max(self.manifest.log_start)
    }
}

impl RemoteSegment {
    /// The key of one of the segment's files.
    pub fn key(&self, prefix: &PartitionPrefix, kind: FileKind) -> String {
        let offset = if kind == FileKind::Snapshot { self.end } else { self.base };
        prefix.file(self.upload, offset, kind)
    }

    /// The keys of all the segment's objects.
    pub fn keys(&self, prefix: &PartitionPrefix) -> Vec<String> {
        let kinds = FileKind::ALL.into_iter().filter(|kind| match kind {
            FileKind::TxnIndex => self.aborted > 0,
            FileKind::Snapshot => self.has_snapshot,
            FileKind::Log | FileKind::OffsetIndex | FileKind::TimeIndex => true,
        });
        kinds.map(|kind| self.key(prefix, kind)).chain([prefix.chunks(self.upload)]).collect()
    }

    /// Returns true if a listing of the bucket has all the segment's objects.
    pub fn is_listed(&self, prefix: &PartitionPrefix, listing: &BTreeSet<&str>) -> bool {
        self.keys(prefix).iter().all(|key| listing.contains(key.as_str()))
    }
}

impl TailPiece {
    pub fn key(&self, prefix: &PartitionPrefix) -> String {
        prefix.file(self.upload, self.base, FileKind::Log)
    }
}

impl Manifest {
    /// The offset after the last sealed segment, if there is one.
    pub fn segments_end(&self) -> Option<i64> {
        self.segments.last().map(|segment| segment.end)
    }

    /// The segments that end after `start` and begin before `until`.
    pub fn segments_between(&self, start: i64, until: i64) -> &[RemoteSegment] {
        let to = self.segments.partition_point(|segment| segment.base < until);
        let from = self.segments.partition_point(|segment| segment.end <= start);
        self.segments.get(from..to).filter(|_| start < until).unwrap_or_default()
    }

    /// The offset after the last copied record: the log end offset after a restore.
    pub fn end(&self) -> i64 {
        let end = self.tail.last().map(|piece| piece.end).or(self.segments_end());
        end.unwrap_or(0).max(self.log_start)
    }

    /// The upload ids of the segments and tail pieces.
    pub fn uploads(&self) -> impl Iterator<Item = UploadId> {
        let segments = self.segments.iter().map(|segment| segment.upload);
        segments.chain(self.tail.iter().map(|piece| piece.upload))
    }

    /// The keys of all objects that the manifest names.
    pub fn keys(&self, prefix: &PartitionPrefix) -> Vec<String> {
        let segments = self.segments.iter().flat_map(|segment| segment.keys(prefix));
        segments.chain(self.tail.iter().map(|piece| piece.key(prefix))).collect()
    }

    fn validate_segments(&self) -> Result<(), String> {
        let is_valid =
            |it: &RemoteSegment| (0..=it.end).contains(&it.base) && it.bytes <= u64::from(u32::MAX);
        if let Some(segment) = self.segments.iter().find(|it| !is_valid(it)) {
            return Err(format!("segment {} has impossible offsets or size", segment.base));
        }
        match pairs(&self.segments).find(|(a, b)| a.end > b.base || a.base == b.base) {
            Some((a, b)) => Err(format!("segment {} does not follow segment {}", b.base, a.base)),
            None => Ok(()),
        }
    }

    fn validate_tail(&self) -> Result<(), String> {
        let start = self.segments_end().unwrap_or(0);
        let is_valid = |it: &TailPiece| {
            [start, it.segment_base, it.base, it.end].is_sorted()
                && it.position.saturating_add(it.bytes) <= u64::from(u32::MAX)
        };
        if let Some(piece) = self.tail.iter().find(|it| !is_valid(it)) {
            return Err(format!("tail piece {} has impossible offsets or size", piece.base));
        }
        let follows = |a: &TailPiece, b: &TailPiece| {
            if a.segment_base == b.segment_base {
                a.end <= b.base && a.position + a.bytes == b.position
            } else {
                a.end <= b.segment_base && b.position == 0
            }
        };
        match pairs(&self.tail).find(|(a, b)| !follows(a, b)) {
            Some((a, b)) => Err(format!("tail piece {} does not follow piece {}", b.base, a.base)),
            None => Ok(()),
        }
    }
}

pub(super) fn validate_epochs(epochs: &[EpochStart]) -> Result<(), String> {
    let rises =
        |(a, b): (&EpochStart, &EpochStart)| a.epoch < b.epoch && a.start_offset <= b.start_offset;
    let is_negative = epochs.first().is_some_and(|it| it.epoch < 0 || it.start_offset < 0);
    if is_negative || !pairs(epochs).all(rises) {
        return Err("the leader epochs are negative or out of order".into());
    }
    Ok(())
}

impl Document for Manifest {
    const KIND: &'static str = "manifest";

    fn validate(&self) -> Result<(), String> {
        if self.log_start < 0 {
            return Err("the log start offset is negative".into());
        }
        validate_epochs(&self.epochs)?;
        let mut seen = BTreeSet::new();
        if let Some(upload) = self.uploads().find(|upload| !seen.insert(*upload)) {
            return Err(format!("upload {upload} is named twice"));
        }
        self.validate_segments()?;
        self.validate_tail()
    }
}

impl Document for SavedManifest {
    const KIND: &'static str = "saved_manifest";

    fn validate(&self) -> Result<(), String> {
        self.manifest.validate()
    }
}
