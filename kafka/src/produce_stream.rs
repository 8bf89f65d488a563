//! Parses a Produce request incrementally, one partition at a time, so that the server need not
//! buffer the whole request.

use crate::api::ApiKey;
use crate::field::{Malformed, Reader, RecordsRange, TopicId, Width};
use crate::frame::{RequestHead, UnservedRequest, read_header};
use crate::messages::{PartitionProduceData, ProduceRequest, TopicProduceData};

/// The most bytes between two partitions' records. A header with maximal strings fits.
const FIELDS_BYTES_MAX: usize = 128 << 10;

/// The state of an incremental parse of a Produce request.
#[derive(Clone, Debug)]
pub struct ProduceStream {
    /// Bytes of the frame that no step has consumed yet.
    bytes_left: usize,
    items_left: usize,
    /// The request's head and its `acks`, from the first step on.
    header: Option<(RequestHead, i16)>,
    transactional_id: Option<String>,
    topics_left: usize,
    topic: Option<(String, TopicId)>,
    partitions_left: usize,
}

/// The next piece of a request: `fields_len` bytes of fields, then `payload_len` bytes.
#[derive(Clone, Debug)]
pub struct ProduceStep {
    pub head: RequestHead,
    /// A single-partition request whose records are the payload. In the last step it has no topic,
    /// and the payload is the frame's trailing bytes.
    pub request: ProduceRequest,
    pub fields_len: usize,
    pub payload_len: usize,
}

impl ProduceStep {
    pub fn is_last(&self) -> bool {
        self.request.topic_data.is_empty()
    }
}

impl ProduceStream {
    /// `frame_len` includes the length prefix. The API key of the frame must be that of Produce.
    pub fn new(frame_len: usize, items_max: usize) -> ProduceStream {
        ProduceStream {
            bytes_left: frame_len,
            items_left: items_max,
            header: None,
            transactional_id: None,
            topics_left: 0,
            topic: None,
            partitions_left: 0,
        }
    }

    /// Parses the next step from `received`, which starts after the previous step's payload. `None`
    /// means that more bytes are needed; the state is then unchanged.
    pub fn next(&mut self, received: &[u8]) -> Result<Option<ProduceStep>, UnservedRequest> {
        let needed = self.bytes_left.min(FIELDS_BYTES_MAX);
        let mut after = self.clone();
        match after.step(received.get(..needed).unwrap_or(received)) {
            Ok(step) => {
                *self = after;
                Ok(Some(step))
            }
            // A malformed field is indistinguishable from one that has not arrived yet.
            Err(UnservedRequest::Header(_) | UnservedRequest::Body { .. })
                if received.len() < needed =>
            {
                Ok(None)
            }
            Err(unserved) => Err(unserved),
        }
    }

    fn step(&mut self, bytes: &[u8]) -> Result<ProduceStep, UnservedRequest> {
        let mut from = Reader::new(bytes, 0);
        let head = match self.header {
            Some((head, _)) => head,
            None => read_header(&mut from)?.0,
        };
        from.set_version(head.version, head.version >= ApiKey::Produce.flexible_from());
        self.body(head, &mut from).map_err(|fault| UnservedRequest::Body { head, fault })
    }

    fn body(&mut self, head: RequestHead, from: &mut Reader<'_>) -> Result<ProduceStep, Malformed> {
        let acks = match self.header {
            Some((_, acks)) => {
                // These tagged fields end the previous step's partition.
                from.tagged(&mut |_, _| Ok(()))?;
                acks
            }
            None => {
                self.transactional_id = from.field("transactional_id")?;
                let acks = from.field("acks")?;
                from.field::<i32>("timeout_ms")?;
                self.topics_left = self.count(from, "topic_data")?;
                acks
            }
        };
        self.header = Some((head, acks));
        let topic = self.partition(from)?;
        let fields_len = from.pos();
        let rest = self.bytes_left.saturating_sub(fields_len);
        let partition = topic.as_ref().and_then(|topic| topic.partition_data.first());
        let payload_len = partition.map_or(rest, |one| one.records.len);
        let left = rest.checked_sub(payload_len);
        self.bytes_left = left.ok_or(from.fault("announces more than the frame has"))?;
        let topic_data = topic.into_iter().collect();
        let transactional_id = self.transactional_id.clone();
        let request = ProduceRequest { transactional_id, acks, topic_data, timeout_ms: 0 };
        Ok(ProduceStep { head, request, fields_len, payload_len })
    }

    /// Reads up to the next partition's records. Returns `None` after the last partition.
    fn partition(&mut self, from: &mut Reader<'_>) -> Result<Option<TopicProduceData>, Malformed> {
        while self.partitions_left == 0 {
            if self.topic.take().is_some() {
                from.tagged(&mut |_, _| Ok(()))?;
            }
            if self.topics_left == 0 {
                return from.tagged(&mut |_, _| Ok(())).map(|()| None);
            }
            self.topics_left -= 1;
            self.topic = Some(if from.has(..=12) {
                (from.field("name")?, TopicId::default())
            } else {
                (String::new(), from.field("topic_id")?)
            });
            self.partitions_left = self.count(from, "partition_data")?;
        }
        self.partitions_left -= 1;
        let index = from.field("index")?;
        let len = from.unchecked_length("records", Width::Long)?.unwrap_or(0);
        let partition_data =
            vec![PartitionProduceData { index, records: RecordsRange { at: 0, len } }];
        let (name, topic_id) = self.topic.clone().unwrap_or_default();
        Ok(Some(TopicProduceData { name, topic_id, partition_data }))
    }

    fn count(&mut self, from: &mut Reader<'_>, list: &'static str) -> Result<usize, Malformed> {
        let count =
            from.unchecked_length(list, Width::Long)?.ok_or(from.fault("must not be null"))?;
        let left = self.items_left.checked_sub(count);
        self.items_left = left.ok_or(from.fault("has more items than one request may have"))?;
        Ok(count)
    }
}

#[cfg(test)]
#[allow(clippy::indexing_slicing, clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    fn request() -> ProduceRequest {
        let topic = |name: &str, lens: &[usize]| {
            let partition = |(index, &len)| PartitionProduceData {
                index,
                records: RecordsRange { at: 0, len },
            };
            let partition_data = (0..).zip(lens).map(partition).collect();
            TopicProduceData { name: name.into(), topic_id: [1; 16], partition_data }
        };
        let topic_data = vec![topic("a", &[3, 0, 200]), topic("empty", &[]), topic("b", &[7])];
        ProduceRequest { acks: 1, topic_data, ..Default::default() }
    }

    /// The batches of a frame that arrives one byte at a time.
    fn batches(frame: &[u8]) -> Result<Vec<&[u8]>, UnservedRequest> {
        let (mut stream, mut batches) = (ProduceStream::new(frame.len(), 100), Vec::new());
        let (mut begin, mut end) = (0, 0);
        loop {
            let Some(step) = stream.next(&frame[begin..end])? else {
                end += 1;
                continue;
            };
            begin += step.fields_len + step.payload_len;
            end = end.max(begin);
            if step.is_last() {
                assert_eq!(begin, frame.len());
                return Ok(batches);
            }
            batches.push(&frame[begin - step.payload_len..begin]);
        }
    }

    #[test]
    fn a_frame_is_read_alike_wherever_it_is_cut_and_damage_never_reaches_beyond_it() {
        for version in ApiKey::Produce.versions() {
            let head = RequestHead { api: ApiKey::Produce, version, correlation: 1 };
            let frame = head.request("test", &request().into()).filled_from(&[9; 200]);
            assert_eq!(batches(&frame).unwrap(), [3, 0, 200, 7].map(|len| &[9; 200][..len]));
            for at in 6..frame.len() {
                assert!(batches(&frame[..at]).is_err(), "version {version}, cut at {at}");
                for byte in [0, 0x7f, 0xff] {
                    let mut damaged = frame.clone();
                    damaged[at] = byte;
                    assert_eq!(
                        batches(&damaged).is_ok(),
                        crate::ParsedRequest::read(&damaged).is_ok()
                    );
                }
            }
        }
    }
}
