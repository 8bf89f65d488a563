//! Detects a closed pipe without writing to it, so that an idle `consume --follow` exits when
//! `head` or a pager does.

use std::os::fd::{AsRawFd, BorrowedFd};

use crate::io::op::Errno;

/// Blocks until the other end of a pipe, socket or terminal is closed; forever for a regular file.
pub fn wait(output: BorrowedFd<'_>) -> Result<(), Errno> {
    loop {
        // poll(2) always reports POLLERR and POLLHUP, so no event is requested.
        let mut asked = libc::pollfd { fd: output.as_raw_fd(), events: 0, revents: 0 };
        // SAFETY: `asked` is one valid entry, and poll writes to nothing else.
        let ready = unsafe { libc::poll(&mut asked, 1, -1) };
        match ready {
            0 => {}
            -1 => match Errno::last() {
                Errno::EINTR => {}
                errno => return Err(errno),
            },
            _ => return Ok(()),
        }
    }
}
