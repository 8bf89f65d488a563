//! A backlog: records that are written once, and then fetched hot or cold in many trials.

use std::fs::File;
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
use crate::machine::memory::available_bytes;
use crate::server::instance::{BenchTopic, PartitionAddr, ServerUnderTest};
use crate::server::target::ServerSpec;
use crate::sys;

/// Size of the batches in logs that are read, and in the log of a server that is killed, in bytes.
pub const LOG_BATCH_BYTES: usize = 64 << 10;
/// Connections and window of the client that fills a log.
pub const FILLING: Concurrency = Concurrency { connections: 1, window: 16 };
/// The filling stops after this time, even if the log is still too small. A large log gets the time
/// that it needs at the rate below.
const FILLS_WITHIN: Duration = Duration::from_secs(60);
const FILLING_BYTES_PER_S: u64 = 150_000_000;
const ROUNDS_MAX: u64 = 40;
/// The kernel evicts pages out of order if the oldest ones are still dirty, and a cgroup of version
/// 1 does not throttle its writers.
const ROUNDS_BETWEEN_SYNCS: u32 = 10;
/// The page cache is sampled at this many places of a log.
const PLACES: i64 = 256;
/// A sample has at most this many bytes. It begins where a reader does, because a slow replay ends
/// long before the next place.
const SAMPLE_BYTES: u64 = 8 << 20;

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

/// A log that is larger than the memory is written in rounds. Its partitions then grow together, so
/// that the page cache has the newest records of each.
fn rounds(bytes: u64, partitions: u32, memory: Option<u64>) -> u32 {
    let most = bytes / u64::from(partitions) / (FILLING.window * LOG_BATCH_BYTES) as u64;
    if memory.is_some_and(|it| bytes > it) { most.clamp(1, ROUNDS_MAX) as u32 } else { 1 }
}

/// Appends `bytes` to the topic, to one partition after the other.
fn fill(
    ctx: &TrialContext<'_>,
    topic: &BenchTopic,
    batches: &BatchSet,
    bytes: u64,
    time: Duration,
) -> io::Result<()> {
    let partitions = topic.locations.len();
    let mut threads: Vec<_> = ThreadShare::each(&ctx.placement.clients, partitions).collect();
    let within = time / partitions.div_ceil(threads.len()) as u32;
    let filled = in_parallel(&mut threads, |(share, cpu)| {
        for location in share.of(partitions).map(|at| &topic.locations[at]) {
            let endpoint =
                ProduceEndpoint { addr: location.addr, frames: location.frames(batches) };
            let mut client = ClosedLoopClient::connect(FILLING, Some(*cpu), &[endpoint])?;
            client.run_trial(ctx.device, within, bytes / partitions as u64)?;
        }
        Ok(())
    });
    filled.map(drop)
}

/// Finds the longest run of places without cached pages in these files, each with its length.
fn uncached_places(files: &[(File, u64)]) -> Option<Range<i64>> {
    let bytes: u64 = files.iter().map(|(_, len)| len).sum();
    let is_cached = |place: &i64| {
        let mut pos = bytes * *place as u64 / PLACES as u64;
        let has_it =
            |(_, len): &&(File, u64)| pos.checked_sub(*len).map(|rest| pos = rest).is_none();
        let file = files.iter().find(has_it);
        file.is_none_or(|(file, len)| {
            let sample = SAMPLE_BYTES.min(bytes / PLACES as u64).min(len - pos);
            !matches!(sys::cached_pages_from(file, pos, sample), Ok(0))
        })
    };
    let places: Vec<i64> = (0..PLACES).collect();
    // The places at the two ends may be partly cached.
    match places.split(is_cached).max_by_key(|stretch| stretch.len())? {
        [first, _, _, .., last] => Some(first + 1..*last),
        _ => None,
    }
}

impl Backlog {
    /// Writes about `bytes` bytes to a new topic, and waits until they are on the disk if the
    /// server was started here. If live records follow, the topic gets the settings of `live`.
    pub fn write(
        (server, live): (&ServerUnderTest, Option<&ServerSpec>),
        ctx: &TrialContext<'_>,
        bytes: u64,
        partitions: u32,
        batches: &BatchSet,
        settings: &[(&str, &str)],
    ) -> io::Result<Self> {
        // The flush policy makes no difference to readers, so the fastest one is used. Kafka leaves
        // flushing to the kernel anyway, and rejects the setting.
        let flags = if server.is_kafka() { "" } else { "--flush os" }.to_string();
        let target = live.cloned().unwrap_or(ServerSpec::with_flags(flags));
        let topic = server.topic(&target, "old", partitions, batches, settings)?;
        let time = FILLS_WITHIN.max(Duration::from_secs(bytes / FILLING_BYTES_PER_S));
        let rounds = rounds(bytes, partitions, available_bytes());
        // Small batches, each in a request of its own, would take minutes.
        let joined = batches.joined(if server.is_kafka() { 0 } else { LOG_BATCH_BYTES });
        for round in 1..=rounds {
            fill(ctx, &topic, &joined, bytes / u64::from(rounds), time / rounds)?;
            if server.is_child() && (round == rounds || round % ROUNDS_BETWEEN_SYNCS == 0) {
                ctx.device.syncfs()?;
            }
        }
        let ranges = topic.locations.iter().map(|location| server.ends(location));
        let ranges = ranges.collect::<io::Result<Vec<_>>>()?;
        let records: i64 = ranges.iter().map(|range| range.end - range.start).sum();
        let records_per_byte = batches.records_per_byte();
        let wanted = bytes;
        let bytes = (records as f64 / records_per_byte) as u64;
        if bytes < wanted / 10 * 9 && !sys::stopped() {
            note!(
                "only {} of {} MiB of old records: the server took no more in {} s",
                bytes >> 20,
                wanted >> 20,
                time.as_secs()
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

    /// Finds the longest stretch that is not in the page cache, in a log that is larger than the
    /// memory. Returns its ends, in records before the log's end. Reading it needs no eviction,
    /// which would disturb the machine.
    pub fn uncached(&self) -> io::Result<Option<Range<i64>>> {
        let files = self.segments()?.into_iter().next().unwrap_or_default();
        if files.is_empty() || available_bytes().is_none_or(|memory| self.bytes <= memory) {
            return Ok(None);
        }
        // Consumers read all partitions alike, so the first one stands for them.
        let files =
            files.iter().map(|path| Ok((File::open(path)?, std::fs::metadata(path)?.len())));
        let files = files.collect::<io::Result<Vec<_>>>()?;
        let records: i64 = self.ranges.iter().map(|range| range.end - range.start).sum();
        let lag = |place: i64| records * (PLACES - place) / PLACES;
        Ok(uncached_places(&files).map(|places| lag(places.end)..lag(places.start)))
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

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    #[test]
    fn a_cold_reader_does_not_begin_where_a_short_replay_has_read() {
        const PLACE_BYTES: u64 = 32 << 20;
        let files = [(tempfile::tempfile().unwrap(), PLACE_BYTES * super::PLACES as u64)];
        let (file, len) = &files[0];
        file.set_len(*len).unwrap();
        let begin = super::uncached_places(&files).unwrap().start;
        file.write_all_at(&[1; 4096], begin as u64 * PLACE_BYTES + (1 << 20)).unwrap();
        assert!(super::uncached_places(&files).unwrap().start > begin);
    }
}
