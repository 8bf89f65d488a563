//! Admits appends under a drive's budget (`io::drive_budget`): tells small appends from bulk ones,
//! times the small ones, and holds the permits of the others until they are durable.
//!
//! A bulk append asks before it is staged, and waits under backpressure. So the budget bounds what
//! is written and not yet flushed, which every flush of the drive would pay for. A log that
//! acks before its flush gets *paced write-back* for that: an early flush under a permit.

use std::sync::Arc;

use super::DriveSetup;
use super::grants::{Grants, StagedEnd};
use super::meter::DriveMeter;
use crate::io::append_lag::LATE_MIN;
use crate::io::drive_budget::{DriveBudget, DrivePermit};
use crate::log::{Partition, PartitionState};
use crate::types::{Handle, Micros};

/// A connection's appends are bulk beyond this rate (4 MB/s), or a burst of this many bytes.
const SMALL_BYTES_PER_US: u64 = 4;
const SMALL_BURST_BYTES: u64 = 64 << 10;
/// They are small once it has kept below that for this long, so a bulk load alone is not limited.
const SMALL_AFTER: Micros = Micros(100_000);
/// One small append at a time is timed, and no more often than this.
const SAMPLE_EVERY: Micros = Micros(4_000);
/// An older append is timed if no new one has come for this long.
const SILENCE_MAX: Micros = Micros(50_000);

/// A leaky bucket of one connection's durable appends, and the permit of the one that waits.
#[derive(Debug, Default)]
pub(in crate::shard) struct AppendMeter {
    permit: Option<DrivePermit>,
    empty_at: Micros,
    /// This counts from the first append that is not bulk, because a stall empties the bucket too.
    small_from: Option<Micros>,
}

impl AppendMeter {
    /// Leaves the drive's queue, because the append has ended or waits for something else.
    #[inline]
    pub fn leave_queue(&mut self) {
        self.permit = None;
    }

    #[inline]
    fn empty_at_with(&self, bytes: usize, now: Micros) -> Micros {
        Micros(self.empty_at.max(now).0 + bytes as u64 / SMALL_BYTES_PER_US)
    }

    #[inline]
    fn overflows(&self, bytes: usize, burst: Micros, now: Micros) -> bool {
        self.empty_at_with(bytes, now).0 - now.0 > burst.0
    }

    #[inline]
    fn is_bulk(&self, bytes: usize, burst: Micros, now: Micros) -> bool {
        // The bucket leaks during a wait, but an append that left the queue for that would only
        // send the next one to its end.
        self.permit.is_some() || self.overflows(bytes, burst, now)
    }
}

/// The appends that one drive has admitted, and that are not durable yet.
pub(in crate::shard) struct AppendAdmission {
    budget: Arc<DriveBudget>,
    meter: Arc<DriveMeter>,
    grants: Grants,
    /// The append of any size that this shard times for the drive's lag, and since when.
    timed: Option<(StagedEnd, Micros)>,
    time_at: Micros,
    /// The append that will probably be acked last, and since when it waits. Producers send nothing
    /// while their pipelines are full, which must not look like an idle drive.
    last: Option<(StagedEnd, Micros)>,
    /// The time in which a small burst leaks out of its bucket.
    burst: Micros,
    /// The small append that is being timed, and when it was staged.
    sampled: Option<(StagedEnd, Micros)>,
    sample_at: Micros,
    has_unsettled: bool,
}

impl AppendAdmission {
    pub(super) fn new(DriveSetup { budget, meter, .. }: &DriveSetup) -> AppendAdmission {
        AppendAdmission {
            budget: Arc::clone(budget),
            grants: Grants::new(Arc::clone(budget)),
            meter: Arc::clone(meter),
            timed: None,
            time_at: Micros(0),
            last: None,
            burst: Micros(SMALL_BURST_BYTES / SMALL_BYTES_PER_US),
            sampled: None,
            sample_at: Micros(0),
            has_unsettled: false,
        }
    }

    #[cfg(feature = "unstable-internals")]
    pub(super) fn lower_bulk_bytes(&mut self, burst: u64, large: u64) {
        self.burst = Micros(burst / SMALL_BYTES_PER_US);
        self.grants.lower_large_bytes(large);
    }

    /// Returns true if an append may be staged now.
    #[inline]
    pub fn admit(
        &mut self,
        meter: &mut AppendMeter,
        handle: Handle,
        bytes: usize,
        now: Micros,
    ) -> bool {
        !meter.is_bulk(bytes, self.burst, now)
            || self.grants.admit(&mut meter.permit, handle, bytes as u64, now)
    }

    /// Returns true if an append to a compacted topic must wait for the cleaner. A small one never
    /// does.
    pub fn awaits_cleaner(&self, meter: &AppendMeter, bytes: usize, now: Micros) -> bool {
        self.budget.is_cleaner_starved(now) && meter.overflows(bytes, self.burst, now)
    }

    /// Accounts for an append that was admitted and staged in this step.
    #[inline]
    pub fn charge(&mut self, meter: &mut AppendMeter, end: StagedEnd, bytes: usize, now: Micros) {
        let later = Micros(now.0 + SMALL_AFTER.0);
        if meter.is_bulk(bytes, self.burst, now) {
            meter.small_from = None;
            self.has_unsettled |= self.grants.charge(meter.permit.take(), end, bytes as u64, now);
        } else if now >= self.sample_at && now >= *meter.small_from.get_or_insert(later) {
            self.budget.note_small_append(now);
            self.sampled.get_or_insert((end, now));
            (self.sample_at, self.has_unsettled) = (now.plus(SAMPLE_EVERY), true);
        }
        meter.empty_at = meter.empty_at_with(bytes, now).min(later);
    }

    /// Times an append that was staged in this step, if that is due. Its ack waits for a flush.
    #[inline]
    pub fn time(&mut self, end: StagedEnd, linger: Micros, now: Micros) {
        self.note_last(end, now.plus(linger));
        if now >= self.time_at {
            self.begin_timing(end, now.plus(linger), now);
        }
    }

    /// Notes an append, or a flush for which acks wait, at the end of the drive's queue.
    #[inline]
    pub(super) fn note_last(&mut self, end: StagedEnd, since: Micros) {
        (self.last, self.has_unsettled) = (Some((end, since)), true);
    }

    /// Returns false if another shard is timing an append.
    fn begin_timing(&mut self, end: StagedEnd, since: Micros, now: Micros) -> bool {
        self.timed = self.budget.begin_timing(since).then_some((end, since));
        self.time_at = if self.timed.is_some() { Micros::NEVER } else { now.plus(SAMPLE_EVERY) };
        self.timed.is_some()
    }

    /// Returns true if an append may be staged that leaves `dirty_bytes` to write back.
    pub fn admit_write_back(
        &mut self,
        meter: &mut AppendMeter,
        handle: Handle,
        dirty_bytes: u64,
        now: Micros,
    ) -> bool {
        let grants = &mut self.grants;
        // Many slow logs would otherwise flood the drive with syncs.
        if !grants.is_large(dirty_bytes) {
            meter.leave_queue();
            return true;
        }
        grants.admit(&mut meter.permit, handle, dirty_bytes, now)
    }

    /// Returns true if such an append has taken a permit. The caller must then flush its log.
    pub fn begin_write_back(
        &mut self,
        meter: &mut AppendMeter,
        end: StagedEnd,
        now: Micros,
    ) -> bool {
        let Some(permit) = meter.permit.take() else { return false };
        let bytes = permit.bytes();
        self.has_unsettled = true;
        self.grants.charge(Some(permit), end, bytes, now)
    }

    /// Returns true if a log's writes to the drive and its flushes must wait for their turn.
    #[inline]
    pub(super) fn holds_back(&self, handle: Handle) -> bool {
        self.grants.is_prepared(handle)
    }

    #[inline]
    pub(super) fn has_unsettled(&self) -> bool {
        self.has_unsettled
    }

    /// Releases the permits whose appends are durable, or never will be, and takes the samples.
    #[inline(never)]
    pub(super) fn settle<'a>(
        &mut self,
        now: Micros,
        log_of: impl Fn(Handle) -> Option<&'a Partition>,
    ) {
        let is_durable = |end: &StagedEnd| {
            let log = log_of(end.handle).filter(|log| *log.state() == PartitionState::Open)?;
            let is_coming = end.offset <= log.staged_end()
                && (log.policy().flushes_at_once() || log.awaits_write_back());
            is_coming.then(|| end.offset <= log.durable_end())
        };
        let is_waiting = |end: &StagedEnd| {
            log_of(end.handle).is_some_and(|log| {
                *log.state() == PartitionState::Open
                    && log.policy().promises_durable()
                    && log.durable_end() < end.offset.min(log.staged_end())
            })
        };
        if let Some((end, since)) = self.timed.take_if(|(end, _)| !is_waiting(end)) {
            let is_shared = log_of(end.handle).is_some_and(|log| log.route().awaits_commit());
            self.budget.end_timing(now, is_shared);
            self.meter.end_window_if_due(&self.budget, now);
            // Slow appends are timed without a gap, so that their times add up.
            self.time_at =
                if now.since(since) >= LATE_MIN { now } else { since.plus(SAMPLE_EVERY) };
        }
        if now >= self.time_at
            && let Some((end, since)) = self.last.filter(|(_, at)| now.since(*at) >= SILENCE_MAX)
        {
            if !is_waiting(&end) {
                self.last = None;
            } else if self.begin_timing(end, since, now) {
                self.budget.lag().note_disturbance();
            }
        }
        if let Some((end, since)) = self.sampled {
            let outcome = is_durable(&end);
            if outcome == Some(true) {
                self.budget.sample(now.since(since), now);
            }
            self.sampled.take_if(|_| outcome != Some(false));
            // A small append that waits long is still active.
            if now > self.sample_at.plus(SAMPLE_EVERY) {
                self.budget.note_small_append(now);
                self.sample_at = now;
            }
        }
        self.grants.settle(now, |end| is_durable(end) == Some(false));
        self.has_unsettled =
            self.sampled.or(self.timed).or(self.last).is_some() || !self.grants.is_empty();
    }
}
