//! Cuts appends into block-aligned writes for `O_DIRECT`. Each write is copied into aligned buffers
//! when it is submitted, and these stay in the block cache for readers.
//!
//! ```text
//! file    |....whole blocks, submitted....|head|..........appends..........|
//!                                         `pos`
//! ```
//!
//! No block is in two concurrent writes, because the device may reorder them. Whole blocks are
//! written at once, in several concurrent writes. The partial tail block is padded with zeros,
//! unless more appends are expected to fill it soon. The next write repeats that block, so it waits
//! until this one has completed.
//!
//! A torn rewrite loses no acked record: each sector holds either the old or the new bytes, and the
//! two are identical wherever the old ones held records.

use std::collections::VecDeque;

use crate::io::buffers::{BufList, DIRECT_BLOCK, Pool, SharedSlice, WriteTarget};

const BLOCK: u64 = DIRECT_BLOCK as u64;
/// While more appends are expected, this many bytes justify a write. Fewer wait for the writes in
/// flight, and are then written together with the tail block.
const COALESCE_BYTES: u64 = 32 << 10;
/// While the device has work, a write gathers up to this many bytes, and none has more than four
/// times as many. Each write costs the file system an extent conversion.
const GATHERED_BYTES: u64 = 1 << 20;

/// A write that is ready to be submitted.
#[derive(Debug)]
pub(in crate::log) struct BlockWrite {
    pub segment: u32,
    pub pos: u64,
    pub bufs: BufList,
    /// The position at which the log's bytes end and the padding starts.
    pub reach: u64,
    /// The write includes the partial tail block.
    pub has_tail: bool,
}

/// The constraints on the next write.
#[derive(Copy, Clone, Debug)]
pub(in crate::log) struct WriteLimits {
    /// The size of the writes in flight.
    pub in_flight_bytes: u64,
    /// More appends are expected soon.
    pub expects_more: bool,
    /// The partial tail block is not written, however long it waits.
    pub spares_tail: bool,
    /// The write must not go past this position.
    pub stop: u64,
    /// All pending bytes must go into one write.
    pub whole: bool,
}

/// The unwritten bytes of one segment.
#[derive(Debug)]
struct Run {
    segment: u32,
    /// The block-aligned position of the next write.
    pos: u64,
    /// The bytes of that block that the file has already.
    head: Vec<u8>,
    /// The length of `head`, while it has to be read from the file.
    gap: usize,
    /// The bytes that follow, which no write has yet.
    appends: VecDeque<SharedSlice>,
    end: u64,
    is_tail_in_flight: bool,
}

impl Run {
    fn is_written(&self) -> bool {
        self.appends.is_empty() && !self.is_tail_in_flight
    }

    /// Moves the next bytes to `into`, which they must fill.
    fn take(&mut self, into: &mut [u8]) {
        let (head, mut rest) = into.split_at_mut(self.head.len());
        head.copy_from_slice(&self.head);
        self.head.clear();
        while !rest.is_empty() {
            let append = self.appends.pop_front().expect("the run has the bytes up to its end");
            let (now, later) = rest.split_at_mut(append.len().min(rest.len()));
            now.copy_from_slice(&append[..now.len()]);
            if now.len() < append.len() {
                self.appends.push_front(append.part(now.len(), append.len() - now.len()));
            }
            rest = later;
        }
    }
}

#[derive(Debug, Default)]
pub(in crate::log) struct Blocks {
    /// One run per segment, oldest first. The last one takes appends.
    runs: VecDeque<Run>,
}

impl Blocks {
    /// Queues an append, which starts at `pos`, the current end of its segment.
    pub fn stage(&mut self, segment: u32, pos: u64, bytes: SharedSlice) {
        if self.runs.back().is_none_or(|run| run.segment != segment) {
            self.runs.push_back(Run {
                segment,
                pos: pos / BLOCK * BLOCK,
                head: Vec::new(),
                gap: (pos % BLOCK) as usize,
                appends: VecDeque::new(),
                end: pos,
                is_tail_in_flight: false,
            });
            self.drop_written_runs();
        }
        let run = self.runs.back_mut().expect("begun above");
        assert_eq!(run.end, pos, "a segment's appends are contiguous");
        run.end += bytes.len() as u64;
        run.appends.push_back(bytes);
    }

    fn unsent(&self) -> Option<usize> {
        self.runs.iter().position(|run| !run.appends.is_empty())
    }

    pub fn has_unsent(&self) -> bool {
        self.unsent().is_some()
    }

    /// The segment to write next, and the position of a block that must be read first, if any.
    pub fn next_segment(&self) -> Option<(u32, Option<u64>)> {
        let run = &self.runs[self.unsent()?];
        Some((run.segment, (run.gap > 0).then_some(run.pos)))
    }

    /// Fills the gap from the block that was read. Returns false if the file was too short.
    pub fn fill_gap(&mut self, segment: u32, bytes: &[u8]) -> bool {
        let Some(run) = self.runs.iter_mut().find(|run| run.segment == segment && run.gap > 0)
        else {
            return true;
        };
        let Some(found) = bytes.get(..run.gap) else { return false };
        (run.head, run.gap) = (found.to_vec(), 0);
        true
    }

    /// Returns the next write to [`Blocks::next_segment`], if one is due, and adds its bytes to the
    /// cache of that `file`. It reuses one of `empty_groups` if possible.
    pub fn next(
        &mut self,
        pool: &Pool,
        file: WriteTarget,
        limits: &WriteLimits,
        empty_groups: &mut Vec<BufList>,
    ) -> Option<BlockWrite> {
        let at = self.unsent()?;
        // A rolled segment gets no more appends, so its tail need not wait for any.
        let is_active = at + 1 == self.runs.len();
        let may_wait = limits.expects_more && !limits.whole && is_active;
        let run = &mut self.runs[at];
        if run.is_tail_in_flight || run.gap > 0 {
            return None;
        }
        let len = run.end - run.pos;
        let wanted = (limits.in_flight_bytes / 2).clamp(COALESCE_BYTES, GATHERED_BYTES);
        let reach = match len {
            _ if limits.whole => run.end,
            _ if len > 4 * GATHERED_BYTES => run.pos + 4 * GATHERED_BYTES,
            _ if limits.spares_tail && is_active && len < BLOCK => return None,
            _ if limits.spares_tail && is_active => run.end / BLOCK * BLOCK,
            _ if !may_wait => run.end,
            _ if len >= wanted => run.end / BLOCK * BLOCK,
            _ if limits.in_flight_bytes > 0 => return None,
            _ => run.end,
        };
        if limits.stop < reach.next_multiple_of(BLOCK) {
            return None;
        }
        let (pos, tail) = (run.pos, (reach % BLOCK) as usize);
        let mut bufs = empty_groups.pop().unwrap_or_default();
        while let from = pos + bufs.len() as u64
            && from < reach
        {
            let mut blocks = pool.write_blocks(file, (reach - from) as usize);
            let len = blocks.len().min((reach - from) as usize);
            let (records, padding) = blocks.split_at_mut(len);
            run.take(records);
            padding.fill(0);
            if !padding.is_empty() {
                run.head.reserve_exact(DIRECT_BLOCK);
                run.head.extend_from_slice(&records[len - tail..]);
            }
            let blocks = SharedSlice::from(blocks);
            pool.cache().add_written(file, from, &blocks, len);
            bufs.push(blocks);
        }
        (run.pos, run.is_tail_in_flight) = (reach - tail as u64, tail > 0);
        Some(BlockWrite { segment: run.segment, pos, bufs, reach, has_tail: tail > 0 })
    }

    /// Notes that the write of a segment's tail block has completed.
    pub fn on_tail_written(&mut self, segment: u32) {
        if let Some(run) = self.runs.iter_mut().find(|run| run.segment == segment) {
            run.is_tail_in_flight = false;
        }
        self.drop_written_runs();
    }

    fn drop_written_runs(&mut self) {
        while self.runs.len() > 1 && self.runs[0].is_written() {
            self.runs.pop_front();
        }
    }

    /// Frees the tail block if it is written. The next append reads it from the file again.
    pub fn shrink(&mut self) {
        if self.runs.iter().all(Run::is_written) {
            self.clear();
        }
    }

    /// Drops everything, including unwritten bytes.
    pub fn clear(&mut self) {
        self.runs.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::FileId;
    use crate::io::buffers::BlockCacheKey;
    use crate::io::sim::Prng;

    /// Completes a write at once.
    fn complete(blocks: &mut Blocks, file: &mut Vec<u8>, write: &BlockWrite) {
        let (pos, len) = (write.pos as usize, write.bufs.len());
        assert!(pos % DIRECT_BLOCK == 0 && len > 0 && len % DIRECT_BLOCK == 0, "{write:?}");
        file.resize(file.len().max(pos + len), 0);
        let bytes: Vec<u8> = write.bufs.remaining().flatten().copied().collect();
        assert!(bytes[(write.reach - write.pos) as usize..].iter().all(|byte| *byte == 0));
        file[pos..pos + len].copy_from_slice(&bytes);
        if write.has_tail {
            blocks.on_tail_written(write.segment);
        }
    }

    /// For any lengths and any start position, the file gets whole blocks and readers find them.
    #[test]
    fn bytes_leave_in_whole_blocks_and_stay_readable() {
        let pool = Pool::new(4 << 20);
        for seed in 0..200 {
            let (mut rng, mut blocks) = (Prng::new(seed), Blocks::default());
            let key = BlockCacheKey::new(FileId { slot: 0, generation: 0 });
            let target = WriteTarget { file: key, has_readers: true };
            let begun = [0, 1, 4095, 4096, 5000][rng.below(5) as usize];
            let mut file = vec![b'o'; begun];
            let mut log = file.clone();
            for last in (0..40).map(|at| at == 39) {
                let len = [1, 100, 3096, 4096, 70_000][rng.below(5) as usize];
                let bytes: Vec<u8> = (0..len).map(|_| 1 + rng.below(255) as u8).collect();
                blocks.stage(7, log.len() as u64, pool.copied_past_bound(&bytes).into());
                log.extend_from_slice(&bytes);
                if let Some((_, Some(pos))) = blocks.next_segment() {
                    assert!(blocks.fill_gap(7, &file[pos as usize..]), "seed {seed}");
                }
                let limits = WriteLimits {
                    in_flight_bytes: if last { 0 } else { rng.below(4) << 16 },
                    expects_more: rng.below(2) == 0,
                    spares_tail: !last && rng.below(4) == 0,
                    stop: u64::MAX,
                    whole: rng.below(4) == 0,
                };
                while let Some(write) = blocks.next(&pool, target, &limits, &mut Vec::new()) {
                    complete(&mut blocks, &mut file, &write);
                    let from = write.pos.saturating_sub(100).max(begun as u64);
                    let held = pool.cache().read(key, from..write.reach).expect("it is recent");
                    let written = &log[from as usize..write.reach as usize];
                    assert!(held.iter().flat_map(|held| held.iter()).eq(written), "seed {seed}");
                }
            }
            assert!(file[..log.len()] == log, "seed {seed}");
        }
    }
}
