//! The optional kernel features of `docs/requirements.md`. A test holds that page to this list.

use super::Features;
use crate::io::op::Errno;
use crate::io::sys;

/// Names the features that the kernel lacks, each with the version that brought it. Those of
/// io_uring are unknown while it is refused.
pub(super) fn lacking(features: &Features) -> String {
    let (ring, lacks_ring) = (&features.io_uring, !features.has_uring());
    let all = [
        // A kernel with the call gets as far as the descriptor.
        ("cachestat (6.5)", sys::cachestat(-1, 0, 0).err() == Some(Errno::EBADF)),
        ("NO_SQARRAY (6.6)", lacks_ring || ring.flags.contains(&"NO_SQARRAY")),
        ("FTRUNCATE (6.9)", lacks_ring || features.has_opcode("FTRUNCATE")),
        ("fixed files (6.13)", lacks_ring || ring.fixed_files),
    ];
    let names = all.into_iter().filter(|(_, is_there)| !is_there).map(|(name, _)| name);
    lacks_ring.then_some("io_uring (6.1)").into_iter().chain(names).collect::<Vec<_>>().join(", ")
}
