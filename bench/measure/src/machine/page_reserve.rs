//! Keeps memory resident between trials, for the page cache to reuse.
//!
//! Many hypervisors reclaim free pages within seconds. Faulting one back in costs several times as
//! much as filling it, and a buffered trial would measure that. So this process holds as much
//! memory as a trial fills, and frees it right before the trial. The kernel reuses the most
//! recently freed pages first.

use memmap2::{Advice, MmapMut};

use super::hypervisor::Hypervisor;
use super::memory::available_bytes;

#[derive(Default)]
pub struct PageReserve {
    bytes: u64,
    held: Option<MmapMut>,
}

impl PageReserve {
    /// Reserves up to `bytes`, but at most an eighth of the available memory, and nothing on bare
    /// metal.
    pub fn new(bytes: u64) -> Self {
        let is_virtual = Hypervisor::detect().is_present;
        let free = available_bytes().unwrap_or(0);
        Self { bytes: if is_virtual { bytes.min(free / 8) } else { 0 }, held: None }
    }

    /// Allocates the pages. If the kernel refuses, for example because of a limit, the trial runs
    /// without them.
    pub fn hold(&mut self) {
        if self.held.is_some() || self.bytes == 0 {
            return;
        }
        self.held = MmapMut::map_anon(self.bytes as usize).ok().filter(|pages| {
            let _ = pages.advise(Advice::HugePage);
            pages.advise(Advice::PopulateWrite).is_ok()
        });
    }

    pub fn release(&mut self) {
        self.held = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_held_between_trials_only_and_within_the_bound() {
        let mut pages = PageReserve { bytes: 1 << 20, held: None };
        pages.hold();
        assert!(pages.held.as_ref().is_none_or(|held| held.len() == 1 << 20));
        pages.release();
        assert!(pages.held.is_none());
        assert!(PageReserve::new(u64::MAX).bytes < u64::MAX / 8, "never all there is");
    }
}
