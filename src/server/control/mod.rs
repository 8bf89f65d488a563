//! The control thread. It serves admin requests, such as creating a topic, and does the server-wide
//! disk work: checkpoints, file removal, clean-shutdown markers. It may block on I/O, because
//! appends and fetches never reach it, and the dispatcher answers what else must not wait.
//!
//! [`Control`] holds the parts and passes each message to the one that owns its state. `requests`
//! has the admin requests, and `maintenance` the background work.

mod lifecycle;
mod maintenance;
mod requests;
mod simulated;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};

use super::access::AccessService;
use super::cleaner::Rounds;
use super::clock_file::ClockWatch;
use super::config::ServerConfig;
use super::context::{Context, Disk};
use super::dirs::{DataDirs, Removals};
use super::dispatcher::{AdminRequest, Dispatcher, Work};
use super::kafka::TopicJobs;
use super::producer_ids::ProducerIds;
use super::published::Published;
use super::remote::RemoteMonitor;
use super::topics::{TopicFile, Topics};
use super::tuning::descriptors::{DescriptorBudget, DescriptorWarnings};
use crate::access::SharedRules;
use crate::io::Io;
use crate::io::sim::World;
use crate::messages::internal::InternalError;
use crate::messages::upload::{CutSignal, Inventory};
use crate::messages::{
    Closed, MAILBOX_MESSAGES_MAX, Recovered, ShardBox, ToControl, ToDispatcher, ToShard,
};
use crate::types::{Handle, ShardId};
use lifecycle::Lifecycle;

pub use super::error::ControlError;
pub use lifecycle::Phase;
pub use simulated::SimulatedCoordinator;

/// The state machine of the control thread.
pub struct Control<I: Io> {
    cx: Context<I>,
    lifecycle: Lifecycle,
    topics: Topics,
    /// `None` once it has a thread of its own.
    dispatcher: Option<Dispatcher>,
    /// Clients' requests wait here, in their order, while earlier ones add partitions.
    requests: VecDeque<AdminRequest>,
    kafka_jobs: TopicJobs,
    access: AccessService,
    clock: ClockWatch,
    /// Partitions whose log start offset awaits a checkpoint, each with its waiting shard.
    log_start_requests: Vec<(ShardId, Handle)>,
    descriptors: Option<DescriptorWarnings>,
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
        let (lifecycle, published) =
            (Lifecycle::new(), Published::new(&dirs, shards.len() as u16, config.clock.clone()));
        let (mut disk, removals) = (Disk::new(io), Removals::default());
        let producer_ids = ProducerIds::load(
            &mut disk.blocking(),
            &dirs.online_paths(),
            !dirs.are_all_online(&file),
        )?;
        let mut cx = Context { config, disk, dirs, removals, producer_ids, published, shards };
        let clock = cx.config.clock.clone();
        let clock = ClockWatch::start(&mut cx.disk.blocking(), &cx.dirs.online_paths(), clock);
        let topics = Topics::recover(&mut cx, file)?;
        let (requests, kafka_jobs, access, log_start_requests, descriptors) = Default::default();
        let mut control = Control {
            dispatcher: Some(Dispatcher::new(&cx, topics.groups().clone())),
            cx,
            lifecycle,
            topics,
            requests,
            kafka_jobs,
            access,
            clock,
            log_start_requests,
            descriptors,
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

    /// Hands the dispatcher to a thread, which reads `mailbox`. From now on only
    /// [`Control::do_all`] gets work.
    pub(super) fn take_dispatcher(&mut self, mailbox: SyncSender<ToDispatcher>) -> Dispatcher {
        self.topics.groups().set_control_mailbox(mailbox);
        self.dispatcher.take().expect("it is taken once")
    }

    /// Warns, now and as partitions are added, if the limit on open files is too low.
    pub(super) fn watch_descriptors(&mut self, budget: DescriptorBudget) {
        self.descriptors = Some(DescriptorWarnings::new(budget));
    }

    /// Reads the users and ACLs, and sends them to the shards and to `shared`.
    pub(super) fn load_access(&mut self, shared: SharedRules) -> Result<(), ControlError> {
        let Context { config, dirs, shards, published, .. } = &self.cx;
        published.set_rules(shared.clone());
        self.access = AccessService::start(&config.security, dirs, shared, shards)?;
        Ok(())
    }

    /// Lets changes of users and ACLs wait for the upload thread's ticks.
    pub(super) fn confirm_access_by(&mut self, ticks: Arc<CutSignal>) {
        self.access.confirm_by(ticks);
    }

    pub(super) fn fail_overdue_access_changes(&mut self) {
        self.access.fail_overdue(&self.cx.shards);
    }

    pub(super) fn set_remote_monitor(&mut self, monitor: Option<RemoteMonitor>) {
        self.dispatcher().set_remote_monitor(monitor);
    }

    fn dispatcher(&mut self) -> &mut Dispatcher {
        self.dispatcher.as_mut().expect("the dispatcher has no thread")
    }

    /// Describes the server to the upload thread, which has the revision `known` of the topics.
    pub(super) fn inventory(&self, known: u64) -> Inventory {
        self.cx.published.inventory(known, self.cx.producer_ids.next())
    }

    /// Creates a cleaner without a thread, for tests that step all threads themselves.
    pub fn simulated_cleaner(
        &self,
        control: SyncSender<ToDispatcher>,
        memory_bytes: usize,
    ) -> Rounds {
        Rounds::simulated(&self.cx.config, control, self.cx.shards.clone(), memory_bytes)
    }

    /// Has the caller run the coordinator in place of a thread. Whenever the coordinator waits, it
    /// calls `run_others`, which returns false once the other threads have stopped.
    pub fn simulated_coordinator(
        &mut self,
        control: SyncSender<ToDispatcher>,
        world: &World,
        run_others: Box<dyn Fn() -> bool>,
    ) -> SimulatedCoordinator {
        let (sender, parts) = sync_channel(1);
        self.topics.groups().set_control_mailbox(control);
        self.topics.groups().simulate(sender);
        SimulatedCoordinator::new(parts, world.clone(), run_others)
    }

    /// Handles the queued messages, then checkpoints all their log start offsets at once.
    pub fn handle_all(&mut self, first: ToDispatcher, more: impl Iterator<Item = ToDispatcher>) {
        self.dispatch(first);
        more.take(MAILBOX_MESSAGES_MAX).for_each(|message| self.dispatch(message));
        self.do_all(std::iter::empty());
    }

    /// Handles one message. Errors go to the client or the log.
    pub fn handle(&mut self, message: impl Into<ToDispatcher>) {
        self.dispatch(message.into());
        self.advance();
    }

    /// Like [`Control::handle_all`], for what the dispatcher's thread has passed on.
    pub(super) fn do_all(&mut self, work: impl Iterator<Item = Work>) {
        work.take(MAILBOX_MESSAGES_MAX).for_each(|work| self.do_one(work));
        self.checkpoint_log_starts();
        self.advance();
        self.cx.shards.iter().for_each(ShardBox::wake_if_waiting);
    }

    fn dispatch(&mut self, message: ToDispatcher) {
        let now = self.cx.disk.now();
        for work in Vec::from_iter(self.dispatcher().dispatch(message, now)) {
            self.do_one(work);
        }
    }

    fn do_one(&mut self, work: Work) {
        match work {
            Work::Message(message) => self.on_message(message),
            Work::Request(request) => self.requests.push_back(request),
            Work::ReserveIds(None) => self.reserve_producer_ids(),
            Work::ReserveIds(Some((request, _ticket))) => {
                let id = self
                    .cx
                    .producer_ids
                    .allocate(&mut self.cx.disk.blocking().with_spare_reserve());
                request.respond(&self.cx.shards, id);
            }
        }
        self.stop_if_all_dirs_failed();
    }

    /// Serves the waiting requests and advances the topics' changes, until both wait for the
    /// shards.
    fn advance(&mut self) {
        loop {
            self.serve_requests();
            let finished = self.topics.advance(&mut self.cx);
            if finished.is_empty() {
                break;
            }
            finished.into_iter().for_each(|change| self.finish_change(change));
        }
        let partitions = self.topics.catalogue().partitions();
        self.descriptors.iter_mut().for_each(|warnings| warnings.check(partitions));
        self.stop_if_all_dirs_failed();
    }

    fn on_message(&mut self, message: ToControl) {
        let Control { cx, topics, .. } = self;
        match message {
            ToControl::Opened { handle, result } => {
                result.iter().for_each(|highest_id| cx.producer_ids.found(*highest_id));
                topics.on_opened(cx, handle, result.err());
            }
            ToControl::Dropped(handle) => topics.on_closed(cx, handle),
            ToControl::SaveStart { shard, handle } => self.log_start_requests.push((shard, handle)),
            ToControl::Poisoned(handle) => self.test_dir_of(handle),
            ToControl::AccessCopied(generation) => self.access.on_copied(generation, &cx.shards),
            ToControl::LacksSpace => self.on_disk_full(),
            // The send fails only if the cleaner has stopped waiting.
            ToControl::CompactionAsked(to) => drop(to.try_send(topics.compacted_logs(&cx.dirs))),
            ToControl::Compacted { handle, clean_to } => self.on_compacted(handle, clean_to),
            ToControl::OpenedAll(recovered) => self.on_shard_recovered(&recovered),
            ToControl::StopAsked => self.stop(),
            ToControl::Stopped(closed) => self.on_shard_stopped(&closed),
            ToControl::Failed { shard, why } => {
                tracing::error!("shard {shard} failed: {why}; stopping");
                self.lifecycle.fail(format!("shard {shard}: {why}"));
                self.stop();
                self.on_shard_stopped(&[]);
            }
            ToControl::PrepareTopic { topic, reply } => {
                let prepared = match self.phase() {
                    Phase::Serving => self.topics.prepare_internal(&mut self.cx, topic),
                    _ => Err(InternalError::stopping()),
                };
                // The send fails only if the requesting thread has exited.
                let _ = reply.try_send(prepared);
            }
            ToControl::OffsetsDeleted(ids) => self.topics.on_offsets_deleted(ids),
            ToControl::CompactionRoundEnded => self.checkpoint_compacted(),
            ToControl::Inspect { shard, handle, inspection } => {
                self.inspect(shard, handle, *inspection)
            }
        }
    }

    fn on_shard_recovered(&mut self, recovered: &Recovered) {
        if self.lifecycle.on_shard_recovered(recovered) {
            // The coordinator may report its ids before `on_recovered` has returned.
            self.cx.producer_ids.set_awaits_stored(true);
            if !self.topics.on_recovered(&mut self.cx) {
                self.cx.producer_ids.set_awaits_stored(false);
            }
            self.publish_health();
            self.cx.broadcast(|| ToShard::Serve);
            self.reserve_producer_ids();
            self.refill_reserves();
        }
    }

    fn stop(&mut self) {
        if self.lifecycle.begin_stopping(self.cx.shards.len()) {
            self.publish_health();
            self.topics.stop(&self.cx);
            self.cx.broadcast(|| ToShard::Stop);
        }
    }

    fn publish_health(&self) {
        self.cx.published.set_health(self.phase() == Phase::Serving, &self.cx.dirs);
    }

    fn stop_if_all_dirs_failed(&mut self) {
        self.publish_health();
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
