//! Selects the partitions that a command works on.
//!
//! An offline partition, for example one on a missing disk, is left out and reported once on
//! standard error. The command processes the others and then exits with code 1.

use std::collections::BTreeMap;

use ringlog_client::Error;
use ringlog_client::blocking::Client;

use super::failed;
use crate::cli::Failure;
use crate::cli::output::{eprint_line, render};
use crate::errors::ErrorCode;

/// The partitions that a command works on.
pub struct SelectedPartitions {
    /// The online partitions, in order.
    pub served: Vec<u32>,
    /// The topic's partition count.
    pub count: u32,
    pub topic_id: [u8; 16],
    pub offline: OfflinePartitions,
}

/// The offline partitions, with the reason for each.
pub struct OfflinePartitions {
    topic: String,
    reasons: BTreeMap<u32, String>,
}

/// Selects the named partition, or all. Fails if a named partition is offline.
pub fn selected(
    client: &Client,
    topic: &str,
    partition: Option<u32>,
) -> Result<SelectedPartitions, Failure> {
    let Some(known) = client.topic_metadata(topic).map_err(failed)? else {
        return Err(Failure(format!(
            "there is no topic {topic}. `ringlog topic create {topic}` creates it, `ringlog topic \
             list` shows all topics"
        )));
    };
    if known.error != 0 {
        return Err(Failure(format!("topic {topic}: {}", name_of(known.error))));
    }
    let (count, topic_id) = (known.partitions.len(), known.id);
    let wanted = known.partitions.iter().filter(|one| partition.is_none_or(|p| p == one.index));
    let (served, away): (Vec<_>, Vec<_>) = wanted.copied().partition(|one| one.error == 0);
    if served.is_empty() && away.is_empty() {
        let one = partition.unwrap_or_default();
        return Err(Failure(format!(
            "topic {topic} has no partition {one}: it has {count}, counted from 0"
        )));
    }
    let served = served.into_iter().map(|one| one.index).collect();
    let mut offline = OfflinePartitions { topic: topic.to_owned(), reasons: BTreeMap::new() };
    if !away.is_empty() {
        let states = states(client, topic);
        let reasons = away.into_iter().map(|one| {
            let told = states.get(&one.index).cloned();
            (one.index, told.unwrap_or_else(|| name_of(one.error)))
        });
        offline.reasons = reasons.collect();
        offline.tell(&offline.reasons);
    }
    if partition.is_some() && !offline.is_empty() {
        return Err(Failure::told());
    }
    Ok(SelectedPartitions {
        served,
        count: u32::try_from(count).unwrap_or(u32::MAX),
        topic_id,
        offline,
    })
}

/// The state of each partition as the server describes it. Empty if the request fails.
pub fn states(client: &Client, topic: &str) -> BTreeMap<u32, String> {
    let described = client.describe_topic(topic).map(|topic| topic.partitions);
    described.unwrap_or_default().into_iter().map(|one| (one.index, one.state)).collect()
}

/// True for a storage error, which affects only one partition.
fn is_storage_error(error: &Error) -> bool {
    error.server_code() == Some(ErrorCode::KafkaStorageError)
}

fn name_of(error: i16) -> String {
    let code = ErrorCode::from_code(error);
    code.map_or(format!("error {error}"), |code| code.name().to_owned())
}

impl SelectedPartitions {
    /// Keeps only these partitions.
    pub fn narrow(&mut self, to: &[u32]) {
        self.served.retain(|partition| to.contains(partition));
        self.offline.reasons.retain(|partition, _| to.contains(partition));
    }

    /// Calls `ask` for each partition and `show` with each result. A partition that returns a
    /// storage error is left out.
    pub fn each<T>(
        mut self,
        ask: impl Fn(u32) -> Result<T, Error>,
        show: impl Fn(u32, T) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        for partition in self.served {
            match ask(partition) {
                Ok(answer) => show(partition, answer)?,
                Err(error) if is_storage_error(&error) => {
                    self.offline.add(partition, &failed(error).0)
                }
                Err(error) => return Err(failed(error)),
            }
        }
        self.offline.end()
    }
}

impl OfflinePartitions {
    pub fn is_empty(&self) -> bool {
        self.reasons.is_empty()
    }

    /// The reason why a partition is offline; `None` if it is online.
    pub fn why(&self, partition: u32) -> Option<&str> {
        self.reasons.get(&partition).map(String::as_str)
    }

    pub fn partitions(&self) -> impl Iterator<Item = u32> {
        self.reasons.keys().copied()
    }

    /// Marks a partition as offline and reports that on standard error.
    pub fn add(&mut self, partition: u32, why: &impl std::fmt::Display) {
        let reason = (partition, why.to_string());
        self.tell(&BTreeMap::from([reason.clone()]));
        self.reasons.extend([reason]);
    }

    pub fn remove(&mut self, partition: u32) {
        self.reasons.remove(&partition);
    }

    /// Prints one line per reason: an offline data directory affects many partitions alike.
    fn tell(&self, reasons: &BTreeMap<u32, String>) {
        let mut by_reason: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
        for (partition, why) in reasons {
            by_reason.entry(why).or_default().push(*partition);
        }
        for (why, partitions) in by_reason {
            let (noun, verb) =
                if partitions.len() == 1 { ("partition", "is") } else { ("partitions", "are") };
            let named = render::ranges(&partitions);
            eprint_line(&format!("{}: {noun} {named} {verb} left out: {why}", self.topic));
        }
    }

    /// Fails if any partition is offline. The reasons have already been printed.
    pub fn end(&self) -> Result<(), Failure> {
        if self.is_empty() { Ok(()) } else { Err(Failure::told()) }
    }
}
