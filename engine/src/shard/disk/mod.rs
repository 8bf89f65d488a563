//! The owner of each drive's queue. Whatever waits for its turn on a drive waits in here.
//!
//! ```text
//! an append       AppendAdmission::admit, before it is staged
//! a log's I/O     Disk::submit -> waits, or goes to the event loop -> Disk::on_done
//! a cold read     Disk::admit_read -> its fetch submits it -> ReadBudget::release
//! ```
//!
//! | File                | What waits there                                                  |
//! |---------------------|-------------------------------------------------------------------|
//! | `admission.rs`      | bulk appends, for a permit; `grants.rs` has those that got one    |
//! | `mod.rs`            | the write and the flush of an append that was staged early        |
//! | `flushes.rs`        | flushes, in `flush_queue.rs`, for a worker or a shared `syncfs`   |
//! | `shared_commit.rs`  | flushes, for the write-back of all their files                    |
//! | `stop_flushes.rs`   | the flushes of a shutdown, for a shared `syncfs`                  |
//! | `lingering.rs`      | the close of a file, until no response is sent from it            |
//! | `read_budget.rs`    | cold reads, for a permit                                          |
//! | `streamed_reads.rs` | the reads of responses that have begun, for a permit              |
//!
//! The journal's commits do not wait: it has few in flight, and submits them itself. `meter.rs`
//! counts all that the logs and journals give a drive, to tell whether its bandwidth is the limit.
//! `slow_writes.rs` tells when writes must leave the shard's thread.

mod admission;
mod flush_queue;
mod flushes;
mod grants;
mod lingering;
mod meter;
mod read_budget;
mod shared_commit;
mod slow_writes;
mod stop_flushes;
mod streamed_reads;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::event_loop::EventLoop;
use super::event_loop::ids::ConnId;
use crate::io::background::Work;
use crate::io::drive_budget::{DriveBudget, POLL_INTERVAL, QUANTUM_BYTES};
use crate::io::{Errno, FileId, Io, Op, WriteHow};
use crate::log::{LogConfig, Partition, SharedFile};
use crate::metrics::MetricsRecorder;
use crate::policy::bandwidth::Transfers;
use crate::policy::route::Route;
use crate::types::{Handle, Micros};
use admission::AppendAdmission;
use flush_queue::Client;
use flushes::Flushes;
use lingering::LingeringFiles;
use read_budget::ReadBudget;
use slow_writes::SlowWrites;
use stop_flushes::Released;
use streamed_reads::StreamedReads;

pub(super) use admission::AppendMeter;
pub(super) use flush_queue::LogOp;
pub use flushes::{SharedSync, workers_for_drives};
pub(super) use grants::StagedEnd;
pub use meter::DriveMeter;
pub(super) use read_budget::ReadSize;
pub(super) use shared_commit::InPlaceRole;
pub(super) use stop_flushes::{StopFlushes, is_flush};

/// All shards share a drive's counters, so smaller transfers are first summed up.
const METERED_BYTES_MIN: u64 = 16 << 10;

/// The data directories on one drive, and its budget.
#[derive(Clone, Debug)]
pub struct DriveSetup {
    pub dirs: Vec<PathBuf>,
    pub budget: Arc<DriveBudget>,
    pub meter: Arc<DriveMeter>,
    /// A file on the one file system that holds all `dirs`, for syncfs(2). With `None`, each log
    /// is flushed by its own fdatasync(2).
    pub syncfs_by: Option<PathBuf>,
    pub shared_sync: SharedSync,
}

impl DriveSetup {
    pub fn new(dirs: Vec<PathBuf>, budget: Arc<DriveBudget>) -> DriveSetup {
        let (meter, syncfs_by, shared_sync) = Default::default();
        DriveSetup { dirs, budget, meter, syncfs_by, shared_sync }
    }

    /// The budget of the drive that holds a partition's directory.
    pub fn budget_of(drives: &[DriveSetup], dir: &Path) -> Option<Arc<DriveBudget>> {
        drives.iter().find(|drive| drive.holds(dir)).map(|drive| Arc::clone(&drive.budget))
    }

    fn holds(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|data_dir| dir.parent() == Some(data_dir))
    }
}

/// The log that has planned an operation.
#[derive(Copy, Clone)]
pub(super) struct OpOwner<'a> {
    pub drive: usize,
    pub handle: Handle,
    pub dir: &'a Path,
    pub log: &'a Partition,
    pub in_place_role: InPlaceRole,
}

/// A shard's queue for one drive.
struct Drive {
    setup: DriveSetup,
    appends: AppendAdmission,
    /// The transfers that the drive's meter has yet to get.
    transfers: Transfers,
    /// The operations that would take a prepared append to the drive before its turn: see `grants`.
    /// To its log, such an operation is merely slow.
    held: Vec<LogOp>,
    held_at: Micros,
    flushes: Flushes,
    slow_writes: SlowWrites,
    cold_reads: ReadBudget,
    streamed_reads: StreamedReads,
}

impl Drive {
    /// Tells the budget of bytes that the cleaner or an upload will have to read.
    #[inline]
    fn count_backlog(&self, config: &LogConfig, bytes: u64) {
        if config.compacted {
            self.setup.budget.count_backlog(Work::Compaction, bytes);
        }
        if config.tiering.copies() {
            self.setup.budget.count_backlog(Work::Upload, bytes);
        }
    }

    #[inline(always)]
    fn submit_or_hold<I: Io>(&mut self, events: &mut EventLoop<I>, owner: OpOwner<'_>, op: LogOp) {
        let OpOwner { handle, log, .. } = owner;
        let reaches_drive = || match &op.op {
            Op::Write { how, .. } => *how == WriteHow::Durable || log.config().direct,
            op => matches!(op, Op::Fdatasync { .. }),
        };
        // The appends of other logs wait for a commit, and this one's turn may depend on theirs.
        let may_wait = owner.in_place_role == InPlaceRole::None;
        if self.appends.holds_back(handle) && may_wait && reaches_drive() {
            self.held.push(op);
            self.held_at = events.now();
        } else {
            match op.op {
                Op::Write { .. } => self.slow_writes.begin(events.now()),
                Op::Fdatasync { file } => {
                    if owner.in_place_role == InPlaceRole::Leader {
                        self.flushes.lead_with(file);
                    }
                    if log.first_flush_waiter().is_some() {
                        let end = StagedEnd { handle, offset: log.staged_end() };
                        self.appends.note_last(end, events.now());
                    }
                }
                _ => {}
            }
            self.flushes.submit(events, op, || Client::of(log.first_flush_waiter(), log.route()));
        }
    }
}

pub(super) struct Disk {
    drives: Vec<Drive>,
    /// These two concern all drives at once.
    stop_flushes: StopFlushes,
    lingering: LingeringFiles,
    /// The connections whose response has stopped at records that have left the page cache.
    evicted: Vec<ConnId>,
}

impl Disk {
    /// Without any setup, all logs count as on one drive that this shard has to itself.
    /// `syncfs_files` has the open `syncfs_by` of each, which must be used only for syncfs(2).
    pub fn new(
        setups: &[DriveSetup],
        syncfs_files: &[Option<FileId>],
        stop_flushes: StopFlushes,
    ) -> Disk {
        let drive = |(at, setup): (usize, DriveSetup)| Drive {
            appends: AppendAdmission::new(&setup),
            transfers: Transfers::default(),
            slow_writes: SlowWrites::default(),
            cold_reads: ReadBudget::new(&setup.budget),
            streamed_reads: StreamedReads::new(&setup.budget),
            setup,
            held: Vec::new(),
            held_at: Micros(0),
            flushes: Flushes::new(at as u16, setups.len(), syncfs_files.get(at).copied().flatten()),
        };
        let own = || DriveSetup::new(Vec::new(), DriveBudget::new(QUANTUM_BYTES));
        let all = setups.iter().cloned().chain(setups.is_empty().then(own));
        let drives = all.enumerate().map(drive).collect();
        Disk { drives, stop_flushes, lingering: LingeringFiles::default(), evicted: Vec::new() }
    }

    #[cfg(feature = "unstable-internals")]
    pub fn lower_bulk_bytes(&mut self, burst: u64, large: u64) {
        self.drives.iter_mut().for_each(|drive| drive.appends.lower_bulk_bytes(burst, large));
    }

    #[cfg(feature = "unstable-internals")]
    pub fn lower_syncfs_min(&mut self, flushes: usize) {
        self.drives.iter_mut().for_each(|drive| drive.flushes.lower_syncfs_min(flushes));
    }

    /// Returns the number of the drive that holds a partition's directory. An unknown one counts as
    /// on the first drive, whose syncfs(2) may not reach it.
    pub fn assign(&mut self, dir: &Path) -> usize {
        self.drives.iter().position(|drive| drive.setup.holds(dir)).unwrap_or_else(|| {
            self.drives[0].flushes.forbid_syncfs();
            0
        })
    }

    /// Returns true while small appends are active on a drive, so that its budget applies.
    #[inline]
    pub fn is_budgeted(&self, drive: usize, now: Micros) -> bool {
        self.drives[drive].setup.budget.applies(now)
    }

    /// Returns true while the kernel holds up the writes to a drive.
    #[inline]
    pub fn has_slow_writes(&self, drive: usize, now: Micros) -> bool {
        self.drives[drive].slow_writes.need_workers(now)
    }

    pub fn is_any_budgeted(&self, now: Micros) -> bool {
        (0..self.drives.len()).any(|drive| self.is_budgeted(drive, now))
    }

    #[inline]
    pub fn is_bandwidth_limited(&self, drive: usize) -> bool {
        self.drives[drive].setup.meter.is_bandwidth_limited()
    }

    pub fn bandwidth_limited_drives(&self) -> u64 {
        self.drives.iter().filter(|drive| drive.setup.meter.is_bandwidth_limited()).count() as u64
    }

    /// Counts the work that a log or a journal gives its drive.
    #[inline]
    pub fn count(&mut self, drive: usize, transfers: &Transfers) {
        self.drives[drive].transfers.add(transfers);
    }

    #[inline]
    pub fn appends(&mut self, drive: usize) -> &mut AppendAdmission {
        &mut self.drives[drive].appends
    }

    /// Releases the permits of the appends that have become durable.
    #[inline]
    pub fn settle<'a>(&mut self, now: Micros, log_of: impl Fn(Handle) -> Option<&'a Partition>) {
        for drive in self.drives.iter_mut().filter(|drive| drive.appends.has_unsettled()) {
            drive.appends.settle(now, &log_of);
        }
    }

    /// Takes an operation of a log. Returns it if the log may take it as done.
    #[inline(always)]
    pub fn submit<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        owner: OpOwner<'_>,
        op: LogOp,
    ) -> Option<LogOp> {
        if let Op::Write { bufs, .. } = &op.op
            && op.local.writes_records()
        {
            self.drives[owner.drive].count_backlog(owner.log.config(), bufs.len() as u64);
        }
        if self.lingering.postpones(&op.op) {
            return Some(op);
        }
        match self.stop_flushes.witness_for(&op.op, owner.dir) {
            Some(witness) => self.stop_flushes.hold(op, witness, events.now()),
            None => self.drives[owner.drive].submit_or_hold(events, owner, op),
        }
        None
    }

    /// Submits the held operations whose append has its turn now. Call it before the logs plan.
    #[inline]
    pub fn submit_held<'a, I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        owner_in: impl Fn(u32) -> OpOwner<'a>,
    ) {
        for drive in &mut self.drives {
            for _ in 0..drive.held.len() {
                let op = drive.held.remove(0);
                drive.submit_or_hold(events, owner_in(op.slot), op);
            }
        }
    }

    /// Submits the queued flushes and closes. Call it once all logs have planned.
    #[inline]
    pub fn submit_queued<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        metrics: &mut MetricsRecorder,
    ) {
        self.lingering.close_unread(events);
        for Drive { setup, transfers, flushes, .. } in &mut self.drives {
            let shared = setup.meter.is_bandwidth_limited().then_some(setup.shared_sync);
            flushes.submit_queued(events, shared, metrics);
            if transfers.drive_bytes() >= METERED_BYTES_MIN {
                let transfers = std::mem::take(transfers);
                setup.meter.add(&transfers);
                setup.budget.count_appended(transfers.drive_bytes());
                metrics.count(|sum| sum.zero_fill_bytes += transfers.zero_bytes);
            }
        }
    }

    /// Counts the completion of a log's operation.
    #[inline]
    pub fn on_done(&mut self, drive: usize, op: &Op, now: Micros) {
        let drive = &mut self.drives[drive];
        if matches!(op, Op::Write { .. }) {
            drive.slow_writes.end(now);
        }
        drive.flushes.count_ended(op, now);
    }

    /// Handles the completion of a syncfs(2), and passes on the flushes that it has completed.
    pub fn on_syncfs<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        drive: usize,
        error: Option<Errno>,
        deliver: impl FnMut(LogOp),
    ) {
        self.drives[drive].flushes.synced(events, error, deliver);
    }

    /// Handles the completion of a write-back that a drive's flushes have started.
    pub fn on_write_back(&mut self, drive: usize) {
        self.drives[drive].flushes.write_back_started();
    }

    /// Call this for a log on another file system, which no syncfs(2) of this shard would reach.
    pub fn forbid_syncfs(&mut self) {
        self.drives.iter_mut().for_each(|drive| drive.flushes.forbid_syncfs());
        self.stop_flushes.forbid();
    }

    /// Keeps these files of a closing log open while responses are sent from them.
    pub fn keep_open(&mut self, files: Vec<SharedFile>, now: Micros) {
        self.lingering.keep(files, now);
    }

    /// Decides whether the shutdown of this many logs shares their flushes.
    pub fn begin_stop(&mut self, logs: usize) {
        self.stop_flushes.begin(logs);
    }

    pub fn shares_stop_flushes(&self) -> bool {
        self.stop_flushes.is_on()
    }

    /// Submits the flushes of a shutdown, unless one of the `working` slots may soon add to them.
    #[inline]
    pub fn submit_stop_flushes<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        working: impl Iterator<Item = u32>,
        drive_in: impl Fn(u32) -> usize,
    ) {
        if self.stop_flushes.has_held() {
            let separate = self.stop_flushes.submit(events, working);
            self.flush_separately(events, separate, drive_in);
        }
    }

    /// Handles the completion of a shutdown's syncfs(2). Returns the flushes that it has completed.
    pub fn on_stop_syncfs<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        error: Option<Errno>,
        drive_in: impl Fn(u32) -> usize,
    ) -> Vec<LogOp> {
        let Released { durable, separate } = self.stop_flushes.synced(error);
        self.flush_separately(events, separate, drive_in);
        durable
    }

    fn flush_separately<I: Io>(
        &mut self,
        events: &mut EventLoop<I>,
        flushes: Vec<LogOp>,
        drive_in: impl Fn(u32) -> usize,
    ) {
        for op in flushes {
            let drive = &mut self.drives[drive_in(op.slot)];
            drive.flushes.submit(events, op, || Client::of(None, Route::InPlace));
        }
    }

    /// Returns true if a cold read may begin now. [`Disk::cold_reads`] must then count it.
    pub fn admit_read(
        &mut self,
        drive: usize,
        size: ReadSize,
        now: Micros,
        metrics: &mut MetricsRecorder,
    ) -> bool {
        let reads = &mut self.drives[drive].cold_reads;
        let fits = reads.fits(size, now);
        metrics.count(|sum| sum.drive_budget_waits += u64::from(!fits && reads.awaits_turn()));
        fits
    }

    pub fn read_bytes_max(&self, drive: usize, now: Micros) -> u64 {
        self.drives[drive].cold_reads.read_bytes_max(now)
    }

    pub fn cold_reads(&mut self, drive: usize) -> &mut ReadBudget {
        &mut self.drives[drive].cold_reads
    }

    /// Queues the read of a response that has begun, for [`Disk::submit_streamed_reads`].
    pub fn queue_streamed_read(&mut self, drive: usize, conn: ConnId, read: Op) {
        self.drives[drive].streamed_reads.push(conn, read);
    }

    /// Queues a connection for [`Disk::next_reload`].
    pub fn queue_reload(&mut self, conn: ConnId) {
        self.evicted.push(conn);
    }

    pub fn next_reload(&mut self) -> Option<ConnId> {
        self.evicted.pop()
    }

    pub fn submit_streamed_reads<I: Io>(&mut self, events: &mut EventLoop<I>) {
        self.drives.iter_mut().for_each(|drive| drive.streamed_reads.submit(events));
    }

    pub fn end_streamed_read(&mut self, conn: ConnId, now: Micros) {
        self.drives.iter_mut().for_each(|drive| drive.streamed_reads.end(conn, now));
    }

    /// Returns true if a read waits for a permit. No completion of this shard may announce that, so
    /// it has to ask again soon.
    #[inline]
    pub fn has_waiting_reads(&self) -> bool {
        let waits = |it: &Drive| it.cold_reads.awaits_turn() || it.streamed_reads.has_waiting();
        !self.evicted.is_empty() || self.drives.iter().any(waits)
    }

    /// The time at which the held operations and the lingering files are next looked at.
    #[inline]
    pub fn next_deadline(&self) -> Micros {
        let holding = self.drives.iter().filter(|drive| !drive.held.is_empty());
        let polls = holding.map(|drive| drive.held_at.plus(POLL_INTERVAL));
        polls.fold(self.lingering.next_deadline(), Micros::min)
    }
}
