//! Copies appends into aligned buffers for `O_DIRECT`, and decides which blocks to write. The
//! newest bytes stay cached here for readers, because they are not in the page cache.
//!
//! ```text
//! file    |....whole blocks, written....|..whole blocks, unwritten..|tail|
//! memory   `cached`, for readers           `full` and `window`          copied for its write
//! ```
//!
//! No block is in two concurrent writes, because the device may reorder them. Whole blocks are
//! written at once, in several concurrent writes. The partial tail block is written as a
//! zero-padded copy, unless more appends are expected to fill it soon. Nothing that starts in that
//! block is written until this write completes. The block is rewritten when it is full.
//!
//! A torn rewrite loses no acked record: each sector holds either the old or the new bytes, and the
//! two are identical wherever the old ones held records.

use std::collections::VecDeque;

use crate::io::buffers::{BufList, CLASS_BYTES, DIRECT_BLOCK, Pool, SharedSlice, Slice, Window};

const BLOCK: u64 = DIRECT_BLOCK as u64;
/// The size of a log's first window. Each full window doubles it, up to the maximum.
const WINDOW_BYTES_MIN: usize = CLASS_BYTES[1];
const WINDOW_BYTES_MAX: usize = CLASS_BYTES[3];
/// While more appends are expected, this many bytes justify a write. Fewer wait for the writes in
/// flight, and are then written together with the tail block.
const COALESCE_BYTES: u64 = 32 << 10;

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
    /// The number of writes in flight.
    pub in_flight: usize,
    /// More appends are expected soon.
    pub expects_more: bool,
    /// The write must not go past this position.
    pub stop: u64,
    /// All pending bytes must go into one write.
    pub whole: bool,
}

/// The unwritten bytes of one segment.
#[derive(Debug)]
struct Run {
    segment: u32,
    /// Consecutive whole blocks that end at `pos`.
    full: VecDeque<SharedSlice>,
    full_bytes: u64,
    window: Window,
    /// The block-aligned file position of `window`.
    pos: u64,
    /// The position up to which writes were submitted.
    sent: u64,
    is_tail_in_flight: bool,
    /// The number of bytes at the start of the first block that must be read from the file.
    gap: usize,
    /// The first block, if it is full except for the gap.
    first: Option<Slice>,
}

impl Run {
    fn end(&self) -> u64 {
        self.pos + self.window.len() as u64
    }

    fn is_written(&self) -> bool {
        self.sent == self.end() && !self.is_tail_in_flight
    }
}

#[derive(Debug)]
struct CachedBlocks {
    segment: u32,
    pos: u64,
    bytes: SharedSlice,
}

#[derive(Debug, Default)]
pub(in crate::log) struct Blocks {
    /// One run per segment, oldest first. The last one takes appends.
    runs: VecDeque<Run>,
    cached: VecDeque<CachedBlocks>,
    cached_bytes: usize,
    cached_bytes_max: usize,
    window_bytes: usize,
}

impl Blocks {
    /// Caches at most `cached_bytes_max` bytes for readers.
    pub fn new(cached_bytes_max: usize) -> Blocks {
        Blocks { cached_bytes_max, window_bytes: WINDOW_BYTES_MIN, ..Blocks::default() }
    }

    /// Copies in an append, which starts at `pos`, the current end of its segment.
    pub fn stage(&mut self, pool: &Pool, segment: u32, pos: u64, bytes: &[u8]) {
        if self.runs.back().is_none_or(|run| run.segment != segment) {
            self.begin_run(pool, segment, pos, bytes.len());
        }
        let mut rest = bytes;
        loop {
            let run = self.runs.back_mut().expect("begun above");
            assert!(run.segment == segment, "segments end one after the other");
            let (now, later) = rest.split_at(rest.len().min(run.window.spare_len()));
            run.window.extend_from_slice(now);
            if later.is_empty() {
                return;
            }
            rest = later;
            self.window_bytes = (2 * self.window_bytes).min(WINDOW_BYTES_MAX);
            let next = self.window(pool, DIRECT_BLOCK + rest.len());
            self.rotate_window(next);
        }
    }

    fn begin_run(&mut self, pool: &Pool, segment: u32, pos: u64, len: usize) {
        let gap = (pos % BLOCK) as usize;
        let mut window = match gap {
            0 => self.window(pool, len),
            // One block only: later bytes must not share a buffer that the read still changes.
            _ => pool.window_past_bound(DIRECT_BLOCK),
        };
        window.grow(gap);
        self.runs.push_back(Run {
            segment,
            full: VecDeque::new(),
            full_bytes: 0,
            window,
            pos: pos - gap as u64,
            sent: pos,
            is_tail_in_flight: false,
            gap,
            first: None,
        });
    }

    fn window(&self, pool: &Pool, wanted: usize) -> Window {
        // Use small windows under memory pressure, so that many logs don't exhaust the pool.
        let is_tight = pool.in_use() > pool.bytes_max() / 4;
        let bytes = if is_tight { WINDOW_BYTES_MIN } else { self.window_bytes };
        pool.window_past_bound(wanted.clamp(bytes, WINDOW_BYTES_MAX))
    }

    /// Queues the whole blocks of a full window for writing, and moves its tail to `next`.
    fn rotate_window(&mut self, mut next: Window) {
        let run = self.runs.back_mut().expect("the caller has one");
        let whole = run.window.len() / DIRECT_BLOCK * DIRECT_BLOCK;
        let piece = run.window.take(whole);
        next.extend_from_slice(run.window.bytes());
        run.window = next;
        if whole == 0 {
            return;
        }
        run.full_bytes += whole as u64;
        let (segment, pos) = (run.segment, run.pos);
        run.pos += whole as u64;
        if run.gap > 0 && run.first.is_none() {
            assert_eq!(whole, DIRECT_BLOCK, "a run with a gap begins with one block");
            run.first = Some(piece);
            return;
        }
        let piece = SharedSlice::from(piece);
        run.full.push_back(piece.clone());
        self.cache(segment, pos, piece);
    }

    fn cache(&mut self, segment: u32, pos: u64, bytes: SharedSlice) {
        self.cached_bytes += bytes.len();
        self.cached.push_back(CachedBlocks { segment, pos, bytes });
        while self.cached_bytes > self.cached_bytes_max {
            let Some(oldest) = self.cached.pop_front() else { return };
            self.cached_bytes -= oldest.bytes.len();
        }
    }

    fn unsent(&self) -> Option<usize> {
        self.runs.iter().position(|run| run.sent < run.end())
    }

    pub fn has_unsent(&self) -> bool {
        self.unsent().is_some()
    }

    /// The segment to write next, and the position of a block that must be read first, if any.
    pub fn next_segment(&self) -> Option<(u32, Option<u64>)> {
        let run = &self.runs[self.unsent()?];
        Some((run.segment, (run.gap > 0).then(|| run.pos - run.full_bytes)))
    }

    /// Fills the gap from the block that was read. Returns false if the file was too short.
    pub fn fill_gap(&mut self, segment: u32, bytes: &[u8]) -> bool {
        let Some(run) = self.runs.iter_mut().find(|run| run.segment == segment && run.gap > 0)
        else {
            return true;
        };
        let Some(found) = bytes.get(..run.gap) else { return false };
        match run.first.take() {
            Some(mut first) => {
                first[..found.len()].copy_from_slice(found);
                run.full.push_front(first.into());
            }
            None => run.window.bytes_mut()[..found.len()].copy_from_slice(found),
        }
        run.gap = 0;
        true
    }

    /// Returns the next write, if one is due. It reuses one of `empty_groups` if possible.
    pub fn next(
        &mut self,
        pool: &Pool,
        limits: &WriteLimits,
        empty_groups: &mut Vec<BufList>,
    ) -> Option<BlockWrite> {
        let at = self.unsent()?;
        let is_last = at + 1 == self.runs.len();
        let run = &mut self.runs[at];
        let from = run.pos - run.full_bytes;
        if run.is_tail_in_flight || run.gap > 0 || limits.stop < run.end().next_multiple_of(BLOCK) {
            return None;
        }
        // A rolled segment gets no more appends, so its tail need not wait for any.
        let (may_wait, few) = (limits.expects_more && is_last, run.end() - from < COALESCE_BYTES);
        if may_wait && few && limits.in_flight > 0 && !limits.whole {
            return None;
        }
        let with_tail = limits.whole || !may_wait || few;
        let (segment, bufs) = (run.segment, empty_groups.pop().unwrap_or_default());
        let mut write = BlockWrite { segment, pos: from, bufs, reach: from, has_tail: false };
        while let Some(piece) = run.full.pop_front() {
            run.full_bytes -= piece.len() as u64;
            write.reach += piece.len() as u64;
            write.bufs.push(piece);
            if !limits.whole {
                run.sent = run.sent.max(write.reach);
                return Some(write);
            }
        }
        let (whole, tail) = (run.window.len() / DIRECT_BLOCK * DIRECT_BLOCK, run.window.len());
        let tail = tail % DIRECT_BLOCK;
        if whole > 0 {
            let (piece, pos) = (SharedSlice::from(run.window.take(whole)), run.pos);
            run.pos += whole as u64;
            run.sent = run.sent.max(run.pos);
            write.reach = run.pos;
            write.bufs.push(piece.clone());
            self.cache(segment, pos, piece);
        }
        if tail > 0 && with_tail {
            self.send_tail(pool, at, &mut write);
        }
        if write.bufs.is_empty() {
            empty_groups.push(write.bufs);
            return None;
        }
        Some(write)
    }

    /// Adds a zero-padded copy of the tail block to the write. The original keeps filling.
    fn send_tail(&mut self, pool: &Pool, at: usize, write: &mut BlockWrite) {
        let run = &mut self.runs[at];
        let len = run.window.len();
        let mut block = pool.window_past_bound(DIRECT_BLOCK);
        block.extend_from_slice(run.window.bytes());
        block.spare_mut()[..DIRECT_BLOCK - len].fill(0);
        block.grow(DIRECT_BLOCK - len);
        write.bufs.push(block.take(DIRECT_BLOCK));
        write.reach = run.end();
        write.has_tail = true;
        run.sent = write.reach;
        run.is_tail_in_flight = true;
    }

    /// Notes that the write of a segment's tail block has completed.
    pub fn on_tail_written(&mut self, segment: u32) {
        if let Some(run) = self.runs.iter_mut().find(|run| run.segment == segment) {
            run.is_tail_in_flight = false;
        }
        // The run of a rolled segment is dropped once it is fully written.
        while self.runs.len() > 1 && self.runs[0].is_written() {
            self.runs.pop_front();
        }
    }

    /// The bytes of a range, if all of them are cached.
    pub fn read(&self, pool: &Pool, segment: u32, pos: u64, len: u64) -> Option<Vec<SharedSlice>> {
        let (mut at, end) = (pos, pos + len);
        let place =
            |cached: &CachedBlocks| (cached.segment, cached.pos + cached.bytes.len() as u64);
        let first = self.cached.partition_point(|cached| place(cached) <= (segment, pos));
        let mut found = Vec::new();
        for cached in self.cached.range(first..).take_while(|cached| cached.segment == segment) {
            if at >= end {
                break;
            }
            let skip = usize::try_from(at.checked_sub(cached.pos)?).ok()?;
            let take = (cached.bytes.len() - skip).min((end - at) as usize);
            found.push(cached.bytes.part(skip, take));
            at += take as u64;
        }
        if at < end {
            let run = self.runs.iter().find(|run| run.segment == segment && run.gap == 0)?;
            let skip = usize::try_from(at.checked_sub(run.pos)?).ok()?;
            let bytes = run.window.bytes().get(skip..skip + (end - at) as usize)?;
            found.push(pool.copied_past_bound(bytes).into());
        }
        Some(found)
    }

    /// Frees the buffers whose bytes can be read from the file again.
    pub fn shrink(&mut self) {
        self.cached.clear();
        self.cached_bytes = 0;
        if self.runs.iter().all(Run::is_written) {
            self.clear();
        }
    }

    /// Drops everything, including unwritten bytes.
    pub fn clear(&mut self) {
        self.runs.clear();
        self.cached.clear();
        self.cached_bytes = 0;
        self.window_bytes = WINDOW_BYTES_MIN;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sim::Prng;

    /// Completes a write at once.
    fn complete(blocks: &mut Blocks, file: &mut Vec<u8>, write: &BlockWrite) {
        let (pos, len) = (write.pos as usize, write.bufs.len());
        assert!(pos % DIRECT_BLOCK == 0 && len > 0 && len % DIRECT_BLOCK == 0, "{write:?}");
        file.resize(file.len().max(pos + len), 0);
        let bytes: Vec<u8> = write.bufs.remaining().flatten().copied().collect();
        file[pos..pos + len].copy_from_slice(&bytes);
        if write.has_tail {
            blocks.on_tail_written(write.segment);
        }
    }

    /// For any lengths and any start position, the file gets whole blocks and readers find them.
    #[test]
    fn bytes_leave_in_whole_blocks_and_stay_readable() {
        for seed in 0..200 {
            let (mut rng, pool) = (Prng::new(seed), Pool::new(64 << 20));
            let mut blocks = Blocks::new(1 << 20);
            let begun = [0, 1, 4095, 4096, 5000][rng.below(5) as usize];
            let mut file = vec![b'o'; begun];
            let mut log = file.clone();
            for _ in 0..40 {
                let len = [1, 100, 3096, 4096, 70_000][rng.below(5) as usize];
                let bytes: Vec<u8> = (0..len).map(|_| 1 + rng.below(255) as u8).collect();
                blocks.stage(&pool, 7, log.len() as u64, &bytes);
                log.extend_from_slice(&bytes);
                if let Some((_, Some(pos))) = blocks.next_segment() {
                    assert!(blocks.fill_gap(7, &file[pos as usize..]), "seed {seed}");
                }
                let (in_flight, expects_more) = (rng.below(4) as usize, rng.below(2) == 0);
                let whole = rng.below(4) == 0;
                let limits = WriteLimits { in_flight, expects_more, stop: u64::MAX, whole };
                while let Some(write) = blocks.next(&pool, &limits, &mut Vec::new()) {
                    complete(&mut blocks, &mut file, &write);
                }
                let from = log.len() - bytes.len();
                // The first block is not cached if its start was read from the file.
                let held = blocks.read(&pool, 7, from as u64, bytes.len() as u64);
                assert!(held.is_some() || from < begun + DIRECT_BLOCK, "seed {seed}");
                if let Some(held) = held {
                    assert!(held.iter().flat_map(|held| held.iter()).eq(&bytes), "seed {seed}");
                }
            }
            let rest =
                WriteLimits { in_flight: 0, expects_more: true, stop: u64::MAX, whole: false };
            while let Some(write) = blocks.next(&pool, &rest, &mut Vec::new()) {
                complete(&mut blocks, &mut file, &write);
            }
            assert!(file[..log.len()] == log, "seed {seed}");
        }
    }
}
