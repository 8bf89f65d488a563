//! Assembles the response to a fetch from its headers and its records.
//!
//! | The records are in | and reach the response                                  |
//! |--------------------|---------------------------------------------------------|
//! | the log's memory   | by reference                                            |
//! | the page cache     | by a read, or zero-copy with sendfile(2) or splice(2)   |
//! | a disk             | by asynchronous reads, within the cold-read budget      |
//!
//! The shard's thread never blocks on a disk. `connections/send.rs` sends the finished pieces.

use std::task::Poll;

use super::Fetches;
use super::disk_reads::STEP_BYTES;
use super::part::{PartResult, Source};
use super::request::{Fetch, Phase};
use crate::io::buffers::{DIRECT_BLOCK, Window, blocks_around};
use crate::io::send_path::SendPath;
use crate::io::{Completion, Errno, Io, Op, Outcome};
use crate::log::FileRange;
use crate::shard::histograms::Stage;
use crate::shard::label::Label;
use crate::shard::response::{Piece, Response};
use crate::shard::{ColdReads, ShardRefs};
use crate::types::Micros;

/// A range this short at the end of a log was just written, and is assumed to be cached.
const TAIL_BYTES: u64 = 64 << 10;

fn is_tail(range: &FileRange) -> bool {
    range.at_end && range.len <= TAIL_BYTES
}

impl Fetches {
    /// Begins the response, once all parts are located.
    pub(super) fn begin_response<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
    ) -> Poll<Response> {
        if fetch.draft.path.is_none() {
            fetch.spec.envelope.seal(&fetch.results);
            self.choose_sources(refs, fetch);
        }
        let (mut copied, mut blocks, mut copies_oversized) = (0, 0, false);
        for result in &fetch.results {
            let Some((range, source)) = result.records() else { continue };
            copied += result.unwritten().iter().map(|piece| piece.len()).sum::<usize>();
            match source {
                Source::ZeroCopy | Source::Memory(_) => {}
                Source::DirectRead => blocks += blocks_around(range.pos, range.len).1 as usize,
                _ => {
                    copied += range.len as usize;
                    copies_oversized |= is_oversized(refs, range);
                }
            }
        }
        let (len, pool) = (fetch.spec.envelope.len(&fetch.results) + copied, refs.cx.pool);
        let window = match copied + blocks {
            // A response that copies no records may exceed the pool's limit.
            0 => Some(pool.window_past_bound(len)),
            // TLS rules sendfile out, so one such response at a time may exceed the limit too.
            _ if copies_oversized && pool.in_use() <= pool.bytes_max() => {
                Some(pool.window_past_bound(len))
            }
            _ if blocks > 0 && pool.in_use() + len + blocks > pool.bytes_max() => None,
            _ => pool.window(len),
        };
        let Some(mut window) = window else {
            // The pool is exhausted. Responses in flight will free memory.
            refs.cx.metrics.count(|sum| sum.backpressure += 1);
            refs.cx.events.note_pool_exhausted();
            fetch.phase = Phase::AwaitingMemory;
            self.tasks.wake_at(refs.cx.events.now().plus(Micros(200)), fetch.id);
            return Poll::Pending;
        };
        refs.cx.metrics.count(|sum| sum.fetch_bytes += fetch.total_bytes());
        fetch.spec.envelope.write_start(&fetch.results, fetch.total_bytes(), &mut window);
        self.assemble(refs, fetch, window, 0)
    }

    fn choose_sources<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, fetch: &mut Fetch) {
        let (conn, now) = (fetch.request.conn, refs.cx.events.now());
        let is_lagging = refs.connections.read_ahead(conn).is_some_and(|one| one.is_behind());
        let path = refs.connections.transport(conn).map_or(SendPath::Send, |transport| {
            self.send_path.choose_for(&mut refs.cx, transport, fetch.total_bytes())
        });
        fetch.draft.path = Some(path);
        for at in 0..fetch.results.len() {
            let Some((range, _)) = fetch.results[at].records() else { continue };
            let handle = fetch.spec.parts[at].handle;
            refs.partitions.with(handle, |partition| partition.count_fetched(range.len, now));
            let log = refs.partitions.log_even_if_deleted(handle);
            if self.chunks.as_ref().is_some_and(|cache| cache.owns(range.file.id())) {
                refs.cx.metrics.count(|sum| sum.remote_fetch_bytes += range.len);
            }
            let unwritten = log.map_or(0, |log| fetch.split_unwritten(at, log));
            refs.cx.metrics.count(|sum| sum.count_sent(SendPath::Send, unwritten));
            let (range, _) = fetch.records(at);
            // The last part can be read without a residency check. But a miss makes the kernel load
            // the pages, so this is not tried for lagging consumers, nor with `dontcache`.
            let tries = !is_lagging && refs.cx.config.fetch.cold_reads == ColdReads::Cached;
            let may_try = at + 1 == fetch.results.len() && (tries || is_tail(range));
            let source = source_of(refs, fetch, at, may_try);
            let uses_path = matches!(source, Source::ZeroCopy) || path == SendPath::SendZc;
            let used = if uses_path { path } else { SendPath::Send };
            refs.cx.metrics.count(|sum| sum.count_sent(used, range.len));
            self.set_source(refs, fetch, at, source);
        }
    }

    /// Sets the source of a part, and reads ahead of a lagging consumer, except with `dontcache`.
    fn set_source<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        new: Source,
    ) {
        let PartResult::Range { range, source, .. } = &mut fetch.results[at] else { return };
        *source = new;
        let is_cold = matches!(source, Source::CopyFromDisk);
        if is_cold || matches!(source, Source::DirectRead) {
            refs.cx.metrics.count(|sum| sum.fetch_bytes_cold += range.len);
        }
        let Some(state) = refs.connections.read_ahead(fetch.request.conn) else { return };
        if matches!(source, Source::ResidencyUnknown) {
            return;
        }
        state.set_behind(is_cold);
        let uses_page_cache = refs.cx.config.fetch.cold_reads == ColdReads::Cached
            && !matches!(source, Source::Memory(_) | Source::DirectRead);
        if range.at_end || !uses_page_cache {
            return;
        }
        let (file, end) = (range.file.id(), range.pos + range.len);
        let Some((pos, len)) = state.advance(file, range.pos..end, is_cold) else { return };
        if self.disk_reads.take_spare(len as u32) {
            refs.cx.events.submit(Op::ReadAhead { file, pos, len: len as u32 }, Label::ReadAhead);
        } else {
            state.undo(pos);
        }
    }

    /// Appends the parts from number `from` on, until one needs a read or the response is complete.
    fn assemble<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
        mut window: Window,
        from: usize,
    ) -> Poll<Response> {
        let by_splice = fetch.draft.path == Some(SendPath::Splice);
        for at in from..=fetch.results.len() {
            let unwritten =
                at.checked_sub(1).map_or(&[][..], |last| fetch.results[last].unwritten());
            unwritten.iter().for_each(|piece| window.extend_from_slice(piece));
            let Some(result) = fetch.results.get(at) else { break };
            fetch.spec.envelope.write_part(at, fetch.spec.parts[at].handle, result, &mut window);
            match result.records().filter(|(range, _)| range.len > 0) {
                None => {}
                Some((_, Source::Memory(held))) => {
                    fetch.draft.cut(&mut window);
                    fetch.draft.pieces.extend(held.iter().cloned().map(Piece::Bytes));
                }
                Some((range, Source::ZeroCopy)) => {
                    fetch.draft.cut(&mut window);
                    let (file, pos, len) = (range.file.clone(), range.pos, range.len as u32);
                    fetch.draft.pieces.push(Piece::File { file, pos, len, by_splice });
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
        fetch.spec.envelope.write_end(&mut window);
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
        let source = cache_or_disk(refs, range);
        self.set_source(refs, fetch, at, source);
        fetch.draft.window = Some(window);
        self.read_part(refs, fetch, at, 0)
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
        let file = range.file.id();
        let ((from, len), is_cached, in_blocks) = match source {
            Source::CopyFromCache => ((range.pos, range.len), true, false),
            Source::DirectRead => (blocks_around(range.pos, range.len), false, true),
            _ => ((range.pos, range.len), false, false),
        };
        let left = len as u32 - have;
        let max = if is_cached { left } else { left.min(STEP_BYTES) };
        if !is_cached && !self.disk_reads.take(fetch.id, max) {
            fetch.phase = Phase::AwaitingReadBudget { at, have };
            return Poll::Pending;
        }
        fetch.phase = Phase::Reading { at, have };
        let pos = from + u64::from(have);
        let into = if in_blocks {
            // The pool had capacity for this when the response began.
            let blocks = fetch.draft.blocks.take();
            blocks.unwrap_or_else(|| refs.cx.pool.window_past_bound(len as usize))
        } else {
            fetch.draft.window.take().expect("no read has it")
        };
        let op = match refs.cx.config.fetch.cold_reads {
            ColdReads::Dontcache if !is_cached && !in_blocks => {
                Op::ReadOnce { file, pos, max, into }
            }
            _ => Op::Read { file, pos, max, into },
        };
        let label = if is_cached { Label::Fetch(fetch.id) } else { Label::DiskRead(fetch.id) };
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
            Op::Read { pos, into, .. } | Op::ReadOnce { pos, into, .. },
            Phase::Reading { at, have },
        ) = (done.op, fetch.phase)
        else {
            unreachable!("only reads fill a response");
        };

        if matches!(done.result, Ok(Outcome::Bytes(0)) | Err(Errno::EIO))
            && let Some(cache) = &mut self.chunks
            && cache.discard(&mut refs.cx, fetch.records(at).0.file.id())
        {
            return Poll::Ready(read_failed(fetch, at, pos, "the cached chunk is unreadable"));
        }
        let got = match done.result {
            Ok(Outcome::Bytes(0)) => return Poll::Ready(file_ended(refs, fetch, at, pos)),
            Ok(Outcome::Bytes(bytes)) => bytes,
            Err(errno) if errno.is_transient() => 0,
            other => return Poll::Ready(read_failed(fetch, at, pos, &format!("{other:?}"))),
        };
        let have = have + got;
        let (range, source) = fetch.records(at);
        if matches!(source, Source::DirectRead) {
            return self.on_direct_read(refs, fetch, at, have, into);
        }
        if u64::from(have) < range.len {
            fetch.draft.window = Some(into);
            return self.read_part(refs, fetch, at, have);
        }
        self.assemble(refs, fetch, into, at + 1)
    }

    /// Handles an `O_DIRECT` read, and cuts the part out of the blocks once they are complete.
    fn on_direct_read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
        at: usize,
        have: u32,
        mut blocks: Window,
    ) -> Poll<Response> {
        let (range, _) = fetch.records(at);
        let (pos, len, from) = (range.pos, range.len, blocks_around(range.pos, range.len).0);
        let end = from + u64::from(have);
        if end < pos + len {
            if !(have as usize).is_multiple_of(DIRECT_BLOCK) {
                // Only the end of a file yields a partial block.
                return Poll::Ready(file_ended(refs, fetch, at, end));
            }
            fetch.draft.blocks = Some(blocks);
            return self.read_part(refs, fetch, at, have);
        }
        blocks.skip((pos - from) as usize);
        let records = blocks.take(len as usize);
        let mut window = fetch.draft.window.take().expect("blocks have a window of their own");
        fetch.draft.cut(&mut window);
        fetch.draft.pieces.push(Piece::Bytes(records.into()));
        self.assemble(refs, fetch, window, at + 1)
    }
}

/// Chooses the source of a part's records. `may_try` allows a read without a residency check.
fn source_of<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    fetch: &Fetch,
    at: usize,
    may_try: bool,
) -> Source {
    let ((range, _), handle) = (fetch.records(at), fetch.spec.parts[at].handle);
    if range.len == 0 {
        return Source::Memory(Vec::new());
    }
    let held = refs.partitions.with(handle, |partition| partition.log().in_memory(range));
    if let Some(held) = held.flatten() {
        return Source::Memory(held);
    }
    if range.file.is_direct() {
        return Source::DirectRead;
    }
    if is_oversized(refs, range)
        && refs.connections.transport(fetch.request.conn).is_none_or(|one| one.allows_zero_copy())
    {
        return Source::ZeroCopy;
    }
    if fetch.draft.path.is_some_and(|path| path.uses_page_cache()) {
        let is_cached = refs.cx.events.is_resident(range.file.id(), range.pos, range.len as u32);
        return if is_cached { Source::ZeroCopy } else { Source::CopyFromDisk };
    }
    if may_try { Source::ResidencyUnknown } else { cache_or_disk(refs, range) }
}

/// A batch that was stored under larger limits may never fit the pool, so it is sent by sendfile.
fn is_oversized<I: Io>(refs: &ShardRefs<'_, I>, range: &FileRange) -> bool {
    range.len as usize > refs.cx.config.fetch_bytes_max.max(refs.cx.pool.bytes_max() / 4)
}

fn cache_or_disk<I: Io>(refs: &mut ShardRefs<'_, I>, range: &FileRange) -> Source {
    let is_cached =
        is_tail(range) || refs.cx.events.is_resident(range.file.id(), range.pos, range.len as u32);
    if is_cached { Source::CopyFromCache } else { Source::CopyFromDisk }
}

/// Reports a segment that was truncated from outside, to its log and to the client.
fn file_ended<I: Io>(refs: &mut ShardRefs<'_, I>, fetch: &Fetch, at: usize, pos: u64) -> Response {
    let (handle, base) = (fetch.spec.parts[at].handle, fetch.records(at).0.segment);
    let why = refs.partitions.with(handle, |partition| partition.log().file_ended(base, pos));
    read_failed(fetch, at, pos, &why.unwrap_or_else(|| "the file ends here".to_owned()))
}

/// Fails the whole request. No byte of the response has been sent yet.
fn read_failed(fetch: &Fetch, at: usize, pos: u64, why: &str) -> Response {
    let handle = fetch.spec.parts[at].handle;
    let offset = fetch.spec.parts[at].offset;
    let message = format!("reading offset {offset} of handle {:#x} at byte {pos}: {why}", handle.0);
    tracing::error!("fetch: {message}");
    fetch.failed(handle, &message)
}
