//! The description of a mixed load, and the state that its threads share.

use std::io;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};
use std::time::{Duration, Instant};

use ringlog_engine::format::batch::Codec;

use crate::load::address::ServerAddr;
use crate::load::batches::DISTINCT_BYTES;
use crate::load::fetch::PartitionRef;
use crate::load::frames::by_address;
use crate::load::records::{RecordGenerator, RecordSpec};
use crate::metrics::timeline::MixedTally;

/// The start of every error that shows a lost, repeated or damaged record.
pub const CHECK_FAILED: &str = "the check of the records failed";
/// The most bytes of one read or write.
pub(super) const STEP_BYTES: usize = 1 << 20;
/// The number of distinct keys, as in the OpenMessaging Benchmark.
const KEYS: usize = 10_000;
/// The fewest distinct values. No batch has one twice, which would make it compress.
const VALUES: usize = 1000;
/// The distinct values take at most this much memory.
const VALUES_BYTES_MAX: usize = 16 << 20;

pub struct FlowPartition {
    pub addr: ServerAddr,
    pub log: PartitionRef,
    /// Its number among all partitions of the flow, which has at most 10,000.
    pub number: u16,
    /// Records from before this load, which consumers read first. Only their offsets are checked.
    pub old: Range<i64>,
    /// The next offset of each subscription.
    pub positions: Vec<AtomicI64>,
    /// The acks from this address, if no earlier partition of the topic has it.
    pub requests: AtomicU64,
}

pub struct FlowTopic {
    pub name: String,
    pub partitions: Vec<FlowPartition>,
}

/// When the consumers of old records stop.
#[derive(Copy, Clone, Default, PartialEq, Eq)]
pub enum Reading {
    #[default]
    Whole,
    /// At the end of the trial's time, or of the records.
    Timed,
    /// At the end of the trial's time. They begin again at the end of the records.
    Repeated,
}

impl Reading {
    pub fn of(is_timed: bool, is_cold: bool) -> Self {
        match (is_timed, is_cold) {
            (false, _) => Self::Whole,
            (true, true) => Self::Timed,
            (true, false) => Self::Repeated,
        }
    }
}

/// Topics with their producers and subscriptions.
#[derive(Default)]
pub struct Flow {
    pub topics: Vec<FlowTopic>,
    pub production: Production,
    pub subscriptions: usize,
    /// The consumers of each subscription. They share its partitions round-robin.
    pub consumers: usize,
    /// The most bytes per second that all consumers together read.
    pub read_pace: Option<u64>,
    pub reading: Reading,
    /// If set, latencies are also kept in time slices, for a trial of this length. They are those
    /// until a consumer has a record, or without consumers until its ack.
    pub sliced_over: Option<Duration>,
    pub counts: FlowCounts,
}

#[derive(Clone, Default)]
pub struct Production {
    /// The producers of each topic.
    pub producers: usize,
    pub values: Vec<Vec<u8>>,
    /// Without keys, each request goes to the next partition.
    pub keys: Vec<Vec<u8>>,
    pub has_random_keys: bool,
    pub codec: Option<Codec>,
    /// A whole `batch` that every request repeats, so that the client's compression does not limit
    /// the load. It has no stamps, so the flow must have no consumers.
    pub prebuilt: Option<Vec<u8>>,
    /// Records per second over all producers; `None` for a closed loop.
    pub rate: Option<f64>,
    pub is_poisson: bool,
    /// The most records that a producer sends at once.
    pub batch: usize,
    /// Kafka's `linger.ms`. Without it, a producer waits until it has a whole `batch`.
    pub linger: Option<Duration>,
    /// Kafka's `max.in.flight.requests.per.connection`.
    pub window: usize,
    /// A closed loop pauses while the backlog has more records than this.
    pub backlog_max: u64,
}

#[derive(Default)]
pub struct FlowCounts {
    is_reading: AtomicBool,
    /// The time from which `read_pace` allows the next fetch.
    pub(super) fetches_at: AtomicU64,
    pub(super) sent: AtomicU64,
    /// The sum of the times at which the producers' next requests are due, in records.
    pub(super) scheduled: AtomicU64,
    /// The spans that the producers have completed, summed over them.
    pub(super) spans: AtomicU64,
    pub(super) acked: AtomicU64,
    pub(super) read: AtomicU64,
    /// Bytes of the batches that were acked, and of those that were read.
    pub(super) acked_bytes: AtomicU64,
    pub(super) read_bytes: AtomicU64,
    old: u64,
}

impl Production {
    /// One producer of these records, with a pool of `values` values if that is given.
    pub fn of(records: &RecordSpec, values: Option<usize>, rate: Option<f64>) -> io::Result<Self> {
        let mut source = RecordGenerator::open(records)?;
        let fitting = VALUES_BYTES_MAX / records.value_bytes() as usize;
        let distinct = fitting / (VALUES_BYTES_MAX / (2 * DISTINCT_BYTES));
        let least = VALUES.max(records.batch as usize).max(distinct);
        // With a prime number, a partition gets all values, however many partitions take turns.
        let is_prime = |n: &usize| (2..=n.isqrt()).all(|divisor| !n.is_multiple_of(divisor));
        let usual = match records.payload_file {
            Some(_) => None,
            None => (least..=fitting).chain((2..fitting).rev()).find(is_prime),
        };
        let values = values.or(usual).unwrap_or(fitting);
        let (mut values, mut keys) = (vec![Vec::new(); values.min(fitting).max(1)], Vec::new());
        values.iter_mut().for_each(|value| source.stampable_value(value));
        keys.resize(if records.key_sizes().high > 0 { KEYS } else { 0 }, Vec::new());
        keys.iter_mut().for_each(|key| source.key(key));
        let (codec, batch) = (Some(records.codec()), records.batch as usize);
        let (producers, window, backlog_max) = (1, usize::MAX, u64::MAX);
        let rest = Self { producers, window, backlog_max, ..Self::default() };
        Ok(Self { values, keys, codec, rate, batch, ..rest })
    }
}

impl Flow {
    pub fn new(mut topics: Vec<FlowTopic>, subscriptions: usize, consumers: usize) -> Self {
        let mut counts = FlowCounts::default();
        for (partition, number) in topics.iter_mut().flat_map(|it| &mut it.partitions).zip(0..) {
            partition.number = number;
            let Range { start, end } = partition.old;
            partition.positions.resize_with(subscriptions, || start.into());
            counts.old += (end - start) as u64;
        }
        Self { topics, subscriptions, consumers, counts, ..Self::default() }
    }

    /// Pauses or resumes the consumers.
    pub fn set_reading(&self, is_reading: bool) {
        self.counts.is_reading.store(is_reading, SeqCst);
    }

    pub fn is_reading(&self) -> bool {
        self.counts.is_reading.load(SeqCst)
    }

    pub fn acked(&self) -> u64 {
        self.counts.acked.load(SeqCst)
    }

    pub fn read(&self) -> u64 {
        self.counts.read.load(SeqCst)
    }

    pub fn acked_bytes(&self) -> u64 {
        self.counts.acked_bytes.load(SeqCst)
    }

    /// The bytes that were acked or read.
    pub fn bytes(&self) -> u64 {
        self.acked_bytes() + self.counts.read_bytes.load(SeqCst)
    }

    pub fn unacked(&self) -> u64 {
        self.counts.sent.load(SeqCst).saturating_sub(self.acked())
    }

    /// The records that have no ack, although their request was due `elapsed` after the start.
    pub fn behind(&self, elapsed: Duration) -> u64 {
        let due = self.production.rate.map(|rate| (rate * elapsed.as_secs_f64()) as u64);
        due.map_or(0, |due| due.saturating_sub(self.counts.scheduled.load(SeqCst)) + self.unacked())
    }

    /// The acked requests of each shard or broker.
    pub fn requests_by_address(&self) -> Vec<u64> {
        let all = self.topics.iter().flat_map(|topic| &topic.partitions);
        let groups = by_address(all.map(|it| (it.addr, it.requests.load(SeqCst))));
        groups.into_iter().map(|(_, counts)| counts.iter().sum()).collect()
    }

    /// The acked records that are still to be read, summed over the subscriptions.
    pub fn backlog(&self) -> u64 {
        ((self.counts.old + self.acked()) * self.subscriptions as u64).saturating_sub(self.read())
    }
}

#[derive(Default)]
pub(super) struct SharedState {
    /// Each change makes the threads hand over their tallies.
    pub epoch: AtomicU64,
    /// The empty tallies that they continue with. Allocating one would delay a thread's records.
    pub fresh: Mutex<Vec<MixedTally>>,
    /// The times within which the producers' records are due, if these have limits.
    pub span: Mutex<Option<Range<u64>>>,
    pub is_finishing: AtomicBool,
    /// Records without an ack then count with their wait so far.
    pub is_abandoning: AtomicBool,
    pub is_over: AtomicBool,
}

/// The moment at which a producer or a consumer wants its next step, unless a socket wakes it.
#[derive(Copy, Clone)]
pub(super) enum NextStep {
    Now,
    At(u64),
    OnEvent,
}

/// The worker lends this to a producer or a consumer for one iteration of its event loop.
pub(super) struct StepContext<'a> {
    pub start: Instant,
    pub flow: &'a Flow,
    pub span: &'a Range<u64>,
    pub is_finishing: bool,
    pub tally: &'a mut MixedTally,
}

impl StepContext<'_> {
    /// Nanoseconds since the start of the load, the unit of all times in it.
    pub fn now(&self) -> u64 {
        self.start.elapsed().as_nanos() as u64
    }

    /// Counts a record's latency. Its producer's buffer had space for it from `space_at` on.
    pub fn record_ack(&mut self, now: u64, due: u64, space_at: u64) {
        let (tally, took) = (&mut *self.tally, Duration::from_nanos(now.saturating_sub(due)));
        if let Some(slices) = tally.slices.as_mut().filter(|_| self.flow.subscriptions == 0) {
            return slices.record(self.start + Duration::from_nanos(now), took);
        }
        let delay = Duration::from_nanos(space_at.saturating_sub(due));
        tally.publish.record(took);
        tally.split.delay.record(delay);
        tally.split.publish.record(took.saturating_sub(delay));
    }
}
