//! Producers and consumers of the client, with a server that loses connections, moves partitions,
//! restarts or has damaged records.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::support::fake::ends::{LONG, batch_of, client, log_server, transports};
use crate::support::fake::{Log, Peer, produced, start};
use ringlog_client::raw::{
    Consumer, ConsumerOptions, Error, OutOfRange, Producer, ProducerOptions, Resume, Start,
    Transport, resume_point,
};
use ringlog_engine::format::batch::{self, Codec};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::Message;
use ringlog_wire::protocol::api::Api;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::offsets::special;
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::types::{Offset, ShardId};

fn producer_options(batch_bytes: usize) -> ProducerOptions {
    // A batch ends only when it is full, so tests know which record is in which batch.
    let more = ProducerOptions { idempotent: false, ..ProducerOptions::default() };
    ProducerOptions { batch_bytes, linger: LONG, ack_timeout: LONG, ..more }
}

/// Every record is acked once and in order, and is in the log as it was sent.
#[test]
fn a_producer_acks_in_order() {
    for (transport, codec) in transports().into_iter().zip([Codec::Zstd, Codec::None]) {
        let log = Arc::new(Mutex::new(Log::default()));
        let address = log_server(&log, 1).remove(0);
        let mut client = client(&address, transport);
        let options = ProducerOptions { codec, in_flight_max: 3, ..producer_options(300) };
        let mut producer = Producer::new(&mut client, "t", 0, options).unwrap();
        for i in 0..200 {
            producer.send(None, Some(format!("value {i}").as_bytes()), &[], i).unwrap();
            assert!(producer.unacked().count() <= 3, "the cap holds");
        }
        producer.finish().unwrap();
        let (mut next, mut batches) = (0, 0);
        for ack in producer.drain_acks() {
            let met = ack.result.unwrap();
            assert_eq!((met.base.unwrap().get(), ack.sent.number), (next, batches));
            assert_eq!(ack.sent.first_record, next as u64);
            next += i64::from(ack.sent.records);
            batches += 1;
        }
        assert_eq!(next, 200);
        assert!(batches > 1);
        let mut values = Vec::new();
        let all = ConsumerOptions { max_bytes: 500, ..ConsumerOptions::default() };
        let mut consumer = Consumer::new(&mut client, "t", 0, Start::Earliest, all).unwrap();
        while values.len() < 200 {
            consumer
                .poll(|record| {
                    assert_eq!(record.offset as usize, values.len());
                    values.push(String::from_utf8(record.value.unwrap().to_vec()).unwrap());
                })
                .unwrap();
        }
        assert!(values.iter().enumerate().all(|(i, value)| *value == format!("value {i}")));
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
    let mut client = client(&address, Transport::Blocking);
    let mut producer = Producer::new(&mut client, "t", 0, producer_options(1)).unwrap();
    for value in ["a", "b", "c"] {
        producer.send(None, Some(value.as_bytes()), &[], 1).unwrap();
    }
    producer.finish().unwrap();
    let acks: Vec<_> = producer.drain_acks().collect();
    assert_eq!(acks.len(), 3);
    assert_eq!(acks[0].result.as_ref().unwrap().base, Some(Offset::ZERO));
    let refused = acks[1].result.as_ref().unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::InvalidRecord));
    assert_eq!(refused.message, "no");
    assert_eq!(acks[2].result.as_ref().unwrap().base, Offset::new(1));
}

/// The connection breaks in the middle of a response. The error names exactly the unacked records,
/// nothing is sent again, and the end of the log shows where to continue.
#[test]
fn a_lost_connection_names_the_unacked() {
    for transport in transports() {
        let log = Arc::new(Mutex::new(Log::default()));
        let shared = Arc::clone(&log);
        let produces = Arc::new(AtomicUsize::new(0));
        let seen = Arc::clone(&produces);
        let address = start(move |_, mut peer| {
            while let Some((header, body)) = peer.next_after_hello() {
                if header.api != Api::Produce.to_wire() {
                    shared.lock().unwrap().serve(&mut peer, &header, &body);
                    continue;
                }
                // The first batch is acked. The second is appended, but its ack breaks off. The
                // third is dropped.
                match seen.fetch_add(1, Ordering::SeqCst) {
                    1 => {
                        peer.next();
                        let batches = ProduceRequest::parse(&body).unwrap().batches.to_vec();
                        let base = shared.lock().unwrap().append(0, &batches);
                        let answer = Peer::encoded(&header, &produced(base));
                        peer.raw(&answer[..20]);
                        return;
                    }
                    _ => {
                        shared.lock().unwrap().serve(&mut peer, &header, &body);
                    }
                }
            }
        });
        let mut client = client(&address, transport);
        let mut producer = Producer::new(&mut client, "t", 0, producer_options(1)).unwrap();
        for value in ["first", "second", "third", "open"] {
            producer.send(None, Some(value.as_bytes()), &[], 1).unwrap();
        }
        let error = loop {
            match producer.poll(LONG) {
                Ok(_) => {}
                Err(error) => break error,
            }
        };
        assert!(error.is_disconnect(), "{error}");
        let acked: Vec<_> = producer.drain_acks().map(|ack| ack.sent.number).collect();
        assert_eq!(acked, [0]);
        let unacked: Vec<_> = producer.unacked().copied().collect();
        assert_eq!(unacked.iter().map(|sent| sent.number).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(producer.open_records(), 1);
        assert!(producer.finish().is_err(), "nothing goes on by itself");
        assert_eq!(producer.unacked().count(), 2);

        let sent = (Offset::new(1).unwrap(), producer.records_sent());
        let settle = Duration::from_millis(1);
        let resume = resume_point(&mut client, "t", 0, sent, &unacked, settle).unwrap();
        assert_eq!(resume, Resume::From { record: 2, end: 2 });
        assert_eq!(produces.load(Ordering::SeqCst), 2, "nothing was sent again");
    }
}

/// The errors NOT_OWNER and STALE_HANDLE mean that the client's metadata is old, so it is read
/// again.
#[test]
fn moved_partitions_are_found_again() {
    for transport in transports() {
        let log = Log { owner: 1, generation: 1, handles_wrong: 2, ..Log::default() };
        let log = Arc::new(Mutex::new(log));
        let address = log_server(&log, 2).remove(0);
        let mut client = client(&address, transport);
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
        assert!(matches!(error, Error::NoPartition { .. }), "{error}");
    }
}

/// A server that always answers STALE_HANDLE is not asked for ever.
#[test]
fn refreshing_ends() {
    let log = Arc::new(Mutex::new(Log { generation: 1, handles_wrong: 1000, ..Log::default() }));
    let address = log_server(&log, 1).remove(0);
    let mut client = client(&address, Transport::Blocking);
    let error = client.list_offsets("t", 0, special::LATEST).unwrap_err();
    assert_eq!(error.server_code(), Some(ErrorCode::StaleHandle), "{error}");
}

fn consume(consumer: &mut Consumer, polls: usize) -> Vec<(i64, String)> {
    let mut got = Vec::new();
    for _ in 0..polls {
        consumer
            .poll(|record| {
                let value = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
                got.push((record.offset, value));
            })
            .unwrap();
    }
    got
}

/// The consumer starts in the middle of a batch, and the last batch of a response may be cut. With
/// every codec it returns each record from its start on exactly once.
#[test]
fn a_consumer_skips_and_resumes() {
    for transport in transports() {
        for codec in Codec::ALL {
            let mut log = Log::default();
            for chunk in 0..5 {
                let values: Vec<String> = (0..4).map(|i| format!("v{}", chunk * 4 + i)).collect();
                let values: Vec<&str> = values.iter().map(String::as_str).collect();
                log.append(0, &batch_of(&values, codec));
            }
            let one = batch::scan(&log.bytes[&0]).next().unwrap().bytes.len() as u32;
            let log = Arc::new(Mutex::new(log));
            let address = log_server(&log, 1).remove(0);
            let mut client = client(&address, transport);
            for (max_bytes, prefetch) in [(1, true), (one * 5 / 2, false), (1 << 20, true)] {
                let options = ConsumerOptions { max_bytes, prefetch, ..ConsumerOptions::default() };
                let mut consumer =
                    Consumer::new(&mut client, "t", 0, Start::Offset(6), options).unwrap();
                let got = consume(&mut consumer, 6);
                let want: Vec<_> = (6..20).map(|i| (i, format!("v{i}"))).collect();
                assert_eq!(got, want, "{} at {max_bytes}", codec.name());
                consumer.seek(18);
                assert_eq!(consume(&mut consumer, 1).first().unwrap().0, 18);
            }
        }
    }
}

#[test]
fn a_consumer_follows_the_end() {
    for transport in transports() {
        let log = Arc::new(Mutex::new(Log::default()));
        let address = log_server(&log, 1).remove(0);
        let mut client = client(&address, transport);
        let options = ConsumerOptions::default();
        let mut consumer = Consumer::new(&mut client, "t", 0, Start::Latest, options).unwrap();
        let polled = consumer.poll(|_| panic!("the log is empty")).unwrap();
        assert!(polled.at_end());
        log.lock().unwrap().append(0, &batch_of(&["x", "y"], Codec::Lz4));
        // The answer may come from a fetch that was sent before the append, and be empty.
        let mut got = consume(&mut consumer, 1);
        got.extend(consume(&mut consumer, 1));
        assert_eq!(got, [(0, "x".to_owned()), (1, "y".to_owned())]);
        assert_eq!(consumer.position(), 2);
    }
}

/// If the offset is outside the log, the error carries the valid range. The consumer's options
/// decide whether to fail or to continue from one of its ends.
#[test]
fn out_of_range_positions() {
    let mut log = Log { start: 100, ..Log::default() };
    log.append(0, &batch_of(&["a", "b"], Codec::None));
    let log = Arc::new(Mutex::new(log));
    let address = log_server(&log, 1).remove(0);
    let mut client = client(&address, Transport::Blocking);
    let mut consumer = |offset, out_of_range| {
        let options = ConsumerOptions { out_of_range, ..ConsumerOptions::default() };
        Consumer::new(&mut client, "t", 0, Start::Offset(offset), options).unwrap()
    };
    for offset in [99, 103] {
        let error = consumer(offset, OutOfRange::Fail).poll(|_| {}).unwrap_err();
        let expected = matches!(
            error,
            Error::OutOfRange { offset: at, start: 100, end: 102 } if at == offset
        );
        assert!(expected, "{error}");
    }
    let mut earliest = consumer(99, OutOfRange::Earliest);
    assert_eq!(consume(&mut earliest, 2).len(), 2);
    let mut latest = consumer(103, OutOfRange::Latest);
    assert_eq!(consume(&mut latest, 1).len(), 0);
    assert_eq!(latest.position(), 102);
    let mut at_end = consumer(102, OutOfRange::Fail);
    assert!(at_end.poll(|_| {}).unwrap().at_end(), "the end itself is in range");
}

/// A damaged batch stops the consumer after the last valid record, however often it polls.
#[test]
fn damage_is_reported_where_it_is() {
    let mut log = Log::default();
    log.append(0, &batch_of(&["a", "b"], Codec::None));
    log.append(0, &batch_of(&["c"], Codec::None));
    let bytes = log.bytes.get_mut(&0).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    let log = Arc::new(Mutex::new(log));
    let address = log_server(&log, 1).remove(0);
    let mut client = client(&address, Transport::Blocking);
    let options = ConsumerOptions::default();
    let mut consumer = Consumer::new(&mut client, "t", 0, Start::Earliest, options).unwrap();
    let mut seen = 0;
    for _ in 0..2 {
        let error = consumer.poll(|_| seen += 1).unwrap_err();
        assert!(matches!(error, Error::Records { offset: 2, .. }), "{error}");
        assert!(error.to_string().contains("checksum"), "{error}");
    }
    assert_eq!((seen, consumer.position()), (2, 2));
}

/// A consumer opens a new connection when it loses one. If the topic was deleted and re-created, it
/// does not read on as if it were the old one.
#[test]
fn consumers_reopen() {
    for transport in transports() {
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
        let mut client = client(&address, transport);
        let options = ConsumerOptions { max_bytes: 1, ..ConsumerOptions::default() };
        let mut consumer = Consumer::new(&mut client, "t", 0, Start::Earliest, options).unwrap();
        let mut got = Vec::new();
        while got.len() < 3 {
            consumer.poll_through(&mut client, |record| got.push(record.offset)).unwrap();
        }
        assert_eq!(got, [0, 1, 2]);
        log.lock().unwrap().generation += 1;
        let error = consumer.poll_through(&mut client, |_| panic!("not ours")).unwrap_err();
        assert!(matches!(error, Error::TopicReplaced { .. }), "{error}");
    }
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
    let mut client = client(&address, Transport::Blocking);
    let options = ConsumerOptions::default();
    let mut consumer = Consumer::new(&mut client, "t", 0, Start::Earliest, options).unwrap();
    let error = consumer.poll(|_| panic!("it stops")).unwrap_err();
    assert_eq!(error.server_code(), Some(ErrorCode::ShuttingDown), "{error}");
    let mut seen = 0;
    consumer.poll_through(&mut client, |_| seen += 1).unwrap();
    assert_eq!(seen, 1);
}
