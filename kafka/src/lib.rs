//! A codec for the Kafka protocol, without I/O. It is written for ringlog's server and
//! client.
//!
//! [`messages`] declares each field once, for both directions. A server calls
//! [`ParsedRequest::read`] and [`RequestHead::respond`], a client [`RequestHead::request`] and
//! [`RequestHead::read_response`].
//!
//! Input is untrusted. It never causes a panic. Allocations are bounded by the bytes that have
//! arrived, whatever count they declare.
//!
//! **This crate is no API, and may change in any version.**
#![deny(clippy::indexing_slicing, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

#[macro_use]
mod table;

mod api;
mod code;
mod fetch_writer;
mod field;
mod flat_produce;
mod frame;
mod produce_stream;
mod topic_list;

pub mod consumer;
pub mod messages;
pub mod stored;
pub mod stored_consumers;

pub use api::{ApiKey, ApiRequest, Request, Response};
pub use code::Code;
pub use fetch_writer::{FetchResponseWriter, IdlePartition};
pub use field::{EncodedFrame, ITEMS_MAX, Malformed, RecordsRange, SecretBytes, TopicId};
pub use flat_produce::{FlatProduceRequest, FlatProduceResponse};
pub use frame::{ParsedRequest, RequestHead, UnservedRequest};
pub use produce_stream::{ProduceStep, ProduceStream};
