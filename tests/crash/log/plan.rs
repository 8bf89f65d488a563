//! The settings of a crash test, and the log config that follows from them.

use crate::support::Driver;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::{LogConfig, OpenError};
use ringlog_engine::policy::FlushPolicy;
use ringlog_engine::policy::flush::FlushMethod;
use ringlog_engine::policy::prealloc::Prealloc;

#[derive(Clone, Debug)]
pub struct Plan {
    pub policy: FlushPolicy,
    /// The flush policy that the topic gets half way through.
    pub then: Option<FlushPolicy>,
    /// The share of appends that ask for a durable ack themselves, in thousandths.
    pub durable_per_mille: u32,
    /// True if segments are rolled, retention runs and records are deleted meanwhile.
    pub front: bool,
    /// True if the server has recorded how many bytes may be unflushed, and these are fewer than a
    /// segment's.
    pub window: bool,
    /// The preallocation method, whether to use O_DIRECT, and the flush method. If set, records are
    /// larger.
    pub ahead: Option<(Prealloc, bool, FlushMethod)>,
    /// True if the log keeps switching its write method.
    pub switches_write_method: bool,
    /// True if the topic's settings change between appends, and every start has others.
    pub alters: bool,
}

/// The limit for unflushed bytes in plans with `window`. A single append may be larger.
const UNSETTLED: u64 = 300;
/// The size that no random append exceeds, in bytes.
pub const APPEND_MAX: u64 = 3_300;

pub const AHEAD: [Prealloc; 3] = [Prealloc::None, Prealloc::Fallocate, Prealloc::Zero];

impl Plan {
    pub fn of(policy: &str, then: Option<&str>, durable_per_mille: u32) -> Plan {
        let parse = |text: &str| text.parse().unwrap();
        let (policy, then) = (parse(policy), then.map(parse));
        let (front, window, ahead, switches_write_method) = (false, false, None, false);
        Plan {
            policy,
            then,
            durable_per_mille,
            front,
            window,
            ahead,
            switches_write_method,
            alters: false,
        }
    }

    pub fn with_ahead(policy: &str, prealloc: Prealloc, direct: bool, method: FlushMethod) -> Plan {
        Plan { ahead: Some((prealloc, direct, method)), ..Plan::of(policy, None, 200) }
    }

    pub fn recycles(&self) -> bool {
        self.ahead.is_some_and(|(prealloc, ..)| prealloc == Prealloc::Recycle)
    }

    /// Recycling needs more rounds, until a new segment reuses a deleted file.
    pub fn rounds(&self) -> u32 {
        if self.recycles() { 20 } else { 6 }
    }

    /// The short sweep omits steps where runs are long, or many plans are alike.
    pub fn stride(&self) -> usize {
        match self.ahead {
            Some((Prealloc::Recycle, ..)) => 11,
            Some(_) => 4,
            None if self.alters => 4,
            None if self.policy.promises_durable() => 1,
            None => 2,
        }
    }

    pub fn value_bytes_max(&self) -> u64 {
        if self.ahead.is_some() { 1500 } else { 120 }
    }

    pub fn with_front(policy: &str) -> Plan {
        Plan { front: true, ..Plan::of(policy, None, 200) }
    }

    pub fn with_window(policy: &str, then: Option<&str>) -> Plan {
        Plan { window: true, ..Plan::of(policy, then, 200) }
    }

    /// The largest number of unflushed bytes that a server records for these policies.
    pub fn unflushed_max(&self) -> Option<u64> {
        let max = |policy: FlushPolicy| policy.unflushed_max(UNSETTLED.max(APPEND_MAX));
        let (first, then) = (max(self.policy), self.then.map(max));
        match (self.window, then) {
            (false, _) => None,
            (true, None) => first,
            (true, Some(then)) => first.zip(then).map(|(first, then)| first.max(then)),
        }
    }

    pub fn start(&self, world: &World, config: LogConfig) -> Result<Driver, OpenError> {
        let config =
            if self.alters { altered(config, &mut Prng::new(world.ops())) } else { config };
        Driver::start_within(world, config, self.unflushed_max())
    }

    pub fn config(&self) -> LogConfig {
        let Some((prealloc, direct, flush_method)) = self.ahead else { return self.plain_config() };
        LogConfig {
            prealloc,
            direct,
            flush_method,
            segment_bytes: if self.front { 12_288 } else { 30_000 },
            writes_in_flight_max: 4,
            tail_bytes_max: 9000,
            file_delete_delay_ms: 0,
            ..self.plain_config()
        }
    }

    fn plain_config(&self) -> LogConfig {
        LogConfig {
            segment_bytes: match (self.front, self.window) {
                (true, _) => 1100,
                (_, false) => 700,
                // Segments are so large that everything after a torn batch is in the same one.
                (_, true) => 1 << 20,
            },
            unsettled_bytes_max: match self.window {
                true => UNSETTLED,
                false => LogConfig::default().unsettled_bytes_max,
            },
            index_interval_bytes: 100,
            segment_index_bytes: 200,
            flush: self.policy,
            writes_in_flight_max: 2,
            group_bytes_max: 600,
            file_delete_delay_ms: 1,
            ..LogConfig::default()
        }
    }
}

/// Gives random values to the settings that shape segments and indexes. `settings` has the model
/// test for those that remove records.
pub fn altered(config: LogConfig, prng: &mut Prng) -> LogConfig {
    let mut choose = |values: [u64; 3]| values[prng.below(3) as usize];
    LogConfig {
        segment_bytes: choose([700, 900, 5000]),
        segment_index_bytes: choose([4, 40, 4000]) as usize,
        index_interval_bytes: choose([0, 100, 1 << 20]) as u32,
        segment_ms: choose([1, 20, 1 << 40]) as i64,
        segment_jitter_ms: choose([0, 0, 10]) as i64,
        max_compaction_lag_ms: choose([1, 20, 1 << 40]) as i64,
        compacted: choose([0, 1, 1]) == 1,
        prealloc: AHEAD[choose([0, 0, 1]) as usize],
        ..config
    }
}
