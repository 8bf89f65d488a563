//! Recompresses batches whose codec differs from the topic's `compression.type`.

use super::{batch_len, summary_of};
use crate::errors::ErrorCode;
use crate::format::batch::Codec;
use crate::format::reencode::{Reencoder, Target};
use crate::format::validate::{BatchLimits, Scratch};
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::log::Summaries;
use crate::shard::context::Context;
use crate::shard::error::RequestError;
use crate::shard::partitions::OpenPartition;

/// A decompressed batch may take one part in this many of the buffer pool, which bounds
/// decompression bombs. It is held twice: as received and as stored.
const EXPANDED_SHARE: u64 = 4;

/// zstd's encoder takes 4 MiB at its default level 3, but 90 MiB at level 19. A shard with a
/// smaller pool than this uses no higher level than the default.
const ALL_LEVELS_POOL_BYTES: usize = 128 << 20;

/// A buffer that grew beyond this is freed after its request.
const KEPT_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub(super) struct Reencoding {
    reencoder: Reencoder,
    /// The recompressed batches of one request. The allocation is reused.
    stored: Vec<u8>,
}

impl Reencoding {
    /// Validates and recompresses `batches`. Returns `None` under backpressure.
    pub(super) fn run<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        batches: &[u8],
        target: Target,
        limits: &BatchLimits,
        scratch: &mut Scratch,
    ) -> Result<Option<(Slice, Summaries)>, RequestError> {
        // The pool's limit is exceeded by one frame at most: the stored bytes replace the received
        // ones, and are freed once written.
        let pool = cx.pool;
        if pool.in_use() > pool.bytes_max() + cx.config.frame_bytes_max as usize {
            return Ok(None);
        }
        let expanded_max = pool.bytes_max() as u64 / EXPANDED_SHARE;
        let decompressed_bytes_max = limits.decompressed_bytes_max.min(expanded_max);
        let limits = BatchLimits { decompressed_bytes_max, ..*limits };
        let is_costly = target.codec == Codec::Zstd && pool.bytes_max() < ALL_LEVELS_POOL_BYTES;
        let level = target.level.map(|level| if is_costly { level.min(3) } else { level });
        let target = Target { level, ..target };
        self.stored.clear();
        let stored = self.reencode_all(batches, target, &limits, scratch).map(|checked| {
            let fits = partition.log().can_accept(self.stored.len());
            fits.then(|| (pool.copied_past_bound(&self.stored), checked))
        });
        if self.stored.capacity() > KEPT_BYTES_MAX {
            self.stored = Vec::new();
        }
        cx.metrics.count(|sum| sum.reencoded += u64::from(matches!(stored, Ok(Some(_)))));
        stored
    }

    fn reencode_all(
        &mut self,
        batches: &[u8],
        target: Target,
        limits: &BatchLimits,
        scratch: &mut Scratch,
    ) -> Result<Summaries, RequestError> {
        let mut summaries = Summaries::default();
        let mut rest = batches;
        loop {
            let (one, behind) = rest.split_at(batch_len(rest));
            let stored = &mut self.stored;
            let checked = self.reencoder.reencode(one, target, limits, scratch, stored);
            summaries.push(summary_of(checked, one, limits)?);
            if behind.is_empty() {
                return Ok(summaries);
            }
            if self.stored.len() as u64 > limits.decompressed_bytes_max {
                let why = "in the topic's compression.type the request is too large for the \
                           server's memory: send fewer batches in one request";
                return Err(RequestError::new(ErrorCode::MessageTooLarge, why));
            }
            rest = behind;
        }
    }
}
