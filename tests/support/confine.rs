//! Restricts a child process: a seccomp filter against io_uring, rlimits, signal dispositions.

#![expect(unsafe_code, reason = "what a child may do is taken away between fork and exec")]

use std::io;
use std::os::fd::{FromRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

/// The number of io_uring_setup(2), which is the same on every architecture.
const IO_URING_SETUP: u32 = 425;
const CAP_IPC_LOCK: libc::c_ulong = 14;

/// Makes io_uring_setup(2) fail with `errno` in the child and in all that it starts, as Docker's
/// default profile does.
pub fn without_io_uring(command: &mut Command, errno: i32) {
    let step =
        |code: u32, jt: u8, jf: u8, k: u32| libc::sock_filter { code: code as u16, jt, jf, k };
    let (load, equal, answer) = (
        libc::BPF_LD | libc::BPF_W | libc::BPF_ABS,
        libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K,
        libc::BPF_RET | libc::BPF_K,
    );
    let mut filter = [
        // The call's number is the first field of seccomp_data.
        step(load, 0, 0, 0),
        step(equal, 0, 1, IO_URING_SETUP),
        step(answer, 0, 0, libc::SECCOMP_RET_ERRNO | errno as u32),
        step(answer, 0, 0, libc::SECCOMP_RET_ALLOW),
    ];
    let confine = move || {
        let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
        // SAFETY: the first call takes no memory; `program` and the filter it names live in this
        // closure beyond the second, which copies them.
        let done = unsafe {
            libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
                && libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &raw const program)
                    == 0
        };
        if done { Ok(()) } else { Err(io::Error::last_os_error()) }
    };
    // SAFETY: `confine` makes system calls on its own memory, which a child of a threaded process
    // may do between fork and exec.
    unsafe { command.pre_exec(confine) };
}

/// Limits how many bytes of memory the child may lock, also when it runs as root.
pub fn with_memlock(command: &mut Command, bytes: u64) {
    let confine = move || {
        let limit = libc::rlimit64 { rlim_cur: bytes, rlim_max: bytes };
        // SAFETY: `limit` is a local that the call reads; prctl takes no memory here, and its
        // failure (a plain user has no bounding set to change, and no capability) is harmless.
        let done = unsafe {
            libc::prctl(libc::PR_CAPBSET_DROP, CAP_IPC_LOCK, 0, 0, 0);
            libc::setrlimit64(libc::RLIMIT_MEMLOCK, &raw const limit)
        };
        if done == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    };
    // SAFETY: as above.
    unsafe { command.pre_exec(confine) };
}

/// Limits the heap and the other private memory of the child from its start, as `ulimit -d` does.
pub fn with_data_limit(command: &mut Command, bytes: u64) {
    let confine = move || {
        let limit = libc::rlimit64 { rlim_cur: bytes, rlim_max: bytes };
        // SAFETY: `limit` is a local that the call reads.
        match unsafe { libc::setrlimit64(libc::RLIMIT_DATA, &raw const limit) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    };
    // SAFETY: as above.
    unsafe { command.pre_exec(confine) };
}

/// Limits the size of every file that the child writes, in bytes.
pub fn with_file_size(command: &mut Command, bytes: u64) {
    let confine = move || {
        let limit = libc::rlimit64 { rlim_cur: bytes, rlim_max: bytes };
        // SAFETY: `limit` is a local that the call reads.
        match unsafe { libc::setrlimit64(libc::RLIMIT_FSIZE, &raw const limit) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    };
    // SAFETY: as above.
    unsafe { command.pre_exec(confine) };
}

/// Limits the child's open files, as `ulimit -n` does.
pub fn with_open_files(command: &mut Command, count: u64) {
    let confine = move || {
        let limit = libc::rlimit64 { rlim_cur: count, rlim_max: count };
        // SAFETY: `limit` is a local that the call reads.
        match unsafe { libc::setrlimit64(libc::RLIMIT_NOFILE, &raw const limit) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    };
    // SAFETY: as above.
    unsafe { command.pre_exec(confine) };
}

/// Limits the heap and the other private memory of a running process, in bytes.
pub fn limit_memory(pid: u32, bytes: u64) {
    let (limit, no_old) =
        (libc::rlimit64 { rlim_cur: bytes, rlim_max: bytes }, std::ptr::null_mut());
    // SAFETY: `limit` is a local that the call reads, and the old limit is not asked for.
    let result =
        unsafe { libc::prlimit64(pid as i32, libc::RLIMIT_DATA, &raw const limit, no_old) };
    assert_eq!(result, 0, "{}", io::Error::last_os_error());
}

/// Makes the child ignore SIGHUP, as nohup(1) does.
pub fn ignoring_sighup(command: &mut Command) {
    let confine = || {
        // SAFETY: ignoring a signal takes no memory and runs no code.
        unsafe { libc::signal(libc::SIGHUP, libc::SIG_IGN) };
        Ok(())
    };
    // SAFETY: as above.
    unsafe { command.pre_exec(confine) };
}

/// Makes the child react to `signal` even if this process ignores it. A shell starts its background
/// commands with SIGINT ignored, and nohup(1) ignores SIGHUP.
pub fn with_default_signal(command: &mut Command, signal: libc::c_int) {
    let confine = move || {
        // SAFETY: setting a signal's default action takes no memory and runs no code.
        unsafe { libc::signal(signal, libc::SIG_DFL) };
        Ok(())
    };
    // SAFETY: as above.
    unsafe { command.pre_exec(confine) };
}

/// Duplicates a descriptor of a child process, which keeps its file open beyond the child's death.
pub fn descriptor_of(pid: u32, fd: i32) -> io::Result<OwnedFd> {
    let own = |fd: libc::c_long| match fd {
        // SAFETY: the call has returned a new descriptor, which nothing else owns.
        0.. => Ok(unsafe { OwnedFd::from_raw_fd(fd as i32) }),
        _ => Err(io::Error::last_os_error()),
    };
    // SAFETY: the call takes no pointers.
    let process = own(unsafe { libc::syscall(libc::SYS_pidfd_open, pid, 0) })?;
    let process = std::os::fd::AsRawFd::as_raw_fd(&process);
    // SAFETY: as above.
    own(unsafe { libc::syscall(libc::SYS_pidfd_getfd, process, fd, 0) })
}
