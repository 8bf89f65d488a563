//! The validated record batches of one append, with a summary of each header.

use crate::format::batch::{self, BatchError, BatchHeader, ScanEnd};
use crate::io::buffers::Slice;
use crate::types::WallMs;

/// Summaries stored without allocating. A request seldom has more batches for one partition.
const INLINE: usize = 2;

/// The fields of a validated batch header that the log needs.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub struct BatchSummary {
    pub len: u32,
    pub records: u32,
    pub last_offset_delta: u32,
    pub max_timestamp: WallMs,
    /// -1 if the producer is not idempotent.
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub base_sequence: i32,
    pub transactional: bool,
}

impl BatchSummary {
    /// Returns `None` if the header has a negative or oversized length or count.
    pub fn of(header: &BatchHeader) -> Option<BatchSummary> {
        Some(BatchSummary {
            len: u32::try_from(header.total_len()).ok()?,
            records: u32::try_from(header.records_count).ok()?,
            last_offset_delta: u32::try_from(header.last_offset_delta).ok()?,
            max_timestamp: header.max_timestamp,
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            base_sequence: header.base_sequence,
            transactional: header.is_transactional(),
        })
    }
}

/// The summaries of consecutive batches: inline if they are few, otherwise on the heap.
#[derive(Clone, Debug, Default)]
pub struct Summaries {
    inline: [BatchSummary; INLINE],
    inline_len: usize,
    /// All summaries, once they no longer fit inline.
    spilled: Vec<BatchSummary>,
}

impl Summaries {
    pub fn push(&mut self, summary: BatchSummary) {
        if let Some(slot) = self.inline.get_mut(self.inline_len) {
            *slot = summary;
            self.inline_len += 1;
            return;
        }
        if self.spilled.is_empty() {
            self.spilled.extend_from_slice(&self.inline);
        }
        self.spilled.push(summary);
    }

    pub fn len(&self) -> usize {
        self.iter().len()
    }

    pub fn is_empty(&self) -> bool {
        self.inline_len == 0
    }

    pub fn iter(&self) -> std::slice::Iter<'_, BatchSummary> {
        if self.spilled.is_empty() {
            self.inline[..self.inline_len].iter()
        } else {
            self.spilled.iter()
        }
    }
}

/// One or more complete, validated v2 batches that are appended atomically.
///
/// Each batch's checksum must be right, because that of a journal commit is derived from it.
#[derive(Debug)]
pub struct AppendBatches {
    pub(super) bytes: Slice,
    pub(super) checked: Summaries,
    /// Producers with a lower id may begin an empty log with any sequence.
    pub(super) first_new_producer: i64,
}

impl AppendBatches {
    /// # Panics
    /// If there is no summary, or the summaries' lengths don't add up to that of `bytes`.
    #[inline(always)]
    pub fn new(bytes: Slice, checked: Summaries) -> AppendBatches {
        let sum: usize = checked.iter().map(|summary| summary.len as usize).sum();
        assert!(!checked.is_empty(), "an append has at least one batch");
        assert_eq!(sum, bytes.len(), "summaries cover the bytes");
        AppendBatches { bytes, checked, first_new_producer: 0 }
    }

    /// Lets producers with a lower id continue the sequence of a deleted topic in an empty log.
    #[inline]
    pub(crate) fn set_first_new_producer(&mut self, producer_id: i64) {
        self.first_new_producer = producer_id;
    }

    /// Summarises already validated batches from their headers.
    ///
    /// # Errors
    /// If the bytes are not complete v2 batches with plausible counts.
    pub fn from_headers(bytes: Slice) -> Result<AppendBatches, BatchError> {
        let mut checked = Summaries::default();
        let mut scan = batch::scan(&bytes);
        for found in scan.by_ref() {
            let header = found.header;
            let summary = BatchSummary::of(&header).ok_or(BatchError::Count {
                records_count: header.records_count,
                last_offset_delta: header.last_offset_delta,
            })?;
            checked.push(summary);
        }
        match scan.stop() {
            Some(ScanEnd::Bad { error, .. }) => Err(error),
            Some(ScanEnd::Incomplete { have, need, .. }) => {
                Err(BatchError::NeedMore { have, need })
            }
            _ if checked.is_empty() => {
                Err(BatchError::NeedMore { have: 0, need: batch::HEADER_LEN })
            }
            _ => Ok(AppendBatches::new(bytes, checked)),
        }
    }

    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    pub fn summaries(&self) -> &Summaries {
        &self.checked
    }

    pub(super) fn max_timestamp(&self) -> WallMs {
        self.checked.iter().map(|summary| summary.max_timestamp).max().unwrap_or(-1)
    }

    /// The number of offsets that the append uses.
    pub(super) fn offsets(&self) -> i64 {
        self.checked.iter().map(|summary| i64::from(summary.last_offset_delta) + 1).sum()
    }
}
