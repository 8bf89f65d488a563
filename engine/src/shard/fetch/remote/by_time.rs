//! Finds a record by time in a log whose oldest segments may be remote. The answer equals that of
//! a log that has all its segments: remote ones are searched first, then the log's own lookup runs.
//!
//! A search for the maximum first determines that timestamp. The manifest has it, unless the log
//! start offset lies within the segment with the maximum.

use std::task::{Poll, ready};

use super::cache::{ChunkCache, ChunkReader, Unavailable};
use super::cursor::{CursorItem, RemoteAccess, RemoteCursor, SpanRead};
use crate::format::batch::BatchRef;
use crate::format::stored;
use crate::format::unpack::Unpacker;
use crate::io::{Completion, Errno, FileId, Io};
use crate::log::{Partition, TimeLookup, TimeMatch, TimeQuery, View};
use crate::shard::context::Context;
use crate::shard::fetch::lookup::poll_lookup;
use crate::types::{Offset, WallMs};

/// The limit on a batch's decompressed size, as in the log's own lookup.
const DECODED_BYTES_MAX: u64 = 64 << 20;

#[derive(Debug)]
enum Stage {
    /// The local lookup, whose answer is final.
    Local(TimeLookup),
    /// Finds the maximum timestamp of the local segments.
    LocalMax(TimeLookup),
    /// Raises the maximum by the chunk rows of the segment that holds the log start offset.
    RowsMax(WallMs),
    /// Raises the maximum by the records of the chunk that holds the log start offset.
    RecordsMax(WallMs, RemoteCursor),
    /// Finds the first remote record that reaches this timestamp.
    Remote(WallMs, RemoteCursor),
}

#[derive(Debug)]
pub(in crate::shard::fetch) struct TieredTimeLookup {
    query: TimeQuery,
    view: View,
    stage: Stage,
    /// The log start and the local start that `stage` is valid for. `None` without remote segments.
    starts: Option<(Offset, Offset)>,
    /// The first local record with the local maximum timestamp.
    local_max: Option<TimeMatch>,
}

impl TieredTimeLookup {
    pub fn new(query: TimeQuery, view: View) -> TieredTimeLookup {
        let stage = Stage::Local(TimeLookup::new(query, view));
        TieredTimeLookup { query, view, stage, starts: None, local_max: None }
    }

    /// Passes in the result of the open of a local file.
    pub fn opened(&mut self, log: &mut Partition, result: Result<FileId, Errno>) {
        let (Stage::Local(lookup) | Stage::LocalMax(lookup)) = &mut self.stage else {
            unreachable!("the cache opens the chunks");
        };
        lookup.opened(log, result);
    }

    pub fn poll<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        mut cache: Option<&mut ChunkCache>,
        reader: ChunkReader,
        log: &mut Partition,
        mut done: Option<Completion>,
    ) -> Poll<Result<Option<TimeMatch>, Unavailable>> {
        if self.restart_if_moved(log, cache.is_some()) {
            done = None;
        }
        loop {
            let (Stage::Local(lookup) | Stage::LocalMax(lookup)) = &mut self.stage else {
                let cache = cache.as_deref_mut().expect("remote stages have a cache");
                let access = &mut RemoteAccess { cx, cache, reader };
                if let Some(found) = ready!(self.poll_remote(access, log, done.take()))? {
                    let end = log.end_for(self.view);
                    return Poll::Ready(Ok(found.filter(|found| found.offset < end)));
                }
                continue;
            };
            let found = ready!(poll_lookup(cx, reader.task, lookup, log, done.take()));
            self.local_max = found.map_err(Unavailable::Failed)?;
            if matches!(self.stage, Stage::Local(_)) {
                return Poll::Ready(Ok(self.local_max));
            }
            let start = log.log_start().get();
            let whole = log.remote_segments().iter().filter(|segment| segment.base >= start);
            let local = self.local_max.map_or(-1, |found| found.timestamp);
            self.stage = Stage::RowsMax(whole.map(|one| one.max_timestamp).fold(local, i64::max));
        }
    }

    /// Starts over if eviction or retention has changed the remote segments since the last poll.
    fn restart_if_moved(&mut self, log: &Partition, has_cache: bool) -> bool {
        let is_tiered = has_cache && !log.remote_segments().is_empty();
        let starts = is_tiered.then(|| (log.log_start(), log.local_start()));
        if std::mem::replace(&mut self.starts, starts) == starts {
            return false;
        }
        self.stage = match (starts, self.query) {
            (None, query) => Stage::Local(TimeLookup::new(query, self.view)),
            (_, TimeQuery::Max) => Stage::LocalMax(TimeLookup::new(self.query, View::Uncommitted)),
            (Some((start, _)), TimeQuery::AtOrAfter(target)) => {
                Stage::Remote(target, RemoteCursor::new(start))
            }
        };
        true
    }

    /// Advances a remote stage by one step. Returns the answer, if that step has found it.
    fn poll_remote<I: Io>(
        &mut self,
        access: &mut RemoteAccess<'_, '_, I>,
        log: &mut Partition,
        done: Option<Completion>,
    ) -> Poll<Result<Option<Option<TimeMatch>>, Unavailable>> {
        let start = log.log_start();
        match &mut self.stage {
            Stage::Local(_) | Stage::LocalMax(_) => unreachable!("the caller polls these"),
            Stage::RowsMax(max) => {
                if let Some(first) = log.remote_segments().first()
                    && first.max_timestamp > *max
                {
                    let table = access.table(first)?;
                    let whole = table.rows.iter().filter(|row| row.first_offset >= start.get());
                    *max = whole.map(|row| row.max_timestamp).fold(*max, i64::max);
                }
                self.stage = Stage::RecordsMax(*max, RemoteCursor::new(start));
            }
            Stage::RecordsMax(max, cursor) => {
                let above = Some(max.saturating_add(1));
                match ready!(cursor.poll_next(access, log, above, done))? {
                    CursorItem::Span(span) => *max = max_timestamp(&span, start).max(*max),
                    _ if *max < 0 => return Poll::Ready(Ok(Some(None))),
                    _ => self.stage = Stage::Remote(*max, RemoteCursor::new(start)),
                }
            }
            Stage::Remote(target, cursor) => {
                match ready!(cursor.poll_next(access, log, Some(*target), done))? {
                    CursorItem::Span(span) => {
                        return Poll::Ready(Ok(first_match(&span, start, *target).map(Some)));
                    }
                    _ if self.query == TimeQuery::Max => {
                        return Poll::Ready(Ok(Some(self.local_max)));
                    }
                    _ => self.stage = Stage::Local(TimeLookup::new(self.query, self.view)),
                }
            }
        }
        Poll::Ready(Ok(None))
    }
}

/// The span's first record from the offset `start` on that reaches `target`.
fn first_match(span: &SpanRead, start: Offset, target: WallMs) -> Option<TimeMatch> {
    let mut batches = stored::scan(&span.bytes).filter(|one| one.header.max_timestamp >= target);
    batches.find_map(|batch| find_record(&batch, start, |timestamp| timestamp >= target))
}

/// The maximum timestamp of the span's records from the offset `start` on.
fn max_timestamp(span: &SpanRead, start: Offset) -> WallMs {
    let mut max = -1;
    for batch in stored::scan(&span.bytes) {
        if batch.header.base_offset >= start.get() && !batch.header.is_legacy() {
            max = batch.header.max_timestamp.max(max);
            continue;
        }
        find_record(&batch, start, |timestamp| {
            max = timestamp.max(max);
            false
        });
    }
    max
}

/// The batch's first record from the offset `start` on whose timestamp `is_wanted`. A batch that
/// cannot be decoded is skipped, as in the log's own lookup.
fn find_record(
    batch: &BatchRef<'_>,
    start: Offset,
    mut is_wanted: impl FnMut(WallMs) -> bool,
) -> Option<TimeMatch> {
    if batch.header.last_offset() < start.get() {
        return None;
    }
    let mut unpacker = Unpacker::new(DECODED_BYTES_MAX);
    let mut records = unpacker.open_bytes(batch.bytes, &batch.header).ok()?;
    loop {
        let record = records.next()?.ok()?.record;
        if record.offset >= start.get() && is_wanted(record.timestamp) {
            let (timestamp, leader_epoch) = (record.timestamp, batch.header.leader_epoch);
            return Some(TimeMatch {
                offset: Offset::new(record.offset)?,
                timestamp,
                leader_epoch,
            });
        }
    }
}
