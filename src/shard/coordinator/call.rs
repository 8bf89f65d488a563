//! The message in which a shard forwards a Kafka request.

use std::sync::Arc;

use ringlog_kafka::{Request, RequestHead};

use crate::log::Waiter;
use crate::shard::brokers::cluster::Cluster;
use crate::types::ShardId;

/// A Kafka request that a shard forwards to another thread.
#[derive(Debug)]
pub struct Call {
    pub caller: Caller,
    pub request: Request,
    pub client_id: String,
    /// The client's address and port.
    pub peer: String,
    /// The brokers as this client sees them. `None` if the request was wrapped in a native one.
    pub cluster: Option<Arc<Cluster>>,
    /// A large request holds a clone of this, so that its shard can count them.
    pub counted: Option<Arc<()>>,
}

/// The return address of a [`Call`].
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    pub shard: ShardId,
    pub waiter: Waiter,
    pub head: RequestHead,
}
