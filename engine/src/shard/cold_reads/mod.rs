//! Reads for consumers whose records are in no cache. `fetch/source.rs` finds out that they are
//! needed, and `disk/` says when they may begin.
//!
//! | File             | Purpose                                                            |
//! |------------------|--------------------------------------------------------------------|
//! | `loads.rs`       | reads file ranges into a cache, once for all fetches that need them |
//! | `read_ahead.rs`  | decides which ranges a lagging consumer will need next             |
//! | `drop_behind.rs` | remembers which ranges to drop once it has passed them             |

pub(super) mod loads;
pub(super) mod read_ahead;

mod drop_behind;
