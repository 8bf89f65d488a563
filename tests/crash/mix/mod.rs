//! One random mix of all features on the simulated server. Transactions, idempotent producers and
//! consumer groups run while settings change, records and topics are deleted, the cleaner compacts,
//! and the uploader copies. Disks fail, fill up, slow down and rot. The server is stopped, killed
//! or loses the power, also while it starts. With `standbys`, the topics have `remote.acks`, and
//! the same promises must outlast the machine. Odd seeds create `plain` without that setting, and
//! `remote_acks` switches it. `defaults` leaves flags out. `pressure` gives most processes tiny
//! limits. `wear` and `mishaps` damage the files, and `maintenance` repairs and moves them.
//! `expiry` makes clocks jump, and has two more topics.
//!
//! | Topic   | Has                                                                              |
//! |---------|----------------------------------------------------------------------------------|
//! | `t`     | transactions and other records; any settings, so compaction and retention too    |
//! | `kept`  | transactions and other records; it never loses one                               |
//! | `plain` | no transactions, and only durable acks; it is damaged, deleted and created again |
//! | `b0`... | one record in each partition; one request creates, grows, alters or deletes many |
//!
//! `actions` lists what may happen. `ledger` checks the records outside transactions, through
//! `audit`, and `transactions::history` the others. `RINGLOG_SEED=n` runs one seed, always in the
//! same way, and `RINGLOG_SEEDS=n` runs n of them.

mod actions;
mod audit;
mod consumers;
mod defaults;
mod disk;
mod expiry;
mod final_check;
mod ledger;
mod maintenance;
mod member;
mod mishaps;
mod pressure;
mod reassignments;
mod remote_acks;
mod standbys;
mod topic_batches;
mod wear;
mod writer;

use std::cell::{Cell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use ringlog::internals::simulation::SimulatedBucket;
use ringlog::server::config::{Flags, FlushMethodFlag, IoFlag, PreallocFlag};
use ringlog::server::control::Phase;
use ringlog_engine::format::batch::scan;
use ringlog_engine::format::checksum::crc32c;
use ringlog_engine::io::host::kernel::Version;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::shard::JournalConfig;
use ringlog_engine::shard::SharedSync;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use ringlog_wire::types::Micros;
use tracing::{Level, info};

use crate::settings::values::{Change, TIERED};
use crate::support::log_capture::{capture, with};
use crate::support::seeds::seeds;
use crate::support::simulated::{Crashed, Options, Server, files, on_ext4_of, tiny_journal};
use crate::transactions::client::{Network, Role, Tasks, until};
use crate::transactions::history::{History, Outcome};
use ledger::Ledger;
use standbys::Standbys;

/// The situations that the test exists for. Each must be counted once in eight seeds.
const SITUATIONS: &[&str] = &[
    "alterations in a transaction",
    "audits of compacted records",
    "bad sectors outside segments",
    "changes of many topics",
    "changes of protocol",
    "changes of route",
    "checkpoints during recovery",
    "commits in place",
    "compacted commits",
    "crashes aimed at a syncfs",
    "crashes in a change of many topics",
    "crashes in a commit",
    "crashes in a start",
    "crowds",
    "cuts in a repair or a move",
    "damaged markers",
    "damaged records of transactional logs",
    "damaged transaction indexes",
    "dead directories",
    "deleted or shortened segments",
    "drives that die after a move",
    "drives that return",
    "files copied back",
    "deletions of records",
    "evictions in a transaction",
    "failed appends",
    "failed syncfs calls",
    "fenced producers",
    "fetches of listed damage",
    "flips outside segments",
    "flushes by syncfs",
    "forgotten duplicates",
    "forgotten producers",
    "full directories",
    "full disks",
    "journals that erase",
    "jumps of a running server's clock",
    "jumps of the clock across a restart",
    "old records",
    "records under a clock that is behind",
    "journals with a short pool",
    "journals without descriptors",
    "lasting read errors",
    "log starts in a transaction",
    "markers read from the bucket",
    "moves between directories",
    "offloaded jobs",
    "offset commits",
    "partitions on another shard",
    "passes of internal topics",
    "passing read errors",
    "power cuts after a syncfs",
    "processes with a full control mailbox",
    "processes with a full coordinator mailbox",
    "processes with a full pool",
    "refused producers",
    "rolls for index memory",
    "re-created topics",
    "reads of moved partitions",
    "remedies after a guess",
    "repairs",
    "starts beside a mishap",
    "resumed steps",
    "starts with flags left out",
    "starved cleaners",
    "retired directories",
    "waits for a drive",
    "paced write-backs",
    "reads around damage",
    "revocations",
    "aborts by a switch of remote.acks",
    "switches of remote.acks in a transaction",
    "switches to local acks",
    "switches to remote acks",
    "transaction timeouts",
    "transactions that end in a pass",
];

const FAILOVER_SITUATIONS: &[&str] = &[
    "asynchronous acks that a failover may lose",
    "asynchronous acks that a failover must keep",
    "changes of many topics",
    "commits",
    "crashes in a takeover",
    "failovers",
    "failovers with switched remote acks",
    "slow lines",
    "full buckets",
    "silent stores",
    "fenced servers",
    "flushes by syncfs",
    "offloaded jobs",
    "offset commits",
    "jumps of a running server's clock",
    "jumps of the clock across a restart",
    "old records only in the bucket",
    "owners that return as standbys",
    "partitions on another shard",
    "processes with a full control mailbox",
    "processes with a full pool",
    "rolls for index memory",
    "quiet intervals that must copy acks",
    "revocations",
    "stalled copies",
    "starts with flags left out",
    "starts with withheld partitions",
    "stops that must copy acks",
    "switches to local acks",
    "switches to remote acks",
];

const SEEDS: Range<u64> = 0..31;
/// Processes that one seed starts and stops.
const PROCESSES: usize = 6;
/// Random actions of one process.
const ACTIONS_MAX: u64 = 40;
const DIRS: [&str; 3] = ["/d0/", "/d1/", "/d2/"];
const CACHE_DIR: &str = "remote-log-index-cache";
/// All partitions. They begin with those of `transactions`.
const LOGS: [(&str, i32); 5] = [("t", 0), ("t", 1), ("kept", 0), ("plain", 0), ("plain", 1)];
const KEPT: usize = 2;
const PLAIN: [usize; 2] = [3, 4];
/// Different keys of transactional records. Other records have the next ones.
const KEYS: u8 = 12;
const COMPACT_EAGERLY: [Change; 3] = [
    ("delete.retention.ms", Some("0")),
    ("min.cleanable.dirty.ratio", Some("0")),
    ("segment.bytes", Some("1024")),
];

type Coverage = BTreeMap<&'static str, u64>;

/// What all tasks of a seed share.
struct Scene {
    network: Rc<Network>,
    ledger: RefCell<Ledger>,
    leases: RefCell<consumers::Leases>,
    placement: RefCell<reassignments::Placement>,
    topic_batches: topic_batches::Expectations,
    writer_gate: pressure::WriterGate,
    coverage: RefCell<Coverage>,
    /// The logs and offsets of the damage at which a fetch has failed.
    refused: RefCell<Vec<(usize, i64)>>,
    /// A failed flush is planned in this process.
    may_fail_a_flush: Cell<bool>,
    has_remote_acks: bool,
    /// There are standbys, but "plain" is created without `remote.acks`.
    is_plain_asynchronous: bool,
    standbys: RefCell<Option<Standbys>>,
    defaults: defaults::Defaults,
}

impl Scene {
    fn ledger(&self) -> RefMut<'_, Ledger> {
        self.ledger.borrow_mut()
    }

    /// Stops the machine after these steps. A second plan must not revive one that has stopped.
    fn plan_cut(&self, steps: u64) {
        if !self.network.world.stopped() {
            self.network.world.cut_after(steps);
        }
    }

    fn acks_remotely(&self, topic: &str) -> bool {
        self.has_remote_acks && !(topic == "plain" && self.is_plain_asynchronous)
    }

    fn add(&self, situation: &'static str, count: u64) {
        *self.coverage.borrow_mut().entry(situation).or_default() += count;
    }

    fn count(&self, situation: &'static str) {
        self.add(situation, 1);
    }

    fn count_if(&self, has_happened: bool, situation: &'static str) {
        self.add(situation, has_happened.into());
    }
}

struct Simulation {
    scene: Rc<Scene>,
    world: World,
    tasks: Tasks,
    prng: Prng,
    /// The seed chooses these eight, so that no kind of trouble is in every run.
    dirs: Vec<&'static str>,
    bucket: Option<SimulatedBucket>,
    has_io_errors: bool,
    has_full_disks: bool,
    is_worn: bool,
    has_limits: bool,
    has_clock_jumps: bool,
    crowds_left: u64,
    /// The running process has a small table of producers.
    limits_producers: bool,
    /// New producers take one of a few transactional ids, from this one on.
    first_id: usize,
    /// The last process has used `syncfs`.
    has_used_syncfs: bool,
    /// A server may hold a lease, and so stop by itself.
    may_lease: bool,
    /// A sector of "plain" has become unreadable for good, so no sector heals any more.
    has_lasting_errors: bool,
    has_dead_dir: bool,
    has_mishaps: bool,
    mishap: Option<mishaps::Mishap>,
    /// The last directory is a drive that was given up, and has returned.
    has_old_drive: bool,
}

impl Simulation {
    fn new(seed: u64, has_remote_acks: bool) -> Simulation {
        let (network, mut prng) = (Network::new(seed, History::with_removals()), Prng::new(!seed));
        let (world, (ledger, coverage, may_fail_a_flush, standbys)) =
            (network.world.clone(), Default::default());
        if seed % 5 == 3 {
            DIRS.iter().for_each(|dir| world.mount(Path::new(dir).join("kept-0")));
        }
        crate::clock::set_clock_error(&world, 0);
        world.set_foreign_dirty_bytes(if seed % 7 == 5 { 1 << 40 } else { 0 });
        Simulation {
            scene: Rc::new(Scene {
                network,
                ledger,
                leases: RefCell::default(),
                placement: RefCell::default(),
                topic_batches: Default::default(),
                writer_gate: Default::default(),
                coverage,
                refused: RefCell::default(),
                may_fail_a_flush,
                has_remote_acks,
                is_plain_asynchronous: has_remote_acks && seed % 2 == 1,
                standbys,
                defaults: defaults::Defaults::of(seed),
            }),
            world,
            tasks: Tasks::default(),
            dirs: DIRS[..=prng.below(DIRS.len() as u64) as usize].to_vec(),
            bucket: (has_remote_acks || seed % 3 == 1).then(SimulatedBucket::default),
            has_io_errors: prng.coin(),
            has_full_disks: seed % 4 < 3,
            crowds_left: u64::from(seed.is_multiple_of(2)),
            is_worn: seed % 5 < 3,
            has_limits: !seed.is_multiple_of(6),
            has_clock_jumps: seed % 7 < 4,
            limits_producers: false,
            first_id: 0,
            has_used_syncfs: false,
            may_lease: false,
            has_lasting_errors: false,
            has_dead_dir: false,
            has_mishaps: seed % 4 != 2,
            mishap: None,
            has_old_drive: false,
            prng,
        }
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.prng.below(choices.len() as u64) as usize]
    }

    fn spawn<F>(&mut self, role: Role, task: impl FnOnce(Rc<Scene>, Prng) -> F)
    where
        F: Future<Output = ()> + 'static,
    {
        self.tasks.spawn(role, task(Rc::clone(&self.scene), Prng::new(self.prng.draw())));
    }

    /// Does nothing if a task of this role still runs.
    fn spawn_alone<F>(&mut self, role: Role, task: impl FnOnce(Rc<Scene>, Prng) -> F)
    where
        F: Future<Output = ()> + 'static,
    {
        if self.tasks.count(role) == 0 {
            self.spawn(role, task);
        }
    }

    fn has_disk_faults(&self) -> bool {
        self.has_io_errors || self.has_full_disks || self.is_worn || self.mishap.is_some()
    }

    fn is_fenced(&self) -> bool {
        self.scene.standbys.borrow().as_ref().is_some_and(|it| it.has_fenced(&self.world))
    }

    fn options(&self) -> Options {
        Options {
            dirs: self.dirs.iter().map(|dir| dir.trim_end_matches('/').into()).collect(),
            bucket: self.bucket.clone(),
            ..self.tasks.options(&self.scene.network)
        }
    }

    fn start(&mut self, checkpoint_interval: Micros) -> Result<Server, Crashed> {
        let journal = self.pick(&[Some(0), Some(0), Some(2), Some(usize::MAX), None, None]);
        let flags = Flags {
            io: (self.prng.below(3) == 0).then_some(IoFlag::Direct),
            prealloc: self.pick(&[None, Some(PreallocFlag::None), Some(PreallocFlag::Recycle)]),
            flush_method: (self.prng.below(5) == 0).then_some(FlushMethodFlag::Dsync),
            ..Flags::default()
        };
        // That method excludes the journal.
        let journal = journal.filter(|_| flags.flush_method.is_none());
        let journal = journal.map(|write_behind_logs| JournalConfig {
            direct: self.prng.below(4) > 0,
            sole_writer_after: (self.prng.below(4) == 0).then(|| Micros(self.prng.below(3000))),
            // With the small value every commit is large, so checkpoints flush in groups.
            in_place_bytes: self.pick(&[2048, 2048, 768]),
            // With the larger value, small files are replaced as the journal grows.
            file_bytes: self.pick(&[20 << 10, 20 << 10, 48 << 10]),
            ..tiny_journal(write_behind_logs)
        });
        // On the older kernel, a direct write that extends its file needs an `fdatasync`.
        let minor = if flags.io.is_some() { self.pick(&[1, 18]) } else { 18 };
        let is_paired = self.scene.has_remote_acks && self.scene.defaults.give_remote_acks("kept");
        let storage = on_ext4_of(Version::new(6, minor), flags);
        let options = Options {
            journal,
            tries_syncfs: storage.shares_syncs(),
            shared_sync: self.pick(&[SharedSync::Syncfs, SharedSync::Fdatasyncs]),
            // A shard here has only a few logs, which the usual minimum keeps from `syncfs`.
            syncfs_min: self.pick(&[journal.map_or(Some(1), |_| None), Some(1), Some(1), Some(2)]),
            stop_syncfs_min: self.pick(&[None, Some(1), Some(1), Some(3)]),
            flushes_commits: self.prng.below(3) == 0,
            storage,
            limits: pressure::draw_limits(self),
            standby_after: (is_paired || self.may_lease && self.prng.coin()).then_some("400ms"),
            topic_defaults: defaults::draw_flags(self),
            checkpoint_interval: Some(checkpoint_interval),
            stalls_per_mille: self.prng.below(30) as u32,
            ..self.options()
        };
        info!(
            "a start at {:?}, with syncfs from {:?}, {:?}, {:?} and {journal:?}",
            self.world.now(),
            options.syncfs_min,
            options.storage,
            options.limits
        );
        self.scene.placement.borrow_mut().is_starting = true;
        let mut spawned = Server::spawn(&self.world, &options);
        expiry::undo_unsaved_jump_back(self, spawned.as_mut().ok());
        let mut server = match spawned {
            Ok(server) => server,
            // An unreadable journal may hide a commit. The error passes, and has cost nothing.
            Err(why) if why.contains(".journal") && why.contains("repair") && self.world.heal() => {
                self.world.kill();
                Server::spawn_or_crash(&self.world, &options)?
            }
            Err(why) => {
                assert!(self.world.stopped(), "{why}");
                return Err(Crashed);
            }
        };
        let recovered = server.recover();
        self.scene.add("checkpoints during recovery", server.checkpoints_in_recovery);
        recovered.inspect_err(|Crashed| self.note_end(&server))?;
        reassignments::check_start(&self.scene, &server);
        defaults::check_start(&self.scene, &server);
        Ok(server)
    }

    /// Takes what only the server knows of its process.
    fn note_end(&mut self, server: &Server) {
        self.has_used_syncfs = server.counters().flushes_together > 0;
        self.scene.add("flushes by syncfs", server.counters().flushes_together);
        self.scene.add("commits in place", server.counters().in_place_commits);
        pressure::count(&self.scene, server);
        if !server.offline.is_empty() {
            self.scene.ledger().plain_may_be_offline();
        }
    }

    fn create_topics(&mut self) {
        let mut server = self.start(Micros::from_ms(1000)).unwrap();
        let compact = [("cleanup.policy", Some("compact"))];
        let t =
            [if self.bucket.is_some() { &TIERED[..] } else { &compact }, &COMPACT_EAGERLY].concat();
        let (plain, scene) = (actions::plain_settings(self), Rc::clone(&self.scene));
        let has_bucket = self.bucket.is_some();
        self.tasks.spawn(Role::Admin, async move {
            expiry::create_topics(&scene, has_bucket).await;
            let kept = [("flush.policy", "os"), ("retention.ms", "-1"), ("segment.bytes", "4000")];
            let own = kept.map(|(name, value)| (name, Some(value)));
            let own = &own[if scene.defaults.are_used { 2 } else { 0 }..];
            actions::create(&scene, "t", 2, &t).await;
            actions::create(&scene, "kept", 1, own).await;
            actions::create(&scene, "plain", 2, &plain).await;
            actions::await_tick(&scene).await;
            for (name, settings) in [("t", &t[..]), ("kept", &[]), ("plain", &plain)] {
                actions::note_created(&scene, name, settings);
            }
        });
        self.tasks.finish(&mut server, Role::Admin).unwrap();
        self.scene.defaults.is_first_start.set(false);
        self.world.kill();
    }

    /// Runs one process until it crashes or has stopped.
    fn run(&mut self) {
        // The recovery of a large directory outlasts the checkpoint interval.
        let is_start_cut = self.prng.below(4) == 0;
        let interval_ms = if is_start_cut { 1 } else { self.pick(&[300, 5000]) };
        if is_start_cut {
            self.world.cut_after(self.prng.below(40 + 30 * self.dirs.len() as u64));
        }
        expiry::maybe_jump_before_start(self);
        let started = self.start(Micros::from_ms(interval_ms));
        self.scene.count_if(started.is_err(), "crashes in a start");
        let has_started = started.is_ok();
        self.scene.count_if(has_started && self.mishap.is_some(), "starts beside a mishap");
        let stopped = started.and_then(|mut server| {
            let served = self.serve(&mut server, is_start_cut);
            self.note_end(&server);
            served.map(|()| server.exits_with_success())
        });
        let is_all_flushed = stopped.is_ok() && !self.has_disk_faults();
        self.tasks.kill(Role::PowerCut);
        self.tasks.kill(Role::Soloist);
        self.tasks.kill(Role::RouteSwitch);
        self.count_downloaded_markers();
        self.world.faults(|faults| faults.forget_plans());
        self.world.faults(|faults| faults.set_dead_dir(None));
        let had_dead_dir = std::mem::take(&mut self.has_dead_dir);
        let in_doubt = self.scene.network.history.borrow().count(Outcome::InDoubt);
        self.scene.count_if(self.world.stopped() && in_doubt > 0, "crashes in a commit");
        let is_in_batch = self.world.stopped() && self.scene.topic_batches.is_changing();
        self.scene.count_if(is_in_batch, "crashes in a change of many topics");
        let (is_cut, has_failed_flush) =
            (self.prng.below(4) > 0, self.scene.may_fail_a_flush.take());
        info!(is_cut, has_crashed = self.world.stopped(), "the process ends");
        if is_cut {
            self.world.power_cut()
        } else {
            self.world.kill()
        }
        // The clients take the last responses, before the ledger forgets what those do not promise.
        self.tasks.poll_without_server(&self.scene.network);
        let is_fenced = self.is_fenced();
        if self.scene.is_plain_asynchronous && !is_fenced && matches!(stopped, Ok(true)) {
            let now = self.scene.ledger().now();
            let protects_more = self.scene.ledger().ticked_after(now);
            self.scene.count_if(protects_more, "stops that must copy acks");
        }
        self.scene.ledger().process_ended(is_cut && !is_all_flushed || has_failed_flush);
        self.scene.count_if(is_cut, "power cuts");
        let has_used_syncfs = std::mem::take(&mut self.has_used_syncfs);
        self.scene.count_if(is_cut && has_used_syncfs, "power cuts after a syncfs");
        if let Some(standbys) = &mut *self.scene.standbys.borrow_mut() {
            self.scene.count_if(is_fenced, "fenced servers");
            if is_fenced || self.prng.below(4) > 0 {
                standbys.fail_over(&self.scene);
                self.scene.ledger().process_ended(true);
                if self.scene.is_plain_asynchronous {
                    remote_acks::excuse_uncopied(&self.scene);
                }
            }
            return;
        }
        self.work_offline(is_cut, has_started && !had_dead_dir, matches!(stopped, Ok(true)));
    }

    /// Runs offline commands and damages files. The last process `has_opened_all` directories.
    fn work_offline(&mut self, is_cut: bool, has_opened_all: bool, has_stopped: bool) {
        maintenance::empty_old_drive(self);
        if self.prng.below(3) > 0 {
            mishaps::undo(self);
        }
        maintenance::maybe_work(self);
        if is_cut && self.prng.below(3) > 0 {
            wear::damage_a_byte(&self.scene, &mut self.prng);
        }
        if self.is_worn && is_cut && self.prng.coin() {
            (0..4).find_map(|_| wear::spoil_a_page(self));
        }
        // A start renews what is damaged, so no file and its copy are damaged together.
        let is_renewed = has_opened_all && self.tasks.count(Role::BadSector) == 0;
        if is_renewed && is_cut {
            (0..8).find_map(|_| mishaps::maybe_happen(self));
        }
        if self.is_worn && is_renewed && !self.has_old_drive {
            wear::damage_another_file(self, has_stopped);
        }
    }

    fn serve(&mut self, server: &mut Server, is_cut_planned: bool) -> Result<(), Crashed> {
        (0..2).for_each(|_| actions::start_audit(self));
        let actions = 1 + self.prng.below(ACTIONS_MAX);
        let crash_at = (!is_cut_planned).then(|| self.prng.below(actions + actions / 4));
        for action in 0..actions {
            if crash_at == Some(action) {
                if self.scene.is_plain_asynchronous && self.prng.coin() {
                    return remote_acks::end_after_appends(self, server);
                }
                if server.counters().flushes_together > 0 && self.prng.below(3) > 0 {
                    actions::crash_after_syncfs(self);
                } else {
                    self.spawn(Role::PowerCut, plan_crash);
                }
            }
            // A server whose last directory has failed stops by itself.
            if server.control.phase() != Phase::Serving {
                break;
            }
            if self.scene.standbys.borrow().as_ref().is_some_and(Standbys::has_winner)
                && self.prng.below(4) == 0
            {
                break;
            }
            if self.prng.below(10) == 0 {
                self.run_cleaner(server)?;
            }
            if self.limits_producers && self.prng.below(15) == 0 {
                pressure::keep_silent(self, server);
            }
            actions::act(self, server);
            (0..self.prng.below(24)).try_for_each(|_| server.step())?;
        }
        if self.scene.is_plain_asynchronous && self.prng.below(4) > 0 {
            return remote_acks::end_after_appends(self, server);
        }
        server.stop()
    }

    fn count_downloaded_markers(&self) {
        for chunk in files(&self.world, &Path::new(self.dirs[0]).join(CACHE_DIR)).values() {
            let markers = scan(chunk).filter(|batch| batch.header.is_control());
            self.scene.add("markers read from the bucket", markers.count() as u64);
        }
    }

    fn ended_transactions(&self) -> u64 {
        let history = self.scene.network.history.borrow();
        history.count(Outcome::Committed) + history.count(Outcome::Aborted)
    }

    /// Runs one round of the cleaner. Whenever it waits or has copied a batch, all others run.
    fn run_cleaner(&mut self, server: &mut Server) -> Result<(), Crashed> {
        let (cleaner, mut has_copied_internal) = (server.cleaner(), false);
        let is_copying = |server: &Server, topic: &str| {
            let mut dirs = server.specs.values().filter(|spec| spec.topic == topic);
            dirs.any(|spec| server.world.list(&spec.dir).iter().any(|it| it.ends_with(".cleaned")))
        };
        let mut others = |pause: Duration| {
            self.world.advance(Micros(pause.as_micros() as u64));
            if !self.world.stopped() && self.prng.below(30) == 0 {
                actions::act(self, server);
            }
            let (before, has_crashed) = (self.ended_transactions(), server.step().is_err());
            if self.ended_transactions() > before && is_copying(server, "t") {
                self.scene.count("transactions that end in a pass");
            }
            has_copied_internal = has_copied_internal
                || [OFFSETS_TOPIC, TRANSACTIONS_TOPIC]
                    .iter()
                    .any(|topic| is_copying(server, topic));
            has_crashed || server.control.phase() != Phase::Serving
        };
        let (_, lines) = capture(Level::INFO, || cleaner(&mut others));
        self.scene.count_if(has_copied_internal, "passes of internal topics");
        if self.world.stopped() {
            return Err(Crashed);
        }
        let failures = with(&lines, "not compacted");
        assert!(failures.is_empty() || self.has_disk_faults(), "{failures:#?}");
        Ok(())
    }
}

/// Stops the machine soon: after some steps of the disk, or in the next commit.
async fn plan_crash(scene: Rc<Scene>, mut prng: Prng) {
    let history = &scene.network.history;
    let is_in_commit = prng.below(3) == 0;
    until(|| (!is_in_commit || history.borrow().count(Outcome::InDoubt) > 0).then_some(())).await;
    scene.plan_cut(prng.below(if is_in_commit { 8 } else { 80 }));
}

fn simulate(seed: u64, processes: usize, has_standbys: bool) -> Simulation {
    let mut simulation = Simulation::new(seed, has_standbys);
    simulation.create_topics();
    if has_standbys {
        let options = Options { clients: None, ..simulation.options() };
        simulation.scene.standbys.replace(Some(Standbys::new(options, Prng::new(seed))));
        simulation.spawn(Role::Standbys, standbys::run);
    }
    actions::restart_consumers(&mut simulation);
    simulation.spawn(Role::Member, member::run_member);
    for number in 0..consumers::MEMBERS {
        simulation.spawn(Role::Member, |scene, prng| consumers::run_consumer(scene, number, prng));
    }
    simulation.may_lease = has_standbys;
    (0..processes).for_each(|_| simulation.run());
    simulation.may_lease = false;
    simulation.check();
    simulation
}

#[test]
fn every_promise_holds_while_all_features_meet_all_kinds_of_trouble() {
    run_seeds(false, SITUATIONS);
}

#[test]
fn with_remote_acks_every_promise_also_outlasts_failovers() {
    run_seeds(true, FAILOVER_SITUATIONS);
}

fn run_seeds(has_standbys: bool, situations: &[&str]) {
    let (seeds, mut coverage) = (seeds(SEEDS), Coverage::new());
    let fails = |seed: &u64| {
        let run =
            AssertUnwindSafe(|| simulate(*seed, PROCESSES, has_standbys).scene.coverage.take());
        let (done, lines) = capture(Level::INFO, || catch_unwind(run));
        if done.is_err() {
            println!("seed {seed} fails, after this log:\n{}", lines.join("\n"));
        }
        *coverage.entry("failed syncfs calls").or_default() +=
            with(&lines, "syncfs failed").len() as u64;
        *coverage.entry("stalled copies").or_default() +=
            with(&lines, "-0 is not copied: /").len() as u64;
        done.iter().flatten().for_each(|(name, count)| *coverage.entry(name).or_default() += count);
        done.is_err()
    };
    let failed: Vec<u64> = seeds.clone().filter(fails).collect();
    println!("{coverage:#?}");
    assert_eq!(failed, [0; 0], "these seeds fail");
    let is_rare =
        |name: &&&str| coverage.get(**name).unwrap_or(&0) < &((seeds.end - seeds.start) / 8);
    assert_eq!(situations.iter().find(is_rare), None, "these runs test little");
}

/// The printed checksum tells whether a refactoring has changed what is stored.
#[test]
fn two_runs_of_a_seed_leave_identical_disks() {
    for seed in seeds(1..2) {
        let run = || {
            let Simulation { world, bucket, .. } = simulate(seed, PROCESSES / 2, true);
            let objects = bucket.iter().flat_map(SimulatedBucket::objects);
            let objects = objects.map(|(key, bytes)| (key.into(), bytes.to_vec()));
            files(&world, Path::new("/")).into_iter().chain(objects).collect::<BTreeMap<_, _>>()
        };
        let (first, second) = (run(), run());
        assert!(first.keys().eq(second.keys()), "{:#?} {:#?}", first.keys(), second.keys());
        first.iter().for_each(|(path, bytes)| assert!(second[path] == *bytes, "{path:?} differs"));
        println!("seed {seed}: {:08x}", crc32c(&first.into_values().flatten().collect::<Vec<_>>()));
    }
}
