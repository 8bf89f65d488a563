//! The record accumulator: a bounded buffer with one open batch per partition, and closed batches
//! that wait to be sent.
//!
//! A batch closes when it is full or flushed. With a linger time, it also closes when that expires.
//! Without one, it closes when its partition has nothing in flight, or when an ack finds it half
//! full. (Closing it on every ack would make batches ever smaller, because acks come in bursts.)

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant, SystemTime};

use super::bulk::LoadedBatch;
use super::config::ProducerConfig;
use super::delivery::{BatchAck, BatchResult, Delivery, UnreportedError};
use super::partitioner::StickyPartitioner;
use crate::error::{Error, ErrorKind, Result};
use crate::record::{AsRecord, Record, to_ms};
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::protocol::metadata::PartitionMeta;

/// Longer records would overflow a batch's length fields.
const RECORD_BYTES_MAX: usize = 1 << 30;

pub(super) struct QueuedBatch {
    pub(super) builder: BatchBuilder,
    /// A batch that fails over is already encoded, and `builder` is empty.
    pub(super) encoded: Option<Vec<u8>>,
    pub(super) receipt: Receipt,
    /// The default timestamp of its next records; 0 makes the next one read the clock.
    timestamp: i64,
}

/// The state that completes a batch once its response arrives.
pub(super) struct Receipt {
    pub(super) partition: u32,
    pub(super) summary: LoadedBatch,
    /// Bytes counted against the buffer's limit.
    charge: usize,
    outcome: Arc<BatchResult>,
}

#[derive(Default)]
struct PartitionQueue {
    open: Option<QueuedBatch>,
    closed: VecDeque<QueuedBatch>,
    in_flight: usize,
    /// The partition is in `State::due`.
    is_due: bool,
}

/// A queued record.
pub struct Added {
    pub delivery: Delivery,
    /// The blocking producer should poll for acks. This holds for exponentially spaced records of
    /// a batch: soon enough for a few records, and cheap for many.
    pub should_poll: bool,
    pub has_woken_task: bool,
}

/// The reason why [`Accumulator::add_all`] returned.
pub enum Pushed<R> {
    All,
    BatchClosed,
    /// This record has to wait for buffer space or for metadata.
    Blocked(R),
}

/// The state of a metadata request for an unknown partition, which may have just been added.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Lookup {
    None,
    Wanted,
    /// The topic has no new partitions, or the request failed.
    Failed,
}

struct State {
    topic: String,
    batch_bytes: usize,
    batch_bytes_max: usize,
    buffer_bytes: usize,
    linger: Option<Duration>,
    partitioner: StickyPartitioner,
    parts: Vec<PartitionQueue>,
    lookup: Lookup,
    /// Partitions that may have a batch ready.
    due: VecDeque<u32>,
    /// The task has new work and needs a wake-up.
    has_work: bool,
    /// Bytes of all incomplete batches.
    bytes: usize,
    /// Number of records queued so far. A batch is identified by the number of its first record.
    records: u64,
    incomplete: BTreeSet<u64>,
    /// The partition and linger deadline of each open batch, oldest first.
    lingering: BTreeMap<u64, (usize, Instant)>,
    /// Number of batches in all `closed` queues.
    closed: usize,
    /// The task has written every closed batch to a socket.
    is_drained: bool,
    /// The current drain need not read acks, unless it has to wait for one.
    skips_acks: bool,
    unreported: UnreportedError,
    spare: Vec<BatchBuilder>,
    producers: usize,
    /// Number of flushes in progress. During a flush no batch waits for more records.
    flushes: usize,
    /// A fatal error, returned for all later records.
    failed: Option<Error>,
    task: Option<Waker>,
    waiting: Vec<Waker>,
}

/// The buffer that a producer's clones share with its task.
pub struct Accumulator(Mutex<State>);

impl Accumulator {
    pub(super) fn new(
        topic: &str,
        owners: &[PartitionMeta],
        config: &ProducerConfig,
        batch_bytes_max: usize,
    ) -> Arc<Accumulator> {
        let online = match &config.bulk {
            Some(load) => load.partitions.clone(),
            None => owners.iter().filter(|one| one.error == 0).map(|one| one.index).collect(),
        };
        let count = u32::try_from(owners.len()).unwrap_or(u32::MAX);
        Arc::new(Accumulator(Mutex::new(State {
            topic: topic.to_owned(),
            batch_bytes: config.batch_bytes.min(batch_bytes_max),
            batch_bytes_max,
            buffer_bytes: config.buffer_bytes,
            linger: config.linger,
            partitioner: StickyPartitioner::new(config.partitioner.clone(), count, online),
            parts: owners.iter().map(|_| PartitionQueue::default()).collect(),
            lookup: Lookup::None,
            due: VecDeque::new(),
            has_work: false,
            bytes: 0,
            records: 0,
            incomplete: BTreeSet::new(),
            lingering: BTreeMap::new(),
            closed: 0,
            is_drained: false,
            skips_acks: false,
            unreported: UnreportedError::default(),
            spare: Vec::new(),
            producers: 1,
            flushes: 0,
            failed: None,
            task: None,
            waiting: Vec::new(),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Copies a record into a batch. Pending while the buffer is full or metadata is awaited.
    pub fn poll_add(&self, record: &Record<'_>, cx: &mut Context<'_>) -> Poll<Result<Added>> {
        let mut state = self.lock();
        let Some(added) = state.add(record)? else {
            listen(&mut state.waiting, cx.waker());
            wake_task(state);
            return Poll::Pending;
        };
        Poll::Ready(Ok(Added { has_woken_task: wake_task(state), ..added }))
    }

    /// Like [`Self::poll_add`], but returns `None` instead of registering a waker.
    pub fn try_add(&self, record: &Record<'_>) -> Result<Option<Added>> {
        let mut state = self.lock();
        Ok(state.add(record)?.map(|added| Added { has_woken_task: wake_task(state), ..added }))
    }

    /// Adds records under a single lock until a batch closes. It does not wake the task.
    pub fn add_all<R: AsRecord>(&self, records: &mut impl Iterator<Item = R>) -> Result<Pushed<R>> {
        let mut state = self.lock();
        for record in records {
            if !state.add_untracked(&record.as_record())? {
                return Ok(Pushed::Blocked(record));
            }
            if state.closed > 0 {
                return Ok(Pushed::BatchClosed);
            }
        }
        Ok(Pushed::All)
    }

    /// Starts to wait for all current batches.
    pub fn begin_flush(&self) -> PendingFlush<'_> {
        let mut state = self.lock();
        state.flushes += 1;
        let end = state.records;
        (0..state.parts.len()).for_each(|part| state.make_due(part));
        wake_task(state);
        PendingFlush { buffer: self, end }
    }

    /// Counts a clone of the producer.
    #[cfg(feature = "tokio")]
    pub fn join(&self) {
        self.lock().producers += 1;
    }

    /// Counts a dropped producer. After the last one, the task sends the rest and ends.
    pub fn leave(&self) {
        let mut state = self.lock();
        state.producers -= 1;
        (0..state.parts.len()).for_each(|part| state.make_due(part));
        state.has_work = true;
        wake_task(state);
    }

    pub fn batch_bytes_max(&self) -> usize {
        self.lock().batch_bytes_max
    }

    pub fn linger_deadline(&self) -> Option<Instant> {
        self.lock().lingering.first_key_value().map(|(_, (_, deadline))| *deadline)
    }

    /// Starts a wait for [`Self::poll_drained`].
    pub fn begin_drain(&self, skips_acks: bool) {
        let mut state = self.lock();
        (state.is_drained, state.skips_acks) = (false, skips_acks);
    }

    /// Ends a drain that skips acks if every batch is written. Returns true if it did.
    pub(super) fn end_drain_early(&self, is_written: bool) -> bool {
        let mut state = self.lock();
        let skips_acks = std::mem::take(&mut state.skips_acks) && state.failed.is_none();
        state.is_drained = skips_acks && is_written && state.closed == 0;
        state.is_drained
    }

    /// Records whether the task has written all batches that it has taken.
    pub(super) fn set_drained(&self, is_written: bool) {
        let mut state = self.lock();
        state.is_drained = is_written && state.closed == 0;
    }

    /// Ready once no batch waits for a socket. It registers no waker: the caller polls the task.
    pub fn poll_drained(&self) -> Poll<Result<()>> {
        let state = self.lock();
        match &state.failed {
            Some(error) => Poll::Ready(Err(error.clone())),
            None if state.is_drained => Poll::Ready(Ok(())),
            None => Poll::Pending,
        }
    }

    /// Closes the batches whose linger time has expired. Returns the time left for the next one.
    pub(super) fn close_expired(&self, cx: &Context<'_>) -> Option<Duration> {
        let mut state = self.lock();
        state.task = Some(cx.waker().clone());
        let now = Instant::now();
        loop {
            let (part, deadline) = *state.lingering.first_key_value()?.1;
            if deadline > now {
                return Some(deadline - now);
            }
            state.close(part);
        }
    }

    /// Takes the next ready batch of a partition for which `can_send` holds.
    pub(super) fn next(
        &self,
        cx: &Context<'_>,
        can_send: impl FnMut(u32) -> bool,
    ) -> Option<QueuedBatch> {
        let mut state = self.lock();
        state.task = Some(cx.waker().clone());
        state.next(can_send)
    }

    /// True if all producers are dropped and every batch is complete.
    pub(super) fn is_over(&self) -> bool {
        let state = self.lock();
        state.producers == 0 && state.incomplete.is_empty()
    }

    pub(super) fn has_failed(&self) -> bool {
        self.lock().failed.is_some()
    }

    pub(super) fn partitioner<T>(&self, access: impl FnOnce(&mut StickyPartitioner) -> T) -> T {
        access(&mut self.lock().partitioner)
    }

    /// Completes a batch from [`Self::next`]. Returns the number of the first incomplete record.
    pub(super) fn complete(&self, receipt: &Receipt, result: Result<BatchAck>) -> u64 {
        receipt.outcome.finish(result);
        let mut state = self.lock();
        let part = receipt.partition as usize;
        state.parts[part].in_flight -= 1;
        state.make_due(part);
        state.release(receipt);
        let first_incomplete = state.first_incomplete();
        wake_waiters(state);
        first_incomplete
    }

    /// Moves a rejected batch, and all queued ones of its partition, to other partitions.
    pub(super) fn requeue(&self, receipt: Receipt, encoded: Vec<u8>) {
        let mut state = self.lock();
        let from = receipt.partition as usize;
        state.parts[from].in_flight -= 1;
        state.close(from);
        let mut moved = std::mem::take(&mut state.parts[from].closed);
        let (builder, encoded) = (BatchBuilder::new(), Some(encoded));
        moved.push_front(QueuedBatch { builder, encoded, receipt, timestamp: 0 });
        state.closed += 1;
        let to = state.partitioner.current();
        moved.iter_mut().for_each(|batch| batch.receipt.partition = to);
        state.parts[to as usize].closed.append(&mut moved);
        state.make_due(to as usize);
    }

    /// True if a record waits for [`Self::add_partitions`].
    pub(super) fn wants_metadata(&self) -> bool {
        self.lock().lookup == Lookup::Wanted
    }

    /// `added` holds the new partitions from a metadata response, in index order.
    pub(super) fn add_partitions(&self, added: &[PartitionMeta]) {
        let mut state = self.lock();
        for owner in added {
            state.parts.push(PartitionQueue::default());
            state.partitioner.add_partition(owner.error == 0);
        }
        let has_failed = state.lookup == Lookup::Wanted && added.is_empty();
        state.lookup = if has_failed { Lookup::Failed } else { Lookup::None };
        wake_waiters(state);
    }

    pub(super) fn recycle(&self, builder: BatchBuilder) {
        self.lock().spare.push(builder);
    }

    /// Fails the unsent batches that start at record `first` or later. If `is_fatal`, all future
    /// records fail too.
    pub(super) fn fail_from(&self, first: u64, error: &Error, is_fatal: bool) {
        let mut state = self.lock();
        if is_fatal {
            state.failed = Some(error.clone());
        }
        let mut failed = VecDeque::new();
        for part in 0..state.parts.len() {
            state.close(part);
            let queue = &mut state.parts[part].closed;
            let (mut later, earlier) =
                queue.drain(..).partition(|batch| batch.receipt.summary.first >= first);
            *queue = earlier;
            failed.append(&mut later);
        }
        state.closed -= failed.len();
        drop(state);
        failed.iter().for_each(|batch| batch.receipt.outcome.finish(Err(error.clone())));
        let mut state = self.lock();
        failed.iter().for_each(|batch| state.release(&batch.receipt));
        wake_waiters(state);
    }
}

/// A wait for the completion of all records before `end`.
pub struct PendingFlush<'a> {
    buffer: &'a Accumulator,
    end: u64,
}

impl PendingFlush<'_> {
    /// Ready when the records are complete, with the first error that no caller has seen.
    pub fn poll(&self, cx: &mut Context<'_>) -> Poll<Result<()>> {
        let mut state = self.buffer.lock();
        if state.first_incomplete() < self.end {
            listen(&mut state.waiting, cx.waker());
            return Poll::Pending;
        }
        let unreported = state.unreported.lock().unwrap_or_else(PoisonError::into_inner).take();
        Poll::Ready(unreported.map_or(Ok(()), Err))
    }
}

impl Drop for PendingFlush<'_> {
    fn drop(&mut self) {
        self.buffer.lock().flushes -= 1;
    }
}

/// Unlocks, then wakes the task if it has new work. Returns true if it did.
fn wake_task(mut state: MutexGuard<'_, State>) -> bool {
    let task = if state.has_work { state.task.take() } else { None };
    drop(state);
    task.map(Waker::wake).is_some()
}

/// Unlocks, then wakes all blocked calls of `queue` and `flush`.
fn wake_waiters(mut state: MutexGuard<'_, State>) {
    let waiting = std::mem::take(&mut state.waiting);
    drop(state);
    waiting.into_iter().for_each(Waker::wake);
}

pub(super) fn listen(waiting: &mut Vec<Waker>, waker: &Waker) {
    if !waiting.iter().any(|known| known.will_wake(waker)) {
        waiting.push(waker.clone());
    }
}

impl State {
    fn add(&mut self, record: &Record<'_>) -> Result<Option<Added>> {
        let Some(part) = self.reserve(record)? else { return Ok(None) };
        let batch = self.append(part, record);
        let index = batch.receipt.summary.records - 1;
        let delivery = Delivery::new(&batch.receipt.outcome, part as u32, index);
        // Records 0, 1, 4, 16 and so on. The clock is read just as rarely, to keep records cheap.
        let is_sampled = |n: u32| n.is_power_of_two() && n.trailing_zeros().is_multiple_of(2);
        if is_sampled(index + 1) {
            batch.timestamp = 0;
        }
        if self.linger.is_none() && self.parts[part].in_flight == 0 {
            self.make_due(part);
        }
        let should_poll = index == 0 || is_sampled(index);
        Ok(Some(Added { delivery, should_poll, has_woken_task: false }))
    }

    /// Adds a record whose error goes to the next flush. Returns false if it has to wait.
    fn add_untracked(&mut self, record: &Record<'_>) -> Result<bool> {
        let Some(part) = self.reserve(record)? else { return Ok(false) };
        self.append(part, record).receipt.outcome.ignore();
        Ok(true)
    }

    /// Chooses a record's partition and closes its batch if the record does not fit. `None` if the
    /// record has to wait.
    #[inline(always)]
    fn reserve(&mut self, record: &Record<'_>) -> Result<Option<usize>> {
        if let Some(error) = &self.failed {
            return Err(error.clone());
        }
        let len = BatchBuilder::record_len_max(record.key, record.value, &record.headers);
        if self.bytes > 0 && self.bytes + len > self.buffer_bytes {
            while let Some((_, &(part, _))) = self.lingering.first_key_value() {
                self.close(part); // only sending frees space
            }
            return Ok(None);
        }
        let is_keyless = record.partition.is_none() && record.key.is_none();
        let mut part = match (record.partition, record.key) {
            (Some(partition), _) => partition,
            (None, Some(key)) => self.partitioner.by_key(key),
            (None, None) => self.partitioner.current(),
        } as usize;
        if part >= self.parts.len() || len > RECORD_BYTES_MAX {
            return self.reject(part, len).map_or(Ok(None), Err);
        }
        while let Some(open) = &self.parts[part].open
            && open.builder.plain_len() + len > self.batch_bytes
        {
            self.close(part);
            if is_keyless {
                part = self.partitioner.current() as usize;
            }
        }
        if is_keyless && self.linger.is_none() {
            self.partitioner.count(len, self.batch_bytes);
        }
        Ok(Some(part))
    }

    /// The error for an oversized record or an unknown partition. `None` until the metadata has
    /// been refreshed.
    #[cold]
    fn reject(&mut self, part: usize, len: usize) -> Option<Error> {
        let (topic, count) = (&self.topic, self.parts.len());
        if part < count {
            let text = format!(
                "topic {topic}: a record of {len} bytes is too large; at most {RECORD_BYTES_MAX} \
                 are possible"
            );
            return Some(Error::new(ErrorKind::TooLarge, Some(part as u32), text));
        }
        if self.lookup != Lookup::Failed {
            self.has_work |= self.lookup == Lookup::None;
            self.lookup = Lookup::Wanted;
            return None;
        }
        self.lookup = Lookup::None;
        let text = format!("topic {topic} has no partition {part}: it has {count}, counted from 0");
        Some(Error::new(ErrorKind::NoSuchTopic, Some(part as u32), text))
    }

    /// Appends a record to a partition's open batch, opening one if needed.
    #[inline(always)]
    fn append(&mut self, part: usize, record: &Record<'_>) -> &mut QueuedBatch {
        let number = self.records;
        let batch = self.parts[part].open.get_or_insert_with(|| {
            self.incomplete.insert(number);
            let deadline = self.linger.and_then(|linger| Instant::now().checked_add(linger));
            if let Some(deadline) = deadline {
                self.has_work |= self.lingering.is_empty(); // the task must set its timer
                self.lingering.insert(number, (part, deadline));
            }
            let summary = LoadedBatch { first: number, last: number, records: 0, payload_bytes: 0 };
            let outcome = BatchResult::new(&self.unreported);
            let receipt = Receipt { partition: part as u32, summary, charge: 0, outcome };
            let builder = self.spare.pop().unwrap_or_default();
            QueuedBatch { builder, encoded: None, receipt, timestamp: 0 }
        });
        if batch.timestamp == 0 {
            batch.timestamp = to_ms(SystemTime::now());
        }
        let Record { key, value, ref headers, timestamp_ms, .. } = *record;
        let before = batch.builder.plain_len();
        batch.builder.append(key, value, headers, timestamp_ms.unwrap_or(batch.timestamp));
        let grown = batch.builder.plain_len() - before;
        let Receipt { summary, charge, .. } = &mut batch.receipt;
        (summary.last, summary.records) = (number, summary.records + 1);
        summary.payload_bytes += (key.map_or(0, <[u8]>::len) + value.map_or(0, <[u8]>::len)) as u64;
        *charge += grown;
        self.bytes += grown;
        self.records += 1;
        batch
    }

    /// Closes a partition's open batch, if it has one.
    fn close(&mut self, part: usize) {
        let Some(batch) = self.parts[part].open.take() else { return };
        self.lingering.remove(&batch.receipt.summary.first);
        if self.linger.is_some() && self.partitioner.current() as usize == part {
            self.partitioner.rotate();
        }
        self.parts[part].closed.push_back(batch);
        self.closed += 1;
        self.make_due(part);
    }

    fn make_due(&mut self, part: usize) {
        let queue = &mut self.parts[part];
        let has_any = queue.open.is_some() || !queue.closed.is_empty();
        if has_any && !std::mem::replace(&mut queue.is_due, true) {
            self.due.push_back(part as u32);
            self.has_work = true;
        }
    }

    fn next(&mut self, mut can_send: impl FnMut(u32) -> bool) -> Option<QueuedBatch> {
        self.has_work = false;
        let is_flushing = self.flushes > 0 || self.producers == 0;
        for _ in 0..self.due.len() {
            let partition = self.due.pop_front()?;
            let part = partition as usize;
            let queue = &mut self.parts[part];
            let is_ready = |open: &QueuedBatch| {
                let is_half_full = open.builder.plain_len() >= self.batch_bytes / 2;
                is_flushing || self.linger.is_none() && (queue.in_flight == 0 || is_half_full)
            };
            // Check this first: `can_send` may request a new epoch, which only a batch justifies.
            if queue.closed.is_empty() && !queue.open.as_ref().is_some_and(is_ready) {
                queue.is_due = false;
                continue;
            }
            if !can_send(partition) {
                self.due.push_back(partition);
                continue;
            }
            if queue.closed.is_empty() {
                self.close(part);
            }
            self.due.push_front(partition); // there may be more
            self.closed -= 1;
            self.parts[part].in_flight += 1;
            return self.parts[part].closed.pop_front();
        }
        None
    }

    fn release(&mut self, receipt: &Receipt) {
        self.bytes -= receipt.charge;
        self.incomplete.remove(&receipt.summary.first);
    }

    fn first_incomplete(&self) -> u64 {
        self.incomplete.first().copied().unwrap_or(self.records)
    }
}
