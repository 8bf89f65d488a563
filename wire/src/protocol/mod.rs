//! The native protocol of `docs/protocol.md`, for client and server, without I/O. Record batches
//! are opaque slices here; `format` reads them.
//!
//! To receive a request, [`frame::scan_request`] finds the frame, [`api::RequestHeader::admit`]
//! checks its header, and [`Message::parse`] reads the body. [`api::encode_request`],
//! [`api::encode_response`] and [`error::encode_error`] encode frames. Produce and fetch responses
//! are built on the stack ([`produce::response_frame`], [`fetch::frame_head`],
//! [`fetch::part_head`]).
//!
//! Input is untrusted. It never causes a panic, and a list is allocated only after its count was
//! checked against the remaining bytes ([`cursor::Reader::list`]).
#![deny(clippy::indexing_slicing, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

#[macro_use]
mod field;

pub mod aborted;
pub mod api;
pub mod cursor;
pub mod epochs;
pub mod error;
pub mod fetch;
pub mod frame;
pub mod groups;
pub mod hello;
pub mod log_dirs;
pub mod metadata;
pub mod offsets;
pub mod produce;
pub mod stats;
pub mod topics;
pub mod transactions;

pub use api::{Api, Message, Request};
pub use cursor::WireError;
