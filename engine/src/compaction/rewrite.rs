//! Rebuilds a batch from its retained records, which may be none.
//!
//! Offsets, sequence numbers, producer id and codec are preserved. Legacy messages are converted to
//! v2 batches, as in Kafka 4.

use super::budget::CHUNK_BYTES;
use crate::format::batch::{
    self, Attributes, BatchHeader, Codec, HEADER_LEN, LENGTH_PREFIX, MAGIC_V2, NO_TIMESTAMP,
    TimestampType,
};
use crate::format::codec;
use crate::format::record::Record;
use crate::format::varint;

/// The attribute bit which marks the base timestamp as a delete horizon.
const HORIZON_BIT: i16 = 0b0100_0000;

/// Larger buffers are freed before the next batch.
const KEPT_BYTES_MAX: usize = CHUNK_BYTES;

/// The batch that is being built.
#[derive(Debug, Default)]
pub(super) struct Rewriter {
    header: Option<BatchHeader>,
    is_legacy: bool,
    /// The delete horizon: the time from which the batch's tombstones and markers may be removed.
    horizon_ms: Option<i64>,
    /// Space for the header, then the uncompressed records.
    plain: Vec<u8>,
    packed: Vec<u8>,
}

impl Rewriter {
    /// Starts an empty batch from the old batch's header.
    pub fn begin(&mut self, old: &BatchHeader, horizon_ms: Option<i64>) {
        let attributes = Attributes(if horizon_ms.is_some() { HORIZON_BIT } else { 0 })
            .with_timestamp_type(old.timestamp_type())
            .with_transactional(old.is_transactional())
            .with_control(old.is_control());
        self.header = Some(BatchHeader {
            magic: MAGIC_V2,
            attributes,
            base_timestamp: horizon_ms.unwrap_or(NO_TIMESTAMP),
            records_count: 0,
            ..*old
        });
        for buffer in [&mut self.plain, &mut self.packed] {
            if buffer.capacity() > KEPT_BYTES_MAX {
                *buffer = Vec::new();
            }
        }
        self.is_legacy = old.is_legacy();
        self.horizon_ms = horizon_ms;
        self.plain.clear();
        self.plain.resize(HEADER_LEN, 0);
    }

    /// Adds a record of the old batch.
    pub fn add(&mut self, record: &Record<'_>) {
        let Some(header) = &mut self.header else { return };
        if header.records_count == 0 {
            if self.is_legacy {
                // A legacy wrapper message carries only its last offset.
                let last = header.last_offset();
                header.base_offset = record.offset;
                header.last_offset_delta = last.saturating_sub(record.offset) as i32;
            }
            header.base_timestamp = self.horizon_ms.unwrap_or(record.timestamp);
            if header.timestamp_type() != TimestampType::LogAppendTime {
                header.max_timestamp = record.timestamp;
            }
        }
        header.max_timestamp = header.max_timestamp.max(record.timestamp);
        header.records_count += 1;
        let timestamp_delta = record.timestamp.wrapping_sub(header.base_timestamp);
        // The cast is lossless: the offset was read from an i32 delta.
        let offset_delta = record.offset.wrapping_sub(header.base_offset) as i32;
        let headers_count = record.headers.count() as i32;
        let headers = record.headers.map(|one| field_len(Some(one.key)) + field_len(one.value));
        let len = 1
            + varint::len_i64(timestamp_delta)
            + varint::len_i32(offset_delta)
            + field_len(record.key)
            + field_len(record.value)
            + varint::len_i32(headers_count)
            + headers.sum::<usize>();
        let out = &mut self.plain;
        varint::encode_i32(len as i32, out);
        out.push(0); // the record's attributes, of which Kafka defines none
        varint::encode_i64(timestamp_delta, out);
        varint::encode_i32(offset_delta, out);
        put_field(record.key, out);
        put_field(record.value, out);
        varint::encode_i32(headers_count, out);
        for one in record.headers {
            put_field(Some(one.key), out);
            put_field(one.value, out);
        }
    }

    /// Length of the batch so far, before compression.
    pub fn plain_len(&self) -> usize {
        self.plain.len()
    }

    /// Returns the batch, compressed with `codec` unless it is empty.
    pub fn finish(&mut self, codec: Codec) -> std::io::Result<(BatchHeader, &[u8])> {
        let begun = self.header.take();
        let mut header = begun.ok_or_else(|| std::io::Error::other("no batch was begun"))?;
        let codec = if header.records_count == 0 { Codec::None } else { codec };
        let bytes = match codec {
            Codec::None => &mut self.plain,
            _ => {
                self.packed.clear();
                self.packed.resize(HEADER_LEN, 0);
                let records = self.plain.get(HEADER_LEN..).unwrap_or_default();
                codec::compress(codec, None, records, &mut self.packed)?;
                &mut self.packed
            }
        };
        header.attributes = header.attributes.with_codec(codec);
        header.batch_length =
            i32::try_from(bytes.len() - LENGTH_PREFIX).map_err(std::io::Error::other)?;
        batch::write_header(bytes, &header).map_err(std::io::Error::other)?;
        batch::reseal(bytes).map_err(std::io::Error::other)?;
        Ok((header, bytes))
    }
}

fn field_len(bytes: Option<&[u8]>) -> usize {
    bytes.map_or(varint::len_i32(-1), |bytes| varint::len_i32(bytes.len() as i32) + bytes.len())
}

fn put_field(bytes: Option<&[u8]>, out: &mut Vec<u8>) {
    match bytes {
        None => varint::encode_i32(-1, out),
        Some(bytes) => {
            varint::encode_i32(bytes.len() as i32, out);
            out.extend_from_slice(bytes);
        }
    }
}
