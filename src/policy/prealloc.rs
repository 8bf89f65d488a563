//! Decides by which method, and how far, a log's file is prepared behind its records
//! (`--prealloc`). The log carries it out (`log::prealloc`).
//!
//! An append into blocks that were written before changes no metadata, so its flush is faster than
//! that of a file that grows, on some disks by half. But to write zeros takes the disk as long as
//! to write records, so before large flushes they cost more time than they save. Blocks that are
//! only reserved (fallocate) save less, but direct writes into them run side by side. Direct writes
//! that make a file longer run one after the other.

use super::flush::FlushPolicy;

/// The method that prepares space behind the records.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub enum Prealloc {
    /// Zeros if acks wait for flushes or durable writes of fewer bytes than this. Otherwise
    /// reserved blocks for direct writes, and nothing for others.
    Auto { worth_below: u64 },
    /// Nothing is prepared: the file grows with each append.
    #[default]
    None,
    /// Reserved blocks that were never written.
    Fallocate,
    /// Blocks of zeros.
    Zero,
    /// Blocks of zeros; the next segment's file is one that retention took away.
    Recycle,
}

impl Prealloc {
    /// The method for a log of which usually `flush_bytes` bytes become durable at once. It
    /// is never `Auto`.
    pub fn under(self, policy: FlushPolicy, direct: bool, flush_bytes: u64) -> Prealloc {
        match self {
            Prealloc::Auto { worth_below }
                if policy.promises_durable() && flush_bytes < worth_below =>
            {
                Prealloc::Zero
            }
            Prealloc::Auto { .. } => Prealloc::without_zeros(direct),
            chosen => chosen,
        }
    }

    /// The best method that writes no zeros.
    pub fn without_zeros(direct: bool) -> Prealloc {
        if direct { Prealloc::Fallocate } else { Prealloc::None }
    }

    /// The space that is prepared, in words.
    pub fn text(self) -> &'static str {
        match self {
            Prealloc::Auto { .. } => "zeros or not (by the load)",
            Prealloc::None => "nothing",
            Prealloc::Fallocate => "reserved blocks",
            Prealloc::Zero => "zeros",
            Prealloc::Recycle => "zeros in files that retention took away",
        }
    }
}

/// A log that takes fewer bytes in a second is idle: nothing is prepared for it.
const IDLE_BYTES: u64 = 16 << 10;
pub const WINDOW_BYTES_MIN: u64 = 64 << 10;
pub const WINDOW_BYTES_MAX: u64 = 64 << 20;
/// The log needs one part in this many of a second to get through the window.
const SHARE_OF_SECOND: u64 = 8;

/// The number of bytes to have ready behind the records of a log that takes `per_second` bytes a
/// second.
pub fn window_bytes(per_second: u64) -> u64 {
    match per_second {
        0..IDLE_BYTES => 0,
        _ => (per_second / SHARE_OF_SECOND).clamp(WINDOW_BYTES_MIN, WINDOW_BYTES_MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_logs_have_nothing_ahead_and_busy_ones_a_bounded_window() {
        assert_eq!(window_bytes(IDLE_BYTES - 1), 0);
        assert_eq!(window_bytes(IDLE_BYTES), WINDOW_BYTES_MIN);
        assert_eq!(window_bytes(80 << 20), 10 << 20);
        assert_eq!(window_bytes(u64::MAX), WINDOW_BYTES_MAX);
    }

    #[test]
    fn zeros_are_for_who_waits_for_the_disk_and_wins_by_them() {
        let auto = Prealloc::Auto { worth_below: 32 << 10 };
        for (direct, else_) in [(false, Prealloc::None), (true, Prealloc::Fallocate)] {
            let under = |policy: &str, bytes| auto.under(policy.parse().unwrap(), direct, bytes);
            for policy in ["group", "each", "dsync", "group:50us"] {
                assert_eq!(under(policy, 4096), Prealloc::Zero, "{policy}");
                assert_eq!(under(policy, 1 << 20), else_, "{policy}");
            }
            assert_eq!(["os", "bytes:1MiB"].map(|policy| under(policy, 0)), [else_; 2]);
            assert_eq!(Prealloc::Zero.under(FlushPolicy::Os, direct, 1 << 20), Prealloc::Zero);
        }
    }
}
