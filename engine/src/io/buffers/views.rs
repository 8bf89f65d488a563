//! The views into a chunk: the [`Window`] that is filled, and the slices that are cut off it.
//!
//! A view has the address of its bytes. Reading that from the chunk would cost a cache miss for
//! each request, with many connections.

use std::ops::{Deref, DerefMut};
use std::ptr::NonNull;

use super::ChunkRef;

/// The writable tail of a chunk: `filled` bytes of data at `start`, and then `spare` bytes of
/// capacity. Both ranges lie inside the chunk, and the window is their only owner.
pub struct Window {
    chunk: ChunkRef,
    start: NonNull<u8>,
    filled: usize,
    spare: usize,
}

impl Window {
    /// An empty window over a whole chunk.
    pub(super) fn of(chunk: ChunkRef) -> Window {
        assert!(chunk.is_only(), "a pooled chunk has no other owner");
        Window { start: chunk.memory().ptr, filled: 0, spare: chunk.memory().len, chunk }
    }

    /// The filled bytes that were not taken yet.
    #[inline]
    pub fn bytes(&self) -> &[u8] {
        // SAFETY: the range lies inside the chunk (checked by `grow` and `skip`) and is
        // initialised, because chunks start zeroed. It belongs to this window alone: `take` moves
        // `start` past every range it gives away.
        unsafe { std::slice::from_raw_parts(self.start.as_ptr(), self.filled) }
    }

    #[inline]
    pub fn bytes_mut(&mut self) -> &mut [u8] {
        // SAFETY: as in `bytes`; `&mut self` makes the access exclusive.
        unsafe { std::slice::from_raw_parts_mut(self.start.as_ptr(), self.filled) }
    }

    /// The spare capacity after the filled bytes.
    #[inline]
    pub fn spare_mut(&mut self) -> &mut [u8] {
        // SAFETY: the range lies inside the chunk, is initialised (zeros or old bytes), and belongs
        // to this window alone.
        unsafe { std::slice::from_raw_parts_mut(self.start.add(self.filled).as_ptr(), self.spare) }
    }

    #[inline]
    pub fn spare_len(&self) -> usize {
        self.spare
    }

    #[inline]
    pub fn len(&self) -> usize {
        self.filled
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.filled == 0
    }

    /// Prefetches the chunk's reference count, which [`Window::take`] raises.
    #[inline]
    pub(crate) fn prefetch_chunk(&self) {
        self.chunk.prefetch();
    }

    /// Length of the whole underlying chunk.
    pub(crate) fn chunk_len(&self) -> usize {
        self.chunk.memory().len
    }

    /// Limits the spare capacity to `n` bytes.
    pub(crate) fn limit_spare(&mut self, n: usize) {
        self.spare = self.spare.min(n);
    }

    /// Marks the first `n` bytes of the spare capacity as filled.
    #[inline]
    pub fn grow(&mut self, n: usize) {
        assert!(n <= self.spare, "window overrun: {n} into {}", self.spare);
        self.filled += n;
        self.spare -= n;
    }

    /// Appends `bytes`.
    ///
    /// # Panics
    /// When `bytes` is longer than [`Window::spare_len`].
    #[inline]
    pub fn extend_from_slice(&mut self, bytes: &[u8]) {
        self.spare_mut()[..bytes.len()].copy_from_slice(bytes);
        self.grow(bytes.len());
    }

    /// Splits off the first `n` bytes as a slice.
    #[inline]
    pub fn take(&mut self, n: usize) -> Slice {
        let start = self.start;
        self.skip(n);
        Slice(SharedSlice { chunk: self.chunk.clone(), start, len: n })
    }

    /// Drops the first `n` bytes.
    #[inline]
    pub fn skip(&mut self, n: usize) {
        assert!(n <= self.filled, "{n} bytes of {}", self.filled);
        // SAFETY: the new start is at most the end of the filled bytes, which lie inside the chunk.
        self.start = unsafe { self.start.add(n) };
        self.filled -= n;
    }

    /// Resets an empty window to the start of its chunk. Returns false and does nothing if the
    /// window holds data or a slice still references the chunk.
    #[inline]
    pub fn rewind(&mut self) -> bool {
        if !self.is_empty() || !self.chunk.is_only() {
            return false;
        }
        (self.start, self.spare) = (self.chunk.memory().ptr, self.chunk.memory().len);
        true
    }
}

impl std::fmt::Debug for Window {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Window({} bytes, {} spare)", self.len(), self.spare_len())
    }
}

/// An immutable, cheaply cloned range of a chunk.
#[derive(Clone)]
pub struct SharedSlice {
    chunk: ChunkRef,
    start: NonNull<u8>,
    len: usize,
}

impl SharedSlice {
    /// Returns `len` bytes of this range, beginning at `from`.
    #[inline]
    pub fn part(&self, from: usize, len: usize) -> SharedSlice {
        let mut part = self.clone();
        part.skip(from);
        part.truncate(len);
        part
    }

    /// Extends this range over `next`, and returns true, if that directly follows it in its chunk.
    #[inline]
    pub(crate) fn join(&mut self, next: &SharedSlice) -> bool {
        let is_adjacent = self.as_ptr_range().end == next.as_ptr() && self.chunk.is(&next.chunk);
        if is_adjacent {
            self.len += next.len;
        }
        is_adjacent
    }

    /// Length of the whole underlying chunk.
    pub(super) fn chunk_len(&self) -> usize {
        self.chunk.memory().len
    }

    #[inline]
    fn skip(&mut self, n: usize) {
        assert!(n <= self.len, "{n} bytes of {}", self.len);
        // SAFETY: the new start is at most the end of the range, which lies inside the chunk.
        self.start = unsafe { self.start.add(n) };
        self.len -= n;
    }

    #[inline]
    fn truncate(&mut self, n: usize) {
        assert!(n <= self.len, "{n} bytes of {}", self.len);
        self.len = n;
    }
}

impl Deref for SharedSlice {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        // SAFETY: the range lies inside the chunk and is initialised. Nobody writes to it. Either
        // a `Slice`, the range's only owner, was converted into this (`From`) and is gone; or this
        // is still inside a `Slice`, and Rust's borrow rules protect it.
        unsafe { std::slice::from_raw_parts(self.start.as_ptr(), self.len) }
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
    #[inline]
    fn from(slice: Slice) -> SharedSlice {
        slice.0
    }
}

impl Slice {
    /// Splits off the first `n` bytes.
    #[inline]
    pub fn split_to(&mut self, n: usize) -> Slice {
        let front = self.0.part(0, n);
        self.0.skip(n);
        Slice(front)
    }

    /// Drops the first `n` bytes.
    #[inline]
    pub(crate) fn skip(&mut self, n: usize) {
        self.0.skip(n);
    }

    /// Keeps only the first `n` bytes.
    pub fn truncate(&mut self, n: usize) {
        self.0.truncate(n);
    }
}

impl Deref for Slice {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl DerefMut for Slice {
    #[inline]
    fn deref_mut(&mut self) -> &mut [u8] {
        // SAFETY: the range lies inside the chunk and is initialised, and this slice is its only
        // owner: `take` and `split_to` give each range away once, and no `SharedSlice` of it is
        // handed out while the slice exists.
        unsafe { std::slice::from_raw_parts_mut(self.0.start.as_ptr(), self.0.len) }
    }
}

impl std::fmt::Debug for Slice {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Slice({} bytes)", self.len())
    }
}
