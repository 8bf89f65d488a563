//! "Aborted transactions" (api 16), which tells a read-committed consumer which records to drop.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;
use crate::types::{Handle, Offset};

/// Lists the aborted transactions that end at or after `from`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct AbortedRequest {
    pub handle: Handle,
    pub from: Offset,
}

/// Aborted transactions, ordered by their last offset. The list is final below `known_to`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AbortedResponse {
    /// The `from` of the request for the next page.
    pub next: Offset,
    /// Every aborted record below this offset, whose transaction ends at or after `from`, belongs
    /// to a listed transaction.
    pub known_to: Offset,
    pub transactions: Vec<AbortedTransaction>,
}

/// An aborted transaction: the producer's transactional records from `first` to `last`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    pub producer_id: i64,
    /// Offset of the first record.
    pub first: Offset,
    /// Offset of the marker that ended the transaction.
    pub last: Offset,
}

nested!(AbortedTransaction {
    producer_id: "producer id",
    first: "first offset",
    last: "last offset",
});

impl<'a> Message<'a> for AbortedRequest {
    message!("aborted transactions request" { handle: "handle", from: "from offset" });
}

impl<'a> Request<'a> for AbortedRequest {
    const API: Api = Api::Aborted;
    type Response<'r> = AbortedResponse;
}

impl<'a> Message<'a> for AbortedResponse {
    message!("aborted transactions response" {
        next: "next offset",
        known_to: "known to offset",
        transactions: "transactions",
    });
}
