//! Appends and reads that other threads of the server request through a shard's mailbox, for
//! internal topics such as `__consumer_offsets`. Limits on connections do not apply to them.
//!
//! Each request brings a channel for its one reply, so the shard never blocks. A sender waits for
//! its replies before it sends more, which bounds the shard's queues.

use std::collections::{HashMap, VecDeque};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use super::context::ShardRefs;
use super::label::Label;
use super::mailbox;
use super::produce::{Append, Produce, ProduceOutcome, code_of_failure};
use super::response::Refused;
use crate::errors::ErrorCode;
use crate::io::buffers::{DIRECT_BLOCK, Slice, Window, blocks_around};
use crate::io::{Errno, Io, Op, Outcome};
use crate::log::{Ack, FileRange, Located, OffsetLookup, Partition, PartitionState, Step, Waiter};
use crate::types::{AckLevel, Handle, Offset};

/// Internal appends use the waiters from this one on. No connection has all these bits set.
const FIRST_WAITER: u64 = (u32::MAX as u64) << 32;
/// A read returns this much, unless its first batch is larger.
const READ_BYTES: u32 = 240 << 10;

#[derive(Debug)]
pub(crate) enum InternalRequest {
    /// Appends one record batch. The reply comes when it is durable.
    Append { handle: Handle, batch: Vec<u8> },
    /// Reads from the batch that holds `offset`, or from the start of the log if that is later. A
    /// batch above `batch_bytes_max` is refused with `MessageTooLarge`.
    Read { handle: Handle, offset: i64, batch_bytes_max: usize },
    /// Asks for the offsets at which these leader epochs end.
    EpochEnds(Vec<PartitionEpoch>),
    /// Passes a large response to a client. The reply confirms that the shard has taken it.
    Respond { to: mailbox::Waiter, frame: Vec<u8> },
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct PartitionEpoch {
    pub handle: Handle,
    pub epoch: i32,
}

#[derive(Debug)]
pub(crate) enum InternalReply {
    Done,
    /// Record batches, of which the last may be incomplete. Those from offset `end` on are not
    /// known to be durable, and must be ignored.
    Batches {
        bytes: Vec<u8>,
        end: i64,
    },
    /// The log is damaged here, and can be read again from `next` on.
    Damaged {
        next: i64,
    },
    EndOfLog,
    /// `None` stands for a partition that is not open, or that never had the epoch.
    EpochEnds(Vec<Option<i64>>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InternalError {
    pub code: ErrorCode,
    pub why: String,
}

impl InternalError {
    pub fn storage(why: impl Into<String>) -> InternalError {
        InternalError { code: ErrorCode::KafkaStorageError, why: why.into() }
    }

    pub fn stopping() -> InternalError {
        InternalError { code: ErrorCode::ShuttingDown, why: "the server is stopping".into() }
    }
}

impl From<Refused> for InternalError {
    fn from(refused: Refused) -> InternalError {
        InternalError { code: refused.0, why: refused.1 }
    }
}

pub(crate) type InternalResult = Result<InternalReply, InternalError>;

/// A request from another thread of the server, with the channel for its reply.
#[derive(Debug)]
pub struct InternalCall {
    pub(super) request: InternalRequest,
    pub(super) reply: ReplySender,
}

impl InternalCall {
    /// The receiver is disconnected if the shard ends without a reply.
    pub(crate) fn new(request: InternalRequest) -> (Box<InternalCall>, Receiver<InternalResult>) {
        let (sender, receiver) = sync_channel(1);
        (Box::new(InternalCall { request, reply: ReplySender(sender) }), receiver)
    }
}

#[derive(Debug)]
pub(super) struct ReplySender(SyncSender<InternalResult>);

impl ReplySender {
    pub fn send(self, result: InternalResult) {
        // A thread that has ended needs no reply.
        let _ = self.0.try_send(result);
    }
}

pub(super) fn is_internal(waiter: Waiter) -> bool {
    waiter.0 >= FIRST_WAITER
}

struct QueuedAppend {
    handle: Handle,
    batch: Slice,
    reply: ReplySender,
}

/// An operation of a read that has ended.
pub(super) struct Completion {
    pub op: Op,
    pub result: Result<Outcome, Errno>,
}

/// The internal requests in progress in one shard.
#[derive(Default)]
pub(super) struct InternalRequests {
    /// Appends that are not staged yet, because their partition has too much unflushed data.
    queued: VecDeque<QueuedAppend>,
    staged: HashMap<Waiter, ReplySender>,
    next_number: u16,
    /// Only the first read is in progress. It always has one operation in flight.
    reads: VecDeque<(InternalRead, ReplySender)>,
}

impl InternalRequests {
    /// Queues an append. Its copy may exceed the pool's limit: producers that fill the pool must
    /// not block offset commits.
    pub fn append<I: Io>(
        &mut self,
        refs: &ShardRefs<'_, I>,
        handle: Handle,
        batch: &[u8],
        reply: ReplySender,
    ) {
        let batch = refs.cx.pool.copied_past_bound(batch);
        self.queued.push_back(QueuedAppend { handle, batch, reply });
    }

    pub fn has_queued_appends(&self) -> bool {
        !self.queued.is_empty()
    }

    /// Stages the queued appends whose partitions can take them.
    pub fn stage_appends<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, produce: &mut Produce) {
        for _ in 0..self.queued.len() {
            let Some(QueuedAppend { handle, batch, reply }) = self.queued.pop_front() else {
                break;
            };
            let waiter = self.free_waiter();
            let append = Append { handle, level: AckLevel::Durable, waiter, batches_at: 0 };
            match produce.append(&mut refs.cx, refs.partitions, append, batch) {
                ProduceOutcome::Staged { .. } => drop(self.staged.insert(waiter, reply)),
                ProduceOutcome::Backpressure(batch) => {
                    self.queued.push_back(QueuedAppend { handle, batch, reply })
                }
                ProduceOutcome::Refused(refused) => reply.send(Err(refused.into())),
                ProduceOutcome::Keyless(keyless) => reply.send(Err(keyless.0.into())),
                ProduceOutcome::Answered(_) => {
                    unreachable!("a durable append is answered by its ack")
                }
            }
        }
    }

    fn free_waiter(&mut self) -> Waiter {
        assert!(self.staged.len() < usize::from(u16::MAX), "senders wait for their replies");
        loop {
            self.next_number = self.next_number.wrapping_add(1);
            let waiter = Waiter(FIRST_WAITER + u64::from(self.next_number));
            if !self.staged.contains_key(&waiter) {
                return waiter;
            }
        }
    }

    pub fn acked(&mut self, ack: &Ack) {
        let Some(reply) = self.staged.remove(&ack.waiter) else { return };
        let failed =
            |error| InternalError { code: code_of_failure(error), why: format!("{error}") };
        reply.send(ack.result.map(|()| InternalReply::Done).map_err(failed));
    }

    pub fn read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        read: InternalRead,
        reply: ReplySender,
    ) {
        self.reads.push_back((read, reply));
        if self.reads.len() == 1 {
            self.advance_reads(refs, None);
        }
    }

    /// Continues the first read, and starts the next one when that has finished.
    pub fn advance_reads<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        mut done: Option<Completion>,
    ) {
        while let Some((read, _)) = self.reads.front_mut() {
            let Some(result) = read.advance(refs, done.take()).transpose() else { return };
            let (_, reply) = self.reads.pop_front().expect("it is the first read");
            reply.send(result);
        }
    }

    /// Fails the read in progress if its log was replaced: its positions are those of the old log.
    pub fn log_replaced(&mut self, handle: Handle, why: &str) {
        if let Some((read, _)) = self.reads.front_mut().filter(|(read, _)| read.handle == handle) {
            read.failure = Some(InternalError::storage(why));
        }
    }
}

pub(super) fn epoch_ends<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    epochs: &[PartitionEpoch],
) -> InternalReply {
    let ends = epochs.iter().map(|&PartitionEpoch { handle, epoch }| {
        let found = refs.partitions.with(handle, |open| open.log().end_offset_for_epoch(epoch));
        found.flatten().map(|(_, end)| end.get())
    });
    InternalReply::EpochEnds(ends.collect())
}

/// One read: a lookup in the log, then the read of the range that it found.
pub(super) struct InternalRead {
    handle: Handle,
    offset: i64,
    batch_bytes_max: usize,
    /// The end of the records that may be returned.
    end: i64,
    lookup: Option<OffsetLookup>,
    range: Option<FileRange>,
    failure: Option<InternalError>,
}

/// `Ok(None)` means that an operation is in flight.
type ReadProgress = Result<Option<InternalReply>, InternalError>;

impl InternalRead {
    pub fn new(handle: Handle, offset: i64, batch_bytes_max: usize) -> InternalRead {
        let (lookup, range, failure) = (None, None, None);
        InternalRead { handle, offset, batch_bytes_max, end: 0, lookup, range, failure }
    }

    fn advance<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        done: Option<Completion>,
    ) -> ReadProgress {
        let (handle, cx) = (self.handle, &mut refs.cx);
        if self.failure.is_none() && refs.partitions.with(handle, |_| ()).is_none() {
            self.failure =
                Some(refs.partitions.not_open_error(handle, cx.catalogue, cx.config.id).into());
        }
        if let Some(failure) = self.failure.take() {
            if let Some(Completion { result: Ok(Outcome::File(file)), .. }) = done {
                cx.events.submit(Op::Close { file }, Label::Ignore);
            }
            return Err(failure);
        }
        if self.range.is_some() {
            return self.range_read(refs, done.expect("a range has a read in flight"));
        }
        let step = refs.partitions.with(handle, |open| self.look_up(open.log(), done));
        let op = match step.expect("the partition is open")? {
            Step::Ready(located) => return self.located(refs, located),
            Step::Failed { path, errno } => {
                return Err(InternalError::storage(format!("{}: {errno}", path.display())));
            }
            Step::Open { path, how } => Op::Open { path, how },
            Step::Read { file, pos, max } => {
                Op::Read { file, pos, max, into: cx.pool.window_past_bound(max as usize) }
            }
        };
        cx.events.submit(op, Label::InternalRead);
        Ok(None)
    }

    fn look_up(
        &mut self,
        log: &mut Partition,
        done: Option<Completion>,
    ) -> Result<Step<Located>, InternalError> {
        // After a failed flush, readers may see records that were written and never acked.
        let is_poisoned = matches!(log.state(), PartitionState::Poisoned { .. });
        self.end = if is_poisoned { log.durable_end() } else { log.high_watermark() }.get();
        let offset = Offset::new(self.offset).unwrap_or(Offset::ZERO).max(log.log_start());
        let lookup = self.lookup.get_or_insert_with(|| OffsetLookup::new(offset, READ_BYTES, true));
        let Some(Completion { op, result }) = done else {
            let is_at_end = offset.get() >= self.end;
            return Ok(if is_at_end {
                Step::Ready(Located::AtEnd)
            } else {
                lookup.step(log, None)
            });
        };
        match (op, result) {
            (Op::Open { .. }, Ok(Outcome::File(file))) => lookup.opened(log, Ok(file)),
            (Op::Open { .. }, Err(errno)) => lookup.opened(log, Err(errno)),
            (Op::Read { into, .. }, Ok(_)) => return Ok(lookup.step(log, Some(into.bytes()))),
            (Op::Read { .. }, Err(errno)) if errno.is_transient() => {}
            (_, result) => return Err(read_failed(result)),
        }
        Ok(lookup.step(log, None))
    }

    fn located<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, located: Located) -> ReadProgress {
        let mut range = match located {
            Located::Range(range) => range,
            Located::AtEnd => return Ok(Some(InternalReply::EndOfLog)),
            Located::Corrupt { next, .. } => {
                return Ok(Some(InternalReply::Damaged { next: next.get() }));
            }
            Located::OutOfRange { .. } | Located::NoRoom => {
                return Err(InternalError::storage("its records were deleted during a read"));
            }
        };
        if range.first_batch_len as usize > self.batch_bytes_max {
            let why = format!("it has a record batch of {} bytes", range.first_batch_len);
            return Err(InternalError { code: ErrorCode::MessageTooLarge, why });
        }
        let unwritten =
            refs.partitions.with(self.handle, |open| open.log().split_unwritten(&mut range));
        if range.len == 0 {
            let pieces = unwritten.iter().flatten();
            let bytes = pieces.flat_map(|piece| piece.iter().copied()).collect();
            return Ok(Some(InternalReply::Batches { bytes, end: self.end }));
        }
        let into = refs.cx.pool.window_past_bound(span(&range).1 as usize);
        submit_rest(refs, &range, into);
        self.range = Some(range);
        Ok(None)
    }

    fn range_read<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, done: Completion) -> ReadProgress {
        let range = self.range.as_ref().expect("a range is being read");
        let Op::Read { into, .. } = done.op else { unreachable!("a range is only read") };
        let skipped = (range.pos - span(range).0) as usize;
        if let Some(bytes) = into.bytes().get(skipped..skipped + range.len as usize) {
            return Ok(Some(InternalReply::Batches { bytes: bytes.to_vec(), end: self.end }));
        }
        // With O_DIRECT, only the end of the file yields a partial block.
        let is_cut = range.file.is_direct() && !into.len().is_multiple_of(DIRECT_BLOCK);
        match done.result {
            Ok(Outcome::Bytes(1..)) if !is_cut => {}
            Err(errno) if errno.is_transient() => {}
            result => return Err(read_failed(result)),
        }
        submit_rest(refs, range, into);
        Ok(None)
    }
}

/// The position and the length of the bytes to read for a range. O_DIRECT reads whole blocks.
fn span(range: &FileRange) -> (u64, u64) {
    if range.file.is_direct() {
        blocks_around(range.pos, range.len)
    } else {
        (range.pos, range.len)
    }
}

fn submit_rest<I: Io>(refs: &mut ShardRefs<'_, I>, range: &FileRange, into: Window) {
    let ((pos, len), have) = (span(range), into.len() as u64);
    let op = Op::Read { file: range.file.id(), pos: pos + have, max: (len - have) as u32, into };
    refs.cx.events.submit(op, Label::InternalRead);
}

fn read_failed(result: Result<Outcome, Errno>) -> InternalError {
    InternalError::storage(match result {
        Ok(_) => "a segment's file is shorter than it was".to_owned(),
        Err(errno) => format!("reading a segment: {errno}"),
    })
}
