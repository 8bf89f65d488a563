//! Reads the small files that people give to ringlog's programs, as their editors and shells save
//! them. The server, the command line and the benchmark use these readers too, so that a file means
//! the same to all. No error quotes a file, because it may hold a secret.

#[cfg(feature = "tls")]
pub mod pem;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs::{DecoderResult, UTF_8};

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

/// An error message prints this text in place of a value that may be a password or a key.
pub const HIDDEN: &str = "(not shown, in case it is a secret)";

/// Quotes the path of a key or password file. People also give the secret itself there, so this
/// shows only what is plainly a path.
pub fn shown(path: &Path) -> String {
    let is_usual =
        |end| ["cer", "crt", "key", "password", "pem", "txt"].iter().any(|it| end == *it);
    let is_path = path.extension().is_some_and(is_usual)
        || path.ancestors().any(|step| step.file_name().is_some() && step.exists());
    if is_path { format!("{path:?}") } else { HIDDEN.to_owned() }
}

/// The place at which bytes are not text.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {}", Self::ADVICE)]
pub struct EncodingError {
    /// The line's number, counted from 1.
    pub line: usize,
}

impl EncodingError {
    pub const ADVICE: &str = "it has a NUL or a malformed character: save the file as UTF-8";
}

/// Decodes UTF-8, with or without a byte-order mark, or UTF-16 with one.
pub fn text(bytes: &[u8]) -> Result<String, EncodingError> {
    decode(bytes, true)
}

/// Like [`text`], but unless `is_whole`, the bytes may end within a character.
pub fn decode(bytes: &[u8], is_whole: bool) -> Result<String, EncodingError> {
    // This decoder changes to the encoding of a byte-order mark.
    let mut decoder = UTF_8.new_decoder();
    let text_bytes_max = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
    let mut text = String::with_capacity(text_bytes_max.unwrap_or(0));
    let (result, _) = decoder.decode_to_string_without_replacement(bytes, &mut text, is_whole);
    // A NUL is valid UTF-8, but would become an invisible part of a password.
    let valid = text.split('\0').next().unwrap_or_default();
    if result == DecoderResult::InputEmpty && valid.len() == text.len() {
        Ok(text)
    } else {
        Err(EncodingError { line: 1 + valid.matches('\n').count() })
    }
}

/// The password in the contents of a password file: the first line, with any spaces around it.
pub fn password(bytes: &[u8]) -> Result<String, String> {
    match text(bytes).map_err(|error| error.to_string())?.split(['\r', '\n']).next() {
        None | Some("") => Err("its first line must be the password".into()),
        Some(password) => Ok(password.to_owned()),
    }
}
