//! The TLS session of one connection. rustls never sees the socket: a receive fills a window with
//! ciphertext, which is decrypted into the window that frames are cut from, and responses are
//! encrypted into a window of their own, because logs and other readers share their bytes.
//!
//! During the handshake the session's state travels to a login thread and back, as a
//! [`HandshakeStep`]. rustls allocates for each record, an exception to the hot path's rule.

use std::collections::VecDeque;
use std::io::{ErrorKind, IoSlice, Read, Write};
use std::sync::Arc;

use rustls::{ServerConfig, ServerConnection};

use super::receive_buffer::ReceiveBuffer;
use super::refill::step_bytes;
use crate::io::buffers::{Pool, Slice, Window};
use crate::shard::response::Piece;
use crate::shard::security::{CertificateName, certificate_name, explain_handshake};

/// The first byte of a ClientHello's record.
const HANDSHAKE_RECORD: u8 = 22;
/// The most plaintext in one record, and an upper bound on what a record adds to it.
const RECORD_BYTES_MAX: usize = 16 << 10;
const RECORD_OVERHEAD_BYTES: usize = 32;
/// Most pieces that share a record.
const RECORD_PIECES_MAX: usize = 16;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum TlsPhase {
    #[default]
    Handshaking,
    /// A login thread has the state.
    Away,
    Established,
    /// The handshake has failed, and only its alert is left to send.
    Failed,
}

#[derive(Debug, Default)]
pub(super) struct TlsSession {
    phase: TlsPhase,
    /// `None` before the first step of the handshake, and during each.
    state: Option<Box<ServerConnection>>,
    /// Received bytes that rustls has not taken yet.
    ciphertext: ReceiveBuffer,
    /// Bytes of responses that are encrypted, but not known to be sent.
    encrypted_bytes: u64,
    certificate_name: Option<CertificateName>,
}

impl TlsSession {
    pub fn phase(&self) -> TlsPhase {
        self.phase
    }

    pub fn ciphertext(&mut self) -> &mut ReceiveBuffer {
        &mut self.ciphertext
    }

    pub fn certificate_name(&self) -> Option<&CertificateName> {
        self.certificate_name.as_ref()
    }

    /// The host name that the client asked for (SNI).
    pub fn server_name(&self) -> Option<&str> {
        self.state.as_ref()?.server_name()
    }

    /// Returns true if nothing can be done without another receive. Bytes that are already here
    /// come first: the peer may be waiting for the response to them.
    pub fn needs_receive(&self) -> bool {
        !self.ciphertext.has_bytes()
            && match self.phase {
                TlsPhase::Handshaking => true,
                TlsPhase::Established => self.state.as_ref().is_some_and(|one| one.wants_read()),
                TlsPhase::Away | TlsPhase::Failed => false,
            }
    }

    /// Gives up the state and a copy of the received bytes, for a login thread.
    pub fn begin_step(&mut self) -> HandshakeStep {
        self.phase = TlsPhase::Away;
        let received = self.ciphertext.window_mut().map(|window| window.bytes().to_vec());
        HandshakeStep { state: self.state.take(), received: received.unwrap_or_default() }
    }

    /// Ends a handshake whose step no login thread has taken.
    pub fn abandon_step(&mut self) {
        self.phase = TlsPhase::Failed;
    }

    /// Takes the state back. An error is the reason why the handshake failed.
    pub fn end_step(&mut self, step: HandshakeResult) -> Result<(), String> {
        (self.state, self.phase) = (step.state, TlsPhase::Failed);
        let taken = step.taken_bytes?;
        self.ciphertext.window_mut().into_iter().for_each(|window| window.skip(taken));
        let is_done = self.state.as_ref().is_some_and(|state| !state.is_handshaking());
        self.phase = if is_done { TlsPhase::Established } else { TlsPhase::Handshaking };
        self.certificate_name = step.certificate_name;
        Ok(())
    }

    /// Decrypts until `into` is full or the ciphertext is used up. Returns false at the end of the
    /// stream.
    pub fn decrypt(&mut self, into: &mut Window) -> Result<bool, String> {
        let state = self.state.as_mut().expect("the handshake is complete");
        let before = into.len();
        while into.spare_len() > 0 {
            match state.reader().read(into.spare_mut()) {
                Ok(0) => return Ok(into.len() > before),
                Ok(bytes) => into.grow(bytes),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    let window = self.ciphertext.window_mut();
                    let Some(window) = window.filter(|one| !one.is_empty()) else { break };
                    let taken = feed(state, window.bytes())?;
                    window.skip(taken);
                }
                Err(error) => return Err(error.to_string()),
            }
        }
        Ok(true)
    }

    /// Returns the next ciphertext to send: what rustls holds, and then the front of `output`.
    pub fn encrypt(
        &mut self,
        output: &mut VecDeque<Piece>,
        unsent_bytes: usize,
        pool: &Pool,
    ) -> Option<Slice> {
        let state = self.state.as_mut().filter(|one| one.wants_write() || !output.is_empty())?;
        let records = unsent_bytes / RECORD_BYTES_MAX + output.len() / RECORD_PIECES_MAX + 2;
        let wanted = unsent_bytes + records * RECORD_OVERHEAD_BYTES;
        let mut window = pool.window_past_bound(wanted.min(step_bytes(pool)));
        loop {
            while state.wants_write() && window.spare_len() > 0 {
                let bytes = state.write_tls(&mut window.spare_mut()).expect("memory takes bytes");
                window.grow(bytes);
            }
            let room = window.spare_len().saturating_sub(RECORD_OVERHEAD_BYTES);
            if room == 0 || !matches!(output.front(), Some(Piece::Bytes(_))) {
                return Some(window.take(window.len()));
            }
            self.encrypted_bytes += encrypt_record(state, output, room.min(RECORD_BYTES_MAX));
        }
    }

    /// Returns the bytes of responses that have left, after a complete send.
    pub fn take_sent_bytes(&mut self) -> u64 {
        let holds_more = self.state.as_ref().is_some_and(|state| state.wants_write());
        if holds_more { 0 } else { std::mem::take(&mut self.encrypted_bytes) }
    }
}

/// Moves up to `bytes_max` from the front of `output` into one record, and returns their number.
fn encrypt_record(
    state: &mut ServerConnection,
    output: &mut VecDeque<Piece>,
    bytes_max: usize,
) -> u64 {
    let (mut parts, mut count, mut total) = ([IoSlice::new(&[]); RECORD_PIECES_MAX], 0, 0);
    for (part, piece) in parts.iter_mut().zip(&*output) {
        let Piece::Bytes(bytes) = piece else { break };
        *part = IoSlice::new(&bytes[..bytes.len().min(bytes_max - total)]);
        (count, total) = (count + 1, total + part.len());
        if total == bytes_max {
            break;
        }
    }
    let written = state.writer().write_vectored(&parts[..count]).expect("memory takes bytes");
    assert_eq!(written, total, "rustls's buffer is empty, and larger than a record");
    let mut left = total;
    while let Some(piece) = output.pop_front_if(|piece| piece.len() <= left) {
        left -= piece.len();
    }
    if let Some(Piece::Bytes(bytes)) = output.front_mut().filter(|_| left > 0) {
        *bytes = bytes.part(left, bytes.len() - left);
    }
    total as u64
}

/// Passes some of `ciphertext` to rustls, and returns how much.
fn feed(state: &mut ServerConnection, mut ciphertext: &[u8]) -> Result<usize, String> {
    let taken = state.read_tls(&mut ciphertext).map_err(|error| error.to_string())?;
    state.process_new_packets().map_err(|error| explain_handshake(&error))?;
    if taken == 0 { Err("the client has ended the session".into()) } else { Ok(taken) }
}

/// The work of a login thread on the bytes that a handshake has received.
pub(super) struct HandshakeStep {
    state: Option<Box<ServerConnection>>,
    received: Vec<u8>,
}

#[derive(Debug)]
pub(super) struct HandshakeResult {
    state: Option<Box<ServerConnection>>,
    /// The bytes that belonged to the handshake, or why it failed.
    taken_bytes: Result<usize, String>,
    certificate_name: Option<CertificateName>,
}

impl HandshakeStep {
    pub fn run(mut self, config: Arc<ServerConfig>) -> HandshakeResult {
        let taken_bytes = self.advance(config);
        let certificate_name = self.state.as_deref().and_then(certificate_name);
        HandshakeResult { state: self.state, taken_bytes, certificate_name }
    }

    fn advance(&mut self, config: Arc<ServerConfig>) -> Result<usize, String> {
        let state = match &mut self.state {
            Some(state) => state,
            // No alert is sent: Kafka's Java client would read it as the length of a huge response.
            None if self.received.first() != Some(&HANDSHAKE_RECORD) => {
                return Err("plain client on a TLS port: turn on TLS in the client".into());
            }
            none => none.insert(Box::new(
                ServerConnection::new(config).map_err(|e| explain_handshake(&e))?,
            )),
        };
        let mut taken = 0;
        while taken < self.received.len() && state.is_handshaking() {
            taken += feed(state, &self.received[taken..])?;
        }
        Ok(taken)
    }
}
