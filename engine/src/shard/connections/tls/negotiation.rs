//! Drives rustls through a handshake. This runs on a login thread, one step for each receive.

use std::sync::{Arc, OnceLock};

use rustls::server::{ClientHello, ResolvesServerCert, UnbufferedServerConnection};
use rustls::sign::CertifiedKey;
use rustls::unbuffered::{ConnectionState, EncodeError};
use rustls::{ContentType, Error, ServerConfig};

use super::record_layer::RecordLayer;
use super::traffic_key::record_len;
use crate::messages::login::{CertificateName, certificate_name, explain_handshake};

/// The limit on the records of one message, as in rustls's own buffer.
const PENDING_BYTES_MAX: usize = 64 << 10;

/// A handshake between its steps.
pub(super) struct Negotiation {
    connection: UnbufferedServerConnection,
    resolver: Arc<NameRecorder>,
    /// The records of an incomplete message, which rustls decrypts and joins in place.
    pending: Vec<u8>,
    /// The length of the incomplete record at the end of `pending`.
    partial_len: usize,
}

/// The names that a complete handshake has learnt.
#[derive(Debug, Default)]
pub(super) struct PeerNames {
    /// The host name that the client asked for (SNI).
    pub server: Option<String>,
    pub certificate: Option<CertificateName>,
}

pub(super) enum HandshakeProgress {
    Incomplete(Box<Negotiation>),
    Complete(Box<RecordLayer>, PeerNames),
}

/// Takes the bytes of the handshake from the front of `input`, and appends the reply to `output`.
/// An error is the reason why the handshake has failed, and the reply is then an alert.
pub(super) fn advance(
    begun: Option<Box<Negotiation>>,
    config: &ServerConfig,
    input: &mut &[u8],
    output: &mut Vec<u8>,
) -> Result<HandshakeProgress, String> {
    let explain = |error| explain_handshake(&error);
    let mut state = match begun {
        Some(state) => state,
        // No alert is sent: Kafka's Java client would read it as the length of a huge response.
        None if input.first() != Some(&ContentType::Handshake.into()) => {
            return Err("plain client on a TLS port: turn on TLS in the client".into());
        }
        None => Box::new(Negotiation::new(config).map_err(explain)?),
    };
    while state.connection.is_handshaking() {
        if input.is_empty() {
            return Ok(HandshakeProgress::Incomplete(state));
        }
        state.take_record(input)?;
        // rustls counts skipped early data again in each call, so encrypted records go to it whole.
        if state.partial().first() != Some(&ContentType::ApplicationData.into()) {
            state.process(output)?;
        }
    }
    let server = state.resolver.server_name.get().cloned();
    let names = PeerNames { server, certificate: certificate_name(&state.connection) };
    let records = RecordLayer::new(state.connection).map_err(explain)?;
    Ok(HandshakeProgress::Complete(Box::new(records), names))
}

impl Negotiation {
    fn new(config: &ServerConfig) -> Result<Negotiation, Error> {
        let mut config = config.clone();
        let (certificates, server_name) = (config.cert_resolver, OnceLock::new());
        let resolver = Arc::new(NameRecorder { certificates, server_name });
        config.cert_resolver = resolver.clone();
        config.enable_secret_extraction = true;
        let connection = UnbufferedServerConnection::new(Arc::new(config))?;
        Ok(Negotiation { connection, resolver, pending: Vec::new(), partial_len: 0 })
    }

    fn partial(&self) -> &[u8] {
        &self.pending[self.pending.len().saturating_sub(self.partial_len)..]
    }

    /// Takes bytes up to the end of a header or a record, so rustls never gets application data.
    fn take_record(&mut self, input: &mut &[u8]) -> Result<(), String> {
        let missing = |record: &[u8]| record_len(record).saturating_sub(record.len());
        let len = input.len().min(missing(self.partial()));
        if self.pending.len() + len > PENDING_BYTES_MAX {
            return Err("a message of the client is larger than 64 KiB".into());
        }
        self.pending.reserve_exact(len);
        self.pending.extend_from_slice(input.split_off(..len).unwrap_or_default());
        self.partial_len += len;
        if missing(self.partial()) == 0 {
            self.partial_len = 0;
        }
        Ok(())
    }

    /// Lets rustls work until it needs more bytes.
    fn process(&mut self, output: &mut Vec<u8>) -> Result<(), String> {
        let mut result = Ok(());
        // After an error, rustls may still have an alert to encode.
        while result.is_ok() || self.connection.wants_write() {
            let status = self.connection.process_tls_records(&mut self.pending);
            let mut is_blocked = result.is_err();
            match status.state {
                Ok(ConnectionState::EncodeTlsData(mut record)) => {
                    let at = output.len();
                    while let Err(EncodeError::InsufficientSize(size)) =
                        record.encode(&mut output[at..])
                    {
                        output.resize(at + size.required_size, 0);
                    }
                    is_blocked = false;
                }
                Ok(ConnectionState::TransmitTlsData(flight)) => flight.done(),
                Ok(ConnectionState::BlockedHandshake | ConnectionState::WriteTraffic(_)) => {
                    is_blocked = true;
                }
                Ok(_) => result = result.and(Err("the client has ended the session".into())),
                Err(error) => result = result.and(Err(explain_handshake(&error))),
            }
            let discard = status.discard;
            self.pending.drain(..discard.min(self.pending.len()));
            if is_blocked {
                break;
            }
        }
        result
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
