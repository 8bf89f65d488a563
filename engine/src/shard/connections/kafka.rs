//! The Kafka protocol of one connection: it frames the requests, and encodes the responses.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;

use ringlog_kafka::{ApiKey, ProduceStep};

use super::decoded::Cost;
use super::encoder::Encoder;
use super::framing::{NextFrame, close_reason};
use super::streaming::StreamedRequest;
use super::verification::TransactionClaim;
use crate::io::buffers::{Slice, Window};
use crate::metadata::cluster::Cluster;
use crate::protocol::frame::{PREFIX, judge};
use crate::shard::config::ShardLimits;
use crate::shard::response::gather::Gather;
use crate::shard::response::produce::ProduceReply;
use crate::shard::response::{Encoding, Response};
use crate::types::{AckLevel, Handle};

/// The software names of the clients whose timeout for a heartbeat is known not to depend on the
/// heartbeat interval: Java and franz-go. librdkafka's does, and its bindings have many names.
const SHORT_INTERVAL_CLIENTS: [&str; 2] = ["apache-kafka-java", "kgo"];

#[derive(Debug)]
pub(in crate::shard) struct KafkaProtocol {
    /// The brokers, under the host name that this client is told.
    cluster: Arc<Cluster>,
    /// The listener has an advertised host.
    has_fixed_host: bool,
    /// The large Produce request whose bytes are arriving.
    streamed: Option<Box<StreamedRequest>>,
    /// The Produce request that backpressure has interrupted.
    staging: Option<Staging>,
    /// The response that the next results in the connection's queue belong to is one of these two.
    produce: Option<Box<ProduceReply>>,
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
        let (mut cluster, has_fixed_host) = (Arc::clone(cluster), !cluster.host.is_empty());
        if !has_fixed_host && let Some(address) = local_address() {
            Arc::make_mut(&mut cluster).host = address.ip().to_canonical().to_string();
        }
        Box::new(KafkaProtocol {
            cluster,
            has_fixed_host,
            streamed: None,
            staging: None,
            produce: None,
            gather: None,
            allows_short_interval: false,
        })
    }

    /// Tells this client that the brokers are at `host`, unless its listener advertises one.
    pub fn advertise(&mut self, host: String) {
        if !self.has_fixed_host {
            Arc::make_mut(&mut self.cluster).host = host;
        }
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
        // Until the API key has arrived, the request may still be one that is streamed. A large
        // Produce request gets here only if it exceeds the limit for those.
        let bytes_max = match key {
            Some(key) if key != ApiKey::Produce as i16 => limits.kafka_buffered_bytes_max,
            _ => limits.kafka_request_bytes_max,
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

    /// Appends a whole response, or adds one partition's result to the unfinished one.
    pub(super) fn encode(&mut self, response: Response, encoder: &mut Encoder) -> Encoding {
        match (response, &mut self.produce, &mut self.gather) {
            (Response::ProduceReply(reply), None, None) => self.produce = Some(reply),
            (Response::ProduceReply(next), Some(reply), _) => {
                reply.append(&next);
                encoder.replies.put(next);
            }
            (Response::Produced { response, acked_at }, Some(reply), _) => {
                reply.produced(response, acked_at);
            }
            (Response::Error(error), Some(reply), _) => reply.failed(*error),
            (Response::Gather(gather), None, None) => self.gather = Some(gather),
            (Response::Offset(offset), _, Some(gather)) => gather.listed(offset),
            (Response::Deleted(deleted), _, Some(gather)) => gather.deleted(deleted),
            (Response::Error(error), _, Some(gather)) => gather.failed(&error),
            (Response::Bytes(frame), None, None) => {
                encoder.bytes.extend_from_slice(&frame);
                return Encoding::Frame;
            }
            (other, ..) => unreachable!("{other:?} is out of place among Kafka's responses"),
        }
        if let Some(reply) = self.produce.take_if(|reply| reply.is_complete()) {
            let encoding = reply.encode(&mut encoder.bytes);
            encoder.replies.put(reply);
            return encoding;
        }
        self.gather.take_if(|gather| gather.is_complete()).map_or(Encoding::Nothing, |gather| {
            encoder.bytes.extend_from_slice(&gather.frame());
            Encoding::Frame
        })
    }
}
