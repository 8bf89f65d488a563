//! A client of the topic "t", on a simulated server with one shard. It tells the model what it
//! sends and gets, and which swaps the cleaner asks for.

use std::collections::VecDeque;
use std::path::Path;

use ringlog::internals::simulation::SimulatedBucket;
use ringlog_engine::format::batch::scan;
use ringlog_engine::format::name::{FileKind, FileState, SegmentFile};
use ringlog_engine::format::unpack::Unpacker;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::Partition;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::{Api, Message, Request};
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::protocol::offsets::{DeleteRecordsRequest, RollRequest};
use ringlog_wire::protocol::produce::{ProduceResponse, request_head};
use ringlog_wire::protocol::topics::{
    AlterRequest, CreateRequest, DescribeRequest, DescribeResponse,
};
use ringlog_wire::types::{AckLevel, Handle, Micros};

use super::model::{Contents, Model, Record, Settings};
use super::values::Change;
use crate::support::simulated::{
    Connection, Crashed, Options, Patience, Response, Server, tiny_journal,
};

pub const LOG_DIR: &str = "/data/t-0";
/// Simulated time of one step.
const STEP: Micros = Micros(100);
/// The errors with which settings refuse an append.
pub const REFUSALS: [ErrorCode; 4] = [
    ErrorCode::InvalidRecord,
    ErrorCode::InvalidTimestamp,
    ErrorCode::MessageTooLarge,
    ErrorCode::RecordListTooLarge,
];

pub struct Process {
    world: World,
    pub server: Server,
    handle: Handle,
    connection: Connection,
    /// Responses other than to appends.
    responses: VecDeque<Response>,
}

impl Process {
    /// Leaves a data directory with the topic "t" after a clean stop. With a bucket, it is tiered.
    pub fn create_topic(world: &World, bucket: Option<SimulatedBucket>) {
        let (is_tiered, model) = (bucket.is_some(), &mut Model::default());
        let mut process = Process::start_with(world, bucket).unwrap();
        let configs = vec![
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0"),
            ("retention.ms", "-1"),
            ("segment.bytes", "1024"),
        ];
        process.server.call_control(&CreateRequest { name: "t", partitions: 1, configs }).unwrap();
        assert!(!is_tiered || process.try_alter(&super::values::TIERED));
        process.stop(model);
        world.kill();
    }

    pub fn start(world: &World) -> Result<Process, Crashed> {
        Process::start_with(world, None)
    }

    pub fn start_with(world: &World, bucket: Option<SimulatedBucket>) -> Result<Process, Crashed> {
        // The processes of a seed differ: with write-behind, with write-through, without a journal.
        let logs = [Some(0), Some(0), Some(usize::MAX), None][(world.ops() % 4) as usize];
        let journal = logs.map(tiny_journal);
        let options = Options { journal, bucket, step: STEP, ..Options::default() };
        let server = Server::start(world, &options)?;
        let connection = Connection::open(world, server.listeners[0].native);
        let (world, responses) = (world.clone(), VecDeque::new());
        Ok(Process { world, server, handle: Handle(0), connection, responses })
    }

    pub fn stop(&mut self, model: &mut Model) {
        self.drain(model).unwrap();
        self.server.stop().unwrap();
    }

    pub fn with_log<R>(&mut self, work: impl FnOnce(&mut Partition) -> R) -> R {
        self.server.on_log("t", 0, work).expect("the log is open")
    }

    /// Returns true while the cleaner has files that have not replaced the old ones yet.
    pub fn has_new_segments(&self) -> bool {
        let is_new = |name: &String| name.ends_with(".log.cleaned") || name.ends_with(".log.swap");
        self.world.list(LOG_DIR).iter().any(is_new)
    }

    /// Lets each thread run once.
    fn step(&mut self, model: &mut Model) -> Result<(), Crashed> {
        self.forward(model);
        let stepped = self.server.step();
        self.receive(model);
        self.note_evictions(model);
        stepped
    }

    fn run_until(
        &mut self,
        model: &mut Model,
        is_done: impl Fn(&Process, &Model) -> bool,
    ) -> Result<(), Crashed> {
        let mut patience = Patience::default();
        while !is_done(self, model) {
            patience.wait(&self.world);
            self.step(model)?;
        }
        Ok(())
    }

    pub fn note_evictions(&mut self, model: &mut Model) {
        let last = self.server.on_log("t", 0, |log| log.remote_segments().last().copied());
        model.evicted(last.flatten().map(|segment| segment.end));
    }

    /// Moves messages into the shard's mailbox.
    fn forward(&mut self, model: &mut Model) {
        self.server.deliver();
        for old in std::mem::take(&mut self.server.swaps) {
            let bases = self.segment_bases();
            let end = *bases.iter().find(|base| *base > old.end()).expect("an active segment");
            model.exchange_asked(*old.start()..end, bases[bases.len() - 1], self.world.wall_ms());
        }
    }

    fn segment_bases(&self) -> Vec<i64> {
        let names = self.world.list(Path::new(LOG_DIR));
        let files = names.iter().filter_map(|name| SegmentFile::parse(name));
        let logs = files.filter(|file| file.kind == FileKind::Log && file.state == FileState::Live);
        logs.map(|file| file.offset).collect()
    }

    fn receive(&mut self, model: &mut Model) {
        while let Some(response) = self.connection.next_response() {
            if response.api != Api::Produce.to_wire() {
                self.responses.push_back(response);
            } else if response.error == 0 {
                model.answered(Some(ProduceResponse::parse(&response.body).unwrap()));
            } else {
                let is_refusal = REFUSALS.iter().any(|code| code.code() == response.error);
                assert!(is_refusal, "{}", String::from_utf8_lossy(&response.body));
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

    /// Makes a request that the control thread answers at once.
    fn call_control<'a, R: Request<'a>>(&mut self, request: &R) -> Response {
        self.server.ask_control(request);
        self.server.deliver();
        self.server.reply.take().expect("an answer")
    }

    fn call<'a>(
        &mut self,
        model: &mut Model,
        request: &impl Request<'a>,
    ) -> Result<Response, Crashed> {
        self.connection.send_request(request);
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
        self.server.control.checkpoint();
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
        self.connection.send(&[&request_head(self.handle, level, 0, batch.len()), batch].concat());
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

    /// Reads as a consumer that starts at offset 0, up to the high watermark.
    pub fn read_all(&mut self, model: &mut Model) -> Result<Contents, Crashed> {
        let (mut contents, mut offset, mut patience) =
            (Contents::default(), 0, Patience::default());
        loop {
            let parts =
                [FetchPart { handle: self.handle, offset, last_epoch: -1, max_bytes: 9000 }];
            let (isolation, parts) = (Isolation::ReadUncommitted, Parts::List(&parts));
            let request = FetchRequest {
                max_bytes: 9000,
                min_bytes: 0,
                max_wait_ms: 0,
                isolation,
                may_defer: false,
                parts,
            };
            let response = self.call(model, &request)?;
            let part = FetchResponse::parse(&response.body).unwrap().parts[0];
            (contents.start, contents.end) = (part.head.start, part.head.high_watermark);
            if offset < contents.start {
                offset = contents.start;
                continue;
            }
            assert_eq!(part.head.error, 0, "{}", String::from_utf8_lossy(part.bytes));
            if offset >= contents.end {
                contents.records = contents.records.split_off(&contents.start);
                return Ok(contents);
            }
            let next = add_records(part.bytes, &mut contents);
            if next.is_none() {
                let is_evicted = offset < self.with_log(|log| log.local_start().get());
                assert!(is_evicted, "a consumer is stuck at offset {offset}");
                patience.wait(&self.world);
            }
            offset = next.unwrap_or(offset);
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
