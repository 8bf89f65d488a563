//! Reads how long single threads ran and waited for a CPU. A thread that always does one of the two
//! is a bottleneck, however idle its process is on average.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::device::read_trimmed;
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
        let mut shards = BTreeMap::new();
        for task in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
            let name = read_trimmed(&task.path().join("comm")).unwrap_or_default();
            if let Some(Ok(number)) = name.strip_prefix("shard-").map(str::parse::<u16>) {
                shards.entry(number).or_insert_with(|| Self::read(&task.path()));
            }
        }
        shards.entry(0).and_modify(|first| first.ran += mischarged_server_cpu().as_secs_f64());
        shards.into_values().collect()
    }

    /// The times since `earlier`, as shares of `seconds`.
    pub fn since(self, earlier: Self, seconds: f64) -> Self {
        let (ran, waited) = (self.ran - earlier.ran, self.waited - earlier.waited);
        Self { ran: ran / seconds, waited: waited / seconds }
    }

    pub fn runnable(self) -> f64 {
        self.ran + self.waited
    }
}
