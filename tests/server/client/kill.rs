//! The server is killed with SIGKILL again and again, under a producer and a consumer that continue
//! by themselves. Every record that was acked as durable is read exactly once, and those of each
//! key in order.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crate::support::ports::free_address;
use crate::support::process::Server;
use ringlog_client::{AckLevel, Client, blocking};

const ROUNDS: u64 = 50;
const KEYS: u64 = 9;
const TOPIC: &str = "t";
/// No part of the test takes this long, unless it is stuck.
const LONG: Duration = Duration::from_secs(60);

/// Sends numbered records until `is_over`, and returns how many. Each must be acked as durable.
fn produce(address: &str, is_over: Arc<AtomicBool>) -> JoinHandle<u64> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let producer = runtime.block_on(async {
        let client = Client::builder().reconnect(LONG).connect(address).await.unwrap();
        let builder = client.producer(TOPIC).acks(AckLevel::Durable).buffer_bytes(100_000);
        builder.open().await.unwrap()
    });
    std::thread::spawn(move || {
        runtime.block_on(async {
            let (mut deliveries, mut sent) = (Vec::new(), 0);
            while !is_over.load(Ordering::SeqCst) {
                for _ in 0..100 {
                    let (key, value) = ((sent % KEYS).to_string(), sent.to_string());
                    deliveries.push(producer.queue((key, value)).await.unwrap());
                    sent += 1;
                }
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            for delivery in deliveries {
                assert_eq!(delivery.await.unwrap().level, AckLevel::Durable);
            }
            sent
        })
    })
}

/// Reads until there are as many records as `all` says. It is 0 until the producer has ended.
fn consume(address: &str, all: Arc<AtomicU64>) -> JoinHandle<u64> {
    let client = blocking::Client::builder().reconnect(LONG).connect(address).unwrap();
    let mut consumer = client.consumer(TOPIC).open().unwrap();
    std::thread::spawn(move || {
        let (mut next, mut seen) = (BTreeMap::<u64, u64>::new(), 0);
        let mut moved = Instant::now();
        while seen != all.load(Ordering::SeqCst) || seen == 0 {
            let Some(record) = consumer.recv_within(Duration::from_millis(50)).unwrap() else {
                assert!(moved.elapsed() < LONG, "records are missing: {seen} came");
                continue;
            };
            moved = Instant::now();
            let number: u64 = record.text().parse().unwrap();
            let due = next.entry(number % KEYS).or_insert(number % KEYS);
            assert_eq!(number, *due, "{record:?}");
            *due += KEYS;
            seen += 1;
        }
        assert!(
            consumer.recv_within(Duration::from_millis(300)).unwrap().is_none(),
            "one too many"
        );
        seen
    })
}

#[test]
fn durable_records_are_read_once_and_in_order_however_often_the_server_dies() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (data, address) = (dir.path().join("data"), free_address());
    // With another number of shards, the partitions move to other addresses.
    let serve = |round: u64| {
        let shards = 1 + round as usize % 2;
        Server::start_at(&address, &data, shards, &["--segment-bytes", "256KiB"], |_| {})
    };
    let mut server = serve(1);
    server.client().create_topic(TOPIC, 3, &[]).unwrap();
    let (is_over, all) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let producer = produce(&address, Arc::clone(&is_over));
    let consumer = consume(&address, Arc::clone(&all));
    for round in 0..ROUNDS {
        std::thread::sleep(Duration::from_millis(20 + round * 37 % 110));
        server.kill();
        server = serve(round);
    }
    is_over.store(true, Ordering::SeqCst);
    let sent = producer.join().expect("every record is acked");
    all.store(sent, Ordering::SeqCst);
    assert_eq!(consumer.join().expect("every record is read"), sent);
    assert!(sent > ROUNDS * 100, "records went through in most rounds: {sent}");
}
