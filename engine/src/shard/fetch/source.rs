//! Chooses where the records of each part come from, and loads those that only the disk has.
//!
//! | The records are in | and reach the response                                  |
//! |--------------------|---------------------------------------------------------|
//! | the block cache    | by reference                                            |
//! | the page cache     | by a read, or zero-copy with sendfile(2) or splice(2)   |
//! | a disk             | from one of these caches, after all parts are loaded    |
//!
//! With `--cold-reads dontcache`, a part that was not read ahead is read from the disk into the
//! response. So is one that the kernel evicts again before it is sent.

use std::ops::Range;
use std::rc::Rc;
use std::task::Poll;

use super::Fetches;
use super::part::{PartResult, Source};
use super::request::{Fetch, Phase};
use crate::io::Io;
use crate::io::buffers::{Pool, blocks_around};
use crate::io::send_path::SendPath;
use crate::log::{FileRange, SharedFile};
use crate::shard::cold_reads::loads::{LoadError, LoadOrder, RangePart, load_bytes_max};
use crate::shard::cold_reads::read_ahead::{
    LOOKUP_BYTES, ReadAheadLimits, SentRange, needed_around,
};
use crate::shard::config::ColdReads;
use crate::shard::connections::refill::REFILL_BYTES;
use crate::shard::context::Context;
use crate::shard::partitions::Partitions;
use crate::shard::refs::ShardRefs;
use crate::types::{Handle, Micros};

/// A range this short and this young at the end of a log is assumed to be cached.
const TAIL_BYTES: u64 = 64 << 10;
const TAIL_AGE: Micros = Micros(5_000_000);

fn is_tail(range: &FileRange, now: Micros) -> bool {
    range.at_end
        && range.len <= TAIL_BYTES
        && range.appended_at > Micros(0)
        && now.since(range.appended_at) <= TAIL_AGE
}

/// The reason why the cold parts of a fetch are not loaded.
pub(super) enum NotLoaded {
    LacksMemory,
    Failed { at: usize, error: LoadError },
}

impl Fetches {
    pub(super) fn choose_sources<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, fetch: &mut Fetch) {
        let (conn, now) = (fetch.request.conn, refs.cx.events.now());
        let is_lagging = refs.connections.read_ahead(conn).is_some_and(|one| one.is_behind());
        let path = refs.connections.transport(conn).map_or(SendPath::Send, |transport| {
            super::send_path::choose(
                refs.cx.config.fetch.forced_path,
                transport,
                fetch.total_bytes(),
            )
        });
        fetch.draft.path = Some(path);
        let last = fetch.results.iter().rposition(|result| result.records().is_some());
        for at in 0..last.map_or(0, |last| last + 1) {
            let Some((range, _)) = fetch.results[at].records() else { continue };
            let handle = fetch.spec.parts[at].handle;
            refs.partitions.with(handle, |partition| partition.count_fetched(range.len, now));
            let log = refs.partitions.log_even_if_deleted(handle);
            if range.is_remote() {
                refs.cx.metrics.count(|sum| sum.remote_fetch_bytes += range.len);
            }
            let unwritten = log.map_or(0, |log| fetch.split_unwritten(at, log));
            refs.cx.metrics.count(|sum| sum.count_sent(SendPath::Send, unwritten));
            let (range, _) = fetch.records(at);
            // The last records can be read without a residency check. But a miss makes the kernel
            // load the pages, so this is not tried for lagging consumers, nor with `dontcache`.
            let is_cached = refs.cx.config.fetch.cold_reads == ColdReads::Cached;
            let may_try = Some(at) == last
                && !is_large(fetch)
                && (is_cached && !is_lagging || is_tail(range, now));
            let bytes = range.pos..range.pos + range.len;
            let source = if range.len == 0 {
                Source::Memory(Vec::new())
            } else if range.file.is_direct() {
                let cached = refs.cx.pool.cache().read(range.file.cache_key(), bytes);
                cached.map_or(Source::Cold, Source::Memory)
            } else if self.disk_reads.has_loads()
                && self.disk_reads.first_load(range.file.id(), &bytes).is_some()
            {
                Source::Cold
            } else {
                match page_cache_source(refs, fetch, at, may_try) {
                    Source::CopyFromDisk if is_cached => Source::Cold,
                    source => source,
                }
            };
            fetch.draft.has_cold_parts |= matches!(source, Source::Cold);
            self.set_source(refs, fetch, at, source);
        }
    }

    /// Sets the source of a part, and reads ahead of a lagging consumer.
    pub(super) fn set_source<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
        at: usize,
        source: Source,
    ) {
        let is_cold = matches!(source, Source::Cold | Source::CopyFromDisk);
        if is_cold {
            // A load into the page cache notes its own bytes.
            let is_loaded = matches!(source, Source::Cold) && !fetch.records(at).0.file.is_direct();
            self.note_cold(refs, fetch, at, is_loaded);
        }
        fetch.set_source(at, source);
        let ((range, source), handle) = (fetch.records(at), fetch.spec.parts[at].handle);
        if matches!(source, Source::CopyFromDisk) {
            refs.cx.metrics.count(|sum| sum.fetch_bytes_cold += range.len);
        }
        let Some(state) = refs.connections.read_ahead(fetch.request.conn) else { return };
        let (file, end) = (&range.file, range.pos + range.len);
        let spares_cache =
            !file.is_direct() && refs.cx.config.fetch.cold_reads == ColdReads::Dontcache;
        if spares_cache {
            let drop_cache = |file, range| refs.cx.events.drop_cached_range(file, range);
            state.loaded().take_passed(
                handle,
                (file.id(), needed_around(range.pos..end)),
                drop_cache,
            );
            if matches!(source, Source::Cold) {
                state.loaded().add(handle, file.id(), range.pos..end);
            }
        }
        if matches!(source, Source::ResidencyUnknown) {
            return;
        }
        state.set_behind(is_cold);
        if !is_cold && !state.has_streams() {
            return;
        }
        let log = refs.partitions.log_even_if_deleted(handle);
        // Beyond the written bytes a file changes, and only the page cache would notice.
        let unknown_end = if range.at_end || file.is_direct() { end } else { u64::MAX };
        let file_end = log.and_then(|log| log.written_pos(range)).unwrap_or(unknown_end);
        let file_end = log.map_or(file_end, |log| file_end.min(log.damage_after(range)));
        // No fetch follows the last response of a file, so nothing would drop its pages.
        let last = file_end.saturating_sub(range.len);
        let file_end = if spares_cache { needed_around(last..0).start } else { file_end };
        let drive = refs.partitions.drive(handle);
        let limits = self.read_ahead_limits(&refs.cx, drive, file);
        let sent = SentRange { handle, file: file.id(), range: range.pos..end, is_cold, file_end };
        let Some(ahead) = state.advance(sent, &limits) else { return };
        for part in self.disk_reads.parts(&refs.cx, drive, file, ahead) {
            let RangePart::Missing(bytes) = part else { continue };
            let len = bytes.end - bytes.start;
            if file.is_direct() || !refs.cx.events.is_resident(file.id(), bytes.start, len as u32) {
                if spares_cache {
                    state.loaded().add(handle, file.id(), bytes.clone());
                }
                let order = Self::load_order(&refs.cx, refs.partitions, handle, range, bytes);
                self.disk_reads.read_ahead(&mut refs.cx, order);
            }
        }
    }

    /// Prepares a load of `bytes` from the file of `range`, which need a check from then on.
    fn load_order<I: Io>(
        cx: &Context<'_, I>,
        partitions: &mut Partitions,
        handle: Handle,
        range: &FileRange,
        bytes: Range<u64>,
    ) -> LoadOrder {
        let is_checked = !cx.config.fetch.is_unchecked && !range.is_remote();
        let begin =
            || partitions.with(handle, |it| it.log_mut().begin_load(range, bytes.clone()))?;
        let check = is_checked.then(begin).flatten().map(|check| (handle, check));
        LoadOrder { drive: partitions.drive(handle), file: range.file.clone(), range: bytes, check }
    }

    fn read_ahead_limits<I: Io>(
        &self,
        cx: &Context<'_, I>,
        drive: usize,
        file: &SharedFile,
    ) -> ReadAheadLimits<'_> {
        let (pool, now) = (cx.pool, cx.events.now());
        let (connection_bytes, available_bytes) = if file.is_direct() {
            // Queued direct loads hold their buffers, which are not evictable.
            let queued_max = pool.cache().read_ahead_bytes_max(now);
            let free = (pool.bytes_max() / 2).saturating_sub(pool.in_use());
            let available = (queued_max as u64).saturating_sub(self.disk_reads.ahead_bytes());
            (pool.cache().read_ahead_share() as u64, available.min(free as u64))
        } else {
            let bytes = pool.bytes_max() as u64;
            (bytes, bytes.saturating_sub(self.disk_reads.ahead_bytes()))
        };
        ReadAheadLimits {
            connection_bytes,
            available_bytes,
            load_bytes: load_bytes_max(cx, drive, file),
            pool_bytes: pool.bytes_max(),
            permits: &self.stream_permits,
        }
    }

    /// Loads all cold parts at once, and then gives them their sources.
    pub(super) fn poll_cold_parts<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
    ) -> Poll<Result<(), NotLoaded>> {
        if fetch.draft.cold_parts.is_empty() && !self.start_loads(refs, fetch) {
            return Poll::Ready(Err(NotLoaded::LacksMemory));
        }
        // Loads end roughly in order, so the fetch is seldom polled twice.
        for part in fetch.draft.cold_parts.iter().flat_map(|(_, parts)| parts).rev() {
            if let RangePart::Loading(load, _) = part
                && !load.has_ended()
            {
                load.wake_on_end(fetch.id);
                (fetch.awaited, fetch.phase) = (Some(Rc::clone(load)), Phase::AwaitingLoads);
                return Poll::Pending;
            }
        }
        fetch.draft.has_cold_parts = false;
        for (at, parts) in std::mem::take(&mut fetch.draft.cold_parts) {
            for part in &parts {
                let RangePart::Loading(load, _) = part else { continue };
                load.check_readable().map_err(|error| NotLoaded::Failed { at, error })?;
            }
            let source = if fetch.records(at).0.file.is_direct() {
                let bytes = |part| match part {
                    RangePart::Cached(bytes) => Ok(bytes),
                    RangePart::Loading(load, part) => load.bytes(&part),
                    RangePart::Missing(_) => unreachable!("each missing part got a load"),
                };
                let all = parts.into_iter().map(bytes).collect::<Result<_, _>>();
                Source::Memory(all.map_err(|error| NotLoaded::Failed { at, error })?)
            } else {
                page_cache_source(refs, fetch, at, false)
            };
            self.note_cold(refs, fetch, at, !matches!(source, Source::CopyFromDisk));
            fetch.set_source(at, source);
        }
        Poll::Ready(Ok(()))
    }

    /// Returns false and starts nothing if the pool lacks the memory for the direct loads.
    fn start_loads<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, fetch: &mut Fetch) -> bool {
        let pool = refs.cx.pool;
        let cold = fetch.results.iter().enumerate().filter_map(|(at, result)| {
            let (range, _) = result.records().filter(|(_, it)| matches!(it, Source::Cold))?;
            Some((at, range))
        });
        let direct = cold.clone().filter(|(_, range)| range.file.is_direct());
        let parts = direct.flat_map(|(at, FileRange { file, pos, len, .. })| {
            let drive = refs.partitions.drive(fetch.spec.parts[at].handle);
            self.disk_reads.parts(&refs.cx, drive, file, *pos..pos + len)
        });
        let chunk_bytes = |part| match part {
            RangePart::Missing(range) => {
                Pool::chunk_bytes(blocks_around(range.start, range.end - range.start).1 as usize)
            }
            _ => 0,
        };
        let bytes: usize = parts.map(chunk_bytes).sum();
        // A response that would never fit exceeds the limit, but only one at a time.
        if bytes > 0 && !pool.make_available(bytes.min(pool.bytes_max() / 4)) {
            return false;
        }
        fetch.draft.load_bytes = bytes;
        for (at, range @ FileRange { file, pos, len, .. }) in cold {
            let drive = refs.partitions.drive(fetch.spec.parts[at].handle);
            let mut parts = self.disk_reads.parts(&refs.cx, drive, file, *pos..pos + len);
            for part in &mut parts {
                match part {
                    RangePart::Cached(_) => {}
                    RangePart::Loading(load, _) => self.disk_reads.prioritize(load),
                    RangePart::Missing(bytes) => {
                        let (handle, bytes) = (fetch.spec.parts[at].handle, bytes.clone());
                        let order = Self::load_order(
                            &refs.cx,
                            refs.partitions,
                            handle,
                            range,
                            bytes.clone(),
                        );
                        *part =
                            RangePart::Loading(self.disk_reads.demand(&mut refs.cx, order), bytes);
                    }
                }
            }
            fetch.draft.cold_parts.push((at, parts));
        }
        true
    }
}

fn is_large(fetch: &Fetch) -> bool {
    fetch.total_bytes() > REFILL_BYTES as u64
}

/// Has the parts of a large response read while it is being sent, so that slow consumers cannot
/// take the pool. Parts of direct files and uncached ones are read ahead of the response while
/// half of the pool is free, because that is faster, and an error still gets a response.
pub(super) fn stream_if_large(fetch: &mut Fetch, pool: &Pool) {
    if !is_large(fetch) || !fetch.draft.cold_parts.is_empty() {
        return;
    }
    let is_scarce = pool.in_use() > pool.bytes_max() / 2;
    for result in &mut fetch.results {
        let PartResult::Range { range, source, .. } = result else { continue };
        let is_streamed = match source {
            // A chunk cannot be evicted while a response holds its file.
            Source::CopyFromCache => is_scarce || !range.is_remote(),
            Source::CopyFromDisk => is_scarce,
            // A response does not throw its own loads away.
            Source::Memory(_) => is_scarce && fetch.draft.load_bytes == 0,
            Source::Cold => is_scarce && range.file.is_direct(),
            Source::ResidencyUnknown | Source::ZeroCopy | Source::Streamed => false,
        };
        if is_streamed {
            *source = Source::Streamed;
        }
    }
}

/// Counts a part's bytes by their send path, and lets the block cache evict them early.
pub(super) fn note_sent<I: Io>(refs: &mut ShardRefs<'_, I>, fetch: &Fetch, at: usize) {
    let Some((range, source)) = fetch.results[at].records() else { return };
    let path = fetch.draft.path.unwrap_or(SendPath::Send);
    let uses_path = matches!(source, Source::ZeroCopy) || path == SendPath::SendZc;
    let used = if uses_path { path } else { SendPath::Send };
    refs.cx.metrics.count(|sum| sum.count_sent(used, range.len));
    if range.file.is_direct() && !matches!(source, Source::Streamed) {
        let kept = if range.at_end { 0 } else { LOOKUP_BYTES };
        let end = (range.pos + range.len).saturating_sub(kept);
        let passed = range.pos.saturating_sub(LOOKUP_BYTES)..end;
        refs.cx.pool.cache().consume(range.file.cache_key(), passed);
    }
}

/// The source of a part in a buffered file. `may_try` allows a read without a residency check.
fn page_cache_source<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    fetch: &Fetch,
    at: usize,
    may_try: bool,
) -> Source {
    let (range, _) = fetch.records(at);
    if is_oversized(refs, range) {
        let transport = refs.connections.transport(fetch.request.conn);
        let allows_zero_copy = transport.is_none_or(|one| one.allows_zero_copy());
        return if allows_zero_copy { Source::ZeroCopy } else { Source::Streamed };
    }
    if fetch.draft.path.is_some_and(|path| path.uses_page_cache()) {
        let is_cached = refs.cx.events.is_resident(range.file.id(), range.pos, range.len as u32);
        return if is_cached { Source::ZeroCopy } else { Source::CopyFromDisk };
    }
    if may_try { Source::ResidencyUnknown } else { cache_or_disk(refs, range) }
}

/// A batch that was stored under larger limits may never fit the pool, so it is never copied
/// whole.
pub(super) fn is_oversized<I: Io>(refs: &ShardRefs<'_, I>, range: &FileRange) -> bool {
    range.len as usize > refs.cx.config.fetch_bytes_max.max(refs.cx.pool.bytes_max() / 4)
}

fn cache_or_disk<I: Io>(refs: &mut ShardRefs<'_, I>, range: &FileRange) -> Source {
    let is_cached = is_tail(range, refs.cx.events.now())
        || refs.cx.events.is_resident(range.file.id(), range.pos, range.len as u32);
    if is_cached { Source::CopyFromCache } else { Source::CopyFromDisk }
}
