//! A shard's side of the drives' budgets (`io::drive_budget`): it tells small appends from bulk
//! ones, times the small ones, and holds the permits of the others until they are durable.
//!
//! A bulk append asks before it is staged, and waits under backpressure. So the budget bounds what
//! is written and not yet flushed, which every flush of the drive would pay for. A log that
//! acks before its flush gets *paced write-back* for that: an early flush under a permit.

mod grants;
mod streamed_reads;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::event_loop::EventLoop;
use super::ids::ConnId;
use crate::io::drive_budget::{DriveBudget, DrivePermit, QUANTUM_BYTES};
use crate::io::{Io, Op};
use crate::log::{Partition, PartitionState};
use crate::policy::FlushPolicy;
use crate::types::{Handle, Micros, Offset};
use grants::Grants;
use streamed_reads::StreamedReads;

/// A connection's appends are bulk beyond this rate (4 MB/s), or a burst of this many bytes.
const SMALL_BYTES_PER_US: u64 = 4;
const SMALL_BURST_BYTES: u64 = 64 << 10;
/// They are small once it has kept below that for this long, so a bulk load alone is not limited.
const SMALL_AFTER: Micros = Micros(100_000);
/// One small append at a time is timed, and no more often than this.
const SAMPLE_EVERY: Micros = Micros(4_000);

/// The data directories on one drive, and its budget.
#[derive(Clone, Debug)]
pub struct DriveSetup {
    pub dirs: Vec<PathBuf>,
    pub budget: Arc<DriveBudget>,
}

impl DriveSetup {
    /// The budget of the drive that holds a partition's directory.
    pub fn budget_of(drives: &[DriveSetup], dir: &Path) -> Option<Arc<DriveBudget>> {
        drives.iter().find(|drive| drive.holds(dir)).map(|drive| Arc::clone(&drive.budget))
    }

    fn holds(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|data_dir| dir.parent() == Some(data_dir))
    }
}

/// A leaky bucket of one connection's durable appends, and the permit of the one that waits.
#[derive(Debug, Default)]
pub(super) struct AppendMeter {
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
    fn is_bulk(&self, bytes: usize, burst: Micros, now: Micros) -> bool {
        // The bucket leaks during a wait, but an append that left the queue for that would only
        // send the next one to its end.
        self.permit.is_some() || self.empty_at_with(bytes, now).0 - now.0 > burst.0
    }
}

/// The end of a staged append.
#[derive(Copy, Clone, Debug)]
pub(super) struct StagedEnd {
    pub handle: Handle,
    pub offset: Offset,
}

struct ShardDrive {
    setup: DriveSetup,
    grants: Grants,
    /// The small append that is being timed, and when it was staged.
    sampled: Option<(StagedEnd, Micros)>,
    sample_at: Micros,
    reads: StreamedReads,
}

pub(super) struct Drives {
    drives: Vec<ShardDrive>,
    /// The time in which a small burst leaks out of its bucket.
    burst: Micros,
    has_unsettled: bool,
    has_waiting_reads: bool,
}

/// Returns true if a policy flushes each append within a millisecond.
#[inline]
pub(super) fn flushes_at_once(policy: FlushPolicy) -> bool {
    matches!(
        policy,
        FlushPolicy::Each | FlushPolicy::Dsync | FlushPolicy::Group { linger: Micros(..=1_000) }
    )
}

impl Drives {
    /// Without any setup, all logs count as on one drive that this shard has to itself.
    pub fn new(mut setups: Vec<DriveSetup>) -> Drives {
        if setups.is_empty() {
            setups.push(DriveSetup { dirs: Vec::new(), budget: DriveBudget::new(QUANTUM_BYTES) });
        }
        let drive = |setup: DriveSetup| ShardDrive {
            grants: Grants::new(Arc::clone(&setup.budget)),
            setup,
            sampled: None,
            sample_at: Micros(0),
            reads: StreamedReads::default(),
        };
        let burst = Micros(SMALL_BURST_BYTES / SMALL_BYTES_PER_US);
        Drives {
            burst,
            drives: setups.into_iter().map(drive).collect(),
            has_unsettled: false,
            has_waiting_reads: false,
        }
    }

    #[cfg(feature = "unstable-internals")]
    pub fn lower_small_burst(&mut self, bytes: u64) {
        self.burst = Micros(bytes / SMALL_BYTES_PER_US);
    }

    #[cfg(feature = "unstable-internals")]
    pub fn lower_large_bytes(&mut self, bytes: u64) {
        self.drives.iter_mut().for_each(|drive| drive.grants.lower_large_bytes(bytes));
    }

    pub fn count(&self) -> usize {
        self.drives.len()
    }

    /// The number of the drive that holds a partition's directory.
    pub fn find(&self, dir: &Path) -> usize {
        self.drives.iter().position(|drive| drive.setup.holds(dir)).unwrap_or(0)
    }

    pub fn budget(&self, drive: usize) -> &Arc<DriveBudget> {
        &self.drives[drive].setup.budget
    }

    pub fn has_small_appends(&self, now: Micros) -> bool {
        self.drives.iter().any(|drive| drive.setup.budget.applies(now))
    }

    /// Returns true if an append may be staged now.
    #[inline]
    pub fn admit(
        &mut self,
        drive: usize,
        meter: &mut AppendMeter,
        handle: Handle,
        bytes: usize,
        now: Micros,
    ) -> bool {
        !meter.is_bulk(bytes, self.burst, now)
            || self.drives[drive].grants.admit(&mut meter.permit, handle, bytes as u64, now)
    }

    /// Accounts for an append that was admitted and staged in this step.
    #[inline]
    pub fn staged(
        &mut self,
        drive: usize,
        meter: &mut AppendMeter,
        end: StagedEnd,
        bytes: usize,
        now: Micros,
    ) {
        let (drive, later) = (&mut self.drives[drive], Micros(now.0 + SMALL_AFTER.0));
        if meter.is_bulk(bytes, self.burst, now) {
            meter.small_from = None;
            self.has_unsettled |= drive.grants.charge(meter.permit.take(), end, bytes as u64, now);
        } else if now >= drive.sample_at && now >= *meter.small_from.get_or_insert(later) {
            drive.setup.budget.note_small_append(now);
            drive.sampled.get_or_insert((end, now));
            (drive.sample_at, self.has_unsettled) = (now.plus(SAMPLE_EVERY), true);
        }
        meter.empty_at = meter.empty_at_with(bytes, now).min(later);
    }

    /// Returns true if an append may be staged that leaves `dirty_bytes` to write back.
    pub fn admit_write_back(
        &mut self,
        drive: usize,
        meter: &mut AppendMeter,
        handle: Handle,
        dirty_bytes: u64,
        now: Micros,
    ) -> bool {
        let grants = &mut self.drives[drive].grants;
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
        drive: usize,
        meter: &mut AppendMeter,
        end: StagedEnd,
        now: Micros,
    ) -> bool {
        let Some(permit) = meter.permit.take() else { return false };
        let bytes = permit.bytes();
        self.has_unsettled = true;
        self.drives[drive].grants.charge(Some(permit), end, bytes, now)
    }

    /// Returns true if a log's writes to the drive and its flushes must wait for their turn.
    #[inline]
    pub fn holds_back(&self, drive: usize, handle: Handle) -> bool {
        self.drives[drive].grants.is_prepared(handle)
    }

    /// Queues the read of a response that has begun, for [`Drives::submit_reads`].
    pub fn queue_read(&mut self, drive: usize, conn: ConnId, read: Op) {
        self.drives[drive].reads.push(conn, read);
        self.has_waiting_reads = true;
    }

    #[inline]
    pub fn has_waiting_reads(&self) -> bool {
        self.has_waiting_reads
    }

    pub fn submit_reads<I: Io>(&mut self, events: &mut EventLoop<I>) {
        self.drives.iter_mut().for_each(|drive| drive.reads.submit(&drive.setup.budget, events));
        self.has_waiting_reads = self.drives.iter().any(|drive| drive.reads.has_waiting());
    }

    pub fn end_read(&mut self, conn: ConnId) {
        self.drives.iter_mut().for_each(|drive| drive.reads.end(conn));
    }

    #[inline]
    pub fn has_unsettled(&self) -> bool {
        self.has_unsettled
    }

    /// Releases the permits whose appends are durable, or never will be, and takes the samples.
    #[inline(never)]
    pub fn settle<'a>(&mut self, now: Micros, log_of: impl Fn(Handle) -> Option<&'a Partition>) {
        let is_durable = |end: &StagedEnd| {
            let log = log_of(end.handle).filter(|log| *log.state() == PartitionState::Open)?;
            let is_coming = end.offset <= log.staged_end()
                && (flushes_at_once(log.policy()) || log.awaits_write_back());
            is_coming.then(|| end.offset <= log.durable_end())
        };
        self.has_unsettled = false;
        for ShardDrive { setup, grants, sampled, sample_at, .. } in &mut self.drives {
            if let Some((end, since)) = *sampled {
                let outcome = is_durable(&end);
                if outcome == Some(true) {
                    setup.budget.sample(now.since(since), now);
                }
                sampled.take_if(|_| outcome != Some(false));
                // A small append that waits long is still active.
                if now > sample_at.plus(SAMPLE_EVERY) {
                    setup.budget.note_small_append(now);
                    *sample_at = now;
                }
            }
            grants.settle(now, |end| is_durable(end) == Some(false));
            self.has_unsettled |= sampled.is_some() || !grants.is_empty();
        }
    }
}
