//! The block cache: bytes of `O_DIRECT` files, which the page cache does not have. It keeps the
//! buffers of writes and reads, and the pool evicts them whenever it needs their memory.
//!
//! Each [`CacheQueue`] is a FIFO with its own share of the pool, so a scan of old records does not
//! evict the newest ones.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use super::SharedSlice;
use crate::io::FileId;
use crate::types::Micros;

/// Read-ahead that nobody has consumed for this long makes way for new read-ahead.
const UNCONSUMED_AGE_MAX: Micros = Micros(5_000_000);
/// A file's list of extents is freed when it runs empty, unless it is this short.
const EXTENTS_KEPT_MAX: usize = 8;

/// Identifies one opening of a file, so a file that is replaced or reopened starts with nothing
/// cached. A [`FileId`] would not do: it is unique in one engine, and a pool may outlive that.
#[derive(Copy, Clone)]
pub(crate) struct BlockCacheKey {
    slot: u32,
    serial: u64,
}

impl BlockCacheKey {
    pub fn new(file: FileId) -> BlockCacheKey {
        static SERIALS: AtomicU64 = AtomicU64::new(1);
        BlockCacheKey { slot: file.slot, serial: SERIALS.fetch_add(1, Ordering::Relaxed) }
    }
}

/// The serial is left out, because it differs between two runs of a simulation.
impl std::fmt::Debug for BlockCacheKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "BlockCacheKey({})", self.slot)
    }
}

/// The file of a direct write.
#[derive(Copy, Clone, Debug)]
pub(crate) struct WriteTarget {
    pub file: BlockCacheKey,
    pub has_readers: bool,
}

/// The queues, in the order in which the pool evicts from them.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum CacheQueue {
    /// Read from the disk and sent. Another consumer may be close behind.
    Consumed,
    /// Written to a log that nobody has read. The buffers are reused while the CPU caches them.
    Unwanted,
    ReadAhead,
    Written,
}

impl CacheQueue {
    const ALL: [CacheQueue; 4] = [Self::Consumed, Self::Unwanted, Self::ReadAhead, Self::Written];

    fn bytes_max(self, pool_bytes: usize) -> usize {
        match self {
            CacheQueue::Consumed => pool_bytes / 16,
            CacheQueue::Unwanted => pool_bytes / 64,
            CacheQueue::ReadAhead => pool_bytes / 4,
            CacheQueue::Written => pool_bytes / 2,
        }
    }
}

/// A buffer's place in a queue. It outlives its extent if that is overwritten.
struct QueuedBuffer {
    file: BlockCacheKey,
    pos: u64,
    /// Keeps the memory that is charged.
    bytes: SharedSlice,
    charge: usize,
    since: Micros,
}

struct CachedExtent {
    pos: u64,
    bytes: SharedSlice,
    is_unconsumed: bool,
}

impl CachedExtent {
    fn end(&self) -> u64 {
        self.pos + self.bytes.len() as u64
    }
}

/// The disjoint extents of the file that last used a slot, in file order.
#[derive(Default)]
struct FileExtents {
    serial: u64,
    extents: VecDeque<CachedExtent>,
}

#[derive(Default)]
struct CacheIndex {
    by_slot: Vec<FileExtents>,
    queues: [VecDeque<QueuedBuffer>; CacheQueue::ALL.len()],
    charges: [usize; CacheQueue::ALL.len()],
}

impl CacheIndex {
    fn extents(&mut self, file: BlockCacheKey) -> Option<&mut VecDeque<CachedExtent>> {
        let known = self.by_slot.get_mut(file.slot as usize)?;
        (known.serial == file.serial).then_some(&mut known.extents)
    }

    /// Like [`CacheIndex::extents`], but takes the slot over from a closed file.
    fn claim(&mut self, file: BlockCacheKey) -> &mut VecDeque<CachedExtent> {
        let slot = file.slot as usize;
        if self.by_slot.len() <= slot {
            self.by_slot.resize_with(slot + 1, FileExtents::default);
        }
        let known = &mut self.by_slot[slot];
        if std::mem::replace(&mut known.serial, file.serial) != file.serial {
            known.extents = VecDeque::new();
        }
        &mut known.extents
    }

    fn push(&mut self, queue: CacheQueue, buffer: QueuedBuffer) {
        self.charges[queue as usize] += buffer.charge;
        self.queues[queue as usize].push_back(buffer);
    }

    fn take(&mut self, queue: CacheQueue, at: usize) -> Option<QueuedBuffer> {
        let buffer = self.queues[queue as usize].remove(at)?;
        self.charges[queue as usize] -= buffer.charge;
        Some(buffer)
    }

    /// Evicts the oldest buffer of a queue. Returns false if there is none.
    fn evict(&mut self, queue: CacheQueue) -> bool {
        let Some(QueuedBuffer { file, pos, bytes, .. }) = self.take(queue, 0) else { return false };
        let Some(extents) = self.extents(file) else { return true };
        let at = extents.partition_point(|extent| extent.pos < pos);
        if extents.get(at).is_some_and(|extent| extent.bytes.as_ptr() == bytes.as_ptr()) {
            extents.remove(at);
        }
        if extents.capacity() > EXTENTS_KEPT_MAX.max(4 * extents.len()) {
            extents.shrink_to(2 * extents.len());
        }
        true
    }
}

pub(crate) struct BlockCache {
    index: RefCell<CacheIndex>,
    /// The sum of all charges.
    bytes: Cell<usize>,
    pool_bytes: usize,
}

impl BlockCache {
    pub(super) fn new(pool_bytes: usize) -> BlockCache {
        BlockCache { index: RefCell::default(), bytes: Cell::new(0), pool_bytes }
    }

    /// The pool memory that the cache holds.
    #[inline]
    pub fn bytes(&self) -> usize {
        self.bytes.get()
    }

    /// Changes the index, and then enforces each queue's share.
    fn change<R>(&self, work: impl FnOnce(&mut CacheIndex) -> R) -> R {
        let index = &mut *self.index.borrow_mut();
        let result = work(index);
        for queue in CacheQueue::ALL {
            while index.charges[queue as usize] > queue.bytes_max(self.pool_bytes) {
                index.evict(queue);
            }
        }
        self.bytes.set(index.charges.iter().sum());
        result
    }

    /// Evicts one buffer for the pool. Returns false if the cache is empty.
    pub(super) fn evict(&self) -> bool {
        self.change(|index| CacheQueue::ALL.into_iter().any(|queue| index.evict(queue)))
    }

    /// Adds the first `len` bytes of `blocks`, which are being written at `pos`. They are the new
    /// end of the file, and replace whatever is cached from `pos` on.
    pub fn add_written(&self, to: WriteTarget, pos: u64, blocks: &SharedSlice, len: usize) {
        let WriteTarget { file, has_readers } = to;
        self.change(|index| {
            let extents = index.claim(file);
            while extents.pop_back_if(|extent| extent.pos >= pos).is_some() {}
            if let Some(last) = extents.back_mut().filter(|last| last.end() > pos) {
                last.bytes = last.bytes.part(0, (pos - last.pos) as usize);
            }
            let (bytes, charge) = (blocks.part(0, len), blocks.len());
            extents.push_back(CachedExtent { pos, bytes: bytes.clone(), is_unconsumed: false });
            let buffer = QueuedBuffer { file, pos, bytes, charge, since: Micros(0) };
            index
                .push(if has_readers { CacheQueue::Written } else { CacheQueue::Unwanted }, buffer);
        });
    }

    /// Adds bytes that were read at `pos` and will never change. Their whole chunk is charged.
    pub fn add_read(&self, file: BlockCacheKey, pos: u64, bytes: &SharedSlice, now: Micros) {
        self.change(|index| {
            let extents = index.claim(file);
            let at = extents.partition_point(|extent| extent.end() <= pos);
            let gap = extents.get(at).map_or(u64::MAX, |next| next.pos.saturating_sub(pos));
            let bytes = bytes.part(0, gap.min(bytes.len() as u64) as usize);
            if !bytes.is_empty() {
                extents.insert(at, CachedExtent { pos, bytes: bytes.clone(), is_unconsumed: true });
                let charge = bytes.chunk_len();
                let buffer = QueuedBuffer { file, pos, bytes, charge, since: now };
                index.push(CacheQueue::ReadAhead, buffer);
            }
        });
    }

    /// The cached bytes from `pos` to the end of their extent, or else the position of the next
    /// cached byte.
    pub fn get(&self, file: BlockCacheKey, pos: u64) -> Result<SharedSlice, u64> {
        let mut index = self.index.borrow_mut();
        let extents = index.extents(file).ok_or(u64::MAX)?;
        let extent =
            extents.get(extents.partition_point(|one| one.end() <= pos)).ok_or(u64::MAX)?;
        let skip = pos.checked_sub(extent.pos).ok_or(extent.pos)? as usize;
        Ok(extent.bytes.part(skip, extent.bytes.len() - skip))
    }

    /// The bytes of a range, if all of them are cached.
    pub fn read(&self, file: BlockCacheKey, range: Range<u64>) -> Option<Vec<SharedSlice>> {
        let (mut found, mut pos) = (Vec::new(), range.start);
        while pos < range.end {
            let bytes = self.get(file, pos).ok()?;
            let len = (range.end - pos).min(bytes.len() as u64);
            found.push(bytes.part(0, len as usize));
            pos += len;
        }
        Some(found)
    }

    /// Notes that a consumer has passed the extents that end within `range`.
    pub fn consume(&self, file: BlockCacheKey, range: Range<u64>) {
        self.change(|index| {
            let is_before = |extent: &CachedExtent| extent.end() <= range.start;
            let Some(first) = index.extents(file).map(|all| all.partition_point(is_before)) else {
                return;
            };
            for at in first.. {
                let extent = index.extents(file).and_then(|extents| extents.get_mut(at));
                let Some(extent) = extent.filter(|extent| extent.end() <= range.end) else { break };
                if !std::mem::take(&mut extent.is_unconsumed) {
                    continue;
                }
                let memory = extent.bytes.as_ptr();
                let queue = &index.queues[CacheQueue::ReadAhead as usize];
                let place = queue.iter().position(|buffer| buffer.bytes.as_ptr() == memory);
                if let Some(buffer) = place.and_then(|at| index.take(CacheQueue::ReadAhead, at)) {
                    index.push(CacheQueue::Consumed, buffer);
                }
            }
        });
    }

    /// The bytes that may be read ahead now without evicting earlier read-ahead. A quarter of that
    /// queue is left to the reads that fetches wait for.
    pub fn read_ahead_bytes_max(&self, now: Micros) -> usize {
        let queue = CacheQueue::ReadAhead;
        self.change(|index| {
            let is_abandoned = |buffer: &QueuedBuffer| now.since(buffer.since) > UNCONSUMED_AGE_MAX;
            while index.queues[queue as usize].front().is_some_and(is_abandoned) {
                index.evict(queue);
            }
            self.read_ahead_share().saturating_sub(index.charges[queue as usize])
        })
    }

    /// The most bytes that are ever read ahead.
    pub fn read_ahead_share(&self) -> usize {
        CacheQueue::ReadAhead.bytes_max(self.pool_bytes) / 4 * 3
    }

    /// Forgets the extents of a file that end at or before `pos`.
    pub fn forget_before(&self, file: BlockCacheKey, pos: u64) {
        if let Some(extents) = self.index.borrow_mut().extents(file) {
            while extents.pop_front_if(|extent| extent.end() <= pos).is_some() {}
        }
    }
}
