//! The server's phase, advanced by the shards' reports of recovery and shutdown.

use std::collections::HashSet;
use std::time::Instant;

use crate::messages::{Closed, Recovered};
use crate::types::Handle;

/// The phases of a server, in order.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Phase {
    Opening { shards_left: usize },
    Serving,
    Stopping { shards_left: usize },
    Ended,
}

pub(super) struct Lifecycle {
    phase: Phase,
    started: Instant,
    /// Recovery statistics, summed over all shards.
    recovered: Recovered,
    cleanly_closed: HashSet<Handle>,
    /// The number of open partitions that the shutdown could not flush and close.
    unflushed: usize,
    failure: Option<String>,
}

impl Lifecycle {
    pub fn new() -> Lifecycle {
        let (phase, started) = (Phase::Opening { shards_left: 0 }, Instant::now());
        let (recovered, cleanly_closed, unflushed, failure) = Default::default();
        Lifecycle { phase, started, recovered, cleanly_closed, unflushed, failure }
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    pub fn begin_opening(&mut self, shards: usize) {
        self.phase = Phase::Opening { shards_left: shards };
    }

    /// Returns true if this was the last shard, and serving begins.
    pub fn on_shard_recovered(&mut self, recovered: &Recovered) -> bool {
        self.recovered.add(recovered);
        let Phase::Opening { shards_left } = self.phase else { return false };
        if shards_left != 1 {
            self.phase = Phase::Opening { shards_left: shards_left - 1 };
            return false;
        }
        self.phase = Phase::Serving;
        self.recovered.log(self.started.elapsed());
        true
    }

    /// Returns false if the shutdown has already begun.
    pub fn begin_stopping(&mut self, shards: usize) -> bool {
        let is_running = matches!(self.phase, Phase::Opening { .. } | Phase::Serving);
        if is_running {
            self.phase = Phase::Stopping { shards_left: shards };
        }
        is_running
    }

    /// Returns true if this was the last shard.
    pub fn on_shard_stopped(&mut self, closed: &[Closed]) -> bool {
        self.cleanly_closed.extend(closed.iter().filter(|one| one.clean).map(|one| one.handle));
        self.unflushed += closed.iter().filter(|one| !one.clean).count();
        let Phase::Stopping { shards_left } = self.phase else { return false };
        self.phase = match shards_left {
            0 | 1 => Phase::Ended,
            _ => Phase::Stopping { shards_left: shards_left - 1 },
        };
        self.phase == Phase::Ended
    }

    pub fn has_closed_cleanly(&self, handle: Handle) -> bool {
        self.cleanly_closed.contains(&handle)
    }

    pub fn unflushed_partitions(&self) -> usize {
        self.unflushed
    }

    pub fn fail(&mut self, why: String) {
        self.failure = Some(why);
    }

    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }
}
