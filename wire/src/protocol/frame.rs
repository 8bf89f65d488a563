//! Splits a byte stream into length-prefixed frames.
//!
//! The prefix is checked as soon as it is complete, so an oversized frame allocates nothing. Other
//! protocols, such as HTTP, are recognized by their first bytes and named in the error.

use std::fmt;

use super::cursor::WireError;

/// Length of the prefix, in bytes.
pub const PREFIX: usize = 4;
/// Length of the header after the prefix, in bytes. No valid frame is shorter.
pub const HEADER: usize = 8;
/// The highest limit that can be configured, in bytes (256 MiB). The first four bytes of TLS, HTTP
/// and SSH are greater when read as a length, so they are never taken for a valid prefix.
pub const FRAME_BYTES_CEILING: u32 = 1 << 28;
/// The limit if none is configured, in bytes (64 MiB).
pub const FRAME_BYTES_DEFAULT: u32 = 64 << 20;

/// A complete frame without its prefix: at least [`HEADER`] bytes.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Frame<'a> {
    pub content: &'a [u8],
}

impl Frame<'_> {
    /// Length of the frame in the stream, with its prefix, in bytes.
    #[inline]
    pub fn wire_len(&self) -> usize {
        PREFIX + self.content.len()
    }
}

/// The result of scanning for the next frame.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Scan<'a> {
    Frame(Frame<'a>),
    /// At least this many more bytes are needed.
    NeedMore(usize),
}

/// Another protocol that the peer seems to speak.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Foreign {
    Tls,
    Http,
    Ssh,
    Kafka,
}

impl fmt::Display for Foreign {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Foreign::Tls => "TLS on a plain port",
            Foreign::Http => "HTTP",
            Foreign::Ssh => "SSH",
            Foreign::Kafka => "the Kafka protocol (use the port of `ringlog serve --kafka`)",
        })
    }
}

/// Why a prefix was rejected. Framing is lost, so the connection must be closed.
#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("a frame of {length} bytes; the limit is {max}")]
    TooLong { length: u32, max: u32 },
    #[error("a frame of {length} bytes is too short for its header of {HEADER}")]
    TooShort { length: u32 },
    #[error("the peer speaks {0}")]
    Foreign(Foreign),
}

/// Appends a frame to `out`, and backfills its length prefix after `content` has run.
pub(super) fn framed(
    out: &mut Vec<u8>,
    content: impl FnOnce(&mut Vec<u8>) -> Result<(), WireError>,
) -> Result<(), WireError> {
    let start = out.len();
    out.extend_from_slice(&[0; PREFIX]);
    let done = content(out).and_then(|()| {
        let len = out.len() - start - PREFIX;
        let max = u32::MAX as usize;
        let length =
            u32::try_from(len).map_err(|_| WireError::TooLong { field: "frame", len, max })?;
        if let Some(prefix) = out.get_mut(start..start + PREFIX) {
            prefix.copy_from_slice(&length.to_be_bytes());
        }
        Ok(())
    });
    if done.is_err() {
        out.truncate(start);
    }
    done
}

/// Scans `received` for the next request, whose length prefix may be at most `bytes_max`.
#[inline]
pub fn scan_request(received: &[u8], bytes_max: u32) -> Result<Scan<'_>, FrameError> {
    if looks_like_kafka(received) {
        return Err(FrameError::Foreign(Foreign::Kafka));
    }
    scan(received, bytes_max)
}

/// Scans `received` for the next response, whose length prefix may be at most `bytes_max`.
#[inline]
pub fn scan_response(received: &[u8], bytes_max: u32) -> Result<Scan<'_>, FrameError> {
    scan(received, bytes_max)
}

#[inline]
fn scan(received: &[u8], bytes_max: u32) -> Result<Scan<'_>, FrameError> {
    let Some((&prefix, rest)) = received.split_first_chunk::<PREFIX>() else {
        return Ok(Scan::NeedMore(PREFIX - received.len()));
    };
    let len = judge(prefix, bytes_max)?;
    Ok(match rest.get(..len) {
        Some(content) => Scan::Frame(Frame { content }),
        None => Scan::NeedMore(len - rest.len()),
    })
}

/// Checks a prefix and returns the number of bytes that follow it.
#[inline]
pub fn judge(prefix: [u8; PREFIX], bytes_max: u32) -> Result<usize, FrameError> {
    let length = u32::from_be_bytes(prefix);
    if length > FRAME_BYTES_CEILING
        && let Some(foreign) = foreign(prefix)
    {
        return Err(FrameError::Foreign(foreign));
    }
    if length > bytes_max.min(FRAME_BYTES_CEILING) {
        return Err(FrameError::TooLong { length, max: bytes_max.min(FRAME_BYTES_CEILING) });
    }
    let len = length as usize;
    if len < HEADER { Err(FrameError::TooShort { length }) } else { Ok(len) }
}

fn foreign(prefix: [u8; PREFIX]) -> Option<Foreign> {
    const HTTP: [&[u8; PREFIX]; 11] = [
        b"GET ", b"POST", b"PUT ", b"HEAD", b"DELE", b"OPTI", b"PATC", b"CONN", b"TRAC", b"PRI ",
        b"HTTP",
    ];
    match prefix {
        // This is a handshake or an alert, of SSL 3.0 up to TLS 1.3.
        [0x16 | 0x15, 0x03, 0..=4, _] => Some(Foreign::Tls),
        [b'S', b'S', b'H', b'-'] => Some(Foreign::Ssh),
        _ => HTTP.contains(&&prefix).then_some(Foreign::Http),
    }
}

/// Recognizes a Kafka client by its first request: ApiVersions (18), SaslHandshake (17) or Metadata
/// (3). In this protocol it would be a hello (api 0) of version 18, 17 or 3, which does not exist.
#[inline]
fn looks_like_kafka(received: &[u8]) -> bool {
    const OPENERS: [u8; 3] = [3, 17, 18];
    // Kafka's fields are length, api key, version, correlation id and length of the client id.
    let Some((&[l0, l1, l2, l3, key_high, key, 0, 0..=20, _, _, _, _, c0, c1], _)) =
        received.split_first_chunk::<14>()
    else {
        return false;
    };
    let length = u32::from_be_bytes([l0, l1, l2, l3]) as usize;
    let client_id = i16::from_be_bytes([c0, c1]);
    let client_id_fits = match usize::try_from(client_id) {
        Ok(len) => 10 + len <= length,
        Err(_) => client_id == -1 && length >= 10,
    };
    key_high == 0 && OPENERS.contains(&key) && client_id_fits
}
