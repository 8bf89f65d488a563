//! Seals or opens the records of one direction. aws-lc reads one buffer and writes another, so the
//! cipher is the only pass over the bytes. rustls supplies the nonces and the associated data.

use aws_lc_rs::aead::{self, Aad, LessSafeKey, UnboundKey};
use rustls::crypto::cipher::{Iv, NONCE_LEN, Nonce, make_tls12_aad, make_tls13_aad};
use rustls::{ConnectionTrafficSecrets, ContentType, Error, PeerMisbehaved, ProtocolVersion};

/// A record begins with its content type, a version, and the length of the rest.
pub(super) const HEADER_LEN: usize = 5;
const TAG_LEN: usize = 16;
const EXPLICIT_NONCE_LEN: usize = 8;
/// The most plaintext in one record, and the most that sealing adds to it.
pub(super) const PLAINTEXT_LEN_MAX: usize = 16 << 10;
pub(super) const OVERHEAD_LEN_MAX: usize = HEADER_LEN + EXPLICIT_NONCE_LEN + TAG_LEN;

/// The length of the record that begins with `bytes`, or of its header while that is incomplete.
pub(super) fn record_len(bytes: &[u8]) -> usize {
    match *bytes {
        [_, _, _, high, low, ..] => HEADER_LEN + usize::from(u16::from_be_bytes([high, low])),
        _ => HEADER_LEN,
    }
}

/// The plaintext of a record to seal.
pub(super) enum Plaintext<'a> {
    Borrowed(&'a [u8]),
    /// This many bytes are in the output already, from [`TrafficKey::plaintext_at`] on.
    InPlace(usize),
}

pub(super) struct TrafficKey {
    key: LessSafeKey,
    iv: Iv,
    /// The number of the next record, which makes its nonce unique.
    sequence: u64,
    /// TLS 1.3 encrypts the content type, behind the plaintext (RFC 8446, section 5.2).
    is_tls13: bool,
    /// AES-GCM in TLS 1.2 sends the end of the nonce behind the header (RFC 5288, section 3).
    explicit_nonce_len: usize,
}

impl TrafficKey {
    pub fn new(
        (sequence, secrets): (u64, ConnectionTrafficSecrets),
        version: ProtocolVersion,
    ) -> Result<TrafficKey, Error> {
        use ConnectionTrafficSecrets::{Aes128Gcm, Aes256Gcm, Chacha20Poly1305};
        let (algorithm, key, iv, explicit_nonce_len) = match secrets {
            Aes128Gcm { key, iv } => (&aead::AES_128_GCM, key, iv, EXPLICIT_NONCE_LEN),
            Aes256Gcm { key, iv } => (&aead::AES_256_GCM, key, iv, EXPLICIT_NONCE_LEN),
            Chacha20Poly1305 { key, iv } => (&aead::CHACHA20_POLY1305, key, iv, 0),
            _ => return Err(Error::General("the server lacks the negotiated cipher".into())),
        };
        let key = UnboundKey::new(algorithm, key.as_ref()).map_err(|_| Error::EncryptError)?;
        let is_tls13 = version == ProtocolVersion::TLSv1_3;
        let explicit_nonce_len = if is_tls13 { 0 } else { explicit_nonce_len };
        Ok(TrafficKey { key: LessSafeKey::new(key), iv, sequence, is_tls13, explicit_nonce_len })
    }

    /// The number of records that this key has protected.
    pub fn records(&self) -> u64 {
        self.sequence
    }

    pub fn plaintext_at(&self) -> usize {
        HEADER_LEN + self.explicit_nonce_len
    }

    fn next_nonce(&mut self) -> (u64, [u8; NONCE_LEN]) {
        let sequence = self.sequence;
        self.sequence = sequence.checked_add(1).expect("2^64 records take centuries");
        (sequence, Nonce::new(&self.iv, sequence).0)
    }

    /// Writes a record to the start of `out`, which must fit it, and returns its length.
    pub fn seal(&mut self, kind: ContentType, plaintext: Plaintext<'_>, out: &mut [u8]) -> usize {
        let len = match plaintext {
            Plaintext::Borrowed(bytes) => bytes.len(),
            Plaintext::InPlace(len) => len,
        };
        let (sequence, nonce) = self.next_nonce();
        let (outer_kind, inner_kind, aad): (_, &[u8], &[u8]) = if self.is_tls13 {
            (ContentType::ApplicationData, &[kind.into()], &make_tls13_aad(len + 1 + TAG_LEN))
        } else {
            (kind, &[], &make_tls12_aad(sequence, kind, ProtocolVersion::TLSv1_2, len))
        };
        let record_len = self.plaintext_at() + len + inner_kind.len() + TAG_LEN;
        let (head, body) = out[..record_len].split_at_mut(self.plaintext_at());
        let [high, low] = ((record_len - HEADER_LEN) as u16).to_be_bytes();
        head[..HEADER_LEN].copy_from_slice(&[outer_kind.into(), 3, 3, high, low]);
        head[HEADER_LEN..].copy_from_slice(&nonce[NONCE_LEN - self.explicit_nonce_len..]);
        let (body, tail) = body.split_at_mut(len);
        let (nonce, aad) = (aead::Nonce::assume_unique_for_key(nonce), Aad::from(aad));
        let sealed = match plaintext {
            Plaintext::Borrowed(bytes) => {
                self.key.seal_out_of_place_scatter(nonce, aad, bytes, body, inner_kind, tail)
            }
            Plaintext::InPlace(_) => {
                self.key.seal_in_place_scatter(nonce, aad, body, inner_kind, tail)
            }
        };
        sealed.expect("the lengths agree");
        record_len
    }

    /// Authenticates a whole record and decrypts it to the start of `out`, which must be as long.
    /// Returns the content type and the length of the plaintext.
    pub fn open(&mut self, record: &[u8], out: &mut [u8]) -> Result<(ContentType, usize), Error> {
        let parts = || {
            let (header, rest) = record.split_first_chunk::<HEADER_LEN>()?;
            let (explicit_nonce, rest) = rest.split_at_checked(self.explicit_nonce_len)?;
            Some((header, explicit_nonce, rest.split_last_chunk::<TAG_LEN>()?))
        };
        let (header, explicit_nonce, (ciphertext, tag)) = parts().ok_or(Error::DecryptError)?;
        if ciphertext.len() > PLAINTEXT_LEN_MAX + usize::from(self.is_tls13) {
            return Err(Error::PeerSentOversizedRecord);
        }
        let (sequence, mut nonce) = self.next_nonce();
        nonce[NONCE_LEN - explicit_nonce.len()..].copy_from_slice(explicit_nonce);
        let [kind, major, minor, ..] = *header;
        let (kind, version) = (kind.into(), u16::from_be_bytes([major, minor]).into());
        let out = &mut out[..ciphertext.len()];
        let aad: &[u8] = if self.is_tls13 {
            header
        } else {
            &make_tls12_aad(sequence, kind, version, out.len())
        };
        let (nonce, aad) = (aead::Nonce::assume_unique_for_key(nonce), Aad::from(aad));
        let opened = self.key.open_separate_gather(nonce, aad, ciphertext, tag, out);
        opened.map_err(|_| Error::DecryptError)?;
        if !self.is_tls13 {
            return Ok((kind, out.len()));
        }
        // Zeros may pad the record behind its content type.
        match out.iter().enumerate().rfind(|(_, byte)| **byte != 0) {
            Some((len, &inner)) if kind == ContentType::ApplicationData => Ok((inner.into(), len)),
            _ => Err(PeerMisbehaved::IllegalTlsInnerPlaintext.into()),
        }
    }
}
