//! A server process on the simulated machine: the control thread, two shards and the coordinator.
//! Whenever the coordinator waits, the other threads and the clients run.

use std::cell::{RefCell, RefMut};
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use ringlog::io::Io;
use ringlog::io::blocking::BlockingFs;
use ringlog::io::buffers::Pool;
use ringlog::io::op::Waker;
use ringlog::io::sim::{Prng, SimIo};
use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::{Control, Phase, SimulatedCoordinator};
use ringlog::server::dirs::DataDirs;
use ringlog::shard::kafka::cluster::Cluster;
use ringlog::shard::mailbox::{ControlBox, FromShard, ShardBox, ToShard};
use ringlog::shard::{JournalConfig, Shard, ShardConfig};
use ringlog::types::{Handle, Micros, ShardId};
use ringlog_kafka::messages::ListTransactionsRequest;

use super::SHARDS;
use super::client::{Client, Network, Role, Tasks};
use crate::settings::process::{Crashed, DATA_DIR, shard_config};
use crate::support::model_store::STORE_URL;

/// Simulated time of one step.
const STEP: Micros = Micros(200);

#[derive(Copy, Clone, Debug)]
pub struct Options {
    pub journal: Option<JournalConfig>,
    pub has_store: bool,
    /// The probability that a shard is descheduled for a few flushes' time, in each step.
    pub stalls_per_mille: u32,
}

pub struct ShardThread {
    /// `None` once it has ended, so that nobody waits for its answers.
    pub shard: Option<Shard<SimIo>>,
    /// The handle of its partition of the topic "t".
    pub handle: Option<Handle>,
    waker: Waker,
    sent: Receiver<ToShard>,
    mailbox: ShardBox,
    stalled_steps: u64,
}

/// All threads but the coordinator's.
pub struct Threads {
    pub control: Control<SimIo>,
    pub to_control: SyncSender<FromShard>,
    pub shards: Vec<ShardThread>,
    for_control: Receiver<FromShard>,
    network: Rc<Network>,
    tasks: Tasks,
    prng: Prng,
    stalls_per_mille: u32,
    /// Steps since the coordinator's last round began.
    round_steps: u32,
}

impl ShardThread {
    fn start(
        network: &Network,
        id: usize,
        journal: Option<JournalConfig>,
        control: ControlBox,
    ) -> (ShardThread, ShardBox, SocketAddr) {
        let mut io = network.world.engine();
        let [(native, _), (kafka, address)] =
            [(); 2].map(|()| io.listen("127.0.0.1:0".parse().unwrap()).unwrap());
        let waker = io.waker();
        let (intercepted, sent) = ShardBox::new(waker.clone());
        let (mailbox, inbox) = ShardBox::new(waker.clone());
        let config = ShardConfig { id: ShardId(id as u16), connections_max: 32, ..shard_config() };
        let mut shard = Shard::new(io, Pool::new(64 << 20), config, native, inbox, control);
        let (id, host, ports) = ("test".into(), "localhost".into(), vec![9092; SHARDS]);
        let cluster = Cluster { id, first_node: 1, host, ports, creates_topics: false };
        shard.listen_for_kafka(kafka, cluster);
        journal.into_iter().for_each(|journal| shard.use_journal(journal));
        let shard = Some(shard);
        let thread = ShardThread { shard, handle: None, waker, sent, mailbox, stalled_steps: 0 };
        (thread, intercepted, address)
    }

    /// Returns false if the engine has failed.
    fn tick(&mut self) -> bool {
        for message in self.sent.try_iter() {
            if let ToShard::Open(spec) = &message
                && &*spec.topic == "t"
            {
                self.handle = Some(spec.handle);
            }
            self.mailbox.send(message);
        }
        self.waker.wake();
        self.shard.take_if(|shard| shard.is_ended());
        self.shard.as_mut().is_none_or(|shard| shard.tick().is_ok())
    }
}

impl Threads {
    /// Lets each thread and client run once. Returns false if the process has ended.
    fn step(&mut self) -> bool {
        self.round_steps += 1;
        assert!(self.round_steps < 50_000, "the coordinator waits for ever");
        let world = &self.network.world;
        for thread in &mut self.shards {
            if self.prng.per_mille(self.stalls_per_mille) {
                thread.stalled_steps = self.prng.below(20);
            }
            if thread.stalled_steps > 0 {
                thread.stalled_steps -= 1;
            } else if !world.stopped() {
                assert!(thread.tick() || world.stopped());
            }
        }
        if let Some(first) = self.for_control.try_recv().ok().filter(|_| !world.stopped()) {
            self.control.handle_all(first, self.for_control.try_iter());
        }
        if matches!(self.control.phase(), Phase::Stopping { .. } | Phase::Ended) {
            self.network.listeners.set(None);
        }
        world.advance(STEP);
        self.tasks.poll();
        !world.stopped() && self.control.phase() != Phase::Ended
    }
}

pub struct Server {
    network: Rc<Network>,
    threads: Rc<RefCell<Threads>>,
    coordinator: SimulatedCoordinator,
}

impl Server {
    /// Clients may connect at once, while the shards still recover their logs.
    pub fn start(
        network: &Rc<Network>,
        tasks: &Tasks,
        options: Options,
    ) -> Result<Server, Crashed> {
        let world = &network.world;
        let crashed = |error| {
            assert!(world.stopped(), "{error}");
            Crashed
        };
        let mut io = world.engine();
        let mut b = BlockingFs::new(&mut io, Pool::new(16 << 20));
        let (dirs, topics) =
            DataDirs::open(&mut b, &[DATA_DIR.into()], &mut |_| Ok(None)).map_err(crashed)?;
        let (to_control, for_control) = sync_channel(1024);
        let (shards, mailboxes, listeners): (_, _, Vec<_>) = (0..SHARDS)
            .map(|id| {
                let control = ControlBox::new(to_control.clone());
                ShardThread::start(network, id, options.journal, control)
            })
            .collect();
        // No thread is started, so nothing contacts a store.
        let flags = Flags {
            data_dir: Some(vec![DATA_DIR.into()]),
            remote: options.has_store.then(|| STORE_URL.into()),
            remote_endpoint: options.has_store.then(|| "http://127.0.0.1:1".into()),
            ..Flags::default()
        };
        let config = ServerConfig::resolve(flags, &[0]).unwrap();
        let threads = Rc::new(RefCell::new(Threads {
            control: Control::new(io, config, dirs, topics, mailboxes).map_err(crashed)?,
            to_control: to_control.clone(),
            shards,
            for_control,
            network: Rc::clone(network),
            tasks: tasks.clone(),
            prng: Prng::new(world.now().0),
            stalls_per_mille: options.stalls_per_mille,
            round_steps: 0,
        }));
        let others = Rc::clone(&threads);
        let run_others = Box::new(move || others.borrow_mut().step());
        let coordinator =
            threads.borrow_mut().control.simulated_coordinator(to_control, world, run_others);
        threads.borrow_mut().control.open_all();
        network.listeners.set(listeners.try_into().ok());
        Ok(Server { network: Rc::clone(network), threads, coordinator })
    }

    pub fn threads(&self) -> RefMut<'_, Threads> {
        self.threads.borrow_mut()
    }

    pub fn step(&mut self) -> Result<(), Crashed> {
        self.threads().round_steps = 0;
        if self.threads().step() {
            self.coordinator.step();
        }
        if self.network.world.stopped() { Err(Crashed) } else { Ok(()) }
    }

    /// Fails the test after 20 simulated seconds, which is less than the longer of the
    /// transaction timeouts.
    pub fn run_until(&mut self, is_done: impl Fn(&Server) -> bool) -> Result<(), Crashed> {
        for steps in 0..6000 {
            if is_done(self) {
                return Ok(());
            }
            // Some errors are retried only after a second.
            self.network.world.advance(Micros(if steps < 4000 { 0 } else { 10_000 }));
            self.step()?;
        }
        panic!("the server or a transaction hangs: {:?}", self.network.history.borrow());
    }

    /// Lets this much time pass after the coordinator has loaded its transactions.
    pub fn outwait(&mut self, time: Micros) -> Result<(), Crashed> {
        let (tasks, mut client) = (self.threads().tasks.clone(), Client::new(&self.network));
        tasks.spawn(Role::Admin, async move {
            let request = ListTransactionsRequest::default();
            client.call(0, 0, request, |response| response.error_code).await.unwrap();
        });
        self.finish(Role::Admin)?;
        self.network.world.advance(time);
        Ok(())
    }

    /// Runs until these clients have ended.
    pub fn finish(&mut self, role: Role) -> Result<(), Crashed> {
        self.run_until(|server| server.threads().tasks.count(role) == 0)
    }

    pub fn stop(&mut self) -> Result<(), Crashed> {
        self.threads().control.handle(FromShard::StopAsked);
        self.run_until(|server| server.threads().control.phase() == Phase::Ended)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.network.listeners.set(None);
    }
}
