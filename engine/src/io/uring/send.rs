//! Sends that take more than one SQE or CQE: zero-copy sends, sendfile and splice.
//!
//! A zero-copy send completes before the kernel releases its buffers. This module keeps them alive
//! until the notification, within limits.

use super::UringIo;
use super::entries::{self, OpState};
use crate::io::buffers::BufList;
use crate::io::op::{Errno, FileId, Op, Outcome, Tag, Token};
use crate::io::sys;

/// Maximum bytes pinned per socket. Beyond it, sends copy.
const SOCKET_BYTES_MAX: usize = 4 << 20;

/// Largest MSG_MORE send that is treated as a response header.
pub(super) const HEADER_BYTES_MAX: usize = 1 << 10;

/// At most one op in this many may be a pinned zero-copy send.
pub(super) const OPS_PER_PIN: usize = 8;

/// Accounts for the memory that zero-copy sends have pinned.
pub(super) struct Pins {
    /// Pinned bytes by socket slot.
    of_sockets: Vec<usize>,
    bytes: usize,
    bytes_max: usize,
    /// Zero-copy sends whose notification is outstanding.
    pub sends: usize,
    sends_max: usize,
    /// Empty buffer lists, kept for their capacity.
    spare: Vec<BufList>,
}

impl Pins {
    pub fn new(bytes_max: usize, ops_max: usize) -> Pins {
        Pins {
            of_sockets: Vec::new(),
            bytes: 0,
            bytes_max,
            sends: 0,
            sends_max: ops_max / OPS_PER_PIN,
            spare: Vec::new(),
        }
    }

    pub fn of(&self, socket: u32) -> usize {
        self.of_sockets.get(socket as usize).copied().unwrap_or(0)
    }

    fn have_capacity(&self, socket: FileId) -> bool {
        self.sends < self.sends_max
            && self.bytes < self.bytes_max
            && self.of(socket.slot) < SOCKET_BYTES_MAX
    }

    fn add(&mut self, socket: FileId, bytes: usize) {
        let slot = socket.slot as usize;
        if self.of_sockets.len() <= slot {
            self.of_sockets.resize(slot + 1, 0);
        }
        self.of_sockets[slot] += bytes;
        self.bytes += bytes;
        self.sends += 1;
    }

    fn remove(&mut self, socket: FileId, bytes: usize) {
        self.of_sockets[socket.slot as usize] -= bytes;
        self.bytes -= bytes;
        self.sends -= 1;
    }

    /// Slots of the sockets with pinned memory.
    pub fn sockets(&self) -> impl Iterator<Item = u32> {
        let held = (0..).zip(&self.of_sockets);
        held.filter_map(|(slot, bytes)| (*bytes > 0).then_some(slot))
    }
}

impl UringIo {
    /// Starts a zero-copy send. Falls back to a copying send beyond the limits, or if the kernel
    /// rejects it (ENOMEM, EOPNOTSUPP).
    pub(super) fn start_send_zc(&mut self, op: Op, tag: Tag) -> Token {
        let Op::SendZc { socket, bufs, .. } = &op else { unreachable!("only zero-copy sends") };
        let (socket, bytes) = (*socket, bufs.len());
        if bytes == 0 || !self.has_send_zc || !self.pins.have_capacity(socket) {
            return self.start_entry(op, tag);
        }
        if let Err(errno) = self.files.fd(socket) {
            return self.complete_now(op, tag, Err(errno));
        }
        let state = match entries::prepare(&op, &mut self.vectors) {
            Ok(state) => state,
            Err(errno) => return self.complete_now(op, tag, Err(errno)),
        };
        self.files.hold(socket);
        self.pins.add(socket, bytes);
        self.counters.by_reference += 1;
        let entry = entries::send_zc(&op, &state, self.target(socket));
        let token = self.insert_and_push(op, tag, state, entry);
        self.slots.get_mut(token).expect("inserted above").pinned = Some(bytes);
        token
    }

    /// Completes a send whose buffers are still pinned. The op returns to the submitter; the slot
    /// keeps its own references to the buffers until the notification.
    pub(super) fn complete_pinned(&mut self, token: Token, result: Result<u32, Errno>) {
        let mut held = self.pins.spare.pop().unwrap_or_default();
        let slot = self.slots.get_mut(token).expect("answered once");
        let Op::SendZc { socket, bufs, .. } = &slot.op else { unreachable!("only sends pin") };
        held.hold_all(bufs);
        let stays = Op::SendZc { socket: *socket, bufs: held, more: false };
        let op = std::mem::replace(&mut slot.op, stays);
        slot.detached = true;
        self.detached += 1;
        let tag = slot.tag;
        if let OpState::Iovecs(vector) = std::mem::replace(&mut slot.state, OpState::None) {
            self.vectors.push(vector);
        }
        self.finish(op, tag, result.map(Outcome::Bytes));
    }

    /// Releases a send's buffers, which the kernel no longer references.
    pub(super) fn unpin(&mut self, token: Token) {
        let Some(slot) = self.slots.get_mut(token) else { return };
        let Some(bytes) = slot.pinned.take() else { return };
        let Op::SendZc { socket, .. } = &slot.op else { unreachable!("only sends pin") };
        let socket = *socket;
        self.pins.remove(socket, bytes);
        if !slot.detached {
            // The send has not completed yet, so its op still needs the slot.
            return;
        }
        let slot = self.slots.remove(token).expect("found above");
        self.kernel_ops -= 1;
        self.detached -= 1;
        if let Op::SendZc { mut bufs, .. } = slot.op {
            bufs.clear();
            self.pins.spare.push(bufs);
        }
        self.release(socket);
    }

    /// A zero-copy send whose CQE lacks IORING_CQE_F_MORE gets no notification: unpin it now.
    pub(super) fn unpin_unless_more(&mut self, token: Token, more: bool) {
        let slot = self.slots.get(token);
        // A retry copies, and the notification of the first attempt is still to come.
        if !more && slot.is_some_and(|slot| slot.pinned.is_some() && slot.tries == 0) {
            self.unpin(token);
        }
    }

    /// Sends the header of a sendfile or splice response as a system call, because an SQE would
    /// delay the body by one iteration. MSG_MORE corks the header until the body follows.
    pub(super) fn start_header(&mut self, op: Op, tag: Tag) -> Token {
        let Op::Send { socket, bufs, more } = &op else { unreachable!("only sends") };
        let fd = self.files.fd(*socket);
        match fd.and_then(|fd| sys::send(fd, bufs, *more, &mut self.iovecs)) {
            Err(Errno::EAGAIN | Errno::EINTR) => self.start_entry(op, tag),
            result => {
                self.counters.calls += 1;
                self.complete_now(op, tag, result.map(Outcome::Bytes))
            }
        }
    }

    /// Starts a sendfile or splice, with a POLLOUT SQE while the socket is full.
    pub(super) fn start_file_send(&mut self, op: Op, tag: Tag) -> Token {
        let (Op::Sendfile { socket, file, .. } | Op::Splice { socket, file, .. }) = op else {
            unreachable!("only ops that send a file")
        };
        if let Err(errno) = self.files.fd(socket).and_then(|_| self.files.fd(file)) {
            return self.complete_now(op, tag, Err(errno));
        }
        let state = match op {
            Op::Splice { len: 1.., is_on_ring, .. } => match self.pipes.take() {
                Some(pipe) if is_on_ring => {
                    OpState::RingSplice { pipe, file: self.files.held_fd(file), is_polling: false }
                }
                pipe => pipe.map_or(OpState::None, OpState::SplicePipe),
            },
            _ => OpState::None,
        };
        self.files.hold(socket);
        self.files.hold(file);
        let is_on_ring = matches!(state, OpState::RingSplice { .. });
        let token = self.insert(op, tag, state);
        if is_on_ring {
            self.counters.punted += 1;
            self.resubmit(token);
        } else {
            self.continue_file_send(token);
        }
        token
    }

    /// Takes the result of one SQE of a splice on the ring, and submits the next.
    pub(super) fn continue_ring_splice(&mut self, token: Token, result: Result<u32, Errno>) {
        let slot = self.slots.get_mut(token).expect("checked by the caller");
        let OpState::RingSplice { pipe, is_polling, .. } = &mut slot.state else {
            unreachable!("checked by the caller")
        };
        let ended = match result {
            Ok(_) if std::mem::take(is_polling) => None,
            Ok(0) if pipe.buffered() > 0 => Some(Err(Errno(libc::EPIPE))),
            Ok(bytes) => {
                pipe.record(bytes);
                (pipe.buffered() == 0).then(|| Ok(pipe.sent()))
            }
            Err(errno) if errno.is_transient() && pipe.buffered() > 0 => {
                *is_polling = true;
                None
            }
            Err(errno) => Some(Err(errno)),
        };
        match ended.or(slot.cancelled.then_some(Err(Errno::ECANCELED))) {
            Some(result) => self.end(token, result),
            None => {
                self.counters.punted += u64::from(!*is_polling);
                self.resubmit(token);
            }
        }
    }

    /// Sends until the socket is full: through the op's pipe, or with sendfile(2) if it has none.
    pub(super) fn continue_file_send(&mut self, token: Token) {
        let slot = self.slots.get_mut(token).expect("checked by the caller");
        let (Op::Sendfile { socket, file, pos, len } | Op::Splice { socket, file, pos, len, .. }) =
            slot.op
        else {
            unreachable!("only ops that send a file")
        };
        let (to, from) = (self.files.held_fd(socket), self.files.held_fd(file));
        self.counters.calls += 1;
        let sent = match &mut slot.state {
            OpState::SplicePipe(splice_pipe) => splice_pipe.transfer(to, from, pos, len),
            _ => sys::sendfile(to, from, pos, len),
        };
        match sent {
            Err(Errno::EAGAIN | Errno::EINTR) if !slot.cancelled => self.resubmit(token),
            Err(Errno::EAGAIN | Errno::EINTR) => self.end(token, Err(Errno::ECANCELED)),
            result => self.end(token, result),
        }
    }
}
