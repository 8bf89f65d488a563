//! Closes files in the io_uring engine: first the fixed file slot, then the descriptor. With ops in
//! flight on the file, the close is deferred until the last one completes.

use std::os::fd::IntoRawFd;
use std::time::Duration;

use super::entries::{self, OpState};
use super::{DETACHED_TAG, UringIo};
use crate::io::op::{Errno, FileId, Op, Outcome, Tag, Token};
use crate::io::sys;

/// Time for the peer of a closed socket to acknowledge outstanding zero-copy sends.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

impl UringIo {
    pub(super) fn start_close(&mut self, file: FileId, op: Op, tag: Tag) -> Token {
        if self.pins.of(file.slot) > 0
            && let Ok(socket) = self.files.fd(file)
        {
            sys::shutdown_with_timeout(socket, CLOSE_TIMEOUT);
        }
        let (fd, kind) = match self.files.close(file) {
            Ok(Some(closed)) => closed,
            // The last op on the file will close it.
            Ok(None) => return self.complete_now(op, tag, Ok(Outcome::Nothing)),
            Err(errno) => return self.complete_now(op, tag, Err(errno)),
        };
        self.unregister(file.slot);
        if kind.is_socket() {
            self.counters.calls += 1;
            let result = sys::close(fd).map(|()| Outcome::Nothing);
            return self.complete_now(op, tag, result);
        }
        self.counters.punted += 1;
        let raw = fd.into_raw_fd();
        self.insert_and_push(op, tag, OpState::Closing(raw), entries::close(raw))
    }

    /// Ends an op's hold on a file, and performs a deferred close after the last hold.
    pub(super) fn release(&mut self, file: FileId) {
        let Some((fd, kind)) = self.files.release(file) else { return };
        self.unregister(file.slot);
        if kind.is_socket() {
            self.counters.calls += 1;
            drop(fd);
            return;
        }
        self.counters.punted += 1;
        let raw = fd.into_raw_fd();
        let op = Op::Close { file };
        // A slot is free, because the op that held the file has just left it.
        let token =
            self.insert_and_push(op, DETACHED_TAG, OpState::Closing(raw), entries::close(raw));
        self.slots.get_mut(token).expect("inserted above").detached = true;
        self.detached += 1;
    }
}

/// The result of a close. If its SQE was cancelled, the descriptor is closed here.
pub(super) fn closed(raw: i32, result: Result<u32, Errno>) -> Result<Outcome, Errno> {
    match result {
        Err(Errno::ECANCELED) => sys::close(sys::own_fd(raw as u32)),
        result => result.map(drop),
    }
    .map(|()| Outcome::Nothing)
}
