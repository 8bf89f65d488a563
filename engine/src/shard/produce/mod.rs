//! Appends: validates the batches of a produce request and stages them in their partition's log.
//! The log acks them later, once they are written or durable: see [`acked`].
//!
//! The batches reach the log in their receive buffer, where only their offsets and epochs are
//! patched, unless the topic stores another codec: see [`validation`].

pub(super) mod acked;
pub(super) mod remote_acks;
pub(super) mod request;

mod appender;
mod codec_step;
mod takeover;
mod validation;

use super::config::ShardConfig;
use super::context::Context;
use super::event_loop::ids::is_internal;
use super::partitions::{OpenPartition, Partitions};
use super::response::{Response, refusals};
use super::work::{Codecs, cost};
use crate::format::validate::BatchLimits;
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::log::{AppendBatches, BatchSummary, Summaries, Waiter};
use crate::messages::TopicSettings;
use crate::metrics::counters::RefusedFor;
use crate::metrics::histograms::Stage;
use crate::protocol::produce::ProduceResponse;
use crate::request_error::RequestError;
use crate::types::{AckLevel, Handle, WallMs};
use appender::{Appender, Delay};
use codec_step::{CodecOutcome, CodecStep, ValidBatches, needs_codec};
use takeover::is_forgotten_duplicate;
use validation::check_all;

pub(super) enum ProduceOutcome {
    /// The log will ack the batches. `append_time` is their LogAppendTime, or -1.
    Staged { append_time: WallMs, is_volatile: bool },
    /// The log has the batch, but not its offset. It will ack a flush.
    ForgottenDuplicate,
    /// The request has failed, or needs no ack.
    Finished(Response),
    /// The frame is unchanged, and must be retried.
    Delayed(Delay, Slice),
}

/// The parameters of an append.
#[derive(Copy, Clone)]
pub(super) struct Append {
    pub handle: Handle,
    pub level: AckLevel,
    /// The waiter that the log's ack will carry.
    pub waiter: Waiter,
    /// The position of the first batch in the frame.
    pub batches_at: usize,
    /// Kafka's producers don't notice that their topic was re-created, and continue their sequence.
    pub is_kafka: bool,
}

pub(super) struct Produce {
    codec_step: CodecStep,
    /// The number of requests staged in this iteration.
    staged: u64,
}

impl Produce {
    pub fn new(frame_bytes_max: usize) -> Produce {
        Produce { codec_step: CodecStep::new(frame_bytes_max), staged: 0 }
    }

    pub fn codecs(&mut self) -> &mut Codecs {
        self.codec_step.codecs()
    }

    /// Finds the partition, and stages the append in it. Every refusal is counted here.
    #[inline]
    pub fn stage_in_partition<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partitions: &mut Partitions,
        append: Append,
        appender: Option<Appender<'_>>,
        frame: Slice,
    ) -> ProduceOutcome {
        let handle = append.handle;
        partitions.prefetch_for_append(handle);
        if let Err(error) = partitions.admit_producers(handle, &frame[append.batches_at..])
            && !is_internal(append.waiter)
        {
            return refuse(cx, RefusedFor::NoResources, error);
        }
        let stage = |partition: &mut OpenPartition| {
            let is_copied = append.is_kafka && partition.settings().log.tiering.copies();
            let batch = is_copied
                .then(|| takeover::preview(partition, &frame[append.batches_at..]))
                .flatten();
            let staged = self.validate_and_stage(cx, partition, append, appender, frame);
            if let (Some(batch), Err(_)) = (batch, &staged) {
                partition.log_mut().note_refused(batch);
            }
            staged
        };
        partitions
            .with(handle, stage)
            .unwrap_or_else(|| Err(partitions.not_open_error(cx, handle)))
            .unwrap_or_else(|error| refuse(cx, refusals::reason_of_code(error.code), error))
    }

    /// Validates the batches and stages them in the log.
    fn validate_and_stage<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        append: Append,
        mut appender: Option<Appender<'_>>,
        mut frame: Slice,
    ) -> Result<ProduceOutcome, RequestError> {
        let limits = limits_of(cx.config, partition.settings(), cx.events.wall());
        let batches = &mut frame[append.batches_at..];
        let (bytes, mut batches_at) = (batches.len(), append.batches_at);
        let checked = if needs_codec(batches, partition.settings().compression, limits.depth) {
            match self.codec_step.run(cx, partition, appender.as_mut(), batches, &limits)? {
                CodecOutcome::Valid(ValidBatches { summaries, recompressed }) => {
                    if let Some(recompressed) = recompressed {
                        cx.metrics.count(|sum| sum.reencoded += 1);
                        (frame, batches_at) = (recompressed, 0);
                    }
                    summaries
                }
                CodecOutcome::Delayed(delay) => return Ok(ProduceOutcome::Delayed(delay, frame)),
            }
        } else {
            let delay = match &mut appender {
                Some(appender) => {
                    appender.admission_delay(cx, partition, bytes, cost::append(bytes))
                }
                None => (!partition.log().can_accept(bytes)).then_some(Delay::Backpressure),
            };
            if let Some(delay) = delay {
                return Ok(ProduceOutcome::Delayed(delay, frame));
            }
            cx.work.charge(cost::append(bytes));
            check_all(batches, &limits, &mut self.codecs().scratch)?
        };
        frame.skip(batches_at);
        if !is_internal(append.waiter) {
            check_client(partition, &frame, &checked, &limits)?;
        }
        let (stored_bytes, end) = (frame.len(), partition.log().staged_end());
        let outcome = self.append_to_log(cx, partition, append, frame, checked, bytes as u64);
        if let Some(appender) = appender.filter(|_| partition.log().staged_end() > end) {
            appender.charge_drive(cx, partition, append.handle, stored_bytes);
        }
        Ok(outcome)
    }

    /// Stages valid batches, which were received as `bytes`.
    #[inline(always)]
    fn append_to_log<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        Append { level, waiter, is_kafka, .. }: Append,
        frame: Slice,
        checked: Summaries,
        bytes: u64,
    ) -> ProduceOutcome {
        let (now, wall) = (cx.events.now(), cx.events.wall());
        let append_time = if partition.settings().log_append_time { wall } else { -1 };
        let records: u64 = checked.iter().map(|batch| u64::from(batch.records)).sum();
        let old_records = older_than_retention(partition.settings(), &checked, wall);
        let staged = if is_internal(waiter) {
            let batches = AppendBatches::new(frame, checked);
            partition.log_mut().append_unverified(batches, waiter, now, wall)
        } else {
            let mut batches = AppendBatches::new(frame, checked);
            if is_kafka {
                batches.set_first_new_producer(partition.first_new_producer());
            }
            partition.log_mut().append(batches, level, waiter, now, wall)
        };
        let staged = match staged {
            Ok(staged) => staged,
            Err(why) if is_kafka && is_forgotten_duplicate(partition, &why, records) => {
                partition.log_mut().flush(waiter, now);
                return ProduceOutcome::ForgottenDuplicate;
            }
            Err(why) => return refuse(cx, refusals::reason(&why), refusals::error(&why)),
        };
        // A duplicate reports the append time of its original.
        let append_time = staged.repeats.filter(|_| append_time >= 0).unwrap_or(append_time);
        let (records, bytes) = if staged.repeats.is_none() { (records, bytes) } else { (0, 0) };
        partition.count_appended(records, bytes, now);
        cx.metrics.count(|sum| {
            sum.produce_requests += 1;
            sum.records += records;
            sum.bytes_in += bytes;
            sum.records_past_retention += old_records;
        });
        self.staged += 1;
        if old_records > 0 && partition.may_warn_of_old_records(now) {
            warn_of_old_records(partition, old_records);
        }
        if level != AckLevel::None {
            return ProduceOutcome::Staged { append_time, is_volatile: partition.is_volatile() };
        }
        let (base, log_start) = (staged.base_offset, partition.log().log_start());
        let response = ProduceResponse { base, append_time, level_met: AckLevel::None, log_start };
        ProduceOutcome::Finished(Response::Produced { response, acked_at: now })
    }

    /// Records the parse latency of this iteration's requests, which share one clock read.
    pub fn time_staged<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        let staged = std::mem::take(&mut self.staged);
        if staged > 0 {
            let took = cx.events.io().now().since(cx.events.now());
            cx.metrics.record_latency_n(Stage::Parse, took, staged);
        }
    }
}

#[cold]
fn refuse<I: Io>(
    cx: &mut Context<'_, I>,
    reason: RefusedFor,
    error: RequestError,
) -> ProduceOutcome {
    count_refused(cx, reason);
    ProduceOutcome::Finished(error.into())
}

pub(super) fn count_refused<I: Io>(cx: &mut Context<'_, I>, reason: RefusedFor) {
    cx.metrics.count(|sum| {
        sum.produce_requests += 1;
        sum.produce_refused_for(reason);
    });
}

fn limits_of(config: &ShardConfig, topic: &TopicSettings, now_ms: WallMs) -> BatchLimits {
    BatchLimits {
        message_bytes_max: topic.log.max_message_bytes,
        depth: config.depth,
        decompressed_bytes_max: config.decompressed_bytes_max,
        now_ms,
        timestamp_before_max_ms: topic.timestamp_before_max_ms,
        timestamp_after_max_ms: topic.timestamp_after_max_ms,
        log_append_time: topic.log_append_time,
        key_required: topic.log.compacted,
    }
}

/// Checks the rules that the server's own appends are exempt from. The shard verifies an append's
/// transaction by its first batch, so the others must agree with that.
#[inline]
fn check_client(
    partition: &OpenPartition,
    bytes: &[u8],
    batches: &Summaries,
    limits: &BatchLimits,
) -> Result<(), RequestError> {
    let transaction = |batch: &BatchSummary| {
        batch.transactional.then_some((batch.producer_id, batch.producer_epoch))
    };
    if partition.is_closed_to_clients() {
        return Err(refusals::closed_topic());
    }
    match batches.iter().as_slice() {
        [first, rest @ ..] if rest.iter().any(|one| transaction(one) != transaction(first)) => {
            Err(refusals::mixed_transactions())
        }
        _ if partition.holds_groups() => refusals::check_group_records(bytes, limits),
        _ => Ok(()),
    }
}

/// The number of records in batches that are already older than a `retention.ms` that somebody has
/// set.
fn older_than_retention(settings: &TopicSettings, batches: &Summaries, wall: WallMs) -> u64 {
    let log = &settings.log;
    if !log.deletes || log.retention_ms < 0 || log.is_retention_built_in {
        return 0;
    }
    // Records without a timestamp age from the file's mtime.
    let old = 0..wall.saturating_sub(log.retention_ms);
    let old = batches.iter().filter(|batch| old.contains(&batch.max_timestamp));
    old.map(|batch| u64::from(batch.records)).sum()
}

/// Kafka accepts such records too. Without a warning they would vanish unexplained.
fn warn_of_old_records(partition: &OpenPartition, records: u64) {
    tracing::warn!(
        "{}: took {records} records whose timestamps are older than retention.ms ({}), so the \
         next retention pass may delete them; set message.timestamp.type=LogAppendTime to age them \
         from their arrival, or message.timestamp.before.max.ms to refuse them",
        partition.name(),
        partition.settings().log.retention_ms
    );
}
