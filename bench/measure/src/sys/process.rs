//! System calls for CPUs, processes and signals.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::check;

/// CPUs this process may run on, ascending.
pub fn allowed_cpus() -> io::Result<Vec<usize>> {
    Ok(ringlog_engine::io::process::affinity::allowed_cores()?)
}

/// Pins the calling thread, and every thread it starts later, to one CPU.
pub fn pin_to(cpu: usize) -> io::Result<()> {
    confine_to(&[cpu])
}

/// Like [`pin_to`], for a set of CPUs.
pub fn confine_to(cpus: &[usize]) -> io::Result<()> {
    if cpus.iter().any(|cpu| *cpu >= libc::CPU_SETSIZE as usize) {
        return Err(io::Error::from_raw_os_error(libc::EINVAL));
    }
    // SAFETY: all-zero is a valid (empty) cpu_set_t.
    let mut set: libc::cpu_set_t = unsafe { std::mem::zeroed() };
    for &cpu in cpus {
        // SAFETY: `cpu` is below CPU_SETSIZE, checked above.
        unsafe { libc::CPU_SET(cpu, &mut set) };
    }
    let size = std::mem::size_of::<libc::cpu_set_t>();
    // SAFETY: `set` is a whole cpu_set_t of the size given; 0 is the calling thread.
    check(unsafe { libc::sched_setaffinity(0, size, &set) }.into()).map(|_| ())
}

/// Lets the calling thread's timers expire on time. By default the kernel may add 50 us to each.
pub fn precise_timers() -> io::Result<()> {
    // SAFETY: takes numbers only.
    check(unsafe { libc::prctl(libc::PR_SET_TIMERSLACK, 1, 0, 0, 0) }.into()).map(|_| ())
}

pub fn thread_cpu() -> Duration {
    cpu_clock(libc::CLOCK_THREAD_CPUTIME_ID)
}

/// CPU time of this process so far, including its io_uring workers.
pub fn process_cpu() -> Duration {
    cpu_clock(libc::CLOCK_PROCESS_CPUTIME_ID)
}

/// CPU time of another process so far, including ended threads and its io_uring workers.
pub fn cpu_of(pid: u32) -> io::Result<Duration> {
    let mut clock: libc::clockid_t = 0;
    // SAFETY: `clock` is a whole clockid_t that outlives the call.
    match unsafe { libc::clock_getcpuclockid(pid as libc::pid_t, &mut clock) } {
        0 => Ok(cpu_clock(clock)),
        errno => Err(io::Error::from_raw_os_error(errno)),
    }
}

fn cpu_clock(clock: libc::clockid_t) -> Duration {
    let mut spec = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `spec` is a whole timespec that outlives the call.
    let ret = unsafe { libc::clock_gettime(clock, &mut spec) };
    // Once another process has ended, its clock is gone, and its time is reported as 0.
    debug_assert!(ret == 0 || clock < 0, "every Linux has the two CPU clocks");
    Duration::new(spec.tv_sec as u64, spec.tv_nsec as u32)
}

/// Clock ticks per second, the unit of times in `/proc/<pid>/stat` and `/proc/stat`.
pub fn ticks_per_second() -> u64 {
    // SAFETY: takes and returns numbers only.
    u64::try_from(unsafe { libc::sysconf(libc::_SC_CLK_TCK) }).unwrap_or(100)
}

/// The time-stamp counter, which ticks at the CPU's nominal frequency. Other architectures than
/// x86-64 give the thread's CPU time in nanoseconds.
pub fn ticks() -> u64 {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: reads a register that every x86-64 CPU has.
    return unsafe { std::arch::x86_64::_rdtsc() };
    #[cfg(not(target_arch = "x86_64"))]
    return thread_cpu().as_nanos() as u64;
}

/// Sets `PR_SET_PDEATHSIG`: the kernel kills this process when the thread that started it ends.
pub fn end_with_parent() -> io::Result<()> {
    // SAFETY: takes numbers only.
    check(unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL, 0, 0, 0) }.into()).map(|_| ())
}

/// Applies [`end_with_parent`] to the process that `command` starts.
pub fn end_with_this(command: &mut std::process::Command) {
    // SAFETY: between fork and exec the closure makes one system call and takes no lock.
    unsafe { std::os::unix::process::CommandExt::pre_exec(command, end_with_parent) };
}

/// Lets the calling thread run only when its CPU has nothing else to do (`SCHED_IDLE`).
pub fn idle_priority() -> io::Result<()> {
    let none = libc::sched_param { sched_priority: 0 };
    // SAFETY: `none` is a whole sched_param that outlives the call; 0 is the calling thread.
    check(unsafe { libc::sched_setscheduler(0, libc::SCHED_IDLE, &none) }.into()).map(|_| ())
}

/// Gives the calling thread real-time priority (`SCHED_FIFO`), if that is allowed.
pub fn real_time() -> io::Result<()> {
    let least = libc::sched_param { sched_priority: 1 };
    // SAFETY: `least` is a whole sched_param that outlives the call; 0 is the calling thread.
    check(unsafe { libc::sched_setscheduler(0, libc::SCHED_FIFO, &least) }.into()).map(|_| ())
}

/// Sends SIGTERM to a child. It is not reaped yet, so its id cannot have been reused.
pub fn terminate(child: &std::process::Child) -> io::Result<()> {
    // SAFETY: takes numbers only; the child is unreaped, so its id is still its own.
    check(unsafe { libc::kill(child.id() as libc::pid_t, libc::SIGTERM) }.into()).map(|_| ())
}

static STOP: AtomicBool = AtomicBool::new(false);

extern "C" fn on_stop_signal(_: libc::c_int) {
    STOP.store(true, Ordering::Relaxed);
}

/// Makes the first SIGINT, SIGTERM or SIGHUP request an orderly stop. A repeated signal kills the
/// process. Under `nohup`, SIGHUP stays ignored.
pub fn catch_stop_signals() -> io::Result<()> {
    for signal in [libc::SIGINT, libc::SIGTERM, libc::SIGHUP] {
        // SAFETY: all-zero is a valid sigaction (no flags, empty mask).
        let mut action: libc::sigaction = unsafe { std::mem::zeroed() };
        // SAFETY: this only reads the current action into `action`, which is whole.
        check(unsafe { libc::sigaction(signal, std::ptr::null(), &mut action) }.into())?;
        if signal == libc::SIGHUP && action.sa_sigaction == libc::SIG_IGN {
            continue;
        }
        let handler: extern "C" fn(libc::c_int) = on_stop_signal;
        action.sa_sigaction = handler as usize;
        action.sa_flags = libc::SA_RESETHAND;
        // SAFETY: the handler only stores to an atomic, which is async-signal-safe; `action` is
        // whole and outlives the call.
        check(unsafe { libc::sigaction(signal, &action, std::ptr::null_mut()) }.into())?;
    }
    Ok(())
}

static HALT: AtomicBool = AtomicBool::new(false);

/// Ends all loops as a stop signal does, because the run has reached `--max-write`.
pub fn halt() {
    HALT.store(true, Ordering::Relaxed);
}

pub fn is_halted() -> bool {
    HALT.load(Ordering::Relaxed)
}

pub fn is_interrupted() -> bool {
    STOP.load(Ordering::Relaxed)
}

/// True after a stop signal or a halt. Every loop of the benchmark checks this.
pub fn stopped() -> bool {
    is_interrupted() || is_halted()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pinning_takes_one_of_the_allowed_cpus() {
        let cpus = allowed_cpus().unwrap();
        assert!(!cpus.is_empty());
        let pinned = std::thread::spawn(move || {
            pin_to(cpus[0]).unwrap();
            (allowed_cpus().unwrap(), cpus[0])
        });
        let (now, want) = pinned.join().unwrap();
        assert_eq!(now, vec![want]);
        assert!(pin_to(usize::MAX).is_err());
    }

    #[test]
    fn a_process_has_the_cpu_time_that_it_sees_itself() {
        let before = process_cpu();
        let seen = cpu_of(std::process::id()).unwrap();
        assert!(before <= seen && seen <= process_cpu());
        assert!(cpu_of(5_000_000).is_err(), "beyond all process ids");
    }
}
