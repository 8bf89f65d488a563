//! Builds the record batches before the clock starts, so that the client needs little CPU time
//! while it measures.

use std::io;

use ringlog_engine::format::batch::HEADER_LEN;

use super::records::{RecordGenerator, RecordSpec};
use super::stamps::{BatchWriter, Stamp};

/// Payload of a record in bytes, unless the batch is smaller.
pub const RECORD_BYTES: usize = 1024;
/// Total size of the distinct batches. There are many, so that consecutive writes differ.
const BATCHES_BYTES: usize = 4 << 20;
/// Small batches are no more than this many, unless [`DISTINCT_BYTES`] needs more.
const BATCHES_MAX: usize = 256;
/// ZFS and btrfs compress blocks of this size, so random values must not repeat within one.
const FILE_SYSTEM_BLOCK_BYTES: usize = 128 << 10;
/// A partition gets this many bytes before they repeat. That is several blocks, because each
/// connection replays them from a place of its own.
pub(super) const DISTINCT_BYTES: usize = 4 * FILE_SYSTEM_BLOCK_BYTES;
/// With more partitions, their distinct bytes would take too much of the client's memory.
pub const DISTINCT_PARTITIONS_MAX: usize = 128;
/// Maximum bytes of a record besides key and value: lengths, attributes, deltas, header count.
pub const RECORD_OVERHEAD: usize = 12;

/// Batches that all have the same number of records.
pub struct BatchSet {
    pub all: Vec<Vec<u8>>,
    pub records: RecordSpec,
    pub records_each: u64,
    /// Mean size of a batch in bytes.
    pub bytes_each: usize,
}

impl BatchSet {
    /// Joins consecutive batches, so that each entry has at least about `bytes`. Only ringlog's
    /// protocol takes several batches for a partition in one request.
    pub fn joined(&self, bytes: usize) -> Self {
        let each = (bytes / self.bytes_each).clamp(1, self.all.len());
        let all: Vec<Vec<u8>> = self.all.chunks_exact(each).map(<[_]>::concat).collect();
        let (records_each, bytes_each) = (self.records_each * each as u64, self.bytes_each * each);
        Self { all, records: self.records.clone(), records_each, bytes_each }
    }

    /// The number of distinct batches for each partition of a topic that has `partitions`.
    pub fn distinct_each(&self, partitions: usize) -> usize {
        match self.bytes_each {
            FILE_SYSTEM_BLOCK_BYTES.. => 1,
            bytes => distinct_bytes(partitions).div_ceil(bytes).clamp(1, self.all.len()),
        }
    }

    pub fn records_per_byte(&self) -> f64 {
        self.records_each as f64 / self.bytes_each as f64
    }
}

/// The bytes that each of so many partitions gets at least, before they repeat.
pub(super) fn distinct_bytes(partitions: usize) -> usize {
    if partitions <= DISTINCT_PARTITIONS_MAX { DISTINCT_BYTES } else { 0 }
}

#[cfg(test)]
pub fn of_one_record(value_len: usize) -> BatchSet {
    plain(1, value_len)
}

/// Batches with as many records of about 1 KiB as fit into `batch_bytes`, at least one.
pub fn build(batch_bytes: usize) -> BatchSet {
    let space = batch_bytes.saturating_sub(HEADER_LEN).max(RECORD_OVERHEAD + 1);
    let records = (space / (RECORD_BYTES + RECORD_OVERHEAD)).max(1);
    plain(records, (space / records - RECORD_OVERHEAD).min(RECORD_BYTES))
}

fn plain(records: usize, value_len: usize) -> BatchSet {
    let batches = from_spec(&RecordSpec::plain(value_len as u32, records as u32));
    batches.expect("plain records need no file and no codec")
}

/// The values have stamps like those of the mixed load, so that they compress equally well.
pub fn from_spec(records: &RecordSpec) -> io::Result<BatchSet> {
    let mut source = RecordGenerator::open(records)?;
    let about = records.batch as usize * (records.mean_bytes() as usize + RECORD_OVERHEAD);
    let count = (BATCHES_BYTES / about).min(BATCHES_MAX).max(DISTINCT_BYTES.div_ceil(about));
    let mut writer = BatchWriter::new(records.codec())?;
    let (mut all, mut drawn) = (Vec::new(), vec![(Vec::new(), Vec::new()); records.batch as usize]);
    for number in 0..count as u32 {
        for (key, value) in &mut drawn {
            key.clear();
            source.key(key);
            source.stampable_value(value);
        }
        let stamped = drawn.iter().zip(number * records.batch..).map(|((key, value), sequence)| {
            let due = u64::from(number) * 100_003;
            (Stamp { due, producer: 0, partition: 0, sequence, delay: 0 }, &key[..], &value[..])
        });
        let mut batch = Vec::new();
        writer.write(stamped, &mut batch)?;
        all.push(batch);
    }
    let bytes_each = all.iter().map(Vec::len).sum::<usize>() / count;
    Ok(BatchSet { all, records: records.clone(), records_each: records.batch.into(), bytes_each })
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringlog_engine::format::{batch, record};

    #[test]
    fn every_batch_verifies_walks_and_fits() {
        for (batch_bytes, records) in [(1024, 1), (4096, 3), (65_536, 63), (100, 1)] {
            let batches = build(batch_bytes);
            assert_eq!(batches.records_each, records, "{batch_bytes}");
            assert!(batches.bytes_each <= batch_bytes && batches.bytes_each * 10 > batch_bytes * 7);
            for bytes in &batches.all {
                let header = batch::verify_stored(bytes).unwrap();
                assert_eq!(header.total_len(), bytes.len());
                record::walk(&bytes[HEADER_LEN..], header.records_count, 0).unwrap();
            }
        }
    }

    #[test]
    fn one_record_has_the_value_asked_for() {
        for value_len in [100, 1024] {
            let batches = of_one_record(value_len);
            let overhead = batches.bytes_each - HEADER_LEN - value_len;
            assert!((7..=RECORD_OVERHEAD).contains(&overhead), "{overhead}");
        }
    }

    #[test]
    fn payload_is_seeded_and_differs_between_batches() {
        let (one, two) = (build(4096), build(4096));
        assert_eq!(one.all[5][HEADER_LEN..], two.all[5][HEADER_LEN..]);
        assert_ne!(one.all[0][HEADER_LEN..], one.all[1][HEADER_LEN..]);
    }
}
