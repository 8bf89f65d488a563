//! Reads the small files that people give to ringlog's programs, as their editors and shells save
//! them. The server, the command line and the benchmark use these readers too, so that a file means
//! the same to all. No error quotes a file, because it may hold a secret.

#[cfg(feature = "tls")]
pub mod pem;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The largest PEM or password file. A system's CA bundle has about 200 KiB.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// Reads a PEM or password file, which may be a pipe.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if File::open(path)?.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > FILE_BYTES_MAX {
        let mib = FILE_BYTES_MAX >> 20;
        return Err(io::Error::other(format!("it has over {mib} MiB. Is it the right file?")));
    }
    Ok(bytes)
}

/// Why bytes are not text.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {why}")]
#[non_exhaustive]
pub struct EncodingError {
    /// The line's number, counted from 1.
    pub line: usize,
    /// This text names the defect and tells the user how to correct it.
    pub why: &'static str,
}

/// Decodes UTF-8, with or without a byte-order mark, or UTF-16 with one.
pub fn text(bytes: &[u8]) -> Result<String, EncodingError> {
    let text = match bytes {
        [0xff, 0xfe, units @ ..] => utf16(units, u16::from_le_bytes)?,
        [0xfe, 0xff, units @ ..] => utf16(units, u16::from_be_bytes)?,
        _ => String::from_utf8(bytes.to_vec()).map_err(|error| {
            let valid = bytes.iter().take(error.utf8_error().valid_up_to());
            let line = 1 + valid.filter(|byte| **byte == b'\n').count();
            EncodingError { line, why: "a character is not UTF-8: save the file as UTF-8" }
        })?,
    };
    if let Some((before, _)) = text.split_once('\0') {
        let why =
            "it has NUL bytes, as UTF-16 without a byte-order mark has: save the file as UTF-8";
        return Err(EncodingError { line: 1 + before.matches('\n').count(), why });
    }
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, EncodingError> {
    let (pairs, odd) = bytes.as_chunks::<2>();
    let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
    let why = "its UTF-16 text is damaged: save the file as UTF-8";
    text.ok().filter(|_| odd.is_empty()).ok_or(EncodingError { line: 1, why })
}

/// The password in the contents of a password file: the first line, with any spaces around it.
pub fn password(bytes: &[u8]) -> Result<String, String> {
    match text(bytes).map_err(|error| error.to_string())?.split(['\r', '\n']).next() {
        None | Some("") => Err("its first line must be the password".into()),
        Some(password) => Ok(password.to_owned()),
    }
}
