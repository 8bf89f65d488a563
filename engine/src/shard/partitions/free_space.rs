//! Watches the free space of the data directories, so that what only buys speed gives way before an
//! append is refused: preallocated space, spare journal files and write-behind.

use std::path::{Path, PathBuf};

use crate::io::Io;
use crate::types::Micros;

/// With less free space, a directory is nearly full.
const FREE_BYTES_MIN: u64 = 1 << 30;
/// Preallocation resumes with this much. With the same limit, the space that it has just returned
/// would turn it on again.
const RESUME_BYTES: u64 = 2 * FREE_BYTES_MIN;
/// A quota may end below what statvfs(3) shows, so a refused append counts for this long.
const LOW_AFTER_REFUSAL: Micros = Micros(10_000_000);
const CHECK_INTERVAL: Micros = Micros(100_000);

#[derive(Debug)]
struct DirSpace {
    path: PathBuf,
    /// The free bytes at the last check, less what was reserved since.
    usable_bytes: u64,
    /// Its logs must do without preallocated space.
    is_low: bool,
    low_until: Micros,
}

#[derive(Debug, Default)]
pub(super) struct FreeSpace {
    dirs: Vec<DirSpace>,
    /// By slot, the index in `dirs`.
    dir_of: Vec<usize>,
    check_at: Micros,
    change: Option<SpaceChange>,
}

/// A directory's `is_low` has changed, and its logs do not know yet. `Filled` takes precedence.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SpaceChange {
    Freed,
    Filled,
}

impl FreeSpace {
    /// Returns the index of a partition's data directory.
    pub fn watch(&mut self, io: &impl Io, partition_dir: &Path) -> usize {
        let path = partition_dir.parent().unwrap_or(partition_dir);
        self.dirs.iter().position(|dir| dir.path == path).unwrap_or_else(|| {
            let usable_bytes = io.usable_bytes(path).unwrap_or(u64::MAX);
            let is_low = usable_bytes < FREE_BYTES_MIN;
            self.dirs.push(DirSpace {
                path: path.to_owned(),
                usable_bytes,
                is_low,
                low_until: Micros(0),
            });
            self.dirs.len() - 1
        })
    }

    pub fn place(&mut self, slot: u32, dir: usize) {
        self.dir_of.resize(self.dir_of.len().max(slot as usize + 1), 0);
        self.dir_of[slot as usize] = dir;
    }

    /// A shard whose logs are not busy checks only after [`FreeSpace::check_soon`].
    #[inline]
    pub fn check_if_due(&mut self, io: &impl Io, now: Micros, is_busy: bool) {
        if now < self.check_at || !is_busy && self.check_at > Micros(0) {
            return;
        }
        self.check_at = now.plus(CHECK_INTERVAL);
        for index in 0..self.dirs.len() {
            self.update(index, io.usable_bytes(&self.dirs[index].path).unwrap_or(u64::MAX), now);
        }
    }

    pub fn check_soon(&mut self) {
        self.check_at = Micros(0);
    }

    /// Counts space that a log is about to take. Thousands of logs can reserve gigabytes between
    /// two checks.
    pub fn take(&mut self, slot: u32, bytes: u64, now: Micros) {
        let index = self.dir_of(slot);
        self.update(index, self.dirs[index].usable_bytes.saturating_sub(bytes), now);
    }

    /// Notes that a log refuses appends for lack of space.
    pub fn note_refusal(&mut self, slot: u32, now: Micros) {
        let index = self.dir_of(slot);
        self.dirs[index].low_until = now.plus(LOW_AFTER_REFUSAL);
        self.take(slot, 0, now);
    }

    fn update(&mut self, index: usize, usable_bytes: u64, now: Micros) {
        let dir = &mut self.dirs[index];
        let bytes_min = if dir.is_low { RESUME_BYTES } else { FREE_BYTES_MIN };
        let is_low = usable_bytes < bytes_min || now < dir.low_until;
        if is_low != dir.is_low {
            let change = if is_low { SpaceChange::Filled } else { SpaceChange::Freed };
            self.change = self.change.max(Some(change));
        }
        (dir.usable_bytes, dir.is_low) = (usable_bytes, is_low);
    }

    #[inline]
    pub fn has_change(&self) -> bool {
        self.change.is_some()
    }

    #[inline]
    pub fn take_change(&mut self) -> Option<SpaceChange> {
        self.change.take()
    }

    pub fn dir_of(&self, slot: u32) -> usize {
        self.dir_of[slot as usize]
    }

    pub fn is_low(&self, dir: usize) -> bool {
        self.dirs[dir].is_low
    }

    #[inline]
    pub fn is_nearly_full(&self, dir: usize) -> bool {
        self.dirs[dir].usable_bytes < FREE_BYTES_MIN
    }

    /// Returns true if a write that is deferred now might find no space.
    #[inline]
    pub fn may_refuse_writes(&self, dir: usize, now: Micros) -> bool {
        self.is_nearly_full(dir) || now < self.dirs[dir].low_until
    }
}
