//! Bounds the heap memory of requests that await their response. A decoded request is many times as
//! large as its frame, so the buffer pool's limit does not bound it.
//!
//! Reads and writes are counted apart: a fetch may wait for minutes, and must not block appends.
//! Nor must it block a fetch whose records are there. So while long polls hold all the memory, a
//! fetch may *overdraw* it, and is then answered at once, with or without records.

use crate::shard::config::ShardLimits;
use crate::types::Micros;

/// An overdraft that has found no records is repeated no sooner, or idle consumers would spin.
pub(super) const OVERDRAFT_PAUSE: Micros = Micros(100_000);
/// Memory that one byte of a request with a list of partitions takes when it is decoded.
const EXPANSION: usize = 16;

/// A read up to this cost is always admitted if its connection has no other request, so that a
/// consumer of a few partitions never waits for the long polls of others.
const SMALL_BYTES_MAX: usize = 4 << 10;

/// The estimated memory of a request.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(in crate::shard) enum Cost {
    Read(usize),
    Write(usize),
    /// The request is answered at once, or is bounded by the thread that gets it. A JoinGroup must
    /// not be counted, because it waits for the joins of others.
    None,
}

impl Cost {
    /// The cost of one batch until it is acked.
    pub const APPEND: Cost = Cost::Write(ShardLimits::ITEM_BYTES);

    pub fn decoded_bytes(frame_len: usize) -> usize {
        ShardLimits::ITEM_BYTES + EXPANSION * frame_len
    }
}

/// The totals over all connections of a shard.
#[derive(Debug, Default)]
pub(super) struct DecodedBytes {
    reads: usize,
    writes: usize,
}

impl DecodedBytes {
    /// Admits a request while its total is below the bound, which one request may thus exceed.
    pub fn admits(&self, cost: Cost, is_only_request: bool, bytes_max: usize) -> bool {
        match cost {
            Cost::Read(bytes) if bytes <= SMALL_BYTES_MAX && is_only_request => true,
            Cost::Read(_) => self.reads < bytes_max,
            Cost::Write(_) => self.writes < bytes_max,
            Cost::None => true,
        }
    }

    pub fn admits_overdraft(&self, bytes_max: usize) -> bool {
        self.reads < bytes_max.saturating_add(bytes_max / 2)
    }

    pub fn charge(&mut self, cost: Cost) {
        match cost {
            Cost::Read(bytes) => self.reads += bytes,
            Cost::Write(bytes) => self.writes += bytes,
            Cost::None => {}
        }
    }

    pub fn release(&mut self, cost: Cost) {
        match cost {
            Cost::Read(bytes) => self.reads -= bytes,
            Cost::Write(bytes) => self.writes -= bytes,
            Cost::None => {}
        }
    }
}
