//! Warns of JSON lines whose timestamps make a `retention.ms` that somebody has set delete their
//! records at once. The server acks such records like any other, as Kafka does.

use std::ops::Range;

use ringlog_client::{Config, ConfigSource};

use crate::cli::args::time;

/// Timestamps of ten digits: the years 2001 to 2286 in seconds, but early 1970 in milliseconds.
const IN_SECONDS: Range<i64> = 1_000_000_000..10_000_000_000;

#[derive(Copy, Clone, PartialEq, Eq)]
enum Retention {
    Ms(i64),
    /// No timestamp is known to be too old.
    Unlimited,
    /// The server replaces the timestamps.
    FromArrival,
}

pub(super) struct ExpiryCheck {
    retention: Retention,
    /// The number of records that are expired.
    expired: u64,
    has_warned_of_seconds: bool,
}

impl ExpiryCheck {
    pub(super) fn new(configs: &[Config]) -> ExpiryCheck {
        let value = |key: &str| configs.iter().find(|one| one.key == key).map(|one| &*one.value);
        let deletes = |policy: &str| policy.split(',').any(|one| one.trim() == "delete");
        // The built-in retention also counts from the arrival.
        let is_set =
            |one: &&Config| one.key == "retention.ms" && one.source != ConfigSource::Default;
        let retention = match configs.iter().find(is_set).and_then(|one| one.value.parse().ok()) {
            _ if value("message.timestamp.type") == Some("LogAppendTime") => Retention::FromArrival,
            Some(ms @ 0..) if value("cleanup.policy").is_none_or(deletes) => Retention::Ms(ms),
            _ => Retention::Unlimited,
        };
        ExpiryCheck { retention, expired: 0, has_warned_of_seconds: false }
    }

    /// Notes a sent line. Returns a warning for the first one that is expired, and for the first
    /// one that seems to count seconds.
    #[inline]
    pub(super) fn observe(&mut self, line: u64, timestamp: i64, now_ms: i64) -> Option<String> {
        let oldest_kept = match self.retention {
            Retention::Ms(ms) => now_ms.saturating_sub(ms),
            Retention::Unlimited => 0,
            Retention::FromArrival => return None,
        };
        // A record without a timestamp has -1, and ages from its arrival.
        let is_expired = (0..oldest_kept).contains(&timestamp);
        let is_seconds = IN_SECONDS.contains(&timestamp);
        self.expired += u64::from(is_expired);
        if !(is_expired && self.expired == 1 || is_seconds && !self.has_warned_of_seconds) {
            return None;
        }
        self.has_warned_of_seconds |= is_seconds;
        let mut text = format!("warning: line {line} is dated {}", time::show(timestamp));
        if is_seconds {
            text += " (its timestamp looks like seconds, but counts as milliseconds)";
        }
        if is_expired {
            text += &format!(", {}", self.consequence());
        }
        Some(text)
    }

    /// The closing warning, if any record is expired.
    pub(super) fn summary(&self, topic: &str) -> Option<String> {
        (self.expired > 0).then(|| {
            format!(
                "warning: records {}: {}\nTo keep such records, run `ringlog topic alter {topic} \
                 --config retention.ms=-1` first, or send them with --ignore timestamp",
                self.consequence(),
                self.expired
            )
        })
    }

    fn consequence(&self) -> String {
        let Retention::Ms(ms) = self.retention else { unreachable!("no other expires a record") };
        format!("already expired (retention.ms={ms}) and due for deletion")
    }
}
