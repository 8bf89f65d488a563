//! Streams a large Kafka Produce request batch by batch as its bytes arrive. Stock clients put the
//! batches of all partitions into one request of up to 100 MiB; only one batch is buffered.
//!
//! A transactional request is taken in parts of many batches instead. The coordinator is asked
//! about each part, and needs a flush to add its partitions to the transaction.

use ringlog_kafka::{ApiKey, ProduceStep, ProduceStream, UnservedRequest};

use super::decoded::Cost;
use super::framing::NextFrame;
use crate::io::buffers::{CLASS_BYTES, Window};
use crate::protocol::frame::PREFIX;
use crate::shard::config::ShardLimits;

/// A request up to this size is buffered whole, which takes fewer allocations. Java's and
/// librdkafka's requests are that small by default.
const WHOLE_BYTES_MAX: usize = CLASS_BYTES[4];

/// A part of a transactional request has up to this many bytes, which take longer to receive than
/// a flush takes.
const TRANSACTIONAL_PART_BYTES_MAX: usize = 8 << 20;

/// The fields between two batches are shorter than this, unless a client id is very long.
const FIELDS_BYTES: usize = 512;

#[derive(Debug)]
pub(super) struct StreamedRequest {
    stream: ProduceStream,
    /// The bytes of the request that follow `step`.
    bytes_left: usize,
    /// The step whose payload is arriving.
    step: Option<ProduceStep>,
    /// This many bytes are awaited from that payload on, and the batches in them join the step.
    part_bytes: usize,
    /// Bytes of that payload that are still to be discarded.
    discard_bytes: usize,
}

impl StreamedRequest {
    /// Begins a request if `received` begins with a large Produce request within the limit.
    pub fn begin(received: &[u8], limits: &ShardLimits) -> Option<Box<StreamedRequest>> {
        let &[l0, l1, l2, l3, k0, k1] = received.first_chunk()?;
        let len = u32::from_be_bytes([l0, l1, l2, l3]) as usize;
        let is_large = (WHOLE_BYTES_MAX + 1..=limits.kafka_request_bytes_max).contains(&len);
        (is_large && i16::from_be_bytes([k0, k1]) == ApiKey::Produce as i16).then(|| {
            let stream = ProduceStream::new(PREFIX + len, limits.kafka_items_max);
            let bytes_left = PREFIX + len;
            Box::new(StreamedRequest {
                stream,
                bytes_left,
                step: None,
                part_bytes: 0,
                discard_bytes: 0,
            })
        })
    }

    /// Consumes the bytes of `window` that precede the next batch. A batch above the limit is
    /// discarded, and yields an empty frame.
    pub fn advance(
        &mut self,
        window: &mut Window,
        limits: &ShardLimits,
    ) -> Result<NextFrame, UnservedRequest> {
        let is_kept = |step: &ProduceStep| {
            !step.is_last() && step.payload_len <= limits.kafka_buffered_bytes_max
        };
        let step = match &mut self.step {
            Some(step) => step,
            empty => {
                let Some(step) = self.stream.next(window.bytes())? else {
                    return Ok(NextFrame::Incomplete(FIELDS_BYTES));
                };
                window.skip(step.fields_len);
                self.bytes_left -= step.fields_len + step.payload_len;
                (self.part_bytes, self.discard_bytes) = if is_kept(&step) {
                    (part_bytes(&step, self.bytes_left, limits), 0)
                } else {
                    (0, step.payload_len)
                };
                empty.insert(step)
            }
        };
        let discarded = self.discard_bytes.min(window.len());
        window.skip(discarded);
        self.discard_bytes -= discarded;
        if self.discard_bytes > 0 || window.len() < self.part_bytes {
            return Ok(NextFrame::Incomplete(self.part_bytes.saturating_sub(window.len())));
        }
        let part = &window.bytes()[..self.part_bytes];
        while let Some(rest) = part.get(step.payload_len..).filter(|rest| !rest.is_empty()) {
            // A step that does not join, or fails, is parsed again after this part.
            let mut stream = self.stream.clone();
            let Ok(Some(next)) = stream.next(rest) else { break };
            let next_len = next.fields_len + next.payload_len;
            if next.is_last() || next_len > rest.len() {
                break;
            }
            (self.stream, self.bytes_left) = (stream, self.bytes_left - next_len);
            join(step, next);
        }
        let len = step.payload_len.min(self.part_bytes);
        Ok(NextFrame::Complete { len, cost: Cost::APPEND })
    }

    /// Takes the fields of the batches that are complete.
    pub fn take_step(&mut self) -> Option<ProduceStep> {
        self.step.take()
    }
}

/// The size of the part that begins with the payload of `first`, which `bytes_left` follow.
fn part_bytes(first: &ProduceStep, bytes_left: usize, limits: &ShardLimits) -> usize {
    if first.request.transactional_id.is_none() {
        return first.payload_len;
    }
    let bytes_max = TRANSACTIONAL_PART_BYTES_MAX.min(limits.kafka_buffered_bytes_max);
    (first.payload_len + bytes_left).min(bytes_max).max(first.payload_len)
}

/// Extends the payload of `step` by the fields and the batch of the step that follows it.
fn join(step: &mut ProduceStep, next: ProduceStep) {
    let at = step.payload_len + next.fields_len;
    step.payload_len = at + next.payload_len;
    for mut topic in next.request.topic_data {
        topic.partition_data.iter_mut().for_each(|partition| partition.records.at = at);
        match step.request.topic_data.last_mut() {
            Some(last) if (&last.name, last.topic_id) == (&topic.name, topic.topic_id) => {
                last.partition_data.append(&mut topic.partition_data);
            }
            _ => step.request.topic_data.push(topic),
        }
    }
}
