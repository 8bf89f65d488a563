//! Returns the response to a forwarded request to the shard that has its connection.

use std::sync::Arc;

use ringlog_kafka::Response;

use super::call::{Caller, ReturnAddress};
use super::internal::InternalError;
use super::mailbox::ShardBox;
use super::receivers::ToShard;
use super::reply::CallReply;
use crate::errors::ErrorCode;

impl Caller {
    pub fn respond(self, shards: &[ShardBox], response: &Response) {
        self.address().reply(shards, CallReply::new(self.head, response));
    }

    /// See [`ReturnAddress::reply_when_applied`].
    pub fn respond_when_applied(self, shards: &[ShardBox], response: &Response) {
        self.address().reply_when_applied(shards, CallReply::new(self.head, response));
    }

    /// Fails the request. A native client gets the error; a Kafka client is disconnected, and
    /// retries.
    pub fn fail(self, shards: &[ShardBox], error: ErrorCode, why: &str) {
        self.address().fail(shards, error, why);
    }
}

impl ReturnAddress {
    pub fn reply(self, shards: &[ShardBox], reply: CallReply) {
        shards[usize::from(self.shard.0)]
            .send(ToShard::Reply { to: self.waiter, result: Ok(reply) });
    }

    /// Sends the body of a native response, or its error.
    pub fn respond(self, shards: &[ShardBox], result: Result<Vec<u8>, (ErrorCode, String)>) {
        match result {
            Ok(body) => self.reply(shards, CallReply::Frame(body)),
            Err((code, why)) => self.fail(shards, code, &why),
        }
    }

    /// Replies when all shards have handled the messages that are in their mailboxes now. A shard
    /// serves clients while messages wait, so a request could otherwise overtake an acked change.
    pub fn reply_when_applied(self, shards: &[ShardBox], reply: CallReply) {
        let held = Arc::new((self, reply));
        // The client's shard needs no barrier, because the response passes through its mailbox.
        for (_, shard) in (0..).zip(shards).filter(|(id, _)| *id != self.shard.0) {
            shard.send(ToShard::Barrier(Arc::clone(&held)));
        }
        if let Some((_, reply)) = Arc::into_inner(held) {
            self.reply(shards, reply);
        }
    }

    /// See [`Caller::fail`].
    pub fn fail(self, shards: &[ShardBox], error: ErrorCode, why: &str) {
        let result = Err(InternalError { code: error, why: why.into() });
        shards[usize::from(self.shard.0)].send(ToShard::Reply { to: self.waiter, result });
    }
}
