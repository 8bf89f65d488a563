//! Kafka's incremental fetch sessions (KIP-227), and what fetches of many partitions cost.

mod broker;
mod cache;
mod consumer;
mod cost;
mod model;
mod protocol;

use broker::{Broker, Key};

use super::SEED;
use super::harness::Setup;

/// A broker with one topic of this many partitions.
fn broker_with(partitions: usize) -> (Broker, Vec<Key>) {
    let mut broker = Broker::new(SEED, Setup::default());
    let keys = broker.add_partitions("t", partitions);
    (broker, keys)
}
