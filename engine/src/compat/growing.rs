//! Benchmarks whether zero-fill preallocation pays off, with buffered or direct appends.
//!
//! An fdatasync of preallocated blocks is faster, because it changes no metadata. But writing zeros
//! costs as much as writing records, so they pay off only for small flushes, and on some disks
//! never.

use std::fmt;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::fs::{FallocateFlags, fallocate};
use serde::{Deserialize, Serialize};

use crate::io::buffers::DIRECT_BLOCK;
use crate::io::op::Errno;
use crate::io::probe::dir::trial_file;
use crate::io::probe::sample::{ProbeSample, median};

const APPEND_BYTES: usize = 16 << 10;
const ZEROS_BYTES: usize = 1 << 20;
/// Queue depth of direct appends.
const QUEUE_DEPTH: usize = 8;
/// Maximum number of rounds. Each measures all three costs.
const ROUNDS: u64 = 8;
/// No new round begins after this time.
const TIME_MAX: Duration = Duration::from_micros(30_000);
/// Minimum plausible time for 1 MiB: 50 GB/s.
const ZEROS_US_MIN: u64 = 20;

/// Latencies until the data is durable, in microseconds.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrowthCosts {
    /// True if the appends used O_DIRECT.
    pub direct: bool,
    /// A 16 KiB append at end of file. With O_DIRECT: into fallocated blocks, and one eighth of the
    /// time for eight concurrent appends.
    pub grows_us: u64,
    /// The same append into zero-filled blocks.
    pub ready_us: u64,
    /// Writing 1 MiB of zeros, less the time of an append.
    pub zeros_us: u64,
}

impl GrowthCosts {
    /// The break-even flush size in bytes: zero-fill pays off below it.
    pub fn worth_below(&self) -> u64 {
        let spared = self.grows_us.saturating_sub(self.ready_us);
        spared.saturating_mul(ZEROS_BYTES as u64) / self.zeros_us.max(1)
    }
}

impl fmt::Display for GrowthCosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let GrowthCosts { grows_us, ready_us, zeros_us, .. } = self;
        let below = self.worth_below() >> 10;
        write!(f, "a durable append takes {grows_us} us, and {ready_us} us into zeros; ")?;
        write!(f, "a MiB of zeros takes {zeros_us} us, so they pay for flushes below {below} KiB")
    }
}

impl ProbeSample for GrowthCosts {
    fn figures(&self) -> Vec<u64> {
        vec![self.grows_us, self.ready_us, self.zeros_us]
    }

    fn with(&self, figures: &[u64]) -> GrowthCosts {
        let [grows_us, ready_us, zeros_us]: [u64; 3] =
            figures.try_into().expect("as many as it gave");
        GrowthCosts { grows_us, ready_us, zeros_us, ..*self }
    }

    fn is_possible(&self) -> bool {
        self.grows_us > 0 && self.ready_us > 0 && self.zeros_us >= ZEROS_US_MIN
    }
}

/// Measures all three costs, in a few tens of milliseconds. `direct` selects O_DIRECT.
pub fn measure(dir: &Path, direct: bool) -> Result<GrowthCosts, Errno> {
    let flags = if direct { libc::O_DIRECT } else { 0 };
    let (growing, ready) = (trial_file(dir, flags)?, trial_file(dir, flags)?);
    let memory = vec![0; ZEROS_BYTES + DIRECT_BLOCK];
    let bytes = &memory[memory.as_ptr().align_offset(DIRECT_BLOCK)..];
    // Direct appends run concurrently and share metadata updates.
    let together = if direct { QUEUE_DEPTH } else { 1 };
    let round_bytes = (together * APPEND_BYTES) as u64;
    let timed = |file: &File, pos: u64, len: usize, times: usize| -> Result<u64, Errno> {
        let one = |at: usize| {
            let pos = pos + (at * len) as u64;
            file.write_all_at(&bytes[..len], pos).and_then(|()| file.sync_data())
        };
        let began = Instant::now();
        let written = std::thread::scope(|scope| {
            let others: Vec<_> = (1..times).map(|at| scope.spawn(move || one(at))).collect();
            let first = one(0);
            others.into_iter().fold(first, |all, other| all.and(other.join().expect("no panics")))
        });
        written.map_err(|error| error.raw_os_error().map_or(Errno::EIO, Errno))?;
        Ok(began.elapsed().as_micros() as u64 / times as u64)
    };
    timed(&ready, 0, ZEROS_BYTES, 1)?;
    let (mut grows, mut within, mut zeros) = (Vec::new(), Vec::new(), Vec::new());
    let (mut end, began) = (0, Instant::now());
    if direct {
        // Without fallocate support, direct appends extend the file, as in the server.
        let len = ROUNDS * (round_bytes + ZEROS_BYTES as u64);
        let _ = fallocate(&growing, FallocateFlags::empty(), 0, len);
        timed(&growing, 0, DIRECT_BLOCK, 1)?;
        end = DIRECT_BLOCK as u64;
    }
    // The three alternate, so that other load affects all of them.
    for round in 0..ROUNDS {
        let again = round * round_bytes % ZEROS_BYTES as u64;
        grows.push(timed(&growing, end, APPEND_BYTES, together)?);
        within.push(timed(&ready, again, APPEND_BYTES, together)?);
        end += round_bytes;
        zeros.push(timed(&growing, end, ZEROS_BYTES, 1)?);
        end += ZEROS_BYTES as u64;
        if began.elapsed() >= TIME_MAX {
            break;
        }
    }
    let grows_us = median(&mut grows);
    let zeros_us = median(&mut zeros).saturating_sub(grows_us).max(1);
    Ok(GrowthCosts { direct, grows_us, ready_us: median(&mut within), zeros_us })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::needs;

    #[test]
    fn zeros_pay_where_they_spare_more_than_they_take() {
        let costs = |grows_us, ready_us, zeros_us| {
            let direct = false;
            GrowthCosts { direct, grows_us, ready_us, zeros_us }
        };
        assert_eq!(costs(300, 100, 4000).worth_below(), 200 * (1 << 20) / 4000);
        assert_eq!(costs(100, 110, 4000).worth_below(), 0, "never");
        assert_eq!(costs(u64::MAX, 0, 0).worth_below(), u64::MAX, "any file can say that");
    }

    #[test]
    fn all_three_take_time_and_nothing_is_left() {
        let dir = tempfile::tempdir().unwrap();
        for direct in [false, true] {
            if !direct || needs::has_direct_io(dir.path()) {
                let costs = measure(dir.path(), direct).unwrap();
                assert!(costs.zeros_us > 0, "{costs}");
            }
        }
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
