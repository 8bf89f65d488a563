//! Chooses the thread for an append that needs a codec, and keeps its state while it waits.
//!
//! A batch does not say how far it expands. So the shard predicts that from the partition's last
//! one, and tries a cheap batch itself, under a lowered limit on the expansion. Whatever fails
//! there goes to the offload thread, whose verdict alone can refuse it. The connection handles
//! nothing else meanwhile, so its order holds.

use super::appender::{Appender, Delay};
use super::validation::{Rules, Validated, set_timestamps, validate};
use crate::format::batch::{self, ATTRIBUTES, Attributes, Codec, claimed_len};
use crate::format::reencode::{Target, differs};
use crate::format::validate::{BatchLimits, Depth};
use crate::io::Io;
use crate::io::buffers::{Pool, Slice};
use crate::log::Summaries;
use crate::request_error::RequestError;
use crate::shard::context::Context;
use crate::shard::partitions::OpenPartition;
use crate::shard::work::{Codecs, OffloadJob, cost};

/// A batch to recompress may expand to one part in this many of the buffer pool, which bounds
/// decompression bombs. It is held twice: as received and as stored.
const EXPANDED_SHARE: u64 = 4;
/// zstd's encoder takes 4 MiB at its default level 3, but 90 MiB at level 19. A shard with a
/// smaller pool than this uses no higher level than the default.
const ALL_LEVELS_POOL_BYTES: usize = 128 << 20;

pub(super) struct ValidBatches {
    pub summaries: Summaries,
    /// These replace the received bytes.
    pub recompressed: Option<Slice>,
}

pub(super) enum CodecOutcome {
    Valid(ValidBatches),
    Delayed(Delay),
}

struct WaitingAppend {
    rules: Rules,
    /// `None` if the shard has done the work itself.
    job: Option<OffloadJob<Result<Validated, RequestError>>>,
    /// The result, while the append waits for its partition or for the budget.
    valid: Option<ValidBatches>,
}

pub(super) struct CodecStep {
    codecs: Codecs,
    /// The size of the largest frame that a connection buffers.
    frame_bytes_max: usize,
}

/// Returns true if validating or storing these bytes, which need not be valid, runs a codec.
#[inline]
pub(super) fn needs_codec(batches: &[u8], target: Option<Target>, depth: Depth) -> bool {
    let is_one_plain_batch = claimed_len(batches) == Ok(batches.len())
        && batches
            .get(ATTRIBUTES + 1)
            .is_some_and(|low| Attributes(i16::from(*low)).codec_id() == 0);
    let plain = Target { codec: Codec::None, level: None };
    target.is_some_and(|target| differs(batches, target))
        || !is_one_plain_batch && depth == Depth::Deep && differs(batches, plain)
}

impl CodecStep {
    pub fn new(frame_bytes_max: usize) -> CodecStep {
        CodecStep { codecs: Codecs::default(), frame_bytes_max }
    }

    pub fn codecs(&mut self) -> &mut Codecs {
        &mut self.codecs
    }

    /// Leaves `batches` fit for another call, unless they are valid or refused.
    #[inline(never)]
    pub fn run<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        mut appender: Option<&mut Appender<'_>>,
        batches: &mut [u8],
        limits: &BatchLimits,
    ) -> Result<CodecOutcome, RequestError> {
        let target = partition.settings().compression.filter(|target| differs(batches, *target));
        let rules = rules_within(cx.pool, *limits, target);
        if let Some(appender) = &mut appender
            && let Some(Ok(mut waiting)) =
                appender.state.progress.take().map(|it| it.downcast::<WaitingAppend>())
        {
            waiting.rules.limits.now_ms = limits.now_ms;
            // Otherwise the topic's settings have changed, and the work begins again.
            if waiting.rules == rules {
                let outcome = waiting.finish(cx, partition, appender, batches);
                appender.state.progress = Some(waiting);
                return outcome;
            }
        }
        // Received frames never take this much, so the excess is freed without this append.
        let pool_bytes_max = cx.pool.bytes_max() / 8 * 9 + Pool::chunk_bytes(self.frame_bytes_max);
        if !partition.log().can_accept(batches.len())
            || target.is_some() && cx.pool.in_use() > pool_bytes_max
        {
            appender.into_iter().for_each(|it| it.state.meter.leave_queue());
            return Ok(CodecOutcome::Delayed(Delay::Backpressure));
        }
        let Some(appender) = appender else {
            let validated = validate(batches, &rules, &mut self.codecs)?;
            let valid = accept(cx.pool, partition, validated, batches.len());
            return Ok(if valid.fits(partition) {
                CodecOutcome::Valid(valid)
            } else {
                CodecOutcome::Delayed(Delay::Backpressure)
            });
        };
        if let Some(outcome) = self.try_inline(cx, partition, appender, batches, rules) {
            return Ok(outcome);
        }
        appender.state.meter.leave_queue();
        let job = cx.offload.start(appender.later, || {
            cx.work.charge(cost::copy(batches.len()));
            let mut copy = batches.to_vec();
            move |codecs: &mut _| validate(&mut copy, &rules, codecs)
        });
        appender.state.progress =
            job.map(|job| Box::new(WaitingAppend { rules, job: Some(job), valid: None }) as _);
        Ok(CodecOutcome::Delayed(Delay::Suspended))
    }

    /// Returns `None` if the batches need the offload thread.
    fn try_inline<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        appender: &mut Appender<'_>,
        batches: &mut [u8],
        rules: Rules,
    ) -> Option<CodecOutcome> {
        let (mut count, mut plain_bytes, mut decoded_byte) = (0, 0, 1);
        for one in batch::scan(batches) {
            let codec = one.header.codec()?;
            let expansion = if codec == Codec::None { 1 } else { partition.expansion() };
            (count, plain_bytes) = (count + 1, plain_bytes + expansion * one.bytes.len() as u64);
            decoded_byte = decoded_byte.max(cost::decoded_byte(codec));
        }
        let (setup, encoded_byte) = rules.target.map_or((0, 0), cost::recompression);
        let (fixed, per_byte) =
            (count * setup + cost::append(batches.len()), decoded_byte + encoded_byte);
        // A batch that has got its append time is invalid, so it could not be tried again.
        let is_repeatable =
            !rules.limits.log_append_time || claimed_len(batches) == Ok(batches.len());
        let predicted = fixed + plain_bytes * per_byte;
        if predicted > cx.work.step_max() || !is_repeatable {
            return None;
        }
        if let Some(delay) = appender.admission_delay(cx, partition, batches.len(), predicted) {
            return Some(CodecOutcome::Delayed(delay));
        }
        // The margin spares most batches that expand more than the last one a second attempt.
        let allowed = (2 * predicted).max(cx.work.quota());
        let mut lowered = rules;
        let bytes_max = &mut lowered.limits.decompressed_bytes_max;
        *bytes_max = (*bytes_max).min(allowed / per_byte / count.max(1));
        let Ok(validated) = validate(batches, &lowered, &mut self.codecs) else {
            cx.work.charge(allowed);
            return None;
        };
        cx.work.charge(fixed + validated.decompressed_bytes.max(batches.len() as u64) * per_byte);
        let valid = accept(cx.pool, partition, validated, batches.len());
        if valid.fits(partition) {
            return Some(CodecOutcome::Valid(valid));
        }
        appender.state.meter.leave_queue();
        appender.state.progress =
            Some(Box::new(WaitingAppend { rules, job: None, valid: Some(valid) }));
        Some(CodecOutcome::Delayed(Delay::Backpressure))
    }
}

impl WaitingAppend {
    fn finish<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        appender: &mut Appender<'_>,
        batches: &mut [u8],
    ) -> Result<CodecOutcome, RequestError> {
        if let Some(result) = self.job.as_ref().and_then(OffloadJob::take) {
            self.valid = Some(accept(cx.pool, partition, result?, batches.len()));
        }
        let Some(valid) = &mut self.valid else {
            return Ok(CodecOutcome::Delayed(Delay::Suspended));
        };
        let stored = valid.recompressed.as_deref_mut().unwrap_or(batches);
        let cost = cost::append(stored.len());
        if let Some(delay) = appender.admission_delay(cx, partition, stored.len(), cost) {
            return Ok(CodecOutcome::Delayed(delay));
        }
        cx.work.charge(cost);
        let summaries = set_timestamps(stored, &valid.summaries, &self.rules.limits);
        Ok(CodecOutcome::Valid(ValidBatches { summaries, recompressed: valid.recompressed.take() }))
    }
}

impl ValidBatches {
    /// The partition can take the received bytes, but recompressed ones may be more.
    fn fits(&self, partition: &OpenPartition) -> bool {
        self.recompressed.as_ref().is_none_or(|it| partition.log().can_accept(it.len()))
    }
}

/// Moves a result into the pool, where it counts, and notes its expansion for the next prediction.
fn accept(
    pool: &Pool,
    partition: &mut OpenPartition,
    validated: Validated,
    received_bytes: usize,
) -> ValidBatches {
    let Validated { summaries, recompressed, decompressed_bytes } = validated;
    if decompressed_bytes > 0 {
        partition.set_expansion(decompressed_bytes.div_ceil(received_bytes as u64));
    }
    ValidBatches { summaries, recompressed: recompressed.map(|it| pool.copied_past_bound(&it)) }
}

/// Lowers a recompression's limit and level to what the shard's memory allows.
fn rules_within(pool: &Pool, mut limits: BatchLimits, mut target: Option<Target>) -> Rules {
    if let Some(target) = &mut target {
        let expanded_max = pool.bytes_max() as u64 / EXPANDED_SHARE;
        limits.decompressed_bytes_max = limits.decompressed_bytes_max.min(expanded_max);
        if target.codec == Codec::Zstd && pool.bytes_max() < ALL_LEVELS_POOL_BYTES {
            target.level = target.level.map(|level| level.min(cost::ZSTD_DEFAULT_LEVEL));
        }
    }
    Rules { limits, target }
}
