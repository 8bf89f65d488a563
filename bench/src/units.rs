//! Parses and range-checks the sizes, times and rates in flags.

use std::str::FromStr;
use std::time::Duration;

use ringlog_engine::policy::units::parse_size;

pub const DURATION_MAX_S: f64 = 7.0 * 86_400.0;
const RECORDS_PER_S: std::ops::RangeInclusive<f64> = 1.0..=1e8;
const BATCH_BYTES_MAX: u64 = 4 << 20;
const LOG_BYTES_MIN: u64 = 64 << 10;
/// The minimum of `--budget`. Less is hardly enough to measure every case once.
const BUDGET_MIN_S: f64 = 10.0;

/// The value of `--rate`, per second.
#[derive(Copy, Clone, Debug, PartialEq)]
pub enum Rate {
    Highest,
    Records(f64),
    Bytes(u64),
}

impl FromStr for Rate {
    type Err = String;

    /// Parses `0`, `50000`, `50k`, `1M/s` or `20MB/s`.
    fn from_str(text: &str) -> Result<Self, String> {
        let amount = text.strip_suffix("/s").unwrap_or(text);
        let rate = match amount {
            "0" => Some(Self::Highest),
            // A small `b` would stand for bits.
            _ if amount.ends_with('B') => parse_size(amount).map(Self::Bytes),
            _ => parse_rate(amount).ok().map(Self::Records),
        };
        rate.ok_or_else(|| {
            format!("'{text}' is no rate: give 1 to 100M records per second, or bytes as in 20MB/s")
        })
    }
}

impl Rate {
    /// The rate in whole records of so many bytes; `None` for the highest one.
    pub fn records_per_s(self, record_bytes: f64) -> Result<Option<f64>, String> {
        match self {
            Self::Highest => Ok(None),
            Self::Records(rate) => Ok(Some(rate)),
            Self::Bytes(bytes) => match (bytes as f64 / record_bytes).round() {
                rate if RECORDS_PER_S.contains(&rate) => Ok(Some(rate)),
                rate => {
                    Err(format!("--rate has {rate} of these records per second: give 1 to 100M"))
                }
            },
        }
    }
}

/// Parses a number per second, such as `2500`, `2.5k` or `1M`.
pub fn parse_rate(text: &str) -> Result<f64, String> {
    let exponent = [('k', "e3"), ('K', "e3"), ('M', "e6")].into_iter();
    let plain = exponent
        .filter_map(|(unit, power)| Some(format!("{}{power}", text.strip_suffix(unit)?)))
        .next();
    let rate =
        plain.as_deref().unwrap_or(text).parse().ok().filter(|rate| RECORDS_PER_S.contains(rate));
    rate.ok_or_else(|| format!("'{text}' is not a number from 1 to 100M, such as 2500 or 2.5k"))
}

/// Parses a rate in bytes such as `400MiB` or `50MB/s`.
pub fn parse_pace(text: &str) -> Result<u64, String> {
    let bytes = parse_size(text.strip_suffix("/s").unwrap_or(text)).filter(|bytes| *bytes > 0);
    bytes.ok_or_else(|| format!("'{text}' is not a rate in bytes: try 50MB/s"))
}

/// Parses a time such as `90`, `1.5s`, `30m` or `12h`. Returns seconds.
pub fn parse_seconds(text: &str) -> Result<f64, String> {
    let seconds =
        text.parse().ok().or(humantime::parse_duration(text).ok().map(|it| it.as_secs_f64()));
    let seconds = seconds.filter(|seconds| (0.05..=DURATION_MAX_S).contains(seconds));
    seconds
        .ok_or_else(|| format!("'{text}' is not a time from 50ms to 7 days: try 90s, 30m or 12h"))
}

pub fn parse_budget(text: &str) -> Result<f64, String> {
    let seconds = Some(parse_seconds(text)?).filter(|seconds| *seconds >= BUDGET_MIN_S);
    seconds.ok_or_else(|| format!("'{text}' is less than {BUDGET_MIN_S} s, which gives no answer"))
}

pub fn parse_linger(text: &str) -> Result<Duration, String> {
    let ms = if matches!(text, "0" | "0ms") { 0.0 } else { parse_ms(text)? };
    Ok(Duration::from_micros((ms * 1e3).round() as u64))
}

pub fn parse_batch_size(text: &str) -> Result<u64, String> {
    let bytes = Some(parse_bytes(text)?).filter(|bytes| *bytes <= BATCH_BYTES_MAX);
    bytes.ok_or_else(|| format!("'{text}' is more than 4MiB"))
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
    fn a_rate_counts_records_or_bytes_and_never_bits() {
        let records = |text: &str| text.parse::<Rate>()?.records_per_s(2000.0);
        for text in ["10000", "10k", "10k/s", "0.01M", "20MB/s", "20MB"] {
            assert_eq!(records(text), Ok(Some(10_000.0)), "{text}");
        }
        assert_eq!(records("0"), Ok(None));
        for text in ["20Mb/s", "20Mbit/s", "NaN", "-5", "1B/s", "200M", ""] {
            assert!(records(text).is_err(), "{text}");
        }
    }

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
