//! A background producer (noisy neighbour) next to a tailing consumer, with its own topic on the
//! same shard.

use std::io;
use std::rc::Rc;

use super::subject::{Subject, Target, Topic};
use crate::load::records::{Records, Sizes};
use crate::load::{Shape, batches, produce, tail};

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
const FIRST_USES: Shape = Shape { connections: 64, window: 1 };

pub struct Neighbour {
    topic: Rc<Topic>,
    window: u64,
    /// Number of batches that the server has acked in earlier trials.
    acked: u64,
}

impl Neighbour {
    /// A producer that sends large batches to one partition.
    pub fn flood(subject: &Subject, target: &Target) -> io::Result<Neighbour> {
        let topic = subject.topic(target, "flood", 1, &batches::build(FLOOD_BYTES))?;
        Ok(Neighbour { topic: Rc::new(topic), window: FLOOD_WINDOW, acked: 0 })
    }

    /// A producer that sends large batches to a topic that the server compacts. Its keys repeat, so
    /// that most records are soon outdated.
    pub fn compacted(subject: &Subject, target: &Target) -> io::Result<Neighbour> {
        let records = (FLOOD_BYTES / RECORD_BYTES) as u32;
        let key = Sizes { low: 16, high: 16 };
        let records = Records { key, ..Records::plain(RECORD_BYTES as u32, records) };
        let batches = batches::made_of(&records)?;
        let topic = subject.topic_with(target, ("compacted", 1), &batches, &COMPACTED)?;
        Ok(Neighbour { topic: Rc::new(topic), window: FLOOD_WINDOW, acked: 0 })
    }

    /// A producer that sends small batches round-robin to the partitions of a topic from [`crowd`].
    pub fn of_crowd(topic: Rc<Topic>) -> Neighbour {
        Neighbour { topic, window: CROWD_WINDOW, acked: 0 }
    }

    /// The load of the next trial. It resumes at the partition where the last trial ended, since
    /// short trials would otherwise never reach the last partitions.
    pub fn load(&self) -> tail::Beside<'_> {
        // All topics start on the first shard, including that of the live records.
        let door = &self.topic.doors[0];
        tail::Beside::Producer { door, window: self.window, first: self.acked }
    }

    /// Counts the bytes that the server has acked in a trial.
    pub fn note_acked(&mut self, bytes: u64) {
        self.acked += bytes / self.topic.doors[0].frames.bytes_each as u64;
    }
}

/// Creates a topic with many partitions, and appends to each of them once. The server creates files
/// on first use, and no trial should measure that.
pub fn crowd(
    subject: &Subject,
    target: &Target,
    partitions: u32,
    cpu: Option<usize>,
) -> io::Result<Topic> {
    let topic = subject.topic(target, "crowd", partitions, &batches::build(CROWD_BYTES))?;
    produce::Client::connect(FIRST_USES, cpu, &topic.doors)?;
    Ok(topic)
}
