//! Converts UTF-16 input of `ringlog produce` to UTF-8 and strips byte-order marks. All other input
//! passes unchanged.
//!
//! Every conversion is reported on standard error, and so is input that seems to need one.

use std::io::{self, Read};

const CHUNK_BYTES: usize = 256 << 10;
/// Approximate limit on the bytes sniffed to tell UTF-16 text from binary data.
const SNIFF_BYTES_MAX: usize = 4 << 10;

/// The values of `--encoding`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// Detect the encoding from the first bytes.
    Auto,
    Bytes,
    Utf16 {
        is_big_endian: bool,
    },
}

impl Encoding {
    pub fn parse(name: &str) -> Result<Encoding, String> {
        match name.to_ascii_lowercase().as_str() {
            "auto" => Ok(Encoding::Auto),
            "bytes" => Ok(Encoding::Bytes),
            "utf-16le" | "utf16le" => Ok(Encoding::Utf16 { is_big_endian: false }),
            "utf-16be" | "utf16be" => Ok(Encoding::Utf16 { is_big_endian: true }),
            _ => Err("one of auto, bytes, utf-16le, utf-16be".to_owned()),
        }
    }

    /// True if input starting with `first` is not transcoded, so that a progress bar can use the
    /// file size.
    pub fn keeps_length(self, first: &[u8]) -> bool {
        match self {
            Encoding::Bytes => true,
            Encoding::Auto => !first.starts_with(b"\xff\xfe") && !first.starts_with(b"\xfe\xff"),
            Encoding::Utf16 { .. } => false,
        }
    }
}

/// A reader that converts the input.
pub struct Transcoder<R> {
    from: R,
    encoding: Encoding,
    /// Converted bytes; `ready[at..]` is unread.
    ready: Vec<u8>,
    at: usize,
    utf16: Option<Utf16>,
    is_begun: bool,
    /// A CR before a newline would end up in a record, which deserves a warning.
    warns_of_cr: bool,
    /// Prints a message for the user.
    tell: fn(&str),
}

impl<R: Read> Transcoder<R> {
    pub fn new(from: R, encoding: Encoding, warns_of_cr: bool, tell: fn(&str)) -> Transcoder<R> {
        Transcoder {
            from,
            encoding,
            ready: Vec::new(),
            at: 0,
            utf16: None,
            is_begun: false,
            warns_of_cr,
            tell,
        }
    }

    /// Reads the first bytes and detects the encoding.
    fn begin(&mut self) -> io::Result<()> {
        self.is_begun = true;
        if self.encoding == Encoding::Bytes {
            return Ok(());
        }
        while needs_more(&self.ready) && self.ready.len() < SNIFF_BYTES_MAX {
            let len = self.ready.len();
            self.ready.resize(len + CHUNK_BYTES, 0);
            let read = self.from.read(&mut self.ready[len..]);
            self.ready.truncate(len + *read.as_ref().unwrap_or(&0));
            match read {
                Ok(0) => break,
                Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
                _ => {}
            }
        }
        let (is_big_endian, mark) = match (self.encoding, self.ready.as_slice()) {
            (Encoding::Utf16 { is_big_endian }, first) => {
                let mark = if is_big_endian { b"\xfe\xff" } else { b"\xff\xfe" };
                (is_big_endian, if first.starts_with(mark) { 2 } else { 0 })
            }
            (_, [0xff, 0xfe, text @ ..]) if is_text(text, false) == Some(true) => (false, 2),
            (_, [0xfe, 0xff, text @ ..]) if is_text(text, true) == Some(true) => (true, 2),
            (_, first) => {
                if self.warns_of_cr {
                    warn_of_line_endings(first, self.tell);
                }
                self.at = bom_len(first, self.tell);
                return Ok(());
            }
        };
        if self.encoding == Encoding::Auto {
            (self.tell)(
                "the input begins like UTF-16: its text is sent as UTF-8 (--encoding bytes sends \
                 it unchanged)",
            );
        }
        let mut utf16 = Utf16 { is_big_endian, odd: None, high: None, position: mark as u64 };
        let raw = std::mem::take(&mut self.ready);
        utf16.decode(&raw[mark..], &mut self.ready)?;
        if self.warns_of_cr {
            warn_of_line_endings(&self.ready, self.tell);
        }
        self.utf16 = Some(utf16);
        Ok(())
    }
}

impl<R: Read> Read for Transcoder<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if !self.is_begun {
            self.begin()?;
        }
        while self.at == self.ready.len() {
            let Some(utf16) = &mut self.utf16 else { return self.from.read(into) };
            let mut raw = vec![0; CHUNK_BYTES];
            let len = self.from.read(&mut raw)?;
            (self.at, self.ready) = (0, Vec::new());
            if len == 0 {
                return utf16.end().map(|()| 0);
            }
            utf16.decode(&raw[..len], &mut self.ready)?;
        }
        let len = into.len().min(self.ready.len() - self.at);
        into[..len].copy_from_slice(&self.ready[self.at..self.at + len]);
        self.at += len;
        Ok(len)
    }
}

/// True if more bytes are needed to detect the encoding.
fn needs_more(first: &[u8]) -> bool {
    match first {
        [] | [0xef | 0xfe | 0xff] | [0xef, 0xbb] => true,
        [0xff, 0xfe, text @ ..] => is_text(text, false).is_none(),
        [0xfe, 0xff, text @ ..] => is_text(text, true).is_none(),
        _ => false,
    }
}

/// Warns about CR and CR LF line endings, which consumers may not expect.
fn warn_of_line_endings(first: &[u8], tell: fn(&str)) {
    let newline = memchr::memchr(b'\n', first);
    if newline.is_none() && first.iter().filter(|byte| **byte == b'\r').count() > 1 {
        tell(
            "lines seem to end in CR alone, which does not end a record (`tr '\\r' '\\n'` changes \
             the input)",
        );
    }
    // In text, later lines count too: `cat` may have joined files from Unix and Windows.
    let text = first.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    if newline.is_some_and(|at| at > 0 && first[at - 1] == b'\r') || text.contains("\r\n") {
        tell(
            "lines end in CR LF: the CR is stored at the end of their values (`tr -d '\\r'` \
             removes it from the input)",
        );
    }
}

/// Returns the length of the UTF-8 byte-order mark to skip, if any. Warns if the input looks like
/// UTF-16, whose lines would be split in the middle of characters.
fn bom_len(first: &[u8], tell: fn(&str)) -> usize {
    if let Some(text) = first.strip_prefix(b"\xef\xbb\xbf") {
        // The first read may end in the middle of a character.
        if std::str::from_utf8(text).is_err_and(|error| error.error_len().is_some()) {
            return 0;
        }
        tell("the byte-order mark before the first line is left out (--encoding bytes keeps it)");
        return first.len() - text.len();
    }
    let has_mark = first.starts_with(b"\xff\xfe") || first.starts_with(b"\xfe\xff");
    let pairs = first.as_chunks::<2>().0;
    let is_wide = |zero: usize| {
        pairs.len() >= 4 && pairs.iter().all(|pair| pair[zero] == 0 && pair[1 - zero] != 0)
    };
    let name = match (is_wide(1), is_wide(0)) {
        (true, _) => "utf-16le",
        (_, true) => "utf-16be",
        _ if has_mark => "utf-16le or utf-16be",
        _ => return 0,
    };
    tell(&format!(
        "the input looks like UTF-16, but is sent as plain bytes, which breaks its lines at the \
         wrong places. If it is text, use --encoding {name}"
    ));
    0
}

/// True if the bytes after a byte-order mark are UTF-16 text: valid characters, no NUL, and at
/// least one ASCII character. Anything else is probably binary. `None` if more bytes are needed.
fn is_text(bytes: &[u8], is_big_endian: bool) -> Option<bool> {
    let mut utf16 = Utf16 { is_big_endian, odd: None, high: None, position: 0 };
    let mut text = Vec::new();
    if utf16.decode(bytes, &mut text).is_err() || text.contains(&0) {
        return Some(false);
    }
    text.iter().any(u8::is_ascii).then_some(true)
}

/// An incremental UTF-16 decoder. Its input may be split anywhere.
struct Utf16 {
    is_big_endian: bool,
    /// The first byte of an incomplete code unit.
    odd: Option<u8>,
    /// A high surrogate that awaits its low surrogate.
    high: Option<u16>,
    /// Input bytes decoded so far.
    position: u64,
}

impl Utf16 {
    fn decode(&mut self, bytes: &[u8], text: &mut Vec<u8>) -> io::Result<()> {
        text.reserve(bytes.len());
        for byte in bytes {
            self.position += 1;
            let Some(first) = self.odd.take() else {
                self.odd = Some(*byte);
                continue;
            };
            let pair = [first, *byte];
            let unit = if self.is_big_endian {
                u16::from_be_bytes(pair)
            } else {
                u16::from_le_bytes(pair)
            };
            let is_high = (0xd800..0xdc00).contains(&unit);
            let units = match self.high.take() {
                None if is_high => {
                    self.high = Some(unit);
                    continue;
                }
                None => [unit, 0],
                Some(high) => [high, unit],
            };
            let decoded = char::decode_utf16(units).next();
            let character = decoded.and_then(Result::ok).ok_or_else(|| self.wrong())?;
            text.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        }
        Ok(())
    }

    /// Checks that the input does not end in the middle of a character.
    fn end(&self) -> io::Result<()> {
        if self.odd.is_none() && self.high.is_none() { Ok(()) } else { Err(self.wrong()) }
    }

    fn wrong(&self) -> io::Error {
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!(
                "this is not UTF-16 at byte {}; --encoding bytes sends the input unchanged",
                self.position
            ),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Returns short reads, as a pipe may.
    struct Pieces<'a>(&'a [u8], usize);

    impl Read for Pieces<'_> {
        fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
            let len = self.1.min(self.0.len()).min(into.len());
            let (now, later) = self.0.split_at(len);
            into[..len].copy_from_slice(now);
            self.0 = later;
            Ok(len)
        }
    }

    fn read(bytes: &[u8], encoding: Encoding, piece: usize) -> io::Result<Vec<u8>> {
        let mut all = Vec::new();
        Transcoder::new(Pieces(bytes, piece), encoding, true, |_| {})
            .read_to_end(&mut all)
            .map(|_| all)
    }

    fn wide(text: &str, is_big_endian: bool) -> Vec<u8> {
        let bytes = |unit: u16| if is_big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() };
        text.encode_utf16().flat_map(bytes).collect()
    }

    proptest! {
        #[test]
        fn marked_text_becomes_utf_8_however_it_comes(text in "\\PC{0,60}", piece in 1usize..9) {
            let text = format!("{text}\n");
            for is_big_endian in [false, true] {
                let marked = wide(&format!("\u{feff}{text}"), is_big_endian);
                prop_assert_eq!(read(&marked, Encoding::Auto, piece).unwrap(), text.as_bytes());
                let named = Encoding::Utf16 { is_big_endian };
                prop_assert_eq!(read(&marked, named, piece).unwrap(), text.as_bytes());
            }
            let marked = format!("\u{feff}{text}");
            let cleared = read(marked.as_bytes(), Encoding::Auto, piece).unwrap();
            prop_assert_eq!(cleared, text.as_bytes());
            let kept = read(marked.as_bytes(), Encoding::Bytes, piece).unwrap();
            prop_assert_eq!(kept, marked.as_bytes());
        }

        #[test]
        fn bytes_without_a_mark_pass_unchanged(
            bytes in prop::collection::vec(any::<u8>(), 0..400),
            piece in 1usize..50,
        ) {
            prop_assume!(!matches!(bytes.first(), Some(0xef | 0xfe | 0xff)));
            prop_assert_eq!(read(&bytes, Encoding::Auto, piece).unwrap(), bytes);
        }
    }

    /// These bytes begin like a byte-order mark, but are not text.
    #[test]
    fn binary_input_passes_unchanged_whatever_it_begins_with() {
        for bytes in [
            &b"\xff\xfe\x00\x00binary\n"[..],
            b"\xff\xfe\x41\x00\x00\xdc\x0a\x00",
            b"\xfe\xff\x80\x81\x82\x83",
            b"\xef\xbb\xbf\xff\xff\n",
            b"\xef\xbb",
            b"\xff",
            b"a\x00b\x00c\x00d\x00\n\x00",
        ] {
            assert_eq!(read(bytes, Encoding::Auto, 100).expect("reads"), bytes, "{bytes:?}");
        }
    }

    #[test]
    fn text_that_breaks_off_is_an_error_and_never_stored_wrong() {
        let mut cut = wide("\u{feff}a line\n", false);
        cut.push(b'x');
        assert!(read(&cut, Encoding::Auto, 3).is_err(), "half a unit");
        cut.push(0xd8);
        assert!(read(&cut, Encoding::Auto, 3).is_err(), "half a character");
    }
}
