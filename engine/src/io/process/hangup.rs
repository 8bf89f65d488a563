//! Detects a closed pipe without writing to it, so that an idle `consume --follow` exits when
//! `head` or a pager does.

use std::os::fd::BorrowedFd;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::io::op::Errno;
use crate::io::sys::errno_of;

/// The state of the other end of a pipe, socket or terminal.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum PeerState {
    Open,
    Closed,
    /// `POLLERR`: a pipe has no reader, or a socket's peer has closed it with bytes unread.
    Failed,
}

/// Does not block. A regular file is always open.
pub fn state(output: BorrowedFd<'_>) -> PeerState {
    let mut fds = [PollFd::new(&output, PollFlags::empty())];
    let polled = rustix::io::retry_on_intr(|| poll(&mut fds, Some(&Timespec::default())));
    match polled.map(|_| fds[0].revents()) {
        Ok(events) if events.is_empty() => PeerState::Open,
        Ok(PollFlags::HUP) => PeerState::Closed,
        _ => PeerState::Failed,
    }
}

/// Blocks until the other end of a pipe, socket or terminal is closed; forever for a regular file.
pub fn wait(output: BorrowedFd<'_>) -> Result<(), Errno> {
    // poll(2) always reports POLLERR and POLLHUP, so no event is requested.
    let mut fds = [PollFd::new(&output, PollFlags::empty())];
    rustix::io::retry_on_intr(|| poll(&mut fds, None)).map(drop).map_err(errno_of)
}
