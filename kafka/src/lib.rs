//! The Kafka protocol as bytes and values, without I/O. This crate is a part of the ringlog server;
//! its API may change with any version.
//!
//! [`messages`] has one line for each field, and both directions come from that line. A server
//! calls [`Received::read`] and [`Head::respond`], a client [`Head::request`] and
//! [`Head::read_response`].
//!
//! Received bytes may be hostile. They never cause a panic, and memory is taken only for what has
//! been read, never for what a count announces.
#![deny(clippy::indexing_slicing, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

#[macro_use]
mod table;

mod api;
mod code;
mod field;
mod frame;
mod produce_stream;

pub mod consumer;
pub mod messages;
pub mod stored;

pub use api::{ApiKey, Ask, Request, Response};
pub use code::Code;
pub use field::{Encoded, ITEMS_MAX, Malformed, Records, TopicId};
pub use frame::{Head, Received, Unserved};
pub use produce_stream::{ProduceStep, ProduceStream};
