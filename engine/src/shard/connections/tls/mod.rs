//! The TLS session of one connection. A receive fills a window with ciphertext, which is decrypted
//! into the window that frames are cut from. Responses are encrypted into a window of their own,
//! because logs and other readers share their bytes.
//!
//! rustls does all of TLS, and `endpoint.rs` drives it: on a login thread during the handshake, and
//! then on the shard. It allocates for each record, which is an exception to the hot path's rule.

mod endpoint;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use rustls::{ContentType, ServerConfig};

use self::endpoint::{Endpoint, OVERHEAD_BYTES, PLAINTEXT_BYTES_MAX, PeerNames, SLACK_BYTES};
use super::receive_buffer::ReceiveBuffer;
use super::refill::step_bytes;
use crate::io::buffers::{Pool, Slice, Window};
use crate::messages::login::{CertificateName, explain_handshake};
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
    /// Only an alert may be left to send.
    Ended,
}

#[derive(Default)]
pub(super) struct TlsSession {
    phase: TlsPhase,
    /// `None` before the first step of the handshake, during each, and after the end.
    endpoint: Option<Box<Endpoint>>,
    /// Received bytes that are not decrypted yet.
    ciphertext: ReceiveBuffer,
    /// The handshake's records and the alerts that are not sent yet.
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
                || self.endpoint.as_ref().is_some_and(|it| it.needs_ciphertext()))
    }

    /// Returns true if TLS has records of its own to send.
    pub fn has_flight(&self) -> bool {
        !self.flight.is_empty()
    }

    /// Gives up the state and a copy of the received bytes, for a login thread.
    pub fn begin_step(&mut self) -> HandshakeStep {
        self.phase = TlsPhase::Away;
        let received = self.ciphertext.window_mut().map(|window| window.bytes().to_vec());
        HandshakeStep { endpoint: self.endpoint.take(), received: received.unwrap_or_default() }
    }

    /// Ends a handshake whose step no login thread has taken.
    pub fn abandon_step(&mut self) {
        self.phase = TlsPhase::Ended;
    }

    /// Takes the state back. An error is the reason why the handshake failed.
    pub fn end_step(&mut self, step: HandshakeResult) -> Result<(), String> {
        self.phase = TlsPhase::Ended;
        self.flight.extend(step.flight);
        let (endpoint, names) = step.progress?;
        self.phase = if names.is_some() { TlsPhase::Established } else { TlsPhase::Handshaking };
        (self.endpoint, self.names) = (Some(endpoint), names.unwrap_or_default());
        self.ciphertext.window_mut().into_iter().for_each(|window| window.skip(step.taken_bytes));
        Ok(())
    }

    /// Decrypts until `into` is full or the ciphertext is used up. Returns false at the end of the
    /// stream.
    pub fn decrypt(&mut self, into: &mut Window) -> Result<bool, String> {
        let endpoint = self.endpoint.as_mut().expect("the session is established");
        let (before, mut window) = (into.len(), self.ciphertext.window_mut());
        let mut input = window.as_deref_mut().map_or(&mut [][..], Window::bytes_mut);
        if let Err(error) = endpoint.decrypt(&mut input, into, &mut self.flight) {
            (self.endpoint, self.phase) = (None, TlsPhase::Ended);
            return Err(error.to_string());
        }
        let left = input.len();
        window.into_iter().for_each(|window| window.skip(window.len() - left));
        Ok(into.len() > before || !endpoint.is_peer_closed())
    }

    /// Returns the next ciphertext to send: the flight, or else the front of `output`.
    pub fn encrypt(
        &mut self,
        output: &mut VecDeque<Piece>,
        unsent_bytes: usize,
        pool: &Pool,
    ) -> Option<Slice> {
        self.endpoint.iter_mut().for_each(|endpoint| endpoint.update_worn_key(&mut self.flight));
        if self.has_flight() {
            return Some(pool.copied_past_bound(&std::mem::take(&mut self.flight)));
        }
        let endpoint = self.endpoint.as_mut().filter(|_| !output.is_empty())?;
        let overhead = unsent_bytes / OWN_RECORD_BYTES_MIN * OVERHEAD_BYTES + SLACK_BYTES;
        let mut window = pool.window_past_bound((unsent_bytes + overhead).min(step_bytes(pool)));
        while window.spare_len() > SLACK_BYTES && matches!(output.front(), Some(Piece::Bytes(_))) {
            let Some(len) = encrypt_front(endpoint, output, &mut window, pool) else {
                self.close();
                break;
            };
            self.encrypted_bytes += len as u64;
        }
        if window.is_empty() && self.phase == TlsPhase::Ended {
            return self.encrypt(output, unsent_bytes, pool);
        }
        Some(window.take(window.len()))
    }

    /// Returns the bytes of responses that have left, after a complete send.
    pub fn take_sent_bytes(&mut self) -> u64 {
        std::mem::take(&mut self.encrypted_bytes)
    }

    /// Ends the session, and returns its last bytes: `close_notify`, or the alert of an error.
    pub fn finish(&mut self) -> Vec<u8> {
        self.close();
        std::mem::take(&mut self.flight)
    }

    fn close(&mut self) {
        if let Some(endpoint) = self.endpoint.take_if(|_| self.phase == TlsPhase::Established) {
            endpoint.close(&mut self.flight);
            self.phase = TlsPhase::Ended;
        }
    }
}

/// Moves bytes from the front of `output` into one record in `out`, and returns their number.
fn encrypt_front(
    endpoint: &mut Endpoint,
    output: &mut VecDeque<Piece>,
    out: &mut Window,
    pool: &Pool,
) -> Option<usize> {
    let len_max = PLAINTEXT_BYTES_MAX.min(out.spare_len() - SLACK_BYTES);
    let gathered;
    let plaintext = match output.front() {
        Some(Piece::Bytes(bytes)) if bytes.len() >= OWN_RECORD_BYTES_MIN || output.len() == 1 => {
            &bytes[..bytes.len().min(len_max)]
        }
        _ => {
            gathered = gather(output, len_max, pool);
            gathered.bytes()
        }
    };
    let len = endpoint.encrypt(plaintext, out).then_some(plaintext.len())?;
    let mut left = len;
    while let Some(piece) = output.pop_front_if(|piece| piece.len() <= left) {
        left -= piece.len();
    }
    if let Some(Piece::Bytes(bytes)) = output.front_mut().filter(|_| left > 0) {
        *bytes = bytes.part(left, bytes.len() - left);
    }
    Some(len)
}

/// Copies up to `len_max` of the leading bytes of `output`.
fn gather(output: &VecDeque<Piece>, len_max: usize, pool: &Pool) -> Window {
    let (mut pieces, mut window) = (output.iter(), pool.window_past_bound(len_max));
    window.limit_spare(len_max);
    while window.spare_len() > 0
        && let Some(Piece::Bytes(bytes)) = pieces.next()
    {
        window.extend_from_slice(&bytes[..bytes.len().min(window.spare_len())]);
    }
    window
}

/// The work of a login thread on the bytes that a handshake has received.
pub(super) struct HandshakeStep {
    endpoint: Option<Box<Endpoint>>,
    received: Vec<u8>,
}

/// The state after a step, with the names if the handshake is complete, or why it has failed.
type HandshakeProgress = Result<(Box<Endpoint>, Option<PeerNames>), String>;

pub(super) struct HandshakeResult {
    progress: HandshakeProgress,
    /// The received bytes that belonged to the handshake.
    taken_bytes: usize,
    flight: Vec<u8>,
}

impl HandshakeStep {
    pub fn run(mut self, config: &ServerConfig) -> HandshakeResult {
        let (len, mut input, mut flight) =
            (self.received.len(), &mut self.received[..], Vec::new());
        let progress = advance(self.endpoint, config, &mut input, &mut flight);
        HandshakeResult { progress, taken_bytes: len - input.len(), flight }
    }
}

fn advance(
    begun: Option<Box<Endpoint>>,
    config: &ServerConfig,
    input: &mut &mut [u8],
    flight: &mut Vec<u8>,
) -> HandshakeProgress {
    let explain = |error| explain_handshake(&error);
    let mut endpoint = match begun {
        Some(endpoint) => endpoint,
        // No alert is sent: Kafka's Java client would read it as the length of a huge response.
        None if input.first() != Some(&ContentType::Handshake.into()) => {
            return Err("plain client on a TLS port: turn on TLS in the client".into());
        }
        None => Box::new(Endpoint::new(config).map_err(explain)?),
    };
    let names = endpoint.shake_hands(input, flight).map_err(explain)?;
    Ok((endpoint, names))
}
