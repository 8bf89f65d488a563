//! Escapes the characters with which a name or a record could take over a terminal.
//!
//! The escape is JSON's, `\u009b`. JSON has such characters only inside its strings, so the same
//! filter serves for text and for JSON, whose meaning it does not change.

use std::borrow::Cow;
use std::io::{self, Write};

use serde_json::ser::Formatter;

use crate::text::controls_display;

/// Escapes all control characters but the line feed and the tab.
pub(in crate::cli) fn escape_controls(text: &str) -> Cow<'_, str> {
    let needs_escape = |c: char| controls_display(c) && !matches!(c, '\n' | '\t');
    if !text.contains(needs_escape) {
        return text.into();
    }
    let escape = |c| if needs_escape(c) { format!("\\u{:04x}", c as u32) } else { c.to_string() };
    text.chars().map(escape).collect::<String>().into()
}

/// Writes a part of a JSON string in which JSON's own rules escape nothing. It allocates nothing.
pub(super) fn write_fragment(to: &mut (impl Write + ?Sized), text: &str) -> io::Result<()> {
    let mut written = 0;
    // In UTF-8, every control character beyond ASCII starts with one of these bytes.
    for at in memchr::memchr2_iter(0xc2, 0xe2, text.as_bytes()) {
        if let Some(c) = text[at..].chars().next().filter(|c| controls_display(*c)) {
            write!(to, "{}\\u{:04x}", &text[written..at], c as u32)?;
            written = at + c.len_utf8();
        }
    }
    to.write_all(&text.as_bytes()[written..])
}

/// Formats compact JSON with [`write_fragment`].
pub(super) struct EscapingFormatter;

impl Formatter for EscapingFormatter {
    fn write_string_fragment<W: Write + ?Sized>(
        &mut self,
        to: &mut W,
        text: &str,
    ) -> io::Result<()> {
        write_fragment(to, text)
    }
}
