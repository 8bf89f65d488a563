//! The key map (Kafka's offset map): the latest offset of each key, in a bounded hash table.
//!
//! An entry has 16 bytes and identifies its key by a 96-bit hash. The hash is seeded per table, so
//! collisions cannot be crafted.

use std::hash::{BuildHasher, RandomState};

use crate::io::prefetch::prefetch;

/// One slot in this many stays free, which bounds the length of linear probes.
const SLOTS_PER_FREE: usize = 5;
const SLOTS_MIN: usize = 64;

#[derive(Copy, Clone, Debug)]
pub struct KeyHash(Slot);

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
struct Slot {
    hash: u64,
    more_hash: u32,
    /// The offset relative to `first`, plus 1; 0 marks a free slot.
    position: u32,
}

#[derive(Debug)]
pub struct KeyMap {
    slots: Vec<Slot>,
    used: usize,
    first: i64,
    hashers: [RandomState; 2],
}

impl KeyMap {
    /// Creates a table for at most `records_max` records from offset `first` on, within
    /// `bytes_max`.
    pub fn new(bytes_max: usize, first: i64, records_max: u64) -> KeyMap {
        let slots_max = (bytes_max / size_of::<Slot>()).max(SLOTS_MIN);
        let wanted = usize::try_from(records_max).unwrap_or(usize::MAX);
        let wanted = wanted.saturating_add(wanted / (SLOTS_PER_FREE - 1)).saturating_add(SLOTS_MIN);
        let hashers = [RandomState::new(), RandomState::new()];
        KeyMap { slots: vec![Slot::default(); wanted.min(slots_max)], used: 0, first, hashers }
    }

    /// Records the latest offset of a key. Returns false if the table is full.
    pub fn put(&mut self, key: KeyHash, offset: i64) -> bool {
        let position = offset.checked_sub(self.first).and_then(|position| position.checked_add(1));
        let Some(position) = position.and_then(|position| u32::try_from(position).ok()) else {
            return false;
        };
        let slot = Slot { position, ..key.0 };
        let at = self.find(&slot);
        let is_new = self.slots[at].position == 0;
        if is_new && self.used >= self.slots.len() - self.slots.len() / SLOTS_PER_FREE {
            return false;
        }
        self.used += usize::from(is_new);
        self.slots[at] = slot;
        true
    }

    pub fn newest(&self, key: &[u8]) -> Option<i64> {
        let found = self.slots[self.find(&self.hash(key).0)];
        (found.position > 0).then(|| self.first + i64::from(found.position) - 1)
    }

    /// Number of keys.
    pub fn len(&self) -> usize {
        self.used
    }

    /// Bytes of memory.
    pub fn bytes(&self) -> usize {
        self.slots.len() * size_of::<Slot>()
    }

    /// Hashes a key and prefetches its slot, because the table is far larger than the CPU's caches.
    pub fn hash(&self, key: &[u8]) -> KeyHash {
        let hash = self.hashers[0].hash_one(key);
        prefetch(self.slots.as_ptr().wrapping_add(self.home(hash)));
        KeyHash(Slot { hash, more_hash: self.hashers[1].hash_one(key) as u32, position: 0 })
    }

    /// The slot at which the probe for this hash begins.
    fn home(&self, hash: u64) -> usize {
        ((u128::from(hash) * self.slots.len() as u128) >> 64) as usize
    }

    /// The slot that holds this hash, or the free slot where it belongs.
    fn find(&self, wanted: &Slot) -> usize {
        let count = self.slots.len();
        let mut at = self.home(wanted.hash);
        loop {
            let slot = &self.slots[at];
            let is_same = slot.hash == wanted.hash && slot.more_hash == wanted.more_hash;
            if slot.position == 0 || is_same {
                return at;
            }
            at = if at + 1 == count { 0 } else { at + 1 };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_offset_of_each_key_is_known() {
        let mut keys = KeyMap::new(1 << 20, 1_000, 5_000);
        for offset in 1_000..6_000i64 {
            assert!(keys.put(keys.hash(&(offset % 700).to_be_bytes()), offset));
        }
        assert_eq!(keys.len(), 700);
        for key in 0..700i64 {
            let newest = (5_300..6_000).find(|offset| offset % 700 == key);
            assert_eq!(keys.newest(&key.to_be_bytes()), newest);
        }
        assert_eq!(keys.newest(b"never seen"), None);
        assert_eq!(KeyMap::new(1 << 20, 0, 0).newest(b""), None);
    }

    #[test]
    fn a_full_table_takes_no_new_key_but_newer_offsets() {
        let mut keys = KeyMap::new(16 * 1_000, 0, u64::MAX);
        let taken =
            (0..).take_while(|key: &i64| keys.put(keys.hash(&key.to_be_bytes()), *key)).count();
        assert_eq!((taken, keys.bytes()), (800, 16_000));
        assert!(keys.put(keys.hash(&5i64.to_be_bytes()), 900));
        assert_eq!(keys.newest(&5i64.to_be_bytes()), Some(900));
        assert!(
            !keys.put(keys.hash(b""), i64::from(u32::MAX)),
            "an offset too far behind the first one"
        );
    }
}
