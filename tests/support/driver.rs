//! A minimal event loop that drives one log on the simulated machine, through its public API.

use std::path::{Path, PathBuf};

use ringlog_engine::format::batch::TimestampType::CreateTime;
use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::codec::{Workspace, decompress};
use ringlog_engine::format::record::records;
use ringlog_engine::format::txn_index::AbortedTxn;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::{DIRECT_BLOCK, Pool};
use ringlog_engine::io::sim::{SimIo, World};
use ringlog_engine::io::{Completion, Errno, FileId, Io, Op, Outcome, Tag, Wait};
use ringlog_engine::log::datadir::{Checkpoint, DataDir};
use ringlog_engine::log::{
    AbortedList, AbortedLookup, AppendBatches, AppendError, CommittedLookup, FileRange, LocalTag,
    Located, LogAck, LogConfig, LookupStep, LostIndex, Marker, OffsetLookup, OpSink, OpenError,
    OpenParams, OpenReport, Partition, PartitionState, Staged, TimeLookup, TimeMatch, TimeQuery,
    View, Waiter, create, open,
};
use ringlog_wire::types::{AckLevel, Micros, Offset, WallMs};
use uuid::Uuid;

pub const DATA: &str = "/data";
pub const TOPIC: &str = "t";
const READ_TAG: Tag = Tag(1 << 40);

pub fn offset(raw: i64) -> Offset {
    Offset::new(raw).unwrap()
}

/// One batch with these values, as a producer sends it. Each record is a millisecond later than the
/// one before.
pub fn batch(values: &[&[u8]], codec: Codec, timestamp: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    for (i, value) in values.iter().enumerate() {
        builder.append(None, Some(value), &[], timestamp + i as i64);
    }
    builder.finish(codec, None).unwrap().to_vec()
}

/// One batch of an idempotent producer.
pub fn sequenced(id: i64, epoch: i16, sequence: i32, values: &[&[u8]], timestamp: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.producer(id, epoch, sequence);
    for value in values {
        builder.append(None, Some(value), &[], timestamp);
    }
    builder.finish(Codec::None, None).unwrap().to_vec()
}

/// The simulated machine crashed before the awaited event.
#[derive(Debug, PartialEq, Eq)]
pub struct Stopped;

pub struct Driver {
    pub world: World,
    pub io: SimIo,
    pub pool: Pool,
    pub log: Partition,
    pub report: OpenReport,
    pub acks: Vec<LogAck>,
    sink: OpSink,
    done: Vec<Completion>,
    next_waiter: u64,
}

pub fn log_dir() -> PathBuf {
    DataDir::new(DATA).log_dir(TOPIC, 0)
}

pub fn create_topic(world: &World, io: &mut SimIo) -> bool {
    let mut fs = BlockingFs::new(io, Pool::new(8 << 20));
    let created = create(&mut fs, &log_dir(), Uuid::from_u128(7), 0);
    assert!(created.is_ok() || world.stopped(), "{created:?}");
    created.is_ok()
}

/// A simulated machine with an empty data directory.
pub fn world(seed: u64) -> World {
    let world = World::new(seed);
    world.make_dir_durably(DATA);
    world
}

impl Driver {
    /// Creates an empty log and opens it.
    pub fn fresh(world: &World, config: LogConfig) -> Driver {
        let mut io = world.engine();
        assert!(create_topic(world, &mut io));
        Driver::open_with(world, io, params(config)).unwrap()
    }

    /// Starts a process on the files that are there, in the order in which a server does: clean
    /// marker, checkpoints, log.
    pub fn start(world: &World, config: LogConfig) -> Result<Driver, OpenError> {
        Driver::start_within(world, config, None)
    }

    /// As `start`, with the largest number of unflushed bytes that the server had recorded.
    /// Recovery needs it to tell a torn tail from damage.
    pub fn start_within(
        world: &World,
        config: LogConfig,
        unflushed_max: Option<u64>,
    ) -> Result<Driver, OpenError> {
        let mut io = world.engine();
        let data = DataDir::new(DATA);
        let params = {
            let mut fs = BlockingFs::new(&mut io, Pool::new(8 << 20));
            let stop = |error| OpenError::Io { what: "starting", path: DATA.into(), errno: error };
            let clean = data.take_clean_marker(&mut fs).map_err(|_| stop(Errno::EIO))?;
            let read = |fs: &mut BlockingFs<'_, SimIo>, which| {
                data.read_checkpoint(fs, which).map_err(|_| stop(Errno::EIO))
            };
            let points = read(&mut fs, Checkpoint::RecoveryPoint)?;
            let starts = read(&mut fs, Checkpoint::LogStart)?;
            let key = (TOPIC.to_string(), 0);
            OpenParams {
                clean,
                recovery_point: points.get(&key).copied(),
                log_start: starts.get(&key).copied(),
                unflushed_max,
                ..params(config)
            }
        };
        Driver::open_with(world, io, params)
    }

    pub fn open_with(
        world: &World,
        mut io: SimIo,
        params: OpenParams,
    ) -> Result<Driver, OpenError> {
        let pool = Pool::new(64 << 20);
        let mut fs = BlockingFs::new(&mut io, pool.clone());
        let (log, report) = open(&mut fs, &log_dir(), &params, &pool)?;
        Ok(Driver {
            world: world.clone(),
            io,
            pool,
            log,
            report,
            acks: Vec::new(),
            sink: OpSink::new(),
            done: Vec::new(),
            next_waiter: 0,
        })
    }

    /// Stages whole, adjacent batches, as they arrive from a producer.
    pub fn append(
        &mut self,
        bytes: &[u8],
        level: AckLevel,
    ) -> Result<(Waiter, Staged), AppendError> {
        let batches = AppendBatches::from_headers(self.pool.copied(bytes).unwrap()).unwrap();
        let waiter = self.waiter();
        let (now, wall) = (self.io.now(), self.io.wall_ms());
        self.log.append(batches, level, waiter, now, wall).map(|staged| (waiter, staged))
    }

    pub fn append_marker(&mut self, marker: Marker) -> Result<(Waiter, Staged), AppendError> {
        let (waiter, now, wall) = (self.waiter(), self.io.now(), self.io.wall_ms());
        self.log.append_marker(marker, CreateTime, waiter, now, wall).map(|staged| (waiter, staged))
    }

    pub fn flush(&mut self) -> Waiter {
        let waiter = self.waiter();
        self.log.flush(waiter, self.io.now());
        waiter
    }

    /// Asks for a flush with a waiter that counts no records.
    pub fn flush_counted(&mut self) -> Waiter {
        self.next_waiter += 1;
        let waiter = Waiter(self.next_waiter << 16);
        self.log.flush(waiter, self.io.now());
        waiter
    }

    /// As `append`, with a waiter that carries `flags` in its low bits.
    pub fn append_flagged(
        &mut self,
        bytes: &[u8],
        level: AckLevel,
        flags: u64,
    ) -> Result<Staged, AppendError> {
        let batches = AppendBatches::from_headers(self.pool.copied(bytes).unwrap()).unwrap();
        self.next_waiter += 1;
        let waiter = Waiter(self.next_waiter << 16 | flags);
        let (now, wall) = (self.io.now(), self.io.wall_ms());
        self.log.append(batches, level, waiter, now, wall)
    }

    pub fn waiter(&mut self) -> Waiter {
        self.next_waiter += 1;
        Waiter(self.next_waiter)
    }

    /// Submits the operations that the log has planned.
    pub fn submit(&mut self) {
        let now = self.io.now();
        if self.log.has_work() || self.log.next_deadline() <= now {
            self.log.plan(now, &mut self.sink);
        }
        for (tag, op) in self.sink.drain() {
            self.io.submit(op, Tag(u64::from(tag.0))).expect("room in the queue");
        }
    }

    /// Runs one iteration: submits, waits, and delivers completions. Fails after a simulated crash.
    pub fn tick(&mut self) -> Result<(), Stopped> {
        self.submit();
        let wait = match (self.log.has_work(), self.log.next_deadline()) {
            (true, _) => Wait::No,
            (false, Micros::NEVER) if self.io.in_flight() == 0 => Wait::No,
            (false, Micros::NEVER) => Wait::Forever,
            (false, at) => Wait::Until(at),
        };
        self.reap(wait)
    }

    /// Runs one iteration without waiting.
    pub fn poll(&mut self) -> Result<(), Stopped> {
        self.submit();
        self.reap(Wait::No)
    }

    /// Appends, and retries while disk space, memory or file descriptors are exhausted.
    pub fn append_retrying(&mut self, bytes: &[u8], level: AckLevel) -> LogAck {
        for _ in 0..20 {
            match self.append(bytes, level) {
                Ok((waiter, _)) => {
                    self.tick_until(|d| d.ack_of(waiter).is_some()).unwrap();
                    return self.ack_of(waiter).unwrap();
                }
                Err(AppendError::NoSpace | AppendError::NoDescriptors | AppendError::NoMemory) => {
                    self.world.advance(Micros(500_000));
                    self.settle().unwrap();
                }
                Err(other) => panic!("{other}"),
            }
        }
        panic!("appends never went on by themselves");
    }

    fn reap(&mut self, wait: Wait) -> Result<(), Stopped> {
        let reaped = self.io.reap(wait, &mut self.done);
        let now = self.io.now();
        for done in self.done.drain(..) {
            let tag =
                LocalTag(u32::try_from(done.tag.0).expect("only the log's ops are in flight"));
            self.log.on_done(tag, done.op, done.result, now);
        }
        self.log.drain_acks(&mut self.acks);
        match reaped.is_err() || self.world.stopped() {
            true => Err(Stopped),
            false => Ok(()),
        }
    }

    /// Runs until the log has no I/O in flight and is idle until its next deadline.
    pub fn settle(&mut self) -> Result<(), Stopped> {
        for _ in 0..100_000 {
            self.tick()?;
            if !self.log.has_work() && self.io.in_flight() == 0 {
                return Ok(());
            }
        }
        panic!("the log never came to rest");
    }

    /// As `settle`, but time passes only while an operation is in flight, so no deadline is reached
    /// by waiting.
    pub fn rest(&mut self) -> Result<(), Stopped> {
        for _ in 0..100_000 {
            self.submit();
            let busy = self.log.has_work();
            let is_over = !busy && self.io.in_flight() == 0;
            self.reap(if busy || is_over { Wait::No } else { Wait::Forever })?;
            if is_over {
                return Ok(());
            }
        }
        panic!("the log never came to rest");
    }

    pub fn tick_until(&mut self, mut met: impl FnMut(&Driver) -> bool) -> Result<(), Stopped> {
        for _ in 0..100_000 {
            if met(self) {
                return Ok(());
            }
            self.tick()?;
        }
        panic!("what was waited for never came");
    }

    pub fn ack_of(&self, waiter: Waiter) -> Option<LogAck> {
        self.acks.iter().find(|ack| ack.waiter == waiter).copied()
    }

    pub fn append_acked(&mut self, bytes: &[u8], level: AckLevel) -> Result<LogAck, Stopped> {
        let (waiter, _) = self.append(bytes, level).expect("accepted");
        self.tick_until(|d| d.ack_of(waiter).is_some())?;
        Ok(self.ack_of(waiter).unwrap())
    }

    /// Shuts down cleanly: closes the log, writes the checkpoints, then the clean-shutdown marker.
    pub fn stop(mut self) -> Result<(), Stopped> {
        self.log.close(self.io.now());
        self.tick_until(|d| d.log.is_closed())?;
        if matches!(self.log.state(), PartitionState::Poisoned { .. }) {
            return Err(Stopped); // a log that failed never gets a clean marker
        }
        assert!(self.log.closed_clean(), "{:?}", self.log);
        self.checkpoint()?;
        let mut fs = BlockingFs::new(&mut self.io, self.pool.clone());
        DataDir::new(DATA).write_clean_marker(&mut fs).map_err(|_| Stopped)
    }

    /// Checkpoints the recovery point and the log start, as a server does periodically.
    pub fn checkpoint(&mut self) -> Result<(), Stopped> {
        let key = (TOPIC.to_string(), 0);
        let points = [(key.clone(), self.log.recovery_point())].into();
        let start = self.log.log_start();
        // As on a server, the log start is written only where the segment files alone do not show
        // it.
        let starts = match start > self.log.first_base() {
            true => [(key, start)].into(),
            false => Default::default(),
        };
        let data = DataDir::new(DATA);
        let mut fs = BlockingFs::new(&mut self.io, self.pool.clone());
        let written = data
            .replace_checkpoint(&mut fs, Checkpoint::RecoveryPoint, &points)
            .and_then(|()| data.replace_checkpoint(&mut fs, Checkpoint::LogStart, &starts));
        let foreign = std::mem::take(&mut fs.foreign);
        let now = self.io.now();
        for done in foreign {
            let tag = LocalTag(u32::try_from(done.tag.0).expect("the log's"));
            self.log.on_done(tag, done.op, done.result, now);
        }
        written.map_err(|_| Stopped)
    }

    /// Writes the log start to its checkpoint if a request waits for that, as a server does.
    pub fn save_start(&mut self) -> Result<(), Stopped> {
        let start = self.log.start_to_save(self.io.now());
        self.log.drain_acks(&mut self.acks);
        let Some(start) = start else { return Ok(()) };
        let starts = [((TOPIC.to_string(), 0), start)].into();
        let data = DataDir::new(DATA);
        let mut fs = BlockingFs::new(&mut self.io, self.pool.clone());
        let written = data.replace_checkpoint(&mut fs, Checkpoint::LogStart, &starts);
        let foreign = std::mem::take(&mut fs.foreign);
        let now = self.io.now();
        for done in foreign {
            let tag = LocalTag(u32::try_from(done.tag.0).expect("the log's"));
            self.log.on_done(tag, done.op, done.result, now);
        }
        written.map_err(|_| Stopped)?;
        self.log.start_saved(Some(start), now);
        self.log.drain_acks(&mut self.acks);
        Ok(())
    }

    /// Runs one operation that a lookup asked for. Completions of the log's own operations are
    /// handled meanwhile.
    fn run(&mut self, op: Op) -> Result<(Op, Result<Outcome, Errno>), Stopped> {
        self.io.submit(op, READ_TAG).expect("room in the queue");
        for _ in 0..100_000 {
            let reaped = self.io.reap(Wait::Forever, &mut self.done);
            let now = self.io.now();
            let mut mine = None;
            for done in self.done.drain(..) {
                match done.tag {
                    READ_TAG => mine = Some((done.op, done.result)),
                    Tag(tag) => self.log.on_done(LocalTag(tag as u32), done.op, done.result, now),
                }
            }
            if let Some(mine) = mine {
                return Ok(mine);
            }
            if reaped.is_err() || self.world.stopped() {
                return Err(Stopped);
            }
        }
        panic!("an op never came back");
    }

    pub fn read(&mut self, file: FileId, pos: u64, max: u32) -> Result<Vec<u8>, Stopped> {
        let into = self.pool.window(max as usize).unwrap();
        let (op, result) = self.run(Op::Read { file, pos, max, into })?;
        let Op::Read { into, .. } = op else { unreachable!() };
        match result {
            Ok(_) => Ok(into.bytes().to_vec()),
            Err(errno) if errno.is_transient() => self.read(file, pos, max),
            Err(errno) => panic!("read failed: {errno}"),
        }
    }

    fn open_file(
        &mut self,
        path: &Path,
        how: ringlog_engine::io::op::OpenHow,
    ) -> Result<Result<FileId, Errno>, Stopped> {
        let (_, result) = self.run(Op::Open { path: path.to_path_buf(), how })?;
        Ok(result.map(|outcome| match outcome {
            Outcome::File(file) => file,
            other => unreachable!("{other:?}"),
        }))
    }

    pub fn locate(&mut self, at: Offset, bytes_max: u32) -> Result<Located, Stopped> {
        self.locate_in(View::Uncommitted, at, bytes_max)
    }

    pub fn locate_in(
        &mut self,
        view: View,
        at: Offset,
        bytes_max: u32,
    ) -> Result<Located, Stopped> {
        let mut lookup = OffsetLookup::new(at, bytes_max, true).with_view(view);
        let mut bytes: Option<Vec<u8>> = None;
        loop {
            match lookup.step(&mut self.log, bytes.take().as_deref()) {
                LookupStep::Ready(located) => return Ok(located),
                LookupStep::Read { file, pos, max } => bytes = Some(self.read(file, pos, max)?),
                LookupStep::Open { path, how } => {
                    let result = self.open_file(&path, how)?;
                    lookup.opened(&mut self.log, result);
                }
                LookupStep::Failed { path, errno } => {
                    assert!(self.inspect()?, "{}: {errno}", path.display());
                    lookup = OffsetLookup::new(at, bytes_max, true).with_view(view);
                }
            }
        }
    }

    /// Inspects the suspect bytes, as the server does. Returns true if there were any.
    pub fn inspect(&mut self) -> Result<bool, Stopped> {
        let mut has_inspected = false;
        // An active segment is rolled and flushed first.
        for _ in 0..2 {
            while let Some(inspection) = self.log.next_inspection(self.io.wall_ms()) {
                let (base, mut io) = (inspection.base, self.world.engine());
                let found = inspection.run(&mut BlockingFs::new(&mut io, Pool::new(4 << 20)));
                self.log.inspected(base, found);
                has_inspected = true;
            }
            self.rest()?;
        }
        Ok(has_inspected)
    }

    pub fn by_time(&mut self, when: TimeQuery) -> Result<Option<(Offset, WallMs)>, Stopped> {
        let found = self.timed(when, View::Uncommitted)?;
        Ok(found.map(|found| (found.offset, found.timestamp)))
    }

    pub fn timed(&mut self, when: TimeQuery, view: View) -> Result<Option<TimeMatch>, Stopped> {
        let mut lookup = TimeLookup::new(when, view);
        let mut bytes: Option<Vec<u8>> = None;
        loop {
            match lookup.step(&mut self.log, bytes.take().as_deref()) {
                LookupStep::Ready(found) => return Ok(found),
                LookupStep::Read { file, pos, max } => bytes = Some(self.read(file, pos, max)?),
                LookupStep::Open { path, how } => {
                    let result = self.open_file(&path, how)?;
                    lookup.opened(&mut self.log, result);
                }
                LookupStep::Failed { path, errno } => {
                    assert!(self.inspect()?, "{}: {errno}", path.display());
                    lookup = TimeLookup::new(when, view);
                }
            }
        }
    }

    /// Returns the aborted transactions that end at or after `from`.
    pub fn aborted(&mut self, from: Offset) -> Result<Result<AbortedList, LostIndex>, Stopped> {
        self.finish_aborted(AbortedLookup::new(from))
    }

    pub fn finish_aborted(
        &mut self,
        mut lookup: AbortedLookup,
    ) -> Result<Result<AbortedList, LostIndex>, Stopped> {
        let mut bytes: Option<Vec<u8>> = None;
        loop {
            match lookup.step(&mut self.log, bytes.take().as_deref()) {
                LookupStep::Ready(found) => return Ok(found),
                LookupStep::Read { file, pos, max } => bytes = Some(self.read(file, pos, max)?),
                LookupStep::Open { path, .. } => {
                    let result = self.open_to_read(&path)?;
                    lookup.opened(&mut self.log, result);
                }
                LookupStep::Failed { path, errno } => panic!("{}: {errno}", path.display()),
            }
        }
    }

    pub fn open_to_read(&mut self, path: &Path) -> Result<Result<FileId, Errno>, Stopped> {
        self.open_file(path, ringlog_engine::io::op::OpenHow::default())
    }

    /// The bytes that a consumer gets at an offset. Empty at the end of the log.
    pub fn fetch(&mut self, at: Offset, bytes_max: u32) -> Result<Vec<u8>, Stopped> {
        let located = self.locate(at, bytes_max)?;
        self.read_located(located)
    }

    /// As `fetch` for a `read_committed` consumer, with the aborted transactions.
    pub fn fetch_committed(
        &mut self,
        at: Offset,
        bytes_max: u32,
    ) -> Result<(Vec<u8>, Vec<AbortedTxn>), Stopped> {
        let mut lookup = CommittedLookup::new(at, bytes_max, true);
        let mut bytes: Option<Vec<u8>> = None;
        loop {
            match lookup.step(&mut self.log, bytes.take().as_deref()) {
                LookupStep::Ready(located) => {
                    return Ok((self.read_located(located.unwrap())?, lookup.aborted().to_vec()));
                }
                LookupStep::Read { file, pos, max } => bytes = Some(self.read(file, pos, max)?),
                LookupStep::Open { path, how } => {
                    let result = self.open_file(&path, how)?;
                    lookup.opened(&mut self.log, result);
                }
                LookupStep::Failed { path, errno } => panic!("{}: {errno}", path.display()),
            }
        }
    }

    fn read_located(&mut self, located: Located) -> Result<Vec<u8>, Stopped> {
        let Located::Range(range) = located else { return Ok(Vec::new()) };
        if range.file.is_direct() {
            return self.fetch_direct(&range);
        }
        let mut bytes = Vec::new();
        while (bytes.len() as u64) < range.len {
            let left = range.len - bytes.len() as u64;
            let more = self.read(range.file.id(), range.pos + bytes.len() as u64, left as u32)?;
            assert!(!more.is_empty(), "a range ends early");
            bytes.extend(more);
        }
        Ok(bytes)
    }

    /// Reads a range of the file in whole blocks, as O_DIRECT needs. Where memory has the range
    /// too, both must be equal.
    fn fetch_direct(&mut self, range: &FileRange) -> Result<Vec<u8>, Stopped> {
        let block = DIRECT_BLOCK as u64;
        let from = range.pos / block * block;
        let end = range.pos + range.len;
        let (mut at, mut bytes) = (from, Vec::new());
        while at < end {
            let max = (end - at).next_multiple_of(block) as u32;
            let more = self.read(range.file.id(), at, max)?;
            assert!(!more.is_empty(), "a range ends early");
            at = (at + more.len() as u64).min(end);
            bytes.extend(more);
            if at < end {
                at = at / block * block;
                bytes.truncate((at - from) as usize);
            }
        }
        let found = &bytes[(range.pos - from) as usize..(end - from) as usize];
        if let Some(kept) = self.log.in_memory(range) {
            assert_eq!(kept.iter().map(|one| &one[..]).collect::<Vec<_>>().concat(), found);
        }
        Ok(found.to_vec())
    }

    /// All records that a consumer reads from `from` on, as offsets and values.
    pub fn consume(
        &mut self,
        from: Offset,
        bytes_max: u32,
    ) -> Result<Vec<(i64, Vec<u8>)>, Stopped> {
        let mut got: Vec<(i64, Vec<u8>)> = Vec::new();
        let mut at = from;
        while at < self.log.high_watermark() {
            let bytes = self.fetch(at, bytes_max)?;
            let mut next = None;
            for found in scan(&bytes) {
                assert!(found.crc_ok(), "a batch that is not sound was served");
                let mut plain = Vec::new();
                let codec = found.header.codec().unwrap();
                let mut workspace = Workspace::new();
                decompress(codec, found.payload(), 1 << 20, &mut workspace, &mut plain).unwrap();
                for record in records(&plain, &found.header) {
                    let record = record.unwrap();
                    if record.offset >= at.get() {
                        got.push((record.offset, record.value.unwrap().to_vec()));
                    }
                }
                next = Some(offset(found.header.next_offset()));
            }
            at = next.expect("the first batch is whole");
        }
        Ok(got)
    }
}

pub fn params(config: LogConfig) -> OpenParams {
    OpenParams::unknown(config)
}
