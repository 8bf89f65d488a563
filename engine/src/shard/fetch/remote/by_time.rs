//! Finds a record by time in a log whose oldest segments may be remote. The answer equals that of
//! a log that has all its segments: remote ones are searched first, then the log's own lookup runs.
//!
//! A search for the maximum first determines that timestamp. The manifest has it, unless the log
//! start offset lies within the segment with the maximum.

use std::task::{Poll, ready};

use super::cache::{ChunkCache, ChunkReader, Unavailable};
use super::cursor::{CursorItem, RemoteAccess, RemoteCursor};
use crate::io::{Completion, Errno, FileId, Io};
use crate::log::{
    DECODED_BYTES_MIN, Partition, RecordSearch, SearchResult, TimeLookup, TimeMatch, TimeProgress,
    TimeQuery, View,
};
use crate::shard::context::Context;
use crate::shard::fetch::lookup::poll_lookup;
use crate::shard::work::{Continuation, OffloadJob, cost};
use crate::types::{Offset, WallMs};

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
    /// The search that `stage` waits for, before and after it has started on the offload thread.
    search: Option<RecordSearch>,
    job: Option<OffloadJob<SearchResult>>,
}

impl TieredTimeLookup {
    pub fn new(query: TimeQuery, view: View) -> TieredTimeLookup {
        let stage = Stage::Local(TimeLookup::new(query, view));
        TieredTimeLookup {
            query,
            view,
            stage,
            starts: None,
            local_max: None,
            search: None,
            job: None,
        }
    }

    /// Returns true if the offload thread will resume the lookup.
    pub fn is_offloaded(&self) -> bool {
        self.search.is_some() || self.job.is_some()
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
        later: Continuation,
        log: &mut Partition,
        mut done: Option<Completion>,
    ) -> Poll<Result<Option<TimeMatch>, Unavailable>> {
        if self.restart_if_moved(log, cache.is_some()) {
            (done, self.search, self.job) = (None, None, None);
        }
        loop {
            if self.is_offloaded()
                && let Some(found) = ready!(self.poll_search(cx, later))
            {
                return Poll::Ready(Ok((found.offset < log.end_for(self.view)).then_some(found)));
            }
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
            match found.map_err(Unavailable::Failed)? {
                TimeProgress::Finished(found) => self.local_max = found,
                TimeProgress::Search(search) => {
                    self.search = Some(search);
                    continue;
                }
            }
            if matches!(self.stage, Stage::Local(_)) {
                return Poll::Ready(Ok(self.local_max));
            }
            let start = log.log_start().get();
            let whole = log.remote_segments().iter().filter(|segment| segment.base >= start);
            let local = self.local_max.map_or(-1, |found| found.timestamp);
            self.stage = Stage::RowsMax(whole.map(|one| one.max_timestamp).fold(local, i64::max));
        }
    }

    /// Runs the search, and passes its result to the stage. Returns a match that ends the lookup.
    fn poll_search<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        later: Continuation,
    ) -> Poll<Option<TimeMatch>> {
        let bytes_max = cx.config.decompressed_bytes_max.max(DECODED_BYTES_MIN);
        let cost = self.search.as_ref().map_or(0, |search| cost::append(search.bytes.len()));
        let is_short =
            |search: &mut RecordSearch| cost <= cx.work.quota() && !search.is_compressed();
        let result = if let Some(search) = self.search.take_if(is_short) {
            cx.work.charge(cost);
            search.run(bytes_max)
        } else if let Some(job) = &self.job {
            let Some(result) = job.take() else { return Poll::Pending };
            self.job = None;
            result
        } else {
            self.job = cx.offload.start(later, || {
                let search = self.search.take().expect("it has no job yet");
                move |_: &mut _| search.run(bytes_max)
            });
            return Poll::Pending;
        };
        match (&mut self.stage, result) {
            (Stage::Local(lookup) | Stage::LocalMax(lookup), result) => lookup.searched(result),
            (Stage::RecordsMax(max, _), Ok(Some(found))) => *max = found.timestamp.max(*max),
            (_, result) => return Poll::Ready(result.ok().flatten()),
        }
        Poll::Ready(None)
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
        let search = |bytes, target, wants_max| {
            Some(RecordSearch { bytes, is_span: true, start, target, wants_max })
        };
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
                    CursorItem::Span(span) => self.search = search(span.bytes, -1, true),
                    _ if *max < 0 => return Poll::Ready(Ok(Some(None))),
                    _ => self.stage = Stage::Remote(*max, RemoteCursor::new(start)),
                }
            }
            Stage::Remote(target, cursor) => {
                match ready!(cursor.poll_next(access, log, Some(*target), done))? {
                    CursorItem::Span(span) => self.search = search(span.bytes, *target, false),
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
