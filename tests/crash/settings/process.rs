//! A server process on the simulated machine: the control thread and one shard, with one client
//! connection. The test carries the messages between the threads, and tells the model of them.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use ringlog::errors::ErrorCode;
use ringlog::format::batch::scan;
use ringlog::format::name::{FileKind, FileState, SegmentFile};
use ringlog::format::unpack::Unpacker;
use ringlog::format::validate::Depth;
use ringlog::io::Io;
use ringlog::io::blocking::BlockingFs;
use ringlog::io::buffers::Pool;
use ringlog::io::op::Waker;
use ringlog::io::sim::{SimIo, SimSocket, World};
use ringlog::log::Partition;
use ringlog::protocol::api::{Api, Message, Request, ResponseHeader, encode_request};
use ringlog::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog::protocol::frame::{Frame, PREFIX, Scan, scan_response};
use ringlog::protocol::offsets::{DeleteRecordsRequest, RollRequest};
use ringlog::protocol::produce::{ProduceResponse, request_head};
use ringlog::protocol::topics::{AlterRequest, CreateRequest, DescribeRequest, DescribeResponse};
use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::{Control, Phase};
use ringlog::server::dirs::DataDirs;
use ringlog::shard::mailbox::{CompactionOrder, ControlBox, FromShard, ShardBox, ToShard, Waiter};
use ringlog::shard::{FetchConfig, Hello, Shard, ShardConfig};
use ringlog::types::{AckLevel, Handle, Micros, ShardId};

use super::model::{Contents, Model, Record, Settings};
use super::values::Change;
use crate::support::model_store::{ModelStore, STORE_URL};

pub const DATA_DIR: &str = "/data";
pub const LOG_DIR: &str = "/data/t-0";
/// Marks the requests that the test gives to the control thread directly.
const TEST: Waiter = Waiter(u64::MAX);
/// Simulated time of one step.
const STEP: Micros = Micros(100);
/// The errors with which settings refuse an append.
pub const REFUSALS: [ErrorCode; 4] = [
    ErrorCode::InvalidRecord,
    ErrorCode::InvalidTimestamp,
    ErrorCode::MessageTooLarge,
    ErrorCode::RecordListTooLarge,
];

/// The simulated machine has stopped, as the test had planned.
#[derive(Debug)]
pub struct Crashed;

struct Response {
    error: i16,
    body: Vec<u8>,
}

pub struct Process {
    world: World,
    pub control: Control<SimIo>,
    to_control: SyncSender<FromShard>,
    for_control: Receiver<FromShard>,
    /// `None` after a crash, so that nobody waits for its answers.
    shard: Option<Shard<SimIo>>,
    waker: Waker,
    to_shard: ShardBox,
    for_shard: Receiver<ToShard>,
    /// The control thread's last answer to the test.
    reply: Option<Response>,
    handle: Handle,
    socket: SimSocket,
    received: Vec<u8>,
    /// Responses other than to appends.
    responses: VecDeque<Response>,
}

pub fn shard_config() -> ShardConfig {
    ShardConfig {
        id: ShardId(0),
        fetch: FetchConfig::default(),
        depth: Depth::Deep,
        decompressed_bytes_max: 1 << 20,
        frame_bytes_max: 1 << 20,
        fetch_bytes_max: 1 << 20,
        in_flight_max: 256,
        connections_max: 4,
        stop_timeout: Micros::from_ms(10_000),
        retention_interval: Micros::from_ms(100),
        syncfs_by: None,
        files_max: 1000,
        hello: Hello {
            server: "test".into(),
            cluster_id: "test".into(),
            node_id: 1,
            engine: "sim".into(),
            flush_policy: "group".into(),
            policy_level: AckLevel::Durable,
            promise: "nothing".into(),
            shards: vec![(String::new(), 7440)],
        },
    }
}

/// Recovers the control thread's state. No thread is started, so nothing contacts a store.
fn control(mut io: SimIo, has_store: bool, shard: ShardBox) -> Result<Control<SimIo>, String> {
    let mut b = BlockingFs::new(&mut io, Pool::new(16 << 20));
    let (homes, topics) = DataDirs::open(&mut b, &[DATA_DIR.into()], &mut |_| Ok(None)).unwrap();
    let flags = Flags {
        data_dir: Some(vec![DATA_DIR.into()]),
        remote: has_store.then(|| STORE_URL.into()),
        remote_endpoint: has_store.then(|| "http://127.0.0.1:1".into()),
        ..Flags::default()
    };
    let config = ServerConfig::resolve(flags, &[0]).unwrap();
    Control::new(io, config, homes, topics, vec![shard]).map_err(|error| error.to_string())
}

impl Process {
    /// Leaves a data directory with the topic "t", after these changes and a clean stop.
    pub fn create_topic(world: &World, changes: &[Change]) {
        let (mut process, model) = (Process::start(world).unwrap(), &mut Model::default());
        let configs = vec![
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0"),
            ("retention.ms", "-1"),
            ("segment.bytes", "1024"),
        ];
        process.ask_control(&CreateRequest { name: "t", partitions: 1, configs });
        process.run_until(model, |process, _| process.reply.is_some()).unwrap();
        assert!(changes.is_empty() || process.try_alter(changes));
        process.stop(model);
        world.kill();
    }

    pub fn start(world: &World) -> Result<Process, Crashed> {
        Process::start_with(world, false)
    }

    /// The reason why a server without `--remote` does not start, if there is one.
    pub fn refusal_without_store(world: &World) -> Option<String> {
        let (to_shard, _inbox) = ShardBox::new(world.engine().waker());
        control(world.engine(), false, to_shard).err()
    }

    pub fn start_with(world: &World, has_store: bool) -> Result<Process, Crashed> {
        let (io, mut shard_io) = (world.engine(), world.engine());
        let (listener, address) = shard_io.listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let waker = shard_io.waker();
        let (intercepted, for_shard) = ShardBox::new(waker.clone());
        let (to_shard, inbox) = ShardBox::new(waker.clone());
        let (to_control, for_control) = sync_channel(1024);
        let control = control(io, has_store, intercepted).unwrap();
        let (pool, control_box) = (Pool::new(64 << 20), ControlBox::new(to_control.clone()));
        let mut shard = Shard::new(shard_io, pool, shard_config(), listener, inbox, control_box);
        // The processes of a seed differ: with write-behind, with write-through, without a journal.
        if let Some(logs) = [Some(0), Some(0), Some(usize::MAX), None][(world.ops() % 4) as usize] {
            shard.use_journal(crate::journal::tiny_journal(logs));
        }
        let mut process = Process {
            world: world.clone(),
            control,
            to_control,
            for_control,
            shard: Some(shard),
            waker,
            to_shard,
            for_shard,
            reply: None,
            handle: Handle(0),
            socket: world.connect(address),
            received: Vec::new(),
            responses: VecDeque::new(),
        };
        process.control.open_all();
        let is_serving = |process: &Process, _: &Model| process.control.phase() == Phase::Serving;
        process.run_until(&mut Model::default(), is_serving)?;
        Ok(process)
    }

    pub fn stop(&mut self, model: &mut Model) {
        self.drain(model).unwrap();
        self.control.handle(FromShard::StopAsked);
        self.run_until(model, |process, _| process.control.phase() == Phase::Ended).unwrap();
    }

    pub fn with_log<R>(&mut self, work: impl FnOnce(&mut Partition) -> R) -> R {
        self.shard.as_mut().unwrap().simulate_on_log(self.handle, work).expect("the log is open")
    }

    pub fn to_control(&self) -> SyncSender<FromShard> {
        self.to_control.clone()
    }

    /// Returns true while the cleaner has files that have not replaced the old ones yet.
    pub fn has_new_segments(&self) -> bool {
        let is_new = |name: &String| name.ends_with(".log.cleaned") || name.ends_with(".log.swap");
        self.world.list(LOG_DIR).iter().any(is_new)
    }

    /// Lets each thread run once.
    fn step(&mut self, model: &mut Model) -> Result<(), Crashed> {
        self.forward(model);
        self.waker.wake();
        if let Some(shard) = self.shard.as_mut().filter(|shard| !shard.is_ended()) {
            let ticked = shard.tick();
            assert!(ticked.is_ok() || self.world.stopped(), "{ticked:?}");
        }
        if let Ok(first) = self.for_control.try_recv() {
            self.control.handle_all(first, self.for_control.try_iter());
        }
        self.world.advance(STEP);
        self.receive(model);
        if self.world.stopped() {
            self.shard = None;
            return Err(Crashed);
        }
        Ok(())
    }

    fn run_until(
        &mut self,
        model: &mut Model,
        is_done: impl Fn(&Process, &Model) -> bool,
    ) -> Result<(), Crashed> {
        for _ in 0..100_000 {
            if is_done(self, model) {
                return Ok(());
            }
            self.step(model)?;
        }
        panic!("the server hangs");
    }

    /// Moves messages into the shard's mailbox.
    fn forward(&mut self, model: &mut Model) {
        while let Ok(message) = self.for_shard.try_recv() {
            if let ToShard::Compact(_, order) = &message
                && let CompactionOrder::Hold { old, .. } = &**order
            {
                let bases = self.segment_bases();
                let (first, last) = (old[0].base, old[old.len() - 1].base);
                let end = *bases.iter().find(|base| **base > last).expect("an active segment");
                model.exchange_asked(first..end, bases[bases.len() - 1], self.world.wall_ms());
            }
            match message {
                ToShard::Reply { to: TEST, error, body } => {
                    self.reply = Some(Response { error: error.code(), body });
                }
                message => self.to_shard.send(message),
            }
        }
    }

    fn segment_bases(&self) -> Vec<i64> {
        let names = self.world.list(Path::new(LOG_DIR));
        let files = names.iter().filter_map(|name| SegmentFile::parse(name));
        let logs = files.filter(|file| file.kind == FileKind::Log && file.state == FileState::Live);
        logs.map(|file| file.offset).collect()
    }

    fn receive(&mut self, model: &mut Model) {
        self.received.extend(self.socket.recv());
        while let Scan::Frame(frame) = scan_response(&self.received, u32::MAX).unwrap() {
            let len = frame.wire_len();
            let frame: Vec<u8> = self.received.drain(..len).collect();
            let (header, body) =
                ResponseHeader::split(&Frame { content: &frame[PREFIX..] }).unwrap();
            if header.api != Api::Produce.to_wire() {
                self.responses.push_back(Response { error: header.error, body: body.to_vec() });
            } else if header.is_ok() {
                model.answered(Some(ProduceResponse::parse(body).unwrap()));
            } else {
                let is_refusal = REFUSALS.iter().any(|code| code.code() == header.error);
                assert!(is_refusal, "{}", String::from_utf8_lossy(body));
                model.answered(None);
            }
        }
    }

    pub fn sleep(&mut self, model: &mut Model, time: Micros) -> Result<(), Crashed> {
        self.step(model)?;
        if time > STEP {
            self.world.advance(time);
            (0..20).try_for_each(|_| self.step(model))?;
        }
        Ok(())
    }

    /// Waits for the responses to all appends.
    pub fn drain(&mut self, model: &mut Model) -> Result<(), Crashed> {
        self.run_until(model, |_, model| !model.has_appends_in_flight())
    }

    fn ask_control<'a, R: Request<'a>>(&mut self, request: &R) {
        let (mut body, api) = (Vec::new(), R::API.to_wire());
        request.encode(&mut body).unwrap();
        self.control.handle(FromShard::Request { shard: ShardId(0), waiter: TEST, api, body });
    }

    /// Makes a request that the control thread answers at once. The cleaner's earlier orders must
    /// have been forwarded.
    fn call_control<'a, R: Request<'a>>(&mut self, request: &R) -> Response {
        self.ask_control(request);
        self.forward(&mut Model::default());
        self.reply.take().expect("an answer")
    }

    fn call<'a>(
        &mut self,
        model: &mut Model,
        request: &impl Request<'a>,
    ) -> Result<Response, Crashed> {
        let mut frame = Vec::new();
        encode_request(request, 0, &mut frame).unwrap();
        self.socket.send(&frame);
        self.run_until(model, |process, _| !process.responses.is_empty())?;
        Ok(self.responses.pop_front().unwrap())
    }

    pub fn settings(&mut self) -> Settings {
        let response = self.call_control(&DescribeRequest { name: "t" });
        let topic = DescribeResponse::parse(&response.body).unwrap();
        self.handle = topic.partitions[0].handle;
        topic.configs.iter().map(|row| (row.key.to_owned(), row.value.to_owned())).collect()
    }

    /// Returns true if the alteration was acked.
    pub fn try_alter(&mut self, changes: &[Change]) -> bool {
        self.call_control(&AlterRequest { name: "t", changes: changes.to_vec() }).error == 0
    }

    pub fn alter(&mut self, model: &mut Model, changes: &[Change]) -> Result<(), Crashed> {
        self.forward(model);
        if self.try_alter(changes) {
            model.set_settings(self.settings(), self.world.wall_ms());
        }
        self.step(model)
    }

    pub fn checkpoint(&mut self, model: &mut Model) -> Result<(), Crashed> {
        self.control.checkpoint();
        self.step(model)
    }

    /// Sends an append, and does not wait for its response.
    pub fn append(
        &mut self,
        model: &mut Model,
        batch: &[u8],
        level: AckLevel,
        records: Vec<Record>,
    ) -> Result<(), Crashed> {
        self.socket.send(&[&request_head(self.handle, level, 0, batch.len()), batch].concat());
        model.sent(records, level);
        self.step(model)
    }

    pub fn roll(&mut self, model: &mut Model) -> Result<(), Crashed> {
        self.call(model, &RollRequest { handle: self.handle }).map(drop)
    }

    pub fn delete_records(&mut self, model: &mut Model, before: i64) -> Result<(), Crashed> {
        let request = DeleteRecordsRequest { handle: self.handle, before };
        let response = self.call(model, &request).inspect_err(|_| model.deletion_asked(before))?;
        if response.error == 0 {
            model.deletion_asked(before);
            model.deletion_acked(before);
        }
        Ok(())
    }

    /// Reads as a consumer that starts at offset 0, up to the high watermark. Evicted segments come
    /// straight from `store`.
    pub fn read_all(&mut self, model: &mut Model, store: &ModelStore) -> Result<Contents, Crashed> {
        let (mut contents, mut offset) = (Contents::default(), 0);
        loop {
            let (evicted, local_start) =
                self.with_log(|log| (store.read(log.remote_segments()), log.local_start().get()));
            add_records(&evicted, &mut contents);
            offset = offset.max(local_start);
            let parts =
                [FetchPart { handle: self.handle, offset, last_epoch: -1, max_bytes: 9000 }];
            let (isolation, parts) = (Isolation::ReadUncommitted, Parts::List(&parts));
            let request =
                FetchRequest { max_bytes: 9000, min_bytes: 0, max_wait_ms: 0, isolation, parts };
            let response = self.call(model, &request)?;
            let part = FetchResponse::parse(&response.body).unwrap().parts[0];
            (contents.start, contents.end) = (part.head.start, part.head.high_watermark);
            if offset < self.with_log(|log| log.local_start().get()) {
                continue;
            }
            assert_eq!(part.head.error, 0, "{}", String::from_utf8_lossy(part.bytes));
            if offset >= contents.end {
                contents.records = contents.records.split_off(&contents.start);
                return Ok(contents);
            }
            let next = add_records(part.bytes, &mut contents);
            offset = next.unwrap_or_else(|| panic!("a consumer is stuck at offset {offset}"));
        }
    }
}

/// Adds the records of these batches, and returns the offset after the last one.
fn add_records(batches: &[u8], contents: &mut Contents) -> Option<i64> {
    let (mut unpacker, mut next) = (Unpacker::new(1 << 20), None);
    for batch in scan(batches) {
        assert!(batch.crc_ok());
        let mut records = unpacker.open(&batch).unwrap();
        while let Some(unpacked) = records.next() {
            let mut record = unpacked.unwrap().record;
            let id = record.headers.next().unwrap().value.unwrap();
            let read = Record {
                id: u64::from_be_bytes(id.try_into().unwrap()),
                key: record.key.map(|key| key[0]),
                value_len: record.value.map(<[u8]>::len),
                time_ms: record.timestamp,
            };
            contents.records.insert(record.offset, read);
        }
        next = Some(batch.header.next_offset());
    }
    next
}
