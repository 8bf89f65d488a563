//! The buffer pool: reference-counted chunks, and the views into them that ops read and write.
//!
//! Receives and reads fill a [`Window`]. [`Window::take`] splits whole frames off its front as
//! [`Slice`]s, without copying. Slices never overlap, so the owner of one can patch it in place
//! (base offset, leader epoch) while its neighbours are being written to a file. A chunk returns to
//! its pool when its last view is dropped.
//!
//! Chunks for bulk transfers lie in huge pages. `cache.rs` keeps those of direct I/O for readers.

mod cache;
mod list;
mod memory;
mod views;

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use super::prefetch::prefetch;
use cache::BlockCache;
pub(crate) use cache::{BlockCacheKey, WriteTarget};
pub use list::BufList;
pub(crate) use memory::HUGE_PAGE_BYTES;
use memory::Memory;
pub use views::{SharedSlice, Slice, Window};

/// The pool's size classes. Larger chunks are allocated and freed on each use.
///
/// The three largest classes add space for response headers to a power of two. Otherwise each
/// response with 1 MiB of records would need an allocation, whose page faults cost as much as
/// copying the records.
pub const CLASS_BYTES: [usize; 7] = [
    4 << 10,
    16 << 10,
    64 << 10,
    256 << 10,
    (1 << 20) + HEADER_BYTES,
    (4 << 20) + HEADER_BYTES,
    (8 << 20) + HEADER_BYTES,
];

const HEADER_BYTES: usize = 64 << 10;

/// The chunks of direct reads and writes, and of large receives.
pub(crate) const DIRECT_CHUNK_BYTES: usize = CLASS_BYTES[3];
/// One more size class, for larger direct transfers. These two lie in huge pages: a device needs a
/// DMA segment for each physically contiguous run, so scattered pages slow a large transfer down.
const HUGE_CHUNK_BYTES: usize = 4 << 20;
const HUGE_CLASS: usize = CLASS_BYTES.len();
/// A smaller pool has no huge pages, because each is resident as a whole.
const HUGE_POOL_BYTES_MIN: usize = 32 << 20;
const CLASSES: usize = HUGE_CLASS + 1;

/// Alignment of addresses, file positions and lengths for O_DIRECT. It suffices for every device on
/// which ringlog uses direct I/O.
pub const DIRECT_BLOCK: usize = 4096;

/// Aligns a range outwards to [`DIRECT_BLOCK`], and returns its start and length.
pub fn blocks_around(pos: u64, len: u64) -> (u64, u64) {
    let block = DIRECT_BLOCK as u64;
    let from = pos / block * block;
    (from, (pos + len).next_multiple_of(block) - from)
}

/// Length of the shared zero buffer.
const ZEROS_BYTES: usize = CLASS_BYTES[3];

/// Alignment of every chunk in memory, in bytes.
pub const CHUNK_ALIGN: usize = DIRECT_BLOCK;

struct Chunk {
    memory: Memory,
    class: Option<usize>,
    pool: Weak<PoolInner>,
}

struct PoolInner {
    free: RefCell<[Vec<Rc<Chunk>>; CLASSES]>,
    /// Bytes in chunks that a window, a slice or the cache references.
    in_use: Cell<usize>,
    /// Bytes in the free lists.
    idle: Cell<usize>,
    /// Per size class, the low watermark of the free list since the last [`Pool::trim`].
    low_watermark: Cell<[usize; CLASSES]>,
    bytes_max: usize,
    zeros: RefCell<Option<SharedSlice>>,
    cache: BlockCache,
    /// The chunks from which direct writes take their blocks: for logs without and with readers.
    write_windows: [RefCell<Option<Window>>; 2],
}

/// The buffer pool of one shard. With `bytes_max` bytes in use, [`Pool::window`] returns `None` and
/// the caller applies backpressure.
#[derive(Clone)]
pub struct Pool(Rc<PoolInner>);

impl Pool {
    pub fn new(bytes_max: usize) -> Pool {
        Pool(Rc::new(PoolInner {
            free: RefCell::default(),
            in_use: Cell::new(0),
            idle: Cell::new(0),
            low_watermark: Cell::default(),
            bytes_max,
            zeros: RefCell::default(),
            cache: BlockCache::new(bytes_max),
            write_windows: Default::default(),
        }))
    }

    pub(crate) fn cache(&self) -> &BlockCache {
        &self.0.cache
    }

    /// Returns `len` zero bytes, as repeated references to one small buffer.
    pub fn zeros_of(&self, len: u64) -> BufList {
        let (zeros, mut group) = (self.zeros(), BufList::new());
        while (group.len() as u64) < len {
            let more = zeros.len().min((len - group.len() as u64) as usize);
            group.push(zeros.part(0, more));
        }
        group
    }

    fn zeros(&self) -> SharedSlice {
        let zeros = &self.0.zeros;
        if let Some(made) = &*zeros.borrow() {
            return made.clone();
        }
        let mut window = self.window_past_bound(ZEROS_BYTES);
        window.spare_mut()[..ZEROS_BYTES].fill(0);
        window.grow(ZEROS_BYTES);
        let made = SharedSlice::from(window.take(ZEROS_BYTES));
        *zeros.borrow_mut() = Some(made.clone());
        made
    }

    /// Returns a window of at least `capacity` bytes, or `None` if that would exceed the limit.
    pub fn window(&self, capacity: usize) -> Option<Window> {
        let (class, len) = Self::fit(capacity);
        self.make_available(len).then(|| self.chunk(class, len))
    }

    /// Evicts from the cache until `bytes` more fit the limit. Returns false if they cannot.
    #[inline]
    pub(crate) fn make_available(&self, bytes: usize) -> bool {
        while self.0.in_use.get().saturating_add(bytes) > self.0.bytes_max {
            if !self.0.cache.evict() {
                return false;
            }
        }
        true
    }

    /// Returns a window regardless of the limit. For responses and lookups, which must finish
    /// before memory can be released. The caller bounds their number.
    pub fn window_past_bound(&self, capacity: usize) -> Window {
        let (class, len) = Self::fit(capacity);
        self.make_available(len);
        self.chunk(class, len)
    }

    /// The largest transfer that [`Pool::direct_window`] puts into huge pages, if the pool has any.
    pub(crate) fn huge_bytes_max(&self) -> Option<usize> {
        (self.0.bytes_max >= HUGE_POOL_BYTES_MIN).then_some(HUGE_CHUNK_BYTES)
    }

    /// Like [`Pool::window_past_bound`], for one `O_DIRECT` transfer: a large one gets huge pages.
    pub(crate) fn direct_window(&self, capacity: usize) -> Window {
        let is_huge = capacity > DIRECT_CHUNK_BYTES && Some(capacity) <= self.huge_bytes_max();
        if is_huge && self.make_available(HUGE_CHUNK_BYTES) {
            return self.chunk(Some(HUGE_CLASS), HUGE_CHUNK_BYTES);
        }
        self.window_past_bound(capacity)
    }

    /// Returns up to `len` bytes for a direct write, in whole blocks and with any content. The logs
    /// of a cache queue share a chunk, so an idle log holds none, and chunks are freed in order.
    pub(crate) fn write_blocks(&self, to: WriteTarget, len: usize) -> Slice {
        let shared = &self.0.write_windows[usize::from(to.has_readers)];
        let window = shared.take().filter(|window| window.spare_len() > 0);
        let mut window = window.unwrap_or_else(|| self.window_past_bound(DIRECT_CHUNK_BYTES));
        window.grow(len.next_multiple_of(DIRECT_BLOCK).min(window.spare_len()));
        let blocks = window.take(window.len());
        shared.replace(Some(window));
        blocks
    }

    /// Copies `bytes` into a new slice, regardless of the pool's limit.
    pub fn copied_past_bound(&self, bytes: &[u8]) -> Slice {
        let mut window = self.window_past_bound(bytes.len().max(1));
        window.extend_from_slice(bytes);
        window.take(bytes.len())
    }

    /// The memory that a window of this capacity takes.
    pub(crate) fn chunk_bytes(capacity: usize) -> usize {
        Self::fit(capacity).1
    }

    fn fit(capacity: usize) -> (Option<usize>, usize) {
        let class = CLASS_BYTES.iter().position(|&size| size >= capacity);
        (class, class.map_or(capacity.next_multiple_of(CHUNK_ALIGN), |c| CLASS_BYTES[c]))
    }

    fn chunk(&self, class: Option<usize>, len: usize) -> Window {
        self.0.in_use.set(self.0.in_use.get() + len);
        let chunk = match class.and_then(|class| self.take_free(class)) {
            Some(chunk) => {
                self.0.idle.set(self.0.idle.get() - len);
                chunk
            }
            None => self.allocate(class, len),
        };
        Window::of(ChunkRef(Some(chunk)))
    }

    /// Allocates a chunk. The others in its huge page become idle.
    fn allocate(&self, class: Option<usize>, len: usize) -> Rc<Chunk> {
        let chunk = |memory| Rc::new(Chunk { memory, class, pool: Rc::downgrade(&self.0) });
        let siblings_bytes = HUGE_PAGE_BYTES.saturating_sub(len);
        let is_huge = matches!(len, DIRECT_CHUNK_BYTES | HUGE_CHUNK_BYTES)
            && self.huge_bytes_max().is_some()
            && self.make_available(siblings_bytes);
        let Some(class) = class.filter(|_| is_huge) else {
            self.release_idle(0);
            return chunk(Memory::new(len));
        };
        self.release_idle(siblings_bytes);
        self.0.idle.set(self.0.idle.get() + siblings_bytes);
        let free = &mut self.0.free.borrow_mut()[class];
        free.extend(Memory::huge(len).into_iter().rev().map(chunk));
        free.pop().expect("a huge page has a chunk")
    }

    fn take_free(&self, class: usize) -> Option<Rc<Chunk>> {
        let free = &mut self.0.free.borrow_mut()[class];
        let chunk = free.pop();
        let mut low_watermark = self.0.low_watermark.get();
        low_watermark[class] = low_watermark[class].min(free.len());
        self.0.low_watermark.set(low_watermark);
        chunk
    }

    /// Frees the chunks that stayed unused since the last call, so that memory shrinks after a
    /// peak. Returns true if idle chunks remain.
    pub fn trim(&self) -> bool {
        let pool = &self.0;
        let mut low_watermark = pool.low_watermark.get();
        for (chunks, low_watermark) in pool.free.borrow_mut().iter_mut().zip(&mut low_watermark) {
            // The free list is a stack, so its first chunks have been idle longest.
            for chunk in chunks.drain(..chunks.len().min(*low_watermark)) {
                pool.idle.set(pool.idle.get() - chunk.memory.len);
            }
            *low_watermark = chunks.len();
        }
        pool.low_watermark.set(low_watermark);
        pool.idle.get() > 0
    }

    /// Bytes in the free lists that [`Pool::trim`] could release.
    pub fn idle(&self) -> usize {
        self.0.idle.get()
    }

    /// Frees idle chunks, largest first, until idle and used chunks leave `bytes` of the limit.
    /// Otherwise each size class could retain as much as the whole limit.
    fn release_idle(&self, bytes: usize) {
        let pool = &self.0;
        let is_over = || pool.in_use.get().saturating_add(pool.idle.get() + bytes) > pool.bytes_max;
        for chunks in pool.free.borrow_mut().iter_mut().rev() {
            while let Some(chunk) = chunks.pop_if(|_| is_over()) {
                pool.idle.set(pool.idle.get() - chunk.memory.len);
            }
        }
    }

    /// Copies `bytes` into a new slice, or returns `None` if that would exceed the limit.
    pub fn copied(&self, bytes: &[u8]) -> Option<Slice> {
        let mut window = self.window(bytes.len().max(1))?;
        window.extend_from_slice(bytes);
        Some(window.take(bytes.len()))
    }

    /// Bytes in chunks that windows and slices reference, without those that are only cached.
    pub fn in_use(&self) -> usize {
        self.0.in_use.get() - self.0.cache.bytes()
    }

    pub fn bytes_max(&self) -> usize {
        self.0.bytes_max
    }
}

/// A counted reference to a chunk. Dropping the last one returns the chunk to its pool.
#[derive(Clone)]
struct ChunkRef(Option<Rc<Chunk>>);

impl ChunkRef {
    /// An `Rc` keeps its two counts in front of its value.
    #[inline]
    fn prefetch(&self) {
        let Some(chunk) = &self.0 else { return };
        prefetch(Rc::as_ptr(chunk).cast::<usize>().wrapping_sub(2));
    }

    fn memory(&self) -> &Memory {
        &self.0.as_ref().expect("held until drop").memory
    }

    #[inline]
    fn is(&self, other: &ChunkRef) -> bool {
        self.0.as_ref().map(Rc::as_ptr) == other.0.as_ref().map(Rc::as_ptr)
    }

    #[inline]
    fn is_only(&self) -> bool {
        self.0.as_ref().is_some_and(|chunk| Rc::strong_count(chunk) == 1)
    }

    #[inline(never)]
    fn return_to_pool(&mut self) {
        let Some(chunk) = self.0.take() else { return };
        let Some(pool) = chunk.pool.upgrade() else { return };
        pool.in_use.set(pool.in_use.get() - chunk.memory.len);
        if let Some(class) = chunk.class {
            pool.idle.set(pool.idle.get() + chunk.memory.len);
            pool.free.borrow_mut()[class].push(chunk);
        }
    }
}

impl Drop for ChunkRef {
    #[inline]
    fn drop(&mut self) {
        if self.is_only() {
            self.return_to_pool();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_are_disjoint_and_the_last_returns_the_chunk() {
        let pool = Pool::new(1 << 20);
        let mut window = pool.window(100).unwrap();
        window.extend_from_slice(b"abcdef");
        let mut first = window.take(2);
        let second = window.take(2);
        first[0] = b'X';
        assert_eq!((&*first, &*second, window.bytes()), (&b"Xb"[..], &b"cd"[..], &b"ef"[..]));
        assert_eq!(pool.in_use(), CLASS_BYTES[0]);
        drop(window);
        drop(first);
        assert_eq!(pool.in_use(), CLASS_BYTES[0]);
        drop(second);
        assert_eq!(pool.in_use(), 0);
        let again = pool.window(100).unwrap();
        assert_eq!(again.spare_len(), CLASS_BYTES[0]);
    }

    #[test]
    fn chunks_kept_for_reuse_count_against_the_bound() {
        let pool = Pool::new(16 << 20);
        for class in CLASS_BYTES {
            let windows: Vec<_> = std::iter::from_fn(|| pool.window(class)).collect();
            assert!(pool.in_use() <= pool.bytes_max());
            assert!(pool.in_use() + pool.0.idle.get() <= pool.bytes_max(), "{class}");
            drop(windows);
            let kept = pool.0.free.borrow();
            let bytes: usize = kept.iter().flatten().map(|chunk| chunk.memory.len).sum();
            assert_eq!(bytes, pool.0.idle.get());
            assert!(bytes <= pool.bytes_max(), "{bytes} kept after chunks of {class}");
        }
    }

    #[test]
    fn trim_frees_idle_chunks_and_keeps_used_ones() {
        let pool = Pool::new(64 << 20);
        let peak: Vec<_> = (0..32).map(|_| pool.window(CLASS_BYTES[4]).unwrap()).collect();
        drop(peak);
        assert!(pool.trim(), "all of it was needed since the last time");
        let idle = pool.idle();
        for _ in 0..3 {
            // One chunk at a time is all that is needed now.
            drop(pool.window(CLASS_BYTES[4]).unwrap());
        }
        assert!(pool.trim());
        assert!(pool.idle() <= CLASS_BYTES[4] && idle >= 32 * CLASS_BYTES[4], "{idle}");
        assert!(!pool.trim(), "nobody needed the last one");
        assert_eq!(pool.idle(), 0);
    }

    #[test]
    fn chunks_of_a_huge_page_are_disjoint_charged_whole_and_outlive_their_pool() {
        let pool = Pool::new(HUGE_POOL_BYTES_MIN);
        let fill = |index: u8| {
            let mut window = pool.direct_window(DIRECT_CHUNK_BYTES);
            window.spare_mut().fill(index);
            window.grow(DIRECT_CHUNK_BYTES);
            window
        };
        let mut windows: Vec<Window> = (0..11).map(fill).collect();
        assert!(windows[0].bytes().as_ptr().addr().is_multiple_of(HUGE_PAGE_BYTES));
        assert_eq!(pool.in_use() + pool.idle(), 2 * HUGE_PAGE_BYTES);
        windows.truncate(3);
        drop(pool);
        for (index, window) in windows.iter().enumerate() {
            assert!(window.bytes().iter().all(|byte| *byte == index as u8), "window {index}");
        }
    }

    #[test]
    fn a_full_pool_gives_nothing_and_recovers() {
        let pool = Pool::new(CLASS_BYTES[0]);
        let held = pool.window(1).unwrap();
        assert!(pool.window(1).is_none());
        drop(held);
        assert!(pool.window(1).is_some());
        assert!(pool.window(CLASS_BYTES[0] + 1).is_none());
    }

    #[test]
    fn a_group_resumes_where_a_short_write_stopped() {
        let pool = Pool::new(1 << 20);
        let mut group = BufList::of(pool.copied(b"abc").unwrap());
        group.push(pool.copied(b"defg").unwrap());
        group.advance(2);
        assert_eq!(group.remaining().collect::<Vec<_>>(), [&b"c"[..], b"defg"]);
        group.advance(3);
        assert_eq!(group.remaining().collect::<Vec<_>>(), [b"fg"]);
        group.advance(2);
        assert!(group.is_empty() && group.remaining().next().is_none());
    }

    #[test]
    fn rewind_waits_for_the_last_slice() {
        let pool = Pool::new(1 << 20);
        let mut window = pool.window(10).unwrap();
        window.extend_from_slice(b"abc");
        let slice = window.take(3);
        assert!(!window.rewind());
        drop(slice);
        assert!(window.rewind());
        assert_eq!(window.spare_len(), CLASS_BYTES[0]);
    }
}
