//! Warns of JSON lines whose timestamps make retention delete their records at once. The server
//! acks such records like any other, as Kafka does.

use std::ops::Range;

use ringlog_client::Config;

use crate::cli::args::time;

/// Kafka's and ringlog's default of `retention.ms`.
const RETENTION_DEFAULT_MS: i64 = 7 * 86_400_000;
/// Timestamps of ten digits: the years 2001 to 2286 in seconds, but early 1970 in milliseconds.
const IN_SECONDS: Range<i64> = 1_000_000_000..10_000_000_000;

#[derive(Copy, Clone, PartialEq, Eq)]
enum Retention {
    Ms(i64),
    Unlimited,
    /// The user may not read the topic's settings.
    Unknown,
    /// The server replaces the timestamps.
    FromArrival,
}

pub(super) struct ExpiryCheck {
    retention: Retention,
    /// The number of records that are, or may be, expired.
    expired: u64,
    has_warned_of_seconds: bool,
}

impl ExpiryCheck {
    pub(super) fn new(configs: &[Config]) -> ExpiryCheck {
        let value = |key: &str| configs.iter().find(|one| one.key == key).map(|one| &*one.value);
        let deletes = |policy: &str| policy.split(',').any(|one| one.trim() == "delete");
        let retention = match value("retention.ms").and_then(|ms| ms.parse().ok()) {
            _ if value("message.timestamp.type") == Some("LogAppendTime") => Retention::FromArrival,
            None => Retention::Unknown,
            Some(ms @ 0..) if value("cleanup.policy").is_none_or(deletes) => Retention::Ms(ms),
            Some(_) => Retention::Unlimited,
        };
        ExpiryCheck { retention, expired: 0, has_warned_of_seconds: false }
    }

    /// Notes a sent line. Returns a warning for the first one that is expired, and for the first
    /// one that seems to count seconds.
    #[inline]
    pub(super) fn observe(&mut self, line: u64, timestamp: i64, now_ms: i64) -> Option<String> {
        let oldest_kept = match self.retention {
            Retention::Ms(ms) => now_ms.saturating_sub(ms),
            Retention::Unknown => now_ms.saturating_sub(RETENTION_DEFAULT_MS),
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
        match self.retention {
            Retention::Ms(ms) => {
                format!("already expired (retention.ms={ms}) and due for deletion")
            }
            _ => "already expired if retention.ms, which you may not read, has its default".into(),
        }
    }
}
