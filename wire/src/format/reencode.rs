//! Recompresses a produced batch if the topic's `compression.type` names another codec.
//!
//! As in Kafka, the new batch keeps the producer id, epoch and sequence, the transactional bit, and
//! all records with their timestamps. Its base timestamp is that of the first record.

use super::batch::{self, Attributes, BatchHeader, Codec, LENGTH_PREFIX, NO_LEADER_EPOCH, RECORDS};
use super::builder::{BatchBuilder, NewHeader};
use super::codec::{self, CodecError};
use super::record;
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
        if self.plain.capacity() > KEPT_BYTES_MAX {
            self.plain = Vec::new();
        }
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
        if is_rebuilt {
            let records = match header.codec() {
                Some(Codec::None) => sent.get(RECORDS..).unwrap_or_default(),
                _ => &self.plain,
            };
            let header = BatchHeader { max_timestamp: summary.max_timestamp, ..header };
            compress_batch(&header, records, target, limits, out)?;
        } else {
            out.extend_from_slice(sent);
        }
        let stored = out.get_mut(at..).unwrap_or_default();
        let header = batch::parse_header(stored).map_err(InvalidBatch::Corrupt)?;
        let checked = fix_max_timestamp(stored, header, limits, &summary)?;
        Ok(Checked { rewritten: checked.rewritten || is_rebuilt, ..checked })
    }
}

/// Appends a batch with these valid records. Canonical ones, as stock clients send them, are
/// compressed as they are.
fn compress_batch(
    old: &BatchHeader,
    records: &[u8],
    Target { codec, level }: Target,
    limits: &BatchLimits,
    out: &mut Vec<u8>,
) -> Result<(), InvalidBatch> {
    let bytes_max = limits.decompressed_bytes_max;
    if records.len() as u64 > bytes_max {
        return Err(InvalidBatch::Codec(CodecError::TooLarge { bytes_max }));
    }
    let first = record::records(records, old).next().transpose().map_err(InvalidBatch::Record)?;
    let base_timestamp = first.map_or(old.base_timestamp, |record| record.timestamp);
    let (at, failed) = (out.len(), InvalidBatch::Compress { codec });
    if record::is_canonical(records) {
        out.resize(at + RECORDS, 0);
        codec::compress(codec, level, records, out).map_err(|_| failed)?;
    } else {
        out.extend_from_slice(rebuild(records, old)?.finish(codec, level).map_err(|_| failed)?);
    }
    let bytes = out.get_mut(at..).unwrap_or_default();
    let (len, max) = (bytes.len(), limits.message_bytes_max);
    if len > max {
        return Err(InvalidBatch::StoredTooLarge { codec, len, max });
    }
    let header = BatchHeader {
        batch_length: i32::try_from(len - LENGTH_PREFIX).map_err(|_| failed)?,
        leader_epoch: NO_LEADER_EPOCH,
        // As in Kafka, unassigned attribute bits are not copied.
        attributes: Attributes(0).with_transactional(old.is_transactional()).with_codec(codec),
        base_timestamp,
        ..*old
    };
    batch::write_header(bytes, &header).map_err(InvalidBatch::Corrupt)?;
    batch::reseal(bytes).map(drop).map_err(InvalidBatch::Corrupt)
}

/// Encodes the records again, as Kafka does. librdkafka cannot read a null of the length -2.
fn rebuild(records: &[u8], header: &BatchHeader) -> Result<BatchBuilder, InvalidBatch> {
    let mut builder = BatchBuilder::new();
    let mut headers: Vec<NewHeader<'_>> = Vec::new();
    for record in record::records(records, header) {
        let record = record.map_err(InvalidBatch::Record)?;
        headers.clear();
        headers.extend(record.headers.map(|header| (header.key, header.value)));
        builder.append(record.key, record.value, &headers, record.timestamp);
    }
    Ok(builder)
}
