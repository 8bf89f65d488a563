//! Produce for a server's hot path: the fields of [`ProduceRequest`] and its response, in values
//! that are reused from request to request without an allocation.

use crate::api::ApiKey;
use crate::field::{Field, Reader};
use crate::frame::{RequestHead, end_frame};
use crate::messages::*;
use crate::topic_list::TopicList;

#[derive(Debug, Default)]
pub struct FlatProduceRequest {
    pub acks: i16,
    /// Empty if the request has none.
    pub transactional_id: String,
    pub topics: TopicList<PartitionProduceData>,
}

impl FlatProduceRequest {
    /// Replaces this request by the one in a frame. `None` leaves the frame to
    /// [`ParsedRequest`](crate::ParsedRequest): it has another API, a fault or invalid UTF-8.
    pub fn read(&mut self, frame: &[u8], items_max: usize) -> Option<RequestHead> {
        let mut from = Reader::new(frame, items_max);
        i32::read(&mut from).ok()?;
        let (key, version) = (i16::read(&mut from).ok()?, i16::read(&mut from).ok()?);
        let api = ApiKey::Produce;
        if key != api as i16 || !api.versions().contains(&version) {
            return None;
        }
        let head = RequestHead { api, version, correlation: i32::read(&mut from).ok()? };
        let _client_id = from.text().ok()?;
        head.request_layout().skip_tags(&mut from).ok()?;
        self.transactional_id.clear();
        self.transactional_id.extend(from.text().ok()?);
        self.acks = i16::read(&mut from).ok()?;
        let _timeout_ms = i32::read(&mut from).ok()?;
        self.topics.read_over(&mut from).ok()?;
        from.tagged(&mut |_, _| Ok(())).ok().map(|()| head)
    }

    /// Replaces this request by a parsed one.
    pub fn set(&mut self, request: ProduceRequest) {
        self.acks = request.acks;
        self.transactional_id = request.transactional_id.unwrap_or_default();
        self.topics.clear();
        for TopicProduceData { name, topic_id, partition_data } in request.topic_data {
            self.topics.push_topic(&name, topic_id);
            partition_data.into_iter().for_each(|partition| self.topics.push(partition));
        }
    }
}

table! {
    FlatProduceResponse {
        topics: TopicList<PartitionProduceResponse>,
        throttle_time_ms: i32,
        node_endpoints: Vec<NodeEndpoint> [10.., tag 0],
    }
}

impl FlatProduceResponse {
    /// Appends the frame of this response to `out`.
    pub fn append_frame(&self, head: RequestHead, out: &mut Vec<u8>) {
        let start = out.len();
        let mut to = head.response_layout().begin(std::mem::take(out), &[&head.correlation]);
        self.write(&mut to);
        *out = end_frame(to, start).bytes;
    }
}

#[cfg(test)]
#[allow(clippy::indexing_slicing, clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;
    use crate::{Code, ParsedRequest, RecordsRange, Request};

    fn heads() -> impl Iterator<Item = RequestHead> {
        let head = |version| RequestHead { api: ApiKey::Produce, version, correlation: 7 };
        ApiKey::Produce.versions().map(head)
    }

    #[test]
    fn a_request_is_read_as_the_tables_read_it_or_left_to_them() {
        let topic = |name: &str, lens: &[usize]| {
            let partition = |(index, &len)| PartitionProduceData {
                index,
                records: RecordsRange { at: 0, len },
            };
            let partition_data = (0..).zip(lens).map(partition).collect();
            TopicProduceData { name: name.into(), topic_id: [1; 16], partition_data }
        };
        let topic_data = vec![topic("a", &[3, 0, 20]), topic("empty", &[]), topic("b", &[7])];
        let transactional_id = Some("job".into());
        let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 5, topic_data };
        let (mut flat, mut expected) = <(FlatProduceRequest, FlatProduceRequest)>::default();
        for head in heads() {
            let frame = head.request("test", &request.clone().into()).filled_from(&[9; 20]);
            assert_eq!(flat.read(&frame, 7), Some(head));
            assert_eq!(flat.read(&frame, 6), None, "three topics and four partitions");
            for (at, byte) in (0..frame.len()).flat_map(|at| [0, 1, 0x7f, 0xff].map(|it| (at, it)))
            {
                assert_eq!(flat.read(&frame[..at], 100), None);
                let mut damaged = frame.clone();
                damaged[at] = byte;
                let Some(head) = flat.read(&damaged, 100) else { continue };
                let parsed = ParsedRequest::read(&damaged).unwrap();
                let Request::Produce(request) = parsed.request else { unreachable!() };
                expected.set(request);
                assert_eq!(format!("{head:?} {flat:?}"), format!("{:?} {expected:?}", parsed.head));
            }
        }
    }

    #[test]
    fn a_response_in_parts_has_the_bytes_that_the_tables_write() {
        let refused = PartitionProduceResponse {
            error_code: Code::NOT_LEADER_OR_FOLLOWER,
            error_message: Some("why".into()),
            current_leader: LeaderIdAndEpoch { leader_id: 1, leader_epoch: 2 },
            ..Default::default()
        };
        let acked = PartitionProduceResponse { index: 3, base_offset: 9, ..Default::default() };
        let node_endpoints = vec![NodeEndpoint { host: "there".into(), ..Default::default() }];
        let mut flat =
            FlatProduceResponse { node_endpoints: node_endpoints.clone(), ..Default::default() };
        for (name, partition) in [("a", &acked), ("b", &refused), ("b", &acked)] {
            let mut part = TopicList::default();
            part.push_topic(name, [name.as_bytes()[0]; 16]);
            part.push(partition.clone());
            flat.topics.append(&part);
        }
        let topic = |name: &str, partition_responses| TopicProduceResponse {
            name: name.into(),
            topic_id: [name.as_bytes()[0]; 16],
            partition_responses,
        };
        let responses = vec![topic("a", vec![acked.clone()]), topic("b", vec![refused, acked])];
        let whole = ProduceResponse { responses, throttle_time_ms: 0, node_endpoints }.into();
        for head in heads() {
            let mut bytes = b"earlier".to_vec();
            flat.append_frame(head, &mut bytes);
            assert_eq!(bytes, [b"earlier", &head.respond(&whole).bytes[..]].concat());
        }
    }
}
