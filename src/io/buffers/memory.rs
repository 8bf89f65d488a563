//! The pool's allocations: zeroed, aligned for O_DIRECT, and freed on drop.

use std::ptr::NonNull;
use std::rc::Rc;

use super::CHUNK_ALIGN;

/// Allocations from this size on use mmap(2). malloc would retain them after free, and would touch
/// every page to zero it.
const MAPPED_BYTES_MIN: usize = 64 << 10;

/// One zeroed allocation, or a part of an arena. Accessed only through disjoint windows and slices.
pub(super) struct Memory {
    pub ptr: NonNull<u8>,
    pub len: usize,
    /// The arena that owns the bytes, if this is a part of one.
    arena: Option<Rc<Memory>>,
}

impl Memory {
    fn layout(len: usize) -> std::alloc::Layout {
        std::alloc::Layout::from_size_align(len, CHUNK_ALIGN).expect("chunk length fits isize")
    }

    pub fn new(len: usize) -> Memory {
        assert!(len > 0, "chunks are never empty");
        let layout = Self::layout(len);
        let raw = if len >= MAPPED_BYTES_MIN {
            map(len)
        } else {
            // SAFETY: `len` > 0 was asserted above, so the layout is not zero-sized.
            unsafe { std::alloc::alloc_zeroed(layout) }
        };
        let Some(ptr) = NonNull::new(raw) else { std::alloc::handle_alloc_error(layout) };
        Memory { ptr, len, arena: None }
    }

    /// The bytes that dropping this frees: 0 for a part of an arena.
    pub fn own_len(&self) -> usize {
        if self.arena.is_none() { self.len } else { 0 }
    }

    /// Returns `len` bytes of an arena at `at`. The caller must hand out each range only once.
    pub fn part(arena: &Rc<Memory>, at: usize, len: usize) -> Memory {
        assert!(at + len <= arena.len, "a part past the arena's end");
        // SAFETY: `at` was checked above to lie inside the arena's allocation.
        let ptr = unsafe { arena.ptr.add(at) };
        Memory { ptr, len, arena: Some(Rc::clone(arena)) }
    }
}

/// Maps anonymous zero pages. Returns null on failure.
fn map(len: usize) -> *mut u8 {
    let (access, how) =
        (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
    // SAFETY: a new private mapping at an address of the kernel's choice touches no other memory.
    let at = unsafe { libc::mmap(std::ptr::null_mut(), len, access, how, -1, 0) };
    if at == libc::MAP_FAILED { std::ptr::null_mut() } else { at.cast() }
}

impl Drop for Memory {
    fn drop(&mut self) {
        if self.arena.is_some() {
            return;
        }
        let ptr = self.ptr.as_ptr();
        if self.len >= MAPPED_BYTES_MIN {
            // SAFETY: this is not a part of an arena, so `ptr` came from `map` with the same length
            // in `Memory::new`. `Memory` is not Clone, so it is unmapped only once.
            unsafe { libc::munmap(ptr.cast(), self.len) };
        } else {
            // SAFETY: as above, but `ptr` came from `alloc_zeroed` with the same layout.
            unsafe { std::alloc::dealloc(ptr, Self::layout(self.len)) };
        }
    }
}
