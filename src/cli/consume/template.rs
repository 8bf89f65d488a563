//! The format strings of `ringlog consume --format`. A string is parsed once into tokens, which
//! then print each record straight from the receive buffer.
//!
//! The tokens are kcat's, and those of rpk that kcat does not use.

use std::str::Chars;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use crate::cli::output::StdoutWriter;
use crate::format::record::Record;

const TOKENS: &str = "the tokens are %t %p %o %T %d %k %K %s %v %S %V %R %h %H, and %% for a %";
const HEADER_TOKENS: &str = "inside %h{..} the tokens are %k %K %s %v %S %V %R";
const ESCAPES: &str = r"the escapes are \n \r \t \0 \xNN, and \\ for a backslash";

/// A parsed format string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RecordTemplate(Vec<Token>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Token {
    Literal(Vec<u8>),
    Topic,
    Partition,
    Offset,
    Timestamp,
    Key(Rendering),
    Value(Rendering),
    HeaderCount,
    /// All headers as kcat prints them: `a=1,b=NULL`.
    HeaderList,
    /// These tokens once for each header, with its key and value.
    EachHeader(Vec<Token>),
}

/// How a key or a value is printed. Null is empty, and its length is -1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rendering {
    Raw,
    Hex,
    Base64,
    Length,
    /// The length as a big-endian `i32`.
    BinaryLength,
}

impl RecordTemplate {
    pub(super) fn parse(text: &str) -> Result<RecordTemplate, String> {
        let tokens = tokens(&mut text.chars(), false)?;
        match tokens.as_slice() {
            [] => Err(format!("it is empty; {TOKENS}")),
            [Token::Literal(_)] if text == "json" => Err("for JSON, use --json".to_owned()),
            [Token::Literal(_)] => Err(format!("it prints nothing of a record; {TOKENS}")),
            _ => Ok(RecordTemplate(tokens)),
        }
    }

    /// The template of `--key-separator`: key, separator, value and a newline.
    pub(super) fn keyed(separator: &str) -> Result<RecordTemplate, String> {
        if separator.is_empty() {
            return Err("a separator has at least one character".to_owned());
        }
        let mut line = vec![Token::Key(Rendering::Raw)];
        line.extend(tokens(&mut separator.replace('%', "%%").chars(), false)?);
        line.extend([Token::Value(Rendering::Raw), Token::Literal(b"\n".into())]);
        Ok(RecordTemplate(line))
    }

    pub(super) fn print(
        &self,
        out: &mut StdoutWriter,
        topic: &str,
        partition: u32,
        record: &Record<'_>,
    ) {
        print(&self.0, out, topic, partition, record);
    }
}

/// Parses up to the end of the text, or up to the `}` that ends a `%h{`.
fn tokens(rest: &mut Chars<'_>, is_header: bool) -> Result<Vec<Token>, String> {
    let mut tokens = Vec::new();
    loop {
        let token = match rest.next() {
            None if is_header => return Err("%h{ has no closing }".to_owned()),
            None => return Ok(tokens),
            Some('}') if is_header => return Ok(tokens),
            Some('%') => token(rest, is_header)?,
            Some('\\') => Token::Literal(vec![escape(rest)?]),
            Some(plain) => Token::Literal(plain.to_string().into()),
        };
        match (tokens.last_mut(), token) {
            (Some(Token::Literal(bytes)), Token::Literal(more)) => bytes.extend(more),
            (_, token) => tokens.push(token),
        }
    }
}

/// Parses what follows a `%`.
fn token(rest: &mut Chars<'_>, is_header: bool) -> Result<Token, String> {
    let letter = rest.next().ok_or_else(|| format!("it ends in a lone %; {TOKENS}"))?;
    let unknown = |known| format!("%{} is not a token; {known}", letter.escape_debug());
    let token = match letter {
        '%' | '{' | '}' => Token::Literal(vec![letter as u8]),
        'k' => Token::Key(encoding(rest)?),
        's' | 'v' => Token::Value(encoding(rest)?),
        'K' => Token::Key(Rendering::Length),
        'S' | 'V' => Token::Value(Rendering::Length),
        'R' => Token::Value(Rendering::BinaryLength),
        _ if is_header => return Err(unknown(HEADER_TOKENS)),
        't' => Token::Topic,
        'p' => Token::Partition,
        'o' => Token::Offset,
        'T' | 'd' => Token::Timestamp,
        'H' => Token::HeaderCount,
        'h' if skip(rest, "{") => Token::EachHeader(tokens(rest, true)?),
        'h' => Token::HeaderList,
        _ => return Err(unknown(TOKENS)),
    };
    // rpk has modifiers for these tokens, as in `%d{go[15:04]}` and `%o{hex64}`.
    if "tpoTdHKSVR".contains(letter) && skip(rest, "{") {
        return Err(format!("%{letter} takes no modifier: omit it, or write %{{ for a brace"));
    }
    Ok(token)
}

/// Parses the optional modifier of a key or a value.
fn encoding(rest: &mut Chars<'_>) -> Result<Rendering, String> {
    if skip(rest, "{hex}") {
        Ok(Rendering::Hex)
    } else if skip(rest, "{base64}") {
        Ok(Rendering::Base64)
    } else if skip(rest, "{") {
        Err("a key or a value takes {hex} or {base64}; write %{ for a brace".to_owned())
    } else {
        Ok(Rendering::Raw)
    }
}

/// Parses what follows a backslash.
fn escape(rest: &mut Chars<'_>) -> Result<u8, String> {
    match rest.next() {
        Some('n') => Ok(b'\n'),
        Some('r') => Ok(b'\r'),
        Some('t') => Ok(b'\t'),
        Some('0') => Ok(0),
        Some('\\') => Ok(b'\\'),
        Some('x') => {
            let mut digit = || rest.next()?.to_digit(16);
            let byte = digit().zip(digit()).map(|(high, low)| (high * 16 + low) as u8);
            byte.ok_or_else(|| r"\x takes two hexadecimal digits, as in \x1f".to_owned())
        }
        Some(other) => Err(format!(r"\{} is not an escape; {ESCAPES}", other.escape_debug())),
        None => Err(format!("it ends in a lone backslash; {ESCAPES}")),
    }
}

/// Consumes `prefix` if the text continues with it.
fn skip(rest: &mut Chars<'_>, prefix: &str) -> bool {
    rest.as_str().strip_prefix(prefix).map(|behind| *rest = behind.chars()).is_some()
}

/// Numbers go through [`StdoutWriter::json`], which formats them without an allocation.
fn print(
    tokens: &[Token],
    out: &mut StdoutWriter,
    topic: &str,
    partition: u32,
    record: &Record<'_>,
) {
    for token in tokens {
        match token {
            Token::Literal(bytes) => out.bytes(bytes),
            Token::Topic => out.bytes(topic.as_bytes()),
            Token::Partition => out.json(&partition),
            Token::Offset => out.json(&record.offset),
            Token::Timestamp => out.json(&record.timestamp),
            Token::Key(rendering) => rendering.print(out, record.key),
            Token::Value(rendering) => rendering.print(out, record.value),
            Token::HeaderCount => out.json(&record.headers.count()),
            Token::HeaderList => {
                for (index, header) in record.headers.enumerate() {
                    out.bytes(if index == 0 { b"" } else { b"," });
                    out.bytes(header.key);
                    out.bytes(b"=");
                    out.bytes(header.value.unwrap_or(b"NULL"));
                }
            }
            Token::EachHeader(tokens) => {
                for header in record.headers {
                    let header = Record { key: Some(header.key), value: header.value, ..*record };
                    print(tokens, out, topic, partition, &header);
                }
            }
        }
    }
}

impl Rendering {
    fn print(self, out: &mut StdoutWriter, field: Option<&[u8]>) {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        let bytes = field.unwrap_or_default();
        // The record format stores lengths as `i32`.
        let length = field.map_or(-1, |bytes| bytes.len() as i32);
        match self {
            Rendering::Raw => out.bytes(bytes),
            Rendering::Hex => {
                for byte in bytes.iter().map(|byte| usize::from(*byte)) {
                    out.bytes(&[DIGITS[byte >> 4], DIGITS[byte & 15]]);
                }
            }
            Rendering::Base64 => out.bytes(BASE64.encode(bytes).as_bytes()),
            Rendering::Length => out.json(&length),
            Rendering::BinaryLength => out.bytes(&length.to_be_bytes()),
        }
    }
}
