//! Escapes and formats text for HTML and SVG. Names in single quotes are set as code.

use crate::text::with_commas;

/// Units that stay on one line with their number.
const UNITS: [&str; 17] = [
    "%", "s", "ms", "us", "B", "KB", "MB", "GB", "TB", "KiB", "MiB", "GiB", "TiB", "KB/s", "MB/s",
    "GB/s", "s/GB",
];

/// A name with more characters than this may be broken into lines.
const SHORT: usize = 24;

/// Makes text safe for HTML, for SVG and for their attributes.
pub fn escape(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\n' | '\t' => safe.push(letter),
            // These characters are invalid in XML.
            '\u{fffe}' | '\u{ffff}' => safe.push(char::REPLACEMENT_CHARACTER),
            letter if letter.is_control() => safe.push(char::REPLACEMENT_CHARACTER),
            letter => safe.push(letter),
        }
    }
    safe
}

/// Turns a sentence into HTML, with its names as `<code>`.
pub fn prose(sentence: &str) -> String {
    let mut html = String::new();
    for (text, is_name) in pieces(sentence) {
        let text = escape(&keep_units(text));
        let class = if text.len() > SHORT { " class=\"long\"" } else { "" };
        html += &if is_name { format!("<code{class}>{text}</code>") } else { text };
    }
    html
}

/// Removes the quotes around the names of a sentence. The result is not escaped yet.
pub fn plain(sentence: &str) -> String {
    pieces(sentence).into_iter().map(|(text, _)| keep_units(text)).collect()
}

/// Joins numbers and their units with a non-breaking space.
pub fn keep_units(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    for (at, word) in text.split(' ').enumerate() {
        let unit = word.trim_end_matches([',', '.', ';', ':', '!', '?', ')']);
        let follows_number = kept.ends_with(|letter: char| letter.is_ascii_digit());
        match at {
            0 => {}
            _ if follows_number && UNITS.contains(&unit) => kept.push('\u{a0}'),
            _ => kept.push(' '),
        }
        kept.push_str(word);
    }
    kept
}

/// Makes the first letter upper case, unless the text begins with a name in quotes.
pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// Writes a number with `digits` significant digits and its thousands separated: "210,000", "5.3".
pub fn number(value: f64, digits: i32) -> String {
    if !value.is_finite() {
        return "-".into();
    }
    let magnitude = if value == 0.0 { 0 } else { value.abs().log10().floor() as i32 };
    let decimals = digits - 1 - magnitude;
    let rounded = match usize::try_from(decimals) {
        Ok(decimals) => format!("{value:.decimals$}"),
        Err(_) => {
            let step = 10f64.powi(-decimals);
            format!("{:.0}", (value / step).round() * step)
        }
    };
    let (whole, fraction) = rounded.split_once('.').unwrap_or((&rounded, ""));
    let sign = if whole.starts_with('-') { "-" } else { "" };
    let text = format!("{sign}{}.{fraction}", with_commas(whole.trim_start_matches('-')));
    text.trim_end_matches('0').trim_end_matches('.').to_string()
}

/// Splits a sentence into text and quoted names. An apostrophe, as in "the policies' cost", quotes
/// nothing.
fn pieces(sentence: &str) -> Vec<(&str, bool)> {
    let mut pieces = Vec::new();
    let mut rest = sentence;
    while let Some((before, name, after)) = next_name(rest) {
        pieces.push((before, false));
        pieces.push((name, true));
        rest = after;
    }
    pieces.push((rest, false));
    pieces
}

/// Finds the first name in quotes. Returns the text before it, the name, and the text behind it.
fn next_name(text: &str) -> Option<(&str, &str, &str)> {
    text.match_indices('\'').find_map(|(open, _)| {
        let (before, inside) = (&text[..open], &text[open + 1..]);
        if before.ends_with(char::is_alphanumeric) || inside.starts_with(char::is_whitespace) {
            return None;
        }
        inside.match_indices('\'').find_map(|(close, _)| {
            let (name, after) = (&inside[..close], &inside[close + 1..]);
            let closes = !name.is_empty() && !after.starts_with(char::is_alphanumeric);
            closes.then_some((before, name, after))
        })
    })
}
