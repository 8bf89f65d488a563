//! Builds the indexes and producer snapshots of segments while they grow, so that a server can open
//! them without a scan.

use std::collections::BTreeMap;
use std::io;

use super::producers::Producers;
use super::source::ReadAt;
use super::walk::{Item, Walk};
use crate::format::checksum::crc32c;
use crate::format::index::{IndexBuilder, IndexLimits};
use crate::format::name::{FileKind, file_name};
use crate::format::snapshot::{
    EARLIER_BATCHES_MAX, ProducerEntry, earlier_of, render_with_earlier,
};
use crate::format::txn_index::{CHECKSUMS_FILE, TxnIndexChecksum, render_checksums};

struct IndexedSegment {
    base: i64,
    /// The position and the offset up to which the file has been read.
    bytes: u64,
    end: i64,
    builder: IndexBuilder,
    offsets: Vec<u8>,
    times: Vec<u8>,
    aborted: Vec<u8>,
    is_damaged: bool,
}

/// The state after the first bytes of consecutive segments.
pub(crate) struct TailIndexer {
    limits: IndexLimits,
    producers: Producers,
    /// Each producer's batches before its last one, newest first.
    earlier: BTreeMap<i64, Vec<ProducerEntry>>,
    segments: Vec<IndexedSegment>,
    /// The producer snapshots at the segments' base offsets, by file name.
    snapshots: Vec<(String, Vec<u8>)>,
}

impl TailIndexer {
    /// `producers` has all entries of the snapshot before the first segment.
    pub fn new(limits: IndexLimits, producers: Vec<ProducerEntry>) -> TailIndexer {
        let runs = producers.chunk_by(|a, b| a.producer_id == b.producer_id);
        let earlier = runs.map(|run| (run[0].producer_id, earlier_of(run).to_vec())).collect();
        let (producers, segments, snapshots) =
            (Producers::from_snapshot(producers), Vec::new(), Vec::new());
        TailIndexer { limits, producers, earlier, segments, snapshots }
    }

    fn snapshot(&self) -> Vec<u8> {
        let entries = Vec::from_iter(self.producers.entries().copied());
        render_with_earlier(&entries, |id| self.earlier.get(&id).into_iter().flatten().copied())
    }

    /// The number of a segment's bytes that have been read.
    pub fn read_bytes(&self, base: i64) -> u64 {
        self.segments.iter().rfind(|it| it.base == base).map_or(0, |it| it.bytes)
    }

    /// Reads the new bytes of the last segment, or the first ones of the next.
    pub fn read(&mut self, base: i64, file: impl ReadAt) -> io::Result<()> {
        if self.segments.last().is_none_or(|last| last.base != base) {
            if !self.segments.is_empty() {
                self.snapshots.push((file_name(base, FileKind::Snapshot), self.snapshot()));
            }
            let (offsets, times, aborted, is_damaged) = Default::default();
            let builder = IndexBuilder::new(base, self.limits);
            self.segments.push(IndexedSegment {
                base,
                bytes: 0,
                end: base,
                builder,
                offsets,
                times,
                aborted,
                is_damaged,
            });
        }
        let segment = self.segments.last_mut().expect("one was just pushed");
        let mut walk = Walk::part(file, segment.bytes, u64::MAX)?;
        while let Some(item) = walk.next_item()? {
            match item {
                Item::Batch(batch)
                    if batch.fault.is_none() && batch.header.base_offset >= segment.end =>
                {
                    let (last, newest) = (batch.header.last_offset(), batch.header.max_timestamp);
                    if let Some((entry, time)) = segment.builder.on_batch(batch.pos, last, newest) {
                        segment.offsets.extend(entry.encode());
                        segment.times.extend(time.into_iter().flat_map(|time| time.encode()));
                    }
                    let replaced = self.producers.get(batch.header.producer_id);
                    if let Some(entry) = replaced.filter(|_| !batch.header.is_control()) {
                        let earlier = self.earlier.entry(entry.producer_id).or_default();
                        earlier.truncate(EARLIER_BATCHES_MAX - 1);
                        earlier.insert(0, entry);
                    }
                    segment.aborted.extend(
                        self.producers.apply(&batch).into_iter().flat_map(|it| it.encode()),
                    );
                    segment.end = batch.header.next_offset();
                }
                _ => segment.is_damaged = true,
            }
            segment.bytes = walk.pos();
        }
        Ok(())
    }

    pub fn open_transactions(&self) -> impl Iterator<Item = &ProducerEntry> {
        self.producers.entries().filter(|entry| entry.current_txn_first_offset >= 0)
    }

    /// The names and contents of the files that make the segments sealed ones, of which the last
    /// ends at `end`. A damaged one gets no indexes, so that recovery scans it.
    pub fn into_files(self, end: i64) -> Vec<(String, Vec<u8>)> {
        let last = (!self.segments.is_empty()).then(|| self.snapshot());
        let (mut files, mut checksums) = (self.snapshots, Vec::new());
        files.extend(last.map(|bytes| (file_name(end, FileKind::Snapshot), bytes)));
        for mut segment in self.segments.into_iter().filter(|it| !it.is_damaged) {
            let (base, log_bytes) = (segment.base, segment.bytes);
            segment
                .times
                .extend(segment.builder.close().into_iter().flat_map(|time| time.encode()));
            checksums.push(TxnIndexChecksum { base, log_bytes, crc: crc32c(&segment.aborted) });
            files.push((file_name(base, FileKind::OffsetIndex), segment.offsets));
            files.push((file_name(base, FileKind::TimeIndex), segment.times));
            if !segment.aborted.is_empty() {
                files.push((file_name(base, FileKind::TxnIndex), segment.aborted));
            }
        }
        if self.producers.entries().any(ProducerEntry::has_marker) {
            files.push((CHECKSUMS_FILE.into(), render_checksums(&checksums).into_bytes()));
        }
        files
    }
}
