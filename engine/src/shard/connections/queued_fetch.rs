//! A fetch request of either protocol, while it waits in its connection's queue. `fetch/` starts it
//! when it reaches the front.

use std::sync::Arc;

use ringlog_kafka::RequestHead;
use ringlog_kafka::messages::FetchRequest;

use crate::log::View;
use crate::metadata::cluster::Cluster;
use crate::protocol::fetch::{self as native, FetchPart, Isolation};
use crate::types::Micros;

/// The longest long poll.
const WAIT_MAX: Micros = Micros(5 * 60 * 1_000_000);

#[derive(Debug)]
pub(in crate::shard) struct QueuedFetch {
    pub spec: FetchSpec,
    pub protocol: FetchProtocol,
}

/// Holds a fetch's partitions, sizes and wait time, clamped to the server's limits.
#[derive(Debug)]
pub(in crate::shard) struct FetchSpec {
    pub max_bytes: u32,
    pub min_bytes: u32,
    pub max_wait: Micros,
    pub view: View,
    /// The first part may stay empty while it is being downloaded.
    pub may_defer: bool,
    pub parts: Vec<FetchPart>,
}

#[derive(Debug)]
pub(in crate::shard) enum FetchProtocol {
    Native { correlation: u32 },
    Kafka(KafkaFetch),
}

/// Its partitions are resolved when it starts, because a fetch session must see requests in order.
#[derive(Debug)]
pub(in crate::shard) struct KafkaFetch {
    pub head: RequestHead,
    pub cluster: Arc<Cluster>,
    pub request: FetchRequest,
}

impl QueuedFetch {
    pub fn native(
        request: &native::FetchRequest<'_>,
        correlation: u32,
        bytes_max: usize,
    ) -> Box<Self> {
        let wait = Micros::from_ms(u64::from(request.max_wait_ms)).min(WAIT_MAX);
        let parts: Vec<_> = request.parts.iter().collect();
        let spec = FetchSpec {
            max_bytes: (request.max_bytes as usize).min(bytes_max) as u32,
            min_bytes: request.min_bytes,
            max_wait: if parts.is_empty() { Micros(0) } else { wait },
            view: view(request.isolation),
            may_defer: request.may_defer,
            parts,
        };
        Box::new(QueuedFetch { spec, protocol: FetchProtocol::Native { correlation } })
    }

    pub fn kafka(fetch: KafkaFetch, bytes_max: usize) -> Box<Self> {
        let request = &fetch.request;
        let spec = FetchSpec {
            max_bytes: (request.max_bytes.max(0) as usize).min(bytes_max) as u32,
            min_bytes: request.min_bytes.max(0) as u32,
            max_wait: Micros::from_ms(request.max_wait_ms.max(0) as u64).min(WAIT_MAX),
            view: view(isolation(request.isolation_level)),
            may_defer: true,
            parts: Vec::new(),
        };
        Box::new(QueuedFetch { spec, protocol: FetchProtocol::Kafka(fetch) })
    }
}

/// The records that a consumer may see at an isolation level.
pub(in crate::shard) fn view(isolation: Isolation) -> View {
    match isolation {
        Isolation::ReadUncommitted => View::Uncommitted,
        Isolation::ReadCommitted => View::Committed,
    }
}

/// Reads Kafka's `isolation_level`.
pub(in crate::shard) fn isolation(level: i8) -> Isolation {
    if level == 0 { Isolation::ReadUncommitted } else { Isolation::ReadCommitted }
}
