//! The flush policies: their syntax, their guarantees, and when a file must be flushed.
//!
//! `log::durable` runs the flushes. `docs/durability.md` explains the guarantees.
//!
//! A new policy is a variant of [`FlushPolicy`], with its name in `from_str`. The compiler then
//! asks for its guarantees. It flushes in place by `fdatasync`, unless `route.rs` says otherwise.
//! The logs and the shard name no variant.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer};

use super::units::{parse_size, parse_time, show_size, show_time};
use crate::types::Micros;

/// Determines when written data is made durable, and whether acks wait for that.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum FlushPolicy {
    /// Write-back is left to the kernel. The policy flushes a segment only when it rolls.
    Os,
    /// Acks precede the flush by at most this time.
    Interval(Micros),
    /// Acks precede the flush by at most this many bytes.
    Bytes(u64),
    /// Acks precede the flush by at most this many records.
    Records(u64),
    /// Both limits at once, like Kafka's `flush.messages` and `flush.ms` together.
    RecordsOrInterval { records: u64, time: Micros },
    /// Each append is written and flushed before the next.
    Each,
    /// Group commit: one flush covers all writes completed before its submission. It starts
    /// `linger` after the oldest unflushed write.
    Group { linger: Micros },
    /// Each write uses RWF_DSYNC. With direct I/O, several are in flight at once.
    Dsync,
}

impl Default for FlushPolicy {
    fn default() -> Self {
        FlushPolicy::Group { linger: Micros(0) }
    }
}

impl FlushPolicy {
    /// True if an ack under this policy means durable. Readers then see only durable records.
    pub fn promises_durable(self) -> bool {
        match self {
            FlushPolicy::Each | FlushPolicy::Group { .. } | FlushPolicy::Dsync => true,
            FlushPolicy::Os
            | FlushPolicy::Interval(_)
            | FlushPolicy::Bytes(_)
            | FlushPolicy::Records(_)
            | FlushPolicy::RecordsOrInterval { .. } => false,
        }
    }

    /// Returns this policy, or a stricter one if that is needed so that acks precede the flush by
    /// at most these many records and this time.
    pub fn within(self, records: Option<u64>, time: Option<Micros>) -> FlushPolicy {
        let (own_records, own_time) = match self {
            _ if records.is_none() && time.is_none() => return self,
            FlushPolicy::Each | FlushPolicy::Group { .. } | FlushPolicy::Dsync => return self,
            // No other policy has a bound in bytes too.
            FlushPolicy::Bytes(_) => return FlushPolicy::default(),
            FlushPolicy::Os => (None, None),
            FlushPolicy::Interval(time) => (None, Some(time)),
            FlushPolicy::Records(records) => (Some(records), None),
            FlushPolicy::RecordsOrInterval { records, time } => (Some(records), Some(time)),
        };
        match (records.into_iter().chain(own_records).min(), time.into_iter().chain(own_time).min())
        {
            (Some(1), _) | (_, Some(Micros(0))) => FlushPolicy::default(),
            (Some(records), Some(time)) => FlushPolicy::RecordsOrInterval { records, time },
            (Some(records), None) => FlushPolicy::Records(records),
            (None, time) => time.map_or(self, FlushPolicy::Interval),
        }
    }

    /// The time for which a group commit waits for more appends. `None` without group commit.
    #[inline]
    pub fn linger(self) -> Option<Micros> {
        match self {
            FlushPolicy::Group { linger } => Some(linger),
            _ => None,
        }
    }

    /// True if each append is flushed within a millisecond.
    #[inline]
    pub fn flushes_at_once(self) -> bool {
        self.promises_durable() && self.linger().is_none_or(|linger| linger <= Micros(1_000))
    }

    /// True if each append gets a write and a flush of its own.
    #[inline]
    pub fn flushes_each_append(self) -> bool {
        self == FlushPolicy::Each
    }

    /// True if acks are delayed once the unflushed data reaches a bound.
    pub fn is_bounded(self) -> bool {
        match self {
            FlushPolicy::Interval(_)
            | FlushPolicy::Bytes(_)
            | FlushPolicy::Records(_)
            | FlushPolicy::RecordsOrInterval { .. } => true,
            FlushPolicy::Os
            | FlushPolicy::Each
            | FlushPolicy::Group { .. }
            | FlushPolicy::Dsync => false,
        }
    }

    /// True if one of the bounds is a time, which counts from the ack.
    pub fn bounds_time(self) -> bool {
        match self {
            FlushPolicy::Interval(_) | FlushPolicy::RecordsOrInterval { .. } => true,
            FlushPolicy::Os
            | FlushPolicy::Bytes(_)
            | FlushPolicy::Records(_)
            | FlushPolicy::Each
            | FlushPolicy::Group { .. }
            | FlushPolicy::Dsync => false,
        }
    }

    /// Describes what an ack means and what a power cut may lose, for logs and clients.
    pub fn promise(self) -> String {
        match self {
            FlushPolicy::Os => {
                "acks after write; a power cut loses all that the kernel had not written back, \
                 without a limit"
                    .to_string()
            }
            FlushPolicy::Interval(time) => {
                format!("acks after write; a power cut loses at most the last {}", show_time(time))
            }
            FlushPolicy::Bytes(bytes) => {
                format!("acks after write; a power cut loses at most {}", show_size(bytes))
            }
            FlushPolicy::Records(records) => {
                format!("acks after write; a power cut loses at most {records} records")
            }
            FlushPolicy::RecordsOrInterval { records, time } => {
                let time = show_time(time);
                format!(
                    "acks after write; a power cut loses at most {records} records, and none that \
                     was acked more than {time} before"
                )
            }
            FlushPolicy::Each => {
                "acks after one flush per append; a power cut loses nothing".to_string()
            }
            FlushPolicy::Group { .. } => {
                "acks after a group commit; a power cut loses nothing".to_string()
            }
            FlushPolicy::Dsync => {
                "acks after an RWF_DSYNC write; a power cut loses nothing".to_string()
            }
        }
    }

    /// The maximum of written but unflushed bytes, or `None` if unbounded. `unsettled_max` bounds
    /// the bytes that await an ack.
    ///
    /// Recovery uses this to classify an invalid batch. If more valid bytes than this follow, the
    /// batch had been flushed, so it is corruption and not a torn write.
    pub fn unflushed_max(self, unsettled_max: u64) -> Option<u64> {
        match self {
            FlushPolicy::Each | FlushPolicy::Group { .. } | FlushPolicy::Dsync => {
                Some(unsettled_max)
            }
            FlushPolicy::Bytes(bytes) => Some(bytes.saturating_add(unsettled_max)),
            FlushPolicy::Os
            | FlushPolicy::Interval(_)
            | FlushPolicy::Records(_)
            | FlushPolicy::RecordsOrInterval { .. } => None,
        }
    }
}

impl fmt::Display for FlushPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            FlushPolicy::Os => f.write_str("os"),
            FlushPolicy::Interval(time) => write!(f, "interval:{}", show_time(time)),
            FlushPolicy::Bytes(bytes) => write!(f, "bytes:{}", show_size(bytes)),
            FlushPolicy::Records(records) => write!(f, "records:{records}"),
            FlushPolicy::RecordsOrInterval { records, time } => {
                write!(f, "records:{records},interval:{}", show_time(time))
            }
            FlushPolicy::Each => f.write_str("each"),
            FlushPolicy::Group { linger: Micros(0) } => f.write_str("group"),
            FlushPolicy::Group { linger } => write!(f, "group:{}", show_time(linger)),
            FlushPolicy::Dsync => f.write_str("dsync"),
        }
    }
}

const LINGER_MAX: Micros = Micros(1_000_000);

/// The error for an invalid flush policy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} is not a flush policy: use os, interval:10ms, bytes:1MiB, records:1000, \
     records:1000,interval:10ms, each, group, group:50us (at most a second) or dsync"
)]
pub struct PolicyError(String);

impl<'de> Deserialize<'de> for FlushPolicy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<FlushPolicy, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

impl FromStr for FlushPolicy {
    type Err = PolicyError;

    fn from_str(text: &str) -> Result<FlushPolicy, PolicyError> {
        if let Some((records, interval)) = text.split_once(',') {
            return match (records.parse()?, interval.parse()?) {
                (FlushPolicy::Records(records), FlushPolicy::Interval(time)) => {
                    Ok(FlushPolicy::RecordsOrInterval { records, time })
                }
                _ => Err(PolicyError(text.to_string())),
            };
        }
        let (name, value) = match text.split_once(':') {
            Some((name, value)) => (name, Some(value)),
            None => (text, None),
        };
        let positive = |n: u64| (n > 0).then_some(n);
        let parsed = match (name, value) {
            ("os", None) => Some(FlushPolicy::Os),
            ("each", None) => Some(FlushPolicy::Each),
            ("group", None) => Some(FlushPolicy::default()),
            ("dsync", None) => Some(FlushPolicy::Dsync),
            ("group", Some(v)) => parse_time(v)
                .filter(|&linger| linger <= LINGER_MAX)
                .map(|linger| FlushPolicy::Group { linger }),
            ("interval", Some(v)) => {
                parse_time(v).filter(|time| time.0 > 0).map(FlushPolicy::Interval)
            }
            ("bytes", Some(v)) => parse_size(v).and_then(positive).map(FlushPolicy::Bytes),
            ("records", Some(v)) => v.parse().ok().and_then(positive).map(FlushPolicy::Records),
            _ => None,
        };
        parsed.ok_or_else(|| PolicyError(text.to_string()))
    }
}

/// The system call that makes writes durable under a policy with durable acks.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Default)]
pub enum FlushMethod {
    /// Plain writes, then one fdatasync for all of them.
    #[default]
    Fdatasync,
    /// RWF_DSYNC on each write, under `each` and under `group` without a linger.
    Dsync,
}

impl FlushMethod {
    /// The kernel's name for the method.
    pub fn text(self) -> &'static str {
        match self {
            FlushMethod::Fdatasync => "fdatasync",
            FlushMethod::Dsync => "RWF_DSYNC",
        }
    }
}

/// The written but unflushed part of a file.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct FlushState {
    /// Written bytes that no completed flush covers.
    pub unflushed_bytes: u64,
    /// Written records that no completed flush covers.
    pub unflushed_records: u64,
    /// Completion time of the oldest unflushed write.
    pub oldest_written: Micros,
    /// True if a durable ack, a flush request, a roll, a close or a policy change awaits a flush.
    pub asked: bool,
    /// True if a flush of this file is in flight. There is at most one.
    pub in_flight: bool,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum FlushDecision {
    No,
    Now,
    /// Not before this time, unless something changes.
    At(Micros),
}

/// Decides whether to submit a flush of a file.
pub fn decide(policy: FlushPolicy, state: &FlushState, now: Micros) -> FlushDecision {
    if state.in_flight || state.unflushed_bytes == 0 {
        return FlushDecision::No;
    }
    let when = |due: bool| if due || state.asked { FlushDecision::Now } else { FlushDecision::No };
    let from = |time: Micros| {
        if now >= state.oldest_written.plus(time) {
            FlushDecision::Now
        } else {
            FlushDecision::At(state.oldest_written.plus(time))
        }
    };
    match policy {
        FlushPolicy::Os => when(false),
        // Under `dsync`, only a write that could not use RWF_DSYNC leaves unflushed bytes.
        FlushPolicy::Each | FlushPolicy::Dsync => FlushDecision::Now,
        FlushPolicy::Group { linger } => from(linger),
        // Flush at half the bound, so that acks normally never wait.
        FlushPolicy::Bytes(bytes) => when(state.unflushed_bytes >= bytes.div_ceil(2)),
        FlushPolicy::Records(records) => when(state.unflushed_records >= records.div_ceil(2)),
        FlushPolicy::RecordsOrInterval { records, .. }
            if state.unflushed_records >= records.div_ceil(2) =>
        {
            FlushDecision::Now
        }
        FlushPolicy::Interval(_) | FlushPolicy::RecordsOrInterval { .. } if state.asked => {
            FlushDecision::Now
        }
        FlushPolicy::RecordsOrInterval { time, .. } => from(Micros(time.0 / 2)),
        FlushPolicy::Interval(time) => from(Micros(time.0 / 2)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state() -> FlushState {
        FlushState {
            unflushed_bytes: 100,
            unflushed_records: 10,
            oldest_written: Micros(1000),
            asked: false,
            in_flight: false,
        }
    }

    #[test]
    fn every_policy_is_parsed_back_from_its_text() {
        for text in [
            "os",
            "interval:10ms",
            "interval:50us",
            "bytes:1MiB",
            "bytes:1000",
            "records:1000",
            "records:1000,interval:10ms",
            "each",
            "group",
            "group:50us",
            "group:1s",
            "dsync",
        ] {
            assert_eq!(text.parse::<FlushPolicy>().unwrap().to_string(), text);
        }
        for text in [
            "",
            "none",
            "os:1",
            "interval:1s,records:1",
            "each,os",
            ",",
            "interval",
            "interval:0ms",
            "bytes:0",
            "records:x",
            "group:",
        ] {
            assert!(text.parse::<FlushPolicy>().is_err(), "{text}");
        }
    }

    #[test]
    fn at_most_one_flush_per_file_and_none_when_clean() {
        for policy in [FlushPolicy::Each, FlushPolicy::default(), FlushPolicy::Bytes(1)] {
            let busy = FlushState { in_flight: true, asked: true, ..state() };
            assert_eq!(decide(policy, &busy, Micros(9999)), FlushDecision::No);
            let idle = FlushState { unflushed_bytes: 0, asked: true, ..state() };
            assert_eq!(decide(policy, &idle, Micros(9999)), FlushDecision::No);
        }
    }

    #[test]
    fn os_flushes_only_when_asked() {
        assert_eq!(decide(FlushPolicy::Os, &state(), Micros(u64::MAX)), FlushDecision::No);
        let asked = FlushState { asked: true, ..state() };
        assert_eq!(decide(FlushPolicy::Os, &asked, Micros(0)), FlushDecision::Now);
    }

    #[test]
    fn bounded_policies_start_half_way() {
        let interval = FlushPolicy::Interval(Micros(100));
        assert_eq!(decide(interval, &state(), Micros(1049)), FlushDecision::At(Micros(1050)));
        assert_eq!(decide(interval, &state(), Micros(1050)), FlushDecision::Now);
        assert_eq!(decide(FlushPolicy::Bytes(201), &state(), Micros(0)), FlushDecision::No);
        assert_eq!(decide(FlushPolicy::Bytes(200), &state(), Micros(0)), FlushDecision::Now);
        assert_eq!(decide(FlushPolicy::Records(21), &state(), Micros(0)), FlushDecision::No);
        assert_eq!(decide(FlushPolicy::Records(20), &state(), Micros(0)), FlushDecision::Now);
        let both = |records| FlushPolicy::RecordsOrInterval { records, time: Micros(100) };
        assert_eq!(decide(both(21), &state(), Micros(1049)), FlushDecision::At(Micros(1050)));
        assert_eq!(decide(both(21), &state(), Micros(1050)), FlushDecision::Now);
        assert_eq!(decide(both(20), &state(), Micros(0)), FlushDecision::Now);
    }

    #[test]
    fn linger_counts_from_the_oldest_write() {
        let policy = FlushPolicy::Group { linger: Micros(50) };
        assert_eq!(decide(policy, &state(), Micros(1049)), FlushDecision::At(Micros(1050)));
        assert_eq!(decide(policy, &state(), Micros(1050)), FlushDecision::Now);
        assert_eq!(decide(FlushPolicy::default(), &state(), Micros(1000)), FlushDecision::Now);
    }
}
