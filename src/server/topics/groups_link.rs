//! The link to the group coordinator: starts it on demand, sends it topic changes, and tracks
//! deleted topics until their committed offsets are gone. The control thread and the dispatcher
//! share it, and neither does disk work while it holds the lock.

use std::collections::BTreeMap;
use std::sync::mpsc::SyncSender;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ringlog_kafka::TopicId;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use crate::errors::ErrorCode;
use crate::messages::{Call, ShardBox, ToDispatcher, ToShard};
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::Rights;
use crate::metrics::reports::LagReport;
use crate::server::config::ServerConfig;
use crate::server::groups::{CoordinatorHandle, DeletedTopic, LagRecipient, WorkerParts};
use crate::server::state_store::Mailboxes;
use crate::server::topic_file::{TopicFile, topic_id};

#[derive(Clone)]
pub(in crate::server) struct GroupsLink(Arc<Mutex<LinkState>>);

struct LinkState {
    config: ServerConfig,
    shards: Vec<ShardBox>,
    control: Option<SyncSender<ToDispatcher>>,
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

impl LinkState {
    /// Starts the coordinator on first use. From then on the shards send it requests directly.
    fn coordinator(&mut self) -> Result<&CoordinatorHandle, String> {
        if self.coordinator.is_none() {
            let control = self.control.clone().ok_or("this server has no groups")?;
            let mailboxes = Mailboxes { shards: self.shards.clone(), control };
            let deleted = self.deletions.iter();
            let deleted = deleted.map(|(id, one)| DeletedTopic { name: one.name.clone(), id: *id });
            let (catalogue, deleted) = (Arc::clone(&self.catalogue), deleted.collect());
            let started = if let Some(simulator) = &self.simulator {
                let (handle, parts) =
                    CoordinatorHandle::new(&self.config, mailboxes, catalogue, deleted);
                simulator.try_send(parts).map_err(|_| "the simulation has ended")?;
                handle
            } else {
                CoordinatorHandle::start(&self.config, mailboxes, catalogue, deleted)
                    .map_err(|error| format!("starting the group coordinator: {error}"))?
            };
            self.shards.iter().for_each(|it| it.send(ToShard::Groups(started.mailbox().clone())));
            self.coordinator = Some(started);
        }
        Ok(self.coordinator.as_ref().expect("it was just started"))
    }

    fn may_have_groups(&self) -> bool {
        self.coordinator.is_some() || self.catalogue.topic(OFFSETS_TOPIC).is_some()
    }

    fn start_for_deletions(&mut self) {
        if let Err(why) = self.coordinator() {
            tracing::error!("{why}; offsets in deleted topics are deleted when it starts");
        }
    }
}

impl GroupsLink {
    pub(super) fn new(config: ServerConfig, shards: Vec<ShardBox>) -> GroupsLink {
        let (control, catalogue, coordinator, simulator, deletions) = Default::default();
        let state =
            LinkState { config, shards, control, catalogue, coordinator, simulator, deletions };
        GroupsLink(Arc::new(Mutex::new(state)))
    }

    fn lock(&self) -> MutexGuard<'_, LinkState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the mailbox through which the coordinator reaches the rest of the server.
    pub fn set_control_mailbox(&self, mailbox: SyncSender<ToDispatcher>) {
        self.lock().control = Some(mailbox);
    }

    pub fn simulate(&self, simulator: SyncSender<WorkerParts>) {
        self.lock().simulator = Some(simulator);
    }

    /// The coordinator's requests come here only until the shards know its mailbox.
    pub fn forward(&self, shards: &[ShardBox], call: Box<Call>, rights: Rights) {
        let from = call.caller;
        let sent = self.lock().coordinator().and_then(|coordinator| {
            let busy = |_| "the group coordinator is busy: try again".into();
            coordinator.mailbox().try_send(call, rights).map_err(busy)
        });
        sent.unwrap_or_else(|why| from.fail(shards, ErrorCode::Overloaded, &why));
    }

    /// Starts the coordinator if groups are stored: they have a lag before any member returns.
    pub fn request_lag(&self, shards: &[ShardBox], recipient: LagRecipient) {
        let mut state = self.lock();
        if !state.may_have_groups() {
            return recipient.respond(shards, &LagReport::NO_GROUPS);
        }
        match state.coordinator() {
            Ok(coordinator) => coordinator.request_lag(recipient).unwrap_or_else(|refused| {
                let why = "the group coordinator is busy: try again".to_owned();
                refused.fail(shards, ErrorCode::Overloaded, why);
            }),
            Err(why) => recipient.fail(shards, ErrorCode::UnknownServerError, why),
        }
    }

    pub(super) fn has_open_transactions(&self) -> bool {
        self.lock().coordinator().is_ok_and(CoordinatorHandle::has_open_transactions)
    }

    pub(super) fn topics_changed(&self, catalogue: &Arc<Catalogue>) {
        let mut state = self.lock();
        state.catalogue = Arc::clone(catalogue);
        state.coordinator.iter().for_each(|coordinator| coordinator.topics_changed(catalogue));
    }

    /// Has the coordinator delete the offsets of a topic that has left the catalogue.
    pub(super) fn delete_offsets(&self, name: &str, id: TopicId) {
        let mut state = self.lock();
        if !state.may_have_groups() {
            return;
        }
        state.deletions.insert(id, Deletion { name: name.to_owned(), are_dirs_gone: false });
        match &state.coordinator {
            Some(running) => running.topic_deleted(DeletedTopic { name: name.to_owned(), id }),
            None => state.start_for_deletions(),
        }
    }

    /// At startup, resumes the deletions that the topic file still lists.
    pub(super) fn resume_deletions(&self, file: &TopicFile, are_dirs_gone: bool) {
        let mut state = self.lock();
        if file.deleted.is_empty() || state.catalogue.topic(OFFSETS_TOPIC).is_none() {
            return;
        }
        for deleted in &file.deleted {
            let deletion = Deletion { name: deleted.name.clone(), are_dirs_gone };
            state.deletions.insert(topic_id(&deleted.id).into_bytes(), deletion);
        }
        state.start_for_deletions();
    }

    /// At startup, starts the coordinator if transactions are stored: some may lack their markers,
    /// and others must time out. Returns true if it is loading them.
    pub(super) fn resume_transactions(&self) -> bool {
        let mut state = self.lock();
        state.catalogue.topic(TRANSACTIONS_TOPIC).is_some()
            && state
                .coordinator()
                .inspect_err(|why| tracing::error!("{why}; open transactions end when it starts"))
                .is_ok()
    }

    /// Returns true if the topic's offsets are gone too, which finishes its deletion.
    pub(super) fn on_dirs_deleted(&self, id: TopicId) -> bool {
        self.lock().deletions.get_mut(&id).map(|it| it.are_dirs_gone = true).is_none()
    }

    /// Returns true if the topic's directories are gone too, which finishes its deletion.
    pub(super) fn on_offsets_deleted(&self, id: TopicId) -> bool {
        self.lock().deletions.remove(&id).is_some_and(|deletion| deletion.are_dirs_gone)
    }
}
