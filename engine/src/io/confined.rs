//! Tests the engines where io_uring is forbidden or limited. Each test runs this binary again in a
//! child process under a seccomp filter, RLIMIT_MEMLOCK or RLIMIT_FSIZE.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, Output};

use super::Io;
use super::blocking::BlockingFs;
use super::buffers::{BufList, Pool};
use super::engine::features::Features;
use super::engine::{EngineKind, choose};
use super::host::kernel;
use super::op::{Errno, Op, OpenHow, Outcome, WriteHow};
use super::syscall::{SyscallIo, SyscallOptions};
use super::uring::setup::SetupError;
use super::uring::{UringIo, UringOptions, WritePath};
use crate::needs;

/// The number of io_uring_setup(2), the same on every architecture.
const IO_URING_SETUP: u32 = 425;

const MODULE: &str = "io::confined";

/// Makes io_uring_setup(2) fail with `errno` in this process and in every program that it executes.
fn forbid_ring(errno: libc::c_int) -> io::Result<()> {
    refuse_rings_above(0, errno)
}

/// Like [`forbid_ring`], but only for rings with more than `entries` submission entries.
fn refuse_rings_above(entries: u32, errno: libc::c_int) -> io::Result<()> {
    // Offsets in `seccomp_data`: the system call's number, and the low half of its first argument.
    let (number, argument) = (0, if cfg!(target_endian = "big") { 20 } else { 16 });
    let step =
        |code: u32, jt: u8, jf: u8, k: u32| libc::sock_filter { code: code as u16, jt, jf, k };
    let (load, equal, greater, answer) = (
        libc::BPF_LD | libc::BPF_W | libc::BPF_ABS,
        libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K,
        libc::BPF_JMP | libc::BPF_JGT | libc::BPF_K,
        libc::BPF_RET | libc::BPF_K,
    );
    let mut filter = [
        step(load, 0, 0, number),
        step(equal, 0, 3, IO_URING_SETUP),
        step(load, 0, 0, argument),
        step(greater, 0, 1, entries),
        step(answer, 0, 0, libc::SECCOMP_RET_ERRNO | errno as u32),
        step(answer, 0, 0, libc::SECCOMP_RET_ALLOW),
    ];
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    // SAFETY: the first call takes no pointers. The second one copies `program` and the filter that
    // it names, which are locals that outlive it.
    let done = unsafe {
        let program: *const libc::sock_fprog = &program;
        libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
            && libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, program) == 0
    };
    if done { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Limits locked memory, also for root, whose capability CAP_IPC_LOCK would lift the limit.
fn limit_memlock(bytes: u64) -> io::Result<()> {
    const CAP_IPC_LOCK: libc::c_ulong = 14;
    let limit = libc::rlimit64 { rlim_cur: bytes, rlim_max: bytes };
    // SAFETY: `limit` is a local that the call reads. The prctl call takes no pointers; it
    // fails harmlessly for an unprivileged user, who lacks the capability anyway.
    let done = unsafe {
        libc::prctl(libc::PR_CAPBSET_DROP, CAP_IPC_LOCK, 0, 0, 0);
        libc::setrlimit64(libc::RLIMIT_MEMLOCK, &limit)
    };
    if done == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Largest file that the child below may write, in bytes.
const FILE_MAX: u64 = 4096;

/// Limits files to [`FILE_MAX`] bytes: a write across that limit is short, and the next one fails.
fn limit_file_size() -> io::Result<()> {
    let limit = libc::rlimit64 { rlim_cur: FILE_MAX, rlim_max: FILE_MAX };
    // SAFETY: `limit` is a local that the call reads, and ignoring a signal takes no pointers. If
    // SIGXFSZ were not ignored, it would end the child instead of failing the write.
    let done = unsafe {
        libc::signal(libc::SIGXFSZ, libc::SIG_IGN);
        libc::setrlimit64(libc::RLIMIT_FSIZE, &limit)
    };
    if done == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Runs tests of this binary in a child process that `prepare` has limited.
fn run(args: &[&str], prepare: fn() -> io::Result<()>) -> Output {
    let mut command = Command::new(std::env::current_exe().unwrap());
    // The child lacks things on purpose, and this process reports what the machine lacks.
    command.args(args).env_remove("RINGLOG_NO_SKIPS");
    // SAFETY: the closures passed make system calls on locals only. A child of a process with
    // threads may do that between fork and exec.
    unsafe { command.pre_exec(prepare) };
    command.output().unwrap()
}

/// Runs one of the ignored tests below in a child process. The test must exist and pass.
fn run_inner(name: &str, prepare: fn() -> io::Result<()>) {
    let name = format!("{MODULE}::{name}");
    let output = run(&["--ignored", "--exact", &name, "--nocapture"], prepare);
    let text = String::from_utf8_lossy(&output.stdout).into_owned()
        + &String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && text.contains("1 passed"), "{name}:\n{text}");
}

#[test]
fn a_forbidden_ring_is_found_at_start_and_system_calls_take_over() {
    if needs::has_io_uring() {
        run_inner("inner_ring_is_forbidden", || forbid_ring(libc::EPERM));
        run_inner("inner_ring_is_forbidden", || forbid_ring(libc::ENOSYS));
    }
}

#[test]
#[ignore = "run by another test, in a child without io_uring"]
fn inner_ring_is_forbidden() {
    let features = Features::probe();
    let why = features.io_uring.refused.clone().unwrap();
    if features.io_uring.sysctl.unwrap_or(0) == 0 {
        assert!(why.contains("seccomp"), "{why}");
    }
    let auto = choose(EngineKind::Auto, &features).unwrap();
    assert_eq!((auto.kind, auto.is_fallback), (EngineKind::Syscall, true));
    assert!(auto.why.contains(&why));
    assert!(choose(EngineKind::Uring, &features).is_err());
    assert_eq!(UringIo::new(UringOptions::default()).err(), Some(SetupError::Forbidden { why }));
}

#[test]
fn every_test_of_io_passes_where_the_ring_is_forbidden() {
    let output = run(&["io::", "--skip", MODULE], || forbid_ring(libc::EPERM));
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}");
    assert!(!text.contains(" 0 passed"), "{text}");
}

/// Only some kernels charge rings to RLIMIT_MEMLOCK. The filter imitates them, so that the fallback
/// is tested on every kernel.
#[test]
fn little_locked_memory_makes_a_smaller_ring_none_makes_a_message() {
    if needs::has_io_uring() {
        run_inner("inner_ring_is_small", || refuse_rings_above(256, libc::ENOMEM));
        run_inner("inner_ring_has_no_memory", || {
            limit_memlock(0).and_then(|()| forbid_ring(libc::ENOMEM))
        });
    }
}

#[test]
#[ignore = "run by another test, in a child that gets only small rings"]
fn inner_ring_is_small() {
    assert_eq!(UringIo::new(UringOptions::default()).unwrap().entries(), 256);
}

#[test]
fn a_ring_is_as_large_as_this_kernel_allows_under_a_memlock_limit() {
    if needs::has_io_uring() {
        run_inner("inner_ring_follows_the_kernel", || limit_memlock(64 << 10));
        run_inner("inner_ring_follows_the_kernel", || limit_memlock(0));
    }
}

#[test]
#[ignore = "run by another test, in a child with little or no locked memory"]
fn inner_ring_follows_the_kernel() {
    assert!(kernel::memlock().soft.is_some_and(|bytes| bytes <= 64 << 10));
    let wanted = UringOptions::default().entries;
    let counts_rings = io_uring::IoUring::new(wanted).is_err();
    match UringIo::new(UringOptions::default()) {
        Ok(io) => assert_eq!(io.entries() < wanted, counts_rings, "{} entries", io.entries()),
        // The limit is shared by all processes of a user, so other tests may have used it up.
        Err(error) => assert!(counts_rings && matches!(error, SetupError::Memlock { .. })),
    }
}

#[test]
#[ignore = "run by another test, in a child without locked memory"]
fn inner_ring_has_no_memory() {
    let error = UringIo::new(UringOptions::default()).err().unwrap();
    assert!(matches!(error, SetupError::Memlock { limit: Some(0), .. }), "{error:?}");
    let auto = choose(EngineKind::Auto, &Features::probe()).unwrap();
    assert_eq!(auto.kind, EngineKind::Syscall);
    assert!(auto.why.contains("LimitMEMLOCK"), "{}", auto.why);
}

#[test]
fn a_real_short_write_is_a_result_and_then_an_error() {
    run_inner("inner_writes_are_short", limit_file_size);
    if needs::has_io_uring() {
        run_inner("inner_ring_writes_are_short", limit_file_size);
    }
}

/// Writes 10,000 bytes to a file that may have 4,096: the first write is short, and the next one
/// fails.
fn write_past_the_limit(mut io: impl Io) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("f");
    let bytes: Vec<u8> = (0..10_000_u32).map(|i| (i % 251) as u8).collect();
    let pool = Pool::new(4 << 20);
    let mut blocking = BlockingFs::new(&mut io, pool.clone());
    let how = OpenHow { write: true, create: true, ..OpenHow::default() };
    let file = blocking.open(&path, how).unwrap();
    let mut bufs = BufList::of(pool.copied(&bytes[..1000]).unwrap());
    bufs.push(pool.copied(&bytes[1000..]).unwrap());
    match blocking.run(Op::Write { file, pos: 0, bufs, how: WriteHow::Plain }).unwrap() {
        (Outcome::Bytes(4096), Op::Write { bufs, .. }) => assert_eq!(bufs.len(), 10_000),
        other => panic!("{other:?} instead of a short write"),
    }
    assert_eq!(blocking.write_at(file, 0, &bytes), Err(Errno(libc::EFBIG)));
    blocking.close(file).unwrap();
    assert_eq!(std::fs::read(&path).unwrap(), bytes[..4096]);
}

#[test]
#[ignore = "run by another test, in a child whose files end early"]
fn inner_writes_are_short() {
    write_past_the_limit(SyscallIo::new(SyscallOptions::default()).unwrap());
}

#[test]
#[ignore = "run by another test, in a child whose files end early"]
fn inner_ring_writes_are_short() {
    for write_path in [WritePath::Direct, WritePath::Ring] {
        let options = UringOptions { write_path, ..UringOptions::default() };
        write_past_the_limit(UringIo::new(options).unwrap());
    }
}
