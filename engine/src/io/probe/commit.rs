//! Chooses how a journal commit becomes durable: by one write with `RWF_DSYNC`, or by a write and
//! an `fdatasync`.
//!
//! The two differ only on a device with both a volatile write cache and FUA (force unit access).
//! There the kernel turns `RWF_DSYNC` into a FUA write, which some drives make much slower than a
//! write and a cache flush.

use std::fmt;

use super::dir::DirFacts;
use super::flush::{self, FlushCosts};
use crate::io::engine::EngineKind;

/// A write and a flush must be this much faster, in percent. Under load the flush also waits for
/// the segments' writes.
const FLUSH_SPEEDUP_MIN: u64 = 150;

/// The way in which the journal commits on one device, with the reason as its `Display`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct CommitMethod(Evidence);

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Evidence {
    UnknownDevice,
    NoVolatileCache,
    NoFua,
    Unmeasured,
    Measured(FlushCosts),
}

impl CommitMethod {
    /// Chooses for a directory. If its device has both methods, this takes about 50 ms.
    pub fn probe(engine: EngineKind, dir: &DirFacts) -> CommitMethod {
        CommitMethod::of(dir, || flush::measure(engine, &dir.path).ok())
    }

    /// Calls `measure` only if the device has both methods.
    pub fn of(dir: &DirFacts, measure: impl FnOnce() -> Option<FlushCosts>) -> CommitMethod {
        let device = dir.device.as_ref().filter(|_| dir.direct.works);
        CommitMethod(match device.and_then(|it| it.write_cache.as_deref().zip(it.fua)) {
            None => Evidence::UnknownDevice,
            Some(("write back", true)) => {
                measure().map_or(Evidence::Unmeasured, Evidence::Measured)
            }
            Some(("write back", false)) => Evidence::NoFua,
            Some(_) => Evidence::NoVolatileCache,
        })
    }

    /// Returns true for a write and an `fdatasync`, and false for `RWF_DSYNC`.
    pub fn uses_fdatasync(self) -> bool {
        let Evidence::Measured(costs) = self.0 else { return false };
        costs.dsync_us.saturating_mul(100) >= costs.fdatasync_us.saturating_mul(FLUSH_SPEEDUP_MIN)
    }
}

impl fmt::Display for CommitMethod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Evidence::UnknownDevice => f.write_str("a write with RWF_DSYNC"),
            Evidence::NoVolatileCache => f.write_str("a plain write (no volatile cache)"),
            Evidence::NoFua => f.write_str("a write and a cache flush (the device has no FUA)"),
            Evidence::Unmeasured => f.write_str("a FUA write (not measured)"),
            Evidence::Measured(FlushCosts { dsync_us, fdatasync_us }) if self.uses_fdatasync() => {
                write!(f, "a write and a cache flush ({fdatasync_us} us; with FUA {dsync_us} us)")
            }
            Evidence::Measured(FlushCosts { dsync_us, fdatasync_us }) => {
                write!(f, "a FUA write ({dsync_us} us; with a cache flush {fdatasync_us} us)")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::probe::dir::BlockDevice;

    #[test]
    fn only_a_device_with_both_methods_is_measured_and_a_flush_must_clearly_win() {
        let mut dir = DirFacts::probe(&std::env::temp_dir()).unwrap();
        dir.direct.works = true;
        let mut choose = |cache: &str, fua, dsync_us: Option<u64>| {
            let (write_cache, fua) = (Some(cache.to_owned()), Some(fua));
            dir.device = Some(BlockDevice { write_cache, fua, ..BlockDevice::default() });
            let costs = || Some(FlushCosts { dsync_us: dsync_us.unwrap(), fdatasync_us: 1600 });
            let method = CommitMethod::of(&dir, costs);
            (method.uses_fdatasync(), method.to_string().starts_with("a FUA write"))
        };
        assert_eq!(choose("write back", true, Some(4000)), (true, false));
        assert_eq!(choose("write back", true, Some(2000)), (false, true));
        assert_eq!(choose("write back", false, None), (false, false));
        assert_eq!(choose("write through", true, None), (false, false));
    }
}
