//! Benchmarks RWF_DSYNC against a write and an fdatasync, with O_DIRECT overwrites on the given
//! engine. It has one write in flight at a time, as the journal has.
//!
//! Either can win by more than a factor of two: a device with power-loss protection completes an
//! RWF_DSYNC write at once, while others are faster with a cache flush.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::dir::trial_path;
use crate::io::Io;
use crate::io::buffers::Pool;
use crate::io::engine::EngineKind;
use crate::io::op::{Errno, Op, OpenHow, Tag, Wait, WriteHow};
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::io::uring::{UringIo, UringOptions};
use crate::io::{Outcome, blocking::BlockingFs};
use crate::types::Micros;

const BLOCK_BYTES: u64 = 16 << 10;
/// Maximum rounds per method.
const ROUNDS: u64 = 8;
/// No new round begins after this time.
const TIME_MAX: Micros = Micros(40_000);

/// Microseconds until a write of 16 KiB is durable: with RWF_DSYNC, and with an fdatasync after it.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FlushCosts {
    pub dsync_us: u64,
    pub fdatasync_us: u64,
}

/// Measures both methods, in a few tens of milliseconds.
pub fn measure(engine: EngineKind, dir: &Path) -> Result<FlushCosts, Errno> {
    match engine {
        EngineKind::Syscall => try_with(&mut SyscallIo::new(SyscallOptions::default())?, dir),
        EngineKind::Auto | EngineKind::Uring => {
            let options = UringOptions { entries: 64, fixed_files_max: 0, ..Default::default() };
            let io = UringIo::new(options).map_err(|_| Errno(libc::ENOSYS));
            try_with(&mut io?, dir)
        }
    }
}

fn try_with<I: Io>(io: &mut I, dir: &Path) -> Result<FlushCosts, Errno> {
    let (path, pool) = (trial_path(dir), Pool::new(1 << 20));
    let how = OpenHow { write: true, create: true, exclusive: true, truncate: false, direct: true };
    let mut fs = BlockingFs::new(io, pool.clone());
    let opened = fs.open(&path, how);
    // open(2) creates the file even if it then rejects O_DIRECT, so always unlink.
    fs.unlink(&path)?;
    let file = opened?;
    let mut round = |how| -> Result<u64, Errno> {
        let began = io.now();
        complete(io, Op::Write { file, pos: 0, bufs: pool.zeros_of(BLOCK_BYTES), how })?;
        if how == WriteHow::Plain {
            complete(io, Op::Fdatasync { file })?;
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

fn median(all: &mut [u64]) -> u64 {
    all.sort_unstable();
    all[all.len() / 2]
}

fn complete<I: Io>(io: &mut I, op: Op) -> Result<(), Errno> {
    io.submit(op, Tag(0)).map_err(|_| Errno::EAGAIN)?;
    let mut done = Vec::new();
    while done.is_empty() {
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
                assert!(costs.dsync_us > 0 && costs.fdatasync_us > 0, "{costs:?}");
            }
        }
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
