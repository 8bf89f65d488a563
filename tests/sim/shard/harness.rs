//! Whole shards on the simulated machine, which the tests of this folder talk to over the wire.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::drive_budget::{DriveBudget, QUANTUM_BYTES};
use ringlog_engine::io::send_path::SendPath;
use ringlog_engine::io::sim::{SimSocket, World};
use ringlog_engine::log::datadir::META;
use ringlog_engine::log::{LogConfig, Visibility};
use ringlog_engine::messages::downloads::DownloadLink;
use ringlog_engine::messages::login::ShardSecurity;
use ringlog_engine::messages::{PartitionSpec, ShardBox, ToDispatcher, ToShard, TopicSettings};
use ringlog_engine::metadata::catalogue;
use ringlog_engine::metadata::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use ringlog_engine::metrics::counters::Counters;
use ringlog_engine::metrics::histograms::Stages;
use ringlog_engine::shard::simulated::{ShardBuilder, SimulatedShard};
use ringlog_engine::shard::{
    ColdReads, DriveMeter, DriveSetup, FetchConfig, JournalConfig, ShardConfig,
};
use ringlog_wire::protocol::api::{Message, Request, ResponseHeader, encode_request};
use ringlog_wire::protocol::frame::{Frame, PREFIX};
use ringlog_wire::protocol::produce::{ProduceResponse, request_head};
use ringlog_wire::types::{AckLevel, Handle, Micros, Offset, ShardId};

pub const DATA_DIR: &str = "/data";
/// The id of the test topic.
pub const ID: uuid::Uuid = uuid::Uuid::from_bytes([7; 16]);

/// One shard on the simulated machine. The test plays the control thread.
pub struct SimShard {
    pub pool: Pool,
    pub budget: Arc<DriveBudget>,
    pub meter: Arc<DriveMeter>,
    pub world: World,
    pub shard: SimulatedShard,
    pub mail: ShardBox,
    pub from: Receiver<ToDispatcher>,
    pub address: SocketAddr,
    pub handles: Vec<Handle>,
    /// Messages that the shard has sent to the control thread.
    pub heard: Vec<ToDispatcher>,
}

/// Settings of a test's shard.
#[derive(Clone)]
pub struct Setup {
    pub partitions: u32,
    pub settings: TopicSettings,
    pub fetch_path: Option<SendPath>,
    pub cold_reads: ColdReads,
    pub journal: Option<JournalConfig>,
    pub frame_bytes_max: u32,
    pub memory_bytes: usize,
    pub in_flight_max: usize,
    pub producers_max: usize,
    /// Producers with a lower id are older than the start.
    pub first_new_producer: i64,
    pub index_bytes_max: usize,
    pub decoded_bytes_max: usize,
    pub files_max: usize,
    /// The test's connections go to the Kafka listener.
    pub kafka: bool,
    pub security: Option<ShardSecurity>,
    pub downloads: Option<DownloadLink>,
    /// A stop may replace flushes by a `syncfs`.
    pub shares_stop_flushes: bool,
    /// The directory that the drive is known to hold.
    pub probed_dir: &'static str,
}

impl Default for Setup {
    fn default() -> Self {
        Setup {
            partitions: 1,
            settings: TopicSettings::default(),
            fetch_path: Some(SendPath::Send),
            cold_reads: ColdReads::Cached,
            journal: None,
            frame_bytes_max: 8 << 20,
            memory_bytes: 64 << 20,
            in_flight_max: 256,
            producers_max: usize::MAX,
            first_new_producer: 0,
            index_bytes_max: usize::MAX,
            decoded_bytes_max: usize::MAX,
            files_max: 1000,
            kafka: false,
            security: None,
            downloads: None,
            shares_stop_flushes: false,
            probed_dir: DATA_DIR,
        }
    }
}

impl Setup {
    pub fn flush(mut self, policy: &str) -> Setup {
        self.settings.log.flush = policy.parse().expect("a policy");
        self
    }

    fn shard_config(&self) -> ShardConfig {
        ShardConfig {
            fetch: FetchConfig {
                forced_path: self.fetch_path,
                cold_reads: self.cold_reads,
                is_unchecked: false,
            },
            frame_bytes_max: self.frame_bytes_max,
            in_flight_max: self.in_flight_max,
            files_max: self.files_max,
            ..ShardBuilder::config()
        }
    }

    pub fn log(mut self, change: impl FnOnce(&mut LogConfig)) -> Setup {
        change(&mut self.settings.log);
        self
    }
}

pub fn partition_dir(index: u32) -> PathBuf {
    Path::new(DATA_DIR).join(format!("t-{index}"))
}

impl SimShard {
    /// Creates the partitions on a new simulated machine and serves them.
    pub fn create(seed: u64, setup: &Setup) -> SimShard {
        let world = World::new(seed);
        let mut io = world.engine();
        let mut blocking = BlockingFs::new(&mut io, Pool::new(16 << 20));
        blocking.create_dir(Path::new(DATA_DIR)).expect("a fresh world");
        blocking.sync_dir(Path::new("/")).expect("a fresh world");
        for index in 0..setup.partitions {
            let created = ringlog_engine::log::create(&mut blocking, &partition_dir(index), ID, 0);
            created.expect("a fresh partition");
        }
        drop(io);
        SimShard::serve(world, setup, false)
    }

    /// Starts a new process on the files of a simulated machine.
    pub fn serve(world: World, setup: &Setup, clean: bool) -> SimShard {
        SimShard::serve_from(world, setup, clean, 0)
    }

    /// As `serve`, with `point` as the recovery point that was last written to disk.
    pub fn serve_from(world: World, setup: &Setup, clean: bool, point: i64) -> SimShard {
        let (to_control, from) = sync_channel(1024);
        let mut builder = ShardBuilder::new(&world, setup.shard_config(), to_control);
        let pool = Pool::new(setup.memory_bytes);
        (builder.setup.pool, builder.setup.journal) = (pool.clone(), setup.journal);
        builder.setup.limits.producers_max = setup.producers_max;
        builder.setup.limits.index_bytes_max = setup.index_bytes_max;
        builder.setup.limits.decoded_bytes_max = setup.decoded_bytes_max;
        builder.setup.downloads = setup.downloads.clone();
        builder.setup.listeners.security = setup.security.clone();
        let budget = DriveBudget::new(QUANTUM_BYTES);
        let syncfs_by = Some(partition_dir(0).join(ringlog_engine::log::METADATA_NAME));
        let dirs = vec![setup.probed_dir.into()];
        let drive = DriveSetup { syncfs_by, ..DriveSetup::new(dirs, Arc::clone(&budget)) };
        let meter = Arc::clone(&drive.meter);
        builder.setup.drives = vec![drive];
        if setup.shares_stop_flushes {
            world.write_file_durably(Path::new(DATA_DIR).join(META), "");
            builder.setup.stop_syncfs_dirs.push(DATA_DIR.into());
        }
        let address = if setup.kafka { builder.listen_for_kafka(1) } else { builder.address };
        let (mail, shard) = (builder.mailbox.clone(), builder.build());
        let mut served = SimShard {
            pool,
            budget,
            meter,
            world,
            shard,
            mail,
            from,
            address,
            handles: Vec::new(),
            heard: Vec::new(),
        };
        served.open(setup, clean, point);
        served
    }

    fn open(&mut self, setup: &Setup, clean: bool, point: i64) {
        let mut partitions = Vec::new();
        for index in 0..setup.partitions {
            let handle = catalogue::handle(index, 1);
            let gauges = Arc::default();
            self.mail.send(ToShard::Open(
                Box::new(PartitionSpec {
                    handle,
                    dir: partition_dir(index),
                    topic: "t".into(),
                    index,
                    settings: setup.settings.clone(),
                    clean,
                    unflushed_max: None,
                    shown: Visibility::Written,
                    recovery_point: Offset::new(point),
                    log_start: None,
                    last_leader: None,
                    first_new_producer: setup.first_new_producer,
                    gauges: Arc::clone(&gauges),
                }),
                None,
            ));
            partitions.push(PartitionEntry { index, handle, shard: ShardId(0), gauges });
            self.handles.push(handle);
        }
        let entry = TopicEntry { name: "t".into(), id: [7; 16], partitions, ..Default::default() };
        self.mail.send(ToShard::Catalogue(Arc::new(Catalogue::new(vec![Arc::new(entry)]))));
        self.mail.send(ToShard::Serve);
        self.turns(4);
    }

    /// Opens one more partition, whose directory is `dir`.
    pub fn open_in(&mut self, setup: &Setup, handle: Handle, dir: &Path) {
        self.mail.send(ToShard::Open(
            Box::new(PartitionSpec {
                handle,
                dir: dir.to_path_buf(),
                topic: "t".into(),
                index: 99,
                settings: setup.settings.clone(),
                clean: true,
                unflushed_max: None,
                shown: Visibility::Written,
                recovery_point: None,
                log_start: None,
                last_leader: None,
                first_new_producer: 0,
                gauges: Arc::default(),
            }),
            None,
        ));
        self.turns(4);
    }

    /// Runs event-loop iterations without sleeping, so the clock stands still.
    pub fn turns(&mut self, count: usize) {
        for _ in 0..count {
            if self.world.stopped() {
                return;
            }
            self.shard.run_iteration().expect("the simulated engine works");
            self.heard.extend(self.from.try_iter());
        }
    }

    /// Advances virtual time in small steps, and runs the event loop in between.
    pub fn run_us(&mut self, us: u64) {
        let end = self.world.now().plus(Micros(us));
        while self.world.now() < end && !self.world.stopped() {
            self.world.advance(Micros(50.min(end.since(self.world.now()).0)));
            self.turns(2);
        }
    }

    /// The shard's counters now.
    pub fn counters(&mut self) -> Counters {
        self.mail.send(ToShard::Snapshot(Stages::default()));
        loop {
            self.shard.run_iteration().expect("the simulated engine works");
            while let Ok(message) = self.from.try_recv() {
                if let ToDispatcher::Snapshot { counters, .. } = message {
                    return *counters;
                }
            }
        }
    }

    pub fn connect(&mut self) -> Wire {
        let socket = self.world.connect(self.address);
        self.turns(2);
        Wire::new(socket)
    }

    /// Sends a request, then lets time pass until its response has arrived.
    pub fn call<'a, R: Request<'a>>(&mut self, wire: &mut Wire, request: &R) -> Response {
        wire.send(request);
        self.response(wire)
    }

    pub fn response(&mut self, wire: &mut Wire) -> Response {
        // The steps grow after 50 ms, which makes long polls cheap.
        for step_us in [50; 1000].into_iter().chain([500; 19_900]) {
            self.turns(2);
            if let Some(response) = wire.poll() {
                return response;
            }
            self.world.advance(Micros(step_us));
        }
        panic!("no response within ten virtual seconds");
    }

    pub fn produce(&mut self, wire: &mut Wire, handle: Handle, batch: &[u8]) -> ProduceResponse {
        wire.produce(handle, AckLevel::Policy, batch);
        let response = self.response(wire);
        assert!(response.header.is_ok(), "produce: {:?}", response.message());
        ProduceResponse::parse(&response.body).expect("a produce response")
    }
}

/// The client's end of a connection, which sends and receives whole frames.
pub struct Wire {
    pub socket: SimSocket,
    received: Vec<u8>,
    correlation: u32,
}

/// One response frame.
#[derive(Debug)]
pub struct Response {
    pub header: ResponseHeader,
    pub body: Vec<u8>,
}

impl Response {
    /// The text of an error response.
    pub fn message(&self) -> String {
        ringlog_wire::protocol::error::ErrorBody::parse(self.header.error, &self.body)
            .map(|body| body.message.to_string())
            .unwrap_or_default()
    }
}

impl Wire {
    pub fn new(socket: SimSocket) -> Wire {
        Wire { socket, received: Vec::new(), correlation: 0 }
    }

    pub fn send<'a, R: Request<'a>>(&mut self, request: &R) -> u32 {
        self.correlation += 1;
        let mut frame = Vec::new();
        encode_request(request, self.correlation, &mut frame).expect("a request that fits");
        self.socket.send(&frame);
        self.correlation
    }

    pub fn produce(&mut self, handle: Handle, level: AckLevel, batches: &[u8]) -> u32 {
        self.correlation += 1;
        let mut frame = request_head(handle, level, self.correlation, batches.len()).to_vec();
        frame.extend_from_slice(batches);
        self.socket.send(&frame);
        self.correlation
    }

    pub fn raw(&mut self, bytes: &[u8]) {
        self.socket.send(bytes);
    }

    /// The next response, if it has arrived completely.
    pub fn poll(&mut self) -> Option<Response> {
        let frame = self.poll_frame()?;
        let split = ResponseHeader::split(&Frame { content: &frame[PREFIX..] });
        let (header, body) = split.expect("a whole header");
        Some(Response { header, body: body.to_vec() })
    }

    /// The same as bytes, from the length on.
    pub fn poll_frame(&mut self) -> Option<Vec<u8>> {
        self.received.extend_from_slice(&self.socket.recv());
        // A Kafka response may be shorter than any native one.
        let len = PREFIX + u32::from_be_bytes(*self.received.first_chunk()?) as usize;
        (len <= self.received.len()).then(|| self.received.drain(..len).collect())
    }
}

/// A batch with one record for each of these values.
pub fn batch(values: &[&[u8]]) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    for value in values {
        builder.append(None, Some(value), &[], 1_000);
    }
    builder.finish(Codec::None, None).expect("plain batches cannot fail").to_vec()
}
