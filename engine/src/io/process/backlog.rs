//! Tells how many of the bytes written to a pipe or socket its reader has yet to take.

use std::os::fd::{AsRawFd, BorrowedFd};

use crate::io::op::Errno;
use crate::io::sys::errno_of;

/// The bytes in a pipe. They stay there after its reader has gone.
pub fn of_pipe(pipe: BorrowedFd<'_>) -> Result<u64, Errno> {
    rustix::io::ioctl_fionread(pipe).map_err(errno_of)
}

/// At least the bytes that the peer of a Unix socket has not read, or that of a TCP socket has not
/// acknowledged (`SIOCOUTQ`). A peer that closes discards them, and leaves the socket an error.
pub fn of_socket(socket: BorrowedFd<'_>) -> Result<u64, Errno> {
    let mut bytes: libc::c_int = 0;
    // SAFETY: the descriptor is open, and this request writes one `int`, which is a local.
    match unsafe { libc::ioctl(socket.as_raw_fd(), libc::TIOCOUTQ, &raw mut bytes) } {
        0 => Ok(bytes.unsigned_abs().into()),
        _ => Err(errno_of(std::io::Error::last_os_error())),
    }
}
