//! A Kafka fetch runs like a native one. This module adds its encoding and its fetch sessions.
//!
//! | File               | Purpose                                                      |
//! |--------------------|--------------------------------------------------------------|
//! | `envelope.rs`      | a request's partitions, and the bytes around their records   |
//! | `session.rs`       | one fetch session: its partitions, and which have changed    |
//! | `session_cache.rs` | all fetch sessions: ids, epochs and eviction                 |

pub(super) mod envelope;
pub(super) mod session_cache;

mod session;
