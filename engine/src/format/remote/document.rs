//! The envelope of the JSON documents: `{"version":1,"crc32c":"1a2b3c4d","KIND":BODY}`.
//!
//! The CRC-32C covers the bytes of `BODY`, so the envelope has exactly this spelling.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::format::checksum::crc32c;

/// Size limit for reading a document.
pub const DOCUMENT_BYTES_MAX: usize = 256 << 20;

/// The reason why bytes are not a valid document.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DocumentError {
    #[error("it is not a ringlog {0} document, or it is truncated")]
    Envelope(&'static str),
    #[error("it has version {0}, which this ringlog cannot read; upgrade ringlog")]
    Version(u32),
    #[error("it is damaged: its CRC-32C is {computed:08x}, not {stored:08x}")]
    Checksum { stored: u32, computed: u32 },
    #[error("it is invalid: {}", .0.escape_debug())]
    Invalid(String),
}

/// A value that is stored as versioned JSON with a checksum.
pub trait Document: Serialize + DeserializeOwned {
    /// The name of the envelope's field that holds the value.
    const KIND: &'static str;
    /// The version that is written. All earlier ones are read.
    const VERSION: u32 = 1;

    /// Checks the rules that readers rely on, and describes the first violation.
    fn validate(&self) -> Result<(), String>;

    fn render(&self) -> Vec<u8> {
        let body = serde_json::to_string(self).expect("a document's maps have string keys");
        let (version, crc, kind) = (Self::VERSION, crc32c(body.as_bytes()), Self::KIND);
        format!("{{\"version\":{version},\"crc32c\":\"{crc:08x}\",\"{kind}\":{body}}}\n").into()
    }

    fn parse(bytes: &[u8]) -> Result<Self, DocumentError> {
        let envelope = || DocumentError::Envelope(Self::KIND);
        let (version, rest) = split_version(bytes).ok_or_else(envelope)?;
        if !(1..=Self::VERSION).contains(&version) {
            return Err(DocumentError::Version(version));
        }
        let (stored, body) = split_body(rest, Self::KIND).ok_or_else(envelope)?;
        let computed = crc32c(body.as_bytes());
        if stored != computed {
            return Err(DocumentError::Checksum { stored, computed });
        }
        let value: Self =
            serde_json::from_str(body).map_err(|why| DocumentError::Invalid(why.to_string()))?;
        value.validate().map_err(DocumentError::Invalid)?;
        Ok(value)
    }
}

fn split_version(bytes: &[u8]) -> Option<(u32, &str)> {
    let (version, rest) =
        str::from_utf8(bytes).ok()?.strip_prefix("{\"version\":")?.split_once(',')?;
    Some((version.parse().ok()?, rest))
}

fn split_body<'a>(text: &'a str, kind: &str) -> Option<(u32, &'a str)> {
    let (crc, rest) = text.strip_prefix("\"crc32c\":\"")?.split_once("\",\"")?;
    let body = rest.strip_prefix(kind)?.strip_prefix("\":")?.strip_suffix("}\n")?;
    Some((u32::from_str_radix(crc, 16).ok()?, body))
}

/// Returns each item with its successor.
pub(super) fn pairs<T>(items: &[T]) -> impl Iterator<Item = (&T, &T)> {
    items.iter().zip(items.iter().skip(1))
}
