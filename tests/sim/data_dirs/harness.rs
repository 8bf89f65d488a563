//! A server without sockets: the real control thread on the simulated machine, and a simple shard
//! that only opens, closes and counts partitions.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use ringlog::errors::ErrorCode;
use ringlog::io::Io;
use ringlog::io::blocking::BlockingFs;
use ringlog::io::buffers::Pool;
use ringlog::io::host::kernel::Version;
use ringlog::io::probe::DirFacts;
use ringlog::io::sim::{SimIo, World};
use ringlog::log::{OpenParams, Partition, open_with_visibility};
use ringlog::protocol::Request;
use ringlog::protocol::topics::{AlterRequest, CreateRequest, DeleteRequest};
use ringlog::server::config::Storage;
use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::{Control, ControlError, Phase};
use ringlog::server::dirs::DataDirs;
use ringlog::server::measured::Figures;
use ringlog::shard::catalogue::{Catalogue, STATE_NOT_OPEN, TopicEntry};
use ringlog::shard::kafka::cluster::Cluster;
use ringlog::shard::kafka::{Call, Caller};
use ringlog::shard::mailbox::{
    Closed, FromShard, PartitionSpec, Recovered, ShardBox, ToShard, Waiter,
};
use ringlog::types::{Handle, Micros, ShardId};
use ringlog_kafka::messages::{CreatePartitionsRequest, CreatePartitionsTopic};
use ringlog_kafka::{ApiKey, Code, RequestHead, Response};

/// The answer to a request: the response's body, or an error with its text.
pub type Answer = Result<Vec<u8>, (ErrorCode, String)>;

pub struct Server {
    pub world: World,
    pub control: Control<SimIo>,
    inbox: Receiver<ToShard>,
    io: SimIo,
    pool: Pool,
    pub specs: BTreeMap<u32, PartitionSpec>,
    pub logs: BTreeMap<u32, Partition>,
    /// The reasons why partitions are offline, by handle.
    pub offline: BTreeMap<u32, String>,
    pub catalogue: Arc<Catalogue>,
    answers: Vec<Answer>,
    stop_asked: bool,
}

pub fn paths(dirs: &[&str]) -> Vec<PathBuf> {
    dirs.iter().map(PathBuf::from).collect()
}

/// Works on the directories as another process would.
pub fn with<T>(world: &World, work: impl FnOnce(&mut BlockingFs<'_, SimIo>) -> T) -> T {
    let mut io = world.engine();
    work(&mut BlockingFs::new(&mut io, Pool::new(16 << 20)))
}

/// Settings as on an ext4 with a journal, where one syncfs(2) may flush many files.
fn storage(config: &ServerConfig) -> Storage {
    let mut facts = DirFacts::probe(&std::env::temp_dir()).expect("there is a temporary folder");
    (facts.fs, facts.durable.holds) = ("ext4".to_string(), true);
    facts.has_journal = Some(true);
    let storage = Storage::choose(config, &[facts], Version::new(6, 18), &Figures::default());
    assert!(storage.flushes_together());
    storage
}

impl Server {
    /// Starts a server, up to the point where clients may connect.
    pub fn start(world: &World, dirs: &[&str]) -> Result<Server, ControlError> {
        let mut io = world.engine();
        let mut b = BlockingFs::new(&mut io, Pool::new(16 << 20));
        let (homes, topics) = DataDirs::open(&mut b, &paths(dirs), &mut |_| Ok(None))?;
        let flags = Flags { data_dir: Some(paths(dirs)), ..Flags::default() };
        let mut config = ServerConfig::resolve(flags, &[0]).expect("settings within bounds");
        config.storage = storage(&config);
        let shard = world.engine();
        let (mailbox, inbox) = ShardBox::new(shard.waker());
        let control = Control::new(io, config, homes, topics, vec![mailbox])?;
        let mut server = Server {
            world: world.clone(),
            control,
            inbox,
            io: shard,
            pool: Pool::new(64 << 20),
            specs: BTreeMap::new(),
            logs: BTreeMap::new(),
            offline: BTreeMap::new(),
            catalogue: Arc::default(),
            answers: Vec::new(),
            stop_asked: false,
        };
        server.control.open_all();
        server.pump();
        Ok(server)
    }

    /// Delivers messages to the shard until none is left.
    pub fn pump(&mut self) {
        while let Ok(message) = self.inbox.try_recv() {
            self.take(message);
        }
    }

    fn take(&mut self, message: ToShard) {
        let shard = ShardId(0);
        match message {
            ToShard::Open(spec) => {
                let handle = spec.handle;
                let result = self.open(*spec).map(|()| -1);
                self.control.handle(FromShard::Opened { shard, handle, result });
            }
            ToShard::Offline { handle, why } => {
                self.logs.remove(&handle.0);
                self.offline.insert(handle.0, why.to_string());
            }
            ToShard::OpenedAll => {
                let recovered = Recovered::default();
                self.control.handle(FromShard::OpenedAll { shard, recovered });
            }
            ToShard::Drop(handle) => {
                self.logs.remove(&handle.0);
                self.specs.remove(&handle.0);
                self.offline.remove(&handle.0);
                self.control.handle(FromShard::Dropped { shard, handle });
            }
            ToShard::Catalogue(catalogue) => self.catalogue = catalogue,
            ToShard::Reply { error: ErrorCode::None, body, .. } => self.answers.push(Ok(body)),
            ToShard::Reply { error, body, .. } => {
                self.answers.push(Err((error, String::from_utf8_lossy(&body).into_owned())));
            }
            ToShard::Stop => self.stop_asked = true,
            _ => {}
        }
    }

    fn open(&mut self, spec: PartitionSpec) -> Result<(), String> {
        let params = OpenParams {
            config: spec.settings.log.clone(),
            clean: spec.clean,
            recovery_point: spec.recovery_point,
            log_start: spec.log_start,
            unflushed_max: None,
        };
        let mut b = BlockingFs::new(&mut self.io, self.pool.clone());
        let opened = open_with_visibility(&mut b, &spec.dir, &params, spec.shown, &self.pool);
        let handle = spec.handle;
        self.specs.insert(handle.0, spec);
        match opened {
            Ok((log, _)) => {
                self.logs.insert(handle.0, log);
                Ok(())
            }
            Err(error) => {
                self.offline.insert(handle.0, error.to_string());
                Err(error.to_string())
            }
        }
    }

    pub fn request<'a, R: Request<'a>>(&mut self, request: &R) -> Option<Answer> {
        let mut body = Vec::new();
        request.encode(&mut body).expect("a request that fits");
        self.control.handle(FromShard::Request {
            shard: ShardId(0),
            waiter: Waiter(1),
            api: R::API.to_wire(),
            body,
        });
        self.pump();
        self.answers.pop()
    }

    pub fn create(&mut self, name: &str, partitions: u32, configs: &[(&str, &str)]) -> Answer {
        let request = CreateRequest { name, partitions, configs: configs.to_vec() };
        self.request(&request).expect("an answer")
    }

    pub fn alter(&mut self, name: &str, key: &str, value: &str) -> Answer {
        let request = AlterRequest { name, changes: vec![(key, Some(value))] };
        self.request(&request).expect("an answer")
    }

    /// Asks for more partitions, as only Kafka's clients can. True if that was acked.
    pub fn grow(&mut self, name: &str, count: i32) -> bool {
        let head = RequestHead { api: ApiKey::CreatePartitions, version: 3, correlation: 0 };
        let topics = vec![CreatePartitionsTopic { name: name.into(), count, assignments: None }];
        let (id, host, ports) = Default::default();
        let cluster = Cluster { id, first_node: 1, host, ports, creates_topics: false };
        self.control.handle(FromShard::Kafka(Box::new(Call {
            caller: Caller { shard: ShardId(0), waiter: Waiter(1), head },
            request: CreatePartitionsRequest { topics, ..Default::default() }.into(),
            client_id: String::new(),
            peer: String::new(),
            cluster: Some(Arc::new(cluster)),
            counted: None,
        })));
        self.pump();
        let response = self.answers.pop().map(|frame| head.read_response(&frame.unwrap()).unwrap());
        let Some(Response::CreatePartitions(all)) = response else { return false };
        all.results[0].error_code == Code::NONE
    }

    pub fn delete(&mut self, name: &str) -> Answer {
        self.request(&DeleteRequest { name }).expect("an answer")
    }

    pub fn topic(&self, name: &str) -> Option<Arc<TopicEntry>> {
        self.catalogue.topic(name).cloned()
    }

    pub fn handle(&self, topic: &str, index: u32) -> Handle {
        self.topic(topic).expect("it exists").partitions[index as usize].handle
    }

    /// The data directory that a partition was opened in.
    pub fn dir_of(&self, topic: &str, index: u32) -> String {
        let spec = &self.specs[&self.handle(topic, index).0];
        spec.dir.parent().expect("it is in one").display().to_string()
    }

    pub fn why_offline(&self, topic: &str, index: u32) -> Option<&str> {
        self.offline.get(&self.handle(topic, index).0).map(String::as_str)
    }

    /// Sets the high watermark that every open partition shows.
    pub fn mark(&self, high_watermark: i64) {
        for topic in self.catalogue.topics() {
            for partition in topic.partitions.iter() {
                let marks = &partition.marks;
                if marks.now().state != STATE_NOT_OPEN {
                    let now = marks.now();
                    marks.publish(ringlog::shard::catalogue::MarksNow { high_watermark, ..now });
                }
            }
        }
    }

    /// Runs the background deletion until nothing is left to remove.
    pub fn remove_all(&mut self) {
        self.world.advance(Micros(120_000_000));
        while self.control.removal_due().is_some_and(|due| due.is_zero()) && !self.world.stopped() {
            self.control.remove_some();
        }
    }

    /// Stops the server. Partitions whose path begins with one of `unclean` do not close cleanly.
    pub fn stop(mut self, unclean: &[&str]) {
        self.control.handle(FromShard::StopAsked);
        self.pump();
        assert!(self.stop_asked);
        let closed = self.logs.keys().map(|handle| Closed {
            handle: Handle(*handle),
            clean: !unclean.iter().any(|dir| self.specs[handle].dir.starts_with(dir)),
        });
        let closed = closed.collect();
        self.control.handle(FromShard::Stopped { shard: ShardId(0), closed });
        assert_eq!(self.control.phase(), Phase::Ended);
    }
}
