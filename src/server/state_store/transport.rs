//! Carries a state store's requests to the shards and the control thread.
//!
//! The sender blocks on full mailboxes and on replies. This cannot deadlock as long as neither a
//! shard nor the control thread waits for the sender. A thread that exits drops its mailbox and the
//! reply channels in it, which wakes the sender.

use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};

use crate::shard::catalogue::TopicEntry;
use crate::shard::internal::{InternalCall, InternalError, InternalRequest, InternalResult};
use crate::shard::mailbox::{ControlCall, ControlRequest, FromShard, InternalTopic};
use crate::shard::mailbox::{ShardBox, ToShard};
use crate::types::ShardId;

/// Tests implement this with a shard on the simulator.
pub(crate) trait StoreTransport {
    /// Sends all requests, then waits for their results, returned in the same order.
    fn exchange(&self, requests: Vec<(ShardId, InternalRequest)>) -> Vec<InternalResult>;

    /// Creates the topic with one partition, or adds the settings that an existing one lacks.
    fn prepare(&self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError>;
}

#[derive(Clone)]
pub(crate) struct Mailboxes {
    pub shards: Vec<ShardBox>,
    pub control: SyncSender<FromShard>,
}

impl Mailboxes {
    pub fn tell_control(&self, request: ControlRequest) {
        // This fails only if the control thread has already exited.
        let _ = self.control.send(FromShard::Internal(ControlCall(request)));
    }
}

impl StoreTransport for Mailboxes {
    fn exchange(&self, requests: Vec<(ShardId, InternalRequest)>) -> Vec<InternalResult> {
        let mut replies = Vec::with_capacity(requests.len());
        for (shard, request) in requests {
            let (call, reply) = InternalCall::new(request);
            self.shards[usize::from(shard.0)].send(ToShard::Internal(call));
            replies.push(reply);
        }
        let ended = |_| Err(InternalError::stopping());
        replies.into_iter().map(|reply| reply.recv().unwrap_or_else(ended)).collect()
    }

    fn prepare(&self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError> {
        let (reply, prepared) = sync_channel(1);
        self.tell_control(ControlRequest::PrepareTopic { topic, reply });
        prepared.recv().unwrap_or_else(|_| Err(InternalError::stopping()))
    }
}
