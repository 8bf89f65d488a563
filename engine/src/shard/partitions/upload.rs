//! The shard's side of uploads: it describes logs to the upload thread (in `server`), and applies
//! what that thread reports.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::Sender;
use std::time::Duration;

use super::log_memory::PRODUCER_SILENCE_MS;
use super::{Closing, NOBODY, OpenPartition, Partitions};
use crate::log::{LogAck, PartitionState, SegmentPrefix};
use crate::messages::lease::LeaseGate;
use crate::messages::upload::{
    ClosedLog, CopiedOffsets, CutSignal, LogCut, LogOrder, LogView, UnwrittenRange, UploadOrder,
    WrittenTick,
};
use crate::metadata::catalogue::Catalogue;
use crate::shard::event_loop::ids::is_internal;
use crate::types::{AckLevel, Handle, Micros, Offset, WallMs};

/// What a shard remembers of the upload thread.
#[derive(Default)]
pub(super) struct Uploads {
    is_fenced: bool,
    lag_max: Option<Micros>,
    closed: Option<Sender<ClosedLog>>,
    signal: Option<Arc<CutSignal>>,
    lease: Option<Arc<LeaseGate>>,
    /// The number of the last cut that this shard has taken.
    cut_number: u64,
    /// This shard has asked for a tick after the cut with this number.
    requested_after: Option<u64>,
    last_tick: WrittenTick,
}

/// An ack that is due once the bucket has its log up to `end`.
pub(in crate::shard) struct UncopiedAck {
    pub ack: LogAck,
    pub log_start: Offset,
    pub handle: Handle,
    pub end: Offset,
}

impl Uploads {
    pub fn apply_refusal(&self, partition: &mut OpenPartition) {
        partition.apply_refusal(self.is_fenced, self.lag_max);
    }

    /// Takes the clients' durable acks out of `acks`. It also asks for a tick for records that
    /// nobody waits for but readers.
    #[inline(never)]
    pub fn divert_acks(
        &mut self,
        partition: &OpenPartition,
        acks: &mut Vec<LogAck>,
        to: &mut Vec<UncopiedAck>,
    ) {
        let (handle, log) = (partition.handle(), partition.log());
        let (log_start, end) = (log.log_start(), log.durable_end());
        let waits = |ack: &mut LogAck| {
            ack.level == AckLevel::Durable && ack.result.is_ok() && !is_internal(ack.waiter)
        };
        to.extend(acks.extract_if(.., waits).map(|ack| UncopiedAck {
            ack,
            log_start,
            handle,
            end,
        }));
        if end.get() > partition.copy().cut.end {
            self.request_tick();
        }
    }

    fn request_tick(&mut self) -> u64 {
        let Some(signal) = &self.signal else { return 0 };
        let number = signal.number();
        if self.requested_after.replace(number) != Some(number) {
            signal.request_tick();
        }
        number
    }

    pub fn report_closed(&self, partition: &OpenPartition, now: Micros) {
        if let Some(closed) = &self.closed {
            let last = partition.log().durable_prefix();
            let cut = describe_cut(partition, CopiedOffsets::NOTHING, last, now);
            // The send fails only if the upload thread has exited.
            let _ = closed.send(ClosedLog { view: view(partition, now), cut });
        }
    }
}

impl Partitions {
    /// Notes each log's durable end if the upload thread has begun a cut. Call this between reaping
    /// completions and dispatching them: [`CutSignal`] says why.
    #[inline]
    pub fn take_cut_if_due(&mut self) {
        let Some(signal) = &self.uploads.signal else { return };
        let number = signal.number();
        if std::mem::replace(&mut self.uploads.cut_number, number) != number {
            self.slots.iter_mut().flatten().for_each(OpenPartition::take_cut);
        }
    }

    /// Asks for a tick. Returns the number of the last cut that has begun.
    pub fn request_tick(&mut self) -> u64 {
        self.uploads.request_tick()
    }

    pub fn last_tick(&self) -> WrittenTick {
        self.uploads.last_tick
    }

    /// Returns `None` without `--standby-after`.
    #[inline]
    pub fn lease(&self) -> Option<&LeaseGate> {
        self.uploads.lease.as_deref()
    }

    /// Returns true if a partition that a standby could serve refuses appends until a restart.
    pub fn has_lost_a_copied_one(&self, catalogue: &Catalogue) -> bool {
        let is_poisoned =
            |it: &OpenPartition| matches!(it.log().state(), PartitionState::Poisoned { .. });
        let is_lost = |handle: &Handle| {
            let topic = catalogue.topic_of(*handle).filter(|topic| topic.is_copied());
            let mut partitions = topic.into_iter().flat_map(|topic| &topic.partitions);
            partitions.any(|it| it.handle == *handle && !it.gauges.is_withheld.load(Relaxed))
        };
        self.offline.keys().any(is_lost)
            || self.slots.iter().flatten().any(|it| is_poisoned(it) && it.is_copied())
    }

    pub fn is_fenced(&self) -> bool {
        self.uploads.is_fenced
    }

    /// Returns true if the bucket has a log's records before `end`.
    pub fn has_copy(&self, handle: Handle, end: Offset) -> bool {
        self.partition(handle).is_some_and(|partition| partition.copy().copied.end >= end)
    }

    pub fn upload(&mut self, order: UploadOrder, now: Micros, wall: WallMs) {
        match order {
            UploadOrder::Attach { closed, signal, lag_max, lease } => {
                (self.uploads.closed, self.uploads.signal) = (Some(closed), Some(signal));
                (self.uploads.lag_max, self.uploads.lease) = (lag_max, lease);
                self.apply_refusals();
            }
            UploadOrder::Survey { handles, to } => {
                let open = |handle| self.partition(handle).filter(|it| it.closing() == Closing::No);
                let _ = to.send(handles.into_iter().map(|it| Some(view(open(it)?, now))).collect());
            }
            UploadOrder::Cut { logs, to } => {
                self.take_cut_if_due();
                let describe = |(handle, copied)| {
                    self.partition(handle).map(|one| describe_cut(one, copied, one.copy().cut, now))
                };
                let _ = to.send(logs.into_iter().map(describe).collect());
            }
            UploadOrder::Unwritten { ranges, to } => {
                let copy = |UnwrittenRange { handle, segment, bytes }| {
                    Some(self.log(handle)?.copy_unwritten(segment, bytes))
                };
                let _ = to.send(ranges.into_iter().map(copy).collect());
            }
            UploadOrder::FlushCopied => self.flush_copied(now),
            UploadOrder::Copied { tick, ends } => {
                self.uploads.last_tick = tick;
                for (handle, end) in ends {
                    self.apply_order(handle, LogOrder::Copied(end), now, wall);
                }
            }
            UploadOrder::Fence => {
                self.uploads.is_fenced = true;
                self.apply_refusals();
            }
            UploadOrder::Log(handle, order) => self.apply_order(handle, order, now, wall),
        }
    }

    fn apply_refusals(&mut self) {
        self.slots.iter_mut().flatten().for_each(|one| self.uploads.apply_refusal(one));
    }

    fn partition(&self, handle: Handle) -> Option<&OpenPartition> {
        self.slots[self.find(handle)? as usize].as_ref()
    }

    fn flush_copied(&mut self, now: Micros) {
        for slot in self.slots_in_use() {
            let partition = self.get(slot).expect("it was just listed");
            let is_wanted = partition.is_copied() && partition.closing() == Closing::No;
            let log = partition.log_mut();
            if is_wanted && !log.policy().promises_durable() && log.durable_end() < log.staged_end()
            {
                log.flush(NOBODY, now);
                self.schedule(slot);
            }
        }
    }

    fn apply_order(&mut self, handle: Handle, order: LogOrder, now: Micros, wall: WallMs) {
        let Some(slot) = self.find(handle) else { return };
        let Some(partition) = &mut self.slots[slot as usize] else { return };
        let (closing, log) = (partition.closing(), partition.log_mut());
        match order {
            LogOrder::Pin(is_pinned) => log.swap_gate_mut().set_uploading(is_pinned),
            LogOrder::Copied(end) => {
                partition.set_copied(end);
                partition.spec().gauges.copied.store(end.end.get(), Relaxed);
            }
            LogOrder::Halted => partition.copy_mut().is_halted = true,
            _ if closing != Closing::No => {}
            LogOrder::Flush => log.flush(NOBODY, now),
            // A log that cannot roll is asked again after the next survey.
            LogOrder::RollBefore(end) if log.segment_base_of(log.staged_end()).get() < end => {
                _ = log.roll(wall);
            }
            LogOrder::RollBefore(_) => {}
            LogOrder::Committed(manifest) => log.set_remote(manifest, wall),
        }
        self.schedule(slot);
    }
}

fn view(partition: &OpenPartition, now: Micros) -> LogView {
    let log = partition.log();
    let state = log.to_copy();
    LogView {
        handle: partition.handle(),
        lag: Duration::from_micros(state.uncopied_since.map_or(0, |since| now.since(since).0)),
        state,
        manifest: log.remote_manifest().cloned(),
        has_had_manifest: log.has_had_manifest(),
        is_direct: log.config().direct,
        swaps: log.swap_gate().swaps(),
    }
}

fn describe_cut(
    partition: &OpenPartition,
    copied: CopiedOffsets,
    last: SegmentPrefix,
    now: Micros,
) -> LogCut {
    let log = partition.log();
    // The bucket keeps the last segment whole.
    let kept = log.log_start().get().min(last.base)..last.end;
    let has_news =
        partition.has_remote_acks() && copied.deleted_before.is_some_and(|it| kept.start > it);
    LogCut {
        mode: log.config().tiering.mode,
        log_start: log.log_start().get(),
        epochs: log.leader_epochs().to_vec(),
        earlier: log.segments_between(copied.end, last.base),
        last,
        deleted: has_news.then(|| log.deleted_batches(kept, now, PRODUCER_SILENCE_MS)),
        compacted_to: log.swap_gate().swapped_to(),
        transactional_end: log.transactional_end(),
        has_unwritten: log.has_unwritten(),
        is_direct: log.config().direct,
    }
}
