//! Socket readiness for the syscall engine, with edge-triggered epoll(7). Each socket is registered
//! once and never rearmed.

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::time::Duration;

use crate::io::op::{Errno, FileId};

/// Maximum number of events per wait.
const EVENTS_MAX: usize = 256;

/// The event data of the engine's eventfd.
const WAKE: u64 = u64::MAX;

pub(super) struct Epoll {
    fd: OwnedFd,
    events: Vec<libc::epoll_event>,
    has_pwait2: bool,
}

/// A readiness event of a socket, or a wake-up.
#[derive(Copy, Clone, Debug)]
pub(super) struct Ready {
    /// `None` for the engine's own eventfd.
    pub file: Option<FileId>,
    pub readable: bool,
    pub writable: bool,
    /// The connection was shut down or has failed. The socket stays ready from now on.
    pub hangup: bool,
}

impl Epoll {
    pub fn new() -> Result<Epoll, Errno> {
        // SAFETY: epoll_create1(2) takes no pointers.
        let raw = unsafe { libc::epoll_create1(libc::EPOLL_CLOEXEC) };
        if raw < 0 {
            return Err(Errno::last());
        }
        // SAFETY: the kernel returned this descriptor just now, so nothing else owns it.
        let fd = unsafe { OwnedFd::from_raw_fd(raw) };
        let events = Vec::with_capacity(EVENTS_MAX);
        Ok(Epoll { fd, events, has_pwait2: true })
    }

    /// Registers a socket for reading and writing, until it is closed.
    pub fn watch(&self, socket: RawFd, file: FileId) -> Result<(), Errno> {
        let edges = libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLRDHUP | libc::EPOLLET;
        let data = u64::from(file.generation) << 32 | u64::from(file.slot);
        assert_ne!(data, WAKE, "a file id must not look like the waker");
        self.add(socket, edges as u32, data)
    }

    pub fn watch_wake(&self, eventfd: RawFd) -> Result<(), Errno> {
        self.add(eventfd, libc::EPOLLIN as u32, WAKE)
    }

    fn add(&self, fd: RawFd, events: u32, data: u64) -> Result<(), Errno> {
        let mut event = libc::epoll_event { events, u64: data };
        // SAFETY: `event` is a local that outlives the call; the kernel copies it.
        match unsafe { libc::epoll_ctl(self.fd.as_raw_fd(), libc::EPOLL_CTL_ADD, fd, &mut event) } {
            0 => Ok(()),
            _ => Err(Errno::last()),
        }
    }

    /// Waits for events, a signal or `timeout`, and returns the number of events.
    pub fn wait(&mut self, timeout: Option<Duration>) -> Result<usize, Errno> {
        self.events.clear();
        let n = if self.has_pwait2 { self.pwait2(timeout) } else { self.wait_ms(timeout) };
        if n >= 0 {
            // SAFETY: the kernel has filled the first `n` entries, and `n` <= EVENTS_MAX <=
            // capacity.
            unsafe { self.events.set_len(n as usize) };
            return Ok(n as usize);
        }
        match Errno::last() {
            Errno::EINTR => Ok(0),
            // epoll_pwait2 is missing before Linux 5.11, and older seccomp profiles forbid it.
            Errno(libc::ENOSYS | libc::EPERM) if self.has_pwait2 => {
                self.has_pwait2 = false;
                self.wait(timeout)
            }
            errno => Err(errno),
        }
    }

    fn pwait2(&mut self, timeout: Option<Duration>) -> libc::c_int {
        let spec = timeout.map(|t| libc::timespec {
            tv_sec: t.as_secs() as libc::time_t,
            tv_nsec: t.subsec_nanos().into(),
        });
        let spec = spec.as_ref().map_or(std::ptr::null(), |spec| spec as *const libc::timespec);
        let (fd, at) = (self.fd.as_raw_fd(), self.events.as_mut_ptr());
        // SAFETY: `at` has capacity for EVENTS_MAX events, `spec` is null or points to a local that
        // outlives the call, and no signal mask is passed. Not every libc wraps this call; its last
        // argument is the kernel's sigset size.
        let n = unsafe {
            let (no_mask, mask_len) = (std::ptr::null::<libc::sigset_t>(), 8usize);
            libc::syscall(libc::SYS_epoll_pwait2, fd, at, EVENTS_MAX, spec, no_mask, mask_len)
        };
        n as libc::c_int
    }

    fn wait_ms(&mut self, timeout: Option<Duration>) -> libc::c_int {
        let ms = timeout.map_or(-1, |t| t.as_micros().div_ceil(1000).min(i32::MAX as u128) as i32);
        let (fd, at) = (self.fd.as_raw_fd(), self.events.as_mut_ptr());
        // SAFETY: `at` has capacity for EVENTS_MAX events, reserved in `new`.
        unsafe { libc::epoll_wait(fd, at, EVENTS_MAX as libc::c_int, ms) }
    }

    /// The event at `index` of the last wait.
    pub fn ready(&self, index: usize) -> Ready {
        let event = self.events[index];
        let (bits, data) = (event.events as libc::c_int, event.u64);
        let file = FileId { slot: data as u32, generation: (data >> 32) as u32 };
        let hangup = bits & (libc::EPOLLRDHUP | libc::EPOLLHUP | libc::EPOLLERR) != 0;
        Ready {
            file: (data != WAKE).then_some(file),
            readable: hangup || bits & libc::EPOLLIN != 0,
            writable: hangup || bits & libc::EPOLLOUT != 0,
            hangup,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sys;

    #[test]
    fn pwait2_and_wait_both_wake_and_time_out() {
        let mut epoll = Epoll::new().unwrap();
        let event = sys::eventfd(true).unwrap();
        epoll.watch_wake(event.as_raw_fd()).unwrap();
        for has_pwait2 in [true, false] {
            epoll.has_pwait2 = has_pwait2;
            let before = sys::now();
            assert_eq!(epoll.wait(Some(Duration::from_micros(2500))), Ok(0));
            assert!(sys::now().since(before).0 >= 2500);
            sys::eventfd_add(event.as_raw_fd());
            assert_eq!(epoll.wait(None), Ok(1));
            assert_eq!(epoll.ready(0).file, None);
            sys::eventfd_take(event.as_raw_fd()).unwrap();
        }
    }
}
