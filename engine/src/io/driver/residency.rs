//! Page cache residency checks and cache-only reads. Neither blocks on the disk.

use std::os::fd::RawFd;

use super::files::{FdKind, FileTable};
use crate::io::buffers::Window;
use crate::io::op::{Errno, FileId};
use crate::io::sys;

/// Sampling distance without cachestat(2): the usual read-ahead window.
const SAMPLE_BYTES: u64 = 128 << 10;

pub(crate) struct ResidencyCheck {
    has_cachestat: bool,
}

impl ResidencyCheck {
    pub fn new() -> ResidencyCheck {
        ResidencyCheck { has_cachestat: true }
    }

    /// True if the whole range is cached. cachestat(2) also counts pages under read I/O, so the
    /// last byte is probed too: reads complete roughly in order.
    pub fn is_resident(&mut self, fd: RawFd, pos: u64, len: u64) -> bool {
        if len == 0 {
            return true;
        }
        let last = pos + len - 1;
        if self.has_cachestat {
            match is_cached(fd, pos, len) {
                Ok(false) => return false,
                // A file system without RWF_NOWAIT is taken to be in memory.
                Ok(true) => return probe_byte(fd, last).unwrap_or(true),
                // The kernel lacks cachestat(2) or forbids it.
                Err(_) => self.has_cachestat = false,
            }
        }
        let mut looks = (pos..last).step_by(SAMPLE_BYTES as usize).chain([last]);
        looks.all(|at| probe_byte(fd, at).unwrap_or(false))
    }
}

/// True if every page of the range is cached or being read. Fails without cachestat(2).
pub(crate) fn is_cached(fd: RawFd, pos: u64, len: u64) -> Result<bool, Errno> {
    let page = sys::page_bytes();
    let pages = (pos + len - 1) / page - pos / page + 1;
    sys::cachestat(fd, pos, len).map(|stat| stat.cached >= pages)
}

/// Implements `Io::read_cached` with RWF_NOWAIT.
pub(crate) fn read(files: &FileTable, file: FileId, pos: u64, max: u32, into: &mut Window) -> bool {
    let Ok((fd, FdKind::File)) = files.fd(file).and_then(|fd| Ok((fd, files.kind(file)?))) else {
        return false;
    };
    let wanted = (max as usize).min(into.spare_len());
    let spare = &mut into.spare_mut()[..wanted];
    let has_all =
        sys::read_flagged(fd, spare, pos, libc::RWF_NOWAIT).is_ok_and(|n| n as usize == wanted);
    if has_all {
        into.grow(wanted);
    }
    has_all
}

/// Probes the byte at `pos` with RWF_NOWAIT. `None` if the file system lacks that flag.
fn probe_byte(fd: RawFd, pos: u64) -> Option<bool> {
    match sys::read_flagged(fd, &mut [0], pos, libc::RWF_NOWAIT) {
        Ok(n) => Some(n == 1),
        Err(Errno::EAGAIN) => Some(false),
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::needs;
    use rustix::io::{ReadWriteFlags, preadv2};
    use std::io::IoSliceMut;
    use std::os::fd::AsRawFd;

    /// A probe that misses starts a read, and succeeds if that completes before the call returns.
    /// So the cache is dropped, and the question asked, again and again.
    fn misses(fd: RawFd, mut is_resident: impl FnMut() -> bool) -> bool {
        (0..100).any(|_| {
            sys::drop_cache(fd).unwrap();
            !is_resident()
        })
    }

    #[test]
    fn what_was_dropped_from_the_cache_is_not_there_until_it_is_read() {
        // The crate's directory is on a disk, unlike some directories for temporary files.
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let path = dir.path().join("f");
        std::fs::write(&path, vec![7; 1 << 20]).unwrap();
        let file = std::fs::File::open(&path).unwrap();
        let fd = file.as_raw_fd();
        let would_block = |pos| {
            let read =
                preadv2(&file, &mut [IoSliceMut::new(&mut [0])], pos, ReadWriteFlags::NOWAIT);
            read == Err(rustix::io::Errno::AGAIN)
        };
        for has_cachestat in [true, false] {
            let mut residency = ResidencyCheck { has_cachestat };
            assert!(residency.is_resident(fd, 5, 1_000_000), "just written or read");
            file.sync_all().unwrap();
            if !misses(fd, || !(0..1 << 20).step_by(SAMPLE_BYTES as usize).any(would_block)) {
                return needs::skip("eviction", "no read with RWF_NOWAIT misses the page cache");
            }
            assert!(misses(fd, || residency.is_resident(fd, 0, 1 << 20)));
            // A fast drive can win that race every time if only one page is probed.
            if has_cachestat && needs::has_cachestat(&file) {
                assert!(misses(fd, || residency.is_resident(fd, 700_000, 1)));
            }
            assert_eq!(std::fs::read(&path).unwrap().len(), 1 << 20);
        }
    }
}
