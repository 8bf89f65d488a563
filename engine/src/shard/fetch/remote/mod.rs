//! Reads of segments that only the object store has. A chunk is downloaded into a small file of
//! whole batches, so a lookup yields an ordinary file range, and every send path works unchanged.
//!
//! A lookup never waits for the store. On a miss it requests the chunk and reports
//! [`Unavailable::Pending`]; its task parks, and retries when the chunk has arrived.
//!
//! | File           | Purpose                                                         |
//! |----------------|-----------------------------------------------------------------|
//! | `by_offset.rs` | the lookup of a fetch                                           |
//! | `by_time.rs`   | the lookup of ListOffsets, across remote and local segments     |
//! | `cursor.rs`    | from segments to chunks to batches, for both; prefetching       |
//! | `cache.rs`     | the chunk cache: reservation, eviction, downloads and deadlines |
//! | `allowance.rs` | how much the cache may prefetch and hold at the moment          |
//!
//! [`Unavailable::Pending`]: cache::Unavailable::Pending

mod allowance;
pub(super) mod by_offset;
pub(super) mod by_time;
pub(super) mod cache;
pub(super) mod cursor;
