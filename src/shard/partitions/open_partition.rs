//! One open partition: its log, its settings, and the shard's bookkeeping for it.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::Closing;
use super::journal::JournalLink;
use super::reopen::Reopen;
use super::traffic::Traffic;
use super::watchers::Watchers;
use crate::log::{Partition, PartitionState};
use crate::shard::catalogue::{Marks, MarksNow, STATE_POISONED};
use crate::shard::mailbox::{PartitionSpec, TopicSettings};
use crate::types::{Handle, Micros};

/// Each partition warns at most this often of records older than `retention.ms`.
const OLD_RECORDS_WARNED_EVERY: Micros = Micros(60_000_000);

/// What the upload thread has asked of a partition.
#[derive(Default)]
pub(super) struct UploadFlags {
    /// The lag exceeds `--remote-lag-max`.
    pub is_throttled: bool,
}

pub(crate) struct OpenPartition {
    pub(super) handle: Handle,
    pub(super) log: Partition,
    /// `None` if the flush method is not the journal.
    pub(super) link: Option<JournalLink>,
    pub(super) settings: TopicSettings,
    /// Only the server appends here.
    is_closed_to_clients: bool,
    /// Clients may append only the records of groups here.
    holds_groups: bool,
    /// Kept for reopening.
    pub(super) spec: Box<PartitionSpec>,
    pub(super) marks: Arc<Marks>,
    traffic: Traffic,
    /// Records appended. Unlike the log's own counter, this survives a reopen.
    records_in: u64,
    pub(super) watchers: Watchers,
    pub(super) reopen: Reopen,
    pub(super) upload: UploadFlags,
    /// The time of the next retention pass.
    pub(super) retain_at: Micros,
    /// The earliest time for the next warning of records older than `retention.ms`.
    old_records_warned: Micros,
    pub(super) closing: Closing,
    /// The control thread knows that a write or flush failed.
    pub(super) is_poison_reported: bool,
    /// The number of the log's operations in flight.
    pub(super) in_flight: u32,
}

impl OpenPartition {
    pub(super) fn new(
        spec: Box<PartitionSpec>,
        mut log: Partition,
        now: Micros,
        retain_at: Micros,
    ) -> OpenPartition {
        log.swap_gate_mut().note_new_settings();
        OpenPartition {
            handle: spec.handle,
            settings: spec.settings.clone(),
            marks: Arc::clone(&spec.marks),
            is_closed_to_clients: spec.topic == TRANSACTIONS_TOPIC,
            holds_groups: spec.topic == OFFSETS_TOPIC,
            spec,
            link: None,
            traffic: Traffic::default(),
            records_in: 0,
            watchers: Watchers::new(&log),
            reopen: Reopen::new(now, None),
            upload: UploadFlags::default(),
            retain_at,
            old_records_warned: Micros(0),
            closing: Closing::No,
            is_poison_reported: false,
            in_flight: 0,
            log,
        }
    }

    #[inline]
    pub fn log(&self) -> &Partition {
        &self.log
    }

    #[inline]
    pub fn log_mut(&mut self) -> &mut Partition {
        &mut self.log
    }

    pub fn settings(&self) -> &TopicSettings {
        &self.settings
    }

    /// Producers with this id or a greater one were created after the partition was opened.
    pub fn first_new_producer(&self) -> i64 {
        self.marks.first_new_producer.load(Relaxed)
    }

    pub fn is_closed_to_clients(&self) -> bool {
        self.is_closed_to_clients
    }

    #[inline]
    pub fn holds_groups(&self) -> bool {
        self.holds_groups
    }

    /// Topic and index, as messages name a partition.
    pub fn name(&self) -> String {
        format!("{}-{}", self.spec.topic, self.spec.index)
    }

    pub fn count_appended(&mut self, records: u64, bytes: u64, now: Micros) {
        self.records_in += records;
        self.traffic.came(bytes, now);
    }

    /// Counts fetched bytes. They are published at once, because a fetch schedules no plan.
    pub fn count_fetched(&mut self, bytes: u64, now: Micros) {
        self.traffic.left(bytes, now);
        self.traffic.publish(&self.marks);
    }

    pub fn may_warn_of_old_records(&mut self, now: Micros) -> bool {
        let may = now >= self.old_records_warned;
        if may {
            self.old_records_warned = now.plus(OLD_RECORDS_WARNED_EVERY);
        }
        may
    }

    pub(super) fn waits_for_space(&self) -> bool {
        self.closing == Closing::No && *self.log.state() == PartitionState::ReadOnly
    }

    pub(super) fn reopen_deadline(&self) -> Micros {
        if self.waits_for_space() { self.reopen.check_at } else { Micros::NEVER }
    }

    pub(super) fn retain_if_due(&mut self, now: Micros, wall: i64, interval: Micros) {
        if now >= self.retain_at {
            self.retain_at = now.plus(interval);
            self.log.retain(wall);
        }
    }

    /// Publishes the offsets and gauges for other threads.
    pub(super) fn publish(&self) {
        let log = &self.log;
        let (damaged, damaged_from) = log.damage();
        self.marks.publish(MarksNow {
            start: log.log_start().get(),
            local_start: log.local_start().get(),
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
            records_in: self.records_in as i64,
            bytes_in: self.traffic.bytes_in as i64,
            bytes_out: self.traffic.bytes_out as i64,
            heat: self.traffic.heat as i64,
            heated_at: self.traffic.heated_at.0 as i64,
            state: state_mark(log.state()),
        });
    }
}

/// The index of a state in [`STATE_NAMES`](crate::shard::catalogue::STATE_NAMES).
fn state_mark(state: &PartitionState) -> i64 {
    match state {
        PartitionState::Open => 0,
        PartitionState::ReadOnly => 1,
        PartitionState::NoSpace => 2,
        PartitionState::Poisoned { .. } => STATE_POISONED,
    }
}
