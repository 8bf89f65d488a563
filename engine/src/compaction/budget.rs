//! Divides the memory of a pass among the key map, the indexes, aborted transactions and the batch
//! being rewritten.
//!
//! A batch that does not fit fails the pass. Copying it unfiltered is unsafe: it may hold an old
//! value of a deleted key, which would reappear when the tombstone expires.

use crate::format::index::{IndexLimits, OFFSET_ENTRY_LEN, TIME_ENTRY_LEN};

/// Size of one read or write.
pub(super) const CHUNK_BYTES: usize = 256 << 10;

/// The minimum budget. It fits a batch of the default `max.message.bytes` in any codec.
const TOTAL_BYTES_MIN: usize = 8 << 20;
/// Memory for the buffer pool, read-ahead and the write buffer.
const IO_BYTES: usize = 4 * CHUNK_BYTES;
/// Memory that the key map always leaves for batches and transactions.
const WORKING_BYTES_MIN: usize = 5632 << 10;
/// Memory for a compressor's tables.
const COMPRESSOR_BYTES: usize = 1 << 20;
/// A batch is in memory up to four times: stored, in the codec's window, decoded and rewritten.
const BATCH_COPIES: usize = 4;
/// Memory per aborted transaction: in the input file, the lookup tables and the output file.
const TRANSACTION_BYTES: usize = 192;
/// Memory per producer: its last batch, in the shard's response and in a hash table.
const PRODUCER_BYTES: usize = 96;
/// Minimum size of the key map, however many producers there are.
const KEY_MAP_BYTES_MIN: usize = 256 << 10;

/// All memory that a pass may allocate.
#[derive(Copy, Clone, Debug)]
pub struct PassBudget {
    /// Bytes for the key map, batches and transactions.
    shared_bytes: usize,
    /// Bytes for the offset index and the time index of a new segment.
    index_bytes: usize,
}

/// The limits that follow from the actual size of the key map.
#[derive(Copy, Clone, Debug)]
pub(super) struct PassLimits {
    /// Largest batch, both as stored and decompressed.
    pub batch_bytes_max: usize,
    /// Maximum number of aborted transactions that are looked up at once.
    pub transactions_max: usize,
}

impl PassBudget {
    /// The budget of offline tools, which do not share a server's memory.
    pub const UNLIMITED: PassBudget =
        PassBudget { shared_bytes: usize::MAX / 2, index_bytes: usize::MAX / 2 };

    /// A budget of `total_bytes` for a log with state for this many producers.
    pub fn new(total_bytes: usize, producers: usize) -> PassBudget {
        let total_bytes = total_bytes.max(TOTAL_BYTES_MIN);
        let index_bytes = total_bytes / 16;
        let shared_bytes = (total_bytes - IO_BYTES - index_bytes)
            .saturating_sub(producers.saturating_mul(PRODUCER_BYTES))
            .max(WORKING_BYTES_MIN + KEY_MAP_BYTES_MIN);
        PassBudget { shared_bytes, index_bytes }
    }

    pub fn key_map_bytes_max(&self) -> usize {
        self.shared_bytes - WORKING_BYTES_MIN.max(self.shared_bytes / 4)
    }

    /// Divides the memory that the key map leaves between batches and transactions.
    pub(super) fn limits(&self, key_map_bytes: usize) -> PassLimits {
        let working_bytes = self.shared_bytes.saturating_sub(key_map_bytes).max(WORKING_BYTES_MIN);
        let transaction_bytes = working_bytes / 16;
        let batch_bytes = working_bytes - transaction_bytes - COMPRESSOR_BYTES;
        PassLimits {
            batch_bytes_max: (batch_bytes / BATCH_COPIES).min(1 << 30),
            transactions_max: transaction_bytes / TRANSACTION_BYTES,
        }
    }

    /// Widens the index interval if the indexes of a segment of `log_bytes` would exceed the
    /// budget.
    pub(super) fn index_limits(&self, wanted: IndexLimits, log_bytes: u64) -> IndexLimits {
        let entries_max = (self.index_bytes / (OFFSET_ENTRY_LEN + TIME_ENTRY_LEN)) as u64;
        let interval_bytes_min = u32::try_from(log_bytes / entries_max).unwrap_or(u32::MAX);
        IndexLimits { interval_bytes: wanted.interval_bytes.max(interval_bytes_min), ..wanted }
    }
}
