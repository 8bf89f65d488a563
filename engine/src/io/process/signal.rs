//! Signal handling: SIGTERM, SIGINT and SIGHUP become a callback on a dedicated thread, and SIGXFSZ
//! becomes EFBIG. Also raises soft resource limits.

use std::fmt;
use std::os::fd::{IntoRawFd, RawFd};
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};

use crate::io::host::kernel::{self, Rlimit};
use crate::io::op::Errno;
use crate::io::sys;

/// The last stop signal.
static LAST: AtomicI32 = AtomicI32::new(0);
/// Number of stop signals so far.
static COUNT: AtomicU32 = AtomicU32::new(0);

/// The eventfd that the handler writes to. Never closed, because the handler may run at any time.
static EVENT: AtomicI32 = AtomicI32::new(-1);

/// The signals that ask a process to stop.
pub const STOPS: [libc::c_int; 3] = [libc::SIGTERM, libc::SIGINT, libc::SIGHUP];

/// A received stop signal.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct StopSignal {
    /// SIGTERM, SIGINT or SIGHUP.
    pub signal: i32,
    /// 1 for the first signal, 2 for the second, and so on. A repeat asks for an immediate exit.
    pub nth: u32,
}

impl fmt::Display for StopSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.signal {
            libc::SIGTERM => "SIGTERM",
            libc::SIGINT => "SIGINT",
            _ => "SIGHUP, its terminal was closed",
        })
    }
}

/// Calls `on_stop` for each SIGTERM, SIGINT or SIGHUP, on a dedicated thread, so the callback need
/// not be async-signal-safe. A second registration fails with EEXIST.
///
/// SIGHUP stays ignored if it is already, as under nohup(1).
pub fn on_stop(on_stop: impl Fn(StopSignal) + Send + 'static) -> Result<(), Errno> {
    let event = sys::eventfd(false)?.into_raw_fd();
    if EVENT.compare_exchange(-1, event, Ordering::SeqCst, Ordering::SeqCst).is_err() {
        drop(sys::own_fd(event as u32));
        return Err(Errno::EEXIST);
    }
    std::thread::Builder::new()
        .name("signals".to_string())
        .spawn(move || watch(event, &on_stop))
        .map_err(sys::errno_of)?;
    install(libc::SIGTERM)?;
    install(libc::SIGINT)?;
    if is_ignored(libc::SIGHUP) { Ok(()) } else { install(libc::SIGHUP) }
}

/// True if the signal's disposition is SIG_IGN, as under nohup(1) or in a script's background job.
pub fn is_ignored(signal: libc::c_int) -> bool {
    let mut now = std::mem::MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: a null action changes nothing. `now` is a local of the type that the call fills, and
    // all zeros is a valid value of it.
    let now = unsafe {
        libc::sigaction(signal, std::ptr::null(), now.as_mut_ptr());
        now.assume_init()
    };
    now.sa_sigaction == libc::SIG_IGN
}

/// Ignores SIGXFSZ, so that a write beyond RLIMIT_FSIZE (`ulimit -f`) fails with EFBIG. Also raises
/// the soft limit to the hard one, and returns the resulting limit.
pub fn survive_file_size_limit() -> Rlimit {
    // SAFETY: ignoring a signal takes no pointers and runs no code.
    unsafe { libc::signal(libc::SIGXFSZ, libc::SIG_IGN) };
    raise(libc::RLIMIT_FSIZE).unwrap_or_else(|_| kernel::limit(libc::RLIMIT_FSIZE))
}

fn watch(event: RawFd, on_stop: &dyn Fn(StopSignal)) {
    let mut seen = 0;
    loop {
        match sys::eventfd_take(event) {
            Ok(_) => {}
            Err(Errno::EINTR) => continue,
            Err(_) => return,
        }
        let (signal, count) = (LAST.load(Ordering::SeqCst), COUNT.load(Ordering::SeqCst));
        while seen < count {
            seen += 1;
            on_stop(StopSignal { signal, nth: seen });
        }
    }
}

/// The signal handler. Async-signal-safe: it updates two atomics, calls write(2), restores errno.
extern "C" fn handle(signal: libc::c_int) {
    // SAFETY: __errno_location gives this thread's errno, valid for the thread's life.
    let errno = unsafe { libc::__errno_location() };
    // SAFETY: as above.
    let saved = unsafe { *errno };
    LAST.store(signal, Ordering::SeqCst);
    COUNT.fetch_add(1, Ordering::SeqCst);
    sys::eventfd_add(EVENT.load(Ordering::SeqCst));
    // SAFETY: as above.
    unsafe { *errno = saved };
}

fn install(signal: libc::c_int) -> Result<(), Errno> {
    let mut action = std::mem::MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: all-zero is a valid sigaction: no flags, an empty mask, the default handler.
    let action = unsafe { action.assume_init_mut() };
    action.sa_sigaction = handle as *const () as usize;
    action.sa_flags = libc::SA_RESTART;
    // SAFETY: `action` is a local. Its handler is async-signal-safe and has the one-argument
    // signature required without SA_SIGINFO.
    match unsafe { libc::sigaction(signal, action, std::ptr::null_mut()) } {
        0 => Ok(()),
        _ => Err(Errno::last()),
    }
}

/// Terminates the process with the signal's default action, so that a parent shell sees the signal.
pub fn end_by(signal: i32) -> ! {
    // SAFETY: neither call takes a pointer. If one of them fails, the process exits below.
    unsafe {
        libc::signal(signal, libc::SIG_DFL);
        libc::raise(signal);
    }
    std::process::exit(128 + signal)
}

/// Raises the soft RLIMIT_NOFILE to the hard limit, and returns the resulting limit.
pub fn raise_nofile() -> Result<Rlimit, Errno> {
    raise(libc::RLIMIT_NOFILE)
}

fn raise(resource: libc::__rlimit_resource_t) -> Result<Rlimit, Errno> {
    let hard = kernel::limit(resource).hard.unwrap_or(libc::RLIM64_INFINITY);
    let wanted = libc::rlimit64 { rlim_cur: hard, rlim_max: hard };
    // SAFETY: `wanted` is a local of the type the call reads.
    match unsafe { libc::setrlimit64(resource, &wanted) } {
        0 => Ok(kernel::limit(resource)),
        _ => Err(Errno::last()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::channel;
    use std::time::Duration;

    #[test]
    fn each_signal_is_told_once_and_in_order() {
        let (sender, stops) = channel();
        on_stop(move |stop| sender.send(stop).unwrap()).unwrap();
        for nth in 1..=2 {
            // SAFETY: raise(3) takes no pointers; the handler above is installed for SIGTERM.
            assert_eq!(unsafe { libc::raise(libc::SIGTERM) }, 0);
            let stop = stops.recv_timeout(Duration::from_secs(30)).unwrap();
            assert_eq!(stop, StopSignal { signal: libc::SIGTERM, nth });
        }
        assert_eq!(on_stop(|_| {}), Err(Errno::EEXIST));
    }

    #[test]
    fn the_soft_limit_reaches_the_hard_one() {
        let limit = raise_nofile().unwrap();
        assert_eq!(limit.soft, limit.hard);
    }
}
