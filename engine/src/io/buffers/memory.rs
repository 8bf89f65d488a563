//! The pool's allocations: zeroed, aligned for O_DIRECT, and freed on drop.

use std::ptr::NonNull;

use super::CHUNK_ALIGN;

/// Allocations from this size on use mmap(2). malloc would retain them after free, and would touch
/// every page to zero it.
const MAPPED_BYTES_MIN: usize = 64 << 10;

/// The size of a transparent huge page, with base pages of 4 KiB.
pub(crate) const HUGE_PAGE_BYTES: usize = 2 << 20;

/// One zeroed allocation. Accessed only through disjoint windows and slices.
pub(super) struct Memory {
    pub ptr: NonNull<u8>,
    pub len: usize,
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
        Memory { ptr, len }
    }

    /// Maps whole huge pages, and cuts them into allocations of `len` bytes. Each is physically
    /// contiguous if the kernel has a huge page to give, and consists of base pages otherwise.
    pub fn huge(len: usize) -> Vec<Memory> {
        let total = len.max(HUGE_PAGE_BYTES);
        assert!(len >= MAPPED_BYTES_MIN && len.is_power_of_two(), "{len} bytes in huge pages");
        // Only newer kernels align a large mapping by themselves.
        let padded = std::mem::ManuallyDrop::new(Memory::new(total + HUGE_PAGE_BYTES));
        let lead = padded.ptr.addr().get().wrapping_neg() % HUGE_PAGE_BYTES;
        // SAFETY: all offsets lie inside the new mapping, to which nothing else refers. Its two
        // ends are unmapped here, and each range between them gets one owner, which unmaps it.
        unsafe {
            let start = padded.ptr.add(lead);
            if lead > 0 {
                libc::munmap(padded.ptr.as_ptr().cast(), lead);
            }
            libc::munmap(start.add(total).as_ptr().cast(), HUGE_PAGE_BYTES - lead);
            libc::madvise(start.as_ptr().cast(), total, libc::MADV_HUGEPAGE);
            (0..total / len).map(|at| Memory { ptr: start.add(at * len), len }).collect()
        }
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
        let ptr = self.ptr.as_ptr();
        if self.len >= MAPPED_BYTES_MIN {
            // SAFETY: the range is part of a mapping from `map`, and this is its only owner.
            // `Memory` is not Clone, so it is unmapped only once.
            unsafe { libc::munmap(ptr.cast(), self.len) };
        } else {
            // SAFETY: `ptr` came from `alloc_zeroed` with the same layout, and is freed only once.
            unsafe { std::alloc::dealloc(ptr, Self::layout(self.len)) };
        }
    }
}
