//! Keeps `O_DIRECT` writes from blocking the engine's thread, in two ways.
//!
//! **A freeze.** Before Linux's commit 796aa0547557, a direct write holds off a freeze of its file
//! system until this thread has taken its completion. A pwritev2(2) on this thread would wait for
//! that freeze, and no signal ends the deadlock. So buffered writes use the ring meanwhile. The
//! thread makes no other call that waits for a freeze: creating, truncating, renaming, unlinking
//! and closing run on workers, and a read skips its update of the access time.
//!
//! **ext4's journal.** The inline attempt of a direct write updates the file's mtime, which waits
//! while the drive is writing that inode's block. So large writes, which are what overloads a
//! drive, start on a worker. For a small one the handover would cost too much.

use crate::io::host::kernel::{self, Version};

const FREEZE_FIX: Version = Version::new(7, 3);
const FREEZE_FIX_STABLE: [(u32, u32, u32); 3] = [(6, 1, 193), (6, 12, 112), (6, 18, 53)];
const ON_WORKER_BYTES_MIN: usize = 256 << 10;

pub(super) struct DirectWrites {
    in_flight: usize,
    holds_off_freezes: bool,
    /// The file system may block in a write that asks it not to.
    may_block: bool,
    /// One of them awaits its submission.
    has_queued: bool,
}

impl DirectWrites {
    pub fn new(may_block: bool) -> DirectWrites {
        let has_fix = kernel::has_fix(&kernel::release(), FREEZE_FIX, &FREEZE_FIX_STABLE);
        DirectWrites { in_flight: 0, holds_off_freezes: !has_fix, may_block, has_queued: false }
    }

    /// Counts a write, and returns true if it must start on a worker.
    pub fn begin(&mut self, bytes: usize) -> bool {
        (self.in_flight, self.has_queued) = (self.in_flight + 1, true);
        self.may_block && bytes >= ON_WORKER_BYTES_MIN
    }

    pub fn end(&mut self) {
        self.in_flight -= 1;
    }

    pub fn take_queued(&mut self) -> bool {
        std::mem::take(&mut self.has_queued)
    }

    pub fn forbid_inline_writes(&self) -> bool {
        self.holds_off_freezes && self.in_flight > 0
    }
}
