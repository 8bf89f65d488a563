//! The latency histograms of a shard, one for each stage of a request, and its counters.
//!
//! Each shard has its own set, so recording takes no lock. The control thread merges the sets.

use std::borrow::Cow;

use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Serializer, V2DeflateSerializer};

use crate::io::send_path::SendPath;
use crate::types::Micros;

#[doc(hidden)]
pub use crate::compat::shard::Kind;

/// Highest trackable latency, in microseconds. Higher ones are clamped to it.
pub const LATENCY_US_MAX: u64 = 60_000_000;
const SIGNIFICANT_DIGITS: u8 = 3;

/// The stages that are timed, in the order in which a request passes them.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
#[repr(usize)]
pub enum Stage {
    /// From the completion of the receive until the batches are validated and staged.
    Parse,
    /// From staging until the write is submitted.
    Queue,
    /// From the submission of the write until its completion.
    Write,
    /// From the completion of the write until the ack level is met; about zero without a flush.
    Flush,
    /// From meeting the ack level until the kernel has the response.
    Ack,
    /// The whole produce request, from the receive until the kernel has the response.
    Produce,
    /// From the start of a fetch until its file ranges are known, without long polling.
    Lookup,
    /// From then until the bytes are in the response; zero with `sendfile`.
    Read,
    /// From the finished response until the kernel has it.
    Send,
    /// The whole fetch, from its start or the end of its long poll until the kernel has the
    /// response.
    Fetch,
}

pub const STAGES: [(Stage, &str); 10] = [
    (Stage::Parse, "produce.parse"),
    (Stage::Queue, "produce.queue"),
    (Stage::Write, "produce.write"),
    (Stage::Flush, "produce.flush"),
    (Stage::Ack, "produce.ack"),
    (Stage::Produce, "produce.total"),
    (Stage::Lookup, "fetch.lookup"),
    (Stage::Read, "fetch.read"),
    (Stage::Send, "fetch.send"),
    (Stage::Fetch, "fetch.total"),
];

/// Upper bounds of the buckets that summarize a histogram, in microseconds.
pub const BUCKETS_US: [u64; 19] = [
    10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000,
    500_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000,
];

/// A summary of one stage's histogram.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Buckets {
    pub count: u64,
    /// Sum of all latencies, as exact as the histogram.
    pub sum_us: u64,
    /// Number of latencies in each bucket. Those above the last bound are in none.
    pub counts: [u64; BUCKETS_US.len()],
}

impl Buckets {
    fn of(histogram: &Histogram<u64>) -> Buckets {
        let mut buckets = Buckets { count: histogram.len(), ..Buckets::default() };
        for step in histogram.iter_recorded() {
            let (us, count) = (step.value_iterated_to(), step.count_at_value());
            // The histogram merges neighbouring values. Using the lowest of them keeps a latency
            // that equals a bound in that bound's bucket.
            let us = histogram.lowest_equivalent(us);
            buckets.sum_us = buckets.sum_us.saturating_add(us.saturating_mul(count));
            if let Some(at) = BUCKETS_US.iter().position(|bound| us <= *bound) {
                buckets.counts[at] += count;
            }
        }
        buckets
    }
}

/// The latencies of one stage. The requests of one iteration mostly take equally long, so repeats
/// of the last value are only counted, and recorded when the value changes.
#[derive(Clone, Debug)]
struct StageHistogram {
    histogram: Histogram<u64>,
    last_us: u64,
    repeats: u64,
}

impl StageHistogram {
    fn new() -> StageHistogram {
        let histogram = Histogram::new_with_bounds(1, LATENCY_US_MAX, SIGNIFICANT_DIGITS);
        StageHistogram {
            histogram: histogram.expect("constant bounds are valid"),
            last_us: 1,
            repeats: 0,
        }
    }

    fn record(&mut self, took: Micros, count: u64) {
        let us = took.0.max(1);
        if us != self.last_us {
            self.record_repeats();
            self.last_us = us;
        }
        self.repeats += count;
    }

    fn record_repeats(&mut self) {
        let count = std::mem::take(&mut self.repeats);
        if count > 0 {
            self.histogram.saturating_record_n(self.last_us, count);
        }
    }

    fn merge(&mut self, other: &StageHistogram) {
        self.histogram.add(&other.histogram).expect("same bounds everywhere");
        self.record(Micros(other.last_us), other.repeats);
        self.record_repeats();
    }

    /// The histogram including the repeats that are not recorded yet.
    fn whole(&self) -> Cow<'_, Histogram<u64>> {
        if self.repeats == 0 {
            return Cow::Borrowed(&self.histogram);
        }
        let mut settled = self.clone();
        settled.record_repeats();
        Cow::Owned(settled.histogram)
    }
}

/// One histogram for each stage, in microseconds.
#[derive(Clone, Debug)]
pub struct Stages(Vec<StageHistogram>);

impl Default for Stages {
    fn default() -> Self {
        Stages(STAGES.iter().map(|_| StageHistogram::new()).collect())
    }
}

impl Stages {
    pub fn record(&mut self, stage: Stage, took: Micros) {
        self.record_n(stage, took, 1);
    }

    pub fn record_n(&mut self, stage: Stage, took: Micros, count: u64) {
        self.0[stage as usize].record(took, count);
    }

    pub fn merge(&mut self, other: &Stages) {
        self.0.iter_mut().zip(&other.0).for_each(|(mine, theirs)| mine.merge(theirs));
    }

    /// Resets the histograms and keeps their memory.
    pub fn clear(&mut self) {
        for timed in &mut self.0 {
            timed.histogram.reset();
            timed.repeats = 0;
        }
    }

    /// Summarizes each stage, in the order of [`STAGES`].
    pub fn buckets(&self) -> Vec<Buckets> {
        self.0.iter().map(|timed| Buckets::of(&timed.whole())).collect()
    }

    /// Each stage's name and its histogram as HdrHistogram V2, compressed.
    pub fn export(&self) -> Vec<(&'static str, Vec<u8>)> {
        let mut serializer = V2DeflateSerializer::new();
        self.0
            .iter()
            .zip(STAGES)
            .map(|(timed, (_, name))| {
                let mut bytes = Vec::new();
                serializer
                    .serialize(&*timed.whole(), &mut bytes)
                    .expect("writing to memory does not fail");
                (name, bytes)
            })
            .collect()
    }
}

/// The metric type of a field of [`Counters`].
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum CounterKind {
    /// A counter: it grows from the server's start on.
    Total,
    /// A gauge: it rises and falls.
    Now,
}

macro_rules! counters {
    ($($(#[doc = $doc:literal])+ $name:ident: $kind:ident),+ $(,)?) => {
        /// The counters and gauges of a shard.
        #[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
        pub struct Counters { $($(#[doc = $doc])* pub $name: u64,)+ }

        /// Name, type and help text of each of [`Counters::named`], in their order.
        pub const COUNTERS: &[(&str, CounterKind, &str)] =
            &[$((stringify!($name), CounterKind::$kind, concat!($($doc),+)),)+];

        impl Counters {
            pub fn add(&mut self, other: &Counters) {
                $(self.$name += other.$name;)+
            }

            /// Replaces `old` by `new` in a sum that `old` is part of.
            pub fn replace(&mut self, old: &Counters, new: &Counters) {
                $(self.$name = self.$name.wrapping_sub(old.$name).wrapping_add(new.$name);)+
            }

            pub fn named(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name),)+]
            }
        }
    };
}

/// The reason for which a produce request was refused. Each has its own counter.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum RefusedFor {
    NoSpace,
    Poisoned,
    ReadOnly,
    Offline,
    NoResources,
    Unready,
    Elsewhere,
    Invalid,
}

impl Counters {
    pub fn produce_refused_for(&mut self, reason: RefusedFor) {
        self.produce_refused += 1;
        *match reason {
            RefusedFor::NoSpace => &mut self.produce_refused_no_space,
            RefusedFor::Poisoned => &mut self.produce_refused_poisoned,
            RefusedFor::ReadOnly => &mut self.produce_refused_read_only,
            RefusedFor::Offline => &mut self.produce_refused_offline,
            RefusedFor::NoResources => &mut self.produce_refused_no_resources,
            RefusedFor::Unready => &mut self.produce_refused_unready,
            RefusedFor::Elsewhere => &mut self.produce_refused_elsewhere,
            RefusedFor::Invalid => &mut self.produce_refused_invalid,
        } += 1;
    }
}

// The comment above each counter is also its HELP text on the metrics page.
counters! {
    /// Iterations of the shard's event loop.
    ticks: Total,
    // The kernel's own accounting misleads: before 6.15 it reports this time as iowait.
    /// Time asleep in the kernel with nothing to do.
    idle_us: Total,
    /// Connections accepted.
    connections_accepted: Total,
    /// Connections closed at once, because there were too many.
    connections_refused: Total,
    /// TLS handshakes that succeeded.
    tls_handshakes: Total,
    /// TLS handshakes that failed, plain clients on a TLS port included.
    tls_handshakes_failed: Total,
    /// Stalled or silent connections closed to free memory or connection slots.
    stalled_closed: Total,
    /// Logins with a password that succeeded.
    logins: Total,
    /// Logins that were refused.
    logins_failed: Total,
    /// Connections closed before their login, after ten seconds or because too many were waiting.
    logins_dropped: Total,
    /// Connections open now.
    connections_open: Now,
    /// Malformed or foreign frames; each closed its connection.
    frames_refused: Total,
    /// Requests of all kinds.
    requests: Total,
    /// Produce requests.
    produce_requests: Total,
    /// Produce requests answered with an error.
    produce_refused: Total,
    /// Produce requests refused because the disk is full.
    produce_refused_no_space: Total,
    /// Produce requests refused because a write or flush of the partition failed.
    produce_refused_poisoned: Total,
    /// Produce requests refused because recovery left the partition read-only.
    produce_refused_read_only: Total,
    /// Produce requests refused because the partition's data directory is offline.
    produce_refused_offline: Total,
    /// Produce requests refused because the process got no file descriptor or memory.
    produce_refused_no_resources: Total,
    /// Produce requests refused because the server was stopping or busy.
    produce_refused_unready: Total,
    /// Produce requests refused because the partition is on another shard, or was deleted.
    produce_refused_elsewhere: Total,
    /// Produce requests refused for an invalid batch, size or sequence number.
    produce_refused_invalid: Total,
    /// Batches appended.
    batches: Total,
    /// Records appended.
    records: Total,
    /// Bytes of appended batches.
    bytes_in: Total,
    /// Produce requests stored in another codec than they came in (compression.type).
    reencoded: Total,
    // The next retention pass may delete them.
    /// Records accepted although they were older than retention.ms.
    records_past_retention: Total,
    /// Fetch requests.
    fetch_requests: Total,
    /// Fetches that waited for new records (long polling).
    fetches_parked: Total,
    /// Times that a fetch examined a partition.
    fetch_lookups: Total,
    /// Kafka fetch sessions in the cache.
    fetch_sessions: Now,
    /// Memory that the fetch sessions take, as an upper estimate.
    fetch_session_bytes: Now,
    /// Idle fetch sessions evicted from a full cache.
    fetch_sessions_evicted: Total,
    /// Fetches that got no session, or lost theirs, because the cache was full.
    fetch_sessions_refused: Total,
    /// Bytes of batches fetched.
    fetch_bytes: Total,
    /// Bytes of batches fetched from the disk.
    fetch_bytes_cold: Total,
    /// Bytes of batches fetched from cached chunks of remote segments.
    remote_fetch_bytes: Total,
    /// Bytes of chunks downloaded into the cache.
    remote_downloaded_bytes: Total,
    /// Reads of a chunk that nobody had to wait for.
    remote_cache_hits: Total,
    /// Chunks downloaded because a reader lacked them, and not by prefetching.
    remote_cache_misses: Total,
    /// Disk space that the chunk cache has reserved.
    remote_cache_bytes: Now,
    /// Times that a fetch or a search parked for a download.
    remote_waits: Total,
    /// Remote reads that failed, because a download took too long or was damaged.
    remote_read_errors: Total,
    /// Fetched bytes sent by send (--fetch-path).
    fetch_bytes_send: Total,
    /// Fetched bytes sent by send-zc.
    fetch_bytes_send_zc: Total,
    /// Fetched bytes sent by sendfile.
    fetch_bytes_sendfile: Total,
    /// Fetched bytes sent by splice.
    fetch_bytes_splice: Total,
    /// Bytes of the trials of send (--fetch-path auto).
    trial_bytes_send: Total,
    /// CPU time of the trials of send.
    trial_us_send: Total,
    /// Bytes of the trials of send-zc.
    trial_bytes_send_zc: Total,
    /// CPU time of the trials of send-zc.
    trial_us_send_zc: Total,
    /// Bytes of the trials of sendfile.
    trial_bytes_sendfile: Total,
    /// CPU time of the trials of sendfile.
    trial_us_sendfile: Total,
    /// Bytes of the trials of splice.
    trial_bytes_splice: Total,
    /// CPU time of the trials of splice.
    trial_us_splice: Total,
    /// Times that a request had to wait for memory or for a flush (backpressure).
    backpressure: Total,
    /// Writes of record batches.
    writes: Total,
    /// Flushes of logs, and commits of the journal.
    flushes: Total,
    /// Flushes done by a syncfs(2) for many logs.
    flushes_together: Total,
    /// Durable writes to the journal.
    journal_commits: Total,
    /// Entries in journal commits; each replaces the fdatasync of one log.
    journal_entries: Total,
    /// Bytes written to the journal, with padding.
    journal_bytes: Total,
    /// Flushes of logs that let journal files be retired.
    journal_checkpoint_flushes: Total,
    /// Times that a log flushed in place because the journal had no free file.
    journal_fallbacks: Total,
    /// Errors that took a journal out of use until the next start.
    journal_failures: Total,
    /// Bytes of commits that a start would replay, now.
    journal_live_bytes: Now,
    /// Size of the journal's files, now.
    journal_file_bytes: Now,
    // A power cut could lose what the next three count.
    /// Bytes written and not yet flushed, now.
    unflushed_bytes: Now,
    /// Records given offsets and not yet written, now.
    records_unwritten: Now,
    /// Records written and not yet flushed, now.
    records_unflushed: Now,
    /// Acks that waited for a flush; divided by flushes, the size of a group commit.
    flush_waiters: Total,
    /// Segments rolled because of their size or age.
    segments_rolled: Total,
    /// Segments whose file was created ahead of the roll.
    segments_ready: Total,
    /// Segments that reused the file of a deleted one.
    segments_recycled: Total,
    /// Segments deleted by retention and deleted records.
    segments_deleted: Total,
    /// Bytes of deleted segments.
    bytes_deleted: Total,
    /// Segments aged by their file's mtime, because a timestamp lies in the future.
    segments_from_the_future: Total,
    /// Passes in which a log was compacted.
    compactions: Total,
    /// Bytes of segments that were compacted.
    compaction_bytes_read: Total,
    /// Bytes by which compaction made logs smaller.
    compaction_bytes_freed: Total,
    /// Records that compaction removed.
    compaction_records_removed: Total,
    /// Files of logs open now.
    files_open: Now,
    /// Bytes of batches that recovery read.
    recovery_read_bytes: Total,
    /// Places where recovery truncated a log.
    recovery_cuts: Total,
    /// Bytes that recovery truncated and saved in side files.
    recovery_cut_bytes: Total,
    /// Ranges known to be damaged on the disk, now.
    damaged_ranges: Now,
    /// Batches of idempotent producers that were in the log already.
    duplicates: Total,
    /// Produce requests refused for a gap in a producer's sequences.
    out_of_order: Total,
    /// Idempotent producers that partitions remember now.
    producers_known: Now,
    /// Idempotent producers whose state expired.
    producers_expired: Total,
    /// Times that the shard's thread slept in the kernel.
    sleeps: Total,
    /// Operations submitted to the I/O engine.
    io_submitted: Total,
    /// System calls that submit operations or wait for them.
    io_enters: Total,
    /// System calls made for one operation.
    io_calls: Total,
    /// Operations handed to a worker thread on purpose.
    io_punted: Total,
    /// Zero-copy sends.
    io_by_reference: Total,
    /// Overflows of the completion queue.
    io_cq_overflows: Total,
    /// Operations delayed by a full submission queue.
    io_refused: Total,
}

impl Counters {
    pub fn count_sent(&mut self, path: SendPath, bytes: u64) {
        *match path {
            SendPath::Send => &mut self.fetch_bytes_send,
            SendPath::SendZc => &mut self.fetch_bytes_send_zc,
            SendPath::Sendfile => &mut self.fetch_bytes_sendfile,
            SendPath::Splice => &mut self.fetch_bytes_splice,
        } += bytes;
    }

    /// Adds the result of a trial run of one send path.
    pub fn charge(&mut self, path: SendPath, bytes: u64, took: Micros) {
        let (all, us) = match path {
            SendPath::Send => (&mut self.trial_bytes_send, &mut self.trial_us_send),
            SendPath::SendZc => (&mut self.trial_bytes_send_zc, &mut self.trial_us_send_zc),
            SendPath::Sendfile => (&mut self.trial_bytes_sendfile, &mut self.trial_us_sendfile),
            SendPath::Splice => (&mut self.trial_bytes_splice, &mut self.trial_us_splice),
        };
        *all += bytes;
        *us += took.0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hdrhistogram::serialization::Deserializer;

    #[test]
    fn merged_stages_export_as_standard_histograms() {
        let mut one = Stages::default();
        let mut two = Stages::default();
        one.record(Stage::Write, Micros(100));
        two.record_n(Stage::Write, Micros(300), 3);
        one.merge(&two);
        let exported = one.export();
        let (_, bytes) = exported.iter().find(|(name, _)| *name == "produce.write").unwrap();
        let read: Histogram<u64> = Deserializer::new().deserialize(&mut bytes.as_slice()).unwrap();
        assert_eq!((read.len(), read.max(), read.min()), (4, 300, 100));
    }

    #[test]
    fn a_bucket_holds_its_own_bound_and_nothing_above() {
        let mut stages = Stages::default();
        for us in [1, 10, 11, 10_000_000, 10_100_000] {
            stages.record(Stage::Flush, Micros(us));
        }
        let buckets = stages.buckets()[Stage::Flush as usize];
        assert_eq!((buckets.count, buckets.counts[0], buckets.counts[1]), (5, 2, 1));
        assert_eq!((buckets.counts[18], buckets.counts.iter().sum::<u64>()), (1, 4));
        assert!(buckets.sum_us.abs_diff(20_100_022) < 20_100, "{}", buckets.sum_us);
        stages.clear();
        assert_eq!(stages.buckets(), vec![Buckets::default(); STAGES.len()]);
    }

    #[test]
    fn stages_stand_at_their_own_index() {
        for (at, (stage, _)) in STAGES.iter().enumerate() {
            assert_eq!(*stage as usize, at);
        }
    }
}
