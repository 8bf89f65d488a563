//! The shards, the control thread and the tiering threads of a simulated server. The messages
//! between them pass through this file, which notes what tests want to know of them.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Once};

use ringlog::internals::simulation::SimulatedTiering;
use ringlog::server::control::{Control, Phase};
use ringlog::server::dirs::DataDirs;
use ringlog_engine::io::Io;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::drive_budget::{DriveBudget, DrivePermit, QUANTUM_BYTES};
use ringlog_engine::io::sim::{Prng, SimIo, World};
use ringlog_engine::log::datadir::META;
use ringlog_engine::log::{Partition, Waiter};
use ringlog_engine::messages::{
    CallReply, CompactionOrder, PartitionSpec, ReturnAddress, ShardBox, ToControl, ToDispatcher,
    ToShard,
};
use ringlog_engine::metadata::catalogue::{Catalogue, PartitionEntry};
use ringlog_engine::metadata::rights::Rights;
use ringlog_engine::metrics::counters::Counters;
use ringlog_engine::shard::simulated::{ShardBuilder, SimulatedShard};
use ringlog_engine::shard::{DriveSetup, ShardConfig};
use ringlog_wire::protocol::api::Request;
use ringlog_wire::types::{Micros, ShardId};

use super::fairness::Fairness;
use super::{Options, Pressure, Response};

/// Runs the clients once. They get the listeners of each shard, or none while the server stops, and
/// the catalogue in place of a Metadata request.
pub type Clients = Rc<dyn Fn(&[Listeners], &Arc<Catalogue>)>;

#[derive(Copy, Clone, Debug)]
pub struct Listeners {
    pub native: SocketAddr,
    pub kafka: Option<SocketAddr>,
}

struct ShardThread {
    /// `None` once it has ended or crashed, so that nobody waits for its answers.
    shard: Option<SimulatedShard>,
    sent: Receiver<ToShard>,
    mailbox: ShardBox,
    stalled_steps: u64,
    /// The shard's counters, which outlive it here.
    counters: Counters,
    fairness: Fairness,
}

pub struct Threads {
    pub world: World,
    pub control: Control<SimIo>,
    pub drives: Vec<DriveSetup>,
    foreign_permit: Option<DrivePermit>,
    pub listeners: Vec<Listeners>,
    pub catalogue: Arc<Catalogue>,
    /// The partitions that the shards were told to open, by handle.
    pub specs: BTreeMap<u32, PartitionSpec>,
    /// The reasons why partitions are offline, by handle.
    pub offline: BTreeMap<u32, String>,
    /// For each swap that the cleaner has asked for, the first and the last base offset.
    pub swaps: Vec<RangeInclusive<i64>>,
    /// The control thread's last response to the test.
    pub reply: Option<Response>,
    pub checkpoints_in_recovery: u64,
    pub pressure: Pressure,
    options: Options,
    shards: Vec<ShardThread>,
    tiering: Option<SimulatedTiering>,
    to_control: SyncSender<ToDispatcher>,
    for_control: Receiver<ToDispatcher>,
    /// The shards send here instead, if the control thread has a small mailbox.
    from_shards: Option<Receiver<ToDispatcher>>,
    control_stalled_steps: u64,
    next_checkpoint: Micros,
    prng: Prng,
    /// Steps since the coordinator's last round began.
    round_steps: u32,
}

fn shard_config(id: u16, options: &Options) -> ShardConfig {
    ShardConfig {
        id: ShardId(id),
        decompressed_bytes_max: 1 << 20,
        frame_bytes_max: options.limits.frame_bytes_max,
        fetch_bytes_max: options.limits.frame_bytes_max as usize,
        in_flight_max: options.limits.in_flight_max,
        files_max: options.limits.files_max,
        connections_max: 256,
        retention_interval: Micros::from_ms(100),
        ..ShardBuilder::config()
    }
}

/// The shards share each budget, whose smallest window has two permits.
fn drives(options: &Options) -> Vec<DriveSetup> {
    let groups =
        options.dirs.chunks(if options.limits.has_several_drives { 1 } else { usize::MAX });
    let setup = |dirs: &[PathBuf]| DriveSetup {
        syncfs_by: options.tries_syncfs.then(|| dirs[0].join(META)),
        shared_sync: options.shared_sync,
        ..DriveSetup::new(dirs.to_vec(), DriveBudget::new(QUANTUM_BYTES))
    };
    groups.map(setup).collect()
}

/// Returns true if something panics in `work`, even if tokio catches that.
fn panics(work: impl FnOnce()) -> bool {
    thread_local!(static HAS_PANICKED: Cell<bool> = const { Cell::new(false) });
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            HAS_PANICKED.set(true);
            usual(panic);
        }));
    });
    HAS_PANICKED.set(false);
    work();
    HAS_PANICKED.get()
}

impl ShardThread {
    /// Returns a thread whose shard has yet to be built, and the mailbox for the other threads.
    fn prepare(
        world: &World,
        id: u16,
        options: &Options,
        control: SyncSender<ToDispatcher>,
    ) -> (ShardThread, ShardBuilder, ShardBox, Listeners) {
        let mut builder = ShardBuilder::new(world, shard_config(id, options), control);
        let kafka =
            options.clients.is_some().then(|| builder.listen_for_kafka(options.shards.into()));
        let (intercepted, sent) = ShardBox::new(builder.io().waker());
        let setup = &mut builder.setup;
        (setup.wait_flag, setup.journal) = (intercepted.wait_flag(), options.journal);
        (setup.pool, setup.limits) = (Pool::new(options.limits.pool_bytes), options.limits.shard);
        if options.flushes_commits {
            setup.flushed_commit_dirs = options.dirs.clone();
        }
        if let Some(flushes) = options.stop_syncfs_min {
            (setup.stop_syncfs_dirs, setup.stop_syncfs_flushes_min) =
                (options.dirs.clone(), flushes);
        }
        let (mailbox, counters) = (builder.mailbox.clone(), Counters::default());
        let listeners = Listeners { native: builder.address, kafka };
        (
            ShardThread {
                shard: None,
                sent,
                mailbox,
                stalled_steps: 0,
                counters,
                fairness: Fairness::default(),
            },
            builder,
            intercepted,
            listeners,
        )
    }

    /// Returns false if the engine has failed.
    fn tick(&mut self, world: &World, pressure: &mut Pressure) -> bool {
        self.shard.take_if(|shard| shard.is_ended());
        let Some(shard) = &mut self.shard else { return true };
        let is_asleep = shard.is_asleep();
        pressure.note(shard, is_asleep, self.counters.journal_commits > 0);
        if is_asleep {
            return true;
        }
        let (began, ticked) = (world.now(), shard.run_iteration());
        pressure.blocked_us += world.now().since(began).0;
        self.fairness.check(shard);
        self.counters = shard.counters();
        ticked.is_ok()
    }
}

impl Threads {
    /// Marks the requests that a test gives to the control thread directly.
    pub const TEST: Waiter = Waiter(u64::MAX);

    pub(super) fn spawn(world: &World, options: &Options) -> Result<Threads, String> {
        let mut io = world.engine();
        let mut fs = BlockingFs::new(&mut io, Pool::new(16 << 20));
        let (dirs, topics) = DataDirs::open(&mut fs, &options.dirs, &mut |_| Ok(None))
            .map_err(|error| error.to_string())?;
        let (to_control, for_control) = sync_channel(1024);
        let (small, from_shards) = options.limits.control_messages_max.map(sync_channel).unzip();
        let of_shards = small.unwrap_or_else(|| to_control.clone());
        let (mut shards, builders, mailboxes, listeners): (Vec<_>, Vec<_>, Vec<_>, _) = (0
            ..options.shards)
            .map(|id| ShardThread::prepare(world, id, options, of_shards.clone()))
            .collect();
        let mut control = Control::new(io, options.config(), dirs, topics, mailboxes.clone())
            .map_err(|error| error.to_string())?;
        let start =
            |it| SimulatedTiering::start(world, it, &mut control, to_control.clone(), mailboxes);
        let tiering = options.bucket.as_ref().map(start).transpose()?;
        let drives = drives(options);
        for (thread, mut builder) in shards.iter_mut().zip(builders) {
            builder.setup.downloads = tiering.as_ref().map(SimulatedTiering::downloads);
            builder.setup.drives = drives.clone();
            let shard = thread.shard.insert(builder.build());
            if let Some(bytes) = options.limits.small_burst_bytes {
                shard.lower_bulk_bytes(bytes, bytes);
            }
            options.limits.work_quota_ns.into_iter().for_each(|ns| shard.set_work_quota_ns(ns));
            options.syncfs_min.into_iter().for_each(|flushes| shard.lower_syncfs_min(flushes));
        }
        let mut prng = Prng::new(world.now().0);
        if options.stalls_per_mille > 0 {
            shards.iter_mut().for_each(|thread| thread.stalled_steps = prng.below(20));
        }
        let interval = options.checkpoint_interval;
        Ok(Threads {
            world: world.clone(),
            control,
            drives,
            listeners,
            catalogue: Arc::default(),
            specs: BTreeMap::new(),
            offline: BTreeMap::new(),
            swaps: Vec::new(),
            reply: None,
            checkpoints_in_recovery: 0,
            options: options.clone(),
            shards,
            tiering,
            to_control,
            for_control,
            from_shards,
            control_stalled_steps: 0,
            pressure: Pressure::default(),
            next_checkpoint: interval.map_or(Micros::NEVER, |pause| world.now().plus(pause)),
            prng,
            round_steps: 0,
            foreign_permit: None,
        })
    }

    /// Acts as a further shard, whose small appends and bulk transfers come and go.
    fn disturb_drive(&mut self) {
        self.foreign_permit.take_if(|_| self.prng.per_mille(150));
        if self.foreign_permit.is_none() && self.prng.per_mille(30) {
            let budget = &self.drives[self.prng.below(self.drives.len() as u64) as usize].budget;
            budget.note_small_append(self.world.now());
            // Behind the smaller ones, an append is prepared and then held back.
            let bytes = QUANTUM_BYTES * (2 + self.prng.below(4));
            budget.admit(&mut self.foreign_permit, bytes, self.world.now());
        }
    }

    pub fn to_control(&self) -> SyncSender<ToDispatcher> {
        self.to_control.clone()
    }

    /// Gives a request to the control thread. Its response goes to [`Threads::reply`].
    pub fn ask_control<'a, R: Request<'a>>(&mut self, request: &R) {
        let (mut body, api, waiter) = (Vec::new(), R::API.to_wire(), Threads::TEST);
        request.encode(&mut body).unwrap();
        let from = ReturnAddress { shard: ShardId(0), waiter };
        self.control.handle(ToDispatcher::Native { from, api, body, rights: Rights::All });
    }

    pub fn tell_shard(&self, shard: ShardId, message: ToShard) {
        self.shards[usize::from(shard.0)].mailbox.send(message);
    }

    pub fn shard(&mut self, shard: usize) -> Option<&mut SimulatedShard> {
        self.shards[shard].shard.as_mut()
    }

    /// The shard runs no further iteration.
    pub fn hang_shard(&mut self, shard: usize) {
        self.shards[shard].stalled_steps = u64::MAX;
    }

    pub fn hang_uploads(&mut self) {
        self.tiering.as_mut().expect("the server has a bucket").hang_uploads();
    }

    pub fn partition(&self, topic: &str, index: usize) -> Option<&PartitionEntry> {
        self.catalogue.topic(topic)?.partitions.get(index)
    }

    /// Runs `work` on a log, if it is open.
    pub fn on_log<R>(
        &mut self,
        topic: &str,
        index: usize,
        work: impl FnOnce(&mut Partition) -> R,
    ) -> Option<R> {
        let &PartitionEntry { shard, handle, .. } = self.partition(topic, index)?;
        self.shard(shard.0.into())?.simulate_on_log(handle, work)
    }

    /// Moves the messages for the shards into their mailboxes. Returns false if there were none.
    pub fn deliver(&mut self) -> bool {
        let mut has_moved = false;
        for at in 0..self.shards.len() {
            while let Ok(mut message) = self.shards[at].sent.try_recv() {
                if let ToShard::Groups(mailbox) = &mut message {
                    mailbox.lower_bytes_max(self.options.limits.coordinator_bytes_max);
                }
                has_moved = true;
                self.note(&message);
                if !matches!(message, ToShard::Reply { to: Threads::TEST, .. }) {
                    self.shards[at].mailbox.send(message);
                }
            }
        }
        has_moved
    }

    fn note(&mut self, message: &ToShard) {
        match message {
            ToShard::Open(spec, _) => {
                self.specs.insert(spec.handle.0, (**spec).clone());
                self.offline.remove(&spec.handle.0);
            }
            ToShard::Offline { handle, why } => {
                drop(self.offline.insert(handle.0, why.to_string()))
            }
            ToShard::Drop(handle) => {
                self.specs.remove(&handle.0);
                self.offline.remove(&handle.0);
            }
            ToShard::Catalogue(catalogue) => self.catalogue = Arc::clone(catalogue),
            ToShard::Compact(_, order) => {
                if let CompactionOrder::Hold { old, .. } = &**order {
                    self.swaps.push(old[0].base..=old[old.len() - 1].base);
                }
            }
            ToShard::Reply { to: Threads::TEST, result: Ok(CallReply::Frame(body)) } => {
                self.reply = Some(Response { api: 0, error: 0, body: body.clone() });
            }
            ToShard::Reply { to: Threads::TEST, result: Err(error) } => {
                let body = error.why.clone().into();
                self.reply = Some(Response { api: 0, error: error.code.code(), body });
            }
            _ => {}
        }
    }

    pub fn has_ended(&self) -> bool {
        self.control.phase() == Phase::Ended && self.tiering.iter().all(SimulatedTiering::has_ended)
    }

    /// Returns true if the process, which must have ended, would exit with 0.
    pub fn exits_with_success(&mut self) -> bool {
        let uploads = self.tiering.take().map_or(Ok(()), SimulatedTiering::finish);
        uploads.is_ok() && self.control.failure().is_none()
    }

    /// The sum of [`SimulatedShard::counters`].
    pub fn counters(&self) -> Counters {
        let mut sum = Counters::default();
        self.shards.iter().for_each(|thread| sum.add(&thread.counters));
        sum
    }

    pub(super) fn begin_round(&mut self) -> bool {
        self.round_steps = 0;
        self.step()
    }

    /// Lets each thread and client run once. Returns false if the process has ended.
    pub(super) fn step(&mut self) -> bool {
        self.round_steps += 1;
        assert!(self.round_steps < 50_000, "the coordinator waits for ever");
        self.deliver();
        for thread in &mut self.shards {
            if self.prng.per_mille(self.options.stalls_per_mille) {
                thread.stalled_steps = self.prng.below(20);
            }
            if thread.stalled_steps > 0 {
                thread.stalled_steps -= 1;
            } else if !self.world.stopped() {
                assert!(thread.tick(&self.world, &mut self.pressure) || self.world.stopped());
            }
        }
        if self.options.limits.small_burst_bytes.is_some() {
            self.disturb_drive();
        }
        if self.from_shards.is_some() && self.prng.per_mille(self.options.stalls_per_mille) {
            self.control_stalled_steps = self.prng.below(20);
        }
        if self.control_stalled_steps > 0 {
            self.control_stalled_steps -= 1;
        } else if !self.world.stopped() {
            self.step_control();
        }
        if let Some(tiering) = self.tiering.as_mut().filter(|_| !self.world.stopped()) {
            if self.control.phase() == Phase::Ended {
                tiering.stop(&self.control);
            }
            assert!(!panics(|| tiering.step()), "a task of tiered storage has panicked");
        }
        self.world.advance(self.options.step);
        if self.world.stopped() {
            self.shards.iter_mut().for_each(|thread| thread.shard = None);
        }
        let phase = self.control.phase();
        let is_up =
            !self.world.stopped() && matches!(phase, Phase::Opening { .. } | Phase::Serving);
        if let Some(clients) = &self.options.clients {
            clients(if is_up { &self.listeners } else { &[] }, &self.catalogue);
        }
        !self.world.stopped() && phase != Phase::Ended
    }

    /// Handles the waiting messages or else a timer, as the control thread's loop does.
    fn step_control(&mut self) {
        let Threads { control, offline, world, .. } = self;
        let mut messages = self
            .for_control
            .try_iter()
            .chain(self.from_shards.iter().flat_map(Receiver::try_iter))
            .inspect(|message| {
                if let ToDispatcher::Control(ToControl::Opened { handle, result: Err(why) }) =
                    message
                {
                    offline.insert(handle.0, why.clone());
                }
            });
        if let Some(first) = messages.next() {
            return control.handle_all(first, messages);
        }
        let has_timers = control.phase() != Phase::Ended;
        let Some(interval) = self.options.checkpoint_interval.filter(|_| has_timers) else {
            return;
        };
        if world.now() >= self.next_checkpoint {
            let is_recovering = matches!(control.phase(), Phase::Opening { .. });
            self.checkpoints_in_recovery += u64::from(is_recovering);
            control.checkpoint();
            control.take_damage_reports();
            control.watch_clock();
            self.next_checkpoint = world.now().plus(interval);
        } else if control.removal_due().is_some_and(|due| due.is_zero()) {
            control.remove_some();
        }
    }
}
