//! Parses the lines that `ringlog consume --json` and `kcat -J` print.
//!
//! The parser knows this one flat schema, so it needs no recursion. Strings without escapes are
//! borrowed from the line, and all others are decoded into a reused buffer.
//!
//! A borrowing `serde_json` struct takes three times as long for a value of 100 bytes, which would
//! cost the whole command a third of its speed or more.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use crate::cli::output::json::unescaped_len;
use crate::format::builder::NewHeader;

/// The fields of a line. Its `offset` is dropped, because the server assigns offsets, and so are
/// kcat's `topic`, `tstype` and `broker`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct JsonLine<'a> {
    pub(crate) partition: Option<u32>,
    pub(crate) timestamp: Option<i64>,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    /// A range of [`JsonLineParser::headers`].
    pub(crate) headers: Range<usize>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("at byte {column}, expected {expected}{found}")]
pub(crate) struct JsonLineError {
    /// The position in the line, counted from 1.
    column: usize,
    expected: &'static str,
    /// Names the unknown field, if that is the error.
    found: String,
}

const FIELD: &str = "a field: value, key, headers, partition, timestamp or offset";
const HEADER_FIELD: &str = "a field of a header: key or value";
/// An error shows this many bytes of an unknown field's name.
const NAME_BYTES_MAX: usize = 64;

/// An error is what was expected at the parser's position.
type Parsed<T> = Result<T, &'static str>;

/// Parses a run of lines. Their records stay valid until the buffer is used again.
pub(crate) struct JsonLineParser<'a> {
    /// The unparsed part of the current line.
    rest: &'a [u8],
    /// The unused part of the buffer for decoded bytes.
    free: &'a mut [u8],
    headers: Vec<NewHeader<'a>>,
    /// Headers to append to those of each line.
    added_headers: &'a [NewHeader<'a>],
}

impl<'a> JsonLineParser<'a> {
    /// `bytes_max` is an upper bound of the total length of the lines.
    pub(crate) fn new(
        buffer: &'a mut Vec<u8>,
        bytes_max: usize,
        added_headers: &'a [NewHeader<'a>],
    ) -> JsonLineParser<'a> {
        // Decoding never lengthens text, but base64 with escapes is decoded twice.
        buffer.resize(buffer.len().max(2 * bytes_max), 0);
        JsonLineParser { rest: &[], free: buffer, headers: Vec::new(), added_headers }
    }

    /// The headers of all lines so far.
    pub(crate) fn headers(&self) -> &[NewHeader<'a>] {
        &self.headers
    }

    /// Returns `None` for a blank line.
    #[inline]
    pub(crate) fn parse(&mut self, line: &'a [u8]) -> Result<Option<JsonLine<'a>>, JsonLineError> {
        // `cat` of files from Windows leaves a byte-order mark in front of a line.
        self.rest = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
        self.skip_whitespace();
        if self.rest.is_empty() {
            return Ok(None);
        }
        self.record().map(Some).map_err(|expected| self.error(line, expected))
    }

    #[cold]
    fn error(&self, line: &[u8], expected: &'static str) -> JsonLineError {
        let found = match (expected, self.rest) {
            (FIELD | HEADER_FIELD, [b'"', name @ ..]) => {
                let name = &name[..unescaped_len(name).min(NAME_BYTES_MAX)];
                format!("; found {:?}", String::from_utf8_lossy(name))
            }
            _ => String::new(),
        };
        JsonLineError { column: line.len() - self.rest.len() + 1, expected, found }
    }

    #[inline(always)]
    fn record(&mut self) -> Parsed<JsonLine<'a>> {
        let (mut line, mut value, mut payload) = (JsonLine::default(), None, None);
        let first_header = self.headers.len();
        self.expect(b"{", "a JSON object")?;
        loop {
            self.skip_whitespace();
            if self.field(b"\"partition\"")? {
                let number = self.integer()?.map(u32::try_from).transpose();
                line.partition = number.map_err(|_| "a partition number from 0 on")?;
            } else if self.field(b"\"offset\"")? {
                self.integer()?;
            } else if self.field(b"\"timestamp\"")? {
                line.timestamp = self.integer()?;
            } else if self.field(b"\"key\"")? {
                line.key = self.bytes()?;
            } else if self.field(b"\"value\"")? {
                value = Some(self.bytes()?);
            } else if self.field(b"\"headers\"")? {
                self.headers.truncate(first_header); // of repeated fields, the last counts
                self.header_list()?;
            } else if self.field(b"\"payload\"")? {
                payload = Some(self.bytes()?);
            } else if self.field(b"\"ts\"")? {
                line.timestamp = self.integer()?;
            } else if self.field(b"\"topic\"")? || self.field(b"\"tstype\"")? {
                self.bytes()?;
            } else if self.field(b"\"broker\"")? {
                self.integer()?;
            } else {
                return Err(FIELD);
            }
            if !self.token(b",") {
                break;
            }
        }
        self.expect(b"}", "',' or '}'")?;
        if value.is_some() && payload.is_some() {
            return Err("either value or payload, but found both");
        }
        // A forgotten value must not delete a key.
        line.value = value.or(payload).ok_or("the field value, which is null for a tombstone")?;
        self.skip_whitespace();
        if !self.rest.is_empty() {
            return Err("the end of the line");
        }
        self.headers.extend_from_slice(self.added_headers);
        line.headers = first_header..self.headers.len();
        Ok(line)
    }

    #[inline(always)]
    fn header_list(&mut self) -> Parsed<()> {
        if self.take(b"[]") || self.take(b"null") {
            return Ok(());
        }
        self.expect(b"[", "a list of headers")?;
        if self.token(b"]") {
            return Ok(());
        }
        loop {
            // kcat lists names and values in turn.
            let header = if self.token(b"\"") { self.header_pair()? } else { self.header()? };
            self.headers.push(header);
            if !self.token(b",") {
                return self.expect(b"]", "',' or ']'");
            }
        }
    }

    /// Parses a header's name and its value, which are two elements of the list.
    fn header_pair(&mut self) -> Parsed<NewHeader<'a>> {
        let name = self.string()?;
        self.expect(b",", "',' and the value of the header")?;
        self.skip_whitespace();
        Ok((name, self.bytes()?))
    }

    fn header(&mut self) -> Parsed<NewHeader<'a>> {
        let (mut key, mut value) = (None, None);
        self.expect(b"{", r#"a header like {"key":"k","value":"v"}"#)?;
        loop {
            self.skip_whitespace();
            if self.field(b"\"key\"")? {
                key = self.bytes()?;
            } else if self.field(b"\"value\"")? {
                value = self.bytes()?;
            } else {
                return Err(HEADER_FIELD);
            }
            if !self.token(b",") {
                self.expect(b"}", "',' or '}'")?;
                return Ok((key.ok_or("a header key that is not null")?, value));
            }
        }
    }

    /// Parses a string, `{"base64": ".."}` or null.
    #[inline(always)]
    fn bytes(&mut self) -> Parsed<Option<&'a [u8]>> {
        if self.take(b"\"") {
            self.string().map(Some)
        } else if self.take(b"null") {
            Ok(None)
        } else {
            self.base64().map(Some)
        }
    }

    fn base64(&mut self) -> Parsed<&'a [u8]> {
        let start = self.rest;
        if !(self.take(b"{") && self.token(b"\"base64\"") && self.token(b":") && self.token(b"\""))
        {
            self.rest = start;
            return Err(r#"a string, null or {"base64":".."}"#);
        }
        let start = self.rest;
        let text = self.string()?;
        let Ok(len) = BASE64.decode_slice(text, self.free) else {
            self.rest = start;
            return Err("standard base64 with padding");
        };
        self.expect(b"}", "'}'")?;
        Ok(self.keep(len))
    }

    /// Parses a string after its opening quote. Bytes that are not UTF-8 pass unchanged.
    #[inline(always)]
    fn string(&mut self) -> Parsed<&'a [u8]> {
        let run = self.unescaped_run();
        if self.take(b"\"") { Ok(run) } else { self.escaped_string(run) }
    }

    #[inline(always)]
    fn unescaped_run(&mut self) -> &'a [u8] {
        let run;
        (run, self.rest) = self.rest.split_at(unescaped_len(self.rest));
        run
    }

    fn escaped_string(&mut self, mut run: &'a [u8]) -> Parsed<&'a [u8]> {
        let mut len = 0;
        loop {
            self.free[len..len + run.len()].copy_from_slice(run);
            len += run.len();
            if self.take(b"\"") {
                return Ok(self.keep(len));
            }
            let (character, escape_len) = match self.rest {
                [] => return Err("the closing quote of a string"),
                [b'\\', escape @ ..] => unescape(escape).ok_or("a valid escape sequence")?,
                _ => return Err("an escape sequence in place of a control character"),
            };
            len += character.encode_utf8(&mut self.free[len..]).len();
            self.rest = &self.rest[1 + escape_len..];
            run = self.unescaped_run();
        }
    }

    /// Takes `len` decoded bytes off the front of the buffer.
    fn keep(&mut self, len: usize) -> &'a [u8] {
        let kept;
        (kept, self.free) = std::mem::take(&mut self.free).split_at_mut(len);
        kept
    }

    /// Parses an integer or null.
    #[inline(always)]
    fn integer(&mut self) -> Parsed<Option<i64>> {
        const EXPECTED: &str = "a 64-bit integer or null";
        let unsigned = self.rest.strip_prefix(b"-");
        let mut rest = unsigned.unwrap_or(self.rest);
        let (len, mut magnitude) = (rest.len(), 0u64);
        while let [digit @ b'0'..=b'9', behind @ ..] = rest {
            magnitude = magnitude.wrapping_mul(10).wrapping_add(u64::from(digit - b'0'));
            rest = behind;
        }
        // Up to 19 digits can't have wrapped.
        if !(1..=19).contains(&(len - rest.len())) || matches!(rest, [b'.' | b'e' | b'E', ..]) {
            return if self.take(b"null") { Ok(None) } else { Err(EXPECTED) };
        }
        let number = match unsigned {
            Some(_) => 0i64.checked_sub_unsigned(magnitude),
            None => i64::try_from(magnitude).ok(),
        };
        let number = number.ok_or(EXPECTED)?;
        self.rest = rest;
        Ok(Some(number))
    }

    /// Advances to a field's value if the field has this name.
    #[inline(always)]
    fn field<const N: usize>(&mut self, quoted_name: &[u8; N]) -> Parsed<bool> {
        if !self.take(quoted_name) {
            return Ok(false);
        }
        self.expect(b":", "':'")?;
        self.skip_whitespace();
        Ok(true)
    }

    #[inline(always)]
    fn expect(&mut self, token: &[u8; 1], expected: &'static str) -> Parsed<()> {
        if self.token(token) { Ok(()) } else { Err(expected) }
    }

    /// Like [`Self::take`], but whitespace may come first.
    #[inline(always)]
    fn token<const N: usize>(&mut self, token: &[u8; N]) -> bool {
        self.take(token) || {
            self.skip_whitespace();
            self.take(token)
        }
    }

    /// Advances past `text` if it comes next.
    #[inline(always)]
    fn take<const N: usize>(&mut self, text: &[u8; N]) -> bool {
        match self.rest.split_first_chunk() {
            Some((first, behind)) if first == text => {
                self.rest = behind;
                true
            }
            _ => false,
        }
    }

    #[inline(always)]
    fn skip_whitespace(&mut self) {
        while let [b' ' | b'\t' | b'\r' | b'\n', behind @ ..] = self.rest {
            self.rest = behind;
        }
    }
}

/// Decodes the escape sequence that follows a backslash. Returns its character and its length.
fn unescape(text: &[u8]) -> Option<(char, usize)> {
    let code_unit = |at: usize| {
        let mut digits = text.get(at..at + 4)?.iter().map(|byte| char::from(*byte).to_digit(16));
        digits.try_fold(0, |unit, digit| Some(unit << 4 | digit? as u16))
    };
    let character = match *text.first()? {
        byte @ (b'"' | b'\\' | b'/') => char::from(byte),
        b'b' => '\x08',
        b'f' => '\x0c',
        b'n' => '\n',
        b'r' => '\r',
        b't' => '\t',
        b'u' => {
            let first = code_unit(1)?;
            if let Some(character) = char::from_u32(first.into()) {
                return Some((character, 5));
            }
            let second = code_unit(7).filter(|_| text[5..].starts_with(br"\u"))?;
            return Some((char::decode_utf16([first, second]).next()?.ok()?, 11));
        }
        _ => return None,
    };
    Some((character, 1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn value_of(line: &[u8]) -> Result<Option<Vec<u8>>, JsonLineError> {
        let mut buffer = Vec::new();
        let parsed = JsonLineParser::new(&mut buffer, line.len(), &[]).parse(line)?;
        Ok(parsed.and_then(|line| line.value).map(<[u8]>::to_vec))
    }

    #[test]
    fn order_whitespace_and_escapes_are_the_writers_choice() {
        let line = br#" { "headers" : [ { "value" : null , "key" : "h" } ] , "offset" : null ,
            "value" : { "base64" : "\/\/8=" } , "key" : "\ud83d\ude00\u00E9" ,
            "timestamp" : -9223372036854775808 , "partition" : 7 } "#;
        let mut buffer = Vec::new();
        let mut parser = JsonLineParser::new(&mut buffer, line.len(), &[(b"added", None)]);
        let expected = JsonLine {
            partition: Some(7),
            timestamp: Some(i64::MIN),
            key: Some("\u{1f600}\u{e9}".as_bytes()),
            value: Some(b"\xff\xff"),
            headers: 0..2,
        };
        assert_eq!(parser.parse(line), Ok(Some(expected)));
        assert_eq!(parser.headers(), [(&b"h"[..], None), (b"added", None)]);
    }

    #[test]
    fn an_error_names_the_byte_and_what_belongs_there() {
        for (line, message) in [
            ("[", "at byte 1, expected a JSON object"),
            (r#"{"vaule":"x"}"#, "at byte 2, expected a field: value"),
            (r#"{"key":"x"}"#, "at byte 12, expected the field value"),
            (r#"{"value":{"a":1}}"#, "at byte 10, expected a string, null or"),
            (r#"{"value":{"base64":"*"}}"#, "at byte 21, expected standard base64"),
            (r#"{"value":"\ud83dx"}"#, "at byte 11, expected a valid escape"),
            (r#"{"value":"cut"#, "at byte 14, expected the closing quote"),
            (r#"{"value":""}{"#, "at byte 13, expected the end of the line"),
            (r#"{"partition":-1}"#, "at byte 16, expected a partition number"),
            (r#"{"timestamp":1.5}"#, "at byte 14, expected a 64-bit integer"),
            (r#"{"timestamp":9223372036854775808}"#, "at byte 14, expected a 64-bit integer"),
            (r#"{"timestamp":18446744073709551617}"#, "at byte 14, expected a 64-bit integer"),
            (r#"{"headers":[{"value":""}]}"#, "at byte 25, expected a header key"),
        ] {
            let error = value_of(line.as_bytes()).expect_err(line).to_string();
            assert!(error.starts_with(message), "{line}: {error}");
        }
    }

    proptest! {
        #[test]
        fn strings_mean_what_they_mean_to_serde_json(
            text in r#"([a-c\xe9\t"]|\\["\\/bfnrtx]|\\u(00|d8|dc|20)[0-9a-g]{2}|[a-z]{9}){0,5}"#,
        ) {
            let expected = serde_json::from_str::<String>(&format!("\"{text}\"")).ok();
            let parsed = value_of(format!(r#"{{"value":"{text}"}}"#).as_bytes());
            prop_assert_eq!(parsed.ok().flatten(), expected.map(String::into_bytes));
        }

        #[test]
        fn a_damaged_line_never_panics(at in 1usize..90, byte in any::<u8>()) {
            let mut line = br#"{"timestamp":-1,"key":"\ud83d\ude00\n","value":{"base64":"\/w=="},
                "headers":[{"key":"k"}]}"#.to_vec();
            prop_assert!(value_of(&line[..at]).is_err());
            line[at] = byte;
            let _ = value_of(&line);
        }
    }
}
