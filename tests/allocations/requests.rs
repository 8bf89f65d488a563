//! Once it has warmed up, a shard allocates nothing for Kafka's Produce.

use std::io::{Read, Write};
use std::net::TcpStream;

use ringlog::server::config::{AutotuneFlag, Flags};
use ringlog_engine::format::batch::Codec;
use ringlog_kafka::messages::MetadataRequest;

use crate::counting::made_by_shards;
use crate::support::{batch, kafka, one_shard};

const ROUNDS: usize = 100;

fn response(stream: &mut TcpStream) -> Vec<u8> {
    let mut frame = vec![0; 4];
    stream.read_exact(&mut frame).unwrap();
    frame.resize(4 + u32::from_be_bytes(*frame.first_chunk().unwrap()) as usize, 0);
    stream.read_exact(&mut frame[4..]).unwrap();
    frame
}

#[test]
fn kafkas_produce_allocates_nothing_for_a_request_or_a_partition() {
    let dir = tempfile::tempdir().unwrap();
    let flags = Flags {
        data_dir: Some(vec![dir.path().into()]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        kafka: Some(vec!["127.0.0.1:0".into()]),
        shards: Some(1),
        autotune: Some(AutotuneFlag::Off),
        ..Flags::default()
    };
    let server = ringlog::server::start(flags).unwrap();
    one_shard::client(&server).create_topic("t", 8, &[("retention.ms", "-1")]).unwrap();
    let mut stream = TcpStream::connect(server.kafka[0]).unwrap();
    let batch = batch(&[b"a record"], Codec::None, 1);
    // The requests have both encodings, and very different sizes.
    let shapes = [(7, 1), (12, 8), (12, 1), (7, 3)].repeat(5);
    let frame = |&(version, partitions): &(i16, i32)| {
        let batches: Vec<_> = (0..partitions).map(|index| (index, &batch[..])).collect();
        kafka::produce(version, -1, &batches)
    };
    let frames: Vec<u8> = shapes.iter().flat_map(frame).collect();
    let mut load = || {
        for _ in 0..ROUNDS {
            stream.write_all(&frames).unwrap();
            for &(version, _) in &shapes {
                let produced = kafka::produced(version, &response(&mut stream));
                assert!(produced.iter().all(|(error, _)| *error == 0), "{produced:?}");
            }
        }
    };
    load();
    // Indexes and queues still grow now and then, and the journal gets new files.
    let (count, requests) = (made_by_shards(load), ROUNDS * shapes.len());
    assert!(count < requests / 5, "{count} allocations for {requests} requests");
    let metadata = || {
        stream.write_all(&kafka::frame(12, MetadataRequest::default(), &[])).unwrap();
        response(&mut stream);
    };
    assert!(made_by_shards(metadata) > 0, "the count misses the shard");
    server.stop().unwrap();
}
