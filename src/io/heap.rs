//! Limits the address space and the memory that the allocator keeps for itself.

/// Lets all threads take memory from one heap. Otherwise glibc reserves 64 MiB of address space for
/// each thread that allocates. That counts against `ulimit -v` and is too much for a thread that
/// only waits. Call this before threads are started.
pub fn share() {
    #[cfg(target_env = "gnu")]
    // SAFETY: mallopt(3) takes two numbers and changes how malloc makes heaps from now on. If it
    // refuses, nothing changes.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
    }
}

/// Makes glibc return large blocks to the kernel when they are freed. By default it raises its mmap
/// threshold to the largest block that was freed, and then keeps twice that in each thread's arena.
pub(crate) fn return_freed_memory() {
    #[cfg(target_env = "gnu")]
    // SAFETY: mallopt(3) takes two numbers and changes how malloc serves later calls. If it
    // refuses, nothing changes.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 256 << 10);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 512 << 10);
    }
}
