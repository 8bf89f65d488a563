//! Divides the memory of a pass among the key map, the indexes, aborted transactions and the batch
//! that is being rewritten.
//!
//! A batch that does not fit ends the pass with an error. It cannot be copied unread: it may hold
//! the old value of a deleted key, which would come back when the tombstone expires.

use crate::format::index::{IndexLimits, OFFSET_ENTRY_LEN, TIME_ENTRY_LEN};

/// Size of one read or write.
pub(super) const CHUNK_BYTES: usize = 256 << 10;

/// The smallest budget. It has room for a batch of the default `max.message.bytes` in any codec.
const TOTAL_BYTES_MIN: usize = 8 << 20;
/// Memory for the buffer pool, read-ahead and the write buffer.
const IO_BYTES: usize = 4 * CHUNK_BYTES;
/// Memory that the key map always leaves for batches and transactions.
const WORKING_BYTES_MIN: usize = 5632 << 10;
/// Memory for a compressor's tables.
const COMPRESSOR_BYTES: usize = 1 << 20;
/// A batch is in memory up to four times: as stored, in the codec's window, as decoded records and
/// rewritten.
const BATCH_COPIES: usize = 4;
/// Memory for an aborted transaction: in the file's bytes, in lookup tables and in the new file.
const TRANSACTION_BYTES: usize = 192;
/// Memory for the last batch of a producer: in the shard's answer and in a hash table.
const PRODUCER_BYTES: usize = 96;
/// The key map gets this much however many producers there are.
const KEY_MAP_BYTES_MIN: usize = 256 << 10;

/// All memory that a pass may allocate.
#[derive(Copy, Clone, Debug)]
pub(crate) struct PassBudget {
    /// Bytes for the key map, batches and transactions.
    shared_bytes: usize,
    /// Bytes for the offset index and the time index of a new segment.
    index_bytes: usize,
}

/// The bounds that hold beside a key map of a known size.
#[derive(Copy, Clone, Debug)]
pub(super) struct PassLimits {
    /// Largest batch, both as stored and decompressed.
    pub batch_bytes_max: usize,
    /// Most aborted transactions that overlap one segment.
    pub transactions_max: usize,
}

impl PassBudget {
    /// For tools, which run once and are not part of a server's budget.
    pub const UNLIMITED: PassBudget =
        PassBudget { shared_bytes: usize::MAX / 2, index_bytes: usize::MAX / 2 };

    /// A budget of `total_bytes` for a log that remembers this many producers.
    pub fn new(total_bytes: usize, producers: usize) -> PassBudget {
        let total_bytes = total_bytes.max(TOTAL_BYTES_MIN);
        let index_bytes = total_bytes / 16;
        let shared_bytes = (total_bytes - IO_BYTES - index_bytes)
            .saturating_sub(producers.saturating_mul(PRODUCER_BYTES))
            .max(WORKING_BYTES_MIN + KEY_MAP_BYTES_MIN);
        PassBudget { shared_bytes, index_bytes }
    }

    /// The size of the largest key map.
    pub fn key_map_bytes_max(&self) -> usize {
        self.shared_bytes - WORKING_BYTES_MIN.max(self.shared_bytes / 4)
    }

    /// Gives batches and transactions what a key map of this size leaves.
    pub(super) fn limits(&self, key_map_bytes: usize) -> PassLimits {
        let working_bytes = self.shared_bytes.saturating_sub(key_map_bytes).max(WORKING_BYTES_MIN);
        let transaction_bytes = working_bytes / 16;
        let batch_bytes = working_bytes - transaction_bytes - COMPRESSOR_BYTES;
        PassLimits {
            batch_bytes_max: (batch_bytes / BATCH_COPIES).min(1 << 30),
            transactions_max: transaction_bytes / TRANSACTION_BYTES,
        }
    }

    /// Widens the index interval of a new segment of about `log_bytes`, if its indexes would not
    /// fit otherwise.
    pub(super) fn index_limits(&self, wanted: IndexLimits, log_bytes: u64) -> IndexLimits {
        let entries_max = (self.index_bytes / (OFFSET_ENTRY_LEN + TIME_ENTRY_LEN)) as u64;
        let interval_bytes_min = u32::try_from(log_bytes / entries_max).unwrap_or(u32::MAX);
        IndexLimits { interval_bytes: wanted.interval_bytes.max(interval_bytes_min), ..wanted }
    }
}
