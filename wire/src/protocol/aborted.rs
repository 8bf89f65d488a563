//! "Aborted transactions" (api 16), which tells a read-committed consumer which records to drop.
//! ringlog has no transactions, but logs written by a Kafka broker may contain some.

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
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

/// Length of a transaction in a response, in bytes.
const TRANSACTION: usize = 8 + 8 + 8;

impl<'a> Message<'a> for AbortedRequest {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let request = AbortedRequest {
            handle: Handle(reader.u32("handle")?),
            from: reader.offset("from offset")?,
        };
        reader.end("aborted transactions request")?;
        Ok(request)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.u32(self.handle.0);
        writer.i64(self.from.get());
        Ok(())
    }
}

impl<'a> Request<'a> for AbortedRequest {
    const API: Api = Api::Aborted;
    type Response<'r> = AbortedResponse;
}

impl<'a> Message<'a> for AbortedResponse {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let response = AbortedResponse {
            next: reader.offset("next offset")?,
            known_to: reader.offset("known to offset")?,
            transactions: reader.list("transactions", TRANSACTION, |reader| {
                Ok(AbortedTransaction {
                    producer_id: reader.i64("producer id")?,
                    first: reader.offset("first offset")?,
                    last: reader.offset("last offset")?,
                })
            })?,
        };
        reader.end("aborted transactions response")?;
        Ok(response)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.i64(self.next.get());
        writer.i64(self.known_to.get());
        writer.list("transactions", &self.transactions, |writer, transaction| {
            writer.i64(transaction.producer_id);
            writer.i64(transaction.first.get());
            writer.i64(transaction.last.get());
            Ok(())
        })
    }
}
