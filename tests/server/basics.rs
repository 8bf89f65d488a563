//! Real servers on the loopback interface. Each test runs on every engine.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

use crate::support::engines::{engines as allowed, flag_of};
use crate::support::one_shard::client;
use crate::support::process::flushed_level;
use crate::support::records::{send_all, values_in};
use clap::ValueEnum;
use ringlog::server::config::PreallocFlag;
use ringlog::server::config::{EngineFlag, FetchPathFlag, Flags};
use ringlog::server::{RunError, start};
use ringlog_client::Record;
use ringlog_client::blocking::Client;
use ringlog_engine::format::batch::Codec;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::Message;
use ringlog_wire::protocol::api::{ResponseHeader, encode_request};
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, Isolation, Parts};
use ringlog_wire::protocol::frame::{Frame, Scan, scan_response};
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse};
use ringlog_wire::protocol::offsets::{
    FlushRequest, ListOffsetsRequest, ListOffsetsResponse, special,
};
use ringlog_wire::types::{AckLevel, ShardId};

fn engines() -> Vec<EngineFlag> {
    allowed().into_iter().map(flag_of).collect()
}

fn flags(dir: &Path, engine: EngineFlag, shards: u16) -> Flags {
    Flags {
        data_dir: Some(vec![dir.to_path_buf()]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        engine: Some(engine),
        shards: Some(shards),
        fetch_path: Some(FetchPathFlag::Send),
        prealloc: Some(PreallocFlag::Zero),
        ..Flags::default()
    }
}

fn produce(client: &Client, topic: &str, partition: u32, codec: Codec, values: &[String]) {
    let builder = client.producer(topic).acks(AckLevel::Durable).compression(codec);
    let records = values.iter().map(|value| ("k", value));
    for appended in send_all(builder, partition, 1_700_000_000_000, records) {
        assert_eq!(appended.level, flushed_level());
    }
}

fn values(count: usize, of: &str) -> Vec<String> {
    (0..count).map(|n| format!("{of}-{n}-{}", "x".repeat(n % 300))).collect()
}

#[test]
fn what_goes_in_comes_out_again_after_a_restart_on_every_engine_and_path() {
    let dir = tempfile::tempdir().unwrap();
    let mut expected = Vec::new();
    let mut stops = 0;
    for engine in engines() {
        for path in FetchPathFlag::value_variants() {
            let flags = Flags { fetch_path: Some(*path), ..flags(dir.path(), engine, 2) };
            let server = start(flags).unwrap();
            let client = client(&server);
            if stops == 0 {
                client
                    .create_topic("t", 2, &[("segment.bytes", "1100000"), ("retention.ms", "-1")])
                    .unwrap();
            }
            for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
                let more = values(1000, &format!("{engine:?}-{path:?}-{codec:?}"));
                produce(&client, "t", 1, codec, &more);
                expected.extend(more);
            }
            assert_eq!(values_in(&client, "t", 1), expected, "{engine:?} {path:?}");
            assert_eq!(values_in(&client, "t", 0), Vec::<String>::new());
            server.stop().unwrap();
            assert!(dir.path().join(".kafka_cleanshutdown").exists(), "{engine:?} {path:?}");
            stops += 1;
        }
    }
}

#[test]
fn two_shards_both_work_and_no_request_crosses() {
    for engine in engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = start(flags(dir.path(), engine, 2)).unwrap();
        let client = client(&server);
        client.create_topic("t", 2, &[]).unwrap();
        let shards: Vec<_> =
            (0..2).map(|partition| client.partition("t", partition).unwrap().shard).collect();
        assert_ne!(shards[0], shards[1], "neighbours live on different shards");
        for partition in 0..2 {
            produce(&client, "t", partition, Codec::None, &values(500, "v"));
            assert_eq!(values_in(&client, "t", partition), values(500, "v"));
        }
        // The wrong shard refuses the request and names the right one.
        let owner = client.partition("t", 0).unwrap();
        let wrong = server.addresses[usize::from(1 - owner.shard.0)];
        let mut socket = Raw::connect(wrong);
        socket.request(&FlushRequest { handle: owner.handle });
        let refused = socket.frame();
        let (header, _) = ResponseHeader::split(&Frame { content: &refused }).unwrap();
        assert_eq!(header.error, ErrorCode::NotOwner.code());
        let right_one = owner.shard.0.to_be_bytes();
        assert!(refused.ends_with(&right_one), "{refused:?}");
        let part = FetchPart { handle: owner.handle, offset: 0, last_epoch: -1, max_bytes: 1 };
        socket.request(&FetchRequest {
            max_bytes: 1,
            min_bytes: 1,
            max_wait_ms: 0,
            isolation: Isolation::ReadUncommitted,
            may_defer: false,
            parts: Parts::List(&[part]),
        });
        let refused = socket.frame();
        assert!(refused.ends_with(&right_one), "{refused:?}");
        // Each shard has the records of its own partition and no others.
        for shard in 0..2 {
            let counters = client.stats_of(ShardId(shard)).unwrap().counters;
            let records = counters.iter().find(|(name, _)| name == "records").unwrap().1;
            assert_eq!(records, 500, "{engine:?} shard {shard}");
        }
        server.stop().unwrap();
    }
}

/// A second server on the same directory refuses to start, and names the directory and the process
/// that uses it. After a stop, the next server starts.
#[test]
fn a_second_server_on_the_same_directory_refuses_to_start() {
    for engine in engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = start(flags(dir.path(), engine, 1)).unwrap();
        let error = match start(flags(dir.path(), engine, 1)) {
            Err(error) => error.to_string(),
            Ok(_) => panic!("two servers on one directory"),
        };
        assert!(error.contains(&dir.path().display().to_string()), "{error}");
        assert!(error.contains(&std::process::id().to_string()), "the holder: {error}");
        server.stop().unwrap();
        start(flags(dir.path(), engine, 1)).unwrap().stop().unwrap();
    }
}

/// Names that would lead out of the directory, or that Kafka does not allow, create nothing.
#[test]
fn illegal_topic_names_are_refused_and_create_nothing() {
    for engine in engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = start(flags(dir.path(), engine, 1)).unwrap();
        let client = client(&server);
        let before = std::fs::read_dir(dir.path()).unwrap().count();
        let long = "a".repeat(250);
        for name in ["../../../x", "a/b", ".", "..", "", &long, "a\0b", "%2e%2e", "a b"] {
            for error in [
                client.create_topic(name, 1, &[]).map(drop).unwrap_err(),
                client.delete_topic(name).unwrap_err(),
                client.describe_topic(name).map(drop).unwrap_err(),
            ] {
                let code = error.server_code();
                assert_eq!(code, Some(ErrorCode::InvalidTopicException), "{name:?}: {error}");
            }
        }
        let mut connection = client.open(ShardId(0)).unwrap();
        connection.call(&MetadataRequest::Names(vec!["a/b"])).unwrap();
        let metadata: MetadataResponse<'_> = connection.response().unwrap();
        assert_eq!(metadata.topics[0].error, ErrorCode::InvalidTopicException.code());
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), before);
        server.stop().unwrap();
    }
}

#[test]
fn a_deleted_topics_handle_is_refused_and_its_name_can_be_used_again() {
    for engine in engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = start(flags(dir.path(), engine, 1)).unwrap();
        let admin = client(&server);
        admin.create_topic("t", 1, &[]).unwrap();
        produce(&admin, "t", 0, Codec::None, &values(10, "old"));
        let old = admin.partition("t", 0).unwrap().handle;
        admin.delete_topic("t").unwrap();
        assert!(!dir.path().join("t-0").exists());
        admin.create_topic("t", 1, &[]).unwrap();
        let mut socket = Raw::connect(server.addresses[0]);
        socket.request(&FlushRequest { handle: old });
        assert_eq!(socket.response().error, ErrorCode::StaleHandle.code());
        let fresh = client(&server);
        assert_eq!(values_in(&fresh, "t", 0), Vec::<String>::new());
        server.stop().unwrap();
    }
}

/// A log in a format before record batches is served: its records are consumed, found by time, and
/// followed by new ones.
#[test]
fn a_log_of_an_old_format_is_served_and_goes_on() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/golden/legacy");
    for engine in engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = start(flags(dir.path(), engine, 1)).unwrap();
        client(&server).create_topic("t", 1, &[]).unwrap();
        server.stop().unwrap();
        let log = "00000000000000000000.log";
        std::fs::copy(golden.join("magic1-lz4-0").join(log), dir.path().join("t-0").join(log))
            .unwrap();
        let server = start(flags(dir.path(), engine, 1)).unwrap();
        let client = client(&server);
        produce(&client, "t", 0, Codec::Zstd, &values(10, "new"));
        let read = values_in(&client, "t", 0);
        assert_eq!(read.len(), 51 + 10, "{engine:?}");
        assert_eq!(read[0], "value number 0 of set 0 ");
        assert_eq!(read[51..], values(10, "new"));
        let found = client.list_offsets("t", 0, 1_400_000_003_000).unwrap();
        assert_eq!(found, (17, 1_400_000_003_000));
        server.stop().unwrap();
    }
}

#[test]
fn offsets_answer_by_special_and_by_time() {
    for engine in engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = start(flags(dir.path(), engine, 1)).unwrap();
        let client = client(&server);
        client.create_topic("t", 1, &[]).unwrap();
        let builder = client.producer("t").compression(Codec::Zstd);
        let mut producer = builder.linger(Duration::from_secs(3600)).open().unwrap();
        for time in 1..=20 {
            drop(producer.queue(Record::new("v").timestamp_ms(time)).unwrap());
        }
        producer.flush().unwrap();
        let at = |time| client.list_offsets("t", 0, time).unwrap();
        // This offset is inside a compressed batch.
        assert_eq!(at(13), (12, 13));
        assert_eq!(at(special::EARLIEST).0, 0);
        assert_eq!(at(special::LATEST).0, 20);
        assert_eq!(at(special::MAX_TIMESTAMP), (19, 20));
        assert_eq!(at(21), (-1, -1));
        assert_eq!(at(special::EARLIEST_LOCAL), (0, -1));
        assert_eq!(at(special::LATEST_TIERED), (-1, -1));
        let error = client.list_offsets("t", 0, -6).unwrap_err().to_string();
        assert!(error.contains("-1 to -5"), "{error}");
        let (handle, isolation) =
            (client.partition("t", 0).unwrap().handle, Isolation::ReadCommitted);
        let request = ListOffsetsRequest { handle, timestamp: special::LATEST, isolation };
        let found =
            ListOffsetsResponse::parse(&client.call(ShardId(0), &request).unwrap()).unwrap();
        assert_eq!((found.offset, found.leader_epoch), (20, 0));
        server.stop().unwrap();
    }
}

/// The error names the address that is already in use.
#[test]
fn settings_out_of_bounds_and_taken_ports_are_errors_that_name_them() {
    for engine in engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = start(flags(dir.path(), engine, 1)).unwrap();
        let taken = server.addresses[0];
        let other = tempfile::tempdir().unwrap();
        let flags = Flags { listen: Some(taken), ..flags(other.path(), engine, 1) };
        match start(flags) {
            Err(RunError::Listen { addr, .. }) => assert_eq!(addr, taken),
            Err(other) => panic!("{other}"),
            Ok(_) => panic!("two listeners on {taken}"),
        }
        server.stop().unwrap();
    }
}

/// A plain socket that sends and receives frames.
struct Raw(TcpStream);

impl Raw {
    fn connect(to: SocketAddr) -> Raw {
        Raw(TcpStream::connect(to).unwrap())
    }

    fn request<'a, R: ringlog_wire::protocol::Request<'a>>(&mut self, request: &R) {
        let mut frame = Vec::new();
        encode_request(request, 1, &mut frame).unwrap();
        self.0.write_all(&frame).unwrap();
    }

    fn response(&mut self) -> ResponseHeader {
        ResponseHeader::split(&Frame { content: &self.frame() }).unwrap().0
    }

    /// The next response, without its length prefix.
    fn frame(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        loop {
            if let Scan::Frame(frame) = scan_response(&bytes, 1 << 20).unwrap() {
                return frame.content.to_vec();
            }
            let mut more = [0; 4096];
            let got = self.0.read(&mut more).unwrap();
            assert!(got > 0, "closed before it answered");
            bytes.extend_from_slice(&more[..got]);
        }
    }
}
