//! The settings of an adopted topic: one whose partitions were found on disk without an entry in
//! the topic file, as in a Kafka broker's data directory.
//!
//! A broker keeps its topics' settings elsewhere, so an adopted topic loses no record until
//! somebody sets them. A topic that `cleaner-offset-checkpoint` names gets
//! `cleanup.policy=compact`, which Kafka Connect insists on. But that file also names topics that
//! were compacted once and are plain logs now, so the cleaner waits until somebody confirms it.

use ringlog_kafka::stored::OFFSETS_TOPIC;
use uuid::Uuid;

use super::topics::{NOWHERE, Topic, TopicFile};
use crate::format::identity::render_uuid;

pub(super) const POLICY: &str = "cleanup.policy";

/// Adds a topic without partitions to the topic file, and logs what its owner has to decide.
pub(super) fn adopt(file: &mut TopicFile, name: &str, id: Uuid, looks_compacted: bool) {
    let keep = ["retention.ms", "retention.bytes"].map(|key| (key.to_owned(), "-1".to_owned()));
    let mut topic = Topic {
        name: name.to_owned(),
        id: render_uuid(id),
        partitions: 0,
        making: false,
        // Partitions that are not found were never here: another broker has them.
        dirs: vec![NOWHERE],
        configs: keep.into(),
        unflushed_bytes: None,
        shows_durable: false,
    };
    let adopting = format!("adopting topic {name:?}, which was found on disk without its settings");
    if name == OFFSETS_TOPIC {
        tracing::info!("{adopting}. It holds the consumer groups");
    } else if looks_compacted {
        tracing::info!("{adopting}. It was compacted, and gets {POLICY}=compact");
        topic.configs.insert(POLICY.to_owned(), "compact".to_owned());
        file.compaction_paused.insert(topic.id.clone());
    } else {
        tracing::warn!(
            "{adopting}. It keeps all its records (retention.ms=-1, retention.bytes=-1). To use \
             the server's retention instead: ringlog topic alter {name} --delete-config \
             retention.ms --delete-config retention.bytes"
        );
    }
    file.topics.push(topic);
}

/// Says that the compaction of this topic is paused, and how to end that.
pub(super) fn pause_notice(file: &TopicFile, topic: &Topic) -> Option<String> {
    file.compaction_paused.contains(&topic.id).then(|| {
        format!(
            "compaction is paused, because {POLICY}=compact was inferred from \
             cleaner-offset-checkpoint. To resume it: ringlog topic alter {} --config \
             {POLICY}=compact (or =delete, if the topic is a plain log by now)",
            topic.name
        )
    })
}
