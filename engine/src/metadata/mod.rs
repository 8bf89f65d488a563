//! What all threads know about the topics, and what a client may see of that.
//!
//! | File           | Purpose                                                        |
//! |----------------|----------------------------------------------------------------|
//! | `catalogue.rs` | the list of topics, with the offsets that their shards publish |
//! | `traffic.rs`   | the bytes that go in and out of a partition                    |
//! | `rights.rs`    | the rights of one client, and its cached verdicts on topics    |
//! | `cluster.rs`   | the shards as Kafka's brokers, and Kafka's metadata responses  |
//! | `named.rs`     | resolves the topics and partitions that Kafka's requests name  |

pub mod catalogue;
pub mod cluster;
pub mod named;
pub mod rights;
pub mod traffic;
