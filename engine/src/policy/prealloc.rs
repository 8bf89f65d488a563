//! Chooses the preallocation method and window of a log (`--prealloc`), for `log::prealloc`.
//!
//! Overwriting zero-filled blocks changes no metadata, which makes fdatasync up to twice as fast as
//! on a growing file. But zeros cost as much bandwidth as records, so they lose with large flushes.
//! fallocate saves less, but lets O_DIRECT writes run concurrently; writes that extend a file are
//! serialised.

use super::flush::FlushPolicy;

/// The method that preallocates space after the end of the log.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub enum Prealloc {
    /// Zero-fill if acks are durable and flushes are smaller than `worth_below` bytes. Otherwise
    /// fallocate for direct I/O, and nothing for buffered I/O.
    Auto { worth_below: u64 },
    /// No preallocation: the file grows with each append.
    #[default]
    None,
    /// Unwritten extents, from fallocate(2).
    Fallocate,
    /// Zero-filled blocks.
    Zero,
    /// Zero-filled blocks; new segments reuse files that retention has deleted.
    Recycle,
}

/// The state of a log that [`Prealloc::Auto`] depends on.
#[derive(Copy, Clone, Debug)]
pub struct PreallocLoad {
    pub direct: bool,
    /// The size of a typical flush.
    pub flush_bytes: u64,
    /// The drive has no time for zero-fill, and fallocate spares each flush some metadata.
    pub is_bandwidth_limited: bool,
}

impl Prealloc {
    /// Resolves `Auto`.
    pub fn under(self, policy: FlushPolicy, load: PreallocLoad) -> Prealloc {
        let PreallocLoad { direct, flush_bytes, is_bandwidth_limited } = load;
        match self {
            Prealloc::Auto { .. } if is_bandwidth_limited => Prealloc::Fallocate,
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

    /// Describes the method, for logs.
    pub fn text(self) -> &'static str {
        match self {
            Prealloc::Auto { .. } => "zero-fill, depending on the load",
            Prealloc::None => "nothing",
            Prealloc::Fallocate => "fallocate",
            Prealloc::Zero => "zero-fill",
            Prealloc::Recycle => "zero-fill in recycled segment files",
        }
    }
}

/// A log with fewer bytes per second is idle and gets no preallocation.
const IDLE_BYTES: u64 = 16 << 10;
pub const WINDOW_BYTES_MIN: u64 = 64 << 10;
pub const WINDOW_BYTES_MAX: u64 = 64 << 20;
/// The window holds one second of appends divided by this.
const SHARE_OF_SECOND: u64 = 8;

/// The number of bytes to preallocate for a log that appends `per_second` bytes per second.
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
    fn auto_zero_fills_only_for_small_durable_flushes() {
        let auto = Prealloc::Auto { worth_below: 32 << 10 };
        for (direct, else_) in [(false, Prealloc::None), (true, Prealloc::Fallocate)] {
            let load =
                |flush_bytes| PreallocLoad { direct, flush_bytes, is_bandwidth_limited: false };
            let under = |policy: &str, bytes| auto.under(policy.parse().unwrap(), load(bytes));
            let saturated = PreallocLoad { is_bandwidth_limited: true, ..load(4096) };
            assert_eq!(auto.under("group".parse().unwrap(), saturated), Prealloc::Fallocate);
            for policy in ["group", "each", "dsync", "group:50us"] {
                assert_eq!(under(policy, 4096), Prealloc::Zero, "{policy}");
                assert_eq!(under(policy, 1 << 20), else_, "{policy}");
            }
            assert_eq!(["os", "bytes:1MiB"].map(|policy| under(policy, 0)), [else_; 2]);
            assert_eq!(Prealloc::Zero.under(FlushPolicy::Os, saturated), Prealloc::Zero);
        }
    }
}
