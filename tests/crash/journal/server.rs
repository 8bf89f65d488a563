//! A server on the simulated machine whose shards keep journals, and a client of its topic "t".

use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, sync_channel};

use ringlog::format::batch::{Codec, scan};
use ringlog::format::builder::BatchBuilder;
use ringlog::format::unpack::Unpacker;
use ringlog::io::Io;
use ringlog::io::blocking::BlockingFs;
use ringlog::io::buffers::Pool;
use ringlog::io::op::Waker;
use ringlog::io::sim::{SimIo, SimSocket, World};
use ringlog::log::Partition;
use ringlog::protocol::api::{Message, Request, ResponseHeader, encode_request};
use ringlog::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog::protocol::frame::{Frame, PREFIX, Scan, scan_response};
use ringlog::protocol::produce::{ProduceResponse, request_head};
use ringlog::protocol::topics::{CreateRequest, DescribeRequest, DescribeResponse};
use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::{Control, Phase};
use ringlog::server::dirs::DataDirs;
use ringlog::shard::mailbox::{ControlBox, FromShard, ShardBox, ToShard, Waiter};
use ringlog::shard::{JournalConfig, Shard, ShardConfig};
use ringlog::types::{AckLevel, Handle, Micros, ShardId};

use crate::settings::process::{Crashed, DATA_DIR, shard_config};

pub const JOURNAL_DIR: &str = "/data/ringlog-journal";
/// Marks the requests that the test gives to the control thread directly.
const TEST: Waiter = Waiter(u64::MAX);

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
    }
}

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
}

struct SimShard {
    shard: Shard<SimIo>,
    waker: Waker,
    from_control: Receiver<ToShard>,
    mailbox: ShardBox,
    socket: SimSocket,
    received: Vec<u8>,
    /// The partitions and ids of the appends without an answer.
    appends: VecDeque<(usize, u64)>,
}

pub struct Server {
    world: World,
    pub control: Control<SimIo>,
    for_control: Receiver<FromShard>,
    shards: Vec<SimShard>,
    pub partitions: Vec<(Handle, usize)>,
    pub answers: Vec<Answer>,
    /// The last response other than to an append; `None` inside for an error.
    response: Option<Option<Vec<u8>>>,
}

impl Server {
    pub fn start(world: &World, shards: u16, journal: JournalConfig) -> Result<Server, Crashed> {
        let crashed = |error| {
            assert!(world.stopped(), "{error}");
            Crashed
        };
        let mut io = world.engine();
        let mut b = BlockingFs::new(&mut io, Pool::new(16 << 20));
        let (homes, topics) =
            DataDirs::open(&mut b, &[DATA_DIR.into()], &mut |_| Ok(None)).map_err(crashed)?;
        let (to_control, for_control) = sync_channel(1024);
        let start_shard = |id| {
            let mut io = world.engine();
            let (listener, address) = io.listen("127.0.0.1:0".parse().unwrap()).unwrap();
            let waker = io.waker();
            let (intercepted, from_control) = ShardBox::new(waker.clone());
            let (mailbox, inbox) = ShardBox::new(waker.clone());
            let config = ShardConfig { id: ShardId(id), ..shard_config() };
            let control = ControlBox::new(to_control.clone());
            let mut shard = Shard::new(io, Pool::new(64 << 20), config, listener, inbox, control);
            shard.use_journal(journal);
            let (socket, received, appends) = (world.connect(address), Vec::new(), VecDeque::new());
            (
                SimShard { shard, waker, from_control, mailbox, socket, received, appends },
                intercepted,
            )
        };
        let (shards, boxes) = (0..shards).map(start_shard).unzip();
        let flags = Flags { data_dir: Some(vec![DATA_DIR.into()]), ..Flags::default() };
        let config = ServerConfig::resolve(flags, &[0]).unwrap();
        let control = Control::new(io, config, homes, topics, boxes).map_err(crashed)?;
        let (world, partitions, answers) = (world.clone(), Vec::new(), Vec::new());
        let mut server =
            Server { world, control, for_control, shards, partitions, answers, response: None };
        server.control.open_all();
        server.run_until(|server| server.control.phase() == Phase::Serving)?;
        server.describe()?;
        Ok(server)
    }

    pub fn stop(&mut self) -> Result<(), Crashed> {
        self.control.handle(FromShard::StopAsked);
        self.run_until(|server| server.control.phase() == Phase::Ended)
    }

    /// Lets each thread run once.
    pub fn step(&mut self) -> Result<(), Crashed> {
        for one in &mut self.shards {
            for message in one.from_control.try_iter() {
                match message {
                    ToShard::Reply { to: TEST, error, body } => {
                        self.response = Some((error.code() == 0).then_some(body));
                    }
                    message => one.mailbox.send(message),
                }
            }
            one.waker.wake();
            if !one.shard.is_ended() && !self.world.stopped() {
                assert!(one.shard.tick().is_ok() || self.world.stopped());
            }
        }
        if let Some(first) = self.for_control.try_recv().ok().filter(|_| !self.world.stopped()) {
            self.control.handle_all(first, self.for_control.try_iter());
        }
        self.world.advance(Micros(200));
        (0..self.shards.len()).for_each(|shard| self.receive(shard));
        if self.world.stopped() { Err(Crashed) } else { Ok(()) }
    }

    pub fn run_until(&mut self, is_done: impl Fn(&Server) -> bool) -> Result<(), Crashed> {
        for steps in 0..5000 {
            if is_done(self) {
                return Ok(());
            }
            // Some errors are retried only after a second.
            self.world.advance(Micros(if steps < 1000 { 0 } else { 10_000 }));
            self.step()?;
        }
        panic!("the server hangs");
    }

    fn receive(&mut self, shard: usize) {
        let SimShard { socket, received, appends, .. } = &mut self.shards[shard];
        received.extend(socket.recv());
        while let Scan::Frame(frame) = scan_response(received, u32::MAX).unwrap() {
            let len = frame.wire_len();
            let frame: Vec<u8> = received.drain(..len).collect();
            let (header, body) =
                ResponseHeader::split(&Frame { content: &frame[PREFIX..] }).unwrap();
            let body = header.is_ok().then_some(body);
            match appends.pop_front() {
                Some((partition, id)) => {
                    let response = body.map(|body| ProduceResponse::parse(body).unwrap());
                    let ack = response.map(|response| (response.base.get(), response.level_met));
                    self.answers.push(Answer { partition, id, ack });
                }
                None => self.response = Some(body.map(<[u8]>::to_vec)),
            }
        }
    }

    fn response(&mut self) -> Result<Option<Vec<u8>>, Crashed> {
        self.run_until(|server| server.response.is_some())?;
        Ok(self.response.take().unwrap())
    }

    pub fn call_control<'a, R: Request<'a>>(
        &mut self,
        request: &R,
    ) -> Result<Option<Vec<u8>>, Crashed> {
        let (mut body, api) = (Vec::new(), R::API.to_wire());
        request.encode(&mut body).unwrap();
        self.control.handle(FromShard::Request { shard: ShardId(0), waiter: TEST, api, body });
        self.response()
    }

    /// Sends a request, which must succeed, to the shard of a partition.
    pub fn call_shard<'a, R: Request<'a>>(
        &mut self,
        partition: usize,
        request: &R,
    ) -> Result<Vec<u8>, Crashed> {
        let mut frame = Vec::new();
        encode_request(request, 0, &mut frame).unwrap();
        self.shards[self.partitions[partition].1].socket.send(&frame);
        Ok(self.response()?.expect("the request succeeds"))
    }

    pub fn on_log<R>(&mut self, partition: usize, work: impl FnOnce(&mut Partition) -> R) -> R {
        let (handle, shard) = self.partitions[partition];
        self.shards[shard].shard.simulate_on_log(handle, work).expect("the partition is open")
    }

    fn describe(&mut self) -> Result<(), Crashed> {
        self.partitions.clear();
        if let Some(body) = self.call_control(&DescribeRequest { name: "t" })? {
            let rows = DescribeResponse::parse(&body).unwrap().partitions;
            self.partitions.extend(rows.iter().map(|row| (row.handle, usize::from(row.shard.0))));
        }
        Ok(())
    }

    pub fn create(&mut self, partitions: u32, segment_bytes: &str) -> Result<(), Crashed> {
        let configs = vec![("segment.bytes", segment_bytes), ("retention.ms", "-1")];
        self.call_control(&CreateRequest { name: "t", partitions, configs })?;
        self.describe()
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
        self.shards[shard]
            .socket
            .send(&[&request_head(handle, level, 0, batch.len()), batch].concat());
        self.shards[shard].appends.push_back((partition, id));
    }

    /// Waits for the answers to all appends.
    pub fn drain(&mut self) -> Result<(), Crashed> {
        self.run_until(|server| server.shards.iter().all(|shard| shard.appends.is_empty()))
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
            let request =
                FetchRequest { max_bytes, min_bytes: 0, max_wait_ms: 0, isolation, parts };
            let body = self.call_shard(partition, &request)?;
            let part = FetchResponse::parse(&body).unwrap().parts[0];
            if offset < part.head.start {
                contents = Contents { start: part.head.start, ids: Vec::new() };
                continue;
            }
            if part.head.error != 0 {
                let why = String::from_utf8_lossy(part.bytes);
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
