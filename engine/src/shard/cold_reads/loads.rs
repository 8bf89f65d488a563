//! Schedules a shard's cold reads within a budget for each drive. Without it, lagging consumers
//! would fill the device queue ahead of writes and flushes.
//!
//! A [`Load`] reads a file range into a cache: the page cache, or the pool's block cache if the
//! file uses `O_DIRECT`. Loads never overlap, so fetches of the same bytes share one. Those that a
//! fetch waits for go before read-ahead.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use crate::io::buffers::{DIRECT_BLOCK, DIRECT_CHUNK_BYTES, HUGE_PAGE_BYTES};
use crate::io::buffers::{SharedSlice, Window, blocks_around};
use crate::io::{Completion, Errno, FileId, Io, Op, Outcome};
use crate::log::{LoadCheck, SharedFile};
use crate::shard::context::Context;
use crate::shard::disk::ReadSize;
use crate::shard::event_loop::label::Label;
use crate::types::Handle;

/// The largest single read into a response, so that fetches share the budget fairly.
pub(in crate::shard) const STEP_BYTES: u32 = 1 << 20;

/// Loads end at multiples of this size, so that most fill a pool chunk or a large folio, unless
/// that would hold up the appends of a slow drive.
pub(in crate::shard) fn load_bytes_max<I: Io>(
    cx: &Context<'_, I>,
    drive: usize,
    file: &SharedFile,
) -> u64 {
    let whole = if file.is_direct() { DIRECT_CHUNK_BYTES } else { HUGE_PAGE_BYTES };
    cx.disk.read_bytes_max(drive, cx.events.now()).min(whole as u64)
}

/// The bytes of a [`RangePart::Missing`] that are to be loaded.
#[derive(Debug)]
pub(in crate::shard) struct LoadOrder {
    pub drive: usize,
    pub file: SharedFile,
    pub range: Range<u64>,
    /// A check that runs with a load into the page cache, and the partition that gets its result.
    pub check: Option<(Handle, Arc<LoadCheck>)>,
}

#[derive(Debug)]
pub(in crate::shard) struct Load {
    drive: usize,
    file: SharedFile,
    range: Range<u64>,
    check: Option<(Handle, Arc<LoadCheck>)>,
    /// The op, until it is submitted.
    op: RefCell<Option<Op>>,
    is_awaited: Cell<bool>,
    /// The fetches to poll when it has ended.
    waiters: RefCell<Vec<u32>>,
    /// The bytes of a direct read, which are fewer if the file ends early. A page cache load has
    /// `Err(None)`.
    result: OnceCell<Result<SharedSlice, Option<Errno>>>,
}

/// The reason why a load lacks bytes.
pub(in crate::shard) enum LoadError {
    /// The drive has failed to read some of these bytes.
    Unreadable(Range<u64>),
    FileEndsAt(u64),
    Failed(Errno),
}

impl LoadError {
    pub(in crate::shard) fn of(errno: Errno, bytes: Range<u64>) -> LoadError {
        if errno == Errno::EIO { LoadError::Unreadable(bytes) } else { LoadError::Failed(errno) }
    }
}

impl Load {
    pub(in crate::shard) fn has_ended(&self) -> bool {
        self.result.get().is_some()
    }

    pub(in crate::shard) fn wake_on_end(&self, fetch: u32) {
        self.waiters.borrow_mut().push(fetch);
    }

    /// Fails if the load has ended with `EIO`.
    pub(in crate::shard) fn check_readable(&self) -> Result<(), LoadError> {
        match self.result.get() {
            Some(Err(Some(Errno::EIO))) => Err(LoadError::Unreadable(self.range.clone())),
            _ => Ok(()),
        }
    }

    /// A part of the bytes of a direct load that has ended.
    pub(in crate::shard) fn bytes(&self, part: &Range<u64>) -> Result<SharedSlice, LoadError> {
        let bytes = self.result.get().expect("the load has ended").as_ref();
        let bytes = bytes.map_err(|errno| LoadError::Failed(errno.unwrap_or(Errno::EINVAL)))?;
        match self.range.start + bytes.len() as u64 {
            end if end < part.end => Err(LoadError::FileEndsAt(end.max(part.start))),
            _ => Ok(bytes.part((part.start - self.range.start) as usize, len_of(part) as usize)),
        }
    }

    /// Its share of the budget. The minimum bounds the number of loads in flight: each takes a
    /// place in the engine's queue, and a worker thread if it goes to the page cache.
    fn cost(&self) -> u32 {
        len_of(&self.range).max(if self.file.is_direct() { 64 << 10 } else { STEP_BYTES })
    }

    fn key(&self) -> LoadKey {
        key_of(self.file.id(), self.range.start)
    }
}

/// A part of a file range, and where its bytes are.
#[derive(Debug)]
pub(in crate::shard) enum RangePart {
    Cached(SharedSlice),
    Loading(Rc<Load>, Range<u64>),
    Missing(Range<u64>),
}

type LoadKey = (u32, u32, u64);

fn key_of(file: FileId, pos: u64) -> LoadKey {
    (file.slot, file.generation, pos)
}

fn len_of(range: &Range<u64>) -> u32 {
    (range.end - range.start) as u32
}

#[derive(Debug)]
enum Queued {
    /// A fetch that reads into its response, and the bytes that it needs.
    Fetch(u32, u32),
    Load(Rc<Load>),
}

#[derive(Debug, Default)]
struct DriveQueue {
    /// The reads that fetches wait for. Each connection has one fetch at a time.
    awaited: VecDeque<Queued>,
    ahead: VecDeque<Rc<Load>>,
}

#[derive(Debug, Default)]
pub(in crate::shard) struct DiskReads {
    drives: Vec<DriveQueue>,
    /// All loads that have not ended.
    loads: BTreeMap<LoadKey, Rc<Load>>,
    /// The bytes of those that read ahead.
    ahead_bytes: u64,
    /// The submitted loads, by the number in their label.
    in_flight: Vec<Option<Rc<Load>>>,
}

impl DiskReads {
    fn queue(&mut self, drive: usize) -> &mut DriveQueue {
        self.drives.resize_with(self.drives.len().max(drive + 1), DriveQueue::default);
        &mut self.drives[drive]
    }

    /// Takes `bytes` from the budget. If they do not fit, queues the fetch and returns false.
    pub fn take<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        drive: usize,
        fetch: u32,
        bytes: u32,
    ) -> bool {
        let size = ReadSize { bytes, cost: bytes };
        let fits = cx.disk.admit_read(drive, size, cx.events.now(), cx.metrics);
        let queue = self.queue(drive);
        if fits {
            cx.disk.cold_reads(drive).take(size, cx.events.now());
        } else {
            queue.awaited.push_back(Queued::Fetch(fetch, bytes));
        }
        fits
    }

    #[inline]
    pub fn has_loads(&self) -> bool {
        !self.loads.is_empty()
    }

    /// The bytes of read-ahead that is queued or in flight.
    pub fn ahead_bytes(&self) -> u64 {
        self.ahead_bytes
    }

    /// The first load that has bytes of a range.
    pub fn first_load(&self, file: FileId, range: &Range<u64>) -> Option<&Rc<Load>> {
        let (start, end) = (key_of(file, range.start), key_of(file, range.end));
        let before = self.loads.range(key_of(file, 0)..start).next_back();
        let found = before.filter(|(_, load)| load.range.end > range.start);
        found.or_else(|| self.loads.range(start..end).next()).map(|(_, load)| load)
    }

    /// Splits a range into its cached, loading and missing parts. The page cache is not consulted.
    pub fn parts<I: Io>(
        &self,
        cx: &Context<'_, I>,
        drive: usize,
        file: &SharedFile,
        mut range: Range<u64>,
    ) -> Vec<RangePart> {
        let (mut parts, pool, bytes_max) = (Vec::new(), cx.pool, load_bytes_max(cx, drive, file));
        while !range.is_empty() {
            let (pos, load) = (range.start, self.first_load(file.id(), &range));
            let (end, part) = match (pool.cache().get(file.cache_key(), pos), load) {
                (Ok(bytes), _) => {
                    let len = bytes.len().min(len_of(&range) as usize);
                    (pos + len as u64, RangePart::Cached(bytes.part(0, len)))
                }
                (Err(_), Some(load)) if load.range.start <= pos => {
                    let end = load.range.end.min(range.end);
                    (end, RangePart::Loading(Rc::clone(load), pos..end))
                }
                (Err(cached_at), load) => {
                    let end = load.map_or(range.end, |load| load.range.start).min(cached_at);
                    let end = end.min((pos + 1).next_multiple_of(bytes_max));
                    (end, RangePart::Missing(pos..end))
                }
            };
            parts.push(part);
            range.start = end;
        }
        parts
    }

    /// Queues a load that no fetch waits for yet.
    pub fn read_ahead<I: Io>(&mut self, cx: &mut Context<'_, I>, order: LoadOrder) {
        self.ahead_bytes += order.range.end - order.range.start;
        let load = self.add(cx, order);
        self.queue(load.drive).ahead.push_back(load);
    }

    /// Queues a load for a fetch.
    pub fn demand<I: Io>(&mut self, cx: &mut Context<'_, I>, order: LoadOrder) -> Rc<Load> {
        let load = self.add(cx, order);
        load.is_awaited.set(true);
        self.queue(load.drive).awaited.push_back(Queued::Load(Rc::clone(&load)));
        load
    }

    /// The caller has checked that the pool has the memory.
    fn add<I: Io>(&mut self, cx: &mut Context<'_, I>, order: LoadOrder) -> Rc<Load> {
        let LoadOrder { drive, file, range, check } = order;
        cx.metrics.count(|sum| sum.fetch_bytes_cold += range.end - range.start);
        let op = if file.is_direct() {
            let (pos, len) = blocks_around(range.start, range.end - range.start);
            let into = cx.pool.window_past_bound(len as usize);
            Op::Read { file: file.id(), pos, max: len as u32, into }
        } else {
            let visitor = check.clone().map(|(_, check)| check as _);
            Op::ReadAhead { file: file.id(), pos: range.start, len: len_of(&range), visitor }
        };
        let (is_awaited, waiters, result) = Default::default();
        let op = RefCell::new(Some(op));
        let load = Rc::new(Load { drive, file, range, check, op, is_awaited, waiters, result });
        self.loads.insert(load.key(), Rc::clone(&load));
        load
    }

    /// Notes that a fetch waits for a load, which then goes before all read-ahead.
    pub fn prioritize(&mut self, load: &Rc<Load>) {
        if load.is_awaited.replace(true) {
            return;
        }
        self.ahead_bytes -= u64::from(len_of(&load.range));
        let DriveQueue { awaited, ahead } = &mut self.drives[load.drive];
        let queued = ahead.iter().position(|queued| Rc::ptr_eq(queued, load));
        awaited.extend(queued.and_then(|at| ahead.remove(at)).map(Queued::Load));
    }

    /// Submits queued loads while they fit the budget. Stops at a queued fetch whose read fits, and
    /// returns it.
    pub fn submit<I: Io>(&mut self, cx: &mut Context<'_, I>) -> Option<u32> {
        (0..self.drives.len()).find_map(|drive| self.submit_to(cx, drive))
    }

    fn submit_to<I: Io>(&mut self, cx: &mut Context<'_, I>, drive: usize) -> Option<u32> {
        let DriveQueue { awaited, ahead } = &mut self.drives[drive];
        loop {
            let size = match (awaited.front(), ahead.front()) {
                (Some(&Queued::Fetch(_, bytes)), _) => ReadSize { bytes, cost: bytes },
                (Some(Queued::Load(load)), _) | (None, Some(load)) => {
                    ReadSize { bytes: len_of(&load.range), cost: load.cost() }
                }
                (None, None) => {
                    cx.disk.cold_reads(drive).leave_queue();
                    return None;
                }
            };
            if !cx.disk.admit_read(drive, size, cx.events.now(), cx.metrics) {
                return None;
            }
            let load = match awaited.pop_front() {
                Some(Queued::Fetch(fetch, _)) => return Some(fetch),
                Some(Queued::Load(load)) => load,
                None => ahead.pop_front()?,
            };
            cx.disk.cold_reads(drive).take(size, cx.events.now());
            let number = self.in_flight.iter().position(Option::is_none).unwrap_or_else(|| {
                self.in_flight.push(None);
                self.in_flight.len() - 1
            });
            cx.events.submit(load.op.take().expect("it is queued"), Label::Load(number as u32));
            self.in_flight[number] = Some(load);
        }
    }

    /// The check of a submitted load.
    pub fn check_of(&self, number: u32) -> Option<&(Handle, Arc<LoadCheck>)> {
        self.in_flight[number as usize].as_ref()?.check.as_ref()
    }

    /// Handles the completion of a load's op. Returns the fetches that waited, if it has ended.
    pub fn done<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        number: u32,
        Completion { op, result, .. }: Completion,
    ) -> Vec<u32> {
        let load = self.in_flight[number as usize].take().expect("a completion has a load");
        let result = match (op, result) {
            (Op::Read { file, into, .. }, result) if is_short(&load, &into, &result) => {
                let (pos, len) = blocks_around(load.range.start, len_of(&load.range).into());
                let (pos, max) = (pos + into.len() as u64, len as u32 - into.len() as u32);
                cx.events.submit(Op::Read { file, pos, max, into }, Label::Load(number));
                self.in_flight[number as usize] = Some(load);
                return Vec::new();
            }
            (Op::Read { mut into, .. }, Ok(_)) => {
                into.skip(into.len().min(load.range.start as usize % DIRECT_BLOCK));
                let bytes = into.take(into.len().min(len_of(&load.range) as usize)).into();
                let (file, now) = (load.file.cache_key(), cx.events.now());
                cx.pool.cache().add_read(file, load.range.start, &bytes, now);
                Ok(bytes)
            }
            (_, result) => Err(result.err()),
        };
        cx.disk.cold_reads(load.drive).release(load.cost(), cx.events.now());
        if !load.is_awaited.get() {
            self.ahead_bytes -= u64::from(len_of(&load.range));
        }
        self.loads.remove(&load.key());
        load.result.set(result).expect("a load ends once");
        load.waiters.take()
    }
}

/// Returns true if a direct read has to continue. Only the end of a file yields a partial block.
fn is_short(load: &Load, into: &Window, result: &Result<Outcome, Errno>) -> bool {
    let wanted = load.range.start as usize % DIRECT_BLOCK + len_of(&load.range) as usize;
    match result {
        Ok(Outcome::Bytes(1..)) => into.len() < wanted && into.len().is_multiple_of(DIRECT_BLOCK),
        Ok(_) => false,
        Err(errno) => errno.is_transient(),
    }
}
