//! Times the validation of compressed batches of JSON events, and its two lower bounds: the C
//! library's decompression, and the walk through the same records without compression.

use std::hint::black_box;
use std::io;

use ringlog_engine::format::batch::{Codec, HEADER_LEN};
use ringlog_engine::format::record::walk;
use ringlog_engine::format::validate::{BatchLimits, Depth, Scratch, check_produce};

use crate::load::batches::{self, BatchSet};
use crate::load::records::RecordSpec;
use crate::sys;
use crate::sys::codec_library::CodecLibrary;

const LIMITS: BatchLimits = BatchLimits {
    message_bytes_max: usize::MAX,
    depth: Depth::Deep,
    decompressed_bytes_max: u64::MAX,
    now_ms: 0,
    timestamp_before_max_ms: i64::MAX,
    timestamp_after_max_ms: i64::MAX,
    log_append_time: false,
    key_required: true,
};

pub struct ValidationTimer {
    codec: Codec,
    compressed: BatchSet,
    plain: BatchSet,
    library: Option<CodecLibrary>,
    scratch: Scratch,
    out: Vec<u8>,
}

/// Each method returns CPU nanoseconds for a record, over one pass through all batches.
impl ValidationTimer {
    pub fn new(codec: Codec, records: u32) -> io::Result<Self> {
        let plain = RecordSpec { events: true, ..RecordSpec::plain(0, records) };
        let compressed = RecordSpec { codec: codec.name().into(), ..plain.clone() };
        let (compressed, plain) = (batches::from_spec(&compressed)?, batches::from_spec(&plain)?);
        let (library, out) = (CodecLibrary::open(codec), vec![0; 2 * plain.bytes_each]);
        Ok(Self { codec, compressed, plain, library, scratch: Scratch::new(), out })
    }

    /// This is all that the server does to check a batch, with its checksum.
    pub fn validate(&mut self) -> Option<f64> {
        time(&mut self.compressed, |batch| check_produce(batch, &LIMITS, &mut self.scratch).ok())
    }

    /// Each batch is walked twice and timed once, because a decoder's output is in the CPU's cache.
    pub fn walk_plain(&mut self) -> Option<f64> {
        let count = self.plain.records_each as i32;
        let once = |batch: &[u8]| walk(black_box(&batch[HEADER_LEN..]), count, 0).ok();
        let twice = time(&mut self.plain, |batch| once(batch).and(once(batch)))?;
        Some(twice - time(&mut self.plain, |batch| once(batch))?)
    }

    /// Returns `None` if the library is not installed.
    pub fn decompress_in_c(&mut self) -> Option<f64> {
        let (codec, library, out) = (self.codec, self.library.as_mut()?, &mut self.out);
        time(&mut self.compressed, |batch| {
            let payload = &batch[HEADER_LEN..];
            let (header_len, length_of): (_, fn([u8; 4]) -> u32) = match codec {
                Codec::Lz4 => (7, u32::from_le_bytes),
                Codec::Snappy => (16, u32::from_be_bytes),
                _ => return library.decompress(payload, out),
            };
            let (mut rest, mut total) = (payload.get(header_len..)?, 0);
            while let Some((length, tail)) = rest.split_first_chunk()
                && let len @ 1.. = length_of(*length) as usize
            {
                let block;
                (block, rest) = tail.split_at_checked(len)?;
                total += library.decompress(block, out)?;
            }
            Some(total)
        })
    }
}

/// Returns `None` if `work` fails for a batch.
fn time<T>(batches: &mut BatchSet, mut work: impl FnMut(&mut [u8]) -> Option<T>) -> Option<f64> {
    let began = sys::thread_cpu();
    for batch in &mut batches.all {
        black_box(work(batch)?);
    }
    let records = batches.all.len() as u64 * batches.records_each;
    Some((sys::thread_cpu() - began).as_nanos() as f64 / records as f64)
}
