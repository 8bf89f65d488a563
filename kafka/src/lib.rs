//! A codec for the Kafka protocol, without I/O. This crate is internal to the ringlog server; its
//! API may change with any version.
//!
//! [`messages`] declares each field once, for both directions. A server calls [`Received::read`]
//! and [`Head::respond`], a client [`Head::request`] and [`Head::read_response`].
//!
//! Input is untrusted. It never causes a panic, or an allocation by a declared count.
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
