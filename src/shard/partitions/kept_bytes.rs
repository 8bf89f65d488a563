//! Bounds the tail caches. With `O_DIRECT` a log keeps its newest bytes in memory for consumers,
//! because the page cache does not have them.

use super::Partitions;
use crate::io::buffers::Pool;

const LOOKS_PER_TURN: usize = 64;

impl Partitions {
    /// Drops tail caches while the buffer pool is more than three quarters full: receives and
    /// responses need the rest. Bytes that are not written yet stay.
    pub(super) fn bound_kept_bytes(&mut self, pool: &Pool) {
        let slots = self.slots.len();
        for _ in 0..LOOKS_PER_TURN.min(slots) {
            if pool.in_use() <= pool.bytes_max() / 4 * 3 {
                return;
            }
            let slot = self.next_kept_bytes % slots as u32;
            self.next_kept_bytes = slot + 1;
            if let Some(partition) = self.get(slot) {
                partition.log.forget_tail();
            }
        }
    }
}
