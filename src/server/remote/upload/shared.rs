//! The state that the upload thread's tasks share: the topics, the bucket, and their links.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashSet};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ringlog_kafka::stored::is_internal_topic;
use tokio::sync::{Notify, Semaphore};
use uuid::Uuid;

use super::garbage::Garbage;
use super::link::UploadLink;
use super::progress::Membership;
use super::run_state::{Health, Revision, RunState};
use super::tracked::{Identity, Tracked};
use super::transfer::Transfers;
use crate::clock::ExpiryClock;
use crate::format::identity::render_uuid;
use crate::format::remote::{BucketState, PartitionPrefix, RootTopic, TickCatalogue, UploadId};
use crate::log::CopiedEnd;
use crate::messages::upload::{Inventory, LogOrder, WrittenTick};
use crate::policy::tiering::TieringMode;
use crate::server::remote::status::{RemoteMonitor, RemoteState, RemoteStatus};
use crate::types::Offset;

/// A survey delays the ticks by its CPU time, so a large one is repeated less often.
const SURVEY_PAUSE_PER_LOG: Duration = Duration::from_micros(250);

pub(super) struct UploadContext {
    pub url: String,
    pub first_dir: PathBuf,
    /// The greatest time between ticks.
    pub interval: Duration,
    /// The least time between surveys, and between commits of the root.
    pub poll: Duration,
    /// The number of a large tick's objects that are in memory at once.
    pub tick_objects_max: usize,
    pub link: UploadLink,
    pub transfers: Transfers,
    pub jobs: Semaphore,
    pub monitor: RemoteMonitor,
    pub topics: RefCell<KnownTopics>,
    /// The bucket after the last tick. Its ids of manifests are not kept up to date.
    pub head: RefCell<BucketState>,
    pub state: RefCell<RunState>,
    pub wake_commits: Notify,
    /// The server stops when it is fenced, instead of refusing appends.
    pub steps_down: bool,
    /// Each is answered after a commit that began later.
    pub proofs: RefCell<Vec<tokio::sync::oneshot::Sender<()>>>,
    pub garbage: RefCell<Garbage>,
}

#[derive(Default)]
pub(super) struct KnownTopics {
    pub revision: Revision,
    pub next_producer_id: i64,
    pub clock: ExpiryClock,
    pub catalogue: TickCatalogue,
    pub partitions: BTreeMap<PartitionPrefix, Rc<Tracked>>,
}

impl UploadContext {
    pub fn may_upload(&self) -> bool {
        self.state.borrow().may_upload()
    }

    pub fn survey_pause(&self) -> Duration {
        self.poll.max(SURVEY_PAUSE_PER_LOG * self.topics.borrow().partitions.len() as u32)
    }

    pub fn is_owner(&self) -> bool {
        self.monitor.role().is_owner()
    }

    /// Returns once a new commit of the root has succeeded, so never on a fenced server.
    pub async fn prove_ownership(&self) {
        let (to, proof) = tokio::sync::oneshot::channel();
        self.proofs.borrow_mut().push(to);
        self.wake_commits.notify_one();
        proof.await.expect("the sender lives as long as the context");
    }

    /// Returns false if the partition's topic has been deleted.
    pub fn knows(&self, partition: &Tracked) -> bool {
        self.topics.borrow().partitions.contains_key(&partition.id.prefix)
    }

    /// Returns true if a tick or an earlier root has announced the partition.
    pub fn is_announced(&self, Identity { topic, entry, .. }: &Identity) -> bool {
        let head = self.head.borrow();
        let found = head.root.topics.iter().find(|it| it.name == topic.name);
        found.is_some_and(|it| {
            it.uuid().into_bytes() == topic.id && (entry.index as usize) < it.partitions.len()
        })
    }

    /// Returns the last tick's catalogue without the topics that were deleted since, if there are
    /// any.
    pub fn catalogue_without_deleted(&self) -> Option<TickCatalogue> {
        let (BucketState { root, journal }, known) = (&*self.head.borrow(), self.topics.borrow());
        let is_kept = |topic: &&RootTopic| known.partitions.contains_key(&topic.prefix(0));
        (!root.topics.iter().all(|topic| is_kept(&topic))).then(|| TickCatalogue {
            cluster_id: root.cluster_id.clone(),
            node: journal.node,
            topics: root.topics.iter().filter(is_kept).cloned().collect(),
            access: journal.access,
            overrides: journal.overrides.clone(),
            placement: journal.placement.clone(),
        })
    }

    /// Returns true if the journal has a topic that was deleted since, or records that have
    /// expired.
    pub fn has_deletions(&self) -> bool {
        let has_expired = |partition: &Rc<Tracked>| {
            let (head, view) = (self.head.borrow(), partition.view.borrow());
            let tail = head.journal.tails.get(&partition.id.prefix).filter(|tail| tail.is_in_cut);
            let Some((tail, view)) = tail.zip(view.as_ref()) else { return false };
            // A tick keeps an expired segment that retention has not rolled yet.
            let first = tail.segments.first().filter(|first| first.end <= tail.log_start);
            tail.log_start < view.state.log_start.min(tail.end)
                || first.is_some_and(|first| first.base < view.state.local_start)
        };
        self.catalogue_without_deleted().is_some() || self.partitions().iter().any(has_expired)
    }

    /// A log that is younger than this run or the last tick is in the cut from its first record on.
    pub fn include_if_new(&self, partition: &Tracked) {
        if partition.membership() == Membership::Unchecked
            && partition.mode.get() == TieringMode::Copy
            && (partition.id.is_new || self.head.borrow().journal.has_ticks)
            && !self.is_announced(&partition.id)
        {
            partition.progress.borrow_mut().on_checked(true);
        }
    }

    /// Leaves a partition's copy as it is until a restart.
    pub fn halt(&self, partition: &Tracked) {
        partition.progress.borrow_mut().halt();
        self.link.order(&partition.id.entry, LogOrder::Halted);
    }

    /// Tells the shards how far the journal has their logs, after a tick for the last cut. Unless
    /// it `has_transactions`, a coordinator's log has stalled.
    pub fn tell_copied_ends(&self, has_transactions: bool) {
        let (head, known) = (self.head.borrow(), self.topics.borrow());
        let mut internal =
            known.partitions.values().filter(|it| is_internal_topic(&it.id.topic.name));
        let has_internal_topics = has_transactions
            && internal.all(|it| {
                it.progress.borrow().is_in_last_cut(head.journal.tails.get(&it.id.prefix))
            });
        let news = known.partitions.iter().filter_map(|(prefix, partition)| {
            let (entry, tail) = (&partition.id.entry, head.journal.tails.get(prefix));
            if !partition.progress.borrow_mut().tell_end(tail) {
                return None;
            }
            let end = tail.and_then(|it| Offset::new(it.end)).unwrap_or_default();
            let position = tail.and_then(|it| it.segments.last()).map_or(0, |last| last.bytes);
            Some((entry.shard, entry.handle, CopiedEnd { end, position }))
        });
        self.link.tell_copied(
            WrittenTick { cut: self.link.signal().number(), has_internal_topics },
            news,
        );
    }

    pub fn partitions(&self) -> Vec<Rc<Tracked>> {
        self.topics.borrow().partitions.values().cloned().collect()
    }

    pub fn uncommitted(&self) -> HashSet<UploadId> {
        let uploads = |one: &Rc<Tracked>| one.progress.borrow().uncommitted_uploads().to_vec();
        self.partitions().iter().flat_map(uploads).collect()
    }

    /// Fetches the topics from the control thread. Returns false if they may be stale.
    pub async fn refresh(&self) -> bool {
        let known = self.topics.borrow().revision.topics;
        let Some(inventory) = self.link.inventory(known).await else {
            return self.link.is_closed();
        };
        self.update(inventory);
        true
    }

    pub fn update(&self, inventory: Inventory) {
        let known = &mut *self.topics.borrow_mut();
        (known.catalogue.cluster_id, known.clock) = (inventory.cluster_id, inventory.clock);
        known.next_producer_id = known.next_producer_id.max(inventory.next_producer_id);
        known.revision.access = known.revision.access.max(inventory.access_generation);
        let is_newer = inventory.revision > known.revision.topics;
        let Some(topics) = inventory.topics.filter(|_| is_newer) else { return };
        let is_new = std::mem::replace(&mut known.revision.topics, inventory.revision) > 0;
        known.catalogue.node = inventory.node;
        known.catalogue.topics.clear();
        known.catalogue.overrides.clear();
        known.catalogue.placement.shards.clear();
        known.catalogue.placement.shard_count = inventory.shard_count;
        let mut before = std::mem::take(&mut known.partitions);
        for topic in topics {
            let (name, uuid) = (topic.entry.name.clone(), Uuid::from_bytes(topic.entry.id));
            for (entry, dir) in topic.entry.partitions.iter().zip(topic.dirs) {
                let prefix = PartitionPrefix::new(&name, uuid, entry.index);
                let partition = before.remove(&prefix).unwrap_or_else(|| {
                    let (topic, entry) = (Arc::clone(&topic.entry), entry.clone());
                    let (prefix, dir) = (prefix.clone(), dir.unwrap_or_default());
                    let (compacted_to, missing) = Default::default();
                    let id = Identity { topic, entry, prefix, dir, is_new, compacted_to, missing };
                    Rc::new(Tracked::new(id))
                });
                partition.mode.set(partition.id.mode(topic.mode));
                known.partitions.insert(prefix, partition);
            }
            let partitions = vec![None; topic.entry.partitions.len()];
            known
                .catalogue
                .overrides
                .insert(name.clone(), topic.entry.configs.iter().cloned().collect());
            known.catalogue.placement.shards.insert(name.clone(), topic.entry.next_shards());
            let (id, settings) = (render_uuid(uuid), topic.settings);
            known.catalogue.topics.push(RootTopic { name, id, settings, partitions });
        }
    }

    pub fn report_commit(&self, health: Health) {
        if self.state.borrow_mut().on_commit_attempt(health) {
            self.announce_health();
        }
    }

    pub fn report_journal(&self, health: Health) {
        if self.state.borrow_mut().on_tick_attempt(health) {
            self.announce_health();
        }
    }

    fn announce_health(&self) {
        let Health { state, error } = self.health();
        match state {
            RemoteState::Starting => {}
            RemoteState::Ok => tracing::info!("copying to {}", self.url),
            RemoteState::Fenced | RemoteState::Failed => tracing::error!("{error}"),
            _ => tracing::warn!("copying is interrupted: {error}"),
        }
        self.publish();
    }

    pub fn health(&self) -> Health {
        self.state.borrow().health().clone()
    }

    /// While commits and ticks succeed, the first partition's error stands for the server.
    pub fn publish(&self) {
        let (mut health, all, head) = (self.health(), self.partitions(), self.head.borrow());
        if health.state == RemoteState::Ok {
            let failed = all.iter().find_map(|one| {
                let (Health { state, error }, id) = (Health::of(&one.error()?), &one.id);
                Some(Health {
                    state,
                    error: format!("{}-{}: {error}", id.topic.name, id.entry.index),
                })
            });
            health = failed.unwrap_or_else(|| self.state.borrow().deletion_health().clone());
        }
        let rows = all.iter().filter_map(|one| one.status(head.journal.tails.get(&one.id.prefix)));
        let (Health { state, error }, commits) = (health, self.state.borrow().writes());
        // Its readers are other threads, which have only the system's clock.
        let (partitions, next_at) = (rows.collect(), Some(Instant::now() + self.survey_pause()));
        self.monitor.publish(RemoteStatus { state, error, commits, partitions, next_at });
    }
}
