//! A global allocator that counts the calling thread's live bytes and allocations, and the
//! allocations of a server's shards.

#![expect(unsafe_code, reason = "an allocator that counts cannot be written without")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};

thread_local! {
    /// Bytes that this thread holds now, the most that it held, and how often it asked for memory.
    static LIVE: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
    static CALLS: Cell<usize> = const { Cell::new(0) };
}

static COUNTS_SHARDS: AtomicBool = AtomicBool::new(false);
static SHARD_CALLS: AtomicUsize = AtomicUsize::new(0);

pub struct Counting;

/// Asks the kernel for the thread's name, because `std::thread::current` may allocate.
fn is_shard() -> bool {
    let mut name = [0_u8; 16];
    // SAFETY: PR_GET_NAME writes at most 16 bytes.
    unsafe { libc::prctl(libc::PR_GET_NAME, name.as_mut_ptr()) };
    name.starts_with(b"shard-")
}

fn count(grown: isize) {
    let live = LIVE.get() + grown;
    LIVE.set(live);
    PEAK.set(PEAK.get().max(live));
    CALLS.set(CALLS.get() + usize::from(grown > 0));
    if grown > 0 && COUNTS_SHARDS.load(SeqCst) && is_shard() {
        SHARD_CALLS.fetch_add(1, SeqCst);
    }
}

// SAFETY: every call goes to `System` unchanged, which upholds the contract; counting uses
// thread-local `Cell`s of constant initial value without a destructor, so it neither allocates nor
// unwinds.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as isize);
        // SAFETY: the caller's promises about `layout` are `System`'s.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, at: *mut u8, layout: Layout) {
        count(-(layout.size() as isize));
        // SAFETY: `at` came from `System.alloc` above with this `layout`.
        unsafe { System.dealloc(at, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// The allocations of a measured closure.
pub struct Allocations {
    /// The most bytes held at one time, beyond what was held before the work began.
    pub peak_bytes: isize,
    pub calls: usize,
}

pub fn measured<T>(work: impl FnOnce() -> T) -> (T, Allocations) {
    let (live, calls) = (LIVE.get(), CALLS.get());
    PEAK.set(live);
    let result = work();
    (result, Allocations { peak_bytes: PEAK.get() - live, calls: CALLS.get() - calls })
}

/// The number of allocations that all shards of this process make during `work`.
#[allow(dead_code, reason = "the coordinator's tests include this file too")]
pub fn made_by_shards(work: impl FnOnce()) -> usize {
    COUNTS_SHARDS.store(true, SeqCst);
    work();
    COUNTS_SHARDS.store(false, SeqCst);
    SHARD_CALLS.swap(0, SeqCst)
}
