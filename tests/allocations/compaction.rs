//! The cleaner stays within its share of the memory, whatever a log holds.
//!
//! The real cleaner works on real files, on the test's thread. The test answers for the control
//! thread and the shard.

use std::fs;
use std::path::Path;
use std::sync::mpsc::sync_channel;

use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::Control;
use ringlog::server::dirs::DataDirs;
use ringlog_engine::format::batch::{Attributes, Codec, assign};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::marker::Marker;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::txn_index::AbortedTxn;
use ringlog_engine::io::Io;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::io::syscall::{SyscallIo, SyscallOptions};
use ringlog_engine::log::ClosedSegments;
use ringlog_engine::messages::{
    CompactionOrder, LogToCompact, ShardBox, ToCompact, ToControl, ToDispatcher, ToShard,
    TopicSettings,
};
use ringlog_engine::policy::compaction::{CleanerOffsets, CleanerSegment};
use ringlog_wire::types::{Handle, ShardId};

use crate::counting::measured;
use crate::support::log_capture::warnings;

/// The cleaner's share in a cgroup of 128 MiB.
const MEMORY_BYTES: usize = 8 << 20;

/// A log with one closed segment.
struct Log {
    dir: tempfile::TempDir,
    bytes: Vec<u8>,
    end: i64,
}

impl Log {
    fn new() -> Log {
        Log { dir: tempfile::tempdir().unwrap(), bytes: Vec::new(), end: 0 }
    }

    /// Adds a batch with a record for each key.
    fn push(&mut self, codec: Codec, keys: impl Iterator<Item = u32>, value: &[u8]) {
        let mut builder = BatchBuilder::new();
        keys.for_each(|key| builder.append(Some(&key.to_be_bytes()), Some(value), &[], 1000));
        let records = i64::from(builder.records_count());
        self.push_batch(builder.finish(codec, None).unwrap(), records);
    }

    fn push_batch(&mut self, batch: &[u8], records: i64) {
        let at = self.bytes.len();
        self.bytes.extend(batch);
        assign(&mut self.bytes[at..], self.end, 0).unwrap();
        self.end += records;
    }

    fn state(&self) -> LogToCompact {
        let (end, bytes) = (self.end, self.bytes.len() as u64);
        let segments = vec![CleanerSegment { base: 0, bytes, newest_ms: 1000 }];
        let ends = CleanerOffsets { start: 0, end, last_stable: end, growing: end, clean_to: None };
        let closed = ClosedSegments { segments, ends, is_unsound: false };
        LogToCompact { closed, producers: Vec::new() }
    }

    /// Runs rounds up to the first pass that succeeds, and checks their memory. Returns the number
    /// of removed records, or the error that the cleaner has logged.
    fn compact(&self, settings: &TopicSettings) -> Result<u64, String> {
        let path = self.dir.path().join(file_name(0, FileKind::Log));
        fs::write(&path, &self.bytes).unwrap();
        let mut sim_io = World::new(0).engine();
        let mut fs = BlockingFs::new(&mut sim_io, Pool::new(16 << 20));
        let (homes, topics) = DataDirs::open(&mut fs, &["/d".into()], &mut |_| Ok(None)).unwrap();
        let flags = Flags { data_dir: Some(vec!["/d".into()]), ..Flags::default() };
        let (shard, for_shard) = ShardBox::new(sim_io.waker());
        let (to_control, for_control) = sync_channel(8);
        let config = ServerConfig::resolve(flags, &[0]).unwrap();
        let control = Control::new(sim_io, config, homes, topics, vec![shard]).unwrap();
        let mut cleaner = control.simulated_cleaner(to_control, MEMORY_BYTES);
        let mut removed = None;
        let mut others = |_| {
            for message in for_control.try_iter() {
                let ToDispatcher::Control(ToControl::CompactionAsked(to)) = message else {
                    continue;
                };
                to.send(vec![to_compact(self.dir.path(), settings)]).unwrap();
            }
            for message in for_shard.try_iter() {
                let ToShard::Compact(_, order) = message else { continue };
                match *order {
                    CompactionOrder::Look { to, .. } => to.send(self.state()).unwrap(),
                    CompactionOrder::Hold { to, .. } | CompactionOrder::Exchange { to, .. } => {
                        to.send(true).unwrap();
                    }
                    CompactionOrder::Release { .. } => {}
                    CompactionOrder::Count(done) => removed = Some(done.records.removed()),
                }
            }
            removed.is_some()
        };
        let mut io = SyscallIo::new(SyscallOptions::inline()).unwrap();
        let (((), asked), said) =
            warnings(|| measured(|| while cleaner.run_one(&mut io, &mut others) {}));
        println!("{} bytes at most", asked.peak_bytes);
        assert!(asked.peak_bytes <= MEMORY_BYTES as isize, "{} bytes", asked.peak_bytes);
        assert!(removed.is_some() || fs::read(path).unwrap() == self.bytes, "a refused log stays");
        removed.ok_or_else(|| said.concat())
    }
}

fn to_compact(dir: &Path, settings: &TopicSettings) -> ToCompact {
    ToCompact {
        handle: Handle(0),
        shard: ShardId(0),
        name: "t-0".into(),
        dir: dir.into(),
        settings: settings.clone(),
        clean_to: None,
    }
}

#[test]
fn batches_of_the_default_size_are_compacted_in_every_codec() {
    let mut prng = Prng::new(1);
    let value: Vec<u8> = (0..100_000).map(|_| prng.draw() as u8).collect();
    let mut log = Log::new();
    for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let first = log.end as u32;
        log.push(codec, (first..first + 9).chain([first]), &value);
    }
    // These keys fill the key map.
    for first in (1000..100_000).step_by(1000) {
        log.push(Codec::None, first..first + 1000, b"");
    }
    assert_eq!(log.compact(&TopicSettings::default()), Ok(5));
}

#[test]
fn dense_indexes_are_thinned_out() {
    let mut log = Log::new();
    (0..40_000).for_each(|key| log.push(Codec::None, [key].into_iter(), b""));
    let mut settings = TopicSettings::default();
    settings.log.index_interval_bytes = 0;
    assert_eq!(log.compact(&settings), Ok(0));
    let index = fs::metadata(log.dir.path().join(file_name(0, FileKind::OffsetIndex))).unwrap();
    assert!((1..40_000 / 2 * 8 + 1).contains(&index.len()), "{}", index.len());
}

/// The budget has space for fewer than 2,000 aborted transactions at a time.
#[test]
fn a_segment_with_many_aborted_transactions_loses_exactly_their_records() {
    let (mut log, mut txn_index) = (Log::new(), Vec::new());
    let write = |log: &mut Log, producer_id, key: u32| {
        let mut builder = BatchBuilder::new();
        builder.producer(producer_id, 0, 0);
        builder.attributes(Attributes(0).with_transactional(true));
        builder.append(Some(&key.to_be_bytes()), Some(b""), &[], 1000);
        log.push_batch(builder.finish(Codec::None, None).unwrap(), 1);
    };
    let mut end = |log: &mut Log, producer_id, first_offset, commit: bool| {
        let (last_offset, last_stable_offset) =
            (log.end, if producer_id == 1 { log.end + 1 } else { 0 });
        let entry = AbortedTxn { producer_id, first_offset, last_offset, last_stable_offset };
        txn_index.extend((!commit).then(|| entry.encode()).into_iter().flatten());
        log.push_batch(&Marker { producer_id, epoch: 0, commit }.encode(0, 1000), 1);
    };
    // The transaction of producer 1 spans all others, so its entry comes last. All keys differ.
    write(&mut log, 1, 0);
    for key in 1..=6_000 {
        let first_offset = log.end;
        write(&mut log, 2, key);
        end(&mut log, 2, first_offset, key % 6 == 0);
    }
    write(&mut log, 1, 9_999);
    end(&mut log, 1, 0, false);
    let path = log.dir.path().join(file_name(0, FileKind::TxnIndex));
    let why = log.compact(&TopicSettings::default()).unwrap_err();
    assert!(why.contains("missing from the segment's .txnindex"), "{why}");
    fs::write(&path, &txn_index).unwrap();
    assert_eq!(log.compact(&TopicSettings::default()), Ok(5_002));
    assert!(fs::read(path).unwrap() == txn_index);
}

#[test]
fn a_log_that_does_not_fit_is_refused_with_a_reason() {
    let mut logs = Vec::new();
    for codec in [Codec::None, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let mut log = Log::new();
        log.push(codec, [1, 1].into_iter(), &vec![0; 9 << 20]);
        logs.push(log);
    }
    let mut log = Log::new();
    log.push(Codec::None, 0..10, b"");
    let aborted = |producer_id| {
        AbortedTxn { producer_id, first_offset: 0, last_offset: 9, last_stable_offset: 0 }.encode()
    };
    let txn_index: Vec<u8> = (0..200_000).flat_map(aborted).collect();
    fs::write(log.dir.path().join(file_name(0, FileKind::TxnIndex)), txn_index).unwrap();
    logs.push(log);
    for log in logs {
        let why = log.compact(&TopicSettings::default()).unwrap_err();
        assert!(
            why.contains("t-0 is not compacted") && why.contains("--compaction-memory"),
            "{why}"
        );
    }
}
