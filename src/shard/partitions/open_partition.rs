//! One open partition: its log, its settings, and what the shard keeps beside them.
//!
//! Whoever is lent one by [`Partitions`](super::Partitions) works with its log and its settings.
//! The rest changes only through the methods here.

use std::sync::Arc;

use super::journal::JournalLink;
use super::reopen::Reopen;
use super::sums::Share;
use super::traffic::Traffic;
use super::watchers::Watchers;
use crate::log::{Partition, PartitionState};
use crate::shard::catalogue::{Marks, MarksNow, STATE_POISONED};
use crate::shard::mailbox::{PartitionSpec, Settings};
use crate::types::{Handle, Micros};

/// The server warns of records older than the retention once in this time for each partition.
const OLD_RECORDS_WARNED_EVERY: Micros = Micros(60_000_000);

/// Why a partition is being closed.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Closing {
    No,
    /// The topic was deleted.
    Deleted,
    /// The server stops.
    Stop,
    /// Its disk was full when it was opened: it is opened again.
    Reopen,
    /// Its data directory failed.
    Offline,
}

pub struct OpenPartition {
    pub(super) handle: Handle,
    pub(super) log: Partition,
    /// `None` if the flush method is not the journal.
    pub(super) link: Option<JournalLink>,
    pub(super) settings: Settings,
    /// The order by which it was opened. A partition that is opened again needs it.
    pub(super) spec: Box<PartitionSpec>,
    pub(super) marks: Arc<Marks>,
    traffic: Traffic,
    /// Its part of the shard's sums. It is out of date while `is_changed`.
    pub(super) share: Share,
    pub(super) is_changed: bool,
    pub(super) watchers: Watchers,
    /// When a read-only partition is opened again, if there is space.
    pub(super) reopen: Reopen,
    /// Files it had open when they were counted last.
    pub(super) files_counted: usize,
    /// A request came for it since its files were last looked at.
    pub(super) used: bool,
    /// When its next retention pass is due.
    pub(super) retain_at: Micros,
    /// When the server may warn again of records older than the retention.
    old_records_warned: Micros,
    /// It stands in the list of partitions that are planned next.
    pub(super) is_listed: bool,
    pub(super) closing: Closing,
    /// The earliest of its deadlines that stands in the heap.
    pub(super) deadline_queued: Micros,
    /// The retention pass that stands in the heap.
    pub(super) retain_queued: Micros,
    /// The control thread knows that a write or flush failed.
    pub(super) poison_told: bool,
    /// Operations of its log that have not ended.
    pub(super) in_flight: u32,
}

impl OpenPartition {
    pub(super) fn new(
        spec: Box<PartitionSpec>,
        log: Partition,
        now: Micros,
        retain_at: Micros,
    ) -> OpenPartition {
        OpenPartition {
            handle: spec.handle,
            settings: spec.settings.clone(),
            marks: Arc::clone(&spec.marks),
            spec,
            link: None,
            traffic: Traffic::default(),
            share: Share::default(),
            is_changed: false,
            watchers: Watchers::new(&log),
            reopen: Reopen::new(now, None),
            files_counted: 0,
            used: false,
            retain_at,
            old_records_warned: Micros(0),
            is_listed: false,
            closing: Closing::No,
            deadline_queued: Micros::NEVER,
            retain_queued: Micros::NEVER,
            poison_told: false,
            in_flight: 0,
            log,
        }
    }

    #[inline]
    pub fn log(&mut self) -> &mut Partition {
        &mut self.log
    }

    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Topic and index, as messages name a partition.
    pub fn name(&self) -> String {
        format!("{}-{}", self.spec.topic, self.spec.index)
    }

    /// Counts bytes that were appended.
    pub fn count_appended(&mut self, bytes: u64, now: Micros) {
        self.traffic.came(bytes, now);
    }

    /// Counts bytes that are fetched. They are published at once, since a fetch changes nothing
    /// else that would need a plan.
    pub fn count_fetched(&mut self, bytes: u64, now: Micros) {
        self.traffic.left(bytes, now);
        self.traffic.publish(&self.marks);
    }

    /// True once in a while: the server may warn again of records older than the retention.
    pub fn may_warn_of_old_records(&mut self, now: Micros) -> bool {
        let may = now >= self.old_records_warned;
        if may {
            self.old_records_warned = now.plus(OLD_RECORDS_WARNED_EVERY);
        }
        may
    }

    /// Begins a retention pass if one is due.
    pub(super) fn retain_if_due(&mut self, now: Micros, wall: i64, interval: Micros) {
        if now >= self.retain_at {
            self.retain_at = now.plus(interval);
            self.log.retain(wall);
        }
    }

    /// Copies offsets and figures out for other threads.
    pub(super) fn publish(&self) {
        let log = &self.log;
        let (damaged, damaged_from) = log.damage();
        self.marks.publish(MarksNow {
            start: log.log_start().get(),
            first_base: log.first_base().get(),
            high_watermark: log.high_watermark().get(),
            staged: log.staged_end().get(),
            written: log.written_end().get(),
            durable: log.durable_end().get(),
            epoch: i64::from(log.leader_epoch()),
            bytes: log.size_bytes() as i64,
            segments: log.segment_count() as i64,
            recovery_point: log.recovery_point().get(),
            damaged: damaged as i64,
            damaged_from: damaged_from.get(),
            bytes_in: self.traffic.bytes_in as i64,
            bytes_out: self.traffic.bytes_out as i64,
            heat: self.traffic.heat as i64,
            heated_at: self.traffic.heated_at.0 as i64,
            state: state_mark(log.state()),
        });
    }
}

/// The state as [`STATE_NAMES`](crate::shard::catalogue::STATE_NAMES) counts it.
fn state_mark(state: &PartitionState) -> i64 {
    match state {
        PartitionState::Open => 0,
        PartitionState::ReadOnly => 1,
        PartitionState::NoSpace => 2,
        PartitionState::Poisoned { .. } => STATE_POISONED,
    }
}
