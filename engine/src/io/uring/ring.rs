//! A thin wrapper around one io_uring instance. It does not interpret SQEs; the engine does, and
//! owns the memory they point to.

use std::os::fd::{AsRawFd, RawFd};
use std::time::Duration;

use io_uring::{IoUring, Probe, squeue};

use super::setup::{self, RingSize, SetupError, SetupFlags};
use crate::io::host::kernel::{self, Version};
use crate::io::op::Errno;
use crate::io::process::affinity;
use crate::io::sys::errno_of;

/// Fixed files are used from this kernel on. On older ones, any pending receive on the ring delayed
/// the release of a closed socket: the peer saw the close late, and a listener's port stayed bound.
const FIXED_FILES_SINCE: Version = Version::new(6, 13);

// Constants of <linux/io_uring.h> that the `io_uring` crate does not export.
const ENTER_GETEVENTS: u32 = 1 << 0;
const ENTER_EXT_ARG: u32 = 1 << 3;
const ENTER_REGISTERED_RING: u32 = 1 << 4;
const ENTER_NO_IOWAIT: u32 = 1 << 7;
const REGISTER_RING_FDS: libc::c_uint = 20;
const UNREGISTER_RING_FDS: libc::c_uint = 21;

/// The kernel's `struct io_uring_getevents_arg`.
#[repr(C)]
struct WaitArg {
    sigmask: u64,
    sigmask_size: u32,
    min_wait_us: u32,
    timespec: u64,
}

/// The kernel's `struct __kernel_timespec`.
#[repr(C)]
struct KernelTimespec {
    sec: i64,
    nsec: i64,
}

/// The kernel's `struct io_uring_rsrc_update`.
#[repr(C)]
struct RsrcUpdate {
    offset: u32,
    resv: u32,
    data: u64,
}

/// A copy of a completion queue entry.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Cqe {
    pub user_data: u64,
    pub result: i32,
    /// IORING_CQE_F_MORE: another CQE for the same SQE will follow.
    pub more: bool,
    /// IORING_CQE_F_NOTIF: the kernel has released the buffers of a zero-copy send.
    pub is_notification: bool,
}

pub(crate) struct Ring {
    uring: IoUring,
    flags: SetupFlags,
    probe: Probe,
    /// The ring's registered index if `enter_flags` has ENTER_REGISTERED_RING, else its descriptor.
    enter_fd: i32,
    enter_flags: u32,
    /// The slots of the fixed file table that SQEs may use; 0 if there are none.
    fixed_files: u32,
    has_file_table: bool,
}

impl Ring {
    /// Creates a ring that only the calling thread may submit to. `files_max` limits the fixed file
    /// table, `iowq_max` the bounded (file) and unbounded (socket) io-wq workers.
    pub fn new(size: RingSize, files_max: u32, iowq_max: [u32; 2]) -> Result<Ring, SetupError> {
        let setup::NewRing { uring, flags } = setup::make(size)?;
        let mut probe = Probe::new();
        // If probing fails, no opcode counts as supported and the engine uses system calls.
        let _ = uring.submitter().register_probe(&mut probe);
        // Older kernels reject this and keep their default limits.
        let mut workers = iowq_max;
        let _ = uring.submitter().register_iowq_max_workers(&mut workers);
        let fixed_files =
            if kernel::running() >= FIXED_FILES_SINCE { fixed_table(&uring, files_max) } else { 0 };
        let registered = register_ring_fd(uring.as_raw_fd());
        let no_iowait = uring.params().is_feature_no_iowait();
        Ok(Ring {
            enter_fd: registered.unwrap_or(uring.as_raw_fd()),
            enter_flags: ENTER_GETEVENTS
                | ENTER_EXT_ARG
                | if registered.is_some() { ENTER_REGISTERED_RING } else { 0 }
                // Otherwise the kernel accounts an idle ring as iowait.
                | if no_iowait { ENTER_NO_IOWAIT } else { 0 },
            uring,
            flags,
            probe,
            fixed_files,
            has_file_table: fixed_files > 0,
        })
    }

    /// Restricts the io-wq workers to `cpus`. If the kernel refuses, they run on any CPU.
    pub fn confine_workers(&self, cpus: &[usize]) {
        const REGISTER_IOWQ_AFF: libc::c_uint = 17;
        let Ok(mask) = affinity::mask_of(cpus) else { return };
        let (fd, bytes) = (self.uring.as_raw_fd(), size_of_val(&mask));
        // SAFETY: the kernel reads at most `bytes` of `mask`, which is a local of that size.
        unsafe {
            libc::syscall(libc::SYS_io_uring_register, fd, REGISTER_IOWQ_AFF, mask.as_ptr(), bytes)
        };
    }

    pub fn flags(&self) -> SetupFlags {
        self.flags
    }

    pub fn supports(&self, opcode: u8) -> bool {
        self.probe.is_supported(opcode)
    }

    pub fn sq_entries(&self) -> u32 {
        self.uring.params().sq_entries()
    }

    pub fn cq_entries(&self) -> u32 {
        self.uring.params().cq_entries()
    }

    pub fn fixed_files(&self) -> u32 {
        self.fixed_files
    }

    /// True if the ring's descriptor is registered, which makes io_uring_enter cheaper.
    pub fn is_registered(&self) -> bool {
        self.enter_flags & ENTER_REGISTERED_RING != 0
    }

    /// Registers a fixed file. Returns false if the table has no such slot.
    pub fn register_file(&self, slot: u32, fd: RawFd) -> bool {
        slot < self.fixed_files && self.uring.submitter().register_files_update(slot, &[fd]).is_ok()
    }

    /// Keeps files open for the ring's lifetime, in the last slots of its table. Call this once,
    /// before any other file is registered.
    pub fn hold_files(&mut self, fds: &[RawFd]) -> Result<(), Errno> {
        let submitter = self.uring.submitter();
        if self.has_file_table {
            let first =
                self.fixed_files.checked_sub(fds.len() as u32).ok_or(Errno(libc::EMFILE))?;
            submitter.register_files_update(first, fds).map_err(errno_of)?;
            self.fixed_files = first;
        } else {
            submitter.register_files(fds).map_err(errno_of)?;
            self.has_file_table = true;
        }
        Ok(())
    }

    /// Unregisters a fixed file, so that closing its descriptor closes the file.
    pub fn unregister_file(&self, slot: u32) {
        let removed = self.uring.submitter().register_files_update(slot, &[-1]);
        assert!(removed.is_ok(), "slot {slot} of the fixed table cannot be emptied: {removed:?}");
    }

    /// Unregisters all fixed files. Ring teardown is asynchronous and would keep a listener's port
    /// bound for a while.
    pub fn unregister_files(&mut self) {
        if std::mem::take(&mut self.has_file_table) {
            self.fixed_files = 0;
            // On failure, the kernel releases the files at teardown.
            let _ = self.uring.submitter().unregister_files();
        }
    }

    /// Queues an SQE. Returns false if the submission queue is full.
    ///
    /// # Safety
    /// All memory that the SQE points to must stay valid and in place until its last CQE.
    pub unsafe fn push(&mut self, entry: &squeue::Entry) -> bool {
        // SAFETY: the caller promises that the entry's memory stays.
        unsafe { self.uring.submission().push(entry) }.is_ok()
    }

    /// True if the submission queue is not empty.
    pub fn has_entries(&mut self) -> bool {
        !self.uring.submission().is_empty()
    }

    /// True if task work or overflowed CQEs are pending, which only io_uring_enter delivers.
    pub fn has_pending_cqes(&mut self) -> bool {
        let queue = self.uring.submission();
        queue.taskrun() || queue.cq_overflow()
    }

    /// True if a CQE is ready or pending.
    pub fn has_cqes(&mut self) -> bool {
        !self.uring.completion().is_empty() || self.has_pending_cqes()
    }

    pub fn has_overflowed(&mut self) -> bool {
        self.uring.submission().cq_overflow()
    }

    /// Submits the queued SQEs without running deferred task work.
    pub fn submit(&mut self) -> Result<(), Errno> {
        self.enter_with(self.enter_flags & !ENTER_GETEVENTS, 0, None)
    }

    /// Submits the queued SQEs and waits for `min` CQEs, for at most `timeout`.
    pub fn enter(&mut self, min: u32, timeout: Option<Duration>) -> Result<(), Errno> {
        self.enter_with(self.enter_flags, min, timeout)
    }

    fn enter_with(&mut self, flags: u32, min: u32, timeout: Option<Duration>) -> Result<(), Errno> {
        let to_submit = self.uring.submission().len() as u32;
        let timespec = timeout
            .map(|t| KernelTimespec { sec: t.as_secs() as i64, nsec: t.subsec_nanos().into() });
        let timespec = timespec.as_ref().map_or(0, |t| std::ptr::from_ref(t) as u64);
        let arg = WaitArg { sigmask: 0, sigmask_size: 8, min_wait_us: 0, timespec };
        // SAFETY: `arg` and the timespec it names are locals that outlive the call. Every queued
        // entry came through `push`, whose caller keeps the entry's memory.
        let entered = unsafe {
            libc::syscall(
                libc::SYS_io_uring_enter,
                self.enter_fd,
                to_submit,
                min,
                flags,
                std::ptr::from_ref(&arg),
                size_of::<WaitArg>(),
            )
        };
        if entered >= 0 {
            return Ok(());
        }
        match Errno::last() {
            // A signal, the timeout, a CQ overflow, or no kernel memory. Unsubmitted SQEs stay
            // queued.
            Errno(libc::EINTR | libc::ETIME | libc::EBUSY | libc::EAGAIN) => Ok(()),
            errno => Err(errno),
        }
    }

    /// Moves all ready CQEs into `into`.
    pub fn take(&mut self, into: &mut Vec<Cqe>) {
        into.extend(self.uring.completion().map(|cqe| Cqe {
            user_data: cqe.user_data(),
            result: cqe.result(),
            more: io_uring::cqueue::more(cqe.flags()),
            is_notification: io_uring::cqueue::notif(cqe.flags()),
        }));
    }
}

/// Registers a sparse fixed file table within RLIMIT_NOFILE. Returns its size, or 0 on failure.
fn fixed_table(uring: &IoUring, files_max: u32) -> u32 {
    let nofile = kernel::nofile().soft.unwrap_or(u64::from(u32::MAX));
    let slots = u64::from(files_max).min(nofile) as u32;
    if slots > 0 && uring.submitter().register_files_sparse(slots).is_ok() { slots } else { 0 }
}

/// Registers the ring's descriptor, which saves a lookup per io_uring_enter. `None` if that is
/// unsupported or this thread's table is full.
fn register_ring_fd(fd: RawFd) -> Option<i32> {
    let mut update = RsrcUpdate { offset: u32::MAX, resv: 0, data: fd as u64 };
    update_ring_fds(fd, REGISTER_RING_FDS, &mut update).then_some(update.offset as i32)
}

fn update_ring_fds(fd: RawFd, action: libc::c_uint, update: &mut RsrcUpdate) -> bool {
    // SAFETY: `update` is borrowed for the call, has the layout that both actions read and write,
    // and 1 is the number of such structures.
    let updated = unsafe {
        let at: *mut RsrcUpdate = update;
        libc::syscall(libc::SYS_io_uring_register, fd, action, at, 1)
    };
    updated == 1
}

impl Drop for Ring {
    /// Unregisters the descriptor, which would otherwise keep the ring alive until the thread ends.
    fn drop(&mut self) {
        if self.is_registered() {
            let mut update = RsrcUpdate { offset: self.enter_fd as u32, resv: 0, data: 0 };
            update_ring_fds(self.uring.as_raw_fd(), UNREGISTER_RING_FDS, &mut update);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_ring_leaves_its_place_in_the_threads_table() {
        // The kernel's table has 16 slots per thread.
        let registered: Vec<bool> = (0..40)
            .filter_map(|_| Ring::new(RingSize::of(setup::ENTRIES_MIN), 0, [0, 0]).ok())
            .map(|ring| ring.is_registered())
            .collect();
        assert!(registered.windows(2).all(|pair| pair[0] == pair[1]), "{registered:?}");
    }
}
