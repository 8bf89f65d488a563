//! Detects a closed pipe without writing to it, so that an idle `consume --follow` exits when
//! `head` or a pager does.

use std::os::fd::BorrowedFd;

use rustix::event::{PollFd, PollFlags, poll};

use crate::io::op::Errno;
use crate::io::sys::errno_of;

/// Blocks until the other end of a pipe, socket or terminal is closed; forever for a regular file.
pub fn wait(output: BorrowedFd<'_>) -> Result<(), Errno> {
    // poll(2) always reports POLLERR and POLLHUP, so no event is requested.
    let mut fds = [PollFd::new(&output, PollFlags::empty())];
    rustix::io::retry_on_intr(|| poll(&mut fds, None)).map(drop).map_err(errno_of)
}
