//! The sparse index of a cached chunk, by offset and by time.

use std::ops::Range;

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
                Some(last) if end_offset <= last.end_offset => return None,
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
        (end_pos == chunk.len() as u64).then(|| ChunkIndex { spans: spans.into() })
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
