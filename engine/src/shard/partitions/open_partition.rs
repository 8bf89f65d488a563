//! One open partition: its log, its settings, and its way from open to closed.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::journal::link::JournalLink;
use super::reopen::Reopen;
use super::{Closing, NOBODY};
use crate::io::prefetch::prefetch;
use crate::io::{Errno, Io, Op, Outcome};
use crate::log::{
    AppendRefusal, CopiedEnd, LocalTag, OpSink, Partition, PartitionState, SegmentPrefix,
};
use crate::messages::{PartitionSpec, ToControl, TopicSettings};
use crate::metadata::catalogue::{GaugeValues, Gauges, STATE_POISONED};
use crate::metadata::traffic::Traffic;
use crate::shard::context::Context;
use crate::shard::disk::OpOwner;
use crate::types::{Handle, Micros, Offset};

/// Appends to a deleted segment are acked for at most this long.
const LINK_CHECK_INTERVAL: Micros = Micros(1_000_000);

/// Each partition warns at most this often of records older than `retention.ms`.
const OLD_RECORDS_WARNED_EVERY: Micros = Micros(60_000_000);

/// The kernel evicts no page this soon after a write to it, unless it is very short of memory.
const WARM_FOR: Micros = Micros(1_000_000);
/// The expansion that a partition assumes at first.
const TEXT_EXPANSION: u16 = 6;

/// What the shard knows of a partition's copy in the bucket. It survives a reopen of the log.
pub(super) struct RemoteCopy {
    /// The log's durable end at the last cut, or when it was opened.
    pub cut: SegmentPrefix,
    pub copied: CopiedEnd,
    /// Acks and readers wait for the copy.
    has_remote_acks: bool,
    /// The acks of the records before this offset wait too, although `remote.acks` is off by now.
    released_at: Option<Offset>,
    /// Nothing is copied until a restart.
    pub is_halted: bool,
}

pub(crate) struct OpenPartition {
    handle: Handle,
    /// The number of its drive in the shard.
    drive: usize,
    /// No flush makes its data directory durable.
    is_volatile: bool,
    log: Partition,
    /// `None` if the flush method is not the journal.
    link: Option<JournalLink>,
    settings: TopicSettings,
    /// Only the server appends here.
    is_closed_to_clients: bool,
    /// Clients may append only the records of groups here.
    holds_groups: bool,
    /// Kept for reopening.
    spec: Box<PartitionSpec>,
    gauges: Arc<Gauges>,
    traffic: Traffic,
    /// Records appended. Unlike the log's own counter, this survives a reopen.
    records_in: u64,
    /// The factor by which the last compressed append has expanded.
    expansion: u16,
    /// Until then, the page of the last write is taken to be cached.
    warm_until: Micros,
    /// The bytes appended under the drive's budget since the last paced write-back.
    dirty_bytes: u32,
    reopen: Reopen,
    copy: RemoteCopy,
    /// The time of the next retention pass.
    retain_at: Micros,
    /// The earliest time for the next warning of records older than `retention.ms`.
    old_records_warned: Micros,
    closing: Closing,
    /// The control thread knows that a write or flush failed.
    is_poison_reported: bool,
    /// The time from which the next visit checks that the active segment still has its name.
    link_check_at: Micros,
    /// The number of the log's operations in flight.
    in_flight: u32,
}

impl OpenPartition {
    pub(super) fn new(
        spec: Box<PartitionSpec>,
        mut log: Partition,
        link: Option<JournalLink>,
        reopen: Reopen,
        retain_at: Micros,
        drive: usize,
        is_volatile: bool,
    ) -> OpenPartition {
        log.swap_gate_mut().note_new_settings();
        let has_remote_acks = spec.settings.has_remote_acks(&spec.topic);
        prepare_recovered(&mut log, has_remote_acks);
        OpenPartition {
            handle: spec.handle,
            drive,
            is_volatile,
            settings: spec.settings.clone(),
            gauges: Arc::clone(&spec.gauges),
            is_closed_to_clients: spec.topic == TRANSACTIONS_TOPIC,
            holds_groups: spec.topic == OFFSETS_TOPIC,
            spec,
            link,
            traffic: Traffic::default(),
            records_in: 0,
            warm_until: Micros(0),
            dirty_bytes: 0,
            expansion: TEXT_EXPANSION,
            reopen,
            copy: RemoteCopy {
                cut: log.durable_prefix(),
                copied: CopiedEnd::default(),
                has_remote_acks,
                released_at: None,
                is_halted: false,
            },
            retain_at,
            old_records_warned: Micros(0),
            closing: Closing::No,
            is_poison_reported: false,
            link_check_at: Micros(0),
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

    #[inline]
    pub(super) fn prefetch_for_commit(&self) {
        self.log.prefetch_for_commit();
        prefetch(Arc::as_ptr(&self.gauges));
        self.link.iter().for_each(JournalLink::prefetch);
    }

    pub fn handle(&self) -> Handle {
        self.handle
    }

    pub(super) fn spec(&self) -> &PartitionSpec {
        &self.spec
    }

    pub(super) fn spec_and_log(&mut self) -> (&PartitionSpec, &mut Partition) {
        (&self.spec, &mut self.log)
    }

    pub(super) fn link(&self) -> Option<&JournalLink> {
        self.link.as_ref()
    }

    /// The log and its state in the journal, if that is its flush method.
    #[inline]
    pub(super) fn journaled(&mut self) -> Option<(&mut Partition, &mut JournalLink)> {
        Some((&mut self.log, self.link.as_mut()?))
    }

    pub fn settings(&self) -> &TopicSettings {
        &self.settings
    }

    pub fn first_new_producer(&self) -> i64 {
        self.spec.first_new_producer
    }

    pub fn is_closed_to_clients(&self) -> bool {
        self.is_closed_to_clients
    }

    #[inline]
    pub fn holds_groups(&self) -> bool {
        self.holds_groups
    }

    pub fn is_volatile(&self) -> bool {
        self.is_volatile
    }

    /// Topic and index, as messages name a partition.
    pub fn name(&self) -> String {
        format!("{}-{}", self.spec.topic, self.spec.index)
    }

    #[inline]
    pub fn drive(&self) -> usize {
        self.drive
    }

    #[inline]
    pub(super) fn as_op_owner(&self) -> OpOwner<'_> {
        OpOwner {
            in_place_role: self.link().map(JournalLink::in_place_role).unwrap_or_default(),
            drive: self.drive,
            handle: self.handle,
            dir: &self.spec.dir,
            log: &self.log,
        }
    }

    /// Notes a write, and returns true if the page in which it begins may have left the page cache.
    #[inline]
    pub(super) fn writes_after_pause(&mut self, now: Micros) -> bool {
        now >= std::mem::replace(&mut self.warm_until, now.plus(WARM_FOR))
            && !self.log.config().direct
    }

    /// The bytes that await paced write-back. The flush policy may have taken care of some.
    pub fn dirty_bytes(&self) -> u64 {
        self.log.volatile_bytes().min(self.dirty_bytes.into())
    }

    pub fn count_dirty(&mut self, bytes: usize) {
        self.dirty_bytes = self.dirty_bytes.saturating_add(bytes as u32);
    }

    pub fn write_back(&mut self) {
        self.dirty_bytes = 0;
        self.log.write_back();
    }

    pub fn expansion(&self) -> u64 {
        self.expansion.into()
    }

    pub fn set_expansion(&mut self, factor: u64) {
        self.expansion = factor.try_into().unwrap_or(u16::MAX);
    }

    pub fn count_appended(&mut self, records: u64, bytes: u64, now: Micros) {
        self.records_in += records;
        self.traffic.came(bytes, now);
    }

    /// Counts fetched bytes. They are published at once, because a fetch schedules no plan.
    pub fn count_fetched(&mut self, bytes: u64, now: Micros) {
        self.traffic.left(bytes, now);
        self.traffic.publish(&self.gauges);
    }

    pub fn may_warn_of_old_records(&mut self, now: Micros) -> bool {
        let may = now >= self.old_records_warned;
        if may {
            self.old_records_warned = now.plus(OLD_RECORDS_WARNED_EVERY);
        }
        may
    }

    pub(super) fn retain_if_due(&mut self, now: Micros, wall: i64, interval: Micros) {
        if now >= self.retain_at {
            self.retain_at = now.plus(interval);
            self.log.retain(wall);
        }
    }

    pub(super) fn retain_at(&self) -> Micros {
        self.retain_at
    }

    /// The next deadline other than that of the retention pass.
    pub(super) fn next_deadline(&self) -> Micros {
        self.log.next_deadline().min(self.check_space_at())
    }

    /// Fills the empty `ops`. Each must come back through [`OpenPartition::on_done`].
    pub(super) fn plan(&mut self, now: Micros, ops: &mut OpSink) {
        self.log.plan(now, ops);
        self.in_flight += ops.len() as u32;
    }

    pub(super) fn on_done(
        &mut self,
        local: LocalTag,
        op: Op,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) {
        self.in_flight -= 1;
        self.log.on_done(local, op, result, now);
    }

    pub(super) fn alter(&mut self, settings: TopicSettings, now: Micros) {
        self.log.set_config(settings.log.clone());
        // A change of the policy flushes the log. No request waits for that flush.
        self.log.set_policy(settings.log.flush, NOBODY, now);
        self.log.swap_gate_mut().note_new_settings();
        self.settings = settings;
        let has_remote_acks = self.settings.has_remote_acks(&self.spec.topic);
        if std::mem::replace(&mut self.copy.has_remote_acks, has_remote_acks) && !has_remote_acks {
            self.log.verify_transactions_again();
            let staged_end = self.log.staged_end();
            self.copy.released_at = (self.log.durable_end() < staged_end).then_some(staged_end);
        }
        self.log.show_only_copied(self.copy.has_remote_acks);
    }

    /// The internal topics are always copied, because a restore needs them.
    pub(super) fn is_copied(&self) -> bool {
        let tiering = &self.log.config().tiering;
        tiering.copies() || tiering.has_store && self.is_internal()
    }

    fn is_internal(&self) -> bool {
        self.holds_groups || self.is_closed_to_clients
    }

    #[inline]
    pub fn has_remote_acks(&self) -> bool {
        self.copy.has_remote_acks
    }

    /// Returns true if the acks that were just taken from the log wait for the bucket.
    #[inline]
    pub(super) fn diverts_acks(&mut self) -> bool {
        let Some(end) = self.copy.released_at else { return self.copy.has_remote_acks };
        // A failed write may have rolled the log back.
        if self.log.durable_end() >= end.min(self.log.staged_end()) {
            self.copy.released_at = None;
        }
        true
    }

    pub(super) fn copy(&self) -> &RemoteCopy {
        &self.copy
    }

    pub(super) fn copy_mut(&mut self) -> &mut RemoteCopy {
        &mut self.copy
    }

    pub(super) fn take_cut(&mut self) {
        self.copy.cut = self.log.durable_prefix();
    }

    pub(super) fn set_copied(&mut self, end: CopiedEnd) {
        self.copy.copied = end;
        self.log.set_copied_end(end);
    }

    /// The base offset of the first segment that the remote journal has yet to read.
    pub(super) fn first_uncopied_segment(&self) -> Option<Offset> {
        (self.is_copied() && !self.copy.is_halted)
            .then(|| self.log.segment_base_of(self.copy.copied.end))
    }

    /// Tells the log when to refuse appends. A log that was just opened does not know.
    pub(super) fn apply_refusal(&mut self, is_fenced: bool, lag_max: Option<Micros>) {
        self.log.refuse_appends(is_fenced.then_some(AppendRefusal::Fenced));
        // Consumers must continue and transactions must end during an outage.
        self.log.limit_lag(lag_max.filter(|_| !self.is_internal()));
    }

    pub(super) fn closing(&self) -> Closing {
        self.closing
    }

    /// Begins to close the log. Nothing more is written to a data directory that has failed.
    pub(super) fn close(&mut self, reason: Closing, now: Micros) {
        self.closing = reason;
        if reason == Closing::Offline {
            self.log.close_without_flushing(now);
        } else {
            self.log.close(now);
        }
    }

    /// Returns true while an operation of the log, or the cleaner's swap of its files, is running.
    pub(super) fn awaits_disk(&self) -> bool {
        self.in_flight > 0 || self.log.swap_gate().is_running()
    }

    /// Returns true if the log has an operation in flight, or is about to submit one.
    pub(super) fn is_working(&self) -> bool {
        self.in_flight > 0 || self.log.has_work()
    }

    /// Returns true if the log is closed, and no operation or journal commit refers to it.
    pub(super) fn is_closed(&self) -> bool {
        self.log.is_closed()
            && self.in_flight == 0
            && !self.link().is_some_and(JournalLink::is_committing)
    }

    /// The time at which a read-only partition next checks the free space.
    pub(super) fn check_space_at(&self) -> Micros {
        let waits = self.closing == Closing::No && *self.log.state() == PartitionState::ReadOnly;
        if waits { self.reopen.check_at } else { Micros::NEVER }
    }

    /// Closes a read-only log if the `usable` bytes justify a reopen, and returns true then.
    pub(super) fn close_to_reopen(&mut self, now: Micros, usable: Option<u64>) -> bool {
        let is_due = self.reopen.is_due(now, usable);
        if is_due {
            self.close(Closing::Reopen, now);
        }
        is_due
    }

    pub(super) fn spec_to_reopen(&self) -> PartitionSpec {
        let (recovery_point, settings) = (Some(self.log.recovery_point()), self.settings.clone());
        PartitionSpec { clean: false, recovery_point, settings, ..self.spec().clone() }
    }

    /// Continues with the reopened `log`.
    pub(super) fn replace_log(&mut self, mut log: Partition, now: Micros, usable: Option<u64>) {
        self.reopen = match log.state() {
            PartitionState::ReadOnly => self.reopen.after_failure(now, usable),
            _ => Reopen::new(now, usable),
        };
        if *log.state() == PartitionState::Open {
            tracing::info!("{} takes appends again", self.name());
        }
        log.inherit_refusals(&mut self.log);
        log.swap_gate_mut().inherit(self.log.swap_gate());
        (self.log, self.closing) = (log, Closing::No);
        if self.is_copied() {
            self.log.set_copied_end(self.copy.copied);
        }
        prepare_recovered(&mut self.log, self.copy.has_remote_acks);
    }

    /// Stops the appends to a segment that was deleted from outside. Call this before each plan.
    #[inline]
    pub(super) fn check_link<I: Io>(&mut self, cx: &Context<'_, I>, now: Micros) {
        if now >= self.link_check_at && self.closing == Closing::No {
            self.link_check_at = now.plus(LINK_CHECK_INTERVAL);
            self.log.poison_if_deleted(now, |file| cx.events.is_unlinked(file));
        }
    }

    /// Publishes the offsets, and tells the control thread what it must know.
    pub(super) fn report<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        self.publish();
        let handle = self.handle;
        let is_poisoned = matches!(self.log.state(), PartitionState::Poisoned { .. });
        if is_poisoned && !self.is_poison_reported && self.closing == Closing::No {
            self.is_poison_reported = true;
            cx.control.send(ToControl::Poisoned(handle));
        }
        // The control thread reads the log start offset from the gauges published above.
        if self.log.start_to_save(cx.events.now()).is_some() {
            cx.control.send(ToControl::SaveStart { shard: cx.config.id, handle });
        }
        if let Some(inspection) = self.log.next_inspection(cx.events.wall()) {
            let (shard, inspection) = (cx.config.id, Box::new(inspection));
            cx.control.send(ToControl::Inspect { shard, handle, inspection });
        }
    }

    /// The part of [`OpenPartition::publish`] that can change while a log skips its plans. Its
    /// appends are published together with their commit.
    #[inline]
    pub(super) fn publish_commit(&self) {
        let (log, gauges) = (&self.log, &self.gauges);
        gauges.staged.store(log.staged_end().get(), Relaxed);
        gauges.written.store(log.written_end().get(), Relaxed);
        gauges.durable.store(log.durable_end().get(), Relaxed);
        gauges.high_watermark.store(log.high_watermark().get(), Relaxed);
        gauges.bytes.store(log.size_bytes() as i64, Relaxed);
        gauges.records_in.store(self.records_in as i64, Relaxed);
        self.traffic.publish(gauges);
    }

    /// Publishes the offsets that only the metrics need.
    pub(super) fn publish_for_metrics(&self) {
        self.gauges.scraped_last_stable.store(self.log.last_stable().get(), Relaxed);
        self.gauges.scraped_committed_end.store(self.log.committed_end(), Relaxed);
    }

    /// Publishes the offsets and gauges for other threads.
    pub(super) fn publish(&self) {
        let log = &self.log;
        let (damaged, damaged_from) = log.damage();
        self.gauges.publish(GaugeValues {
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
            state: state_gauge(log.state()),
        });
    }
}

/// The index of a state in [`STATE_NAMES`](crate::metadata::catalogue::STATE_NAMES).
fn state_gauge(state: &PartitionState) -> i64 {
    match state {
        PartitionState::Open => 0,
        PartitionState::ReadOnly => 1,
        PartitionState::NoSpace => 2,
        PartitionState::Poisoned { .. } => STATE_POISONED,
    }
}

/// A recovered log may be ahead of the bucket or, after a takeover, behind its producers.
fn prepare_recovered(log: &mut Partition, has_remote_acks: bool) {
    if has_remote_acks {
        log.show_only_copied_from_start();
    } else if log.config().tiering.copies() {
        log.expect_sequence_gaps();
    }
}
