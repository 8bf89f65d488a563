//! Sizes and durations as flag values, such as `64KiB` or `10ms`. The parser is `policy::units`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::policy::units::{parse_size, parse_time, show_size};

/// A number of bytes, written like `1048576`, `64KiB`, `1GiB` or `10MB`.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ByteSize(pub u64);

impl FromStr for ByteSize {
    type Err = String;

    fn from_str(text: &str) -> Result<ByteSize, String> {
        parse_size(text).map(ByteSize).ok_or_else(|| {
            format!("{text:?} is not a size; write for example 65536, 64KiB or 1GiB")
        })
    }
}

impl fmt::Display for ByteSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&show_size(self.0))
    }
}

/// A duration, written like `50us`, `10ms`, `2s` or `7days`.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimeSpan(pub Duration);

impl FromStr for TimeSpan {
    type Err = String;

    fn from_str(text: &str) -> Result<TimeSpan, String> {
        let time = parse_time(text).map(|time| TimeSpan(Duration::from_micros(time.0)));
        time.ok_or_else(|| format!("{text:?} is not a time; write for example 50us, 10ms or 2s"))
    }
}

impl fmt::Display for TimeSpan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        humantime::format_duration(self.0).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_times_take_units_and_say_what_is_wrong() {
        assert_eq!("64KiB".parse::<ByteSize>(), Ok(ByteSize(65536)));
        assert_eq!("1GiB".parse::<ByteSize>(), Ok(ByteSize(1 << 30)));
        assert_eq!("4096".parse::<ByteSize>(), Ok(ByteSize(4096)));
        assert!("12 parsecs".parse::<ByteSize>().unwrap_err().contains("64KiB"));
        assert_eq!("50us".parse::<TimeSpan>(), Ok(TimeSpan(Duration::from_micros(50))));
        assert!("soon".parse::<TimeSpan>().unwrap_err().contains("10ms"));
        assert_eq!(ByteSize(1 << 20).to_string(), "1MiB");
        assert_eq!(ByteSize(100_000).to_string(), "100000");
    }
}
