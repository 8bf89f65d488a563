//! Drives a log's lookups. A lookup does no I/O: it names the read or open that it needs next, and
//! continues with the result.

use std::ops::Range;
use std::task::Poll;

use crate::io::{Completion, Errno, FileId, Io, Op};
use crate::log::{
    AbortedList, AbortedLookup, CommittedLookup, Located, LookupStep, LostIndex, OffsetLookup,
    Partition, TimeLookup, TimeProgress,
};
use crate::request_error::RequestError;
use crate::shard::config::ColdReads;
use crate::shard::context::Context;
use crate::shard::event_loop::label::Label;
use crate::shard::work::cost;
use crate::throttle::log_seldom;

/// Most synchronous reads from the page cache in one poll. Each costs less than an iteration.
const CACHED_READS_MAX: usize = 8;

pub(super) trait Lookup {
    type Output;
    fn step(&mut self, log: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<Self::Output>;

    /// Handles `EIO` from the read of `bytes`. Returns true if the lookup can continue.
    fn read_failed(&mut self, log: &mut Partition, bytes: Range<u64>) -> bool;
}

macro_rules! impl_lookup {
    ($lookup:ty, $output:ty) => {
        impl Lookup for $lookup {
            type Output = $output;

            fn step(&mut self, log: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<$output> {
                <$lookup>::step(self, log, bytes)
            }

            fn read_failed(&mut self, log: &mut Partition, bytes: Range<u64>) -> bool {
                <$lookup>::read_failed(self, log, bytes)
            }
        }
    };
}

impl_lookup!(OffsetLookup, Located);
impl_lookup!(CommittedLookup, Result<Located, LostIndex>);
impl_lookup!(AbortedLookup, Result<AbortedList, LostIndex>);

impl Lookup for TimeLookup {
    type Output = TimeProgress;

    fn step(&mut self, log: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<TimeProgress> {
        self.step_to_batch(log, bytes)
    }

    fn read_failed(&mut self, log: &mut Partition, bytes: Range<u64>) -> bool {
        TimeLookup::read_failed(self, log, bytes)
    }
}

/// Continues a lookup with the completion of its last read. If it has to wait, its next operation
/// is submitted for the task `id`.
pub(super) fn poll_lookup<I: Io, L: Lookup>(
    cx: &mut Context<'_, I>,
    id: u32,
    lookup: &mut L,
    log: &mut Partition,
    done: Option<Completion>,
) -> Poll<Result<L::Output, RequestError>> {
    poll_lookup_unless(cx, id, lookup, log, done, |_, _| false)
}

/// Like [`poll_lookup`], but skips a read for which `waits` returns true. The caller then polls
/// again later.
pub(super) fn poll_lookup_unless<I: Io, L: Lookup>(
    cx: &mut Context<'_, I>,
    id: u32,
    lookup: &mut L,
    log: &mut Partition,
    done: Option<Completion>,
    mut waits: impl FnMut(FileId, Range<u64>) -> bool,
) -> Poll<Result<L::Output, RequestError>> {
    let failed = |why: String| Poll::Ready(Err(RequestError::storage(why)));
    let mut step = match done.map(|done| (done.op, done.result)) {
        None => lookup.step(log, None),
        Some((Op::Read { into, .. } | Op::ReadOnce { into, .. }, Ok(_))) => {
            lookup.step(log, Some(into.bytes()))
        }
        Some((Op::Read { .. } | Op::ReadOnce { .. }, Err(errno))) if errno.is_transient() => {
            lookup.step(log, None)
        }
        Some((
            Op::Read { file, pos, max, .. } | Op::ReadOnce { file, pos, max, .. },
            Err(Errno::EIO),
        )) => {
            cx.note_read_error(file);
            if !lookup.read_failed(log, pos..pos + u64::from(max)) {
                return Poll::Ready(Err(read_error(log)));
            }
            lookup.step(log, None)
        }
        Some((op, result)) => return failed(format!("{op:?}: {result:?}")),
    };
    let is_dontcache = cx.config.fetch.cold_reads == ColdReads::Dontcache;
    for _ in 0..CACHED_READS_MAX {
        let LookupStep::Read { file, pos, max } = step else { break };
        if waits(file, pos..pos + u64::from(max)) {
            return Poll::Pending;
        }
        // A miss would make the kernel load the pages, and they would stay in the page cache.
        if is_dontcache && !cx.events.is_resident(file, pos, max) {
            break;
        }
        let mut into = cx.pool.window_past_bound(max as usize);
        if !cx.events.read_cached(file, pos, max, &mut into) {
            // Some file systems do not support `RWF_NOWAIT`.
            if !log.config().direct && !cx.events.is_resident(file, pos, max) {
                log.note_cache_miss(file, pos);
            }
            break;
        }
        cx.work.charge(cost::copy(into.len()));
        step = lookup.step(log, Some(into.bytes()));
    }
    let op = match step {
        LookupStep::Ready(output) => return Poll::Ready(Ok(output)),
        LookupStep::Failed { path, errno } => {
            return failed(format!("{}: {errno}", path.display()));
        }
        LookupStep::Open { path, how } => Op::Open { path, how },
        LookupStep::Read { file, pos, max } => {
            // Lookups read a few KiB, so they may exceed the pool's limit.
            let into = cx.pool.window_past_bound(max as usize);
            if is_dontcache {
                Op::ReadOnce { file, pos, max, into }
            } else {
                Op::Read { file, pos, max, into }
            }
        }
    };
    cx.events.submit(op, Label::Fetch(id));
    Poll::Pending
}

pub(super) fn lost_index_error(lost: LostIndex) -> RequestError {
    let dir = lost.path.parent().unwrap_or(&lost.path).display();
    let why = format!(
        "{}: this list of aborted transactions is missing, damaged or unreadable; to rebuild it, \
         stop the server and run `ringlog index-rebuild --all {dir}`, or, if its segment is only \
         in the bucket, `ringlog repair --remote URL {dir}`",
        lost.path.display()
    );
    log_seldom!(error, "{why}");
    RequestError::storage(why)
}

/// The retriable error for a read that has failed, and whose damage is not listed.
pub(super) fn read_error(log: &Partition) -> RequestError {
    let dir = log.dir().display();
    RequestError::storage(format!(
        "{dir}: a read has failed or got damaged bytes; the server's log says more"
    ))
}
