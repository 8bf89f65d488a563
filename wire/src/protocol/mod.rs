//! The wire protocol that `docs/protocol.md` specifies. Client and server use the same types.
//!
//! Everything here turns bytes into messages and back, without I/O. Record batches are opaque
//! slices; `format` reads them.
//!
//! To receive a request, [`frame::scan_request`] finds the frame, [`api::RequestHeader::admit`]
//! accepts or refuses its header, and [`Message::parse`] reads the body. To send, there are
//! [`api::encode_request`], [`api::encode_response`] and [`error::encode_error`]. Produce and fetch
//! responses are the most frequent, so they are made on the stack, without a buffer
//! ([`produce::response_frame`], [`fetch::frame_head`], [`fetch::part_head`]).
//!
//! Received bytes may be hostile. They never cause a panic, and a list gets memory only after its
//! count was compared with the bytes that are left ([`cursor::Reader::list`]).
#![deny(clippy::indexing_slicing, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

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

pub use api::{Api, Message, Request};
pub use cursor::WireError;
