//! Formats numbers and wraps lines.

use std::fmt::Display;
use std::path::Path;

/// Everything that is printed fits into a terminal with this many columns.
pub const COLUMNS: usize = 80;

/// Formats a number with three significant digits. More would claim a precision that a few
/// measurements cannot give.
pub fn significant(value: f64) -> String {
    match value {
        value if value >= 999.5 => {
            let step = 10f64.powi(value.log10().floor() as i32 - 2);
            format!("{:.0}", (value / step).round() * step)
        }
        value if value >= 99.95 => format!("{value:.0}"),
        value if value >= 9.995 => format!("{value:.1}"),
        value => format!("{value:.2}"),
    }
}

/// Formats a latency, given in microseconds, as milliseconds in at most four characters: `.087`,
/// `1.23`, `33.4`, `700`. A dash means that there were too few samples.
pub fn latency(us: Option<f64>) -> String {
    match us.map(|us| us / 1e3) {
        None => "-".into(),
        Some(ms) if ms < 0.9995 => format!("{ms:.3}")[1..].to_string(),
        Some(ms) if ms < 9.995 => format!("{ms:.2}"),
        Some(ms) if ms < 99.95 => format!("{ms:.1}"),
        Some(ms) => format!("{ms:.0}"),
    }
}

/// Formats CPU seconds in at most three characters: `.42`, `1.3`, `24`.
pub fn cpu(seconds: Option<f64>) -> String {
    match seconds {
        None => "-".into(),
        Some(seconds) if seconds < 0.995 => format!("{seconds:.2}")[1..].to_string(),
        Some(seconds) if seconds < 9.95 => format!("{seconds:.1}"),
        Some(seconds) if seconds < 999.5 => format!("{seconds:.0}"),
        Some(_) => ">1k".into(),
    }
}

/// Appends `text`, broken at spaces so that no line is longer than [`COLUMNS`]. Each line after the
/// first begins with `indent`.
pub fn push_wrapped(out: &mut String, text: &str, indent: &str) {
    let mut line = String::new();
    for word in text.split_whitespace() {
        if !line.is_empty() && line.len() + 1 + word.len() > COLUMNS {
            out.push_str(&line);
            out.push('\n');
            line = indent.to_string();
        } else if !line.trim().is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    out.push_str(&line);
    out.push('\n');
}

/// Formats a number with two significant digits and thousands separators.
pub fn rounded(value: f64) -> String {
    to_digits(value, 2)
}

/// Formats two numbers that the reader compares. If they look the same with two digits, both get a
/// third one.
pub fn rounded_apart(one: f64, other: f64) -> (String, String) {
    if rounded(one) == rounded(other) {
        (to_digits(one, 3), to_digits(other, 3))
    } else {
        (rounded(one), rounded(other))
    }
}

/// Formats a value that a ratio is computed from. Its three significant digits let a reader check
/// the ratio.
pub fn precise(value: f64) -> String {
    to_digits(value, 3)
}

/// Formats a ratio: "0.022x", "0.29x", "1.05x", "1.7x", "45x".
pub fn factor(times: f64) -> String {
    match times {
        0.095..1.495 => format!("{times:.2}x"),
        _ => format!("{}x", rounded(times)),
    }
}

fn to_digits(value: f64, kept: i32) -> String {
    if value == 0.0 || !value.is_finite() {
        return "0".to_string();
    }
    let digits = value.abs().log10().floor() as i32;
    let step = 10f64.powi(digits + 1 - kept);
    let rounded = (value / step).round() * step;
    if digits + 1 < kept {
        // Rounding may carry, as from 0.996 to 1.0, which leaves one decimal fewer.
        let carried = rounded.abs().log10().floor() as i32;
        format!("{rounded:.*}", (kept - 1 - carried).clamp(0, 6) as usize)
    } else {
        thousands(rounded.round() as i64)
    }
}

/// Formats a time in seconds: "4.2 s", "4 min 10 s", "2 h 5 min".
pub fn duration(seconds: f64) -> String {
    let text = match seconds.round() as u64 {
        ..10 => format!("{} s", rounded(seconds).trim_end_matches(".0")),
        whole @ ..60 => format!("{whole} s"),
        whole @ ..3600 => format!("{} min {} s", whole / 60, whole % 60),
        whole => format!("{} h {} min", whole / 3600, whole / 60 % 60),
    };
    text.trim_end_matches(" 0 s").trim_end_matches(" 0 min").to_string()
}

/// Formats a number of bytes: "512 MiB", "20.0 GiB".
pub fn size(bytes: u64) -> String {
    let power = (bytes.max(1).ilog2() / 10).min(4);
    let unit = ["B", "KiB", "MiB", "GiB", "TiB"][power as usize];
    format!("{} {unit}", precise(bytes as f64 / (1u64 << (10 * power)) as f64))
}

/// A count with its noun: "1 shard", "2 shards".
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

pub fn thousands(value: i64) -> String {
    format!(
        "{}{}",
        if value < 0 { "-" } else { "" },
        with_commas(&value.unsigned_abs().to_string())
    )
}

pub fn with_commas(digits: &str) -> String {
    let groups = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
    groups.collect::<Vec<_>>().join(",")
}

/// Formats a share as a percentage: "0.4 %", "12 %".
pub fn percent(share: f64) -> String {
    match (share * 100.0).abs() {
        0.0 => "0 %".to_string(),
        ..0.05 => "under 0.1 %".to_string(),
        ..9.95 => format!("{} %", format!("{:.1}", share * 100.0).trim_end_matches(".0")),
        _ => format!("{:.0} %", share * 100.0),
    }
}

/// Returns a function that prefixes an error with the path that it is about.
pub fn at_path<E: Display>(path: &Path) -> impl Fn(E) -> String {
    move |error| format!("{}: {error}", path.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_said_with_two_digits() {
        let all = [213_400.0, 16_020.0, 99.6, 10.4, 9.96, 5.34, 0.996, 0.714, 0.0123, 0.0];
        let want = ["210,000", "16,000", "100", "10", "10", "5.3", "1.0", "0.71", "0.012", "0"];
        for (value, want) in all.into_iter().zip(want) {
            assert_eq!(rounded(value), want, "{value}");
        }
        let apart = |one, other| rounded_apart(one, other);
        assert_eq!(apart(0.921, 0.918), ("0.921".into(), "0.918".into()));
        assert_eq!(apart(1012.0, 1049.0), ("1,010".into(), "1,050".into()));
        assert_eq!(apart(1.0, 2.0), ("1.0".into(), "2.0".into()));
        assert_eq!([0.921, 1012.0, 1049.0].map(precise), ["0.921", "1,010", "1,050"]);
        assert_eq!([0.0222, 0.29, 1.05, 1.7].map(factor), ["0.022x", "0.29x", "1.05x", "1.7x"]);
        assert_eq!(thousands(-1_234_567), "-1,234,567");
    }

    #[test]
    fn shares_have_their_words() {
        let shares = [0.0, 0.0001, 0.004, 0.01, 0.123];
        assert_eq!(shares.map(percent), ["0 %", "under 0.1 %", "0.4 %", "1 %", "12 %"]);
    }

    #[test]
    fn rounding_claims_three_digits_at_most() {
        let all = [1234567.0, 2410.4, 437.6, 99.96, 38.44, 9.996, 7.684, 0.0];
        let want = ["1230000", "2410", "438", "100", "38.4", "10.0", "7.68", "0.00"];
        for (value, want) in all.into_iter().zip(want) {
            assert_eq!(significant(value), want);
        }
        let all = [0.4, 87.4, 999.6, 1234.0, 33_400.0, 99_960.0, 1_500_000.0];
        let want = [".000", ".087", "1.00", "1.23", "33.4", "100", "1500"];
        for (us, want) in all.into_iter().zip(want) {
            assert_eq!(latency(Some(us)), want);
        }
        assert_eq!(latency(None), "-");
        let all = [0.004, 0.424, 0.996, 1.26, 9.96, 1200.0];
        let want = [".00", ".42", "1.0", "1.3", "10", ">1k"];
        for (seconds, want) in all.into_iter().zip(want) {
            assert_eq!(cpu(Some(seconds)), want);
        }
    }
}
