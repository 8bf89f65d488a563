//! Gathers the results of several partitions into one Kafka response.
//!
//! A Kafka request may name many partitions, so it takes several entries in its connection's queue:
//! first a [`Gather`] with the unfinished response, then one for each partition that did not fail
//! at once. As those leave the queue, in order, each fills in its partition.

use ringlog_kafka::messages::BatchIndexAndErrorMessage;
use ringlog_kafka::{Code, RequestHead, Response};

use crate::protocol::error::MESSAGE_BYTES_MAX;
use crate::protocol::offsets::{DeleteRecordsResponse, ListOffsetsResponse};
use crate::protocol::produce::ProduceResponse;
use crate::shard::brokers::named::code;
use crate::shard::error::RequestError;
use crate::types::Micros;

#[derive(Debug)]
pub(in crate::shard) struct Gather {
    head: RequestHead,
    response: Response,
    /// The positions that await a result: the topic's, then the partition's within it.
    open: std::vec::IntoIter<(usize, usize)>,
    /// The producer wants no response (`acks=0`).
    pub is_silent: bool,
    /// The request is streamed, and another `Gather` follows with more of its partitions.
    pub is_continued: bool,
    /// The time at which the last append met its ack level.
    pub acked_at: Option<Micros>,
}

impl Gather {
    pub fn new(head: RequestHead, response: Response, open: Vec<(usize, usize)>) -> Box<Self> {
        let (open, is_silent, is_continued) = (open.into_iter(), false, false);
        Box::new(Gather { head, response, open, is_silent, is_continued, acked_at: None })
    }

    /// Puts this part of a streamed request behind the parts before it.
    pub fn behind(mut self: Box<Gather>, earlier: Gather) -> Box<Gather> {
        let (Response::Produce(mut all), Response::Produce(part)) =
            (earlier.response, &mut self.response)
        else {
            unreachable!("only Produce requests are streamed");
        };
        let mut topics = part.responses.drain(..).peekable();
        // The part's first topic may continue the last one before it.
        let (mut topics_before, mut partitions_before) = (all.responses.len(), 0);
        if let Some(last) = all.responses.last_mut()
            && let Some(first) =
                topics.next_if(|first| (&last.name, last.topic_id) == (&first.name, first.topic_id))
        {
            (topics_before, partitions_before) =
                (topics_before - 1, last.partition_responses.len());
            last.partition_responses.extend(first.partition_responses);
        }
        all.responses.extend(topics);
        for (topic, at) in self.open.as_mut_slice() {
            *at += if *topic == 0 { partitions_before } else { 0 };
            *topic += topics_before;
        }
        part.node_endpoints.retain(|node| !all.node_endpoints.contains(node));
        all.node_endpoints.append(&mut part.node_endpoints);
        (*part, self.acked_at) = (all, earlier.acked_at);
        self
    }

    fn next_open(&mut self) -> (usize, usize) {
        self.open.next().expect("a complete response has been sent")
    }

    pub fn produced(&mut self, result: ProduceResponse, acked_at: Micros) {
        let (topic, at) = self.next_open();
        let Response::Produce(all) = &mut self.response else { unreachable!("not Produce") };
        let one = &mut all.responses[topic].partition_responses[at];
        one.base_offset = result.base.get();
        one.log_append_time_ms = result.append_time;
        one.log_start_offset = result.log_start.get();
        self.acked_at = self.acked_at.max(Some(acked_at));
    }

    pub fn listed(&mut self, result: ListOffsetsResponse) {
        let (topic, at) = self.next_open();
        let Response::ListOffsets(all) = &mut self.response else { unreachable!("no list") };
        let one = &mut all.topics[topic].partitions[at];
        (one.offset, one.timestamp) = (result.offset, result.timestamp);
        one.leader_epoch = result.leader_epoch;
    }

    pub fn deleted(&mut self, result: DeleteRecordsResponse) {
        let (topic, at) = self.next_open();
        let Response::DeleteRecords(all) = &mut self.response else { unreachable!("no deletion") };
        all.topics[topic].partitions[at].low_watermark = result.start.get();
    }

    pub fn failed(&mut self, error: RequestError) {
        let exact = error.kafka_code.filter(|(_, from_version)| self.head.version >= *from_version);
        let code = match exact.map(|(exact, _)| exact) {
            // The client must abort, and ask for a new id. Java would retry on the first code. The
            // second is fatal for librdkafka, which knows Produce only up to version 10.
            Some(Code::UNKNOWN_PRODUCER_ID) if self.head.version > 10 => {
                Code::OUT_OF_ORDER_SEQUENCE_NUMBER
            }
            exact => exact.unwrap_or_else(|| code(error.code)),
        };
        let (topic, at) = self.next_open();
        match &mut self.response {
            Response::Produce(all) => {
                let one = &mut all.responses[topic].partition_responses[at];
                let mut message = error.message;
                message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
                if let Some(records) = error.keyless_records {
                    let named = |&batch_index| BatchIndexAndErrorMessage {
                        batch_index,
                        ..Default::default()
                    };
                    one.record_errors = records.iter().map(named).collect();
                    message = "the topic is compacted: every record needs a key".into();
                }
                one.error_code = code;
                one.error_message = Some(message);
            }
            Response::ListOffsets(all) => all.topics[topic].partitions[at].error_code = code,
            Response::DeleteRecords(all) => all.topics[topic].partitions[at].error_code = code,
            _ => unreachable!("{:?} is never gathered", self.head.api),
        }
    }

    pub fn is_complete(&self) -> bool {
        self.open.len() == 0 && !self.is_continued
    }

    /// The message of the first partition that has failed in a Produce response.
    pub fn first_error(&self) -> Option<String> {
        let Response::Produce(all) = &self.response else { return None };
        let mut partitions = all.responses.iter().flat_map(|topic| &topic.partition_responses);
        let failed = partitions.find(|one| one.error_code != Code::NONE)?;
        Some(failed.error_message.clone().unwrap_or(failed.error_code.to_string()))
    }

    pub fn frame(&self) -> Vec<u8> {
        self.head.respond(&self.response).bytes
    }
}
