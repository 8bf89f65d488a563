//! The part of the target `kafka` that needs a coordinator. A whole server on the simulated machine
//! has an ongoing transaction, and gets one request. Whatever that is, it is answered or its
//! connection is closed, and a new producer can then end the transaction: none hangs.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, sync_channel};

use ringlog::io::Io;
use ringlog::io::blocking::BlockingFs;
use ringlog::io::buffers::Pool;
use ringlog::io::op::Waker;
use ringlog::io::sim::{SimIo, World};
use ringlog::server::config::{Flags, ServerConfig};
use ringlog::server::control::{Control, SimulatedCoordinator};
use ringlog::server::dirs::DataDirs;
use ringlog::shard::kafka::cluster::Cluster;
use ringlog::shard::mailbox::{ControlBox, FromShard, ShardBox};
use ringlog::shard::{Shard, ShardConfig};
use ringlog::types::Micros;
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiKey, ApiRequest, Code, RequestHead};

use super::kafka_frames::{fetch, frame, produce_as, produced, response, transactional_batch};
use super::shard::{DATA_DIR, Setup, Wire};

const ID: &str = "id";
const PRODUCER_ID: i64 = ringlog::server::producer_ids::FIRST;

/// The control thread and one shard.
struct Threads {
    world: World,
    control: Control<SimIo>,
    for_control: Receiver<FromShard>,
    shard: Shard<SimIo>,
    waker: Waker,
}

impl Threads {
    fn step(&mut self) {
        self.waker.wake();
        self.shard.tick().expect("the simulated engine works");
        if let Ok(first) = self.for_control.try_recv() {
            self.control.handle_all(first, self.for_control.try_iter());
        }
        self.world.advance(Micros(1000));
    }
}

struct Server {
    threads: Rc<RefCell<Threads>>,
    coordinator: SimulatedCoordinator,
    address: SocketAddr,
}

impl Server {
    fn start() -> Server {
        let world = World::new(0);
        let (mut io, mut shard_io) = (world.engine(), world.engine());
        let mut files = BlockingFs::new(&mut io, Pool::new(16 << 20));
        let (dirs, topics) =
            DataDirs::open(&mut files, &[DATA_DIR.into()], &mut |_| Ok(None)).expect("a new one");
        let any = "127.0.0.1:0".parse().expect("a literal");
        let [(native, _), (kafka, address)] =
            [(); 2].map(|()| shard_io.listen(any).expect("the simulator listens"));
        let (waker, (to_control, for_control)) = (shard_io.waker(), sync_channel(1024));
        let (mailbox, inbox) = ShardBox::new(waker.clone());
        let config = ShardConfig { syncfs_by: None, ..Setup::default().shard_config() };
        let (pool, outbox) = (Pool::new(64 << 20), ControlBox::new(to_control.clone()));
        let mut shard = Shard::new(shard_io, pool, config, native, inbox, outbox);
        let (id, host, ports) = ("test".into(), "localhost".into(), vec![address.port()]);
        let cluster = Cluster { id, first_node: 1, host, ports, creates_topics: false };
        shard.listen_for_kafka(kafka, cluster);
        let flags = Flags { data_dir: Some(vec![DATA_DIR.into()]), ..Flags::default() };
        let config = ServerConfig::resolve(flags, &[0]).expect("the defaults");
        let control = Control::new(io, config, dirs, topics, vec![mailbox]).expect("it starts");
        let threads = Threads { world: world.clone(), control, for_control, shard, waker };
        let threads = Rc::new(RefCell::new(threads));
        let others = Rc::clone(&threads);
        let run_others = Box::new(move || {
            others.borrow_mut().step();
            true
        });
        let coordinator =
            threads.borrow_mut().control.simulated_coordinator(to_control, &world, run_others);
        threads.borrow_mut().control.open_all();
        Server { threads, coordinator, address }
    }

    /// Sends a request on a new connection. Returns `None` if that is closed, or after `wait_ms`.
    fn call(&mut self, frame: &[u8], wait_ms: u32) -> (Option<Vec<u8>>, Wire) {
        let mut wire = Wire::new(self.threads.borrow().world.connect(self.address));
        wire.raw(frame);
        for _ in 0..wait_ms {
            self.threads.borrow_mut().step();
            self.coordinator.step();
            let response = wire.poll_frame();
            if response.is_some() || wire.socket.at_end() {
                return (response, wire);
            }
        }
        (None, wire)
    }

    fn ask<R: ApiRequest>(&mut self, version: i16, request: R) -> R::Response {
        let (answer, _) = self.call(&frame(version, request, &[]), 5000);
        response::<R>(version, &answer.expect("a response"))
    }
}

fn init() -> InitProducerIdRequest {
    let (transactional_id, transaction_timeout_ms) = (Some(ID.into()), 60_000);
    InitProducerIdRequest { transactional_id, transaction_timeout_ms, ..Default::default() }
}

fn produce(version: i16, partition: i32, sequence: i32) -> Vec<u8> {
    let batch = transactional_batch(PRODUCER_ID, 0, sequence, b"a");
    produce_as(Some(ID), version, -1, &[(partition, &batch)])
}

pub fn run(head: RequestHead, input: &[u8]) {
    let mut server = Server::start();
    let (name, num_partitions, replication_factor) = ("t".into(), 2, 1);
    let topic = CreatableTopic { name, num_partitions, replication_factor, ..Default::default() };
    server.ask(7, CreateTopicsRequest { topics: vec![topic], ..Default::default() });
    assert_eq!(server.ask(5, init()).producer_id, PRODUCER_ID);
    let (answer, _) = server.call(&produce(12, 0, 0), 5000);
    assert_eq!(produced(12, &answer.expect("a response")), [(0, 0)]);

    // With acks=0, a Produce has no response.
    let is_produce = head.api == ApiKey::Produce;
    match server.call(input, if is_produce { 200 } else { 5000 }) {
        (Some(answer), _) => drop(head.read_response(&answer).expect("a response to this request")),
        (None, wire) => assert!(is_produce || wire.socket.at_end(), "the request hangs"),
    }

    assert_eq!(server.ask(5, init()).error_code, Code::NONE);
    for one in &server.ask(12, fetch(&[(0, 0), (1, 0)])).responses[0].partitions {
        assert_eq!(one.last_stable_offset, one.high_watermark, "a transaction hangs");
    }
}

/// Requests that fit the ongoing transaction, in the old and in the new protocol.
pub fn seeds() -> Vec<Vec<u8>> {
    let (id, producer_id, producer_epoch) = (|| ID.to_owned(), PRODUCER_ID, 0);
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: id(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: "t".into(),
            partitions: vec![1],
        }],
        ..Default::default()
    };
    let (transactional_id, group_id) = (id(), "g".to_owned());
    let group = AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id };
    let (name, partitions) = ("t".into(), vec![Default::default()]);
    let offsets = TxnOffsetCommitRequest {
        transactional_id: id(),
        group_id: "g".into(),
        producer_id,
        topics: vec![TxnOffsetCommitRequestTopic { name, topic_id: [0; 16], partitions }],
        ..Default::default()
    };
    let end =
        EndTxnRequest { transactional_id: id(), producer_id, producer_epoch, committed: true };
    let topics = vec![WritableTxnMarkerTopic { name: "t".into(), partition_indexes: vec![0] }];
    let markers = vec![WritableTxnMarker { producer_id, topics, ..Default::default() }];
    let pattern = Some("i.*".into());
    vec![
        produce(9, 0, 1),
        produce(9, 1, 0),
        produce(12, 1, 0),
        frame(5, InitProducerIdRequest { producer_id, producer_epoch, ..init() }, &[]),
        frame(0, add, &[]),
        frame(0, group, &[]),
        frame(5, offsets, &[]),
        frame(1, end.clone(), &[]),
        frame(5, end, &[]),
        frame(1, WriteTxnMarkersRequest { markers }, &[]),
        frame(0, DescribeTransactionsRequest { transactional_ids: vec![id()] }, &[]),
        frame(
            2,
            ListTransactionsRequest { transactional_id_pattern: pattern, ..Default::default() },
            &[],
        ),
    ]
}
