//! The records of an established session: application data, alerts, and TLS 1.3's key updates.
//!
//! rustls hands the traffic keys over as it does for kernel TLS, and derives the later ones. Its
//! own record layer would copy received bytes three times and sent ones twice. Here only a record
//! that crosses the end of a buffer is copied.

use rustls::kernel::KernelConnection;
use rustls::server::{ServerConnectionData, UnbufferedServerConnection};
use rustls::{AlertDescription, ContentType, Error, ProtocolVersion, SupportedCipherSuite};

use super::traffic_key::{OVERHEAD_LEN_MAX, PLAINTEXT_LEN_MAX, Plaintext, TrafficKey, record_len};
use crate::io::buffers::Window;

/// The type and the length of a KeyUpdate. Its one byte is 1 if the peer must update its key too.
const KEY_UPDATE_HEAD: [u8; 4] = [24, 0, 0, 1];
/// The space that [`RecordLayer::sending_key`] may take.
pub(super) const KEY_UPDATE_LEN_MAX: usize = KEY_UPDATE_HEAD.len() + 1 + OVERHEAD_LEN_MAX;
/// The levels of an alert.
const WARNING: u8 = 1;
const FATAL: u8 = 2;
/// A client may send this many records in a row without data, and one more for each that it gets:
/// Java repeats its KeyUpdate for every record that comes before the answer.
const IDLE_RECORDS_MAX: u16 = 100;

/// Why a session cannot continue.
#[derive(Debug, thiserror::Error)]
pub(super) enum SessionError {
    #[error(transparent)]
    Tls(#[from] Error),
    #[error("the client has sent an unexpected record of the type {0:?}")]
    Unexpected(ContentType),
    #[error("the client asks for a renegotiation, which is not supported")]
    Renegotiation,
    #[error("the client has sent more than {IDLE_RECORDS_MAX} records in a row without data")]
    NoData,
    #[error("the key has reached its limit of records, and only TLS 1.3 can update it")]
    KeyExhausted,
}

pub(super) struct RecordLayer {
    key_schedule: KernelConnection<ServerConnectionData>,
    receiving: TrafficKey,
    sending: TrafficKey,
    /// The number of records that the cipher may seal with one key.
    records_max: u64,
    /// The start of a record whose rest has not arrived.
    partial: Vec<u8>,
    /// The plaintext that did not fit the receive buffer.
    overflow: Vec<u8>,
    /// The start of a KeyUpdate that continues in the next record.
    key_update: Vec<u8>,
    owes_key_update: bool,
    idle_records_left: u16,
    /// The client has sent `close_notify`.
    is_closed: bool,
}

impl RecordLayer {
    /// Takes over from a complete handshake, whose records are all encoded.
    pub fn new(connection: UnbufferedServerConnection) -> Result<RecordLayer, Error> {
        let (secrets, key_schedule) = connection.dangerous_into_kernel_connection()?;
        Ok(RecordLayer {
            receiving: TrafficKey::new(secrets.rx, key_schedule.protocol_version())?,
            sending: TrafficKey::new(secrets.tx, key_schedule.protocol_version())?,
            records_max: match key_schedule.negotiated_cipher_suite() {
                SupportedCipherSuite::Tls12(suite) => suite.common.confidentiality_limit,
                SupportedCipherSuite::Tls13(suite) => suite.common.confidentiality_limit,
            },
            key_schedule,
            partial: Vec::new(),
            overflow: Vec::new(),
            key_update: Vec::new(),
            owes_key_update: false,
            idle_records_left: IDLE_RECORDS_MAX,
            is_closed: false,
        })
    }

    fn is_tls13(&self) -> bool {
        self.key_schedule.protocol_version() == ProtocolVersion::TLSv1_3
    }

    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Returns true if [`RecordLayer::decrypt`] has nothing to report without more ciphertext.
    pub fn needs_ciphertext(&self) -> bool {
        self.overflow.is_empty() && !self.is_closed
    }

    /// Decrypts from the front of `input` until that is empty, `into` is full, or the session ends.
    pub fn decrypt(&mut self, input: &mut &[u8], into: &mut Window) -> Result<(), SessionError> {
        // Only the responses to earlier requests can go beyond the limit.
        if self.sending.records() >= self.records_max && !self.is_tls13() {
            return Err(SessionError::KeyExhausted);
        }
        while into.spare_len() > 0 && !self.is_closed {
            if !self.overflow.is_empty() {
                let len = self.overflow.len().min(into.spare_len());
                into.extend_from_slice(self.overflow.drain(..len).as_slice());
            } else if input.is_empty() {
                break;
            } else if self.partial.is_empty()
                && let Some(record) = input.split_off(..checked_len(input)?)
            {
                self.open(record, into)?;
            } else {
                self.continue_partial(input, into)?;
            }
        }
        Ok(())
    }

    fn continue_partial(
        &mut self,
        input: &mut &[u8],
        into: &mut Window,
    ) -> Result<(), SessionError> {
        let mut record = std::mem::take(&mut self.partial);
        let len = input.len().min(record_len(&record) - record.len());
        record.reserve_exact(len);
        record.extend_from_slice(input.split_off(..len).unwrap_or_default());
        if record.len() == checked_len(&record)? {
            self.open(&record, into)?;
            record.clear();
        }
        self.partial = record;
        Ok(())
    }

    fn open(&mut self, record: &[u8], into: &mut Window) -> Result<(), SessionError> {
        if record.len() <= into.spare_len() {
            let len = self.open_into(record, into.spare_mut())?;
            into.grow(len);
        } else {
            let mut overflow = std::mem::take(&mut self.overflow);
            overflow.reserve_exact(record.len());
            overflow.resize(record.len(), 0);
            let len = self.open_into(record, &mut overflow)?;
            overflow.truncate(len);
            self.overflow = overflow;
        }
        Ok(())
    }

    /// Returns the length of the application data that is now at the start of `out`.
    fn open_into(&mut self, record: &[u8], out: &mut [u8]) -> Result<usize, SessionError> {
        let (kind, len) = self.receiving.open(record, out)?;
        match (kind, &out[..len]) {
            (ContentType::Handshake, _) if !self.is_tls13() => Err(SessionError::Renegotiation),
            (ContentType::Handshake, part @ [_, ..]) => self.receive_key_update(part),
            _ if !self.key_update.is_empty() => Err(SessionError::Unexpected(kind)),
            (ContentType::ApplicationData, []) => Ok(()),
            (ContentType::ApplicationData, _) => {
                self.idle_records_left = self.idle_records_left.max(IDLE_RECORDS_MAX);
                return Ok(len);
            }
            (ContentType::Alert, &[level @ (WARNING | FATAL), alert]) => {
                self.receive_alert(level, alert.into())
            }
            _ => Err(SessionError::Unexpected(kind)),
        }?;
        let left = self.idle_records_left.checked_sub(1);
        self.idle_records_left = left.ok_or(SessionError::NoData)?;
        Ok(0)
    }

    fn receive_alert(&mut self, level: u8, alert: AlertDescription) -> Result<(), SessionError> {
        // TLS 1.3 has only this warning, which Java sends before it closes a connection.
        let may_warn = !self.is_tls13() || alert == AlertDescription::UserCanceled;
        self.is_closed = alert == AlertDescription::CloseNotify;
        if self.is_closed || level == WARNING && may_warn {
            return Ok(());
        }
        Err(Error::AlertReceived(alert).into())
    }

    /// A KeyUpdate is a client's only handshake message from here on. It must end its record,
    /// because the next byte has the new key.
    fn receive_key_update(&mut self, part: &[u8]) -> Result<(), SessionError> {
        self.key_update.extend_from_slice(part);
        match self.key_update.strip_prefix(&KEY_UPDATE_HEAD) {
            Some(&[is_requested @ (0 | 1)]) => self.owes_key_update |= is_requested == 1,
            _ if KEY_UPDATE_HEAD.starts_with(&self.key_update) => return Ok(()),
            _ => return Err(SessionError::Unexpected(ContentType::Handshake)),
        }
        self.key_update.clear();
        let secrets = self.key_schedule.update_rx_secret()?;
        self.receiving = TrafficKey::new(secrets, ProtocolVersion::TLSv1_3)?;
        Ok(())
    }

    /// Returns the key for the next record. If that is a new one, it appends a KeyUpdate to `out`.
    pub fn sending_key(&mut self, out: &mut Window) -> &mut TrafficKey {
        self.idle_records_left = self.idle_records_left.saturating_add(1);
        let is_exhausted = self.sending.records() + 1 >= self.records_max && self.is_tls13();
        let is_answer = std::mem::take(&mut self.owes_key_update);
        if is_answer || is_exhausted {
            // Some clients never update their key unless they are asked to.
            let [a, b, c, d] = KEY_UPDATE_HEAD;
            let message = Plaintext::Borrowed(&[a, b, c, d, u8::from(!is_answer)]);
            let len = self.sending.seal(ContentType::Handshake, message, out.spare_mut());
            out.grow(len);
            let secrets = self.key_schedule.update_tx_secret();
            let key = secrets.and_then(|it| TrafficKey::new(it, ProtocolVersion::TLSv1_3));
            self.sending = key.expect("TLS 1.3 has a next key for the same cipher");
        }
        &mut self.sending
    }
}

/// Like [`record_len`], but refuses a length that no valid record has.
fn checked_len(bytes: &[u8]) -> Result<usize, Error> {
    let len = Some(record_len(bytes)).filter(|len| *len <= PLAINTEXT_LEN_MAX + OVERHEAD_LEN_MAX);
    len.ok_or(Error::PeerSentOversizedRecord)
}
