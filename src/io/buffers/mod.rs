//! The buffer pool: reference-counted chunks, and the views into them that ops read and write.
//!
//! Receives and reads fill a [`Window`]. [`Window::take`] splits whole frames off its front as
//! [`Slice`]s, without copying. Slices never overlap, so the owner of one can patch it in place
//! (base offset, leader epoch) while its neighbours are being written to a file. A chunk returns to
//! its pool when its last view is dropped.

mod memory;

use std::cell::{Cell, RefCell};
use std::ops::{Deref, DerefMut};
use std::ptr::NonNull;
use std::rc::{Rc, Weak};

use memory::Memory;

#[doc(hidden)]
pub use crate::compat::io::{Group, Shared};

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

/// An arena is split into chunks of this size class and of the next smaller one.
const ARENA_CLASS: usize = 3;
const _: () = assert!(CLASS_BYTES[ARENA_CLASS].is_multiple_of(CLASS_BYTES[ARENA_CLASS - 1]));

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

/// Memory that an engine may register with io_uring, so that the kernel does not pin its pages for
/// each direct transfer. The memory lives as long as any clone.
#[derive(Clone)]
pub struct Arena(Rc<Memory>);

impl Arena {
    pub(super) fn as_ptr(&self) -> *mut u8 {
        self.0.ptr.as_ptr()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len
    }

    pub(super) fn contains(&self, bytes: &[u8]) -> bool {
        let from = self.as_ptr() as usize;
        let at = bytes.as_ptr() as usize;
        at >= from && at + bytes.len() <= from + self.len()
    }
}

struct Chunk {
    memory: Memory,
    class: Option<usize>,
    pool: Weak<PoolInner>,
}

struct PoolInner {
    free: RefCell<[Vec<Rc<Chunk>>; CLASS_BYTES.len()]>,
    /// Bytes in chunks that a window or slice references.
    in_use: Cell<usize>,
    /// Bytes in the free lists, excluding arena chunks.
    idle: Cell<usize>,
    /// Per size class, the low watermark of the free list since the last [`Pool::trim`].
    low_watermark: Cell<[usize; CLASS_BYTES.len()]>,
    bytes_max: usize,
    arena: Option<Arena>,
    zeros: RefCell<Option<SharedSlice>>,
}

/// The buffer pool of one shard. With `bytes_max` bytes in use, [`Pool::window`] returns `None` and
/// the caller applies backpressure.
#[derive(Clone)]
pub struct Pool(Rc<PoolInner>);

impl Pool {
    pub fn new(bytes_max: usize) -> Pool {
        Pool::of(bytes_max, None)
    }

    fn of(bytes_max: usize, arena: Option<Arena>) -> Pool {
        let (free, in_use, idle) = (RefCell::default(), Cell::new(0), Cell::new(0));
        let zeros = RefCell::default();
        let low_watermark = Cell::default();
        Pool(Rc::new(PoolInner { free, in_use, idle, low_watermark, bytes_max, arena, zeros }))
    }

    /// Creates a pool with an arena of about `arena_bytes`: half large chunks, half small ones.
    pub fn with_arena(bytes_max: usize, arena_bytes: usize) -> Pool {
        let (small, large) = (CLASS_BYTES[ARENA_CLASS - 1], CLASS_BYTES[ARENA_CLASS]);
        let memory = Rc::new(Memory::new(arena_bytes.next_multiple_of(large)));
        let arena = Some(Arena(Rc::clone(&memory)));
        let pool = Pool::of(bytes_max, arena);
        let mut at = 0;
        while at < memory.len {
            let len = if at < memory.len / 2 { large } else { small };
            let class = CLASS_BYTES.iter().position(|size| *size == len);
            let memory = Memory::part(&memory, at, len);
            let chunk = Chunk { memory, class, pool: Rc::downgrade(&pool.0) };
            pool.0.free.borrow_mut()[class.expect("a class")].push(Rc::new(chunk));
            at += len;
        }
        pool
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

    /// The arena that [`Pool::with_arena`] made, for an engine to register.
    pub fn arena(&self) -> Option<Arena> {
        self.0.arena.clone()
    }

    /// Returns a window of at least `capacity` bytes, or `None` if that would exceed the limit.
    pub fn window(&self, capacity: usize) -> Option<Window> {
        let (class, len) = Self::fit(capacity);
        if self.0.in_use.get().saturating_add(len) > self.0.bytes_max {
            return None;
        }
        Some(self.chunk(class, len))
    }

    /// Returns a window regardless of the limit. For responses and lookups, which must finish
    /// before memory can be released. The caller bounds their number.
    pub fn window_past_bound(&self, capacity: usize) -> Window {
        let (class, len) = Self::fit(capacity);
        self.chunk(class, len)
    }

    /// Copies `bytes` into a new slice, regardless of the pool's limit.
    pub fn copied_past_bound(&self, bytes: &[u8]) -> Slice {
        let mut window = self.window_past_bound(bytes.len().max(1));
        window.extend_from_slice(bytes);
        window.take(bytes.len())
    }

    fn fit(capacity: usize) -> (Option<usize>, usize) {
        let class = CLASS_BYTES.iter().position(|&size| size >= capacity);
        (class, class.map_or(capacity.next_multiple_of(CHUNK_ALIGN), |c| CLASS_BYTES[c]))
    }

    fn chunk(&self, class: Option<usize>, len: usize) -> Window {
        self.0.in_use.set(self.0.in_use.get() + len);
        let pooled = class.and_then(|c| self.take_free(c));
        if let Some(chunk) = &pooled {
            self.0.idle.set(self.0.idle.get() - chunk.memory.own_len());
        }
        let chunk = pooled.unwrap_or_else(|| {
            self.release_idle();
            Rc::new(Chunk { memory: Memory::new(len), class, pool: Rc::downgrade(&self.0) })
        });
        debug_assert_eq!(Rc::strong_count(&chunk), 1, "a pooled chunk has no other owner");
        Window { chunk: ChunkRef(Some(chunk)), start: 0, filled: 0, end: len }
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
            let mut left = *low_watermark;
            chunks.retain(|chunk| {
                let len = chunk.memory.own_len();
                let is_freed = left > 0 && len > 0;
                left = left.saturating_sub(1);
                pool.idle.set(pool.idle.get() - if is_freed { len } else { 0 });
                !is_freed
            });
            *low_watermark = chunks.len();
        }
        pool.low_watermark.set(low_watermark);
        pool.idle.get() > 0
    }

    /// Bytes in the free lists that [`Pool::trim`] could release.
    pub fn idle(&self) -> usize {
        self.0.idle.get()
    }

    /// Frees idle chunks, largest first, until idle and used chunks together fit the limit.
    /// Otherwise each size class could retain as much as the whole limit.
    fn release_idle(&self) {
        let pool = &self.0;
        if pool.in_use.get().saturating_add(pool.idle.get()) <= pool.bytes_max {
            return;
        }
        for chunks in pool.free.borrow_mut().iter_mut().rev() {
            chunks.retain(|chunk| {
                let (len, idle) = (chunk.memory.own_len(), pool.idle.get());
                let keep = len == 0 || pool.in_use.get().saturating_add(idle) <= pool.bytes_max;
                if !keep {
                    pool.idle.set(idle - len);
                }
                keep
            });
        }
    }

    /// Copies `bytes` into a new slice, or returns `None` if that would exceed the limit.
    pub fn copied(&self, bytes: &[u8]) -> Option<Slice> {
        let mut window = self.window(bytes.len().max(1))?;
        window.extend_from_slice(bytes);
        Some(window.take(bytes.len()))
    }

    /// Bytes in chunks that windows and slices reference.
    pub fn in_use(&self) -> usize {
        self.0.in_use.get()
    }

    pub fn bytes_max(&self) -> usize {
        self.0.bytes_max
    }
}

/// A counted reference to a chunk. Dropping the last one returns the chunk to its pool.
struct ChunkRef(Option<Rc<Chunk>>);

impl ChunkRef {
    fn share(&self) -> ChunkRef {
        ChunkRef(self.0.clone())
    }

    fn base(&self) -> NonNull<u8> {
        self.0.as_ref().expect("held until drop").memory.ptr
    }
}

impl Drop for ChunkRef {
    fn drop(&mut self) {
        let Some(chunk) = self.0.take() else { return };
        if Rc::strong_count(&chunk) > 1 {
            return;
        }
        let Some(pool) = chunk.pool.upgrade() else { return };
        pool.in_use.set(pool.in_use.get() - chunk.memory.len);
        if let Some(class) = chunk.class {
            pool.idle.set(pool.idle.get() + chunk.memory.own_len());
            pool.free.borrow_mut()[class].push(chunk);
        }
    }
}

/// The writable tail of a chunk: `start..filled` holds data, `filled..end` is spare capacity. The
/// window is the only owner of `start..end`.
pub struct Window {
    chunk: ChunkRef,
    start: usize,
    filled: usize,
    end: usize,
}

impl Window {
    /// The filled bytes that were not taken yet.
    pub fn bytes(&self) -> &[u8] {
        // SAFETY: `start..filled` lies inside the chunk (checked by `grow` and `take`) and is
        // initialised, because chunks start zeroed. It belongs to this window alone: `take` moves
        // `start` past every range it gives away.
        unsafe {
            std::slice::from_raw_parts(
                self.chunk.base().as_ptr().add(self.start),
                self.filled - self.start,
            )
        }
    }

    pub fn bytes_mut(&mut self) -> &mut [u8] {
        // SAFETY: as in `bytes`; `&mut self` makes the access exclusive.
        unsafe {
            std::slice::from_raw_parts_mut(
                self.chunk.base().as_ptr().add(self.start),
                self.filled - self.start,
            )
        }
    }

    /// The spare capacity after the filled bytes.
    pub fn spare_mut(&mut self) -> &mut [u8] {
        // SAFETY: `filled..end` lies inside the chunk, is initialised (zeros or old bytes), and
        // belongs to this window alone, as all of `start..end` does.
        unsafe {
            std::slice::from_raw_parts_mut(
                self.chunk.base().as_ptr().add(self.filled),
                self.end - self.filled,
            )
        }
    }

    pub fn spare_len(&self) -> usize {
        self.end - self.filled
    }

    pub fn len(&self) -> usize {
        self.filled - self.start
    }

    pub fn is_empty(&self) -> bool {
        self.filled == self.start
    }

    /// Length of the whole underlying chunk.
    pub(crate) fn chunk_len(&self) -> usize {
        self.chunk.0.as_ref().expect("held until drop").memory.len
    }

    /// Limits the spare capacity to `n` bytes.
    pub(crate) fn limit_spare(&mut self, n: usize) {
        self.end = self.end.min(self.filled.saturating_add(n));
    }

    /// Marks the first `n` bytes of the spare capacity as filled.
    pub fn grow(&mut self, n: usize) {
        assert!(n <= self.spare_len(), "window overrun: {n} into {}", self.spare_len());
        self.filled += n;
    }

    /// Appends `bytes`.
    ///
    /// # Panics
    /// When `bytes` is longer than [`Window::spare_len`].
    pub fn extend_from_slice(&mut self, bytes: &[u8]) {
        self.spare_mut()[..bytes.len()].copy_from_slice(bytes);
        self.grow(bytes.len());
    }

    /// Splits off the first `n` bytes as a slice.
    pub fn take(&mut self, n: usize) -> Slice {
        assert!(n <= self.len(), "take {n} of {}", self.len());
        let start = self.start;
        self.start += n;
        Slice(SharedSlice { chunk: self.chunk.share(), start, end: start + n })
    }

    /// Drops the first `n` bytes.
    pub fn skip(&mut self, n: usize) {
        assert!(n <= self.len(), "skip {n} of {}", self.len());
        self.start += n;
    }

    /// Resets an empty window to the start of its chunk. Returns false and does nothing if the
    /// window holds data or a slice still references the chunk.
    pub fn rewind(&mut self) -> bool {
        let chunk = self.chunk.0.as_ref().expect("held until drop");
        if !self.is_empty() || Rc::strong_count(chunk) > 1 {
            return false;
        }
        self.start = 0;
        self.filled = 0;
        self.end = chunk.memory.len;
        true
    }
}

impl std::fmt::Debug for Window {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Window({} bytes, {} spare)", self.len(), self.spare_len())
    }
}

/// An immutable, cheaply cloned range of a chunk.
pub struct SharedSlice {
    chunk: ChunkRef,
    start: usize,
    end: usize,
}

impl SharedSlice {
    /// Returns `len` bytes of this range, beginning at `from`.
    pub fn part(&self, from: usize, len: usize) -> SharedSlice {
        assert!(from + len <= self.len(), "{len} from {from} of {}", self.len());
        let start = self.start + from;
        SharedSlice { chunk: self.chunk.share(), start, end: start + len }
    }
}

impl Clone for SharedSlice {
    fn clone(&self) -> SharedSlice {
        self.part(0, self.len())
    }
}

impl Deref for SharedSlice {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        // SAFETY: `start..end` lies inside the chunk and is initialised. Nobody writes to it.
        // Either a `Slice`, the range's only owner, was converted into this (`From`) and is gone;
        // or this is still inside a `Slice`, and Rust's borrow rules protect it.
        unsafe {
            std::slice::from_raw_parts(
                self.chunk.base().as_ptr().add(self.start),
                self.end - self.start,
            )
        }
    }
}

impl std::fmt::Debug for SharedSlice {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Shared({} bytes)", self.len())
    }
}

/// A uniquely owned, mutable range of a chunk.
pub struct Slice(SharedSlice);

impl From<Slice> for SharedSlice {
    fn from(slice: Slice) -> SharedSlice {
        slice.0
    }
}

impl Slice {
    /// Splits off the first `n` bytes.
    pub fn split_to(&mut self, n: usize) -> Slice {
        let front = self.0.part(0, n);
        self.0.start += n;
        Slice(front)
    }

    /// Keeps only the first `n` bytes.
    pub fn truncate(&mut self, n: usize) {
        assert!(n <= self.len(), "truncate to {n} of {}", self.len());
        self.0.end = self.0.start + n;
    }
}

impl Deref for Slice {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl DerefMut for Slice {
    fn deref_mut(&mut self) -> &mut [u8] {
        // SAFETY: `start..end` lies inside the chunk and is initialised, and this slice is its only
        // owner: `take` and `split_to` give each range away once, and no `SharedSlice` of it is
        // handed out while the slice exists.
        unsafe {
            std::slice::from_raw_parts_mut(
                self.0.chunk.base().as_ptr().add(self.0.start),
                self.0.end - self.0.start,
            )
        }
    }
}

impl std::fmt::Debug for Slice {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Slice({} bytes)", self.len())
    }
}

/// The buffers of one vectored write or send, in order.
#[derive(Debug, Default)]
pub struct BufList {
    slices: Vec<SharedSlice>,
    /// Leading bytes that short transfers have already consumed.
    skip: usize,
    len: usize,
}

impl BufList {
    pub fn new() -> BufList {
        BufList::default()
    }

    pub fn of(slice: impl Into<SharedSlice>) -> BufList {
        let mut group = BufList::new();
        group.push(slice);
        group
    }

    pub fn push(&mut self, slice: impl Into<SharedSlice>) {
        let slice = slice.into();
        self.len += slice.len();
        self.slices.push(slice);
    }

    /// Adds references to all slices of `other`, which keeps their memory alive.
    pub fn hold_all(&mut self, other: &BufList) {
        other.slices.iter().for_each(|slice| self.push(slice.clone()));
    }

    /// Bytes that were not transferred yet.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Number of slices, including those that were transferred already.
    pub fn slices(&self) -> usize {
        self.slices.len()
    }

    /// The bytes that were not transferred yet, slice by slice.
    pub fn remaining(&self) -> impl Iterator<Item = &[u8]> {
        let mut skip = self.skip;
        self.slices.iter().filter_map(move |slice| {
            let from = skip.min(slice.len());
            skip -= from;
            (from < slice.len()).then(|| &slice[from..])
        })
    }

    /// Marks the next `n` bytes as transferred.
    pub fn advance(&mut self, n: usize) {
        assert!(n <= self.len, "advance {n} of {}", self.len);
        self.skip += n;
        self.len -= n;
    }

    /// Drops all slices and keeps the vector's capacity.
    pub fn clear(&mut self) {
        self.slices.clear();
        self.skip = 0;
        self.len = 0;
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
        let pool = Pool::with_arena(64 << 20, 1 << 20);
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
        assert!(pool.window(CLASS_BYTES[3]).is_some(), "the arena's chunks stay");
    }

    #[test]
    fn parts_of_an_arena_are_disjoint_and_outlive_their_pool() {
        let large = CLASS_BYTES[3];
        let pool = Pool::with_arena(64 << 20, 4 * large);
        let arena = pool.arena().unwrap();
        let mut windows = Vec::new();
        for (index, size) in [large, large, large, CLASS_BYTES[2]].into_iter().enumerate() {
            let mut window = pool.window(size).unwrap();
            window.spare_mut().fill(index as u8);
            window.grow(size);
            windows.push(window);
        }
        let inside: Vec<bool> = windows.iter().map(|w| arena.contains(w.bytes())).collect();
        assert_eq!(inside, [true, true, false, true], "half of it is in large chunks");
        drop((pool, arena));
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
