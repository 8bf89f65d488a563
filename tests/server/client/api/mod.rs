//! The client library as its users see it: one list of scenarios for the async and the blocking
//! API. They run against a real server, partly through a proxy that breaks connections, and against
//! a fake one for answers that a real server gives rarely.

#![allow(clippy::duplicate_mod, reason = "the scenarios are compiled for each API")]

#[macro_use]
mod face;
mod blocking;
mod concurrent_transactions;
mod on_tokio;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::support::one_shard::serve;

/// The address of a server that all scenarios share. It runs until the tests end.
fn server() -> SocketAddr {
    static ADDRESS: std::sync::OnceLock<SocketAddr> = std::sync::OnceLock::new();
    *ADDRESS.get_or_init(|| {
        let dir = tempfile::tempdir().unwrap();
        let server = serve(dir.path());
        let address = server.addresses[0];
        std::mem::forget((server, dir));
        address
    })
}

/// A topic name that no other scenario has.
fn topic() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!("t{}", NEXT.fetch_add(1, Ordering::Relaxed))
}

/// The sorted values that a reader of committed records gets, once no transaction is open.
fn committed(address: SocketAddr, topic: &str) -> Vec<String> {
    use ringlog_client::{Isolation, Record, blocking};
    let client = blocking::Client::connect(&address.to_string()).unwrap();
    // A record behind an open transaction is not read before that has ended.
    let mut producer = client.producer(topic).open().unwrap();
    let partitions = client.describe_topic(topic).unwrap().partitions.len() as u32;
    let mut ends: Vec<_> = (0..partitions)
        .map(|partition| producer.send(Record::new("").partition(partition)).unwrap())
        .map(|end| (end.partition, end.offset.unwrap()))
        .collect();
    let mut consumer = client.consumer(topic).isolation(Isolation::ReadCommitted).open().unwrap();
    let mut values = Vec::new();
    while !ends.is_empty() {
        let record = consumer.recv_within(Duration::from_secs(30)).unwrap();
        let record = record.expect("a transaction is still open");
        ends.retain(|end| *end != (record.partition, record.offset));
        values.extend(Some(record.text().into_owned()).filter(|value| !value.is_empty()));
    }
    values.sort();
    values
}

/// A cancelled recv loses no record.
#[test]
fn a_wait_for_a_record_can_be_given_up() {
    use ringlog_client::Client;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::connect(&server().to_string()).await.unwrap();
        let topic = topic();
        client.ensure_topic(&topic, 2, &[]).await.unwrap();
        let producer = client.producer(&topic).open().await.unwrap();
        let sender = producer.clone();
        tokio::spawn(async move {
            for number in 0..200 {
                sender.send(number.to_string()).await.unwrap();
            }
        });
        let mut consumer = client.consumer(&topic).open().await.unwrap();
        let mut seen = std::collections::BTreeSet::new();
        while seen.len() < 200 {
            let wait = tokio::time::timeout(Duration::from_micros(300), consumer.recv());
            if let Ok(record) = wait.await {
                let record = record.unwrap().unwrap();
                assert!(seen.insert(record.text().parse::<u32>().unwrap()), "{record:?}");
            }
        }
        drop(producer);
    });
}

/// Futures of the async API move between threads, as tasks of a usual runtime do.
#[test]
fn everything_can_be_spawned() {
    fn is_send(_: impl Send) {}
    fn all(client: &ringlog_client::Client, producer: &ringlog_client::Producer) {
        is_send(ringlog_client::Client::connect(""));
        is_send(client.ensure_topic("", 1, &[]));
        is_send(client.producer("").open());
        is_send(client.consumer("").open());
        is_send(producer.queue("x"));
        is_send(producer.send(("key", vec![1u8])));
        is_send(producer.flush());
        is_send(producer.commit());
        is_send(producer.abort());
    }
    fn in_group(mut consumer: ringlog_client::Consumer) {
        is_send(consumer.recv());
        is_send(consumer.commit());
        is_send(consumer.close());
    }
    let _ = (all, in_group);
    fn is_shared<T: Send + Sync>() {}
    is_shared::<ringlog_client::blocking::Client>();
    is_shared::<ringlog_client::Producer>();
    is_shared::<ringlog_client::Error>();
}
