//! Shows cached bytes of a file through mmap(2), which takes half the CPU time of a read.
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

/// Calls `look` with the bytes, unless they cannot be mapped.
pub(super) fn visit(fd: RawFd, pos: u64, len: u32, look: impl FnOnce(&[u8])) {
    PREVIOUS.get_or_init(install_handler);
    let skip = (pos % sys::page_bytes()) as usize;
    let (from, mapped) = (pos as libc::off64_t - skip as libc::off64_t, skip + len as usize);
    // SAFETY: the mapping is new, and outlives the slice. Each of its pages is readable, if need be
    // through the handler. Callers map only bytes that are never written again.
    unsafe {
        let at = libc::mmap64(null_mut(), mapped, libc::PROT_READ, libc::MAP_SHARED, fd, from);
        if at == libc::MAP_FAILED {
            return;
        }
        // One call is cheaper than the page faults, which remain before Linux 5.14.
        libc::madvise(at, mapped, libc::MADV_POPULATE_READ);
        MAPPING.set((at as usize, mapped));
        look(std::slice::from_raw_parts(at.cast::<u8>().add(skip), len as usize));
        MAPPING.set((0, 0));
        libc::munmap(at, mapped);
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
        super::visit(file.as_raw_fd(), 5, 200_000, |bytes| {
            seen.push(std::hint::black_box(bytes)[199_999]);
            file.set_len(0).unwrap();
            seen.push(std::hint::black_box(bytes)[199_999]);
        });
        assert_eq!(seen, [7, 0]);
    }
}
