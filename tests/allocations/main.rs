//! Tests that count allocations. They have a binary of their own because it replaces the global
//! allocator.

mod compaction;
mod counting;
mod hostile_batches;
mod hostile_frames;
mod requests;
mod steady_state;
#[path = "../support/mod.rs"]
mod support;
