//! Changes the settings of topics: durably in the topic file first, then on the shards.

use std::sync::Arc;

use super::{Topics, adoption, window};
use crate::io::Io;
use crate::messages::ToShard;
use crate::metadata::catalogue::TopicEntry;
use crate::policy::FlushPolicy;
use crate::server::context::Context;
use crate::server::error::{AdminResult, invalid_config, storage_error};
use crate::server::topic_config::remembered::{INCOMPLETE, is_remembered};
use crate::server::topic_config::{canonical, known_name, on_set};
use crate::server::topic_file::StoredTopic;

/// New values by setting name; `None` removes the override.
type Changes<'a> = [(&'a str, Option<&'a str>)];

/// A topic as it will be with validated changes.
pub(crate) struct AlterPlan {
    entry: Arc<TopicEntry>,
    topic: StoredTopic,
    sets_cleanup_policy: bool,
}

impl Topics {
    pub fn plan_alter(&self, name: &str, changes: &Changes<'_>) -> AdminResult<AlterPlan> {
        let entry = self.get(name)?;
        let before = &self.file().topics[self.file().position(name)];
        let mut topic = before.clone();
        for &(key, value) in changes {
            if let Some(value) = value {
                topic
                    .configs
                    .insert(key.to_owned(), canonical(key, value).map_err(invalid_config)?);
            } else {
                // An unknown name may be removed from an edited file, but is otherwise a typo.
                if key != INCOMPLETE && (is_remembered(key) || !before.configs.contains_key(key)) {
                    known_name(key).map_err(invalid_config)?;
                }
                topic.configs.remove(key);
            }
            on_set(&self.defaults, &mut topic.configs, key);
        }
        self.inheritance.update(&self.defaults, name, &mut topic.configs);
        let mut gauges = entry.partitions.iter().map(|partition| partition.gauges.now());
        let has_evicted = gauges.any(|gauges| gauges.local_start > gauges.start);
        let checked = self.defaults.check_change(&before.configs, &topic.configs, has_evicted);
        checked.map_err(invalid_config)?;
        let sets_cleanup_policy = changes.iter().any(|(key, _)| *key == adoption::CLEANUP_POLICY);
        match self.defaults.resolve(&topic.configs) {
            // Settings that were already invalid, from an edited file, must not block a change.
            Err(why) if self.defaults.resolve(&before.configs).is_ok() => Err(invalid_config(why)),
            _ => Ok(AlterPlan { entry, topic, sets_cleanup_policy }),
        }
    }

    /// Applies the plans of distinct topics, all or none.
    pub fn alter<I: Io>(
        &mut self,
        cx: &mut Context<I>,
        plans: impl IntoIterator<Item = AlterPlan>,
    ) -> AdminResult {
        let (mut topics, mut resumed, mut altered) = (Vec::new(), Vec::new(), Vec::new());
        for AlterPlan { entry, mut topic, sets_cleanup_policy } in plans {
            let effective = self.defaults.resolve_lenient(&topic.configs);
            // Recovery relies on the window, so it must be durable before a shard uses the policy.
            window::widen(&mut topic, &effective.settings, cx.config.frame_bytes_max);
            resumed.extend(sets_cleanup_policy.then(|| topic.id.clone()));
            altered.push((entry, effective));
            topics.push(topic);
        }
        if topics.is_empty() {
            return Ok(());
        }
        self.store.alter(&mut cx.disk, &topics, resumed).map_err(storage_error)?;
        let entries = topics.iter().zip(&altered).map(|(topic, (entry, effective))| {
            let before = self.defaults.resolve_lenient(&entry.configs.iter().cloned().collect());
            log_weaker_acks(topic, before.settings.log.flush, effective.settings.log.flush);
            let configs = Vec::from_iter(topic.configs.clone());
            Arc::new(TopicEntry { configs, ..(**entry).clone() })
        });
        // The shards do not read settings from the catalogue, so they keep their copies.
        self.set_catalogue(cx, self.catalogue().with(entries));
        for ((entry, effective), topic) in altered.iter().zip(&topics) {
            effective.publish(entry);
            self.table.open_accepted(cx, entry, topic, &effective.settings);
            for partition in &entry.partitions {
                let settings = Box::new(effective.settings.clone());
                cx.send(partition.shard, ToShard::Alter(partition.handle, settings));
            }
        }
        Ok(())
    }
}

/// Logs that a topic's flush policy has turned durable acks off.
pub(super) fn log_weaker_acks(topic: &StoredTopic, before: FlushPolicy, now: FlushPolicy) {
    if before.promises_durable() && !now.promises_durable() {
        tracing::info!(
            "topic {} has flush.policy={now} instead of {before}, so a power cut can lose acked \
             records",
            topic.name
        );
    }
}
