//! Text helpers for messages: word wrapping, "did you mean" suggestions, secrets, and control
//! characters.

use ringlog_client::internals::files::HIDDEN;

/// Minimum Jaro-Winkler similarity for a suggestion.
const ALIKE: f64 = 0.75;

/// Wraps `text` at `columns`. `first` prefixes the first line and `next` all others; both count
/// towards the width.
pub fn wrap(text: &str, columns: usize, first: &str, next: &str) -> String {
    let mut out = String::new();
    let (mut line, mut is_empty) = (first.to_string(), true);
    for word in text.split_whitespace() {
        if !is_empty && line.len() + 1 + word.len() > columns {
            out.push_str(&line);
            out.push('\n');
            (line, is_empty) = (next.to_string(), true);
        }
        if !is_empty {
            line.push(' ');
        }
        line.push_str(word);
        is_empty = false;
    }
    out + &line + "\n"
}

/// Returns `; did you mean "flush"?`, or nothing if no word is similar.
pub fn did_you_mean<'a>(typed: &str, words: impl IntoIterator<Item = &'a str>) -> String {
    let alike = words.into_iter().map(|word| (strsim::jaro_winkler(typed, word), word));
    let best = alike.filter(|(alike, _)| *alike >= ALIKE).max_by(|a, b| a.0.total_cmp(&b.0));
    best.map_or(String::new(), |(_, word)| format!("; did you mean {word:?}?"))
}

/// Returns true for a URL or an address with a login in it, and for the contents of a PEM file.
pub(crate) fn may_have_secret(value: &str) -> bool {
    value.contains('@') || value.contains("-----BEGIN")
}

/// Quotes a value that is refused, unless it may have a secret.
pub(crate) fn quoted(value: &str) -> String {
    if may_have_secret(value) { HIDDEN.to_owned() } else { format!("{value:?}") }
}

/// Returns true for a character with which a text can take over its display: a C0 or C1 control, a
/// line or paragraph separator, or a bidirectional embedding, override or isolate.
pub(crate) fn controls_display(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_keep_within_the_columns_unless_a_word_is_longer() {
        assert_eq!(wrap("a bc def", 6, "# ", "# "), "# a bc\n# def\n");
        assert_eq!(wrap("longer words", 4, "- ", "  "), "- longer\n  words\n");
        assert_eq!(wrap("", 4, "name", ""), "name\n");
    }

    #[test]
    fn only_a_similar_word_is_guessed() {
        assert_eq!(did_you_mean("flsh", ["io", "flush"]), "; did you mean \"flush\"?");
        assert_eq!(did_you_mean("port", ["io", "flush"]), "");
    }
}
