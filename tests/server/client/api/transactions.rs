//! Transactions. This file is compiled twice: `super` is either the async or the blocking API.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ringlog_client::{AckLevel, ErrorKind, Fate, Record};
use ringlog_wire::protocol::api::Api;

use super::*;
use crate::client::api::{committed, serve, server, topic};
use crate::support::fake;
use crate::support::process::flushed_level;
use crate::support::proxy::Proxy;

/// Creates a topic on the shared server.
async fn begin(partitions: u32, configs: &[(&str, &str)]) -> (Client, String) {
    let client = connect(Client::builder(), &server().to_string()).await.unwrap();
    let topic = topic();
    ensure_topic(&client, &topic, partitions, configs).await.unwrap();
    (client, topic)
}

/// Opens a producer whose transactional id is the name of its topic.
async fn open(client: &Client, topic: &str) -> Producer {
    produce(client.producer(topic).transactional_id(topic)).await.unwrap()
}

#[track_caller]
fn assert_fails<T>(result: Result<T>, kind: ErrorKind, fate: Fate) {
    let error = result.err().expect("an error");
    assert_eq!((error.kind(), error.fate()), (kind, fate), "{error}");
}

/// Relays requests to the shared server. In place of each of the next `losses` answers to `api`, it
/// closes the connection.
fn relay(api: Api, losses: &Arc<AtomicUsize>) -> String {
    let losses = Arc::clone(losses);
    fake::start(move |_, mut peer| {
        let mut upstream = TcpStream::connect(server()).unwrap();
        while let Some((header, body)) = peer.next() {
            let length = (8 + body.len() as u32).to_be_bytes();
            let head = [length, [header.api, 0, 0, 0], header.correlation.to_be_bytes()];
            upstream.write_all(&[head.as_flattened(), &body].concat()).unwrap();
            let mut length = [0; 4];
            upstream.read_exact(&mut length).unwrap();
            let mut answer = vec![0; u32::from_be_bytes(length) as usize];
            upstream.read_exact(&mut answer).unwrap();
            let take = |left: usize| left.checked_sub(1);
            if header.api == api.to_wire()
                && losses.fetch_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok()
            {
                return;
            }
            peer.raw(&[&length[..], &answer].concat());
        }
    })
}

#[test]
fn readers_get_committed_transactions_whole_and_aborted_ones_never() {
    run(async {
        let (client, topic) = begin(3, &[("flush.policy", "os")]).await;
        let builder = client.producer(&topic).transactional_id(&topic).acks(AckLevel::None);
        let mut producer = produce(builder.batch_bytes(1)).await.unwrap();
        commit_transaction(&mut producer).await.expect("an empty transaction");
        abort(&mut producer).await.expect("an empty transaction");
        for name in ["a", "aborted", "b"] {
            for number in 0..5 {
                let value = format!("{name}{number}");
                drop(
                    queue(&mut producer, Record::new(&value).partition(number % 3)).await.unwrap(),
                );
            }
            if name == "aborted" {
                assert_eq!(send(&mut producer, name).await.unwrap().level, flushed_level());
                abort(&mut producer).await.unwrap();
            } else {
                commit_transaction(&mut producer).await.unwrap();
            }
        }
        let expected = ["a0", "a1", "a2", "a3", "a4", "b0", "b1", "b2", "b3", "b4"];
        assert_eq!(committed(server(), &topic), expected);
    });
}

/// The server refuses the first of these records, and the client the second.
#[test]
fn no_commit_succeeds_after_a_failed_send_until_an_abort() {
    run(async {
        let (client, topic) = begin(1, &[("max.message.bytes", "300")]).await;
        let mut producer = open(&client, &topic).await;
        let long = "x".repeat(400);
        for bad in [Record::new(&long), Record::new("nowhere").partition(9)] {
            send(&mut producer, "before").await.unwrap();
            send(&mut producer, bad).await.unwrap_err();
            let (kind, fate) = (ErrorKind::TransactionFailed, Fate::NotAppended);
            assert_fails(send(&mut producer, "after").await, kind, fate);
            assert_fails(commit_transaction(&mut producer).await, kind, fate);
            assert_fails(commit_transaction(&mut producer).await, kind, fate);
            abort(&mut producer).await.unwrap();
        }
        for value in ["before", &long, "after"] {
            drop(queue(&mut producer, value).await); // nobody looks at these results
        }
        let error = commit_transaction(&mut producer).await.unwrap_err();
        assert!(error.to_string().contains("MESSAGE_TOO_LARGE"), "{error}");
        abort(&mut producer).await.unwrap();
        send(&mut producer, "good").await.unwrap();
        commit_transaction(&mut producer).await.unwrap();
        assert_eq!(committed(server(), &topic), ["good"]);
    });
}

#[test]
fn no_commit_succeeds_after_a_send_whose_answers_are_lost() {
    run(async {
        let (direct, topic) = begin(1, &[]).await;
        let losses = Arc::new(AtomicUsize::new(usize::MAX));
        let builder = Client::builder().reconnect(Duration::from_millis(50));
        let client = connect(builder, &relay(Api::Produce, &losses)).await.unwrap();
        let mut producer = open(&client, &topic).await;
        assert_fails(send(&mut producer, "lost").await, ErrorKind::Disconnected, Fate::Unknown);
        let commit = commit_transaction(&mut producer).await;
        assert_fails(commit, ErrorKind::TransactionFailed, Fate::NotAppended);
        let _successor = open(&direct, &topic).await;
        assert!(committed(server(), &topic).is_empty());
    });
}

#[test]
fn a_fenced_producer_says_so_and_cannot_harm_its_successor() {
    run(async {
        let (client, topic) = begin(1, &[]).await;
        let (kind, fate) = (ErrorKind::Fenced, Fate::NotAppended);
        let mut first = open(&client, &topic).await;
        send(&mut first, "first").await.unwrap();
        let mut second = open(&client, &topic).await;
        assert_fails(commit_transaction(&mut first).await, kind, fate);
        assert_fails(abort(&mut first).await, kind, fate);
        let mut third = open(&client, &topic).await;
        send(&mut third, "third").await.unwrap();
        assert_fails(send(&mut second, "second").await, kind, fate);
        assert_fails(commit_transaction(&mut second).await, kind, fate);
        assert_fails(abort(&mut second).await, kind, fate);
        drop((first, second));
        commit_transaction(&mut third).await.unwrap();
        assert_eq!(committed(server(), &topic), ["third"]);
    });
}

#[test]
fn a_producer_continues_after_a_timeout_and_an_abort() {
    run(async {
        let (client, topic) = begin(1, &[]).await;
        let builder = client.producer(&topic).transactional_id(&topic);
        let timeout = Duration::from_millis(200);
        let mut producer = produce(builder.transaction_timeout(timeout)).await.unwrap();
        let _ = send(&mut producer, "late").await; // on a slow machine even this is too late
        assert!(committed(server(), &topic).is_empty()); // waits for the timeout
        assert_fails(commit_transaction(&mut producer).await, ErrorKind::Fenced, Fate::NotAppended);
        for _ in 0..20 {
            abort(&mut producer).await.unwrap();
            drop(queue(&mut producer, "in time").await.unwrap());
            if commit_transaction(&mut producer).await.is_ok() {
                break;
            }
        }
        assert_eq!(committed(server(), &topic), ["in time"]);
    });
}

#[test]
fn dropping_the_producer_aborts_its_transaction() {
    run(async {
        let (client, topic) = begin(1, &[]).await;
        let builder = client.producer(&topic).transactional_id(&topic);
        let timeout = Duration::from_secs(3600);
        let mut producer = produce(builder.transaction_timeout(timeout)).await.unwrap();
        send(&mut producer, "dropped").await.unwrap();
        drop(producer);
        let read = tokio::task::spawn_blocking(move || committed(server(), &topic));
        assert!(read.await.unwrap().is_empty());
    });
}

#[test]
fn a_commit_whose_answer_is_lost_is_never_reported_as_aborted() {
    run(async {
        let (direct, topic) = begin(1, &[]).await;
        let losses = Arc::new(AtomicUsize::new(1));
        let address = relay(Api::EndTransaction, &losses);
        let patient = connect(Client::builder(), &address).await.unwrap();
        let mut producer = open(&patient, &topic).await;
        send(&mut producer, "a").await.unwrap();
        commit_transaction(&mut producer).await.expect("the library repeats the request");

        let builder = Client::builder().reconnect(Duration::from_millis(50));
        let mut producer = open(&connect(builder, &address).await.unwrap(), &topic).await;
        let lose_commit = async |producer: &mut Producer, value: &str| {
            send(producer, value).await.unwrap();
            losses.store(usize::MAX, Ordering::SeqCst);
            let lost = commit_transaction(producer).await;
            assert_fails(lost, ErrorKind::Disconnected, Fate::Unknown);
            losses.store(0, Ordering::SeqCst);
        };
        lose_commit(&mut producer, "b").await;
        assert_fails(abort(&mut producer).await, ErrorKind::Refused, Fate::Unknown);
        commit_transaction(&mut producer).await.unwrap();

        lose_commit(&mut producer, "c").await;
        let _successor = open(&direct, &topic).await;
        assert_fails(commit_transaction(&mut producer).await, ErrorKind::Fenced, Fate::Unknown);
        assert_fails(abort(&mut producer).await, ErrorKind::Fenced, Fate::Unknown);
        assert_eq!(committed(server(), &topic), ["a", "b", "c"]);
    });
}

#[test]
fn a_transaction_survives_cut_connections_and_server_restarts() {
    run(async {
        let dir = tempfile::tempdir().unwrap();
        let mut running = serve(dir.path());
        let direct = connect(Client::builder(), &running.addresses[0].to_string()).await.unwrap();
        ensure_topic(&direct, "t", 2, &[]).await.unwrap();
        let proxy = Proxy::start(running.addresses[0], Some(7));
        let client = connect(Client::builder(), &proxy.address()).await.unwrap();
        let builder = client.producer("t").transactional_id("t").batch_bytes(1);
        let mut producer = produce(builder).await.unwrap();
        let expected: Vec<_> = (0..300).map(|number| format!("{number:03}")).collect();
        for (number, values) in expected.chunks(150).enumerate() {
            for value in values {
                drop(queue(&mut producer, (value, value)).await.unwrap());
            }
            if number == 0 {
                flush(&mut producer).await.unwrap(); // then only the commit meets the new server
            }
            running.stop().unwrap();
            running = serve(dir.path());
            *proxy.server.lock().unwrap() = running.addresses[0];
            commit_transaction(&mut producer).await.unwrap();
        }
        assert_eq!(committed(running.addresses[0], "t"), expected);
        running.stop().unwrap();
    });
}

/// Each record of `__transaction_state` that adds partitions costs the producer a flush.
#[test]
fn the_partitions_of_a_transaction_are_added_together() {
    run(async {
        let dir = tempfile::tempdir().unwrap();
        let running = serve(dir.path());
        let address = running.addresses[0].to_string();
        let client = connect(Client::builder(), &address).await.unwrap();
        ensure_topic(&client, "t", 16, &[]).await.unwrap();
        let mut producer = open(&client, "t").await;
        for _ in 0..2 {
            for partition in 0..16 {
                drop(queue(&mut producer, Record::new("x").partition(partition)).await.unwrap());
            }
            commit_transaction(&mut producer).await.unwrap();
        }
        assert_eq!(committed(running.addresses[0], "t").len(), 32);
        let admin = ringlog_client::blocking::Client::connect(&address).unwrap();
        let records = admin.describe_topic("__transaction_state").unwrap().partitions[0].staged;
        assert!(records < 20, "{records} records");
        running.stop().unwrap();
    });
}

#[test]
fn mistakes_about_transactions_are_named_at_once() {
    run(async {
        let (client, topic) = begin(1, &[]).await;
        let mut plain = produce(client.producer(&topic)).await.unwrap();
        for result in [commit_transaction(&mut plain).await, abort(&mut plain).await] {
            assert!(result.unwrap_err().to_string().contains("`transactional_id`"));
        }
        for (builder, advice) in [
            (client.producer(&topic).idempotence(false), "needs idempotence"),
            (client.producer(&topic).transaction_timeout(Duration::MAX), "timeout"),
        ] {
            let error = produce(builder.transactional_id(&topic)).await.err().unwrap();
            assert_eq!(error.kind(), ErrorKind::Refused, "{error}");
            assert!(error.to_string().contains(advice), "{error}");
        }
    });
}
