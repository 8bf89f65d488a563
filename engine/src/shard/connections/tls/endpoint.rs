//! Drives a rustls connection through its unbuffered API, which decrypts in the caller's buffer.
//! rustls checks every byte. This file reads only a record's length, to know where it ends.

use std::sync::{Arc, OnceLock};

use rustls::server::{
    ClientHello, ResolvesServerCert, ServerConnectionData, UnbufferedServerConnection,
};
use rustls::sign::CertifiedKey;
use rustls::unbuffered::{ConnectionState, EncodeError, EncodeTlsData, WriteTraffic};
use rustls::{ContentType, Error, ServerConfig};

use crate::io::buffers::Window;
use crate::messages::login::{CertificateName, certificate_name};

pub(super) const PLAINTEXT_BYTES_MAX: usize = 16 << 10;
/// An upper bound on what a record adds to its plaintext.
pub(super) const OVERHEAD_BYTES: usize = 32;
/// The space that a record needs beside its plaintext: two KeyUpdates may precede it.
pub(super) const SLACK_BYTES: usize = 3 * OVERHEAD_BYTES;
const HEADER_BYTES: usize = 5;
/// The limit on the records of one message, during the handshake and after it.
const HANDSHAKE_PENDING_BYTES_MAX: usize = 64 << 10;
const PENDING_BYTES_MAX: usize = 32 << 10;
/// A TLS 1.3 key is updated after it has encrypted this much. At twice that, Java asks for an
/// update once for each record that is on its way, and rustls refuses more than 32 in a row.
const KEY_BYTES_MAX: u64 = 1 << 36;

/// The server's end of a session. Its methods append rustls's own records, such as alerts, to a
/// `flight`, which must be sent before anything that is encrypted later. After an error it must be
/// dropped.
pub(super) struct Endpoint {
    connection: UnbufferedServerConnection,
    resolver: Arc<NameRecorder>,
    /// An incomplete record, and the records of an incomplete message, which rustls joins in place.
    pending: Vec<u8>,
    /// The length of the incomplete record at the end of `pending`.
    partial_len: usize,
    /// The plaintext that did not fit the receive buffer.
    overflow: Vec<u8>,
    /// The client has sent `close_notify`.
    is_peer_closed: bool,
    /// The plaintext that was encrypted since the last update of the key.
    pub(super) key_bytes: u64,
}

/// The names that a complete handshake has learnt.
#[derive(Debug, Default)]
pub(super) struct PeerNames {
    /// The host name that the client asked for (SNI).
    pub server: Option<String>,
    pub certificate: Option<CertificateName>,
}

impl Endpoint {
    pub fn new(config: &ServerConfig) -> Result<Endpoint, Error> {
        let mut config = config.clone();
        let (certificates, server_name) = (config.cert_resolver, OnceLock::new());
        let resolver = Arc::new(NameRecorder { certificates, server_name });
        config.cert_resolver = resolver.clone();
        Ok(Endpoint {
            connection: UnbufferedServerConnection::new(Arc::new(config))?,
            resolver,
            pending: Vec::new(),
            partial_len: 0,
            overflow: Vec::new(),
            is_peer_closed: false,
            key_bytes: 0,
        })
    }

    /// Takes the bytes of the handshake from the front of `input`. Returns the names at its end.
    pub fn shake_hands(
        &mut self,
        input: &mut &mut [u8],
        flight: &mut Vec<u8>,
    ) -> Result<Option<PeerNames>, Error> {
        while self.connection.is_handshaking() {
            if input.is_empty() {
                return Ok(None);
            }
            self.take_record(input, &mut &mut [][..], flight)?;
        }
        self.pending.shrink_to_fit();
        let server = self.resolver.server_name.get().cloned();
        Ok(Some(PeerNames { server, certificate: certificate_name(&self.connection) }))
    }

    pub fn is_peer_closed(&self) -> bool {
        self.is_peer_closed
    }

    /// Returns true if [`Endpoint::decrypt`] has nothing to report without more ciphertext.
    pub fn needs_ciphertext(&self) -> bool {
        self.overflow.is_empty() && !self.is_peer_closed
    }

    /// Decrypts from the front of `input` until that is empty, `into` is full, or the session ends.
    pub fn decrypt(
        &mut self,
        input: &mut &mut [u8],
        into: &mut Window,
        flight: &mut Vec<u8>,
    ) -> Result<(), Error> {
        let (spare_len, mut spare) = (into.spare_len(), into.spare_mut());
        let len = fill(&mut spare, &self.overflow);
        self.overflow.drain(..len);
        let mut result = Ok(());
        while result.is_ok() && !spare.is_empty() && !input.is_empty() && !self.is_peer_closed {
            result = self.take_record(input, &mut spare, flight);
        }
        let len = spare_len - spare.len();
        into.grow(len);
        result
    }

    /// Gives rustls the bytes up to the end of a record, or of its header if that was incomplete.
    /// A whole record is not copied.
    fn take_record(
        &mut self,
        input: &mut &mut [u8],
        into: &mut &mut [u8],
        flight: &mut Vec<u8>,
    ) -> Result<(), Error> {
        if self.pending.is_empty()
            && let Some(record) = input.split_off_mut(..record_len(input))
        {
            let used = self.process(record, into, flight)?;
            return self.keep(record.get(used..).unwrap_or_default());
        }
        let missing = |record: &[u8]| record_len(record).saturating_sub(record.len());
        let len = input.len().min(missing(self.partial()));
        self.keep(input.split_off_mut(..len).unwrap_or_default())?;
        self.partial_len += len;
        if missing(self.partial()) == 0 {
            self.partial_len = 0;
        }
        // rustls counts skipped early data again in each call, so such records go to it whole.
        let is_encrypted = self.partial().first() == Some(&ContentType::ApplicationData.into());
        if is_encrypted && self.connection.is_handshaking() {
            return Ok(());
        }
        self.process_pending(into, flight)
    }

    fn partial(&self) -> &[u8] {
        &self.pending[self.pending.len().saturating_sub(self.partial_len)..]
    }

    fn keep(&mut self, bytes: &[u8]) -> Result<(), Error> {
        let is_handshaking = self.connection.is_handshaking();
        let len_max = if is_handshaking { HANDSHAKE_PENDING_BYTES_MAX } else { PENDING_BYTES_MAX };
        if self.pending.len() + bytes.len() > len_max {
            return Err(rustls::InvalidMessage::HandshakePayloadTooLarge.into());
        }
        self.pending.reserve_exact(bytes.len());
        self.pending.extend_from_slice(bytes);
        Ok(())
    }

    fn process_pending(&mut self, into: &mut &mut [u8], flight: &mut Vec<u8>) -> Result<(), Error> {
        let mut pending = std::mem::take(&mut self.pending);
        let used = self.process(&mut pending, into, flight)?;
        pending.drain(..used.min(pending.len()));
        self.pending = pending;
        Ok(())
    }

    /// Lets rustls work until it needs more bytes. Returns the number that it has finished with.
    fn process(
        &mut self,
        records: &mut [u8],
        into: &mut &mut [u8],
        flight: &mut Vec<u8>,
    ) -> Result<usize, Error> {
        let mut used = 0;
        let error = loop {
            let rest = records.get_mut(used..).unwrap_or_default();
            let status = self.connection.process_tls_records(rest);
            used += status.discard;
            match status.state {
                Ok(ConnectionState::ReadTraffic(mut traffic)) => {
                    while let Some(record) = traffic.next_record().transpose()? {
                        let rest = &record.payload[fill(into, record.payload)..];
                        self.overflow.reserve_exact(rest.len());
                        self.overflow.extend_from_slice(rest);
                        used += record.discard;
                    }
                }
                Ok(ConnectionState::EncodeTlsData(record)) => encode(record, flight),
                Ok(ConnectionState::TransmitTlsData(encoded)) => encoded.done(),
                Ok(ConnectionState::PeerClosed) => self.is_peer_closed = true,
                Ok(_) => return Ok(used),
                Err(error) => break error,
            }
        };
        while self.connection.wants_write()
            && let Ok(ConnectionState::EncodeTlsData(alert)) =
                self.connection.process_tls_records(&mut []).state
        {
            encode(alert, flight);
        }
        Err(error)
    }

    fn writer(&mut self) -> Option<WriteTraffic<'_, ServerConnectionData>> {
        match self.connection.process_tls_records(&mut self.pending).state {
            Ok(ConnectionState::WriteTraffic(writer)) => Some(writer),
            _ => None,
        }
    }

    /// Appends one record to `out`, which has [`SLACK_BYTES`] to spare. Returns false if the
    /// session must end, because its key has reached the limit of records and TLS 1.2 has no other.
    #[must_use]
    pub fn encrypt(&mut self, plaintext: &[u8], out: &mut Window) -> bool {
        self.key_bytes += plaintext.len() as u64;
        let len = self.writer().and_then(|mut it| it.encrypt(plaintext, out.spare_mut()).ok());
        len.map(|len| out.grow(len)).is_some()
    }

    /// Updates the key if it has encrypted [`KEY_BYTES_MAX`].
    pub fn update_worn_key(&mut self, flight: &mut Vec<u8>) {
        if self.key_bytes >= KEY_BYTES_MAX {
            self.key_bytes = 0;
            // TLS 1.2 refuses the update, and `pending` has nothing new that could fail.
            let _ = self.writer().map(WriteTraffic::refresh_traffic_keys);
            let _ = self.process_pending(&mut &mut [][..], flight);
        }
    }

    /// Ends an established session with `close_notify`.
    pub fn close(mut self, flight: &mut Vec<u8>) {
        let mut alert = [0; SLACK_BYTES];
        if self.process_pending(&mut &mut [][..], flight).is_ok()
            && let Some(Ok(len)) = self.writer().map(|mut it| it.queue_close_notify(&mut alert))
        {
            flight.extend_from_slice(&alert[..len]);
        }
    }
}

/// The length of the record at the start of `bytes`, or that of a header if its own is incomplete.
fn record_len(bytes: &[u8]) -> usize {
    match *bytes {
        [_, _, _, high, low, ..] => HEADER_BYTES + usize::from(u16::from_be_bytes([high, low])),
        _ => HEADER_BYTES,
    }
}

/// Copies as many of `bytes` as fit, advances `into` past them, and returns their number.
fn fill(into: &mut &mut [u8], bytes: &[u8]) -> usize {
    let len = bytes.len().min(into.len());
    into.split_off_mut(..len).unwrap_or_default().copy_from_slice(&bytes[..len]);
    len
}

fn encode(mut record: EncodeTlsData<'_, ServerConnectionData>, flight: &mut Vec<u8>) {
    let at = flight.len();
    while let Err(EncodeError::InsufficientSize(size)) = record.encode(&mut flight[at..]) {
        flight.resize(at + size.required_size, 0);
    }
}

/// Notes the client's SNI, which an unbuffered connection shows only to its certificate resolver.
#[derive(Debug)]
struct NameRecorder {
    certificates: Arc<dyn ResolvesServerCert>,
    server_name: OnceLock<String>,
}

impl ResolvesServerCert for NameRecorder {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if let Some(name) = hello.server_name() {
            self.server_name.get_or_init(|| name.to_owned());
        }
        self.certificates.resolve(hello)
    }
}
