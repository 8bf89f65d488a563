//! The decisions of a client, without a socket, a clock or a thread. The modules `raw`, `produce`
//! and `consume` carry them out, each in its own way.
//!
//! [`machine`] is the protocol of one connection. [`sending`] is the sending side of a topic, with
//! all its connections; read it first. [`reading`] is a place in a partition from
//! which a consumer goes on, and [`transactions`] says which records it has to leave out.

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
