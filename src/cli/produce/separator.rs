//! The values of `--key-separator` and `--delimiter`, and their escapes.

use std::sync::OnceLock;

use memchr::memmem::Finder;

use super::lines::CHUNK_BYTES;

/// The letters after a backslash, each with its byte. `consume -K` has the same.
const ESCAPES: [(u8, u8); 5] =
    [(b't', b'\t'), (b'n', b'\n'), (b'r', b'\r'), (b'0', 0), (b'\\', b'\\')];

/// The bytes between two lines.
#[derive(Clone, Debug)]
pub(super) struct Separator(pub(super) Vec<u8>);

impl Separator {
    /// A backslash that begins no escape stands for itself, and so does each of two.
    pub(super) fn parse(text: &str) -> Result<Separator, String> {
        unescape(text, &ESCAPES[..4]).map(Separator)
    }
}

/// The bytes between a key and its value.
#[derive(Clone, Debug)]
pub(super) struct KeySeparator {
    escaped: Finder<'static>,
    /// The same text with only `\t` and `\xNN` as escapes.
    verbatim: Finder<'static>,
    /// The first line that has either reading decides for the one that comes first in it.
    is_verbatim: OnceLock<bool>,
}

impl KeySeparator {
    pub(super) fn parse(text: &str) -> Result<KeySeparator, String> {
        let finder = |escapes| unescape(text, escapes).map(|it| Finder::new(&it).into_owned());
        let escaped = finder(&ESCAPES)?;
        // A lone `\n` has always meant a newline.
        let verbatim = if text == r"\n" { escaped.clone() } else { finder(&ESCAPES[..1])? };
        Ok(KeySeparator { escaped, verbatim, is_verbatim: OnceLock::new() })
    }

    /// True if no line can hold the separator, because the delimiter is a part of it.
    pub(super) fn contains(&self, delimiter: &[u8]) -> bool {
        let holds = |finder: &Finder<'_>| memchr::memmem::find(finder.needle(), delimiter);
        holds(&self.escaped).and(holds(&self.verbatim)).is_some()
    }

    pub(super) fn bytes(&self) -> &[u8] {
        self.finder().needle()
    }

    /// Splits a line into its key and its value.
    #[inline(always)]
    pub(super) fn split<'l>(&self, line: &'l [u8]) -> Option<(&'l [u8], &'l [u8])> {
        if self.is_verbatim.get().is_none() {
            self.decide(line)?;
        }
        let finder = self.finder();
        let at = finder.find(line)?;
        Some((&line[..at], &line[at + finder.needle().len()..]))
    }

    #[cold]
    fn decide(&self, line: &[u8]) -> Option<()> {
        let (escaped, verbatim) = (self.escaped.find(line), self.verbatim.find(line));
        let first = escaped.into_iter().chain(verbatim).min()?;
        self.is_verbatim.set(verbatim == Some(first)).ok()
    }

    #[inline(always)]
    fn finder(&self) -> &Finder<'static> {
        if self.is_verbatim.get() == Some(&true) { &self.verbatim } else { &self.escaped }
    }
}

/// Replaces the escapes that shells pass on verbatim: `\x1f`, and a backslash before one of
/// `letters`.
fn unescape(text: &str, letters: &[(u8, u8)]) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let mut rest = text.as_bytes();
    while let [first, behind @ ..] = rest {
        let escaped = match rest {
            [b'\\', b'x', high, low, ..] => {
                let digit = |byte: &u8| char::from(*byte).to_digit(16);
                digit(high).zip(digit(low)).map(|(high, low)| ((high << 4 | low) as u8, 4))
            }
            [b'\\', letter, ..] => {
                letters.iter().find(|known| known.0 == *letter).map(|known| (known.1, 2))
            }
            _ => None,
        };
        bytes.push(escaped.map_or(*first, |(byte, _)| byte));
        rest = escaped.map_or(behind, |(_, len)| &rest[len..]);
    }
    match bytes.len() {
        0 => Err("a separator has at least one character".to_owned()),
        CHUNK_BYTES.. => Err(format!("a separator is shorter than {CHUNK_BYTES} bytes")),
        _ => Ok(bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separators_may_be_bytes_that_no_shell_gives() {
        for (typed, bytes) in [
            (":", &b":"[..]),
            ("=>", b"=>"),
            (r"\t", b"\t"),
            ("\t", b"\t"),
            (r"\x1f", b"\x1f"),
            (r"\x00|\xff", b"\x00|\xff"),
            (r"\", br"\"),
            (r"\x5ct", br"\t"),
            (r"\x+1", br"\x+1"),
            (r"\xg0", br"\xg0"),
            ("\u{e9}", "\u{e9}".as_bytes()),
        ] {
            assert_eq!(KeySeparator::parse(typed).unwrap().bytes(), bytes, "{typed}");
        }
        assert!(KeySeparator::parse("").is_err());
    }
}
