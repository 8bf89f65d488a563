//! Chooses the partitions that `ringlog produce` sends to: at its start, and again when the topic
//! has got more of them.

use std::time::Instant;

use crate::cli::Failure;
use crate::cli::connection::partitions::{self, OfflinePartitions};
use crate::cli::output::{eprint_line, render};
use crate::client::{Client, METADATA_MAX_AGE};

/// The rule that chooses the partition of a line.
pub enum Spread {
    /// Whole batches go to the partitions in turn.
    Batches,
    /// The key chooses among all partitions of the topic. Some of them may be missing.
    Keys { partitions: u32, offline: OfflinePartitions },
}

/// The partitions that records go to, and the rule that chooses among them.
pub struct Destinations {
    pub partitions: Vec<u32>,
    pub spread: Spread,
}

/// The topic that the user named, and what is known of it.
pub struct Target {
    topic: String,
    /// The only partition to send to, if the user named one.
    partition: Option<u32>,
    has_keys: bool,
    /// The topic's id and the number of its partitions at the last choice.
    known: Option<([u8; 16], u32)>,
    asked_at: Instant,
}

impl Target {
    pub fn new(topic: &str, partition: Option<u32>, has_keys: bool) -> Target {
        let (topic, asked_at) = (topic.to_owned(), Instant::now());
        Target { topic, partition, has_keys, known: None, asked_at }
    }

    pub fn choose(&mut self, client: &mut Client) -> Result<Destinations, Failure> {
        let selected = partitions::selected(client, &self.topic, self.partition)?;
        let (served, count) = (selected.served, selected.count);
        self.known = client.metadata().topic(&self.topic).map(|topic| (topic.id, count));
        if served.is_empty() {
            return Err(Failure::told());
        }
        if self.partition.is_some() || count == 1 {
            return Ok(Destinations { partitions: served, spread: Spread::Batches });
        }
        if self.has_keys {
            eprint_line(&format!("{count} partitions: the key chooses among them"));
            let spread = Spread::Keys { partitions: count, offline: selected.offline };
            return Ok(Destinations { partitions: served, spread });
        }
        let taking = taking(client, &self.topic, served);
        if taking.len() > 1 {
            eprint_line(&format!("{} partitions: batches go to them in turn", taking.len()));
        }
        Ok(Destinations { partitions: taking, spread: Spread::Batches })
    }

    /// Asks the server for the topic, if it is time to. Returns true if there are more partitions
    /// than at the last choice. Errors are left to the connections that carry the records.
    pub fn has_grown(&mut self, client: &mut Client) -> bool {
        if self.partition.is_some() || self.asked_at.elapsed() < METADATA_MAX_AGE {
            return false;
        }
        let metadata = client.refresh(Some(&[&self.topic]));
        self.asked_at = Instant::now();
        let topic = metadata.ok().and_then(|metadata| metadata.topic(&self.topic));
        let both = topic.zip(self.known);
        both.is_some_and(|(now, (id, count))| now.id == id && now.partitions.len() > count as usize)
    }

    /// Makes [`Self::has_grown`] true again, because the last choice could not be used.
    pub fn forget_choice(&mut self) {
        self.known = self.known.map(|(id, _)| (id, 0));
    }
}

/// Returns the partitions that accept records now. If none does, it returns all of them, so that
/// the server's refusal says why.
fn taking(client: &mut Client, topic: &str, served: Vec<u32>) -> Vec<u32> {
    let states = partitions::states(client, topic);
    let refuses = |partition: &u32| {
        let state = states.get(partition).map_or("", String::as_str);
        ["read-only", "no space", "poisoned"].iter().any(|wrong| state.starts_with(wrong))
    };
    let (refusing, taking): (Vec<u32>, Vec<u32>) = served.iter().copied().partition(refuses);
    if taking.is_empty() {
        return served;
    }
    if let Some(state) = refusing.first().and_then(|first| states.get(first)) {
        let named = render::ranges(&refusing);
        eprint_line(&format!("{topic}: nothing goes to partition {named}: {state}"));
    }
    taking
}
