//! A shard's cache of chunks, which are files, and of chunk tables, which are in memory.
//!
//! Space is reserved before a download is requested, so the cache never exceeds its limit or stalls
//! for eviction. A download belongs to the cache: it outlives the fetch that asked for it, and all
//! readers share it.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use super::allowance::CacheAllowance;
use crate::format::batch_check::BatchCheck;
use crate::format::remote::{CHUNK_BYTES, ChunkRow, ChunkTable};
use crate::io::op::OpenHow;
use crate::io::{Completion, FileId, Io, Op, Outcome};
use crate::log::SharedFile;
use crate::messages::chunk_index::ChunkIndex;
use crate::messages::downloads::{
    CacheKey, Download, DownloadLink, DownloadOrder, DownloadReply, Downloaded,
};
use crate::request_error::RequestError;
use crate::shard::context::Context;
use crate::shard::event_loop::label::Label;
use crate::types::{Handle, Micros};

/// Readers get an error after this long without their chunk. An unread chunk stays as long.
const WAIT_MAX: Micros = Micros(10_000_000);
/// The pause before a failed download is repeated.
const RETRY_AFTER: Micros = Micros(250_000);
/// A reader that finds the cache or the queue full retries this soon.
const ROOM_RETRY_AFTER: Micros = Micros(10_000);
/// A chunk that is still needed makes way only when no reader has got room for this long. More
/// readers than chunks would otherwise evict each other's after each fetch.
const PREEMPTION_DELAY: Micros = Micros(250_000);
/// A chunk whose readers have left it for this long makes way for a request at once.
const ABANDONED_AFTER: Micros = Micros(1_000_000);
/// A slow reader may take this long to reach a prefetched chunk, so prefetching leaves it alone.
const FORGOTTEN_AFTER: Micros = Micros(300_000_000);
/// A chunk that nobody has read for this long is removed: its records may be deleted by now.
const EXPIRES_AFTER: Micros = Micros(600_000_000);
/// This bounds the work of one check, which runs each second.
const EXPIRED_AT_ONCE_MAX: usize = 256;
const IN_FLIGHT_MAX: usize = 64;
/// An upper estimate of the memory of an entry without its content.
const ENTRY_BYTES: u64 = 1024;

/// The task that needs an entry.
#[derive(Copy, Clone, Debug)]
pub(in crate::shard::fetch) struct ChunkReader {
    pub task: u32,
    pub handle: Handle,
    /// The time at which its request began.
    pub since: Micros,
}

#[derive(Debug)]
pub(in crate::shard::fetch) enum Unavailable {
    /// The task should retry when [`ChunkCache::receive`] names it, or at this time.
    Pending(Micros),
    Failed(RequestError),
}

#[derive(Clone, Debug)]
pub(super) enum Content {
    Table(Rc<ChunkTable>),
    Chunk(Rc<ChunkIndex>),
}

#[derive(Debug)]
enum State {
    Downloading,
    Failed { retry_at: Micros },
    Ready(Content),
}

/// How far the readers of an entry are, which decides what may evict it.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Usage {
    /// The last reader has reached its end.
    Finished,
    Prefetched,
    Reading,
    /// A reader has asked for it, and has not got it yet. Nothing evicts it.
    Requested,
}

#[derive(Copy, Clone, Debug, Default)]
struct Footprint {
    disk: u64,
    memory: u64,
}

#[derive(Debug)]
struct CacheEntry {
    state: State,
    download: Download,
    usage: Usage,
    was_prefetched: bool,
    /// The page cache has lost some of the file, so every fetch checks its batches.
    is_cold: bool,
    ordered_at: Micros,
    used_at: Micros,
    /// Its key in [`ChunkCache::by_use`].
    stamp: u64,
    /// The time at which the waiting readers next get an error.
    error_at: Micros,
    /// The last such time. Requests that began later wait again, so that retries do not spin.
    last_error_at: Option<Micros>,
    /// The reason for which the last download failed.
    failure: Option<String>,
}

pub(in crate::shard::fetch) struct ChunkCache {
    link: DownloadLink,
    allowance: CacheAllowance,
    entries: HashMap<CacheKey, CacheEntry>,
    /// The entries, least recently used first.
    by_use: BTreeMap<u64, CacheKey>,
    last_stamp: u64,
    reserved: Footprint,
    in_flight: usize,
    may_preempt_at: Micros,
    sender: SyncSender<(CacheKey, Downloaded)>,
    results: Receiver<(CacheKey, Downloaded)>,
    /// The entries that each task waits for.
    waiting: BTreeMap<u32, Vec<CacheKey>>,
    /// The open files, least recently used first. Only those in use may exceed `files_max`.
    files: Vec<(CacheKey, SharedFile)>,
    files_max: usize,
    /// The files that are being opened, by task.
    opening: HashMap<u32, CacheKey>,
}

fn is_finished(entry: &CacheEntry) -> bool {
    entry.usage == Usage::Finished
}

fn footprint(download: &Download) -> Footprint {
    let (disk, memory) = match download {
        Download::Table { segment_bytes, .. } => {
            (0, (segment_bytes / CHUNK_BYTES + 1) * 2 * size_of::<ChunkRow>() as u64)
        }
        Download::Chunk { range, .. } => {
            (range.end - range.start, ChunkIndex::memory_bytes(range.end - range.start))
        }
    };
    Footprint { disk, memory: memory + ENTRY_BYTES }
}

impl ChunkCache {
    pub fn new(link: DownloadLink, files_max: usize) -> ChunkCache {
        let (sender, results) = sync_channel(IN_FLIGHT_MAX);
        ChunkCache {
            allowance: CacheAllowance::new(&link, link.prefetches_max.min(IN_FLIGHT_MAX / 2)),
            link,
            entries: HashMap::new(),
            by_use: BTreeMap::new(),
            last_stamp: 0,
            reserved: Footprint::default(),
            in_flight: 0,
            may_preempt_at: Micros(0),
            sender,
            results,
            waiting: BTreeMap::new(),
            files: Vec::new(),
            files_max,
            opening: HashMap::new(),
        }
    }

    pub(super) fn path(&self, key: CacheKey) -> PathBuf {
        self.link.dir.join(format!("{}-{}.chunk", key.upload, key.chunk.unwrap_or(0)))
    }

    pub(super) fn contains(&self, key: CacheKey) -> bool {
        self.entries.contains_key(&key)
    }

    pub(super) fn was_prefetched(&self, key: CacheKey) -> bool {
        self.entries.get(&key).is_some_and(|entry| entry.was_prefetched)
    }

    pub(super) fn was_read_to_end(&self, key: CacheKey) -> bool {
        self.entries.get(&key).is_some_and(|entry| entry.usage == Usage::Finished)
    }

    /// Returns an entry if it has arrived, without counting that as a use.
    pub(super) fn peek(&self, key: CacheKey) -> Option<Content> {
        let State::Ready(content) = &self.entries.get(&key)?.state else { return None };
        Some(content.clone())
    }

    /// Requests a download for a reader, unless the cache or the queue is full.
    pub(super) fn request<I: Io>(&mut self, cx: &mut Context<'_, I>, key: CacheKey, get: Download) {
        let (size, now) = (footprint(&get), cx.events.now());
        let is_abandoned = |it: &CacheEntry| {
            let idle = now.since(it.used_at);
            is_finished(it) || it.usage == Usage::Reading && idle >= ABANDONED_AFTER
        };
        let is_stale = |it: &CacheEntry| is_abandoned(it) || now.since(it.used_at) >= WAIT_MAX;
        self.give_way_if_due(cx);
        if self.in_flight < IN_FLIGHT_MAX
            && (self.make_room(cx, size, is_finished)
                || self.make_room(cx, size, is_abandoned)
                || self.make_room(cx, size, is_stale)
                || now >= self.may_preempt_at
                    && self.make_room(cx, size, |it| is_stale(it) || it.usage <= Usage::Reading))
        {
            if key.chunk.is_some() {
                self.may_preempt_at = now.plus(PREEMPTION_DELAY);
            }
            cx.metrics.count(|sum| sum.remote_cache_misses += u64::from(key.chunk.is_some()));
            self.insert(cx, key, get, Usage::Requested);
        }
    }

    pub(super) fn may_prefetch(&self) -> bool {
        self.in_flight < self.allowance.window()
    }

    /// Requests a download if it evicts nothing that a reader still needs. Returns whether it did.
    pub(super) fn prefetch<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        key: CacheKey,
        get: Download,
    ) -> bool {
        let (size, now) = (footprint(&get), cx.events.now());
        let is_spare =
            |it: &CacheEntry| is_finished(it) || now.since(it.used_at) >= FORGOTTEN_AFTER;
        // The other half is for the chunks that are being read, which would otherwise evict these.
        let unread =
            self.entries.values().filter(|it| it.usage == Usage::Prefetched && !is_spare(it));
        let unread_bytes: u64 = unread.map(|it| footprint(&it.download).disk).sum();
        let fits = self.may_prefetch()
            && (size.disk == 0 || unread_bytes < self.allowance.disk_bytes() / 2)
            && self.make_room(cx, size, is_spare);
        if fits {
            self.insert(cx, key, get, Usage::Prefetched);
        }
        fits
    }

    /// Returns an entry for a reader, after [`ChunkCache::request`] if it was not in the cache.
    pub(super) fn get<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        key: CacheKey,
        reader: ChunkReader,
    ) -> Result<Content, Unavailable> {
        let now = cx.events.now();
        let Some(entry) = self.entries.get_mut(&key) else {
            if now.since(reader.since) < WAIT_MAX {
                return Err(Unavailable::Pending(now.plus(ROOM_RETRY_AFTER)));
            }
            let why = "no download could start for 10 s: the store is slow, or --remote-cache is \
                       too small for its readers";
            return Err(failed(cx, why.to_owned()));
        };
        let idle = now.since(std::mem::replace(&mut entry.used_at, now));
        if entry.stamp != self.last_stamp {
            self.last_stamp += 1;
            self.by_use.remove(&std::mem::replace(&mut entry.stamp, self.last_stamp));
            self.by_use.insert(entry.stamp, key);
        }
        if let State::Ready(content) = &entry.state {
            // A chunk counts as read only once its file is open.
            if key.chunk.is_none() || entry.usage != Usage::Requested {
                entry.usage = Usage::Reading;
            }
            return Ok(content.clone());
        }
        entry.usage = Usage::Requested;
        if entry.error_at == Micros::NEVER || idle > WAIT_MAX.plus(WAIT_MAX) {
            entry.error_at = now.plus(WAIT_MAX);
        }
        self.wait(cx, key, reader)
    }

    /// Registers a reader of an entry that has not arrived, and repeats a failed download.
    fn wait<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        key: CacheKey,
        reader: ChunkReader,
    ) -> Result<Content, Unavailable> {
        let now = cx.events.now();
        let entry = self.entries.get_mut(&key).expect("the caller has found it");
        if now >= entry.error_at {
            (entry.last_error_at, entry.error_at) = (Some(now), now.plus(WAIT_MAX));
        }
        if entry.last_error_at.is_some_and(|at| at >= reader.since) {
            let why = entry.failure.as_deref().unwrap_or("the store has not sent it within 10 s");
            return Err(failed(cx, format!("downloading {}: {why}", entry.download.object())));
        }
        let mut look_at = entry.error_at;
        match entry.state {
            State::Failed { retry_at } if now < retry_at || self.in_flight == IN_FLIGHT_MAX => {
                look_at = look_at.min(retry_at.max(now.plus(ROOM_RETRY_AFTER)));
            }
            State::Failed { .. } => self.order(cx, key),
            State::Downloading | State::Ready(_) => {}
        }
        let keys = self.waiting.entry(reader.task).or_default();
        if !keys.contains(&key) {
            keys.push(key);
        }
        Err(Unavailable::Pending(look_at))
    }

    /// Forgets a task that has ended. Its downloads continue.
    pub fn forget(&mut self, task: u32) {
        self.waiting.remove(&task);
    }

    pub fn next_deadline(&self) -> Micros {
        if self.reserved.disk > 0 { self.allowance.disk_check_at() } else { Micros::NEVER }
    }

    /// Evicts expired chunks, and others when the disk fills up: appends need the space more.
    fn give_way_if_due<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        let now = cx.events.now();
        if now < self.allowance.disk_check_at() {
            return;
        }
        let is_expired = |key: &&CacheKey| {
            now.since(self.entries[*key].used_at) >= EXPIRES_AFTER && self.is_removable(**key)
        };
        let expired = self.by_use.values().filter(is_expired).take(EXPIRED_AT_ONCE_MAX);
        Vec::from_iter(expired.copied()).into_iter().for_each(|key| self.remove(cx, key));
        self.allowance.check_disk(cx, &self.link, self.reserved.disk);
        if self.reserved.disk > self.allowance.disk_bytes() {
            let is_idle = |it: &CacheEntry| {
                is_finished(it) || it.usage != Usage::Requested && now.since(it.used_at) >= WAIT_MAX
            };
            self.make_room(cx, Footprint { disk: 1, memory: 0 }, is_idle);
        }
    }

    /// Takes the finished downloads, and adds the tasks that wait for them to `woken`.
    pub fn receive<I: Io>(&mut self, cx: &mut Context<'_, I>, woken: &mut Vec<u32>) {
        let now = cx.events.now();
        if now >= self.next_deadline() {
            self.give_way_if_due(cx);
        }
        while self.in_flight > 0
            && let Ok((key, result)) = self.results.try_recv()
        {
            self.in_flight -= 1;
            let entry = self.entries.get_mut(&key).expect("a download is never evicted");
            entry.used_at = now;
            entry.state = match result {
                Downloaded::Table(table) => State::Ready(Content::Table(Rc::new(table))),
                Downloaded::Chunk(index) => {
                    cx.metrics.count(|sum| sum.remote_downloaded_bytes += index.chunk_bytes());
                    self.allowance.on_chunk_downloaded(now.since(entry.ordered_at));
                    State::Ready(Content::Chunk(Rc::new(index)))
                }
                Downloaded::Failed { why, is_transient } => {
                    entry.failure = Some(why);
                    if !is_transient && entry.usage == Usage::Requested {
                        entry.error_at = now;
                    }
                    State::Failed { retry_at: now.plus(RETRY_AFTER) }
                }
            };
            let waiters = self.waiting.extract_if(.., |_, keys| keys.contains(&key));
            woken.extend(waiters.map(|(task, _)| task));
        }
    }

    fn insert<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        key: CacheKey,
        get: Download,
        usage: Usage,
    ) {
        let size = footprint(&get);
        self.reserved.disk += size.disk;
        self.reserved.memory += size.memory;
        cx.metrics.count(|sum| sum.remote_cache_bytes = self.reserved.disk);
        self.last_stamp += 1;
        self.by_use.insert(self.last_stamp, key);
        let entry = CacheEntry {
            state: State::Downloading,
            download: get,
            usage,
            was_prefetched: usage == Usage::Prefetched,
            is_cold: false,
            ordered_at: cx.events.now(),
            used_at: cx.events.now(),
            stamp: self.last_stamp,
            error_at: Micros::NEVER,
            last_error_at: None,
            failure: None,
        };
        self.entries.insert(key, entry);
        self.order(cx, key);
    }

    fn order<I: Io>(&mut self, cx: &Context<'_, I>, key: CacheKey) {
        let entry = self.entries.get_mut(&key).expect("room is reserved first");
        (entry.state, entry.ordered_at) = (State::Downloading, cx.events.now());
        self.in_flight += 1;
        let (results, waker) = (self.sender.clone(), cx.events.io().waker());
        let reply = DownloadReply { key, results, waker };
        // The download thread exits only after the shards.
        let _ = self.link.orders.send(DownloadOrder::Get(entry.download.clone(), reply));
    }

    /// Evicts the least recently used entries that `evicts` allows, until `size` fits.
    /// Evicts nothing if that is not enough. A chunk above the whole limit fits an empty cache.
    fn make_room<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        size: Footprint,
        evicts: impl Fn(&CacheEntry) -> bool,
    ) -> bool {
        let lacks = |used: u64, more: u64, max: u64| used > 0 && more > 0 && used + more > max;
        let (mut used, mut victims) = (self.reserved, Vec::new());
        let mut candidates = self.by_use.values();
        loop {
            let lacks_memory = lacks(used.memory, size.memory, self.link.memory_bytes_max);
            if !lacks_memory && !lacks(used.disk, size.disk, self.allowance.disk_bytes()) {
                break;
            }
            let is_evictable = |key: &&CacheKey| {
                (lacks_memory || key.chunk.is_some())
                    && evicts(&self.entries[*key])
                    && self.is_removable(**key)
            };
            let Some(&key) = candidates.find(is_evictable) else { return false };
            let freed = footprint(&self.entries[&key].download);
            used = Footprint { disk: used.disk - freed.disk, memory: used.memory - freed.memory };
            victims.push(key);
        }
        victims.into_iter().for_each(|key| self.remove(cx, key));
        true
    }

    /// Returns false while an entry is being downloaded or sent.
    fn is_removable(&self, key: CacheKey) -> bool {
        !matches!(self.entries[&key].state, State::Downloading)
            && !self.files.iter().any(|(open, file)| *open == key && file.is_shared())
    }

    fn remove<I: Io>(&mut self, cx: &mut Context<'_, I>, key: CacheKey) {
        let entry = self.entries.remove(&key).expect("the caller has found it");
        self.by_use.remove(&entry.stamp);
        let size = footprint(&entry.download);
        self.reserved.disk -= size.disk;
        self.reserved.memory -= size.memory;
        cx.metrics.count(|sum| sum.remote_cache_bytes = self.reserved.disk);
        if let Some((open, _)) = self.files.iter_mut().find(|(open, _)| *open == key) {
            // No lookup asks for the file of a table, so this one only awaits its close.
            open.chunk = None;
        }
        self.close_unused(cx);
        if let Download::Chunk { path, .. } = entry.download {
            let _ = self.link.orders.send(DownloadOrder::Remove(path));
        }
    }

    /// Closes the files of removed entries and those beyond the limit, once nobody reads them.
    fn close_unused<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        let mut surplus = self.files.len().saturating_sub(self.files_max);
        self.files.retain(|(key, file)| {
            let closes = (surplus > 0 || key.chunk.is_none()) && !file.is_shared();
            if closes {
                surplus = surplus.saturating_sub(1);
                cx.events.submit(Op::Close { file: file.id() }, Label::Ignore);
            }
            !closes
        });
    }

    /// The file of a chunk that has arrived. If it is not open, submits the open for `task`.
    pub(super) fn file<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        key: CacheKey,
        task: u32,
    ) -> Option<SharedFile> {
        let Some(at) = self.files.iter().rposition(|(open, _)| *open == key) else {
            self.opening.insert(task, key);
            let open = Op::Open { path: self.path(key), how: OpenHow::default() };
            cx.events.submit(open, Label::Fetch(task));
            return None;
        };
        let file = self.files[at].1.clone();
        self.files[at..].rotate_left(1);
        self.close_unused(cx);
        let entry = self.entries.get_mut(&key).expect("an open file has an entry");
        cx.metrics.count(|sum| sum.remote_cache_hits += u64::from(entry.usage != Usage::Requested));
        entry.usage = Usage::Reading;
        Some(file)
    }

    /// Takes the completion of an open. Returns false if [`ChunkCache::file`] has not submitted it.
    pub fn opened<I: Io>(&mut self, cx: &mut Context<'_, I>, task: u32, done: &Completion) -> bool {
        let Some(key) = self.opening.remove(&task) else { return false };
        let is_wanted = self.peek(key).is_some() && self.files.iter().all(|(open, _)| *open != key);
        match done.result {
            Ok(Outcome::File(file)) if is_wanted => self.files.push((key, SharedFile::new(file))),
            Ok(Outcome::File(file)) => cx.events.submit(Op::Close { file }, Label::Ignore),
            _ if is_wanted => self.remove(cx, key),
            _ => {}
        }
        true
    }

    /// Notes that a reader has got a chunk's last batch.
    pub(super) fn finish(&mut self, key: CacheKey) {
        if let Some(entry) = self.entries.get_mut(&key).filter(|one| one.usage == Usage::Reading) {
            entry.usage = Usage::Finished;
        }
    }

    fn key_of(&self, file: FileId) -> Option<CacheKey> {
        self.files.iter().rfind(|(_, open)| open.id() == file).map(|(key, _)| *key)
    }

    pub(super) fn is_cold(&self, key: CacheKey) -> bool {
        self.entries.get(&key).is_none_or(|entry| entry.is_cold)
    }

    /// Notes that a file is read from the drive.
    pub fn note_cold(&mut self, file: FileId) {
        if let Some(entry) = self.key_of(file).and_then(|key| self.entries.get_mut(&key)) {
            entry.is_cold = true;
        }
    }

    /// The check of these bytes of a chunk's file, if the cache still has that chunk.
    pub fn check_of(&self, file: FileId, bytes: Range<u64>) -> Option<Box<BatchCheck>> {
        match self.key_of(file).and_then(|key| self.peek(key)) {
            Some(Content::Chunk(index)) => Some(Box::new(index.check(bytes))),
            _ => None,
        }
    }

    /// Drops the chunk of a file that could not be read, so that it is downloaded again. Returns
    /// false if the file is not the cache's.
    pub fn discard<I: Io>(&mut self, cx: &mut Context<'_, I>, file: FileId) -> bool {
        let Some(key) = self.key_of(file) else { return false };
        if key.chunk.is_some() {
            self.remove(cx, key);
        }
        true
    }
}

fn failed<I: Io>(cx: &mut Context<'_, I>, why: String) -> Unavailable {
    cx.metrics.count(|sum| sum.remote_read_errors += 1);
    Unavailable::Failed(RequestError::storage(why))
}
