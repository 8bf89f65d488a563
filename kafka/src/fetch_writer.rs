//! Writes a [`FetchResponse`] piece by piece. Without a session a response names every partition of
//! its consumer, and nearly all of them are idle, so those are written without a struct.

use crate::field::{EncodedFrame, Field, TopicId, Writer};
use crate::frame::{RequestHead, end_frame};
use crate::messages::*;
use crate::topic_list::write_topic;

/// The most bytes of an [`IdlePartition`].
const IDLE_BYTES_MAX: usize = 42;

/// A [`FetchedPartition`] without an error and without records.
#[derive(Copy, Clone, Debug)]
pub struct IdlePartition {
    pub index: i32,
    pub high_watermark: i64,
    pub last_stable_offset: i64,
    pub log_start_offset: i64,
}

pub struct FetchResponseWriter {
    to: Writer,
    /// The encoding of an idle partition in this version, which only lacks its numbers.
    idle: [u8; IDLE_BYTES_MAX],
    idle_len: usize,
}

impl FetchResponseWriter {
    /// Begins a response. `partitions` is an estimate, for the size of the buffer. With
    /// `lists_aborted`, an idle partition's list of aborted transactions is empty, and not null.
    pub fn new(
        head: RequestHead,
        session_id: i32,
        (topics, partitions): (usize, usize),
        lists_aborted: bool,
    ) -> FetchResponseWriter {
        let bytes = Vec::with_capacity(64 * (1 + topics) + IDLE_BYTES_MAX * partitions);
        let mut to = head.response_layout().begin(bytes, &[&head.correlation]);
        let (start, mut idle) = (to.written().len(), [0; IDLE_BYTES_MAX]);
        let aborted_transactions = lists_aborted.then(Vec::new);
        FetchedPartition { aborted_transactions, ..Default::default() }.write(&mut to);
        let idle_len = to.written().len() - start;
        idle.iter_mut().zip(to.written().iter().skip(start)).for_each(|(to, byte)| *to = *byte);
        to.truncate(start);
        // These are the throttle time and the error code.
        0_i32.write(&mut to);
        if to.has(7..) {
            0_i16.write(&mut to);
            session_id.write(&mut to);
        }
        to.count(topics);
        FetchResponseWriter { to, idle, idle_len }
    }

    pub fn begin_topic(&mut self, name: &str, id: TopicId, partitions: usize) {
        write_topic(name, id, partitions, &mut self.to);
    }

    pub fn partition(&mut self, partition: &FetchedPartition) {
        partition.write(&mut self.to);
    }

    #[inline]
    pub fn idle_partition(&mut self, partition: IdlePartition) {
        let (start, has_log_start) = (self.to.written().len(), self.to.has(5..));
        self.to.put(&self.idle);
        if let Some(bytes) = self.to.written().last_chunk_mut::<IDLE_BYTES_MAX>() {
            bytes[..4].copy_from_slice(&partition.index.to_be_bytes());
            bytes[6..14].copy_from_slice(&partition.high_watermark.to_be_bytes());
            bytes[14..22].copy_from_slice(&partition.last_stable_offset.to_be_bytes());
            if has_log_start {
                bytes[22..30].copy_from_slice(&partition.log_start_offset.to_be_bytes());
            }
        }
        self.to.truncate(start + self.idle_len);
    }

    pub fn end_topic(&mut self) {
        self.to.tagged(&[]);
    }

    pub fn finish(mut self, node_endpoints: Vec<NodeEndpoint>) -> EncodedFrame {
        let has_nodes = self.to.has(16..) && !node_endpoints.is_empty();
        self.to.tagged(&[has_nodes.then_some((0, &node_endpoints))]);
        end_frame(self.to, 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ApiKey, RecordsRange};

    #[test]
    fn a_response_has_the_bytes_that_the_tables_write() {
        let idle = IdlePartition {
            index: 1,
            high_watermark: 9,
            last_stable_offset: 8,
            log_start_offset: 2,
        };
        let busy =
            FetchedPartition { records: RecordsRange { at: 1, len: 70 }, ..Default::default() };
        let node_endpoints = vec![NodeEndpoint { host: "there".into(), ..Default::default() }];
        for (version, lists_aborted) in
            ApiKey::Fetch.versions().flat_map(|v| [(v, false), (v, true)])
        {
            let head = RequestHead { api: ApiKey::Fetch, version, correlation: 7 };
            let mut writer = FetchResponseWriter::new(head, 5, (1, 2), lists_aborted);
            writer.begin_topic("t", [3; 16], 2);
            writer.idle_partition(idle);
            writer.partition(&busy);
            writer.end_topic();
            let written = writer.finish(node_endpoints.clone());
            let idle = FetchedPartition {
                partition_index: 1,
                high_watermark: 9,
                last_stable_offset: 8,
                log_start_offset: 2,
                aborted_transactions: lists_aborted.then(Vec::new),
                ..Default::default()
            };
            let partitions = vec![idle, busy.clone()];
            let response = FetchResponse {
                session_id: 5,
                responses: vec![FetchedTopic { topic: "t".into(), topic_id: [3; 16], partitions }],
                node_endpoints: node_endpoints.clone(),
                ..Default::default()
            };
            let expected = head.respond(&response.into());
            assert_eq!((written.bytes, written.gaps), (expected.bytes, expected.gaps), "{version}");
        }
    }
}
