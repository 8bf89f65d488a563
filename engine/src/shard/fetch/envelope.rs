//! The bytes of a fetch response around its records, in the client's protocol. They are written
//! while the response is assembled, so that records can be read into place or sent zero-copy.

use super::kafka::envelope::KafkaEnvelope;
use super::part::PartResult;
use crate::errors::ErrorCode;
use crate::io::buffers::Window;
use crate::log::View;
use crate::protocol::error::ErrorBody;
use crate::protocol::fetch::{FRAME_HEAD, FetchPart, PART_HEAD, PartHead, frame_head, part_head};
use crate::protocol::frame::FRAME_BYTES_CEILING;
use crate::request_error::RequestError;
use crate::shard::connections::queued_fetch::FetchProtocol;
use crate::shard::partitions::watchers::LogOffsets;
use crate::shard::response::Response;
use crate::types::Handle;

/// The largest native envelope fits a frame.
const _: () = assert!(u16::MAX as usize * (PART_HEAD + 2048) < FRAME_BYTES_CEILING as usize);

#[derive(Debug)]
pub(super) enum Envelope {
    Native { correlation: u32 },
    Kafka(Box<KafkaEnvelope>),
}

impl Envelope {
    pub fn new(protocol: FetchProtocol, view: View) -> Envelope {
        match protocol {
            FetchProtocol::Native { correlation } => Envelope::Native { correlation },
            FetchProtocol::Kafka(fetch) => Envelope::Kafka(KafkaEnvelope::new(fetch, view)),
        }
    }

    /// The state for what only Kafka has: fetch sessions, and aborted transactions in a response.
    pub fn kafka(&self) -> Option<&KafkaEnvelope> {
        if let Envelope::Kafka(kafka) = self { Some(kafka) } else { None }
    }

    pub fn kafka_mut(&mut self) -> Option<&mut KafkaEnvelope> {
        if let Envelope::Kafka(kafka) = self { Some(kafka) } else { None }
    }

    /// Fixes the results of the response. This precedes `len` and the `write_` methods.
    pub fn seal(&mut self, results: &[PartResult]) {
        if let Envelope::Kafka(kafka) = self {
            kafka.seal(results);
        }
    }

    pub fn len(&self, results: &[PartResult]) -> usize {
        let part_len = |result| PART_HEAD + native_error(result).1.len();
        match self {
            Envelope::Native { .. } => FRAME_HEAD + results.iter().map(part_len).sum::<usize>(),
            Envelope::Kafka(kafka) => kafka.len(),
        }
    }

    /// Writes the bytes before the first part.
    pub fn write_start(&self, results: &[PartResult], record_bytes: u64, out: &mut Window) {
        if let Envelope::Native { correlation } = *self {
            let parts_len = self.len(results) - FRAME_HEAD + record_bytes as usize;
            out.extend_from_slice(&frame_head(correlation, results.len() as u16, parts_len));
        }
    }

    /// The first part from number `from` on that needs [`Envelope::write_part`]. In Kafka's
    /// envelope, the bytes of a part without records go with those of the next one.
    pub fn next_part(&self, from: usize, results: &[PartResult]) -> Option<usize> {
        let is_needed = |at: &usize| self.kafka().is_none() || results[*at].records().is_some();
        (from..results.len()).find(is_needed)
    }

    /// Writes the bytes before the records of part number `at`.
    #[inline]
    pub fn write_part(&self, at: usize, handle: Handle, result: &PartResult, out: &mut Window) {
        if let Envelope::Kafka(kafka) = self {
            return out.extend_from_slice(kafka.before(at));
        }
        let (error, body) = native_error(result);
        let LogOffsets { start, high_watermark, .. } = result.offsets();
        let len = body.len() as u32 + result.bytes();
        // A head that is built on the stack and then copied stalls the CPU's store forwarding.
        *out.spare_mut().first_chunk_mut().expect("the window has the envelope's length") =
            part_head(&PartHead { handle, error, start, high_watermark, len });
        out.grow(PART_HEAD);
        if !body.is_empty() {
            out.extend_from_slice(&body);
        }
    }

    /// Writes the bytes behind the last part.
    pub fn write_end(&self, out: &mut Window) {
        if let Envelope::Kafka(kafka) = self {
            out.extend_from_slice(kafka.tail());
        }
    }

    /// The response after a storage error in the partition `handle`.
    pub fn failed(
        &self,
        parts: &[FetchPart],
        results: &[PartResult],
        handle: Handle,
        why: &str,
    ) -> Response {
        match self {
            Envelope::Native { .. } => RequestError::storage(why).into(),
            Envelope::Kafka(kafka) => {
                Response::Bytes(kafka.failed(results, |at| parts[at].handle == handle))
            }
        }
    }
}

/// The error code and the error body of a native part.
#[inline]
fn native_error(result: &PartResult) -> (i16, Vec<u8>) {
    let mut body = Vec::new();
    let PartResult::Error { error, .. } = result else { return (ErrorCode::None.code(), body) };
    ErrorBody { message: &error.message, detail: error.detail }.encode(&mut body);
    (error.code.code(), body)
}
