//! The limits of a simulated server's shards, and the counts of how often they were reached.

use ringlog_engine::io::buffers::CLASS_BYTES;
use ringlog_engine::shard::ShardLimits;
use ringlog_engine::shard::simulated::SimulatedShard;

#[derive(Copy, Clone, Debug)]
pub struct Limits {
    pub pool_bytes: usize,
    /// The largest request, and the largest response to a fetch.
    pub frame_bytes_max: u32,
    pub in_flight_max: usize,
    pub files_max: usize,
    pub shard: ShardLimits,
    /// The quota of an iteration, if it is not the server's.
    pub work_quota_ns: Option<u64>,
    /// Larger appends wait for their drive's budget.
    pub small_burst_bytes: Option<u64>,
    /// Each data directory is a drive, unless a `syncfs` covers them all.
    pub has_several_drives: bool,
    /// The shards' messages that fit the control thread's mailbox. Other senders would block, which
    /// a simulated thread cannot, so they keep a large one. The shards' own stay large too.
    pub control_messages_max: Option<usize>,
    /// The size of the coordinator's mailbox. An empty one takes any request.
    pub coordinator_bytes_max: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            pool_bytes: 64 << 20,
            frame_bytes_max: 1 << 20,
            in_flight_max: 256,
            files_max: 1000,
            shard: ShardLimits::unbounded(1 << 20),
            work_quota_ns: None,
            small_burst_bytes: None,
            has_several_drives: false,
            control_messages_max: None,
            coordinator_bytes_max: usize::MAX,
        }
    }
}

/// The steps in which a shard was at one of its limits.
#[derive(Copy, Clone, Debug, Default)]
pub struct Pressure {
    /// In these two, the shard's journal had been in use, and the limit changed its route.
    pub short_pool: u64,
    pub few_descriptors: u64,
    pub full_pool: u64,
    /// In these two, the shard slept until the receiver woke it.
    pub full_control_mailbox: u64,
    pub full_coordinator_mailbox: u64,
    /// The time that has passed inside iterations, in which a shard waited for a drive.
    pub blocked_us: u64,
}

impl Pressure {
    pub(super) fn note(&mut self, shard: &SimulatedShard, is_asleep: bool, has_commits: bool) {
        let (used, most) = (shard.pool().in_use(), shard.pool().bytes_max());
        self.short_pool += u64::from(has_commits && used > most / 2);
        self.full_pool += u64::from(used + CLASS_BYTES[0] > most);
        self.few_descriptors += u64::from(has_commits && shard.lacks_descriptors());
        if is_asleep && shard.awaits_control_mailbox() {
            self.full_control_mailbox += 1;
        } else if is_asleep && shard.awaits_forwarding() {
            self.full_coordinator_mailbox += 1;
        }
    }
}
