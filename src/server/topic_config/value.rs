//! Parses the values of topic settings, and formats them as Kafka does.

use std::fmt;

use crate::policy::FlushPolicy;
use crate::policy::units::{parse_size, parse_time};

/// The unit of an integer. A value with a unit may be written like `64KiB` or `10s`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum SettingUnit {
    None,
    Bytes,
    Millis,
}

#[derive(Copy, Clone, Debug, PartialEq)]
pub(crate) enum SettingKind {
    Int {
        low: i64,
        high: i64,
        unit: SettingUnit,
    },
    /// A level from 1 to 9, or -1 for the codec's default.
    GzipLevel,
    /// A number from 0 to 1.
    Ratio,
    Flag,
    OneOf(&'static [&'static str]),
    /// A possibly empty list of these names.
    List(&'static [&'static str]),
    /// A possibly empty list of `partition:broker` pairs, or `*`.
    Replicas,
    Policy,
}

/// A validated value.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Value {
    Int(i64),
    Ratio(f64),
    Flag(bool),
    Text(String),
    Policy(FlushPolicy),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Int(number) => number.fmt(f),
            // Kafka prints a double: 1.0, not 1.
            Value::Ratio(ratio) => write!(f, "{ratio:?}"),
            Value::Flag(flag) => flag.fmt(f),
            Value::Text(text) => f.write_str(text),
            Value::Policy(policy) => policy.fmt(f),
        }
    }
}

impl SettingKind {
    /// Parses a value. The error says what is accepted.
    pub(super) fn parse(self, text: &str) -> Result<Value, String> {
        let text = text.trim();
        match self {
            SettingKind::Int { low, high, unit } => int(text, unit, low, high).map(Value::Int),
            SettingKind::GzipLevel => match int(text, SettingUnit::None, -1, 9)? {
                0 => Err("0 is not a level: write 1 to 9, or -1 for the default".to_string()),
                level => Ok(Value::Int(level)),
            },
            SettingKind::Ratio => match text.parse::<f64>() {
                Ok(ratio) if (0.0..=1.0).contains(&ratio) => Ok(Value::Ratio(ratio)),
                Ok(ratio) => Err(format!("{ratio} is outside 0 to 1")),
                Err(_) => Err(format!("{text:?} is not a number from 0 to 1")),
            },
            SettingKind::Flag => match text.to_ascii_lowercase().as_str() {
                "true" => Ok(Value::Flag(true)),
                "false" => Ok(Value::Flag(false)),
                _ => Err(format!("{text:?} is neither true nor false")),
            },
            SettingKind::OneOf(names) => {
                if names.contains(&text) {
                    Ok(Value::Text(text.to_string()))
                } else {
                    Err(format!("{text:?} is not one of {}", names.join(", ")))
                }
            }
            SettingKind::List(names) => list(text, names).map(Value::Text),
            SettingKind::Replicas => replicas(text).map(Value::Text),
            SettingKind::Policy => text.parse().map(Value::Policy).map_err(|e| format!("{e}")),
        }
    }
}

/// As in Kafka, a plain integer counts bytes or milliseconds.
fn int(text: &str, unit: SettingUnit, low: i64, high: i64) -> Result<i64, String> {
    let with_unit = || match unit {
        SettingUnit::None => None,
        SettingUnit::Bytes => parse_size(text).and_then(|bytes| i64::try_from(bytes).ok()),
        SettingUnit::Millis => parse_time(text)
            .filter(|time| time.0.is_multiple_of(1000))
            .and_then(|time| i64::try_from(time.0 / 1000).ok()),
    };
    let value = text.parse::<i64>().ok().or_else(with_unit).ok_or_else(|| match unit {
        SettingUnit::None => format!("{text:?} is not a whole number"),
        SettingUnit::Bytes => {
            format!("{text:?} is not a size: a whole number of bytes, or 64KiB, 1GiB")
        }
        SettingUnit::Millis => {
            format!("{text:?} is not a time: a whole number of milliseconds, or 10s, 7days")
        }
    })?;
    if (low..=high).contains(&value) {
        Ok(value)
    } else {
        Err(format!("{value} is outside {low} to {high}"))
    }
}

fn list(text: &str, names: &[&str]) -> Result<String, String> {
    let mut chosen: Vec<&str> = Vec::new();
    if text.is_empty() {
        return Ok(String::new());
    }
    for part in text.split(',').map(str::trim) {
        if !names.contains(&part) {
            return Err(format!("{part:?} is not one of {}", names.join(", ")));
        }
        if !chosen.contains(&part) {
            chosen.push(part);
        }
    }
    Ok(chosen.join(","))
}

fn replicas(text: &str) -> Result<String, String> {
    let is_pair = |pair: &str| {
        pair.trim().split_once(':').is_some_and(|(partition, broker)| {
            partition.parse::<u32>().is_ok() && broker.parse::<u32>().is_ok()
        })
    };
    match text {
        "" | "*" => Ok(text.to_string()),
        list if list.split(',').all(is_pair) => Ok(list.replace(' ', "")),
        _ => Err(format!("{text:?} is neither * nor a list of partition:broker")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: SettingKind =
        SettingKind::Int { low: 0, high: i32::MAX as i64, unit: SettingUnit::Bytes };
    const TIME: SettingKind =
        SettingKind::Int { low: -1, high: i64::MAX, unit: SettingUnit::Millis };

    #[test]
    fn plain_numbers_are_kafkas_and_units_are_read() {
        for (kind, text, shown) in [
            (SIZE, "4096", "4096"),
            (SIZE, "64KiB", "65536"),
            (TIME, "-1", "-1"),
            (TIME, "9223372036854775807", "9223372036854775807"),
            (TIME, "7days", "604800000"),
            (TIME, "1500", "1500"),
            (SettingKind::Ratio, "1", "1.0"),
            (SettingKind::Flag, "TRUE", "true"),
            (SettingKind::GzipLevel, "-1", "-1"),
            (
                SettingKind::List(&["compact", "delete"]),
                "compact, delete,compact",
                "compact,delete",
            ),
            (SettingKind::List(&["compact", "delete"]), "", ""),
            (SettingKind::Replicas, "0:1, 1:1", "0:1,1:1"),
            (SettingKind::Replicas, "*", "*"),
            (SettingKind::Policy, "bytes:1048576", "bytes:1MiB"),
        ] {
            let value = kind.parse(text).unwrap_or_else(|why| panic!("{text}: {why}"));
            assert_eq!(value.to_string(), shown);
            assert_eq!(kind.parse(shown).as_ref(), Ok(&value), "what is shown is read back");
        }
    }

    #[test]
    fn what_is_no_value_is_told_with_what_would_do() {
        for (kind, text, hint) in [
            (SIZE, "4GiB", "0 to 2147483647"),
            (SIZE, "much", "64KiB"),
            (TIME, "-2", "-1 to"),
            (TIME, "500us", "milliseconds"),
            (TIME, "soon", "7days"),
            (SettingKind::Ratio, "1.5", "0 to 1"),
            (SettingKind::Ratio, "NaN", "0 to 1"),
            (SettingKind::Flag, "yes", "true"),
            (SettingKind::GzipLevel, "0", "-1"),
            (SettingKind::GzipLevel, "10", "-1 to 9"),
            (SettingKind::List(&["compact", "delete"]), "delete,", "compact, delete"),
            (SettingKind::List(&["compact", "delete"]), "compact,keep", "keep"),
            (SettingKind::Replicas, "1", "partition:broker"),
            (SettingKind::OneOf(&["a", "b"]), "A", "a, b"),
            (SettingKind::Policy, "never", "group"),
        ] {
            let why = kind.parse(text).expect_err(text);
            assert!(why.contains(hint), "{text}: {why}");
        }
    }
}
