//! Streams a large Kafka Produce request batch by batch as its bytes arrive. Stock clients put the
//! batches of all partitions into one request of up to 100 MiB; only one batch is buffered.

use ringlog_kafka::{ApiKey, ProduceStep, ProduceStream, RequestError};

use crate::io::buffers::{CLASS_BYTES, Window};
use crate::protocol::frame::PREFIX;
use crate::shard::ShardLimits;
use crate::shard::connections::decoded::Cost;
use crate::shard::connections::framing::NextFrame;

/// A request up to this size is buffered whole, which takes fewer allocations. Java's and
/// librdkafka's requests are that small by default.
const WHOLE_BYTES_MAX: usize = CLASS_BYTES[4];

/// The fields between two batches are shorter than this, unless a client id is very long.
const FIELDS_BYTES: usize = 512;

#[derive(Debug)]
pub(super) struct StreamedRequest {
    stream: ProduceStream,
    /// The step whose payload is arriving.
    step: Option<ProduceStep>,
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
            Box::new(StreamedRequest { stream, step: None, discard_bytes: 0 })
        })
    }

    /// Consumes the bytes of `window` that precede the next batch. A batch above the limit is
    /// discarded, and yields an empty frame.
    pub fn advance(
        &mut self,
        window: &mut Window,
        limits: &ShardLimits,
    ) -> Result<NextFrame, RequestError> {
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
                self.discard_bytes = if is_kept(&step) { 0 } else { step.payload_len };
                empty.insert(step)
            }
        };
        let discarded = self.discard_bytes.min(window.len());
        window.skip(discarded);
        self.discard_bytes -= discarded;
        let batch_len = if is_kept(step) { step.payload_len } else { 0 };
        Ok(if self.discard_bytes > 0 || window.len() < batch_len {
            NextFrame::Incomplete(batch_len.saturating_sub(window.len()))
        } else {
            NextFrame::Complete { len: batch_len, cost: Cost::APPEND }
        })
    }

    /// Takes the fields of the batch that is complete.
    pub fn take_step(&mut self) -> Option<ProduceStep> {
        self.step.take()
    }
}
