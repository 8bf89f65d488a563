//! Parses and formats sizes and durations such as `64KiB` and `10ms`.

use crate::types::Micros;

/// Parses a size such as `1MiB`, `10MB` or `4096`. `None` if it is invalid or too large.
pub fn parse_size(text: &str) -> Option<u64> {
    let size: Result<bytesize::ByteSize, _> = text.trim().parse();
    size.ok().map(|size| size.as_u64())
}

/// Parses a duration such as `50us` or `1min`. `None` without a unit or with fractional
/// microseconds.
pub fn parse_time(text: &str) -> Option<Micros> {
    let time = humantime::parse_duration(text.trim()).ok()?;
    let is_whole = time.subsec_nanos().is_multiple_of(1000);
    is_whole.then(|| u64::try_from(time.as_micros()).ok().map(Micros)).flatten()
}

/// Formats a size in the largest unit that is exact.
pub fn show_size(bytes: u64) -> String {
    for (unit, factor) in [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)] {
        if bytes != 0 && bytes.is_multiple_of(factor) {
            return format!("{}{unit}", bytes / factor);
        }
    }
    bytes.to_string()
}

/// Formats a duration in the largest unit that is exact.
pub fn show_time(time: Micros) -> String {
    for (unit, factor) in [("s", 1_000_000), ("ms", 1_000)] {
        if time.0 != 0 && time.0.is_multiple_of(factor) {
            return format!("{}{unit}", time.0 / factor);
        }
    }
    format!("{}us", time.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_shown_is_parsed_back() {
        for bytes in [0, 1, 1023, 1024, 3 << 20, 5 << 30] {
            assert_eq!(parse_size(&show_size(bytes)), Some(bytes));
        }
        for micros in [0, 1, 999, 1000, 50_000, 2_000_000, 86_400_000_000] {
            assert_eq!(parse_time(&show_time(Micros(micros))), Some(Micros(micros)));
        }
    }

    #[test]
    fn nonsense_is_no_quantity() {
        for text in ["", "MiB", "-1", "1 parsec", "0x10"] {
            assert_eq!(parse_size(text), None, "{text}");
        }
        for text in ["", "10", "ms", "-1ms", "1 parsec", "1500ns"] {
            assert_eq!(parse_time(text), None, "{text}");
        }
    }
}
