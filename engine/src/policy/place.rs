//! Decides which shard owns a partition, and which data directory holds it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use crate::types::ShardId;

/// The share of its time from which a shard counts as saturated, in percent.
pub const SATURATED_PERCENT_MIN: u64 = 90;

/// The number of partitions on each shard, or in each data directory.
#[derive(Clone, Debug)]
pub struct PartitionCounts(Vec<usize>);

impl From<Vec<usize>> for PartitionCounts {
    fn from(counts: Vec<usize>) -> PartitionCounts {
        assert!(!counts.is_empty(), "a partition needs a place");
        PartitionCounts(counts)
    }
}

impl PartitionCounts {
    pub fn new(places: usize) -> PartitionCounts {
        vec![0; places].into()
    }

    pub fn add(&mut self, at: usize) {
        self.0[at] += 1;
    }

    pub fn remove(&mut self, at: usize) {
        self.0[at] -= 1;
    }

    /// Places `count` more partitions of a topic whose others are at `existing`. Each goes where
    /// this topic has the fewest, then where all have the fewest, then where `suits(nth, at)`.
    pub fn place(
        &mut self,
        existing: impl IntoIterator<Item = usize>,
        count: usize,
        suits: impl Fn(usize, usize) -> bool,
    ) -> Vec<usize> {
        self.place_by(existing, count, |[own, all], nth, at| (own, all, !suits(nth, at)))
    }

    /// Like [`PartitionCounts::place`], but the total counts first, so that a new drive catches up.
    pub fn place_by_total(
        &mut self,
        existing: impl IntoIterator<Item = usize>,
        count: usize,
    ) -> Vec<usize> {
        self.place_by(existing, count, |[own, all], _, _| (all, own))
    }

    /// Ties rotate, from another start in each round. With a fixed start, every fourth topic
    /// would get the same one of four places.
    fn place_by<R: Ord>(
        &mut self,
        existing: impl IntoIterator<Item = usize>,
        count: usize,
        rank: impl Fn([usize; 2], usize, usize) -> R,
    ) -> Vec<usize> {
        let (places, round) = (self.0.len(), self.0.iter().min().copied().unwrap_or(0));
        let (first, mut own) = (scatter(round, places), vec![0; places]);
        existing.into_iter().for_each(|at| own[at] += 1);
        let next = |nth| {
            let rank = |at: &usize| rank([own[*at], self.0[*at]], nth, *at);
            let at = (first..places).chain(0..first).min_by_key(rank).unwrap_or(first);
            own[at] += 1;
            self.0[at] += 1;
            at
        };
        (0..count).map(next).collect()
    }
}

/// Fibonacci hashing onto `0..places`. Unlike a random choice, it spreads even a few numbers with a
/// regular distance. It maps 0 to 0, so an empty server begins with its first shard.
fn scatter(number: usize, places: usize) -> usize {
    let fraction = (number as u32).wrapping_mul(0x9e37_79b9);
    ((u64::from(fraction) * places as u64) >> 32) as usize
}

/// The shard that a partition should get at a start.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum ShardWish {
    Any,
    /// The partition was here, and moves only to fill a new shard.
    Stored(usize),
    /// The operator has asked for this shard.
    Assigned(usize),
}

/// Returns the shard of each topic's partitions, on a server that had `before` shards and has
/// `now`. Only those move whose shard is gone, and as many as the new shards need for their share.
pub fn fit_to_shards(topics: &[Vec<ShardWish>], before: usize, now: usize) -> Vec<Vec<usize>> {
    let kept = |wish: &ShardWish| match *wish {
        ShardWish::Stored(shard) | ShardWish::Assigned(shard) if shard < now => Some(shard),
        _ => None,
    };
    let mut placed: Vec<Vec<_>> = topics.iter().map(|it| it.iter().map(kept).collect()).collect();
    let counts = fill(&mut placed, 0, now);
    if (1..now).contains(&before) {
        vacate(&mut placed, topics, counts, before);
        fill(&mut placed, before, now);
    }
    placed.into_iter().map(|topic| topic.into_iter().flatten().collect()).collect()
}

/// Gives each partition without a shard one of `first..end`, and returns the counts of those.
fn fill(placed: &mut [Vec<Option<usize>>], first: usize, end: usize) -> PartitionCounts {
    let within = |shard: &Option<usize>| shard.as_ref()?.checked_sub(first);
    let mut counts = PartitionCounts::new(end - first);
    placed.iter().flatten().filter_map(within).for_each(|at| counts.add(at));
    for topic in placed {
        let missing = topic.iter().filter(|shard| shard.is_none()).count();
        let found = counts.place(topic.iter().filter_map(within), missing, |_, _| true);
        let gaps = topic.iter_mut().filter(|shard| shard.is_none());
        gaps.zip(found).for_each(|(shard, at)| *shard = Some(first + at));
    }
    counts
}

/// Takes partitions from the fullest of the `old` shards, until the others have their share. A
/// shard first gives up the topics of which it has most beyond an even share.
fn vacate(
    placed: &mut [Vec<Option<usize>>],
    wishes: &[Vec<ShardWish>],
    PartitionCounts(mut counts): PartitionCounts,
    old: usize,
) {
    let mut movable = vec![BinaryHeap::new(); old];
    for (topic, shards) in placed.iter().enumerate() {
        let mut own = BTreeMap::new();
        for (index, &shard) in shards.iter().flatten().enumerate().filter(|(_, it)| **it < old) {
            let nth = *own.entry(shard).and_modify(|count| *count += 1).or_insert(1);
            let surplus = (nth * counts.len()).cast_signed() - shards.len().cast_signed();
            if wishes[topic][index] != ShardWish::Assigned(shard) {
                movable[shard].push((surplus, scatter(topic, 1 << 16), topic, index));
            }
        }
    }
    while let Some(from) =
        (0..old).filter(|at| !movable[*at].is_empty()).min_by_key(|at| Reverse(counts[*at]))
        && let Some(to) = (old..counts.len()).min_by_key(|at| counts[*at])
        && counts[from] > counts[to] + 1
        && let Some((_, _, topic, index)) = movable[from].pop()
    {
        placed[topic][index] = None;
        (counts[from], counts[to]) = (counts[from] - 1, counts[to] + 1);
    }
}

/// A shard that follows from a name alone, such as a group's coordinator. Partitions are not placed
/// by it.
pub fn shard_of(topic: &str, partition: u32, shards: u16) -> ShardId {
    assert!(shards > 0, "a server has at least one shard");
    let shift = (fnv1a(topic.as_bytes()) + u64::from(partition)) % u64::from(shards);
    ShardId(u16::try_from(shift).expect("below a u16"))
}

/// FNV-1a folded to 32 bits, so that adding the partition cannot overflow.
fn fnv1a(bytes: &[u8]) -> u64 {
    let hash = bytes.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    (hash ^ (hash >> 32)) & 0xffff_ffff
}

/// With less free space than this, a directory gets no new partitions while another has twice as
/// much. One segment takes a quarter of it by default.
const NEARLY_FULL_BYTES: u64 = 4 << 30;

/// Returns the directories that are not nearly full. Each comes with its free bytes, if known.
pub fn with_space(dirs: Vec<(usize, Option<u64>)>) -> Vec<usize> {
    let free = |bytes: &Option<u64>| bytes.unwrap_or(u64::MAX);
    let most = dirs.iter().map(|(_, bytes)| free(bytes)).max().unwrap_or(0);
    let has_space =
        |(_, bytes): &&(usize, Option<u64>)| free(bytes) >= NEARLY_FULL_BYTES.min(most / 2);
    dirs.iter().filter(has_space).map(|(at, _)| *at).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(counts: &mut PartitionCounts, partitions: usize) -> Vec<usize> {
        counts.place([], partitions, |_, _| true)
    }

    fn per_shard<'a>(placed: impl IntoIterator<Item = &'a usize>, shards: usize) -> Vec<usize> {
        let mut counts = PartitionCounts::new(shards);
        placed.into_iter().for_each(|at| counts.add(*at));
        counts.0
    }

    fn spread(counts: &[usize]) -> usize {
        counts.iter().max().unwrap() - counts.iter().min().unwrap()
    }

    #[test]
    fn after_any_creations_the_shards_differ_by_one_partition_and_each_topic_is_spread() {
        for shards in [1, 2, 7, 16] {
            let mut counts = PartitionCounts::new(shards);
            for topic in 0..300 {
                let placed = create(&mut counts, 1 + scatter(topic * topic, 2 * shards));
                assert!(spread(&per_shard(&placed, shards)) <= 1 && spread(&counts.0) <= 1);
            }
        }
    }

    #[test]
    fn new_partitions_fill_the_gaps_of_deleted_ones_and_of_their_own_topic() {
        let mut counts = PartitionCounts::from(vec![2, 0, 2]);
        assert_eq!(create(&mut counts, 1), [1]);
        assert_eq!(counts.place([1], 3, |_, at| at == 2), [2, 0, 1]);
    }

    #[test]
    fn no_regular_order_of_creation_piles_the_busy_topics_up() {
        for (shards, period) in [2, 3, 4, 8, 32].iter().flat_map(|n| (1..=16).map(|p| (*n, p))) {
            let mut counts = PartitionCounts::new(shards);
            let all = (0..40 * shards * period).flat_map(|_| create(&mut counts, 1));
            let busy = per_shard(&Vec::from_iter(all.step_by(period)), shards);
            assert!(
                busy.iter().all(|count| *count < 40 * shards.min(4) * 3 / 4),
                "{period}: {busy:?}"
            );
        }
    }

    #[test]
    fn another_number_of_shards_moves_the_fewest_partitions_that_even_them_out() {
        for (before, now) in (1..10).flat_map(|before| (1..10).map(move |now| (before, now))) {
            let mut counts = PartitionCounts::new(before);
            let sizes = (0..60).map(|topic| [1, 1, 1, 3, 12, 100][scatter(topic * topic + now, 6)]);
            let old: Vec<_> = sizes.map(|size| create(&mut counts, size)).collect();
            let stored =
                |topic: &Vec<usize>| topic.iter().map(|at| ShardWish::Stored(*at)).collect();
            let new = fit_to_shards(&Vec::from_iter(old.iter().map(stored)), before, now);
            for (from, to) in old.iter().flatten().zip(new.iter().flatten()) {
                assert!(from == to || *from >= now || *to >= before, "{before} to {now}");
            }
            let totals = per_shard(new.iter().flatten(), now);
            assert!(spread(&totals) <= if now < before { 3 } else { 1 }, "{before}: {totals:?}");
            for topic in new.iter().map(|topic| per_shard(topic, now)) {
                assert!(spread(&topic) <= 5, "{before}: {topic:?}");
            }
        }
    }

    #[test]
    fn an_uneven_placement_stays_and_an_assignment_outlasts_new_shards() {
        let [stored, assigned] = [ShardWish::Stored(0), ShardWish::Assigned(0)];
        assert_eq!(fit_to_shards(&[vec![stored; 4]], 2, 2), [[0; 4]]);
        assert_eq!(fit_to_shards(&[vec![stored, assigned, assigned]], 1, 3), [[1, 0, 0]]);
    }

    #[test]
    fn partitions_of_a_topic_spread_evenly() {
        for shards in [1, 2, 3, 16] {
            let mut counts = vec![0; usize::from(shards)];
            for partition in 0..u32::from(shards) * 5 {
                counts[usize::from(shard_of("orders", partition, shards).0)] += 1;
            }
            assert!(counts.iter().all(|count| *count == 5), "{counts:?}");
        }
    }

    #[test]
    fn a_name_has_the_same_shard_in_every_version() {
        assert_eq!(shard_of("orders", 0, 7), shard_of("orders", 7, 7));
        assert_eq!((0..4).map(|p| shard_of("t", p, 4).0).collect::<Vec<_>>(), FIXED);
    }

    const FIXED: [u16; 4] = [3, 0, 1, 2];
}
