//! The Kafka protocol of one connection: it frames the requests, and encodes the responses.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;

use ringlog_kafka::{ApiKey, ProduceStep};

use super::decoded::Cost;
use super::framing::{NextFrame, close_reason};
use super::streaming::StreamedRequest;
use super::verification::TransactionClaim;
use crate::io::buffers::{Slice, Window};
use crate::protocol::frame::{PREFIX, judge};
use crate::shard::ShardLimits;
use crate::shard::brokers::cluster::Cluster;
use crate::shard::response::gather::Gather;
use crate::shard::response::{Encoding, Response};
use crate::types::{AckLevel, Handle};

/// The software names of the clients whose timeout for a heartbeat is known not to depend on the
/// heartbeat interval: Java and franz-go. librdkafka's does, and its bindings have many names.
const SHORT_INTERVAL_CLIENTS: [&str; 2] = ["apache-kafka-java", "kgo"];

#[derive(Debug)]
pub(in crate::shard) struct KafkaProtocol {
    /// The brokers, under the host name that this client is told.
    cluster: Arc<Cluster>,
    /// The large Produce request whose bytes are arriving.
    streamed: Option<Box<StreamedRequest>>,
    /// The Produce request that backpressure has interrupted.
    staging: Option<Staging>,
    /// The response that the next results in the connection's queue belong to.
    gather: Option<Box<Gather>>,
    /// The client is one of [`SHORT_INTERVAL_CLIENTS`].
    allows_short_interval: bool,
}

/// The batches of a request that are not staged yet. After backpressure the request resumes here,
/// because starting over would duplicate batches.
#[derive(Debug)]
pub(in crate::shard) struct Staging {
    pub level: AckLevel,
    /// The blocked batch is `None` here, because its connection holds it.
    pub left: VecDeque<(Handle, Option<Slice>)>,
    pub is_heavy: bool,
    /// Without it, no batch in `left` is transactional.
    pub claim: Option<Box<TransactionClaim>>,
}

impl KafkaProtocol {
    /// Kafka's protocol cannot say "the host that you connected to", so the socket's
    /// `local_address` is advertised if no host is configured.
    pub fn new(
        cluster: &Arc<Cluster>,
        local_address: impl FnOnce() -> Option<SocketAddr>,
    ) -> Box<KafkaProtocol> {
        let mut cluster = Arc::clone(cluster);
        if cluster.host.is_empty()
            && let Some(address) = local_address()
        {
            Arc::make_mut(&mut cluster).host = address.ip().to_canonical().to_string();
        }
        Box::new(KafkaProtocol {
            cluster,
            streamed: None,
            staging: None,
            gather: None,
            allows_short_interval: false,
        })
    }

    /// Tells this client that the brokers are at `host`.
    pub fn advertise(&mut self, host: String) {
        Arc::make_mut(&mut self.cluster).host = host;
    }

    pub fn cluster(&self) -> Arc<Cluster> {
        Arc::clone(&self.cluster)
    }

    /// Takes note of the software name in the client's ApiVersions request.
    pub fn set_software(&mut self, name: &str) {
        self.allows_short_interval = SHORT_INTERVAL_CLIENTS.contains(&name);
    }

    pub fn allows_short_interval(&self) -> bool {
        self.allows_short_interval
    }

    pub fn suspend(&mut self, staging: Staging) {
        self.staging = Some(staging);
    }

    pub fn take_suspended(&mut self) -> Option<Staging> {
        self.staging.take()
    }

    pub fn is_streaming(&self) -> bool {
        self.streamed.is_some()
    }

    /// The fields of the last frame, if that was a part of a streamed request.
    pub fn take_produce_step(&mut self) -> Option<ProduceStep> {
        let step = self.streamed.as_mut()?.take_step()?;
        self.streamed.take_if(|_| step.is_last());
        Some(step)
    }

    pub fn next_frame(
        &mut self,
        window: &mut Window,
        limits: &ShardLimits,
    ) -> Result<NextFrame, String> {
        if self.streamed.is_none() {
            self.streamed = StreamedRequest::begin(window.bytes(), limits);
        }
        if let Some(streamed) = &mut self.streamed {
            return streamed.advance(window, limits).map_err(|error| error.to_string());
        }
        let Some((&prefix, content)) = window.bytes().split_first_chunk::<PREFIX>() else {
            return Ok(NextFrame::Incomplete(PREFIX - window.len()));
        };
        let key = content.first_chunk().map(|key| i16::from_be_bytes(*key));
        // Until the API key has arrived, the request may still be one that is streamed.
        let bytes_max = match key {
            Some(_) => limits.kafka_buffered_bytes_max,
            None => limits.kafka_request_bytes_max,
        };
        let len = PREFIX + judge(prefix, bytes_max as u32).map_err(close_reason)?;
        if window.len() < len {
            return Ok(NextFrame::Incomplete(len - window.len()));
        }
        let cost = match key.and_then(ApiKey::from_wire) {
            Some(ApiKey::Produce) => Cost::APPEND,
            Some(ApiKey::Fetch) => Cost::Read(Cost::decoded_bytes(len)),
            Some(ApiKey::OffsetCommit | ApiKey::DeleteRecords | ApiKey::ListOffsets) => {
                Cost::Write(Cost::decoded_bytes(len))
            }
            _ => Cost::None,
        };
        Ok(NextFrame::Complete { len, cost })
    }

    /// Appends a whole response to `out`, or adds one partition's result to the unfinished one.
    pub fn encode(&mut self, response: Response, out: &mut Vec<u8>) -> Encoding {
        let gather = match (self.gather.take(), response) {
            (None, Response::Bytes(frame)) => {
                out.extend_from_slice(&frame);
                return Encoding::Frame;
            }
            (None, Response::Gather(gather)) => gather,
            (None, other) => unreachable!("{other:?} belongs to no Kafka response"),
            (Some(earlier), Response::Gather(next)) => next.behind(*earlier),
            (Some(mut gather), result) => {
                match result {
                    Response::Produced { response, acked_at } => {
                        gather.produced(response, acked_at)
                    }
                    Response::Offset(offset) => gather.listed(offset),
                    Response::Deleted(deleted) => gather.deleted(deleted),
                    Response::Error(error) => gather.failed(*error),
                    other => unreachable!("{other:?} is not the result of one partition"),
                }
                gather
            }
        };
        if !gather.is_complete() {
            self.gather = Some(gather);
            return Encoding::Nothing;
        }
        if gather.is_silent {
            return gather.first_error().map_or(Encoding::Nothing, |why| {
                Encoding::Close(format!("an append with acks=0 was refused: {why}"))
            });
        }
        out.extend_from_slice(&gather.frame());
        gather.acked_at.map_or(Encoding::Frame, Encoding::Ack)
    }
}
