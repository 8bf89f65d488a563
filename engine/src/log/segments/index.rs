//! A segment's sparse offset and time indexes, in the format of their files (`format::index`).

use std::ops::Range;

use crate::format::index::{self, IndexBuilder, OffsetEntry, TimeEntry};
use crate::io::prefetch::prefetch;
use crate::log::config::LogConfig;
use crate::types::{Offset, WallMs};

/// The state of an index after an append, to which a rollback can return.
#[derive(Clone, Debug)]
pub(in crate::log) struct IndexPoint {
    builder: IndexBuilder,
    offset_len: usize,
    time_len: usize,
}

#[derive(Debug)]
enum IndexBytes {
    Held {
        offset: Vec<u8>,
        time: Vec<u8>,
    },
    /// The entries are not cached, and are loaded when a lookup needs them.
    OnDisk,
}

/// Maps offsets to file positions, and timestamps to offsets.
#[derive(Debug)]
pub(in crate::log) struct SegmentIndex {
    bytes: IndexBytes,
    builder: IndexBuilder,
    /// The last offset outside of transactions among the batches that recovery checked it against.
    last_plain: Option<i64>,
}

impl SegmentIndex {
    pub fn empty(base: Offset, config: &LogConfig) -> SegmentIndex {
        SegmentIndex {
            bytes: IndexBytes::Held { offset: Vec::new(), time: Vec::new() },
            builder: IndexBuilder::new(base.get(), config.index_limits()),
            last_plain: None,
        }
    }

    /// Wraps validated entries. `builder` must have seen all batches.
    pub fn held(builder: IndexBuilder, offset: Vec<u8>, time: Vec<u8>) -> SegmentIndex {
        SegmentIndex { bytes: IndexBytes::Held { offset, time }, builder, last_plain: None }
    }

    /// Creates the uncached index of a sealed segment whose last time entry is `last`.
    pub fn on_disk(base: Offset, config: &LogConfig, last: Option<TimeEntry>) -> SegmentIndex {
        let time = last.map(TimeEntry::encode).unwrap_or_default();
        let time = if last.is_some() { &time[..] } else { &[] };
        let builder = IndexBuilder::resume(base.get(), config.index_limits(), &[], time);
        SegmentIndex { bytes: IndexBytes::OnDisk, builder, last_plain: None }
    }

    pub fn with_last_plain(self, last_plain: Option<i64>) -> SegmentIndex {
        SegmentIndex { last_plain, ..self }
    }

    pub fn last_plain(&self) -> Option<i64> {
        self.last_plain
    }

    /// Lets recovery report the timestamps of batches that are already indexed.
    pub fn builder_mut(&mut self) -> &mut IndexBuilder {
        &mut self.builder
    }

    /// Prefetches the places of the next entries.
    #[inline]
    pub fn prefetch(&self) {
        if let IndexBytes::Held { offset, time } = &self.bytes {
            prefetch(offset.as_ptr_range().end);
            prefetch(time.as_ptr_range().end);
        }
    }

    /// Records a staged batch, and adds index entries if they are due.
    pub fn on_batch(&mut self, pos: u64, last: Offset, max_timestamp: WallMs) {
        let Some((entry, timed)) = self.builder.on_batch(pos, last.get(), max_timestamp) else {
            return;
        };
        let IndexBytes::Held { offset, time } = &mut self.bytes else {
            unreachable!("the active segment's index is in memory")
        };
        offset.extend_from_slice(&entry.encode());
        if let Some(timed) = timed {
            time.extend_from_slice(&timed.encode());
        }
    }

    pub fn is_full(&self) -> bool {
        self.builder.is_full()
    }

    /// The maximum timestamp, or -1, and the last offset of the first batch that has it.
    pub fn max_timestamp(&self) -> (WallMs, i64) {
        self.builder.max_timestamp()
    }

    pub fn point(&self) -> IndexPoint {
        let (offset_len, time_len) = match &self.bytes {
            IndexBytes::Held { offset, time } => (offset.len(), time.len()),
            IndexBytes::OnDisk => (0, 0),
        };
        IndexPoint { builder: self.builder.clone(), offset_len, time_len }
    }

    /// The entries of the offset index and of the time index, if they are cached.
    pub fn entries(&self) -> Option<(&[u8], &[u8])> {
        match &self.bytes {
            IndexBytes::Held { offset, time } => Some((offset, time)),
            IndexBytes::OnDisk => None,
        }
    }

    /// Caches entries that were read from the index files.
    pub fn keep_entries(&mut self, offset: Vec<u8>, time: Vec<u8>) {
        self.bytes = IndexBytes::Held { offset, time };
    }

    pub fn drop_entries(&mut self) {
        self.bytes = IndexBytes::OnDisk;
    }

    pub fn held_bytes(&self) -> usize {
        self.entries().map_or(0, |(offset, time)| offset.len() + time.len())
    }

    pub fn restore(&mut self, point: &IndexPoint) {
        if let IndexBytes::Held { offset, time } = &mut self.bytes {
            assert!(point.offset_len <= offset.len(), "an index is restored backwards only");
            assert!(point.time_len <= time.len(), "an index is restored backwards only");
            offset.truncate(point.offset_len);
            time.truncate(point.time_len);
        }
        self.builder = point.builder.clone();
    }

    /// Adds the final time entry, so that a sealed time index ends with the maximum timestamp.
    pub fn close(&mut self) {
        let Some(entry) = self.builder.close() else { return };
        if let IndexBytes::Held { time, .. } = &mut self.bytes {
            time.extend_from_slice(&entry.encode());
        }
    }

    /// A position at or before the batch that holds `offset`, if the entries are cached.
    pub fn floor(&self, base: Offset, offset: Offset) -> Option<u64> {
        let IndexBytes::Held { offset: entries, .. } = &self.bytes else { return None };
        let relative = u32::try_from(offset.since(base).clamp(0, i64::from(i32::MAX))).ok()?;
        Some(index::floor_offset(entries, relative).map_or(0, |entry| u64::from(entry.pos)))
    }

    /// The entries for the batches that start within `bytes`, if the entries are cached.
    pub fn entries_in(&self, bytes: Range<u64>) -> impl DoubleEndedIterator<Item = OffsetEntry> {
        let (before_end, _) = index::split_at_pos(self.entries().unwrap_or_default().0, bytes.end);
        index::offset_entries(index::split_at_pos(before_end, bytes.start).1)
    }

    /// The entry at which a search for `timestamp` starts: the timestamp of the batch with the
    /// returned offset. No earlier record is newer.
    pub fn time_floor(&self, base: Offset, timestamp: WallMs) -> Option<(WallMs, Offset)> {
        let IndexBytes::Held { time, .. } = &self.bytes else { return None };
        let entry = index::floor_time(time, timestamp)?;
        Some((entry.timestamp, base.checked_add(i64::from(entry.relative_offset))?))
    }
}
