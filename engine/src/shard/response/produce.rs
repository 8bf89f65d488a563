//! The response to Kafka's Produce, while its partitions' results arrive. It precedes them in the
//! connection's queue, as a [`Gather`](super::gather::Gather) does. Its memory is reused.

use ringlog_kafka::messages::{BatchIndexAndErrorMessage, PartitionProduceResponse};
use ringlog_kafka::{Code, FlatProduceRequest, FlatProduceResponse, RequestHead};

use super::Encoding;
use super::gather::kafka_code;
use crate::io::prefetch::prefetch;
use crate::protocol::error::MESSAGE_BYTES_MAX;
use crate::protocol::produce::ProduceResponse;
use crate::request_error::RequestError;
use crate::types::Micros;

#[derive(Debug)]
pub(in crate::shard) struct ProduceReply {
    head: RequestHead,
    /// The partitions without an error get a result each, in order.
    pub response: FlatProduceResponse,
    /// The number of partitions up to the last one that has got its result.
    answered: usize,
    /// The number of those that still await theirs.
    pub awaited: usize,
    /// The producer wants no response (`acks=0`).
    is_silent: bool,
    /// The request is streamed, and another reply follows with more of its partitions.
    pub is_continued: bool,
    /// The time at which the last append met its ack level.
    acked_at: Option<Micros>,
    /// The list in [`SpareReplies`] that it returns to. `None` once it has outgrown that.
    class: Option<usize>,
}

impl ProduceReply {
    /// Adds the next part of a streamed request. The earlier parts have all their results.
    pub fn append(&mut self, next: &ProduceReply) {
        self.response.topics.append(&next.response.topics);
        for node in &next.response.node_endpoints {
            if !self.response.node_endpoints.contains(node) {
                self.response.node_endpoints.push(node.clone());
            }
        }
        (self.awaited, self.is_continued, self.class) = (next.awaited, next.is_continued, None);
    }

    /// Prefetches the first topic and the first partition.
    #[inline]
    pub fn prefetch_lists(&self) {
        self.response.topics.addresses().into_iter().for_each(prefetch);
        prefetch(self.response.topics.partitions().as_ptr());
    }

    fn next_awaited(&mut self) -> &mut PartitionProduceResponse {
        let rest = &mut self.response.topics.partitions_mut()[self.answered..];
        let at = rest.iter().position(|one| one.error_code == Code::NONE);
        let at = at.expect("a complete response has been sent");
        (self.answered, self.awaited) = (self.answered + at + 1, self.awaited - 1);
        &mut rest[at]
    }

    pub fn produced(&mut self, result: ProduceResponse, acked_at: Micros) {
        let one = self.next_awaited();
        one.base_offset = result.base.get();
        one.log_append_time_ms = result.append_time;
        one.log_start_offset = result.log_start.get();
        self.acked_at = self.acked_at.max(Some(acked_at));
    }

    pub fn failed(&mut self, error: RequestError) {
        let code = match kafka_code(&error, self.head.version) {
            // The client must abort, and ask for a new id. Java would retry on the first code. The
            // second is fatal for librdkafka, which knows Produce only up to version 10.
            Code::UNKNOWN_PRODUCER_ID if error.kafka_code.is_some() && self.head.version > 10 => {
                Code::OUT_OF_ORDER_SEQUENCE_NUMBER
            }
            code => code,
        };
        let (one, mut message) = (self.next_awaited(), error.message);
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
        if let Some(records) = error.keyless_records {
            let named =
                |&batch_index| BatchIndexAndErrorMessage { batch_index, ..Default::default() };
            one.record_errors = records.iter().map(named).collect();
            message = "the topic is compacted: every record needs a key".into();
        }
        (one.error_code, one.error_message) = (code, Some(message));
    }

    pub fn is_complete(&self) -> bool {
        self.awaited == 0 && !self.is_continued
    }

    /// Appends the complete response to `out`, if the producer wants one.
    pub fn encode(&self, out: &mut Vec<u8>) -> Encoding {
        if !self.is_silent {
            self.response.append_frame(self.head, out);
            return self.acked_at.map_or(Encoding::Frame, Encoding::Ack);
        }
        let mut partitions = self.response.topics.partitions().iter();
        partitions.find(|one| one.error_code != Code::NONE).map_or(Encoding::Nothing, |failed| {
            let why = failed.error_message.clone().unwrap_or(failed.error_code.to_string());
            Encoding::Close(format!("an append with acks=0 was refused: {why}"))
        })
    }

    fn heap_bytes(&self) -> usize {
        size_of::<ProduceReply>() + self.response.topics.heap_bytes()
    }
}

/// The replies that were sent. Each serves only requests within a factor of two in size, so that a
/// small request, which is charged as such, never holds the memory of a large one.
#[derive(Default)]
pub(in crate::shard) struct SpareReplies {
    #[expect(clippy::vec_box, reason = "the boxes are what is reused")]
    by_class: Vec<Vec<Box<ProduceReply>>>,
    bytes: usize,
    bytes_max: Option<usize>,
}

impl SpareReplies {
    pub fn set_bytes_max(&mut self, bytes_max: usize) {
        self.bytes_max = Some(bytes_max);
    }

    /// An empty reply to `request`.
    pub fn take(&mut self, head: RequestHead, request: &FlatProduceRequest) -> Box<ProduceReply> {
        let class = request.topics.bytes().max(1).ilog2() as usize;
        let empty = |response| ProduceReply {
            head,
            response,
            answered: 0,
            awaited: 0,
            is_silent: request.acks == 0,
            is_continued: false,
            acked_at: None,
            class: Some(class),
        };
        let Some(mut reply) = self.by_class.get_mut(class).and_then(Vec::pop) else {
            return Box::new(empty(FlatProduceResponse::default()));
        };
        // With a thousand connections, the spare replies have left the CPU's caches.
        if let [.., later, next] = &self.by_class[class][..] {
            prefetch(&**later);
            next.prefetch_lists();
        }
        self.bytes -= reply.heap_bytes();
        *reply = empty(std::mem::take(&mut reply.response));
        reply
    }

    pub fn put(&mut self, mut reply: Box<ProduceReply>) {
        let bytes = self.bytes + reply.heap_bytes();
        let fits = self.bytes_max.is_none_or(|bytes_max| bytes <= bytes_max);
        let Some(class) = reply.class.filter(|_| fits) else { return };
        reply.response.topics.clear();
        reply.response.node_endpoints = Vec::new();
        if self.by_class.len() <= class {
            self.by_class.resize_with(class + 1, Vec::new);
        }
        self.by_class[class].push(reply);
        self.bytes = bytes;
    }
}
