//! Validates the batches of an append, and recompresses those whose codec differs from the topic's
//! `compression.type`. This needs nothing of a shard, so the offload thread can run it.

use crate::errors::ErrorCode;
use crate::format::batch::{self, TimestampType, claimed_len};
use crate::format::reencode::Target;
use crate::format::validate::{self, BatchLimits, Checked, Scratch, check_produce};
use crate::log::{BatchSummary, Summaries};
use crate::request_error::RequestError;
use crate::shard::response::refusals;
use crate::shard::work::Codecs;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct Rules {
    pub limits: BatchLimits,
    /// `None` if the batches are stored in the producer's codec.
    pub target: Option<Target>,
}

#[derive(Debug)]
pub(super) struct Validated {
    pub summaries: Summaries,
    pub recompressed: Option<Vec<u8>>,
    pub decompressed_bytes: u64,
}

pub(super) fn validate(
    batches: &mut [u8],
    Rules { limits, target }: &Rules,
    codecs: &mut Codecs,
) -> Result<Validated, RequestError> {
    let mut recompressed = None;
    let summaries = match *target {
        Some(target) => {
            reencode_all(batches, target, limits, codecs, recompressed.insert(Vec::new()))
        }
        None => check_all(batches, limits, &mut codecs.scratch),
    };
    let decompressed_bytes = codecs.scratch.take_decompressed_bytes();
    Ok(Validated { summaries: summaries?, recompressed, decompressed_bytes })
}

/// Corrects the headers of batches whose copy was validated. The append time is that of `limits`,
/// because it must rise with the offsets, however long the validation took.
pub(super) fn set_timestamps(
    mut batches: &mut [u8],
    summaries: &Summaries,
    limits: &BatchLimits,
) -> Summaries {
    let mut corrected = Summaries::default();
    for summary in summaries.iter() {
        let (kind, max_timestamp) = if limits.log_append_time {
            (TimestampType::LogAppendTime, limits.now_ms)
        } else {
            (TimestampType::CreateTime, summary.max_timestamp)
        };
        let one = batches.split_off_mut(..summary.len as usize).expect("it was validated");
        let header = batch::parse_header(one).expect("it was validated");
        if (header.timestamp_type(), header.max_timestamp) != (kind, max_timestamp) {
            batch::set_max_timestamp(one, kind, max_timestamp).expect("it was validated");
        }
        corrected.push(BatchSummary { max_timestamp, ..*summary });
    }
    corrected
}

/// The length of the batch at the start of `rest`. If that length is impossible, all of `rest`
/// counts as the batch, and `check_produce` says what is wrong.
fn batch_len(rest: &[u8]) -> usize {
    claimed_len(rest).map_or(rest.len(), |len| len.min(rest.len()))
}

#[inline(always)]
fn summary_of(
    checked: Result<Checked, validate::InvalidBatch>,
    batch: &[u8],
    limits: &BatchLimits,
) -> Result<BatchSummary, RequestError> {
    let checked = checked.map_err(|error| refusals::invalid_batch(error, batch, limits))?;
    BatchSummary::of(&checked.header)
        .ok_or_else(|| RequestError::new(ErrorCode::InvalidRecord, "impossible counts"))
}

/// Validates in place all batches in `bytes`.
#[inline(always)]
pub(super) fn check_all(
    bytes: &mut [u8],
    limits: &BatchLimits,
    scratch: &mut Scratch,
) -> Result<Summaries, RequestError> {
    let mut summaries = Summaries::default();
    let mut rest = bytes;
    loop {
        let (one, behind) = rest.split_at_mut(batch_len(rest));
        summaries.push(summary_of(check_produce(one, limits, scratch), one, limits)?);
        if behind.is_empty() {
            return Ok(summaries);
        }
        rest = behind;
    }
}

fn reencode_all(
    batches: &[u8],
    target: Target,
    limits: &BatchLimits,
    Codecs { scratch, reencoder }: &mut Codecs,
    stored: &mut Vec<u8>,
) -> Result<Summaries, RequestError> {
    let mut summaries = Summaries::default();
    let mut rest = batches;
    loop {
        let (one, behind) = rest.split_at(batch_len(rest));
        let checked = reencoder.reencode(one, target, limits, scratch, stored);
        summaries.push(summary_of(checked, one, limits)?);
        if behind.is_empty() {
            return Ok(summaries);
        }
        if stored.len() as u64 > limits.decompressed_bytes_max {
            let why = "in the topic's compression.type the request is too large for the server's \
                       memory: send fewer batches in one request";
            return Err(RequestError::new(ErrorCode::MessageTooLarge, why));
        }
        rest = behind;
    }
}
