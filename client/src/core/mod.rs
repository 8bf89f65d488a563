//! The sans-IO core of the client: no sockets, clocks or threads. `produce` and `consume` drive
//! it.
//!
//! [`machine`] is the protocol state of one connection. [`sending`] is the producer's state
//! machine; read it first. [`reading`] is a consumer's position in a partition, and
//! [`transactions`] filters aborted records.

pub mod ack;
pub mod batches;
pub mod error;
pub mod growth;
pub mod identity;
pub mod machine;
pub mod partitioner;
mod queues;
pub mod reading;
pub mod sending;
#[cfg(test)]
mod simulated;
pub mod transactions;
