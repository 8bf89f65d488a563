//! Runs the appends and reads of `messages::internal`. An internal append is validated like a
//! client's, needs neither a grant nor a sequence, and is always acked as durable.

use std::collections::{HashMap, VecDeque};
use std::task::Poll;

use crate::errors::ErrorCode;
use crate::format::damage::Suspect;
use crate::io::buffers::{DIRECT_BLOCK, Slice, Window, blocks_around};
use crate::io::{Completion, Errno, Io, Op, Outcome};
use crate::log::{
    FileRange, Located, LogAck, LookupStep, OffsetLookup, Partition, PartitionState, Waiter,
};
use crate::messages::internal::{
    InternalError, InternalReply, InternalResult, PartitionEpoch, ReplySender,
};
use crate::shard::event_loop::ids::FIRST_INTERNAL_WAITER;
use crate::shard::event_loop::label::Label;
use crate::shard::produce::{Append, Produce, ProduceOutcome};
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;
use crate::shard::response::refusals::code_of_failure;
use crate::types::{AckLevel, Handle, Offset};

/// A read returns this much, unless its first batch is larger.
const READ_BYTES: u32 = 240 << 10;

struct QueuedAppend {
    handle: Handle,
    batch: Slice,
    reply: ReplySender,
}

/// The internal requests in progress in one shard.
#[derive(Default)]
pub(in crate::shard) struct InternalRequests {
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
    pub fn queue_append<I: Io>(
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
            let append =
                Append { handle, level: AckLevel::Durable, waiter, batches_at: 0, is_kafka: false };
            match produce.stage_in_partition(&mut refs.cx, refs.partitions, append, None, batch) {
                ProduceOutcome::Staged { .. } | ProduceOutcome::ForgottenDuplicate => {
                    drop(self.staged.insert(waiter, reply))
                }
                ProduceOutcome::Delayed(_, batch) => {
                    self.queued.push_back(QueuedAppend { handle, batch, reply })
                }
                ProduceOutcome::Finished(Response::Error(error)) => {
                    reply.send(Err((*error).into()))
                }
                ProduceOutcome::Finished(_) => unreachable!("a durable append awaits its ack"),
            }
        }
    }

    fn free_waiter(&mut self) -> Waiter {
        assert!(self.staged.len() < usize::from(u16::MAX), "senders wait for their replies");
        loop {
            self.next_number = self.next_number.wrapping_add(1);
            let waiter = Waiter(FIRST_INTERNAL_WAITER + u64::from(self.next_number));
            if !self.staged.contains_key(&waiter) {
                return waiter;
            }
        }
    }

    pub fn acked(&mut self, ack: &LogAck) {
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
            let Poll::Ready(result) = read.poll(refs, done.take()) else { return };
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

pub(in crate::shard) fn epoch_ends<I: Io>(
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
pub(in crate::shard) struct InternalRead {
    handle: Handle,
    offset: i64,
    batch_bytes_max: usize,
    /// The end of the records that may be returned.
    end: i64,
    lookup: Option<OffsetLookup>,
    range: Option<FileRange>,
    failure: Option<InternalError>,
}

impl InternalRead {
    pub fn new(handle: Handle, offset: i64, batch_bytes_max: usize) -> InternalRead {
        let (lookup, range, failure) = (None, None, None);
        InternalRead { handle, offset, batch_bytes_max, end: 0, lookup, range, failure }
    }

    fn poll<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        done: Option<Completion>,
    ) -> Poll<InternalResult> {
        let (handle, cx) = (self.handle, &mut refs.cx);
        if self.failure.is_none() && refs.partitions.with(handle, |_| ()).is_none() {
            self.failure = Some(refs.partitions.not_open_error(cx, handle).into());
        }
        if let Some(failure) = self.failure.take() {
            if let Some(Completion { result: Ok(Outcome::File(file)), .. }) = done {
                cx.events.submit(Op::Close { file }, Label::Ignore);
            }
            return Poll::Ready(Err(failure));
        }
        if self.range.is_some() {
            return self.range_read(refs, done.expect("a range has a read in flight"));
        }
        if let Some(Completion { op: Op::Read { file, .. }, result: Err(Errno::EIO), .. }) = done {
            cx.note_read_error(file);
        }
        let step = refs.partitions.with(handle, |open| self.look_up(open.log_mut(), done));
        let op = match step.expect("the partition is open")? {
            LookupStep::Ready(located) => return self.located(refs, located),
            LookupStep::Failed { path, errno } => {
                return Poll::Ready(Err(InternalError::storage(format!(
                    "{}: {errno}",
                    path.display()
                ))));
            }
            LookupStep::Open { path, how } => Op::Open { path, how },
            LookupStep::Read { file, pos, max } => {
                Op::Read { file, pos, max, into: cx.pool.window_past_bound(max as usize) }
            }
        };
        cx.events.submit(op, Label::InternalRead);
        Poll::Pending
    }

    fn look_up(
        &mut self,
        log: &mut Partition,
        done: Option<Completion>,
    ) -> Result<LookupStep<Located>, InternalError> {
        // After a failed flush, readers may see records that were written and never acked.
        let is_poisoned = matches!(log.state(), PartitionState::Poisoned { .. });
        self.end = if is_poisoned { log.durable_end() } else { log.high_watermark() }.get();
        let offset = Offset::new(self.offset).unwrap_or(Offset::ZERO).max(log.log_start());
        let lookup = self.lookup.get_or_insert_with(|| OffsetLookup::new(offset, READ_BYTES, true));
        let Some(Completion { op, result, .. }) = done else {
            let is_at_end = offset.get() >= self.end;
            return Ok(if is_at_end {
                LookupStep::Ready(Located::AtEnd)
            } else {
                lookup.step(log, None)
            });
        };
        match (op, result) {
            (Op::Open { .. }, Ok(Outcome::File(file))) => lookup.opened(log, Ok(file)),
            (Op::Open { .. }, Err(errno)) => lookup.opened(log, Err(errno)),
            (Op::Read { into, .. }, Ok(_)) => return Ok(lookup.step(log, Some(into.bytes()))),
            (Op::Read { .. }, Err(errno)) if errno.is_transient() => {}
            (Op::Read { pos, max, .. }, Err(Errno::EIO))
                if lookup.read_failed(log, pos..pos + u64::from(max)) => {}
            (_, result) => return Err(read_failed(result)),
        }
        Ok(lookup.step(log, None))
    }

    fn located<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        located: Located,
    ) -> Poll<InternalResult> {
        let mut range = match located {
            Located::Range(range) => range,
            Located::AtEnd => return Poll::Ready(Ok(InternalReply::EndOfLog)),
            Located::Corrupt { first, next, .. } => {
                // A loader gives up for good what it skips, so a read error gets time to pass.
                let may_pass =
                    |log: &Partition| log.is_unreadable_at(first) && !log.are_read_errors_lasting();
                if refs.partitions.with(self.handle, |open| may_pass(open.log())) == Some(true) {
                    return Poll::Ready(Err(read_failed(Err(Errno::EIO))));
                }
                return Poll::Ready(Ok(InternalReply::Damaged { next: next.get() }));
            }
            Located::OutOfRange { .. } | Located::NoRoom => {
                return Poll::Ready(Err(InternalError::storage(
                    "its records were deleted during a read",
                )));
            }
        };
        if range.first_batch_len as usize > self.batch_bytes_max {
            let why = format!("it has a record batch of {} bytes", range.first_batch_len);
            return Poll::Ready(Err(InternalError { code: ErrorCode::MessageTooLarge, why }));
        }
        let unwritten: Option<Vec<_>> = refs
            .partitions
            .with(self.handle, |open| open.log().split_unwritten(&mut range).collect());
        if range.len == 0 {
            let pieces = unwritten.iter().flatten();
            let bytes = pieces.flat_map(|piece| piece.iter().copied()).collect();
            return Poll::Ready(Ok(InternalReply::Batches {
                bytes,
                end: self.end,
                place: place(&range),
            }));
        }
        let into = refs.cx.pool.window_past_bound(span(&range).1 as usize);
        submit_rest(refs, &range, into);
        self.range = Some(range);
        Poll::Pending
    }

    fn range_read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        done: Completion,
    ) -> Poll<InternalResult> {
        let range = self.range.as_ref().expect("a range is being read");
        let Op::Read { into, .. } = done.op else { unreachable!("a range is only read") };
        let skipped = (range.pos - span(range).0) as usize;
        if let Some(bytes) = into.bytes().get(skipped..skipped + range.len as usize) {
            return Poll::Ready(Ok(InternalReply::Batches {
                bytes: bytes.to_vec(),
                end: self.end,
                place: place(range),
            }));
        }
        // With O_DIRECT, only the end of the file yields a partial block.
        let is_cut = range.file.is_direct() && !into.len().is_multiple_of(DIRECT_BLOCK);
        match done.result {
            Ok(Outcome::Bytes(1..)) if !is_cut => {}
            Err(errno) if errno.is_transient() => {}
            result => {
                if matches!(result, Err(Errno::EIO)) {
                    let (base, bytes) = (range.segment, place(range).bytes);
                    refs.cx.note_read_error(range.file.id());
                    refs.partitions
                        .with(self.handle, |open| open.log_mut().read_failed(base, bytes));
                }
                return Poll::Ready(Err(read_failed(result)));
            }
        }
        submit_rest(refs, range, into);
        Poll::Pending
    }
}

fn place(range: &FileRange) -> Suspect {
    Suspect { base: range.segment.get(), bytes: range.pos..range.pos + range.len }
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
