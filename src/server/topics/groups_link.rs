//! The control thread's link to the group coordinator: starts it on demand, sends it topic changes,
//! and tracks deleted topics until their committed offsets are gone.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;

use ringlog_kafka::TopicId;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use crate::errors::ErrorCode;
use crate::server::context::Context;
use crate::server::groups::{CoordinatorHandle, DeletedTopic, LagRecipient, WorkerParts};
use crate::server::state_store::Mailboxes;
use crate::server::topic_file::{TopicFile, topic_id};
use crate::shard::catalogue::Catalogue;
use crate::shard::mailbox::{FromShard, LagReport, ToShard};

#[derive(Default)]
pub(super) struct GroupsLink {
    control: Option<SyncSender<FromShard>>,
    catalogue: Arc<Catalogue>,
    coordinator: Option<CoordinatorHandle>,
    /// A test that runs the coordinator in place of a thread.
    simulator: Option<SyncSender<WorkerParts>>,
    /// Deleted topics that may still have committed offsets.
    deletions: BTreeMap<TopicId, Deletion>,
}

struct Deletion {
    name: String,
    are_dirs_gone: bool,
}

impl GroupsLink {
    pub fn set_control_mailbox(&mut self, mailbox: SyncSender<FromShard>) {
        self.control = Some(mailbox);
    }

    pub fn simulate(&mut self, simulator: SyncSender<WorkerParts>) {
        self.simulator = Some(simulator);
    }

    /// Starts the coordinator on first use. From then on the shards send it requests directly.
    pub fn coordinator<I>(&mut self, cx: &Context<I>) -> Result<&CoordinatorHandle, String> {
        if self.coordinator.is_none() {
            let control = self.control.clone().ok_or("this server has no groups")?;
            let mailboxes = Mailboxes { shards: cx.shards.clone(), control };
            let deleted = self.deletions.iter();
            let deleted = deleted.map(|(id, one)| DeletedTopic { name: one.name.clone(), id: *id });
            let (catalogue, deleted) = (Arc::clone(&self.catalogue), deleted.collect());
            let started = if let Some(simulator) = &self.simulator {
                let (handle, parts) =
                    CoordinatorHandle::new(&cx.config, mailboxes, catalogue, deleted);
                simulator.try_send(parts).map_err(|_| "the simulation has ended")?;
                handle
            } else {
                CoordinatorHandle::start(&cx.config, mailboxes, catalogue, deleted)
                    .map_err(|error| format!("starting the group coordinator: {error}"))?
            };
            cx.broadcast(|| ToShard::Groups(started.mailbox().clone()));
            self.coordinator = Some(started);
        }
        Ok(self.coordinator.as_ref().expect("it was just started"))
    }

    fn may_have_groups(&self) -> bool {
        self.coordinator.is_some() || self.catalogue.topic(OFFSETS_TOPIC).is_some()
    }

    /// Starts the coordinator if groups are stored: they have a lag before any member returns.
    pub fn request_lag<I>(&mut self, cx: &Context<I>, recipient: LagRecipient) {
        if !self.may_have_groups() {
            return recipient.respond(&cx.shards, &LagReport::NO_GROUPS);
        }
        match self.coordinator(cx) {
            Ok(coordinator) => coordinator.request_lag(recipient).unwrap_or_else(|refused| {
                let why = "the group coordinator is busy: try again".to_owned();
                refused.fail(&cx.shards, ErrorCode::Overloaded, why);
            }),
            Err(why) => recipient.fail(&cx.shards, ErrorCode::UnknownServerError, why),
        }
    }

    pub fn topics_changed(&mut self, catalogue: &Arc<Catalogue>) {
        self.catalogue = Arc::clone(catalogue);
        self.coordinator.iter().for_each(|coordinator| coordinator.topics_changed(catalogue));
    }

    /// Has the coordinator delete the offsets of a topic that has left the catalogue.
    pub fn delete_offsets<I>(&mut self, cx: &Context<I>, name: &str, id: TopicId) {
        if !self.may_have_groups() {
            return;
        }
        self.deletions.insert(id, Deletion { name: name.to_owned(), are_dirs_gone: false });
        match &self.coordinator {
            Some(running) => running.topic_deleted(DeletedTopic { name: name.to_owned(), id }),
            None => self.start_for_deletions(cx),
        }
    }

    /// At startup, resumes the deletions that the topic file still lists.
    pub fn resume_deletions<I>(&mut self, cx: &Context<I>, file: &TopicFile) {
        if file.deleted.is_empty() || self.catalogue.topic(OFFSETS_TOPIC).is_none() {
            return;
        }
        let are_dirs_gone = cx.dirs.are_all_online(file);
        for deleted in &file.deleted {
            let deletion = Deletion { name: deleted.name.clone(), are_dirs_gone };
            self.deletions.insert(topic_id(&deleted.id).into_bytes(), deletion);
        }
        self.start_for_deletions(cx);
    }

    /// At startup, starts the coordinator if transactions are stored: some may lack their markers,
    /// and others must time out. Returns true if it is loading them.
    pub fn resume_transactions<I>(&mut self, cx: &Context<I>) -> bool {
        self.catalogue.topic(TRANSACTIONS_TOPIC).is_some()
            && self
                .coordinator(cx)
                .inspect_err(|why| tracing::error!("{why}; open transactions end when it starts"))
                .is_ok()
    }

    fn start_for_deletions<I>(&mut self, cx: &Context<I>) {
        if let Err(why) = self.coordinator(cx) {
            tracing::error!("{why}; offsets in deleted topics are deleted when it starts");
        }
    }

    /// Returns true if the topic's offsets are gone too, which finishes its deletion.
    pub fn on_dirs_deleted(&mut self, id: TopicId) -> bool {
        let Some(deletion) = self.deletions.get_mut(&id) else { return true };
        deletion.are_dirs_gone = true;
        false
    }

    /// Returns true if the topic's directories are gone too, which finishes its deletion.
    pub fn on_offsets_deleted(&mut self, id: TopicId) -> bool {
        self.deletions.remove(&id).is_some_and(|deletion| deletion.are_dirs_gone)
    }
}
