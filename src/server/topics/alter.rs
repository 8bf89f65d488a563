//! Changes a topic's settings: durably in the topic file first, then on the shards.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use super::{Topics, adoption, window};
use crate::io::Io;
use crate::policy::FlushPolicy;
use crate::server::context::Context;
use crate::server::error::{AdminResult, invalid_config, storage_error};
use crate::server::topic_config::{EffectiveSettings, known_name, stored_override};
use crate::server::topic_file::StoredTopic;
use crate::shard::catalogue::TopicEntry;
use crate::shard::mailbox::ToShard;

/// New values by setting name; `None` removes the override.
type Changes<'a> = [(&'a str, Option<&'a str>)];

impl Topics {
    /// Validates the changes, and returns the topic as it would be with them.
    pub fn plan_alter(&self, name: &str, changes: &Changes<'_>) -> AdminResult<StoredTopic> {
        let entry = self.get(name)?;
        let before = &self.file().topics[self.file().position(name)];
        let mut topic = before.clone();
        for &(key, value) in changes {
            if let Some(value) = value {
                let stored = stored_override(key, value, before.configs.get(key));
                topic.configs.insert(key.to_owned(), stored.map_err(invalid_config)?);
            } else if topic.configs.remove(key).is_none() && !before.configs.contains_key(key) {
                // There is nothing to remove, but a mistyped name is still an error.
                known_name(key).map_err(invalid_config)?;
            }
        }
        let mut marks = entry.partitions.iter().map(|partition| partition.marks.now());
        let has_evicted = marks.any(|marks| marks.local_start > marks.start);
        let checked = self.defaults.check_change(&before.configs, &topic.configs, has_evicted);
        checked.map_err(invalid_config)?;
        match self.defaults.resolve(&topic.configs) {
            // Settings that were already invalid, from an edited file, must not block a change.
            Err(why) if self.defaults.resolve(&before.configs).is_ok() => Err(invalid_config(why)),
            _ => Ok(topic),
        }
    }

    /// Applies the changes and returns the effective settings.
    pub fn alter<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        name: &str,
        changes: &Changes<'_>,
    ) -> AdminResult<EffectiveSettings> {
        let (entry, mut topic) = (self.get(name)?, self.plan_alter(name, changes)?);
        let effective = self.defaults.resolve_lenient(&topic.configs);
        let flush_before = self.settings(name).settings.log.flush;
        // Recovery relies on the window, so it must be durable before a shard uses the new policy.
        window::widen(&mut topic, &effective.settings, cx.config.frame_bytes_max);
        let sets_policy = changes.iter().any(|(key, _)| *key == adoption::CLEANUP_POLICY);
        self.store.alter(&mut cx.disk, &topic, sets_policy).map_err(storage_error)?;
        log_weaker_acks(&topic, flush_before, effective.settings.log.flush);
        // Only the coordinator reads settings from the catalogue, so the shards keep their copies.
        let altered = TopicEntry { configs: Vec::from_iter(topic.configs), ..(*entry).clone() };
        self.set_catalogue(self.catalogue().with(Arc::new(altered)));
        for partition in &entry.partitions {
            partition.marks.remote_acks.store(effective.has_remote_acks(name), Relaxed);
            let settings = Box::new(effective.settings.clone());
            cx.send(partition.shard, ToShard::Alter(partition.handle, settings));
        }
        Ok(effective)
    }
}

/// Logs that a topic's settings have turned durable acks off. Kafka's responses have no field for a
/// notice, and its flush settings do not look as if they could, so those get a warning.
pub(super) fn log_weaker_acks(topic: &StoredTopic, before: FlushPolicy, now: FlushPolicy) {
    if !before.promises_durable() || now.promises_durable() {
        return;
    }
    let weaker = format!(
        "topic {} has flush.policy={now} instead of {before}, so a power cut can lose acked \
         records",
        topic.name
    );
    if topic.configs.contains_key("flush.policy") {
        tracing::info!("{weaker}");
    } else {
        tracing::warn!("{weaker}; `ringlog topic describe {}` shows why", topic.name);
    }
}
