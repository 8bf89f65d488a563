//! Sizes a ring for a number of sockets, and the reverse.

use super::send::PART_OF_OPS;
use super::setup::{SetupError, Size};
use super::{OWN_ENTRIES, UringIo, UringOptions};
use crate::io::OTHER_OPS_MIN;

/// Ops that `sockets` can occupy: a receive and a send each, plus zero-copy sends that await their
/// notification. Those count twice (see `is_full`), and `Pins` limits their share.
fn ops_for_sockets(sockets: usize) -> usize {
    let ops = sockets.saturating_mul(2).saturating_add(OTHER_OPS_MIN);
    ops.saturating_mul(PART_OF_OPS).div_ceil(PART_OF_OPS - 2)
}

/// The inverse of [`ops_for_sockets`].
pub(super) fn sockets_for_ops(ops: usize) -> usize {
    (ops / PART_OF_OPS * (PART_OF_OPS - 2)).saturating_sub(OTHER_OPS_MIN) / 2
}

impl UringIo {
    /// Creates an engine for `sockets` connections. The kernel or `locked_bytes` may force a
    /// smaller ring; [`crate::io::Io::sockets_max`] gives the actual limit.
    pub fn for_sockets(
        options: UringOptions,
        sockets: usize,
        locked_bytes: u64,
    ) -> Result<UringIo, SetupError> {
        let ops = ops_for_sockets(sockets).saturating_add(OWN_ENTRIES as usize);
        let completions = u32::try_from(ops).unwrap_or(u32::MAX);
        let size = Size::with_completions(options.entries, completions).within(locked_bytes);
        UringIo::with_size(options, size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_made_for_some_sockets_has_room_for_them() {
        for sockets in [1, 4, 61, 500, 4096, 8192, 24_000] {
            let ops = ops_for_sockets(sockets).next_multiple_of(PART_OF_OPS);
            assert!(sockets_for_ops(ops) >= sockets, "{sockets}");
        }
        assert_eq!(sockets_for_ops(0), 0);
    }
}
