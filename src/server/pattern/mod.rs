//! The regular expressions with which Kafka's clients select topics and transactional ids.

mod re2;

use regex_lite::{Regex, RegexBuilder};

use re2::Alphabet;

const PATTERN_BYTES_MAX: usize = 4 << 10;
/// These limits of a compiled pattern bound its memory, and the time that it takes for each byte of
/// a name. The first suffices for a pattern of the maximum length that lists names.
const TOPICS_COMPILED_BYTES_MAX: usize = 192 << 10;
const IDS_COMPILED_BYTES_MAX: usize = 32 << 10;

/// Compiles a pattern for topic names. An error says what is wrong with it.
pub(super) fn for_topics(pattern: &str) -> Result<Regex, String> {
    compile(pattern, Alphabet::TopicNames, TOPICS_COMPILED_BYTES_MAX)
}

/// Like [`for_topics`], for transactional ids.
pub(super) fn for_transactional_ids(pattern: &str) -> Result<Regex, String> {
    compile(pattern, Alphabet::Unicode, IDS_COMPILED_BYTES_MAX)
}

/// As at a broker, a pattern must match the whole name.
fn compile(pattern: &str, alphabet: Alphabet, compiled_bytes_max: usize) -> Result<Regex, String> {
    if pattern.len() > PATTERN_BYTES_MAX {
        return Err(format!("it has more than {PATTERN_BYTES_MAX} bytes"));
    }
    // A pattern that cannot be translated from RE2 goes to `regex_lite` as it is, because it either
    // uses an extension of that library or is invalid, and then the library explains why.
    let pattern = re2::translate(pattern, alphabet).unwrap_or_else(|| pattern.into());
    let build = |text: &str| RegexBuilder::new(text).size_limit(compiled_bytes_max).build();
    // A pattern with unbalanced parentheses could be valid inside the group.
    build(&pattern).and_then(|_| build(&format!("^(?:{pattern})$"))).map_err(|why| why.to_string())
}
