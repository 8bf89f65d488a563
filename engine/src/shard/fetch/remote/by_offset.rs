//! Resolves a fetch offset in a remote segment to a byte range in a cached chunk.
//!
//! A committed read also lists the aborted transactions, from the `.txnindex` files, which stay
//! local. Its range ends at the last stable offset, or where that list stops being complete.

use std::task::{Poll, ready};

use super::cache::Unavailable;
use super::cursor::{CursorItem, OpenChunk, RemoteAccess, RemoteCursor, SpanRead};
use crate::format::batch::BatchHeader;
use crate::format::stored;
use crate::format::txn_index::AbortedTxn;
use crate::io::{Completion, Errno, FileId, Io};
use crate::log::{AbortedLookup, FileRange, Located, Partition, View};
use crate::shard::fetch::lookup::{lost_index_error, poll_lookup};
use crate::types::{Micros, Offset};

/// What a fetch asks of one partition.
#[derive(Copy, Clone, Debug)]
pub(in crate::shard::fetch) struct RemoteQuery {
    pub offset: Offset,
    pub max_bytes: u32,
    /// The first batch is returned even if it exceeds `max_bytes`.
    pub whole_first: bool,
    pub view: View,
    pub lists_aborted: bool,
}

/// The batch with which the range begins.
#[derive(Clone, Debug)]
struct FirstBatch {
    chunk: OpenChunk,
    pos: u64,
    header: BatchHeader,
}

#[derive(Debug)]
enum Stage {
    Records(RemoteCursor),
    Transactions(FirstBatch, AbortedLookup),
    /// Finds the position of the offset at which the reader must stop.
    Limit(FirstBatch, Offset, Option<SpanRead>),
}

#[derive(Debug)]
pub(in crate::shard::fetch) struct RemoteLookup {
    query: RemoteQuery,
    stage: Stage,
    aborted: Vec<AbortedTxn>,
}

impl RemoteLookup {
    pub fn new(query: RemoteQuery) -> RemoteLookup {
        let stage = Stage::Records(RemoteCursor::new(query.offset));
        RemoteLookup { query, stage, aborted: Vec::new() }
    }

    /// All aborted transactions with records in the range that was found, by their last offsets.
    pub fn aborted(&self) -> &[AbortedTxn] {
        &self.aborted
    }

    /// Passes in the result of the open of a `.txnindex`.
    pub fn opened(&mut self, log: &mut Partition, result: Result<FileId, Errno>) {
        let Stage::Transactions(_, lookup) = &mut self.stage else {
            unreachable!("the cache opens the chunks");
        };
        lookup.opened(log, result);
    }

    /// Returns `None` if the next record is in a local segment.
    pub fn poll<I: Io>(
        &mut self,
        access: &mut RemoteAccess<'_, '_, I>,
        log: &mut Partition,
        mut done: Option<Completion>,
    ) -> Poll<Result<Option<Located>, Unavailable>> {
        let RemoteQuery { offset, view, lists_aborted, .. } = self.query;
        loop {
            self.stage = match &mut self.stage {
                Stage::Records(cursor) => {
                    let span = match ready!(cursor.poll_next(access, log, None, done.take()))? {
                        CursorItem::Span(span) => span,
                        CursorItem::Damaged(damage) => return Poll::Ready(Ok(Some(damage))),
                        CursorItem::End => return Poll::Ready(Ok(None)),
                    };
                    let (pos, header) = batch_with(access, &span, offset)?;
                    let first = FirstBatch { chunk: span.chunk, pos, header };
                    if lists_aborted {
                        Stage::Transactions(first, AbortedLookup::new(offset))
                    } else {
                        Stage::Limit(first, log.end_for(view), None)
                    }
                }
                Stage::Transactions(first, lookup) => {
                    let task = access.reader.task;
                    let list = ready!(poll_lookup(access.cx, task, lookup, log, done.take()));
                    let list = list.and_then(|list| list.map_err(lost_index_error));
                    let mut list = list.map_err(Unavailable::Failed)?;
                    let covers_first = list.known_to.get() > first.header.last_offset();
                    if covers_first || list.known_to >= log.last_stable() {
                        self.aborted.append(&mut list.transactions);
                        Stage::Limit(first.clone(), list.known_to, None)
                    } else {
                        // Any number of lists may follow, up to the marker of a long transaction.
                        let end_pos = first.pos + u64::from(self.query.max_bytes.max(1));
                        let end = first.chunk.index.offset_after(end_pos);
                        list.transactions.retain(|one| one.first_offset < end);
                        self.aborted.append(&mut list.transactions);
                        Stage::Transactions(first.clone(), AbortedLookup::new(list.next))
                    }
                }
                Stage::Limit(first, limit, read) => {
                    let mut end = first.chunk.index.chunk_bytes();
                    if let Some((span, _)) = first.chunk.index.find(limit.get(), i64::MIN) {
                        let new = || SpanRead::headers(first.chunk.clone(), span);
                        let read = read.get_or_insert_with(new);
                        ready!(read.poll(access, log, done.take()))?;
                        (end, _) = batch_with(access, read, *limit)?;
                    }
                    let located = range(access, first, end, self.query);
                    let after = match &located {
                        Located::Range(range) => {
                            first.chunk.index.offset_after(range.pos + range.len).min(limit.get())
                        }
                        _ => 0,
                    };
                    self.aborted.retain(|one| one.first_offset < after);
                    return Poll::Ready(Ok(Some(located)));
                }
            };
        }
    }
}

/// The position and header of the span's first batch that holds or follows `offset`.
fn batch_with<I: Io>(
    access: &mut RemoteAccess<'_, '_, I>,
    span: &SpanRead,
    offset: Offset,
) -> Result<(u64, BatchHeader), Unavailable> {
    let mut at = 0;
    while let Some(Ok(header)) = span.bytes.get(at..).map(stored::parse_header) {
        if header.last_offset() >= offset.get() {
            return Ok((span.range.start + at as u64, header));
        }
        at += header.total_len();
    }
    Err(access.unreadable(&span.chunk))
}

/// The range from the first batch on, within the position `end` and the query's limits.
fn range<I: Io>(
    access: &mut RemoteAccess<'_, '_, I>,
    FirstBatch { chunk, pos, header }: &FirstBatch,
    end: u64,
    query: RemoteQuery,
) -> Located {
    let (pos, first_batch_len) = (*pos, header.total_len() as u32);
    if pos >= end {
        return Located::AtEnd;
    }
    if first_batch_len > query.max_bytes && !query.whole_first {
        return Located::NoRoom;
    }
    let len = (end - pos).min(u64::from(query.max_bytes.max(first_batch_len)));
    if pos + len == chunk.index.chunk_bytes() {
        access.cache.finish(chunk.key);
    }
    let (file, segment) = (chunk.file.clone(), chunk.segment);
    Located::Range(FileRange {
        file,
        pos,
        len,
        first_batch_len,
        at_end: false,
        segment,
        generation: None,
        is_checked: !access.cache.is_cold(chunk.key),
        appended_at: Micros(0),
        stop_pos: chunk.index.chunk_bytes(),
        stop_offset: chunk.index.offset_after(chunk.index.chunk_bytes()),
    })
}
