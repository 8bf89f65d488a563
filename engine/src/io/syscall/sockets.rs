//! Socket ops of the syscall engine. An op is tried at once, parked on EAGAIN, and retried when
//! epoll reports the socket ready.

use std::collections::VecDeque;
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::Duration;

use super::{COMPLETED, Pending, SyscallIo, WaitingOn};
use crate::io::driver::{FdKind, SplicePipe};
use crate::io::op::{Errno, FileId, Op, Outcome, Tag, Token};
use crate::io::sys;
use crate::types::Micros;

/// A socket's readiness and its parked ops.
#[derive(Default)]
pub(super) struct Readiness {
    readable: bool,
    writable: bool,
    hangup: bool,
    pub(super) readers: VecDeque<Token>,
    pub(super) writer: Option<Token>,
    /// The pipe of the splice in flight.
    splice_pipe: Option<SplicePipe>,
}

impl SyscallIo {
    pub(super) fn add_socket(&mut self, fd: OwnedFd, kind: FdKind) -> Result<FileId, Errno> {
        let raw = fd.as_raw_fd();
        let id = self.files.insert(fd, kind);
        let slot = id.slot as usize;
        if self.sockets.len() <= slot {
            self.sockets.resize_with(slot + 1, Readiness::default);
        }
        // A new socket counts as ready until an attempt returns EAGAIN.
        let state = &mut self.sockets[slot];
        assert!(state.readers.is_empty() && state.writer.is_none(), "slot {slot} is not free");
        (state.readable, state.writable, state.hangup) = (true, true, false);
        if let Err(errno) = self.epoll.watch(raw, id) {
            // No op holds the file yet, so this close drops the descriptor.
            drop(self.files.close(id));
            return Err(errno);
        }
        Ok(id)
    }

    /// Tries a socket op once, without blocking.
    fn attempt(&mut self, op: &mut Op) -> Result<Outcome, Errno> {
        self.counters.calls += 1;
        match op {
            Op::Recv { socket, into } => {
                let (fd, spare) = (self.files.held_fd(*socket), into.spare_len());
                let n = sys::recv(fd, into.spare_mut())?;
                into.grow(n as usize);
                let state = &mut self.sockets[socket.slot as usize];
                // A short read has drained the socket, and epoll will report new data. After a
                // hang-up there is no further edge, so the socket stays readable.
                state.readable = n as usize == spare || state.hangup;
                Ok(Outcome::Bytes(n))
            }
            Op::Send { socket, bufs, more } | Op::SendZc { socket, bufs, more } => {
                let fd = self.files.held_fd(*socket);
                sys::send(fd, bufs, *more, &mut self.iovecs).map(Outcome::Bytes)
            }
            Op::Sendfile { socket, file, pos, len } => {
                let (to, from) = (self.files.held_fd(*socket), self.files.held_fd(*file));
                sys::sendfile(to, from, *pos, *len).map(Outcome::Bytes)
            }
            Op::Splice { socket, file, pos, len, .. } => {
                let (to, from) = (self.files.held_fd(*socket), self.files.held_fd(*file));
                let state = &mut self.sockets[socket.slot as usize];
                let sent = match state.splice_pipe.take().or_else(|| self.pipes.take()) {
                    None => sys::sendfile(to, from, *pos, *len),
                    Some(splice_pipe) => {
                        let splice_pipe = state.splice_pipe.insert(splice_pipe);
                        splice_pipe.transfer(to, from, *pos, *len)
                    }
                };
                sent.map(Outcome::Bytes)
            }
            Op::Accept { listener } => {
                let (socket, peer) = sys::accept(self.files.held_fd(*listener))?;
                let is_near = sys::set_up_connection(socket.as_raw_fd(), peer);
                let socket = self.add_socket(socket, FdKind::Socket)?;
                Ok(Outcome::Accepted { socket, peer, is_near })
            }
            other => unreachable!("not a socket op: {other:?}"),
        }
    }

    fn attempt_uninterrupted(&mut self, op: &mut Op) -> Result<Outcome, Errno> {
        loop {
            match self.attempt(op) {
                Err(Errno::EINTR) => {}
                result => return result,
            }
        }
    }

    pub(super) fn start_reader(&mut self, file: FileId, op: Op, tag: Tag) -> Token {
        let wanted =
            if matches!(op, Op::Accept { .. }) { FdKind::Listener } else { FdKind::Socket };
        let Some(mut op) = self.hold_sockets(op, tag, file, wanted) else { return COMPLETED };
        let state = &self.sockets[file.slot as usize];
        let alone = state.readers.is_empty();
        assert!(alone || wanted == FdKind::Listener, "one receive in flight per socket");
        if alone && state.readable {
            match self.attempt_uninterrupted(&mut op) {
                Err(Errno::EAGAIN) => self.sockets[file.slot as usize].readable = false,
                result => return self.end_socket_op(op, tag, result),
            }
        }
        let token = self.pending.insert(Pending { op, tag, waiting_on: WaitingOn::Reader(file) });
        self.sockets[file.slot as usize].readers.push_back(token);
        self.parked += 1;
        token
    }

    pub(super) fn start_writer(&mut self, socket: FileId, op: Op, tag: Tag) -> Token {
        let Some(mut op) = self.hold_sockets(op, tag, socket, FdKind::Socket) else {
            return COMPLETED;
        };
        let state = &self.sockets[socket.slot as usize];
        assert!(state.writer.is_none(), "one send in flight per socket");
        if state.writable {
            match self.attempt_uninterrupted(&mut op) {
                Err(Errno::EAGAIN) => self.sockets[socket.slot as usize].writable = false,
                result => return self.end_socket_op(op, tag, result),
            }
        }
        let token = self.pending.insert(Pending { op, tag, waiting_on: WaitingOn::Writer(socket) });
        self.sockets[socket.slot as usize].writer = Some(token);
        self.parked += 1;
        token
    }

    /// Validates a socket op and holds its files open. Completes an invalid or empty op and returns
    /// `None`.
    fn hold_sockets(&mut self, op: Op, tag: Tag, socket: FileId, kind: FdKind) -> Option<Op> {
        let source = op.source();
        let checked = self.files.kind(socket).and_then(|found| {
            if found != kind {
                return Err(Errno(libc::ENOTSOCK));
            }
            source.map_or(Ok(()), |file| self.files.fd(file).map(drop))?;
            op.trivial_result()
        });
        match checked {
            Ok(None) => {
                self.files.hold(socket);
                source.into_iter().for_each(|file| self.files.hold(file));
                Some(op)
            }
            Ok(Some(outcome)) => {
                self.finish(op, tag, Ok(outcome));
                None
            }
            Err(errno) => {
                self.finish(op, tag, Err(errno));
                None
            }
        }
    }

    fn end_socket_op(&mut self, op: Op, tag: Tag, mut result: Result<Outcome, Errno>) -> Token {
        if let Op::Splice { socket, .. } = &op
            && let Some(splice_pipe) = self.sockets[socket.slot as usize].splice_pipe.take()
        {
            if let Err(errno) = result {
                // A splice that was cancelled midway reports the bytes already sent.
                result = splice_pipe.result_after(errno).map(Outcome::Bytes);
            }
            self.pipes.put(splice_pipe);
        }
        self.release(op.file().expect("a socket op has a socket"));
        if let Some(file) = op.source() {
            self.release(file);
        }
        self.complete_now(op, tag, result)
    }

    /// Ends an op's hold on a file, and performs a deferred close after the last hold.
    pub(super) fn release(&mut self, file: FileId) {
        if let Some((fd, kind)) = self.files.release(file) {
            self.close_fd(COMPLETED, fd, kind);
        }
    }

    pub(super) fn end_parked(&mut self, token: Token, result: Result<Outcome, Errno>) {
        let Pending { op, tag, .. } = self.pending.remove(token).expect("parked ops are pending");
        self.parked -= 1;
        self.end_socket_op(op, tag, result);
    }

    /// Retries a parked op. Returns true if it has completed.
    fn retry(&mut self, token: Token) -> bool {
        // The op is taken out of the table for the attempt, which borrows the whole engine.
        let placeholder = Op::Timeout { at: Micros::NEVER };
        let pending = self.pending.get_mut(token).expect("parked ops are pending");
        let mut op = std::mem::replace(&mut pending.op, placeholder);
        let result = self.attempt_uninterrupted(&mut op);
        self.pending.get_mut(token).expect("attempts remove nothing").op = op;
        if matches!(result, Err(Errno::EAGAIN)) {
            return false;
        }
        self.end_parked(token, result);
        true
    }

    fn on_readable(&mut self, file: FileId) {
        let slot = file.slot as usize;
        while self.sockets[slot].readable {
            let Some(&token) = self.sockets[slot].readers.front() else { return };
            // Dequeue first: the last op on a closed file frees the slot.
            self.sockets[slot].readers.pop_front();
            if !self.retry(token) {
                self.sockets[slot].readers.push_front(token);
                self.sockets[slot].readable = false;
            }
        }
    }

    fn on_writable(&mut self, file: FileId) {
        let slot = file.slot as usize;
        let Some(token) = self.sockets[slot].writer.take() else { return };
        let reads_file = self.pending.get(token).is_some_and(|it| it.op.source().is_some());
        if reads_file && self.sockets[slot].splice_pipe.is_none() {
            self.end_parked(token, Err(Errno::EAGAIN));
        } else if !self.retry(token) {
            self.sockets[slot].writer = Some(token);
            self.sockets[slot].writable = false;
        }
    }

    /// Calls epoll_wait once and handles its events. Returns true if a wake-up was among them.
    pub(super) fn poll(&mut self, timeout: Option<Duration>) -> Result<bool, Errno> {
        self.counters.enters += 1;
        let count = self.epoll.wait(timeout)?;
        let mut woken = false;
        for index in 0..count {
            let ready = self.epoll.ready(index);
            let Some(file) = ready.file else {
                // An error only means that the counter was already reset.
                let _ = sys::eventfd_take(self.wake.fd());
                woken = true;
                continue;
            };
            if !self.files.is_current(file) {
                continue;
            }
            let state = &mut self.sockets[file.slot as usize];
            state.hangup |= ready.hangup;
            state.readable |= ready.readable;
            state.writable |= ready.writable;
            if ready.readable {
                self.on_readable(file);
            }
            // The reader may have been the last op on a closed file.
            if ready.writable && self.files.is_current(file) {
                self.on_writable(file);
            }
        }
        Ok(woken)
    }
}
