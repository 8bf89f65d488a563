//! Tunes glibc's malloc to limit address space and retained memory.

/// Limits glibc to one malloc arena. Otherwise it reserves 64 MiB of address space per allocating
/// thread, which counts against `ulimit -v`. Call this before spawning threads.
pub fn share() {
    #[cfg(target_env = "gnu")]
    // SAFETY: mallopt(3) takes no pointers, and a failed call changes nothing.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
    }
}

/// Makes glibc return large blocks to the kernel when they are freed. By default it raises its mmap
/// threshold to the largest block that was freed, and then keeps twice that in each thread's arena.
pub fn return_freed_memory() {
    #[cfg(target_env = "gnu")]
    // SAFETY: mallopt(3) takes no pointers, and a failed call changes nothing.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 256 << 10);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 512 << 10);
    }
}
