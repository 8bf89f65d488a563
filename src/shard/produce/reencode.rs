//! Batches in another codec than the topic stores: they are compressed anew before they are
//! appended.
//!
//! This runs only for topics that set `compression.type`, and only for batches that don't come in
//! that codec.

use super::{Stop, batch_len, summary_of};
use crate::errors::ErrorCode;
use crate::format::batch::Codec;
use crate::format::reencode::{Reencoder, Target};
use crate::format::validate::{Limits, Scratch};
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::log::Summaries;
use crate::protocol::error::Detail;
use crate::shard::context::Context;
use crate::shard::partitions::OpenPartition;

/// A batch is held expanded, and expanded again as it is to be stored. It may take a quarter of the
/// shard's memory at most: else few bytes that expand to many would take all of it.
const EXPANDED_SHARE: u64 = 4;

/// zstd's encoder takes 4 MiB at its default level 3, but 90 MiB at level 19. A shard with a
/// smaller pool than this uses no higher level than the default.
const ALL_LEVELS_POOL_BYTES: usize = 128 << 20;

/// A buffer that grew beyond this is given back after its request.
const KEPT_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub struct Reencoding {
    reencoder: Reencoder,
    /// The batches of one request as they are to be stored, until they have a slice of their own.
    /// The memory is used again.
    stored: Vec<u8>,
}

impl Reencoding {
    /// Checks the batches of a produce frame and gives them as the topic stores them. A frame that
    /// has to wait comes back untouched.
    pub(super) fn run<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        partition: &mut OpenPartition,
        (frame, batches_at): (Slice, usize),
        target: Target,
        limits: &Limits,
        scratch: &mut Scratch,
    ) -> Result<(Slice, Summaries), Stop> {
        // Past the pool's bound by one frame at most, as the frame that could not wait for memory:
        // what is stored takes the place of what was received, and is gone once written.
        let pool = cx.pool;
        if pool.in_use() > pool.bytes_max() + cx.config.frame_bytes_max as usize {
            return Err(Stop::NoRoom(frame));
        }
        let expanded_max = pool.bytes_max() as u64 / EXPANDED_SHARE;
        let decompressed_bytes_max = limits.decompressed_bytes_max.min(expanded_max);
        let limits = Limits { decompressed_bytes_max, ..*limits };
        let is_costly = target.codec == Codec::Zstd && pool.bytes_max() < ALL_LEVELS_POOL_BYTES;
        let level = target.level.map(|level| if is_costly { level.min(3) } else { level });
        let target = Target { level, ..target };
        self.stored.clear();
        let checked = self.reencode_all(&frame[batches_at..], target, &limits, scratch);
        let stored = match checked {
            Ok(_) if !partition.log().can_accept(self.stored.len()) => Err(Stop::NoRoom(frame)),
            checked => checked.map(|checked| (pool.copied_past_bound(&self.stored), checked)),
        };
        if self.stored.capacity() > KEPT_BYTES_MAX {
            self.stored = Vec::new();
        }
        cx.figures.count(|sum| sum.reencoded += u64::from(stored.is_ok()));
        stored
    }

    fn reencode_all(
        &mut self,
        batches: &[u8],
        target: Target,
        limits: &Limits,
        scratch: &mut Scratch,
    ) -> Result<Summaries, Stop> {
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
                return Err(Stop::Refused((ErrorCode::MessageTooLarge, why.into(), Detail::None)));
            }
            rest = behind;
        }
    }
}
