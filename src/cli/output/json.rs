//! Lossless JSON for records.
//!
//! Valid UTF-8 becomes a string, other bytes `{"base64": ".."}`. Null is distinct from the empty
//! string. Headers are an ordered list, because names may repeat.

use std::io::{self, Write};
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::ser::{Serialize, SerializeMap, SerializeSeq, SerializeStruct, Serializer};
use serde_json::ser::{CompactFormatter, Formatter};

use super::controls::write_fragment;
use crate::format::dump::control_text;
use crate::format::record::{Header, Record};

/// Writes a record as a consumer sees it, without a newline. `produce --input json` reads it back.
///
/// This is the hot path of `consume --json`, so it bypasses serde, which would scan each field name
/// and each byte of a value for escapes one by one.
pub fn write_consumed(to: &mut impl Write, partition: u32, record: &Record<'_>) -> io::Result<()> {
    to.write_all(br#"{"partition":"#)?;
    CompactFormatter.write_u32(to, partition)?;
    to.write_all(br#","offset":"#)?;
    CompactFormatter.write_i64(to, record.offset)?;
    to.write_all(br#","timestamp":"#)?;
    CompactFormatter.write_i64(to, record.timestamp)?;
    to.write_all(br#","key":"#)?;
    write_bytes(to, record.key)?;
    to.write_all(br#","value":"#)?;
    write_bytes(to, record.value)?;
    to.write_all(br#","headers":["#)?;
    for (index, header) in record.headers.enumerate() {
        if index > 0 {
            to.write_all(b",")?;
        }
        to.write_all(br#"{"key":"#)?;
        write_bytes(to, Some(header.key))?;
        to.write_all(br#","value":"#)?;
        write_bytes(to, header.value)?;
        to.write_all(b"}")?;
    }
    to.write_all(b"]}")
}

/// Writes the same text as [`Bytes`].
#[inline]
fn write_bytes(to: &mut impl Write, bytes: Option<&[u8]>) -> io::Result<()> {
    match bytes {
        None => to.write_all(b"null"),
        Some(text) if text.is_ascii() => write_string(to, text, |to, run| to.write_all(&text[run])),
        Some(bytes) => match str::from_utf8(bytes) {
            Ok(text) => write_string(to, bytes, |to, run| write_fragment(to, &text[run])),
            Err(_) => write_base64(to, bytes),
        },
    }
}

/// `write_run` writes a range of `text` in which JSON needs no escape.
fn write_string<W: Write>(
    to: &mut W,
    text: &[u8],
    write_run: impl Fn(&mut W, Range<usize>) -> io::Result<()>,
) -> io::Result<()> {
    to.write_all(b"\"")?;
    let mut start = 0;
    loop {
        let end = start + unescaped_len(&text[start..]);
        write_run(to, start..end)?;
        let Some(byte) = text.get(end) else { return to.write_all(b"\"") };
        match byte {
            b'"' | b'\\' => to.write_all(&[b'\\', *byte]),
            b'\x08' => to.write_all(br"\b"),
            b'\x0c' => to.write_all(br"\f"),
            b'\n' => to.write_all(br"\n"),
            b'\r' => to.write_all(br"\r"),
            b'\t' => to.write_all(br"\t"),
            _ => {
                let low = b"0123456789abcdef"[usize::from(byte & 0xf)];
                to.write_all(&[b'\\', b'u', b'0', b'0', b'0' + (byte >> 4), low])
            }
        }?;
        start = end + 1;
    }
}

fn write_base64(to: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    to.write_all(br#"{"base64":""#)?;
    let mut text = [0; 256];
    for chunk in bytes.chunks(text.len() / 4 * 3) {
        let len = BASE64.encode_slice(chunk, &mut text).map_err(io::Error::other)?;
        to.write_all(&text[..len])?;
    }
    to.write_all(br#""}"#)
}

/// The number of leading bytes that a JSON string holds verbatim: those before the first quote,
/// backslash or control character. It tests eight bytes at a time.
#[inline]
pub fn unescaped_len(bytes: &[u8]) -> usize {
    const ONES: u64 = u64::MAX / 0xff;
    let (words, tail) = bytes.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word);
        // Each subtraction sets the high bit of a byte that matches. Its borrow can also set those
        // of later bytes, so only the lowest bit counts. `!word` excludes bytes that are not ASCII.
        let control = word.wrapping_sub(ONES * 0x20);
        let quote = (word ^ (ONES * u64::from(b'"'))).wrapping_sub(ONES);
        let backslash = (word ^ (ONES * u64::from(b'\\'))).wrapping_sub(ONES);
        let found = (control | quote | backslash) & !word & (ONES << 7);
        if found != 0 {
            return index * 8 + found.trailing_zeros() as usize / 8;
        }
    }
    let in_tail = tail.iter().position(|byte| matches!(byte, b'"' | b'\\' | ..0x20));
    words.len() * 8 + in_tail.unwrap_or(tail.len())
}

/// A record as it is stored.
pub struct StoredRecord<'a> {
    pub record: &'a Record<'a>,
    /// The log append time, if it overrides the record's timestamp.
    pub append_time: Option<i64>,
    /// True for a control record, such as a transaction marker.
    pub is_control: bool,
    /// The record's CRC and whether it matches. Only magic 0 and 1 have one.
    pub own_crc: Option<(u32, bool)>,
}

impl Serialize for StoredRecord<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let record = self.record;
        let mut object = serializer.serialize_map(None)?;
        object.serialize_entry("offset", &record.offset)?;
        object.serialize_entry("timestamp", &record.timestamp)?;
        if let Some(append_time) = self.append_time {
            object.serialize_entry("append_time", &append_time)?;
        }
        object.serialize_entry("sequence", &record.sequence)?;
        object.serialize_entry("key", &Bytes(record.key))?;
        object.serialize_entry("value", &Bytes(record.value))?;
        object.serialize_entry("headers", &HeadersJson(record.headers))?;
        if let Some((crc, valid)) = self.own_crc {
            object.serialize_entry("crc", &crc)?;
            object.serialize_entry("valid", &valid)?;
        }
        if let Some(control) = self.is_control.then(|| control_text(record)) {
            object.serialize_entry("control", &control)?;
        }
        object.end()
    }
}

/// Bytes that are written as base64 even if they are valid UTF-8.
pub struct Base64<'a>(pub &'a [u8]);

impl Serialize for Base64<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(Some(1))?;
        object.serialize_entry("base64", &BASE64.encode(self.0))?;
        object.end()
    }
}

struct Bytes<'a>(Option<&'a [u8]>);

impl Serialize for Bytes<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Some(bytes) = self.0 else { return serializer.serialize_none() };
        match std::str::from_utf8(bytes) {
            Ok(text) => serializer.serialize_str(text),
            Err(_) => Base64(bytes).serialize(serializer),
        }
    }
}

struct HeadersJson<I>(I);

impl<'a, I: Iterator<Item = Header<'a>> + Clone> Serialize for HeadersJson<I> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(None)?;
        for header in self.0.clone() {
            list.serialize_element(&HeaderJson(Bytes(Some(header.key)), Bytes(header.value)))?;
        }
        list.end()
    }
}

struct HeaderJson<'a>(Bytes<'a>, Bytes<'a>);

impl Serialize for HeaderJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_struct("header", 2)?;
        object.serialize_field("key", &self.0)?;
        object.serialize_field("value", &self.1)?;
        object.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::output::controls::EscapingFormatter;
    use crate::format::batch::Codec;
    use crate::format::builder::{BatchBuilder, NewHeader};
    use crate::format::{batch, record};
    use proptest::prelude::*;
    use serde_json::Value;

    /// Decodes a key or a value as a program would that reads the JSON.
    fn bytes(value: &Value) -> Option<Vec<u8>> {
        match value {
            Value::Null => None,
            Value::String(text) => Some(text.as_bytes().to_vec()),
            object => {
                let text = object["base64"].as_str().expect("base64");
                Some(BASE64.decode(text).expect("sound"))
            }
        }
    }

    fn anything() -> impl Strategy<Value = Option<Vec<u8>>> {
        prop_oneof![
            Just(None),
            Just(Some(Vec::new())),
            "[a-z,\\n\"\\\\]{0,8}".prop_map(|text| Some(text.into_bytes())),
            "[\\x00-\\x7f\u{9b}\u{202e}\u{e9}\u{a2}\u{71c}]{0,40}"
                .prop_map(|text| Some(text.into_bytes())),
            prop::collection::vec(any::<u8>(), 0..400).prop_map(Some),
        ]
    }

    proptest! {
        #[test]
        fn every_record_can_be_rebuilt(
            key in anything(),
            value in anything(),
            headers in prop::collection::vec(
                (prop::collection::vec(any::<u8>(), 0..6), anything()), 0..4),
            timestamp in any::<i32>(),
        ) {
            let named: Vec<NewHeader<'_>> =
                headers.iter().map(|(key, value)| (key.as_slice(), value.as_deref())).collect();
            let mut builder = BatchBuilder::new();
            builder.append(key.as_deref(), value.as_deref(), &named, i64::from(timestamp));
            let made = builder.finish(Codec::None, None).expect("plain").to_vec();
            let header = batch::verify(&made).expect("sound");
            let record = record::records(&made[batch::HEADER_LEN..], &header)
                .next().expect("one").expect("sound");
            let mut text = Vec::new();
            write_consumed(&mut text, 3, &record).expect("a vector takes all");
            let text = String::from_utf8(text).expect("UTF-8");
            let mut by_serde = Vec::new();
            let mut to = serde_json::Serializer::with_formatter(&mut by_serde, EscapingFormatter);
            Bytes(record.value).serialize(&mut to).expect("JSON");
            let by_serde = String::from_utf8(by_serde).expect("UTF-8");
            let field = format!(r#","value":{by_serde},"headers":["#);
            prop_assert!(text.contains(&field), "the same text as in a dump");
            prop_assert!(!text.contains('\n'), "one line a record");
            let json: Value = serde_json::from_str(&text).expect("JSON");
            prop_assert_eq!(&json["partition"], 3);
            prop_assert_eq!(json["timestamp"].as_i64(), Some(i64::from(timestamp)));
            prop_assert_eq!(bytes(&json["key"]), key.clone());
            prop_assert_eq!(bytes(&json["value"]), value.clone());
            let list = json["headers"].as_array().expect("a list");
            let back: Vec<_> = list
                .iter()
                .map(|one| (bytes(&one["key"]).expect("never null"), bytes(&one["value"])))
                .collect();
            prop_assert_eq!(back, &headers[..]);
        }
    }
}
