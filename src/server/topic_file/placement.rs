//! The stored shards of a topic's partitions.
//!
//! In the topic file, each topic's placement is a comment with a checksum and JSON. A start places
//! a topic anew if its line is missing or damaged, and gives it new leader epochs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::server::checked_line;

const PREFIX: &str = "#placement ";

/// The placements by topic id.
pub(crate) type Placements = BTreeMap<String, TopicPlacement>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TopicPlacement {
    /// The broker id of the server's first shard.
    pub node: i32,
    pub shard_count: u16,
    /// The shard of each partition.
    pub shards: Vec<u16>,
    /// The last leader epoch of each partition, or -1 if it is unknown.
    pub epochs: Vec<i32>,
    /// The partitions that were offline when they moved, so that their epoch had another leader.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub moved_offline: BTreeSet<u32>,
    /// The shards that the operator wants from the next start on, by partition.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub moves: BTreeMap<u32, u16>,
}

impl TopicPlacement {
    /// The leader epoch with which an added partition begins. Before a failover, the old server of
    /// a pair may have added the same partition on another shard. The takeover has raised the
    /// topic's other partitions above all epochs of that server, so their lowest epoch is safe.
    pub fn first_epoch(&self) -> i32 {
        self.epochs.iter().copied().filter(|epoch| *epoch >= 0).min().unwrap_or(0)
    }
}

pub(super) fn parse(text: &str) -> Placements {
    let lines = text.lines().filter_map(|line| line.strip_prefix(PREFIX));
    let checked = lines.filter_map(|line| checked_line::parse(line.as_bytes()));
    checked.filter_map(|json| serde_json::from_slice(json).ok()).collect()
}

pub(super) fn render(entry: (&String, &TopicPlacement)) -> String {
    let json = serde_json::to_string(&entry).expect("strings, numbers and maps always render");
    // JSON leaves this control character as it is, and TOML forbids it in a comment.
    PREFIX.to_owned() + &checked_line::render(&json.replace('\x7f', "\\u007f"))
}
