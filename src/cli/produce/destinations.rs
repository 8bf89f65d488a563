//! Chooses the partitions that `ringlog produce` writes to, at startup and when the topic grows.

use std::time::Instant;

use ringlog_client::blocking::Client;
use ringlog_client::internals::{Cause, METADATA_MAX_AGE};
use ringlog_client::{Config, Error, Start};

use crate::cli::Failure;
use crate::cli::connection::partitions::{self, OfflinePartitions};
use crate::cli::output::{eprint_line, render};

pub(super) struct Destinations {
    pub(super) partitions: Vec<u32>,
    /// Present if records choose among partitions: the partition count, and the offline ones.
    pub(super) by_key: Option<(u32, OfflinePartitions)>,
}

/// The rule that chooses a record's partition without `--partition`.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Routing {
    RoundRobin,
    ByKey,
    /// The partition that a JSON line names, or else its key.
    ByLine,
}

/// Polls the metadata of the topic.
pub(super) struct TopicWatch {
    client: Client,
    topic: String,
    /// The value of `--partition`.
    partition: Option<u32>,
    routing: Routing,
    /// The topic's id and partition count at the last choice.
    known: Option<([u8; 16], u32)>,
    polled_at: Instant,
}

impl TopicWatch {
    pub(super) fn new(
        client: Client,
        topic: &str,
        partition: Option<u32>,
        routing: Routing,
    ) -> Self {
        let (topic, polled_at) = (topic.to_owned(), Instant::now());
        TopicWatch { client, topic, partition, routing, known: None, polled_at }
    }

    pub(super) fn choose(&mut self) -> Result<Destinations, Failure> {
        let selected = partitions::selected(&self.client, &self.topic, self.partition)?;
        let (mut partitions, count) = (selected.served, selected.count);
        if self.known.is_some_and(|(id, _)| id != selected.topic_id) {
            return Err(Cause::TopicReplaced { topic: self.topic.clone() }.into());
        }
        self.known = Some((selected.topic_id, count));
        if partitions.is_empty() {
            return Err(Failure::told());
        }
        if self.partition.is_none() && count > 1 {
            if self.routing != Routing::RoundRobin {
                let chooser = if self.routing == Routing::ByKey {
                    "the key"
                } else {
                    "each line's partition or key"
                };
                eprint_line(&format!("{count} partitions: {chooser} chooses among them"));
                return Ok(Destinations { partitions, by_key: Some((count, selected.offline)) });
            }
            partitions = writable(&self.client, &self.topic, partitions);
            if partitions.len() > 1 {
                eprint_line(&format!(
                    "{} partitions: batches go to them in turn",
                    partitions.len()
                ));
            }
        }
        Ok(Destinations { partitions, by_key: None })
    }

    /// The topic's settings. They are empty for a user who may not read them.
    pub(super) fn configs(&self) -> Result<Vec<Config>, Error> {
        Ok(self.client.describe_topic(&self.topic)?.configs)
    }

    /// The log end offset of the only destination; `None` if there are several.
    pub(super) fn log_end(&self, destinations: &Destinations) -> Result<Option<i64>, Error> {
        let [only] = *destinations.partitions else { return Ok(None) };
        self.client.offset_at(&self.topic, only, &Start::Latest).map(Some)
    }

    /// Polls the metadata if that is due. Returns true if partitions were added since the last
    /// choice. Errors are left for the producer to report.
    pub(super) fn has_grown(&mut self) -> bool {
        if self.partition.is_some() || self.polled_at.elapsed() < METADATA_MAX_AGE {
            return false;
        }
        let topic = self.client.topic_metadata(&self.topic).ok().flatten();
        self.polled_at = Instant::now();
        let both = topic.zip(self.known);
        both.is_some_and(|(now, (id, count))| now.id == id && now.partitions.len() > count as usize)
    }

    /// Makes [`Self::has_grown`] true again, because the last choice could not be used.
    pub(super) fn forget_choice(&mut self) {
        self.known = self.known.map(|(id, _)| (id, 0));
    }
}

/// Returns the partitions that accept appends. If none does, it returns all of them, so that the
/// server's error says why.
fn writable(client: &Client, topic: &str, served: Vec<u32>) -> Vec<u32> {
    let states = partitions::states(client, topic);
    let refuses = |partition: &u32| {
        let state = states.get(partition).map_or("", String::as_str);
        ["read-only", "no space", "poisoned"].iter().any(|wrong| state.starts_with(wrong))
    };
    let (refusing, writable): (Vec<u32>, Vec<u32>) = served.iter().copied().partition(refuses);
    if writable.is_empty() {
        return served;
    }
    if let Some(state) = refusing.first().and_then(|first| states.get(first)) {
        let named = render::ranges(&refusing);
        eprint_line(&format!("{topic}: nothing goes to partition {named}: {state}"));
    }
    writable
}
