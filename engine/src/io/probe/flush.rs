//! Benchmarks RWF_DSYNC writes against group commit, with O_DIRECT overwrites on the given engine.
//!
//! Either can win by more than a factor of two: a device with power-loss protection completes an
//! RWF_DSYNC write at once, while others gain from sharing one cache flush.

use std::fmt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::dir::trial_path;
use super::sample::{ProbeSample, median};
use crate::io::Io;
use crate::io::buffers::Pool;
use crate::io::engine::EngineKind;
use crate::io::op::{Errno, Op, OpenHow, Tag, Wait, WriteHow};
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::io::uring::{UringIo, UringOptions};
use crate::io::{Outcome, blocking::BlockingFs};
use crate::types::Micros;

const BLOCK_BYTES: usize = 16 << 10;
/// Queue depth.
const QUEUE_DEPTH: u64 = 8;
/// Maximum rounds per method.
const ROUNDS: u64 = 8;
/// No new round begins after this time.
const TIME_MAX: Micros = Micros(40_000);

/// Microseconds until eight concurrent 16 KiB writes are durable: with RWF_DSYNC each, and with one
/// fdatasync.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FlushCosts {
    pub dsync_us: u64,
    pub fdatasync_us: u64,
}

impl fmt::Display for FlushCosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FlushCosts { dsync_us, fdatasync_us } = self;
        write!(f, "{QUEUE_DEPTH} writes are durable after {dsync_us} us with RWF_DSYNC, ")?;
        write!(f, "and after {fdatasync_us} us with one fdatasync")
    }
}

impl ProbeSample for FlushCosts {
    fn figures(&self) -> Vec<u64> {
        vec![self.dsync_us, self.fdatasync_us]
    }

    fn with(&self, figures: &[u64]) -> FlushCosts {
        let [dsync_us, fdatasync_us]: [u64; 2] = figures.try_into().expect("as many as it gave");
        FlushCosts { dsync_us, fdatasync_us }
    }

    fn is_possible(&self) -> bool {
        self.dsync_us > 0 && self.fdatasync_us > 0
    }
}

/// Measures both methods, in a few tens of milliseconds.
pub fn measure(engine: EngineKind, dir: &Path) -> Result<FlushCosts, Errno> {
    measure_at(engine, dir, QUEUE_DEPTH)
}

/// Like [`measure`] with one write at a time, as the journal commits.
pub fn measure_commits(engine: EngineKind, dir: &Path) -> Result<FlushCosts, Errno> {
    measure_at(engine, dir, 1)
}

fn measure_at(engine: EngineKind, dir: &Path, depth: u64) -> Result<FlushCosts, Errno> {
    match engine {
        EngineKind::Syscall => {
            try_with(&mut SyscallIo::new(SyscallOptions::default())?, dir, depth)
        }
        EngineKind::Auto | EngineKind::Uring => {
            let options = UringOptions { entries: 64, fixed_files_max: 0, ..Default::default() };
            let io = UringIo::new(options).map_err(|_| Errno(libc::ENOSYS));
            try_with(&mut io?, dir, depth)
        }
    }
}

fn try_with<I: Io>(io: &mut I, dir: &Path, depth: u64) -> Result<FlushCosts, Errno> {
    let (path, pool) = (trial_path(dir), Pool::new(1 << 20));
    let how = OpenHow { write: true, create: true, exclusive: true, truncate: false, direct: true };
    let mut b = BlockingFs::new(io, pool.clone());
    let opened = b.open(&path, how);
    // open(2) creates the file even if it then rejects O_DIRECT, so always unlink.
    b.unlink(&path)?;
    let file = opened?;
    let mut round = |how| -> Result<u64, Errno> {
        let began = io.now();
        for at in 0..depth {
            let bufs = pool.zeros_of(BLOCK_BYTES as u64);
            let op = Op::Write { file, pos: at * BLOCK_BYTES as u64, bufs, how };
            io.submit(op, Tag(at)).map_err(|_| Errno::EAGAIN)?;
        }
        wait_for(io, depth as usize)?;
        if how == WriteHow::Plain {
            io.submit(Op::Fdatasync { file }, Tag(0)).map_err(|_| Errno::EAGAIN)?;
            wait_for(io, 1)?;
        }
        Ok(io.now().since(began).0)
    };
    round(WriteHow::Plain)?; // not measured, because it makes the file longer
    // The methods alternate, so that other load affects both.
    let (mut dsync, mut shared, mut took) = (Vec::new(), Vec::new(), 0);
    while (dsync.len() as u64) < ROUNDS && took < TIME_MAX.0 {
        dsync.push(round(WriteHow::Durable)?);
        shared.push(round(WriteHow::Plain)?);
        took += dsync.last().unwrap_or(&0) + shared.last().unwrap_or(&0);
    }
    BlockingFs::new(io, pool).close(file)?;
    Ok(FlushCosts { dsync_us: median(&mut dsync), fdatasync_us: median(&mut shared) })
}

fn wait_for<I: Io>(io: &mut I, count: usize) -> Result<(), Errno> {
    let mut done = Vec::new();
    while done.len() < count {
        io.reap(Wait::Forever, &mut done)?;
    }
    done.into_iter().try_for_each(|one| match (one.op, one.result?) {
        (Op::Write { bufs, .. }, Outcome::Bytes(n)) if (n as usize) < bufs.len() => Err(Errno::EIO),
        _ => Ok(()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::needs;

    #[test]
    fn both_methods_are_timed_and_no_file_stays() {
        let dir = tempfile::tempdir().unwrap();
        if !needs::has_direct_io(dir.path()) {
            return;
        }
        for engine in [EngineKind::Syscall, EngineKind::Uring] {
            if engine == EngineKind::Syscall || needs::has_io_uring() {
                let costs = measure(engine, dir.path()).unwrap();
                assert!(costs.dsync_us > 0 && costs.fdatasync_us > 0, "{costs}");
            }
        }
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
