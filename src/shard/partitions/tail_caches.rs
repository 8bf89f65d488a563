//! Bounds the tail caches. With `O_DIRECT` a log keeps its newest bytes in memory for consumers,
//! because the page cache does not have them.

use super::Partitions;
use crate::io::buffers::Pool;

const VISITS_PER_ITERATION: usize = 64;

impl Partitions {
    /// Drops tail caches while the buffer pool is more than three quarters full: receives and
    /// responses need the rest. Bytes that are not written yet stay.
    pub(super) fn bound_tail_caches(&mut self, pool: &Pool) {
        let slots = self.slots.len();
        for _ in 0..VISITS_PER_ITERATION.min(slots) {
            if pool.in_use() <= pool.bytes_max() / 4 * 3 {
                return;
            }
            let slot = self.next_tail_cache % slots as u32;
            self.next_tail_cache = slot + 1;
            if let Some(partition) = self.get(slot) {
                partition.log.drop_kept_bytes();
            }
        }
    }
}
