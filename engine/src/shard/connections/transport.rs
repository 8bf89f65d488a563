//! The seam between a socket and the frames on it. Every received byte and every sent piece passes
//! through [`Transport`], and no other file makes a receive or a send.
//!
//! With plain TCP the kernel receives into the buffer that frames are cut from, and sends pieces
//! from where they are. With TLS both pass through `tls/`. The transport does no I/O itself, but
//! returns operations and takes their results. At most one receive and one send are in flight.

use std::collections::VecDeque;

use super::receive_buffer::ReceiveBuffer;
use super::refill::{finish_read, refill, step_bytes};
use super::tls::{TlsPhase, TlsSession};
use crate::deque::pop_front_if;
use crate::io::buffers::{BufList, Pool, Window};
use crate::io::prefetch::prefetch_front;
use crate::io::send_path::SendPath;
use crate::io::{Errno, FileId, Io, Op, Outcome};
use crate::messages::login::CertificateName;
use crate::shard::context::Context;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::response::{FilePart, Piece};
use crate::shard::work::{Continuation, WorkBudget, cost};
use crate::types::Micros;

const SEND_SLICES_MAX: usize = 64;
/// A send takes no further piece beyond this size, and no more of a file, so it is a short step.
const SEND_BYTES_MAX: usize = 1 << 20;
/// Output up to this size does not ask the budget, so an ack never waits for it.
const UNBUDGETED_BYTES_MAX: u64 = 16 << 10;
/// Shorter sends always copy: a zero-copy send has two completions, which cost more than the copy.
const SEND_ZC_BYTES_MIN: usize = 16 << 10;

/// How a connection gets more bytes for its frames.
pub(super) enum Intake {
    Receive(Op),
    /// Bytes that were already received are now in the receive buffer.
    Decrypted {
        bytes: usize,
        /// TLS has an answer of its own to send.
        has_flight: bool,
    },
    /// The TLS handshake comes first.
    Handshake,
    /// The peer has ended the TLS session.
    Ended,
    Failed(String),
}

#[derive(Debug)]
pub(in crate::shard) struct Transport {
    socket: FileId,
    tls: Option<Box<TlsSession>>,
    /// The time of the last transfer in either direction, or of the start of a wait for the peer.
    active_at: Micros,
    input: ReceiveBuffer,
    is_receiving: bool,
    is_silent: bool,
    output: VecDeque<Piece>,
    /// The bytes ever queued in `output`, and those of them that are sent.
    queued_bytes: u64,
    sent_bytes: u64,
    /// The value of `queued_bytes` behind the last [`Piece::Unread`].
    unread_end: u64,
    is_sending: bool,
    /// The next send is in the backlog.
    is_suspended: bool,
    /// The operation that `is_sending` stands for is a read of the bytes to send.
    is_reading: bool,
    /// The last fetch asked for zero-copy sends.
    uses_send_zc: bool,
    /// An empty list of slices, kept for its capacity.
    spare: Option<BufList>,
}

impl Transport {
    pub(super) fn new(socket: FileId, now: Micros) -> Transport {
        Transport {
            socket,
            tls: None,
            active_at: now,
            input: ReceiveBuffer::default(),
            is_receiving: false,
            is_silent: true,
            output: VecDeque::new(),
            queued_bytes: 0,
            sent_bytes: 0,
            unread_end: 0,
            is_sending: false,
            is_suspended: false,
            is_reading: false,
            uses_send_zc: false,
            spare: None,
        }
    }

    /// Makes a new connection begin with a TLS handshake.
    pub(super) fn expect_tls(&mut self) {
        self.tls = Some(Box::default());
    }

    pub(super) fn tls_mut(&mut self) -> Option<&mut TlsSession> {
        self.tls.as_deref_mut()
    }

    /// Returns true until the TLS handshake has succeeded.
    pub(super) fn is_handshaking(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.phase() != TlsPhase::Established)
    }

    /// Returns true if the TLS session can carry no more responses.
    pub(super) fn has_ended(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.phase() == TlsPhase::Ended)
    }

    /// Ends a TLS session, and returns its last alert. A send in flight waits for a peer that may
    /// never read, and the alert cannot overtake it, so then there is none.
    pub(super) fn take_last_alert(&mut self) -> Option<Vec<u8>> {
        let alert = self.tls.as_mut()?.finish();
        (!alert.is_empty() && (!self.is_sending || self.is_reading)).then_some(alert)
    }

    /// The common name of the client's verified certificate.
    pub(super) fn certificate_name(&self) -> Option<&CertificateName> {
        self.tls.as_ref()?.certificate_name()
    }

    /// Returns true if records may bypass user space, by sendfile(2), splice(2) or a zero-copy
    /// send. That holds for plain TCP, which sends them unchanged.
    pub fn allows_zero_copy(&self) -> bool {
        self.tls.is_none()
    }

    pub(super) fn socket(&self) -> FileId {
        self.socket
    }

    pub(super) fn active_at(&self) -> Micros {
        self.active_at
    }

    /// Notes that a wait for the peer starts. The time before it was the server's own.
    pub(super) fn begin_wait(&mut self, now: Micros) {
        self.active_at = now;
    }

    /// Returns true if the peer has never sent a byte.
    pub(super) fn is_silent(&self) -> bool {
        self.is_silent
    }

    pub(super) fn is_receiving(&self) -> bool {
        self.is_receiving
    }

    /// Returns true if no operation is in flight, and no step of a handshake.
    pub(super) fn is_idle(&self) -> bool {
        !self.is_receiving
            && !self.is_sending
            && self.tls.as_ref().is_none_or(|tls| tls.phase() != TlsPhase::Away)
    }

    pub(super) fn input(&self) -> &ReceiveBuffer {
        &self.input
    }

    pub(super) fn input_mut(&mut self) -> &mut ReceiveBuffer {
        &mut self.input
    }

    /// See [`ReceiveBuffer::prepare`] for the arguments, and for `None`.
    #[inline]
    pub(super) fn next_intake(
        &mut self,
        pool: &Pool,
        missing: usize,
        past_bound: bool,
        now: Micros,
    ) -> Option<Intake> {
        assert!(!self.is_receiving, "a connection has one receive at a time");
        let into = match &mut self.tls {
            None => self.input.prepare(pool, missing, past_bound)?,
            Some(tls) if tls.needs_receive() => {
                self.input.await_ciphertext();
                tls.ciphertext().prepare(pool, 0, past_bound)?
            }
            Some(tls) if tls.phase() != TlsPhase::Established => return Some(Intake::Handshake),
            Some(tls) => {
                let mut window = self.input.prepare(pool, missing, past_bound)?;
                let before = window.len();
                let (result, after) = (tls.decrypt(&mut window), window.len());
                self.input.filled(window, after - before);
                return Some(match result {
                    Ok(true) => {
                        Intake::Decrypted { bytes: after - before, has_flight: tls.has_flight() }
                    }
                    Ok(false) => Intake::Ended,
                    Err(why) => Intake::Failed(why),
                });
            }
        };
        self.is_receiving = true;
        self.begin_wait(now);
        Some(Intake::Receive(Op::Recv { socket: self.socket, into }))
    }

    /// Takes the result of a receive. Returns false at the end of the stream, or after an error.
    pub(super) fn received(
        &mut self,
        window: Window,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) -> bool {
        self.is_receiving = false;
        self.is_silent &= window.is_empty();
        let buffer = self.tls.as_mut().map_or(&mut self.input, |tls| tls.ciphertext());
        let bytes = match result {
            Ok(Outcome::Bytes(bytes)) => bytes as usize,
            Ok(other) => unreachable!("receive gave {other:?}"),
            Err(errno) if errno.is_transient() => {
                buffer.filled(window, usize::MAX);
                return true;
            }
            Err(_) => 0,
        };
        buffer.filled(window, bytes);
        self.active_at = now;
        bytes > 0
    }

    #[inline]
    pub(super) fn prefetch_output(&self) {
        prefetch_front(&self.output);
        self.spare.iter().for_each(BufList::prefetch);
    }

    pub(super) fn queue(&mut self, piece: Piece) {
        if piece.len() > 0 {
            self.queued_bytes += piece.len() as u64;
            if matches!(piece, Piece::Unread(..)) {
                self.unread_end = self.queued_bytes;
            }
            self.output.push_back(piece);
        }
    }

    pub(super) fn use_send_zc(&mut self, uses_send_zc: bool) {
        self.uses_send_zc = uses_send_zc;
    }

    pub(super) fn queued_bytes(&self) -> u64 {
        self.queued_bytes
    }

    pub(super) fn unsent_bytes(&self) -> u64 {
        self.queued_bytes - self.sent_bytes
    }

    pub(super) fn resume(&mut self) {
        self.is_suspended = false;
    }

    /// The next send, unless one is in flight, nothing is queued, the budget holds it back, or
    /// its bytes have to be read from the disk first.
    #[inline]
    pub(super) fn next_send<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) -> Option<Op> {
        if self.is_sending {
            return None;
        }
        if self.unsent_bytes() > UNBUDGETED_BYTES_MAX && !self.admit_send(cx.work, cx.pool, id) {
            return None;
        }
        self.continue_send(cx, id)
    }

    /// Like [`Transport::next_send`], for bytes that the budget has admitted already.
    #[inline]
    pub(super) fn continue_send<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
    ) -> Option<Op> {
        let is_ready = match self.output.front() {
            Some(Piece::File(part, _)) => await_if_evicted(cx, id, part),
            _ => self.sent_bytes >= self.unread_end || refill(cx, id, &mut self.output),
        };
        if !is_ready {
            (self.is_sending, self.is_reading) = (true, true);
            return None;
        }
        self.take_send(cx.pool)
    }

    /// The records at the front of the output, if they are still in their file.
    pub fn first_part(&self) -> Option<&FilePart> {
        let (Piece::File(part, _) | Piece::Unread(part, _)) = self.output.front()? else {
            return None;
        };
        Some(part)
    }

    /// Notes that the page cache has the first part again.
    pub(super) fn finish_reload(&mut self, now: Micros) {
        self.begin_wait(now);
        if let Some(Piece::File(part, _) | Piece::Unread(part, _)) = self.output.front_mut() {
            (part.cached_at, part.is_reloaded) = (Some(now), true);
        }
    }

    /// Takes the bytes of a read that has stood in for a send. An error is the end of their file.
    pub(super) fn finish_read(&mut self, bytes: Window, now: Micros) -> Result<(), u64> {
        self.begin_wait(now);
        finish_read(&mut self.output, bytes)
    }

    #[inline(never)]
    fn admit_send(&mut self, work: &mut WorkBudget, pool: &Pool, id: ConnId) -> bool {
        if self.is_suspended {
            return false;
        }
        let unsent_bytes = self.unsent_bytes() as usize;
        let cost = match (&self.tls, self.output.front(), self.output.get(1)) {
            (Some(_), ..) => cost::encrypted_send(unsent_bytes.min(step_bytes(pool))),
            _ if self.sent_bytes < self.unread_end => {
                2 * cost::copy(unsent_bytes.min(step_bytes(pool)))
            }
            (_, Some(first @ Piece::File(..)), _) | (_, Some(first), Some(Piece::File(..))) => {
                cost::copy(first.len().min(SEND_BYTES_MAX))
            }
            _ => cost::copy(unsent_bytes.min(SEND_BYTES_MAX)),
        };
        work.begin_turn();
        self.is_suspended = !work.spend(cost, Continuation::Send(id));
        !self.is_suspended
    }

    /// Makes a send of the front of the output, which is not unread, unless one is in flight.
    pub(super) fn take_send(&mut self, pool: &Pool) -> Option<Op> {
        if self.is_sending {
            return None;
        }
        if let Some(tls) = &mut self.tls {
            let unsent_bytes = (self.queued_bytes - self.sent_bytes) as usize;
            let ciphertext = tls.encrypt(&mut self.output, unsent_bytes, pool)?;
            let mut bufs = self.spare.take().unwrap_or_default();
            bufs.push(ciphertext);
            self.is_sending = true;
            return Some(Op::Send { socket: self.socket, bufs, more: !self.output.is_empty() });
        }
        let socket = self.socket;
        // The piece stays in the output, which keeps its file open.
        if let Piece::File(part, path) = self.output.front()? {
            let (file, pos, len) = (part.range.file.id(), part.pos(), send_len(part));
            self.is_sending = true;
            return Some(match path {
                SendPath::Splice => Op::Splice { socket, file, pos, len, is_on_ring: false },
                SendPath::RingSplice => Op::Splice { socket, file, pos, len, is_on_ring: true },
                _ => Op::Sendfile { socket, file, pos, len },
            });
        }
        let Some(Piece::Bytes(first)) = pop_front_if(&mut self.output, |_| true) else {
            unreachable!("the output was refilled");
        };
        self.is_sending = true;
        let mut bufs = self.spare.take().unwrap_or_default();
        bufs.push(first);
        while bufs.slices() < SEND_SLICES_MAX
            && bufs.len() < SEND_BYTES_MAX
            && let Some(Piece::Bytes(slice)) =
                self.output.pop_front_if(|piece| matches!(piece, Piece::Bytes(_)))
        {
            bufs.push(slice);
        }
        let more = !self.output.is_empty();
        Some(if self.uses_send_zc && bufs.len() >= SEND_ZC_BYTES_MIN {
            Op::SendZc { socket, bufs, more }
        } else {
            Op::Send { socket, bufs, more }
        })
    }

    /// Records that `op` has sent `bytes`. Returns its rest after a short send from memory.
    pub(super) fn sent(&mut self, mut op: Op, bytes: u32, now: Micros) -> Option<Op> {
        self.active_at = now;
        let has_rest = match &mut op {
            Op::Send { bufs, .. } | Op::SendZc { bufs, .. } => {
                bufs.advance(bytes as usize);
                !bufs.is_empty()
            }
            Op::Sendfile { len, .. } | Op::Splice { len, .. } => {
                assert!(bytes <= *len, "sent {bytes} of {len}");
                if let Some(Piece::File(part, _)) = self.output.front_mut() {
                    part.taken_bytes += bytes;
                    self.output.pop_front_if(|piece| piece.len() == 0);
                }
                false
            }
            other => unreachable!("{other:?} sends nothing"),
        };
        self.sent_bytes += match &mut self.tls {
            None => u64::from(bytes),
            Some(_) if has_rest => 0,
            Some(tls) => tls.take_sent_bytes(),
        };
        if has_rest {
            return Some(op);
        }
        if let Op::Send { mut bufs, .. } | Op::SendZc { mut bufs, .. } = op {
            bufs.clear();
            self.spare = Some(bufs);
        }
        self.is_sending = false;
        None
    }

    pub(super) fn end_operation(&mut self) {
        (self.is_sending, self.is_reading) = (false, false);
    }

    /// Returns true if the output waits for the server, and not for the peer.
    pub(super) fn delays_send(&self) -> bool {
        self.is_reading || self.is_suspended
    }

    pub(super) fn output_capacity(&self) -> usize {
        self.output.capacity()
    }

    pub(super) fn shrink_to_fit(&mut self) {
        self.output.shrink_to_fit();
    }
}

fn send_len(part: &FilePart) -> u32 {
    part.len().min(SEND_BYTES_MAX as u32)
}

/// Returns true if the page cache has the next bytes of a part. Otherwise it queues their reload,
/// because their send would read the drive on this thread, and nobody would check them.
fn await_if_evicted<I: Io>(cx: &mut Context<'_, I>, id: ConnId, part: &FilePart) -> bool {
    let is_cached = part.was_just_cached(cx.events.now())
        || cx.events.is_resident(part.range.file.id(), part.pos(), send_len(part));
    if !is_cached {
        cx.disk.queue_reload(id);
    }
    is_cached
}
