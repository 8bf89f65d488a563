//! A background producer (noisy neighbour) next to a tailing consumer, with its own topic on the
//! same shard.

use std::io;
use std::rc::Rc;

use crate::load::closed_loop::ClosedLoopClient;
use crate::load::records::{RecordSpec, SizeRange};
use crate::load::tail::BackgroundPlan;
use crate::load::{Concurrency, batches};
use crate::server::instance::{BenchTopic, ServerUnderTest};
use crate::server::target::ServerSpec;

const FLOOD_WINDOW: u64 = 16;
const FLOOD_BYTES: usize = 64 << 10;
const RECORD_BYTES: usize = 1000;
/// Settings that keep a topic under constant compaction while it is written.
const COMPACTED: [(&str, &str); 3] = [
    ("cleanup.policy", "compact"),
    ("segment.bytes", "16777216"),
    ("min.cleanable.dirty.ratio", "0.01"),
];
/// Requests in flight for the producer that spreads small batches over many partitions.
const CROWD_WINDOW: u64 = 64;
const CROWD_BYTES: usize = 256;
/// Connections that send the first batch to each of many partitions.
const WARM_UP: Concurrency = Concurrency { connections: 64, window: 1 };

pub(super) struct Neighbour {
    topic: Rc<BenchTopic>,
    window: u64,
    /// Number of batches that the server has acked in earlier trials.
    acked: u64,
}

impl Neighbour {
    /// A producer that sends large batches to one partition.
    pub fn flood(server: &ServerUnderTest, target: &ServerSpec) -> io::Result<Self> {
        let topic = server.topic(target, "flood", 1, &batches::build(FLOOD_BYTES), &[])?;
        Ok(Self { topic: Rc::new(topic), window: FLOOD_WINDOW, acked: 0 })
    }

    /// A producer that sends large batches to a topic that the server compacts. Its keys repeat, so
    /// that most records are soon outdated.
    pub fn compacted(server: &ServerUnderTest, target: &ServerSpec) -> io::Result<Self> {
        let records = (FLOOD_BYTES / RECORD_BYTES) as u32;
        let key = SizeRange { low: 16, high: 16 };
        let records = RecordSpec { key, ..RecordSpec::plain(RECORD_BYTES as u32, records) };
        let batches = batches::from_spec(&records)?;
        let topic = server.topic(target, "compacted", 1, &batches, &COMPACTED)?;
        Ok(Self { topic: Rc::new(topic), window: FLOOD_WINDOW, acked: 0 })
    }

    /// A producer that sends small batches round-robin to the partitions of a topic from [`crowd`].
    pub fn of_crowd(topic: Rc<BenchTopic>) -> Self {
        Self { topic, window: CROWD_WINDOW, acked: 0 }
    }

    /// The load of the next trial. It resumes at the partition where the last trial ended, since
    /// short trials would otherwise never reach the last partitions.
    pub fn load(&self) -> BackgroundPlan<'_> {
        // All topics start on the first shard, including that of the live records.
        let endpoint = &self.topic.endpoints[0];
        BackgroundPlan::Producer { endpoint, window: self.window, first: self.acked }
    }

    pub fn note_acked(&mut self, bytes: u64) {
        self.acked += bytes / self.topic.endpoints[0].frames.bytes_each as u64;
    }
}

/// Creates a topic with many partitions, and appends to each of them once. The server creates files
/// on first use, and no trial should measure that.
pub fn crowd(
    server: &ServerUnderTest,
    target: &ServerSpec,
    partitions: u32,
    cpu: Option<usize>,
) -> io::Result<BenchTopic> {
    let topic = server.topic(target, "crowd", partitions, &batches::build(CROWD_BYTES), &[])?;
    ClosedLoopClient::connect(WARM_UP, cpu, &topic.endpoints)?;
    Ok(topic)
}
