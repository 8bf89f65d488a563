//! Parses and range-checks the sizes, times and rates in flags.

use ringlog_engine::policy::units::parse_size;

pub const DURATION_MAX_S: f64 = 7.0 * 86_400.0;
const LOG_BYTES_MIN: u64 = 64 << 10;
/// The minimum of `--budget`. Less is hardly enough to measure every case once.
const BUDGET_MIN_S: f64 = 10.0;

pub fn parse_rate(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(rate) if (1.0..=1e8).contains(&rate) => Ok(rate),
        _ => Err(format!("'{text}' is not a plain number from 1 to 100,000,000 (records/s)")),
    }
}

/// Like [`parse_rate`], where 0 stands for the highest rate.
pub fn parse_rate_or_zero(text: &str) -> Result<f64, String> {
    if text == "0" { Ok(0.0) } else { parse_rate(text) }
}

/// Parses a time such as `90`, `30m` or `12h`. Returns seconds.
pub fn parse_duration(text: &str) -> Result<f64, String> {
    let seconds =
        text.parse().ok().or(humantime::parse_duration(text).ok().map(|it| it.as_secs_f64()));
    let seconds = seconds.filter(|seconds| (0.05..=DURATION_MAX_S).contains(seconds));
    seconds.ok_or_else(|| format!("'{text}' is not a time up to 7 days: try 90s, 30m or 12h"))
}

/// Parses a time such as `500us`, `10ms` or `1s`. Returns milliseconds.
pub fn parse_ms(text: &str) -> Result<f64, String> {
    let units = [("us", 1e-3), ("ms", 1.0), ("s", 1e3)];
    let found = units.iter().find_map(|(unit, ms)| Some((text.strip_suffix(unit)?, *ms)));
    match found.and_then(|(number, ms)| Some(number.trim().parse::<f64>().ok()? * ms)) {
        Some(ms) if (0.001..=60_000.0).contains(&ms) => Ok(ms),
        _ => Err(format!("'{text}' is not a time between 1us and 60s: try 500us or 10ms")),
    }
}

pub fn parse_seconds(text: &str) -> Result<f64, String> {
    let number = text.strip_suffix('s').unwrap_or(text);
    match number.parse::<f64>() {
        Ok(seconds) if (0.05..=86_400.0).contains(&seconds) => Ok(seconds),
        _ => Err(format!("'{text}' is not between 0.05 seconds and a day")),
    }
}

/// Parses a time budget such as `60s`, `5min` or `60`. Returns seconds.
pub fn parse_budget(text: &str) -> Result<f64, String> {
    let (number, unit) = match text.strip_suffix("min") {
        Some(minutes) => (minutes, 60.0),
        None => (text.strip_suffix('s').unwrap_or(text), 1.0),
    };
    match number.parse::<f64>().map(|number| number * unit) {
        Ok(seconds) if (BUDGET_MIN_S..=86_400.0).contains(&seconds) => Ok(seconds),
        _ => Err(format!(
            "'{text}' is not between {BUDGET_MIN_S} s and a day; less time gives no answer"
        )),
    }
}

/// Parses the size of a log to read. With less than one batch there would be nothing to read.
pub fn parse_log(text: &str) -> Result<u64, String> {
    match parse_bytes(text)? {
        bytes if bytes >= LOG_BYTES_MIN => Ok(bytes),
        _ => Err(format!(
            "'{text}' is less than one batch of 64 KiB: there would be nothing to read"
        )),
    }
}

/// Parses a size such as `64KiB`, `16GiB`, `1GB` or `4096`. Returns bytes.
pub fn parse_bytes(text: &str) -> Result<u64, String> {
    // The parser saturates where a size overflows.
    let bytes = parse_size(text).filter(|bytes| *bytes < u64::MAX);
    bytes.ok_or_else(|| format!("'{text}' is not a size: try 512MiB or 16GiB"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_take_units() {
        assert_eq!(parse_bytes("64KiB"), Ok(65_536));
        assert_eq!(parse_bytes("2 GB"), Ok(2_000_000_000));
        assert_eq!(parse_bytes("4096"), Ok(4096));
        assert!(parse_bytes("lots").is_err());
        assert!(parse_bytes("5XB").is_err());
        assert!(parse_bytes("99999999999TiB").is_err());
    }
}
