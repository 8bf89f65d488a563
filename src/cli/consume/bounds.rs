//! The values of `--offset` and `--until`: where `ringlog consume` starts and stops in each
//! partition.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ringlog_client::Start;

use crate::cli::Failure;
use crate::cli::args::time::TimeArg;

const FORMS: &str = "give earliest, latest, an offset, or -N for N offsets before the end; or a \
                     list like 0:500,3:latest, with the partition before each colon";

/// A position in a partition: `back` offsets before `anchor`, but not before the log's start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReadBound {
    pub(super) anchor: Start,
    pub(super) back: u64,
}

impl ReadBound {
    fn at(anchor: Start) -> ReadBound {
        ReadBound { anchor, back: 0 }
    }

    pub(super) fn is_latest(&self) -> bool {
        *self == ReadBound::at(Start::Latest)
    }

    /// `beginning` and `end` are kcat's words, `start` is rpk's.
    fn parse(text: &str) -> Result<ReadBound, String> {
        let bound = match (text, text.parse::<i64>()) {
            ("earliest" | "beginning" | "start", _) => ReadBound::at(Start::Earliest),
            ("latest" | "end", _) => ReadBound::at(Start::Latest),
            (_, Ok(back)) if text.starts_with('-') => {
                ReadBound { anchor: Start::Latest, back: back.unsigned_abs() }
            }
            (_, Ok(offset)) => ReadBound::at(Start::Offset(offset)),
            (_, Err(_)) => return Err(FORMS.to_owned()),
        };
        Ok(bound)
    }
}

/// A bound for each partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PartitionBounds {
    by_partition: BTreeMap<u32, ReadBound>,
    others: ReadBound,
    /// The bound if the user gives none. It also applies to partitions that are added later, all
    /// of whose records are new.
    default: ReadBound,
    /// The topic's partition count when the command started.
    partitions: u32,
    started: SystemTime,
}

impl PartitionBounds {
    pub(super) fn parse_starts(text: &str) -> Result<PartitionBounds, String> {
        PartitionBounds::parse(text, ReadBound::at(Start::Earliest))
    }

    pub(super) fn parse_ends(text: &str) -> Result<PartitionBounds, String> {
        PartitionBounds::parse(text, ReadBound::at(Start::Latest))
    }

    fn parse(text: &str, default: ReadBound) -> Result<PartitionBounds, String> {
        if text.contains('@') {
            return Err("give a time with --time or --until-time".to_owned());
        }
        let (mut by_partition, mut others) = (BTreeMap::new(), default.clone());
        for one in text.split(',') {
            match one.split_once(':') {
                None => others = ReadBound::parse(one)?,
                Some((partition, at)) => {
                    let partition = partition.parse().map_err(|_| FORMS.to_owned())?;
                    by_partition.insert(partition, ReadBound::parse(at)?);
                }
            }
        }
        let started = SystemTime::now();
        Ok(PartitionBounds { by_partition, others, default, partitions: u32::MAX, started })
    }

    /// Applies the bounds to a topic with this many partitions. A `time` replaces the offsets.
    pub(super) fn for_topic(
        &self,
        topic: &str,
        partitions: u32,
        time: Option<&TimeArg>,
    ) -> Result<PartitionBounds, Failure> {
        if let Some(unknown) = self.by_partition.keys().find(|one| **one >= partitions) {
            return Err(Failure(format!(
                "topic {topic} has no partition {unknown}: it has {partitions}, counted from 0"
            )));
        }
        let mut bounds = PartitionBounds { partitions, ..self.clone() };
        if let Some(time) = time {
            let since = Duration::from_millis(time.resolve_ms().unsigned_abs());
            bounds.others = ReadBound::at(Start::Time(UNIX_EPOCH + since));
        }
        Ok(bounds)
    }

    pub(super) fn of(&self, partition: u32) -> &ReadBound {
        let others = if partition < self.partitions { &self.others } else { &self.default };
        self.by_partition.get(&partition).unwrap_or(others)
    }

    /// Replaces `latest` by the command's start time, so that no record is skipped in a partition
    /// that is opened later: after an outage, or after a rebalance.
    pub(super) fn pin_latest(&mut self) {
        let bounds = self.by_partition.values_mut().chain([&mut self.others]);
        for bound in bounds.filter(|bound| bound.anchor == Start::Latest) {
            bound.anchor = Start::Time(self.started);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_gives_each_partition_its_bound() {
        let at = ReadBound::at;
        let last = |back| ReadBound { anchor: Start::Latest, back };
        for (text, first, eighth) in [
            ("earliest", at(Start::Earliest), at(Start::Earliest)),
            ("end", at(Start::Latest), at(Start::Latest)),
            ("12", at(Start::Offset(12)), at(Start::Offset(12))),
            ("7:12", at(Start::Earliest), at(Start::Offset(12))),
            ("latest,0:3", at(Start::Offset(3)), at(Start::Latest)),
            ("-0,7:-9223372036854775808", last(0), last(1 << 63)),
        ] {
            let bounds = PartitionBounds::parse_starts(text).expect("valid");
            assert_eq!((bounds.of(0), bounds.of(7)), (&first, &eighth), "{text}");
        }
        for wrong in ["", "-", "--1", "first", "1.5", "0:", ":3", "0:3,", "-1:0", "x:3", "s@1"] {
            assert!(PartitionBounds::parse_starts(wrong).is_err(), "{wrong}");
        }
    }
}
