//! Recompresses a produced batch if the topic's `compression.type` names another codec.
//!
//! As in Kafka, the new batch keeps the producer id, epoch and sequence, the transactional bit, and
//! all records with their timestamps. Its base timestamp is that of the first record.

use super::batch::{self, Attributes, BatchHeader, Codec, RECORDS};
use super::builder::{BatchBuilder, NewHeader};
use super::codec::CodecError;
use super::record::{self, RecordError, RecordFault};
use super::validate::{
    BatchLimits, Checked, Depth, InvalidBatch, Scratch, check_batch, fix_max_timestamp,
};

/// A buffer that has grown beyond this many bytes is freed after the batch.
const KEPT_BYTES_MAX: usize = 1 << 20;

/// The codec that a topic's batches are stored in.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Target {
    pub codec: Codec,
    /// Compression level on the codec's own scale, or None for its default.
    pub level: Option<i32>,
}

/// True if any batch has another codec than the topic's. The compression level is not compared.
pub fn differs(batches: &[u8], target: Target) -> bool {
    batch::scan(batches).any(|found| found.header.codec() != Some(target.codec))
}

/// Recompresses batches. Each shard has one and reuses its buffers.
#[derive(Debug, Default)]
pub struct Reencoder {
    /// The records of a compressed batch, which its check has decompressed.
    plain: Vec<u8>,
    builder: BatchBuilder,
}

impl Reencoder {
    /// Checks one batch as `check_produce` does, and appends it to `out` in the topic's codec.
    ///
    /// `max.message.bytes` applies both before decompression and after recompression. On an error,
    /// `out` is unchanged.
    pub fn reencode(
        &mut self,
        sent: &[u8],
        target: Target,
        limits: &BatchLimits,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<Checked, InvalidBatch> {
        let at = out.len();
        let done = self.append(sent, target, limits, scratch, out);
        if done.is_err() {
            out.truncate(at);
        }
        self.shrink_buffers();
        done
    }

    fn append(
        &mut self,
        sent: &[u8],
        target: Target,
        limits: &BatchLimits,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<Checked, InvalidBatch> {
        // Recompression reads every record anyway, so the check is always deep.
        let limits = &BatchLimits { depth: Depth::Deep, ..*limits };
        let is_rebuilt = differs(sent, target);
        self.plain.clear();
        let (header, summary) =
            check_batch(sent, limits, scratch, is_rebuilt.then_some(&mut self.plain))?;
        let at = out.len();
        out.extend_from_slice(if is_rebuilt {
            self.rebuild(sent, &header, target, limits)?
        } else {
            sent
        });
        let stored = out.get_mut(at..).unwrap_or_default();
        let header = batch::parse_header(stored).map_err(InvalidBatch::Corrupt)?;
        let checked = fix_max_timestamp(stored, header, limits, &summary)?;
        Ok(Checked { rewritten: checked.rewritten || is_rebuilt, ..checked })
    }

    fn rebuild(
        &mut self,
        sent: &[u8],
        header: &BatchHeader,
        target: Target,
        limits: &BatchLimits,
    ) -> Result<&[u8], InvalidBatch> {
        let bytes_max = limits.decompressed_bytes_max;
        let records = match header.codec() {
            Some(Codec::None) => sent.get(RECORDS..).unwrap_or_default(),
            _ => &self.plain,
        };
        if records.len() as u64 > bytes_max {
            return Err(InvalidBatch::Codec(CodecError::TooLarge { bytes_max }));
        }
        self.builder.reset();
        self.builder.producer(header.producer_id, header.producer_epoch, header.base_sequence);
        // As in Kafka, unassigned attribute bits are not copied.
        let kept = Attributes(0).with_transactional(header.is_transactional());
        self.builder.attributes(kept);
        copy_records(records, header, &mut self.builder)?;
        let built = self.builder.finish(target.codec, target.level);
        let built = built.map_err(|_| InvalidBatch::Compress { codec: target.codec })?;
        let (len, max) = (built.len(), limits.message_bytes_max);
        if len > max {
            return Err(InvalidBatch::StoredTooLarge { codec: target.codec, len, max });
        }
        Ok(built)
    }

    fn shrink_buffers(&mut self) {
        if self.plain.capacity() > KEPT_BYTES_MAX {
            self.plain = Vec::new();
        }
        if self.builder.capacity() > KEPT_BYTES_MAX {
            self.builder = BatchBuilder::new();
        }
    }
}

fn copy_records(
    plain: &[u8],
    header: &BatchHeader,
    builder: &mut BatchBuilder,
) -> Result<(), InvalidBatch> {
    let mut headers: Vec<NewHeader<'_>> = Vec::new();
    for record in record::records(plain, header) {
        let record = record.map_err(InvalidBatch::Record)?;
        headers.clear();
        headers.extend(record.headers.map(|header| (header.key, header.value)));
        builder.append(record.key, record.value, &headers, record.timestamp);
    }
    let (want, got) = (header.records_count, builder.records_count());
    if want != got {
        let fault = RecordFault::Count { count: want };
        return Err(InvalidBatch::Record(RecordError { index: got, fault }));
    }
    Ok(())
}
