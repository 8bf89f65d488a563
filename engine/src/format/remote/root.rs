//! The topics and their manifests. With the state of the journal, this is the root object.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::document::Document;
use super::key::{PartitionPrefix, UploadId};
use crate::format::identity::parse_uuid;
use crate::format::name::check_topic;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Root {
    /// The id of the commit that wrote this root. An owner recognizes its own root by it.
    pub commit: UploadId,
    /// The time of the commit by the owner's clock, in milliseconds since 1970.
    pub committed_ms: i64,
    /// The owner's `--remote-interval`. A live owner commits at least this often.
    pub interval_ms: u64,
    pub cluster_id: String,
    /// No producer id at or above this one had been handed out at the commit.
    pub next_producer_id: i64,
    pub topics: Vec<RootTopic>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RootTopic {
    pub name: String,
    /// The topic id as in `partition.metadata`: base64url, 22 characters.
    pub id: String,
    /// The effective settings, by their Kafka names.
    pub settings: BTreeMap<String, String>,
    /// The upload id of each partition's manifest, or `None` if the partition has no copy.
    pub partitions: Vec<Option<UploadId>>,
}

impl RootTopic {
    pub fn uuid(&self) -> Uuid {
        parse_uuid(&self.id).unwrap_or_default()
    }

    pub fn prefix(&self, partition: u32) -> PartitionPrefix {
        PartitionPrefix::new(&self.name, self.uuid(), partition)
    }
}

impl Root {
    /// Returns the prefix and the manifest's upload id of each partition that has a copy.
    pub fn manifests(&self) -> impl Iterator<Item = (PartitionPrefix, UploadId)> {
        self.topics.iter().flat_map(|topic| {
            let numbered = topic.partitions.iter().zip(0..);
            numbered.filter_map(|(upload, number)| upload.map(|id| (topic.prefix(number), id)))
        })
    }
}

impl Document for Root {
    const KIND: &'static str = "root";

    fn validate(&self) -> Result<(), String> {
        if self.next_producer_id < 0 {
            return Err("the next producer id is negative".into());
        }
        validate_topics(&self.topics)
    }
}

pub(super) fn validate_topics(topics: &[RootTopic]) -> Result<(), String> {
    let (mut names, mut ids) = (BTreeSet::new(), BTreeSet::new());
    for topic in topics {
        let name = &topic.name;
        check_topic(name).map_err(|why| format!("topic {name}: {why}"))?;
        if topic.uuid().is_nil() {
            return Err(format!("topic {name} has no valid id"));
        }
        if !names.insert(name) || !ids.insert(topic.uuid()) {
            return Err(format!("topic {name} repeats the name or the id of another"));
        }
        if topic.partitions.is_empty() {
            return Err(format!("topic {name} has no partitions"));
        }
    }
    Ok(())
}
