//! Fills two data directories and a bucket by using all features, and runs servers on their copies.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use ringlog::internals::simulation::{SimulatedBucket, SimulatedOperator};
use ringlog_engine::format::damage::Provisional;
use ringlog_engine::io::sim::World;
use ringlog_kafka::messages::*;
use ringlog_wire::types::Micros;

use super::contents::Contents;
use crate::support::simulated::{Options, Server, files, tiny_journal};
use crate::transactions::client::{Client, Network, Role, Tasks, alteration};
use crate::transactions::history::History;
use crate::transactions::producer::{LONG_TIMEOUT, NewBatch, Producer, Protocol};

pub const DIRS: [&str; 2] = ["/d0", "/d1"];

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    Stop,
    Kill,
}

pub struct Site {
    pub world: World,
    pub dirs: Vec<PathBuf>,
    pub bucket: Option<SimulatedBucket>,
    pub network: Rc<Network>,
    tasks: Tasks,
}

impl Site {
    fn on(world: World, dirs: Vec<PathBuf>, bucket: Option<SimulatedBucket>) -> Site {
        let network = Network::of(world.clone(), History::with_removals());
        Site { world, dirs, bucket, network, tasks: Tasks::default() }
    }

    /// The topic "t" is compacted. With a bucket, "kept" is copied, and its older segments are
    /// evicted. Segments have three pages. Also returns what the server has last served.
    pub fn filled(has_bucket: bool, ending: Ending) -> (Site, Contents) {
        let bucket = has_bucket.then(SimulatedBucket::default);
        let site = Site::on(World::new(1), DIRS.map(PathBuf::from).into(), bucket);
        let mut server = site.start().unwrap();
        site.run(&mut server, create_topics(Rc::clone(&site.network), has_bucket));
        site.run(&mut server, write(Rc::clone(&site.network), 0, 20));
        site.clean(&mut server);
        site.run(&mut server, write(Rc::clone(&site.network), 0, 26));
        site.run(&mut server, delete_and_alter(Rc::clone(&site.network)));
        site.wait(&mut server, Micros::from_ms(600));
        site.run(&mut server, write(Rc::clone(&site.network), 0, 3));
        site.wait(&mut server, Micros::from_ms(10));
        let mut contents = Contents::read(&site, &mut server);
        if ending == Ending::Stop {
            server.stop().unwrap();
        }
        site.world.kill();
        // Only a start publishes a setting that no shard needs.
        contents.topics = site.copy(0).healthy_contents().topics;
        assert!(contents.topics["kept"].contains("retention.ms"));
        (site, contents)
    }

    pub fn copy(&self, seed: u64) -> Site {
        let bucket = self.bucket.as_ref().map(SimulatedBucket::copy);
        Site::on(self.world.copy(seed), self.dirs.clone(), bucket)
    }

    fn options(&self) -> Options {
        Options {
            dirs: self.dirs.clone(),
            bucket: self.bucket.clone(),
            journal: Some(tiny_journal(usize::MAX)),
            checkpoint_interval: Some(Micros::from_ms(500)),
            ..self.tasks.options(&self.network)
        }
    }

    pub fn operator(&self, accepts_loss: bool) -> SimulatedOperator {
        SimulatedOperator { accepts_loss, ..self.options().operator(&self.world) }
    }

    pub fn start(&self) -> Result<Server, String> {
        self.world.kill();
        self.tasks.poll_without_server(&self.network);
        let mut server = Server::spawn(&self.world, &self.options())?;
        server.recover().unwrap();
        Ok(server)
    }

    pub fn stop(&self, mut server: Server) {
        server.stop().unwrap();
        self.world.power_cut();
    }

    pub fn run(&self, server: &mut Server, task: impl Future<Output = ()> + 'static) {
        self.tasks.spawn(Role::Admin, task);
        self.tasks.finish(server, Role::Admin).unwrap();
    }

    pub fn wait(&self, server: &mut Server, time: Micros) {
        let network = Rc::clone(&self.network);
        self.run(server, async move { network.sleep(time).await });
    }

    /// Runs one round of the cleaner.
    pub fn clean(&self, server: &mut Server) {
        server.cleaner()(&mut |pause| {
            self.world.advance(Micros(pause.as_micros() as u64));
            server.step().is_err()
        });
    }

    /// Starts a server that must have no complaint, and returns what it serves.
    pub fn healthy_contents(&self) -> Contents {
        let mut server = self.start().unwrap();
        assert_eq!(server.offline, BTreeMap::new());
        let contents = Contents::read(self, &mut server);
        assert_eq!(contents.failures(), []);
        assert!(!contents.logs.keys().any(|name| self.is_undecided(name)));
        self.run(&mut server, write(Rc::clone(&self.network), 2, 1));
        self.stop(server);
        contents
    }

    pub fn files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        files(&self.world, Path::new("/"))
    }

    /// Returns true if a start has found that damage may hide a marker in this partition.
    pub fn is_undecided(&self, partition: &str) -> bool {
        let names = self.dirs.iter().flat_map(|dir| self.world.list(dir.join(partition)));
        names.filter_map(|name| Provisional::parse(&name)).any(|it| it.undecided < it.until)
    }

    /// The paths and contents of a partition's segments.
    pub fn segments(&self, partition: &str) -> Vec<(PathBuf, Vec<u8>)> {
        let all = files(&self.world, &self.dir_of(partition).join(partition)).into_iter();
        all.filter(|(path, _)| path.extension().is_some_and(|it| it == "log")).collect()
    }

    /// The data directory that has this partition.
    pub fn dir_of(&self, partition: &str) -> PathBuf {
        let has_it = |dir: &&PathBuf| self.world.list(dir).iter().any(|name| name == partition);
        self.dirs.iter().find(has_it).unwrap().clone()
    }
}

async fn create_topics(network: Rc<Network>, has_bucket: bool) {
    let mut admin = Client::new(&network);
    let common = [("segment.bytes", "10000"), ("index.interval.bytes", "1000")];
    let compact = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0")];
    let tiered = [("remote.storage.enable", "true"), ("local.retention.bytes", "20000")];
    let uncopied = [("remote.storage.enable", "false")];
    admin.create_topic("t", 2, &[&common[..], &compact, &uncopied].concat()).await;
    let kept = if has_bucket { [common, tiered].concat() } else { common.into() };
    admin.create_topic("kept", 1, &kept).await;
}

/// Two producers interleave this many transactions each, and abort every third.
pub async fn write(network: Rc<Network>, first_id: usize, transactions: u8) {
    let mut first = Producer::start(&network, first_id, Protocol::V1, LONG_TIMEOUT).await;
    let mut second = Producer::start(&network, first_id + 1, Protocol::V2, LONG_TIMEOUT).await;
    for number in 0..transactions {
        let batch = |partition| NewBatch { partition, keys: vec![number % 7], padding: 300 };
        for producer in [&mut first, &mut second] {
            producer.begin();
            producer.write(&[batch(0), batch(1), batch(2)]).await.unwrap();
        }
        first.send_offsets().await.unwrap();
        for (producer, aborts_at) in [(&mut first, 1), (&mut second, 2)] {
            let is_aborted = number % 3 == aborts_at;
            if is_aborted { producer.abort().await } else { producer.commit().await }.unwrap();
        }
    }
}

async fn delete_and_alter(network: Rc<Network>) {
    let mut admin = Client::new(&network);
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 4 }];
    let topics = vec![DeleteRecordsTopic { name: "kept".into(), partitions }];
    let request = DeleteRecordsRequest { topics, timeout_ms: 1000 };
    let error_of = |response: &DeleteRecordsResponse| response.topics[0].partitions[0].error_code;
    admin.call_leader(("kept", 0), 2, request, error_of).await.unwrap();
    let request = alteration("kept", &[("retention.ms", Some("-1"))]);
    admin.call(0, 1, request, |response| response.responses[0].error_code).await.unwrap();
}
