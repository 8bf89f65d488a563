//! Write coalescing: decides which staged appends share one vectored write.

use super::flush::FlushPolicy;

/// Maximum number of iovecs per write (UIO_MAXIOV).
pub const SLICES_MAX: usize = 1024;

/// The limits of one write.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct GroupLimits {
    pub bytes_max: usize,
    pub slices_max: usize,
}

/// True if a write of `bytes` in `slices` may take another `next` bytes. The first append always
/// fits.
pub fn takes(
    policy: FlushPolicy,
    limits: &GroupLimits,
    bytes: usize,
    slices: usize,
    next: usize,
) -> bool {
    if slices == 0 {
        return true;
    }
    !policy.flushes_each_append()
        && slices < limits.slices_max.min(SLICES_MAX)
        && bytes.saturating_add(next) <= limits.bytes_max
}

/// True if the next write may be submitted. Under `each`, all earlier writes must be flushed first.
pub fn may_write(
    policy: FlushPolicy,
    in_flight: usize,
    in_flight_max: usize,
    unflushed: bool,
) -> bool {
    if policy.flushes_each_append() {
        in_flight == 0 && !unflushed
    } else {
        in_flight < in_flight_max
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_bounded_and_its_first_append_is_not() {
        let limits = GroupLimits { bytes_max: 100, slices_max: 3 };
        let group = FlushPolicy::default();
        assert!(takes(group, &limits, 0, 0, 5000));
        assert!(takes(group, &limits, 60, 1, 40));
        assert!(!takes(group, &limits, 60, 1, 41));
        assert!(!takes(group, &limits, 3, 3, 1));
        assert!(!takes(FlushPolicy::Each, &limits, 1, 1, 1));
        let wide = GroupLimits { bytes_max: usize::MAX, slices_max: usize::MAX };
        assert!(!takes(group, &wide, 0, SLICES_MAX, 1));
    }

    #[test]
    fn each_is_serial() {
        assert!(may_write(FlushPolicy::Each, 0, 4, false));
        assert!(!may_write(FlushPolicy::Each, 0, 4, true));
        assert!(!may_write(FlushPolicy::Each, 1, 4, false));
        assert!(may_write(FlushPolicy::Os, 3, 4, true));
        assert!(!may_write(FlushPolicy::Os, 4, 4, false));
    }
}
