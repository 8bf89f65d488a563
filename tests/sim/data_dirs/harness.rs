//! An administrator of a simulated server with one shard and several data directories.

use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::sync::Arc;

use ringlog::server::config::Flags;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{SimIo, World};
use ringlog_engine::messages::{Call, Caller, ToDispatcher, ToShard};
use ringlog_engine::metadata::catalogue::{STATE_NOT_OPEN, TopicEntry};
use ringlog_engine::metadata::cluster::Cluster;
use ringlog_engine::metadata::rights::Rights;
use ringlog_kafka::messages::{CreatePartitionsRequest, CreatePartitionsTopic};
use ringlog_kafka::{ApiRequest, Code, RequestHead};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::Request;
use ringlog_wire::protocol::topics::{AlterRequest, CreateRequest, DeleteRequest};
use ringlog_wire::types::{Handle, Micros, ShardId};

use crate::support::simulated::{self, Crashed, Options, Threads, on_ext4};

/// The answer to a request: the response's body, or an error with its text.
pub type Answer = Result<Vec<u8>, (ErrorCode, String)>;

pub struct Server(simulated::Server);

impl Deref for Server {
    type Target = Threads;

    fn deref(&self) -> &Threads {
        &self.0
    }
}

impl DerefMut for Server {
    fn deref_mut(&mut self) -> &mut Threads {
        &mut self.0
    }
}

pub fn paths(dirs: &[&str]) -> Vec<PathBuf> {
    dirs.iter().map(PathBuf::from).collect()
}

/// Works on the directories as another process would.
pub fn with<T>(world: &World, work: impl FnOnce(&mut BlockingFs<'_, SimIo>) -> T) -> T {
    let mut io = world.engine();
    work(&mut BlockingFs::new(&mut io, Pool::new(16 << 20)))
}

impl Server {
    /// Starts a server, up to the point where clients may connect.
    pub fn start(world: &World, dirs: &[&str]) -> Result<Server, String> {
        let mut server = Server::spawn(world, dirs)?;
        server.0.recover().map_err(|Crashed| "the machine has stopped")?;
        Ok(server)
    }

    /// Starts a server whose shard has yet to recover its logs.
    pub fn spawn(world: &World, dirs: &[&str]) -> Result<Server, String> {
        let storage = on_ext4(Flags::default());
        assert!(storage.shares_syncs());
        let options = Options { dirs: paths(dirs), storage, ..Options::default() };
        simulated::Server::spawn(world, &options).map(Server)
    }

    /// Runs the server until the control thread has nothing more to tell the shard.
    pub fn pump(&mut self) {
        while self.deliver() && self.0.step().is_ok() {}
    }

    /// Returns `None` if the machine stops first.
    fn answer(&mut self) -> Option<Answer> {
        let response = self.0.control_response().ok();
        // The control thread may have answered in the moment before a crash.
        self.deliver();
        let response = response.or_else(|| self.reply.take())?;
        Some(match ErrorCode::from_code(response.error).expect("a known error") {
            ErrorCode::None => Ok(response.body),
            error => Err((error, String::from_utf8_lossy(&response.body).into_owned())),
        })
    }

    pub fn request<'a, R: Request<'a>>(&mut self, request: &R) -> Option<Answer> {
        self.ask_control(request);
        self.answer()
    }

    fn call<'a, R: Request<'a>>(&mut self, request: &R) -> Answer {
        let stopped = || Err((ErrorCode::KafkaStorageError, "the machine has stopped".into()));
        self.request(request).unwrap_or_else(stopped)
    }

    pub fn create(&mut self, name: &str, partitions: u32, configs: &[(&str, &str)]) -> Answer {
        let request = CreateRequest { name, partitions, configs: configs.to_vec() };
        self.call(&request)
    }

    pub fn alter(&mut self, name: &str, key: &str, value: &str) -> Answer {
        let request = AlterRequest { name, changes: vec![(key, Some(value))] };
        self.call(&request)
    }

    /// Asks for more partitions, as only Kafka's clients can. True if that was acked.
    pub fn grow(&mut self, name: &str, count: i32) -> bool {
        let topics = vec![CreatePartitionsTopic { name: name.into(), count, assignments: None }];
        let response = self.ask_kafka(3, CreatePartitionsRequest { topics, ..Default::default() });
        response.is_some_and(|all| all.results[0].error_code == Code::NONE)
    }

    /// Returns `None` if the machine stops first.
    pub fn ask_kafka<R: ApiRequest>(&mut self, version: i16, request: R) -> Option<R::Response> {
        let head = RequestHead { api: R::API, version, correlation: 0 };
        let (id, host, ports) = Default::default();
        let cluster = Cluster { id, first_node: 1, host, ports, creates_topics: false };
        let caller = Caller { shard: ShardId(0), waiter: Threads::TEST, head };
        let call = Call { cluster: Some(Arc::new(cluster)), ..Call::new(caller, request.into()) };
        self.control.handle(ToDispatcher::Kafka { call: Box::new(call), rights: Rights::All });
        head.read_response(&self.answer()?.unwrap()).unwrap().try_into().ok()
    }

    pub fn delete(&mut self, name: &str) -> Answer {
        self.call(&DeleteRequest { name })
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

    /// The number of partitions that are open.
    pub fn open_logs(&mut self) -> usize {
        let handles: Vec<Handle> = self.specs.values().map(|spec| spec.handle).collect();
        let shard = self.shard(0).expect("it runs");
        handles.into_iter().filter_map(|handle| shard.simulate_on_log(handle, |_| ())).count()
    }

    /// Sets the high watermark that every open partition shows.
    pub fn mark(&self, high_watermark: i64) {
        for topic in self.catalogue.topics() {
            for partition in topic.partitions.iter() {
                let gauges = &partition.gauges;
                if gauges.now().state != STATE_NOT_OPEN {
                    let now = gauges.now();
                    gauges.publish(ringlog_engine::metadata::catalogue::GaugeValues {
                        high_watermark,
                        ..now
                    });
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
        for spec in self.specs.values() {
            if unclean.iter().any(|dir| spec.dir.starts_with(dir)) {
                let (handle, why) = (spec.handle, "its disk has failed".into());
                self.tell_shard(ShardId(0), ToShard::Offline { handle, why });
            }
        }
        // The caller learns of a crash from the machine.
        let _ = self.0.stop();
    }
}
