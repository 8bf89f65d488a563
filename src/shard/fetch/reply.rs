//! Assembles the response to a fetch from its headers and its records.
//!
//! | The records are in | and reach the response                                  |
//! |--------------------|---------------------------------------------------------|
//! | the log's memory   | by reference                                            |
//! | the page cache     | by a read, or zero-copy with sendfile(2) or splice(2)   |
//! | a disk             | by asynchronous reads, within the cold-read budget      |
//!
//! The shard's thread never blocks on a disk. `connections/send.rs` sends the finished pieces.

use super::disk_reads::STEP_BYTES;
use super::request::{Fetch, Phase};
use super::send_path::Peer;
use super::{Came, Fetches};
use crate::io::buffers::{DIRECT_BLOCK, Shared, Window, blocks_around};
use crate::io::sending::SendPath;
use crate::io::{FileId, Io, Op, Outcome};
use crate::log::FileRange;
use crate::shard::ColdReads;
use crate::shard::connections::connection::ConnId;
use crate::shard::context::ShardRefs;
use crate::shard::histograms::Stage;
use crate::shard::label::Label;
use crate::shard::response::{Answer, Piece};
use crate::types::{Handle, Micros};

/// A range this short at the end of a log was just written, and is assumed to be cached.
const TAIL_BYTES: u64 = 64 << 10;

fn is_tail(range: &FileRange) -> bool {
    range.at_end && range.len <= TAIL_BYTES
}

/// The place that the record bytes of a part come from.
#[derive(Clone, Debug, Default)]
pub enum Source {
    /// The page cache: read into the reply at once.
    #[default]
    CopyFromCache,
    /// The page cache or the disk: a read that doesn't wait will tell.
    ResidencyUnknown,
    /// The disk: read into the reply, when there is a share of it.
    CopyFromDisk,
    /// The same, for a file that is read in whole blocks: into a window of its own.
    DirectRead,
    /// The file's cached pages, which the socket takes as they are.
    ZeroCopy,
    /// The log still has them in memory.
    Memory(Vec<Shared>),
}

/// A reply under way.
#[derive(Debug, Default)]
pub struct Draft {
    path: Option<SendPath>,
    /// Finished pieces, which stand before the bytes in `window`.
    pieces: Vec<Piece>,
    /// Heads, and what is read behind them. Absent while a read fills it.
    window: Option<Window>,
    /// The blocks that a part is read into.
    blocks: Option<Window>,
}

impl Draft {
    /// Makes a piece of the bytes in the window.
    fn cut(&mut self, window: &mut Window) {
        let len = window.len();
        if len > 0 {
            self.pieces.push(Piece::Bytes(window.take(len).into()));
        }
    }
}

impl Fetches {
    /// Begins the response, once all parts are located.
    pub(super) fn reply<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
    ) -> Option<Answer> {
        if fetch.draft.path.is_none() {
            fetch.seal();
            self.find_sources(refs, fetch);
        }
        let (mut behind_heads, mut blocks) = (0, 0);
        for at in 0..fetch.parts_found() {
            behind_heads += fetch.unwritten(at).iter().map(|piece| piece.len()).sum::<usize>();
            match fetch.records(at) {
                Some((
                    range,
                    Source::CopyFromCache | Source::ResidencyUnknown | Source::CopyFromDisk,
                )) => {
                    behind_heads += range.len as usize;
                }
                Some((range, Source::DirectRead)) => {
                    blocks += blocks_around(range.pos, range.len).1 as usize;
                }
                _ => {}
            }
        }
        let room = fetch.heads_len() + behind_heads;
        let pool = refs.cx.pool;
        let window = match behind_heads + blocks {
            // A response without records may exceed the pool's limit.
            0 => Some(pool.window_past_bound(room)),
            _ if blocks > 0 && pool.in_use() + room + blocks > pool.bytes_max() => None,
            _ => pool.window(room),
        };
        let Some(mut window) = window else {
            // The pool is exhausted. Responses in flight will free memory.
            refs.cx.metrics.count(|sum| sum.backpressure += 1);
            refs.cx.events.note_pool_exhausted();
            fetch.phase = Phase::AwaitingMemory;
            self.tasks.wake_at(refs.cx.events.now().plus(Micros(200)), id);
            return None;
        };
        refs.cx.metrics.count(|sum| sum.fetch_bytes += fetch.total_bytes());
        fetch.begin_frame(&mut window);
        self.assemble(refs, id, fetch, window, 0)
    }

    fn find_sources<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, fetch: &mut Fetch) {
        let is_near = refs.connections.is_near(fetch.conn);
        let reads_cold = refs.connections.reader(fetch.conn).is_some_and(|one| one.is_behind());
        let peer = if is_near { Peer::Local } else { Peer::Remote };
        let path = self.send_path.choose_for(&mut refs.cx, peer, fetch.total_bytes());
        fetch.draft.path = Some(path);
        for at in 0..fetch.parts_found() {
            let Some(bytes) = fetch.records(at).map(|(range, _)| range.len) else { continue };
            let (handle, now) = (fetch.spec.parts[at].handle, refs.cx.events.now());
            refs.partitions.with(handle, |partition| partition.count_fetched(bytes, now));
            let unwritten = refs
                .partitions
                .log_even_if_deleted(handle)
                .map(|log| fetch.split_unwritten(at, log));
            refs.cx.metrics.count(|sum| sum.count_sent(SendPath::Send, unwritten.unwrap_or(0)));
            let (range, _) = fetch.records(at).expect("it was looked at above");
            // The last part can be read without a residency check. But a miss makes the kernel load
            // the pages, so this is not tried for lagging consumers, nor with `dontcache`.
            let tries = !reads_cold && refs.cx.config.fetch.cold_reads == ColdReads::Cached;
            let may_try = at + 1 == fetch.parts_found() && (tries || is_tail(range));
            let source = source_of(refs, path, handle, range, may_try);
            let by = match source {
                Source::ZeroCopy => path,
                _ if path == SendPath::SendZc => path,
                _ => SendPath::Send,
            };
            refs.cx.metrics.count(|sum| sum.count_sent(by, range.len));
            self.found_source(refs, fetch, at, source);
        }
    }

    fn found_source<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        source: Source,
    ) {
        let (range, _) = fetch.records(at).expect("a part with a source has records");
        if matches!(source, Source::CopyFromDisk | Source::DirectRead) {
            refs.cx.metrics.count(|sum| sum.fetch_bytes_cold += range.len);
        }
        if !matches!(source, Source::ResidencyUnknown) {
            if let Some(reader) = refs.connections.reader(fetch.conn) {
                reader.set_behind(matches!(source, Source::CopyFromDisk));
            }
            let range = (range.file.id(), range.pos, range.pos + range.len, range.at_end);
            self.read_ahead(refs, fetch.conn, range, &source);
        }
        fetch.set_source(at, source);
    }

    /// Appends the parts from number `from` on, until one needs a read or the response is complete.
    fn assemble<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        mut window: Window,
        from: usize,
    ) -> Option<Answer> {
        let by_splice = fetch.draft.path == Some(SendPath::Splice);
        let mut head = std::mem::take(&mut self.head);
        for at in from..=fetch.parts_found() {
            let unwritten = at.checked_sub(1).map_or(&[][..], |before| fetch.unwritten(before));
            unwritten.iter().for_each(|piece| window.extend_from_slice(piece));
            if at == fetch.parts_found() {
                break;
            }
            head.clear();
            fetch.part_bytes(at, &mut head);
            window.extend_from_slice(&head);
            if fetch.records(at).is_none_or(|(range, _)| range.len == 0) {
                continue;
            }
            let mut draft = std::mem::take(&mut fetch.draft);
            let has_all = match fetch.records(at) {
                Some((_, Source::Memory(held))) => {
                    draft.cut(&mut window);
                    draft.pieces.extend(held.iter().cloned().map(Piece::Bytes));
                    true
                }
                Some((range, Source::ZeroCopy)) => {
                    draft.cut(&mut window);
                    let (file, pos, len) = (range.file.clone(), range.pos, range.len as u32);
                    draft.pieces.push(Piece::File { file, pos, len, by_splice });
                    true
                }
                _ => false,
            };
            fetch.draft = draft;
            if !has_all {
                self.head = head;
                fetch.draft.window = Some(window);
                return match fetch.records(at) {
                    Some((_, Source::ResidencyUnknown)) => {
                        self.try_cached_read(refs, id, fetch, at)
                    }
                    _ => self.read_part(refs, id, fetch, at, 0),
                };
            }
        }
        self.head = head;
        fetch.end_frame(&mut window);
        refs.cx.metrics.record_latency(Stage::Read, refs.cx.events.now().since(fetch.located));
        let mut draft = std::mem::take(&mut fetch.draft);
        draft.cut(&mut window);
        let zero_copy = draft.path == Some(SendPath::SendZc);
        Some(Answer::Pieces { pieces: draft.pieces, began: fetch.began, zero_copy })
    }

    /// Reads a part synchronously if all of it is cached. A failure needs a residency check,
    /// because some file systems do not support `RWF_NOWAIT`.
    fn try_cached_read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        at: usize,
    ) -> Option<Answer> {
        let (range, _) = fetch.records(at).expect("a part that is read has records");
        let (file, pos, max) = (range.file.id(), range.pos, range.len as u32);
        let mut into = fetch.draft.window.take().expect("no read has it");
        if refs.cx.events.read_cached(file, pos, max, &mut into) {
            self.found_source(refs, fetch, at, Source::CopyFromCache);
            return self.assemble(refs, id, fetch, into, at + 1);
        }
        fetch.draft.window = Some(into);
        let (range, _) = fetch.records(at).expect("as above");
        let source = cache_or_disk(refs, range);
        self.found_source(refs, fetch, at, source);
        self.read_part(refs, id, fetch, at, 0)
    }

    /// Submits a read for the rest of a part, of which `have` bytes are read. Cold reads proceed in
    /// steps, each within the cold-read budget.
    pub(super) fn read_part<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        at: usize,
        have: u32,
    ) -> Option<Answer> {
        let (range, source) = fetch.records(at).expect("a part that is read has records");
        let file = range.file.id();
        let ((from, len), is_cached, in_blocks) = match source {
            Source::CopyFromCache => ((range.pos, range.len), true, false),
            Source::DirectRead => (blocks_around(range.pos, range.len), false, true),
            _ => ((range.pos, range.len), false, false),
        };
        let left = len as u32 - have;
        let max = if is_cached { left } else { left.min(STEP_BYTES) };
        if !is_cached && !self.disk_reads.take(id, max) {
            fetch.phase = Phase::AwaitingReadBudget { at, have };
            return None;
        }
        fetch.phase = Phase::Reading { at, have };
        let pos = from + u64::from(have);
        let into = match in_blocks {
            // The pool had capacity for this when the response began.
            true => {
                let blocks = fetch.draft.blocks.take();
                blocks.unwrap_or_else(|| refs.cx.pool.window_past_bound(len as usize))
            }
            false => fetch.draft.window.take().expect("no read has it"),
        };
        let op = match refs.cx.config.fetch.cold_reads {
            ColdReads::Dontcache if !is_cached && !in_blocks => {
                Op::ReadOnce { file, pos, max, into }
            }
            _ => Op::Read { file, pos, max, into },
        };
        refs.cx.events.submit(op, if is_cached { Label::Fetch(id) } else { Label::DiskRead(id) });
        None
    }

    /// Handles the completion of a read of records.
    pub(super) fn on_read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        (op, result): Came,
    ) -> Option<Answer> {
        let (
            Op::Read { pos, into, .. } | Op::ReadOnce { pos, into, .. },
            Phase::Reading { at, have },
        ) = (op, &fetch.phase)
        else {
            unreachable!("only reads fill a reply");
        };
        let (at, have) = (*at, *have);
        let got = match result {
            Ok(Outcome::Bytes(0)) => return Some(file_ended(refs, fetch, at, pos)),
            Ok(Outcome::Bytes(bytes)) => bytes,
            Err(errno) if errno.is_transient() => 0,
            other => return Some(read_failed(fetch, at, pos, &format!("{other:?}"))),
        };
        let have = have + got;
        let (range, source) = fetch.records(at).expect("it was being read");
        if matches!(source, Source::DirectRead) {
            return self.on_direct_read(refs, id, fetch, at, have, into);
        }
        if u64::from(have) < range.len {
            fetch.draft.window = Some(into);
            return self.read_part(refs, id, fetch, at, have);
        }
        self.assemble(refs, id, fetch, into, at + 1)
    }

    /// Handles an `O_DIRECT` read, and cuts the part out of the blocks once they are complete.
    fn on_direct_read<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        at: usize,
        have: u32,
        mut blocks: Window,
    ) -> Option<Answer> {
        let (range, _) = fetch.records(at).expect("it was being read");
        let (pos, len, from) = (range.pos, range.len, blocks_around(range.pos, range.len).0);
        let end = from + u64::from(have);
        if end < pos + len {
            if !(have as usize).is_multiple_of(DIRECT_BLOCK) {
                // Only the end of a file yields a partial block.
                return Some(file_ended(refs, fetch, at, end));
            }
            fetch.draft.blocks = Some(blocks);
            return self.read_part(refs, id, fetch, at, have);
        }
        blocks.skip((pos - from) as usize);
        let records = blocks.take(len as usize);
        let mut window = fetch.draft.window.take().expect("blocks have a window of their own");
        fetch.draft.cut(&mut window);
        fetch.draft.pieces.push(Piece::Bytes(records.into()));
        self.assemble(refs, id, fetch, window, at + 1)
    }

    /// Reads ahead of a lagging consumer, except with `dontcache`.
    fn read_ahead<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        (file, pos, end, at_end): (FileId, u64, u64, bool),
        source: &Source,
    ) {
        let is_cached = refs.cx.config.fetch.cold_reads == ColdReads::Cached;
        let is_file = !matches!(source, Source::Memory(_) | Source::DirectRead);
        if at_end || !is_cached || !is_file {
            return;
        }
        let Some(reader) = refs.connections.reader(conn) else { return };
        let is_cold = matches!(source, Source::CopyFromDisk);
        let Some((from, len)) = reader.advance(file, (pos, end), is_cold) else { return };
        match self.disk_reads.take_spare(len as u32) {
            true => {
                let op = Op::ReadAhead { file, pos: from, len: len as u32 };
                refs.cx.events.submit(op, Label::ReadAhead);
            }
            false => reader.undo(from),
        }
    }
}

/// Chooses the source of a part's records. `may_try` allows a read without a residency check.
fn source_of<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    path: SendPath,
    handle: Handle,
    range: &FileRange,
    may_try: bool,
) -> Source {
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
    // A batch that was stored under larger limits may never fit the pool, so it is sent by
    // sendfile.
    if range.len as usize > refs.cx.config.fetch_bytes_max.max(refs.cx.pool.bytes_max() / 4) {
        return Source::ZeroCopy;
    }
    if path.is_by_page() {
        return match refs.cx.events.is_resident(range.file.id(), range.pos, range.len as u32) {
            true => Source::ZeroCopy,
            false => Source::CopyFromDisk,
        };
    }
    if may_try { Source::ResidencyUnknown } else { cache_or_disk(refs, range) }
}

fn cache_or_disk<I: Io>(refs: &mut ShardRefs<'_, I>, range: &FileRange) -> Source {
    let is_cached =
        is_tail(range) || refs.cx.events.is_resident(range.file.id(), range.pos, range.len as u32);
    if is_cached { Source::CopyFromCache } else { Source::CopyFromDisk }
}

/// Reports a segment that was truncated from outside, to its log and to the client.
fn file_ended<I: Io>(refs: &mut ShardRefs<'_, I>, fetch: &Fetch, at: usize, pos: u64) -> Answer {
    let handle = fetch.spec.parts[at].handle;
    let base = fetch.records(at).map(|(range, _)| range.segment);
    let why = base.and_then(|base| {
        refs.partitions.with(handle, |partition| partition.log().file_ended(base, pos))
    });
    read_failed(fetch, at, pos, &why.unwrap_or_else(|| "the file ends here".to_owned()))
}

/// Fails the whole request. No byte of the response has been sent yet.
fn read_failed(fetch: &Fetch, at: usize, pos: u64, why: &str) -> Answer {
    let handle = fetch.spec.parts[at].handle;
    let offset = fetch.spec.parts[at].offset;
    let message = format!("reading offset {offset} of handle {:#x} at byte {pos}: {why}", handle.0);
    tracing::error!("fetch: {message}");
    fetch.failed(handle, message)
}
