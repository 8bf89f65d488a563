//! A whole server on the simulated machine. Its threads are the real ones, and take turns on the
//! test's thread, so a seed always gives the same run.
//!
//! | File            | Job                                                             |
//! |-----------------|-----------------------------------------------------------------|
//! | `mod.rs`        | the options, and what a test does with a [`Server`]             |
//! | `threads.rs`    | one step of the threads and the clients                         |
//! | `limits.rs`     | the shards' memory, descriptors and mailboxes                   |
//! | `connection.rs` | a client's socket, which receives whole frames                  |

mod connection;
mod fairness;
mod limits;
mod threads;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::Duration;

use ringlog::internals::simulation::{SimulatedBucket, SimulatedOperator, seed_ids};
use ringlog::server::config::{Flags, ServerConfig, Storage};
use ringlog::server::control::{Phase, SimulatedCoordinator};
use ringlog_engine::io::host::kernel::Version;
use ringlog_engine::io::probe::DirFacts;
use ringlog_engine::io::sim::World;
use ringlog_engine::messages::ToControl;
use ringlog_engine::shard::JournalConfig;
use ringlog_engine::shard::SharedSync;
use ringlog_wire::protocol::api::Request;
use ringlog_wire::types::Micros;

pub use connection::{Connection, Response};
pub use limits::{Limits, Pressure};
pub use threads::{Clients, Listeners, Threads};

pub const DATA_DIR: &str = "/data";
pub const GROUP_SESSION: Micros = Micros(6_000_000);
pub const REMOTE_INTERVAL: Micros = Micros(20_000);
pub const STORE_URL: &str = "s3://bucket/prefix";

/// The simulated machine has stopped, as the test had planned.
#[derive(Debug)]
pub struct Crashed;

#[derive(Clone)]
pub struct Options {
    pub dirs: Vec<PathBuf>,
    pub shards: u16,
    pub journal: Option<JournalConfig>,
    /// The journal's commits are a write and an `fdatasync`.
    pub flushes_commits: bool,
    /// The flushes of many logs may share a syncfs.
    pub tries_syncfs: bool,
    pub shared_sync: SharedSync,
    /// Replaces the number of concurrent flushes from which a shard tries a syncfs.
    pub syncfs_min: Option<usize>,
    /// From this many on, the flushes of a shard's stop share a syncfs.
    pub stop_syncfs_min: Option<usize>,
    pub storage: Storage,
    pub limits: Limits,
    /// With it, the server has tiered storage.
    pub bucket: Option<SimulatedBucket>,
    pub standby_after: Option<&'static str>,
    /// The values of `--topic-default`.
    pub topic_defaults: &'static [&'static str],
    /// Without it, the control thread has no timers: the test checkpoints and removes files.
    pub checkpoint_interval: Option<Micros>,
    /// The probability that a shard is descheduled for a few flushes' time, in each step. The same
    /// holds for a control thread with a small mailbox.
    pub stalls_per_mille: u32,
    /// The simulated time of one step.
    pub step: Micros,
    /// They run after each step. Only a server with clients listens for Kafka's protocol.
    pub clients: Option<Clients>,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            dirs: vec![DATA_DIR.into()],
            shards: 1,
            journal: None,
            flushes_commits: false,
            tries_syncfs: false,
            shared_sync: SharedSync::Syncfs,
            syncfs_min: None,
            stop_syncfs_min: None,
            storage: Storage::default(),
            limits: Limits::default(),
            bucket: None,
            standby_after: None,
            topic_defaults: &[],
            checkpoint_interval: None,
            stalls_per_mille: 0,
            step: Micros(200),
            clients: None,
        }
    }
}

impl Options {
    pub fn config(&self) -> ServerConfig {
        let interval = format!("{}us", REMOTE_INTERVAL.0);
        let flags = Flags {
            data_dir: Some(self.dirs.clone()),
            remote: self.bucket.as_ref().map(|_| STORE_URL.into()),
            remote_interval: self.bucket.as_ref().map(|_| interval.parse().unwrap()),
            group_join_delay: Some("0s".parse().unwrap()),
            group_session_timeout: Some(format!("{}us", GROUP_SESSION.0).parse().unwrap()),
            topic_default: Some(self.topic_defaults.iter().map(|it| it.parse().unwrap()).collect()),
            standby: Some(self.standby_after.is_some()),
            standby_after: self.standby_after.map(|time| time.parse().unwrap()),
            ..Flags::default()
        };
        let mut config = ServerConfig::resolve(flags, &[0]).unwrap();
        config.storage = self.storage;
        config
    }

    /// An operator of the stopped server, who has given no `--accept-loss`.
    pub fn operator(&self, world: &World) -> SimulatedOperator {
        seed_ids(!world.now().0);
        let (world, server, bucket) = (world.clone(), self.config(), self.bucket.clone());
        SimulatedOperator { world, server, bucket, accepts_loss: false }
    }
}

/// The write method that these flags choose on an ext4 with a journal.
pub fn on_ext4(flags: Flags) -> Storage {
    on_ext4_of(Version::new(6, 18), flags)
}

pub fn on_ext4_of(kernel: Version, flags: Flags) -> Storage {
    static FACTS: LazyLock<DirFacts> = LazyLock::new(|| {
        let mut facts =
            DirFacts::probe(&std::env::temp_dir()).expect("there is a temporary folder");
        (facts.fs, facts.has_journal, facts.copies_on_write) = ("ext4".into(), Some(true), false);
        (facts.durable.holds, facts.direct.works) = (true, true);
        facts
    });
    let config =
        ServerConfig::resolve(Flags { data_dir: Some(vec![DATA_DIR.into()]), ..flags }, &[0]);
    Storage::choose(&config.unwrap(), std::slice::from_ref(&*FACTS), kernel, None)
}

/// A journal that wraps after a few commits.
pub fn tiny_journal(write_behind_logs: usize) -> JournalConfig {
    JournalConfig {
        file_bytes: 20 << 10,
        files_max: 4,
        direct: true,
        in_place_bytes: 2 << 10,
        write_behind_logs,
        checkpoint_interval: Micros::from_ms(100),
        sole_writer_after: None,
        saves_bandwidth: true,
    }
}

/// The contents of all files below a directory.
pub fn files(world: &World, dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = world.list(dir).into_iter().map(|name| dir.join(name));
    let below = paths.flat_map(|path| match world.read_file(&path) {
        Some(bytes) => BTreeMap::from([(path, bytes)]),
        None => files(world, &path),
    });
    below.collect()
}

/// Counts the steps of a wait, and fails the test after a few simulated minutes.
#[derive(Default)]
pub struct Patience(u32);

impl Patience {
    pub fn wait(&mut self, world: &World) {
        assert!(!self.is_over(), "the server or a client hangs");
        self.0 += 1;
        // Some errors are retried only after a second.
        world.advance(Micros(if self.0 < 4000 { 0 } else { 10_000 }));
    }

    pub fn is_over(&self) -> bool {
        self.0 >= 20_000
    }
}

/// One process. It dereferences to all threads but the coordinator's.
pub struct Server {
    /// `None` while the threads are in `lent`.
    threads: Option<Box<Threads>>,
    /// The coordinator runs the other threads whenever it waits, and finds them here.
    lent: Rc<Cell<Option<Box<Threads>>>>,
    coordinator: SimulatedCoordinator,
}

impl Server {
    /// Starts the threads. The shards have yet to recover their logs, but clients may connect. An
    /// error says why the server refuses to start, or is the effect of a crash.
    pub fn spawn(world: &World, options: &Options) -> Result<Server, String> {
        // A process draws no id before it has taken time, so no two share a seed.
        seed_ids(world.now().0);
        let mut threads = Box::new(Threads::spawn(world, options)?);
        let lent: Rc<Cell<Option<Box<Threads>>>> = Rc::default();
        let (others, to_control) = (Rc::clone(&lent), threads.to_control());
        let run_others = Box::new(move || {
            let mut threads = others.take().expect("the threads are lent");
            let is_running = threads.step();
            others.set(Some(threads));
            is_running
        });
        let coordinator = threads.control.simulated_coordinator(to_control, world, run_others);
        threads.control.open_all();
        Ok(Server { threads: Some(threads), lent, coordinator })
    }

    /// Like [`Server::spawn`], but only a crash may prevent the start.
    pub fn spawn_or_crash(world: &World, options: &Options) -> Result<Server, Crashed> {
        Server::spawn(world, options).map_err(|why| {
            assert!(world.stopped(), "{why}");
            Crashed
        })
    }

    /// Returns a server that has recovered its logs.
    pub fn start(world: &World, options: &Options) -> Result<Server, Crashed> {
        let mut server = Server::spawn_or_crash(world, options)?;
        server.recover().map(|()| server)
    }

    pub fn recover(&mut self) -> Result<(), Crashed> {
        self.run_until(|server| !matches!(server.control.phase(), Phase::Opening { .. }))
    }

    /// Lets each thread and client run once.
    pub fn step(&mut self) -> Result<(), Crashed> {
        if self.begin_round() {
            self.lent.set(self.threads.take());
            self.coordinator.step();
            self.threads = self.lent.take();
        }
        if self.world.stopped() { Err(Crashed) } else { Ok(()) }
    }

    pub fn run_until(&mut self, is_done: impl Fn(&Server) -> bool) -> Result<(), Crashed> {
        let mut patience = Patience::default();
        while !is_done(self) {
            patience.wait(&self.world);
            self.step()?;
        }
        Ok(())
    }

    /// Gives a request to the control thread, and waits for its response.
    pub fn call_control<'a>(&mut self, request: &impl Request<'a>) -> Result<Response, Crashed> {
        self.ask_control(request);
        self.control_response()
    }

    pub fn control_response(&mut self) -> Result<Response, Crashed> {
        self.run_until(|server| server.reply.is_some())?;
        Ok(self.reply.take().unwrap())
    }

    pub fn stop(&mut self) -> Result<(), Crashed> {
        self.control.handle(ToControl::StopAsked);
        self.run_until(|server| server.has_ended())
    }

    /// Returns a cleaner, as a function that runs one round. Whenever the cleaner waits or has
    /// copied a batch, it calls its argument, which lets the others run and returns true after a
    /// crash.
    pub fn cleaner(&self) -> impl FnOnce(&mut dyn FnMut(Duration) -> bool) + use<> {
        let mut cleaner =
            self.control.simulated_cleaner(self.to_control(), 8 << 20).with_drives(&self.drives);
        let mut io = self.world.engine();
        move |others| _ = cleaner.run_one(&mut io, others)
    }
}

impl Deref for Server {
    type Target = Threads;

    fn deref(&self) -> &Threads {
        self.threads.as_ref().expect("the threads are not lent")
    }
}

impl DerefMut for Server {
    fn deref_mut(&mut self) -> &mut Threads {
        self.threads.as_mut().expect("the threads are not lent")
    }
}
