//! Makes logs with transactions as files, which a Kafka broker might have left.

use ringlog_engine::format::batch::{self, Attributes, Codec};
use ringlog_engine::format::builder::BatchBuilder;

/// The time of the first record. Each record is a millisecond later than the one before.
pub const T: i64 = 1_700_000_000_000;

/// Batches with their offsets, back to back.
#[derive(Default)]
pub struct Written {
    pub bytes: Vec<u8>,
    /// The offset of the next record.
    pub next: i64,
}

impl Written {
    /// Adds a batch. If it is part of a transaction, `producer` has the producer's id and the first
    /// sequence number.
    pub fn data(&mut self, producer: Option<(i64, i32)>, records: i64) {
        let mut builder = BatchBuilder::new();
        for i in 0..records {
            builder.append(None, Some(b"value"), &[], T + self.next + i);
        }
        if let Some((id, sequence)) = producer {
            builder.producer(id, 0, sequence);
            builder.attributes(Attributes(0).with_transactional(true));
        }
        self.put(builder, records);
    }

    /// Adds the marker that ends a producer's transaction.
    pub fn marker(&mut self, producer: i64, commit: bool) {
        let mut builder = BatchBuilder::new();
        let key = [0, 0, 0, u8::from(commit)];
        builder.append(Some(&key), Some(&[0, 0, 0, 0, 0, 1]), &[], T + self.next);
        builder.producer(producer, 0, -1);
        builder.attributes(Attributes(0).with_transactional(true).with_control(true));
        self.put(builder, 1);
    }

    fn put(&mut self, mut builder: BatchBuilder, records: i64) {
        let mut batch = builder.finish(Codec::None, None).unwrap().to_vec();
        batch::assign(&mut batch, self.next, 0).unwrap();
        self.bytes.extend(batch);
        self.next += records;
    }
}

/// A log with an aborted transaction at offsets 0 to 2 and its marker at 3, a plain record at 4,
/// and a transaction from 5 on that never ended.
pub fn log_with_transactions() -> Vec<u8> {
    let mut log = Written::default();
    log.data(Some((9, 0)), 3);
    log.marker(9, false);
    log.data(None, 1);
    log.data(Some((9, 3)), 2);
    log.data(None, 1);
    log.bytes
}
