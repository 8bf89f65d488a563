//! Assembles the response to a fetch from its headers and its records.
//!
//! The shard's thread never blocks on a disk. `connections/send.rs` sends the finished pieces.

use std::ops::Range;
use std::task::{Poll, ready};

use super::Fetches;
use super::check::CheckFailure;
use super::locate::HOLD_TIMEOUT;
use super::part::Source;
use super::request::{Fetch, Phase};
use super::source::{NotLoaded, is_oversized, note_sent, stream_if_large};
use super::tasks::Task;
use crate::io::buffers::{SharedSlice, Window};
use crate::io::send_path::SendPath;
use crate::io::{Completion, Errno, FileId, Io, Op, Outcome};
use crate::metrics::histograms::Stage;
use crate::shard::cold_reads::loads::{LoadError, STEP_BYTES};
use crate::shard::config::ColdReads;
use crate::shard::event_loop::label::Label;
use crate::shard::refs::ShardRefs;
use crate::shard::response::{FilePart, Piece, Response};
use crate::shard::work::cost;
use crate::throttle::log_seldom;
use crate::types::Micros;

/// A shortage that lasts is reported this often, so that stalled connections get closed.
const SHORTAGE_CHECK_EVERY: Micros = Micros(2_000);

/// From this many read errors on, a fetch gives up the partitions that have them.
const READ_ERRORS_MAX: u32 = 4;

/// A short piece of the block cache is copied, or a slow consumer would pin its whole chunk.
fn is_copied(piece: &SharedSlice) -> bool {
    piece.len() < 32 << 10
}

impl Fetches {
    /// Begins the response, once all parts are located.
    pub(super) fn begin_response<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
    ) -> Poll<Response> {
        if fetch.draft.path.is_none() {
            fetch.envelope.seal(&fetch.results);
            self.choose_sources(refs, fetch);
        }
        stream_if_large(fetch, refs.cx.pool);
        let has_loaded = fetch.draft.has_cold_parts;
        if has_loaded {
            match ready!(self.poll_cold_parts(refs, fetch)) {
                Ok(()) => stream_if_large(fetch, refs.cx.pool),
                Err(NotLoaded::LacksMemory) => return self.await_memory(refs, fetch),
                Err(NotLoaded::Failed { at, error }) => {
                    return self.load_failed(refs, fetch, at, error);
                }
            }
        }
        let mut copied: usize = fetch.draft.unwritten.iter().map(|(_, piece)| piece.len()).sum();
        let mut holds_memory = false;
        for result in &fetch.results {
            let Some((range, source)) = result.records() else { continue };
            match source {
                Source::ZeroCopy | Source::Streamed => {}
                Source::Memory(held) => {
                    copied +=
                        held.iter().filter(|it| is_copied(it)).map(|it| it.len()).sum::<usize>();
                    holds_memory |= !held.is_empty();
                }
                _ => copied += range.len as usize,
            }
        }
        let (len, pool) = (fetch.envelope.len(&fetch.results) + copied, refs.cx.pool);
        let window = match copied {
            // A response that copies no records may exceed the pool's limit.
            0 => Some(pool.window_past_bound(len)),
            // So may one response at a time that would throw its direct loads away by waiting. Its
            // own loads do not count, because they would be there again after any wait.
            _ if has_loaded
                && holds_memory
                && pool.in_use() <= pool.bytes_max() + fetch.draft.load_bytes =>
            {
                Some(pool.window_past_bound(len))
            }
            _ => pool.window(len),
        };
        let Some(mut window) = window else { return self.await_memory(refs, fetch) };
        refs.cx.work.charge(cost::copy(len));
        (0..fetch.results.len()).for_each(|at| note_sent(refs, fetch, at));
        refs.cx.metrics.count(|sum| sum.fetch_bytes += fetch.total_bytes());
        fetch.envelope.write_start(&fetch.results, fetch.total_bytes(), &mut window);
        self.assemble(refs, fetch, window, 0)
    }

    /// Queues a fetch until responses in flight have freed memory.
    fn await_memory<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
    ) -> Poll<Response> {
        refs.cx.metrics.count(|sum| sum.backpressure += 1);
        refs.cx.events.note_pool_exhausted();
        fetch.release_cached_records();
        fetch.phase = Phase::AwaitingMemory;
        self.awaiting_memory.push_back(fetch.id);
        self.last_shortage = (refs.cx.pool.in_use(), refs.cx.events.now());
        Poll::Pending
    }

    /// The time at which the fetches that wait for memory ask again, even if none was freed.
    #[inline]
    pub(super) fn memory_deadline(&self) -> Micros {
        if self.awaiting_memory.is_empty() {
            Micros::NEVER
        } else {
            self.last_shortage.1.plus(SHORTAGE_CHECK_EVERY)
        }
    }

    /// Offers freed memory to the fetches that wait for it, oldest first.
    #[inline]
    pub fn retry_awaiting_memory<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>) {
        if self.awaiting_memory.is_empty()
            || refs.cx.pool.in_use() >= self.last_shortage.0
                && refs.cx.events.now() < self.memory_deadline()
        {
            return;
        }
        for _ in 0..self.awaiting_memory.len() {
            if let Some(id) = self.awaiting_memory.pop_front()
                && let Some(Task::Fetch(fetch)) = self.tasks.get(id)
                && fetch.phase == Phase::AwaitingMemory
            {
                self.poll_task(refs, id, None);
            }
        }
    }

    /// Appends the parts from number `from` on, until one needs a read or the response is complete.
    fn assemble<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
        mut window: Window,
        mut from: usize,
    ) -> Poll<Response> {
        loop {
            while let Some((_, piece)) = fetch.draft.unwritten.pop_front_if(|(at, _)| *at < from) {
                window.extend_from_slice(&piece);
            }
            let Some(at) = fetch.envelope.next_part(from, &fetch.results) else { break };
            if fetch.results[at].records().is_some_and(|(range, _)| !range.is_checked) {
                match self.poll_check(refs, fetch, at, None) {
                    Poll::Ready(Ok(())) => {}
                    Poll::Ready(Err(failure)) => {
                        return self.check_failed(refs, fetch, at, failure);
                    }
                    Poll::Pending => {
                        (fetch.phase, fetch.draft.window) =
                            (Phase::Checking { at, has_head: false }, Some(window));
                        return Poll::Pending;
                    }
                }
            }
            let result = &fetch.results[at];
            from = at + 1;
            fetch.envelope.write_part(at, fetch.spec.parts[at].handle, result, &mut window);
            match result.records().filter(|(range, _)| range.len > 0) {
                None => {}
                Some((_, Source::Memory(held))) => {
                    for piece in held {
                        if is_copied(piece) {
                            window.extend_from_slice(piece);
                        } else {
                            fetch.draft.cut(&mut window);
                            fetch.draft.pieces.push(Piece::Bytes(piece.clone()));
                        }
                    }
                }
                Some((range, source @ (Source::ZeroCopy | Source::Streamed))) => {
                    fetch.draft.cut(&mut window);
                    let handle = fetch.spec.parts[at].handle;
                    let mut part = FilePart::new(range.clone(), handle, fetch.located);
                    fetch.draft.pieces.push(if matches!(source, Source::ZeroCopy) {
                        // An oversized part is sent whatever the page cache had.
                        part.cached_at.take_if(|_| is_oversized(refs, range));
                        Piece::File(part, fetch.draft.path.unwrap_or(SendPath::Sendfile))
                    } else {
                        Piece::Unread(part, refs.partitions.drive(handle) as u16)
                    });
                }
                Some((_, Source::ResidencyUnknown)) => {
                    return self.try_cached_read(refs, fetch, at, window);
                }
                Some(_) => {
                    fetch.draft.window = Some(window);
                    return self.read_part(refs, fetch, at, 0);
                }
            }
        }
        fetch.envelope.write_end(&mut window);
        refs.cx.metrics.record_latency(Stage::Read, refs.cx.events.now().since(fetch.located));
        fetch.draft.cut(&mut window);
        let pieces = std::mem::take(&mut fetch.draft.pieces);
        let send_zc = fetch.draft.path == Some(SendPath::SendZc);
        Poll::Ready(Response::Fetched { pieces, began: fetch.began, send_zc })
    }

    /// Reads a part synchronously if all of it is cached. A failure needs a residency check,
    /// because some file systems do not support `RWF_NOWAIT`.
    fn try_cached_read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
        at: usize,
        mut window: Window,
    ) -> Poll<Response> {
        let (range, _) = fetch.records(at);
        if refs.cx.events.read_cached(range.file.id(), range.pos, range.len as u32, &mut window) {
            self.set_source(refs, fetch, at, Source::CopyFromCache);
            return self.assemble(refs, fetch, window, at + 1);
        }
        let is_cached = refs.cx.events.is_resident(range.file.id(), range.pos, range.len as u32);
        if !is_cached {
            let (file, pos) = (range.file.id(), range.pos);
            refs.partitions
                .with(fetch.spec.parts[at].handle, |it| it.log_mut().note_cache_miss(file, pos));
        }
        self.set_source(
            refs,
            fetch,
            at,
            if is_cached { Source::CopyFromCache } else { Source::CopyFromDisk },
        );
        (fetch.phase, fetch.draft.window) = (Phase::Checking { at, has_head: true }, Some(window));
        self.resume_check(refs, fetch, at, true, None)
    }

    /// Continues the check of a part, and then the response.
    pub(super) fn resume_check<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        has_head: bool,
        done: Option<Completion>,
    ) -> Poll<Response> {
        if !fetch.records(at).0.is_checked
            && let Err(failure) = ready!(self.poll_check(refs, fetch, at, done))
        {
            return self.check_failed(refs, fetch, at, failure);
        }
        if has_head {
            return self.read_part(refs, fetch, at, 0);
        }
        let window = fetch.draft.window.take().expect("no read has it");
        self.assemble(refs, fetch, window, at)
    }

    #[cold]
    fn check_failed<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        failure: CheckFailure,
    ) -> Poll<Response> {
        match failure {
            CheckFailure::Refused => self.start_again(refs, fetch, at),
            CheckFailure::Read(error) => self.load_failed(refs, fetch, at, error),
        }
    }

    /// Submits a read for the rest of a part, of which `have` bytes are read. Cold reads proceed in
    /// steps, each within the cold-read budget.
    pub(super) fn read_part<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
        at: usize,
        have: u32,
    ) -> Poll<Response> {
        let (range, source) = fetch.records(at);
        let (file, is_cached) = (range.file.id(), matches!(source, Source::CopyFromCache));
        let (pos, left) = (range.pos + u64::from(have), range.len as u32 - have);
        let drive = refs.partitions.drive(fetch.spec.parts[at].handle);
        let step =
            || STEP_BYTES.min(refs.cx.disk.read_bytes_max(drive, refs.cx.events.now()) as u32);
        let max = if is_cached { left } else { left.min(step()) };
        if !is_cached && !self.disk_reads.take(&mut refs.cx, drive, fetch.id, max) {
            fetch.phase = Phase::AwaitingReadBudget { at, have };
            return Poll::Pending;
        }
        fetch.phase = Phase::Reading { at, have };
        let into = fetch.draft.window.take().expect("no read has it");
        let op = match refs.cx.config.fetch.cold_reads {
            ColdReads::Dontcache if !is_cached => Op::ReadOnce { file, pos, max, into },
            _ => Op::Read { file, pos, max, into },
        };
        let label = if is_cached {
            Label::Fetch(fetch.id)
        } else {
            Label::DiskRead { drive: drive as u16, task: fetch.id }
        };
        refs.cx.events.submit(op, label);
        Poll::Pending
    }

    /// Handles the completion of a read of records.
    pub(super) fn on_read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
        done: Completion,
    ) -> Poll<Response> {
        let (
            Op::Read { pos, max, into, .. } | Op::ReadOnce { pos, max, into, .. },
            Phase::Reading { at, have },
        ) = (done.op, fetch.phase)
        else {
            unreachable!("only reads fill a response");
        };

        if matches!(done.result, Err(Errno::EIO)) {
            return self.retry_around(refs, fetch, at, pos..pos + u64::from(max));
        }
        let got = match done.result {
            Ok(Outcome::Bytes(0)) => {
                return self.load_failed(refs, fetch, at, LoadError::FileEndsAt(pos));
            }
            Ok(Outcome::Bytes(bytes)) => bytes,
            Err(errno) if errno.is_transient() => 0,
            other => return Poll::Ready(read_failed(fetch, at, pos, &format!("{other:?}"))),
        };
        let have = have + got;
        if u64::from(have) < fetch.records(at).0.len {
            fetch.draft.window = Some(into);
            return self.read_part(refs, fetch, at, have);
        }
        self.assemble(refs, fetch, into, at + 1)
    }

    fn load_failed<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        error: LoadError,
    ) -> Poll<Response> {
        Poll::Ready(match error {
            LoadError::Unreadable(bytes) => return self.retry_around(refs, fetch, at, bytes),
            LoadError::FileEndsAt(pos)
                if self
                    .chunks
                    .as_mut()
                    .is_some_and(|it| it.discard(&mut refs.cx, fetch.records(at).0.file.id())) =>
            {
                read_failed(fetch, at, pos, "the cached chunk is unreadable")
            }
            LoadError::FileEndsAt(pos) => file_ended(refs, fetch, at, pos),
            LoadError::Failed(errno) => {
                read_failed(fetch, at, fetch.records(at).0.pos, &errno.to_string())
            }
        })
    }

    /// Reports `EIO` in the records of a part, and starts the fetch again.
    #[cold]
    fn retry_around<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        bytes: Range<u64>,
    ) -> Poll<Response> {
        let (range, handle) = (fetch.records(at).0, fetch.spec.parts[at].handle);
        if !self.discard_chunk(refs, range.file.id()) {
            refs.partitions.with(handle, |open| open.log_mut().read_failed(range.segment, bytes));
        }
        self.start_again(refs, fetch, at)
    }

    /// Starts a fetch again after a fault in part `at`. That part then waits for its log's
    /// inspection, or for a new download, and the others are served.
    fn start_again<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
    ) -> Poll<Response> {
        fetch.read_errors += 1;
        let now = refs.cx.events.now();
        if fetch.read_errors >= READ_ERRORS_MAX || now.since(fetch.arrived) >= HOLD_TIMEOUT {
            fetch.unreadable.push(fetch.spec.parts[at].handle);
        }
        fetch.clear_results();
        fetch.restart(now);
        self.poll_fetch(refs, fetch, None)
    }

    /// Counts a read error. Returns true if the file is a cached chunk, which is then dropped.
    fn discard_chunk<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, file: FileId) -> bool {
        refs.cx.note_read_error(file);
        self.chunks.as_mut().is_some_and(|cache| cache.discard(&mut refs.cx, file))
    }

    /// Reports `EIO` in the records of a response that had begun. Its connection is closed, and
    /// the client's next fetch is served around the damage.
    #[cold]
    pub fn send_failed<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        file: FileId,
        bytes: Range<u64>,
    ) {
        if !self.discard_chunk(refs, file) {
            refs.partitions.read_failed(file, bytes);
        }
    }
}

/// Reports a segment that was truncated from outside, to its log and to the client.
fn file_ended<I: Io>(refs: &mut ShardRefs<'_, I>, fetch: &Fetch, at: usize, pos: u64) -> Response {
    let (handle, base) = (fetch.spec.parts[at].handle, fetch.records(at).0.segment);
    let why = refs.partitions.with(handle, |partition| partition.log_mut().file_ended(base, pos));
    read_failed(fetch, at, pos, &why.unwrap_or_else(|| "the file ends here".to_owned()))
}

/// Fails the whole request. No byte of the response has been sent yet.
fn read_failed(fetch: &Fetch, at: usize, pos: u64, why: &str) -> Response {
    let handle = fetch.spec.parts[at].handle;
    let offset = fetch.spec.parts[at].offset;
    let message = format!("reading offset {offset} of handle {:#x} at byte {pos}: {why}", handle.0);
    log_seldom!(error, "fetch: {message}");
    fetch.failed(handle, &message)
}
