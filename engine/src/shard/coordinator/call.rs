//! The message in which a shard forwards a Kafka request.

use std::sync::Arc;

use ringlog_kafka::{ExtraApi, ParsedExtraRequest, Request, RequestHead};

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

/// Like [`Call`], for the APIs that [`Request`] lacks.
#[derive(Debug)]
pub struct ExtraCall {
    pub from: ReturnAddress,
    pub received: ParsedExtraRequest,
    pub peer: String,
    /// The client does not take the heartbeat interval as its request timeout.
    pub allows_short_interval: bool,
    /// `None` if the request was wrapped in a native one.
    pub cluster: Option<Arc<Cluster>>,
    pub _counted: Option<Arc<()>>,
}

impl ExtraCall {
    /// Returns false if the control thread handles it.
    pub fn is_for_coordinator(&self) -> bool {
        self.received.head.api != ExtraApi::AlterPartitionReassignments
    }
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

/// A call of either kind.
#[derive(Debug)]
pub enum AnyCall {
    Plain(Box<Call>),
    Extra(Box<ExtraCall>),
}
