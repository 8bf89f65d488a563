//! Finds the next batches in a partition's remote segments: the manifest selects a segment, its
//! chunk table a chunk, and that chunk's index a span of batches, which is read.

use std::ops::Range;
use std::rc::Rc;
use std::task::{Poll, ready};

use uuid::Uuid;

use super::cache::{ChunkCache, ChunkReader, Content, Unavailable};
use crate::format::batch::HEADER_LEN;
use crate::format::name::FileKind;
use crate::format::remote::{CHUNK_BYTES, ChunkTable, PartitionPrefix, RemoteSegment};
use crate::io::{Completion, Errno, Io};
use crate::log::{Located, LookupStep, Partition, SharedFile};
use crate::messages::chunk_index::{ChunkIndex, SPAN_BYTES};
use crate::messages::downloads::{CacheKey, Download};
use crate::request_error::RequestError;
use crate::shard::context::Context;
use crate::shard::fetch::lookup::{Lookup, poll_lookup};
use crate::types::Offset;

/// The number of chunks that are downloaded ahead of a sequential reader.
const PREFETCH_CHUNKS: usize = 8;

/// What one poll of a remote lookup works with.
pub(in crate::shard::fetch) struct RemoteAccess<'a, 'cx, I: Io> {
    pub cx: &'a mut Context<'cx, I>,
    pub cache: &'a mut ChunkCache,
    pub reader: ChunkReader,
}

/// An open chunk. The cache keeps it while this exists.
#[derive(Clone, Debug)]
pub(super) struct OpenChunk {
    pub key: CacheKey,
    pub file: SharedFile,
    pub index: Rc<ChunkIndex>,
    /// The base offset of its segment.
    pub segment: Offset,
}

/// The read of a span.
#[derive(Debug)]
pub(super) struct SpanRead {
    pub chunk: OpenChunk,
    pub range: Range<u64>,
    pub bytes: Vec<u8>,
}

pub(super) enum CursorItem {
    Span(SpanRead),
    /// The records were damaged before they were uploaded.
    Damaged(Located),
    /// No remote segment has further matches.
    End,
}

/// A position among a partition's remote records.
#[derive(Debug)]
pub(super) struct RemoteCursor {
    /// All records before this offset are passed.
    from: i64,
    /// The read in flight, and the offset after its span.
    read: Option<(SpanRead, i64)>,
}

impl SpanRead {
    /// Reads as much of a span as holds the headers of all its batches.
    pub fn headers(chunk: OpenChunk, span: Range<u64>) -> SpanRead {
        let end = span.end.min(span.start + SPAN_BYTES + HEADER_LEN as u64);
        SpanRead { chunk, range: span.start..end, bytes: Vec::new() }
    }

    pub fn poll<I: Io>(
        &mut self,
        access: &mut RemoteAccess<'_, '_, I>,
        log: &mut Partition,
        done: Option<Completion>,
    ) -> Poll<Result<(), Unavailable>> {
        let polled = poll_lookup(access.cx, access.reader.task, self, log, done);
        if polled.is_pending() {
            access.cache.note_cold(self.chunk.file.id());
        }
        match ready!(polled) {
            Ok(true) => Poll::Ready(Ok(())),
            Ok(false) | Err(_) => Poll::Ready(Err(access.unreadable(&self.chunk))),
        }
    }
}

impl Lookup for SpanRead {
    /// False if the file has ended early.
    type Output = bool;

    fn step(&mut self, _: &mut Partition, bytes: Option<&[u8]>) -> LookupStep<bool> {
        self.bytes.extend_from_slice(bytes.unwrap_or_default());
        let pos = self.range.start + self.bytes.len() as u64;
        if pos >= self.range.end || bytes.is_some_and(<[u8]>::is_empty) {
            return LookupStep::Ready(pos >= self.range.end);
        }
        LookupStep::Read { file: self.chunk.file.id(), pos, max: (self.range.end - pos) as u32 }
    }

    /// The caller drops the chunk, which is then downloaded again.
    fn read_failed(&mut self, _: &mut Partition, _: Range<u64>) -> bool {
        false
    }
}

impl RemoteCursor {
    pub fn new(from: Offset) -> RemoteCursor {
        RemoteCursor { from: from.get(), read: None }
    }

    /// Returns the next span. With a `timestamp`, that is the next one that reaches it, and all of
    /// it is read. Without one, only the headers are read, and chunks are prefetched.
    pub fn poll_next<I: Io>(
        &mut self,
        access: &mut RemoteAccess<'_, '_, I>,
        log: &mut Partition,
        timestamp: Option<i64>,
        mut done: Option<Completion>,
    ) -> Poll<Result<CursorItem, Unavailable>> {
        if self.read.is_none() {
            // This is the chunk's open. A file that has vanished is downloaded again.
            if let Some(Completion { op, result: Err(errno), .. }) = done.take()
                && errno != Errno::ENOENT
            {
                let error = RequestError::storage(format!("{op:?}: {errno}"));
                return Poll::Ready(Err(Unavailable::Failed(error)));
            }
            if let Some(item) = ready!(self.seek(access, log.remote_segments(), timestamp))? {
                return Poll::Ready(Ok(item));
            }
        }
        let (read, _) = self.read.as_mut().expect("a span was found");
        ready!(read.poll(access, log, done))?;
        let (read, end) = self.read.take().expect("a span was read");
        self.from = end;
        Poll::Ready(Ok(CursorItem::Span(read)))
    }

    /// Prepares the read of the next span, or returns the item that takes its place. Offsets that
    /// compaction has removed are skipped.
    fn seek<I: Io>(
        &mut self,
        access: &mut RemoteAccess<'_, '_, I>,
        segments: &[RemoteSegment],
        timestamp: Option<i64>,
    ) -> Poll<Result<Option<CursorItem>, Unavailable>> {
        let least = timestamp.unwrap_or(i64::MIN);
        let first = segments.partition_point(|segment| segment.end <= self.from);
        for (at, segment) in segments.iter().enumerate().skip(first) {
            if segment.max_timestamp < least || segment.bytes == 0 {
                continue;
            }
            let table = access.table(segment)?;
            let above = table.rows.partition_point(|row| row.first_offset <= self.from);
            for (number, row) in table.rows.iter().enumerate().skip(above.saturating_sub(1)) {
                let end = table.rows.get(number + 1).map_or(segment.end, |next| next.first_offset);
                let is_skipped = row.max_timestamp < least || row.is_damaged && timestamp.is_some();
                if is_skipped || end <= self.from.max(row.first_offset) {
                    continue;
                }
                self.from = self.from.max(row.first_offset);
                if row.is_damaged {
                    let path = segment.key(&access.prefix()?, FileKind::Log).into();
                    let (first, next) = (offset(row.first_offset), offset(end));
                    let damage = Located::Corrupt { path, pos: row.position, first, next };
                    return Poll::Ready(Ok(Some(CursorItem::Damaged(damage))));
                }
                let index = access.chunk(segment, &table, number);
                if timestamp.is_none() && access.is_sequential(segments, at, number) {
                    access.prefetch(&segments[at..], number + 1);
                }
                let (index, key) = (index?, chunk_key(segment, number));
                let Some((span, span_end)) = index.find(self.from, least) else {
                    access.cache.finish(key);
                    continue;
                };
                let Some(file) = access.cache.file(access.cx, key, access.reader.task) else {
                    return Poll::Pending;
                };
                let chunk = OpenChunk { key, file, index, segment: offset(segment.base) };
                let read = match timestamp {
                    Some(_) => SpanRead { chunk, range: span, bytes: Vec::new() },
                    None => SpanRead::headers(chunk, span),
                };
                self.read = Some((read, span_end));
                return Poll::Ready(Ok(None));
            }
        }
        Poll::Ready(Ok(Some(CursorItem::End)))
    }
}

fn offset(raw: i64) -> Offset {
    Offset::new(raw).unwrap_or_default()
}

fn table_key(segment: &RemoteSegment) -> CacheKey {
    CacheKey { upload: segment.upload, chunk: None }
}

fn chunk_key(segment: &RemoteSegment, number: usize) -> CacheKey {
    CacheKey { upload: segment.upload, chunk: Some(number) }
}

impl<I: Io> RemoteAccess<'_, '_, I> {
    fn prefix(&self) -> Result<PartitionPrefix, Unavailable> {
        let prefix = self.cx.catalogue.topics().iter().find_map(|topic| {
            let partition = topic.partitions.iter().find(|one| one.handle == self.reader.handle)?;
            Some(PartitionPrefix::new(&topic.name, Uuid::from_bytes(topic.id), partition.index))
        });
        prefix.ok_or_else(|| Unavailable::Failed(RequestError::storage("the topic is deleted")))
    }

    fn table_download(&self, segment: &RemoteSegment) -> Result<Download, Unavailable> {
        let object = self.prefix()?.chunks(segment.upload);
        Ok(Download::Table { object, segment_bytes: segment.bytes })
    }

    fn chunk_download(
        &self,
        segment: &RemoteSegment,
        table: &ChunkTable,
        number: usize,
    ) -> Result<Download, Unavailable> {
        Ok(Download::Chunk {
            object: segment.key(&self.prefix()?, FileKind::Log),
            range: table.range(number).expect("the number is that of a row"),
            crc: table.rows[number].crc,
            path: self.cache.path(chunk_key(segment, number)),
        })
    }

    pub(super) fn table(&mut self, segment: &RemoteSegment) -> Result<Rc<ChunkTable>, Unavailable> {
        let key = table_key(segment);
        if !self.cache.contains(key) {
            let download = self.table_download(segment)?;
            self.cache.request(self.cx, key, download);
        }
        match self.cache.get(self.cx, key, self.reader)? {
            Content::Table(table) => Ok(table),
            Content::Chunk(_) => unreachable!("a table's key has a chunk"),
        }
    }

    fn chunk(
        &mut self,
        segment: &RemoteSegment,
        table: &ChunkTable,
        number: usize,
    ) -> Result<Rc<ChunkIndex>, Unavailable> {
        let key = chunk_key(segment, number);
        if !self.cache.contains(key) {
            let download = self.chunk_download(segment, table, number)?;
            self.cache.request(self.cx, key, download);
        }
        match self.cache.get(self.cx, key, self.reader)? {
            Content::Chunk(index) => Ok(index),
            Content::Table(_) => unreachable!("a chunk's key has a table"),
        }
    }

    fn cached_table(&self, segment: &RemoteSegment) -> Option<Rc<ChunkTable>> {
        let Content::Table(table) = self.cache.peek(table_key(segment))? else { return None };
        Some(table)
    }

    /// Returns true if a reader has come to this chunk of the segment `at` from its predecessor.
    fn is_sequential(&self, segments: &[RemoteSegment], at: usize, number: usize) -> bool {
        let predecessor = || match number.checked_sub(1) {
            Some(before) => Some(chunk_key(&segments[at], before)),
            None => {
                let segment = &segments[at.checked_sub(1)?];
                Some(chunk_key(segment, self.cached_table(segment)?.rows.len().checked_sub(1)?))
            }
        };
        self.cache.was_prefetched(chunk_key(&segments[at], number))
            || predecessor().is_some_and(|key| self.cache.was_read_to_end(key))
    }

    /// Prefetches from chunk `first` of the first segment on, and the tables that this needs.
    /// Returns `None` if it has stopped because the cache or the queue is full.
    fn prefetch(&mut self, segments: &[RemoteSegment], mut first: usize) -> Option<()> {
        let mut left = PREFETCH_CHUNKS;
        for segment in segments.iter().filter(|segment| segment.bytes > 0) {
            if left == 0 || !self.cache.may_prefetch() {
                break;
            }
            let first = std::mem::take(&mut first);
            let Some(table) = self.cached_table(segment) else {
                if !self.cache.contains(table_key(segment)) {
                    let download = self.table_download(segment).ok()?;
                    self.cache.prefetch(self.cx, table_key(segment), download).then_some(())?;
                }
                left = left.saturating_sub(segment.bytes.div_ceil(CHUNK_BYTES) as usize);
                continue;
            };
            for number in (first..table.rows.len()).take(left) {
                left -= 1;
                let key = chunk_key(segment, number);
                if !table.rows[number].is_damaged && !self.cache.contains(key) {
                    let download = self.chunk_download(segment, &table, number).ok()?;
                    self.cache.prefetch(self.cx, key, download).then_some(())?;
                }
            }
        }
        Some(())
    }

    /// Drops a chunk whose file is no longer what was downloaded, and returns the reader's error.
    pub(super) fn unreadable(&mut self, chunk: &OpenChunk) -> Unavailable {
        self.cache.discard(self.cx, chunk.file.id());
        let path = self.cache.path(chunk.key);
        let why = format!("{}: this cached chunk is unreadable; try again", path.display());
        Unavailable::Failed(RequestError::storage(why))
    }
}
