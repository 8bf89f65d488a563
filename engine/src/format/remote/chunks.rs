//! The chunk table, which divides a remote segment into ranges of whole batches.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::document::{Document, pairs};

/// The size at which a chunk ends, at the next batch boundary.
pub const CHUNK_BYTES: u64 = 4 << 20;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ChunkTable {
    /// The size of the segment's `.log`, where the last chunk ends.
    pub bytes: u64,
    /// The chunks, which cover the file without gaps. An empty segment has none.
    pub rows: Vec<ChunkRow>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ChunkRow {
    /// No record in the chunk has a lower offset.
    pub first_offset: i64,
    pub position: u64,
    /// The greatest timestamp of the chunk's batches, or -1.
    pub max_timestamp: i64,
    /// The CRC-32C of the chunk. The batches' own checksums omit their base offsets and lengths.
    pub crc: u32,
    /// True if the range held no valid batches when it was uploaded.
    pub is_damaged: bool,
}

impl ChunkTable {
    /// The bytes of the `.log` that the chunk with this index covers.
    pub fn range(&self, index: usize) -> Option<Range<u64>> {
        let start = self.rows.get(index)?.position;
        Some(start..self.rows.get(index + 1).map_or(self.bytes, |next| next.position))
    }
}

impl Document for ChunkTable {
    const KIND: &'static str = "chunks";

    fn validate(&self) -> Result<(), String> {
        let is_covered = match (self.rows.first(), self.rows.last()) {
            (Some(first), Some(last)) => first.position == 0 && last.position < self.bytes,
            _ => self.bytes == 0,
        };
        if !is_covered || self.bytes > u64::from(u32::MAX) {
            return Err(format!("the chunks do not cover a segment of {} bytes", self.bytes));
        }
        if self.rows.first().is_some_and(|first| first.first_offset < 0) {
            return Err("the first offset is negative".into());
        }
        let is_disordered = |(a, b): &(&ChunkRow, &ChunkRow)| {
            a.position >= b.position || a.first_offset > b.first_offset
        };
        match pairs(&self.rows).find(is_disordered) {
            Some((_, row)) => Err(format!("the chunk at byte {} is out of order", row.position)),
            None => Ok(()),
        }
    }
}
