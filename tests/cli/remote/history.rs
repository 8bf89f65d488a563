//! A seeded producer that remembers what was acked, and compares servers and the bucket with it.

use std::time::Duration;

use ringlog_client::blocking::Client;
use ringlog_client::internals::Cause;
use ringlog_engine::format::batch::{self, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::Prng;
use ringlog_wire::protocol::Message;
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::protocol::offsets::special;
use ringlog_wire::protocol::produce::ProduceResponse;
use ringlog_wire::protocol::stats::{RemoteRequest, RemoteResponse};
use ringlog_wire::types::AckLevel;

use super::site::{Site, wait_until};
use super::stored::BucketCopy;
use crate::support::process::Server;
use crate::support::s3::S3;

pub const SEGMENT_BYTES: usize = 4096;
pub const LOCAL_BYTES: usize = 2 * SEGMENT_BYTES;

/// The acked batches of a partition.
#[derive(Clone)]
pub struct History {
    topic: &'static str,
    partition: u32,
    prng: Prng,
    /// The batches with their offsets, and with the leader epoch 0.
    bytes: Vec<u8>,
    timestamps: Vec<i64>,
}

impl History {
    /// Creates a topic that is copied, and keeps [`LOCAL_BYTES`] on the disk.
    pub fn tiered(server: &Server, topic: &'static str) -> History {
        History::tiered_partitions(server, topic, 1).remove(0)
    }

    /// Like [`Self::tiered`], with a history of other records for each partition.
    pub fn tiered_partitions(server: &Server, topic: &'static str, count: u32) -> Vec<History> {
        let local = LOCAL_BYTES.to_string();
        let configs = [("remote.storage.enable", "true"), ("local.retention.bytes", &local)];
        History::create_partitions(server, topic, count, &configs)
    }

    /// Creates a topic with small segments. All histories draw the same records.
    pub fn create(server: &Server, topic: &'static str, configs: &[(&str, &str)]) -> History {
        History::create_partitions(server, topic, 1, configs).remove(0)
    }

    fn create_partitions(
        server: &Server,
        topic: &'static str,
        count: u32,
        configs: &[(&str, &str)],
    ) -> Vec<History> {
        let size = SEGMENT_BYTES.to_string();
        let common =
            [("segment.bytes", &*size), ("retention.ms", "-1"), ("file.delete.delay.ms", "0")];
        server.client().create_topic(topic, count as _, &[&common, configs].concat()).unwrap();
        let history = |partition| {
            let prng = Prng::new(1 + u64::from(partition));
            History { topic, partition, prng, bytes: Vec::new(), timestamps: Vec::new() }
        };
        (0..count).map(history).collect()
    }

    /// A copy that continues with other records.
    pub fn fork(&self) -> History {
        History { prng: Prng::new(2), ..self.clone() }
    }

    pub fn end(&self) -> i64 {
        self.timestamps.len() as i64
    }

    pub fn timestamps(&self) -> &[i64] {
        &self.timestamps
    }

    /// Appends at least this many bytes, with durable acks.
    pub fn append(&mut self, server: &Server, bytes: usize) {
        self.try_append(server, bytes).unwrap();
    }

    pub fn try_append(&mut self, server: &Server, bytes: usize) -> Result<(), Cause> {
        let client = server.client();
        let owner = client.partition(self.topic, self.partition).unwrap();
        let mut connection = client.open(owner.shard)?;
        let goal = self.bytes.len() + bytes;
        while self.bytes.len() < goal {
            let (mut batch, timestamps) = self.draw_batch();
            connection.send_batches(owner.handle, AckLevel::Durable, &batch)?;
            let answer = connection.poll(Duration::from_secs(30))?.expect("an ack");
            connection.check(&answer)?;
            assert_eq!(connection.response::<ProduceResponse>()?.base.get(), self.end());
            batch::assign(&mut batch, self.end(), 0).unwrap();
            self.bytes.extend(batch);
            self.timestamps.extend(timestamps);
        }
        Ok(())
    }

    /// Timestamps rise on average, but repeat and go back, also across segments.
    fn draw_batch(&mut self) -> (Vec<u8>, Vec<i64>) {
        let (mut builder, mut timestamps) = (BatchBuilder::new(), Vec::new());
        for _ in 0..=self.prng.below(4) {
            let spread = if self.prng.per_mille(50) { 60 } else { 4 };
            let timestamp = 1_000_000 + 10 * (self.end() + self.prng.below(spread) as i64);
            let value = self.prng.draw().to_be_bytes().repeat(self.prng.below(100) as usize);
            builder.append(None, Some(&value), &[], timestamp);
            timestamps.push(timestamp);
        }
        let codec = if self.prng.per_mille(200) { Codec::Zstd } else { Codec::None };
        (builder.finish(codec, None).unwrap().to_vec(), timestamps)
    }

    /// Checks that the server returns exactly the acked batches, from offset 0.
    #[track_caller]
    pub fn assert_served(&self, server: &Server) {
        let client = server.client();
        assert_eq!(
            client.list_offsets(self.topic, self.partition, special::EARLIEST).unwrap().0,
            0
        );
        assert_eq!(
            client.list_offsets(self.topic, self.partition, special::LATEST).unwrap().0,
            self.end()
        );
        self.assert_served_from(server, 0);
    }

    /// Checks the batches from the one that holds `offset` to the end.
    #[track_caller]
    pub fn assert_served_from(&self, server: &Server, offset: i64) {
        let (client, mut served, mut next) = (server.client(), Vec::new(), offset);
        wait_until(server, "all records are fetched", || {
            while next < self.end() {
                let batches = self.fetch(&client, next);
                let Some(last) = batch::scan(&batches).last() else { return false };
                next = last.header.next_offset();
                served.extend(without_epochs(&batches));
            }
            true
        });
        let first = batch::scan(&self.bytes).find(|one| one.header.next_offset() > offset);
        let acked = &self.bytes[first.map_or(self.bytes.len(), |first| first.pos)..];
        assert!(served == acked, "the records from {offset} differ:\n{}", server.log_text());
    }

    fn fetch(&self, client: &Client, offset: i64) -> Vec<u8> {
        let owner = client.partition(self.topic, self.partition).unwrap();
        let parts = [FetchPart { handle: owner.handle, offset, last_epoch: -1, max_bytes: 3_000 }];
        let request = FetchRequest {
            max_bytes: 3_000,
            min_bytes: 1,
            max_wait_ms: 0,
            isolation: Isolation::ReadUncommitted,
            may_defer: false,
            parts: Parts::List(&parts),
        };
        let body = client.call(owner.shard, &request).unwrap();
        let part = &FetchResponse::parse(&body).unwrap().parts[0];
        assert_eq!(part.head.error, 0, "at {offset}: {}", String::from_utf8_lossy(part.bytes));
        part.bytes.to_vec()
    }

    /// Checks the bucket: its manifest names only objects that exist, and its segments and ticks
    /// are a prefix of the acked batches. Returns the end of the segments, and that of all.
    #[track_caller]
    pub fn assert_bucket_is_a_prefix(&self, s3: &S3) -> (i64, i64) {
        let Some(copy) = BucketCopy::read(s3.objects(), self.topic, self.partition) else {
            return (0, 0);
        };
        let (copied, manifest) = (copy.bytes(), &copy.manifest);
        assert_eq!(without_epochs(&copied).len(), copied.len(), "an object ends in a batch");
        assert!(self.bytes.starts_with(&without_epochs(&copied)), "other records: {manifest:?}");
        (manifest.segments_end().unwrap_or(0), copy.end())
    }

    /// Checks that each segment that is gone from the data directory `name` has a committed copy.
    #[track_caller]
    pub fn assert_evicted_are_copied(&self, site: &Site, name: &str) {
        let first_local = self.local_segments(site, name)[0];
        let copied = self.assert_bucket_is_a_prefix(&site.s3).0;
        assert!(first_local <= copied, "offsets {copied} to {first_local} have no copy");
    }

    pub fn local_segments(&self, site: &Site, name: &str) -> Vec<i64> {
        site.local_segments(&format!("{name}/{}-{}", self.topic, self.partition))
    }

    /// Waits until all records are in the bucket, and the disk is within the local retention.
    #[track_caller]
    pub fn wait_until_tiered(&self, site: &Site, name: &str, server: &Server) {
        wait_until(server, "all is copied and the old segments are evicted", || {
            let ends = self.assert_bucket_is_a_prefix(&site.s3);
            let local = self.local_segments(site, name);
            // As in Kafka, a segment stays if the rest would be smaller than the limit.
            let rest = local.get(1).map_or(0, |base| {
                let second = batch::scan(&self.bytes).find(|one| one.header.base_offset == *base);
                second.map_or(0, |second| self.bytes.len() - second.pos)
            });
            ends == (local[local.len() - 1], self.end()) && rest <= LOCAL_BYTES
        });
        self.assert_evicted_are_copied(site, name);
    }
}

/// The whole batches in `bytes`, with the leader epoch 0, which each start of a server raises.
fn without_epochs(bytes: &[u8]) -> Vec<u8> {
    let batches = batch::scan(bytes).flat_map(|one| {
        let mut bytes = one.bytes.to_vec();
        batch::assign(&mut bytes, one.header.base_offset, 0).unwrap();
        bytes
    });
    batches.collect()
}

/// The state of the server's tiered storage, such as "ok" or "fenced".
pub fn remote_state(server: &Server) -> String {
    let client = server.client();
    let body = client.call(client.info().shard, &RemoteRequest { topic: "" }).unwrap();
    RemoteResponse::parse(&body).unwrap().state.to_owned()
}

#[track_caller]
pub fn wait_for_state(server: &Server, state: &str) {
    wait_until(server, &format!("the state is {state}"), || remote_state(server) == state);
}
