//! End transaction (api 19), which commits or aborts. A transaction needs no request to begin: it
//! begins with its first batch.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;
use super::offsets::InitProducerResponse;

/// The response has the producer id and epoch of the next transaction. A repeated request gets the
/// same response.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct EndTransactionRequest<'a> {
    pub transactional_id: &'a str,
    pub producer_id: i64,
    /// The epoch in the transaction's batches.
    pub epoch: i16,
    /// False aborts.
    pub commit: bool,
}

impl<'a> Message<'a> for EndTransactionRequest<'a> {
    message!("end transaction request" {
        transactional_id: "transactional id",
        producer_id: "producer id",
        epoch: "producer epoch",
        commit: "commit",
    });
}

impl<'a> Request<'a> for EndTransactionRequest<'a> {
    const API: Api = Api::EndTransaction;
    type Response<'r> = InitProducerResponse;
}
