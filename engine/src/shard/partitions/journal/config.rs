//! The settings of the journals.

use crate::format::journal::{BLOCK_BYTES, FILE_BYTES_MAX};
use crate::policy::write_behind::WriteBehind;
use crate::types::Micros;

/// The settings of a shard's journals. The simulator chooses tiny ones.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct JournalConfig {
    /// The size of the largest file. A multiple of 4096, and at least 8 KiB more than four times
    /// `in_place_bytes`.
    pub file_bytes: u64,
    pub files_max: usize,
    /// The files are opened with `O_DIRECT`.
    pub direct: bool,
    /// A log whose flushes average this many bytes flushes in place. At most 128 KiB.
    pub in_place_bytes: u64,
    /// Write-behind is on once commits without a pause between them have had this many entries.
    /// With `usize::MAX` it is always off.
    pub write_behind_logs: usize,
    pub checkpoint_interval: Micros,
    /// A log flushes in place once it has been the only one with appends for this long. One
    /// `fdatasync` is no slower than a commit, and writes the bytes only once.
    pub sole_writer_after: Option<Micros>,
    /// Commits are made in place while the drive's bandwidth is the limit.
    pub saves_bandwidth: bool,
}

impl Default for JournalConfig {
    fn default() -> JournalConfig {
        JournalConfig {
            file_bytes: FILE_BYTES_MAX as u64,
            files_max: 16,
            direct: true,
            in_place_bytes: 64 << 10,
            write_behind_logs: 4,
            checkpoint_interval: Micros(10_000_000),
            sole_writer_after: Some(Micros(1_000_000)),
            saves_bandwidth: true,
        }
    }
}

impl JournalConfig {
    pub(super) fn write_behind(&self, is_direct: bool, pool_bytes: usize) -> Option<WriteBehind> {
        (self.write_behind_logs < usize::MAX)
            .then(|| WriteBehind::new(self.write_behind_logs, is_direct, pool_bytes))
    }

    /// From this size on, a commit's time depends on the device's bandwidth more than its latency.
    pub(super) fn large_commit_bytes(&self) -> u64 {
        4 * self.in_place_bytes
    }

    /// The age from which retired commits are erased. A steady load has overwritten them by then.
    pub(super) fn erase_after(&self) -> Micros {
        Micros(3 * self.checkpoint_interval.0)
    }

    /// The nearest size that a file may have.
    pub(super) fn file_size(&self, bytes: u64) -> u64 {
        bytes.min(self.file_bytes).next_multiple_of(BLOCK_BYTES as u64)
    }
}
