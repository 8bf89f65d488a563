//! The catalogue as Kafka's clients see it: each shard is a broker that leads its partitions.

pub mod cluster;
pub mod named;
