//! Writes small logs, and reads what is left of them.

use std::path::Path;

use ringlog_engine::format::batch::{self, Attributes, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::stored;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_engine::io::sim::{Prng, World};

use super::offline::{DIR, files};

/// The time of the first record, in milliseconds. Each record is a millisecond later.
pub const T: i64 = 1_700_000_000_000;

/// A key, and its value or `None` for a tombstone. An empty key stands for none.
pub type Pair = (String, Option<String>);

pub fn pair(key: &str, value: &str) -> Pair {
    (key.into(), Some(value.into()))
}

/// Closed segments and an active one, each a list of batches.
pub struct Log {
    pub codec: Codec,
    segments: Vec<(i64, Vec<u8>)>,
    next: i64,
}

impl Log {
    pub fn new(codec: Codec) -> Log {
        Log { codec, segments: Vec::new(), next: 0 }
    }

    /// Adds a segment with these batches.
    pub fn segment(&mut self, batches: &[&[Pair]]) {
        let (base, mut bytes) = (self.next, Vec::new());
        for records in batches {
            let mut builder = BatchBuilder::new();
            for (at, (key, value)) in (self.next..).zip(*records) {
                let value = value.as_deref().map(str::as_bytes);
                let key = Some(key.as_bytes()).filter(|key| !key.is_empty());
                builder.append(key, value, &[], T + at);
            }
            builder.attributes(Attributes(0));
            let mut batch = builder.finish(self.codec, None).unwrap().to_vec();
            batch::assign(&mut batch, self.next, 0).unwrap();
            bytes.extend(batch);
            self.next += records.len() as i64;
        }
        self.segments.push((base, bytes));
    }

    /// Adds segments with records whose keys repeat, and a few tombstones.
    pub fn random(seed: u64, closed: usize) -> Log {
        let (mut prng, mut log) = (Prng::new(seed), Log::new(Codec::None));
        for _ in 0..closed {
            let mut record = || {
                let key = format!("key {}", prng.below(9));
                let value = (prng.below(5) > 0).then(|| format!("value {}", prng.below(1000)));
                (key, value)
            };
            let batches: Vec<Vec<Pair>> =
                (0..4).map(|_| (0..3).map(|_| record()).collect()).collect();
            log.segment(&batches.iter().map(Vec::as_slice).collect::<Vec<_>>());
        }
        log.segment(&[&[pair("last", "of all")]]);
        log
    }

    pub fn store(&self, world: &World) {
        world.make_dir_durably(DIR);
        for (base, bytes) in &self.segments {
            let path = Path::new(DIR).join(file_name(*base, FileKind::Log));
            world.write_file_durably(path, bytes.clone());
        }
    }

    /// Base offset of the active segment.
    pub fn growing(&self) -> i64 {
        self.segments.last().unwrap().0
    }

    pub fn end(&self) -> i64 {
        self.next
    }
}

/// All records of the log in the simulated directory, with their offsets.
pub fn records(world: &World) -> Vec<(i64, Pair)> {
    let mut unpacker = Unpacker::new(1 << 24);
    let mut all = Vec::new();
    for (_, bytes) in files(world).iter().filter(|(name, _)| name.ends_with(".log")) {
        for found in stored::scan(bytes) {
            let mut records = unpacker.open(&found).unwrap();
            while let Some(unpacked) = records.next() {
                let record = unpacked.unwrap().record;
                let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
                all.push((
                    record.offset,
                    (text(record.key.unwrap_or_default()), record.value.map(text)),
                ));
            }
        }
    }
    all
}
