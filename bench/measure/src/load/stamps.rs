//! Writes batches whose values begin with a stamp, and reads a stamp back.

use std::io;
use std::time::{SystemTime, UNIX_EPOCH};

use ringlog_engine::format::batch::{self, BatchHeader, Codec, HEADER_LEN, LENGTH_PREFIX};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::{codec, varint};

pub const STAMP_BYTES: usize = 16;

pub fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

#[derive(Copy, Clone)]
pub(super) struct Stamp {
    /// Nanoseconds since the start of the load.
    pub due: u64,
    pub producer: u16,
    /// The number of the partition among all of the flow.
    pub partition: u16,
    /// Counts the records of this producer in this partition.
    pub sequence: u32,
    /// Nanoseconds for which the record waited for its producer's buffer. They follow the other
    /// fields in values that have the space, and read as 0 in shorter ones.
    pub delay: u64,
}

impl Stamp {
    pub fn of(value: &[u8]) -> Option<Self> {
        let bits = u128::from_le_bytes(*value.first_chunk()?);
        Some(Self {
            due: bits as u64,
            producer: (bits >> 64) as u16,
            partition: (bits >> 80) as u16,
            sequence: (bits >> 96) as u32,
            delay: value[STAMP_BYTES..].first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes)),
        })
    }

    fn bytes(self) -> [u8; STAMP_BYTES] {
        let origin = u128::from(self.producer) << 64 | u128::from(self.partition) << 80;
        (u128::from(self.due) | origin | u128::from(self.sequence) << 96).to_le_bytes()
    }
}

/// Unlike [`BatchBuilder`], it writes into the request itself. A second copy of each value would
/// cost an eighth of the load's CPU time.
pub(super) struct BatchWriter {
    header: BatchHeader,
    plain: Vec<u8>,
}

impl BatchWriter {
    pub fn new(codec: Codec) -> io::Result<Self> {
        let mut builder = BatchBuilder::new();
        builder.append(None, None, &[], 0);
        let header = batch::parse_header(builder.finish(codec, None)?).map_err(io::Error::other)?;
        Ok(Self { header, plain: Vec::new() })
    }

    /// Appends a batch of records, each with a stamp, a key that may be empty, and a value.
    pub fn write<'r>(
        &mut self,
        records: impl Iterator<Item = (Stamp, &'r [u8], &'r [u8])>,
        out: &mut Vec<u8>,
    ) -> io::Result<()> {
        let (start, mut header) = (out.len(), self.header);
        out.resize(start + HEADER_LEN, 0);
        for (delta, (stamp, key, value)) in (0..).zip(records) {
            let key_len = if key.is_empty() { -1 } else { key.len() as i32 };
            let value_len = value.len() as i32;
            let varints: usize = [delta, key_len, value_len].map(varint::len_i32).iter().sum();
            // The attributes, the timestamp's delta and the number of headers are one zero each.
            varint::encode_i32((varints + key.len() + value.len() + 3) as i32, out);
            out.extend([0, 0]);
            varint::encode_i32(delta, out);
            varint::encode_i32(key_len, out);
            out.extend_from_slice(key);
            varint::encode_i32(value_len, out);
            out.extend(stamp.bytes());
            let rest = out.len();
            out.extend_from_slice(&value[STAMP_BYTES..]);
            if let Some(delay) = out[rest..].first_chunk_mut() {
                *delay = stamp.delay.to_le_bytes();
            }
            out.push(0);
            (header.last_offset_delta, header.records_count) = (delta, delta + 1);
        }
        if let Some(codec) = header.codec().filter(|codec| *codec != Codec::None) {
            self.plain.clear();
            self.plain.extend(out.drain(start + HEADER_LEN..));
            codec::compress(codec, None, &self.plain, out)?;
        }
        let (bytes, now) = (&mut out[start..], now_ms());
        header.batch_length = (bytes.len() - LENGTH_PREFIX) as i32;
        (header.base_timestamp, header.max_timestamp) = (now, now);
        batch::write_header(bytes, &header)
            .and_then(|()| batch::reseal(bytes))
            .map_err(io::Error::other)
    }
}
