//! Reads a file range into the page cache, and blocks until it is there.
//!
//! POSIX_FADV_WILLNEED reads into base pages, which are scattered in memory. A page fault on a
//! mapping with MADV_HUGEPAGE reads into one large folio instead: that is a single DMA segment, and
//! sendfile(2) handles it at once. So a range of whole huge pages is faulted in, and any other is
//! advised.
//!
//! Linux caps each POSIX_FADV_WILLNEED at the larger of the device's `read_ahead_kb` and
//! `max_sectors_kb` (`force_page_cache_readahead`, since 4.10). So the advice is repeated from
//! where the last one stopped, which cachestat(2) (since 6.5) reveals.

use std::os::fd::RawFd;

use super::mapping::Mapping;
use super::residency::is_cached;
use crate::io::op::{Errno, LoadVisitor};
use crate::io::sys;

/// Step size without cachestat(2). Common read-ahead windows are at least this large.
const WINDOW_MIN: u64 = 128 << 10;

/// Loads a range, and shows it to the `visitor` unless it cannot be mapped.
pub(crate) fn load(
    fd: RawFd,
    pos: u64,
    len: u32,
    visitor: Option<&dyn LoadVisitor>,
) -> Result<(), Errno> {
    if len == 0 {
        return Ok(());
    }
    let mapping = Mapping::new(fd, pos, len);
    // A huge page is what one page of 8-byte table entries maps. With base pages above 4 KiB that
    // is more than any load, so all loads are advised.
    let huge_page = sys::page_bytes().pow(2) / 8;
    let is_huge = pos.is_multiple_of(huge_page) && u64::from(len).is_multiple_of(huge_page);
    let is_faulted_in =
        is_huge && mapping.as_ref().is_some_and(|it| it.prefer_huge_pages() && it.populate());
    if !is_faulted_in {
        load_by_advice(fd, pos, len, mapping.as_ref())?;
    }
    if let Some((mapping, visitor)) = mapping.zip(visitor) {
        if !is_faulted_in {
            // One call is cheaper than the page faults.
            mapping.populate();
        }
        mapping.visit(|bytes| visitor.visit(bytes));
    }
    Ok(())
}

fn load_by_advice(fd: RawFd, pos: u64, len: u32, mapping: Option<&Mapping>) -> Result<(), Errno> {
    let read_byte = |pos| sys::read_flagged(fd, &mut [0], pos, 0).map(drop);
    if is_cached(fd, pos, len.into()) != Ok(true) {
        start(fd, pos, len)?;
        // Reads complete roughly in order, so this waits for nearly all of them.
        read_byte(pos + u64::from(len) - 1)?;
    }
    // A page whose read has failed counts as cached, and would fail sendfile(2) within a response.
    mapping.into_iter().flat_map(Mapping::invalid_pages).try_for_each(read_byte)
}

/// Starts read-ahead of the range, with as many calls as needed.
fn start(fd: RawFd, pos: u64, len: u32) -> Result<(), Errno> {
    let (mut from, end) = (pos, pos + u64::from(len));
    while from < end {
        sys::advise(fd, from, end - from, libc::POSIX_FADV_WILLNEED)?;
        match next_start(fd, from, end) {
            Some(next) => from = next,
            None => break,
        }
    }
    Ok(())
}

/// Returns where to continue after advising `from..end`. `None` if the range is cached or being
/// read, or if the last call made no progress.
fn next_start(fd: RawFd, from: u64, end: u64) -> Option<u64> {
    if from >= end {
        return None;
    }
    let page = sys::page_bytes();
    match is_cached(fd, from, end - from) {
        Ok(true) => return None,
        Ok(false) => {}
        Err(_) => return Some(from + WINDOW_MIN).filter(|next| *next < end),
    }
    // Pages are read in order, so a binary search finds the first missing one.
    let (mut cached, mut missing) = (from / page, (end - 1) / page);
    while cached < missing {
        let middle = cached + (missing - cached) / 2;
        match is_cached(fd, from, (middle + 1) * page - from) {
            Ok(true) => cached = middle + 1,
            _ => missing = middle,
        }
    }
    Some(cached * page).filter(|next| *next > from)
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::os::fd::AsRawFd;
    use std::sync::Mutex;

    use super::*;
    use crate::io::buffers::HUGE_PAGE_BYTES;
    use crate::needs;

    #[derive(Debug, Default)]
    struct Copier(Mutex<Vec<u8>>);

    impl LoadVisitor for Copier {
        fn visit(&self, bytes: &[u8]) {
            self.0.lock().unwrap().extend_from_slice(bytes);
        }
    }

    #[test]
    fn a_load_shows_its_range_and_may_reach_beyond_the_file() {
        let mut file = tempfile::tempfile_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let stored = Vec::from_iter(0..251).repeat(20_000);
        file.write_all(&stored).unwrap();
        file.sync_all().unwrap();
        let load_cold = |pos, len| {
            let seen = Copier::default();
            sys::drop_cache(file.as_raw_fd()).unwrap();
            load(file.as_raw_fd(), pos as u64, len as u32, Some(&seen)).unwrap();
            seen.0.into_inner().unwrap()
        };
        for (pos, len) in [(HUGE_PAGE_BYTES, HUGE_PAGE_BYTES), (5000, 300_000)] {
            assert!(load_cold(pos, len) == stored[pos..pos + len], "{pos}");
        }
        assert_eq!(load_cold(2 * HUGE_PAGE_BYTES, HUGE_PAGE_BYTES).last(), Some(&0));
    }

    #[test]
    fn a_whole_range_is_read_ahead() {
        // The crate's directory is on a disk, unlike some directories for temporary files.
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let path = dir.path().join("f");
        std::fs::write(&path, vec![7; 24 << 20]).unwrap();
        let file = std::fs::File::open(&path).unwrap();
        let fd = file.as_raw_fd();
        file.sync_all().unwrap();
        sys::drop_cache(fd).unwrap();
        if !needs::has_cachestat(&file) || !needs::has_eviction(dir.path()) {
            return;
        }
        assert_eq!(is_cached(fd, 0, 24 << 20), Ok(false));
        assert_eq!(next_start(fd, 5, 24 << 20), None, "nothing came");
        start(fd, 5000, 1 << 20).unwrap();
        let first_missing = (5000 + (1_u64 << 20)).next_multiple_of(sys::page_bytes());
        assert_eq!(next_start(fd, 5000, 24 << 20), Some(first_missing));
        // The kernel may reclaim a page at any time. One advice alone never covers this range.
        let is_read_ahead = |_| {
            start(fd, 0, 24 << 20).unwrap();
            is_cached(fd, 0, 24 << 20) == Ok(true)
        };
        assert!((0..3).any(is_read_ahead));
        start(fd, 23 << 20, 8 << 20).unwrap(); // past the file's end
    }
}
