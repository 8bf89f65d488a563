//! The fuzz tests, one module for each target. Each takes arbitrary bytes and checks promises that
//! must hold for any input.
//!
//! libFuzzer calls them through `targets/`, which needs a nightly compiler. On a stable one,
//! `tests/fuzz_corpus.rs` runs them with the inputs in `corpus/`.

pub mod batch;
pub mod bucket;
pub mod checkpoint;
pub mod consumers;
pub mod frame;
pub mod index;
pub mod journal;
pub mod json_input;
pub mod kafka;
pub mod login;
pub mod produce_stream;
pub mod record;
pub mod recovery;
pub mod sasl;
pub mod state_store;
pub mod transactions;

mod parts;
mod server;

#[path = "../../tests/support/kafka.rs"]
#[allow(dead_code, reason = "the fuzz tests use their part of it")]
pub mod kafka_frames;
#[path = "../../tests/sim/shard/harness.rs"]
#[allow(dead_code, reason = "the fuzz tests use their part of it")]
pub mod shard;
#[path = "../../tests/support/driver.rs"]
#[allow(dead_code, reason = "the fuzz tests use their part of it")]
mod support;
