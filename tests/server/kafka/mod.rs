//! The Kafka listener of a real server: brokers, administration, groups, and hostile frames.
//! Appends and fetches are in `tests/sim/shard`, stock clients in `scripts/kafka_clients.sh`.

mod admin;
mod command_line;
#[path = "../../../kafka/tests/frames/mod.rs"]
mod golden_frames;
mod groups;
mod hostile;
mod listeners;
mod new_topics;
mod placement;
pub mod settings;

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use crate::support::kafka as kafka_frames;
use crate::support::process::Server;
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiRequest, Code};

/// A test fails if it has waited for this long.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// A server with two shards, and with the topic `t` of four partitions.
pub struct Served {
    pub server: Server,
    pub flags: Vec<&'static str>,
    pub dir: tempfile::TempDir,
}

impl Served {
    pub fn new(flags: &[&'static str]) -> Served {
        let served =
            Served::on(tempfile::tempdir().unwrap(), [&["--kafka=127.0.0.1:0"], flags].concat());
        served.server.client().create_topic("t", 4, &[]).unwrap();
        served
    }

    pub fn on(dir: tempfile::TempDir, flags: Vec<&'static str>) -> Served {
        Served { server: Server::start(&dir.path().join("data"), 2, &flags, |_| {}), flags, dir }
    }

    pub fn killed_and_restarted(self) -> Served {
        self.server.kill();
        Served::on(self.dir, self.flags)
    }

    pub fn address(&self, shard: usize) -> String {
        let line = self.server.lines("Kafka's clients are served on").remove(0);
        line.split_once(" on ").unwrap().1.split(", ").nth(shard).unwrap().to_owned()
    }

    pub fn connect(&self, shard: usize) -> Peer {
        let stream = TcpStream::connect(self.address(shard)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        Peer(stream)
    }
}

pub struct Peer(pub TcpStream);

impl Peer {
    /// The next frame; `None` if the server has closed the connection.
    pub fn next(&mut self) -> Option<Vec<u8>> {
        let mut length = [0; 4];
        if let Err(error) = self.0.read_exact(&mut length) {
            assert_ne!(error.kind(), ErrorKind::WouldBlock, "neither a response nor a close");
            return None;
        }
        let mut frame = length.to_vec();
        frame.resize(4 + u32::from_be_bytes(length) as usize, 0);
        self.0.read_exact(&mut frame[4..]).unwrap();
        Some(frame)
    }

    pub fn call(&mut self, frame: &[u8]) -> Option<Vec<u8>> {
        self.0.write_all(frame).ok()?;
        self.next()
    }

    pub fn send<R: ApiRequest>(&mut self, version: i16, request: R) {
        self.0.write_all(&kafka_frames::frame(version, request, &[])).unwrap();
    }

    pub fn receive<R: ApiRequest>(&mut self, version: i16) -> R::Response {
        kafka_frames::response::<R>(version, &self.next().expect("a response"))
    }

    pub fn ask<R: ApiRequest>(&mut self, version: i16, request: R) -> R::Response {
        self.send(version, request);
        self.receive::<R>(version)
    }

    /// The error and the number of partitions in a topic's metadata.
    pub fn topic(&mut self, name: &str, allow_auto_topic_creation: bool) -> (Code, usize) {
        let topics =
            Some(vec![MetadataRequestTopic { name: Some(name.into()), topic_id: [0; 16] }]);
        let request = MetadataRequest { topics, allow_auto_topic_creation, ..Default::default() };
        let topic = self.ask(12, request).topics.remove(0);
        assert!(topic.partitions.iter().all(|one| one.leader_id > 0), "{topic:?}");
        (topic.error_code, topic.partitions.len())
    }
}
