//! Derives the default number of shards from the cgroup's CPU quota and the memory limit. `memory`
//! then divides the memory.

use super::{ConfigError, MemoryBudget, ServerConfig, ServerFlags};
use crate::io::host::cgroup::{Quota, machine_memory_bytes};
use crate::io::host::kernel::data_limit;

impl ServerConfig {
    /// Like [`ServerConfig::resolve`], with defaults scaled to the cgroup and the machine.
    pub(crate) fn fitted(
        mut flags: ServerFlags,
        allowed: &[usize],
    ) -> Result<ServerConfig, ConfigError> {
        let quota = Quota::read();
        let limits = [quota.memory_bytes, data_limit().soft, machine_memory_bytes()];
        let limit_bytes =
            limits.into_iter().flatten().min().unwrap_or(MemoryBudget::NO_LIMIT_BYTES);
        if flags.base.shards.is_none() && flags.base.cores.is_none() {
            flags.base.shards = Some(shards(allowed.len() as u64, quota.cores, limit_bytes));
        }
        ServerConfig::resolve_within(flags, allowed, limit_bytes)
    }
}

fn shards(cores: u64, quota_cores: Option<f64>, limit_bytes: u64) -> u16 {
    let by_time = quota_cores.map_or(cores, |cores| cores.ceil() as u64);
    cores.min(by_time).min(MemoryBudget::shards_max(limit_bytes)).clamp(1, 64) as u16
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::config::Flags;

    #[test]
    fn shards_follow_the_cores_the_quota_and_the_memory() {
        assert_eq!(shards(8, None, 64 << 30), 8);
        assert_eq!(shards(200, None, 64 << 30), 64);
        assert_eq!(shards(8, Some(2.5), 64 << 30), 3);
        assert_eq!(shards(8, None, 256 << 20), 2);
        assert_eq!(shards(8, Some(0.5), 256 << 20), 1);
        assert_eq!(shards(8, None, 16 << 20), 1);
    }

    #[test]
    fn a_number_of_shards_that_a_person_gave_is_kept() {
        let flags = Flags { data_dir: Some(vec!["d".into()]), shards: Some(4), ..Flags::default() };
        assert_eq!(ServerConfig::fitted(flags.into(), &[0]).expect("in bounds").shards, 4);
    }
}
