//! The rows and comparisons that `--remote` adds.

use crate::harness::workload::{
    Case, EndToEndWorkload, FetchWorkload, LiveCondition, RemoteLoad, RemoteWorkload, Workload,
};
use crate::load::bucket::BucketSpec;
use crate::trials::metric::Metric;

pub(super) struct RemoteComparison {
    pub row: &'static str,
    pub baseline: &'static str,
    pub metric: Metric,
    /// The names of the two rows in a sentence.
    pub subjects: [&'static str; 2],
}

pub(super) const COMPARISONS: [RemoteComparison; 7] = [
    RemoteComparison {
        row: "remote",
        baseline: "cold",
        metric: Metric::Throughput,
        subjects: ["A fetch from the object store", "one from the disk"],
    },
    RemoteComparison {
        row: "remote",
        baseline: "range GETs",
        metric: Metric::Throughput,
        subjects: ["A fetch from the object store", "eight parallel range GETs"],
    },
    RemoteComparison {
        row: "remote, cached",
        baseline: "hot",
        metric: Metric::Throughput,
        subjects: ["A fetch from the chunk cache", "one from the page cache"],
    },
    RemoteComparison {
        row: "seek, remote",
        baseline: "two GETs",
        metric: Metric::FirstRecord,
        subjects: ["A seek into the object store", "its two GETs alone"],
    },
    RemoteComparison {
        row: "live, remote reader",
        baseline: "live, tiered",
        metric: Metric::P50,
        subjects: ["A live consumer beside a remote reader", "one that is alone"],
    },
    RemoteComparison {
        row: "live, uploads",
        baseline: "live, tiered",
        metric: Metric::P50,
        subjects: ["A live consumer beside uploads", "one that is alone"],
    },
    RemoteComparison {
        row: "behind, remote",
        baseline: "behind, hot",
        metric: Metric::CatchingUp,
        subjects: ["A consumer that is behind in the object store", "one in the page cache"],
    },
];

/// The additional rows. They take their records and rates from `hot` and from `live`, the row
/// with a cold reader. The tiered log has `log` bytes.
pub(super) fn cases(
    bucket: &BucketSpec,
    hot: &FetchWorkload,
    live: &EndToEndWorkload,
    log: u64,
) -> Vec<Case> {
    let seek =
        |cold| Workload::Fetch(FetchWorkload { cold, seeks: true, as_group: false, ..hot.clone() });
    let remote = |load| {
        let (own, target) = (live.load.clone(), live.target.clone());
        Workload::Remote(RemoteWorkload { live: own, target, bucket: bucket.clone(), log, load })
    };
    let rate = live.load.rate.expect("the flag has a default");
    let follow = |condition| remote(RemoteLoad::Live(rate, condition));
    let pace = live.pace.unwrap_or(u64::MAX);
    vec![
        Case::new("remote", remote(RemoteLoad::Fetch)),
        Case::new("remote, cached", remote(RemoteLoad::CachedFetch)),
        Case::new("range GETs", remote(RemoteLoad::RangeGets)),
        Case::new("seek, hot", seek(false)),
        Case::new("seek, cold", seek(true)),
        Case::new("seek, remote", remote(RemoteLoad::FirstRecord)),
        Case::new("two GETs", remote(RemoteLoad::TwoGets)),
        Case::new("live, tiered", follow(LiveCondition::Alone)),
        Case::new("live, remote reader", follow(LiveCondition::BesideReader(pace))),
        Case::new("live, uploads", follow(LiveCondition::BesideUploads)),
        Case::new("behind, remote", follow(LiveCondition::Behind)),
    ]
}
