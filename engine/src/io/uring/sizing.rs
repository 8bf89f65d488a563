//! Sizes a ring for a number of sockets, and the reverse.

use super::send::OPS_PER_PIN;
use super::setup::{RingSize, SetupError};
use super::{INTERNAL_ENTRIES, UringIo, UringOptions};
use crate::io::OTHER_OPS_MIN;

/// Ops that `sockets` can occupy: a receive and a send each, plus zero-copy sends that await their
/// notification. Those count twice (see `is_full`), and `Pins` limits their share.
fn ops_for_sockets(sockets: usize) -> usize {
    let ops = sockets.saturating_mul(2).saturating_add(OTHER_OPS_MIN);
    ops.saturating_mul(OPS_PER_PIN).div_ceil(OPS_PER_PIN - 2)
}

/// The inverse of [`ops_for_sockets`].
pub(super) fn sockets_for_ops(ops: usize) -> usize {
    (ops / OPS_PER_PIN * (OPS_PER_PIN - 2)).saturating_sub(OTHER_OPS_MIN) / 2
}

impl UringIo {
    /// Creates an engine for `sockets` connections. The kernel or `locked_bytes` may force a
    /// smaller ring; [`crate::io::Io::sockets_max`] gives the actual limit.
    pub fn for_sockets(
        options: UringOptions,
        sockets: usize,
        locked_bytes: u64,
    ) -> Result<UringIo, SetupError> {
        let ops = ops_for_sockets(sockets).saturating_add(INTERNAL_ENTRIES as usize);
        let completions = u32::try_from(ops).unwrap_or(u32::MAX);
        let size = RingSize::with_completions(options.entries, completions).within(locked_bytes);
        UringIo::with_size(options, size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_sized_for_sockets_can_hold_them() {
        for sockets in [1, 4, 61, 500, 4096, 8192, 24_000] {
            let ops = ops_for_sockets(sockets).next_multiple_of(OPS_PER_PIN);
            assert!(sockets_for_ops(ops) >= sockets, "{sockets}");
        }
        assert_eq!(sockets_for_ops(0), 0);
    }
}
