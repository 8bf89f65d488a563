//! Chooses the partitions of a topic that a command works on.
//!
//! A partition that the server can't serve, for example because its disk is away, is left out. It
//! is named once on standard error, with the reason. The command does its work on the others, and
//! then ends with exit code 1.

use std::collections::BTreeMap;

use super::output::remark;
use super::{Failure, render};
use crate::client::{Client, Error};
use crate::errors::ErrorCode;

/// The partitions that a command works on.
pub struct Chosen {
    /// Partitions that the server serves, in order.
    pub served: Vec<u32>,
    /// Number of all partitions of the topic.
    pub count: u32,
    pub missing: Missing,
}

/// The partitions that are left out, with the reason for each.
pub struct Missing {
    topic: String,
    reasons: BTreeMap<u32, String>,
}

/// Finds the partition that the user named, or all of the topic's. If a named one can't be served,
/// the command fails.
pub fn chosen(client: &mut Client, topic: &str, partition: Option<u32>) -> Result<Chosen, Failure> {
    let metadata = client.refresh(Some(&[topic]))?;
    let Some(known) = metadata.topic(topic) else {
        return Err(Failure(format!(
            "there is no topic {topic}. `ringlog topic create {topic}` creates it, `ringlog topic \
             list` shows all topics"
        )));
    };
    if known.error != 0 {
        return Err(Failure(format!("topic {topic}: {}", name_of(known.error))));
    }
    let count = known.partitions.len();
    let wanted = known.partitions.iter().filter(|one| partition.is_none_or(|p| p == one.index));
    let (served, away): (Vec<_>, Vec<_>) = wanted.copied().partition(|one| one.error == 0);
    if served.is_empty() && away.is_empty() {
        let one = partition.unwrap_or_default();
        return Err(Failure(format!(
            "topic {topic} has no partition {one}: it has {count}, counted from 0"
        )));
    }
    let served = served.into_iter().map(|one| one.index).collect();
    let mut missing = Missing { topic: topic.to_owned(), reasons: BTreeMap::new() };
    if !away.is_empty() {
        let states = states(client, topic);
        let reasons = away.into_iter().map(|one| {
            let told = states.get(&one.index).cloned();
            (one.index, told.unwrap_or_else(|| name_of(one.error)))
        });
        missing.reasons = reasons.collect();
        missing.tell(&missing.reasons);
    }
    if partition.is_some() && !missing.is_empty() {
        return Err(Failure::told());
    }
    Ok(Chosen { served, count: u32::try_from(count).unwrap_or(u32::MAX), missing })
}

/// The state of each partition, in the server's words. Empty if the server does not answer.
pub fn states(client: &mut Client, topic: &str) -> BTreeMap<u32, String> {
    let described = client.describe_topic(topic).map(|topic| topic.partitions);
    described.unwrap_or_default().into_iter().map(|one| (one.index, one.state)).collect()
}

/// True if the error concerns only the storage of this partition, so that others may still answer.
pub fn is_away(error: &Error) -> bool {
    error.server_code() == Some(ErrorCode::KafkaStorageError)
}

fn name_of(error: i16) -> String {
    let code = ErrorCode::from_code(error);
    code.map_or(format!("error {error}"), |code| code.name().to_owned())
}

impl Chosen {
    /// Keeps only these partitions.
    pub fn narrow(&mut self, to: &[u32]) {
        self.served.retain(|partition| to.contains(partition));
        self.missing.reasons.retain(|partition, _| to.contains(partition));
    }

    /// Calls `ask` for one partition after the other, and `show` with each answer. A partition
    /// whose storage fails meanwhile is left out, too.
    pub fn each<T>(
        mut self,
        client: &mut Client,
        ask: impl Fn(&mut Client, u32) -> Result<T, Error>,
        show: impl Fn(u32, T) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        for partition in self.served {
            match ask(client, partition) {
                Ok(answer) => show(partition, answer)?,
                Err(error) if is_away(&error) => self.missing.add(partition, &error),
                Err(error) => return Err(error.into()),
            }
        }
        self.missing.end()
    }
}

impl Missing {
    pub fn is_empty(&self) -> bool {
        self.reasons.is_empty()
    }

    /// The reason why a partition is left out; `None` if it is not.
    pub fn why(&self, partition: u32) -> Option<&str> {
        self.reasons.get(&partition).map(String::as_str)
    }

    pub fn partitions(&self) -> impl Iterator<Item = u32> {
        self.reasons.keys().copied()
    }

    /// Leaves out one more partition, and says so on standard error.
    pub fn add(&mut self, partition: u32, why: &impl std::fmt::Display) {
        let reason = (partition, why.to_string());
        self.tell(&BTreeMap::from([reason.clone()]));
        self.reasons.extend([reason]);
    }

    /// Takes a partition off the list, because it can be served again.
    pub fn remove(&mut self, partition: u32) {
        self.reasons.remove(&partition);
    }

    /// Prints one line for each reason, not for each partition: when a data directory is away, many
    /// partitions share the same reason.
    fn tell(&self, reasons: &BTreeMap<u32, String>) {
        let mut by_reason: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
        for (partition, why) in reasons {
            by_reason.entry(why).or_default().push(*partition);
        }
        for (why, partitions) in by_reason {
            let (noun, verb) =
                if partitions.len() == 1 { ("partition", "is") } else { ("partitions", "are") };
            let named = render::ranges(&partitions);
            remark(&format!("{}: {noun} {named} {verb} left out: {why}", self.topic));
        }
    }

    /// Returns a failure if any partition was left out. It has no message: the reasons were printed
    /// before.
    pub fn end(&self) -> Result<(), Failure> {
        if self.is_empty() { Ok(()) } else { Err(Failure::told()) }
    }
}
