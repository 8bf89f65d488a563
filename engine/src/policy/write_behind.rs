//! The limits of write-behind, for buffered and for direct I/O: when a journal begins to defer the
//! writes of segments, and when those are due.

use crate::types::Micros;

/// This long without a commit counts as a pause.
pub(crate) const PAUSE: Micros = Micros(10_000);

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct WriteBehind {
    /// Commits count as frequent once they have had this many entries without a pause.
    pub entries_min: usize,
    /// No write is deferred for longer.
    pub age_max: Micros,
    /// All deferred writes are due after this long without a commit.
    pub idle_max: Option<Micros>,
    /// With more of the buffer pool in use, no further write is deferred.
    pub pool_bytes_max: usize,
    /// With more of the pool in use, each commit has the oldest deferred appends written.
    pub early_writes_above_bytes: Option<usize>,
}

impl WriteBehind {
    pub fn new(entries_min: usize, is_direct: bool, pool_bytes: usize) -> WriteBehind {
        if is_direct {
            // A direct write competes with the commits for the device, so it waits longer.
            WriteBehind {
                entries_min,
                age_max: Micros(1_000_000),
                idle_max: None,
                pool_bytes_max: pool_bytes / 2,
                early_writes_above_bytes: Some(pool_bytes / 3),
            }
        } else {
            WriteBehind {
                entries_min,
                age_max: Micros(200_000),
                idle_max: Some(PAUSE),
                pool_bytes_max: pool_bytes / 3,
                early_writes_above_bytes: None,
            }
        }
    }

    pub fn writes_early(&self, used_bytes: usize) -> bool {
        self.early_writes_above_bytes.is_some_and(|bytes| used_bytes > bytes)
    }

    /// Returns true if all deferred writes are due for lack of memory. Without memory no appends
    /// arrive, and so no commit that would have some written early.
    pub fn writes_all(&self, used_bytes: usize) -> bool {
        self.writes_early(used_bytes) && used_bytes > self.pool_bytes_max
    }

    /// The time at which a write is due. `idle_since` is the end of an idle journal's last commit.
    pub fn deadline(&self, deferred_at: Micros, idle_since: Option<Micros>) -> Micros {
        let paused_at = idle_since.zip(self.idle_max).map(|(since, idle)| since.plus(idle));
        deferred_at.plus(self.age_max).min(paused_at.unwrap_or(Micros::NEVER))
    }
}
