//! Shares the shard's thread among its clients, so that a small request waits for about one step of
//! the others' work.
//!
//! | File             | Purpose                                                        |
//! |------------------|----------------------------------------------------------------|
//! | `cost.rs`        | estimates the CPU time of each kind of step                    |
//! | `budget.rs`      | bounds an iteration's work, and queues the rest in the backlog |
//! | `offload.rs`     | runs the steps that are too long on a second thread            |
//! | `round_robin.rs` | a queue that serves connections in turn                        |

pub(super) mod cost;

mod budget;
mod offload;
mod round_robin;

pub(super) use budget::{Continuation, QUOTA_NS, WorkBudget};
pub(super) use offload::{Codecs, Offload, OffloadJob};
pub(super) use round_robin::RoundRobin;
