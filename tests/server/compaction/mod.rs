//! Compaction in a running server.

mod live;
mod scheduling;
