//! Transactions under power cuts. The control thread, two shards, the coordinator and the cleaner
//! are the real ones, on the simulated machine. Their clients speak Kafka's protocol and outlive
//! the server: they reconnect and retry. `mix` uses them too.
//!
//! | File          | Job                                                                    |
//! |---------------|------------------------------------------------------------------------|
//! | `sweep.rs`    | one script, with a power cut after each write, flush and response      |
//! | `history.rs`  | the checker: all evidence about a transaction must show one outcome    |
//! | `producer.rs` | a transactional producer, for both protocols                           |
//! | `consumer.rs` | read_committed fetches, stable offsets, and the final check            |
//! | `client.rs`   | connections and retries; clients are futures that each step polls once |

pub mod client;
pub mod consumer;
pub mod history;
pub mod producer;
mod sweep;

/// The partitions that transactions write to. Those of "t" are on different shards.
pub const PARTITIONS: [(&str, i32); 3] = [("t", 0), ("t", 1), ("kept", 0)];
pub const SHARDS: usize = 2;

/// The shard that a group or a transactional id connects to.
pub fn coordinator_of(name: &str) -> usize {
    ringlog_engine::policy::place::shard_of(name, 0, SHARDS as u16).0.into()
}
