//! With `--cold-reads dontcache`, remembers what was read ahead into the page cache for a consumer,
//! so that it can be dropped once the consumer has passed it. Pages that were cached already are
//! not listed, because live consumers may need them.

use std::collections::HashMap;
use std::ops::Range;

use crate::io::FileId;
use crate::types::Handle;

/// The ranges that were loaded for one connection, by partition.
#[derive(Debug, Default)]
pub(in crate::shard) struct LoadedRanges(HashMap<Handle, Vec<(FileId, Range<u64>)>>);

impl LoadedRanges {
    pub fn add(&mut self, handle: Handle, file: FileId, new: Range<u64>) {
        let ranges = self.0.entry(handle).or_default();
        let touches = |old: &Range<u64>| old.start <= new.end && new.start <= old.end;
        match ranges.iter_mut().find(|(of, old)| *of == file && touches(old)) {
            Some((_, old)) => *old = old.start.min(new.start)..old.end.max(new.end),
            None => ranges.push((file, new)),
        }
    }

    /// Hands over what the consumer has passed, or has left by a seek: all that is not `needed`.
    /// A range for which `take` returns false is kept for the next time.
    pub fn take_passed(
        &mut self,
        handle: Handle,
        (file, needed): (FileId, Range<u64>),
        mut take: impl FnMut(FileId, Range<u64>) -> bool,
    ) {
        let Some(ranges) = self.0.get_mut(&handle) else { return };
        ranges.retain_mut(|(of, range)| {
            let is_left = *of != file || range.start >= needed.end;
            let end = if is_left { range.end } else { range.end.min(needed.start) };
            if range.start < end && take(*of, range.start..end) {
                range.start = end;
            }
            range.start < range.end
        });
        if ranges.is_empty() {
            self.0.remove(&handle);
        }
    }
}
