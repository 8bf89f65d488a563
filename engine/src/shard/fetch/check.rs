//! Checks the batches of a part before the response gets them, unless its log knows them as
//! checked. A fault has the log inspect the bytes, and starts the fetch again.
//!
//! Most batches of a sequential reader are checked by the threads that load them. This is for the
//! rest: those across two loads, those in the block cache, and those that were cached before.

use std::ops::Range;
use std::rc::Rc;
use std::task::{Poll, ready};

use super::Fetches;
use super::part::{PartCheck, Source};
use super::request::Fetch;
use crate::format::batch_check::BatchCheck;
use crate::io::buffers::{SharedSlice, blocks_around};
use crate::io::{Completion, Io, Op};
use crate::log::{CheckNeed, FileRange};
use crate::shard::cold_reads::loads::LoadError;
use crate::shard::config::ColdReads;
use crate::shard::event_loop::label::Label;
use crate::shard::refs::ShardRefs;
use crate::shard::work::cost;
use crate::types::Handle;

/// The bytes of one step. They fit the CPU's cache, and a connection's light turn.
const STEP_BYTES: u64 = 120 << 10;

pub(super) enum CheckFailure {
    /// A batch is invalid, which the log or the chunk cache knows now. Or the log has changed.
    Refused,
    Read(LoadError),
}

impl Fetches {
    /// Notes that a part comes from the drive. If it `is_loaded`, its log knows that already.
    pub(super) fn note_cold<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        is_loaded: bool,
    ) {
        fetch.set_checked(at, false);
        let range @ FileRange { file, pos, len, segment, .. } = fetch.records(at).0;
        if let Some(cache) = self.chunks.as_mut().filter(|_| range.is_remote()) {
            cache.note_cold(file.id());
        } else if !is_loaded {
            let handle = fetch.spec.parts[at].handle;
            refs.partitions
                .with(handle, |it| it.log_mut().note_uncached(*segment, *pos..pos + len));
        }
    }

    /// Continues the check of part `at`. `done` is the completion of its read.
    pub(super) fn poll_check<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        done: Option<Completion>,
    ) -> Poll<Result<(), CheckFailure>> {
        if fetch.draft.check.is_reading {
            let Some(done) = done else { return Poll::Pending };
            take_read(&mut fetch.draft.check, done).map_err(CheckFailure::Read)?;
        }
        while !refs.cx.config.fetch.is_unchecked {
            if fetch.draft.check.running.is_none() {
                fetch.draft.check.running = match self.next_check(refs, fetch, at) {
                    CheckNeed::None => break,
                    CheckNeed::Check(check) => Some(check),
                    CheckNeed::Lookup => return Poll::Ready(Err(CheckFailure::Refused)),
                };
            }
            match fetch.draft.check.running.as_ref().and_then(|check| check.wanted()) {
                Some(Range { start, end }) => {
                    ready!(self.poll_step(refs, fetch, at, start..end.min(start + STEP_BYTES)));
                }
                None => self.end_check(refs, fetch, at)?,
            }
        }
        fetch.draft.check = PartCheck::default();
        fetch.set_checked(at, true);
        Poll::Ready(Ok(()))
    }

    fn next_check<I: Io>(&self, refs: &ShardRefs<'_, I>, fetch: &Fetch, at: usize) -> CheckNeed {
        let (range, _) = fetch.records(at);
        let (from, end) = (fetch.draft.check.passed.max(range.pos), range.pos + range.len);
        if from >= end {
            return CheckNeed::None;
        }
        let Some(log) = refs.partitions.log_even_if_deleted(fetch.spec.parts[at].handle) else {
            return CheckNeed::Lookup;
        };
        match self.chunks.as_ref().filter(|_| range.is_remote()) {
            Some(cache) => cache
                .check_of(range.file.id(), from..end)
                .map_or(CheckNeed::Lookup, CheckNeed::Check),
            None => log.next_check(range, from),
        }
    }

    fn end_check<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
    ) -> Result<(), CheckFailure> {
        let check = fetch.draft.check.running.take().expect("it has just ended");
        fetch.draft.check.passed = check.valid().0.end;
        let (handle, (range, _)) = (fetch.spec.parts[at].handle, fetch.records(at));
        self.take_check(refs, handle, range, &check).then_some(()).ok_or(CheckFailure::Refused)
    }

    /// Tells the log or the chunk cache of a check that has ended. Returns true if it has passed.
    pub(super) fn take_check<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        handle: Handle,
        range: &FileRange,
        check: &BatchCheck,
    ) -> bool {
        if !range.is_remote() {
            refs.partitions.with(handle, |open| open.log_mut().end_check(range, check));
        } else if let Some(cache) = self.chunks.as_mut().filter(|_| check.fault().is_some()) {
            cache.discard(&mut refs.cx, range.file.id());
        }
        check.fault().is_none()
    }

    /// Feeds the check with the first of the `wanted` bytes.
    fn poll_step<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        wanted: Range<u64>,
    ) -> Poll<()> {
        let (pos, max) = (wanted.start, (wanted.end - wanted.start) as usize);
        ready!(fetch.spend(refs.cx.work, cost::LOOKUP + cost::check(max)));
        let (range, source) = fetch.records(at);
        let (file, cx) = (range.file.clone(), &mut refs.cx);
        let held =
            held_at(range, source, pos).or_else(|| cx.pool.cache().get(file.cache_key(), pos).ok());
        let check = fetch.draft.check.running.as_mut().expect("it wants these bytes");
        if let Some(bytes) = held {
            check.feed(&bytes[..bytes.len().min(max)]);
            return Poll::Ready(());
        }
        if let Some(load) = self.disk_reads.first_load(file.id(), &wanted).map(Rc::clone) {
            self.disk_reads.prioritize(&load);
            load.wake_on_end(fetch.id);
            fetch.awaited = Some(load);
            return Poll::Pending;
        }
        let (pos, max) =
            if file.is_direct() { blocks_around(pos, max as u64) } else { (pos, max as u64) };
        let (id, max, mut into) = (file.id(), max as u32, cx.pool.window_past_bound(max as usize));
        // A miss would make the kernel load the pages, and they would stay in the page cache.
        let is_once = cx.config.fetch.cold_reads == ColdReads::Dontcache && !file.is_direct();
        if (!is_once || cx.events.is_resident(id, pos, max))
            && cx.events.read_cached(id, pos, max, &mut into)
        {
            cx.work.charge(cost::copy(into.len()));
            check.feed(into.bytes());
            return Poll::Ready(());
        }
        let drive = refs.partitions.drive(fetch.spec.parts[at].handle);
        if self.disk_reads.take(cx, drive, fetch.id, max) {
            let op = if is_once {
                Op::ReadOnce { file: id, pos, max, into }
            } else {
                Op::Read { file: id, pos, max, into }
            };
            cx.events.submit(op, Label::DiskRead { drive: drive as u16, task: fetch.id });
            fetch.draft.check.is_reading = true;
        }
        Poll::Pending
    }
}

/// The bytes from `pos` on that the response holds already.
fn held_at(range: &FileRange, source: &Source, pos: u64) -> Option<SharedSlice> {
    let Source::Memory(pieces) = source else { return None };
    let mut skip = pos.checked_sub(range.pos)? as usize;
    for piece in pieces {
        if skip < piece.len() {
            return Some(piece.part(skip, piece.len() - skip));
        }
        skip -= piece.len();
    }
    None
}

fn take_read(part: &mut PartCheck, done: Completion) -> Result<(), LoadError> {
    let (Op::Read { pos, max, into, .. } | Op::ReadOnce { pos, max, into, .. }) = done.op else {
        unreachable!("a check only reads");
    };
    part.is_reading = false;
    let check = part.running.as_mut().expect("it has asked for the read");
    let wanted = check.wanted().expect("it has asked for the read").start;
    match (done.result, into.bytes().get((wanted - pos) as usize..).unwrap_or_default()) {
        (Err(errno), _) if errno.is_transient() => {}
        (Err(errno), _) => return Err(LoadError::of(errno, pos..pos + u64::from(max))),
        (Ok(_), []) => return Err(LoadError::FileEndsAt(wanted)),
        (Ok(_), bytes) => check.feed(bytes),
    }
    Ok(())
}
