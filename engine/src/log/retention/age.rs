//! The cached modification time of a segment's file, by which retention may judge its age.

use crate::types::WallMs;

#[derive(Debug, Default)]
pub(in crate::log) struct FileAge {
    /// The time, and the segment's size when it was requested.
    modified: Option<(WallMs, u64)>,
}

impl FileAge {
    pub(super) fn set(&mut self, modified: WallMs, size: u64) {
        self.modified = Some((modified, size));
    }

    /// Drops the time if the segment has grown to `size` since it was requested.
    pub(super) fn invalidate(&mut self, size: u64) {
        self.modified = self.modified.filter(|(_, then)| *then == size);
    }

    /// The cached time. A segment that has grown to `size` since then counts as modified `now`.
    pub(super) fn modified(&self, size: u64, now: WallMs) -> Option<WallMs> {
        self.modified.map(|(time, then)| if then == size { time } else { now })
    }
}
