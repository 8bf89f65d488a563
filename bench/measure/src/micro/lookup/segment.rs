//! The segment under test. It is written and searched through the library's log, in this thread and
//! on plain system calls. The reads of each lookup are counted.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use ringlog_engine::format::batch::{self, BASE_TIMESTAMP, Codec, MAX_TIMESTAMP};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::identity::parse_uuid;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::{Pool, Window};
use ringlog_engine::io::syscall::{SyscallIo, SyscallOptions};
use ringlog_engine::io::{Completion, Errno, FileId, Io, Op, Outcome, Tag, Wait};
use ringlog_engine::log::{
    AppendBatches, AppendError, LocalTag, Located, LogConfig, LookupStep, OffsetLookup, OpSink,
    OpenParams, Partition, TimeLookup, TimeMatch, TimeQuery, View, Waiter, create, open,
};
use ringlog_engine::policy::FlushPolicy;
use ringlog_wire::types::{AckLevel, Offset};

/// The time of record 0. Each record is one millisecond later than the one before.
pub const FIRST_TIME_MS: i64 = 1_700_000_000_000;
const TOPIC_ID: &str = "bG9va3VwLWJlbmNobWFyaw";
const POOL_BYTES: usize = 64 << 20;
/// Maximum bytes that the fetch behind an offset lookup would ask for.
const FETCH_BYTES: u32 = 1 << 20;

#[derive(Copy, Clone, Debug)]
pub struct SegmentShape {
    pub segment_bytes: u64,
    pub record_bytes: usize,
    pub batch_bytes: usize,
}

#[derive(Copy, Clone, Debug, Default)]
pub struct ReadCount {
    pub reads: u64,
    pub bytes: u64,
}

/// A log whose first segment is full. That segment is the one under test.
pub struct TestSegment {
    io: SyscallIo,
    pool: Pool,
    log: Partition,
    dir: PathBuf,
    config: LogConfig,
    sink: OpSink,
    done: Vec<Completion>,
    records: i64,
}

fn other(what: impl std::fmt::Display) -> io::Error {
    io::Error::other(what.to_string())
}

impl TestSegment {
    /// Writes the segment and the start of the next one, which seals it. Then reopens the log.
    pub fn write(dir: &Path, shape: SegmentShape, wrote: &dyn Fn(u64)) -> io::Result<Self> {
        let config = LogConfig {
            segment_bytes: shape.segment_bytes,
            flush: FlushPolicy::Os,
            retention_ms: -1,
            segment_ms: i64::MAX,
            ..LogConfig::default()
        };
        let mut io = SyscallIo::new(SyscallOptions::inline()).map_err(other)?;
        let pool = Pool::new(POOL_BYTES);
        let dir = dir.join("lookup-0");
        let id = parse_uuid(TOPIC_ID).ok_or_else(|| other("no topic id"))?;
        create(&mut BlockingFs::new(&mut io, pool.clone()), &dir, id, 0).map_err(other)?;
        let log = opened(&mut io, &pool, &dir, &config, false)?;
        let (sink, done) = (OpSink::new(), Vec::new());
        let mut segment = Self { io, pool, log, dir, config, sink, done, records: 0 };
        segment.fill(shape, wrote)?;
        segment.reopen()?;
        Ok(segment)
    }

    fn fill(&mut self, shape: SegmentShape, wrote: &dyn Fn(u64)) -> io::Result<()> {
        let mut batch = template(shape);
        let count = i64::from(batch::verify(&batch).map_err(other)?.records_count);
        let in_segment = shape.segment_bytes / batch.len() as u64;
        // One batch more than fits. It begins the next segment, which seals the one under test.
        for number in 0..=in_segment as i64 {
            let first = FIRST_TIME_MS + number * count;
            stamp(&mut batch, BASE_TIMESTAMP, first);
            stamp(&mut batch, MAX_TIMESTAMP, first + count - 1);
            batch::reseal(&mut batch).map_err(other)?;
            self.append(&batch)?;
            wrote(batch.len() as u64);
        }
        self.records = in_segment as i64 * count;
        Ok(())
    }

    fn append(&mut self, batch: &[u8]) -> io::Result<()> {
        loop {
            let bytes = self
                .pool
                .copied(batch)
                .ok_or_else(|| other("the buffer pool is too small for a batch"))?;
            let batches = AppendBatches::from_headers(bytes).map_err(other)?;
            let (now, wall) = (self.io.now(), self.io.wall_ms());
            let taken = self.log.append(batches, AckLevel::None, Waiter(0), now, wall);
            self.tick()?;
            match taken {
                Ok(_) => return Ok(()),
                Err(AppendError::Backpressure) => {}
                Err(refusal) => return Err(other(refusal)),
            }
        }
    }

    /// Closes the log cleanly and opens it again, so that nothing of it is in memory.
    pub fn reopen(&mut self) -> io::Result<()> {
        self.log.close(self.io.now());
        while !self.log.is_closed() {
            self.tick()?;
        }
        if !self.log.closed_clean() {
            return Err(other(format!("the log did not close cleanly: {:?}", self.log.state())));
        }
        self.log = opened(&mut self.io, &self.pool, &self.dir, &self.config, true)?;
        Ok(())
    }

    fn tick(&mut self) -> io::Result<()> {
        let now = self.io.now();
        self.log.plan(now, &mut self.sink);
        for (tag, op) in self.sink.drain() {
            let refused = self.io.submit(op, Tag(u64::from(tag.0))).is_err();
            assert!(!refused, "a log has few ops at once");
        }
        self.io.reap(Wait::No, &mut self.done).map_err(other)?;
        for done in self.done.drain(..) {
            let tag = LocalTag(done.tag.0 as u32);
            self.log.on_done(tag, done.op, done.result, now);
        }
        self.log.drain_acks(&mut Vec::new());
        Ok(())
    }

    /// Number of records in the segment under test. Their offsets begin at 0.
    pub fn records(&self) -> i64 {
        self.records
    }

    /// The files of the segment: log, offset index and time index.
    pub fn files(&self) -> io::Result<Vec<File>> {
        let base = self.dir.join("0".repeat(20));
        let open = |kind: &str| File::open(base.with_extension(kind));
        ["log", "index", "timeindex"].into_iter().map(open).collect()
    }

    pub fn log_path(&self) -> PathBuf {
        self.dir.join("0".repeat(20)).with_extension("log")
    }

    /// Finds the bytes at an offset, and checks the answer.
    pub fn by_offset(&mut self, offset: i64) -> io::Result<ReadCount> {
        let at = Offset::new(offset).ok_or_else(|| other("an offset below 0"))?;
        match self.find(OffsetLookup::new(at, FETCH_BYTES, true))? {
            (Located::Range(range), reads) if range.segment == Offset::ZERO => Ok(reads),
            (wrong, _) => Err(other(format!("offset {offset}: {wrong:?}"))),
        }
    }

    /// Finds the first record at or after a time, and checks the answer.
    pub fn by_time(&mut self, time_ms: i64) -> io::Result<ReadCount> {
        match self.find(TimeLookup::new(TimeQuery::AtOrAfter(time_ms), View::Uncommitted))? {
            (Some(found), reads) if found.offset.get() == time_ms - FIRST_TIME_MS => Ok(reads),
            (wrong, _) => Err(other(format!("time {time_ms}: {wrong:?}"))),
        }
    }

    fn find<L: Lookup>(&mut self, mut lookup: L) -> io::Result<(L::Found, ReadCount)> {
        let (mut reads, mut answer) = (ReadCount::default(), None);
        loop {
            let bytes = answer.as_ref().map(Window::bytes);
            match lookup.step(&mut self.log, bytes) {
                LookupStep::Ready(found) => return Ok((found, reads)),
                LookupStep::Read { file, pos, max } => {
                    let into = self.window(max)?;
                    answer = Some(self.read(Op::Read { file, pos, max, into }, &mut reads)?);
                }
                LookupStep::Open { path, how } => {
                    let opened = BlockingFs::new(&mut self.io, self.pool.clone()).open(&path, how);
                    lookup.opened(&mut self.log, opened);
                    answer = None;
                }
                LookupStep::Failed { path, errno } => {
                    return Err(other(format!("{}: {errno}", path.display())));
                }
            }
        }
    }

    fn window(&self, max: u32) -> io::Result<Window> {
        self.pool
            .window(max as usize)
            .ok_or_else(|| other("the buffer pool is too small for a read"))
    }

    fn read(&mut self, op: Op, reads: &mut ReadCount) -> io::Result<Window> {
        match BlockingFs::new(&mut self.io, self.pool.clone()).run(op) {
            Ok((Outcome::Bytes(bytes), Op::Read { into, .. })) => {
                reads.reads += 1;
                reads.bytes += u64::from(bytes);
                Ok(into)
            }
            Ok((outcome, _)) => unreachable!("a read gave {outcome:?}"),
            Err(errno) => Err(other(errno)),
        }
    }
}

/// The common interface of offset and time lookups, for the loop that drives them.
trait Lookup {
    type Found: std::fmt::Debug;
    fn step(&mut self, log: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<Self::Found>;
    fn opened(&mut self, log: &mut Partition, result: Result<FileId, Errno>);
}

impl Lookup for OffsetLookup {
    type Found = Located;

    fn step(&mut self, log: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<Located> {
        OffsetLookup::step(self, log, bytes)
    }

    fn opened(&mut self, log: &mut Partition, result: Result<FileId, Errno>) {
        OffsetLookup::opened(self, log, result);
    }
}

impl Lookup for TimeLookup {
    type Found = Option<TimeMatch>;

    fn step(&mut self, log: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<Self::Found> {
        TimeLookup::step(self, log, bytes)
    }

    fn opened(&mut self, log: &mut Partition, result: Result<FileId, Errno>) {
        TimeLookup::opened(self, log, result);
    }
}

fn opened(
    io: &mut SyscallIo,
    pool: &Pool,
    dir: &Path,
    config: &LogConfig,
    clean: bool,
) -> io::Result<Partition> {
    let params = OpenParams { clean, ..OpenParams::unknown(config.clone()) };
    let mut blocking = BlockingFs::new(io, pool.clone());
    open(&mut blocking, dir, &params, pool).map(|(log, _)| log).map_err(other)
}

/// A batch with as many records as fit, whose times are one millisecond apart.
fn template(shape: SegmentShape) -> Vec<u8> {
    let value: Vec<u8> = (0..shape.record_bytes).map(|at| (at * 131 + 17) as u8).collect();
    let mut builder = BatchBuilder::new();
    let more = BatchBuilder::record_len_max(None, Some(&value), &[]);
    while builder.is_empty() || builder.plain_len() + more <= shape.batch_bytes {
        let time = FIRST_TIME_MS + i64::from(builder.records_count());
        builder.append(None, Some(&value), &[], time);
    }
    builder.finish(Codec::None, None).expect("not compressed").to_vec()
}

fn stamp(batch: &mut [u8], at: usize, time_ms: i64) {
    batch[at..at + 8].copy_from_slice(&time_ms.to_be_bytes());
}
