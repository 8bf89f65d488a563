//! The regular expressions with which Kafka's clients select topics and transactional ids.

use regex_lite::{Regex, RegexBuilder};

const PATTERN_BYTES_MAX: usize = 4 << 10;

/// As at a broker, a pattern must match the whole name. An error says what is wrong with it.
/// `compiled_bytes_max` bounds its memory, and the time that it takes for each byte of a name.
pub(super) fn compile(pattern: &str, compiled_bytes_max: usize) -> Result<Regex, String> {
    if pattern.len() > PATTERN_BYTES_MAX {
        return Err(format!("it has more than {PATTERN_BYTES_MAX} bytes"));
    }
    let build = |text: &str| RegexBuilder::new(text).size_limit(compiled_bytes_max).build();
    // A pattern with unbalanced parentheses could be valid inside the group.
    build(pattern).and_then(|_| build(&format!("^(?:{pattern})$"))).map_err(|why| why.to_string())
}
