//! Context switches, from getrusage(2), and page cache statistics of a file.

use std::fs::File;
use std::mem::MaybeUninit;
use std::os::fd::AsRawFd;

use serde::Serialize;

use crate::io::op::Errno;
use crate::io::sys;

/// Voluntary context switches of the calling thread.
pub fn thread_sleeps() -> u64 {
    let mut usage = MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: `usage` is a local of the type that the call fills. It starts zeroed, so it is valid
    // even if the call fails.
    unsafe {
        libc::getrusage(libc::RUSAGE_THREAD, usage.as_mut_ptr());
        usage.assume_init().ru_nvcsw as u64
    }
}

/// The number of pages in a file range, and how many of them are in the page cache.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PageResidency {
    pub pages: u64,
    pub resident: u64,
    /// Resident pages that are dirty or under write-back. `None` without cachestat(2).
    pub dirty: Option<u64>,
}

/// Counts the pages that contain the `len` bytes at `pos`.
pub fn residency(file: &File, pos: u64, len: u64) -> Result<PageResidency, Errno> {
    let page = sys::page_bytes();
    let first = pos / page;
    let pages = (pos + len).div_ceil(page) - first;
    if len == 0 {
        return Ok(PageResidency { pages: 0, resident: 0, dirty: None });
    }
    match sys::cachestat(file.as_raw_fd(), first * page, pages * page) {
        Ok(stat) => Ok(PageResidency {
            pages,
            resident: stat.cached,
            dirty: Some(stat.dirty + stat.writeback),
        }),
        Err(Errno(libc::ENOSYS | libc::EPERM | libc::EOPNOTSUPP)) => {
            let resident = mincore(file, first * page, pages * page)?;
            Ok(PageResidency { pages, resident, dirty: None })
        }
        Err(errno) => Err(errno),
    }
}

/// Counts cached pages with mincore(2). The result is accurate only if this process may write the
/// file.
fn mincore(file: &File, off: u64, len: u64) -> Result<u64, Errno> {
    let size = file.metadata().map_err(sys::errno_of)?.len();
    let len = len.min(size.saturating_sub(off)) as usize;
    if len == 0 {
        return Ok(0);
    }
    let mut map = memmap2::MmapOptions::new();
    // SAFETY: the mapping is never read, so the file may change or shrink meanwhile.
    let map = unsafe { map.offset(off).len(len).map(file) };
    let map = map.map_err(sys::errno_of)?;
    let mut pages = vec![0u8; len.div_ceil(sys::page_bytes() as usize)];
    let at = map.as_ptr().cast_mut().cast();
    // SAFETY: `at` is the page-aligned start of a mapping of `len` bytes that outlives the call,
    // and `pages` has one byte for each of its pages.
    match unsafe { libc::mincore(at, len, pages.as_mut_ptr()) } {
        0 => Ok(pages.iter().filter(|page| **page & 1 == 1).count() as u64),
        _ => Err(Errno::last()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::needs;
    use std::io::Write;

    #[test]
    fn cachestat_and_mincore_agree_on_a_new_file() {
        let page = sys::page_bytes();
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&vec![1; 10 * page as usize]).unwrap();
        let whole = residency(&file, 0, 10 * page).unwrap();
        assert_eq!((whole.pages, whole.resident), (10, 10));
        assert_eq!(mincore(&file, 0, 10 * page), Ok(10));
        let part = residency(&file, page + 1, page).unwrap();
        assert_eq!((part.pages, part.resident), (2, 2));
        assert_eq!(mincore(&file, 20 * page, page), Ok(0));
        assert_eq!(residency(&file, 0, 0).unwrap().pages, 0);
        assert_eq!(residency(&file, 20 * page, page).unwrap().resident, 0);
    }

    #[test]
    fn dropped_pages_are_seen_as_gone() {
        let page = sys::page_bytes();
        // The crate's directory is on a disk. A file in memory (tmpfs) would keep its pages.
        let mut file = tempfile::tempfile_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        file.write_all(&vec![1; 16 * page as usize]).unwrap();
        file.sync_all().unwrap();
        sys::drop_cache(file.as_raw_fd()).unwrap();
        let after = residency(&file, 0, 16 * page).unwrap();
        // The kernel keeps a page that something else refers to at that moment.
        let is_gone = |_| {
            sys::drop_cache(file.as_raw_fd()).unwrap();
            residency(&file, 0, 16 * page).unwrap().resident == 0
        };
        if needs::has_eviction(env!("CARGO_MANIFEST_DIR").as_ref()) {
            assert!((0..1000).any(is_gone), "{after:?}");
        }
        assert!(after.dirty.is_none_or(|dirty| dirty == 0));
    }
}
