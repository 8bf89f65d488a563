//! Producers and consumers of the client, with a server that loses connections, moves partitions,
//! restarts or has damaged records.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::support::fake::ends::{LONG, SHORT, batch_of, log_server};
use crate::support::fake::{Log, Peer, produced, start};
use crate::support::records::{send_all, values_in};
use ringlog_client::blocking::{Client, Consumer};
use ringlog_client::internals::Cause;
use ringlog_client::{ErrorKind, Fate, Result, Start};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::format::batch::{self, Codec};
use ringlog_wire::protocol::api::Api;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::offsets::special;
use ringlog_wire::types::ShardId;

/// Starts a server of this log, and connects to it.
fn serve(log: Log, shards: u16) -> (Client, Arc<Mutex<Log>>) {
    let log = Arc::new(Mutex::new(log));
    (Client::connect(&log_server(&log, shards)[0]).unwrap(), log)
}

/// Sends three batches without idempotence, and returns the offset or the error of each.
fn send_three(address: &str) -> [Result<Option<i64>>; 3] {
    let builder = Client::connect(address).unwrap().producer("t").idempotence(false);
    let mut producer = builder.batch_bytes(1).open().unwrap();
    let deliveries = ["a", "b", "c"].map(|value| producer.queue(value).unwrap());
    producer.flush().unwrap();
    deliveries.map(|delivery| producer.wait(delivery).map(|appended| appended.offset))
}

/// The server answers only when the client has fallen silent, so it sees all batches in flight.
#[test]
fn a_producer_acks_in_order_and_keeps_its_in_flight_limit() {
    for codec in [Codec::Zstd, Codec::None] {
        let (log, most) = (Mutex::new(Log::default()), Arc::new(AtomicUsize::new(0)));
        let seen = Arc::clone(&most);
        let address = start(move |_, mut peer| {
            while let Some(first) = peer.next_after_hello() {
                peer.stream.set_read_timeout(Some(SHORT)).unwrap();
                let later = std::iter::from_fn(|| peer.next());
                let requests = Vec::from_iter([first].into_iter().chain(later));
                peer.stream.set_read_timeout(None).unwrap();
                let batches = requests.iter().filter(|it| it.0.api == Api::Produce.to_wire());
                seen.fetch_max(batches.count(), Ordering::SeqCst);
                for (header, body) in requests {
                    log.lock().unwrap().serve(&mut peer, &header, &body);
                }
            }
        });
        let client = Client::connect(&address).unwrap();
        let builder = client.producer("t").idempotence(false).compression(codec);
        let values = Vec::from_iter((0..200).map(|i| format!("value {i}")));
        let acks = send_all(builder.batch_bytes(300).in_flight(3), 0, 1, &values);
        assert!(acks.iter().map(|ack| ack.offset.unwrap()).eq(0..200), "{acks:?}");
        assert!(most.load(Ordering::SeqCst) <= 3, "the limit holds");
        assert_eq!(values_in(&client, "t", 0), values);
    }
}

/// A refused batch has an ack with the reason. The batches around it are not affected.
#[test]
fn a_refused_batch_is_told_apart() {
    let address = start(|_, mut peer| {
        let mut number = 0;
        let log = Mutex::new(Log::default());
        while let Some((header, body)) = peer.next_after_hello() {
            if header.api == Api::Produce.to_wire() {
                number += 1;
                if number == 2 {
                    peer.refuse(&header, ErrorCode::InvalidRecord, Detail::None);
                    continue;
                }
            }
            log.lock().unwrap().serve(&mut peer, &header, &body);
        }
    });
    let [first, refused, last] = send_three(&address);
    assert_eq!((first.unwrap(), last.unwrap()), (Some(0), Some(1)));
    let refused = refused.unwrap_err();
    assert_eq!(refused.server_code(), Some(ErrorCode::InvalidRecord));
    assert!(refused.to_string().ends_with(": no"), "{refused}");
}

/// The connection breaks in the middle of a response. Exactly the unacked records fail, and nothing
/// is sent again.
#[test]
fn a_lost_connection_fails_the_unacked() {
    let (log, produces) = (Mutex::new(Log::default()), Arc::new(AtomicUsize::new(0)));
    let seen = Arc::clone(&produces);
    let address = start(move |_, mut peer| {
        while let Some((header, body)) = peer.next_after_hello() {
            // The first batch is acked. The ack of the second breaks off. The third is dropped.
            if header.api == Api::Produce.to_wire() && seen.fetch_add(1, Ordering::SeqCst) == 1 {
                peer.next();
                return peer.raw(&Peer::encoded(&header, &produced(1))[..20]);
            }
            log.lock().unwrap().serve(&mut peer, &header, &body);
        }
    });
    let [first, unacked @ ..] = send_three(&address);
    assert_eq!(first.unwrap(), Some(0));
    for error in unacked.map(Result::unwrap_err) {
        assert_eq!((error.kind(), error.fate()), (ErrorKind::Disconnected, Fate::Unknown));
    }
    assert_eq!(produces.load(Ordering::SeqCst), 2, "nothing was sent again");
}

/// The errors NOT_OWNER and STALE_HANDLE mean that the client's metadata is old, so it is read
/// again.
#[test]
fn moved_partitions_are_found_again() {
    let (client, log) =
        serve(Log { owner: 1, generation: 1, handles_wrong: 2, ..Log::default() }, 2);
    assert_eq!(client.list_offsets("t", 0, special::LATEST).unwrap().0, 0);
    assert_eq!(client.partition("t", 0).unwrap().shard, ShardId(1));
    // The partition moves to another shard while the client remembers the old one.
    log.lock().unwrap().owner = 0;
    assert_eq!(client.list_offsets("t", 0, special::EARLIEST).unwrap().0, 0);
    assert_eq!(client.partition("t", 0).unwrap().shard, ShardId(0));
    // The topic is deleted and re-created. The client asks by name, so it gets the new one.
    log.lock().unwrap().generation = 2;
    assert_eq!(client.list_offsets("t", 0, special::EARLIEST).unwrap().0, 0);
    let error = client.list_offsets("unknown", 0, special::LATEST).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::NoSuchTopic, "{error}");
}

/// A server that always answers STALE_HANDLE is not asked for ever.
#[test]
fn refreshing_ends() {
    let (client, _) = serve(Log { generation: 1, handles_wrong: 1000, ..Log::default() }, 1);
    let error = client.list_offsets("t", 0, special::LATEST).unwrap_err();
    assert_eq!(error.server_code(), Some(ErrorCode::StaleHandle), "{error}");
}

/// The offsets and values of the next `count` records.
fn take(consumer: &mut Consumer, count: usize) -> Vec<(i64, String)> {
    let records = (0..count).map(|_| consumer.recv_within(LONG).unwrap().expect("a record"));
    records.map(|record| (record.offset, record.text().into_owned())).collect()
}

/// The consumer starts in the middle of a batch, and the last batch of a response may be cut. With
/// every codec it returns each record from its start on exactly once.
#[test]
fn a_consumer_skips_and_resumes() {
    for codec in Codec::ALL {
        let mut log = Log::default();
        for chunk in 0..5 {
            let values: Vec<String> = (0..4).map(|i| format!("v{}", chunk * 4 + i)).collect();
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            log.append(0, &batch_of(&values, codec));
        }
        let one = batch::scan(&log.bytes[&0]).next().unwrap().bytes.len() as u32;
        let (client, _) = serve(log, 1);
        for max_bytes in [1, one * 5 / 2, 1 << 20] {
            for from in [6, 18] {
                let builder = client.consumer("t").from(Start::Offset(from)).stop_at_end();
                let mut consumer = builder.fetch_bytes(max_bytes).open().unwrap();
                let want: Vec<_> = (from..20).map(|i| (i, format!("v{i}"))).collect();
                assert_eq!(take(&mut consumer, want.len()), want, "{codec:?} at {max_bytes}");
                assert_eq!(consumer.recv().unwrap(), None);
            }
        }
    }
}

#[test]
fn a_consumer_follows_the_end() {
    let (client, log) = serve(Log::default(), 1);
    let mut consumer = client.consumer("t").from(Start::Latest).open().unwrap();
    assert_eq!(consumer.recv_within(SHORT).unwrap(), None, "the log is empty");
    log.lock().unwrap().append(0, &batch_of(&["x", "y"], Codec::Lz4));
    assert_eq!(take(&mut consumer, 2), [(0, "x".to_owned()), (1, "y".to_owned())]);
    assert_eq!(consumer.positions()[0].offset, 2);
}

/// If the offset is outside the log, the error carries the valid range.
#[test]
fn out_of_range_positions() {
    let mut log = Log { start: 100, ..Log::default() };
    log.append(0, &batch_of(&["a", "b"], Codec::None));
    let (client, log) = serve(log, 1);
    let consumer = |offset| client.consumer("t").from(Start::Offset(offset)).open().unwrap();
    for offset in [99, 103] {
        let error = consumer(offset).recv().unwrap_err();
        assert_eq!(error.kind(), ErrorKind::OutOfRange { start: 100, end: 102 });
        assert!(error.to_string().contains(&format!("offset {offset} ")), "{error}");
    }
    let mut at_end = consumer(102);
    assert_eq!(at_end.recv_within(SHORT).unwrap(), None, "the end itself is in range");
    log.lock().unwrap().append(0, &batch_of(&["c"], Codec::None));
    assert_eq!(take(&mut at_end, 1), [(102, "c".to_owned())]);
}

/// A damaged batch stops the consumer after the last valid record, however often it polls.
#[test]
fn damage_is_reported_where_it_is() {
    let mut log = Log::default();
    log.append(0, &batch_of(&["a", "b"], Codec::None));
    log.append(0, &batch_of(&["c"], Codec::None));
    *log.bytes.get_mut(&0).unwrap().last_mut().unwrap() ^= 1;
    let mut consumer = serve(log, 1).0.consumer("t").open().unwrap();
    take(&mut consumer, 2);
    for _ in 0..2 {
        let error = consumer.recv().unwrap_err();
        assert!(matches!(error.cause(), Some(Cause::Records { offset: 2, .. })), "{error}");
        assert!(error.to_string().contains("checksum"), "{error}");
    }
    assert_eq!(consumer.positions()[0].offset, 2);
}

/// A consumer opens a new connection when it loses one. If the topic was deleted and re-created, it
/// does not read on as if it were the old one.
#[test]
fn consumers_reopen() {
    let mut log = Log::default();
    for value in ["a", "b", "c"] {
        log.append(0, &batch_of(&[value], Codec::None));
    }
    let log = Arc::new(Mutex::new(log));
    let shared = Arc::clone(&log);
    let address = start(move |_, mut peer| {
        let mut fetches = 0;
        while let Some((header, body)) = peer.next_after_hello() {
            fetches += usize::from(header.api == Api::Fetch.to_wire());
            if fetches == 2 {
                return;
            }
            shared.lock().unwrap().serve(&mut peer, &header, &body);
        }
    });
    let client = Client::connect(&address).unwrap();
    let mut consumer = client.consumer("t").fetch_bytes(1).open().unwrap();
    assert!(take(&mut consumer, 3).iter().map(|(offset, _)| *offset).eq(0..3));
    log.lock().unwrap().generation += 1;
    let error = consumer.recv().unwrap_err();
    assert_eq!(error.kind(), ErrorKind::TopicReplaced, "{error}");
}

/// A server that stops says so first. The consumer then waits until it is back.
#[test]
fn consumers_wait_for_a_server_that_restarts() {
    let mut log = Log::default();
    log.append(0, &batch_of(&["a"], Codec::None));
    let log = Mutex::new(log);
    let stopping = AtomicUsize::new(4);
    let address = start(move |_, mut peer| {
        while let Some((header, body)) = peer.next_after_hello() {
            let fetch = header.api == Api::Fetch.to_wire();
            let left = stopping.load(Ordering::SeqCst);
            if fetch && left > 0 {
                stopping.store(left - 1, Ordering::SeqCst);
                peer.refuse(&header, ErrorCode::ShuttingDown, Detail::None);
                return;
            }
            log.lock().unwrap().serve(&mut peer, &header, &body);
        }
    });
    let impatient = Client::builder().reconnect(Duration::ZERO).connect(&address).unwrap();
    let error = impatient.consumer("t").open().unwrap().recv().unwrap_err();
    assert_eq!(error.server_code(), Some(ErrorCode::ShuttingDown), "{error}");
    let mut consumer = Client::connect(&address).unwrap().consumer("t").open().unwrap();
    assert_eq!(take(&mut consumer, 1), [(0, "a".to_owned())]);
}
