//! The records that a producer has queued, in batches: at most one open batch for each partition,
//! and full ones that wait to leave. Their bytes are bounded.
//!
//! A record leaves at once if its partition has nothing on the way. Otherwise it joins the open
//! batch. That leaves when it is full, when nothing is on the way any more, or when an ack comes
//! and it is half full. (If each ack took along whatever is there, batches would become ever
//! smaller: acks never come evenly.)

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::SystemTime;

use super::delivery::{Delivery, Outcome, Untold};
use super::spread::Spread;
use crate::error::{Error, ErrorKind, Result};
use crate::net::admin::to_ms;
use crate::record::Record;
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::protocol::metadata::PartitionMeta;

/// Longer records can't be described by a batch's fields.
const RECORD_BYTES_MAX: usize = 1 << 30;

#[derive(Copy, Clone, Debug)]
pub struct Limits {
    /// Size of a full batch before compression. A larger record gets a batch of its own.
    pub batch_bytes: usize,
    /// The most bytes that are queued or on the way. A larger record is taken if it is alone.
    pub buffer_bytes: usize,
}

/// Records that are sent together.
pub struct Batch {
    pub partition: u32,
    pub builder: BatchBuilder,
    pub outcome: Arc<Outcome>,
    /// Number of the batch, counted over all partitions.
    pub number: u64,
    /// Bytes that the batch takes up in the buffer.
    pub charge: usize,
    /// The time that its next records get, in milliseconds since 1970.
    time: i64,
}

#[derive(Default)]
struct Part {
    open: Option<Batch>,
    full: VecDeque<Batch>,
    on_the_way: usize,
    /// The partition is in `Queued::due`.
    is_due: bool,
}

/// A queued record.
pub struct Added {
    pub delivery: Delivery,
    /// True for the first records of a batch, and then ever more seldom. A producer without a task
    /// that runs by itself then looks for acks: that is soon enough for few records, and cheap for
    /// many.
    pub is_time_to_look: bool,
    /// The task was woken for this record, and has something to send.
    pub has_woken_task: bool,
}

/// The state of a question to the server for a record whose partition the producer does not know.
/// The record waits for the answer, because the partition may have been added a moment ago.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Lookup {
    None,
    Wanted,
    /// The server has no further partitions, or could not be asked.
    Failed,
}

struct Queued {
    topic: String,
    limits: Limits,
    spread: Spread,
    parts: Vec<Part>,
    lookup: Lookup,
    /// Partitions from which a batch may leave.
    due: VecDeque<u32>,
    /// A partition became due or a lookup is wanted, and the task does not know it yet.
    has_news: bool,
    /// Bytes of all batches that are not acked.
    bytes: usize,
    /// For each batch from number `first` on, whether it is finished.
    finished: VecDeque<bool>,
    first: u64,
    untold: Untold,
    spare: Vec<BatchBuilder>,
    /// Number of producers that may still queue records.
    producers: usize,
    /// Number of waits for the end of all batches. Meanwhile no batch waits for more records.
    flushes: usize,
    /// Set once the topic can't be written to any more.
    failed: Option<Error>,
    task: Option<Waker>,
    waiting: Vec<Waker>,
}

/// The buffer that a producer's clones share with its task.
pub struct Buffer(Mutex<Queued>);

impl Buffer {
    pub fn new(topic: &str, limits: Limits, spread: Spread, partitions: u32) -> Arc<Buffer> {
        Arc::new(Buffer(Mutex::new(Queued {
            topic: topic.to_owned(),
            limits,
            spread,
            parts: (0..partitions).map(|_| Part::default()).collect(),
            lookup: Lookup::None,
            due: VecDeque::new(),
            has_news: false,
            bytes: 0,
            finished: VecDeque::new(),
            first: 0,
            untold: Untold::default(),
            spare: Vec::new(),
            producers: 1,
            flushes: 0,
            failed: None,
            task: None,
            waiting: Vec::new(),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Queued> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Copies a record into a batch. Pending while the buffer is full, and while the server is
    /// asked for an unknown partition.
    pub fn poll_add(&self, record: &Record<'_>, cx: &mut Context<'_>) -> Poll<Result<Added>> {
        let mut queued = self.lock();
        let Some(added) = queued.add(record)? else {
            listen(&mut queued.waiting, cx.waker());
            let task = queued.wake_if_due();
            drop(queued);
            task.into_iter().for_each(Waker::wake);
            return Poll::Pending;
        };
        Poll::Ready(Ok(with_task_woken(queued, added)))
    }

    /// Copies a record into a batch, if there is room and this takes no waiting.
    pub fn try_add(&self, record: &Record<'_>) -> Result<Option<Added>> {
        let mut queued = self.lock();
        let added = queued.add(record)?;
        Ok(added.map(|added| with_task_woken(queued, added)))
    }

    /// Begins to wait for the end of all batches that there are now.
    pub fn begin_flush(&self) -> Flush<'_> {
        let mut queued = self.lock();
        queued.flushes += 1;
        let end = queued.first + queued.finished.len() as u64;
        (0..queued.parts.len()).for_each(|part| queued.make_due(part));
        let task = queued.wake_if_due();
        drop(queued);
        task.into_iter().for_each(Waker::wake);
        Flush { buffer: self, end }
    }

    /// Counts one more producer. Only those of the async API can be cloned.
    #[cfg(feature = "tokio")]
    pub fn join(&self) {
        self.lock().producers += 1;
    }

    /// Counts one producer less. After the last one, the task sends the rest and ends.
    pub fn leave(&self) {
        let mut queued = self.lock();
        queued.producers -= 1;
        (0..queued.parts.len()).for_each(|part| queued.make_due(part));
        let task = queued.task.take();
        drop(queued);
        task.into_iter().for_each(Waker::wake);
    }

    /// The next batch that may leave. `has_room` says whether a partition may send one more.
    pub fn next(&self, cx: &Context<'_>, has_room: impl FnMut(u32) -> bool) -> Option<Batch> {
        let mut queued = self.lock();
        queued.task = Some(cx.waker().clone());
        queued.next(has_room)
    }

    /// True if no producer is left and everything is acked.
    pub fn is_over(&self) -> bool {
        let queued = self.lock();
        queued.producers == 0 && queued.finished.is_empty()
    }

    /// Counts a batch that was acked or has failed. `outcome` must know its result before.
    pub fn finish(&self, partition: u32, number: u64, charge: usize) {
        let mut queued = self.lock();
        let part = partition as usize;
        queued.parts[part].on_the_way -= 1;
        queued.make_due(part);
        queued.finish(number, charge);
        let waiting = std::mem::take(&mut queued.waiting);
        drop(queued);
        waiting.into_iter().for_each(Waker::wake);
    }

    /// True if a record waits for [`Self::add_partitions`].
    pub fn wants_metadata(&self) -> bool {
        self.lock().lookup == Lookup::Wanted
    }

    /// Takes the result of a metadata request: the partitions that were added, in index order.
    pub fn add_partitions(&self, added: &[PartitionMeta]) {
        let mut queued = self.lock();
        for owner in added {
            queued.parts.push(Part::default());
            queued.spread.add_partition(owner.error == 0);
        }
        let has_failed = queued.lookup == Lookup::Wanted && added.is_empty();
        queued.lookup = if has_failed { Lookup::Failed } else { Lookup::None };
        let waiting = std::mem::take(&mut queued.waiting);
        drop(queued);
        waiting.into_iter().for_each(Waker::wake);
    }

    /// Gives back the memory of a batch that has left.
    pub fn recycle(&self, builder: BatchBuilder) {
        self.lock().spare.push(builder);
    }

    /// Fails all batches that have not left. If `for_good`, later records fail, too.
    pub fn fail(&self, error: &Error, for_good: bool) {
        let mut queued = self.lock();
        if for_good {
            queued.failed = Some(error.clone());
        }
        let mut failed = Vec::new();
        for part in &mut queued.parts {
            failed.extend(part.full.drain(..).chain(part.open.take()));
        }
        drop(queued);
        for batch in &failed {
            batch.outcome.finish(Err(error.clone()));
        }
        let mut queued = self.lock();
        failed.iter().for_each(|batch| queued.finish(batch.number, batch.charge));
        let waiting = std::mem::take(&mut queued.waiting);
        drop(queued);
        waiting.into_iter().for_each(Waker::wake);
    }
}

/// A wait for the end of batches.
pub struct Flush<'a> {
    buffer: &'a Buffer,
    end: u64,
}

impl Flush<'_> {
    /// Ready when the batches are finished, with the first error that nobody was told.
    pub fn poll(&self, cx: &mut Context<'_>) -> Poll<Result<()>> {
        let mut queued = self.buffer.lock();
        if queued.first < self.end {
            listen(&mut queued.waiting, cx.waker());
            return Poll::Pending;
        }
        let untold = queued.untold.lock().unwrap_or_else(PoisonError::into_inner).take();
        Poll::Ready(untold.map_or(Ok(()), Err))
    }
}

impl Drop for Flush<'_> {
    fn drop(&mut self) {
        self.buffer.lock().flushes -= 1;
    }
}

/// Wakes the task if the new record gives it something to do.
fn with_task_woken(mut queued: MutexGuard<'_, Queued>, added: Added) -> Added {
    let task = queued.wake_if_due();
    drop(queued);
    let has_woken_task = task.is_some();
    task.into_iter().for_each(Waker::wake);
    Added { has_woken_task, ..added }
}

fn listen(waiting: &mut Vec<Waker>, waker: &Waker) {
    if !waiting.iter().any(|known| known.will_wake(waker)) {
        waiting.push(waker.clone());
    }
}

impl Queued {
    fn add(&mut self, record: &Record<'_>) -> Result<Option<Added>> {
        if let Some(error) = &self.failed {
            return Err(error.clone());
        }
        let Record { key, value, ref headers, time, partition } = *record;
        let len = BatchBuilder::record_len_max(key, value, headers);
        if self.bytes > 0 && self.bytes + len > self.limits.buffer_bytes {
            return Ok(None);
        }
        let chosen = match (partition, key) {
            (Some(partition), _) => partition,
            (None, Some(key)) => self.spread.by_key(key),
            (None, None) => self.spread.present(),
        };
        let part = chosen as usize;
        if part >= self.parts.len() {
            if self.lookup != Lookup::Failed {
                self.has_news |= self.lookup == Lookup::None;
                self.lookup = Lookup::Wanted;
                return Ok(None);
            }
            self.lookup = Lookup::None;
        }
        self.check(part, len)?;
        if partition.is_none() && key.is_none() {
            self.spread.count(len, self.limits.batch_bytes);
        }
        let batch = self.open_batch(part, len);
        let index = batch.builder.records_count().cast_unsigned();
        // At the records 0, 1, 4, 16 and so on, also for the clock: a record must be cheap.
        let is_time_to_look =
            index == 0 || index.is_power_of_two() && index.trailing_zeros().is_multiple_of(2);
        if is_time_to_look {
            batch.time = to_ms(SystemTime::now());
        }
        let before = batch.builder.plain_len();
        batch.builder.append(key, value, headers, time.map_or(batch.time, to_ms));
        let grown = batch.builder.plain_len() - before;
        batch.charge += grown;
        let delivery = Delivery::new(&batch.outcome, chosen, index);
        self.bytes += grown;
        let known = &self.parts[part];
        if known.on_the_way == 0 || !known.full.is_empty() {
            self.make_due(part);
        }
        Ok(Some(Added { delivery, is_time_to_look, has_woken_task: false }))
    }

    fn check(&self, part: usize, len: usize) -> Result<()> {
        let (topic, partitions) = (&self.topic, self.parts.len());
        if part >= partitions {
            let text = format!(
                "topic {topic} has no partition {part}: it has {partitions}, counted from 0"
            );
            return Err(Error::new(ErrorKind::NoSuchTopic, Some(part as u32), text));
        }
        if len > RECORD_BYTES_MAX {
            let text = format!(
                "topic {topic}: a record of {len} bytes is too large; at most {RECORD_BYTES_MAX} \
                 are possible"
            );
            return Err(Error::new(ErrorKind::TooLarge, Some(part as u32), text));
        }
        Ok(())
    }

    /// The batch that takes the next record of a partition.
    fn open_batch(&mut self, part: usize, len: usize) -> &mut Batch {
        let known = &mut self.parts[part];
        let is_full = |batch: &mut Batch| batch.builder.plain_len() + len > self.limits.batch_bytes;
        if let Some(full) = known.open.take_if(is_full) {
            known.full.push_back(full);
        }
        known.open.get_or_insert_with(|| {
            self.finished.push_back(false);
            Batch {
                partition: part as u32,
                builder: self.spare.pop().unwrap_or_default(),
                outcome: Outcome::new(&self.untold),
                number: self.first + self.finished.len() as u64 - 1,
                charge: 0,
                time: 0,
            }
        })
    }

    fn make_due(&mut self, part: usize) {
        let known = &mut self.parts[part];
        let has_any = known.open.is_some() || !known.full.is_empty();
        if has_any && !std::mem::replace(&mut known.is_due, true) {
            self.due.push_back(part as u32);
            self.has_news = true;
        }
    }

    /// The task's waker, if there is something new to do for it.
    fn wake_if_due(&mut self) -> Option<Waker> {
        if self.has_news { self.task.take() } else { None }
    }

    fn next(&mut self, mut has_room: impl FnMut(u32) -> bool) -> Option<Batch> {
        self.has_news = false;
        let is_hurried = self.flushes > 0 || self.producers == 0;
        for _ in 0..self.due.len() {
            let partition = self.due.pop_front()?;
            let part = &mut self.parts[partition as usize];
            // `has_room` may ask the server for a new epoch, which only a batch makes worthwhile.
            if part.open.is_none() && part.full.is_empty() {
                part.is_due = false;
                continue;
            }
            if !has_room(partition) {
                self.due.push_back(partition); // it is asked again in the next turn
                continue;
            }
            let half = self.limits.batch_bytes / 2;
            let next = part.full.pop_front().or_else(|| {
                let leaves = |batch: &mut Batch| {
                    is_hurried || part.on_the_way == 0 || batch.builder.plain_len() >= half
                };
                part.open.take_if(leaves)
            });
            part.is_due = next.is_some();
            if let Some(batch) = next {
                part.on_the_way += 1;
                self.due.push_front(partition); // there may be more
                return Some(batch);
            }
        }
        None
    }

    fn finish(&mut self, number: u64, charge: usize) {
        self.bytes -= charge;
        if let Some(finished) = self.finished.get_mut((number - self.first) as usize) {
            *finished = true;
        }
        while self.finished.pop_front_if(|finished| *finished).is_some() {
            self.first += 1;
        }
    }
}
