//! Divides `RLIMIT_NOFILE` among the shards, so that the process never runs out of descriptors.

/// Descriptors for rings, listeners, locks, standard streams and checkpoint files, with a margin.
const FIXED: u64 = 64;
const FIXED_PER_SHARD: u64 = 8;
/// With fewer open segment files, a shard would reopen files for every request.
const FILES_MIN: u64 = 16;
/// Descriptors for directory syncs, index lookups, and connections accepted only to be closed.
const RESERVE_PER_SHARD: u64 = 8;
const CONNECTIONS_MIN: u64 = 4;
/// Each Kafka client connects to every shard, so fewer than this are worth a warning.
const CONNECTIONS_EXPECTED: u64 = 400;
/// The journal's files, the pipes, and the segments that are being read or sealed.
const FILES_BESIDE_LOGS: u64 = 48;

/// Pipes for `splice`; each takes two descriptors.
const PIPES_PER_SHARD: usize = 8;
/// A shard with a smaller file budget opens no pipes.
const FILES_FOR_PIPES: usize = 128;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct DescriptorBudget {
    pub limit: u64,
    pub files_per_shard: usize,
    pub connections_per_shard: usize,
    demand: DescriptorDemand,
}

/// The settings that determine how many file descriptors the server needs.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct DescriptorDemand {
    pub shards: u64,
    /// For each shard.
    pub connections_max: u64,
    /// For the metrics page and for tiered storage.
    pub services: u64,
}

impl DescriptorDemand {
    fn fixed(&self) -> u64 {
        FIXED + self.services + (FIXED_PER_SHARD + RESERVE_PER_SHARD) * self.shards
    }

    /// The files that a shard needs for its share of the partitions.
    fn files_for(&self, partitions: usize) -> u64 {
        (partitions as u64).div_ceil(self.shards) + FILES_BESIDE_LOGS
    }

    fn connections_expected(&self) -> u64 {
        self.connections_max.min(CONNECTIONS_EXPECTED)
    }

    /// The lowest limit under which [`DescriptorBudget::shortage`] has nothing to say.
    fn enough_for(&self, partitions: usize) -> u64 {
        let files = self.files_for(partitions).max(self.connections_expected());
        self.fixed() + (files + files.min(self.connections_max)) * self.shards
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the limit on open files is {limit}, but {shards} shards with these settings need at least \
     {needed} to start: raise `ulimit -n` to {enough}, which leaves room for clients, or run fewer \
     --shards"
)]
pub(crate) struct TooFewDescriptors {
    limit: u64,
    shards: u64,
    needed: u64,
    enough: u64,
}

impl DescriptorBudget {
    /// Divides `limit` descriptors (`None`: unlimited). Connections get at most half, and segment
    /// files get the rest.
    pub fn new(
        limit: Option<u64>,
        demand: DescriptorDemand,
    ) -> Result<DescriptorBudget, TooFewDescriptors> {
        let DescriptorDemand { shards, connections_max, .. } = demand;
        // The cap keeps the sums below from overflowing.
        let limit = limit.unwrap_or(1 << 30).min(1 << 30);
        let fixed = demand.fixed();
        let needed = fixed + (FILES_MIN + CONNECTIONS_MIN) * shards;
        if limit < needed {
            return Err(TooFewDescriptors { limit, shards, needed, enough: demand.enough_for(0) });
        }
        let each = (limit - fixed) / shards.max(1);
        let connections = connections_max.min(each / 2).min(each - FILES_MIN);
        Ok(DescriptorBudget {
            limit,
            files_per_shard: (each - connections) as usize,
            connections_per_shard: connections as usize,
            demand,
        })
    }

    /// Returns a warning if the limit is too low for the clients, or for this many partitions.
    pub fn shortage(&self, partitions: usize) -> Option<String> {
        let DescriptorBudget { limit, files_per_shard, connections_per_shard, demand } = *self;
        let connections = ((connections_per_shard as u64) < demand.connections_expected())
            .then(|| format!("each shard accepts only {connections_per_shard} connections"));
        let files = ((files_per_shard as u64) < demand.files_for(partitions)).then(|| {
            format!(
                "each shard keeps only {files_per_shard} files open, so durable appends to many \
                 partitions are slow: they cannot share the journal's commits"
            )
        });
        let effects: Vec<String> = connections.into_iter().chain(files).collect();
        (!effects.is_empty()).then(|| {
            format!(
                "the limit on open files is {limit}: {}. Raise `ulimit -n` (LimitNOFILE= under \
                 systemd) to {} or more",
                effects.join(", and "),
                demand.enough_for(partitions)
            )
        })
    }

    /// The pipes' descriptors come out of `files_per_shard`.
    pub fn pipes_per_shard(&self) -> usize {
        if self.files_per_shard < FILES_FOR_PIPES { 0 } else { PIPES_PER_SHARD }
    }

    /// The startup log line, for a server that found this many `partitions`.
    pub fn line(&self, partitions: usize) -> String {
        format!(
            "open files: limit {}; each shard accepts {} connections and keeps at most {} segment \
             files open. The {partitions} partitions need about one file each; idle files are \
             closed and reopened on demand",
            self.limit, self.connections_per_shard, self.files_per_shard
        )
    }
}

/// Logs a shortage when it begins, and again when it has grown by half.
pub(crate) struct DescriptorWarnings {
    budget: DescriptorBudget,
    advised: u64,
}

impl DescriptorWarnings {
    pub fn new(budget: DescriptorBudget) -> DescriptorWarnings {
        DescriptorWarnings { budget, advised: 0 }
    }

    pub fn check(&mut self, partitions: usize) {
        let enough = self.budget.demand.enough_for(partitions);
        if enough > self.budget.limit.max(self.advised * 3 / 2)
            && let Some(warning) = self.budget.shortage(partitions)
        {
            tracing::warn!("{warning}");
            self.advised = enough;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn budget(
        limit: Option<u64>,
        shards: u64,
        connections_max: u64,
    ) -> Result<DescriptorBudget, TooFewDescriptors> {
        DescriptorBudget::new(limit, DescriptorDemand { shards, connections_max, services: 0 })
    }

    #[test]
    fn the_limits_that_are_advised_are_enough() {
        for (shards, connections_max, partitions) in
            [(1, 8192, 600), (32, 8192, 0), (8, 16, 10_000), (3, 500, 2000), (64, 1, 1)]
        {
            let demand = DescriptorDemand { shards, connections_max, services: 300 };
            let few = DescriptorBudget::new(Some(100), demand).unwrap_err();
            assert!(DescriptorBudget::new(Some(few.needed), demand).is_ok());
            let warning =
                |limit| DescriptorBudget::new(Some(limit), demand).unwrap().shortage(partitions);
            let enough = demand.enough_for(partitions);
            assert!(warning(few.needed).unwrap().contains(&format!("to {enough} or more")));
            assert_eq!(warning(enough), None);
            assert!(warning(enough - 2 * shards).is_some(), "{demand:?}");
        }
    }

    #[test]
    fn all_shares_together_stay_below_the_limit() {
        for limit in [128, 256, 1024, 4096, 65_536, 1 << 20] {
            for shards in [1, 2, 7, 64] {
                for connections_max in [1, 64, 4096, 65_536] {
                    let Ok(descriptors) = budget(Some(limit), shards, connections_max) else {
                        let needed = FIXED + shards * (FIXED_PER_SHARD + RESERVE_PER_SHARD);
                        assert!(limit < needed + shards * (FILES_MIN + CONNECTIONS_MIN));
                        continue;
                    };
                    let (files, connections) = (
                        descriptors.files_per_shard as u64,
                        descriptors.connections_per_shard as u64,
                    );
                    let each = FIXED_PER_SHARD + RESERVE_PER_SHARD + files + connections;
                    assert!(FIXED + each * shards <= limit, "{limit} {shards}: {descriptors:?}");
                    assert!(files >= FILES_MIN && connections <= connections_max);
                    assert!(connections >= CONNECTIONS_MIN.min(connections_max), "{descriptors:?}");
                }
            }
        }
        let descriptors = budget(Some(4096), 2, 4096).unwrap();
        assert_eq!((descriptors.files_per_shard, descriptors.connections_per_shard), (1000, 1000));
        assert!(descriptors.line(10_000).contains("limit 4096"), "{}", descriptors.line(10_000));
        assert!(budget(None, 1, 4096).unwrap().files_per_shard > 1_000_000);
        let few = budget(Some(64), 2, 4096).unwrap_err().to_string();
        assert!(few.contains("64") && few.contains("ulimit -n"), "{few}");
    }
}
