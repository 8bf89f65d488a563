//! Idempotent producers over the network: producer ids, refusals, and connections that break
//! anywhere.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::support::process::{Server, flushed_level};
use crate::support::proxy::Proxy;
use crate::support::records::values_in;

use ringlog::server::config::PreallocFlag;
use ringlog::server::config::{FetchPathFlag, Flags};
use ringlog::server::{RunningServer, start};
use ringlog_client::Record;
use ringlog_client::blocking::Client;
use ringlog_client::internals::{Cause, Connection, IDEMPOTENT_IN_FLIGHT_MAX};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::offsets::{InitProducerRequest, InitProducerResponse, special};
use ringlog_wire::protocol::produce::ProduceResponse;
use ringlog_wire::types::{AckLevel, Handle};

fn serve(dir: &std::path::Path) -> RunningServer {
    let flags = Flags {
        data_dir: Some(vec![dir.into()]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        shards: Some(1),
        fetch_path: Some(FetchPathFlag::Send),
        prealloc: Some(PreallocFlag::Zero),
        ..Flags::default()
    };
    start(flags).unwrap()
}

fn connect(address: SocketAddr) -> Client {
    Client::connect(&address.to_string()).unwrap()
}

fn init(client: &mut Connection, id: i64, epoch: i16) -> Result<InitProducerResponse, Cause> {
    let request =
        InitProducerRequest { transactional_id: None, timeout_ms: 0, producer_id: id, epoch };
    client.call(&request)?;
    client.response()
}

#[test]
fn the_server_remembers_as_many_batches_as_a_producer_may_have_unacked() {
    assert_eq!(IDEMPOTENT_IN_FLIGHT_MAX, ringlog_engine::log::PRODUCER_WINDOW_MAX);
}

#[test]
fn a_made_up_producer_id_does_not_use_up_those_of_all_others() {
    let dir = tempfile::tempdir().unwrap();
    let serve = || Server::start(&dir.path().join("data"), 1, &["--fetch-path", "send"], |_| {});
    let mut server = serve();
    let client = server.client();
    client.create_topic("t", 1, &[]).unwrap();
    let handle = client.partition("t", 0).unwrap().handle;
    let mut connection = Connection::open(&server.addresses[0]).unwrap();
    produce(&mut connection, handle, &batch(i64::MAX, 0, 0)).unwrap();
    assert!(server.stop().success());
    let server = serve();
    let mut connection = Connection::open(&server.addresses[0]).unwrap();
    assert!(init(&mut connection, -1, -1).unwrap().producer_id > 0);
}

#[test]
fn producer_ids_are_new_after_every_start_and_epochs_rise_on_request() {
    let dir = tempfile::tempdir().unwrap();
    let mut last = -1;
    for _ in 0..3 {
        let server = serve(dir.path());
        let address = server.addresses[0].to_string();
        let mut connection = Connection::open(&address).unwrap();
        for _ in 0..3 {
            let got = init(&mut connection, -1, -1).unwrap();
            assert!(got.producer_id > last && got.epoch == 0, "{got:?} after {last}");
            last = got.producer_id;
        }
        let next = InitProducerResponse { producer_id: last, epoch: 6 };
        assert_eq!(init(&mut connection, last, 5).unwrap(), next);
        assert_eq!(init(&mut connection, last, 5).unwrap(), next, "an answer that was lost");
        let got = init(&mut connection, last, i16::MAX - 1).unwrap();
        assert_eq!((got.producer_id, got.epoch), (last + 1, 0), "no epoch is left");
        last = got.producer_id;
        let unknown = init(&mut connection, last + 1, 0).unwrap_err();
        assert_eq!(unknown.server_code(), Some(ErrorCode::InvalidProducerIdMapping));
        let half = init(&mut connection, 1, -1).unwrap_err();
        assert_eq!(half.server_code(), Some(ErrorCode::InvalidRequest));
        server.stop().unwrap();
    }
}

fn batch(id: i64, epoch: i16, sequence: i32) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.producer(id, epoch, sequence);
    builder.append(None, Some(b"x"), &[], 1_000);
    builder.finish(Codec::None, None).unwrap().to_vec()
}

fn produce(connection: &mut Connection, handle: Handle, bytes: &[u8]) -> Result<i64, Cause> {
    connection.send_batches(handle, AckLevel::Durable, bytes)?;
    let answer = connection.poll(Duration::from_secs(30))?.expect("an answer");
    connection.check(&answer)?;
    let met: ProduceResponse = connection.response()?;
    assert_eq!(met.level_met, flushed_level());
    Ok(met.base.get())
}

#[test]
fn verdicts_have_kafkas_numbers_and_say_what_is_due() {
    let dir = tempfile::tempdir().unwrap();
    let server = serve(dir.path());
    let client = connect(server.addresses[0]);
    client.create_topic("t", 1, &[("message.timestamp.type", "LogAppendTime")]).unwrap();
    let owner = client.partition("t", 0).unwrap();
    let mut connection = client.open(owner.shard).unwrap();
    let mut send = |id, epoch, sequence| {
        let got = produce(&mut connection, owner.handle, &batch(id, epoch, sequence));
        got.map_err(|error| match error {
            Cause::Server(error) => (error.code().unwrap(), error.detail),
            other => panic!("{other}"),
        })
    };
    let gap = Err((ErrorCode::OutOfOrderSequenceNumber, Detail::None));
    assert_eq!(send(7, 3, 40), gap, "a partition that never had a record takes only sequence 0");
    assert_eq!(send(6, 0, 0), Ok(0));
    let first: Vec<_> = (0..3).map(|at| send(7, 3, 40 + at).unwrap()).collect();
    assert_eq!(first, [1, 2, 3], "from then on an unknown producer begins anywhere");
    assert_eq!(send(7, 3, 41), Ok(2), "a repeat: its original's offset");
    let due = Detail::Sequence { epoch: 3, next: 43 };
    assert_eq!(send(7, 3, 44), Err((ErrorCode::OutOfOrderSequenceNumber, due)));
    assert_eq!(send(7, 2, 43), Err((ErrorCode::InvalidProducerEpoch, Detail::None)));
    assert_eq!(send(7, 4, 43), Err((ErrorCode::OutOfOrderSequenceNumber, Detail::None)));
    assert_eq!(send(7, 4, 0), Ok(4));
    assert_eq!(send(8, 0, i32::MAX), Ok(5));
    assert_eq!(send(8, 0, 0), Ok(6), "sequences go round");
    let stats = client.stats().unwrap();
    let counter = |name: &str| stats.counters.iter().find(|(known, _)| known == name).unwrap().1;
    let counted = ["duplicates", "out_of_order", "producers_known"].map(counter);
    assert_eq!(counted, [1, 3, 3]);
    server.stop().unwrap();
}

/// After a restart, the server knows the offsets of each producer's last five batches. Earlier
/// batches without an ack are in the log all the same, and the producer learns that.
#[test]
fn a_producer_learns_that_batches_from_before_a_restart_are_stored() {
    let dir = tempfile::tempdir().unwrap();
    let server = serve(dir.path());
    let proxy = Proxy::start(server.addresses[0], None);
    let direct = connect(server.addresses[0]);
    direct.create_topic("t", 1, &[("retention.ms", "-1")]).unwrap();
    let client = Client::connect(&proxy.address()).unwrap();
    // Without a linger time, a record would wait for the ack of the one before it.
    let builder = client.producer("t").acks(AckLevel::Durable).linger(Duration::ZERO);
    let mut producer = builder.batch_bytes(1).open().unwrap();
    let mut acks = vec![producer.send("0").unwrap()];
    proxy.mute.store(true, Ordering::SeqCst);
    let mut deliveries = Vec::from_iter((1..10).map(|at| producer.queue(at.to_string()).unwrap()));
    while direct.list_offsets("t", 0, special::LATEST).unwrap().0 < 10 {
        std::thread::yield_now();
    }
    server.stop().unwrap();
    let server = serve(dir.path());
    *proxy.server.lock().unwrap() = server.addresses[0];
    proxy.mute.store(false, Ordering::SeqCst);
    deliveries.push(producer.queue("10").unwrap());
    acks.extend(deliveries.into_iter().map(|delivery| producer.wait(delivery).unwrap()));
    let bases: Vec<_> = acks.iter().map(|ack| ack.offset).collect();
    let is_known = |offset: &i64| !(1..5).contains(offset);
    assert!(bases.iter().copied().eq((0..11).map(|at| Some(at).filter(is_known))), "{bases:?}");
    assert!(acks.iter().all(|ack| ack.level == flushed_level()));
    let end = connect(server.addresses[0]).list_offsets("t", 0, special::LATEST).unwrap().0;
    assert_eq!(end, 11, "nothing twice");
    server.stop().unwrap();
}

/// Three producers write to one partition while all their connections break again and again. Each
/// record is stored once, and those of each producer are in order.
#[test]
fn broken_connections_lose_nothing_and_repeat_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let server = serve(dir.path());
    let client = connect(server.addresses[0]);
    client.create_topic("t", 1, &[("retention.ms", "-1")]).unwrap();
    let threads: Vec<_> = (0..3)
        .map(|name| {
            let proxy = Proxy::start(server.addresses[0], Some(name));
            std::thread::spawn(move || send_through(&proxy, name))
        })
        .collect();
    let reconnects: usize = threads.into_iter().map(|thread| thread.join().unwrap()).sum();
    assert!(reconnects > 10, "connections were lost: {reconnects}");
    let mut next = [0; 3];
    for text in values_in(&client, "t", 0) {
        let (name, number) = text.trim_end_matches('.').split_once(' ').unwrap();
        let name: usize = name.parse().unwrap();
        assert_eq!(number.parse::<u64>().unwrap(), next[name], "of producer {name}");
        next[name] += 1;
    }
    assert_eq!(next, [RECORDS; 3]);
    server.stop().unwrap();
}

const RECORDS: u64 = 4000;

/// Sends all records through the proxy. Returns how often the producer had to connect again.
fn send_through(proxy: &Proxy, name: u64) -> usize {
    // The proxy cuts these connections, too.
    let patient = Client::builder().wait_for_server(Duration::from_secs(30));
    let client = patient.connect(&proxy.address()).unwrap();
    let builder = client.producer("t").acks(AckLevel::Durable).batch_bytes(400);
    let mut producer = (0..100).find_map(|_| builder.clone().open().ok()).unwrap();
    let connections = proxy.connections.load(Ordering::SeqCst);
    let mut deliveries = Vec::new();
    for number in 0..RECORDS {
        let value = format!("{name} {number}{}", ".".repeat(number as usize % 50));
        deliveries.push(producer.queue(Record::new(&value).timestamp_ms(1_000)).unwrap());
    }
    for delivery in deliveries {
        assert_eq!(producer.wait(delivery).unwrap().level, flushed_level());
    }
    // Each attempt takes a connection for the metadata and one for the batches.
    (proxy.connections.load(Ordering::SeqCst) - connections) / 2 - 1
}
