//! The control thread. It serves admin requests, such as creating a topic, and does the server-wide
//! disk work: checkpoints, file removal, clean-shutdown markers. Produce and fetch requests never
//! reach it, so it may block on I/O.
//!
//! [`Control`] holds the parts and passes each message to the one that owns its state. `requests`
//! has the native admin requests, `maintenance` the background work.

mod lifecycle;
mod maintenance;
mod requests;
mod simulated;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};

use ringlog_kafka::ApiKey;

use super::access::AccessService;
use super::cleaner::Rounds;
use super::config::ServerConfig;
use super::context::{Context, Disk, Requester};
use super::dirs::{DataDirs, Removals};
use super::groups::LagRecipient;
use super::kafka::{self, TopicJobs};
use super::metrics::StatsCollector;
use super::producer_ids::ProducerIds;
use super::remote::RemoteMonitor;
use super::topics::{FinishedChange, ReplyTo, TopicFile, Topics};
use crate::access::SharedRules;
use crate::errors::ErrorCode;
use crate::format::remote::NodeState;
use crate::io::Io;
use crate::io::probe::ProbeResults;
use crate::io::sim::World;
use crate::protocol::api::Api;
use crate::shard::AnyCall;
use crate::shard::guard::Rights;
use crate::shard::internal::InternalError;
use crate::shard::mailbox::{
    CalibrationUpdate, Closed, ControlRequest, FromShard, Recovered, Scrape,
};
use crate::shard::mailbox::{MAILBOX_MESSAGES_MAX, ShardBox, ToShard};
use crate::shard::upload::Inventory;
use crate::types::{Handle, ShardId};
use lifecycle::Lifecycle;

pub use super::error::ControlError;
#[doc(hidden)]
pub use crate::compat::server_control::*;
pub use lifecycle::Phase;
#[doc(hidden)]
pub use simulated::SimulatedCoordinator;

/// The state machine of the control thread.
pub struct Control<I: Io> {
    cx: Context<I>,
    lifecycle: Lifecycle,
    topics: Topics,
    /// Requests for producer ids wait here while the coordinator looks for the ids in its topic.
    id_requests: Option<Vec<FromShard>>,
    stats: StatsCollector,
    kafka_jobs: TopicJobs,
    access: AccessService,
    /// Partitions whose log start offset awaits a checkpoint, each with its waiting shard.
    log_start_requests: Vec<(ShardId, Handle)>,
    /// `None` without `--remote`.
    remote: Option<RemoteMonitor>,
}

impl<I: Io> Control<I> {
    /// Completes interrupted topic changes, adopts unknown partitions, and replays the journals.
    /// `dirs` and `file` come from [`DataDirs::open`].
    pub fn new(
        io: I,
        config: ServerConfig,
        dirs: DataDirs,
        file: TopicFile,
        shards: Vec<ShardBox>,
    ) -> Result<Control<I>, ControlError> {
        let (lifecycle, stats) = (Lifecycle::new(), StatsCollector::new());
        let (mut disk, removals) = (Disk::new(io), Removals::default());
        let producer_ids = ProducerIds::load(&mut disk.blocking(), dirs.first())?;
        let mut cx = Context { config, disk, dirs, removals, producer_ids, shards };
        let topics = Topics::recover(&mut cx, file)?;
        let (kafka_jobs, access, log_start_requests, remote) = Default::default();
        let mut control = Control {
            cx,
            lifecycle,
            topics,
            id_requests: None,
            stats,
            kafka_jobs,
            access,
            log_start_requests,
            remote,
        };
        control.stop_if_all_dirs_failed();
        Ok(control)
    }

    /// Sends every partition to its shard. Serving begins when all shards have opened theirs.
    pub fn open_all(&mut self) {
        self.topics.open_all(&self.cx);
        self.lifecycle.begin_opening(self.cx.shards.len());
        self.cx.broadcast(|| ToShard::OpenedAll);
    }

    pub fn phase(&self) -> Phase {
        self.lifecycle.phase()
    }

    /// The error that made the server stop by itself.
    pub fn failure(&self) -> Option<String> {
        self.lifecycle.failure().map(str::to_owned)
    }

    /// The number of open partitions that the shutdown could not flush and close.
    pub(super) fn unflushed_partitions(&self) -> usize {
        self.lifecycle.unflushed_partitions()
    }

    pub(super) fn config(&self) -> &ServerConfig {
        &self.cx.config
    }

    pub(super) fn first_dir(&self) -> &Path {
        self.cx.dirs.first()
    }

    /// Sets the mailbox through which the group coordinator reaches this thread.
    pub(super) fn set_own_mailbox(&mut self, mailbox: SyncSender<FromShard>) {
        self.topics.set_control_mailbox(mailbox);
    }

    /// Reads the users and ACLs, and sends them to the shards and to `shared`.
    pub(super) fn load_access(&mut self, shared: SharedRules) -> Result<(), ControlError> {
        let Context { config, dirs, shards, .. } = &self.cx;
        self.access = AccessService::start(config.security.login(), dirs, shared, shards)?;
        Ok(())
    }

    pub(super) fn set_remote_monitor(&mut self, monitor: Option<RemoteMonitor>) {
        self.remote = monitor;
    }

    /// Describes the server to the upload thread, which has the revision `known` of the topics.
    pub(super) fn inventory(&self, known: u64) -> Inventory {
        let revision = self.topics.revision();
        Inventory {
            cluster_id: self.cx.dirs.cluster_id().to_string(),
            node: NodeState { id: self.cx.dirs.node_id(), generation: self.topics.generation() },
            next_producer_id: self.cx.producer_ids.next(),
            revision,
            access_generation: self.access.generation(),
            topics: (revision != known).then(|| self.topics.inventory(&self.cx.dirs)),
        }
    }

    /// Creates a cleaner without a thread, for tests that step all threads themselves.
    #[doc(hidden)]
    pub fn simulated_cleaner(&self, control: SyncSender<FromShard>, memory_bytes: usize) -> Rounds {
        Rounds::simulated(&self.cx.config, control, self.cx.shards.clone(), memory_bytes)
    }

    /// Has the caller run the coordinator in place of a thread. Whenever the coordinator waits, it
    /// calls `run_others`, which returns false once the other threads have stopped.
    #[doc(hidden)]
    pub fn simulated_coordinator(
        &mut self,
        control: SyncSender<FromShard>,
        world: &World,
        run_others: Box<dyn Fn() -> bool>,
    ) -> SimulatedCoordinator {
        let (sender, parts) = sync_channel(1);
        self.topics.set_control_mailbox(control);
        self.topics.simulate_coordinator(sender);
        SimulatedCoordinator::new(parts, world.clone(), run_others)
    }

    /// Handles the queued messages, then checkpoints all their log start offsets at once.
    pub fn handle_all(&mut self, first: FromShard, more: impl Iterator<Item = FromShard>) {
        self.handle(first);
        more.take(MAILBOX_MESSAGES_MAX).for_each(|message| self.handle(message));
        self.checkpoint_log_starts();
    }

    /// Handles one message. Errors go to the client or the log.
    pub fn handle(&mut self, message: FromShard) {
        self.handle_for(message, Rights::All);
    }

    /// `rights` are those of the client whose request the message is.
    fn handle_for(&mut self, message: FromShard, rights: Rights) {
        let Some(message) = self.hold_id_request(message) else { return };
        let Control { cx, topics, stats, .. } = self;
        match message {
            FromShard::Request { shard, waiter, api, body } => {
                self.on_request(Requester { shard, waiter }, api, &body, rights);
            }
            FromShard::Kafka(call) if call.caller.head.api.is_about_access() => {
                self.access.handle(&call, &cx.shards);
            }
            FromShard::Kafka(call) => {
                kafka::handle(call, rights, cx, topics, &mut self.kafka_jobs);
            }
            FromShard::Internal(call) => self.on_internal_request(call.0),
            FromShard::Opened { handle, result, .. } => {
                result.iter().for_each(|highest_id| cx.producer_ids.found(*highest_id));
                let finished = topics.on_opened(handle, result.err());
                self.finish_change(finished);
            }
            FromShard::Dropped { handle, .. } => {
                let finished = topics.on_closed(cx, handle);
                self.finish_change(finished);
            }
            FromShard::SaveStart { shard, handle } => self.log_start_requests.push((shard, handle)),
            FromShard::Poisoned { handle } => self.test_dir_of(handle),
            FromShard::LacksSpace => self.on_disk_full(),
            // The send fails only if the cleaner has stopped waiting.
            FromShard::CompactionAsked(to) => drop(to.try_send(topics.compacted_logs(&cx.dirs))),
            FromShard::Compacted { handle, clean_to } => self.on_compacted(handle, clean_to),
            FromShard::Measured(results) => self.on_calibrated(&results),
            FromShard::Snapshot { shard, stages, .. } => {
                stats.on_snapshot(cx, topics.catalogue(), shard, stages);
            }
            FromShard::FiguresAsked(to) => self.scrape(|all| drop(to.send(all.snapshot))),
            FromShard::OpenedAll { recovered, .. } => self.on_shard_recovered(&recovered),
            FromShard::StopAsked => self.stop(),
            FromShard::Stopped { closed, .. } => self.on_shard_stopped(&closed),
            FromShard::Failed { shard, why } => {
                tracing::error!("shard {shard} failed: {why}; stopping");
                self.lifecycle.fail(format!("shard {shard}: {why}"));
                self.stop();
                self.on_shard_stopped(&[]);
            }
        }
        self.stop_if_all_dirs_failed();
    }

    /// Returns the message, unless it asks for a producer id before all stored ones are known. Such
    /// a request needs no rights beyond those that its shard has checked.
    fn hold_id_request(&mut self, message: FromShard) -> Option<FromShard> {
        let Some(held) = &mut self.id_requests else { return Some(message) };
        let from = match &message {
            &FromShard::Request { shard, waiter, api, .. } if api == Api::InitProducer as u8 => {
                Requester { shard, waiter }
            }
            FromShard::Kafka(call)
                if call.caller.head.api == ApiKey::InitProducerId
                    && !call.request.is_for_coordinator() =>
            {
                Requester { shard: call.caller.shard, waiter: call.caller.waiter }
            }
            _ => return Some(message),
        };
        if held.len() < MAILBOX_MESSAGES_MAX {
            held.push(message);
        } else {
            let why = "the server is loading its transactions: try again".to_owned();
            self.cx.respond(from, Err((ErrorCode::Overloaded, why)));
        }
        None
    }

    /// Responds to a request that was waiting for shards to open or close partitions.
    fn finish_change(&mut self, finished: Option<FinishedChange>) {
        let Some(FinishedChange { reply_to, result }) = finished else { return };
        match reply_to {
            ReplyTo::Native(to) => self.cx.respond(to, result.and_then(requests::encode_outcome)),
            ReplyTo::Kafka { caller, item } => {
                self.kafka_jobs.finish_item(&self.cx, &self.topics, caller, item, result.err());
            }
            ReplyTo::Nobody => {}
        }
    }

    /// During startup and shutdown this drops `reply`, which yields a 503.
    fn scrape(&mut self, reply: impl FnOnce(Scrape) + Send + 'static) {
        if self.phase() == Phase::Serving {
            self.stats.on_scrape(&self.cx, reply);
        }
    }

    fn on_internal_request(&mut self, request: ControlRequest) {
        match request {
            ControlRequest::PrepareTopic { topic, reply } => {
                let prepared = match self.phase() {
                    Phase::Serving => self.topics.prepare_internal(&mut self.cx, topic),
                    _ => Err(InternalError::stopping()),
                };
                // The send fails only if the requesting thread has exited.
                let _ = reply.try_send(prepared);
            }
            ControlRequest::NewProducerId(reply) => {
                let id = self.cx.producer_ids.allocate(&mut self.cx.disk.blocking());
                // The send fails only if the coordinator has exited.
                let _ = reply.try_send(id.map_err(|(code, why)| InternalError { code, why }));
            }
            ControlRequest::ProducerIdsLoaded(highest) => {
                highest.into_iter().for_each(|id| self.cx.producer_ids.found(id));
                self.id_requests.take().into_iter().flatten().for_each(|held| self.handle(held));
            }
            ControlRequest::Limited { request, rights } => self.handle_for(*request, rights),
            ControlRequest::Extra { call, rights } => {
                let call = AnyCall::Extra(call);
                kafka::pass_to_coordinator(call, rights, &mut self.cx, &mut self.topics);
            }
            ControlRequest::Respond(to, reply) => to.reply(&self.cx.shards, reply),
            ControlRequest::OffsetsDeleted(ids) => self.topics.on_offsets_deleted(ids),
            ControlRequest::Counters(shard, counters) => self.stats.on_counters(shard, *counters),
            // The send fails only if the scrape has timed out.
            ControlRequest::Scrape(to) => self.scrape(|all| drop(to.send(all))),
            ControlRequest::Lag(to) if self.phase() == Phase::Serving => {
                self.topics.request_lag(&self.cx, LagRecipient::Prometheus(to));
            }
            // The send fails only if the upload thread has stopped waiting.
            ControlRequest::Inventory { known, to } if self.phase() == Phase::Serving => {
                drop(to.send(self.inventory(known)));
            }
            ControlRequest::Lag(_) | ControlRequest::Inventory { .. } => {}
        }
    }

    fn on_calibrated(&self, results: &ProbeResults) {
        let (storage, rates) = (self.cx.config.storage, results.fetch);
        let update =
            || CalibrationUpdate { rates, server: storage.greeting(), storage: storage.for_logs() };
        self.cx.broadcast(|| ToShard::Learnt(Box::new(update())));
    }

    fn on_shard_recovered(&mut self, recovered: &Recovered) {
        if self.lifecycle.on_shard_recovered(recovered) {
            self.topics.on_recovered(&mut self.cx);
            self.id_requests = self.topics.resume_transactions(&self.cx).then(Vec::new);
            self.cx.broadcast(|| ToShard::Serve);
            self.refill_reserves();
        }
    }

    fn stop(&mut self) {
        if self.lifecycle.begin_stopping(self.cx.shards.len()) {
            self.cx.broadcast(|| ToShard::Stop);
        }
    }

    fn stop_if_all_dirs_failed(&mut self) {
        if let (Some(why), None) = (self.cx.dirs.fatal_failure(), self.lifecycle.failure()) {
            tracing::error!("no data directory is left: stopping");
            self.lifecycle.fail(format!("no data directory is left: {why}"));
            self.stop();
        }
    }

    fn on_shard_stopped(&mut self, closed: &[Closed]) {
        if self.lifecycle.on_shard_stopped(closed) {
            self.topics.close();
            self.checkpoint();
            self.write_clean_markers();
        }
    }
}
