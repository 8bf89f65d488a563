//! The permits of a shard's bulk appends to one drive, from their admission until they are durable.
//!
//! Validating and copying a large append takes as long as the drive needs for it. So a few are
//! *prepared* ahead of their turn: they are staged, and only their way to the drive is held back.

use std::sync::Arc;

use crate::io::drive_budget::{DriveBudget, DrivePermit, QUANTUM_BYTES};
use crate::types::{Handle, Micros, Offset};

const LARGE_BYTES_MIN: u64 = 512 << 10;
const PREPARED_MAX: u64 = 3;
/// After a handover, the next preparation waits this long if another append is ready. The worker
/// that begins the write and the flush may share the shard's core, and would run only after it.
const HANDOVER_PAUSE: Micros = Micros(800);
/// Further appends may use the rest of a permit for this long.
const CREDIT_FOR: Micros = Micros(1_000);

/// The end of a staged append.
#[derive(Copy, Clone, Debug)]
pub(in crate::shard) struct StagedEnd {
    pub handle: Handle,
    pub offset: Offset,
}

struct Grant {
    permit: DrivePermit,
    credit_bytes: u64,
    credit_until: Micros,
    appends: Vec<StagedEnd>,
}

impl Grant {
    fn has_log(&self, handle: Handle) -> bool {
        self.appends.iter().any(|end| end.handle == handle)
    }
}

pub(super) struct Grants {
    budget: Arc<DriveBudget>,
    large_bytes_min: u64,
    transferring: Vec<Grant>,
    /// Each is the only grant of its log, so no earlier permit depends on what is held back.
    prepared: Vec<Grant>,
    /// The empty lists of released grants, so that a new one needs no allocation.
    spare_appends: Vec<Vec<StagedEnd>>,
    /// A prepared append has got its turn in this iteration. No other is prepared before it is
    /// submitted, because the drive would idle meanwhile.
    is_handing_over: bool,
    paused_until: Micros,
}

impl Grants {
    pub fn new(budget: Arc<DriveBudget>) -> Grants {
        let (transferring, prepared, is_handing_over, paused_until) = Default::default();
        Grants {
            budget,
            large_bytes_min: LARGE_BYTES_MIN,
            transferring,
            prepared,
            spare_appends: Vec::new(),
            is_handing_over,
            paused_until,
        }
    }

    #[cfg(feature = "unstable-internals")]
    pub fn lower_large_bytes(&mut self, bytes: u64) {
        self.large_bytes_min = bytes;
    }

    pub fn is_large(&self, bytes: u64) -> bool {
        bytes >= self.large_bytes_min
    }

    pub fn is_empty(&self) -> bool {
        self.transferring.is_empty() && self.prepared.is_empty()
    }

    #[inline]
    pub fn is_prepared(&self, handle: Handle) -> bool {
        self.prepared.iter().any(|grant| grant.has_log(handle))
    }

    /// A log's flush covers all its appends, so only one without other grants can be held back.
    fn may_prepare(&self, handle: Handle, bytes: u64) -> bool {
        self.is_large(bytes)
            && !self.transferring.iter().chain(&self.prepared).any(|grant| grant.has_log(handle))
    }

    #[inline]
    fn credit(&mut self, bytes: u64, now: Micros) -> Option<&mut Grant> {
        self.transferring.last_mut().filter(|it| bytes <= it.credit_bytes && now < it.credit_until)
    }

    /// Returns true if a bulk append may be staged. `permit` keeps its place in the queue.
    #[inline]
    pub fn admit(
        &mut self,
        permit: &mut Option<DrivePermit>,
        handle: Handle,
        bytes: u64,
        now: Micros,
    ) -> bool {
        if !self.budget.applies(now) || !self.is_large(bytes) && self.credit(bytes, now).is_some() {
            *permit = None;
            return true;
        }
        let behind = if self.may_prepare(handle, bytes) { PREPARED_MAX } else { 1 };
        let is_paused =
            now < self.paused_until && self.is_large(bytes) && !self.prepared.is_empty();
        self.budget.admit_behind(behind, permit, bytes.max(QUANTUM_BYTES), now)
            && !self.is_handing_over
            && !is_paused
    }

    /// Accounts for an admitted append that is staged. Returns false if it has needed no permit.
    pub fn charge(
        &mut self,
        permit: Option<DrivePermit>,
        end: StagedEnd,
        bytes: u64,
        now: Micros,
    ) -> bool {
        if let Some(permit) = permit {
            let (credit_bytes, credit_until) =
                (permit.bytes().saturating_sub(bytes), now.plus(CREDIT_FOR));
            let mut appends = self.spare_appends.pop().unwrap_or_default();
            appends.push(end);
            let mut grant = Grant { permit, credit_bytes, credit_until, appends };
            if self.may_prepare(end.handle, bytes) && !grant.permit.fits_behind(0, now) {
                self.prepared.push(grant);
                return true;
            }
            self.transferring.push(grant);
        } else if let Some(grant) = self.credit(bytes, now) {
            grant.credit_bytes -= bytes;
            grant.appends.pop_if(|last| last.handle == end.handle);
            grant.appends.push(end);
        } else {
            return false;
        }
        self.transferring.extend(self.prepared.extract_if(.., |grant| grant.has_log(end.handle)));
        true
    }

    /// Releases the permits without pending appends, and gives prepared appends their turns.
    pub fn settle(&mut self, now: Micros, is_pending: impl Fn(&StagedEnd) -> bool) {
        for grants in [&mut self.transferring, &mut self.prepared] {
            grants.retain_mut(|Grant { appends, .. }| {
                while appends.pop_if(|end| !is_pending(end)).is_some() {}
                if appends.is_empty() {
                    self.spare_appends.push(std::mem::take(appends));
                }
                !appends.is_empty()
            });
        }
        let before = self.prepared.len();
        self.transferring
            .extend(self.prepared.extract_if(.., |grant| grant.permit.fits_behind(0, now)));
        self.is_handing_over = self.prepared.len() < before;
        if self.is_handing_over {
            self.paused_until = now.plus(HANDOVER_PAUSE);
        }
    }
}
