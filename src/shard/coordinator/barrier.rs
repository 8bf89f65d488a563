//! Holds the response to a change of settings or ACLs until every shard has applied the change.
//!
//! A shard serves clients while messages wait in its mailbox. Without the barrier, a client that
//! has its ack from one shard could reach another that still has the old settings.

use std::sync::Arc;

use ringlog_kafka::Response;

use super::call::{Caller, ReturnAddress};
use super::reply::CallReply;
use crate::shard::internal::{InternalCall, InternalRequest};
use crate::shard::mailbox::{ControlBox, ControlRequest, ShardBox, ToShard};

/// One shard's reference to a held response.
#[derive(Debug)]
pub(crate) struct Barrier(Arc<(ReturnAddress, CallReply)>);

impl Barrier {
    /// The last shard to arrive returns the response to the control thread, which sends it.
    pub fn arrive(self, control: &mut ControlBox) {
        if let Some((to, reply)) = Arc::into_inner(self.0) {
            control.send(ControlRequest::Respond(to, reply).into());
        }
    }
}

impl ReturnAddress {
    /// Replies when all shards have handled the messages that are in their mailboxes now.
    pub fn reply_when_applied(self, shards: &[ShardBox], reply: CallReply) {
        let held = Arc::new((self, reply));
        // The client's shard needs no barrier, because the response passes through its mailbox.
        for (_, shard) in (0..).zip(shards).filter(|(id, _)| *id != self.shard.0) {
            let barrier = InternalRequest::Barrier(Barrier(Arc::clone(&held)));
            shard.send(ToShard::Internal(InternalCall::one_way(barrier)));
        }
        if let Some((_, reply)) = Arc::into_inner(held) {
            self.reply(shards, reply);
        }
    }
}

impl Caller {
    pub(crate) fn respond_when_applied(self, shards: &[ShardBox], response: &Response) {
        self.address().reply_when_applied(shards, CallReply::new(self.head, response));
    }
}
