//! Handles CQEs: converts results to [`Outcome`]s, retries transient failures, and drains the ring
//! when the engine is dropped.

use std::os::fd::AsRawFd;

use io_uring::{opcode, types};

use super::close::closed;
use super::entries::{self, OpState};
use super::ring::Cqe;
use super::{CANCEL_ALL, DRAIN_WAIT, Slot, TRIES_MAX, UringIo, WAKE};
use crate::io::driver::FdKind;
use crate::io::op::{Errno, FileId, Op, Outcome, Tag, Token, check};
use crate::io::sys;
use crate::types::Micros;

impl UringIo {
    /// Starts an RWF_DONTCACHE read, with read-ahead disabled.
    pub(super) fn start_read_once(&mut self, file: FileId, op: Op, tag: Tag) -> Token {
        if let Ok(fd) = self.files.fd(file) {
            sys::disable_read_ahead(fd, true);
        }
        self.start_entry(op, tag)
    }

    /// Handles all ready CQEs and finished worker calls.
    pub(super) fn drain(&mut self) {
        let mut completions = std::mem::take(&mut self.completions);
        self.ring.take(&mut completions);
        self.busy_poll.collected(completions.len());
        completions.iter().for_each(|cqe| self.slots.prefetch(Token(cqe.user_data)));
        for cqe in completions.drain(..) {
            self.complete(cqe);
        }
        self.completions = completions;
        self.collect_calls();
    }

    fn complete(&mut self, cqe: Cqe) {
        match cqe.user_data {
            WAKE => {
                self.wake_armed = false;
                self.arm_wake();
            }
            CANCEL_ALL => {}
            token if cqe.is_notification => self.unpin(Token(token)),
            token => {
                self.unpin_unless_more(Token(token), cqe.more);
                self.complete_op(Token(token), check(cqe.result));
            }
        }
    }

    fn complete_op(&mut self, token: Token, result: Result<u32, Errno>) {
        // The token is stale if the op has already completed.
        let Some(slot) = self.slots.get_mut(token) else { return };
        match (&slot.op, result) {
            (Op::Splice { .. }, _) if matches!(slot.state, OpState::RingSplice { .. }) => {
                self.continue_ring_splice(token, result);
            }
            (Op::Splice { .. }, Ok(_)) if matches!(slot.state, OpState::SplicePipe(_)) => {
                self.continue_file_send(token);
            }
            (Op::Sendfile { .. } | Op::Splice { .. }, Ok(_)) => self.end(token, Err(Errno::EAGAIN)),
            (
                &Op::Write { file, .. },
                Err(Errno::EAGAIN | Errno::EINVAL | Errno(libc::EOPNOTSUPP)),
            ) if self.has_several_drives && !self.files.is_held_direct(file) => {
                self.punt_write(token);
            }
            (&Op::ReadOnce { file, .. }, Err(Errno(libc::EOPNOTSUPP)))
                if matches!(slot.state, OpState::DontCache) =>
            {
                slot.state = OpState::None;
                sys::disable_read_ahead(self.files.held_fd(file), false);
                self.resubmit(token);
            }
            (op, Err(errno)) if is_retried(op, errno) && slot.cancelled => {
                self.end(token, Err(Errno::ECANCELED));
            }
            (op, Err(errno)) if is_retried(op, errno) && slot.tries < TRIES_MAX => {
                slot.tries += 1;
                self.resubmit(token);
            }
            _ => self.end(token, result),
        }
    }

    pub(super) fn end(&mut self, token: Token, result: Result<u32, Errno>) {
        if self.slots.get(token).is_some_and(|slot| slot.pinned.is_some()) {
            return self.complete_pinned(token, result);
        }
        let slot = self.slots.remove(token).expect("ended once");
        let Slot { mut op, tag, state, detached, .. } = slot;
        self.kernel_ops -= 1;
        let result = self.outcome(&mut op, state, result);
        if detached {
            self.detached -= 1;
            return;
        }
        if let Some(file) = op.file() {
            if matches!(op, Op::Write { .. }) && self.files.is_held_direct(file) {
                self.direct_writes.end();
            }
            self.release(file);
        }
        if let Some(file) = op.source() {
            self.release(file);
        }
        self.finish(op, tag, result);
    }

    fn outcome(
        &mut self,
        op: &mut Op,
        state: OpState,
        result: Result<u32, Errno>,
    ) -> Result<Outcome, Errno> {
        let peer = match state {
            OpState::PeerAddress(peer) => sys::socket_address(&peer.storage),
            OpState::Iovecs(vector) => {
                self.vectors.push(vector);
                None
            }
            OpState::Stat(_, buffer) => {
                return result.map(|_| Outcome::Stat(entries::stat_of(&buffer)));
            }
            OpState::Closing(raw) => return closed(raw, result),
            OpState::SplicePipe(splice_pipe) | OpState::RingSplice { pipe: splice_pipe, .. } => {
                let sent = result.or_else(|errno| splice_pipe.result_after(errno));
                self.pipes.put(splice_pipe);
                return sent.map(Outcome::Bytes);
            }
            OpState::None
            | OpState::DontCache
            | OpState::PollFirst
            | OpState::OnWorker
            | OpState::Path(_)
            | OpState::Paths(..)
            | OpState::Dir(_) => None,
        };
        let n = match (&op, result) {
            // EALREADY: the target is already running and will still complete.
            (Op::Cancel { .. }, Err(Errno(libc::EALREADY))) => 0,
            (Op::Write { pos, bufs, .. }, Err(errno)) => {
                return Err(sys::write_error(errno, pos + bufs.len() as u64));
            }
            (_, result) => result?,
        };
        Ok(match op {
            Op::Accept { .. } => {
                let socket = sys::own_fd(n);
                let is_near = sys::set_up_connection(socket.as_raw_fd(), peer);
                Outcome::Accepted { socket: self.add_file(socket, FdKind::Socket), peer, is_near }
            }
            Op::Open { .. } => {
                let file = sys::as_file(sys::own_fd(n))?;
                Outcome::File(self.add_file(file, FdKind::opened_by(op)))
            }
            Op::Recv { into, .. } | Op::Read { into, .. } | Op::ReadOnce { into, .. } => {
                into.grow(n as usize);
                Outcome::Bytes(n)
            }
            Op::Send { .. }
            | Op::SendZc { .. }
            | Op::Sendfile { .. }
            | Op::Splice { .. }
            | Op::Write { .. } => Outcome::Bytes(n),
            _ => Outcome::Nothing,
        })
    }

    /// Cancels all SQEs and reaps their CQEs, so that the kernel references none of the engine's
    /// memory. Aborts connections whose zero-copy sends stay unacknowledged.
    pub(super) fn quiesce(&mut self) -> Result<(), Errno> {
        self.do_writes();
        self.queue_receives();
        let begun = sys::now();
        let mut is_cancelled = false;
        while self.kernel_ops > 0 || self.wake_armed || !self.deferred.is_empty() {
            // Cancelling does not release the buffers of a zero-copy send.
            if !is_cancelled || self.wake_armed || self.kernel_ops > self.pins.sends {
                let all = types::CancelBuilder::any().all();
                let entry = opcode::AsyncCancel2::new(all).build().user_data(CANCEL_ALL);
                self.push(entry);
                is_cancelled = true;
            }
            self.enter(1, Some(DRAIN_WAIT))?;
            let mut completions = std::mem::take(&mut self.completions);
            self.ring.take(&mut completions);
            for cqe in completions.drain(..) {
                match cqe.user_data {
                    WAKE => self.wake_armed = false,
                    CANCEL_ALL => {}
                    token if cqe.is_notification => self.unpin(Token(token)),
                    token if self.slots.get(Token(token)).is_some() => {
                        self.unpin_unless_more(Token(token), cqe.more);
                        self.end(Token(token), check(cqe.result));
                    }
                    _ => {}
                }
            }
            self.completions = completions;
            if self.pins.sends > 0 && sys::now().since(begun) > DRAIN_TIMEOUT {
                let held = self.pins.sockets().filter_map(|slot| self.files.raw(slot));
                held.for_each(sys::abort_connection);
            }
        }
        Ok(())
    }
}

/// Time for peers to acknowledge zero-copy sends when the engine is dropped.
const DRAIN_TIMEOUT: Micros = Micros(1_000_000);

/// True if the engine retries the op itself after this error. A sync is never retried: the kernel
/// may have marked its pages clean.
fn is_retried(op: &Op, errno: Errno) -> bool {
    match op {
        Op::Recv { .. } | Op::Send { .. } | Op::Accept { .. } => {
            matches!(errno, Errno::EAGAIN | Errno::EINTR | Errno(libc::ENOMEM))
        }
        // Only the first attempt is zero-copy; retries copy.
        Op::SendZc { .. } => matches!(
            errno,
            Errno::EAGAIN | Errno::EINTR | Errno(libc::ENOMEM | libc::EOPNOTSUPP | libc::ENOBUFS)
        ),
        Op::Read { .. }
        | Op::ReadOnce { .. }
        | Op::Write { .. }
        | Op::Sendfile { .. }
        | Op::Splice { .. } => errno == Errno(libc::ENOMEM),
        _ => false,
    }
}
