//! Sizes and durations as flag values, such as `64KiB` or `10ms`. The parser is `policy::units`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Deserializer};

use crate::policy::FlushPolicy;
use crate::policy::units::{parse_size, parse_time, show_size};

/// A number of bytes, written like `1048576`, `64KiB`, `1GiB` or `10MB`.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Size(pub u64);

impl FromStr for Size {
    type Err = String;

    fn from_str(text: &str) -> Result<Size, String> {
        parse_size(text).map(Size).ok_or_else(|| {
            format!("{text:?} is not a size; write for example 65536, 64KiB or 1GiB")
        })
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&show_size(self.0))
    }
}

/// A duration, written like `50us`, `10ms`, `2s` or `7days`.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(pub Duration);

impl FromStr for Span {
    type Err = String;

    fn from_str(text: &str) -> Result<Span, String> {
        let time = parse_time(text).map(|time| Span(Duration::from_micros(time.0)));
        time.ok_or_else(|| format!("{text:?} is not a time; write for example 50us, 10ms or 2s"))
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        humantime::format_duration(self.0).fmt(f)
    }
}

impl<'de> Deserialize<'de> for FlushPolicy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<FlushPolicy, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_times_take_units_and_say_what_is_wrong() {
        assert_eq!("64KiB".parse::<Size>(), Ok(Size(65536)));
        assert_eq!("1GiB".parse::<Size>(), Ok(Size(1 << 30)));
        assert_eq!("4096".parse::<Size>(), Ok(Size(4096)));
        assert!("12 parsecs".parse::<Size>().unwrap_err().contains("64KiB"));
        assert_eq!("50us".parse::<Span>(), Ok(Span(Duration::from_micros(50))));
        assert!("soon".parse::<Span>().unwrap_err().contains("10ms"));
        assert_eq!(Size(1 << 20).to_string(), "1MiB");
        assert_eq!(Size(100_000).to_string(), "100000");
    }
}
