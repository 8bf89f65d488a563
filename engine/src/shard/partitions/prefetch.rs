//! Prefetches the state of partitions. A partition spans dozens of cache lines, so with hundreds of
//! them a shard would wait for memory at each append and each commit.

use super::Slots;
use crate::io::prefetch::prefetch;

/// Prefetching begins at this many partitions, because the state of fewer stays in the caches.
const PARTITIONS_MIN: usize = 256;

#[inline]
pub(super) fn prefetch_for_append(slots: &Slots, slot: u32) {
    if slots.len() >= PARTITIONS_MIN {
        let partition = &slots[slot as usize];
        prefetch(partition);
        partition.iter().for_each(|one| one.log().prefetch_for_append());
    }
}

/// Prefetches for the `next` two turns of a loop over slots: the later partition itself, and what
/// the earlier one points to.
#[inline]
pub(super) fn prefetch_next<'a>(slots: &Slots, next: impl Iterator<Item = &'a u32>) {
    if slots.len() < PARTITIONS_MIN {
        return;
    }
    let mut next = next.map(|slot| &slots[*slot as usize]);
    let (earlier, later) = (next.next(), next.next());
    later.into_iter().for_each(|partition| prefetch(partition));
    earlier.into_iter().flatten().for_each(|partition| partition.prefetch_for_commit());
}
