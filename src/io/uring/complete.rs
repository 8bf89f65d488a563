//! Handles CQEs: converts results to [`Outcome`]s, retries transient failures, and drains the ring
//! when the engine is dropped.

use std::os::fd::AsRawFd;

use io_uring::{opcode, types};

use super::close::closed;
use super::entries::{self, Parts};
use super::ring::Completion;
use super::{CANCEL_ALL, DRAIN_WAIT, Slot, TRIES_MAX, UringIo, WAKE};
use crate::io::driver::{Kind, readahead};
use crate::io::op::{Errno, FileId, Op, Outcome, Tag, Token, check};
use crate::io::sys;
use crate::types::Micros;

impl UringIo {
    /// Starts an RWF_DONTCACHE read, with read-ahead disabled.
    pub(super) fn start_read_once(&mut self, file: FileId, op: Op, tag: Tag) -> Token {
        if let Ok(fd) = self.files.fd(file) {
            sys::read_exactly(fd, true);
        }
        self.start_entry(op, tag)
    }

    /// Handles all ready CQEs and finished worker calls.
    pub(super) fn drain(&mut self) {
        let mut completions = std::mem::take(&mut self.completions);
        self.ring.take(&mut completions);
        self.busy_poll.collected(completions.len());
        for completion in completions.drain(..) {
            self.complete(completion);
        }
        self.completions = completions;
        self.collect_calls();
    }

    fn complete(&mut self, completion: Completion) {
        match completion.user_data {
            WAKE => {
                self.wake_armed = false;
                self.arm_wake();
            }
            CANCEL_ALL => {}
            token if completion.is_notice => self.unpin(Token(token)),
            token => {
                self.unpin_refused(Token(token), completion.more);
                self.complete_op(Token(token), check(completion.result));
            }
        }
    }

    fn complete_op(&mut self, token: Token, result: Result<u32, Errno>) {
        // The token is stale if the op has already completed.
        let Some(slot) = self.slots.get_mut(token) else { return };
        match (&slot.op, result) {
            (Op::Sendfile { .. } | Op::Splice { .. }, Ok(_)) => self.send_pages(token),
            (&Op::ReadOnce { file, .. }, Err(Errno(libc::EOPNOTSUPP)))
                if matches!(slot.parts, Parts::Once) =>
            {
                slot.parts = Parts::None;
                sys::read_exactly(self.files.held_fd(file), false);
                self.resubmit(token);
            }
            (&Op::ReadAhead { file, pos, len }, Ok(_)) if !slot.cancelled => {
                let from = if let Parts::Ahead(from) = slot.parts { from } else { pos };
                let end = pos + u64::from(len);
                match readahead::left_out(self.files.held_fd(file), from, end) {
                    Some(next) => {
                        slot.parts = Parts::Ahead(next);
                        self.resubmit(token);
                    }
                    None => self.end(token, result),
                }
            }
            (op, Err(errno)) if is_repeated(op, errno) && slot.cancelled => {
                self.end(token, Err(Errno::ECANCELED));
            }
            (op, Err(errno)) if is_repeated(op, errno) && slot.tries < TRIES_MAX => {
                slot.tries += 1;
                self.resubmit(token);
            }
            _ => self.end(token, result),
        }
    }

    pub(super) fn end(&mut self, token: Token, result: Result<u32, Errno>) {
        if self.slots.get(token).is_some_and(|slot| slot.pinned.is_some()) {
            return self.answer_pinned(token, result);
        }
        let slot = self.slots.remove(token).expect("ended once");
        let Slot { mut op, tag, parts, unheard, .. } = slot;
        self.kernel_ops -= 1;
        let result = self.outcome(&mut op, parts, result);
        if unheard {
            self.unheard -= 1;
            return;
        }
        if let Some(file) = op.file() {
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
        parts: Parts,
        result: Result<u32, Errno>,
    ) -> Result<Outcome, Errno> {
        let peer = match parts {
            Parts::Peer(peer) => sys::peer_of(&peer.storage),
            Parts::Vector(vector) => {
                self.vectors.push(vector);
                None
            }
            Parts::Stat(_, buffer) => {
                return result.map(|_| Outcome::Stat(entries::stat_of(&buffer)));
            }
            Parts::Closing(raw) => return closed(raw, result),
            Parts::Passage(passage) => {
                let sent = result.or_else(|errno| passage.ended(errno));
                self.pipes.put(passage);
                return sent.map(Outcome::Bytes);
            }
            Parts::None
            | Parts::Once
            | Parts::Ahead(_)
            | Parts::Path(_)
            | Parts::Paths(..)
            | Parts::Dir(_) => None,
        };
        let n = match (&op, result) {
            // EALREADY: the target is already running and will still complete.
            (Op::Cancel { .. }, Err(Errno(libc::EALREADY))) => 0,
            (_, result) => result?,
        };
        Ok(match op {
            Op::Accept { .. } => {
                let socket = sys::own_fd(n);
                let is_near = sys::set_up_connection(socket.as_raw_fd(), peer);
                Outcome::Accepted { socket: self.add_file(socket, Kind::Socket), peer, is_near }
            }
            Op::Open { .. } => {
                let file = sys::as_file(sys::own_fd(n))?;
                Outcome::File(self.add_file(file, Kind::opened_by(op)))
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
            for completion in completions.drain(..) {
                match completion.user_data {
                    WAKE => self.wake_armed = false,
                    CANCEL_ALL => {}
                    token if completion.is_notice => self.unpin(Token(token)),
                    token if self.slots.get(Token(token)).is_some() => {
                        self.unpin_refused(Token(token), completion.more);
                        self.end(Token(token), check(completion.result));
                    }
                    _ => {}
                }
            }
            self.completions = completions;
            if self.pins.sends > 0 && sys::now().since(begun) > LAST_PATIENCE {
                let held = self.pins.sockets().filter_map(|slot| self.files.raw(slot));
                held.for_each(sys::break_off);
            }
        }
        Ok(())
    }
}

/// Time for peers to acknowledge zero-copy sends when the engine is dropped.
const LAST_PATIENCE: Micros = Micros(1_000_000);

/// True if the engine retries the op itself after this error. A sync is never retried: the kernel
/// may have marked its pages clean.
fn is_repeated(op: &Op, errno: Errno) -> bool {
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
