//! Tells which objects may be deleted.

use std::collections::HashSet;
use std::ops::Range;

use crate::format::remote::{BucketState, FENCE, UploadId, sequence_of_key, upload_of_key};
use crate::server::remote::commit::is_probe_key;
use crate::server::remote::store::ListedObject;

/// Limit on the keys that wait for deletion. The sweep finds those beyond it.
pub(super) const KEYS_MAX: usize = 100_000;

/// The objects of the journal that a committed root needs. Every later root needs no others of
/// those before `next`, whoever writes it.
pub(super) struct NeededTicks {
    ranges: Vec<Range<u64>>,
    next: u64,
    access_key: Option<String>,
}

/// What the commits and the deletions hand to each other.
#[derive(Default)]
pub(super) struct Garbage {
    /// No root or saved manifest names these keys any more.
    pub dropped: Vec<String>,
    /// This is set after each commit.
    pub needed: Option<NeededTicks>,
    /// The keys of a listing. Those that are not in use after the next commit are orphans: that
    /// commit proves that they are not a successor's.
    pub listed: Option<Vec<String>>,
}

impl NeededTicks {
    pub fn of(BucketState { journal, .. }: &BucketState) -> NeededTicks {
        let access_key = journal.access.map(|copy| copy.key());
        NeededTicks { ranges: journal.needed_ticks(), next: journal.next, access_key }
    }

    pub fn is_garbage(&self, object: &ListedObject) -> bool {
        let is_needed = |at| at >= self.next || self.ranges.iter().any(|range| range.contains(&at));
        let is_fence = object.bytes == FENCE.len() as u64;
        sequence_of_key(&object.key).is_some_and(|at| !is_needed(at))
            && !is_fence
            && self.access_key.as_ref() != Some(&object.key)
    }
}

impl Garbage {
    /// Queues those of the keys that are ours, and belong to no `live` upload.
    pub fn add(&mut self, keys: Vec<String>, live: &HashSet<UploadId>) {
        let is_unused =
            |key: &String| upload_of_key(key).map_or(is_probe_key(key), |id| !live.contains(&id));
        self.dropped.extend(keys.into_iter().filter(is_unused));
        self.dropped.truncate(KEYS_MAX);
    }
}
