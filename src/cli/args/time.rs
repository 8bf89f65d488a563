//! Parses time arguments: a date, seconds or milliseconds since 1970, `now` or `-1h`.
//!
//! For ambiguous input, a note on standard error says how it was interpreted.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::cli::output::eprint_line;
use crate::protocol::offsets::special;

/// The error for unparseable input.
const FORMS: &str = "give a time like 2026-01-31T12:00:00Z, '2026-01-31 12:00+01:00' or \
                     2026-01-31, seconds or milliseconds since 1970, now, -1h or '1h ago'";
/// Numbers from here (March 1973) up to [`MILLISECONDS_MIN`] are seconds.
const SECONDS_MIN: i64 = 100_000_000;
/// Numbers from here (January 1971) on are milliseconds.
const MILLISECONDS_MIN: i64 = 365 * 24 * 60 * 60 * 1000;
/// 9999-12-31T23:59:59.999Z, the last time that RFC 3339 can write.
const LAST_MS: i64 = 253_402_300_799_999;

/// A parsed time, with a note if the input was ambiguous.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimeArg {
    ms: i64,
    note: Option<String>,
}

impl TimeArg {
    /// Returns milliseconds since 1970, and prints the note if there is one.
    pub fn resolve_ms(&self) -> i64 {
        if let Some(note) = &self.note {
            eprint_line(note);
        }
        self.ms
    }
}

/// The values of `offsets --time`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OffsetQuery {
    Earliest,
    Latest,
    /// The record with the greatest timestamp.
    Max,
    Time(TimeArg),
}

impl OffsetQuery {
    pub fn parse(text: &str) -> Result<OffsetQuery, String> {
        match text {
            "earliest" => Ok(OffsetQuery::Earliest),
            "latest" => Ok(OffsetQuery::Latest),
            "max" => Ok(OffsetQuery::Max),
            text => parse(text)
                .map(OffsetQuery::Time)
                .map_err(|error| format!("{error}; or one of earliest, latest, max")),
        }
    }

    /// The timestamp for a ListOffsets request.
    pub fn to_wire(&self) -> i64 {
        match self {
            OffsetQuery::Earliest => special::EARLIEST,
            OffsetQuery::Latest => special::LATEST,
            OffsetQuery::Max => special::MAX_TIMESTAMP,
            OffsetQuery::Time(moment) => moment.resolve_ms(),
        }
    }
}

/// Parses a time relative to the local clock and time zone.
pub fn parse(text: &str) -> Result<TimeArg, String> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    read(text.trim(), now, is_utc_here())
}

fn read(text: &str, now: Duration, is_utc_here: bool) -> Result<TimeArg, String> {
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return number(text);
    }
    let seconds = text.split_once('.').filter(|(whole, _)| whole.len() >= 9);
    if let Some((whole, part)) = seconds
        && (whole.bytes().chain(part.bytes())).all(|byte| byte.is_ascii_digit())
    {
        return fraction(whole, part);
    }
    if let Some(back) = before_now(text) {
        let since = now.checked_sub(back?).ok_or_else(|| "times begin in 1970".to_owned())?;
        return Ok(TimeArg { ms: rounded(since)?, note: None });
    }
    calendar(text, is_utc_here)
}

/// Parses seconds or milliseconds since 1970, told apart by magnitude: current times have ten and
/// thirteen digits.
fn number(text: &str) -> Result<TimeArg, String> {
    let number: i64 = text.parse().map_err(|_| format!("{text} milliseconds are too many"))?;
    let (ms, note) = match number {
        SECONDS_MIN..MILLISECONDS_MIN => {
            let ms = number * 1000;
            (ms, Some(format!("{text} is read as seconds since 1970: {}", show(ms))))
        }
        _ if number > LAST_MS => {
            return Err(format!(
                "{text} milliseconds are after the year 9999: give seconds or milliseconds, and no \
                 smaller unit"
            ));
        }
        _ => (number, None),
    };
    Ok(TimeArg { ms, note })
}

/// Parses fractional seconds, as printed by `date +%s.%N`.
fn fraction(whole: &str, part: &str) -> Result<TimeArg, String> {
    let seconds = whole.parse().map_err(|_| format!("{whole} seconds are too many"))?;
    let nanos: String = part.chars().chain("000000000".chars()).take(9).collect();
    let since = Duration::new(seconds, nanos.parse().map_err(|_| FORMS.to_owned())?);
    Ok(TimeArg { ms: rounded(since)?, note: None })
}

/// Parses `now`, `-1h`, `now-1h` or `1h ago` as a duration before now. `None` for any other form.
fn before_now(text: &str) -> Option<Result<Duration, String>> {
    if text == "now" {
        return Some(Ok(Duration::ZERO));
    }
    let behind = text.strip_prefix("now").unwrap_or(text).trim_start();
    let back = behind.strip_prefix('-').or_else(|| text.strip_suffix("ago"))?;
    Some(humantime::parse_duration(back.trim()).map_err(|_| FORMS.to_owned()))
}

/// Parses a date, with an optional time and time zone.
fn calendar(text: &str, is_utc_here: bool) -> Result<TimeArg, String> {
    let wrong = || FORMS.to_owned();
    let (date, rest) = text.split_at_checked("2026-01-31".len()).ok_or_else(wrong)?;
    let (clock, zone) = split_zone(rest).ok_or_else(wrong)?;
    let clock = clock.trim_start_matches(['T', 't', ' ']).replace(',', ".");
    let clock = match clock.len() {
        0 if zone.is_none() => "00:00:00".to_owned(),
        5 => format!("{clock}:00"),
        _ => clock,
    };
    let time = humantime::parse_rfc3339(&format!("{date}T{clock}Z")).map_err(|_| wrong())?;
    let since = time.duration_since(UNIX_EPOCH).map_err(|_| "times begin in 1970".to_owned())?;
    let ms = rounded(since)? - zone.unwrap_or(0) * 60_000;
    if ms < 0 {
        return Err("times begin in 1970".to_owned());
    }
    let note = (zone.is_none() && !is_utc_here).then(|| {
        format!(
            "{text} is read as UTC: {}; for another time zone add it, for example +01:00",
            show(ms)
        )
    });
    Ok(TimeArg { ms, note })
}

/// Splits off the time zone, in minutes east of UTC. The inner `None` means no zone, the outer one
/// an invalid zone.
fn split_zone(rest: &str) -> Option<(&str, Option<i64>)> {
    for utc in ["Z", "z", "UTC"] {
        if let Some(clock) = rest.strip_suffix(utc) {
            return Some((clock.trim_end(), Some(0)));
        }
    }
    let Some(at) = rest.rfind(['+', '-']) else { return Some((rest, None)) };
    let (clock, offset) = rest.split_at_checked(at)?;
    let digits = offset.get(1..)?.replace(':', "");
    if !matches!(digits.len(), 2 | 4) || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let (hours, minutes) = digits.split_at(2);
    let hours: i64 = hours.parse().ok()?;
    let minutes: i64 = if minutes.is_empty() { 0 } else { minutes.parse().ok()? };
    let east = hours * 60 + minutes;
    let is_zone = hours < 24 && minutes < 60;
    is_zone.then_some((clock.trim_end(), Some(if offset.starts_with('-') { -east } else { east })))
}

/// True if the local time zone is UTC, so that a time without a zone is unambiguous.
fn is_utc_here() -> bool {
    let zone = std::env::var("TZ").ok().or_else(|| {
        let zone = std::fs::read_link("/etc/localtime").ok();
        zone.map(|path| path.display().to_string())
    });
    zone.is_none_or(|zone| {
        let name = zone.trim_start_matches(':').rsplit('/').next().unwrap_or_default();
        ["", "UTC", "UTC0", "Etc", "UCT", "Universal", "Zulu"].contains(&name)
    })
}

/// Converts to milliseconds, rounding up so that a lookup never returns an earlier record.
fn rounded(since: Duration) -> Result<i64, String> {
    let ms = since.as_millis() + u128::from(!since.subsec_nanos().is_multiple_of(1_000_000));
    i64::try_from(ms).map_err(|_| FORMS.to_owned())
}

/// Formats a timestamp as RFC 3339, or as a number if it is negative or after the year 9999.
pub fn show(ms: i64) -> String {
    match u64::try_from(ms) {
        Ok(since) if ms <= LAST_MS => {
            let time: SystemTime = UNIX_EPOCH + Duration::from_millis(since);
            humantime::format_rfc3339_millis(time).to_string()
        }
        _ => ms.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2023-11-14T22:13:20Z.
    const NOW: i64 = 1_700_000_000_000;

    fn ms(text: &str) -> Result<i64, String> {
        read(text, Duration::from_millis(NOW as u64), false).map(|moment| moment.ms)
    }

    #[test]
    fn times_are_read_as_people_type_them() {
        for (text, wanted) in [
            ("1700000000000", NOW),
            ("1700000000", NOW),
            ("1700000000.1230001", NOW + 124),
            ("2023-11-14T22:13:20Z", NOW),
            ("2023-11-14T22:13:20.123Z", NOW + 123),
            ("2023-11-14T22:13:20.1230001Z", NOW + 124),
            ("2023-11-14 22:13:20", NOW),
            ("2023-11-14t22:13:20z", NOW),
            ("2023-11-14 22:13:20 UTC", NOW),
            ("2023-11-14T23:13:20+01:00", NOW),
            ("2023-11-14 23:13:20 +0100", NOW),
            ("2023-11-14T17:13:20,000-05", NOW),
            ("2023-11-15T03:43+05:30", NOW - 20_000),
            ("2023-11-14T22:13", NOW - 20_000),
            ("2023-11-14", 1_699_920_000_000),
            ("now", NOW),
            ("-1h", NOW - 3_600_000),
            ("- 1h 30min", NOW - 5_400_000),
            ("now-1h", NOW - 3_600_000),
            ("now - 90s", NOW - 90_000),
            ("1h ago", NOW - 3_600_000),
            ("2 days ago", NOW - 172_800_000),
        ] {
            assert_eq!(ms(text), Ok(wanted), "{text}");
        }
        let shown = [0, 1, 999, NOW + 123, LAST_MS];
        assert!(shown.into_iter().all(|time| ms(&show(time)) == Ok(time)));
        assert_eq!((show(-1), show(i64::MAX)), ("-1".to_owned(), i64::MAX.to_string()));
    }

    /// Only numbers that would otherwise fall in 1970 are seconds.
    #[test]
    fn numbers_of_other_lengths_stay_milliseconds() {
        for number in [0, 17, 99_999_999, MILLISECONDS_MIN, NOW, LAST_MS] {
            assert_eq!(ms(&number.to_string()), Ok(number));
        }
    }

    #[test]
    fn what_is_no_time_is_told_the_forms() {
        for wrong in [
            "",
            "-1",
            "-",
            "ago",
            "1.5",
            "1h",
            "2023-13-14",
            "2023-11-14T25:00",
            "14.11.2023",
            "2023-11-14+01:00",
            "2023-11-14T22:13:20+1",
            "2023-11-14T22:13:20+25:00",
            "yesterday",
            "2023-11-14T22:13:20 Europe/Paris",
            "\u{e9}\u{e9}\u{e9}\u{e9}\u{e9}\u{e9}",
        ] {
            assert_eq!(ms(wrong), Err(FORMS.to_owned()), "{wrong}");
        }
        for early in ["1969-01-01T00:00:00Z", "1970-01-01T00:30+01:00", "-100years"] {
            assert!(ms(early).is_err(), "{early}");
        }
        assert!(ms("99999999999999999999").is_err());
    }

    #[test]
    fn a_text_of_two_meanings_says_how_it_was_read() {
        let note = |text: &str, is_utc_here| {
            let read = read(text, Duration::from_millis(NOW as u64), is_utc_here).expect("a time");
            read.note.unwrap_or_default()
        };
        assert!(note("1700000000", true).contains("as seconds since 1970: 2023-11-14T22:13:20"));
        assert!(ms("1700000000000000").is_err_and(|why| why.contains("after the year 9999")));
        assert!(note("2023-11-14T22:13", false).contains("as UTC: 2023-11-14T22:13:00"));
        assert!(note("2023-11-14", false).contains("as UTC"));
        for plain in ["1700000000000", "2023-11-14T22:13Z", "2023-11-14T22:13+01:00", "-1h"] {
            assert_eq!(note(plain, false), "", "{plain}");
        }
        assert_eq!(note("2023-11-14", true), "", "nobody here means another zone");
    }

    #[test]
    fn names_of_ends() {
        assert_eq!(OffsetQuery::parse("earliest"), Ok(OffsetQuery::Earliest));
        assert_eq!(OffsetQuery::parse("latest").map(|when| when.to_wire()), Ok(special::LATEST));
        assert_eq!(
            OffsetQuery::parse("max").map(|when| when.to_wire()),
            Ok(special::MAX_TIMESTAMP)
        );
        assert_eq!(OffsetQuery::parse("17").map(|when| when.to_wire()), Ok(17));
        assert!(
            OffsetQuery::parse("late").is_err_and(|error| error.contains("earliest, latest, max"))
        );
    }
}
