//! The latency histograms of a shard, one for each stage of a request and one for iterations.
//!
//! Each shard has its own set, so recording takes no lock. The control thread merges the sets.

use std::borrow::Cow;

use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Serializer, V2DeflateSerializer};

use crate::types::Micros;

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

/// The name of the histogram of the iterations' busy time, which follows those of [`STAGES`].
const ITERATION: &str = "shard.iteration";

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
        Stages((0..=STAGES.len()).map(|_| StageHistogram::new()).collect())
    }
}

impl Stages {
    pub fn record(&mut self, stage: Stage, took: Micros) {
        self.record_n(stage, took, 1);
    }

    pub fn record_n(&mut self, stage: Stage, took: Micros, count: u64) {
        self.0[stage as usize].record(took, count);
    }

    pub(crate) fn record_iteration(&mut self, busy: Micros) {
        self.0[STAGES.len()].record(busy, 1);
    }

    pub fn iteration_buckets(&self) -> Buckets {
        Buckets::of(&self.0[STAGES.len()].whole())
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
        self.0[..STAGES.len()].iter().map(|timed| Buckets::of(&timed.whole())).collect()
    }

    /// Each stage's name and its histogram as HdrHistogram V2, compressed.
    pub fn export(&self) -> Vec<(&'static str, Vec<u8>)> {
        let mut serializer = V2DeflateSerializer::new();
        self.0
            .iter()
            .zip(STAGES.iter().map(|(_, name)| *name).chain([ITERATION]))
            .map(|(timed, name)| {
                let mut bytes = Vec::new();
                serializer
                    .serialize(&*timed.whole(), &mut bytes)
                    .expect("writing to memory does not fail");
                (name, bytes)
            })
            .collect()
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
