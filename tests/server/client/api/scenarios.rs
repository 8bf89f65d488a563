//! The scenarios. This file is compiled twice: `super` is either the async or the blocking API.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

use ringlog_client::internals::partition_for_key;
use ringlog_client::{AckLevel, Codec, ErrorKind, Fate, Position, Record, Start};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::Message;
use ringlog_wire::protocol::api::Api;
use ringlog_wire::protocol::error::{Detail, ErrorBody};
use ringlog_wire::protocol::fetch::{FetchRequest, FetchResponse, PartData, PartHead};

use super::*;
use crate::client::api::{serve, server, topic};
use crate::support::fake;
use crate::support::fake::Log;
use crate::support::fake::ends::{batch_of, log_server};
use crate::support::process::flushed_level;
use crate::support::proxy::Proxy;

const HOUR: Duration = Duration::from_secs(3600);

/// Runs a scenario that waits for a timeout to expire, with a short one. If that also ends a
/// request that should succeed, the machine is slow, and the scenario gets a longer one.
async fn with_shortest_timeout(scenario: impl AsyncFn(Duration) -> Result<()>) {
    let mut timeout = Duration::from_millis(300);
    while let Err(error) = scenario(timeout).await {
        assert!(error.is_retriable() && timeout < Duration::from_secs(30), "{error}");
        timeout *= 3;
    }
}

/// Connects to the shared server, and creates a topic with this many partitions.
async fn begin(partitions: u32, configs: &[(&str, &str)]) -> (Client, String) {
    let client = connect(Client::builder(), &server().to_string()).await.unwrap();
    let topic = topic();
    ensure_topic(&client, &topic, partitions, configs).await.unwrap();
    (client, topic)
}

async fn read_all(client: &Client, topic: &str) -> Vec<ConsumerRecord> {
    let mut consumer = consume(client.consumer(topic).stop_at_end()).await.unwrap();
    let mut records = Vec::new();
    while let Some(record) = recv(&mut consumer).await.unwrap() {
        records.push(record);
    }
    assert!(recv(&mut consumer).await.unwrap().is_none(), "the end stays the end");
    records
}

#[test]
fn records_come_back_as_they_were_sent() {
    run(async {
        let (client, topic) = begin(5, &[("retention.ms", "-1")]).await;
        let time = SystemTime::UNIX_EPOCH + Duration::from_millis(1_700_000_000_123);
        for codec in Codec::ALL {
            let builder = client.producer(&topic).acks(AckLevel::Durable).compression(codec);
            let mut producer = produce(builder).await.unwrap();
            let record = Record::new("20.5").key("kitchen").header("unit", "celsius").time(time);
            let appended = send(&mut producer, record).await.unwrap();
            assert_eq!(appended.partition, partition_for_key(b"kitchen", 5));
            assert_eq!(appended.level, flushed_level());
            let gone = send(&mut producer, Record::tombstone("").partition(3)).await.unwrap();
            assert_eq!(gone.partition, 3);
        }
        let records = read_all(&client, &topic).await;
        assert_eq!(records.len(), 2 * Codec::ALL.len());
        for record in records {
            if record.partition == 3 {
                assert_eq!((record.key.as_deref(), record.value), (Some(&b""[..]), None));
                continue;
            }
            assert_eq!(record.key.as_deref(), Some(&b"kitchen"[..]));
            assert_eq!((&*record.text(), record.time), ("20.5", time));
            assert_eq!(record.headers, [("unit".into(), Some("celsius".into()))]);
        }
    });
}

/// The buffer is much smaller than what is sent, so that `queue` has to wait again and again.
#[test]
fn many_records_are_stored_once_and_in_order_for_each_key() {
    run(async {
        let (client, topic) = begin(4, &[]).await;
        let builder = client.producer(&topic).batch_bytes(2_000).buffer_bytes(10_000);
        let mut producer = produce(builder).await.unwrap();
        let mut deliveries = Vec::new();
        for number in 0..5_000 {
            let (key, value) = (format!("key {}", number % 7), format!("{number:0>30}"));
            deliveries.push(queue(&mut producer, (key, value)).await.unwrap());
        }
        let mut places = BTreeSet::new();
        for delivery in deliveries {
            let appended = wait(&mut producer, delivery).await.unwrap();
            assert!(places.insert((appended.partition, appended.offset.unwrap())));
        }
        let mut next = BTreeMap::new();
        for record in read_all(&client, &topic).await {
            assert!(places.remove(&(record.partition, record.offset)), "{record:?}");
            let number: u32 = record.text().parse().unwrap();
            let due = next.entry(record.key.clone()).or_insert(number % 7);
            assert_eq!(number, *due, "{record:?}");
            *due += 7;
        }
        assert!(places.is_empty(), "every record is there");
    });
}

/// The records behind a refused one were sent already, and the server refuses them, too. They are
/// sent again, and stay in order.
#[test]
fn a_refused_record_fails_alone() {
    run(async {
        let (client, topic) = begin(1, &[("max.message.bytes", "300")]).await;
        let mut producer = produce(client.producer(&topic).batch_bytes(1)).await.unwrap();
        let long = "x".repeat(400);
        let mut deliveries = Vec::new();
        for value in ["a", &long, "b", "c", &long, "d"] {
            deliveries.push(queue(&mut producer, value).await.unwrap());
        }
        let mut offsets = Vec::new();
        for delivery in deliveries {
            offsets.push(wait(&mut producer, delivery).await.map(|appended| appended.offset));
        }
        for refused in [offsets.remove(4), offsets.remove(1)] {
            let error = refused.unwrap_err();
            assert_eq!((error.kind(), error.fate()), (ErrorKind::TooLarge, Fate::NotAppended));
            assert!(error.to_string().starts_with(&format!("{topic}-0: ")), "{error}");
        }
        let offsets: Vec<_> = offsets.into_iter().map(|offset| offset.unwrap()).collect();
        assert_eq!(offsets, [Some(0), Some(1), Some(2), Some(3)]);
        flush(&mut producer).await.expect("every error was told");
        drop(queue(&mut producer, &long).await.unwrap());
        let error = flush(&mut producer).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::TooLarge, "nobody was told before");
        flush(&mut producer).await.expect("it is told once");
        let values: Vec<_> =
            read_all(&client, &topic).await.iter().map(|r| r.text().into_owned()).collect();
        assert_eq!(values, ["a", "b", "c", "d"]);
    });
}

#[test]
fn a_consumer_goes_on_where_another_has_stopped() {
    run(async {
        let (client, topic) = begin(3, &[]).await;
        let mut producer = produce(client.producer(&topic).batch_bytes(100)).await.unwrap();
        for number in 0..300 {
            let number = number.to_string();
            drop(queue(&mut producer, (&number, &number)).await.unwrap());
        }
        flush(&mut producer).await.unwrap();
        let (mut positions, mut seen) = (Vec::new(), BTreeSet::new());
        for take in [1, 10, 100, 1000] {
            let builder = client.consumer(&topic).from(Start::Positions(positions)).stop_at_end();
            let mut consumer = consume(builder).await.unwrap();
            for _ in 0..take {
                let Some(record) = recv(&mut consumer).await.unwrap() else { break };
                assert!(seen.insert(record.text().into_owned()), "{record:?} twice");
            }
            positions = consumer.positions();
        }
        assert_eq!(seen.len(), 300);
        assert_eq!(positions.iter().map(|position| position.offset).sum::<i64>(), 300);
    });
}

#[test]
fn mistakes_are_named_at_once() {
    run(async {
        let (client, topic) = begin(2, &[]).await;
        let error = produce(client.producer("nowhere")).await.err().unwrap();
        assert_eq!(error.kind(), ErrorKind::NoSuchTopic);
        assert!(error.to_string().contains("ensure_topic"), "{error}");
        let mut producer = produce(client.producer(&topic)).await.unwrap();
        let error = send(&mut producer, Record::new("x").partition(2)).await.unwrap_err();
        assert_eq!(
            error.to_string(),
            format!("topic {topic} has no partition 2: it has 2, counted from 0")
        );
        assert!(error.partition() == Some(2) && error.cause().is_none(), "nothing was sent");
        let error = consume(client.consumer(&topic).partitions(&[7])).await.err().unwrap();
        assert_eq!(error.kind(), ErrorKind::NoSuchTopic);
        let mut consumer = consume(client.consumer(&topic).from(Start::Offset(9))).await.unwrap();
        let error = recv(&mut consumer).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::OutOfRange { start: 0, end: 0 });
        assert!(error.partition().is_some() && error.cause().is_some(), "{error:?}");
    });
}

/// The log has lost records that this consumer had read. The consumer must not seem to be at the
/// end.
#[test]
fn an_end_before_the_start_is_an_error() {
    run(async {
        let (client, topic) = begin(1, &[]).await;
        let mut producer = produce(client.producer(&topic)).await.unwrap();
        send(&mut producer, "a").await.unwrap();
        let place = |offset| Start::Positions(vec![Position { partition: 0, offset, epoch: 0 }]);
        for start in [Start::Offset(9), place(9)] {
            let builder = client.consumer(&topic).from(start).stop_at_end();
            let mut consumer = consume(builder).await.unwrap();
            for _ in 0..2 {
                let error = recv(&mut consumer).await.unwrap_err();
                let kind = error.kind();
                let is_told = matches!(kind, ErrorKind::OutOfRange { .. } | ErrorKind::Cut { .. });
                assert!(is_told, "{error:?}");
            }
        }
        let builder = client.consumer(&topic).from(place(1)).stop_at_end();
        assert!(recv(&mut consume(builder).await.unwrap()).await.unwrap().is_none());
    });
}

/// The socket is bound and does not listen, so the port is closed and belongs to this test. Only a
/// server that accepts connections can count the attempts.
#[test]
fn a_closed_port_is_an_error_at_once() {
    run(async {
        let socket = fake::closed_port();
        let patient = || Client::builder().reconnect(HOUR).request_timeout(HOUR);
        let error = connect(patient(), &socket.address).await.err().unwrap();
        assert_eq!(error.kind(), ErrorKind::Connect);
        assert!(error.to_string().contains(&socket.address), "{error}");
        let proxy = Proxy::start(socket.address.parse().unwrap(), None);
        assert!(connect(patient(), &proxy.address()).await.is_err());
        assert_eq!(proxy.connections.load(Ordering::SeqCst), 1);
    });
}

#[test]
fn a_client_can_wait_for_a_server_that_is_still_starting() {
    run(async {
        let log = Mutex::new(Log::default());
        let address = fake::start(move |number, mut peer| {
            while number >= 3
                && let Some((header, body)) = peer.next_after_hello()
            {
                log.lock().unwrap().serve(&mut peer, &header, &body);
            }
        });
        assert!(connect(Client::builder(), &address).await.is_err(), "one attempt");
        let patient = Client::builder().wait_for_server(Duration::from_secs(30));
        connect(patient, &address).await.unwrap();
    });
}

/// All connections break after some kilobytes, again and again.
#[test]
fn broken_connections_lose_nothing_and_repeat_nothing() {
    run(async {
        let (client, topic) = begin(2, &[]).await;
        let proxy = Proxy::start(server(), Some(7));
        let patient = Client::builder().wait_for_server(Duration::from_secs(30));
        let through = connect(patient, &proxy.address()).await.unwrap();
        let mut producer = loop {
            if let Ok(producer) = produce(through.producer(&topic).batch_bytes(600)).await {
                break producer;
            }
        };
        let mut deliveries = Vec::new();
        for number in 0..3_000 {
            let (key, value) = (format!("{}", number % 5), format!("{number:0>40}"));
            deliveries.push(queue(&mut producer, (key, value)).await.unwrap());
        }
        for delivery in deliveries {
            wait(&mut producer, delivery).await.unwrap();
        }
        let mut next = BTreeMap::new();
        let mut consumer = consume(client.consumer(&topic).stop_at_end()).await.unwrap();
        while let Some(record) = recv(&mut consumer).await.unwrap() {
            let number: u32 = record.text().parse().unwrap();
            let due = next.entry(record.key.clone()).or_insert(number % 5);
            assert_eq!(number, *due, "{record:?}");
            *due += 5;
        }
        assert_eq!(next.into_values().sum::<u32>(), 15_000 + 10, "every key is complete");
    });
}

/// An error reports each record's fate correctly: unsent records are not in the log, and those
/// whose acks were lost may be. The producer then continues.
#[test]
fn the_fate_of_failed_records_is_never_wrong() {
    run(with_shortest_timeout(async |timeout| {
        let dir = tempfile::tempdir().unwrap();
        let running = serve(dir.path());
        let proxy = Proxy::start(running.addresses[0], None);
        let builder = Client::builder().request_timeout(timeout).reconnect(timeout * 2 / 3);
        let client = connect(builder, &proxy.address()).await?;
        ensure_topic(&client, "t", 1, &[]).await?;
        let mut producer = produce(client.producer("t")).await?;
        send(&mut producer, "stored").await?;

        proxy.mute.store(true, Ordering::SeqCst);
        let error = send(&mut producer, "perhaps").await.unwrap_err();
        assert_eq!(error.fate(), Fate::Unknown, "{error}");
        assert!(error.is_retriable(), "{error}");
        running.stop().unwrap();
        let error = send(&mut producer, "never").await.unwrap_err();
        assert_eq!(error.fate(), Fate::NotAppended, "{error}");

        let running = serve(dir.path());
        *proxy.server.lock().unwrap() = running.addresses[0];
        proxy.mute.store(false, Ordering::SeqCst);
        send(&mut producer, "again").await?;
        let client = connect(Client::builder(), &running.addresses[0].to_string()).await.unwrap();
        let values: Vec<_> =
            read_all(&client, "t").await.iter().map(|r| r.text().into_owned()).collect();
        assert_eq!(values, ["stored", "perhaps", "again"]);
        drop(producer);
        running.stop().unwrap();
        Ok(())
    }));
}

#[test]
fn a_lingering_batch_leaves_when_its_time_is_up_or_on_a_flush() {
    run(async {
        let (client, topic) = begin(1, &[]).await;
        let linger = Duration::from_millis(200);
        let mut producer = produce(client.producer(&topic).linger(linger)).await.unwrap();
        for value in ["a", "b"] {
            let began = Instant::now();
            send(&mut producer, value).await.unwrap();
            assert!(began.elapsed() >= linger);
        }
        let patient = client.producer(&topic).linger(Duration::from_secs(3600)).in_flight(1);
        let mut producer = produce(patient).await.unwrap();
        drop(queue(&mut producer, "c").await.unwrap());
        assert_eq!(read_all(&client, &topic).await.len(), 2);
        flush(&mut producer).await.unwrap();
        assert_eq!(read_all(&client, &topic).await.len(), 3);
    });
}

#[test]
fn without_idempotence_a_record_is_never_sent_twice() {
    run(with_shortest_timeout(async |timeout| {
        let (client, topic) = begin(1, &[]).await;
        let proxy = Proxy::start(server(), None);
        let builder = Client::builder().request_timeout(timeout);
        let through = connect(builder, &proxy.address()).await?;
        let mut producer = produce(through.producer(&topic).idempotence(false)).await?;
        send(&mut producer, "stored").await?;
        proxy.mute.store(true, Ordering::SeqCst);
        let connections = proxy.connections.load(Ordering::SeqCst);
        assert_eq!(send(&mut producer, "once").await.unwrap_err().fate(), Fate::Unknown);
        assert_eq!(proxy.connections.load(Ordering::SeqCst), connections, "it does not reconnect");
        let mut consumer = consume(client.consumer(&topic).from(Start::Offset(1))).await.unwrap();
        recv(&mut consumer).await.expect("the unanswered record is stored");
        proxy.mute.store(false, Ordering::SeqCst);
        send(&mut producer, "later").await?;
        let values: Vec<_> =
            read_all(&client, &topic).await.iter().map(|r| r.text().into_owned()).collect();
        assert_eq!(values, ["stored", "once", "later"]);
        Ok(())
    }));
}

/// A consumer must not continue in a re-created topic as if it were the old one.
#[test]
fn a_replaced_topic_is_an_error() {
    run(async {
        let mut log = Log::default();
        log.append(0, &batch_of(&["a", "b"], Codec::None));
        let log = Arc::new(Mutex::new(log));
        let address = log_server(&log, 1).remove(0);
        let client = connect(Client::builder(), &address).await.unwrap();
        let mut consumer = consume(client.consumer("t")).await.unwrap();
        for value in ["a", "b"] {
            assert_eq!(recv(&mut consumer).await.unwrap().unwrap().text(), value);
        }
        log.lock().unwrap().generation += 1;
        let error = recv(&mut consumer).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::TopicReplaced, "{error}");
    });
}

/// One byte of the second record has changed on the server's disk.
#[test]
fn damaged_records_are_skipped_on_request_and_named() {
    run(async {
        let mut log = Log::default();
        for value in ["a", "damaged", "c"] {
            log.append(0, &batch_of(&[value], Codec::None));
        }
        let bytes = log.bytes.get_mut(&0).unwrap();
        let at = bytes.windows(7).position(|seven| seven == b"damaged").unwrap();
        bytes[at] ^= 1;
        let address = log_server(&Arc::new(Mutex::new(log)), 1).remove(0);
        let client = connect(Client::builder(), &address).await.unwrap();
        let mut consumer = consume(client.consumer("t").skip_damage().stop_at_end()).await.unwrap();
        for value in ["a", "c"] {
            assert_eq!(recv(&mut consumer).await.unwrap().unwrap().text(), value);
        }
        assert!(recv(&mut consumer).await.unwrap().is_none());
        assert_eq!(consumer.skipped(), [(0, 1..2)]);
        assert_eq!(consumer.skipped(), [], "they are named once");
    });
}

/// The leader epoch reveals that a crash has lost records that this consumer had read.
#[test]
fn a_log_that_was_cut_is_an_error() {
    run(async {
        let mut log = Log::default();
        log.append(0, &batch_of(&["a", "b"], Codec::None));
        let (log, fetches) = (Mutex::new(log), AtomicUsize::new(0));
        let address = fake::start(move |_, mut peer| {
            while let Some((header, body)) = peer.next_after_hello() {
                let is_fetch = header.api == Api::Fetch.to_wire();
                if !is_fetch || fetches.fetch_add(1, Ordering::SeqCst) == 0 {
                    log.lock().unwrap().serve(&mut peer, &header, &body);
                    continue;
                }
                let asked = FetchRequest::parse(&body).unwrap().parts.iter().next().unwrap();
                assert_eq!((asked.offset, asked.last_epoch), (2, 0));
                let mut bytes = Vec::new();
                let detail = Detail::Diverged { epoch: 0, end: 1 };
                ErrorBody { message: "cut at 1", detail }.encode(&mut bytes);
                let (error, len) = (ErrorCode::FencedLeaderEpoch.code(), bytes.len() as u32);
                let (handle, start, high_watermark) = (asked.handle, 0, 1);
                let head = PartHead { handle, error, start, high_watermark, len };
                let parts = vec![PartData { head, bytes: &bytes }];
                peer.answer(&header, &FetchResponse { parts });
            }
        });
        let client = connect(Client::builder(), &address).await.unwrap();
        let mut consumer = consume(client.consumer("t")).await.unwrap();
        for value in ["a", "b"] {
            assert_eq!(recv(&mut consumer).await.unwrap().unwrap().text(), value);
        }
        let error = recv(&mut consumer).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Cut { end: 1, epoch: 0 }, "{error}");
    });
}
