//! The TLS session of one connection. A receive fills a window with ciphertext, which is decrypted
//! into the window that frames are cut from. Responses are encrypted into a window of their own,
//! because logs and other readers share their bytes.
//!
//! | File              | Responsibility                                              |
//! |-------------------|-------------------------------------------------------------|
//! | `negotiation.rs`  | the handshake, by rustls, on a login thread                 |
//! | `record_layer.rs` | the records after it: data, alerts and key updates          |
//! | `traffic_key.rs`  | the layout of one record, and its encryption by aws-lc      |

mod negotiation;
mod record_layer;
#[cfg(test)]
mod tests;
mod traffic_key;

use std::collections::VecDeque;

use rustls::{ContentType, ServerConfig};

use self::negotiation::{HandshakeProgress, Negotiation, PeerNames};
use self::record_layer::{KEY_UPDATE_LEN_MAX, RecordLayer};
use self::traffic_key::{OVERHEAD_LEN_MAX, PLAINTEXT_LEN_MAX, Plaintext, TrafficKey};
use super::receive_buffer::ReceiveBuffer;
use super::refill::step_bytes;
use crate::io::buffers::{Pool, Slice, Window};
use crate::messages::login::CertificateName;
use crate::shard::response::Piece;

/// A piece of this size is encrypted from where it is. Smaller ones are copied to share a record.
const OWN_RECORD_BYTES_MIN: usize = 4 << 10;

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

#[derive(Default)]
pub(super) struct TlsSession {
    phase: TlsPhase,
    /// This is present between two steps of the handshake, and `records` after the last.
    negotiation: Option<Box<Negotiation>>,
    records: Option<Box<RecordLayer>>,
    /// Received bytes that are not decrypted yet.
    ciphertext: ReceiveBuffer,
    /// The handshake's records that are not sent yet.
    flight: Vec<u8>,
    /// Bytes of responses that are encrypted, but not known to be sent.
    encrypted_bytes: u64,
    names: PeerNames,
}

impl std::fmt::Debug for TlsSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "TlsSession({:?})", self.phase)
    }
}

impl TlsSession {
    pub fn phase(&self) -> TlsPhase {
        self.phase
    }

    pub fn ciphertext(&mut self) -> &mut ReceiveBuffer {
        &mut self.ciphertext
    }

    pub fn certificate_name(&self) -> Option<&CertificateName> {
        self.names.certificate.as_ref()
    }

    /// The host name that the client asked for (SNI).
    pub fn server_name(&self) -> Option<&str> {
        self.names.server.as_deref()
    }

    /// Returns true if nothing can be done without another receive. Bytes that are already here
    /// come first: the peer may be waiting for the response to them.
    pub fn needs_receive(&self) -> bool {
        !self.ciphertext.has_bytes()
            && (self.phase == TlsPhase::Handshaking
                || self.records.as_ref().is_some_and(|records| records.needs_ciphertext()))
    }

    /// Gives up the state and a copy of the received bytes, for a login thread.
    pub fn begin_step(&mut self) -> HandshakeStep {
        self.phase = TlsPhase::Away;
        let received = self.ciphertext.window_mut().map(|window| window.bytes().to_vec());
        HandshakeStep { state: self.negotiation.take(), received: received.unwrap_or_default() }
    }

    /// Ends a handshake whose step no login thread has taken.
    pub fn abandon_step(&mut self) {
        self.phase = TlsPhase::Failed;
    }

    /// Takes the state back. An error is the reason why the handshake failed.
    pub fn end_step(&mut self, step: HandshakeResult) -> Result<(), String> {
        self.phase = TlsPhase::Failed;
        self.flight.extend(step.flight);
        self.phase = match step.progress? {
            HandshakeProgress::Incomplete(negotiation) => {
                self.negotiation = Some(negotiation);
                TlsPhase::Handshaking
            }
            HandshakeProgress::Complete(records, names) => {
                (self.records, self.names) = (Some(records), names);
                TlsPhase::Established
            }
        };
        self.ciphertext.window_mut().into_iter().for_each(|window| window.skip(step.taken_bytes));
        Ok(())
    }

    /// Decrypts until `into` is full or the ciphertext is used up. Returns false at the end of the
    /// stream.
    pub fn decrypt(&mut self, into: &mut Window) -> Result<bool, String> {
        let records = self.records.as_mut().expect("the handshake is complete");
        let (before, window) = (into.len(), self.ciphertext.window_mut());
        let mut input = window.as_deref().map_or(&[][..], Window::bytes);
        records.decrypt(&mut input, into).map_err(|error| error.to_string())?;
        let left = input.len();
        window.into_iter().for_each(|window| window.skip(window.len() - left));
        Ok(into.len() > before || !records.is_closed())
    }

    /// Returns the next ciphertext to send: the handshake's, or else the front of `output`.
    pub fn encrypt(
        &mut self,
        output: &mut VecDeque<Piece>,
        unsent_bytes: usize,
        pool: &Pool,
    ) -> Option<Slice> {
        if !self.flight.is_empty() {
            return Some(pool.copied_past_bound(&std::mem::take(&mut self.flight)));
        }
        let records = self.records.as_mut().filter(|_| !output.is_empty())?;
        let overhead = (unsent_bytes / OWN_RECORD_BYTES_MIN + 1) * OVERHEAD_LEN_MAX;
        let wanted = unsent_bytes + overhead + KEY_UPDATE_LEN_MAX;
        let mut window = pool.window_past_bound(wanted.min(step_bytes(pool)));
        while window.spare_len() > KEY_UPDATE_LEN_MAX + OVERHEAD_LEN_MAX
            && matches!(output.front(), Some(Piece::Bytes(_)))
        {
            let key = records.sending_key(&mut window);
            self.encrypted_bytes += seal_front(key, output, &mut window) as u64;
        }
        Some(window.take(window.len()))
    }

    /// Returns the bytes of responses that have left, after a complete send.
    pub fn take_sent_bytes(&mut self) -> u64 {
        std::mem::take(&mut self.encrypted_bytes)
    }
}

/// Moves bytes from the front of `output` into one record in `out`, and returns their number.
fn seal_front(key: &mut TrafficKey, output: &mut VecDeque<Piece>, out: &mut Window) -> usize {
    let len_max = PLAINTEXT_LEN_MAX.min(out.spare_len() - OVERHEAD_LEN_MAX);
    let (plaintext, len) = match output.front() {
        Some(Piece::Bytes(bytes)) if bytes.len() >= OWN_RECORD_BYTES_MIN => {
            let len = bytes.len().min(len_max);
            (Plaintext::Borrowed(&bytes[..len]), len)
        }
        _ => {
            let len = gather(output, &mut out.spare_mut()[key.plaintext_at()..][..len_max]);
            (Plaintext::InPlace(len), len)
        }
    };
    let record_len = key.seal(ContentType::ApplicationData, plaintext, out.spare_mut());
    out.grow(record_len);
    let mut left = len;
    while let Some(piece) = output.pop_front_if(|piece| piece.len() <= left) {
        left -= piece.len();
    }
    if let Some(Piece::Bytes(bytes)) = output.front_mut().filter(|_| left > 0) {
        *bytes = bytes.part(left, bytes.len() - left);
    }
    len
}

/// Copies as many of the leading bytes of `output` as fit, and returns their number.
fn gather(output: &VecDeque<Piece>, into: &mut [u8]) -> usize {
    let (mut pieces, mut at) = (output.iter(), 0);
    while at < into.len()
        && let Some(Piece::Bytes(bytes)) = pieces.next()
    {
        let len = bytes.len().min(into.len() - at);
        into[at..at + len].copy_from_slice(&bytes[..len]);
        at += len;
    }
    at
}

/// The work of a login thread on the bytes that a handshake has received.
pub(super) struct HandshakeStep {
    state: Option<Box<Negotiation>>,
    received: Vec<u8>,
}

pub(super) struct HandshakeResult {
    progress: Result<HandshakeProgress, String>,
    /// The received bytes that belonged to the handshake.
    taken_bytes: usize,
    flight: Vec<u8>,
}

impl HandshakeStep {
    pub fn run(self, config: &ServerConfig) -> HandshakeResult {
        let (mut input, mut flight) = (&self.received[..], Vec::new());
        let progress = negotiation::advance(self.state, config, &mut input, &mut flight);
        HandshakeResult { progress, taken_bytes: self.received.len() - input.len(), flight }
    }
}
