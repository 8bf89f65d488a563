//! Gathers the results of several partitions into one Kafka response, for ListOffsets and
//! DeleteRecords. `produce.rs` does the same for Produce.
//!
//! A Kafka request may name many partitions, so it takes several entries in its connection's queue:
//! first a [`Gather`] with the unfinished response, then one for each partition that did not fail
//! at once. As those leave the queue, in order, each fills in its partition.

use ringlog_kafka::{Code, RequestHead, Response};

use crate::metadata::named::code;
use crate::protocol::offsets::{DeleteRecordsResponse, ListOffsetsResponse};
use crate::request_error::RequestError;

#[derive(Debug)]
pub(in crate::shard) struct Gather {
    head: RequestHead,
    response: Response,
    /// The positions that await a result: the topic's, then the partition's within it.
    open: std::vec::IntoIter<(usize, usize)>,
}

impl Gather {
    pub fn new(head: RequestHead, response: Response, open: Vec<(usize, usize)>) -> Box<Self> {
        Box::new(Gather { head, response, open: open.into_iter() })
    }

    fn next_open(&mut self) -> (usize, usize) {
        self.open.next().expect("a complete response has been sent")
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

    pub fn failed(&mut self, error: &RequestError) {
        let (code, (topic, at)) = (kafka_code(error, self.head.version), self.next_open());
        match &mut self.response {
            Response::ListOffsets(all) => all.topics[topic].partitions[at].error_code = code,
            Response::DeleteRecords(all) => all.topics[topic].partitions[at].error_code = code,
            _ => unreachable!("{:?} is never gathered", self.head.api),
        }
    }

    pub fn is_complete(&self) -> bool {
        self.open.len() == 0
    }

    pub fn frame(&self) -> Vec<u8> {
        self.head.respond(&self.response).bytes
    }
}

/// The code of an error in a response of this version.
pub(super) fn kafka_code(error: &RequestError, version: i16) -> Code {
    let exact = error.kafka_code.filter(|(_, from_version)| version >= *from_version);
    exact.map_or_else(|| code(error.code), |(exact, _)| exact)
}
