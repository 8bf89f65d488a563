//! Software prefetch. With a thousand connections or partitions, the state of each has left the
//! CPU's caches by its next request. Asking for it ahead of time lets the cache misses overlap.

use std::collections::VecDeque;

const CACHE_LINE_BYTES: usize = 64;

/// Asks the CPU to load the cache lines of a value. The pointer need not be valid.
#[inline(always)]
pub(crate) fn prefetch<T>(value: *const T) {
    let last = size_of::<T>().saturating_sub(1);
    for offset in (0..last).step_by(CACHE_LINE_BYTES).chain([last]) {
        prefetch_line(value.cast::<i8>().wrapping_add(offset));
    }
}

/// Prefetches the first element of a queue, or its place if the queue is empty.
#[inline(always)]
pub(crate) fn prefetch_front<T>(queue: &VecDeque<T>) {
    prefetch(queue.as_slices().0.as_ptr());
}

/// Prefetches the last element of a queue and the place behind it, unless the queue wraps there.
#[inline(always)]
pub(crate) fn prefetch_back<T>(queue: &VecDeque<T>) {
    match queue.back() {
        Some(last) => prefetch(std::ptr::from_ref(last).cast::<[T; 2]>()),
        None => prefetch_front(queue),
    }
}

#[cfg(target_arch = "x86_64")]
#[inline(always)]
fn prefetch_line(address: *const i8) {
    use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
    // SAFETY: every x86-64 CPU has SSE, and a prefetch never faults, whatever its address.
    unsafe { _mm_prefetch::<_MM_HINT_T0>(address) }
}

#[cfg(not(target_arch = "x86_64"))]
fn prefetch_line(_: *const i8) {}
