//! Decodes the input of `ringlog produce` to UTF-8, if a byte-order mark or `--encoding` says that
//! it is text. All other input passes unchanged.
//!
//! `encoding_rs_io` has such a reader, but it replaces malformed sequences, which would change
//! records in silence.

use std::collections::VecDeque;
use std::io::{self, Read};

use clap::ValueEnum;
use encoding_rs::{Decoder, DecoderResult, UTF_16BE, UTF_16LE};

use super::lines::CHUNK_BYTES;

const BOM_BYTES_MAX: usize = 3;

/// The values of `--encoding`.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum)]
pub enum Encoding {
    Auto,
    Bytes,
    #[value(name = "utf-16le")]
    Utf16Le,
    #[value(name = "utf-16be")]
    Utf16Be,
}

impl Encoding {
    /// Returns the encoding of input that begins with `first`, or `None` if it passes unchanged.
    pub fn of_text(self, first: &[u8]) -> Option<&'static encoding_rs::Encoding> {
        match self {
            Encoding::Auto => encoding_rs::Encoding::for_bom(first).map(|(encoding, _)| encoding),
            Encoding::Bytes => None,
            Encoding::Utf16Le => Some(UTF_16LE),
            Encoding::Utf16Be => Some(UTF_16BE),
        }
    }
}

enum InputState {
    /// The bytes so far may be the start of a byte-order mark.
    Starting(Encoding),
    Bytes,
    Text(Decoder),
    /// The rest of the input is refused, for this reason.
    Refused(String),
    Ended,
}

/// A reader that decodes the input. It returns the text before a malformed sequence, then fails.
pub struct Transcoder<R> {
    from: R,
    state: InputState,
    undecoded: Vec<u8>,
    ready: VecDeque<u8>,
    /// Only its byte-order mark says that the input is UTF-16LE.
    refuses_nul: bool,
    /// Prints a message for the user.
    tell: fn(&str),
}

impl<R: Read> Transcoder<R> {
    pub fn new(from: R, encoding: Encoding, tell: fn(&str)) -> Transcoder<R> {
        Transcoder {
            from,
            state: InputState::Starting(encoding),
            undecoded: Vec::new(),
            ready: VecDeque::new(),
            refuses_nul: false,
            tell,
        }
    }

    /// Reads once, and moves what can be passed on to `ready`.
    fn fill(&mut self) -> io::Result<()> {
        let mut chunk = vec![0; CHUNK_BYTES];
        let len = self.from.read(&mut chunk)?;
        self.undecoded.extend_from_slice(&chunk[..len]);
        if let InputState::Starting(flag) = self.state {
            // No byte of a byte-order mark is ASCII, so a short first line does not wait for more.
            let first = &self.undecoded;
            if len > 0 && first.len() < BOM_BYTES_MAX && !first.iter().any(u8::is_ascii) {
                return Ok(());
            }
            self.begin(flag);
        }
        let mut bytes = std::mem::take(&mut self.undecoded);
        if let InputState::Text(decoder) = &mut self.state {
            let text_bytes_max = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
            let mut text = String::with_capacity(text_bytes_max.expect("a chunk is small"));
            match decoder.decode_to_string_without_replacement(&bytes, &mut text, len == 0).0 {
                DecoderResult::InputEmpty if len == 0 => self.state = InputState::Ended,
                DecoderResult::InputEmpty => {}
                _ => {
                    let why = format!("the input is not valid {}", decoder.encoding().name());
                    self.state = InputState::Refused(why);
                }
            }
            // The mark of UTF-32 begins like that of UTF-16, and the records would be changed.
            if self.refuses_nul
                && let Some(at) = text.find('\0')
            {
                text.truncate(at);
                let why =
                    "the input has a NUL, so it may be UTF-32 (else give --encoding utf-16le)";
                self.state = InputState::Refused(why.into());
            }
            bytes = text.into_bytes();
        }
        self.ready = bytes.into();
        Ok(())
    }

    fn begin(&mut self, flag: Encoding) {
        let Some(encoding) = flag.of_text(&self.undecoded) else {
            self.state = InputState::Bytes;
            return;
        };
        if flag == Encoding::Auto {
            self.refuses_nul = encoding == UTF_16LE;
            (self.tell)(&format!(
                "the input has the byte-order mark of {}: its text is sent as UTF-8, without the \
                 mark (--encoding bytes sends it unchanged)",
                encoding.name()
            ));
        }
        self.state = InputState::Text(encoding.new_decoder());
    }
}

impl<R: Read> Read for Transcoder<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.ready.is_empty() {
            match self.state {
                InputState::Starting(_) | InputState::Text(_) => self.fill()?,
                InputState::Bytes => return self.from.read(into),
                InputState::Ended => return Ok(0),
                InputState::Refused(ref why) => {
                    let why = format!("{why}; --encoding bytes sends it unchanged");
                    return Err(io::Error::new(io::ErrorKind::InvalidData, why));
                }
            }
        }
        self.ready.read(into)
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
        Transcoder::new(Pieces(bytes, piece), encoding, |_| {}).read_to_end(&mut all).map(|_| all)
    }

    fn wide(text: &str, is_big_endian: bool) -> Vec<u8> {
        let bytes = |unit: u16| if is_big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() };
        text.encode_utf16().flat_map(bytes).collect()
    }

    proptest! {
        #[test]
        fn marked_text_becomes_utf_8_however_it_comes(text in "\\PC{0,60}", piece in 1usize..9) {
            for (named, is_big_endian) in [(Encoding::Utf16Le, false), (Encoding::Utf16Be, true)] {
                let marked = wide(&format!("\u{feff}{text}"), is_big_endian);
                prop_assert_eq!(read(&marked, Encoding::Auto, piece).unwrap(), text.as_bytes());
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

    #[test]
    fn a_part_of_a_mark_passes_unchanged_and_so_does_utf_16_without_one() {
        for bytes in [&b"\xef\xbb"[..], b"\xff", b"a\x00b\x00c\x00d\x00\n\x00"] {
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
        let utf_32 = "\u{feff}a\n".chars().flat_map(|one| u32::from(one).to_le_bytes());
        assert!(read(&Vec::from_iter(utf_32), Encoding::Auto, 3).is_err(), "UTF-32");
    }

    #[test]
    fn a_short_first_line_does_not_wait_for_more_input() {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        io::Write::write_all(&mut writer, b"a\n").expect("written");
        let read = Transcoder::new(reader, Encoding::Auto, |_| {}).read(&mut [0; 8]);
        assert_eq!(read.expect("reads"), 2);
    }
}
