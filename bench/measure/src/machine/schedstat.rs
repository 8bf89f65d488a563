//! Reads how long single threads ran and waited for a CPU. A thread that always does one of the two
//! is a bottleneck, however idle its process is on average.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::device::{field_of, read_trimmed};
use super::stalls::mischarged_server_cpu;

/// Seconds, or shares of a period.
#[derive(Copy, Clone, Debug, Default, Serialize, Deserialize)]
pub struct ThreadTime {
    pub ran: f64,
    pub waited: f64,
}

impl ThreadTime {
    fn read(task: &Path) -> Self {
        let text = fs::read_to_string(task.join("schedstat")).unwrap_or_default();
        let mut seconds = text.split(' ').map(|ns| ns.parse().unwrap_or(0.0) / 1e9);
        Self { ran: seconds.next().unwrap_or(0.0), waited: seconds.next().unwrap_or(0.0) }
    }

    pub fn own() -> Self {
        Self::read(Path::new("/proc/thread-self"))
    }

    /// The threads of a ringlog's shards, in order. Other servers have none.
    pub fn of_shards(pid: u32) -> Vec<Self> {
        let mut shards: Vec<Self> = shard_tasks(pid).iter().map(|task| Self::read(task)).collect();
        if let Some(first) = shards.first_mut() {
            // The kernel has counted this time as the shard's wait for the stall detector.
            let mischarged = mischarged_server_cpu().as_secs_f64();
            (first.ran, first.waited) = (first.ran + mischarged, first.waited - mischarged);
        }
        shards
    }

    /// The times since `earlier`, as shares of `seconds`.
    pub fn since(self, earlier: Self, seconds: f64) -> Self {
        let (ran, waited) = (self.ran - earlier.ran, (self.waited - earlier.waited).max(0.0));
        Self { ran: ran / seconds, waited: waited / seconds }
    }

    pub fn runnable(self) -> f64 {
        self.ran + self.waited
    }
}

/// The CPU to which each shard of a ringlog is pinned, if it is.
pub fn shard_cpus(pid: u32) -> Vec<Option<usize>> {
    let cpu = |task: &PathBuf| {
        field_of(&fs::read_to_string(task.join("status")).ok()?, "Cpus_allowed_list")?.parse().ok()
    };
    shard_tasks(pid).iter().map(cpu).collect()
}

fn shard_tasks(pid: u32) -> Vec<PathBuf> {
    let mut shards = BTreeMap::new();
    for task in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
        let name = read_trimmed(&task.path().join("comm")).unwrap_or_default();
        if let Some(Ok(number)) = name.strip_prefix("shard-").map(str::parse::<u16>) {
            shards.entry(number).or_insert_with(|| task.path());
        }
    }
    shards.into_values().collect()
}

/// The CPU seconds of a server so far: of its process if that can be seen, and of each shard.
#[derive(Clone, Debug, Default)]
pub struct ServerTime {
    pub process: Option<f64>,
    pub shards: Vec<ThreadTime>,
}
