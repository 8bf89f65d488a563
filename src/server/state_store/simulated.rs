//! One real shard on the simulated machine, for tests of a state store and its users. The shard
//! runs on the test's thread whenever a request waits for its reply, so runs are repeatable.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError, sync_channel};

use super::StoreTransport;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::sim::World;
use crate::log::{LogConfig, Partition, Visibility};
use crate::messages::internal::{InternalCall, InternalError, InternalRequest, InternalResult};
use crate::messages::{
    InternalTopic, PartitionSpec, ShardBox, ToDispatcher, ToShard, TopicSettings,
};
use crate::metadata::catalogue;
use crate::metadata::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use crate::shard::simulated::{ShardBuilder, SimulatedShard};
use crate::types::{Micros, ShardId};

/// Topics by name and number of partitions.
type Topics<'a> = &'a [(&'a str, u32)];

pub(crate) struct SimulatedServer {
    pub catalogue: Arc<Catalogue>,
    world: World,
    shard: RefCell<SimulatedShard>,
    mailbox: ShardBox,
    from_shard: Receiver<ToDispatcher>,
}

fn dir(topic: &str, index: u32) -> PathBuf {
    Path::new("/").join(format!("{topic}-{index}"))
}

fn create_partitions(world: &World, topics: Topics<'_>) {
    let mut io = world.engine();
    let mut blocking = BlockingFs::new(&mut io, Pool::new(16 << 20));
    for (id, (name, partitions)) in (1..).zip(topics) {
        for index in 0..*partitions {
            let id = uuid::Uuid::from_bytes([id; 16]);
            crate::log::create(&mut blocking, &dir(name, index), id, 0).unwrap();
        }
    }
}

impl SimulatedServer {
    pub fn create(world: &World, topics: Topics<'_>, log: &LogConfig) -> Rc<SimulatedServer> {
        create_partitions(world, topics);
        SimulatedServer::start(world, topics, log)
    }

    /// Starts as after a crash.
    pub fn start(world: &World, topics: Topics<'_>, log: &LogConfig) -> Rc<SimulatedServer> {
        let (to_control, from_shard) = sync_channel(1024);
        let builder = ShardBuilder::new(world, ShardBuilder::config(), to_control);
        let (mailbox, shard) = (builder.mailbox.clone(), RefCell::new(builder.build()));
        let settings = TopicSettings { log: log.clone(), ..TopicSettings::default() };
        let mut handles = (0..).map(|at| catalogue::handle(at, 1));
        let entries = (1..).zip(topics).map(|(id, (name, partitions))| {
            let partitions = (0..*partitions).zip(&mut handles).map(|(index, handle)| {
                let gauges = Arc::default();
                mailbox.send(ToShard::Open(
                    Box::new(PartitionSpec {
                        handle,
                        dir: dir(name, index),
                        topic: (*name).into(),
                        index,
                        settings: settings.clone(),
                        clean: false,
                        unflushed_max: None,
                        shown: Visibility::Written,
                        recovery_point: None,
                        log_start: None,
                        last_leader: None,
                        first_new_producer: 0,
                        gauges: Arc::clone(&gauges),
                    }),
                    None,
                ));
                PartitionEntry { index, handle, shard: ShardId(0), gauges }
            });
            let (name, partitions) = ((*name).into(), partitions.collect());
            Arc::new(TopicEntry { name, id: [id; 16], partitions, ..Default::default() })
        });
        let catalogue = Arc::new(Catalogue::new(entries.collect()));
        mailbox.send(ToShard::Catalogue(Arc::clone(&catalogue)));
        mailbox.send(ToShard::Serve);
        let world = world.clone();
        let server = SimulatedServer { catalogue, world, shard, mailbox, from_shard };
        server.exchange(vec![(ShardId(0), InternalRequest::EpochEnds(Vec::new()))]);
        Rc::new(server)
    }

    fn partition(&self, topic: &str, index: usize) -> &PartitionEntry {
        &self.catalogue.topic(topic).unwrap().partitions[index]
    }

    pub fn append(&self, topic: &str, index: usize, batch: &[u8]) {
        let (handle, batch) = (self.partition(topic, index).handle, batch.to_vec());
        let request = InternalRequest::Append { handle, batch };
        self.exchange(vec![(ShardId(0), request)]).remove(0).unwrap();
    }

    pub fn on_log<R>(
        &self,
        topic: &str,
        index: usize,
        work: impl FnOnce(&mut Partition) -> R,
    ) -> R {
        self.shard.borrow_mut().simulate_on_log(self.partition(topic, index).handle, work).unwrap()
    }

    pub fn take_offline(&self, topic: &str, index: usize) {
        let handle = self.partition(topic, index).handle;
        self.mailbox.send(ToShard::Offline { handle, why: "its disk has failed".into() });
        (0..100).for_each(|_| self.tick());
    }

    pub fn stop(&self) {
        self.mailbox.send(ToShard::Stop);
    }

    pub fn mailbox(&self) -> ShardBox {
        self.mailbox.clone()
    }

    pub fn tick(&self) {
        let ticked = self.shard.borrow_mut().run_iteration();
        assert!(ticked.is_ok() || self.world.stopped(), "{ticked:?}");
        self.from_shard.try_iter().for_each(drop);
        self.world.advance(Micros(50));
    }

    fn wait(&self, reply: &Receiver<InternalResult>) -> InternalResult {
        for _ in 0..1_000_000 {
            match reply.try_recv() {
                Ok(result) => return result,
                Err(TryRecvError::Empty) if !self.world.stopped() => self.tick(),
                Err(_) => return Err(InternalError::stopping()),
            }
        }
        panic!("no reply within 50 simulated seconds");
    }
}

impl StoreTransport for SimulatedServer {
    fn exchange(&self, requests: Vec<(ShardId, InternalRequest)>) -> Vec<InternalResult> {
        let replies = requests.into_iter().map(|(_, request)| {
            let (call, reply) = InternalCall::new(request);
            self.mailbox.send(ToShard::Internal(call));
            reply
        });
        replies.collect::<Vec<_>>().iter().map(|reply| self.wait(reply)).collect()
    }

    fn prepare(&self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError> {
        Ok(Arc::clone(self.catalogue.topic(topic.name).unwrap()))
    }
}
