//! A backlog: records that are written once, and then fetched hot or cold in many trials.

use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use super::produce::segments;
use crate::ceiling::TrialContext;
use crate::load::Concurrency;
use crate::load::batches::BatchSet;
use crate::load::closed_loop::ClosedLoopClient;
use crate::load::frames::ProduceEndpoint;
use crate::load::threads::{ThreadShare, in_parallel};
use crate::server::instance::{BenchTopic, PartitionAddr, ServerUnderTest};
use crate::server::target::ServerSpec;

/// Size of the batches in logs that are read, and in the log of a server that is killed, in bytes.
pub const LOG_BATCH_BYTES: usize = 64 << 10;
/// Connections and window of the client that fills a log.
pub const FILLING: Concurrency = Concurrency { connections: 1, window: 16 };
/// Time after which the filling stops, even if the log is still too small.
const FILLS_WITHIN: Duration = Duration::from_secs(60);

pub struct Backlog {
    pub topic: BenchTopic,
    /// Offsets of the records that were written to each partition.
    pub ranges: Vec<Range<i64>>,
    pub bytes: u64,
    pub records_per_byte: f64,
    pub records_each: u64,
    /// Mean size of a batch in bytes.
    pub bytes_each: usize,
}

impl Backlog {
    /// Writes about `bytes` bytes to a new topic, and waits until they are on the disk if the
    /// server was started here.
    pub fn write(
        server: &ServerUnderTest,
        ctx: &TrialContext<'_>,
        bytes: u64,
        partitions: u32,
        batches: &BatchSet,
        settings: &[(&str, &str)],
    ) -> io::Result<Self> {
        // The flush policy makes no difference to readers, so the fastest one is used. Kafka leaves
        // flushing to the kernel anyway, and rejects the setting.
        let flags = if server.is_kafka() { "" } else { "--flush os" }.to_string();
        let topic =
            server.topic(&ServerSpec::with_flags(flags), "old", partitions, batches, settings)?;
        let bytes_each = bytes / u64::from(partitions);
        let mut threads: Vec<_> =
            ThreadShare::each(&ctx.placement.clients, partitions as usize).collect();
        let within = FILLS_WITHIN / partitions.div_ceil(threads.len() as u32);
        in_parallel(&mut threads, |(share, cpu)| {
            for location in share.of(partitions as usize).map(|at| &topic.locations[at]) {
                let endpoint =
                    ProduceEndpoint { addr: location.addr, frames: location.frames(batches) };
                let mut client = ClosedLoopClient::connect(FILLING, Some(*cpu), &[endpoint])?;
                client.run_trial(ctx.device, within, bytes_each)?;
            }
            Ok(())
        })?;
        if server.is_child() {
            ctx.device.syncfs()?;
        }
        let ranges = topic.locations.iter().map(|location| server.ends(location));
        let ranges = ranges.collect::<io::Result<Vec<_>>>()?;
        let records: i64 = ranges.iter().map(|range| range.end - range.start).sum();
        let records_per_byte = batches.records_per_byte();
        let wanted = bytes;
        let bytes = (records as f64 / records_per_byte) as u64;
        if bytes < wanted / 10 * 9 && !crate::sys::stopped() {
            note!(
                "only {} of {} MiB of old records: the server took no more in {} s",
                bytes >> 20,
                wanted >> 20,
                FILLS_WITHIN.as_secs()
            );
        }
        let (records_each, bytes_each) = (batches.records_each, batches.bytes_each);
        Ok(Self { topic, ranges, bytes, records_per_byte, records_each, bytes_each })
    }

    pub fn location(&self) -> &PartitionAddr {
        &self.topic.locations[0]
    }

    /// The segment files of each partition; none if this process cannot see them.
    fn segments(&self) -> io::Result<Vec<Vec<PathBuf>>> {
        let dirs = (0..self.ranges.len()).filter_map(|partition| self.topic.dir(partition));
        dirs.map(|dir| segments(&dir)).collect()
    }

    pub fn files(&self) -> io::Result<Vec<PathBuf>> {
        Ok(self.segments()?.concat())
    }

    /// The newest segment files, which hold at least each partition's share of `bytes`.
    pub fn newest(&self, bytes: u64) -> io::Result<Vec<PathBuf>> {
        let mut newest = Vec::new();
        for mut files in self.segments()? {
            let mut held = 0;
            while let Some(file) = files.pop_if(|_| held <= bytes / self.ranges.len() as u64) {
                held += std::fs::metadata(&file)?.len();
                newest.push(file);
            }
        }
        newest.reverse();
        Ok(newest)
    }
}
