//! The message in which a shard forwards a Kafka request.

use std::sync::Arc;

use ringlog_kafka::{Request, RequestHead};

use crate::log::Waiter;
use crate::metadata::cluster::Cluster;
use crate::types::ShardId;

/// A Kafka request that a shard forwards to another thread.
#[derive(Debug)]
pub struct Call {
    pub caller: Caller,
    pub request: Request,
    pub client_id: String,
    /// The client's address and port.
    pub peer: String,
    /// The client does not take the heartbeat interval as its request timeout.
    pub allows_short_interval: bool,
    /// The brokers as this client sees them. `None` if the request was wrapped in a native one.
    pub cluster: Option<Arc<Cluster>>,
    /// A large request holds a clone of this, so that its shard can count them.
    pub counted: Option<Arc<()>>,
}

impl Call {
    /// A call from a client of which nothing is known.
    pub fn new(caller: Caller, request: Request) -> Call {
        let (client_id, peer, allows_short_interval, cluster, counted) = Default::default();
        Call { caller, request, client_id, peer, allows_short_interval, cluster, counted }
    }
}

/// The return address of a [`Call`].
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    pub shard: ShardId,
    pub waiter: Waiter,
    pub head: RequestHead,
}

/// The entry in a connection's request queue that awaits a response.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReturnAddress {
    pub shard: ShardId,
    pub waiter: Waiter,
}

impl Caller {
    pub fn address(self) -> ReturnAddress {
        ReturnAddress { shard: self.shard, waiter: self.waiter }
    }
}
