//! Loads and shows the bytes of a file through mmap(2), which takes half the CPU time of a read.
//!
//! An access raises SIGBUS if the file was truncated, or if a page was evicted and the drive fails
//! to read it again. A handler then replaces the mapping with zeros.

use std::cell::Cell;
use std::mem::MaybeUninit;
use std::os::fd::RawFd;
use std::ptr::null_mut;
use std::sync::OnceLock;

use libc::{c_int, c_void};

use crate::io::sys;

thread_local! {
    /// The address and the length of the mapping that this thread reads.
    static MAPPING: Cell<(usize, usize)> = const { Cell::new((0, 0)) };
}

/// The action that the handler has replaced.
static PREVIOUS: OnceLock<libc::sigaction> = OnceLock::new();

/// A read-only mapping of the pages that hold a range of a file.
pub(super) struct Mapping {
    at: *mut c_void,
    /// The position of the first page in the file.
    pos: u64,
    len: usize,
    /// The bytes of the first page that precede the range.
    skip: usize,
}

impl Mapping {
    pub fn new(fd: RawFd, pos: u64, len: u32) -> Option<Mapping> {
        let skip = (pos % sys::page_bytes()) as usize;
        let (pos, len) = (pos - skip as u64, skip + len as usize);
        // SAFETY: the kernel chooses the address, so no other mapping is replaced.
        let at = unsafe {
            libc::mmap64(null_mut(), len, libc::PROT_READ, libc::MAP_SHARED, fd, pos as _)
        };
        (at != libc::MAP_FAILED).then(|| Mapping { at, pos, len, skip })
    }

    /// Makes faults read whole huge pages. Without MADV_RANDOM each would read the next one too.
    pub fn prefer_huge_pages(&self) -> bool {
        self.advise(libc::MADV_HUGEPAGE) && self.advise(libc::MADV_RANDOM)
    }

    /// Faults all pages in. Fails where an access would raise SIGBUS, and before Linux 5.14.
    pub fn populate(&self) -> bool {
        self.advise(libc::MADV_POPULATE_READ)
    }

    fn advise(&self, advice: c_int) -> bool {
        // SAFETY: the range is this mapping, and none of the advice here changes its bytes.
        unsafe { libc::madvise(self.at, self.len, advice) == 0 }
    }

    /// The positions of the pages that are not up to date. If mincore(2) fails, there are none.
    pub fn invalid_pages(&self) -> impl Iterator<Item = u64> {
        let page = sys::page_bytes() as usize;
        let mut states = vec![1; self.len.div_ceil(page)];
        // SAFETY: `states` has a byte for each page of the mapping.
        unsafe { libc::mincore(self.at, self.len, states.as_mut_ptr()) };
        let pages = (self.pos..).step_by(page).zip(states);
        pages.filter(|(_, state)| state & 1 == 0).map(|(pos, _)| pos)
    }

    /// Calls `look` with the bytes of the range.
    pub fn visit(&self, look: impl FnOnce(&[u8])) {
        PREVIOUS.get_or_init(install_handler);
        MAPPING.set((self.at as usize, self.len));
        // SAFETY: the mapping outlives the slice. Each of its pages is readable, if need be through
        // the handler. Callers map only bytes that are never written again.
        let pages = unsafe { std::slice::from_raw_parts(self.at.cast::<u8>(), self.len) };
        look(&pages[self.skip..]);
        MAPPING.set((0, 0));
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: no slice of the mapping outlives `visit`.
        unsafe { libc::munmap(self.at, self.len) };
    }
}

fn install_handler() -> libc::sigaction {
    // SAFETY: all zeros is a valid sigaction. The handler has the signature that SA_SIGINFO asks
    // for, and makes only system calls.
    unsafe {
        let [mut action, mut previous] =
            [MaybeUninit::<libc::sigaction>::zeroed().assume_init(); 2];
        action.sa_sigaction = on_bus_error as *const () as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        libc::sigaction(libc::SIGBUS, &action, &mut previous);
        previous
    }
}

/// The access is repeated after the return. Any other fault then gets the previous action.
extern "C" fn on_bus_error(signal: c_int, info: *mut libc::siginfo_t, _: *mut c_void) {
    let (start, len) = MAPPING.get();
    let zeros = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED;
    // SAFETY: the kernel passes a valid `info`. The replaced mapping belongs to this thread.
    unsafe {
        let is_ours = (start..start + len).contains(&((*info).si_addr() as usize));
        let at = start as *mut c_void;
        if !is_ours || libc::mmap64(at, len, libc::PROT_READ, zeros, -1, 0) != at {
            match PREVIOUS.get() {
                Some(previous) => _ = libc::sigaction(signal, previous, null_mut()),
                None => _ = libc::signal(signal, libc::SIG_DFL),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::os::fd::AsRawFd;

    #[test]
    fn a_file_that_is_truncated_meanwhile_reads_as_zeros() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&[7; 300_000]).unwrap();
        let mut seen = Vec::new();
        super::Mapping::new(file.as_raw_fd(), 5, 200_000).unwrap().visit(|bytes| {
            seen.push(std::hint::black_box(bytes)[199_999]);
            file.set_len(0).unwrap();
            seen.push(std::hint::black_box(bytes)[199_999]);
        });
        assert_eq!(seen, [7, 0]);
    }
}
