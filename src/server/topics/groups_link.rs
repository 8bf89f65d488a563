//! The control thread's part in internal topics: it creates them, starts the groups' thread, and
//! remembers a deleted topic until the groups have deleted their offsets in it.
//!
//! A deleted topic stays in the topic file until both its directories and its offsets are gone.
//! After a crash in between, the next start has the groups delete them again.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::mpsc::SyncSender;

use ringlog_kafka::TopicId;
use ringlog_kafka::stored::OFFSETS_TOPIC;

use crate::io::Io;
use crate::server::control::{Awaited, Control, Phase, topic_id};
use crate::server::groups::{CoordinatorHandle, DeletedTopic};
use crate::server::state_store::Mailboxes;
use crate::shard::catalogue::TopicEntry;
use crate::shard::internal::InternalError;
use crate::shard::mailbox::{ControlRequest, FromShard, InternalTopic, ToShard};

#[derive(Default)]
pub(crate) struct InternalTopics {
    /// The control thread's own mailbox, for the threads that it starts.
    control: Option<SyncSender<FromShard>>,
    /// The thread of the consumer groups, once it is needed.
    groups: Option<CoordinatorHandle>,
    /// The deleted topics in which groups may still have offsets.
    deletions: HashMap<TopicId, Deletion>,
}

struct Deletion {
    name: String,
    /// No data directory can hold a partition of the topic any more.
    are_dirs_gone: bool,
}

impl InternalTopics {
    pub fn groups(&self) -> Option<&CoordinatorHandle> {
        self.groups.as_ref()
    }
}

impl<I: Io> Control<I> {
    pub(crate) fn set_own_mailbox(&mut self, mailbox: SyncSender<FromShard>) {
        self.internal.control = Some(mailbox);
    }

    /// Starts the groups' thread unless it runs. From then on the shards send it their requests.
    pub(crate) fn groups(&mut self) -> Result<&CoordinatorHandle, String> {
        if self.internal.groups.is_none() {
            let control = self.internal.control.clone().ok_or("this server has no groups")?;
            let mailboxes = Mailboxes { shards: self.shards.clone(), control };
            let deleted = self.internal.deletions.iter();
            let deleted = deleted.map(|(id, one)| DeletedTopic { name: one.name.clone(), id: *id });
            let groups = CoordinatorHandle::start(
                &self.config,
                mailboxes,
                Arc::clone(&self.catalogue),
                deleted.collect(),
            )
            .map_err(|error| format!("starting the group coordinator: {error}"))?;
            for shard in &self.shards {
                shard.send(ToShard::Groups(groups.mailbox().clone()));
            }
            self.internal.groups = Some(groups);
        }
        Ok(self.internal.groups.as_ref().expect("it was just started"))
    }

    pub(crate) fn internal_request(&mut self, request: ControlRequest) {
        match request {
            // A thread that has ended needs no reply.
            ControlRequest::PrepareTopic { topic, reply } => {
                drop(reply.try_send(self.prepare_topic(topic)))
            }
            ControlRequest::OffsetsDeleted(ids) => {
                let deletions = &mut self.internal.deletions;
                let is_done =
                    |id: &TopicId| deletions.remove(id).is_some_and(|one| one.are_dirs_gone);
                let done = ids.into_iter().filter(is_done).collect();
                self.forget_deleted(&done);
            }
        }
    }

    /// The shards get their orders to open or alter before the reply leaves, so they have carried
    /// them out when the first append comes.
    fn prepare_topic(&mut self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError> {
        if self.phase != Phase::Serving {
            return Err(InternalError::stopping());
        }
        let refused = |refused: (_, String)| InternalError::storage(refused.1);
        let Some(entry) = self.catalogue.topic(topic.name).cloned() else {
            let planned = self.plan_topic(topic.name, 1, topic.settings).map_err(refused)?;
            self.create_topic(Awaited::Nobody, planned).map_err(refused)?;
            return self.known(topic.name).map_err(refused);
        };
        // A topic that a broker has left came without its settings.
        let own = self.topics.find(topic.name).map(|topic| &topic.configs);
        let missing =
            topic.settings.iter().filter(|(key, _)| own.is_none_or(|own| !own.contains_key(*key)));
        let changes: Vec<_> = missing.map(|(key, value)| (*key, Some(*value))).collect();
        if !changes.is_empty()
            && let Err((_, why)) = self.alter_topic(&entry, &changes, false)
        {
            tracing::warn!("topic {} keeps its current settings: {why}", topic.name);
        }
        Ok(entry)
    }

    /// Has the groups delete their offsets in a topic that has left the catalogue.
    pub(crate) fn delete_offsets_in(&mut self, name: &str, id: TopicId) {
        if self.internal.groups.is_none() && self.catalogue.topic(OFFSETS_TOPIC).is_none() {
            return;
        }
        self.internal
            .deletions
            .insert(id, Deletion { name: name.to_owned(), are_dirs_gone: false });
        match &self.internal.groups {
            Some(groups) => groups.topic_deleted(DeletedTopic { name: name.to_owned(), id }),
            None => self.start_groups_for_deletions(),
        }
    }

    /// At the start: continues with the deleted topics that the topic file still lists.
    pub(crate) fn resume_offset_deletions(&mut self) {
        if self.topics.deleted.is_empty() || self.catalogue.topic(OFFSETS_TOPIC).is_none() {
            return;
        }
        let are_dirs_gone = self.all_in_sight();
        for deleted in &self.topics.deleted {
            let deletion = Deletion { name: deleted.name.clone(), are_dirs_gone };
            self.internal.deletions.insert(topic_id(&deleted.id).into_bytes(), deletion);
        }
        self.start_groups_for_deletions();
    }

    fn start_groups_for_deletions(&mut self) {
        if let Err(why) = self.groups() {
            tracing::error!("{why}; offsets in deleted topics are deleted when it starts");
        }
    }

    /// No data directory can hold a partition of this deleted topic any more.
    pub(crate) fn dirs_deleted(&mut self, id: TopicId) {
        match self.internal.deletions.get_mut(&id) {
            Some(deletion) => deletion.are_dirs_gone = true,
            None => self.forget_deleted(&[id].into()),
        }
    }

    fn forget_deleted(&mut self, ids: &HashSet<TopicId>) {
        self.topics.deleted.retain(|one| !ids.contains(topic_id(&one.id).as_bytes()));
        self.topics_changed = true;
    }
}
