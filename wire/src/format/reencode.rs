//! Recompresses a produced batch if the topic's `compression.type` names another codec.
//!
//! As in Kafka, the new batch keeps the producer id, epoch and sequence, the transactional bit, and
//! all records with their timestamps. Its base timestamp is that of the first record.

use super::batch::{self, Attributes, Codec, RECORDS, TimestampType};
use super::builder::{BatchBuilder, NewHeader};
use super::codec;
use super::record::{self, RecordError, RecordFault};
use super::validate::{BatchLimits, Checked, Depth, InvalidBatch, Scratch, check_produce};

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
    sent: Vec<u8>,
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
        self.sent.clear();
        self.sent.extend_from_slice(sent);
        // Recompression reads every record anyway, so the check is always deep.
        let limits = BatchLimits { depth: Depth::Deep, ..*limits };
        let checked = check_produce(&mut self.sent, &limits, scratch)?;
        if checked.header.codec() == Some(target.codec) {
            out.extend_from_slice(&self.sent);
            return Ok(checked);
        }
        let done = self.rebuild(&checked, target, &limits, scratch, out);
        self.shrink_buffers();
        done
    }

    fn rebuild(
        &mut self,
        checked: &Checked,
        target: Target,
        limits: &BatchLimits,
        scratch: &mut Scratch,
        out: &mut Vec<u8>,
    ) -> Result<Checked, InvalidBatch> {
        let header = &checked.header;
        let codec = header.codec().unwrap_or(Codec::None);
        let payload = self.sent.get(RECORDS..).unwrap_or_default();
        self.plain.clear();
        let bytes_max = limits.decompressed_bytes_max;
        codec::decompress(codec, payload, bytes_max, &mut scratch.workspace, &mut self.plain)
            .map_err(InvalidBatch::Codec)?;
        self.builder.reset();
        self.builder.producer(header.producer_id, header.producer_epoch, header.base_sequence);
        // As in Kafka, unassigned attribute bits are not copied.
        let kept = Attributes(0).with_transactional(header.is_transactional());
        self.builder.attributes(kept);
        // `check_produce` may have set LogAppendTime, which would override the producer's
        // timestamps while the records are copied.
        let attributes = header.attributes.with_timestamp_type(TimestampType::CreateTime);
        let as_sent = batch::BatchHeader { attributes, ..*header };
        copy_records(&self.plain, &as_sent, &mut self.builder)?;
        let built = self.builder.finish(target.codec, target.level);
        let built = built.map_err(|_| InvalidBatch::Compress { codec: target.codec })?;
        let (len, max) = (built.len(), limits.message_bytes_max);
        if len > max {
            return Err(InvalidBatch::StoredTooLarge { codec: target.codec, len, max });
        }
        let at = out.len();
        out.extend_from_slice(built);
        let stored = out.get_mut(at..).unwrap_or_default();
        if header.timestamp_type() == TimestampType::LogAppendTime {
            batch::set_max_timestamp(stored, TimestampType::LogAppendTime, header.max_timestamp)
                .map_err(InvalidBatch::Corrupt)?;
        }
        let header = batch::parse_header(stored).map_err(InvalidBatch::Corrupt)?;
        Ok(Checked { header, rewritten: true, ..*checked })
    }

    fn shrink_buffers(&mut self) {
        if self.plain.capacity() > KEPT_BYTES_MAX {
            self.plain = Vec::new();
        }
        if self.sent.capacity() > KEPT_BYTES_MAX {
            self.sent = Vec::new();
        }
        if self.builder.capacity() > KEPT_BYTES_MAX {
            self.builder = BatchBuilder::new();
        }
    }
}

fn copy_records(
    plain: &[u8],
    header: &batch::BatchHeader,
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
