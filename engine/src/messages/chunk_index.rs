//! The sparse index of a cached chunk, by offset and by time.

use std::ops::Range;

use crate::format::batch_check::{BatchCheck, CheckScope};
use crate::format::stored;

/// All batches of a span start within this many bytes, so one read yields their headers.
pub(crate) const SPAN_BYTES: u64 = 8 << 10;

/// Consecutive batches of a chunk.
#[derive(Copy, Clone, Debug)]
struct SpanEntry {
    end_pos: u64,
    /// The offset after the last batch.
    end_offset: i64,
    max_timestamp: i64,
}

#[derive(Debug)]
pub struct ChunkIndex {
    first_offset: i64,
    spans: Box<[SpanEntry]>,
}

impl ChunkIndex {
    /// Returns `None` unless `chunk` consists of whole batches in ascending order.
    pub fn build(chunk: &[u8]) -> Option<ChunkIndex> {
        let mut spans: Vec<SpanEntry> = Vec::new();
        let (mut span_pos, mut end_pos) = (0, 0);
        for batch in stored::scan(chunk) {
            let (end_offset, max_timestamp) =
                (batch.header.next_offset(), batch.header.max_timestamp);
            let pos = end_pos;
            end_pos += batch.bytes.len() as u64;
            match spans.last_mut() {
                Some(last) if batch.header.base_offset < last.end_offset => return None,
                Some(last) if pos - span_pos < SPAN_BYTES => {
                    let max_timestamp = max_timestamp.max(last.max_timestamp);
                    *last = SpanEntry { end_pos, end_offset, max_timestamp };
                }
                _ => {
                    span_pos = pos;
                    spans.push(SpanEntry { end_pos, end_offset, max_timestamp });
                }
            }
        }
        let first_offset = stored::parse_header(chunk).map_or(0, |header| header.base_offset);
        (end_pos == chunk.len() as u64).then(|| ChunkIndex { first_offset, spans: spans.into() })
    }

    /// The check of the spans that have some of these bytes. A reader has passed the batches of
    /// the first one by their headers alone.
    pub(crate) fn check(&self, bytes: Range<u64>) -> BatchCheck {
        let before =
            self.spans[..self.spans.partition_point(|it| it.end_pos <= bytes.start)].last();
        let (pos, next) = before.map_or((0, self.first_offset), |it| (it.end_pos, it.end_offset));
        let last = self.spans[self.spans.partition_point(|span| span.end_pos < bytes.end)];
        let (bytes, end_pos, end) = (pos..last.end_pos, last.end_pos, last.end_offset);
        BatchCheck::new(CheckScope { bytes, next: Some(next), end_pos, end, epochs: Vec::new() })
    }

    /// An upper bound on the memory of the index of a chunk of this size.
    pub(crate) fn memory_bytes(chunk_bytes: u64) -> u64 {
        (chunk_bytes / SPAN_BYTES + 1) * size_of::<SpanEntry>() as u64
    }

    pub(crate) fn chunk_bytes(&self) -> u64 {
        self.spans.last().map_or(0, |last| last.end_pos)
    }

    /// An offset that follows all batches which start before `pos`.
    pub(crate) fn offset_after(&self, pos: u64) -> i64 {
        let at = self.spans.partition_point(|span| span.end_pos < pos);
        self.spans.get(at).or(self.spans.last()).map_or(0, |span| span.end_offset)
    }

    /// The bytes and the end offset of the first span that ends after the offset `from` and
    /// reaches `timestamp`.
    pub(crate) fn find(&self, from: i64, timestamp: i64) -> Option<(Range<u64>, i64)> {
        let first = self.spans.partition_point(|span| span.end_offset <= from);
        let at = (first..self.spans.len()).find(|&at| self.spans[at].max_timestamp >= timestamp)?;
        let pos = at.checked_sub(1).map_or(0, |before| self.spans[before].end_pos);
        Some((pos..self.spans[at].end_pos, self.spans[at].end_offset))
    }
}
