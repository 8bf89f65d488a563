//! Divides `RLIMIT_NOFILE` among the shards, so that the process never runs out of descriptors.

/// Descriptors for rings, listeners, locks, standard streams and checkpoint files, with a margin.
const FIXED: u64 = 64;
const FIXED_PER_SHARD: u64 = 8;
/// With fewer open segment files, a shard would reopen files for every request.
const FILES_MIN: u64 = 16;
/// Descriptors for directory syncs, index lookups, and connections accepted only to be closed.
const RESERVE_PER_SHARD: u64 = 8;
const CONNECTIONS_MIN: u64 = 4;

/// Pipes for `splice`; each takes two descriptors.
const PIPES_PER_SHARD: usize = 8;
/// A shard with a smaller file budget opens no pipes.
const FILES_FOR_PIPES: usize = 128;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct DescriptorBudget {
    pub limit: u64,
    pub files_per_shard: usize,
    pub connections_per_shard: usize,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the limit on open files is {limit}, but {shards} shards need at least {needed}: raise \
     `ulimit -n`, or run fewer --shards"
)]
pub(crate) struct TooFewDescriptors {
    limit: u64,
    shards: u64,
    needed: u64,
}

impl DescriptorBudget {
    /// Divides `limit` descriptors (`None`: unlimited). Connections get at most half, and segment
    /// files get the rest.
    pub fn new(
        limit: Option<u64>,
        shards: u64,
        connections_max: u64,
    ) -> Result<DescriptorBudget, TooFewDescriptors> {
        // The cap keeps the sums below from overflowing.
        let limit = limit.unwrap_or(1 << 30).min(1 << 30);
        let fixed = FIXED + (FIXED_PER_SHARD + RESERVE_PER_SHARD) * shards;
        let needed = fixed + (FILES_MIN + CONNECTIONS_MIN) * shards;
        if limit < needed {
            return Err(TooFewDescriptors { limit, shards, needed });
        }
        let each = (limit - fixed) / shards.max(1);
        let connections = connections_max.min(each / 2).min(each - FILES_MIN);
        Ok(DescriptorBudget {
            limit,
            files_per_shard: (each - connections) as usize,
            connections_per_shard: connections as usize,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_shares_together_stay_below_the_limit() {
        for limit in [128, 256, 1024, 4096, 65_536, 1 << 20] {
            for shards in [1, 2, 7, 64] {
                for connections_max in [1, 64, 4096, 65_536] {
                    let Ok(descriptors) =
                        DescriptorBudget::new(Some(limit), shards, connections_max)
                    else {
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
        let descriptors = DescriptorBudget::new(Some(4096), 2, 4096).unwrap();
        assert_eq!((descriptors.files_per_shard, descriptors.connections_per_shard), (1000, 1000));
        assert!(descriptors.line(10_000).contains("limit 4096"), "{}", descriptors.line(10_000));
        assert!(DescriptorBudget::new(None, 1, 4096).unwrap().files_per_shard > 1_000_000);
        let few = DescriptorBudget::new(Some(64), 2, 4096).unwrap_err().to_string();
        assert!(few.contains("64") && few.contains("ulimit -n"), "{few}");
    }
}
