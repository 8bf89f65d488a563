//! The assignors, which compute each member's target. Members are numbers here.

use std::collections::{BTreeMap, BTreeSet};

use ringlog_kafka::TopicId;

use super::partitions::PartitionId;

/// Bounds the subscribers that one computation visits, and so the time that it takes.
pub(super) const VISITS_MAX: usize = 1 << 22;

/// Topics that have the same subscribers. If all members subscribe alike, there is one pool.
#[derive(Debug)]
pub(super) struct TopicPool {
    /// The id and the partition count of each topic.
    pub topics: Vec<(TopicId, i32)>,
    /// In ascending order, and never empty.
    pub members: Vec<usize>,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Assignor {
    Uniform,
    Range,
}

impl Assignor {
    pub fn name(self) -> &'static str {
        match self {
            Assignor::Uniform => "uniform",
            Assignor::Range => "range",
        }
    }

    pub fn named(name: &str) -> Option<Assignor> {
        [Assignor::Uniform, Assignor::Range].into_iter().find(|one| one.name() == name)
    }

    /// The choice of most members that have named one.
    pub fn vote<'a>(names: impl Iterator<Item = &'a str>) -> Assignor {
        let votes = names.filter_map(Assignor::named);
        let lead: i64 = votes.map(|one| if one == Assignor::Range { 1 } else { -1 }).sum();
        if lead > 0 { Assignor::Range } else { Assignor::Uniform }
    }

    /// Returns the new targets, given the `current` ones.
    pub fn assign(self, pools: &[TopicPool], current: &[&[PartitionId]]) -> Vec<Vec<PartitionId>> {
        let mut targets = vec![Vec::new(); current.len()];
        match self {
            Assignor::Uniform => uniform(pools, current, &mut targets),
            Assignor::Range => pools.iter().for_each(|pool| range(pool, &mut targets)),
        }
        targets.iter_mut().for_each(|target| target.sort_unstable());
        targets
    }
}

/// Splits each topic into consecutive ranges, so that topics of equal size are co-partitioned.
fn range(pool: &TopicPool, targets: &mut [Vec<PartitionId>]) {
    for &(topic, count) in &pool.topics {
        let mut partitions = (0..count).map(|index| PartitionId { topic, index });
        for (served, &member) in pool.members.iter().enumerate().take(partitions.len()) {
            let share = partitions.len().div_ceil(pool.members.len() - served);
            targets[member].extend(partitions.by_ref().take(share));
        }
    }
}

/// The state of one pool during `uniform`.
#[derive(Default)]
struct Shares {
    /// Each member gives up its last partition first.
    owned: BTreeMap<usize, Vec<PartitionId>>,
    free: Vec<PartitionId>,
}

/// Keeps valid owners, gives free partitions to the least loaded subscribers, and moves a partition
/// only while another subscriber has at least two fewer.
fn uniform(pools: &[TopicPool], current: &[&[PartitionId]], targets: &mut [Vec<PartitionId>]) {
    let mut loads = vec![0; current.len()];
    let mut all: Vec<_> = pools.iter().zip(keep_owners(pools, current, &mut loads)).collect();
    // The pools with the least choice come first.
    all.sort_by_key(|(pool, _)| pool.members.len());
    all.iter_mut().for_each(|(pool, shares)| shares.give_free(pool, &mut loads));
    let visits: usize = pools.iter().map(|pool| pool.members.len()).sum();
    for _ in 0..=VISITS_MAX / (1 + visits + loads.iter().sum::<usize>()) {
        let moves = all.iter_mut().map(|(pool, shares)| shares.balance(pool, &mut loads));
        if moves.sum::<usize>() == 0 {
            break;
        }
    }
    for (member, partitions) in all.into_iter().flat_map(|(_, shares)| shares.owned) {
        targets[member].extend(partitions);
    }
}

fn keep_owners(
    pools: &[TopicPool],
    current: &[&[PartitionId]],
    loads: &mut [usize],
) -> Vec<Shares> {
    let mut shares: Vec<_> = pools.iter().map(|_| Shares::default()).collect();
    let mut topics = BTreeMap::new();
    for (at, pool) in pools.iter().enumerate() {
        topics
            .extend(pool.topics.iter().map(|&(id, count)| (id, (at, vec![true; count as usize]))));
    }
    for (member, partitions) in current.iter().enumerate() {
        for partition in *partitions {
            if let Some((pool, are_free)) = topics.get_mut(&partition.topic)
                && pools[*pool].members.binary_search(&member).is_ok()
                && are_free.get_mut(partition.index as usize).is_some_and(std::mem::take)
            {
                shares[*pool].owned.entry(member).or_default().push(*partition);
                loads[member] += 1;
            }
        }
    }
    for (topic, (pool, are_free)) in topics {
        let free = (0..).zip(are_free).filter(|(_, is_free)| *is_free);
        shares[pool].free.extend(free.map(|(index, _)| PartitionId { topic, index }));
    }
    // In this order, a member gives up partitions of all its topics, and not one whole topic.
    let lists = shares.iter_mut().flat_map(|shares| shares.owned.values_mut());
    lists.for_each(|owned| owned.sort_unstable_by_key(|one| (one.index, one.topic)));
    shares
}

fn by_load<'a>(
    members: impl Iterator<Item = &'a usize>,
    loads: &[usize],
) -> BTreeSet<(usize, usize)> {
    members.map(|&member| (loads[member], member)).collect()
}

impl Shares {
    fn give_free(&mut self, pool: &TopicPool, loads: &mut [usize]) {
        let mut takers = by_load(pool.members.iter(), loads);
        for partition in std::mem::take(&mut self.free) {
            self.give(partition, &mut takers, loads);
        }
    }

    fn give(
        &mut self,
        partition: PartitionId,
        takers: &mut BTreeSet<(usize, usize)>,
        loads: &mut [usize],
    ) {
        let (_, taker) = takers.pop_first().expect("a pool has members");
        self.owned.entry(taker).or_default().push(partition);
        loads[taker] += 1;
        takers.insert((loads[taker], taker));
    }

    /// Returns the number of moves. The lowest load only rises and the highest only falls, so no
    /// member both gives and takes, and its entry in the other set may be stale.
    fn balance(&mut self, pool: &TopicPool, loads: &mut [usize]) -> usize {
        let mut takers = by_load(pool.members.iter(), loads);
        let (mut givers, mut moves) = (by_load(self.owned.keys(), loads), 0);
        while let Some((load, giver)) = givers.pop_last()
            && takers.first().is_some_and(|(least, _)| least + 2 <= load)
        {
            let Some(partition) = self.owned.get_mut(&giver).and_then(Vec::pop) else { continue };
            loads[giver] -= 1;
            givers.insert((loads[giver], giver));
            self.give(partition, &mut takers, loads);
            moves += 1;
        }
        moves
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sim::Prng;

    fn assign(
        assignor: Assignor,
        pools: &[TopicPool],
        old: &[Vec<PartitionId>],
    ) -> Vec<Vec<PartitionId>> {
        assignor.assign(pools, &old.iter().map(Vec::as_slice).collect::<Vec<_>>())
    }

    fn random_pools(prng: &mut Prng, members: usize) -> Vec<TopicPool> {
        let pools = (0..prng.below(6) as u8).map(|at| TopicPool {
            topics: [at, at + 10].map(|id| ([id; 16], 1 + prng.below(20) as i32)).into(),
            members: (0..members).filter(|_| prng.coin()).collect(),
        });
        pools.filter(|pool| !pool.members.is_empty()).collect()
    }

    #[test]
    fn each_partition_goes_to_one_subscriber_and_a_second_run_moves_none() {
        for seed in 0..300 {
            let (mut prng, members) = (Prng::new(seed), 1 + seed as usize % 9);
            let mut targets = vec![Vec::new(); members];
            for assignor in [Assignor::Uniform, Assignor::Range, Assignor::Uniform] {
                let pools = random_pools(&mut prng, members);
                // A crash between two members' records leaves partitions in both targets.
                targets[0] = targets[members - 1].clone();
                targets = assign(assignor, &pools, &targets);
                let mut count = 0;
                for pool in &pools {
                    let own = || pool.members.iter().map(|member| &targets[*member]);
                    let least = own().map(Vec::len).min().unwrap();
                    let all = |&(topic, n)| (0..n).map(move |index| PartitionId { topic, index });
                    for partition in pool.topics.iter().flat_map(all) {
                        let load = own().find(|it| it.contains(&partition)).unwrap().len();
                        assert!(assignor == Assignor::Range || load <= least + 1, "seed {seed}");
                        count += 1;
                    }
                }
                assert_eq!(targets.concat().len(), count, "seed {seed}");
                assert_eq!(assign(assignor, &pools, &targets), targets, "seed {seed}");
            }
        }
    }
}
