//! A client of the topic "t", on a simulated server whose shards keep journals.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};

use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{Partition, PartitionState};
use ringlog_engine::shard::JournalConfig;
use ringlog_wire::protocol::api::{Message, Request};
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::protocol::produce::{ProduceResponse, request_head};
use ringlog_wire::protocol::topics::CreateRequest;
use ringlog_wire::types::{AckLevel, Handle};

pub use crate::support::simulated::tiny_journal;
use crate::support::simulated::{self, Connection, Crashed, Options, Patience, Response, Threads};

pub const JOURNAL_DIR: &str = "/data/ringlog-journal";

/// The answer to an append: its offset and the level that was met, or `None` for an error.
#[derive(Copy, Clone, Debug)]
pub struct Answer {
    pub partition: usize,
    pub id: u64,
    pub ack: Option<(i64, AckLevel)>,
}

/// The log start offset of a partition, and the ids of its records from there on.
#[derive(Debug, Default)]
pub struct Contents {
    pub start: i64,
    pub ids: Vec<u64>,
    /// The fetch after these records failed with EIO, which only a poisoned direct log may do.
    pub has_failed: bool,
}

/// The connection to a shard.
struct Link {
    connection: Connection,
    /// The partitions and ids of the appends without an answer.
    appends: VecDeque<(usize, u64)>,
}

pub struct Server {
    process: simulated::Server,
    links: Vec<Link>,
    /// The handle and the shard of each partition.
    pub partitions: Vec<(Handle, usize)>,
    pub answers: Vec<Answer>,
    /// A shard's last response other than to an append.
    response: Option<Response>,
}

impl Deref for Server {
    type Target = Threads;

    fn deref(&self) -> &Threads {
        &self.process
    }
}

impl DerefMut for Server {
    fn deref_mut(&mut self) -> &mut Threads {
        &mut self.process
    }
}

impl Server {
    pub fn start(world: &World, shards: u16, journal: JournalConfig) -> Result<Server, Crashed> {
        Server::with(world, &Options { shards, journal: Some(journal), ..Options::default() })
    }

    pub fn with(world: &World, options: &Options) -> Result<Server, Crashed> {
        let process = simulated::Server::start(world, options)?;
        let connections = process.listeners.iter().map(|at| Connection::open(world, at.native));
        let links = connections.map(|connection| Link { connection, appends: VecDeque::new() });
        let (links, partitions, answers) = (links.collect(), Vec::new(), Vec::new());
        let mut server = Server { process, links, partitions, answers, response: None };
        server.find_partitions();
        Ok(server)
    }

    /// Runs the server in some way, and takes the responses that have arrived even if it crashes.
    fn run<T>(&mut self, work: impl FnOnce(&mut simulated::Server) -> T) -> T {
        let done = work(&mut self.process);
        for Link { connection, appends } in &mut self.links {
            while let Some(response) = connection.next_response() {
                let Some((partition, id)) = appends.pop_front() else {
                    self.response = Some(response);
                    continue;
                };
                let response = response.ok().map(|body| ProduceResponse::parse(&body).unwrap());
                let ack = response.map(|response| (response.base.get(), response.level_met));
                self.answers.push(Answer { partition, id, ack });
            }
        }
        done
    }

    pub fn stop(&mut self) -> Result<(), Crashed> {
        self.run(simulated::Server::stop)
    }

    pub fn step(&mut self) -> Result<(), Crashed> {
        self.run(simulated::Server::step)
    }

    pub fn run_until(&mut self, is_done: impl Fn(&Server) -> bool) -> Result<(), Crashed> {
        let mut patience = Patience::default();
        while !is_done(self) {
            patience.wait(&self.world);
            self.step()?;
        }
        Ok(())
    }

    pub fn call_control<'a, R: Request<'a>>(
        &mut self,
        request: &R,
    ) -> Result<Option<Vec<u8>>, Crashed> {
        self.run(|process| process.call_control(request)).map(Response::ok)
    }

    /// Sends a request to the shard of a partition. Returns `None` for an error.
    pub fn try_shard<'a, R: Request<'a>>(
        &mut self,
        partition: usize,
        request: &R,
    ) -> Result<Option<Vec<u8>>, Crashed> {
        self.links[self.partitions[partition].1].connection.send_request(request);
        self.run_until(|server| server.response.is_some())?;
        Ok(self.response.take().and_then(Response::ok))
    }

    /// Like [`Server::try_shard`], for a request that must succeed.
    pub fn call_shard<'a, R: Request<'a>>(
        &mut self,
        partition: usize,
        request: &R,
    ) -> Result<Vec<u8>, Crashed> {
        Ok(self.try_shard(partition, request)?.expect("the request succeeds"))
    }

    pub fn on_log<R>(&mut self, partition: usize, work: impl FnOnce(&mut Partition) -> R) -> R {
        self.process.on_log("t", partition, work).expect("the partition is open")
    }

    fn find_partitions(&mut self) {
        let all = self.catalogue.topic("t").into_iter().flat_map(|topic| &topic.partitions);
        self.partitions = all.map(|one| (one.handle, usize::from(one.shard.0))).collect();
    }

    pub fn create(&mut self, partitions: u32, segment_bytes: &str) -> Result<(), Crashed> {
        let configs = vec![("segment.bytes", segment_bytes), ("retention.ms", "-1")];
        self.call_control(&CreateRequest { name: "t", partitions, configs })?;
        self.find_partitions();
        Ok(())
    }

    /// Sends one record of `len` bytes whose key is `id`, and does not wait for the answer.
    pub fn append(&mut self, partition: usize, id: u64, len: usize, level: AckLevel) {
        let mut builder = BatchBuilder::new();
        builder.append(
            Some(&id.to_be_bytes()),
            Some(&vec![id as u8; len]),
            &[],
            self.world.wall_ms(),
        );
        let batch = builder.finish(Codec::None, None).unwrap();
        let (handle, shard) = self.partitions[partition];
        let Link { connection, appends } = &mut self.links[shard];
        connection.send(&[&request_head(handle, level, 0, batch.len()), batch].concat());
        appends.push_back((partition, id));
    }

    /// Waits for the answers to all appends.
    pub fn drain(&mut self) -> Result<(), Crashed> {
        self.run_until(|server| server.links.iter().all(|link| link.appends.is_empty()))
    }

    /// Reads a partition up to its high watermark. Returns `None` if it is offline.
    pub fn read(&mut self, partition: usize, max_bytes: u32) -> Result<Option<Contents>, Crashed> {
        self.drain()?;
        let (handle, mut contents) = (self.partitions[partition].0, Contents::default());
        let mut unpacker = Unpacker::new(1 << 20);
        loop {
            let offset = contents.start + contents.ids.len() as i64;
            let parts = [FetchPart { handle, offset, last_epoch: -1, max_bytes }];
            let (isolation, parts) = (Isolation::ReadUncommitted, Parts::List(&parts));
            let request = FetchRequest {
                max_bytes,
                min_bytes: 0,
                max_wait_ms: 0,
                isolation,
                may_defer: false,
                parts,
            };
            let body = self.call_shard(partition, &request)?;
            let part = FetchResponse::parse(&body).unwrap().parts[0];
            if offset < part.head.start {
                contents = Contents { start: part.head.start, ..Contents::default() };
                continue;
            }
            if part.head.error != 0 {
                let why = String::from_utf8_lossy(part.bytes);
                if why.contains("Input/output error") {
                    let may_fail = self.on_log(partition, |log| {
                        log.config().direct
                            && matches!(log.state(), PartitionState::Poisoned { .. })
                    });
                    assert!(may_fail, "{why}");
                    return Ok(Some(Contents { has_failed: true, ..contents }));
                }
                assert!(why.contains("offline"), "{why}");
                return Ok(None);
            }
            for batch in scan(part.bytes) {
                assert!(batch.crc_ok());
                assert_eq!(batch.header.base_offset, contents.start + contents.ids.len() as i64);
                let mut records = unpacker.open(&batch).unwrap();
                let key = records.next().unwrap().unwrap().record.key.unwrap();
                contents.ids.push(u64::from_be_bytes(key.try_into().unwrap()));
            }
            if contents.start + contents.ids.len() as i64 >= part.head.high_watermark {
                return Ok(Some(contents));
            }
            assert!(!part.bytes.is_empty(), "a consumer is stuck at offset {offset}");
        }
    }
}
