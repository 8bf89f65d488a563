//! Settings of an adopted topic: one whose partitions are on disk but not in the topic file, as in
//! a Kafka broker's data directory.
//!
//! A broker stores topic settings elsewhere, so an adopted topic gets unlimited retention. A topic
//! listed in `cleaner-offset-checkpoint` gets `cleanup.policy=compact`, which Kafka Connect
//! requires. That file also lists topics that are no longer compacted, so compaction stays paused
//! until an operator confirms the policy.

use ringlog_kafka::stored::is_internal_topic;
use uuid::Uuid;

use crate::format::identity::render_uuid;
use crate::server::topic_config::INTERNAL_TOPIC_SETTINGS;
use crate::server::topic_file::{NOWHERE, StoredTopic, TopicFile};

pub(super) const CLEANUP_POLICY: &str = "cleanup.policy";

/// Adds a topic without partitions to the topic file, and logs what the operator must decide.
pub(super) fn adopt(file: &mut TopicFile, name: &str, id: Uuid, looks_compacted: bool) {
    let keep = ["retention.ms", "retention.bytes"].map(|key| (key.to_owned(), "-1".to_owned()));
    let mut topic = StoredTopic {
        name: name.to_owned(),
        id: render_uuid(id),
        partitions: 0,
        making: false,
        // Partitions that are not found belong to another broker.
        dirs: vec![NOWHERE],
        configs: keep.into(),
        unflushed_bytes: None,
        shows_durable: false,
    };
    let adopting = format!("adopting topic {name:?}, which was found on disk without its settings");
    if is_internal_topic(name) {
        tracing::info!("{adopting}. It holds consumer groups or transactions");
        let settings = INTERNAL_TOPIC_SETTINGS.iter();
        topic.configs.extend(settings.map(|&(key, value)| (key.to_owned(), value.to_owned())));
    } else if looks_compacted {
        tracing::info!("{adopting}. It was compacted, so it gets {CLEANUP_POLICY}=compact");
        topic.configs.insert(CLEANUP_POLICY.to_owned(), "compact".to_owned());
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

/// Returns the notice for a topic whose compaction is paused.
pub(super) fn pause_notice(file: &TopicFile, topic: &StoredTopic) -> Option<String> {
    file.compaction_paused.contains(&topic.id).then(|| {
        format!(
            "compaction is paused, because {CLEANUP_POLICY}=compact was inferred from \
             cleaner-offset-checkpoint. To resume it: ringlog topic alter {} --config \
             {CLEANUP_POLICY}=compact (or =delete, if the topic is no longer compacted)",
            topic.name
        )
    })
}
