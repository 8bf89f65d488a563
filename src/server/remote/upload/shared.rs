//! The state that the upload thread's tasks share: the topics, and the result of the last commit.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use uuid::Uuid;

use super::link::UploadLink;
use super::tracked::{Identity, Tracked};
use super::transfer::Transfers;
use crate::format::identity::render_uuid;
use crate::format::remote::{PartitionPrefix, Root, RootTopic, UploadId};
use crate::server::remote::status::{RemoteMonitor, RemoteState, RemoteStatus};
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::shard::upload::Inventory;

pub(super) struct UploadContext {
    pub url: String,
    /// The time between tail pieces, and between the commits of an idle server.
    pub interval: Duration,
    /// The time between surveys, and the least between commits.
    pub tick: Duration,
    pub lag_max: Option<Duration>,
    pub link: UploadLink,
    pub transfers: Transfers,
    pub jobs: Semaphore,
    pub monitor: RemoteMonitor,
    pub topics: RefCell<KnownTopics>,
    /// The result of the last commit. Its list of partitions is empty.
    pub health: RefCell<RemoteStatus>,
}

#[derive(Default)]
pub(super) struct KnownTopics {
    /// Zero until the first inventory has come.
    pub revision: u64,
    /// The next root, in which every partition keeps its copy if it has one.
    pub root: Root,
    pub partitions: BTreeMap<PartitionPrefix, Rc<Tracked>>,
}

impl UploadContext {
    /// Nothing is uploaded while commits fail. That saves disk reads, and lets compaction run.
    pub fn may_upload(&self) -> bool {
        self.health.borrow().state == RemoteState::Ok
    }

    pub fn partitions(&self) -> Vec<Rc<Tracked>> {
        self.topics.borrow().partitions.values().cloned().collect()
    }

    pub fn uncommitted(&self) -> HashSet<UploadId> {
        self.partitions().iter().flat_map(|one| one.progress.borrow().uploads.clone()).collect()
    }

    /// Fetches the topics from the control thread. Returns false if they may be stale.
    pub async fn refresh(&self) -> bool {
        let known = self.topics.borrow().revision;
        let Some(inventory) = self.link.inventory(known).await else {
            return self.link.is_closed();
        };
        self.update(inventory);
        true
    }

    pub fn update(&self, inventory: Inventory) {
        let known = &mut *self.topics.borrow_mut();
        known.root.cluster_id = inventory.cluster_id;
        known.root.next_producer_id = known.root.next_producer_id.max(inventory.next_producer_id);
        let is_newer = inventory.revision > known.revision;
        let Some(topics) = inventory.topics.filter(|_| is_newer) else { return };
        known.revision = inventory.revision;
        known.root.topics.clear();
        let mut before = std::mem::take(&mut known.partitions);
        for topic in topics {
            let (name, uuid) = (topic.entry.name.clone(), Uuid::from_bytes(topic.entry.id));
            for (entry, dir) in topic.entry.partitions.iter().zip(topic.dirs) {
                let prefix = PartitionPrefix::new(&name, uuid, entry.index);
                let partition = before.remove(&prefix).unwrap_or_else(|| {
                    let (topic, entry) = (Arc::clone(&topic.entry), entry.clone());
                    let (prefix, dir) = (prefix.clone(), dir.unwrap_or_default());
                    let id = Identity { topic, entry, prefix, dir, compacted_to: 0.into() };
                    Rc::new(Tracked { id, progress: RefCell::default() })
                });
                partition.progress.borrow_mut().mode = partition.id.mode(topic.mode);
                known.partitions.insert(prefix, partition);
            }
            let partitions = vec![Some(UploadId::default()); topic.entry.partitions.len()];
            let (id, settings) = (render_uuid(uuid), topic.settings);
            known.root.topics.push(RootTopic { name, id, settings, partitions });
        }
    }

    /// While commits succeed, the first partition's error stands for the server.
    pub fn publish(&self) {
        let (health, all) = (self.health.borrow(), self.partitions());
        let failed = all.iter().filter(|_| health.state == RemoteState::Ok).find_map(|one| {
            let (progress, id) = (one.progress.borrow(), &one.id);
            let error = progress.error.as_ref()?;
            Some((state_of(error), format!("{}-{}: {error}", id.topic.name, id.entry.index)))
        });
        let (state, error) = failed.unwrap_or_else(|| (health.state, health.error.clone()));
        let partitions = all.iter().filter_map(|one| one.status()).collect();
        self.monitor.publish(RemoteStatus { state, error, commits: health.commits, partitions });
    }
}

pub(super) fn state_of(error: &StoreError) -> RemoteState {
    match error.kind {
        StoreErrorKind::Unreachable => RemoteState::Unreachable,
        StoreErrorKind::Denied => RemoteState::Denied,
        _ => RemoteState::Failed,
    }
}
